//! Plans the statements that make the roles of a database match its spec.

use multigres_crds::v1alpha1::{DatabaseRole, RoleAccess};
use postgres_protocol::escape::{escape_identifier, escape_literal};
use postgres_protocol::password::scram_sha_256;
use serde::Deserialize;

use super::scram::is_verifier_of;

/// Query for all roles. Its result is JSON, a list of [`FoundRole`].
pub const ROLES: &str = include_str!("roles.sql");
/// Statements that create the groups of applications, and grant them their rights.
pub const ACCESS: &str = include_str!("access.sql");
/// Group of the roles with the access `owner`.
const OWNER: &str = "multigres_owner";
/// The groups of applications: one for each kind of access, whose members have the rights of this access.
const GROUPS: [&str; 3] = [OWNER, "multigres_read_write", "multigres_read_only"];
/// Role of the PostgreSQL exporter. Admission reserves the prefix of its name.
pub const MONITOR: &str = "multigres_monitor";
/// Group of PostgreSQL whose members can read statistics and settings, but no tables.
const STATISTICS: &str = "pg_monitor";
/// Comment of a role that the operator manages. Only these are ever locked.
const MANAGED: &str = "managed by multigres-operator";

/// A role that exists.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
pub struct FoundRole {
    /// Name of the role.
    pub name: String,
    /// True if it is a superuser.
    pub superuser: bool,
    /// True if it can log in.
    pub login: bool,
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
    /// Maximum number of its connections.
    pub connection_limit: Option<i32>,
    /// Its password. None if it is not known now, so that only the access of an existing role changes.
    pub password: Option<String>,
}

impl<'a> WantedRole<'a> {
    /// A role of an application.
    pub fn of_application(role: &'a DatabaseRole, password: Option<String>) -> Self {
        let (name, member_of) = (role.name.as_str(), group(role.access));
        Self { name, member_of, connection_limit: role.connection_limit, password }
    }

    /// The role of the PostgreSQL exporter.
    pub fn of_exporter(password: Option<String>) -> Self {
        Self { name: MONITOR, member_of: STATISTICS, connection_limit: None, password }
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
}

/// Plans the changes to the roles of a database.
pub fn plan(wanted: &[WantedRole<'_>], found: &[FoundRole]) -> RolePlan {
    let mut plan = RolePlan::default();
    let exists = |name: &str| found.iter().any(|role| role.name == name);
    let has_applications = wanted.iter().any(|role| GROUPS.contains(&role.member_of));
    if has_applications && !GROUPS.into_iter().all(exists) {
        plan.statements.push(ACCESS.to_owned());
    }
    for role in wanted {
        let before = found.iter().find(|found| found.name == role.name);
        match (before, &role.password) {
            (Some(before), _) if before.superuser => plan.refused.push(role.name.to_owned()),
            (_, None) if !before.is_some_and(FoundRole::is_managed) => {}
            _ => plan.adjust(role, before),
        }
    }
    let is_wanted = |name: &str| wanted.iter().any(|wanted| wanted.name == name);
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
        let group = role.member_of;
        let has_other_access = GROUPS.into_iter().any(|other| other != group && found.is_member_of(other));
        if !found.is_managed() || !found.is_member_of(group) || has_other_access {
            self.assign(role, before);
        }
        if self.statements.len() > planned {
            let done = if before.is_none() { "created" } else { "changed" };
            self.changes.push(format!("{done} role {name}"));
        }
    }

    /// Makes a group the only source of a role's rights, apart from its own objects and grants. An existing role loses
    /// its attributes, its other groups and its sessions.
    fn assign(&mut self, role: &WantedRole<'_>, before: Option<&FoundRole>) {
        let (name, group) = (escape_identifier(role.name), role.member_of);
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
        let creator = if group == OWNER { group } else { "none" };
        run(format!("alter role {name} set role to {creator}"));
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
        self.comment.as_deref() == Some(MANAGED)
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
