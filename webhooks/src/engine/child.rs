//! The children of a cluster, in the form that rules use. Each kind has its own file.

mod multi_admin;
mod multi_cell;
mod multi_orch;
mod multi_shard;
mod topo_server;

use std::collections::BTreeSet;

use kube::core::object::HasSpec;
use multigres_crds::kind::HasKind;
use multigres_crds::kinds;
use multigres_crds::v1alpha1::*;
use serde::de::DeserializeOwned;

use crate::document::Document;
use crate::document::path::{FieldPath, Path, PathSet};
use crate::engine::fields::{
    Field, Fields, Visit, VisitPods, clients, pod_fields, pod_observability, pull_secrets, topology_tls,
};
use crate::report::quote;

/// Path of the global topology in a child.
const GLOBAL_TOPOLOGY: &str = "spec.globalTopology";

/// The value of an optional field in the identity of a child.
fn or_none(value: Option<impl ToString>) -> String {
    value.map_or_else(|| "none".to_owned(), |value| quote(&value.to_string()))
}

/// A type of child.
pub trait ChildObject: HasKind + DeserializeOwned {
    /// The spec.
    fn as_spec(&self) -> ChildSpec<'_>;

    /// True if the status of the child shows that it has ever had data.
    fn initialized(&self) -> Truth {
        Truth::Unknown
    }
}

/// The fields of a kind that rules check.
pub(crate) trait ChildFields {
    /// The topologies that the child uses, each with its path.
    fn topologies(&self) -> Vec<(&'static str, &TopologyReference)>;

    /// Immutable fields except `cluster`, and their values.
    fn identity(&self) -> Vec<(&'static str, String)> {
        Vec::new()
    }

    /// The unit to which the child belongs.
    fn unit(&self) -> Option<Unit> {
        None
    }

    /// Names of the cells in which the child has pods, and which have to exist.
    fn used_cells(&self) -> BTreeSet<&str> {
        BTreeSet::new()
    }

    /// Calls `visit` with the fields of each set of pods, and their path.
    fn each_pods<'a>(&'a self, visit: VisitPods<'_, 'a>);

    /// Calls `visit` with each block that is set, and its path, except blocks of pods and those that all kinds have.
    fn each_field(&self, visit: Visit<'_>);
}

macro_rules! child_spec {
    (() written $written:tt children { $($child:ident, $_field:ident;)+ }) => {
        /// The spec of a child of any kind.
        #[derive(Clone, Copy)]
        #[expect(missing_docs, reason = "the names are the kinds' own")]
        pub enum ChildSpec<'a> {
            $($child(&'a <$child as HasSpec>::Spec),)+
        }

        impl<'a> ChildSpec<'a> {
            /// Name of the cluster to which the child belongs.
            pub(crate) fn cluster(&self) -> &'a str {
                match self {
                    $(Self::$child(spec) => &spec.cluster,)+
                }
            }

            /// Settings that all pods of the cluster share.
            pub(crate) fn pods(&self) -> &'a PodSettings {
                match self {
                    $(Self::$child(spec) => &spec.pods,)+
                }
            }

            /// The fields of its kind.
            pub(crate) fn fields(&self) -> &'a dyn ChildFields {
                match self {
                    $(Self::$child(spec) => *spec,)+
                }
            }
        }
    };
}
kinds!(child_spec);

impl<'a> Fields<'a> for ChildSpec<'a> {
    fn each_pods(&self, visit: VisitPods<'_, 'a>) {
        self.fields().each_pods(visit);
    }

    fn each_field(&self, visit: Visit<'_>) {
        for (at, topology) in self.fields().topologies() {
            let path = Path::new(at);
            visit(&path.field("address"), Field::Address(&topology.address));
            visit(&path.field("rootPath"), Field::RootPath(&topology.root_path));
            topology_tls(&path, topology.tls.as_ref(), visit);
        }
        let path = Path::new("spec.pods");
        pull_secrets(&path, &self.pods().image_pull_secrets, visit);
        clients(&path, self.pods().network_policy.as_deref(), visit);
        pod_observability(&path, self.pods().observability.as_deref(), visit);
        visit(&path.field("objectLabels"), Field::ObjectLabels(&self.pods().object_labels));
        let rehearsals = path.field("rehearsals");
        for (index, rehearsal) in self.pods().rehearsals.iter().enumerate() {
            let path = rehearsals.item(index, "");
            visit(&path.field("image"), Field::Image(&rehearsal.image));
            if let Some(image) = &rehearsal.pgctld_image {
                visit(&path.field("pgctldImage"), Field::Image(image));
            }
        }
        if let Some(secret) = &self.pods().internal_tls_secret_ref {
            visit(&path.field("internalTlsSecretRef.name"), Field::Name(&secret.name));
        }
        self.fields().each_field(visit);
        self.each_pods(&mut |path, pods| pod_fields(path, pods, visit));
    }
}

/// A child and its unknown values.
pub struct ChildView<'a> {
    /// The spec.
    pub spec: ChildSpec<'a>,
    /// Namespace of the child.
    pub namespace: &'a str,
    /// True if the status of the child shows that it has ever had data.
    pub initialized: Truth,
    unknown: &'a PathSet,
}

impl<'a> ChildView<'a> {
    pub(crate) fn of<T: ChildObject>(document: &'a Document<'_, T>) -> Self {
        let namespace = document.object.meta().namespace.as_deref().unwrap_or_default();
        let (spec, initialized) = (document.object.as_spec(), document.object.initialized());
        Self { spec, namespace, initialized, unknown: document.unknown() }
    }

    /// Paths of values that could not be decoded.
    pub(crate) fn unknown(&self) -> &'a PathSet {
        self.unknown
    }

    /// True if all values at a path are known.
    pub(crate) fn knows<P>(&self, path: P) -> bool
    where
        FieldPath: From<P>,
    {
        self.unknown.is_empty() || !self.unknown.touches(&FieldPath::from(path))
    }
}
