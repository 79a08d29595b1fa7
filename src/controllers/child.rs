//! The parts of a reconciliation that all kinds of children share, and the trait that each kind implements.
//!
//! A child is complete: its spec has everything that its controller needs. These are the exceptions:
//!
//! - Renewals and returns of a primary read the windows of the cluster.
//! - A new password for a database is generated only if no shard of the database has a volume.
//! - A shard reads the MultigresBackups of its database, the passwords of roles from the shard that leads it, and whether the
//!   other shards have backups.
//! - A shard takes the Services of another data version, and learns its fence from it.
//! - A restore or an import reads the repository or the hosts of its source from that MultiShard.

pub mod agent;
pub mod certificate_in_use;
pub mod certificates;
pub mod closed;
pub mod finalizer;
mod lost_image;
pub mod lost_volumes;
pub mod nodes;
pub mod objects;
pub mod pods;
pub mod rest;
pub mod roots;
pub mod secrets;
pub mod spread;
pub mod startup_secrets;
pub mod tenant;
pub mod termination;
pub mod topology;
pub mod upgrade;
pub mod volumes;
pub mod wanted;
pub mod window;

mod reconcile;

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::future::ready;
use std::sync::Arc;
use std::time::Duration;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::core::NamespaceResourceScope;
use kube::{Client, Resource};
use multigres_crds::resolve::ChildType;
use multigres_crds::v1alpha1::{ReadSecret, TopologyReference};
use multigres_planner::{Moment, Reason};
use serde::Serialize;
use serde::de::DeserializeOwned;

use self::startup_secrets::memory::ReadSecrets;
use self::tenant::InCluster;
use self::topology::credentials::{CredentialSecrets, UserSecrets};
use super::runtime::context::{self, Layer};
use crate::build::{Build, Environment, Manifest};
use crate::components::{Access, Error as TopologyError, RecordWrite, Silence};
use crate::observe::{ObjectKey, Observed};
use crate::per_object::{Memories, PerObject};
use crate::status::{ConditionState, Requirement, Survey, Trouble};

pub use reconcile::Pass;

/// The context of the code that all kinds share.
pub type Context = Arc<Layer<Arc<context::Context>, Memory>>;
/// The context of a controller that has this memory.
pub type ContextWith<M> = Arc<Layer<Context, M>>;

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
    /// Facts for the status that only this kind has.
    type Findings: Default + Send + Sync;
    /// The state that only this kind's controller keeps.
    type Memory: Send + Sync + 'static;

    /// True if the child is paused, so that the operator writes nothing.
    fn paused(&self) -> bool;

    /// The current status.
    fn status(&self) -> Option<&Self::Status>;

    /// The conditions of the current status.
    fn conditions(&self) -> &[Condition];

    /// The Secret with the certificate that the components of the cluster present to each other, according to the
    /// current status.
    fn internal_certificate(&self) -> Option<&ReadSecret>;

    /// The child with the values that only the operator sets in its spec.
    fn completed(self: Arc<Self>, _cx: &Context) -> Arc<Self> {
        self
    }

    /// The time for which its next pass waits for a new spec that is due, and that such a pass would hold up.
    fn awaits_spec(&self, _cx: &ContextWith<Self::Memory>) -> Option<Duration> {
        None
    }

    /// The objects that the child asks for.
    fn manifests(&self, _cx: &Context, env: &Environment) -> Vec<Manifest> {
        self.build(env)
    }

    /// The pods of PostgreSQL, if the child is a shard.
    fn instances(&self, _cx: &Context) -> Vec<(ObjectKey, Observed)> {
        Vec::new()
    }

    /// True if the child is to run no pod.
    fn rests(&self) -> bool {
        self.pods().hibernated
    }

    /// Prepares the stop of its StatefulSets.
    fn before_stop(&self, _cx: &ContextWith<Self::Memory>) -> impl Future<Output = ()> + Send {
        ready(())
    }

    /// Forgets what was observed of its pods.
    fn forget(&self, _cx: &ContextWith<Self::Memory>) {}

    /// The facts of its status that last while it runs no pod.
    fn lasting_findings(&self) -> Self::Findings {
        Self::Findings::default()
    }

    /// Observes the child, applies its objects, and takes its next step.
    fn pass(
        &self,
        cx: &ContextWith<Self::Memory>,
        pass: &mut Pass<'_>,
    ) -> impl Future<Output = (Self::Findings, Report)> + Send;

    /// Computes the status.
    fn status_from(&self, survey: &Survey, findings: Self::Findings, parts: StatusParts) -> Self::Status;

    /// The topology in which the child has a record, if any.
    fn topology_record(&self) -> Option<&TopologyReference> {
        None
    }

    /// Removes the child's record from the topology.
    fn remove_record(
        &self,
        _cx: &Context,
        _global: &Access,
    ) -> impl Future<Output = Result<(), TopologyError>> + Send {
        ready(Ok(()))
    }

    /// Removes what the import of a deleted child has added to its source. Returns true if the deletion may go on.
    fn release_source(
        &self,
        _cx: &ContextWith<Self::Memory>,
        _waited: Duration,
    ) -> impl Future<Output = bool> + Send {
        ready(true)
    }

    /// True if the child's pods must not start before its record is written.
    fn awaits_record(&self, _cx: &Context) -> bool {
        false
    }

    /// Writes the record.
    fn ensure_record(&self, _cx: &Context) -> impl Future<Output = Result<RecordWrite, Trouble>> + Send {
        ready(Ok(RecordWrite::Unchanged))
    }
}

/// Facts for the conditions of a child that its workloads do not show.
#[derive(Debug, Default)]
pub struct Report {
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
    /// Message about the pending work on pods or volumes.
    pub waiting_for: Option<String>,
}

/// The state about children of every kind.
pub struct Memory {
    /// Children whose topology root belongs to another cluster.
    foreign_roots: PerObject<Trouble>,
    /// The moments at which this process first saw the deletions that wait. The deletion timestamp comes from another
    /// clock, which may differ by minutes.
    deletions: PerObject<Moment>,
    /// The last reading of the obstacles of a child's pods.
    obstacles: PerObject<pods::Reading>,
    /// The pods of each shard whose poolers let calls wait.
    silent_poolers: PerObject<BTreeMap<String, Silence>>,
    nodes: nodes::NodeWatch,
    lost_volumes: PerObject<lost_volumes::Memory>,
    moves: PerObject<spread::Memory>,
    volumes: PerObject<nodes::Volumes>,
    /// Secrets that pods read only when they start.
    read_secrets: ReadSecrets,
    /// The same for the certificate of the components.
    internal_secrets: ReadSecrets,
    /// The Secrets with the certificates that users give to the instances.
    server_secrets: ReadSecrets,
    credential_secrets: CredentialSecrets,
    user_secrets: UserSecrets,
}

impl Memory {
    /// Forgets what was observed of the pods of a child.
    pub fn forget_pods(&self, uid: &str) {
        self.silent_poolers.remove(uid);
        self.obstacles.remove(uid);
    }

    /// `watches` is the client for requests without a time limit.
    pub fn new(memories: &Memories, watches: Client) -> Self {
        Self {
            foreign_roots: PerObject::new(memories, "foreign roots"),
            deletions: PerObject::new(memories, "partings"),
            obstacles: PerObject::new(memories, "obstacles"),
            silent_poolers: PerObject::new(memories, "silent poolers"),
            nodes: nodes::NodeWatch::new(watches),
            lost_volumes: PerObject::new(memories, "lost volumes"),
            moves: PerObject::new(memories, "moves"),
            volumes: PerObject::new(memories, "persistent volumes"),
            read_secrets: ReadSecrets::new(memories, "read secrets"),
            internal_secrets: ReadSecrets::new(memories, "internal secrets"),
            server_secrets: ReadSecrets::new(memories, "server secrets"),
            credential_secrets: CredentialSecrets::new(memories),
            user_secrets: UserSecrets::new(memories),
        }
    }
}

/// The methods of [`Child`] that only read fields of the type, and its types.
macro_rules! own_fields {
    ($status:ty, $findings:ty, $memory:ty) => {
        type Status = $status;
        type Findings = $findings;
        type Memory = $memory;

        fn paused(&self) -> bool {
            self.spec.paused
        }

        fn status(&self) -> Option<&Self::Status> {
            self.status.as_ref()
        }

        fn conditions(&self) -> &[k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition] {
            self.status.as_ref().map_or(&[], |status| &status.conditions)
        }

        fn internal_certificate(&self) -> Option<&multigres_crds::v1alpha1::ReadSecret> {
            self.status.as_ref()?.internal_certificate.as_ref()
        }
    };
}
pub(super) use own_fields;
