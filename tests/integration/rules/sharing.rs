//! Cases of shared topologies and colliding names.

use super::*;
use crate::installation::eventually;

/// A cluster whose name and cell form the same object name as those of the valid cluster and its cell `next-door`.
fn neighbor() -> Value {
    let mut cluster = sound();
    rename(&mut cluster, "sound-next");
    *topology(&mut cluster) =
        json!({"rootPath": "/neighbor", "external": {"address": "etcd.shared.svc:2379"}});
    cell(&mut cluster)["name"] = json!("door");
    without(&mut cluster["spec"], "databases");
    cluster
}

/// Creates the neighbor of all clusters in the table, and waits until admission knows it.
pub async fn create_neighbor(namespace: &Namespace<'_>) {
    namespace.clusters().create(&neighbor()).await.allowed();
    let (clusters, mut intruder) = (namespace.clusters().dry_run(), neighbor());
    rename(&mut intruder, "intruder");
    let is_known = || async { (!clusters.create(&intruder).await.is_allowed()).then_some(()) };
    eventually("admission knows of the neighbor", is_known).await.unwrap();
    create_namesake(namespace).await;
}

/// Creates a cluster in another namespace with the name of the valid one and a backup in a bucket, and waits until
/// admission knows the backup.
async fn create_namesake(namespace: &Namespace<'_>) {
    let other = Namespace::create(namespace.installation, &format!("{}-east", namespace.name)).await;
    let in_bucket = edited(sound(), |c| backed_up(c, "east"));
    other.clusters().create(&in_bucket).await.allowed();
    let (clusters, in_bucket) = (&namespace.clusters().dry_run(), &in_bucket);
    let says = |text: &'static str| {
        move || async move { clusters.create(in_bucket).await.message().contains(text).then_some(()) }
    };
    eventually("admission refuses the place without a backup", says("is already meant for")).await.unwrap();
    let status = json!({"status": {"databases": {"short": {"backup": {"count": 1}}}}});
    other.clusters().merge_subresource("status", "sound", status).await.allowed();
    eventually("admission knows of the backup", says("already holds")).await.unwrap();
}

/// Stores the backups of all databases in the bucket of the cluster with the same name.
fn backed_up(cluster: &mut Value, prefix: &str) {
    let s3 = json!({"bucket": "shared-backups", "region": "eu-central-1", "keyPrefix": prefix});
    cluster["spec"]["backup"] = json!({"s3": s3});
}

/// Creates the retained volume of an etcd with one member, and waits until admission knows it.
pub async fn create_retained_etcd_volume(namespace: &Namespace<'_>) {
    let labels = json!({ "multigres.com/cluster": LEFT, "multigres.com/component": "etcd", "multigres.com/internal-tls": "true" });
    let claim = json!({
        "apiVersion": "v1", "kind": "PersistentVolumeClaim",
        "metadata": { "name": format!("data-{LEFT}-etcd-0"), "labels": labels },
        "spec": { "accessModes": ["ReadWriteOnce"], "resources": { "requests": { "storage": "1Gi" } } },
    });
    namespace.with_input(&["create", "-f", "-"], &claim.to_string()).await.unwrap();
    let (clusters, left) = (namespace.clusters().dry_run(), edited(sound(), |c| rename(c, LEFT)));
    let is_known = || async { (!clusters.create(&left).await.is_allowed()).then_some(()) };
    eventually("admission knows of the volume", is_known).await.unwrap();
}

/// Name of a deleted cluster with a retained volume.
const LEFT: &str = "left";

/// Address of the neighbor's topology in another spelling.
const SHARED: &str = "other:2379,ETCD.shared.svc.cluster.local.:2379";

pub const CASES: &[Case] = &[
    (
        "C19",
        |c| *topology(c) = json!({"rootPath": "/neighbors", "external": {"address": "etcd.shared:2379"}}),
        &[],
    ),
    (
        "C19",
        |c| *topology(c) = json!({"rootPath": "/neighbor", "external": {"address": "etcd.shared:2380"}}),
        &[],
    ),
    (
        "C19",
        |c| *topology(c) = json!({"rootPath": "/neighbor/within", "external": {"address": SHARED}}),
        &[("Duplicate", "spec.globalTopoServer.rootPath", "in use on the same etcd by MultigresCluster ")],
    ),
    (
        "C19",
        |c| {
            let external = json!({"address": "etcd.shared:2379", "rootPath": "/neighbor"});
            cell(c)["spec"]["topoServer"] = json!({"external": external});
        },
        &[(
            "Duplicate",
            "spec.cells.templates[0].spec.topoServer.external.rootPath",
            "in use on the same etcd by MultigresCluster ",
        )],
    ),
    (
        "C25",
        |c| {
            rename(c, LEFT);
            topology(c)["managedSpec"] = json!({"replicas": 1});
        },
        &[],
    ),
    (
        "C25",
        |c| rename(c, LEFT),
        &[(
            "Forbidden",
            "spec.globalTopoServer.managedSpec.replicas",
            "earlier etcd left the volumes of 1 member (data-left-etcd-0), and 3 members cannot start on them; use 1, or delete",
        )],
    ),
    (
        "C25",
        |c| {
            rename(c, LEFT);
            topology(c)["managedSpec"] = json!({"replicas": 1});
            c["spec"]["tls"] = json!({"internal": false});
        },
        &[(
            "Forbidden",
            "spec.tls.internal",
            "an earlier etcd with TLS left volumes (data-left-etcd-0), which store its URLs; turn TLS on, or delete",
        )],
    ),
    ("C30", |c| backed_up(c, "west"), &[]),
    (
        "C30",
        |c| backed_up(c, "east"),
        &[(
            "Duplicate",
            "spec.backup.s3",
            "\"shared-backups/east/sound/short\" already holds the backups of MultigresCluster ",
        )],
    ),
    ("C20", |c| push(&mut c["spec"]["cells"]["templates"], json!({"name": "next-doors"})), &[]),
    (
        "C20",
        |c| push(&mut c["spec"]["cells"]["templates"], json!({"name": "next-door"})),
        &[(
            "Duplicate",
            "spec.cells.templates[2].name",
            "MultiCell \"sound-next-door\" would also be made by Multigr",
        )],
    ),
    // Both x/0-80/inf-p and x-0/80-inf/p result in the same name.
    (
        "C20",
        |c| {
            pool(c, 0)["name"] = json!("inf-p");
            group(c)["name"] = json!("x");
            group(c)["partitioning"]["shards"] = json!(2);
            let mut other = group(c).clone();
            other["name"] = json!("x-0");
            other["shardTemplate"]["pools"][0]["name"] = json!("p");
            push(&mut database(c, 1)["spec"]["tableGroups"], other);
        },
        &[(
            "Duplicate",
            "spec.databases.templates[1].spec.tableGroups[1].shardTemplate.pools[0].name",
            "would also be made by spec.databases.templates[1].spec.tableGroups[0].shardTemplate.pools[0].name",
        )],
    ),
];
