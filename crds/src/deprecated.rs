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
}

pub mod v1alpha1 {
    #[deprecated(note = "use `ShortPool`")]
    pub use crate::v1alpha1::ShortPool as Member;
}
