//! Decides to whom the objects of a database belong when its owners change. `rights.sql` takes care of later objects.

use std::collections::BTreeSet;

use multigres_crds::v1alpha1::RoleAttribute;

use super::{FoundRole, ITSELF, RolePlan};
use crate::logins::backlog::hand_over;
use crate::logins::declared::Declared;
use crate::logins::groups::{OWNER, group_in};

/// A role of the spec, and the role that exists if that keeps its groups.
pub(super) type Adjusted<'a> = (&'a Declared<'a>, Option<&'a FoundRole>);

impl RolePlan {
    /// A sole owner that acts as itself gets the objects of its group. Otherwise, the group gets those of all owners.
    pub(super) fn share_objects(&mut self, roles: &[Adjusted<'_>], found: &[FoundRole]) {
        let places = roles.iter().flat_map(|(role, _)| &role.places).filter(|(_, kind)| *kind == OWNER);
        for database in places.map(|&(database, _)| database).collect::<BTreeSet<_>>() {
            let group = group_in(database, OWNER);
            let owners: Vec<_> =
                roles.iter().filter(|(role, _)| role.places.contains(&(database, OWNER))).collect();
            let is_unchanged = |(role, kept): &&Adjusted<'_>| {
                kept.is_some_and(|kept| kept.is_member_of(&group) && kept.was_given(ITSELF) == role.is_itself)
            };
            if owners.iter().all(is_unchanged) {
                continue;
            }
            let is_locked = |role: &&FoundRole| {
                role.is_managed()
                    && role.is_member_of(&group)
                    && roles.iter().all(|(other, _)| other.name != role.name)
            };
            let ordinary = owners
                .iter()
                .map(|(role, _)| role)
                .filter(|role| !role.attributes.contains(&RoleAttribute::Superuser));
            let mut names: Vec<&str> = ordinary.map(|role| role.name).collect();
            names.extend(found.iter().filter(is_locked).map(|role| role.name.as_str()));
            // A new role has no objects.
            let exists = |name: &&str| found.iter().any(|role| role.name == *name);
            match names[..] {
                [sole] if owners.iter().all(|(role, _)| role.is_itself) => {
                    if exists(&sole) {
                        self.reassign(database, &[&group], sole);
                    }
                }
                _ => self.reassign(database, &names.into_iter().filter(exists).collect::<Vec<_>>(), &group),
            }
        }
    }

    pub(super) fn reassign(&mut self, database: Option<&str>, givers: &[&str], taker: &str) {
        if !givers.is_empty() {
            self.statements.push(hand_over(database, givers, taker));
        }
    }
}
