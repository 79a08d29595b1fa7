//! Roles from the poolers' own status. The status of the cluster is compared with them.

use std::time::Duration;

use futures::future::join_all;
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;
use kube::api::ListParams;
use multigres_crds::labels;
use multigres_operator::build::ports::POOLER_GRPC;
use multigres_operator::components::proto::multigres::{Id, ShardRule, StatusResponse};
use tokio::time::timeout;

use crate::cluster::{Cluster, Manifest};
use crate::components::Components;

const STATUS: &str = "/multipoolermanager.MultiPoolerManager/Status";
/// Time after which a pooler counts as silent.
const SILENCE: Duration = Duration::from_secs(10);

/// The newest rule that a pooler knows.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Consensus {
    /// Term and subterm of the rule.
    pub number: (i64, i64),
    /// The pod that leads.
    pub leader: Option<String>,
    /// Number of instances in the leader's cohort, including the leader.
    pub members: usize,
}

impl Consensus {
    /// Asks every pooler of the database. Poolers that do not answer are omitted.
    pub async fn ask(cluster: &Cluster) -> anyhow::Result<Self> {
        Self::of_database(&cluster.components, &cluster.manifest).await
    }

    /// Asks every pooler of a database that has no client. If it has several shards, this asks that of the cluster's own root.
    pub async fn of_database(components: &Components, manifest: &Manifest) -> anyhow::Result<Self> {
        let selector = format!("{},{}", manifest.selector(), labels::POOL);
        let mut pods = components.pods.list(&ListParams::default().labels(&selector)).await?.items;
        if !pods.iter().all(is_of_unit) {
            pods.retain(|pod| !is_of_unit(pod));
        }
        let rules = join_all(pods.iter().map(|pod| rule_of(components, pod))).await;
        let known = rules.into_iter().flatten().map(|rule| {
            let number = rule.rule_number.unwrap_or_default();
            Self {
                number: (number.coordinator_term, number.leader_subterm),
                leader: pods
                    .iter()
                    .find(|pod| rule.leader_id.as_ref().is_some_and(|id| has_id(pod, id)))
                    .map(ResourceExt::name_any),
                members: rule.cohort_members.len(),
            }
        });
        Ok(known.max_by_key(|known| known.number).unwrap_or_default())
    }
}

fn is_of_unit(pod: &Pod) -> bool {
    pod.labels().contains_key(labels::UNIT)
}

async fn rule_of(components: &Components, pod: &Pod) -> Option<ShardRule> {
    let status: StatusResponse =
        timeout(SILENCE, components.call(pod, POOLER_GRPC, STATUS, ())).await.ok()?.ok()?;
    status.consensus_status?.current_position?.rule
}

fn has_id(pod: &Pod, id: &Id) -> bool {
    let Some((pool, ordinal)) = id.name.rsplit_once('-') else { return false };
    let mut args = pod.spec.iter().flat_map(|spec| &spec.containers).flat_map(|it| it.args.iter().flatten());
    pod.name_any().ends_with(&format!("-{ordinal}"))
        && pod.labels().get(labels::CELL) == Some(&id.cell)
        && args.any(|arg| *arg == format!("--service-id={pool}-$(POD_INDEX)"))
}
