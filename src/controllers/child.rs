//! The trait that all kinds of children implement.

pub mod certificates;
pub mod finalizer;
pub mod objects;
pub mod roots;
pub mod secrets;
pub mod startup_secrets;
pub mod tenant;
pub mod topology;
pub mod volumes;
pub mod wanted;

mod reconcile;

use std::fmt::Debug;
use std::future::ready;
use std::time::Duration;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::Resource;
use kube::core::NamespaceResourceScope;
use multigres_crds::resolve::ChildType;
use multigres_crds::v1alpha1::{PodSettings, ReadSecret, TopologyReference};
use multigres_planner::Reason;
use serde::Serialize;
use serde::de::DeserializeOwned;

use self::tenant::InCluster;
use self::wanted::ChildPlan;
use super::context::Context;
use crate::apply::OwnerReference;
use crate::build::{Build, Manifest};
use crate::status::{ConditionState, Requirement, Survey, Trouble};
use crate::topology::{self, Access, RecordWrite};

/// The record of a child in the topology.
#[derive(Clone, Copy, Debug)]
pub struct TopologyRecord<'a> {
    /// Location of the topology.
    pub global: &'a TopologyReference,
    /// The cluster that the child belongs to.
    pub cluster: &'a str,
}

/// A child of a cluster.
pub trait Child:
    Build
    + ChildType
    + InCluster
    + Resource<Scope = NamespaceResourceScope>
    + Clone
    + Debug
    + DeserializeOwned
    + Serialize
    + Send
    + Sync
    + 'static
{
    /// The kind's status.
    type Status: PartialEq + Serialize + Send + Sync;

    /// Settings that all pods of the cluster share.
    fn pods(&self) -> &PodSettings;

    /// True if the child is paused, so that the operator writes nothing.
    fn paused(&self) -> bool;

    /// The current status.
    fn status(&self) -> Option<&Self::Status>;

    /// The conditions of the current status.
    fn conditions(&self) -> &[Condition];

    /// The Secret with the certificate that the components of the cluster present to each other, according to the
    /// current status.
    fn internal_certificate(&self) -> Option<&ReadSecret>;

    /// Computes the status from the observations.
    fn status_from(&self, survey: &Survey, observation: &Observation, parts: StatusParts) -> Self::Status;

    /// Creates the objects that pods need but that have no manifest, such as the password Secret.
    fn prepare(&self, _cx: &Context, _owner: &OwnerReference) -> impl Future<Output = Prepared> + Send {
        ready(Prepared::default())
    }

    /// The record that the child has in the topology, if any.
    fn topology_record(&self) -> Option<TopologyRecord<'_>> {
        None
    }

    /// Removes the child's record from the topology.
    fn remove_record(
        &self,
        _cx: &Context,
        _global: &Access,
    ) -> impl Future<Output = Result<(), topology::Error>> + Send {
        ready(Ok(()))
    }

    /// Writes the record once the child's objects are applied.
    fn ensure_record(&self, _cx: &Context) -> impl Future<Output = Result<RecordWrite, Trouble>> + Send {
        ready(Ok(RecordWrite::Unchanged))
    }

    /// Plans which objects may be applied now, and the next step.
    fn plan(&self, _cx: &Context, manifests: &[Manifest]) -> impl Future<Output = ChildPlan> + Send {
        ready(ChildPlan::unrestricted(manifests))
    }

    /// Executes the planned step once all objects are applied.
    fn execute_step(
        &self,
        _cx: &Context,
        _plan: &ChildPlan,
    ) -> impl Future<Output = Result<(), Trouble>> + Send {
        ready(Ok(()))
    }

    /// Observes facts that the workloads do not show, and takes the steps that depend on them, such as repairs and
    /// backups.
    fn observe(&self, _cx: &Context, _plan: &ChildPlan) -> impl Future<Output = Observation> + Send {
        ready(Observation::default())
    }
}

/// Result of preparing the objects that pods need.
#[derive(Debug)]
pub struct Prepared {
    /// Problems that occurred.
    pub troubles: Vec<Trouble>,
    /// True if volumes, and the StatefulSets that create them, may be applied.
    pub may_start: bool,
    /// True if running pods may be replaced.
    pub may_replace: bool,
}

impl Default for Prepared {
    fn default() -> Self {
        Self { troubles: Vec::new(), may_start: true, may_replace: true }
    }
}

/// Observations of a child that its workloads do not show.
#[derive(Debug, Default)]
pub struct Observation {
    /// The roles in a shard that the status shows.
    pub roles: crate::topology::Roles,
    /// True if the shard ever had data.
    pub initialized: multigres_crds::v1alpha1::Truth,
    /// Status of the shard's backups.
    pub backup: Option<multigres_crds::v1alpha1::BackupStatus>,
    /// Roles for applications and for the PostgreSQL exporter that can log in.
    pub logins: Option<Vec<String>>,
    /// Version of the password Secret that pods are to be started with.
    pub password_version: Option<String>,
    /// The Secret that the pods read only when they start.
    pub read_secret: Option<ReadSecret>,
    /// The Secret with the certificate that the components of the cluster present to each other.
    pub internal_certificate: Option<ReadSecret>,
    /// True if the cell's own topology server answers.
    pub topology: Option<multigres_crds::v1alpha1::Truth>,
    /// True if all members of the etcd have started at least once.
    pub formed: bool,
    /// Problems that do not show when objects are applied.
    pub troubles: Vec<Trouble>,
    /// Requirements that must be met for the child to be ready.
    pub requirements: Vec<Requirement>,
    /// Reason and message of the pending work on pods or volumes.
    pub awaits: Option<(Reason, String)>,
    /// Further conditions for the status.
    pub conditions: Vec<ConditionState>,
    /// Time until the facts that no watch reports are polled again.
    pub next_poll: Option<Duration>,
}

/// The parts of the status that all children have.
#[derive(Debug)]
pub struct StatusParts {
    /// The generation that the status describes.
    pub observed_generation: Option<i64>,
    /// The conditions.
    pub conditions: Vec<Condition>,
    /// The Secret with the certificate that the components of the cluster present to each other.
    pub internal_certificate: Option<ReadSecret>,
}
