//! Rules for roles with several databases, with memberships, and with powers beyond their database.

use std::collections::{BTreeMap, BTreeSet};

use multigres_crds::labels::ACKNOWLEDGE;
use multigres_crds::v1alpha1::{DatabaseRole, MultigresClusterSpec, OwnersActAs, RoleAccess, RoleAttribute};

use crate::document::path::Path;
use crate::engine::child::ChildSpec;
use crate::engine::contents::Contents;
use crate::engine::findings::Reporter;
use crate::engine::rule::{ChildContext, ClusterContext, rule};
use crate::engine::view::Database;
use crate::report::{Reason, quote};
use crate::rules::acknowledged;
use crate::rules::images::PostgresImage;
use crate::rules::text::suggestion;

/// The predefined roles that are not as powerful as a superuser, each with the first version that has it.
const PREDEFINED: [(&str, u32); 12] = [
    ("pg_checkpoint", 15),
    ("pg_create_subscription", 16),
    ("pg_maintain", 17),
    ("pg_monitor", 15),
    ("pg_read_all_data", 15),
    ("pg_read_all_settings", 15),
    ("pg_read_all_stats", 15),
    ("pg_signal_autovacuum_worker", 18),
    ("pg_signal_backend", 15),
    ("pg_stat_scan_tables", 15),
    ("pg_use_reserved_connections", 16),
    ("pg_write_all_data", 15),
];
/// Those with which a role sees or ends the sessions in other databases.
const ACROSS_DATABASES: [&str; 3] = ["pg_monitor", "pg_read_all_stats", "pg_signal_backend"];
const NEEDS_ITSELF: &str = "has no effect while the sessions of owners act as their group; set spec.databases.ownersActAs: Themselves";

/// True unless the sessions of owners act as their group.
pub(super) fn has_own_owners(spec: &MultigresClusterSpec) -> bool {
    spec.owners_act_as() == OwnersActAs::Themselves
}

/// The lowest known version of PostgreSQL among the pools.
fn major(spec: &MultigresClusterSpec, database: &Database<'_>) -> Option<u32> {
    let pools = database.groups.iter().flat_map(|group| &group.pools);
    pools.filter_map(|pool| PostgresImage::of(spec, &database.template.spec, pool).major()).min()
}

rule!(
    /// A role that several databases list has its settings in the first entry. `memberOf` names predefined roles, or listed ones whose databases the member has too, and forms no circle. An owner needs `ownersActAs: Themselves` for these, and for `createrole` and `superuser`. A role without a login has no password.
    L09 = cluster: of_cluster, child: of_shard
);

fn of_cluster(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let spec = cx.new.spec();
    cx.new.each_database(|path, database| {
        if database.template.spec.all_roles().next().is_some() {
            check(
                &path.field("spec"),
                &Contents::of(database.template),
                has_own_owners(spec),
                major(spec, database),
                report,
            );
        }
    });
}

fn of_shard(cx: &ChildContext<'_>, report: &mut Reporter<'_>) {
    if let ChildSpec::MultiShard(spec) = cx.new.spec {
        check(&Path::new("spec"), &Contents::of_shard(spec), spec.has_own_owners(), None, report);
    }
}

/// The first entry of each role, and its databases.
type Roles<'a> = BTreeMap<&'a str, (&'a DatabaseRole, BTreeSet<&'a str>)>;

fn check(
    spec: &Path<'_>,
    contents: &Contents<'_>,
    has_own_owners: bool,
    major: Option<u32>,
    report: &mut Reporter<'_>,
) {
    let mut roles = Roles::new();
    contents.each_role(spec, |_, role, database| {
        roles.entry(&role.name).or_insert((role, BTreeSet::new())).1.insert(database);
    });
    contents.each_role(spec, |path, role, _| {
        let Some((first, databases)) = roles.get(role.name.as_str()) else { return };
        let mut refuse = |field: &str, message: &str| report.error(&path.field(field), Reason::Forbidden, message, message);
        let is_same = |other: &DatabaseRole| {
            let (name, attributes) = (role.name.clone(), role.attributes.clone());
            attributes.iter().chain(&other.attributes).all(|&it| role.has(it) && other.has(it))
                && *role == DatabaseRole { name, access: role.access, attributes, ..other.clone() }
        };
        if databases.len() > 1 && !is_same(first) && !is_same(&DatabaseRole::default()) {
            refuse("name", "an earlier entry has the settings of this role; write only name and access here");
        }
        if role.access == RoleAccess::Owner && !has_own_owners {
            if databases.len() > 1 {
                refuse("access", "an owner can have only one database while it acts as its group; set spec.databases.ownersActAs: Themselves");
            } else if !role.member_of.is_empty() {
                refuse("memberOf", NEEDS_ITSELF);
            } else if role.has(RoleAttribute::CreateRole) || role.has(RoleAttribute::Superuser) {
                refuse("attributes", NEEDS_ITSELF);
            }
        }
        if !role.can_log_in() && role.password_secret_ref.is_some() {
            refuse("passwordSecretRef", "a role with login: false has no password; remove one of the two fields");
        }
        for (index, name) in role.member_of.iter().enumerate() {
            if let Some(problem) = problem_with(name, &role.name, databases, &roles, major) {
                report.error(&path.field("memberOf").item(index, ""), Reason::Invalid, name, format!("{} {problem}", quote(name)));
            }
        }
    });
}

/// The reason why a role with these databases cannot be a member of `group`.
fn problem_with(
    group: &str,
    member: &str,
    databases: &BTreeSet<&str>,
    roles: &Roles<'_>,
    major: Option<u32>,
) -> Option<String> {
    if let Some(&(_, since)) = PREDEFINED.iter().find(|(name, _)| *name == group) {
        return major
            .filter(|major| *major < since)
            .map(|_| format!("exists only from PostgreSQL {since} on; remove it"));
    }
    let Some((role, its_databases)) = roles.get(group) else {
        if group == "postgres" || group.contains("_server_") {
            return Some("is as powerful as a superuser; use the attribute superuser instead".to_owned());
        }
        let names = roles.keys().copied().chain(PREDEFINED.map(|(name, _)| name));
        let advice = suggestion(group, names)
            .unwrap_or_else(|| "list it in roles, with login: false if it is a group".to_owned());
        return Some(format!("is neither a listed nor a predefined role; {advice}"));
    };
    if let Some(other) = its_databases.difference(databases).next() {
        return Some(format!("would open database {} to this role; list the role there too", quote(other)));
    }
    let (mut open, mut seen) = (vec![*role], BTreeSet::new());
    while let Some(role) = open.pop() {
        if role.name == member {
            return Some("would be a member of itself; remove one of the memberships".to_owned());
        }
        open.extend(
            role.member_of
                .iter()
                .filter(|name| seen.insert(*name))
                .filter_map(|name| Some(roles.get(name.as_str())?.0)),
        );
    }
    None
}

rule!(
    /// A role with powers beyond its database needs this rule's id in the annotation `multigres.com/acknowledge`: a `superuser`, one with `createrole` in PostgreSQL 15, a member of `pg_read_all_data`, and beside further databases one that sees or ends their sessions.
    L10 = cluster: powerful_roles
);

fn powerful_roles(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    if acknowledged(&cx.new.cluster.metadata).any(|id| id.eq_ignore_ascii_case("L10")) {
        return;
    }
    cx.new.each_database(|path, database| {
        let contents = Contents::of(database.template);
        contents.each_role(&path.field("spec"), |path, role, _| {
            let is_member = |groups: &[&str]| role.member_of.iter().any(|name| groups.contains(&name.as_str()));
            let (field, power) = if role.has(RoleAttribute::Superuser) {
                ("attributes", "a superuser reaches all databases, files and backups of the instances, and can break their failover")
            } else if role.has(RoleAttribute::CreateRole) && major(cx.new.spec(), database).is_none_or(|major| major < 16) {
                ("attributes", "before PostgreSQL 16, a role with createrole can make itself a superuser")
            } else if is_member(&["pg_read_all_data"]) {
                ("memberOf", "pg_read_all_data can read the verifiers of all passwords, unlike access: readOnly")
            } else if is_member(&ACROSS_DATABASES) && !contents.further.is_empty() {
                ("memberOf", "the role could see or end the sessions in the other databases")
            } else {
                return;
            };
            let message = format!("{power}; to accept this, add L10 to the annotation {ACKNOWLEDGE}");
            report.error(&path.field(field), Reason::Forbidden, power, message);
        });
    });
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use crate::engine::testing::create;
    use crate::testing::{Edit, SHORT, edit};

    fn with(acts_as: &str, roles: Value, of_wiki: Value) -> Vec<Edit> {
        vec![
            edit("/spec/databases", "/ownersActAs", json!(acts_as)),
            edit(SHORT, "/spec/images", json!({"postgres": "postgres:16.4"})),
            edit(SHORT, "/spec/roles", roles),
            edit(SHORT, "/spec/furtherDatabases", json!([{"name": "wiki"}])),
            edit(SHORT, "/spec/furtherDatabases/0/roles", of_wiki),
        ]
    }

    fn role(name: &str, access: &str, member_of: &[&str]) -> Value {
        json!({"name": name, "access": access, "memberOf": member_of})
    }

    #[test]
    fn roles_that_would_not_get_what_they_say_are_refused() {
        let (own, none) = ("Themselves", || json!([]));
        let limited = || json!([{"name": "a", "access": "owner", "connectionLimit": 5}]);
        let member = |group: &str| json!([role("a", "none", &[group]), role("b", "readOnly", &[])]);
        let secret = json!([{"name": "a", "access": "none", "login": false, "passwordSecretRef": {"name": "a", "key": "a"}}]);
        for (edits, expected) in [
            (with(own, limited(), json!([role("a", "readOnly", &[])])), ""),
            (with(own, limited(), limited()), ""),
            (
                with(own, json!([role("a", "owner", &[])]), limited()),
                "Forbidden furtherDatabases[0].roles[0].name",
            ),
            (with("Group", limited(), json!([role("a", "readOnly", &[])])), "Forbidden roles[0].access"),
            (
                with("Group", json!([role("a", "owner", &["pg_monitor"])]), none()),
                "Forbidden roles[0].memberOf",
            ),
            (with("Group", member("b"), none()), ""),
            (with(own, member("pg_create_subscription"), none()), ""),
            (with(own, member("pg_maintain"), none()), "Invalid roles[0].memberOf[0]"),
            (with(own, member("pg_execute_server_program"), none()), "Invalid roles[0].memberOf[0]"),
            (with(own, member("multigres_owner"), none()), "Invalid roles[0].memberOf[0]"),
            (with(own, member("a"), none()), "Invalid roles[0].memberOf[0]"),
            (with(own, member("b"), json!([role("b", "owner", &[])])), "Invalid roles[0].memberOf[0]"),
            (with(own, secret, none()), "Forbidden roles[0].passwordSecretRef"),
        ] {
            let expected = expected.replace(' ', " spec.databases.templates[0].spec.");
            create("L09", &[(edits, [expected.as_str()].get(..usize::from(!expected.is_empty())).unwrap())]);
        }
    }

    #[test]
    fn powers_beyond_a_database_need_an_acknowledgment() {
        let attribute = |name: &str| {
            with("Themselves", json!([{"name": "a", "access": "none", "attributes": [name]}]), json!([]))
        };
        let member = |group: &str| with("Themselves", json!([role("a", "none", &[group])]), json!([]));
        let older = edit(SHORT, "/spec/images", json!({"postgres": "postgres:15.3"}));
        let acknowledged =
            edit("/metadata", "/annotations", json!({"multigres.com/acknowledge": "W10, L10"}));
        for (edits, field) in [
            (attribute("superuser"), "attributes"),
            ([attribute("createrole"), vec![older]].concat(), "attributes"),
            (member("pg_read_all_data"), "memberOf"),
            (member("pg_monitor"), "memberOf"),
        ] {
            let expected = format!("Forbidden spec.databases.templates[0].spec.roles[0].{field}");
            create(
                "L10",
                &[(edits.clone(), &[&expected]), ([edits, vec![acknowledged.clone()]].concat(), &[])],
            );
        }
        create("L10", &[(attribute("createrole"), &[]), (member("pg_checkpoint"), &[])]);
    }
}
