//! Warns about settings that have no effect.

use multigres_crds::kind::ChildKind;
use multigres_crds::resolve::section_is_managed;
use multigres_crds::v1alpha1::DatabaseTemplate;

use crate::engine::findings::Reporter;
use crate::engine::rule::{ClusterContext, rule};
use crate::engine::view::{Database, View};
use crate::report::quote;

rule!(
    /// The clients of a disabled network policy restrict nothing, and neither does the `gateway` of a database without gateways of its own.
    W04 = cluster: ignored_sections
);

fn ignored_sections(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    if cx
        .new
        .spec()
        .network_policy
        .as_ref()
        .is_some_and(|it| it.enabled == Some(false) && !it.clients.is_empty())
    {
        report.warn("networkPolicy.clients is ignored: networkPolicy.enabled is false");
    }
    for database in cx.new.databases.iter().filter(|database| gateway_is_ignored(&cx.new, database)) {
        let DatabaseTemplate { name, spec } = database.template;
        let was_ignored = |old: &View<'_>| {
            let mut same = old.databases.iter().filter(|before| before.template.name == *name);
            same.any(|before| before.template.spec.gateway == spec.gateway && gateway_is_ignored(old, before))
        };
        if !cx.old.as_ref().is_some_and(was_ignored) {
            let why = if cx.new.has_units(database) {
                "cells.managed is false"
            } else {
                "it uses the gateways of the cells"
            };
            report.warn(format!("gateway of database {} is ignored: {why}", quote(name)));
        }
    }
}

fn gateway_is_ignored(view: &View<'_>, database: &Database<'_>) -> bool {
    database.template.spec.gateway.is_some()
        && !(view.has_units(database) && section_is_managed(view.spec(), ChildKind::MultiCell))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use crate::engine::testing::{create, update};
    use crate::testing::{FULL, SHORT, edit};

    #[test]
    fn only_a_database_with_units_has_gateways() {
        let gateway = |at: &str| edit(at, "/spec/gateway", json!({"replicas": 1}));
        let default = || edit("/spec/databases", "/defaultDatabase", json!("short"));
        let ignored = "gateway of database \"short\" is ignored: it uses the gateways of the cells";
        update(
            "W04",
            &[
                (vec![default()], vec![gateway(FULL)], &[]),
                (vec![default()], vec![gateway(SHORT)], &[ignored]),
                (vec![gateway(SHORT)], vec![default()], &[]),
            ],
        );
    }

    #[test]
    fn ignored_settings_cause_a_warning() {
        let policy = |enabled: bool| {
            let clients = json!([{"podSelector": {}}]);
            edit("/spec", "/networkPolicy", json!({"enabled": enabled, "clients": clients}))
        };
        create(
            "W04",
            &[
                (vec![policy(true)], &[]),
                (vec![policy(false)], &["networkPolicy.clients is ignored: networkPolicy.enabled is false"]),
            ],
        );
    }
}
