//! Paths of earlier releases. Each module here is exported by the module of the same name.

pub mod address {
    #[deprecated(note = "use `endpoints`")]
    pub use crate::address::endpoints as members;
    #[deprecated(note = "use `managed_endpoints`")]
    pub use crate::address::managed_endpoints as managed_members;
}

pub mod defaults {
    #[deprecated(note = "use `resolve::default_values`")]
    pub use crate::resolve::default_values::{
        backup_volume, etcd_resources, etcd_volume, postgres_resources, small_resources,
    };
}

pub mod resolve {
    #[deprecated(note = "use `ObjectOrigin`")]
    pub use crate::resolve::ObjectOrigin as Source;
    #[deprecated(note = "use `PoolFields`")]
    pub use crate::resolve::PoolFields as MemberRef;
    #[deprecated(note = "use `global_endpoints`")]
    pub use crate::resolve::global_endpoints as global_members;

    /// A field of [`Children`](crate::resolve::Children). Use [`Collected`](crate::resolve::Collected) instead.
    pub trait ChildField<K> {
        /// Keeps as many of the children as the field can hold.
        fn from_list(children: Vec<K>) -> Self;
    }

    impl<K> ChildField<K> for Vec<K> {
        fn from_list(children: Vec<K>) -> Self {
            children
        }
    }

    impl<K> ChildField<K> for Option<K> {
        fn from_list(children: Vec<K>) -> Self {
            children.into_iter().next()
        }
    }
}

pub mod v1alpha1 {
    #[deprecated(note = "use `ShortPool`")]
    pub use crate::v1alpha1::ShortPool as Member;
}
