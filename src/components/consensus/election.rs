//! Elects a primary without the help of the former one.
//!
//! The recruitment is the fence: a standby that has promised the new term acknowledges no commit of the former primary.

use std::time::Duration;

use k8s_openapi::jiff;
use multigres_crds::v1alpha1::DurabilityPolicy;
use multigres_planner::roles::Vacancy;
use multigres_planner::succession::{Voter, confirm, successor};
use tokio::time::{sleep, timeout};

use super::cohort::CohortLeader;
use super::handover::DirectClients;
use super::roles::{ObservedPooler, half_promoted, newest_rule, vacancy, with_third_voter};
use super::term::{MONITOR_ROUND, Term, tell};
use super::votes::Electorate;
use crate::components::proto::multigres::ShardRule;
use crate::components::registered::Pooler;

/// Longest time for which an election waits for the non-voters to follow. After that, a later pass tells them.
const NON_VOTERS: Duration = Duration::from_secs(3);

/// An election to hold.
#[derive(Clone, Debug)]
pub struct ElectionOrder {
    /// The failure of the primary. None to repeat the election of a half-promoted instance, which is then the only candidate.
    pub vacancy: Option<Vacancy>,
    /// The pod that is to become the primary, unless another one is ahead of it.
    pub to: String,
    /// The current time.
    pub at: jiff::Timestamp,
}

/// Holds an election, and returns the pod of the new primary once the other voters follow it or have failed to. Returns
/// None if the order is outdated. `sees_all_cells` is false if a cell does not answer, and so may hide further poolers.
pub async fn elect(
    poolers: &[ObservedPooler],
    sees_all_cells: bool,
    order: &ElectionOrder,
    policy: DurabilityPolicy,
    clients: &dyn DirectClients,
) -> Result<Option<String>, String> {
    let Some(rule) = outgoing_rule(poolers, order, policy) else { return Ok(None) };
    let whole = with_third_voter(poolers, rule);
    if whole != *rule && !sees_all_cells {
        return Err("the cohort has only two members, and the topology of a cell does not answer".to_owned());
    }
    let mut electorate = Electorate::of(poolers, &whole, rule, policy).await;
    tracing::info!("election: recruiting");
    let term = Term::after(&whole, poolers, order.at);
    let outgoing = term.outgoing();
    let winner = |cohort: &[Voter]| match order.vacancy {
        Some(_) => successor(cohort, outgoing, policy, &order.to).map(|chosen| chosen.pod.clone()),
        None => confirm(cohort, outgoing, policy, &order.to).map(|()| order.to.clone()),
    };
    let term = electorate.recruit(term, order.at, |cohort| winner(cohort).is_ok()).await?;
    let chosen =
        &winner(&electorate.voters()).map_err(|refusal| format!("{refusal}{}", electorate.refusals()))?;

    tracing::info!(pod = chosen, "election: promoting");
    let recruited = electorate.poolers(true);
    let primary = recruited.iter().find(|pooler| pooler.pod() == chosen).ok_or("it is not registered")?;
    let next = CohortLeader { pooler: primary, rule: &term.rule_of(primary) };
    let mut others = electorate.poolers(false);
    others.extend(poolers.iter().map(ObservedPooler::record).filter(|pooler| pooler.is_reader()));
    let serves = async {
        term.promote(next, &recruited, policy).await?;
        clients.lead_to(Some(chosen)).await;
        Ok(Some(chosen.clone()))
    };
    let was_promoted =
        |pooler: &&Pooler| poolers.iter().any(|seen| seen.record().id == pooler.id && seen.is_promoted());
    let (demoted, standbys): (Vec<_>, Vec<_>) = recruited.iter().copied().partition(was_promoted);
    let rewind = async {
        if demoted.iter().any(|pooler| pooler.id != primary.id) {
            sleep(MONITOR_ROUND).await;
            tell(next, &demoted).await;
        }
    };
    tokio::join!(serves, tell(next, &standbys), rewind, timeout(NON_VOTERS, tell(next, &others))).0
}

/// The rule that the election ends. None if the election is no longer needed.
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
        && (!now.has_rival || decided.has_rival)
        && now.is_confirmed >= decided.is_confirmed;
    newest_rule(poolers).filter(|_| is_same)
}
