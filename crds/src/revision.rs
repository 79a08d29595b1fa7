//! Revisions of the pod templates. `docs/revisions.md` describes them for users.

/// Revision of clusters that do not set one.
pub const FIRST: i32 = 1;
/// Newest revision, which new clusters get.
pub const NEWEST: i32 = REVISION_5;

/// From this revision on, hanging processes are restarted, replicas that are about to follow are not interrupted, and a
/// member of etcd that lost its volume is replaced.
pub const REVISION_2: i32 = 2;
/// From this revision on, standbys can take backups, `pgctld` accepts connections only from its own pod, a change to the
/// configuration that PostgreSQL reads at startup replaces the pods, and PostgreSQL always starts with the limits that
/// its data needs.
pub const REVISION_3: i32 = 3;
/// From this revision on, gateways have a port for reads, an orchestrator leaves others the time for an election, a
/// standby gets a changed password without a restart, and the PostgreSQL exporter is not a superuser.
pub const REVISION_4: i32 = 4;
/// From this revision on, the instances of a new shard start only if its bucket can be used.
pub const REVISION_5: i32 = 5;
