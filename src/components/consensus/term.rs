//! The consensus calls that begin a term, for handovers and elections. Only Multigres v0.1.0 has these methods.

use std::convert::Infallible;
use std::time::Duration;

use futures::future::join_all;
use k8s_openapi::jiff;
use multigres_crds::v1alpha1::DurabilityPolicy;
use multigres_planner::logins::{HAS_REPLAYED, STILL_REPLAYING};
use multigres_planner::roles::PoolerId;
use multigres_planner::succession::{Position, Voter, lsn};
use multigres_planner::times::PROMOTION;
use postgres_protocol::escape::escape_literal;
use tokio::time::{Instant, sleep, timeout};

use super::cohort::CohortLeader;
use super::roles::{OPERATOR, ObservedPooler};
use crate::components::poolers::unless_lost;
use crate::components::proto::multigres::id::ComponentType;
use crate::components::proto::multigres::{
    CoordinatorProposal, Id, ProposeRequest, ProposeResponse, RecruitRequest, RecruitResponse, RuleNumber,
    ShardRule, TermRevocation, Timestamp,
};
use crate::components::registered::Pooler;
use crate::components::{Error, sql};

const RECRUIT: &str = "/consensus.MultiPoolerConsensus/Recruit";
const PROPOSE: &str = "/consensus.MultiPoolerConsensus/Propose";

/// Longest duration of a primary's drain and restart. A pooler aborts each step when its caller stops waiting.
pub const DEMOTION: Duration = Duration::from_mins(2);
/// Time for the monitor of a demoted pooler to end its last round. A rewind during a round deadlocks the pooler.
pub const MONITOR_ROUND: Duration = Duration::from_secs(1);
/// Longest time for which a vote waits for a standby to replay its remaining WAL.
pub const RECRUITMENT: Duration = Duration::from_secs(20);
/// Interval at which a standby is asked while clients wait for it.
pub const POLL: Duration = Duration::from_millis(50);
/// Interval at which the standbys try to stream during a promotion. By themselves, they wait 5 s after a failure.
const RECONNECT: Duration = Duration::from_millis(500);
/// Number of terms by which the operator gets ahead of the orchestrators.
const TERMS_AHEAD: i64 = 5;
/// Age up to which a promise keeps an orchestrator from electing.
const RECENT_SECONDS: i64 = 4;

const POSITION: &str = "select pg_catalog.json_build_array(coordinator_term, leader_subterm, \
                        pg_catalog.pg_last_wal_replay_lsn()) from multigres.current_rule";
const RELOAD: &str = "select pg_catalog.pg_reload_conf()";

/// A new term, which ends the outgoing rule.
#[derive(Clone)]
pub struct Term {
    outgoing: ShardRule,
    revocation: TermRevocation,
    /// The voter whose promise is dated later than the others. See [`Self::ahead_of_orchestrators`].
    postdated: Option<Id>,
}

impl Term {
    /// A term that is later than a rule, and than all promises of these poolers.
    pub fn after(rule: &ShardRule, poolers: &[ObservedPooler], at: jiff::Timestamp) -> Self {
        let term = rule.rule_number.unwrap_or_default().coordinator_term;
        let term = poolers.iter().filter_map(ObservedPooler::promised).fold(term, i64::max);
        let cell = rule.cohort_members.first().map_or_default(|id| id.cell.clone());
        let operator = Id { component: ComponentType::Multiorch.into(), cell, name: OPERATOR.to_owned() };
        let revocation = TermRevocation {
            revoked_below_term: term + 1,
            accepted_coordinator_id: Some(operator),
            coordinator_initiated_at: Some(timestamp(at)),
            outgoing_rule: rule.rule_number,
        };
        Self { outgoing: rule.clone(), revocation, postdated: None }
    }

    /// Keeps the orchestrators from competing, although they retry each second. The term skips ahead, so that theirs are lower
    /// until they see it. From then on they wait while any promise is recent, so the promise of one `voter` is postdated.
    pub fn ahead_of_orchestrators(mut self, voter: Option<Id>, now: jiff::Timestamp) -> Self {
        self.revocation.revoked_below_term += TERMS_AHEAD;
        self.revocation.coordinator_initiated_at = Some(timestamp(now));
        Self { postdated: voter, ..self }
    }

    fn revocation_for(&self, pooler: &Pooler) -> TermRevocation {
        let mut revocation = self.revocation.clone();
        if let Some(time) =
            revocation.coordinator_initiated_at.as_mut().filter(|_| pooler.id == self.postdated)
        {
            time.seconds += RECENT_SECONDS;
        }
        revocation
    }

    /// The number of the rule that this term ends.
    pub fn outgoing(&self) -> (i64, i64) {
        let number = self.outgoing.rule_number.unwrap_or_default();
        (number.coordinator_term, number.leader_subterm)
    }

    /// Makes a pooler promise the term, and returns the position that it reports. A primary restarts as a standby, and a
    /// standby acknowledges no more commits.
    pub async fn recruit(&self, pooler: &Pooler, bound: Duration) -> Result<Position, String> {
        let request = RecruitRequest { term_revocation: Some(self.revocation_for(pooler)) };
        let response = async { pooler.peer()?.call(RECRUIT, request, bound).await };
        let RecruitResponse { consensus_status } = unless_lost(pooler, response).await?;
        // Another pod may have got the address.
        let status = consensus_status.filter(|status| status.id == pooler.id);
        status.and_then(|status| status.position()).ok_or_else(|| "it reports no position".to_owned())
    }

    /// Recruits a standby, and returns the true end of its WAL. A pooler without a role of its own reports less after a
    /// restart, or while the replay stalls.
    pub async fn vote(&self, standby: &Pooler) -> Result<Position, String> {
        let vote = async {
            self.recruit(standby, RECRUITMENT).await?;
            loop {
                if let Some(position) = replayed_position(standby).await {
                    return Ok(position);
                }
                sleep(POLL).await;
            }
        };
        timeout(RECRUITMENT, vote).await.unwrap_or_else(|_| Err(STILL_REPLAYING.to_owned()))
    }

    /// Like [`Self::vote`], but asks again while the standby replays its WAL.
    pub async fn await_vote(&self, standby: &Pooler) -> Result<Position, String> {
        let began = Instant::now();
        loop {
            let vote = self.vote(standby).await;
            if !is_replaying(&vote) || began.elapsed() > RECRUITMENT {
                return vote;
            }
            sleep(POLL).await;
        }
    }

    /// The first rule of the term. It keeps the cohort and the durability policy.
    pub fn rule_of(&self, primary: &Pooler) -> ShardRule {
        let coordinator_term = self.revocation.revoked_below_term;
        ShardRule {
            rule_number: Some(RuleNumber { coordinator_term, leader_subterm: 0 }),
            leader_id: primary.id.clone(),
            coordinator_id: self.revocation.accepted_coordinator_id.clone(),
            creation_time: self.revocation.coordinator_initiated_at,
            ..self.outgoing.clone()
        }
    }

    /// Promotes one of the `recruited` voters. The call returns only once another voter follows it.
    pub async fn promote(
        &self,
        next: CohortLeader<'_>,
        recruited: &[&Pooler],
        policy: DurabilityPolicy,
    ) -> Result<(), String> {
        // A demoted primary refuses the statement, but still has the setting from before.
        if let Err(error) = require_standbys(next, policy).await {
            tracing::debug!(%error, "the synchronous standbys are left to the pooler");
        }
        let request = ProposeRequest {
            proposal: Some(CoordinatorProposal {
                term_revocation: Some(self.revocation_for(next.pooler)),
                proposal_leader: Some(next.address()),
                proposed_rule: Some(next.rule.clone()),
                // The cohort is the same, or has got its third voter back.
                skip_outgoing_quorum: true,
            }),
            reason: OPERATOR.to_owned(),
            accepted_node_ids: recruited.iter().filter_map(|pooler| pooler.id.clone()).collect(),
        };
        let standbys: Vec<_> =
            recruited.iter().copied().filter(|pooler| pooler.id != next.pooler.id).collect();
        let answer = async { next.pooler.peer()?.call(PROPOSE, request, PROMOTION).await };
        tokio::select! {
            answer = unless_lost(next.pooler, answer) => answer.map(|ProposeResponse {}| ()),
            never = wake(&standbys) => match never {},
        }
    }
}

fn timestamp(time: jiff::Timestamp) -> Timestamp {
    Timestamp { seconds: time.as_second(), nanos: time.subsec_nanosecond() }
}

/// True if a standby has refused its vote only because it still has WAL to replay.
pub fn is_replaying(vote: &Result<Position, String>) -> bool {
    vote.as_ref().is_err_and(|error| error.contains(STILL_REPLAYING))
}

/// A member of the cohort, for the choice of the successor.
pub fn voter(pooler: &Pooler, vote: Result<Position, String>) -> Voter {
    let recruited =
        vote.inspect_err(|error| tracing::debug!(error, pod = pooler.pod(), "it has not voted")).ok();
    Voter { pod: pooler.pod().to_owned(), cell: pooler.id.clone().unwrap_or_default().cell, recruited }
}

/// Tells poolers about their new primary. A later pass tells those that do not answer.
pub async fn tell(next: CohortLeader<'_>, poolers: &[&Pooler]) {
    let others = poolers.iter().filter(|pooler| pooler.id != next.pooler.id);
    let calls: Vec<_> = others.map(|pooler| unless_lost(pooler, next.lead(pooler))).collect();
    for error in join_all(calls).await.into_iter().filter_map(Result::err) {
        tracing::warn!(%error, "an instance was not told about the new primary");
    }
}

async fn replayed_position(standby: &Pooler) -> Option<Position> {
    // Two queries are needed: a single one could read the rule before the replay has ended.
    sql::confirms(standby, HAS_REPLAYED).await.then_some(())?;
    let (term, subterm, end): (i64, i64, String) =
        serde_json::from_str(&sql::ask(standby, POSITION).await.ok()?).ok()?;
    Some(Position { rule: (term, subterm), lsn: lsn(&end)? })
}

/// Sets the synchronous standbys before a promotion. A pooler that was the primary before wrongly believes that they are set.
pub async fn require_standbys(next: CohortLeader<'_>, policy: DurabilityPolicy) -> Result<(), Error> {
    let own = next.pooler.id.clone().unwrap_or_default();
    let members = next.rule.cohort_members.iter().filter(|id| policy.is_met_in(1) || id.cell != own.cell);
    let names: Vec<_> = members.map(|id| format!("\"{}\"", PoolerId::from(id.clone()).full_name())).collect();
    let value = escape_literal(&format!("ANY 1 ({})", names.join(", ")));
    sql::ask(next.pooler, &format!("alter system set synchronous_standby_names = {value}")).await?;
    sql::ask(next.pooler, RELOAD).await.map(drop)
}

/// Makes standbys try to stream again and again. A reload ends their pause after a failed attempt.
async fn wake(standbys: &[&Pooler]) -> Infallible {
    loop {
        sleep(RECONNECT).await;
        let calls: Vec<_> = standbys.iter().map(|standby| sql::ask(standby, RELOAD)).collect();
        join_all(calls).await;
    }
}
