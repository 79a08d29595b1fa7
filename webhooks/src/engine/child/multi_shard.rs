//! The fields of a `MultiShard` that rules check.

use std::collections::BTreeSet;

use multigres_crds::v1alpha1::{MultiShard, MultiShardSpec, ShardPool, TopologyReference, Truth, Unit};

use super::{ChildFields, ChildObject, ChildSpec, GLOBAL_TOPOLOGY};
use crate::document::path::Path;
use crate::engine::contents::Contents;
use crate::engine::fields::{
    Field, Visit, VisitPods, backups, claim, contents, gateway_tls, import, primary_service,
    resolved_container, restore, secret_key,
};
use crate::engine::pods::{pods, shard_containers};
use crate::report::quote;

impl ChildObject for MultiShard {
    fn as_spec(&self) -> ChildSpec<'_> {
        ChildSpec::MultiShard(&self.spec)
    }

    fn initialized(&self) -> Truth {
        self.status.as_ref().map_or(Truth::Unknown, |status| status.initialized)
    }
}

impl ChildFields for MultiShardSpec {
    fn topologies(&self) -> Vec<(&'static str, &TopologyReference)> {
        vec![(GLOBAL_TOPOLOGY, &self.global_topology)]
    }

    fn identity(&self) -> Vec<(&'static str, String)> {
        vec![
            ("database", quote(&self.database)),
            ("tableGroup", quote(&self.table_group)),
            ("shard", quote(&self.shard)),
            ("unit", self.unit.to_string()),
            ("durabilityPolicy", self.durability_policy.as_str().to_owned()),
        ]
    }

    fn unit(&self) -> Option<Unit> {
        self.unit.then(|| Unit::of(&self.names()))
    }

    fn used_cells(&self) -> BTreeSet<&str> {
        self.pools.iter().map(|pool| pool.cell.as_str()).collect()
    }

    fn each_pods<'a>(&'a self, visit: VisitPods<'_, 'a>) {
        let (path, containers) = (Path::new("spec"), shard_containers(self.postgres_exporter.is_some()));
        let list = path.field("pools");
        for (index, pool) in self.pools.iter().enumerate() {
            visit(&list.item(index, &pool.name), pods!(pool, containers));
        }
    }

    fn each_field(&self, visit: Visit<'_>) {
        let path = Path::new("spec");
        visit(&path.field("database"), Field::DatabaseName(&self.database));
        visit(&path.field("tableGroup"), Field::TableGroupName(&self.table_group));
        backups(&path, Some(&self.backup), visit);
        restore(&path, self.restore_from.as_deref(), visit);
        import(&path, self.import_from.as_deref(), visit);
        secret_key(&path.field("password.secretKeyRef"), &self.password.secret_key_ref, visit);
        contents(&Contents::of_shard(self), &path, visit);
        primary_service(&path, self.primary_service.as_deref(), visit);
        if let Some(access) = &self.direct_access {
            gateway_tls(&path.field("directAccess"), access.tls.as_ref(), visit);
        }
        if let Some(exporter) = &self.postgres_exporter {
            resolved_container(&path.field("postgresExporter"), exporter, visit);
        }
        let list = path.field("pools");
        for (index, pool) in self.pools.iter().enumerate() {
            each_of_pool(&list.item(index, &pool.name), pool, visit);
        }
    }
}

fn each_of_pool(path: &Path<'_>, pool: &ShardPool, visit: Visit<'_>) {
    visit(&path.field("name"), Field::PoolName(&pool.name));
    visit(&path.field("cell"), Field::CellName(&pool.cell));
    claim(path, Some(&pool.data_volume_claim_template), visit);
    resolved_container(&path.field("postgres"), &pool.postgres, visit);
    if let Some(image) = &pool.pgctld_image {
        visit(&path.field("pgctldImage"), Field::Image(image));
    }
    resolved_container(&path.field("multiPooler"), &pool.multi_pooler, visit);
}
