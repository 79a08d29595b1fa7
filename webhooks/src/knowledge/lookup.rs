//! Gives rules access to other objects.

use std::collections::BTreeSet;
use std::sync::Arc;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::OwnerReference;
use k8s_openapi::jiff::Timestamp;
use multigres_crds::kind::ChildKind;
use multigres_crds::quantity::Quantity;
use multigres_crds::resolve::Children;
use multigres_crds::v1alpha1::{AccessMode, MultigresBackup, MultigresCluster, StringMap};
use serde_json::Value;

use crate::knowledge::footprint::{Footprint, Neighbor};

/// The answer of a cache, if it is complete. An empty answer differs from an unknown one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Known<T> {
    /// The cache is complete.
    Yes(T),
    /// The cache is not complete yet, or does not exist.
    NotYet,
}

impl<T: Default> Known<T> {
    /// The answer, or an empty one if it is unknown.
    pub(crate) fn or_empty(self) -> T {
        match self {
            Self::Yes(answer) => answer,
            Self::NotYet => T::default(),
        }
    }
}

/// The current state of a volume claim.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Claim {
    /// Name of the claim.
    pub name: String,
    /// Creation time of the claim.
    pub created: Option<Timestamp>,
    /// The pool to which it belongs. None for claims of backups and etcd.
    pub pool: Option<String>,
    /// True if it belongs to an etcd whose members use TLS.
    pub internal_tls: bool,
    /// True if it is bound to a volume.
    pub bound: bool,
    /// True if it is being deleted.
    pub deleting: bool,
    /// Size of the volume.
    pub capacity: Option<Quantity>,
    /// Class of the volume.
    pub storage_class: Option<String>,
    /// Access modes of the volume.
    pub access_modes: Vec<AccessMode>,
}

/// An existing child.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Existing {
    /// The owner reference of its controller.
    pub controller: Option<OwnerReference>,
    /// Its spec.
    pub spec: Value,
}

/// A StorageClass.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StorageClass {
    /// Name of the class.
    pub name: String,
    /// True for the default class.
    pub default: bool,
    /// True if it allows volume expansion.
    pub expandable: bool,
}

/// Access to cached objects. Answers immediately, and never calls the API server.
#[expect(unused_variables, reason = "by default, nothing is known")]
pub trait Lookup: Send + Sync + 'static {
    /// True once the caches are complete. Before that, a missing object means nothing, and the server is not ready.
    fn synced(&self) -> bool {
        false
    }

    /// A cluster by name. None if it does not exist, or if this is unknown.
    fn cluster(&self, namespace: &str, name: &str) -> Option<Arc<MultigresCluster>> {
        None
    }

    /// Names of the clusters of a namespace.
    fn cluster_names(&self, namespace: &str) -> Known<BTreeSet<String>> {
        Known::NotYet
    }

    /// The other clusters that may conflict with this one.
    fn neighbors(&self, of: &Footprint) -> Known<Vec<Arc<Neighbor>>> {
        Known::NotYet
    }

    /// A child by kind and name.
    fn child(&self, kind: ChildKind, namespace: &str, name: &str) -> Known<Option<Existing>> {
        Known::NotYet
    }

    /// The children that a cluster controls, as they were before it was paused: without status, and not paused.
    fn controlled_children(&self, cluster: &MultigresCluster) -> Known<Children> {
        Known::NotYet
    }

    /// True if only files are judged, which do not tell how far the operator has got.
    fn is_offline(&self) -> bool {
        false
    }

    /// The existing children of a cluster, both managed and standalone.
    fn children(&self, namespace: &str, cluster: &str) -> Known<Children> {
        Known::NotYet
    }

    /// True if the namespace has children with the name of this cluster that it does not control.
    fn has_others_children(&self, namespace: &str, cluster: &str) -> Known<bool> {
        Known::NotYet
    }

    /// The existing cells of a cluster's own topology root, both managed and standalone.
    fn cells(&self, namespace: &str, cluster: &str) -> Known<BTreeSet<String>> {
        Known::NotYet
    }

    /// The databases with existing shards, both managed and standalone.
    fn databases(&self, namespace: &str, cluster: &str) -> Known<BTreeSet<String>> {
        Known::NotYet
    }

    /// The MultigresBackups of a database, in any order.
    fn backups(&self, namespace: &str, cluster: &str, database: &str) -> Known<Vec<Arc<MultigresBackup>>> {
        Known::NotYet
    }

    /// True if a cluster has a global topology server, managed or standalone.
    fn has_topo_server(&self, namespace: &str, cluster: &str) -> Known<bool> {
        Known::NotYet
    }

    /// The StorageClasses.
    fn storage_classes(&self) -> Known<Vec<StorageClass>> {
        Known::NotYet
    }

    /// Names of the PriorityClasses.
    fn priority_classes(&self) -> Known<BTreeSet<String>> {
        Known::NotYet
    }

    /// True if the API server has the kind PodMonitor.
    fn has_pod_monitors(&self) -> Known<bool> {
        Known::NotYet
    }

    /// The current time.
    fn now(&self) -> Known<Timestamp> {
        Known::NotYet
    }

    /// The volume claims of a namespace that have all of these labels.
    fn claims(&self, namespace: &str, labels: &StringMap) -> Known<Vec<Claim>> {
        Known::NotYet
    }
}

/// A lookup without any knowledge, for use outside of a cluster.
#[derive(Clone, Copy, Debug, Default)]
pub struct Offline;

impl Lookup for Offline {}
