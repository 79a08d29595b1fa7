//! Hands the primary over through the poolers' consensus calls, as an orchestrator does in an election.
//!
//! A recruited primary drains, restarts as a standby, and answers that a planned failover is under way. So gateways
//! hold statements until the next primary serves. If the operator ends after any step, the next operator or an orchestrator
//! sees a primary that has resigned, and holds an election.

use std::collections::BTreeSet;
use std::time::Duration;

use async_trait::async_trait;
use futures::FutureExt;
use futures::future::join_all;
use k8s_openapi::jiff;
use multigres_crds::v1alpha1::MultiShardSpec;
use multigres_planner::succession::{lsn, successor};
use tokio::time::{Instant, sleep, timeout};

use super::cohort::CohortLeader;
use super::roles::{ObservedPooler, cohort_leader};
use super::term::{DEMOTION, MONITOR_ROUND, POLL, RECRUITMENT, Term, tell, voter};
use crate::components::proto::multigres::Id;
use crate::components::registered::Pooler;
use crate::components::sql;
use crate::times::BOUND;

/// Longest time for which a handover waits for the replay of the standbys. PostgreSQL cancels a query that holds it up
/// after 30 s.
const REPLAY: Duration = Duration::from_secs(45);
/// Greatest replay lag of a standby with which a handover may begin.
const LAG: Duration = Duration::from_secs(2);
/// Usual time until the nodes know that a Service leads to no pod.
const CLOSING: Duration = Duration::from_millis(300);
/// Ends the sessions of logical replication, because a shutdown waits until they have confirmed all changes. If a
/// consumer reads nothing, the first signal only makes its session wait to send the error.
const END_CONSUMERS: &str = "select pg_catalog.pg_terminate_backend(active_pid, 100) \
     or pg_catalog.pg_terminate_backend(active_pid) \
     from pg_catalog.pg_replication_slots where active and database is not null";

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
    term: Term,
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
        let term = Term::after(leader.rule, poolers, order.at);
        let is_outside = |observed: &&ObservedPooler| {
            observed.record().is_reader() || (observed.streams() && !leader.has_member(observed.record()))
        };
        let outsiders = poolers.iter().filter(is_outside).map(ObservedPooler::record).collect();
        let standbys = standbys.into_iter().map(ObservedPooler::record).collect();
        Ok(Self { order, leader, standbys, outsiders, term })
    }

    /// True if all standbys except the readers are in the cohort.
    pub fn has_all_voters(&self) -> bool {
        self.outsiders.iter().all(|pooler| pooler.is_reader())
    }

    /// Waits until the standbys keep up with the primary. Their votes wait for their replay, and so would all statements.
    pub async fn await_replay(&self) -> Result<(), String> {
        let waits: Vec<_> = self
            .standbys
            .iter()
            .map(|standby| timeout(REPLAY, catch_up(standby, self.leader.pooler)))
            .collect();
        let mut results = self.standbys.iter().zip(join_all(waits).await);
        match results.find(|(standby, result)| result.is_err() && standby.pod() == self.order.to) {
            Some(_) => Err("that pod does not replay its WAL; end the queries that hold it up".to_owned()),
            None => Ok(()),
        }
    }

    /// Hands over, and returns the pod of the new primary once the other voters follow it or have failed to.
    ///
    /// If the primary has not shut down within `patience`, the standbys elect without it, and it is rewound later.
    pub async fn carry_out(
        &self,
        shard: &MultiShardSpec,
        clients: &dyn DirectClients,
        patience: Duration,
    ) -> Result<String, String> {
        let policy = shard.durability_policy;
        let rule = self.term.outgoing();
        self.end_sessions(shard.is_direct().then_some(clients)).await;
        tracing::info!(from = self.order.from, to = self.order.to, "handover: recruiting the primary");
        // The demotion runs in a task of its own, so that it continues if this future is dropped.
        let (term, former) = (self.term.clone(), self.leader.pooler.clone());
        let demotion = tokio::spawn(async move { term.recruit(&former, DEMOTION).await });
        let demotion = demotion.map(|ended| ended.unwrap_or_else(|error| Err(error.to_string()))).shared();
        // The end of the streams suffices, because a primary sends all of its WAL when it shuts down. Its restart would
        // take more than another second, because pgctld checks only once in a second if PostgreSQL is up.
        let cells: BTreeSet<_> =
            self.standbys.iter().filter_map(|standby| Some(&standby.id.as_ref()?.cell)).collect();
        let is_left_behind = tokio::select! {
            demoted = demotion.clone() => demoted.map(|_| false)?,
            _ = join_all(self.standbys.iter().map(|standby| end_of_stream(standby))) => false,
            () = sleep(patience), if policy.is_met_by(self.standbys.len(), cells.len()) => true,
        };

        tracing::info!("handover: recruiting the standbys");
        let recruits =
            self.standbys.iter().map(async |standby| voter(standby, self.term.await_vote(standby).await));
        let mut cohort = join_all(recruits).await;
        let agree = cohort.iter().all(|voter| voter.recruited == cohort[0].recruited);
        cohort.push(voter(self.leader.pooler, Err("it is being demoted".to_owned())));
        let needs_primary =
            !(agree || is_left_behind) || successor(&cohort, rule, policy, &self.order.to).is_err();
        if needs_primary {
            cohort.pop();
            cohort.push(voter(self.leader.pooler, demotion.clone().await));
        }
        let chosen =
            successor(&cohort, rule, policy, &self.order.to).map_err(|refusal| refusal.to_string())?;

        tracing::info!(pod = chosen.pod, "handover: promoting");
        let primary =
            self.voters().find(|pooler| pooler.pod() == chosen.pod).ok_or("it is not registered")?;
        let rule = self.term.rule_of(primary);
        let next = CohortLeader { pooler: primary, rule: &rule };
        let recruited = self.voters().zip(&cohort).filter(|(_, voter)| voter.recruited.is_some());
        let recruited: Vec<_> = recruited.map(|(pooler, _)| pooler).collect();
        // During its rewind, the former primary claims to serve writes again, and gateways believe it unless they know the
        // successor. So if the promotion needs the former primary, the successor first announces itself.
        let is_announced = needs_primary && chosen.pod != self.order.from;
        if is_announced && let Err(error) = next.announce(RECRUITMENT).await {
            tracing::warn!(%error, "the new primary was not announced");
        }
        let promotion = async {
            if is_announced {
                self.term.recruit(primary, RECRUITMENT).await?;
            }
            self.term.promote(next, &recruited, policy).await
        };
        let promotion = promotion.shared();
        let former = async {
            let is_demoted = chosen.pod != self.order.from && !is_left_behind;
            if is_announced || (is_demoted && promotion.clone().await.is_ok()) {
                tracing::info!("handover: rewinding the former primary");
                drop(demotion.await);
                if !is_announced {
                    sleep(MONITOR_ROUND).await;
                }
                tell(next, &[self.leader.pooler]).await;
            }
        };
        let serves = async {
            promotion.clone().await?;
            clients.lead_to(Some(&chosen.pod)).await;
            Ok(chosen.pod.clone())
        };
        let outsiders = timeout(RECRUITMENT, tell(next, &self.outsiders));
        tokio::join!(serves, tell(next, &self.standbys), outsiders, former).0
    }

    /// Ends the sessions for which the demotion of the primary would wait. New connections of direct clients are refused
    /// first, because the primary restarts as a standby, on which they could not write.
    async fn end_sessions(&self, clients: Option<&dyn DirectClients>) {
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
}

/// Waits until a standby replays the WAL of its primary within [`LAG`].
async fn catch_up(standby: &Pooler, primary: &Pooler) {
    let mut goal = None;
    // A primary that refuses queries also refuses writes.
    while let Some(written) = query_lsn(primary, "select pg_catalog.pg_current_wal_flush_lsn()").await {
        let (wanted, since) = *goal.get_or_insert((written, Instant::now()));
        if query_lsn(standby, "select pg_catalog.pg_last_wal_replay_lsn()").await < Some(wanted) {
            sleep(LAG / 10).await;
        } else if since.elapsed() < LAG {
            return;
        } else {
            goal = None;
        }
    }
}

async fn query_lsn(pooler: &Pooler, query: &str) -> Option<u64> {
    lsn(&sql::ask(pooler, query).await.ok()?)
}

/// Waits until a standby is known to stream no longer.
async fn end_of_stream(standby: &Pooler) {
    while sql::streams(standby).await.unwrap_or(true) {
        sleep(POLL).await;
    }
}
