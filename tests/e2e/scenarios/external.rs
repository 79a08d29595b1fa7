//! External topology servers, the full form of the spec, and a user's own password.

use std::time::Duration;

use anyhow::{Context, ensure};
use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use k8s_openapi::api::core::v1::Event;
use kube::api::{Api, ListParams};
use serde_json::{Value, json};
use testbed::{Kubectl, Node};
use tokio::time::{sleep, timeout};

use super::elections::silence_the_primary;
use crate::bench::{Bench, delete_namespace};
use crate::cluster::{Cluster, Manifest, PATIENCE};
use crate::episode::Episode;
use crate::report::Report;

pub const NAMESPACE: &str = "orders";
/// Namespace of the external topology servers.
pub const ETCD: &str = "etcd";
const SECRET: &str = "orders-password";
const PASSWORD: &str = "correct horse battery staple";
const RECORDS: [&str; 3] = [
    "/multigres/global/cells/us-east-1/Cell",
    "/multigres/global/cells/us-west-2/Cell",
    "/multigres/global/databases/orders_db/Database",
];

/// A Secret without the expected key keeps the database from starting, but nothing else. After the deletion of the
/// cluster, no record of the operator is left in the external topology servers.
pub async fn the_full_form_runs_on_external_topologies(bench: &mut Bench) -> anyhow::Result<()> {
    let kubectl = bench.node.kubectl();
    run_etcd(bench).await?;
    kubectl.must(["create", "namespace", NAMESPACE]).await?;
    bring_password(&kubectl, &bench.report, "pasword").await?;

    let cluster = Cluster::applied(&bench.node, &bench.report, manifest());
    let correct = async {
        refused(&bench.node, &bench.report).await?;
        bring_password(&kubectl, &bench.report, "password").await
    };
    let (cluster, ()) = tokio::try_join!(cluster, correct)?;
    cluster.show(&["get", "multigres"]).await?;
    let seen = cluster.see().await?;
    let cells = seen.cluster.status.as_ref().map_or_default(|status| status.cells.clone());
    let local = cells.get("us-east-1").and_then(|cell| cell.topo_server_available);
    ensure!(local == Some(multigres_crds::v1alpha1::Truth::True), "topoServerAvailable: {local:?}");

    let keys = keys(&kubectl, "etcd-us-east-1").await?;
    let of_poolers = keys.iter().filter(|key| key.starts_with("/multigres/us-east-1/poolers/")).count();
    ensure!(of_poolers == 2, "in the cell's own topology: {keys:?}");
    Episode::begin(&cluster, "online with external topologies").disrupting_none().end(&cluster).await?;
    silence_the_primary(&cluster, &bench.node).await?;

    cluster.show(&["delete", "multigrescluster", cluster.manifest.cluster]).await?;
    let removed = async {
        while self::keys(&kubectl, "etcd-global").await?.iter().any(|key| RECORDS.contains(&key.as_str())) {
            sleep(Duration::from_millis(250)).await;
        }
        anyhow::Ok(())
    };
    let removed = timeout(PATIENCE, removed).await;
    let left = self::keys(&kubectl, "etcd-global").await?;
    bench.report.command("etcdctl get --prefix --keys-only /", &left.join("\n"));
    removed.context("the operator's records are still in the external topology")??;
    drop(cluster);
    delete_namespace(&bench.node, NAMESPACE).await
}

/// Starts the external topology servers.
pub async fn run_etcd(bench: &Bench) -> anyhow::Result<()> {
    let kubectl = bench.node.kubectl();
    kubectl.must_with_stdin(["apply", "-f", "-"], include_str!("../etcd.yaml")).await?;
    bench.report.command("kubectl apply -f etcd.yaml", "");
    kubectl.must(["-n", ETCD, "wait", "--for=condition=Ready", "pod", "--all", "--timeout=4m"]).await?;
    Ok(())
}

fn manifest() -> Manifest {
    Manifest {
        file: "table-groups.yaml",
        namespace: NAMESPACE,
        cluster: "table-groups",
        database: "orders_db",
        text: include_str!("../../samples/table-groups.yaml").to_owned(),
        password: Some(PASSWORD.to_owned()),
    }
}

/// Creates the Secret, with the password under `key`.
async fn bring_password(kubectl: &Kubectl, report: &Report, key: &str) -> anyhow::Result<()> {
    let secret = json!({
        "apiVersion": "v1",
        "kind": "Secret",
        "metadata": { "name": SECRET, "namespace": NAMESPACE },
        "stringData": { key: PASSWORD },
    });
    let output = kubectl.must_with_stdin(["apply", "-f", "-"], &secret.to_string()).await?;
    report.command(&format!("kubectl apply -f secret.yaml   # stringData: {{{key}: …}}"), &output);
    Ok(())
}

/// Waits until an Event reports the problem of the Secret.
async fn refused(node: &Node, report: &Report) -> anyhow::Result<()> {
    let events: Api<Event> = Api::namespaced(node.client(), NAMESPACE);
    let warning = async {
        loop {
            let about_it = |event: &Event| {
                let message = event.message.as_deref().unwrap_or_default();
                (event.type_.as_deref() == Some("Warning") && message.contains("secret key"))
                    .then(|| message.to_owned())
            };
            if let Some(message) = events.list(&ListParams::default()).await?.iter().find_map(about_it) {
                return anyhow::Ok(message);
            }
            sleep(Duration::from_millis(250)).await;
        }
    };
    let warning = timeout(PATIENCE, warning).await.context("nobody says that the Secret is wrong")??;
    report.note(&format!("event of the kubelet: {warning}"));
    Ok(())
}

/// The keys in one of the topology servers.
async fn keys(kubectl: &Kubectl, etcd: &str) -> anyhow::Result<Vec<String>> {
    let range = json!({ "key": BASE64_STANDARD.encode("/"), "range_end": BASE64_STANDARD.encode("0"), "keys_only": true });
    let path = format!("/api/v1/namespaces/etcd/services/{etcd}:http/proxy/v3/kv/range");
    let answer = kubectl.must_with_stdin(["create", "--raw", &path, "-f", "-"], &range.to_string()).await?;
    let answer: Value = serde_json::from_str(&answer)?;
    let pairs = answer["kvs"].as_array().into_iter().flatten();
    pairs
        .map(|pair| {
            let key = BASE64_STANDARD.decode(pair["key"].as_str().unwrap_or_default())?;
            Ok(String::from_utf8_lossy(&key).into_owned())
        })
        .collect()
}
