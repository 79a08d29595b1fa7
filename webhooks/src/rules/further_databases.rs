//! Rules for databases that share the instances of another one.

use std::collections::HashSet;

use multigres_crds::defaults::ALL_KEYS;
use multigres_crds::resolve::is_direct;
use multigres_crds::v1alpha1::{Connection, RoleAttribute};

use crate::document::path::Path;
use crate::engine::child::ChildSpec;
use crate::engine::contents::Contents;
use crate::engine::findings::Reporter;
use crate::engine::rule::{ChildContext, ClusterContext, rule};
use crate::report::{Reason, quote};
use crate::rules::imports::is_sharded;

const NOT_DIRECT: &str =
    "gateways serve only the main database; set connection: Direct for it, or for one of its roles";
const SHARDED: &str = "cannot be spread over several shards; list them in a database with one shard";

rule!(
    /// Further databases need direct connections and a single shard. Their names are unique on the instances, and no role has `replication`, with which it could read them all.
    L06 = cluster: of_cluster, child: of_shard
);

fn of_cluster(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let cluster = cx.new.spec();
    cx.new.each_database(|path, database| {
        let needs = [
            (!is_sharded(&database.groups), SHARDED),
            (is_direct(cluster, &database.template.spec), NOT_DIRECT),
        ];
        check(&path.field("spec"), &Contents::of(database.template), &needs, report);
    });
}

fn of_shard(cx: &ChildContext<'_>, report: &mut Reporter<'_>) {
    if let ChildSpec::MultiShard(spec) = cx.new.spec {
        let needs = [
            (spec.shard == ALL_KEYS, SHARDED),
            (spec.is_direct(), NOT_DIRECT),
            (spec.database_record.is_some(), "only a shard with databaseRecord has roles; add it"),
        ];
        check(&Path::new("spec"), &Contents::of_shard(spec), &needs, report);
    }
}

fn check(spec: &Path<'_>, contents: &Contents<'_>, needs: &[(bool, &str)], report: &mut Reporter<'_>) {
    if contents.further.is_empty() {
        return;
    }
    if let Some(&(_, message)) = needs.iter().find(|(is_met, _)| !is_met) {
        report.error(&spec.field("furtherDatabases"), Reason::Forbidden, message, message);
    }
    contents.each_further(spec, |path, further| {
        if [contents.name, "postgres"].contains(&further.name.as_str()) {
            let message = format!(
                "the instances have a database {} already; choose another name",
                quote(&further.name)
            );
            report.error(&path.field("name"), Reason::Duplicate, &further.name, message);
        }
    });
    let mut listed = HashSet::new();
    contents.each_role(spec, |path, role, database| {
        if listed.insert(&role.name) && database != contents.name && role.connection == Some(Connection::Gateway) {
            let message = "gateways serve only the main database; remove this field";
            report.error(&path.field("connection"), Reason::Forbidden, "", message);
        }
        if role.has(RoleAttribute::Replication) {
            let message = "with replication, the role could copy all databases of the instances; remove it, or give its \
                           database instances of its own";
            report.error(&path.field("attributes"), Reason::Forbidden, "", message);
        }
    });
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use crate::engine::testing::create;
    use crate::testing::{FULL, edit};

    #[test]
    fn further_databases_get_their_own_rules_and_those_of_the_main_one() {
        let further = json!([{"name": "wiki", "roles": [{"name": "wiki", "access": "owner"}]}]);
        let valid = vec![
            edit(FULL, "/spec/connection", json!("Direct")),
            edit(FULL, "/spec/roles", json!([{"name": "app", "access": "owner"}])),
            edit(FULL, "/spec/furtherDatabases", further),
        ];
        let wiki = |field: &str, value| edit(FULL, &format!("/spec/furtherDatabases/0/{field}"), value);
        let own_secret = json!({"name": "c-full-wiki-connection", "key": "password"});
        let labels = json!({"labels": {"multigres.com/role": "a"}});
        for (rule, change, reason, field) in [
            ("L06", edit(FULL, "/spec/connection", json!("Gateway")), "Forbidden", ""),
            ("L06", edit(FULL, "/spec/tableGroups/0/partitioning/shards", json!(2)), "Forbidden", ""),
            ("L06", wiki("name", json!("full")), "Duplicate", "[0].name"),
            ("L06", wiki("name", json!("postgres")), "Duplicate", "[0].name"),
            ("C39", wiki("initdb", json!({"encoding": "LATIN1"})), "Invalid", "[0].initdb.encoding"),
            ("L06", wiki("roles/0/connection", json!("Gateway")), "Forbidden", "[0].roles[0].connection"),
            (
                "L06",
                wiki("roles/0/attributes", json!(["replication"])),
                "Forbidden",
                "[0].roles[0].attributes",
            ),
            ("C07", wiki("name", json!("template1")), "Invalid", "[0].name"),
            (
                "C20",
                edit("/spec/databases/templates/0", "/name", json!("full-wiki")),
                "Duplicate",
                "[0].roles[0].name",
            ),
            (
                "C22",
                wiki("roles/0/connectionSecret", labels),
                "Forbidden",
                "[0].roles[0].connectionSecret.labels[multigres.com/role]",
            ),
            ("C39", wiki("extensions", json!([{"name": "a/b"}])), "Invalid", "[0].extensions[0].name"),
            ("L01", wiki("roles/0/name", json!("postgres")), "Invalid", "[0].roles[0].name"),
            (
                "L02",
                wiki("roles/0/passwordSecretRef", own_secret),
                "Invalid",
                "[0].roles[0].passwordSecretRef.name",
            ),
        ] {
            let expected = format!("{reason} spec.databases.templates[1].spec.furtherDatabases{field}");
            create(rule, &[(valid.clone(), &[]), ([valid.clone(), vec![change]].concat(), &[&expected])]);
        }
    }
}
