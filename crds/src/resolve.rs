//! Resolves an admitted cluster into its children, with all defaults and inherited values.
//!
//! All functions are pure and accept any manifest. Admission, the controllers, `validate` and `render` use the same
//! ones.

mod backup_sizes;
mod backups;
mod children;
mod collection;
mod components;
mod connections;
pub mod default_values;
mod gateway;
mod images;
mod libraries;
mod objects;
mod observability;
mod parameters;
mod placement;
mod pools;
mod shards;
mod topology;
mod units;
mod written_settings;

pub use backup_sizes::{gibibytes, kept_full_backups, suitable_size};
pub use backups::{
    backup, backup_limit, backup_location, backup_schedules, backup_setting, configured_backup_location,
    default_backup, default_backup_volume, has_backup_server, is_single, unshared_backup_volume,
};
pub use children::{
    children, children_without_shards, is_managed, retention, section_is_managed, shards, topology_is_managed,
};
pub use collection::{ChildType, Children, Collected};
pub use components::orchestrators_per_cell;
pub use connections::{
    OTHER_CONNECTIONS, connection, direct_tls, is_direct, pooled_connections, reserved_connections,
};
pub use gateway::{claims_an_address, gateway, gateways_have_budget, reads_port};
pub use images::{
    default_pgctld_image, image_name, image_repository, image_tag, is_official_postgres, pgctld_image,
    pooler_image, postgres_image,
};
pub use libraries::{PRELOADED, implied_libraries, libraries_of_cloudnativepg};
pub use objects::{ObjectOrigin, each_child, each_object};
pub use parameters::{
    LIMITS, Limit, MAX_CONNECTIONS, MAX_LOCKS, MAX_WAL_SENDERS, buffers_within, huge_pages_of, listed_name,
    log_sizes, parameters,
};
pub use placement::{placement, pool_placement};
pub use pools::{
    ContainerRef, Origin, PoolFields, PoolSource, TableGroupSource, key_byte, key_bytes, key_ranges,
    table_groups,
};
pub use topology::{
    CellEtcd, cell_etcds, cell_root, etcd_tls, global_endpoints, global_topology, internal_tls,
    unmanaged_peer,
};
pub use units::{UnitSource, default_database, has_default_shard, is_unit, unit_count, units};
pub use written_settings::{parameter_names, sizing, written_parameter};
