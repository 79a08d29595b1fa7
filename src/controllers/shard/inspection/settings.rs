//! Reports and undoes what administrators have changed in an instance: stored settings, closed databases, subscriptions and leftover slots.

use std::collections::BTreeMap;
use std::mem;

use multigres_crds::v1alpha1::{MultiShard, PARAMETERS_OVERRIDDEN, READ_ONLY, SUBSCRIPTIONS_AT_RISK};
use multigres_planner::Reason;
use multigres_planner::settings::review;
use multigres_webhooks::report::{quote, shorten};
use postgres_protocol::escape::escape_identifier;

use super::Inspector;
use crate::components::{Error, Inspection, PoolerId, Roles, SYNCHRONIZE_SUBSCRIPTIONS};
use crate::controllers::shard::backups;
use crate::events::EventReason;
use crate::status::{ConditionState, Trouble};

/// The answers of the servers that still run as they did. A pod keeps its last answer through a recovery or a rewind, and a
/// fault in that answer would hide the progress of the step.
pub fn current(mut answers: BTreeMap<String, Inspection>, roles: &Roles) -> BTreeMap<String, Inspection> {
    answers.retain(|pod, answer| {
        let is_replaced = answer.is_primary && roles.primary.as_ref().is_some_and(|primary| primary != pod);
        !is_replaced && roles.members.get(pod).is_none_or(|member| !member.stopped)
    });
    answers
}

/// The problem of an instance that refuses clients, or does not replay or archive WAL.
pub fn fault(pod: &str, answer: &Inspection) -> Option<Trouble> {
    if answer.is_primary && answer.awaits_standby {
        let message = format!(
            "Pod {pod} has started again or was cut off, and refuses clients until a standby has all of its WAL."
        );
        return Some(Trouble::passing(Reason::NotServingWrites, message));
    }
    if answer.is_paused {
        let message = format!(
            "Pod {pod} has paused its replay. Run SELECT pg_wal_replay_resume() in it, or wait for its repair."
        );
        return Some(Trouble::passing(Reason::NotReplicating, message));
    }
    let message = format!("Pod {pod} was started without archive_mode, and archives no WAL. Delete the pod.");
    (!answer.is_archiving).then(|| Trouble::passing(Reason::ArchiveFailing, message))
}

/// The condition about the values of `ALTER SYSTEM` that differ from the spec.
pub fn overridden(shard: &MultiShard, answers: &BTreeMap<String, Inspection>) -> Option<ConditionState> {
    let lines = answers.iter().filter_map(|(pod, answer)| {
        let overrides = review(&shard.spec, &answer.stored, &answer.read_at_start).overrides;
        (!overrides.is_empty()).then(|| format!("pod {pod} has {}", overrides.join(", ")))
    });
    let lines: Vec<String> = lines.collect();
    let message = format!(
        "By ALTER SYSTEM, {}. Write the values into the spec, or run ALTER SYSTEM RESET.",
        shorten(&lines.join("; "), 8000)
    );
    (!lines.is_empty())
        .then(|| ConditionState::new(PARAMETERS_OVERRIDDEN, true, Reason::ParametersOverridden, message))
}

/// The condition about a primary whose transactions are read-only by default. Somebody has chosen that, so it stays `Ready`.
pub fn read_only(answers: &BTreeMap<String, Inspection>) -> Option<ConditionState> {
    const NAME: &str = "default_transaction_read_only";
    let primary = answers.values().find(|answer| answer.is_primary)?;
    let is_on = |value: &String| ["on", "t", "y", "1"].iter().any(|on| value.to_lowercase().starts_with(on));
    let system = primary.stored.get(NAME).is_some_and(is_on).then(|| "SYSTEM".to_owned());
    let databases =
        primary.read_only_databases.iter().map(|name| format!("DATABASE {}", escape_identifier(name)));
    let resets: Vec<String> =
        system.into_iter().chain(databases).map(|it| format!("ALTER {it} RESET {NAME}")).collect();
    let message =
        format!("Transactions are read-only by default. If that is not intended, run {}.", resets.join("; "));
    (!resets.is_empty()).then(|| ConditionState::new(READ_ONLY, true, Reason::ReadOnlyByDefault, message))
}

/// The condition about the subscriptions that the operator has not corrected, as in a paused shard. Standbys have the catalog of their primary.
pub fn subscriptions_at_risk(
    shard: &MultiShard,
    answers: &BTreeMap<String, Inspection>,
) -> Option<ConditionState> {
    let answer = answers.values().max_by_key(|answer| answer.is_primary)?;
    let names = answer.asynchronous_subscriptions.join(", ");
    let message = format!(
        "A failover can lose rows of these subscriptions, because their commits wait for no standby: {names}. For each, run \
         ALTER SUBSCRIPTION name SET (synchronous_commit = on)."
    );
    (!names.is_empty() && !shard.spec.durability_policy.is_single())
        .then(|| ConditionState::new(SUBSCRIPTIONS_AT_RISK, true, Reason::SubscriptionsAtRisk, message))
}

/// Lets the standbys refuse clients like a primary that gives way to another cluster, so that a failover keeps them out. All
/// admit clients again once the shard has its bucket back.
pub async fn follow_takeover(inspector: &Inspector<'_>, answers: &BTreeMap<String, Inspection>) {
    let Inspector { shard, cx, roles, global } = inspector;
    let Some(primary) = roles.primary.as_ref().and_then(|pod| answers.get(pod)) else { return };
    let should_refuse = primary.is_taken_over && !backups::is_confirmed(shard, cx);
    for (pod, member) in &roles.members {
        if answers.get(pod).is_some_and(|answer| answer.is_taken_over != should_refuse)
            && let Err(error) = global.follow_takeover(&member.id).await
        {
            tracing::warn!(%error, pod, "it has not looked at the marks of its bucket");
        }
    }
}

/// Sets back the settings that guard the data or may stop a start. It skips an instance that has not joined, which may be in an
/// election or a rewind.
pub async fn repair(
    inspector: &Inspector<'_>,
    pod: &str,
    id: &PoolerId,
    answer: &Inspection,
) -> Result<(), Error> {
    let Inspector { shard, cx, roles, global } = inspector;
    if shard.spec.paused || !roles.has_joined(pod) || cx.memory.hands_over(shard) {
        return Ok(());
    }
    let repairs = review(&shard.spec, &answer.stored, &answer.read_at_start).repairs;
    let (mut names, statements): (Vec<&str>, Vec<&str>) =
        repairs.iter().map(|(name, it)| (name.as_str(), it.as_str())).unzip();
    if !statements.is_empty() {
        global.alter_system(id, &statements).await?;
    }
    if answer.is_primary && !answer.is_open {
        global.open_database(&shard.spec, id).await?;
        names.push("allow_connections");
    }
    if !names.is_empty() {
        let note = format!("Set back {} in pod {pod}", names.join(", "));
        cx.events.warning(*shard, EventReason::SettingsRestored, note).await;
    }
    if answer.may_lose_standbys() && roles.is_led() && !shard.spec.durability_policy.is_single() {
        global.keep_standbys(id).await?;
    }
    for slot in answer.left_slots.iter().filter(|_| roles.is_led() && roles.primary.as_deref() != Some(pod)) {
        global.drop_slot(id, slot).await?;
        let note =
            format!("Dropped slot {} of the former primary {pod}; its consumer must start anew", quote(slot));
        cx.events.warning(*shard, EventReason::SlotDropped, note).await;
    }
    Ok(())
}

/// Lets the subscriptions of a primary wait for a standby, and takes them out of its answer. PostgreSQL's default confirms rows
/// to a publisher that a failover can lose.
pub async fn synchronize_subscriptions(
    inspector: &Inspector<'_>,
    id: &PoolerId,
    answer: &mut Inspection,
) -> Result<(), Error> {
    let Inspector { shard, cx, roles, global } = inspector;
    let may_write = answer.is_primary && roles.is_led() && !shard.spec.paused && !cx.memory.hands_over(shard);
    if answer.asynchronous_subscriptions.is_empty() || !may_write || !shard.spec.wants_standbys() {
        return Ok(());
    }
    cx.components.sql.query(global, id, SYNCHRONIZE_SUBSCRIPTIONS.to_owned()).await?;
    let names = mem::take(&mut answer.asynchronous_subscriptions).join(", ");
    let note = format!("Turned synchronous_commit on for these subscriptions: {}", shorten(&names, 800));
    cx.events.normal(*shard, EventReason::SubscriptionsChanged, note).await;
    Ok(())
}

#[cfg(test)]
mod tests {
    use multigres_planner::roles::PoolerState;

    use super::*;

    #[test]
    fn a_fault_ends_with_the_server_that_had_it() {
        let [mut waiting, mut paused, unarchived] = <[Inspection; 3]>::default();
        (waiting.is_archiving, waiting.is_primary, waiting.awaits_standby) = (true, true, true);
        (paused.is_archiving, paused.is_paused) = (true, true);
        for (answer, primary, stopped, is_reported) in [
            (&waiting, Some("a"), false, true),
            (&waiting, None, false, true),
            (&waiting, Some("b"), false, false),
            (&waiting, None, true, false),
            (&paused, Some("b"), false, true),
            (&paused, Some("b"), true, false),
            (&unarchived, Some("b"), false, true),
            (&unarchived, Some("b"), true, false),
        ] {
            let members = [("a".to_owned(), PoolerState { stopped, ..PoolerState::default() })].into();
            let roles = Roles { primary: primary.map(str::to_owned), members, ..Roles::default() };
            let answers = [("a".to_owned(), answer.clone())].into();
            let has_fault = current(answers, &roles).iter().any(|(pod, answer)| fault(pod, answer).is_some());
            assert_eq!(has_fault, is_reported, "{primary:?}, stopped: {stopped}, {answer:?}");
        }
    }
}
