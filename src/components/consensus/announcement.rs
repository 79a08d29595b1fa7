//! Finds a primary of which the gateways know nothing.
//!
//! Gateways follow the newest term that any pooler has announced. A primary announces its term only if its promotion ends in
//! time, and a standby only if it is told the rule before it replays it. If none has announced it, only a new term helps.

use futures::future::join_all;

use super::roles::{ObservedPooler, cohort_leader};
use crate::components::proto::multigres::{
    PoolerType, StreamPoolerHealthRequest, StreamPoolerHealthResponse,
};
use crate::components::registered::Pooler;
use crate::components::sql;

const HEALTH: &str = "/multipoolerservice.MultiPoolerService/StreamPoolerHealth";
/// Query: has this server been a standby since its start?
const WAS_PROMOTED: &str = "select pg_catalog.pg_last_wal_receive_lsn() is not null";

/// The pod of the primary, if no pooler announces its term.
pub async fn unannounced(poolers: &[ObservedPooler]) -> Option<String> {
    let leader = cohort_leader(poolers).filter(|leader| leader.pooler.r#type() == PoolerType::Primary)?;
    let term = leader.rule.rule_number?.coordinator_term;
    announced(leader.pooler).await.filter(|own| *own < term)?;
    let answering = poolers.iter().filter(|observed| observed.rule().is_some());
    let calls: Vec<_> = answering.map(|observed| announced(observed.record())).collect();
    let terms: Option<Vec<i64>> = join_all(calls).await.into_iter().collect();
    let newest = terms?.into_iter().max().filter(|newest| *newest < term)?;
    // If the poolers have merely restarted, none announces a term. The gateways then remember the primary, or find it in etcd.
    (newest > 0 || sql::confirms(leader.pooler, WAS_PROMOTED).await).then(|| leader.pooler.pod().to_owned())
}

/// The term that a pooler tells the gateways, or 0. None without an answer.
async fn announced(pooler: &Pooler) -> Option<i64> {
    let health: StreamPoolerHealthResponse =
        pooler.peer().ok()?.first(HEALTH, StreamPoolerHealthRequest {}).await?;
    Some(health.leader_observation.unwrap_or_default().leader_term)
}
