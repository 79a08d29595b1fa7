//! Warns about settings that have no effect.

use multigres_crds::kind::ChildKind;
use multigres_crds::resolve::{section_is_managed, topology_is_managed};
use multigres_crds::v1alpha1::{DatabaseTemplate, MultigresClusterSpec};

use crate::engine::findings::Reporter;
use crate::engine::rule::{ClusterContext, rule};
use crate::engine::view::{Database, View};
use crate::report::quote;

rule!(
    /// The template of an unmanaged section or of an unused etcd has no effect, and neither do the clients of a
    /// disabled network policy, or the `gateway` of a database that has no gateways of its own.
    W04 = cluster: ignored_sections
);

fn ignored_sections(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let (new, old) = (cx.new.spec(), cx.old.as_ref().map(View::spec));
    // Warn only when the situation is new.
    let mut check = |ignored: fn(&MultigresClusterSpec) -> bool, same: bool, message: &str| {
        if ignored(new) && !(same && old.is_some_and(ignored)) {
            report.warn(message);
        }
    };
    let same = |equal: fn(&MultigresClusterSpec, &MultigresClusterSpec) -> bool| {
        old.is_some_and(|old| equal(new, old))
    };
    let topology = same(|new, old| new.global_topo_server == old.global_topo_server);
    check(
        |spec| spec.global_topo_server.external.is_some() && spec.global_topo_server.managed == Some(true),
        topology,
        "globalTopoServer.managed is true, but external is set: the operator creates no etcd",
    );
    check(
        |spec| !topology_is_managed(spec) && spec.global_topo_server.managed_spec.is_some(),
        topology,
        "globalTopoServer.managedSpec is ignored: the topology is not managed",
    );
    check(
        |spec| {
            !section_is_managed(spec, ChildKind::MultiAdmin)
                && spec.admin.as_ref().is_some_and(|admin| admin.spec.is_some())
        },
        same(|new, old| new.admin == old.admin),
        "admin.spec is ignored: admin.managed is false",
    );
    check(
        |spec| {
            !section_is_managed(spec, ChildKind::MultiOrch)
                && spec.orchestrator.as_ref().is_some_and(|orchestrator| orchestrator.spec.is_some())
        },
        same(|new, old| new.orchestrator == old.orchestrator),
        "orchestrator.spec is ignored: orchestrator.managed is false",
    );
    check(
        |spec| !section_is_managed(spec, ChildKind::MultiCell) && !spec.cells.templates.is_empty(),
        same(|new, old| new.cells == old.cells),
        "cells.templates creates no cells: cells.managed is false; orchestrators still need the names",
    );
    check(
        |spec| {
            !section_is_managed(spec, ChildKind::MultiShard)
                && spec.databases.as_ref().is_some_and(|databases| !databases.templates.is_empty())
        },
        same(|new, old| new.databases == old.databases),
        "databases.templates creates no databases: databases.managed is false; orchestrators still need the names",
    );
    check(
        clients_are_ignored,
        same(|new, old| new.network_policy == old.network_policy),
        "networkPolicy.clients is ignored: networkPolicy.enabled is false",
    );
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

/// True if clients are listed, but no NetworkPolicy is made for them.
fn clients_are_ignored(spec: &MultigresClusterSpec) -> bool {
    let policy = spec.network_policy.as_ref();
    policy.is_some_and(|policy| policy.enabled == Some(false) && !policy.clients.is_empty())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use crate::engine::testing::{create, update};
    use crate::testing::{FULL, SHORT, edit};

    const GLOBAL: &str = "/spec/globalTopoServer";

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
        let external = || edit(GLOBAL, "/external", json!({"address": "e:1"}));
        let managed_spec = || edit(GLOBAL, "/managedSpec", json!({"image": "e:1"}));
        let unmanaged = |section: &str| edit("/spec", &format!("/{section}/managed"), json!(false));
        let policy = |enabled: bool| {
            let clients = json!([{"podSelector": {}}]);
            edit("/spec", "/networkPolicy", json!({"enabled": enabled, "clients": clients}))
        };
        create(
            "W04",
            &[
                (vec![external()], &[]),
                (
                    vec![external(), edit(GLOBAL, "/managed", json!(true))],
                    &["globalTopoServer.managed is true, but external is set: the operator creates no etcd"],
                ),
                (
                    vec![external(), managed_spec()],
                    &["globalTopoServer.managedSpec is ignored: the topology is not managed"],
                ),
                (
                    vec![edit("/spec", "/admin", json!({"managed": false, "spec": {}}))],
                    &["admin.spec is ignored: admin.managed is false"],
                ),
                (
                    vec![edit("/spec", "/orchestrator", json!({"managed": false, "spec": {}}))],
                    &["orchestrator.spec is ignored: orchestrator.managed is false"],
                ),
                (vec![policy(true)], &[]),
                (vec![policy(false)], &["networkPolicy.clients is ignored: networkPolicy.enabled is false"]),
                (
                    vec![unmanaged("cells"), unmanaged("databases")],
                    &[
                        "cells.templates creates no cells: cells.managed is false; orchestrators still need the names",
                        "databases.templates creates no databases: databases.managed is false; orchestrators still need the names",
                    ],
                ),
            ],
        );
        update(
            "W04",
            &[
                (vec![unmanaged("cells")], vec![edit("/spec", "/paused", json!(true))], &[]),
                (
                    vec![],
                    vec![unmanaged("cells")],
                    &[
                        "cells.templates creates no cells: cells.managed is false; orchestrators still need the names",
                    ],
                ),
                (
                    vec![unmanaged("cells")],
                    vec![edit("/spec/cells/templates/0", "/spec", json!({"multiGateway": {"replicas": 1}}))],
                    &[
                        "cells.templates creates no cells: cells.managed is false; orchestrators still need the names",
                    ],
                ),
            ],
        );
    }
}
