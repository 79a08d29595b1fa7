//! Implements the trait [`Child`] for each kind.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use multigres_crds::v1alpha1::*;
use multigres_planner::Reason;
use multigres_planner::etcd::quorum;
pub(super) use own_fields;

use super::child::wanted::ChildPlan;
use super::child::{Child, Observation, StatusParts, TopologyRecord, startup_secrets, topology};
use super::context::Context;
use super::runtime::intervals::{FAST_POLL_INTERVAL, POLL_INTERVAL};
use super::shard::rollout;
use super::topo_server;
use crate::build::Manifest;
use crate::status::{Requirement, Survey, Trouble};
use crate::topology::{Access, Error, RecordWrite};

/// The methods of [`Child`] that only read fields of the type.
macro_rules! own_fields {
    ($status:ty) => {
        type Status = $status;

        fn pods(&self) -> &PodSettings {
            &self.spec.pods
        }

        fn paused(&self) -> bool {
            self.spec.paused
        }

        fn status(&self) -> Option<&Self::Status> {
            self.status.as_ref()
        }

        fn conditions(&self) -> &[Condition] {
            self.status.as_ref().map_or(&[], |status| &status.conditions)
        }

        fn internal_certificate(&self) -> Option<&ReadSecret> {
            self.status.as_ref()?.internal_certificate.as_ref()
        }
    };
}

impl Child for TopoServer {
    own_fields!(TopoServerStatus);

    async fn plan(&self, cx: &Context, manifests: &[Manifest]) -> ChildPlan {
        topo_server::plan(self, cx, manifests).await
    }

    async fn execute_step(&self, cx: &Context, plan: &ChildPlan) -> Result<(), Trouble> {
        topo_server::execute_step(self, cx, plan).await
    }

    async fn observe(&self, cx: &Context, plan: &ChildPlan) -> Observation {
        topo_server::observe(self, cx, &plan.etcd)
    }

    fn status_from(&self, survey: &Survey, observation: &Observation, parts: StatusParts) -> Self::Status {
        let members = usize::try_from(self.spec.replicas).unwrap_or_default();
        let has_quorum = usize::try_from(survey.ready()).is_ok_and(|ready| ready >= quorum(members));
        // An etcd that is out of space still answers reads, but refuses the writes of the components.
        let out_of_space =
            observation.troubles.iter().any(|trouble| trouble.reason == Reason::TopologyOutOfSpace);
        TopoServerStatus {
            observed_generation: parts.observed_generation,
            conditions: parts.conditions,
            available: (has_quorum && !out_of_space).into(),
            formed: observation.formed,
            ready_replicas: survey.ready(),
            internal_certificate: parts.internal_certificate,
            rollout: survey.rollout(None),
        }
    }
}

impl Child for MultiAdmin {
    own_fields!(MultiAdminStatus);

    fn status_from(&self, survey: &Survey, _: &Observation, parts: StatusParts) -> Self::Status {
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
    own_fields!(MultiOrchStatus);

    async fn observe(&self, _: &Context, _: &ChildPlan) -> Observation {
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
        Observation { requirements, awaits, ..Observation::default() }
    }

    fn status_from(&self, survey: &Survey, _: &Observation, parts: StatusParts) -> Self::Status {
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

impl Child for MultiCell {
    own_fields!(MultiCellStatus);

    async fn observe(&self, cx: &Context, _: &ChildPlan) -> Observation {
        let has_own_topology = self.spec.topology.address != self.spec.global_topology.address;
        let (topology, out_of_space) = if has_own_topology {
            let (available, out_of_space) = topology::observe_external(cx, self, &self.spec.topology).await;
            (Some(available), out_of_space)
        } else {
            (None, None)
        };
        let (certificate, expiring) = startup_secrets::certificate(self, cx).await;
        let before = self.status.as_ref().and_then(|status| status.certificate.as_ref());
        // Writing the status triggers no reconciliation, but the next one replaces gateways according to it.
        let is_new = certificate.as_ref() != before;
        Observation {
            topology,
            troubles: out_of_space.into_iter().collect(),
            read_secret: certificate,
            conditions: expiring.into_iter().collect(),
            next_poll: if is_new {
                Some(FAST_POLL_INTERVAL)
            } else if has_own_topology {
                Some(POLL_INTERVAL)
            } else {
                self.spec.multi_gateway.tls.as_ref().map(|_| startup_secrets::CHECK_INTERVAL)
            },
            ..Observation::default()
        }
    }

    fn topology_record(&self) -> Option<TopologyRecord<'_>> {
        Some(TopologyRecord { global: &self.spec.global_topology, cluster: &self.spec.cluster })
    }

    async fn remove_record(&self, cx: &Context, global: &Access) -> Result<(), Error> {
        // Poolers are found only through the record of their cell.
        if let Some(pod) = rollout::registered_in(self, cx, global).await {
            return Err(Error::InUse { pod, cell: self.spec.cell.clone() });
        }
        cx.topology.remove_cell(global, &self.spec).await
    }

    async fn ensure_record(&self, cx: &Context) -> Result<RecordWrite, Trouble> {
        let global = topology::access(cx, self, &self.spec.global_topology).await?;
        topology::written(cx.topology.ensure_cell(&global, &self.spec).await)
    }

    fn status_from(&self, survey: &Survey, observation: &Observation, parts: StatusParts) -> Self::Status {
        MultiCellStatus {
            observed_generation: parts.observed_generation,
            conditions: parts.conditions,
            gateway_available: (survey.ready() > 0).into(),
            topo_server_available: observation.topology,
            ready_replicas: survey.ready(),
            service_name: self.spec.gateway_name(),
            certificate: observation.read_secret.clone(),
            internal_certificate: parts.internal_certificate,
            rollout: survey.rollout(None),
        }
    }
}
