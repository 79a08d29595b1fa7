//! The groups from which the roles of applications have their rights.

use multigres_crds::v1alpha1::RoleAccess;
use ring::digest::{SHA256, digest};

/// Statements that create the groups of applications, and grant them their rights to later objects.
pub(super) const CREATE_GROUPS: &str = include_str!("groups.sql");
/// Statements that create the groups, and grant them their rights to the existing objects too. They lock all of these, so they are
/// for a database without clients.
pub const ACCESS: &str = concat!(include_str!("groups.sql"), include_str!("existing_objects.sql"));
/// Group of the roles with the access `owner`.
pub(super) const OWNER: &str = "multigres_owner";
/// The groups of applications: one for each kind of access, whose members have the rights of this access.
pub(super) const GROUPS: [&str; 3] = [OWNER, "multigres_read_write", "multigres_read_only"];
/// Group of the roles that may only connect. It is created with its first member.
pub(super) const NO_ACCESS: &str = "multigres_no_access";

/// Name of a group in a further database, or in the main one. The name of the database would be too long for it.
pub(super) fn group_in(database: Option<&str>, group: &str) -> String {
    let Some(database) = database else { return group.to_owned() };
    let hash = digest(&SHA256, database.as_bytes());
    let bits = hash.as_ref()[..8].iter().fold(0_u64, |bits, byte| bits << 8 | u64::from(*byte));
    format!("{group}_{bits:016x}")
}

/// The group of an access.
pub(super) fn group(access: RoleAccess) -> &'static str {
    let [owner, read_write, read_only] = GROUPS;
    match access {
        RoleAccess::Owner => owner,
        RoleAccess::ReadWrite => read_write,
        RoleAccess::ReadOnly => read_only,
        RoleAccess::None => NO_ACCESS,
    }
}

/// Statements about the groups of the main database, for those of another one.
pub(super) fn for_database(database: Option<&str>, statements: &str) -> String {
    GROUPS
        .into_iter()
        .fold(statements.to_owned(), |text, group| text.replace(group, &group_in(database, group)))
}
