//! The table of all kinds of this API. Everything that exists once for each kind is generated from it.

use std::borrow::Cow;

use kube::Resource;
use kube::core::ApiResource;

/// The table of kinds. `kinds!(each)` calls the macro `each` with it.
///
/// Each line has the variant of [`Kind`] or [`ChildKind`](crate::kind::ChildKind), the name of the type if it
/// differs, and the name of fields for this kind. To add a kind, add a line. Definitions, caches, watches and
/// controllers then include it, and the compiler reports everything else that is missing.
///
/// [`Kind`]: crate::kind::Kind
#[macro_export]
macro_rules! kinds {
    ($each:ident) => {
        $crate::kinds!([$each] ());
    };
    // Passes these arguments to `each`, before the table.
    ([$($each:tt)+] $arguments:tt) => {
        $($each)+! { $arguments
            // Kinds that people write.
            written {
                Cluster, MultigresCluster, clusters;
                Backup, MultigresBackup, backups;
            }
            // Kinds that are created for a cluster, in this order.
            children {
                TopoServer, topo_server;
                MultiAdmin, admin;
                MultiOrch, orch;
                MultiCell, cells;
                MultiShard, shards;
            }
        }
    };
}

/// Evaluates an expression with the type of a [`Kind`](crate::kind::Kind): `with_type!(kind, K => K::plural(&()))`.
#[macro_export]
macro_rules! with_type {
    ($kind:expr, $type:ident => $value:expr) => {
        $crate::kinds!([$crate::match_kind] ($kind, $type => $value))
    };
}

/// Evaluates an expression with the type of a [`ChildKind`](crate::kind::ChildKind).
#[macro_export]
macro_rules! with_child_type {
    ($kind:expr, $type:ident => $value:expr) => {
        $crate::kinds!([$crate::match_child_kind] ($kind, $type => $value))
    };
}

#[doc(hidden)]
#[macro_export]
macro_rules! match_kind {
    (
        ($kind:expr, $type:ident => $value:expr)
        written { $($written:ident, $written_type:ident, $_written:ident;)+ }
        children $children:tt
    ) => {
        match $kind {
            $($crate::kind::Kind::$written => {
                type $type = $crate::v1alpha1::$written_type;
                $value
            })+
            $crate::kind::Kind::Child(kind) => $crate::with_child_type!(kind, $type => $value),
        }
    };
}

#[doc(hidden)]
#[macro_export]
macro_rules! match_child_kind {
    (
        ($kind:expr, $type:ident => $value:expr)
        written $written:tt
        children { $($child:ident, $_child:ident;)+ }
    ) => {
        match $kind {
            $($crate::kind::ChildKind::$child => {
                type $type = $crate::v1alpha1::$child;
                $value
            })+
        }
    };
}

macro_rules! declare {
    (
        ()
        written { $($written:ident, $written_type:ident, $_written:ident;)+ }
        children { $($child:ident, $_child:ident;)+ }
    ) => {
        /// A kind of this API.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
        pub enum Kind {
            $(#[doc = concat!("`", stringify!($written_type), "`, which people write.")] $written,)+
            /// A child of a cluster.
            Child(ChildKind),
        }

        /// A kind that is created for a cluster.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
        pub enum ChildKind {
            $(#[doc = concat!("`", stringify!($child), "`.")] $child,)+
        }

        impl Kind {
            /// The kinds that people write.
            pub const WRITTEN: [Self; [$(stringify!($written)),+].len()] = [$(Self::$written),+];

            /// All kinds. Those that people write come first.
            pub const ALL: [Self; [$(stringify!($written),)+ $(stringify!($child),)+].len()] =
                [$(Self::$written,)+ $(Self::Child(ChildKind::$child),)+];

            /// Name of the kind, as in a manifest.
            pub const fn as_str(self) -> &'static str {
                match self {
                    $(Self::$written => stringify!($written_type),)+
                    Self::Child(kind) => kind.as_str(),
                }
            }
        }

        impl ChildKind {
            /// All kinds of children, in the order of their creation.
            pub const ALL: [Self; [$(stringify!($child)),+].len()] = [$(Self::$child),+];

            /// Name of the kind, as in a manifest.
            pub const fn as_str(self) -> &'static str {
                match self {
                    $(Self::$child => stringify!($child),)+
                }
            }
        }

        $(impl HasKind for crate::v1alpha1::$written_type {
            const KIND: Kind = Kind::$written;
        })+
        $(impl HasKind for crate::v1alpha1::$child {
            const KIND: Kind = Kind::Child(ChildKind::$child);
        })+
    };
}
kinds!(declare);

/// UID and namespace of an object. Each of them is empty if it is absent.
pub trait StoredObject {
    /// UID of the object.
    fn uid_str(&self) -> &str;

    /// Namespace of the object.
    fn namespace_str(&self) -> &str;
}

impl<K: Resource> StoredObject for K {
    fn uid_str(&self) -> &str {
        self.meta().uid.as_deref().unwrap_or_default()
    }

    fn namespace_str(&self) -> &str {
        self.meta().namespace.as_deref().unwrap_or_default()
    }
}

/// A type of this API.
pub trait HasKind: Resource<DynamicType = ()> {
    /// Its kind.
    const KIND: Kind;
}

impl Kind {
    /// The kind of a resource, by its group and plural name.
    pub fn of(group: &str, resource: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|kind| group == crate::GROUP && kind.plural() == resource)
    }

    /// The kind with this name.
    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|kind| kind.as_str() == name)
    }

    /// Plural name of the resource, as in a URL.
    pub fn plural(self) -> Cow<'static, str> {
        with_type!(self, K => K::plural(&()))
    }
}

impl ChildKind {
    /// The kind with this name.
    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|kind| kind.as_str() == name)
    }

    /// The section of the cluster's spec from which these children are derived.
    pub const fn section(self) -> &'static str {
        match self {
            Self::TopoServer => "globalTopoServer",
            Self::MultiAdmin => "admin",
            Self::MultiOrch => "orchestrator",
            Self::MultiCell => "cells",
            Self::MultiShard => "databases",
        }
    }

    /// Plural name of the resource, as in a URL.
    pub fn plural(self) -> Cow<'static, str> {
        Kind::Child(self).plural()
    }

    /// The kind's API resource: group, version, kind and plural.
    pub fn resource(self) -> ApiResource {
        with_child_type!(self, K => ApiResource::erase::<K>(&()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::GROUP;

    #[test]
    fn kinds_are_found_by_resource_and_by_name() {
        for kind in Kind::ALL {
            assert_eq!(Kind::of(GROUP, &kind.plural()), Some(kind));
            assert_eq!(Kind::named(kind.as_str()), Some(kind));
            assert_eq!(with_type!(kind, K => (K::KIND, K::kind(&()))), (kind, kind.as_str().into()));
        }
        assert_eq!(Kind::of(GROUP, "multigresclusters"), Some(Kind::Cluster));
        assert_eq!(ChildKind::ALL.map(|kind| ChildKind::named(kind.as_str())), ChildKind::ALL.map(Some));
        assert_eq!(ChildKind::named("MultigresCluster"), None);
        assert_eq!(Kind::of(GROUP, "multigres"), None);
        assert_eq!(Kind::of("", "multicells"), None);
    }

    #[test]
    fn every_section_is_a_field_of_the_cluster() {
        let crd = serde_json::to_value(crate::schema::crd(Kind::Cluster)).unwrap();
        let spec = &crd["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["properties"]["spec"];
        for kind in ChildKind::ALL {
            assert!(spec["properties"][kind.section()].is_object(), "{kind:?}");
        }
    }
}
