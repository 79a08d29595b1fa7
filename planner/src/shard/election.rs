//! Elects another primary if the present one does not lead, and its standbys confirm that.
//!
//! The orchestrators wait longer, so they elect only without an operator. If one has begun nevertheless, it may finish.

use std::time::Duration;

use super::{Action, Pod, Purpose, ShardMemory, ShardState, may_go};
use crate::Moment;
use crate::roles::{Failure, Vacancy};
use crate::times::{OVERDUE, RESTART, RIVAL};

/// Time for the container of a pooler to start again while its PostgreSQL still serves direct clients.
const POOLER_RESTART: Duration = Duration::from_secs(30);
/// Time from the beginning of one attempt to the next.
const RETRY_INTERVAL: Duration = Duration::from_secs(3);

/// The course of a vacancy.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Interregnum {
    /// The term of the primary and if the voters confirm its failure, since the moment from which it is known to have failed.
    vacant: Option<((i64, bool), Moment)>,
    /// The moment at which an orchestrator's election was first seen. They repeat one that cannot succeed without end.
    rival: Option<Moment>,
    tried: Option<Moment>,
}

impl Interregnum {
    pub(super) fn update(&mut self, shard @ ShardState { roles, now, .. }: &ShardState) {
        let vacancy = roles.vacancy.as_ref();
        let failed = vacancy.filter(|vacancy| patience(shard, vacancy).is_some());
        let state = failed.map(|vacancy| (vacancy.term, vacancy.is_confirmed));
        self.vacant =
            state.map(|state| self.vacant.filter(|(known, _)| *known == state).unwrap_or((state, *now)));
        self.rival = vacancy.filter(|vacancy| vacancy.has_rival).map(|_| self.rival.unwrap_or(*now));
    }

    pub(super) fn note(&mut self, action: &Action, now: Moment) {
        if matches!(action, Action::Elect { .. }) {
            self.tried = Some(now);
        }
    }
}

/// Proposes an election. The voter with the most WAL wins it, and the proposed one only among equals.
pub(super) fn propose(
    shard: &ShardState,
    memory @ ShardMemory { interregnum, .. }: &ShardMemory,
) -> Option<Action> {
    let (vacancy, (_, since)) = shard.roles.vacancy.as_ref().zip(interregnum.vacant)?;
    may_go(shard, &vacancy.primary, Purpose::Reelect).ok()?;
    let is_overdue = vacancy.is_confirmed && memory.without_primary(shard.now) >= OVERDUE;
    let is_due = (is_overdue || shard.now.since(since) >= patience(shard, vacancy)?)
        && shard.now.is_due(interregnum.rival, RIVAL)
        && shard.now.is_due(interregnum.tried, RETRY_INTERVAL);
    let rank = |pod: &&Pod| {
        let pool = shard.pool_of(pod).filter(|pool| !pool.is_read_only && pod.ordinal < pool.desired);
        let is_preferred = pool.is_some_and(|pool| pool.is_preferred);
        (pod.terminating, pool.is_none(), pod.name == vacancy.primary, pod.outdated.is_some(), !is_preferred)
    };
    let to = shard.pods.iter().filter(|pod| vacancy.voters.contains(&pod.name)).min_by_key(rank)?;
    is_due.then(|| Action::Elect { vacancy: vacancy.clone(), to: to.name.clone() })
}

/// The time for which a vacancy must last. None if the primary may be healthy.
fn patience(shard: &ShardState, vacancy: &Vacancy) -> Option<Duration> {
    let runs = shard.living(&vacancy.primary).map(|pod| pod.running);
    match (vacancy.failure, runs) {
        // The kubelet is a witness too.
        (Failure::Unreachable, Some(false)) if !vacancy.is_confirmed => Some(POOLER_RESTART),
        _ if !vacancy.is_confirmed => None,
        (Failure::Down, Some(_)) | (Failure::Unreachable, Some(false)) => Some(RESTART),
        _ => Some(Duration::ZERO),
    }
}
