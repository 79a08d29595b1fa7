//! Rules for the user's entries of `pg_hba.conf`.

use std::net::IpAddr;

use multigres_crds::range::Range;
use multigres_crds::revision::Feature;
use multigres_crds::v1alpha1::{
    DatabaseRole, DatabaseTemplate, HbaMethod, HbaRule, HbaType, RoleAccess, RoleAttribute,
};

use crate::document::path::Path;
use crate::engine::child::ChildSpec;
use crate::engine::findings::Reporter;
use crate::engine::rule::{ChildContext, ClusterContext, rule};
use crate::report::{Reason, quote};
use crate::rules::further_databases::OLD_REVISION;
use crate::rules::memberships::has_own_owners;
use crate::syntax::{MAX_NAME, is_name};

/// Words of `pg_hba.conf` that would be mere names here.
const KEYWORDS: [&str; 5] = ["all", "replication", "samegroup", "samerole", "sameuser"];

rule!(
    /// `pgHba` needs `workloadRevision` 7. Its rules have plain names and valid ranges, name no role of the components, and do not lift a demand for TLS.
    L07 = cluster: of_cluster, child: of_shard
);

fn of_cluster(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    cx.new.each_database(|path, database| {
        check(
            &path.field("spec.pgHba"),
            &database.template.spec.pg_hba,
            cx.new.spec().workload_revision,
            report,
        );
    });
}

fn of_shard(cx: &ChildContext<'_>, report: &mut Reporter<'_>) {
    if let ChildSpec::MultiShard(spec) = cx.new.spec {
        check(&Path::new("spec.pgHba"), &spec.pg_hba, spec.pods.workload_revision, report);
    }
}

fn check(list: &Path<'_>, rules: &[HbaRule], revision: Option<i32>, report: &mut Reporter<'_>) {
    if !rules.is_empty() && !Feature::PoolerRole.is_in(revision) {
        report.error(list, Reason::Forbidden, "", OLD_REVISION);
    }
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
    /// Roles get the access that the spec suggests. `pgHba` names listed roles and databases, admits some role, and covers gateways, where only the type `local` applies. With `ownersActAs: Group`, all owners have `bypassrls` if one has it.
    L08 = cluster: unintended_access
);

fn unintended_access(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    cx.new.each_database(|path, database| {
        if !cx.new.knows(&path.field("spec")) {
            return;
        }
        let template = database.template;
        let of_rules = [unlisted_name(template), open_gateway(template), lockout(template)];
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

fn lockout(template: &DatabaseTemplate) -> Option<String> {
    let is_locked = template.spec.all_roles().next().is_some()
        && databases(template)
            .all(|(name, roles)| roles.iter().all(|role| is_rejected(template, name, &role.name)));
    is_locked
        .then(|| format!("pgHba rejects all roles of {} everywhere; admit some first", quote(&template.name)))
}

/// True if the rules leave a role no way into its database. Gateways serve only the main one.
fn is_rejected(template: &DatabaseTemplate, database: &str, role: &str) -> bool {
    let rejects = |types: &[HbaType], everywhere: &str| {
        let decisive = template.spec.pg_hba.iter().find(|rule| {
            types.contains(&rule.type_)
                && applies(rule, database, role)
                && (rule.method == HbaMethod::Password
                    || rule.address.as_deref().is_none_or(|range| range == everywhere))
        });
        decisive.is_some_and(|rule| rule.method == HbaMethod::Reject)
    };
    ["0.0.0.0/0", "::/0"].into_iter().all(|everywhere| {
        rejects(&[HbaType::Host, HbaType::HostSsl], everywhere)
            && rejects(&[HbaType::Host, HbaType::HostNoSsl], everywhere)
            && (database != template.name || rejects(&[HbaType::Local], everywhere))
    })
}

fn shared_bypass(roles: &[DatabaseRole]) -> Option<String> {
    let owner = |has_it: bool| {
        roles.iter().find(|role| {
            role.access == RoleAccess::Owner && role.attributes.contains(&RoleAttribute::BypassRls) == has_it
        })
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
        let valid = vec![edit("/spec", "/workloadRevision", json!(7)), rules.clone()];
        create(
            "L07",
            &[(valid.clone(), &[]), (vec![rules], &["Forbidden spec.databases.templates[0].spec.pgHba"])],
        );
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
    fn unintended_access_causes_a_warning() {
        let web = json!({"name": "web", "access": "owner"});
        let rules = |rules| vec![edit(SHORT, "/spec/roles", json!([web])), edit(SHORT, "/spec/pgHba", rules)];
        let [host, local] = ["host", "local"].map(|type_| json!({"type": type_, "method": "reject"}));
        let admit = |role: &str, database: &str| json!({"type": "hostssl", "roles": [role], "databases": [database], "method": "scram-sha-256"});
        let bypass = |access: &str| {
            let both = json!([web, {"name": "a", "access": access, "attributes": ["bypassrls"]}]);
            vec![edit(SHORT, "/spec/roles", both)]
        };
        let locked = "pgHba rejects all roles of \"short\" everywhere; admit some first";
        create(
            "L08",
            &[
                (rules(json!([admit("web", "short"), host, local])), &[]),
                (rules(json!([host, local, admit("web", "short")])), &[locked]),
                (rules(json!([{"type": "host", "address": "10.0.0.0/8", "method": "reject"}, local])), &[]),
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
