//! Rules for the user's entries of `pg_hba.conf`.

use std::collections::BTreeSet;
use std::net::IpAddr;

use multigres_crds::range::Range;
use multigres_crds::resolve::connection;
use multigres_crds::v1alpha1::{
    Connection, DatabaseRole, DatabaseTemplate, HbaMethod, HbaRule, HbaType, MultigresClusterSpec,
    RoleAccess, RoleAttribute,
};

use crate::document::path::Path;
use crate::engine::child::ChildSpec;
use crate::engine::findings::Reporter;
use crate::engine::rule::{ChildContext, ClusterContext, rule};
use crate::report::{Reason, and_more, quote};
use crate::rules::memberships::has_own_owners;
use crate::rules::ways::has_gateways;
use crate::syntax::{MAX_NAME, is_name};

/// Words of `pg_hba.conf` that would be mere names here.
const KEYWORDS: [&str; 5] = ["all", "replication", "samegroup", "samerole", "sameuser"];

rule!(
    /// The rules of `pgHba` have plain names and valid ranges, name no role of the components, and do not lift a demand for TLS.
    L07 = cluster: of_cluster, child: of_shard
);

fn of_cluster(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    cx.new.each_database(|path, database| {
        check(&path.field("spec.pgHba"), &database.template.spec.pg_hba, report);
    });
}

fn of_shard(cx: &ChildContext<'_>, report: &mut Reporter<'_>) {
    if let ChildSpec::MultiShard(spec) = cx.new.spec {
        check(&Path::new("spec.pgHba"), &spec.pg_hba, report);
    }
}

fn check(list: &Path<'_>, rules: &[HbaRule], report: &mut Reporter<'_>) {
    for (index, rule) in rules.iter().enumerate() {
        let mut refuse = |field: &str, value: &str, problem: &str| {
            report.error(
                &list.item(index, "").field(field),
                Reason::Invalid,
                value,
                format!("{} {problem}", quote(value)),
            );
        };
        if (rule.type_, rule.method) == (HbaType::HostNoSsl, HbaMethod::Password) {
            refuse("type", "hostnossl", "can only reject, because the instances may demand TLS; use host");
        }
        for (field, names) in [("databases", &rule.databases), ("roles", &rule.roles)] {
            for name in names {
                if name.len() > MAX_NAME || !is_name(name) || KEYWORDS.contains(&name.as_str()) {
                    refuse(
                        field,
                        name,
                        "is not a plain name; list each name, or leave the field out to match all",
                    );
                } else if field == "roles" && (name == "postgres" || name.starts_with("multigres_")) {
                    refuse(field, name, "is needed by the components, so no rule applies to it; remove it");
                }
            }
        }
        let Some(address) = &rule.address else { continue };
        if rule.type_ == HbaType::Local {
            refuse(
                "address",
                address,
                "cannot match, because gateways hide the address of a client; remove it",
            );
        } else if let Ok(host) = address.parse::<IpAddr>() {
            let host = host.to_canonical();
            let bits = if host.is_ipv4() { 32 } else { 128 };
            refuse(
                "address",
                address,
                &format!("is not a CIDR range; write {host}/{bits} for this address alone"),
            );
        } else if let Err(problem) = Range::parse(address) {
            refuse("address", address, problem);
        } else if let Some(range) = Range::corrected(address) {
            refuse("address", address, &format!("is ambiguous; write {range} if you mean this network"));
        }
    }
}

rule!(
    /// Roles get the access that the spec suggests. `pgHba` names listed roles and databases but no groups, admits each role on the way of its Secret, rejects somebody, and covers gateways, where only the type `local` applies. With `ownersActAs: Group`, all owners have `bypassrls` if one has it.
    L08 = cluster: unintended_access
);

fn unintended_access(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    cx.new.each_database(|path, database| {
        if !cx.new.knows(&path.field("spec")) {
            return;
        }
        let template = database.template;
        let of_rules = [
            named_group(template).or_else(|| unlisted_name(template)).or_else(|| without_reject(template)),
            open_gateway(template).filter(|_| has_gateways(cx.new.spec(), &template.spec)),
            lockout(cx.new.spec(), template),
        ];
        let of_owners = databases(template)
            .filter(|_| !has_own_owners(cx.new.spec()))
            .map(|(_, roles)| shared_bypass(roles));
        for warning in of_rules.into_iter().chain(of_owners).flatten() {
            report.warn(warning);
        }
    });
}

/// The main database and the further ones, each with its roles.
fn databases(template: &DatabaseTemplate) -> impl Iterator<Item = (&str, &[DatabaseRole])> {
    let further = template.spec.further_databases.iter().map(|it| (it.name.as_str(), it.roles.as_slice()));
    std::iter::once((template.name.as_str(), template.spec.roles.as_slice())).chain(further)
}

fn applies(rule: &HbaRule, database: &str, user: &str) -> bool {
    let covers = |names: &[String], name: &str| names.is_empty() || names.iter().any(|it| it == name);
    covers(&rule.databases, database) && covers(&rule.roles, user)
}

/// A rule matches only the name with which a client logs in.
fn named_group(template: &DatabaseTemplate) -> Option<String> {
    let roles = || template.spec.all_roles();
    let group = template.spec.pg_hba.iter().find_map(|rule| {
        rule.roles.iter().find(|&name| {
            roles().any(|it| it.member_of.contains(name) && !rule.roles.contains(&it.name))
                && !roles().any(|it| it.name == *name && it.can_log_in())
        })
    })?;
    Some(format!(
        "pgHba: a rule for the group {} matches none of its members; name each of them instead",
        quote(group)
    ))
}

fn unlisted_name(template: &DatabaseTemplate) -> Option<String> {
    let (kind, name) = template.spec.pg_hba.iter().find_map(|rule| {
        let role = rule.roles.iter().find(|name| template.spec.all_roles().all(|it| it.name != **name));
        let database = rule.databases.iter().find(|name| {
            name.as_str() != "postgres" && databases(template).all(|(it, _)| it != name.as_str())
        });
        role.map(|name| ("role", name)).or(database.map(|name| ("database", name)))
    })?;
    Some(format!("pgHba names the unlisted {kind} {}; check its spelling", quote(name)))
}

fn open_gateway(template: &DatabaseTemplate) -> Option<String> {
    let role = template.spec.roles.iter().filter(|role| role.can_log_in()).find(|role| {
        let mut own = template.spec.pg_hba.iter().filter(|rule| applies(rule, &template.name, &role.name));
        own.clone().any(|rule| rule.method == HbaMethod::Reject)
            && own.all(|rule| rule.type_ != HbaType::Local)
    })?;
    Some(format!("role {} gets around pgHba at a gateway; add a rule with type: local", quote(&role.name)))
}

/// The roles that the rules reject on the way of their Secrets.
fn lockout(cluster: &MultigresClusterSpec, template: &DatabaseTemplate) -> Option<String> {
    let mut locked = BTreeSet::new();
    for (database, roles) in databases(template) {
        for role in roles {
            let Some(first) = template.spec.all_roles().find(|it| it.name == role.name && it.can_log_in())
            else {
                continue;
            };
            let is_direct = database != template.name
                || first.connection.unwrap_or(connection(cluster, &template.spec)) == Connection::Direct;
            let types: &[HbaType] =
                if is_direct { &[HbaType::Host, HbaType::HostSsl] } else { &[HbaType::Local] };
            if is_rejected(template, types, database, &role.name) {
                locked.insert((&role.name, database, is_direct));
            }
        }
    }
    let (role, database, is_direct) = locked.first()?;
    Some(format!(
        "pgHba rejects role {}{} in {}; admit it with type: {} above the reject",
        quote(role),
        and_more(locked.len() - 1),
        quote(database),
        if *is_direct { "host" } else { "local" }
    ))
}

/// True if the rules of some types admit a role from no address.
fn is_rejected(template: &DatabaseTemplate, types: &[HbaType], database: &str, role: &str) -> bool {
    let rules = || {
        template
            .spec
            .pg_hba
            .iter()
            .filter(|rule| types.contains(&rule.type_) && applies(rule, database, role))
    };
    let rejects = |everywhere: &str| {
        let is_decisive = |rule: &&HbaRule| {
            rule.method == HbaMethod::Password
                || rule.address.as_deref().is_none_or(|range| range == everywhere)
        };
        rules().find(is_decisive).is_some_and(|rule| rule.method == HbaMethod::Reject)
    };
    // Most pods have only an address of IPv4.
    let admits_ipv6 = |rule: &HbaRule| {
        rule.method == HbaMethod::Password && rule.address.as_deref().is_some_and(|range| range.contains(':'))
    };
    rejects("0.0.0.0/0") && (rejects("::/0") || !rules().any(admits_ipv6))
}

fn without_reject(template: &DatabaseTemplate) -> Option<String> {
    let rules = &template.spec.pg_hba;
    (!rules.is_empty() && rules.iter().all(|rule| rule.method == HbaMethod::Password)).then(|| {
        format!("pgHba of {} restricts nobody; end it with a rule with method: reject", quote(&template.name))
    })
}

fn shared_bypass(roles: &[DatabaseRole]) -> Option<String> {
    let owner = |has_it: bool| {
        roles
            .iter()
            .find(|role| role.access == RoleAccess::Owner && role.has(RoleAttribute::BypassRls) == has_it)
    };
    let other = owner(true).and(owner(false))?;
    Some(format!("owner {} gets bypassrls from another owner; set it on all or none", quote(&other.name)))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use crate::engine::testing::{create, refusals};
    use crate::testing::{SHORT, edit};

    #[test]
    fn rules_that_would_not_do_what_they_say_are_refused() {
        let rules = edit(
            SHORT,
            "/spec/pgHba",
            json!([{"type": "host", "address": "::1/128", "method": "scram-sha-256"}]),
        );
        let valid = vec![rules];
        create("L07", &[(valid.clone(), &[])]);
        for (field, value, wrong) in [
            ("type", json!("hostnossl"), "type"),
            ("type", json!("local"), "address"),
            ("address", json!("example.com"), "address"),
            ("address", json!("10.1.2.3/8"), "address"),
            ("databases", json!(["all"]), "databases"),
            ("roles", json!(["+team"]), "roles"),
            ("roles", json!(["a\nb"]), "roles"),
            ("roles", json!(["app", "multigres_pooler"]), "roles"),
        ] {
            let edits = [valid.clone(), vec![edit(SHORT, &format!("/spec/pgHba/0/{field}"), value)]].concat();
            create(
                "L07",
                &[(edits, &[&format!("Invalid spec.databases.templates[0].spec.pgHba[0].{wrong}")])],
            );
        }
    }

    #[test]
    fn a_single_address_is_not_widened() {
        for (address, range) in [("10.0.0.1", "10.0.0.1/32"), ("fd00::1", "fd00::1/128")] {
            let rules = json!([{"type": "host", "address": address, "method": "reject"}]);
            let said = refusals("L07", &[], &[edit(SHORT, "/spec/pgHba", rules)]);
            assert!(said.contains(range), "{said}");
        }
    }

    #[test]
    fn a_rule_for_a_group_causes_a_warning() {
        let rejected = |names: &[&str], login: bool| {
            let roles = json!([
                {"name": "team", "access": "readOnly", "login": login},
                {"name": "ana", "access": "none", "memberOf": ["team", "pg_monitor"]},
            ]);
            let entries = json!([{"type": "hostnossl", "roles": names, "method": "reject"}]);
            vec![
                edit(SHORT, "/spec/roles", roles),
                edit(SHORT, "/spec/pgHba", entries),
                edit(SHORT, "/spec/pgHba/-", json!({"type": "local", "method": "scram-sha-256"})),
            ]
        };
        let missed = |group: &str| {
            format!(
                "pgHba: a rule for the group {group:?} matches none of its members; name each of them instead"
            )
        };
        create(
            "L08",
            &[
                (rejected(&["team"], false), &[&missed("team")]),
                (rejected(&["pg_monitor"], false), &[&missed("pg_monitor")]),
                (rejected(&["ana"], false), &[]),
                (rejected(&["team", "ana"], false), &[]),
                (rejected(&["team"], true), &[]),
            ],
        );
    }

    #[test]
    fn unintended_access_causes_a_warning() {
        let web = json!({"name": "web", "access": "owner"});
        let rules = |rules| {
            vec![
                edit(SHORT, "/spec/connection", json!("Gateway")),
                edit(SHORT, "/spec/roles", json!([web])),
                edit(SHORT, "/spec/pgHba", rules),
            ]
        };
        let [host, local] = ["host", "local"].map(|type_| json!({"type": type_, "method": "reject"}));
        let admit = |role: &str, database: &str| json!({"type": "hostssl", "roles": [role], "databases": [database], "method": "scram-sha-256"});
        let bypass = |access: &str| {
            let both = json!([web, {"name": "a", "access": access, "attributes": ["bypassrls"]}]);
            vec![edit("/spec/databases", "/ownersActAs", json!("Group")), edit(SHORT, "/spec/roles", both)]
        };
        let locked = |type_: &str| {
            format!("pgHba rejects role \"web\" in \"short\"; admit it with type: {type_} above the reject")
        };
        let direct = |list| [rules(list), vec![edit(SHORT, "/spec/connection", json!("Direct"))]].concat();
        create(
            "L08",
            &[
                (direct(json!([admit("web", "short"), host, local])), &[]),
                (direct(json!([host, local, admit("web", "short")])), &[&locked("host")]),
                (direct(json!([admit("web", "postgres"), host, local])), &[&locked("host")]),
                (rules(json!([admit("web", "short"), host, local])), &[&locked("local")]),
                (
                    rules(json!([admit("web", "short")])),
                    &["pgHba of \"short\" restricts nobody; end it with a rule with method: reject"],
                ),
                (direct(json!([{"type": "host", "address": "10.0.0.0/8", "method": "reject"}, local])), &[]),
                (
                    rules(json!([host])),
                    &["role \"web\" gets around pgHba at a gateway; add a rule with type: local"],
                ),
                (
                    rules(json!([admit("www", "short")])),
                    &["pgHba names the unlisted role \"www\"; check its spelling"],
                ),
                (
                    rules(json!([admit("web", "no")])),
                    &["pgHba names the unlisted database \"no\"; check its spelling"],
                ),
                (bypass("readOnly"), &[]),
                (
                    bypass("owner"),
                    &["owner \"web\" gets bypassrls from another owner; set it on all or none"],
                ),
            ],
        );
    }
}
