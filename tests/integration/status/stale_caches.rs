//! The status of a cluster while the operator's caches lack its own writes to the children.

use multigres_crds::kind::ChildKind;
use serde_json::Value;
use testbed::{Answer, Fault, Options, Proxy};

use super::{parts, wait_for};
use crate::installation::{Installation, Namespace, PATIENCE};
use crate::samples::{SMALL, condition, converged};

/// Holds back the watches of all children.
async fn stall_watches(proxy: &Proxy) -> [Fault; ChildKind::ALL.len()] {
    let watches = ChildKind::ALL.map(|kind| {
        let plural = kind.resource().plural;
        proxy.inject(Answer::Stall, move |request| request.is_watch() && request.resource() == plural)
    });
    proxy.drop_watches();
    for watch in &watches {
        tokio::time::timeout(PATIENCE, watch.hit(1)).await.expect("a watch does not begin again");
    }
    watches
}

/// Applies a manifest, and checks that the status of its generation reports work. Returns the states of the components.
async fn apply_unfinished(namespace: &Namespace<'_>, manifest: &str) -> Vec<String> {
    namespace.apply(manifest).await.unwrap();
    let is_current =
        |cluster: &Value| cluster["status"]["observedGeneration"] == cluster["metadata"]["generation"];
    let cluster = wait_for(namespace, "a status of the new generation", is_current).await;
    assert_eq!(condition(&cluster, "Progressing"), Some(("True", "Reconciling")), "{manifest}");
    parts(&cluster).into_iter().map(str::to_owned).collect()
}

#[tokio::test]
async fn a_change_is_not_reported_as_done_while_the_caches_lack_it() {
    let installation = Installation::start(Options { fake_nodes: 3, ..Options::default() }).await.unwrap();
    let proxy = Proxy::start(installation.operator_kubeconfig()).await.unwrap();
    installation.end_operator().await.unwrap();
    installation.start_operator_with(proxy.kubeconfig()).await.unwrap();
    let namespace = installation.namespace("status-stale").await;
    namespace.apply(SMALL).await.unwrap();
    let catch_up = async |watches: &[Fault]| {
        watches.iter().for_each(Fault::release);
        assert_eq!(parts(&converged(&namespace, "small").await), ["True"; 4]);
    };
    catch_up(&[]).await;

    // A change of the shard, its reversal, and a change that concerns no child.
    let watches = stall_watches(&proxy).await;
    for manifest in [&SMALL.replace("cpu: \"0.5\"", "cpu: 600m"), SMALL, &format!("{SMALL}  paused: false\n")]
    {
        assert_eq!(apply_unfinished(&namespace, manifest).await, ["True"; 4]);
    }
    catch_up(&watches).await;

    // The cache has a deleted child with the name of a new one.
    let watches = stall_watches(&proxy).await;
    namespace.opt_out(true).await;
    namespace.must(&["delete", "multiadmin", "small-admin"]).await;
    namespace.opt_out(false).await;
    let two_admins = SMALL.replace("admin: {spec: {replicas: 1}}", "admin: {spec: {replicas: 2}}");
    assert_eq!(apply_unfinished(&namespace, &two_admins).await, ["True", "Unknown", "True", "True"]);
    catch_up(&watches).await;

    // Changes of all children.
    for change in ["paused: true", "paused: false"] {
        let watches = stall_watches(&proxy).await;
        assert_eq!(apply_unfinished(&namespace, &format!("{two_admins}  {change}\n")).await, ["Unknown"; 4]);
        catch_up(&watches).await;
    }
}
