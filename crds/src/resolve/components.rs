//! Decides how many pods a component has. One that the spec does not describe runs only if a database needs it.

use super::backups::is_single;
use super::connections::connection;
use super::units::own_database;
use crate::defaults;
use crate::v1alpha1::{AdminTemplate, CellTemplate, Connection, DatabaseTemplateSpec, MultigresClusterSpec};

/// Number of pods of the admin server. No database needs one. Its image does not count, because each cluster stores it.
pub(super) fn admin_replicas(spec: &MultigresClusterSpec, template: &AdminTemplate) -> i32 {
    let is_described = AdminTemplate { image: None, ..template.clone() } != AdminTemplate::default();
    let runs = is_described && !spec.has_only_needed_components();
    template.replicas.unwrap_or(if runs { defaults::ADMIN_REPLICAS } else { 0 })
}

/// Number of the gateways of a cell, or of those that a unit of a database has in this cell.
pub(super) fn gateway_replicas(
    spec: &MultigresClusterSpec,
    cell: Option<&CellTemplate>,
    unit_of: Option<&DatabaseTemplateSpec>,
) -> i32 {
    let of_cell = cell.and_then(|cell| cell.spec.multi_gateway.as_ref());
    let of_unit = unit_of.and_then(|database| database.gateway.as_ref());
    let written = of_unit.and_then(|it| it.replicas).or_else(|| of_cell?.replicas);
    written.unwrap_or_else(|| {
        // The spec does not tell where the Secrets of unmanaged shards lead.
        let is_unknown = spec.databases.as_ref().is_some_and(|section| section.managed == Some(false));
        let may_be_wanted = of_cell.is_some() || of_unit.is_some() || is_unknown;
        let is_needed = || {
            let served = unit_of.or_else(|| Some(&own_database(spec)?.spec));
            served.is_some_and(|it| Connection::Gateway.is_used(connection(spec, it), &it.roles))
        };
        let runs = (may_be_wanted && !spec.has_only_needed_components())
            || of_cell.is_some_and(|it| it.autoscaled == Some(true))
            || spec.cells.keep_gateways == Some(true)
            || is_needed();
        if runs { defaults::GATEWAY_REPLICAS } else { 0 }
    })
}

/// Number of orchestrators of a topology root in each cell. Single instances need none.
pub fn orchestrators_per_cell(spec: &MultigresClusterSpec) -> i32 {
    let written = spec.orchestrator.as_ref().and_then(|section| section.spec.as_ref()?.replicas);
    let databases = spec.databases.as_ref().map_or(&[][..], |section| &section.templates);
    written.unwrap_or_else(|| {
        if !databases.is_empty() && databases.iter().all(|database| is_single(&database.spec)) {
            0
        } else if spec.cells.templates.len() == 1 && !spec.has_only_needed_components() {
            defaults::SINGLE_CELL_ORCH_REPLICAS
        } else {
            defaults::ORCH_REPLICAS
        }
    })
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use crate::resolve::children;
    use crate::v1alpha1::MultigresCluster;

    /// Each line has fields of the spec, of its cell and of its second database, which is a unit. Then follow the admin
    /// servers, the orchestrators, and the gateways of each database.
    #[test]
    fn a_component_runs_only_if_it_is_described_or_needed() {
        let table: Vec<(Value, Value, Value, [i32; 4])> = serde_saphyr::from_str(
            r"
            - [{}, {}, {}, [0, 2, 0, 0]]
            - [{}, {placement: {zone: a}}, {}, [0, 2, 0, 0]]
            - [{admin: {managed: true, spec: {image: stored}}}, {}, {}, [0, 2, 0, 0]]
            - [{admin: {spec: {resources: {}}}}, {}, {}, [1, 2, 0, 0]]
            - [{}, {multiGateway: {}}, {}, [0, 2, 2, 2]]
            - [{}, {}, {gateway: {}}, [0, 2, 0, 2]]
            - [{}, {}, {connection: Gateway}, [0, 2, 0, 2]]
            - [{}, {}, {roles: [{name: web, access: owner, connection: Gateway}]}, [0, 2, 0, 2]]
            - [{databases: {connection: Gateway}}, {}, {connection: Direct}, [0, 2, 2, 0]]
            - [{databases: {managed: false}}, {}, {}, [0, 2, 2, 2]]
            - [{cells: {keepGateways: true}}, {}, {}, [0, 2, 2, 2]]
            - [{}, {multiGateway: {replicas: 3}}, {gateway: {replicas: 4}}, [0, 2, 3, 4]]
            - [{}, {}, {instances: 1}, [0, 0, 0, 0]]
            - [{databases: &only {onlyNeededComponents: true}, admin: {spec: {resources: {}}}}, {multiGateway: {}}, {}, [0, 1, 0, 0]]
            - [{databases: *only, admin: {spec: {replicas: 2}}}, {multiGateway: {replicas: 1}}, {}, [2, 1, 1, 1]]
            - [{databases: *only}, {multiGateway: {autoscaled: true}}, {}, [0, 1, 2, 2]]
            - [{databases: *only}, {}, {connection: Gateway}, [0, 1, 0, 2]]
            ",
        )
        .unwrap();
        for (mut spec, cell, mut second, expected) in table {
            second["storage"] = json!("1Gi");
            spec["cells"]["templates"] = json!([{"name": "a", "spec": cell}]);
            spec["databases"]["templates"] = json!([
                {"name": "single", "spec": {"instances": 1, "storage": "1Gi"}},
                {"name": "second", "spec": second},
            ]);
            let all = children(&MultigresCluster::new("c", serde_json::from_value(spec.clone()).unwrap()));
            let [own, of_unit] = [0, 1].map(|at| all.cells[at].spec.multi_gateway.replicas);
            let found = [all.admin.unwrap().spec.replicas, all.orch.unwrap().spec.replicas, own, of_unit];
            assert_eq!(found, expected, "{spec}");
            for (shard, gateways) in all.shards.iter().zip([own, of_unit]) {
                assert_eq!(
                    shard.spec.database_record.as_ref().unwrap().without_gateway,
                    gateways == 0,
                    "{spec}"
                );
            }
        }
    }
}
