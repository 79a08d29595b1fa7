//! Elects a primary without the help of the former one.
//!
//! The recruitment is the fence: a standby that has promised the new term acknowledges no commit of the former primary.

use std::time::Duration;

use futures::future::join_all;
use k8s_openapi::jiff;
use multigres_crds::v1alpha1::DurabilityPolicy;
use multigres_planner::roles::Vacancy;
use multigres_planner::succession::{Position, Voter, confirm, lsn, successor};
use tokio::time::timeout;

use super::cohort::CohortLeader;
use super::handover::DirectClients;
use super::proto::multigres::{Id, ShardRule};
use super::roles::{ObservedPooler, ballots, half_promoted, newest_rule, vacancy, with_third_voter};
use super::term::{DEMOTION, Term, tell, voter};

/// Longest time for which an election waits for the readers, which the operator otherwise tells later.
const READERS: Duration = Duration::from_secs(3);

/// An election to hold.
#[derive(Clone, Debug)]
pub struct ElectionOrder {
    /// The reason. None if the election of a half-promoted instance is repeated, which only that one may win.
    pub vacancy: Option<Vacancy>,
    /// The pod that is to become the primary, unless another one is ahead of it.
    pub to: String,
    /// The current time.
    pub at: jiff::Timestamp,
}

/// Returns the pod of the new primary, once the other voters follow it or have failed to. None if the poolers are no
/// longer in the state of the order. `are_all` is false if a cell that does not answer may have further ones.
pub async fn elect(
    poolers: &[ObservedPooler],
    are_all: bool,
    order: &ElectionOrder,
    policy: DurabilityPolicy,
    clients: &dyn DirectClients,
) -> Result<Option<String>, String> {
    let Some(rule) = outgoing_rule(poolers, order, policy) else { return Ok(None) };
    let whole = with_third_voter(poolers, rule);
    if whole != *rule && !are_all {
        return Err("the cohort has only two members, and the topology of a cell does not answer".to_owned());
    }
    let rule = &whole;
    let ballots = ballots(poolers, rule);
    let any_voter = ballots.iter().find_map(|(id, observed)| observed.map(|_| (*id).clone()));
    let term = Term::after(rule, poolers, order.at).ahead_of_orchestrators(any_voter);
    tracing::info!("election: recruiting");
    let votes: Vec<_> = ballots.iter().map(|(id, observed)| vote(&term, id, *observed)).collect();
    let cohort = join_all(votes).await;
    let chosen = match order.vacancy {
        Some(_) => successor(&cohort, term.outgoing(), policy, &order.to).map(|chosen| &chosen.pod),
        None => confirm(&cohort, term.outgoing(), policy, &order.to).map(|()| &order.to),
    };
    let chosen = chosen.map_err(|refusal| refusal.to_string())?;

    tracing::info!(pod = chosen, "election: promoting");
    let recruited = ballots.iter().zip(&cohort).filter(|(_, voter)| voter.recruited.is_some());
    let recruited: Vec<_> =
        recruited.filter_map(|((_, observed), _)| observed.map(ObservedPooler::record)).collect();
    let primary = recruited.iter().find(|pooler| pooler.pod() == chosen).ok_or("it is not registered")?;
    let next = CohortLeader { pooler: primary, rule: &term.rule_of(primary) };
    let readers: Vec<_> =
        poolers.iter().map(ObservedPooler::record).filter(|pooler| pooler.is_reader()).collect();
    let serves = async {
        term.promote(next, &recruited, policy).await?;
        clients.lead_to(Some(chosen)).await;
        Ok(Some(chosen.clone()))
    };
    tokio::join!(serves, tell(next, &recruited), timeout(READERS, tell(next, &readers))).0
}

/// The rule that the election ends, if it is still needed.
fn outgoing_rule<'a>(
    poolers: &'a [ObservedPooler],
    order: &ElectionOrder,
    policy: DurabilityPolicy,
) -> Option<&'a ShardRule> {
    let Some(decided) = &order.vacancy else {
        return half_promoted(poolers).filter(|observed| observed.record().pod() == order.to)?.rule();
    };
    let now = vacancy(poolers, policy)?;
    let is_same = now.term == decided.term
        && (now.rival.is_none() || decided.rival.is_some())
        && now.is_confirmed >= decided.is_confirmed;
    newest_rule(poolers).filter(|_| is_same)
}

async fn vote(term: &Term, id: &Id, observed: Option<&ObservedPooler>) -> Voter {
    let Some(observed) = observed else {
        return Voter { pod: String::new(), cell: id.cell.clone(), recruited: None };
    };
    let pooler = observed.record();
    // After the clean shutdown of a demotion, nothing is left to replay.
    let position = if observed.is_demoted_by_vote() {
        let replayed = lsn(observed.replayed()).unwrap_or_default();
        term.recruit(pooler, DEMOTION).await.ok().map(|at| Position { lsn: at.lsn.max(replayed), ..at })
    } else {
        term.vote(pooler).await
    };
    voter(pooler, position)
}
