//! Resolves the shards of a database.

use std::mem;

use super::backups::backup;
use super::children::ChildResolver;
use super::connections::{clients_cell, connection, direct_tls, is_direct};
use super::default_values;
use super::gateway::{gateway, reads_port};
use super::images::{image, pgctld_image, pooler_image, postgres_image};
use super::parameters::parameters;
use super::placement::pool_placement;
use super::pools::{PoolSource, TableGroupSource, key_ranges, table_groups};
use super::units::{in_root, is_unit};
use crate::labels::Labels;
use crate::v1alpha1::*;
use crate::{defaults, names};

impl ChildResolver<'_> {
    pub(super) fn shards(&self, database: &DatabaseTemplate) -> Vec<MultiShard> {
        let mut shards = Vec::new();
        for group in &table_groups(&database.spec) {
            for range in key_ranges(group.shards) {
                let mut shard = self.shard(database, group, range);
                shard.spec.database_record = Some(self.database_record(database, &shard.spec, group));
                shards.push(shard);
            }
        }
        appoint_lead(&mut shards);
        shards
    }

    fn shard(&self, database: &DatabaseTemplate, group: &TableGroupSource<'_>, range: String) -> MultiShard {
        let spec = &database.spec;
        let name = names::Shard {
            cluster: &self.name,
            database: &database.name,
            table_group: group.name,
            shard: &range,
            version: spec.version(),
        };
        let labels = Labels::of_shard(&name);
        let metadata = self.metadata(name.name(), &labels);
        let unit = is_unit(self.spec, &name);
        let is_direct = is_direct(self.spec, spec);
        let has_access = is_direct || spec.direct_access.is_some_and(|access| access.enabled == Some(true));
        let mut spec = MultiShardSpec {
            cluster: self.name.clone(),
            database: database.name.clone(),
            table_group: group.name.to_owned(),
            data_version: spec.data_version.filter(|version| *version > 1),
            standing: None,
            unit,
            global_topology: in_root(&self.global_topology, unit.then_some(&name)),
            database_record: None,
            durability_policy: spec.policy(),
            password: self.password(database),
            backup: backup(self.spec, spec),
            restore_from: restore_from(database, &range, &self.name).map(Box::new),
            import_from: spec.import_from.clone().filter(|_| name.version == 1),
            initdb: spec.initdb.clone(),
            extensions: spec.extensions.clone(),
            further_databases: spec.further_databases.clone(),
            pg_hba: spec.pg_hba.clone(),
            connection_secret: spec.connection_secret.clone(),
            persistent_volume_claim_retention_policy: self.retention(),
            replace_lost_instances: self.spec.replaces_lost_instances(spec),
            accept_collation_change: spec.accept_collation_change.filter(|accepts| *accepts),
            postgres_exporter: self.exporter(spec),
            parameters: parameters(self.spec, spec, group),
            pools: group.pools.iter().map(|pool| self.pool(spec, pool)).collect(),
            pods: self.pods.clone(),
            paused: self.paused,
            force_rollout_at: self.spec.force_rollout_at.clone(),
            primary_preference: spec.preference(),
            drill_at: self.spec.drill_at.clone(),
            switchover: None,
            direct_access: has_access
                .then(|| ShardAccess { tls: direct_tls(self.spec, spec, group).cloned() }),
            connection: Some(connection(self.spec, spec)),
            primary_service: is_direct.then(|| spec.primary_service.clone().unwrap_or_default()),
            shard: range,
        };
        spec.switchover =
            self.spec.switchover.clone().filter(|request| spec.place_of(&request.from).is_some());
        MultiShard { metadata, spec, status: None }
    }

    fn pool(&self, database: &DatabaseTemplateSpec, pool: &PoolSource<'_>) -> ShardPool {
        let fields = &pool.fields;
        ShardPool {
            name: pool.name.to_string(),
            cell: pool.cell.to_owned(),
            type_: pool.type_,
            primary_preferred: pool.is_primary(),
            slot_failover: database.slot_failover == Some(true) && pool.type_ == PoolType::Replica,
            replicas: fields.replicas(),
            data_volume_claim_template: pool.claim().cloned().unwrap_or_default(),
            postgres: ResolvedContainer {
                image: postgres_image(self.spec, database, pool).to_owned(),
                resources: fields
                    .postgres
                    .resources
                    .cloned()
                    .unwrap_or_else(default_values::postgres_resources),
            },
            pgctld_image: pgctld_image(self.spec, database, pool).map(str::to_owned),
            multi_pooler: ResolvedContainer {
                image: pooler_image(self.spec, database, pool).to_owned(),
                resources: fields
                    .multi_pooler
                    .resources
                    .cloned()
                    .unwrap_or_else(default_values::small_resources),
            },
            placement: pool_placement(self.spec, pool),
            pod_labels: fields.pod_labels.cloned().unwrap_or_default(),
            pod_annotations: fields.pod_annotations.cloned().unwrap_or_default(),
            service_account_name: fields.service_account_name.cloned(),
        }
    }

    fn exporter(&self, database: &DatabaseTemplateSpec) -> Option<ResolvedContainer> {
        let exporter =
            database.postgres_exporter.as_ref().filter(|exporter| exporter.enabled.unwrap_or(false))?;
        let image = exporter
            .image
            .as_ref()
            .or_else(|| image(self.spec, database, |images| images.postgres_exporter.as_ref()));
        Some(ResolvedContainer {
            image: image.cloned().unwrap_or_else(|| defaults::POSTGRES_EXPORTER_IMAGE.to_owned()),
            resources: exporter.resources.clone().unwrap_or_else(default_values::exporter_resources),
        })
    }

    fn password(&self, database: &DatabaseTemplate) -> Password {
        match &database.spec.password_secret_ref {
            Some(secret_key_ref) => Password { secret_key_ref: secret_key_ref.clone(), generated: false },
            None => Password {
                secret_key_ref: SecretKeyReference {
                    name: names::password(&self.name, &database.name),
                    key: defaults::PASSWORD_KEY.to_owned(),
                },
                generated: true,
            },
        }
    }

    /// The record that a shard writes into its topology root.
    fn database_record(
        &self,
        database: &DatabaseTemplate,
        shard: &MultiShardSpec,
        group: &TableGroupSource<'_>,
    ) -> DatabaseRecord {
        let (cell, template) = clients_cell(self.spec, group);
        let unit = Some(shard.names().first()).filter(|first| is_unit(self.spec, first));
        let Gateway { service, tls, replicas, .. } =
            gateway(self.spec, template, unit.map(|_| &database.spec));
        let name = unit.map_or_else(|| names::multigateway(&self.name, cell), |unit| unit.multigateway(cell));
        let mut cells: Vec<String> = group.pools.iter().map(|pool| pool.cell.to_owned()).collect();
        cells.sort();
        cells.dedup();
        let port = service.port.unwrap_or(defaults::GATEWAY_SERVICE_PORT);
        DatabaseRecord {
            awaits_direct: false,
            cells,
            host: format!("{name}.{}.svc", self.namespace),
            port,
            // The port for reads never leads to a primary.
            reads_port: reads_port(&service)
                .map(|reads| if shard.durability_policy.is_single() { port } else { reads }),
            tls: tls.is_some(),
            without_gateway: replicas == 0,
            roles: database.spec.roles.clone(),
            owners_act_as: Some(self.spec.owners_act_as()),
            lead: None,
            shards: Vec::new(),
        }
    }
}

/// Gives the shard map to the shard that leads a database, and its name to the others. The first shard of the table group
/// `default` leads, or else that of the first group by name, so that the order in the spec does not matter.
fn appoint_lead(shards: &mut [MultiShard]) {
    let specs = || shards.iter().map(|shard| &shard.spec);
    let first = specs().min_by_key(|spec| (spec.table_group != defaults::TABLE_GROUP, &spec.table_group));
    let Some(lead) = first.map(|spec| Unit::of(&spec.names())) else { return };
    if specs().all(|spec| spec.names().is_default()) {
        return;
    }
    let mut map: Vec<ShardAddress> = shards.iter().filter_map(MultiShard::address).collect();
    map.sort_by(|one, other| one.table_group.cmp(&other.table_group));
    for MultiShard { spec, .. } in shards {
        let Some(record) = &mut spec.database_record else { continue };
        if spec.table_group == lead.table_group && spec.shard == lead.shard {
            record.shards = mem::take(&mut map);
        } else {
            record.lead = Some(Box::new(lead.clone()));
        }
    }
}

/// The backup from which a shard starts, with the full name of its source.
fn restore_from(database: &DatabaseTemplate, range: &str, cluster: &str) -> Option<RestoreFrom> {
    let from = database.spec.restore_from.as_deref()?;
    let (cluster, name) = from.source(cluster, &database.name);
    Some(RestoreFrom {
        cluster: Some(cluster.to_owned()),
        database: Some(name.to_owned()),
        shard: Some(from.shard.as_deref().unwrap_or(range).to_owned()),
        ..from.clone()
    })
}
