//! The backups of a database that fills its node: the first one, a drill, and a comeback from a named volume.

use anyhow::{Context, bail, ensure};
use futures::{StreamExt, TryStreamExt};
use kube::Api;
use kube::runtime::{WatchStreamExt, watcher};
use multigres_crds::v1alpha1::{DrillResult, MultigresCluster, condition};
use serde_json::json;
use testbed::{KEPT_VOLUME, Node};
use tokio::time::{sleep, timeout};

use super::comebacks::{RESTORE, has_rows};
use super::disasters::{NAMESPACE, write};
use super::restore::drill;
use super::snapshots::{in_directory, manifest, remove, volume_of};
use crate::bench::Bench;
use crate::cluster::{Cluster, INTERVAL, Manifest, PATIENCE, create_namespace};
use crate::throttle::Throttle;

/// A class without a provisioner. In the default one, any claim could get the free volume.
const CLASS: &str = "by-hand";

pub async fn backups_are_awaited_drilled_and_found(bench: &mut Bench) -> anyhow::Result<()> {
    bench.discard_cluster().await?;
    let (node, report) = (&bench.node, &bench.report);
    // With the other pods, three instances leave no room for a fourth.
    let cores =
        node.kubectl().must(["get", "nodes", "-o", "jsonpath={.items[0].status.allocatable.cpu}"]).await?;
    let quarter = format!("cpu: {}m", cores.parse::<u32>()? * 250);
    let small = manifest(RESTORE);
    let large = Manifest { text: small.text.replace("cpu: 20m", &quarter), ..small };
    ensure!(large.text.contains(&quarter), "the instances have other requests");
    let (mut cluster, ()) =
        tokio::try_join!(with_a_slow_first_backup(bench, large), ready_follows_a_backup(node))?;

    let drills = format!("{RESTORE}, drill: {{cron: '* * * * *'}}");
    write(&cluster).await?;
    cluster.change(&[(RESTORE, &drills)]).await?;
    drill(&cluster, "passed", |drill| drill.result == DrillResult::Passed).await?;
    let described = cluster.kubectl(&["describe", "nodes"]).await?;
    let requests =
        described.split("Non-terminated Pods:").nth(1).and_then(|rest| rest.split("Events:").next());
    report.table("A drill has passed beside these pods", requests.context("the node has no pods")?);

    comes_back_from_a_named_volume(node, cluster).await?;
    bench.discard_cluster().await
}

/// Brings a cluster up, and holds its first backup until only that is missing. No client gets in meanwhile.
async fn with_a_slow_first_backup(bench: &Bench, manifest: Manifest) -> anyhow::Result<Cluster> {
    create_namespace(&bench.node, NAMESPACE).await?;
    let kubectl = bench.node.kubectl();
    let get =
        async |kinds: &str, output: &str| kubectl.must(["-n", NAMESPACE, "get", kinds, "-o", output]).await;
    let until = async |field: &str, value: &str| {
        let output = format!("jsonpath={{.items[*].status.{field}}}");
        let seen = async {
            while get("multishards", &output).await? != value {
                sleep(INTERVAL).await;
            }
            anyhow::Ok(())
        };
        timeout(PATIENCE, seen).await.with_context(|| format!("{field} is not {value}"))?
    };
    let held = async {
        // The poolers make a backup too, before the first election.
        until("servingWrites", "True").await?;
        let _throttle = Throttle::start(&bench.node, "backup", 1)?;
        until("conditions[?(@.type=='Ready')].reason", "AwaitingFirstBackup").await?;
        let secrets = get("secrets", "name").await?;
        ensure!(!secrets.contains("-connection"), "clients have a Secret: {secrets}");
        let addresses = "jsonpath={range .items[*]}{.metadata.name} {.endpoints[*].addresses}{'\\n'}{end}";
        let services = get("endpointslices", addresses).await?;
        let leads_somewhere = |line: &&str| line.contains('[');
        let is_for_clients =
            |line: &str| ["multigateway", "-standbys-"].iter().any(|name| line.contains(name));
        ensure!(
            !services.lines().filter(leads_somewhere).any(is_for_clients),
            "a Service is open: {services}"
        );
        Ok(())
    };
    let (cluster, ()) = tokio::try_join!(Cluster::serving(&bench.node, &bench.report, manifest), held)?;
    cluster.settled().await?;
    Ok(cluster)
}

/// Follows the status of a new cluster. When it is first Ready, the repository must have a backup of a later timeline than the first.
async fn ready_follows_a_backup(node: &Node) -> anyhow::Result<()> {
    let clusters =
        watcher(Api::<MultigresCluster>::namespaced(node.client(), NAMESPACE), watcher::Config::default());
    let mut clusters = clusters.applied_objects().boxed();
    while let Some(cluster) = clusters.try_next().await? {
        let conditions = cluster.status.unwrap_or_default().conditions;
        if condition(&conditions, "Ready").is_some_and(|ready| ready.status == "True") {
            let volumes = node.control_plane().dir().join("volumes").display().to_string();
            let starts = r#"grep -oh '"backup-archive-start":"........' */backup/multigres/backup.info"#;
            let starts = in_directory(node, &volumes, starts).await?;
            ensure!(
                starts.lines().any(|start| !start.ends_with("00000001")),
                "Ready with only these backups: {starts}"
            );
            return Ok(());
        }
    }
    bail!("the watch has ended")
}

/// The cluster loses its claims. Its backup volume is freed, and the next manifest names it.
async fn comes_back_from_a_named_volume(node: &Node, cluster: Cluster) -> anyhow::Result<()> {
    let claim = cluster.see().await?.shard().context("no shard")?.spec.backup_claim();
    let (volume, _) = volume_of(&cluster, &claim).await?;
    cluster.kubectl(&["annotate", "pv", &volume, &format!("{KEPT_VOLUME}=true")]).await?;
    remove(&cluster).await?;
    cluster.show(&["delete", "pvc", "--all"]).await?;
    let class = json!({
        "apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "metadata": {"name": CLASS},
        "provisioner": "kubernetes.io/no-provisioner",
    });
    node.kubectl().must_with_stdin(["apply", "-f", "-"], &class.to_string()).await?;
    let free = json!({"spec": {"claimRef": null, "storageClassName": CLASS}});
    cluster.show(&["patch", "pv", &volume, "--type=merge", "-p", &free.to_string()]).await?;

    let report = cluster.report.clone();
    drop(cluster);
    let template = format!("{{storageClassName: {CLASS}, resources: {{requests: {{storage: 1Gi}}}}}}");
    let filesystem = format!("persistentVolumeName: {volume}, volumeClaimTemplate: {template}");
    let cluster =
        Cluster::applied(node, &report, manifest(&format!("{RESTORE}, filesystem: {{{filesystem}}}")))
            .await?;
    has_rows(&cluster, 100, "Restored from its own").await?;
    // Kubernetes marks a claim for which it has chosen the volume itself.
    let bound = cluster.kubectl(&["get", "pvc", &claim, "-o", "yaml"]).await?;
    ensure!(
        bound.contains(&volume) && !bound.contains("bound-by-controller"),
        "the claim names no volume: {bound}"
    );
    cluster
        .kubectl(&["delete", &format!("pv/{volume}"), &format!("storageclass/{CLASS}"), "--wait=false"])
        .await
        .map(drop)
}
