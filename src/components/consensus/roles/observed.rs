//! The facts that follow from the status of one pooler.

use multigres_planner::roles::HiddenFault;
use multigres_planner::succession::{MAX_LAG, Position, lsn};

use crate::components::poolers::LoginFailure;
use crate::components::proto::multigres::{
    Id, PoolerServingStatus, PoolerType, PostgresStatus, ShardRule, StandbyReplicationStatus, Status,
    StatusResponse,
};
use crate::components::registered::Pooler;

/// A registered pooler and its answer.
#[derive(Clone, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub struct ObservedPooler {
    pub record: Pooler,
    pub answer: Option<StatusResponse>,
    /// The reason for which PostgreSQL opens no session.
    pub login_failure: Option<LoginFailure>,
    /// True if the pooler gave no answer because it waits for its own lock.
    pub is_locked_up: bool,
    /// True if the pooler gave no answer because it accepts no connection.
    pub is_unreachable: bool,
    /// True if the pooler knows only the method names of a later version of Multigres.
    pub is_of_other_version: bool,
    /// True if the instance is known to have no recent message from a primary, and no synchronous standby.
    pub is_quiet: bool,
    /// True if the instance is a primary of which the gateways know nothing.
    pub is_unannounced: bool,
}

impl ObservedPooler {
    /// Combines a registration with the answer. An answer that comes from another pooler at the same address is
    /// ignored.
    pub fn new(record: Pooler, answer: Option<StatusResponse>) -> Self {
        let sender = |answer: &StatusResponse| answer.consensus_status.as_ref()?.id.clone();
        let answer = answer.filter(|answer| sender(answer) == record.id);
        Self {
            record,
            answer,
            login_failure: None,
            is_locked_up: false,
            is_unreachable: false,
            is_of_other_version: false,
            is_quiet: false,
            is_unannounced: false,
        }
    }

    /// True if the instance runs as a standby and has a primary, but does not stream.
    pub fn fails_to_stream(&self) -> bool {
        !self.followed_host().is_empty() && !self.streams()
    }

    /// True if the pooler may refuse queries once it is recruited: it is a primary, or was one and has followed nobody since.
    pub fn is_demoted_by_vote(&self) -> bool {
        let has_led = self.claims_to_lead() || self.record.serving_status() != PoolerServingStatus::Serving;
        self.is_promoted() || (has_led && self.followed_host().is_empty())
    }

    /// The registration.
    pub fn record(&self) -> &Pooler {
        &self.record
    }

    pub fn id(&self) -> Id {
        self.record.id.clone().unwrap_or_default()
    }

    pub(super) fn status(&self) -> Option<&Status> {
        self.answer.as_ref()?.status.as_ref()
    }

    fn replication(&self) -> Option<&StandbyReplicationStatus> {
        self.status()?.replication_status.as_ref()
    }

    /// The newest rule that the pooler knows.
    pub fn rule(&self) -> Option<&ShardRule> {
        self.answer.as_ref()?.consensus_status.as_ref()?.current_position.as_ref()?.rule.as_ref()
    }

    /// True if PostgreSQL has data. The pooler may know this even if PostgreSQL is down.
    pub(super) fn has_data(&self) -> bool {
        self.rule().is_some()
            || self.serves_writes()
            || self.status().is_some_and(|status| status.is_initialized)
    }

    /// True if the pooler names itself as the primary, which may be outdated.
    pub(super) fn claims_to_lead(&self) -> bool {
        self.rule().is_some_and(|rule| rule.leader_id.is_some() && rule.leader_id == self.record.id)
    }

    pub(super) fn serves_writes(&self) -> bool {
        self.is_promoted()
            && !self.is_unannounced
            && self.record.serving_status() == PoolerServingStatus::Serving
    }

    /// True if PostgreSQL accepts writes. The pooler may refuse them nevertheless.
    pub fn is_promoted(&self) -> bool {
        self.status().is_some_and(|status| {
            status.postgres_ready && status.postgres_status() == PostgresStatus::Primary
        })
    }

    /// True if the pooler is registered as a primary, and statements of the gateways may still wait in it.
    pub(super) fn may_have_writers(&self) -> bool {
        self.record.r#type() == PoolerType::Primary && (self.is_promoted() || self.is_locked_up)
    }

    /// True if the instance was promoted, but the rule that names it has not been written. Its pooler stays registered as a
    /// primary even after it was recruited again.
    fn is_half_promoted(&self) -> bool {
        (self.is_promoted() || self.record.r#type() == PoolerType::Primary)
            && self.term().is_some_and(|term| self.promised() > Some(term))
            && !self.claims_to_lead()
    }

    pub(super) fn hidden_fault(&self) -> Option<HiddenFault> {
        if self.login_failure == Some(LoginFailure::FullVolume) {
            Some(HiddenFault::FullVolume)
        } else {
            (self.is_promoted() && !self.serves_writes()).then_some(HiddenFault::UnfinishedPromotion)
        }
    }

    /// True if the instance streams from its primary.
    pub fn streams(&self) -> bool {
        self.replication().is_some_and(|replication| replication.wal_receiver_status == "streaming")
    }

    /// True if the replay of WAL is paused. The standby may still receive and acknowledge WAL.
    pub(super) fn is_paused(&self) -> bool {
        self.replication().is_some_and(|replication| replication.is_wal_replay_paused)
    }

    /// Position up to which a standby has replayed WAL. Empty if unknown.
    pub fn replayed(&self) -> &str {
        self.replication().map_or("", |replication| &replication.last_replay_lsn)
    }

    /// Position up to which a voting standby has received WAL.
    pub(super) fn received(&self) -> Option<u64> {
        lsn(&self.replication().filter(|_| !self.record.is_reader())?.last_receive_lsn)
    }

    /// The end of a primary's WAL, if its pooler has read that just now.
    pub(super) fn written(&self) -> Option<u64> {
        lsn(&self.status()?.wal_position)
    }

    /// The end of the instance's WAL. A pooler that cannot read it in time repeats an earlier answer.
    pub fn position(&self) -> Option<Position> {
        self.answer.as_ref()?.consensus_status.as_ref()?.position()
    }

    /// True if the standby is known to have too much of a primary's WAL left to replay for a handover.
    pub fn is_behind(&self, primary: &Self) -> bool {
        self.lag(primary) > MAX_LAG
    }

    /// The bytes of a primary's WAL that the standby is known to have left to replay.
    pub fn lag(&self, primary: &Self) -> u64 {
        let positions = primary.position().zip(lsn(self.replayed()));
        positions.map_or(0, |(written, replayed)| written.lsn.saturating_sub(replayed))
    }

    /// The host that the standby is configured to follow. Empty if there is none.
    pub fn followed_host(&self) -> &str {
        self.replication().and_then(|it| it.primary_conn_info.as_ref()).map_or("", |primary| &primary.host)
    }

    /// True if the standby does not follow the primary, and no orchestrator notices. A former primary passes WAL
    /// on, but no acknowledgments.
    pub fn is_astray(&self, primary: &Self) -> bool {
        let is_unnoticed = self.record.is_reader() || !self.followed_host().is_empty();
        is_unnoticed && self.rule().is_some() && self.followed_host() != primary.record.hostname
    }

    /// The term of the newest rule that PostgreSQL has written.
    pub(super) fn term(&self) -> Option<i64> {
        Some(self.rule()?.rule_number?.coordinator_term)
    }

    /// The lowest term that the pooler still accepts, as it has promised to an orchestrator.
    pub fn promised(&self) -> Option<i64> {
        let promise = self.answer.as_ref()?.consensus_status.as_ref()?.term_revocation.as_ref()?;
        Some(promise.revoked_below_term)
    }

    /// True if the instance has been part of the consensus with its current data. A reader is never asked for a promise.
    pub(super) fn has_taken_part(&self) -> bool {
        (self.record.is_reader() || self.promised().is_some_and(|term| term > 0))
            && self.status().is_some_and(|status| status.is_initialized && !status.is_being_filled())
    }

    /// True for a standby that was recruited for a later term than that of the primary, but never got a new primary.
    /// It refuses to follow the current one. PostgreSQL may be down, because the orchestrators of an earlier release restart it.
    pub(super) fn is_abandoned(&self, leader_term: i64) -> bool {
        let leads = self.status().is_some_and(|status| {
            matches!(status.postgres_status(), PostgresStatus::Promoting | PostgresStatus::Primary)
        });
        self.promised().is_some_and(|term| term > leader_term)
            && !leads
            && self.followed_host().is_empty()
            && !self.streams()
    }

    /// True if PostgreSQL shows no fault, but facts about it are missing. A busy pooler omits those that
    /// it could not read in time, and a busy PostgreSQL is not reported as ready.
    pub(super) fn is_unsure(&self) -> bool {
        let lacks_facts = |status: &Status| match status.postgres_status() {
            PostgresStatus::Unknown => true,
            PostgresStatus::Starting | PostgresStatus::Promoting => false,
            PostgresStatus::Primary => !status.postgres_ready || self.rule().is_none(),
            PostgresStatus::Standby => {
                !status.postgres_ready || self.rule().is_none() || status.replication_status.is_none()
            }
        };
        self.record.serving_status() == PoolerServingStatus::Serving
            && !self.has_ended()
            && self.status().is_none_or(lacks_facts)
    }

    /// True if the pooler was shut down, so that it will not answer.
    pub(super) fn has_ended(&self) -> bool {
        self.answer.is_none() && self.record.r#type() == PoolerType::Drained
    }

    pub(super) fn is_missing(&self) -> bool {
        self.answer.is_none() && !self.has_ended()
    }
}

/// The half-promoted pooler, unless another one has a newer rule, or may have been promoted after it.
pub fn half_promoted(poolers: &[ObservedPooler]) -> Option<&ObservedPooler> {
    poolers.iter().filter(|one| one.is_half_promoted()).find(|one| {
        !poolers.iter().filter(|other| other.id() != one.id()).any(|other| {
            other.term() > one.term() || (other.is_half_promoted() && other.promised() >= one.promised())
        })
    })
}
