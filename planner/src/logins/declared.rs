//! A role as the spec wants it, in all of its databases.

use multigres_crds::v1alpha1::{DatabaseRole, MultiShardSpec};

use super::groups::{OWNER, group, group_in};

/// A role of the spec.
#[derive(Clone, Debug, PartialEq)]
pub struct Declared<'a> {
    /// Name of the role.
    pub name: &'a str,
    /// Its password. None if it is not known now, so that only the access of an existing role changes.
    pub password: Option<String>,
    /// Its databases, by their names if they are further ones, and the kind of its group in each.
    pub(super) places: Vec<(Option<&'a str>, &'static str)>,
    pub(super) attributes: Vec<&'static str>,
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
            shard.entries_of(&role.name).map(|(database, entry)| (database, group(entry.rights()))).collect();
        Self {
            name: &role.name,
            password,
            is_itself: shard.has_own_owners() && places.iter().any(|&(_, kind)| kind == OWNER),
            places,
            attributes: role.attribute_names(),
            member_of: &role.member_of,
            connection_limit: role.connection_limit,
            can_log_in: role.can_log_in(),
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
