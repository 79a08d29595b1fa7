//! The records that the operator writes into the topology, and their keys.
//!
//! The records are computed from child resources, without I/O. All other records belong to the components. The operator
//! writes a pooler's record only if it was lost.

use multigres_crds::v1alpha1::{Backup, DurabilityPolicy as Durability, MultiCellSpec, MultiShardSpec};

use super::merge::{Owned, WireFields};
use crate::build::ports::{PGBACKREST, POOLER_GRPC, POOLER_HTTP, POSTGRES};
use crate::build::{BACKUP_PATH, PGDATA, POOLER_DIR};
use crate::components::proto::multigres::backup_location::Location;
use crate::components::proto::multigres::id::ComponentType;
use crate::components::proto::multigres::{
    BackupLocation, Cell, Database, DurabilityPolicy, FilesystemBackup, Id, MultiPooler, QuorumType,
    S3Backup, ShardKey,
};

/// Key of the mark that names the owner of a root.
pub fn mark_key(root: &str) -> String {
    format!("{root}/_owner")
}

/// Key of a cell's record.
pub fn cell_key(root: &str, cell: &str) -> String {
    format!("{root}/cells/{cell}/Cell")
}

/// Key of a database's record.
pub fn database_key(root: &str, database: &str) -> String {
    format!("{root}/databases/{database}/Database")
}

/// Key of the record that names the orchestrator which may initialize a shard.
pub fn initialization_key(root: &str, spec: &MultiShardSpec) -> String {
    let shard = spec.in_multigres();
    format!("{root}/databases/{}/{}/{}/ShardInitClaim", shard.database, shard.table_group, shard.shard)
}

/// Key of a pooler's record.
pub fn pooler_key(cell_root: &str, id: &Id) -> String {
    format!("{cell_root}/poolers/multipooler-{}-{}/Pooler", id.cell, id.name)
}

/// Fields of a Cell record that the operator owns.
pub const CELL: WireFields = &[(1, Owned::Value), (2, Owned::Value), (3, Owned::Value)];

/// Fields of a Database record that the operator owns.
pub const DATABASE: WireFields = &[
    (1, Owned::Value),
    (2, Owned::Message(&[(1, Owned::Message(FILESYSTEM)), (2, Owned::Message(S3_BUCKET))])),
    (3, Owned::Value),
    (4, Owned::Message(&[(1, Owned::Value), (3, Owned::Value), (4, Owned::Value), (5, Owned::Value)])),
];
const FILESYSTEM: WireFields = &[(1, Owned::Value)];
const S3_BUCKET: WireFields =
    &[(1, Owned::Value), (2, Owned::Value), (3, Owned::Value), (4, Owned::Value), (5, Owned::Value)];

/// Beginning of an address to which the components connect without TLS, although they have a certificate for etcd.
pub const PLAIN: &str = "http://";

/// The record of a cell.
pub fn desired_cell(spec: &MultiCellSpec) -> Cell {
    let scheme = if spec.plain_topology { PLAIN } else { "" };
    Cell {
        name: spec.cell.clone(),
        server_addresses: spec
            .topology
            .address
            .split(',')
            .map(|address| format!("{scheme}{address}"))
            .collect(),
        root: spec.topology.root_path.clone(),
    }
}

/// The record of a serving pooler, without its id and its type, which the pooler knows.
pub(super) fn pooler_record(spec: &MultiShardSpec, hostname: String) -> MultiPooler {
    let shard = spec.in_multigres();
    let ports =
        [("grpc", POOLER_GRPC), ("http", POOLER_HTTP), ("postgres", POSTGRES), ("pgbackrest", PGBACKREST)];
    MultiPooler {
        shard_key: Some(ShardKey {
            database: shard.database.to_owned(),
            table_group: shard.table_group.to_owned(),
            shard: shard.shard.to_owned(),
        }),
        hostname,
        port_map: ports.map(|(name, port)| (name.to_owned(), port)).into(),
        pooler_dir: POOLER_DIR.to_owned(),
        pg_data_dir: PGDATA.to_owned(),
        ..MultiPooler::default()
    }
}

/// The record of a shard's database, if this shard is responsible for it.
pub fn desired_database(spec: &MultiShardSpec) -> Option<Database> {
    let record = spec.database_record.as_ref()?;
    Some(Database {
        name: spec.database.clone(),
        backup_location: Some(BackupLocation { location: Some(location(&spec.backup, spec)) }),
        cells: record.cells.clone(),
        bootstrap_durability_policy: Some(durability_policy(spec.durability_policy)),
    })
}

/// The location of the backups. On a volume, the path is always the same, because each shard has its own volume.
fn location(backup: &Backup, spec: &MultiShardSpec) -> Location {
    let Some(s3) = &backup.s3 else {
        return Location::Filesystem(FilesystemBackup { path: BACKUP_PATH.to_owned() });
    };
    Location::S3(S3Backup {
        bucket: s3.bucket.clone(),
        region: s3.region.clone(),
        endpoint: s3.endpoint.clone().unwrap_or_default(),
        key_prefix: spec.backup_prefix(s3),
        use_env_credentials: s3.credentials_secret_ref.is_some(),
    })
}

fn durability_policy(policy: Durability) -> DurabilityPolicy {
    let of = if policy.is_met_in(1) { "nodes" } else { "nodes from different cells" };
    DurabilityPolicy {
        policy_name: policy.as_str().to_owned(),
        quorum_type: QuorumType::from_str_name(policy.quorum_type()).unwrap_or_default().into(),
        required_count: policy.copies(),
        description: format!("At least {} {of} must acknowledge", policy.copies()),
        ..DurabilityPolicy::default()
    }
}

/// Id of a pod's pooler, from the ordinal of the pod in its pool.
pub fn pooler_id(shard: &MultiShardSpec, cell: &str, pool: &str, ordinal: i32) -> Id {
    Id {
        component: ComponentType::Multipooler.into(),
        cell: cell.to_owned(),
        name: format!("{}-{ordinal}", shard.names().pooler_service_id(pool)),
    }
}

#[cfg(test)]
mod tests {
    use prost::Message;
    use serde_json::{Value, json};

    use super::*;
    use crate::components::etcd::merge::merge;

    fn shard(backup: &Value, policy: &str) -> MultiShardSpec {
        serde_json::from_value(json!({
            "cluster": "c", "database": "postgres", "tableGroup": "default", "shard": "0-inf",
            "globalTopology": {"address": "etcd:2379", "rootPath": "/multigres/global"},
            "databaseRecord": {"cells": ["zone1", "zone2"], "host": "h", "port": 5432},
            "durabilityPolicy": policy, "backup": backup,
            "password": {"secretKeyRef": {"name": "p", "key": "password"}},
        }))
        .unwrap()
    }

    fn cell(address: &str) -> MultiCellSpec {
        serde_json::from_value(json!({
            "cluster": "c", "cell": "zone1", "multiGateway": {"image": "i", "replicas": 1},
            "globalTopology": {"address": "etcd:2379", "rootPath": "/multigres/global"},
            "topology": {"address": address, "rootPath": "/multigres/global/zone1"},
        }))
        .unwrap()
    }

    fn volume() -> MultiShardSpec {
        shard(&json!({"filesystem": {}}), "AT_LEAST_2")
    }

    fn s3(s3: &Value) -> S3Backup {
        let database = desired_database(&shard(&json!({"s3": s3}), "AT_LEAST_2")).unwrap();
        match database.backup_location.unwrap().location.unwrap() {
            Location::S3(s3) => s3,
            Location::Filesystem(_) => panic!("no bucket"),
        }
    }

    fn hex(bytes: &[u8]) -> String {
        bytes.iter().fold(String::new(), |hex, byte| hex + &format!("{byte:02x}"))
    }

    /// Multigres v0.1.0 works with exactly these bytes, and with those of the database below.
    #[test]
    fn the_encoded_record_of_a_cell_is_unchanged() {
        assert_eq!(
            hex(&desired_cell(&cell("etcd:2379")).encode_to_vec()),
            "0a057a6f6e65311209657463643a323337391a172f6d756c7469677265732f676c6f62616c2f7a6f6e6531"
        );
    }

    #[test]
    fn the_encoded_record_of_a_database_is_unchanged() {
        assert_eq!(
            hex(&desired_database(&volume()).unwrap().encode_to_vec()),
            "0a08706f737467726573120c0a0a0a082f6261636b7570731a057a6f6e65311a057a6f6e653222330a0a41545f4c454153\
             545f32180320022a214174206c656173742032206e6f646573206d7573742061636b6e6f776c65646765"
        );
    }

    #[test]
    fn the_record_of_a_cell_has_every_endpoint() {
        assert_eq!(desired_cell(&cell("a:1,b:2")).server_addresses, ["a:1", "b:2"]);
        let plain = MultiCellSpec { plain_topology: true, ..cell("a:1,b:2") };
        assert_eq!(desired_cell(&plain).server_addresses, ["http://a:1", "http://b:2"]);
    }

    #[test]
    fn the_durability_policy_of_several_cells_is_recorded() {
        let spec = shard(&json!({"filesystem": {}}), "MULTI_CELL_AT_LEAST_2");
        let policy = desired_database(&spec).unwrap().bootstrap_durability_policy.unwrap();
        assert_eq!(policy.policy_name, "MULTI_CELL_AT_LEAST_2");
        assert_eq!((policy.quorum_type(), policy.required_count), (QuorumType::MultiCellAtLeastN, 2));
        assert_eq!(policy.description, "At least 2 nodes from different cells must acknowledge");
    }

    #[test]
    fn the_settings_of_a_bucket_are_recorded() {
        let bare = s3(&json!({"bucket": "b", "region": "r"}));
        let expected = S3Backup {
            bucket: "b".to_owned(),
            region: "r".to_owned(),
            key_prefix: "c/postgres".to_owned(),
            ..S3Backup::default()
        };
        assert_eq!(bare, expected);
        let full = s3(&json!({
            "bucket": "b", "region": "r", "endpoint": "https://s3", "keyPrefix": "x/y", "credentialsSecretRef": {"name": "s"},
        }));
        let expected = S3Backup {
            endpoint: "https://s3".to_owned(),
            key_prefix: "x/y/c/postgres".to_owned(),
            use_env_credentials: true,
            ..expected
        };
        assert_eq!(full, expected);
    }

    #[test]
    fn only_one_shard_writes_the_record_of_a_database() {
        assert_eq!(desired_database(&MultiShardSpec { database_record: None, ..volume() }), None);
    }

    #[test]
    fn every_written_field_is_owned() {
        let cell = desired_cell(&cell("etcd:2379")).encode_to_vec();
        assert_eq!(merge(&[], &cell, CELL), Ok(Some(cell)));
        let s3 = shard(
            &json!({"s3": {"bucket": "b", "region": "r", "endpoint": "https://s3", "credentialsSecretRef": {"name": "s"}}}),
            "AT_LEAST_2",
        );
        for before in [volume(), s3.clone()] {
            for after in [volume(), s3.clone()] {
                let [before, after] =
                    [&before, &after].map(|spec| desired_database(spec).unwrap().encode_to_vec());
                let changed = (before != after).then(|| after.clone());
                assert_eq!(merge(&before, &after, DATABASE), Ok(changed));
            }
        }
    }

    #[test]
    fn the_keys_of_records_never_change() {
        let id = pooler_id(&volume(), "zone1", "main", 2);
        for (key, golden) in [
            (mark_key("/g"), "/g/_owner"),
            (cell_key("/g", "zone1"), "/g/cells/zone1/Cell"),
            (database_key("/g", "postgres"), "/g/databases/postgres/Database"),
            (pooler_key("/g/zone1", &id), "/g/zone1/poolers/multipooler-zone1-spxzkpax-2/Pooler"),
        ] {
            assert_eq!(key, golden);
        }
    }
}
