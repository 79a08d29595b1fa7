//! Plans the statements that make the roles of a database match its spec.

use multigres_crds::v1alpha1::{DatabaseRole, RoleAccess, RoleAttribute};
use postgres_protocol::escape::{escape_identifier, escape_literal};
use postgres_protocol::password::scram_sha_256;
use serde::Deserialize;

use super::further::elsewhere;
use super::groups::{ACCESS, GROUPS, OWNER, group_in};
use super::scram::is_verifier_of;

/// Query for all roles. Its result is JSON, a list of [`FoundRole`].
pub const ROLES: &str = include_str!("roles.sql");
/// Role of the PostgreSQL exporter. Admission reserves the prefix of its name.
pub const MONITOR: &str = "multigres_monitor";
/// Group of PostgreSQL whose members can read statistics and settings, but no tables.
const STATISTICS: &str = "pg_monitor";
/// Beginning of the comment of a role that the operator manages. Only these are ever locked.
const MANAGED: &str = "managed by multigres-operator";
/// The attributes that a spec can give, and their names in SQL.
const ATTRIBUTES: [(RoleAttribute, &str); 3] = [
    (RoleAttribute::CreateDb, "createdb"),
    (RoleAttribute::Replication, "replication"),
    (RoleAttribute::BypassRls, "bypassrls"),
];

/// A role that exists.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
pub struct FoundRole {
    /// Name of the role.
    pub name: String,
    /// True if it is a superuser.
    pub superuser: bool,
    /// True if it can log in.
    pub login: bool,
    /// Its attributes.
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

/// A role that can log in, according to the spec.
#[derive(Clone, Debug, PartialEq)]
pub struct WantedRole<'a> {
    /// Name of the role.
    pub name: &'a str,
    /// The group from which it has its rights.
    pub member_of: &'static str,
    /// The further database to which it belongs.
    pub database: Option<&'a str>,
    /// Its attributes.
    pub attributes: &'a [RoleAttribute],
    /// Maximum number of its connections.
    pub connection_limit: Option<i32>,
    /// Its password. None if it is not known now, so that only the access of an existing role changes.
    pub password: Option<String>,
}

impl<'a> WantedRole<'a> {
    /// A role of an application.
    pub fn of_application(role: &'a DatabaseRole, password: Option<String>) -> Self {
        let (name, member_of) = (role.name.as_str(), group(role.access));
        Self {
            name,
            member_of,
            database: None,
            attributes: &role.attributes,
            connection_limit: role.connection_limit,
            password,
        }
    }

    /// The role of the PostgreSQL exporter.
    pub fn of_exporter(password: Option<String>) -> Self {
        Self {
            name: MONITOR,
            member_of: STATISTICS,
            database: None,
            attributes: &[],
            connection_limit: None,
            password,
        }
    }

    /// Name of its group in its database.
    fn group(&self) -> String {
        group_in(self.database, self.member_of)
    }
}

/// Statements that change roles. Empty if all roles match the spec.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RolePlan {
    /// The statements, which belong to one transaction.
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
pub fn plan(wanted: &[WantedRole<'_>], found: &[FoundRole]) -> RolePlan {
    let mut plan = RolePlan::default();
    let exists = |name: &str| found.iter().any(|role| role.name == name);
    let has_applications =
        wanted.iter().any(|role| role.database.is_none() && GROUPS.contains(&role.member_of));
    if has_applications && !GROUPS.into_iter().all(exists) {
        plan.statements.push(ACCESS.to_owned());
    }
    for role in wanted {
        let before = found.iter().find(|found| found.name == role.name);
        match (before, &role.password) {
            (Some(before), _) if before.superuser => plan.refused.push(role.name.to_owned()),
            _ if role.database.is_some() && !exists(&role.group()) => {
                plan.waiting.push(role.name.to_owned());
            }
            (_, None) if !before.is_some_and(FoundRole::is_managed) => {}
            _ => plan.adjust(role, before),
        }
    }
    // The sessions of owners act as their group, and PostgreSQL reads the attributes of that.
    let created = (has_applications && !exists(OWNER))
        .then(|| FoundRole { name: OWNER.to_owned(), ..FoundRole::default() });
    for owners in found.iter().filter(|role| role.name.starts_with(OWNER)).chain(&created) {
        let members = wanted.iter().filter(|role| !role.attributes.is_empty() && role.group() == owners.name);
        let attributes: Vec<RoleAttribute> = members.flat_map(|role| role.attributes).copied().collect();
        plan.set_attributes(&owners.name, &attributes, &owners.attributes, owners.given());
    }
    // A role that waits may still have the rights of another database.
    let waiting = plan.waiting.clone();
    let is_wanted =
        |name: &String| wanted.iter().any(|wanted| wanted.name == name) && !waiting.contains(name);
    for role in found.iter().filter(|role| role.is_managed() && !is_wanted(&role.name)) {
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

    /// Makes a role match the spec, and creates it if it does not exist.
    fn adjust(&mut self, role: &WantedRole<'_>, before: Option<&FoundRole>) {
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
        if let Some(password) = &role.password {
            if !found.login || found.limit != limit {
                run(format!("alter role {name} login connection limit {limit}"));
            }
            if !found.verifier.as_ref().is_some_and(|verifier| is_verifier_of(verifier, password)) {
                run(set_password(role.name, password));
            }
        }
        let group = role.group();
        let has_other_access = found.memberships.iter().any(|other| {
            other.group != group && GROUPS.into_iter().any(|kind| other.group.starts_with(kind))
        });
        let mut present = found.attributes.as_slice();
        if !found.is_managed() || !found.is_member_of(&group) || has_other_access {
            self.assign(role, before);
            present = &[];
        }
        self.set_attributes(role.name, role.attributes, present, found.given());
        if self.statements.len() > planned {
            let done = if before.is_none() { "created" } else { "changed" };
            self.changes.push(format!("{done} role {name}"));
        }
    }

    /// Makes a group the only source of a role's rights, apart from its own objects and grants. An existing role loses
    /// its attributes, its other groups and its sessions.
    fn assign(&mut self, role: &WantedRole<'_>, before: Option<&FoundRole>) {
        let (name, group) = (escape_identifier(role.name), role.group());
        let (is_owner, owners) = (role.member_of == OWNER, group_in(role.database, OWNER));
        if let Some((database, before)) = role.database.zip(before)
            && (is_owner || before.is_member_of(&owners))
        {
            // This comes first, because its session would wait for the locks of the others.
            let reassign = format!("reassign owned by {name} to {owners}");
            self.statements.insert(0, elsewhere(&[(database, reassign.as_str())]));
        }
        let mut run = |statement: String| self.statements.push(statement);
        if let Some(before) = before {
            run(format!("alter role {name} nocreatedb nocreaterole noreplication nobypassrls inherit"));
            for Membership { group, grantor } in &before.memberships {
                let by =
                    grantor.as_deref().map(|grantor| format!(" granted by {}", escape_identifier(grantor)));
                run(format!(
                    "revoke {} from {name}{} cascade",
                    escape_identifier(group),
                    by.unwrap_or_default()
                ));
            }
            // Objects of an owner belong to the group. Otherwise, a new owner could not change its existing ones, and
            // a former owner still could.
            if group == OWNER || before.is_member_of(OWNER) {
                run(format!("reassign owned by {name} to {OWNER}"));
            }
            self.afterwards.push(end_sessions(role.name));
        }
        run(format!("grant {group} to {name}"));
        let creator = if is_owner { group.as_str() } else { "none" };
        run(format!("alter role {name} set role to {creator}"));
    }

    /// Gives a role its attributes. Its comment notes them, so that it loses only those that the operator has given.
    fn set_attributes(
        &mut self,
        role: &str,
        wanted: &[RoleAttribute],
        present: &[RoleAttribute],
        given: &str,
    ) {
        let (name, mut noted) = (escape_identifier(role), String::new());
        for (attribute, word) in ATTRIBUTES {
            if wanted.contains(&attribute) {
                noted.extend([", ", word]);
                if !present.contains(&attribute) {
                    self.statements.push(format!("alter role {name} {word}"));
                }
            } else if given.contains(word) {
                self.statements.push(format!("alter role {name} no{word}"));
                self.afterwards.push(end_sessions(role));
            }
        }
        if noted != given {
            self.statements.push(format!("comment on role {name} is '{MANAGED}{noted}'"));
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

    /// The part of its comment with the attributes that the operator has given to it.
    fn given(&self) -> &str {
        self.comment.as_deref().and_then(|comment| comment.strip_prefix(MANAGED)).unwrap_or_default()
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

fn group(access: RoleAccess) -> &'static str {
    let [owner, read_write, read_only] = GROUPS;
    match access {
        RoleAccess::Owner => owner,
        RoleAccess::ReadWrite => read_write,
        RoleAccess::ReadOnly => read_only,
    }
}

#[cfg(test)]
mod tests;
