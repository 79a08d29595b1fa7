//! Follows the way from each connection Secret to its database, apart from `pgHba`.

use multigres_crds::kind::ChildKind;
use multigres_crds::resolve::{
    MAX_CONNECTIONS, connection, gateway, is_direct, pooled_connections, reserved_connections,
    section_is_managed,
};
use multigres_crds::v1alpha1::{
    CellTemplate, Connection, DatabaseTemplateSpec, MultigresClusterSpec, ServiceType,
};

use crate::engine::findings::Reporter;
use crate::engine::rule::{ClusterContext, rule};
use crate::engine::view::{Database, View};
use crate::report::quote;
use crate::rules::volumes::manages_databases;

/// Fewer direct connections than the pool of a single application has by default.
const FEW_CONNECTIONS: i32 = 10;

rule!(
    /// Each database has a Secret that leads somewhere: to gateways that run, through a NetworkPolicy that admits the clients of a load balancer, and to enough connections.
    L11 = cluster: dead_ends
);

/// True if any gateway may serve a database.
pub(super) fn has_gateways(cluster: &MultigresClusterSpec, database: &DatabaseTemplateSpec) -> bool {
    let runs = |cell| [None, Some(database)].into_iter().any(|unit| runs_gateways(cluster, cell, unit));
    !section_is_managed(cluster, ChildKind::MultiCell) || cluster.cells.templates.iter().any(runs)
}

fn runs_gateways(
    cluster: &MultigresClusterSpec,
    cell: &CellTemplate,
    unit: Option<&DatabaseTemplateSpec>,
) -> bool {
    let gateway = gateway(cluster, Some(cell), unit);
    gateway.replicas > 0 || gateway.autoscaled == Some(true)
}

fn dead_ends(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let (view, cluster) = (&cx.new, cx.new.spec());
    if !manages_databases(view) || !view.unknown().is_empty() {
        return;
    }
    for database in &view.databases {
        let spec = &database.template.spec;
        let without_roles = spec.further_databases.iter().find(|further| further.roles.is_empty());
        let problems = [
            missing_gateway(view, database),
            closed_balancer(cluster, spec),
            few_connections(cluster, spec),
            without_roles
                .map(|it| format!("further database {} gets no Secret; give it a role", quote(&it.name))),
        ];
        for problem in problems.into_iter().flatten() {
            report.warn(format!("{}: {problem}", quote(&database.template.name)));
        }
    }
}

/// The Secrets name the cell of the `primary` pool, or else that of the first pool.
fn missing_gateway(view: &View<'_>, database: &Database<'_>) -> Option<String> {
    let (cluster, spec) = (view.spec(), &database.template.spec);
    if !Connection::Gateway.is_used(connection(cluster, spec), &spec.roles)
        || !section_is_managed(cluster, ChildKind::MultiCell)
    {
        return None;
    }
    database.groups.iter().find_map(|group| {
        let preferred = group.pools.iter().find(|pool| pool.is_primary()).map(|pool| pool.cell);
        let name = preferred.or(group.pools.first().map(|pool| pool.cell))?;
        let cell = cluster.cells.templates.iter().find(|cell| cell.name == name)?;
        (!runs_gateways(cluster, cell, view.are_units(database, group).then_some(spec))).then(|| {
            format!("Secrets lead to cell {}, which has no gateway; raise its replicas", quote(name))
        })
    })
}

fn closed_balancer(cluster: &MultigresClusterSpec, database: &DatabaseTemplateSpec) -> Option<String> {
    let clients = &cluster.network_policy.as_ref().filter(|_| cluster.has_network_policies())?.clients;
    if clients.is_empty() || clients.iter().any(|peer| peer.ip_block.is_some()) {
        return None;
    }
    let is_exposed = |type_: Option<ServiceType>| type_.unwrap_or_default() != ServiceType::ClusterIP;
    let of_primary = database.primary_service.as_ref().filter(|_| is_direct(cluster, database));
    let of_gateway = |cell| is_exposed(gateway(cluster, Some(cell), None).service.type_);
    let uses_gateways = Connection::Gateway.is_used(connection(cluster, database), &database.roles);
    (of_primary.is_some_and(|service| is_exposed(service.exposure().type_))
        || (uses_gateways && cluster.cells.templates.iter().any(of_gateway)))
    .then(|| {
        "networkPolicy.clients admits only pods, not the clients of its Service; add an ipBlock".to_owned()
    })
}

fn few_connections(cluster: &MultigresClusterSpec, database: &DatabaseTemplateSpec) -> Option<String> {
    let all = MAX_CONNECTIONS.of(cluster, database);
    let share =
        all.saturating_sub(pooled_connections(all, true)).saturating_sub(reserved_connections(all)).max(0);
    (is_direct(cluster, database) && share < FEW_CONNECTIONS)
        .then(|| format!("max_connections {all} leaves {share} to direct clients; use 100 or more"))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use crate::engine::testing::create;
    use crate::testing::{SHORT, edit};

    #[test]
    fn each_dead_end_causes_a_warning() {
        let direct = |field: &str, value| {
            vec![
                edit(SHORT, "/spec/connection", json!("Direct")),
                edit(SHORT, &format!("/spec/{field}"), value),
            ]
        };
        let connections = |all: &str| direct("postgresql", json!({"parameters": {"max_connections": all}}));
        let balancer = |peer| {
            let inside = |cell| {
                edit(
                    "/spec",
                    &format!("/cells/templates/{cell}/spec"),
                    json!({"multiGateway": {"service": {"type": "ClusterIP"}}}),
                )
            };
            let others = vec![
                edit("/spec", "/networkPolicy", json!({"enabled": true, "clients": [peer]})),
                inside(0),
                inside(1),
            ];
            [direct("primaryService", json!({"type": "LoadBalancer"})), others].concat()
        };
        let no_gateways = (0..2).map(|cell| {
            edit("/spec", &format!("/cells/templates/{cell}/spec"), json!({"multiGateway": {"replicas": 0}}))
        });
        let no_gateways = no_gateways
            .chain([
                edit(SHORT, "/spec/connection", json!("Gateway")),
                edit("/spec", "/databases/templates/1", json!(null)),
            ])
            .collect();
        let cell = crate::testing::small()["spec"]["databases"]["templates"][0]["spec"]["pools"][0]["cell"]
            .to_string();
        create(
            "L11",
            &[
                (vec![], &[]),
                (connections("40"), &[]),
                (
                    connections("25"),
                    &["\"short\": max_connections 25 leaves 5 to direct clients; use 100 or more"],
                ),
                (balancer(json!({"ipBlock": {"cidr": "10.0.0.0/8"}})), &[]),
                (
                    balancer(json!({"podSelector": {}})),
                    &[
                        "\"short\": networkPolicy.clients admits only pods, not the clients of its Service; add an ipBlock",
                    ],
                ),
                (
                    direct("furtherDatabases", json!([{"name": "wiki"}])),
                    &["\"short\": further database \"wiki\" gets no Secret; give it a role"],
                ),
                (
                    no_gateways,
                    &[&format!(
                        "\"short\": Secrets lead to cell {cell}, which has no gateway; raise its replicas"
                    )],
                ),
            ],
        );
    }
}
