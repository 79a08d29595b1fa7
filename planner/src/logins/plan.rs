//! Plans the statements that make the roles of a database match its spec.
//!
//! PostgreSQL never gets a password, only its verifier. A role that leaves the spec is locked, never dropped. The isolation of
//! further databases commits together with each new role, so it holds on standbys and in restored copies.

mod objects;

use std::collections::BTreeSet;

use multigres_crds::v1alpha1::RoleAttribute;
use postgres_protocol::escape::{escape_identifier, escape_literal};
use postgres_protocol::password::scram_sha_256;
use serde::Deserialize;
use strum::IntoEnumIterator;

use super::backlog;
use super::declared::Declared;
use super::groups::{GROUPS, NO_ACCESS, OWNER, group_in};
use super::scram::is_verifier_of;

/// Query for all roles. Its result is JSON, a list of [`FoundRole`].
pub const ROLES: &str = include_str!("roles.sql");
/// Beginning of the comment of a role that the operator manages. Only these are ever locked.
const MANAGED: &str = "managed by multigres-operator";
/// Words of the comment: for an owner that acts as itself, and before a role of `memberOf`.
const ITSELF: &str = "itself";
const IN: &str = "in ";

/// A role that exists.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
pub struct FoundRole {
    /// Name of the role.
    pub name: String,
    /// True if it is a superuser.
    pub superuser: bool,
    /// True if it can log in.
    pub login: bool,
    /// Those of `createdb`, `replication` and `bypassrls` that it has.
    #[serde(default)]
    pub attributes: Vec<RoleAttribute>,
    /// Maximum number of connections, or -1.
    pub limit: i32,
    /// Verifier of its password.
    pub verifier: Option<String>,
    /// Comment on it.
    pub comment: Option<String>,
    /// Roles that it is a member of.
    pub memberships: Vec<Membership>,
    /// Number of its connections.
    pub sessions: i64,
}

/// The membership of a role in a group.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
pub struct Membership {
    /// Name of the group.
    pub group: String,
    /// The role that has granted it, if it still exists. Since PostgreSQL 16, each grant must be revoked separately.
    pub grantor: Option<String>,
}

/// Statements that change roles. Empty if all roles match the spec.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RolePlan {
    /// The statements, which belong to one transaction. They leave the existing objects to a [`backlog::batch`].
    pub statements: Vec<String>,
    /// Statements that end sessions with former rights. They follow the commit, or new sessions could get these rights.
    pub afterwards: Vec<String>,
    /// Descriptions of the changes, for people.
    pub changes: Vec<String>,
    /// Names of roles that are superusers, and therefore not changed.
    pub refused: Vec<String>,
    /// Names of roles whose further database does not exist yet.
    pub waiting: Vec<String>,
}

/// Plans the changes to the roles of a database.
pub fn plan(wanted: &[Declared<'_>], found: &[FoundRole]) -> RolePlan {
    let mut plan = RolePlan::default();
    let find = |name: &str| found.iter().find(|role| role.name == name);
    let places = || wanted.iter().flat_map(|role| &role.places);
    let has_applications = places().any(|(database, kind)| database.is_none() && GROUPS.contains(kind));
    if has_applications && GROUPS.into_iter().any(|group| find(group).is_none()) {
        plan.statements.push(backlog::access());
    }
    let is_missing =
        |database: Option<&str>| database.is_some() && find(&group_in(database, OWNER)).is_none();
    let unused = places().filter(|&&(database, kind)| kind == NO_ACCESS && !is_missing(database));
    let unused: BTreeSet<String> = unused.map(|&(database, kind)| group_in(database, kind)).collect();
    plan.statements.extend(
        unused.iter().filter(|group| find(group).is_none()).map(|group| format!("create role {group}")),
    );
    let mut adjusted = Vec::new();
    for role in wanted {
        let before = find(role.name);
        let is_managed = before.is_some_and(FoundRole::is_managed);
        if before
            .is_some_and(|before| before.superuser && !before.was_given(RoleAttribute::Superuser.as_str()))
            && !role.attributes.contains(&RoleAttribute::Superuser)
        {
            plan.refused.push(role.name.to_owned());
        } else if role.places.iter().any(|&(database, _)| is_missing(database)) {
            plan.waiting.push(role.name.to_owned());
        } else if is_managed || role.password.is_some() || !role.can_log_in {
            adjusted.push((role, plan.adjust(role, before)));
        }
    }
    // These come last, because the roles may be new, and may have been members the other way round.
    for (role, kept) in &adjusted {
        let exists =
            |name: &str| name.starts_with("pg_") || adjusted.iter().any(|(other, _)| other.name == name);
        let missing = role
            .member_of
            .iter()
            .filter(|name| exists(name) && !kept.is_some_and(|it| it.is_member_of(name)));
        let grant =
            |name: &String| format!("grant {} to {}", escape_identifier(name), escape_identifier(role.name));
        plan.statements.extend(missing.map(grant));
    }
    plan.share_objects(&adjusted, found);
    // PostgreSQL reads the attributes of the group as which a session acts.
    let created = (has_applications && find(OWNER).is_none())
        .then(|| FoundRole { name: OWNER.to_owned(), ..FoundRole::default() });
    for owners in found.iter().filter(|role| role.name.starts_with(OWNER)).chain(&created) {
        let members = wanted.iter().filter(|role| role.acts_as().as_ref() == Some(&owners.name));
        let attributes: Vec<_> = members.flat_map(|role| role.attributes).copied().collect();
        plan.set_attributes(&owners.name, &attributes, &[], Some(owners), owners);
    }
    // A role that waits stays only if it has no rights in another database.
    let waiting = plan.waiting.clone();
    let stays = |role: &FoundRole| {
        let wanted = wanted.iter().find(|wanted| wanted.name == role.name);
        wanted.is_some_and(|wanted| !waiting.contains(&role.name) || role.is_within(wanted))
    };
    for role in found.iter().filter(|role| role.is_managed() && !stays(role)) {
        plan.lock(role);
    }
    plan
}

impl RolePlan {
    /// All statements as one request, with further ones for its transaction. So the sessions end even if the operator
    /// stops right after the commit.
    pub fn request(&self, further: &str) -> String {
        let commit = (!self.afterwards.is_empty()).then_some("commit");
        let statements = self.statements.iter().map(String::as_str).chain([further]).chain(commit);
        statements.chain(self.afterwards.iter().map(String::as_str)).collect::<Vec<_>>().join(";\n")
    }

    /// Makes a role match the spec, and creates it if it does not exist. Returns the role if it keeps its groups and
    /// attributes.
    fn adjust<'f>(&mut self, role: &Declared<'_>, before: Option<&'f FoundRole>) -> Option<&'f FoundRole> {
        let (name, planned) = (escape_identifier(role.name), self.statements.len());
        let mut run = |statement: String| self.statements.push(statement);
        let created = FoundRole::default();
        if before.is_none() {
            run(format!("create role {name}"));
        }
        let found = before.unwrap_or(&created);
        if !found.is_managed() {
            run(format!("comment on role {name} is {}", escape_literal(MANAGED)));
        }
        let limit = role.connection_limit.unwrap_or(-1);
        if !role.can_log_in {
            self.lock(found);
        } else if let Some(password) = &role.password {
            if !found.login || found.limit != limit {
                run(format!("alter role {name} login connection limit {limit}"));
            }
            if !found.verifier.as_ref().is_some_and(|verifier| is_verifier_of(verifier, password)) {
                run(set_password(role.name, password));
            }
        }
        let kept = before.filter(|before| before.is_managed() && before.is_within(role));
        match (kept, before) {
            (None, Some(before)) => self.strip(role, before),
            (Some(kept), _) => {
                let former = kept.given().filter_map(|word| word.strip_prefix(IN));
                for former in former.filter(|former| {
                    kept.is_member_of(former) && role.member_of.iter().all(|it| it != former)
                }) {
                    self.statements.push(format!("revoke {} from {name} cascade", escape_identifier(former)));
                    self.afterwards.push(end_sessions(role.name));
                }
            }
            (None, None) => {}
        }
        let joined = role.groups().filter(|group| !kept.is_some_and(|kept| kept.is_member_of(group)));
        self.statements.extend(joined.map(|group| format!("grant {group} to {name}")));
        if kept.is_none_or(|kept| kept.was_given(ITSELF) != role.is_itself) {
            self.statements.push(format!(
                "alter role {name} set role to {}",
                role.acts_as().as_deref().unwrap_or("none")
            ));
            self.afterwards.extend(kept.map(|_| end_sessions(role.name)));
        }
        let notes = role.member_of.iter().map(|name| format!("{IN}{name}"));
        let notes: Vec<String> = role.is_itself.then(|| ITSELF.to_owned()).into_iter().chain(notes).collect();
        self.set_attributes(role.name, role.attributes, &notes, kept, found);
        if self.statements.len() > planned {
            let done = if before.is_none() { "created" } else { "changed" };
            self.changes.push(format!("{done} role {name}"));
        }
        kept
    }

    /// Takes away a role's attributes, groups and sessions. It keeps only its own objects and grants.
    fn strip(&mut self, role: &Declared<'_>, before: &FoundRole) {
        let name = escape_identifier(role.name);
        self.statements
            .push(format!("alter role {name} nocreatedb nocreaterole noreplication nobypassrls inherit"));
        for Membership { group, grantor } in &before.memberships {
            let by = grantor.as_deref().map(|grantor| format!(" granted by {}", escape_identifier(grantor)));
            self.statements.push(format!(
                "revoke {} from {name}{} cascade",
                escape_identifier(group),
                by.unwrap_or_default()
            ));
        }
        // A former owner could otherwise still change its objects.
        let further = role.places.iter().filter_map(|&(database, _)| database).map(Some);
        for database in further.chain([None]) {
            if before.is_member_of(&group_in(database, OWNER)) && !role.places.contains(&(database, OWNER)) {
                self.reassign(database, &[role.name], &group_in(database, OWNER));
            }
        }
        self.afterwards.push(end_sessions(role.name));
    }

    /// Gives a role its attributes. Its comment has them and the `notes`, so that it loses only what the operator has given.
    /// `kept` is the role if it still has its attributes.
    fn set_attributes(
        &mut self,
        role: &str,
        wanted: &[RoleAttribute],
        notes: &[String],
        kept: Option<&FoundRole>,
        found: &FoundRole,
    ) {
        let (name, mut words) = (escape_identifier(role), Vec::new());
        for attribute in RoleAttribute::iter() {
            let word = attribute.as_str();
            if wanted.contains(&attribute) {
                words.push(word);
                if !kept.is_some_and(|kept| kept.has(attribute)) {
                    self.statements.push(format!("alter role {name} {word}"));
                }
            } else if found.was_given(word) {
                self.statements.push(format!("alter role {name} no{word}"));
                self.afterwards.push(end_sessions(role));
            }
        }
        words.extend(notes.iter().map(String::as_str));
        if !found.given().eq(words.iter().copied()) {
            let comment = [vec![MANAGED], words].concat().join(", ");
            self.statements.push(format!("comment on role {name} is {}", escape_literal(&comment)));
        }
    }

    /// Prevents logins of a role, and ends its sessions. Nothing is dropped.
    fn lock(&mut self, role: &FoundRole) {
        let name = escape_identifier(&role.name);
        if role.login {
            self.statements.push(format!("alter role {name} nologin"));
            self.afterwards.push(end_sessions(&role.name));
            self.changes.push(format!("locked role {name}"));
        } else if role.sessions > 0 {
            self.statements.push(end_sessions(&role.name));
        }
    }
}

impl FoundRole {
    fn is_managed(&self) -> bool {
        self.comment.as_deref().is_some_and(|comment| comment.starts_with(MANAGED))
    }

    /// The words of its comment, which note what the operator has given to it.
    fn given(&self) -> impl Iterator<Item = &str> {
        let words = self.comment.as_deref().and_then(|comment| comment.strip_prefix(MANAGED));
        words.unwrap_or_default().split(", ").skip(1)
    }

    fn was_given(&self, word: &str) -> bool {
        self.given().any(|given| given == word)
    }

    fn has(&self, attribute: RoleAttribute) -> bool {
        match attribute {
            RoleAttribute::Superuser => self.superuser,
            // Only its comment tells.
            RoleAttribute::CreateRole => self.was_given(attribute.as_str()),
            _ => self.attributes.contains(&attribute),
        }
    }

    /// True if it has some of the wanted groups, and no other access.
    fn is_within(&self, wanted: &Declared<'_>) -> bool {
        let is_access =
            |group: &str| GROUPS.into_iter().chain([NO_ACCESS]).any(|kind| group.starts_with(kind));
        wanted.groups().any(|group| self.is_member_of(&group))
            && self
                .memberships
                .iter()
                .all(|it| !is_access(&it.group) || wanted.groups().any(|group| group == it.group))
    }

    fn is_member_of(&self, group: &str) -> bool {
        self.memberships.iter().any(|membership| membership.group == group)
    }
}

fn end_sessions(role: &str) -> String {
    format!(
        "select pg_catalog.count(pg_catalog.pg_terminate_backend(pid)) from pg_catalog.pg_stat_activity \
         where usename operator(pg_catalog.=) {}",
        escape_literal(role)
    )
}

/// The statement that sets the password of a role.
pub fn set_password(role: &str, password: &str) -> String {
    let verifier = escape_literal(&scram_sha_256(password.as_bytes()));
    format!("alter role {} password {verifier}", escape_identifier(role))
}

#[cfg(test)]
mod tests;
