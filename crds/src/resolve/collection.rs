//! The children of a cluster as one value, and access to those of any kind.

use crate::kind::{ChildKind, HasKind};
use crate::kinds;
use crate::v1alpha1::*;

/// The children of a cluster. Each contains every value that its controller needs.
#[derive(Clone, Debug, Default)]
pub struct Children {
    /// The global topology server, if it is managed.
    pub topo_server: Option<TopoServer>,
    /// The topology servers of the cells that have a managed one.
    pub cell_topo_servers: Vec<TopoServer>,
    /// The admin server, if it is managed.
    pub admin: Option<MultiAdmin>,
    /// The orchestrator of the cluster's own topology root, if it is managed.
    pub orch: Option<MultiOrch>,
    /// The orchestrators of the units, if they are managed.
    pub unit_orchs: Vec<MultiOrch>,
    /// The cells of the cluster's own topology root, and then those of the units, if they are managed.
    pub cells: Vec<MultiCell>,
    /// The shards of all databases, if they are managed.
    pub shards: Vec<MultiShard>,
}

impl Children {
    /// The children of one kind.
    pub fn all<K: ChildType + 'static>(&self) -> impl Iterator<Item = &K> {
        K::among(self).iter().chain(K::further(self))
    }

    /// The orchestrators of all topology roots.
    pub fn orchs_mut(&mut self) -> impl Iterator<Item = &mut MultiOrch> {
        self.orch.iter_mut().chain(&mut self.unit_orchs)
    }
}

/// Creates [`Children`] from an expression that lists the children of a type: `children_by!(K => cached::<K>())`.
#[macro_export]
macro_rules! children_by {
    ($type:ident => $list:expr) => {{
        let mut children = $crate::resolve::Children::default();
        for kind in $crate::kind::ChildKind::ALL {
            $crate::with_child_type!(kind, $type => {
                for child in $list {
                    <$type as $crate::resolve::Collected>::add_to(child, &mut children);
                }
            });
        }
        children
    }};
}

/// A child that has a place in [`Children`].
pub trait Collected: Sized {
    /// Adds the child, unless its place is for a single one and taken.
    fn add_to(self, children: &mut Children);

    /// The children of this type that are not in the field of their kind.
    fn further(_children: &Children) -> &[Self] {
        &[]
    }
}

impl Collected for TopoServer {
    fn add_to(self, children: &mut Children) {
        if self.spec.cell.is_some() {
            children.cell_topo_servers.push(self);
        } else {
            children.topo_server.get_or_insert(self);
        }
    }

    fn further(children: &Children) -> &[Self] {
        &children.cell_topo_servers
    }
}

impl Collected for MultiAdmin {
    fn add_to(self, children: &mut Children) {
        children.admin.get_or_insert(self);
    }
}

impl Collected for MultiOrch {
    fn add_to(self, children: &mut Children) {
        if self.spec.unit.is_some() {
            children.unit_orchs.push(self);
        } else {
            children.orch.get_or_insert(self);
        }
    }

    fn further(children: &Children) -> &[Self] {
        &children.unit_orchs
    }
}

impl Collected for MultiCell {
    fn add_to(self, children: &mut Children) {
        children.cells.push(self);
    }
}

impl Collected for MultiShard {
    fn add_to(self, children: &mut Children) {
        children.shards.push(self);
    }
}

/// A type of child.
pub trait ChildType: HasKind + Collected {
    /// Its kind.
    const CHILD_KIND: ChildKind;

    /// The children in the field of this kind. [`Children::all`] has the others too.
    fn among(children: &Children) -> &[Self];

    /// Name of the cluster to which the child belongs.
    fn cluster(&self) -> &str;

    /// Settings that all pods of the cluster share.
    fn pods(&self) -> &PodSettings;

    /// True for a shard of a data version that is replaced. It takes no part in the life of its cluster.
    fn is_former(&self) -> bool
    where
        Self: 'static,
    {
        let shard = (self as &dyn std::any::Any).downcast_ref::<MultiShard>();
        shard.is_some_and(|shard| shard.spec.standing == Some(Standing::Former))
    }

    /// An existing child in the form in which it is resolved from a spec: without status, and not paused.
    #[must_use]
    fn into_resolved(self) -> Self;
}

macro_rules! child_types {
    (() written $written:tt children { $($child:ident, $field:ident;)+ }) => {
        $(impl ChildType for $child {
            const CHILD_KIND: ChildKind = ChildKind::$child;

            fn among(children: &Children) -> &[Self] {
                children.$field.as_slice()
            }

            fn cluster(&self) -> &str {
                &self.spec.cluster
            }

            fn pods(&self) -> &PodSettings {
                &self.spec.pods
            }

            fn into_resolved(mut self) -> Self {
                self.status = None;
                self.spec.paused = false;
                self
            }
        })+
    };
}
kinds!(child_types);
