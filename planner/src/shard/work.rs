//! Follows the long steps of instances, such as recoveries and rewinds. No action interrupts one that makes progress.

use std::collections::BTreeMap;

use super::{Action, Pod, ShardState};
use crate::Moment;
use crate::roles::PoolerState;
use crate::times::{LOST_AFTER, UNMEASURED};

/// Number of steps after which a pod that still does not follow goes in circles, as with a recovery that always crashes.
/// A further one counts only once it gets further than all but one before.
const STEPS: u32 = 10;

/// What is known about the step of an instance.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Work {
    /// A step reports its progress.
    Measured {
        /// A number that is higher for each later step. Zero for the first copy, whose marks have another unit.
        step: i64,
        /// A number that grows with each progress, from zero.
        mark: i64,
    },
    /// A step seems to run, but its progress is unknown.
    Unmeasured,
    /// No step runs.
    Idle,
}

/// The steps of the instances that do not follow, by the uids of their pods.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Steps(BTreeMap<String, Course>);

#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Course {
    /// The last step that has made progress, and its mark.
    reached: (i64, i64),
    /// The two highest marks of earlier steps, in ascending order.
    records: [i64; 2],
    steps: u32,
    advanced: Option<Moment>,
    unmeasured_since: Option<Moment>,
    is_running: bool,
}

impl Steps {
    pub(super) fn note(&mut self, uid: &str, work: Work, now: Moment) {
        let course = self.0.entry(uid.to_owned()).or_default();
        let unmeasured = course.unmeasured_since.take();
        let advances = match work {
            Work::Measured { step, mark } if mark > 0 && (step, mark) > course.reached => {
                let (last_step, last_mark) = std::mem::replace(&mut course.reached, (step, mark));
                course.steps += u32::from(step > last_step);
                if step > last_step && last_step > 0 {
                    course.records[0] = course.records[0].max(last_mark);
                    course.records.sort_unstable();
                }
                mark > course.records[0] || course.steps <= STEPS
            }
            // One sighting may be that of a start that fails at once.
            Work::Unmeasured => {
                course.unmeasured_since = unmeasured.or(Some(now));
                course.steps += u32::from(unmeasured.is_none());
                course.steps <= STEPS && unmeasured.is_some_and(|since| now.since(since) < UNMEASURED)
            }
            _ => false,
        };
        course.is_running = work != Work::Idle;
        if advances {
            course.advanced = Some(now);
        }
    }

    pub(super) fn update(&mut self, shard: &ShardState) {
        let follows = |pod: &Pod| {
            pod.serving && shard.roles.members.get(&pod.name).is_some_and(PoolerState::is_up_to_date)
        };
        self.0.retain(|uid, _| shard.pods.iter().any(|pod| pod.uid == *uid && !follows(pod)));
    }

    /// The moment of a pod's last progress.
    pub(super) fn advanced(&self, uid: &str) -> Option<Moment> {
        self.0.get(uid)?.advanced
    }

    /// True if a pod has a step that does not stand still.
    pub(super) fn is_working(&self, uid: &str, now: Moment) -> bool {
        self.0.get(uid).is_some_and(|course| course.is_running && !now.is_due(course.advanced, LOST_AFTER))
    }

    /// The pod whose step an action would interrupt. That of an instance that the spec removes does not count.
    pub(super) fn interrupted_by<'a>(&self, action: &'a Action, shard: &ShardState) -> Option<&'a String> {
        let (Action::End { pod: name, .. } | Action::Recreate { pod: name, .. } | Action::Rewind(name)) =
            action
        else {
            return None;
        };
        let pod = shard.living(name)?;
        let stays = shard.pool_of(pod).is_some_and(|pool| !pool.is_orphaned());
        (stays && self.is_working(&pod.uid, shard.now)).then_some(name)
    }
}
