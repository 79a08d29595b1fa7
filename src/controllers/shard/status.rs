//! Computes the status of a shard from its pass. These functions get no `Context`, so they can change nothing.

mod failed_check;
mod stuck_pod;

use std::collections::{BTreeMap, BTreeSet};

use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::*;
use multigres_planner::Reason;
use multigres_planner::shard::{Answer, Decision, ShardState, Wait};

use self::failed_check::failed_check;
use self::stuck_pod::stuck_pod;
use super::backups::BackupReport;
use super::import;
use super::instances::first_standbys::requirement;
use super::observe::Seen;
use super::readings::Readings;
use super::upkeep::Done;
use crate::components::Roles;
use crate::controllers::child::{Report, StatusParts};
use crate::controllers::runtime::intervals::{POLL_INTERVAL, fast_poll};
use crate::status::space::filling;
use crate::status::{ConditionState, Requirement, Survey, Trouble};

/// Summarizes a pass. The status keeps the values that the pass has not observed.
pub fn report(
    shard: &MultiShard,
    Seen { state, pods, slots, nodes, server, rewritten: containers, .. }: Seen,
    decision: Decision,
    Done {
        restore,
        import,
        logins,
        extensions,
        initialized,
        is_closed,
        backups,
        growth,
        lost_volumes,
        first_standbys,
        rehearsals,
        known_data,
        versions,
    }: Done,
    readings: Readings,
) -> (Option<MultiShardStatus>, Report) {
    let Readings { inspected, volumes, copies, .. } = readings;
    let (roles, expected) = (&state.roles, state.pod_names());
    let ready = state.pods.iter().filter(|pod| pod.ready).count();
    let shown = decision.proven_roles.as_ref().unwrap_or(roles);
    // The readiness in the status is read later. A pod that is ready by then has only just returned.
    let is_rejoining = state.is_rejoining || (!state.is_paused && ready < expected.len());
    let (serving, following) = (serving(shown), following(shown, &expected, is_rejoining));
    let polls = needs_polls(shard, roles, &decision)
        || readings.awaits_pooler
        || restore.trouble.is_some()
        || copies.is_some();
    let troubles = [
        locked_out(&shard.spec, roles, &expected),
        failed_check(shard, &pods, roles),
        decision.beyond_repair.as_deref().map(|pod| beyond_repair(shard, pod)),
        readings.foreign_prefix,
        restore.trouble,
        extensions,
        versions.trouble,
    ];
    let causes = lost_volumes.into_iter().chain(readings.full).chain(growth.trouble);
    let causes = causes.chain(inspected.troubles).chain(readings.no_commits);
    let troubles: Vec<Trouble> =
        causes.chain(troubles.into_iter().flatten()).chain(logins.troubles).collect();
    // The next pass opens the shard, if it finds this status.
    let opens = is_closed && backups.as_ref().is_some_and(|backups| backups.has_election);
    let is_busy = is_busy(&state, &decision, import.as_ref())
        || opens
        || inspected.is_hurried
        || (readings.is_testing && serving.met == Truth::True)
        || (shard.spec.pods.single_instance_pool.is_some() && !state.is_paused)
        || (troubles.is_empty() && is_changing(&state, serving.met, following.met));
    let (repository, damage) = backups.as_ref().map(|it| (it.repository.clone(), it.damage.clone())).unzip();
    let first_backup = backups.as_ref().and_then(|backups| first_backup(backups, is_closed));
    let (backup, backed_up) = backups.map(|backups| (backups.status, backups.condition)).unzip();
    let stuck =
        stuck_pod(&pods, state.time).filter(|_| !matches!(decision.rollout_wait, Some(Wait::Move(..))));
    let wait = decision.hold.or(decision.rollout_wait).or_else(|| state.growth.clone().map(Wait::Growth));
    let troubles = troubles.into_iter().chain(import.as_ref().and_then(import::trouble));
    let requirements = [Some(serving), requirement(shard), Some(following), first_backup];
    let report = Report {
        troubles: troubles.chain(readings.absence).collect(),
        requirements: requirements.into_iter().flatten().collect(),
        awaits: readings
            .steps
            .or(stuck)
            .or_else(|| wait.map(|wait| (wait.reason(), wait.to_string())))
            .or_else(|| server.awaits())
            .or(inspected.reload.awaits),
        conditions: [
            rewritten(&containers).filter(|_| !state.is_paused),
            restore.condition,
            restore.recovered,
            backed_up,
            inspected.overridden,
            inspected.subscriptions,
            filling(&volumes),
            nodes.spread.condition,
        ]
        .into_iter()
        .flatten()
        .chain(import.as_ref().map(import::condition))
        .chain(inspected.health)
        .chain(readings.notices)
        .collect(),
        next_poll: polls.then(|| if is_busy { fast_poll(decision.without_primary) } else { POLL_INTERVAL }),
    };
    let before = shard.status.clone().unwrap_or_default();
    let (logical_slots, following_slots) = slots.map(|slots| (slots.logical, slots.following)).unzip();
    let found = MultiShardStatus {
        serving_writes: shown.serving_writes,
        initialized,
        closed: (is_closed && !opens).then_some(true),
        primary: shown.primary.clone(),
        primary_cell: shown.primary_cell().map(str::to_owned),
        backup: backup.or(before.backup),
        repository: repository.flatten().or(before.repository),
        backup_claim: (shard.spec.pods.replaced_backup_claims > 0).then(|| shard.spec.backup_claim()),
        copies: copies.unwrap_or_default(),
        import,
        roles: logins.roles.unwrap_or(before.roles),
        password_version: readings.password_version,
        bucket_credentials: readings.bucket_credentials.or(before.bucket_credentials),
        switchover: answered(shard, decision.switchover).or(before.switchover),
        configuration: inspected.reload.confirmed,
        volumes,
        known_data,
        collations: inspected.collations.unwrap_or(before.collations),
        damage: damage.unwrap_or(before.damage),
        grown_volumes: growth.reached,
        fence: versions.fence,
        serving_mark: versions.serving_mark,
        first_standbys,
        rehearsals,
        logical_slots: logical_slots.unwrap_or(before.logical_slots),
        following_slots: following_slots.unwrap_or(before.following_slots),
        ..before
    };
    (Some(found), report)
}

/// The part of the status that lasts while a shard runs no pod.
pub fn at_rest(shard: &MultiShard) -> MultiShardStatus {
    let before = shard.status.clone().unwrap_or_default();
    let serving_mark = if shard.spec.is_published() { before.serving_mark } else { Some(String::new()) };
    let (serving_writes, copies) = (Truth::False, BTreeMap::new());
    MultiShardStatus { serving_writes, primary: None, primary_cell: None, copies, serving_mark, ..before }
}

/// Without poolers, there is nothing to poll. But the root to which instances move has none yet, and no watch of the shard reports
/// its orchestrators.
fn needs_polls(shard: &MultiShard, roles: &Roles, decision: &Decision) -> bool {
    roles.has_poolers()
        || matches!(decision.rollout_wait, Some(Wait::Move(..) | Wait::Room { .. } | Wait::NewSpec))
        || shard.spec.pods.single_instance_pool.is_some()
}

/// The requirement of `Ready` until a new shard has a backup from after its first election, and clients are let in.
fn first_backup(backups: &BackupReport, is_closed: bool) -> Option<Requirement> {
    let problem = &backups.condition.message;
    let message = match (is_closed, backups.has_election) {
        (true, true) => "The database has its first backup, and is about to admit clients.".to_owned(),
        (true, false) => format!("Clients are kept out until the first backup has ended. {problem}"),
        (false, _) if backups.awaits_first => problem.clone(),
        (false, _) => return None,
    };
    Some(Requirement { met: Truth::False, reason: Reason::AwaitingFirstBackup, message })
}

/// The answer to the shard's request for a switchover.
fn answered(shard: &MultiShard, answer: Option<Answer>) -> Option<SwitchoverStatus> {
    let (request, answer) = shard.spec.switchover.as_ref().zip(answer)?;
    Some(SwitchoverStatus { at: request.at.clone(), ended: answer.has_ended, message: answer.message })
}

/// True if the shard is about to get a primary, or a standby is about to follow it. No watch reports either.
fn is_changing(state: &ShardState, serving: Truth, following: Truth) -> bool {
    let ready = state.pods.iter().filter(|pod| pod.ready).count();
    match (serving, following) {
        (Truth::True, Truth::True) => false,
        (Truth::True, _) => ready == state.pod_names().len(),
        (Truth::Unknown, _) if state.roles.unseen.is_empty() => true,
        _ => i32::try_from(ready).is_ok_and(|ready| ready >= state.durability.copies()),
    }
}

/// True while work goes on whose end no watch reports.
fn is_busy(state: &ShardState, decision: &Decision, import: Option<&ImportStatus>) -> bool {
    ((decision.rollout_wait.is_some() || state.roles.vacancy.is_some()) && !state.is_paused)
        || decision.proven_roles.is_some()
        || state.handovers.is_under_way
        || import.is_some_and(|import| matches!(import.step, ImportStep::CuttingOver | ImportStep::Stopping))
        || decision.switchover.is_some()
}

/// Completes the status that a pass has `found`. A shard that is being deleted has no pass.
pub fn status(
    shard: &MultiShard,
    survey: &Survey,
    found: Option<MultiShardStatus>,
    parts: StatusParts,
) -> MultiShardStatus {
    let (name, survey) = (shard.spec.names(), &survey.only("StatefulSet"));
    let pool = |pool: &ShardPool| {
        let workload = survey.workload(&name.pool(&pool.name));
        let ready_instances = workload.ready.min(pool.replicas);
        (pool.name.clone(), PoolStatus { desired_instances: pool.replicas, ready_instances })
    };
    let found = found.unwrap_or_else(|| MultiShardStatus {
        serving_writes: Truth::default(),
        initialized: Truth::default(),
        primary: None,
        primary_cell: None,
        copies: BTreeMap::new(),
        import: None,
        ..shard.status.clone().unwrap_or_default()
    });
    MultiShardStatus {
        switchover: found.switchover.filter(|_| shard.spec.switchover.is_some()),
        observed_generation: parts.observed_generation,
        conditions: parts.conditions,
        desired_instances: survey.desired(),
        ready_instances: survey.ready(),
        pools: shard.spec.pools.iter().map(pool).collect(),
        internal_certificate: parts.internal_certificate,
        rollout: survey.rollout(parts.waiting_for),
        ..found
    }
}

/// Met if every other instance follows the primary. Otherwise, copies would be missing if the primary fails.
fn following(roles: &Roles, expected: &BTreeSet<String>, is_rejoining: bool) -> Requirement {
    let behind = expected.iter().find(|pod| !roles.has_joined(pod));
    let rejoins =
        || "An instance has only just returned. It may still be catching up with the primary.".to_owned();
    let problem = behind
        .map(|pod| format!("Pod {pod} does not follow the primary."))
        .or_else(|| is_rejoining.then(rejoins))
        .filter(|_| roles.primary.is_some());
    Requirement {
        met: problem.is_none().into(),
        reason: Reason::NotReplicating,
        message: problem.unwrap_or_default(),
    }
}

/// Reports instances whose PostgreSQL refuses the password. Without a primary, the operator cannot change it, and
/// only a person can decide which one is right.
fn locked_out(spec: &MultiShardSpec, roles: &Roles, expected: &BTreeSet<String>) -> Option<Trouble> {
    let is_locked_out = |pod: &&String| roles.members.get(*pod).is_some_and(|member| member.locked_out);
    let pods: Vec<&str> = expected.iter().filter(is_locked_out).map(String::as_str).collect();
    if pods.is_empty() {
        return None;
    }
    let secret = &spec.password.secret_key_ref;
    let message = format!(
        "PostgreSQL refuses the password that these pods were started with: {}. Write the password that the data was \
         initialized with to key {} of Secret {}, and delete the pods.",
        pods.join(", "),
        secret.key,
        secret.name
    );
    Some(Trouble::lasting(Reason::PasswordMismatch, message))
}

fn beyond_repair(shard: &MultiShard, pod: &str) -> Trouble {
    let message = format!(
        "Pod {pod} does not follow the primary after a rewind. Give it a new copy of the data: kubectl delete --namespace {} \
         --wait=false pvc/data-{pod} pod/{pod}",
        shard.namespace_str()
    );
    Trouble::lasting(Reason::NotReplicating, message)
}

/// Reports images that the platform rewrites. Replacing the pods would change nothing.
fn rewritten(containers: &[String]) -> Option<ConditionState> {
    let first = containers.first()?;
    let message = match containers.len() - 1 {
        0 => format!("Container {first} instead of the image in the spec."),
        more => format!("Container {first} instead of the image in the spec, and so do {more} more."),
    };
    Some(ConditionState::new("ImageRewritten", true, Reason::ImageRewritten, message))
}

/// Met if the shard accepts writes, according to its poolers.
fn serving(roles: &Roles) -> Requirement {
    let (reason, message) = match roles.serving_writes {
        Truth::Unknown if roles.unseen.is_empty() => {
            (Reason::TopologyUnknown, "No primary was found whose writes a standby acknowledges.".to_owned())
        }
        Truth::Unknown => (Reason::TopologyUnknown, format!("No answer from {}.", roles.unseen.join(", "))),
        _ => (Reason::NotServingWrites, "No primary serves writes.".to_owned()),
    };
    Requirement { met: roles.serving_writes, reason, message }
}
