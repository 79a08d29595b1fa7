//! Roles for applications and for the PostgreSQL exporter: plans the SQL that makes a database match its spec.
//!
//! No statement contains a password, only its verifier. So passwords appear neither in logs nor in the views of PostgreSQL.

pub mod backlog;
pub mod further;

mod declared;
mod groups;
mod plan;
mod protection;
mod scram;
mod session;

pub use declared::{Declared, MONITOR};
pub use groups::ACCESS;
pub use plan::{FoundRole, Membership, ROLES, RolePlan, plan, set_password};
pub use protection::{
    ARCHIVE_VOTES, HAS_REPLAYED, IS_NEW_COPY, POOLER, STILL_REPLAYING, pooler_password, pooler_role,
    protection, settings_of_superuser,
};
pub use scram::{is_hash, is_verifier_of, secret_digest};
pub(crate) use session::block;
pub use session::{LOCK_TIMEOUT, SEARCH_PATH};
