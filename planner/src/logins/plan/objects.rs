//! Decides to whom the objects of a database belong when its owners change. `rights.sql` takes care of later objects.

use std::collections::BTreeSet;

use postgres_protocol::escape::escape_literal;

use super::{FoundRole, ITSELF, RolePlan};
use crate::logins::declared::Declared;
use crate::logins::further::elsewhere;
use crate::logins::groups::{OWNER, group_in};
use crate::logins::protection::reassign;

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
            let ordinary =
                owners.iter().map(|(role, _)| role).filter(|role| !role.attributes.contains(&"superuser"));
            let mut names: Vec<&str> = ordinary.map(|role| role.name).collect();
            names.extend(found.iter().filter(is_locked).map(|role| role.name.as_str()));
            // A new role has no objects, and no session in another database would see it yet.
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
        let names: Vec<String> = givers.iter().map(|role| escape_literal(role)).collect();
        let statements = reassign(&format!("rolname in ({})", names.join(", ")), taker);
        match database {
            _ if givers.is_empty() => {}
            // This comes first, because its session would wait for the locks of the others.
            Some(database) => self.statements.insert(0, elsewhere(&[(database, statements.as_str())])),
            None => self.statements.push(statements),
        }
    }
}
