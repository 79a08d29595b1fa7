//! Keeps a shard away from backups that belong to another cluster.

use std::time::Duration;

use multigres_crds::v1alpha1::MultiShard;
use multigres_planner::{Moment, Reason};

use super::tasks::TaskContext;
use super::{recorded, task_context};
use crate::components::{Error, Roles};
use crate::controllers::child::roots;
use crate::controllers::shard::Context;
use crate::events::EventReason;
use crate::status::Trouble;

/// Longest time between a check and a backup or an expiry, and between checks that do not confirm the owner.
const FRESH: Duration = Duration::from_mins(1);
/// Interval of the checks otherwise.
const CHECK_INTERVAL: Duration = Duration::from_hours(1);
/// Number of failed checks in a row after which they are reported. Single ones fail in failovers.
const PATIENCE: u32 = 10;
const REFUSED: &str = "The database refuses clients";

/// The last check of the mark of a shard's prefix.
#[derive(Debug, Default)]
pub struct Mark {
    /// Start of the last check.
    tried: Option<Moment>,
    state: State,
    /// Number of checks that have failed since the last answer.
    failures: u32,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
enum State {
    #[default]
    Unknown,
    Own,
    /// The problem and its remedy.
    Foreign(String),
}

impl Mark {
    fn is_due(&self, writes: bool, now: Moment) -> bool {
        let interval = if writes || self.state != State::Own { FRESH } else { CHECK_INTERVAL };
        now.is_due(self.tried, interval)
    }

    /// Counts a failed check. Returns true if it is time to report the failures.
    fn count_failure(&mut self) -> bool {
        self.failures += 1;
        self.failures.is_multiple_of(PATIENCE)
    }

    /// Until a check has confirmed the owner again, it is unknown, also if the check is cancelled.
    fn begin_check(&mut self, now: Moment) {
        self.tried = Some(now);
        if self.state == State::Own {
            self.state = State::Unknown;
        }
    }
}

/// The problem if the prefix of a shard has a foreign mark. Until that is checked, the status counts.
pub fn foreign_prefix(shard: &MultiShard, cx: &Context) -> Option<Trouble> {
    shard.spec.backup.s3.as_ref()?;
    let message = match cx.memory.backups.known(shard, |known| known.mark.state.clone()) {
        State::Own => None,
        State::Foreign(message) => Some(message),
        State::Unknown => {
            recorded(shard).filter(|said| said.reason == Reason::ForeignBackups).map(|it| it.message)
        }
    };
    let is_taken_over = cx.memory.with(shard, |known| known.inspection.is_taken_over());
    let refusal = || is_taken_over.then(|| format!("{REFUSED}: another cluster has asked for the bucket."));
    Some(Trouble::lasting(Reason::ForeignBackups, message.or_else(refusal)?))
}

/// The problem if the topology root or the prefix of a shard belongs to another cluster.
pub fn stranger(shard: &MultiShard, cx: &Context) -> Option<Trouble> {
    roots::foreign(shard, cx).or_else(|| foreign_prefix(shard, cx))
}

/// True if the last check has confirmed that the backups belong to the shard. A volume always does.
pub fn is_confirmed(shard: &MultiShard, cx: &Context) -> bool {
    shard.spec.backup.s3.is_none() || cx.memory.backups.known(shard, |known| known.mark.state == State::Own)
}

/// Lets the primary check the mark, if that is due, or if the caller `writes` and the last check is not fresh. Returns
/// true in that case. The end of the check triggers the next reconciliation.
pub async fn check(shard: &MultiShard, cx: &Context, roles: &Roles, writes: bool) -> bool {
    let (Some(primary), Some(_)) = (&roles.primary, &shard.spec.backup.s3) else { return false };
    let is_taken_over = cx.memory.with(shard, |known| known.inspection.is_taken_over());
    if roots::foreign(shard, cx).is_some()
        || !cx.memory.backups.known(shard, |known| {
            // The pods stop archiving by themselves once they see a foreign mark.
            known.mark.is_due(writes || is_taken_over || known.archive.fails(), cx.clock.moment())
        })
    {
        return false;
    }
    if let Some(context) = task_context(shard, cx).await
        && let Some(task) = cx.memory.backups.begin(shard, &[primary], false)
    {
        cx.memory.backups.known(shard, |known| known.mark.begin_check(cx.clock.moment()));
        task.run(cx.fence.clone(), mark(context));
    }
    true
}

async fn mark(TaskContext { cx, global, shard, .. }: TaskContext) {
    let state = match cx.components.backups.mark_backups(&global, &shard.spec).await {
        Ok(None) | Err(Error::Absent) => State::Own,
        Ok(Some(why)) if cx.memory.with(&shard, |known| known.inspection.is_taken_over()) => {
            State::Foreign(format!("{REFUSED}: {why}."))
        }
        Ok(Some(why)) => State::Foreign(format!("Backups, their expiry and new instances wait: {why}.")),
        Err(error) => {
            tracing::warn!(shard = shard.metadata.name, %error, "no backup expires until its owner is known");
            if cx.memory.backups.known(&shard, |known| known.mark.count_failure()) {
                let note = format!("No backup expires until the owner of the prefix is known: {error}");
                cx.events.warning(&*shard, EventReason::BackupsNotExpired, note).await;
            }
            return;
        }
    };
    cx.memory.backups.known(&shard, |known| known.mark = Mark { state, failures: 0, ..known.mark });
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mark_is_checked_again_before_a_write() {
        let foreign = || State::Foreign(String::new());
        assert!(Mark::default().is_due(false, Moment::default()));
        for (state, minutes, writes, expected) in [
            (State::Own, 0, true, false),
            (State::Own, 1, true, true),
            (State::Own, 59, false, false),
            (State::Own, 60, false, true),
            (State::Unknown, 1, false, true),
            (foreign(), 0, false, false),
            (foreign(), 1, false, true),
        ] {
            let mark = Mark { tried: Some(Moment::default()), state, failures: 0 };
            assert_eq!(
                mark.is_due(writes, Moment(Duration::from_mins(minutes))),
                expected,
                "{mark:?} after {minutes} min"
            );
        }
        for (state, expected) in [(State::Own, State::Unknown), (foreign(), foreign())] {
            let mut mark = Mark { tried: None, state, failures: 0 };
            mark.begin_check(Moment::default());
            assert_eq!(mark.state, expected);
        }
    }
}
