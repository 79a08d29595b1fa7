//! Fields that can change only before there is data.

use anyhow::ensure;

use crate::bench::{Bench, two_cells};
use crate::cluster::{Cluster, create_namespace};

/// Texts in the manifest, and the mistakes that replace them. The last one keeps PostgreSQL from starting.
const MISTAKES: [(&str, &str); 4] = [
    ("rootPath: /multigres/global", "rootPath: /multigres/typo"),
    ("defaultDatabase: users_db", "defaultDatabase: other"),
    ("shards: 2", "shards: 1"),
    ("pgctld:v0.1.0", "pgctld:v0.1.0-absent"),
];
const DATABASES: &str = "    templates:
    - name: users_db
";
const TWO_DATABASES: &str = "    defaultDatabase: users_db
    templates:
    - name: other
      spec:
        tableGroups:
        - name: default
          partitioning: {shards: 2}
          shardTemplate:
            pools:
            - type: replica
              cell: us-east-1
              replicas: 2
              dataVolumeClaimTemplate: {accessModes: [ReadWriteOnce], storageClassName: limited, resources: {requests: {storage: 1000Mi}}}
              postgres: {resources: {requests: {cpu: 20m, memory: 64Mi}}}
              multipooler: {resources: {requests: {cpu: 10m, memory: 32Mi}}}
    - name: users_db
";
const NO_DATA: [&str; 2] = [
    "--for=jsonpath={.status.databases.other.initialized}=False",
    "--for=jsonpath={.status.databases.users_db.initialized}=False",
];

/// The status says that there is no data, first while Kubernetes refuses all pods, and then while all but the instances run.
/// One update corrects the root path, the default database and the number of shards, and the cluster starts without help.
pub async fn a_cluster_without_data_is_corrected(bench: &mut Bench) -> anyhow::Result<()> {
    bench.discard_cluster().await?;
    let (mut manifest, kubectl) = (two_cells(), bench.node.kubectl());
    let namespace = manifest.namespace;
    let run = async |args: &[&str]| kubectl.must(["-n", namespace].iter().chain(args)).await;
    let until_no_data = async || {
        for state in NO_DATA {
            run(&["wait", "multigrescluster", "--all", state, "--timeout=4m"]).await?;
        }
        anyhow::Ok(())
    };
    manifest.text = manifest.text.replace(DATABASES, TWO_DATABASES);
    let mut mistaken = manifest.text.clone();
    for (right, wrong) in MISTAKES {
        ensure!(mistaken.contains(right), "{right:?} is not in the manifest");
        mistaken = mistaken.replace(right, wrong);
    }
    create_namespace(&bench.node, namespace).await?;
    run(&["create", "quota", "no-pods", "--hard=pods=0"]).await?;
    // The classes of a single node bind a claim at once, whereas those of clouds wait for its pod.
    let unbound = mistaken.replace("storageClassName: limited", "storageClassName: absent");
    kubectl.must_with_stdin(["apply", "-f", "-"], &unbound).await?;
    until_no_data().await?;
    kubectl.must_with_stdin(["apply", "-f", "-"], &mistaken).await?;
    run(&["delete", "quota", "no-pods"]).await?;
    run(&["wait", "toposerver,multiadmin", "--all", "--for=condition=Ready", "--timeout=4m"]).await?;
    run(&["wait", "pvc", "--all", "--for=jsonpath={.status.phase}=Bound", "--timeout=4m"]).await?;
    until_no_data().await?;

    // Before that, the connection Secret has the former host.
    kubectl.must_with_stdin(["apply", "-f", "-"], &manifest.text).await?;
    run(&["wait", "multigrescluster", "--all", "--for=condition=Ready", "--timeout=6m"]).await?;
    let corrected = Cluster::serving(&bench.node, &bench.report, manifest).await?;
    let seen = corrected.ready().await?;
    ensure!(seen.shard().is_some_and(|shard| !shard.spec.unit), "the database has gateways of its own");
    ensure!(seen.condition("SharedGateways").is_none(), "{:?}", seen.condition("SharedGateways"));
    let shards = run(&["get", "multishards", "-o", "jsonpath={.items[*].spec.shard}"]).await?;
    ensure!(shards == "0-80 80-inf 0-inf", "the shards are {shards}");
    drop(corrected);
    bench.discard_cluster().await
}
