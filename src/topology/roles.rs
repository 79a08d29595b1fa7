//! Determines the roles in a shard from the status of its poolers.
//!
//! Pure. The registrations are not enough: a recreated old primary registers as a primary, although there is another
//! one. The consensus decides, and every pooler knows the part of it that is stored in its PostgreSQL.

mod vacancy;

use std::collections::BTreeMap;

use multigres_crds::v1alpha1::{DurabilityPolicy, Truth};
use multigres_planner::roles::{HiddenFault, PoolerId, PoolerState, Role, Roles};
use multigres_planner::succession::{MAX_LAG, Position, lsn};

pub use self::vacancy::{OPERATOR, ballots, newest_rule, vacancy, with_third_voter};
use super::cohort::CohortLeader;
use super::poolers::LoginFailure;
use super::proto::multigres::id::ComponentType;
use super::proto::multigres::{
    Id, MultiPooler, PoolerServingStatus, PoolerType, PostgresStatus, RuleNumber, ShardRule, Status,
    StatusResponse,
};
use super::registered::Registered;

impl From<&PoolerId> for Id {
    fn from(PoolerId { cell, name }: &PoolerId) -> Self {
        Self { component: ComponentType::Multipooler.into(), cell: cell.clone(), name: name.clone() }
    }
}

impl From<Id> for PoolerId {
    fn from(Id { cell, name, .. }: Id) -> Self {
        Self { cell, name }
    }
}

/// A registered pooler and its answer.
#[derive(Clone, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub struct ObservedPooler {
    record: Registered<MultiPooler>,
    answer: Option<StatusResponse>,
    login_failure: Option<LoginFailure>,
    is_locked_up: bool,
    is_unreachable: bool,
    is_of_other_version: bool,
    /// True if it is known to have no stream with recent messages from a primary, and none to a synchronous standby.
    is_quiet: bool,
    is_unannounced: bool,
}

impl ObservedPooler {
    /// Combines a registration with the answer. An answer that comes from another pooler at the same address is
    /// ignored.
    pub fn new(record: Registered<MultiPooler>, answer: Option<StatusResponse>) -> Self {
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

    /// Sets the reason for which PostgreSQL opens no session.
    pub fn with_login_failure(self, login_failure: Option<LoginFailure>) -> Self {
        Self { login_failure, ..self }
    }

    /// Notes if it gave no answer because it waits for its own lock.
    pub fn with_lockup(self, is_locked_up: bool) -> Self {
        Self { is_locked_up, ..self }
    }

    /// Notes if it gave no answer because it accepts no connection.
    pub fn unreachable(self, is_unreachable: bool) -> Self {
        Self { is_unreachable, ..self }
    }

    /// Notes if it answers only to the names of a later version.
    pub fn of_other_version(self, is_of_other_version: bool) -> Self {
        Self { is_of_other_version, ..self }
    }

    /// Notes if it hears neither a primary nor a synchronous standby.
    pub fn quiet(self, is_quiet: bool) -> Self {
        Self { is_quiet, ..self }
    }

    /// Notes if it is the primary of which the gateways know nothing.
    pub fn unannounced(self, primary: Option<&str>) -> Self {
        Self { is_unannounced: primary == Some(self.record.pod()), ..self }
    }

    /// True if it runs as a standby and has a primary, but does not stream.
    pub fn fails_to_stream(&self) -> bool {
        !self.source().is_empty() && !self.streams()
    }

    /// True if its pooler may refuse queries once it is recruited, because it is a primary, or has followed nobody since.
    pub fn is_demoted_by_vote(&self) -> bool {
        let has_led = self.claims_to_lead() || self.record.serving_status() != PoolerServingStatus::Serving;
        self.is_promoted() || (has_led && self.source().is_empty())
    }

    /// The registration.
    pub fn record(&self) -> &Registered<MultiPooler> {
        &self.record
    }

    fn id(&self) -> Id {
        self.record.id.clone().unwrap_or_default()
    }

    fn status(&self) -> Option<&Status> {
        self.answer.as_ref()?.status.as_ref()
    }

    /// The newest rule that it knows.
    pub fn rule(&self) -> Option<&ShardRule> {
        self.answer.as_ref()?.consensus_status.as_ref()?.current_position.as_ref()?.rule.as_ref()
    }

    /// True if PostgreSQL has data. The pooler may know this even if PostgreSQL is down.
    fn has_data(&self) -> bool {
        self.rule().is_some()
            || self.serves_writes()
            || self.status().is_some_and(|status| status.is_initialized)
    }

    /// True if it names itself as the primary, which may be outdated.
    fn claims_to_lead(&self) -> bool {
        self.rule().is_some_and(|rule| rule.leader_id.is_some() && rule.leader_id == self.record.id)
    }

    fn serves_writes(&self) -> bool {
        self.is_promoted()
            && !self.is_unannounced
            && self.record.serving_status() == PoolerServingStatus::Serving
    }

    /// True if its PostgreSQL accepts writes. The pooler may refuse them nevertheless.
    pub fn is_promoted(&self) -> bool {
        self.status().is_some_and(|status| {
            status.postgres_ready && status.postgres_status() == PostgresStatus::Primary
        })
    }

    /// True if its promotion has ended before its rule was written, or has not got that far yet. It stays registered as a
    /// primary even after it was recruited again.
    fn is_half_promoted(&self) -> bool {
        (self.is_promoted() || self.record.r#type() == PoolerType::Primary)
            && self.term().is_some_and(|term| self.promised() > Some(term))
            && !self.claims_to_lead()
    }

    fn hidden_fault(&self) -> Option<HiddenFault> {
        if self.login_failure == Some(LoginFailure::FullVolume) {
            Some(HiddenFault::FullVolume)
        } else {
            (self.is_promoted() && !self.serves_writes()).then_some(HiddenFault::UnfinishedPromotion)
        }
    }

    /// True if it streams from its primary.
    pub fn streams(&self) -> bool {
        let replication = self.status().and_then(|status| status.replication_status.as_ref());
        replication.is_some_and(|replication| replication.wal_receiver_status == "streaming")
    }

    /// Position up to which a standby has replayed WAL. Empty if unknown.
    pub fn replayed(&self) -> &str {
        let replication = self.status().and_then(|status| status.replication_status.as_ref());
        replication.map_or("", |replication| &replication.last_replay_lsn)
    }

    /// The end of its WAL.
    pub fn position(&self) -> Option<Position> {
        self.answer.as_ref()?.consensus_status.as_ref()?.position()
    }

    /// True if it is known to have too much of a primary's WAL left to replay for a handover.
    pub fn is_behind(&self, primary: &Self) -> bool {
        let positions = primary.position().zip(lsn(self.replayed()));
        positions.is_some_and(|(written, replayed)| written.lsn.saturating_sub(replayed) > MAX_LAG)
    }

    /// The host that it is configured to follow. Empty if there is none.
    fn source(&self) -> &str {
        let replication = self.status().and_then(|status| status.replication_status.as_ref());
        replication
            .and_then(|replication| replication.primary_conn_info.as_ref())
            .map_or("", |primary| &primary.host)
    }

    /// True if it follows another instance than the primary, and no orchestrator notices. A former primary passes WAL
    /// on, but no acknowledgments.
    pub fn is_astray(&self, primary: &Self) -> bool {
        let is_unnoticed = self.record.is_reader() || !self.source().is_empty();
        is_unnoticed && self.rule().is_some() && self.source() != primary.record.hostname
    }

    /// The term of the newest rule that PostgreSQL has written.
    fn term(&self) -> Option<i64> {
        self.rule()?.rule_number.map(term)
    }

    /// The lowest term that it still accepts, as it has promised to an orchestrator.
    pub fn promised(&self) -> Option<i64> {
        let promise = self.answer.as_ref()?.consensus_status.as_ref()?.term_revocation.as_ref()?;
        Some(promise.revoked_below_term)
    }

    /// True if it has been part of the consensus with its current data. A reader is never asked for a promise.
    fn is_member(&self) -> bool {
        (self.record.is_reader() || self.promised().is_some_and(|term| term > 0))
            && self.status().is_some_and(|status| status.is_initialized && !status.is_being_filled())
    }

    /// True for a standby that was recruited for a later term than that of the primary, but never got a new primary.
    /// It refuses to follow the current one. PostgreSQL may be down, because orchestrators restart it repeatedly.
    fn is_abandoned(&self, leader_term: i64) -> bool {
        let leads = self.status().is_some_and(|status| {
            matches!(status.postgres_status(), PostgresStatus::Promoting | PostgresStatus::Primary)
        });
        self.promised().is_some_and(|term| term > leader_term)
            && !leads
            && self.source().is_empty()
            && !self.streams()
    }

    /// True if nothing is known against its PostgreSQL, but facts about it are missing. A busy pooler omits those that
    /// it could not read in time, and a busy PostgreSQL is not reported as ready.
    fn is_unsure(&self) -> bool {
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

    /// True if it was shut down, so that it will not answer.
    fn has_ended(&self) -> bool {
        self.answer.is_none() && self.record.r#type() == PoolerType::Drained
    }

    fn is_missing(&self) -> bool {
        self.answer.is_none() && !self.has_ended()
    }
}

/// Determines the roles in a shard. `unseen` contains the topologies and cells that did not answer.
pub fn roles(
    poolers: &[ObservedPooler],
    unseen: impl IntoIterator<Item = String>,
    durability: DurabilityPolicy,
) -> Roles {
    let is_former = |observed: &&ObservedPooler| {
        let record = &observed.record;
        let replaces = |other: &ObservedPooler| {
            other.record.pod() == record.pod() && other.record.is_reader() != record.is_reader()
        };
        observed.answer.is_none() && poolers.iter().any(|other| other.answer.is_some() && replaces(other))
    };
    let missing = poolers.iter().filter(|observed| observed.is_missing() && !is_former(observed));
    // A reader cannot lead, so its silence leaves no doubt about the roles.
    let missing = missing.filter(|observed| !observed.record.is_reader());
    let missing = missing.map(|observed| Roles::unseen_pooler(observed.record.pod()));
    let mut unseen: Vec<String> = unseen.into_iter().chain(missing).collect();
    unseen.sort();

    let leader = leader(poolers);
    let serving_writes = match leader {
        Some(leader) if leader.serves_writes() => acknowledged(leader, poolers, durability),
        Some(_) => false.into(),
        // A pooler may accept writes without being able to prove in time that it is the primary.
        None if !unseen.is_empty() || poolers.iter().any(ObservedPooler::serves_writes) => Truth::Unknown,
        None => Truth::False,
    };
    Roles {
        primary: leader.map(|leader| leader.record.pod().to_owned()),
        term: leader.and_then(ObservedPooler::term),
        written: leader.and_then(ObservedPooler::position).map(|position| position.lsn),
        subterm: leader.and_then(|leader| leader.rule()?.rule_number).map_or(0, |rule| rule.leader_subterm),
        lost_primary: lost_primary(poolers),
        vacancy: vacancy(poolers, durability),
        promised: poolers.iter().filter_map(ObservedPooler::promised).max(),
        serving_writes,
        initialized: initialized(poolers, &unseen),
        members: members(poolers, leader),
        former: poolers.iter().filter(is_former).map(|observed| observed.id().into()).collect(),
        unseen,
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

/// True if a shard has data, according to the current observations. Poolers that ran before leave their
/// registrations.
fn initialized(poolers: &[ObservedPooler], unseen: &[String]) -> Truth {
    if poolers.iter().any(ObservedPooler::has_data) {
        Truth::True
    } else if poolers.is_empty() && unseen.is_empty() {
        Truth::False
    } else {
        Truth::Unknown
    }
}

/// True if enough standbys acknowledge the primary's writes. With every policy, a commit needs a second copy from a
/// member of the cohort. Unknown if a living member does not stream yet, because it may have just started.
fn acknowledged(leader: &ObservedPooler, poolers: &[ObservedPooler], durability: DurabilityPolicy) -> Truth {
    let id = leader.id();
    let counts = |member: &&Id| **member != id && (durability.is_met_in(1) || member.cell != id.cell);
    let cohort = leader.rule().map_or(&[][..], |rule| &rule.cohort_members);
    let seen = |member: &Id| poolers.iter().find(|observed| observed.id() == *member);
    let others: Vec<Option<&ObservedPooler>> = cohort.iter().filter(counts).map(seen).collect();
    if others.iter().flatten().any(|other| other.streams() && !other.is_astray(leader)) {
        return Truth::True;
    }
    // While members join and leave, the rule may be empty for a moment.
    let all_ended =
        !others.is_empty() && others.iter().all(|other| other.is_some_and(ObservedPooler::has_ended));
    if all_ended { Truth::False } else { Truth::Unknown }
}

/// The primary and its rule.
pub fn cohort_leader(poolers: &[ObservedPooler]) -> Option<CohortLeader<'_>> {
    let leader = leader(poolers)?;
    Some(CohortLeader { pooler: &leader.record, rule: leader.rule()? })
}

/// The pooler that names itself as the primary in the newest term that any pooler knows. A replaced primary names
/// itself only in an older term.
fn leader(poolers: &[ObservedPooler]) -> Option<&ObservedPooler> {
    let number = |observed: &ObservedPooler| observed.rule()?.rule_number;
    let newest = poolers.iter().filter_map(number).max()?;
    let candidates = poolers.iter().filter(|observed| observed.claims_to_lead());
    let leader = candidates.max_by_key(|observed| number(observed))?;
    // The subterm may be older: a standby that was asked later may know a later change under the same primary.
    (number(leader).map(term) == Some(term(newest))).then_some(leader)
}

/// See [`Roles::lost_primary`].
fn lost_primary(poolers: &[ObservedPooler]) -> Option<(String, i64)> {
    let newest = newest_rule(poolers)?;
    let term = term(newest.rule_number?);
    let lost = poolers.iter().find(|one| one.is_unreachable && one.record.id == newest.leader_id)?;
    poolers.iter().all(|one| one.promised() <= Some(term)).then(|| (lost.record.pod().to_owned(), term))
}

fn term(number: RuleNumber) -> i64 {
    number.coordinator_term
}

fn members(poolers: &[ObservedPooler], leader: Option<&ObservedPooler>) -> BTreeMap<String, PoolerState> {
    let cohort = leader.and_then(ObservedPooler::rule).map_or(&[][..], |rule| &rule.cohort_members);
    let leader_term = leader.and_then(ObservedPooler::term);
    let [leader_id, half_promoted] = [leader, half_promoted(poolers)].map(|one| one.map(ObservedPooler::id));
    let member = |observed: &ObservedPooler| {
        let id = observed.id();
        let role = if leader_id.as_ref() == Some(&id) { Role::Primary } else { Role::Standby };
        let is_reader = observed.record.is_reader();
        let is_astray = leader.is_some_and(|leader| observed.is_astray(leader));
        PoolerState {
            role: observed.rule().map(|_| role),
            is_lost: observed.is_unreachable && observed.is_missing(),
            is_reader,
            is_astray,
            streaming: observed.streams() && !is_astray,
            replayed: observed.replayed().to_owned(),
            is_behind: leader.is_some_and(|leader| observed.is_behind(leader)),
            in_cohort: cohort.contains(&id),
            locked_out: observed.login_failure == Some(LoginFailure::WrongPassword),
            hidden_fault: observed.hidden_fault(),
            is_locked_up: observed.is_locked_up,
            is_of_other_version: observed.is_of_other_version,
            stopped: observed.status().is_some_and(Status::is_stopped),
            has_taken_part: observed.is_member() && observed.term() <= leader_term,
            abandoned: role == Role::Standby && leader_term.is_some_and(|term| observed.is_abandoned(term)),
            is_half_promoted: half_promoted.as_ref() == Some(&id),
            unsure: observed.is_unsure(),
            id: id.into(),
        }
    };
    // Another cell may have an old registration with the name of a living pod. Sort the answering pooler last, so
    // that it wins.
    let mut poolers: Vec<&ObservedPooler> = poolers.iter().collect();
    poolers.sort_by_key(|observed| (observed.answer.is_some(), observed.id()));
    poolers.into_iter().map(|observed| (observed.record.pod().to_owned(), member(observed))).collect()
}

#[cfg(test)]
mod tests;
