//! Hands the primary over through the poolers' consensus calls, as an orchestrator does in an election.
//!
//! A recruited primary drains, restarts as a standby, and answers that a planned failover is under way. So gateways
//! hold statements until the next primary serves. If this process ends after any step, the orchestrators see a primary
//! that has resigned, and elect one. But a pooler aborts the call that it is in. The next process then hands over again,
//! or calls [`finish_promotion`].
//! Only Multigres v0.1.0 has these methods.

use std::time::Duration;

use async_trait::async_trait;
use futures::FutureExt;
use futures::future::join_all;
use k8s_openapi::jiff;
use multigres_crds::v1alpha1::{DurabilityPolicy, MultiShardSpec};
use multigres_planner::succession::{Position, Voter, confirm, lsn, successor};
use tokio::time::{sleep, timeout};

use super::cohort::CohortLeader;
use super::proto::multigres::id::ComponentType;
use super::proto::multigres::{
    CoordinatorProposal, Id, MultiPooler, ProposeRequest, ProposeResponse, RecruitRequest, RecruitResponse,
    RuleNumber, ShardRule, TermRevocation, Timestamp,
};
use super::registered::Registered;
use super::roles::{ObservedPooler, cohort_leader, half_promoted};
use super::rpc::BOUND;
use super::{Error, sql};

const RECRUIT: &str = "/consensus.MultiPoolerConsensus/Recruit";
const PROPOSE: &str = "/consensus.MultiPoolerConsensus/Propose";

/// Longest duration of a primary's drain and restart. A pooler aborts each step when its caller stops waiting.
const DEMOTION: Duration = Duration::from_mins(2);
/// Longest time for which a standby replays its last WAL.
const RECRUITMENT: Duration = Duration::from_secs(20);
/// Longest duration of a promotion, including the first acknowledgment of a standby.
const PROMOTION: Duration = Duration::from_secs(40);
/// Interval at which the standbys are asked if the primary has shut down.
const STREAM_INTERVAL: Duration = Duration::from_millis(50);
/// Usual time until the nodes know that a Service leads to no pod.
const CLOSING: Duration = Duration::from_millis(300);
/// Ends the sessions of logical replication. PostgreSQL would not shut down before they have confirmed all changes. If a
/// consumer reads nothing, the first signal only makes its session wait to send the error.
const END_CONSUMERS: &str = "select pg_catalog.pg_terminate_backend(active_pid, 100) \
     or pg_catalog.pg_terminate_backend(active_pid) \
     from pg_catalog.pg_replication_slots where active and database is not null";

type Pooler = Registered<MultiPooler>;

/// A handover to carry out.
#[derive(Clone, Debug)]
pub struct HandoverOrder {
    /// The pod of the primary.
    pub from: String,
    /// The pod that is to become the primary, unless another one is ahead of it.
    pub to: String,
    /// The current time.
    pub at: jiff::Timestamp,
}

/// The clients that connect to the primary without a gateway.
#[async_trait]
pub trait DirectClients: Sync {
    /// Leads their new connections to a pod, or refuses them.
    async fn lead_to(&self, pod: Option<&str>);
}

/// A handover of a healthy cohort.
pub struct Handover<'a> {
    order: &'a HandoverOrder,
    leader: CohortLeader<'a>,
    standbys: Vec<&'a Pooler>,
    /// The readers, and the standbys that are not in the cohort.
    outsiders: Vec<&'a Pooler>,
    revocation: TermRevocation,
}

impl<'a> Handover<'a> {
    /// Fails with the reason if the poolers are not in the state that a handover needs.
    pub fn of(poolers: &'a [ObservedPooler], order: &'a HandoverOrder) -> Result<Self, String> {
        let leader = cohort_leader(poolers).filter(|leader| leader.pooler.pod() == order.from);
        let leader = leader.ok_or("it is not known to be the primary")?;
        let find = |id: &Id| poolers.iter().find(|observed| observed.record().id.as_ref() == Some(id));
        let others = leader.rule.cohort_members.iter().filter(|id| leader.pooler.id.as_ref() != Some(id));
        let primary = leader.pooler.id.as_ref().and_then(find).ok_or("it is not registered")?;
        let follows = |observed: &&ObservedPooler| observed.streams() && !observed.is_astray(primary);
        let following = others.map(|id| find(id).filter(follows));
        let standbys: Vec<_> =
            following.collect::<Option<_>>().ok_or("a member of the cohort does not follow it")?;
        let target = standbys.iter().find(|observed| observed.record().pod() == order.to);
        let target =
            target.filter(|target| lsn(target.replayed()).is_some()).ok_or("that pod does not vote")?;
        if target.is_behind(primary) {
            return Err("that pod is more than 256 MiB behind".to_owned());
        }
        let revocation = next_term(poolers, leader.pooler, leader.rule, order.at);
        let is_outside = |observed: &&ObservedPooler| {
            observed.record().is_reader() || (observed.streams() && !leader.counts(observed.record()))
        };
        let outsiders = poolers.iter().filter(is_outside).map(ObservedPooler::record).collect();
        let standbys = standbys.into_iter().map(ObservedPooler::record).collect();
        Ok(Self { order, leader, standbys, outsiders, revocation })
    }

    /// True if all standbys except the readers are in the cohort.
    pub fn has_all_voters(&self) -> bool {
        self.outsiders.iter().all(|pooler| pooler.is_reader())
    }

    /// Returns the pod of the new primary, once the other voters follow it or have failed to.
    pub async fn carry_out(
        &self,
        shard: &MultiShardSpec,
        clients: &dyn DirectClients,
    ) -> Result<String, String> {
        let policy = shard.durability_policy;
        let rule = self.leader.rule.rule_number.unwrap_or_default();
        let rule = (rule.coordinator_term, rule.leader_subterm);
        self.dismiss(shard.is_direct().then_some(clients)).await;
        tracing::info!(from = self.order.from, to = self.order.to, "handover: recruiting the primary");
        // In a task of its own, the call continues whatever happens here.
        let demotion = tokio::spawn(recruit(self.leader.pooler.clone(), self.revocation.clone(), DEMOTION));
        let demotion = demotion.map(|ended| ended.unwrap_or_else(|error| Err(error.to_string()))).shared();
        // A primary sends all of its WAL when it shuts down. Its restart then takes more than a second, because pgctld
        // checks only once in a second if PostgreSQL is up.
        tokio::select! {
            demoted = demotion.clone() => drop(demoted?),
            _ = join_all(self.standbys.iter().map(|standby| end_of_stream(standby))) => {}
        }

        tracing::info!("handover: recruiting the standbys");
        let recruits = self.standbys.iter().map(async |standby| {
            voter(standby, recruit((*standby).clone(), self.revocation.clone(), RECRUITMENT).await.ok())
        });
        let mut cohort = join_all(recruits).await;
        let agree = cohort.iter().all(|voter| voter.recruited == cohort[0].recruited);
        cohort.push(voter(self.leader.pooler, None));
        let needs_primary = !agree || successor(&cohort, rule, policy, &self.order.to).is_err();
        if needs_primary {
            cohort.pop();
            cohort.push(voter(self.leader.pooler, demotion.clone().await.ok()));
        }
        let chosen =
            successor(&cohort, rule, policy, &self.order.to).map_err(|refusal| refusal.to_string())?;

        tracing::info!(pod = chosen.pod, "handover: promoting");
        let primary =
            self.voters().find(|pooler| pooler.pod() == chosen.pod).ok_or("it is not registered")?;
        let rule = self.rule_of(primary);
        let next = CohortLeader { pooler: primary, rule: &rule };
        let tell = async |pooler: &Pooler| {
            if let Err(error) = next.lead(pooler).await {
                tracing::warn!(%error, pod = pooler.pod(), "it was not told about the new primary");
            }
        };
        let others =
            self.standbys.iter().filter(|pooler| pooler.pod() != chosen.pod).map(|pooler| tell(pooler));
        // Those that do not answer are told later.
        let outsiders = timeout(RECRUITMENT, join_all(self.outsiders.iter().map(|pooler| tell(pooler))));
        // While its pooler rewinds the former primary, it claims to serve writes again. Gateways would believe this,
        // unless they know the successor. So if the promotion needs the former primary, the successor says so first.
        let is_announced = needs_primary && chosen.pod != self.order.from;
        if is_announced && let Err(error) = next.announce(RECRUITMENT).await {
            tracing::warn!(%error, "the new primary was not announced");
        }
        let promotion = async {
            if is_announced {
                recruit(primary.clone(), self.revocation.clone(), RECRUITMENT).await?;
            }
            self.promote(next, &cohort).await.map_err(|error| error.to_string())
        };
        let promotion = promotion.shared();
        let former = async {
            if is_announced || (chosen.pod != self.order.from && promotion.clone().await.is_ok()) {
                tracing::info!("handover: rewinding the former primary");
                drop(demotion.await);
                tell(self.leader.pooler).await;
            }
        };
        let serves = async {
            promotion.clone().await?;
            clients.lead_to(Some(&chosen.pod)).await;
            Ok(chosen.pod.clone())
        };
        tokio::join!(serves, join_all(others), outsiders, former).0
    }

    /// Ends the sessions for which the demotion of the primary would wait. Direct clients are kept away first, because it
    /// restarts as a standby, on which they could not write.
    async fn dismiss(&self, clients: Option<&dyn DirectClients>) {
        let mut statements = vec![END_CONSUMERS];
        if let Some(clients) = clients {
            clients.lead_to(None).await;
            sleep(CLOSING).await;
            statements.push(sql::END_DIRECT_SESSIONS);
        }
        if let Err(error) = sql::execute(self.leader.pooler, statements.join(";\n"), BOUND).await {
            tracing::warn!(%error, "direct clients may delay the handover");
        }
    }

    fn voters(&self) -> impl Iterator<Item = &'a Pooler> {
        self.standbys.iter().copied().chain([self.leader.pooler])
    }

    /// The first rule of the new term. It keeps the cohort and the durability policy.
    fn rule_of(&self, primary: &Pooler) -> ShardRule {
        let coordinator_term = self.revocation.revoked_below_term;
        ShardRule {
            rule_number: Some(RuleNumber { coordinator_term, leader_subterm: 0 }),
            leader_id: primary.id.clone(),
            coordinator_id: self.revocation.accepted_coordinator_id.clone(),
            creation_time: self.revocation.coordinator_initiated_at,
            ..self.leader.rule.clone()
        }
    }

    async fn promote(&self, next: CohortLeader<'_>, cohort: &[Voter]) -> Result<(), Error> {
        let recruited = self.voters().zip(cohort).filter(|(_, voter)| voter.recruited.is_some());
        let request = ProposeRequest {
            proposal: Some(CoordinatorProposal {
                term_revocation: Some(self.revocation.clone()),
                proposal_leader: Some(next.address()),
                proposed_rule: Some(next.rule.clone()),
            }),
            reason: "handover".to_owned(),
            accepted_node_ids: recruited.filter_map(|(pooler, _)| pooler.id.clone()).collect(),
        };
        let ProposeResponse {} = next.pooler.peer()?.call(PROPOSE, request, PROMOTION).await?;
        Ok(())
    }
}

/// Holds another election in place of one that has left a pooler half promoted.
pub async fn finish_promotion(
    poolers: &[ObservedPooler],
    order: &HandoverOrder,
    policy: DurabilityPolicy,
) -> Result<(), String> {
    let found = half_promoted(poolers).filter(|observed| observed.record().pod() == order.to);
    let (found, rule) =
        found.and_then(|found| Some((found, found.rule()?))).ok_or("its state has changed")?;
    let leader = CohortLeader { pooler: found.record(), rule };
    let others = rule.cohort_members.iter().filter(|id| leader.pooler.id.as_ref() != Some(id));
    let find = |id| poolers.iter().map(ObservedPooler::record).find(|pooler| pooler.id.as_ref() == Some(id));
    let standbys =
        others.map(find).collect::<Option<_>>().ok_or("a member of the cohort is not registered")?;
    let revocation = next_term(poolers, leader.pooler, rule, order.at);
    let election = Handover { order, leader, standbys, outsiders: Vec::new(), revocation };
    let recruits = election.voters().map(async |pooler| {
        let bound = if pooler.pod() == order.to { DEMOTION } else { RECRUITMENT };
        voter(pooler, recruit(pooler.clone(), election.revocation.clone(), bound).await.ok())
    });
    let (cohort, number) = (join_all(recruits).await, rule.rule_number.unwrap_or_default());
    confirm(&cohort, (number.coordinator_term, number.leader_subterm), policy, &order.to)
        .map_err(|refusal| refusal.to_string())?;
    let next = CohortLeader { pooler: found.record(), rule: &election.rule_of(found.record()) };
    let told: Vec<_> = election.standbys.iter().map(|pooler| next.lead(pooler)).collect();
    // The orchestrators see to a standby that was not told.
    let (promoted, _) = tokio::join!(election.promote(next, &cohort), join_all(told));
    promoted.map_err(|error| error.to_string())
}

/// The operator's request to end the term of a pooler's rule.
fn next_term(
    poolers: &[ObservedPooler],
    pooler: &Pooler,
    rule: &ShardRule,
    at: jiff::Timestamp,
) -> TermRevocation {
    let term = rule.rule_number.unwrap_or_default().coordinator_term;
    // A standby keeps its promise after an abandoned election. During an election, it does not stream.
    let term = poolers.iter().filter_map(ObservedPooler::promised).fold(term, i64::max);
    let cell = pooler.id.clone().unwrap_or_default().cell;
    let operator = Id { component: ComponentType::Multiorch.into(), cell, name: "operator".to_owned() };
    TermRevocation {
        revoked_below_term: term + 1,
        accepted_coordinator_id: Some(operator),
        coordinator_initiated_at: Some(Timestamp { seconds: at.as_second(), nanos: at.subsec_nanosecond() }),
        outgoing_rule: rule.rule_number,
    }
}

fn voter(pooler: &Pooler, recruited: Option<Position>) -> Voter {
    Voter { pod: pooler.pod().to_owned(), cell: pooler.id.clone().unwrap_or_default().cell, recruited }
}

/// Makes a pooler promise the new term, and returns its position after that.
async fn recruit(pooler: Pooler, revocation: TermRevocation, bound: Duration) -> Result<Position, String> {
    let request = RecruitRequest { term_revocation: Some(revocation) };
    let response = async { pooler.peer()?.call(RECRUIT, request, bound).await };
    let RecruitResponse { consensus_status } = response.await.map_err(|error: Error| error.to_string())?;
    // Another pod may have got the address.
    let status = consensus_status.filter(|status| status.id == pooler.id);
    status.and_then(|status| status.position()).ok_or_else(|| "it reports no position".to_owned())
}

/// Waits until a standby is known to stream no longer.
async fn end_of_stream(standby: &Pooler) {
    while sql::streams(standby).await.unwrap_or(true) {
        sleep(STREAM_INTERVAL).await;
    }
}
