//! The children without volumes: the admin, the orchestrators and the cells.

mod stuck_orchestrator;

use std::sync::Arc;

use kube::runtime::reflector::ObjectRef;
use kube::{Resource, ResourceExt};
use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::*;
use multigres_planner::Reason;

use super::child::{
    Child, Context, ContextWith, Pass, Report, StatusParts, closed, own_fields, roots, startup_secrets,
    topology,
};
use super::lost_topology::{self, LostAt};
use super::runtime::intervals::{FAST_POLL_INTERVAL, POLL_INTERVAL};
use crate::build::{Build, Environment, Manifest, renewed, routes};
use crate::components::{Access, Error, RecordWrite};
use crate::observe::ObjectKey;
use crate::status::{Requirement, Survey, Trouble};

impl Child for MultiAdmin {
    own_fields!(MultiAdminStatus, (), ());

    async fn pass(&self, cx: &ContextWith<()>, pass: &mut Pass<'_>) -> ((), Report) {
        pass.apply(self, cx).await;
        ((), Report::default())
    }

    fn status_from(&self, survey: &Survey, (): (), parts: StatusParts) -> Self::Status {
        MultiAdminStatus {
            observed_generation: parts.observed_generation,
            conditions: parts.conditions,
            available: (survey.ready() > 0).into(),
            ready_replicas: survey.ready(),
            service_name: multigres_crds::names::admin(&self.spec.cluster),
            internal_certificate: parts.internal_certificate,
            rollout: survey.rollout(None),
        }
    }
}

impl Child for MultiOrch {
    own_fields!(MultiOrchStatus, (), ());

    async fn pass(&self, cx: &ContextWith<()>, pass: &mut Pass<'_>) -> ((), Report) {
        if let Some(time) = lost_topology::lost_at(self, cx) {
            for manifest in &mut pass.wanted.manifests {
                manifest.annotate_template(renewed::TOPOLOGY, &time);
            }
        }
        pass.apply(self, cx).await;
        pass.result.troubles.extend(stuck_orchestrator::replace(self, cx).await.err());
        let no_databases = self.spec.databases.is_empty().then(|| Requirement {
            met: Truth::Unknown,
            reason: Reason::NoDatabases,
            message: "The cluster has no database; multiorch does not run without one.".to_owned(),
        });
        let only = self.spec.bring_up_cell.as_ref().filter(|_| !self.spec.databases.is_empty());
        let awaits = only.map(|cell| {
            let message =
                format!("only one orchestrator runs, in cell {cell}, until all instances have joined");
            (Reason::BringingUp, message)
        });
        let requirements = no_databases.into_iter().collect();
        ((), Report { requirements, awaits, ..Report::default() })
    }

    fn status_from(&self, survey: &Survey, (): (), parts: StatusParts) -> Self::Status {
        MultiOrchStatus {
            observed_generation: parts.observed_generation,
            conditions: parts.conditions,
            available: survey.available(),
            ready_replicas: survey.ready(),
            desired_replicas: survey.desired(),
            internal_certificate: parts.internal_certificate,
            rollout: survey.rollout(None),
        }
    }
}

/// Facts for the status of a cell.
#[derive(Default)]
pub struct CellFindings {
    /// True if the cell's own topology server answers.
    topology: Option<Truth>,
    /// The Secret with the certificate of the gateways.
    certificate: Option<ReadSecret>,
    /// Time at which the topology was last found empty.
    topology_lost_at: Option<String>,
}

impl Child for MultiCell {
    own_fields!(MultiCellStatus, CellFindings, LostAt);

    /// The budget of autoscaled gateways follows their number. No autoscaler starts a Deployment without pods.
    fn manifests(&self, cx: &Context, env: &Environment) -> Vec<Manifest> {
        let gateway = &self.spec.multi_gateway;
        if gateway.autoscaled != Some(true) || gateway.replicas == 0 {
            return self.build(env);
        }
        let deployment = ObjectKey::new("Deployment", self.namespace_str(), &self.spec.gateway_name());
        let scaled = cx.objects.get(&deployment).map(|seen| seen.workload.desired).filter(|pods| *pods > 0);
        let mut cell = self.clone();
        cell.spec.multi_gateway.replicas = scaled.unwrap_or(gateway.replicas);
        cell.build(env)
    }

    async fn pass(&self, cx: &ContextWith<LostAt>, pass: &mut Pass<'_>) -> (CellFindings, Report) {
        let has_run = !self.awaits_record(cx);
        let shards: Vec<_> = shards_of(self, cx).collect();
        if !shards.is_empty() && shards.iter().all(|shard| closed::is_closed(shard, cx)) {
            pass.wanted.manifests.iter_mut().for_each(routes::lead_nowhere);
        }
        pass.apply(self, cx).await;
        let loss = lost_topology::unrecorded(self, cx, has_run && pass.record == RecordWrite::Created);
        if loss.is_none() {
            lost_topology::wake_orchestrators(self, cx);
        }
        let has_own_topology = self.spec.topology.address != self.spec.global_topology.address;
        let (topology, out_of_space) = if has_own_topology {
            let (available, out_of_space) = topology::observe_external(cx, self, &self.spec.topology).await;
            (Some(available), out_of_space)
        } else {
            (None, None)
        };
        let mut report = Report { troubles: out_of_space.into_iter().collect(), ..Report::default() };
        let certificate = startup_secrets::certificate(self, cx, &mut report).await;
        let before = self.status.as_ref().and_then(|status| status.certificate.as_ref());
        // Writing the status triggers no reconciliation, but the next one replaces gateways according to it.
        let is_new = loss.is_some() || certificate.as_ref() != before;
        report.next_poll = if is_new {
            Some(FAST_POLL_INTERVAL)
        } else if has_own_topology {
            Some(POLL_INTERVAL)
        } else {
            self.spec.multi_gateway.tls.as_ref().map(|_| startup_secrets::CHECK_INTERVAL)
        };
        let topology_lost_at = loss.or_else(|| lost_topology::recorded(self));
        (CellFindings { topology, certificate, topology_lost_at }, report)
    }

    fn lasting_findings(&self) -> CellFindings {
        let MultiCellStatus { certificate, topology_lost_at, .. } = self.status.clone().unwrap_or_default();
        CellFindings { topology: None, certificate, topology_lost_at }
    }

    fn topology_record(&self) -> Option<&TopologyReference> {
        Some(&self.spec.global_topology)
    }

    async fn remove_record(&self, cx: &Context, global: &Access) -> Result<(), Error> {
        // Poolers are found only through the record of their cell.
        if let Some(pod) = registered_in(self, cx, global).await {
            return Err(Error::InUse { pod, cell: self.spec.cell.clone() });
        }
        cx.components.records.remove_cell(global, &self.spec).await
    }

    /// A gateway exits if it cannot register.
    fn awaits_record(&self, cx: &Context) -> bool {
        !roots::has_workloads(self.uid_str(), cx)
    }

    async fn ensure_record(&self, cx: &Context) -> Result<RecordWrite, Trouble> {
        if self.awaits_record(cx) {
            // A pooler waits for the record of its cell, and then fails without that of its database. A shard without
            // pods may have no right to its root, and reports its problems itself.
            let has_pods = |shard: &Arc<MultiShard>| roots::has_workloads(shard.uid_str(), cx);
            for shard in shards_of(self, cx).filter(|shard| !shard.spec.paused).filter(has_pods) {
                drop(shard.ensure_record(cx).await);
            }
        }
        let global = topology::access(cx, self, &self.spec.global_topology).await?;
        topology::written(cx.components.records.ensure_cell(&global, &self.spec).await)
    }

    fn status_from(&self, survey: &Survey, findings: CellFindings, parts: StatusParts) -> Self::Status {
        MultiCellStatus {
            observed_generation: parts.observed_generation,
            conditions: parts.conditions,
            gateway_available: (survey.ready() > 0).into(),
            topo_server_available: findings.topology,
            ready_replicas: survey.ready(),
            service_name: self.spec.gateway_name(),
            certificate: findings.certificate,
            topology_lost_at: findings.topology_lost_at,
            internal_certificate: parts.internal_certificate,
            rollout: survey.rollout(None),
        }
    }
}

/// A pod whose pooler is registered in a cell. None if the whole cluster is being deleted. Shards that are being
/// deleted do not count.
pub async fn registered_in(cell: &MultiCell, cx: &Context, global: &Access) -> Option<String> {
    if is_deleted_with_cluster(cell, cx) {
        return None;
    }
    for shard in shards_of(cell, cx) {
        // The topology lists the poolers even if the credentials to ask them are missing.
        let access = topology::of_shard(&shard, cx).await.unwrap_or_else(|_| global.clone());
        let roles = cx.components.poolers.roles(&access, &shard.spec).await;
        let found = roles.members.into_iter().find(|(_, member)| member.id.cell == cell.spec.cell);
        if let Some((pod, _)) = found {
            return Some(pod);
        }
    }
    None
}

/// The shards in the root of a cell, except those that are being deleted.
fn shards_of(cell: &MultiCell, cx: &Context) -> impl Iterator<Item = Arc<MultiShard>> {
    cx.stores.shards.state().into_iter().filter(|shard| {
        shard.namespace() == cell.namespace()
            && shard.spec.cluster == cell.spec.cluster
            && shard.spec.global_topology.root_path == cell.spec.global_topology.root_path
            && shard.meta().deletion_timestamp.is_none()
    })
}

/// True if the cluster that controls a cell is gone or being deleted.
fn is_deleted_with_cluster(cell: &MultiCell, cx: &Context) -> bool {
    let Some(owner) = cell.owner_references().iter().find(|owner| owner.controller == Some(true)) else {
        return false;
    };
    let cluster = ObjectRef::new(&owner.name).within(cell.namespace_str());
    let is_living = |cluster: Arc<MultigresCluster>| {
        cluster.uid().as_ref() == Some(&owner.uid) && cluster.meta().deletion_timestamp.is_none()
    };
    !cx.stores.clusters.get(&cluster).is_some_and(is_living)
}
