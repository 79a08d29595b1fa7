//! Rules for the user's entries of `pg_hba.conf`.

use multigres_crds::range::Range;
use multigres_crds::revision::Feature;
use multigres_crds::v1alpha1::{HbaMethod, HbaRule, HbaType};

use crate::document::path::Path;
use crate::engine::child::ChildSpec;
use crate::engine::findings::Reporter;
use crate::engine::rule::{ChildContext, ClusterContext, rule};
use crate::report::{Reason, quote};
use crate::rules::further_databases::OLD_REVISION;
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
        } else if let Err(problem) = Range::parse(address) {
            refuse("address", address, problem);
        } else if let Some(range) = Range::corrected(address) {
            refuse("address", address, &format!("is ambiguous; write {range} if you mean this network"));
        }
    }
}

rule!(
    /// Each role of the main database can also log in at a gateway, where only the rules of `pgHba` with the type `local` apply.
    L08 = cluster: open_gateways
);

fn open_gateways(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    for template in cx.new.databases.iter().map(|database| database.template) {
        let covers = |names: &[String], name: &String| names.is_empty() || names.contains(name);
        let open = template.spec.roles.iter().find(|role| {
            let all = template.spec.pg_hba.iter();
            let mut own =
                all.filter(|rule| covers(&rule.databases, &template.name) && covers(&rule.roles, &role.name));
            own.clone().any(|rule| rule.method == HbaMethod::Reject)
                && own.all(|rule| rule.type_ != HbaType::Local)
        });
        if let Some(role) = open {
            report.warn(format!(
                "role {} gets around pgHba at a gateway; add a rule with type: local",
                quote(&role.name)
            ));
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use crate::engine::testing::create;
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
}
