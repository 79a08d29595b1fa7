//! Determines the roles in a shard from the status of its poolers.
//!
//! This module does no I/O. Registrations are not enough: a recreated old primary registers as a primary, although there is
//! another one. The consensus decides, and every pooler knows the part of it that is stored in its PostgreSQL.

mod lost_rule;
mod observed;
mod vacancy;

use std::collections::BTreeMap;

use multigres_crds::v1alpha1::{DurabilityPolicy, Truth};
use multigres_planner::roles::{PoolerId, PoolerState, Role, Roles};

pub use self::lost_rule::lost_rule;
pub use self::observed::{ObservedPooler, half_promoted};
pub use self::vacancy::{OPERATOR, ballots, newest_rule, vacancy, with_third_voter};
use super::cohort::CohortLeader;
use crate::components::poolers::LoginFailure;
use crate::components::proto::multigres::id::ComponentType;
use crate::components::proto::multigres::{Id, PoolerType, Status};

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
    // A standby that has missed an election may stand beyond the end of the new primary's WAL.
    let follows = |it: &&ObservedPooler| it.streams() && leader.is_none_or(|leader| !it.is_astray(leader));
    Roles {
        primary: leader.map(|leader| leader.record.pod().to_owned()),
        term: leader.and_then(ObservedPooler::term),
        written: leader.and_then(ObservedPooler::written),
        received: poolers.iter().filter(follows).filter_map(ObservedPooler::received).max(),
        subterm: leader.and_then(|leader| leader.rule()?.rule_number).map_or(0, |rule| rule.leader_subterm),
        lost_primary: lost_primary(poolers),
        vacancy: vacancy(poolers, durability),
        promised: poolers.iter().filter_map(ObservedPooler::promised).max(),
        serving_writes,
        initialized: initialized(poolers, &unseen),
        is_blank: newest_rule(poolers).is_some_and(|rule| rule.cohort_members.is_empty()),
        members: states(poolers, leader),
        former: poolers.iter().filter(is_former).map(|observed| observed.id().into()).collect(),
        unseen,
    }
}

/// True if a shard has data, according to the current observations. False only if no pooler is registered, because
/// every pooler that has run leaves its registration behind.
fn initialized(poolers: &[ObservedPooler], unseen: &[String]) -> Truth {
    if poolers.iter().any(ObservedPooler::has_data) {
        Truth::True
    } else if poolers.is_empty() && unseen.is_empty() {
        Truth::False
    } else {
        Truth::Unknown
    }
}

/// True if enough standbys acknowledge the primary's writes. Except with `AT_LEAST_1`, a commit needs a second copy from a
/// member of the cohort. Unknown if a living member does not stream yet, because it may have just started, or if its
/// stream has fallen silent.
fn acknowledged(leader: &ObservedPooler, poolers: &[ObservedPooler], durability: DurabilityPolicy) -> Truth {
    let id = leader.id();
    let counts = |member: &&Id| **member != id && (durability.is_met_in(1) || member.cell != id.cell);
    let cohort = leader.rule().map_or(&[][..], |rule| &rule.cohort_members);
    if durability.is_single() && matches!(cohort, [only] if *only == id) {
        // The pooler of a single instance notices only after some seconds that PostgreSQL has started as a primary.
        return if leader.record.r#type() == PoolerType::Primary { Truth::True } else { Truth::Unknown };
    }
    let seen = |member: &Id| poolers.iter().find(|observed| observed.id() == *member);
    let others: Vec<Option<&ObservedPooler>> = cohort.iter().filter(counts).map(seen).collect();
    if others.iter().flatten().any(|other| other.streams() && !other.is_quiet && !other.is_astray(leader)) {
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
pub fn leader(poolers: &[ObservedPooler]) -> Option<&ObservedPooler> {
    let number = |observed: &ObservedPooler| observed.rule()?.rule_number;
    let newest = poolers.iter().filter_map(number).max()?;
    let candidates = poolers.iter().filter(|observed| observed.claims_to_lead());
    let leader = candidates.max_by_key(|observed| number(observed))?;
    // The subterm may be older: a standby that was asked later may know a later change under the same primary.
    (leader.term() == Some(newest.coordinator_term)).then_some(leader)
}

/// See [`Roles::lost_primary`].
fn lost_primary(poolers: &[ObservedPooler]) -> Option<(String, i64)> {
    let newest = newest_rule(poolers)?;
    let term = newest.rule_number?.coordinator_term;
    let lost = poolers.iter().find(|one| one.is_unreachable && one.record.id == newest.leader_id)?;
    poolers.iter().all(|one| one.promised() <= Some(term)).then(|| (lost.record.pod().to_owned(), term))
}

fn states(poolers: &[ObservedPooler], leader: Option<&ObservedPooler>) -> BTreeMap<String, PoolerState> {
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
            streaming: observed.streams() && !is_astray && !observed.is_paused(),
            replayed: observed.replayed().to_owned(),
            is_behind: leader.is_some_and(|leader| observed.is_behind(leader)),
            in_cohort: cohort.contains(&id),
            locked_out: observed.login_failure == Some(LoginFailure::WrongPassword),
            hidden_fault: observed.hidden_fault(),
            is_locked_up: observed.is_locked_up,
            is_deposed: leader.is_some() && role == Role::Standby && observed.may_have_writers(),
            is_of_other_version: observed.is_of_other_version,
            stopped: observed.status().is_some_and(Status::is_stopped),
            is_recovering: observed.status().is_some_and(Status::is_stopped)
                && observed.login_failure == Some(LoginFailure::Refused),
            has_taken_part: observed.has_taken_part() && observed.term() <= leader_term,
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
