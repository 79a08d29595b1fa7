//! Finds out from the answers of the poolers if a shard needs an election, and can hold one.

use multigres_crds::v1alpha1::DurabilityPolicy;
use multigres_planner::roles::{Failure, Vacancy};
use multigres_planner::succession::{Voter, can_elect};

use super::observed::{ObservedPooler, half_promoted};
use crate::components::proto::multigres::{Id, PostgresStatus, ShardRule};

/// The name under which the operator asks for promises.
pub const OPERATOR: &str = "operator";

/// The newest rule that any pooler knows. It names the primary even if that does not answer.
pub fn newest_rule(poolers: &[ObservedPooler]) -> Option<&ShardRule> {
    poolers.iter().filter_map(ObservedPooler::rule).max_by_key(|rule| rule.rule_number)
}

/// Returns the rule with the shard's third voter back in its cohort, if no election is possible without that voter.
///
/// Orchestrators remove a voter while its pod restarts. If the primary fails before they add it again, the other standby has
/// every acknowledged commit. Any other election needs one of the two standbys too, whichever rule it starts from.
pub fn with_third_voter(poolers: &[ObservedPooler], rule: &ShardRule) -> ShardRule {
    let is_outside = |observed: &&ObservedPooler| {
        !observed.record.is_reader() && !rule.cohort_members.contains(&observed.id())
    };
    let outsiders: Vec<_> = poolers.iter().filter(is_outside).collect();
    let mut whole = rule.clone();
    if let [(absent, None), (_, Some(standby))] | [(_, Some(standby)), (absent, None)] =
        ballots(poolers, rule)[..]
        && rule.leader_id.as_ref() == Some(absent)
        && standby.has_followed()
        && let [third] = outsiders[..]
    {
        whole.cohort_members.push(third.id());
    }
    whole
}

/// The members of a rule's cohort, each with its pooler if that can vote.
pub fn ballots<'a>(
    poolers: &'a [ObservedPooler],
    rule: &'a ShardRule,
) -> Vec<(&'a Id, Option<&'a ObservedPooler>)> {
    let find = |id: &Id| poolers.iter().find(|observed| observed.id() == *id && observed.can_vote());
    rule.cohort_members.iter().map(|id| (id, find(id))).collect()
}

/// See [`multigres_planner::roles::Roles::vacancy`].
pub fn vacancy(poolers: &[ObservedPooler], policy: DurabilityPolicy) -> Option<Vacancy> {
    let rule = &with_third_voter(poolers, newest_rule(poolers)?);
    let (leader, term) = (rule.leader_id.as_ref()?, rule.rule_number?.coordinator_term);
    let ballots = ballots(poolers, rule);
    let voters = || ballots.iter().filter_map(|(_, observed)| *observed);
    let primary = poolers.iter().find(|observed| observed.id() == *leader);
    let failure = match primary.filter(|primary| !primary.is_unreachable) {
        None => Failure::Unreachable,
        // A pooler whose clients have all its connections reports no role, and writes no heartbeat. But its standbys stream.
        Some(primary) if !primary.can_vote() => {
            let may_be_busy = primary.status().is_none_or(|status| status.postgres_ready)
                && voters().any(ObservedPooler::streams);
            (!may_be_busy).then_some(Failure::Down)?
        }
        Some(primary) if !primary.is_promoted() => Failure::Resigned,
        Some(primary) if primary.is_unannounced && voters().any(ObservedPooler::streams) => {
            Failure::Unannounced
        }
        Some(_) => voters().any(|voter| voter.is_abandoned(term)).then_some(Failure::Deserted)?,
    };
    let voter = |(id, observed): &(&Id, Option<&ObservedPooler>)| Voter {
        pod: String::new(),
        cell: id.cell.clone(),
        recruited: observed.and_then(ObservedPooler::position),
    };
    let can_elect = can_elect(&ballots.iter().map(voter).collect::<Vec<_>>(), policy)
        // A vote ends the replay of the archive. In a pod of an earlier release, a voter may be a new copy of a backup without saying so.
        && voters().any(|voter| voter.has_followed() || voter.record.has_own_role)
        && !poolers.iter().any(ObservedPooler::is_being_promoted)
        && !half_promoted(poolers).is_some_and(ObservedPooler::can_vote);
    let is_unheard = voters().all(|voter| voter.is_quiet || !voter.streams());
    let is_confirmed = match failure {
        Failure::Resigned | Failure::Unannounced => true,
        // A standby that does not answer the operator may still acknowledge its commits.
        Failure::Deserted => {
            is_unheard
                && (voters().count() == ballots.len() || primary.is_some_and(|primary| primary.is_quiet))
        }
        Failure::Unreachable | Failure::Down => is_unheard,
    };
    can_elect.then(|| Vacancy {
        primary: primary.map_or_default(|primary| primary.record.pod().to_owned()),
        term,
        failure,
        is_confirmed,
        voters: voters().map(|voter| voter.record.pod().to_owned()).collect(),
        has_rival: poolers.iter().any(|pooler| pooler.promised_to_orchestrator() > Some(term)),
    })
}

impl ObservedPooler {
    /// True if PostgreSQL answers, and the pooler knows the calls of an election.
    fn can_vote(&self) -> bool {
        let is_standby =
            self.status().is_some_and(|status| status.postgres_ready && status.replication_status.is_some());
        (is_standby || self.is_promoted()) && self.position().is_some() && !self.is_of_other_version
    }

    /// True if the instance has ever followed a primary. A new copy of a backup has not.
    fn has_followed(&self) -> bool {
        self.has_taken_part() || !self.followed_host().is_empty()
    }

    fn is_being_promoted(&self) -> bool {
        self.status().is_some_and(|status| status.postgres_status() == PostgresStatus::Promoting)
    }

    fn promised_to_orchestrator(&self) -> Option<i64> {
        let promise = self.answer.as_ref()?.consensus_status.as_ref()?.term_revocation.as_ref()?;
        let is_own = promise.accepted_coordinator_id.as_ref().is_some_and(|id| id.name == OPERATOR);
        // An election fails if its voters know a later term than the one that it ends.
        let has_failed = promise.outgoing_rule.is_some_and(|rule| Some(rule.coordinator_term) < self.term());
        (!is_own && !has_failed).then_some(promise.revoked_below_term)
    }
}
