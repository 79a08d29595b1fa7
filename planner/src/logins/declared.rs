//! A role as the spec wants it, in all of its databases.

use multigres_crds::v1alpha1::{DatabaseRole, MultiShardSpec, RoleAttribute};

use super::groups::{OWNER, group, group_in};

/// Role of the PostgreSQL exporter. Admission reserves the prefix of its name.
pub const MONITOR: &str = "multigres_monitor";
/// Group of PostgreSQL whose members can read statistics and settings, but no tables.
pub(super) const STATISTICS: &str = "pg_monitor";

/// A role of the spec.
#[derive(Clone, Debug, PartialEq)]
pub struct Declared<'a> {
    /// Name of the role.
    pub name: &'a str,
    /// Its password. None if it is not known now, so that only the access of an existing role changes.
    pub password: Option<String>,
    /// Its databases, by their names if they are further ones, and the kind of its group in each.
    pub(super) places: Vec<(Option<&'a str>, &'static str)>,
    pub(super) attributes: &'a [RoleAttribute],
    pub(super) member_of: &'a [String],
    pub(super) connection_limit: Option<i32>,
    pub(super) can_log_in: bool,
    /// True for an owner whose sessions do not act as its group.
    pub(super) is_itself: bool,
}

impl<'a> Declared<'a> {
    /// The role with this first entry in a shard.
    pub fn of(shard: &'a MultiShardSpec, role: &'a DatabaseRole, password: Option<String>) -> Self {
        let places: Vec<_> =
            shard.entries_of(&role.name).map(|(database, entry)| (database, group(entry.access))).collect();
        Self {
            name: &role.name,
            password,
            is_itself: shard.has_own_owners() && places.iter().any(|&(_, kind)| kind == OWNER),
            places,
            attributes: &role.attributes,
            member_of: &role.member_of,
            connection_limit: role.connection_limit,
            can_log_in: role.can_log_in(),
        }
    }

    /// The role of the PostgreSQL exporter.
    pub fn of_exporter(password: Option<String>) -> Self {
        Self {
            name: MONITOR,
            password,
            places: vec![(None, STATISTICS)],
            attributes: &[],
            member_of: &[],
            connection_limit: None,
            can_log_in: true,
            is_itself: false,
        }
    }

    pub(super) fn groups(&self) -> impl Iterator<Item = String> {
        self.places.iter().map(|&(database, kind)| group_in(database, kind))
    }

    /// The group as which its sessions act.
    pub(super) fn acts_as(&self) -> Option<String> {
        self.groups().find(|group| group.starts_with(OWNER)).filter(|_| !self.is_itself)
    }
}
