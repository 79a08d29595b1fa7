//! Tests of an engine whose cluster finds the marks of another one.

use std::sync::atomic::Ordering::SeqCst;
use std::sync::atomic::{AtomicBool, AtomicUsize};

use async_trait::async_trait;
use multigres_crds::resolve;
use multigres_crds::v1alpha1::{MultiCellSpec, MultiShard, MultiShardSpec, Truth};
use serde_json::json;

use super::server::Server;
use super::{cluster, dependencies, eventually, run_engine};
use crate::components::{
    Access, BackupOrder, Backups, Error, Mode, Poolers, RecordWrite, Records, Roles, Run, StoredBackup,
};
use crate::controllers::engine::*;

/// A topology whose root is foreign until it is handed over.
#[derive(Clone, Default)]
struct Root {
    is_handed_over: Arc<AtomicBool>,
    records: Arc<AtomicUsize>,
}

#[async_trait]
impl Records for Root {
    async fn check_root(&self, access: &Access) -> Result<(), Error> {
        if self.is_handed_over.load(SeqCst) {
            return Ok(());
        }
        let (root, own) = (access.root.clone(), access.tenant.owner().to_string());
        Err(Error::Foreign { root, whose: "another".to_owned(), own })
    }

    async fn claim_root(&self, access: &Access) -> Result<(), Error> {
        self.check_root(access).await
    }

    async fn ensure_cell(&self, _: &Access, _: &MultiCellSpec) -> Result<RecordWrite, Error> {
        self.records.fetch_add(1, SeqCst);
        Ok(RecordWrite::Unchanged)
    }

    async fn remove_cell(&self, _: &Access, _: &MultiCellSpec) -> Result<(), Error> {
        Err(Error::Absent)
    }
}

impl From<Root> for Components {
    fn from(fake: Root) -> Self {
        let fake = Arc::new(fake);
        Self { records: fake, ..Self::new(Mode::Simulated) }
    }
}

#[tokio::test]
async fn a_cluster_starts_nothing_in_a_foreign_root() {
    // Without the namespace, the operator has the permissions of an earlier installation.
    for is_identified in [true, false] {
        let (server, root) = (Server::default(), Root::default());
        let mut mark = "shop_shop_".to_owned();
        if is_identified {
            server.create("namespaces", json!({"metadata": {"name": "kube-system"}}));
            mark += "uid-1";
        }
        let mut cluster = cluster("shop");
        cluster["spec"]["globalTopoServer"] = json!({"rootPath": "/r", "external": {"address": "etcd:2379"}});
        cluster["spec"]["databases"]["backupServer"] = json!(false);
        server.create("multigresclusters", cluster);
        let says = |(resource, name): &(&str, &str)| {
            let found = server.get(resource, "shop", name).unwrap_or_default();
            found["status"].to_string().contains(&format!("etcdctl put /r/_owner {mark}\""))
        };
        let shard = resolve::shards(&serde_json::from_value(super::cluster("shop")).unwrap()).next().unwrap();
        let shard = shard.spec.names().name();
        let objects = [
            ("multigresclusters", "shop"),
            ("multiadmins", "shop-admin"),
            ("multiorches", "shop-orch"),
            ("multicells", "shop-us-east-1"),
            ("multishards", shard.as_str()),
        ];
        let counts =
            || ["statefulsets", "deployments", "persistentvolumeclaims"].map(|of| server.count(of, "shop"));
        let engine = Engine::new(&Scope::All, dependencies(server.client(), root.clone()));
        run_engine(engine, async {
            eventually("all report the mark", || objects.iter().all(says)).await;
            assert_eq!((counts(), root.records.load(SeqCst)), ([0; 3], 0));
            root.is_handed_over.store(true, SeqCst);
            eventually("it starts", || counts() == [3, 2, 1] && root.records.load(SeqCst) > 0).await;
        })
        .await;
    }
}

/// A shard with a primary, whose prefix has a foreign mark.
struct ForeignPrefix;

#[async_trait]
impl Poolers for ForeignPrefix {
    async fn roles(&self, _: &Access, _: &MultiShardSpec) -> Roles {
        let primary = Some("primary".to_owned());
        Roles { primary, serving_writes: Truth::True, initialized: Truth::True, ..Roles::default() }
    }
}

#[async_trait]
impl Backups for ForeignPrefix {
    async fn mark_backups(&self, _: &Access, _: &MultiShardSpec) -> Result<Option<String>, Error> {
        Ok(Some("it is marked".to_owned()))
    }

    async fn begin_backup(&self, _: &Access, _: &MultiShardSpec, _: &BackupOrder) -> Result<(), Error> {
        Err(Error::Absent)
    }

    async fn look_at_backup(&self, _: &Access, _: &BackupOrder) -> Result<Run<StoredBackup>, Error> {
        Err(Error::Absent)
    }
}

impl From<ForeignPrefix> for Components {
    fn from(fake: ForeignPrefix) -> Self {
        let fake = Arc::new(fake);
        Self { poolers: fake.clone(), backups: fake, ..Self::new(Mode::Simulated) }
    }
}

#[tokio::test]
async fn a_foreign_prefix_stops_backups_and_new_instances() {
    let server = Server::default();
    let mut cluster = cluster("shop");
    cluster["spec"]["backup"] = json!({"s3": {"bucket": "b", "region": "r"}});
    let shard: MultiShard = resolve::shards(&serde_json::from_value(cluster).unwrap()).next().unwrap();
    super::certificates::create_certificate(&server);
    server.create("multishards", json!(shard));
    let name = shard.spec.names().name();
    let stored = || server.get("multishards", "shop", &name).unwrap();
    let is_reported = |object: serde_json::Value| object["status"].to_string().contains("ForeignBackups");
    // The check runs in the background, and only while the fence is open.
    let (fence, gate) = Fence::for_tests();
    let engine = |server: &Server| {
        gate.open();
        let dependencies = dependencies(server.client(), ForeignPrefix);
        Engine::new(&Scope::All, Dependencies { fence: fence.clone(), ..dependencies })
    };
    run_engine(engine(&server), eventually("the shard reports it", || is_reported(stored()))).await;

    // The next process has only the status at first.
    let (mut grown, sets) = (stored(), server.count("statefulsets", "shop"));
    let mut pool = grown["spec"]["pools"][0].clone();
    pool["name"] = "more".into();
    grown["spec"]["pools"].as_array_mut().unwrap().push(pool);
    let server = server.copy();
    server.create("multishards", grown);
    let request = json!({
        "apiVersion": "multigres.com/v1alpha1", "kind": "MultigresBackup",
        "metadata": {"name": "now", "namespace": "shop"},
        "spec": {"cluster": "shop", "database": shard.spec.database},
    });
    server.create("multigresbackups", request);
    let waits = || is_reported(server.get("multigresbackups", "shop", "now").unwrap());
    run_engine(engine(&server), eventually("the backup waits", waits)).await;
    assert!(server.get("services", "shop", &shard.spec.names().pool_headless("more")).is_some());
    assert_eq!(server.count("statefulsets", "shop"), sets);
}
