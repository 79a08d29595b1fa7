//! Lets a shard without volumes come back from its own backups (`backup.ifExists`). It gets no pod until a Job has restored
//! these, or has found that there are none.

use std::collections::BTreeMap;
use std::ops::ControlFlow::{self, Break, Continue};

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use k8s_openapi::jiff::SignedDuration;
use kube::ResourceExt;
use multigres_crds::kind::StoredObject;
use multigres_crds::labels;
use multigres_crds::quantity::Quantity;
use multigres_crds::v1alpha1::{self, MultiShard, RECOVERED};
use multigres_planner::Reason;
use multigres_planner::upkeep::restore::{RestoreSituation, RestoreStep};

use crate::build::job::REQUEST;
use crate::build::restore::recovery;
use crate::controllers::child::secrets::other_shards;
use crate::controllers::child::wanted::{Holds, Wanted};
use crate::controllers::shard::Context;
use crate::controllers::shard::restore::{self, Attempt, RestoreReport, former_volume};
use crate::status::recovery::Outcome;
use crate::status::{ConditionState, Trouble};

/// Time after which a failed Job is repeated.
const RETRY: SignedDuration = SignedDuration::from_secs(30);
/// Time within which the shards of a database count as created together.
const TOGETHER: SignedDuration = SignedDuration::from_mins(2);
const EMPTY: &str = "The repository is empty, so the database is a new one.";

/// The current condition.
pub fn condition(shard: &MultiShard) -> Option<&Condition> {
    v1alpha1::condition(&shard.status.as_ref()?.conditions, RECOVERED)
}

fn reason(shard: &MultiShard) -> Option<Reason> {
    condition(shard)?.reason.parse().ok()
}

/// The condition, once it can no longer change.
pub fn recorded(shard: &MultiShard) -> Option<ConditionState> {
    let reason = reason(shard).filter(|reason| matches!(reason, Reason::Restored | Reason::NoBackups))?;
    Some(ConditionState::new(
        RECOVERED,
        reason == Reason::Restored,
        reason,
        condition(shard)?.message.clone(),
    ))
}

/// Gets a shard its data: from its own backups, or else from those of `restoreFrom`. `sizes`
/// are those of its volumes.
pub async fn plan(
    shard: &MultiShard,
    cx: &Context,
    sizes: BTreeMap<String, Quantity>,
    wanted: &mut Wanted,
    holds: &mut Holds,
) -> RestoreReport {
    match of_own(shard, cx, sizes.clone(), wanted, holds).await {
        Break(report) => report,
        Continue(recovered) => RestoreReport { recovered, ..restore::plan(shard, cx, sizes, wanted).await },
    }
}

/// Continues with the condition if the shard does not come back from its own backups.
async fn of_own(
    shard: &MultiShard,
    cx: &Context,
    sizes: BTreeMap<String, Quantity>,
    wanted: &mut Wanted,
    holds: &mut Holds,
) -> ControlFlow<RestoreReport, Option<ConditionState>> {
    let (name, now) = (shard.spec.names().recovery(), cx.clock.now().0);
    if reason(shard) == Some(Reason::Restored) {
        wanted.kept.extend(Attempt::observe(shard, cx, &name).into_log(now));
        return Break(RestoreReport { recovered: recorded(shard), ..RestoreReport::default() });
    }
    let is_asked = shard.spec.backup.restores_existing() && shard.spec.is_published();
    if is_asked && loses_its_volumes(shard, cx) {
        let trouble = Trouble::passing(Reason::Restoring, "The former volumes are still being deleted.");
        return Break(RestoreReport { trouble: Some(trouble), ..RestoreReport::default() });
    }
    if !is_asked || restore::has_data(shard, cx) || restore::condition(shard).is_some() {
        return Continue(recorded(shard));
    }
    // A claim that is created now would get a new volume.
    if let Some(trouble) = former_volume::objection(shard, cx, false).await {
        holds.kinds.extend(["PersistentVolumeClaim", "Deployment"]);
        let (condition, trouble) = waiting(trouble);
        return Break(RestoreReport {
            recovered: Some(condition),
            trouble: Some(trouble),
            ..RestoreReport::default()
        });
    }
    let objects = recovery(&restore::with_sizes(shard, sizes), &cx.environment);
    let request = objects.first().and_then(|first| first.label(REQUEST)).unwrap_or_default();
    let attempt = Attempt::observe(shard, cx, &name);
    let situation = RestoreSituation { has_source: true, ..attempt.situation(request) };
    let step = situation.step();
    if matches!(step, RestoreStep::Create | RestoreStep::Await) {
        wanted.manifests.extend(attempt.missing(objects));
    }
    let output = attempt.message(cx).await.as_deref().map(Outcome::read);
    let needed_bytes = output.as_ref().and_then(|output| output.needed_bytes);
    let is_empty = step == RestoreStep::Start && output.as_ref().is_some_and(|output| output.is_empty);
    let against_empty = if is_empty { expected_data(shard, cx).await } else { None };
    // Without its message, not even a Job that has succeeded says anything.
    let is_open = output.is_none() || against_empty.is_some();
    let ended = situation.job.and_then(|(run, _)| run.ended);
    let is_repeated =
        ended.is_some_and(|(at, is_good)| (!is_good || is_open) && now.duration_since(at) > RETRY);
    if step != RestoreStep::Replace {
        wanted.kept.extend([attempt.claim].into_iter().chain((!is_repeated).then_some(attempt.job)));
    }
    let (condition, trouble) = match (step, output) {
        (RestoreStep::Start, Some(output)) if output.is_empty => {
            let empty = ConditionState::new(RECOVERED, false, Reason::NoBackups, EMPTY);
            match (against_empty, objection(shard, cx)) {
                (Some(trouble), _) => waiting(trouble),
                // The other shards need the stored condition, which no pass would write once there are volumes.
                (None, None) if reason(shard) == Some(Reason::NoBackups) => return Continue(Some(empty)),
                (None, trouble) => (empty, trouble.unwrap_or_else(about_to_start)),
            }
        }
        // The facts for the pods depend on the stored condition.
        (RestoreStep::Start, Some(Outcome { text, .. })) => (
            ConditionState::new(RECOVERED, true, Reason::Restored, format!("Restored from its own {text}")),
            about_to_start(),
        ),
        (RestoreStep::Fail, Some(Outcome { text, .. })) => waiting(Trouble::lasting(
            Reason::RestoreFailed,
            format!("The database waits for its backups, and tries again twice a minute: {text}."),
        )),
        (_, output) => {
            waiting(match condition(shard).filter(|_| reason(shard) == Some(Reason::RestoreFailed)) {
                Some(last) => Trouble::passing(Reason::RestoreFailed, last.message.clone()),
                None => Trouble::passing(
                    Reason::Restoring,
                    format!(
                        "Job {name} looks for backups, and restores them.{}",
                        output.map_or_default(|it| format!(" {}", it.text))
                    ),
                ),
            })
        }
    };
    Break(RestoreReport { recovered: Some(condition), trouble: Some(trouble), condition: None, needed_bytes })
}

/// The reason to expect data, although the repository of a shard is empty.
async fn expected_data(shard: &MultiShard, cx: &Context) -> Option<Trouble> {
    let message = "The repository is empty, and backup.ifExists is Require. Correct the location of the backups. For a new \
                   database, set ifExists to Restore.";
    let required = || shard.spec.requires_backups().then(|| Trouble::lasting(Reason::RestoreFailed, message));
    former_volume::objection(shard, cx, true).await.or_else(required)
}

/// True if a new shard has only data volumes that are being deleted.
fn loses_its_volumes(shard: &MultiShard, cx: &Context) -> bool {
    let mut claims = restore::claims(shard.namespace_str(), &shard.spec.names(), cx);
    claims.retain(|(_, claim)| claim.labels.get(labels::POOL).is_some());
    !shard.is_initialized() && !claims.is_empty() && claims.iter().all(|(_, claim)| claim.deleting)
}

fn about_to_start() -> Trouble {
    Trouble::passing(Reason::Restoring, "The instances are about to start.")
}

fn waiting(trouble: Trouble) -> (ConditionState, Trouble) {
    (ConditionState::new(RECOVERED, false, trouble.reason, trouble.message.clone()), trouble)
}

/// The reason why a shard with an empty repository may not begin.
fn objection(shard: &MultiShard, cx: &Context) -> Option<Trouble> {
    let others = other_shards(shard, cx);
    objection_among(shard, others.iter().map(|other| &**other))
}

/// All shards of a database come back, or none. Only a table group that is added later is new by itself.
fn objection_among<'a>(shard: &MultiShard, others: impl Iterator<Item = &'a MultiShard>) -> Option<Trouble> {
    let created = |shard: &MultiShard| shard.creation_timestamp().map_or_default(|time| time.0);
    let is_peer = |other: &&MultiShard| {
        other.spec.table_group == shard.spec.table_group
            || created(shard).duration_since(created(other)) < TOGETHER
    };
    let peers = others.filter(is_peer).filter(|other| reason(other) != Some(Reason::NoBackups));
    let other =
        peers.max_by_key(|other| reason(other) == Some(Reason::Restored) || other.is_initialized())?;
    let name = other.name_any();
    Some(if reason(other) == Some(Reason::Restored) || other.is_initialized() {
        let message = format!(
            "The repository is empty, but shard {name} has data. Bring the backups back and delete Job {}, or remove \
             backup.ifExists to start this shard empty.",
            shard.spec.names().recovery()
        );
        Trouble::lasting(Reason::RestoreFailed, message)
    } else {
        Trouble::passing(
            Reason::Restoring,
            format!("The repository is empty, and shard {name} is still checking its own repository."),
        )
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn shard(group: &str, minute: u8, reason: Option<&str>) -> MultiShard {
        let cluster =
            serde_saphyr::from_str(include_str!("../../../../tests/samples/two-cells.yaml")).unwrap();
        let mut shard = multigres_crds::resolve::shards(&cluster).next().unwrap();
        let time = format!("2026-11-30T02:{minute:02}:00Z");
        shard.spec.table_group = group.to_owned();
        shard.metadata.creation_timestamp = serde_json::from_value(json!(time)).unwrap();
        let said = reason.map(|reason| {
            json!({"type": RECOVERED, "status": "False", "reason": reason, "message": "", "lastTransitionTime": time})
        });
        shard.status = serde_json::from_value(json!({"conditions": Vec::from_iter(said)})).unwrap();
        shard
    }

    #[test]
    fn a_shard_starts_empty_only_together_with_the_others() {
        let (waits, stalls) = (Some(false), Some(true));
        for (others, expected) in [
            (vec![], None),
            (vec![shard("a", 30, Some("NoBackups"))], None),
            (vec![shard("a", 30, None)], waits),
            (vec![shard("b", 30, Some("RestoreFailed"))], waits),
            (vec![shard("b", 30, Some("Restored")), shard("a", 30, Some("Restoring"))], stalls),
            (vec![shard("a", 0, Some("Restored"))], stalls),
            (vec![shard("b", 0, Some("Restored"))], None),
        ] {
            let found = objection_among(&shard("a", 30, None), others.iter());
            assert_eq!(found.as_ref().map(|trouble| trouble.lasting), expected, "{found:?}");
        }
    }
}
