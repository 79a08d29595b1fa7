//! The status of a shard whose instance returns during a reconciliation.

use std::time::{Duration, Instant};

use serde_json::Value;
use testbed::{Answer, Options, Proxy, set_pod_ready};
use tokio::time::{sleep, timeout};

use crate::engine::{Leader, converged_alone};
use crate::installation::{Installation, PATIENCE};
use crate::samples::condition;

const SHARD: &str = "small-app-default-0-inf";
const SET: &str = "small-app-default-0-inf-a-replica-pg";
/// Name of a standby's pod, and of its Service.
const STANDBY: &str = "small-app-default-0-inf-a-replica-pg-1";

/// A voter has returned if the others have been ready for this much longer.
const HEAD_START: Duration = Duration::from_secs(20);
/// Time in which such a voter may leave the cohort again.
const STEADY: Duration = Duration::from_secs(7);

#[tokio::test]
async fn a_shard_is_not_ready_in_the_pass_in_which_a_voter_returns() {
    let installation = Installation::start(Options { fake_nodes: 3, ..Options::default() }).await.unwrap();
    let namespace = converged_alone(&installation, "status-returns").await;
    let proxy = Proxy::start(installation.operator_kubeconfig()).await.unwrap();
    let leader = Leader::start(&installation, &namespace, proxy.kubeconfig()).await;
    let until_ready = async |status: &str, reason: &str| {
        let holds = |shard: &Value| condition(shard, "Ready") == Some((status, reason));
        namespace.until("multishard", SHARD, reason, holds).await;
    };
    until_ready("True", "Ready").await;
    set_pod_ready(namespace.client(), &namespace.name, STANDBY, false).await.unwrap();
    until_ready("False", "PodsNotReady").await;
    sleep(HEAD_START).await;

    // A pass reads a changed object after it has looked at the pods.
    let read = proxy.inject_times(1, Answer::Stall, |request| {
        request.resource() == "services" && request.name() == STANDBY
    });
    namespace.must(&["label", "service", STANDBY, "changed=yes"]).await;
    timeout(PATIENCE, read.hit(1)).await.expect("the Service is not read");
    let returned = Instant::now();
    set_pod_ready(namespace.client(), &namespace.name, STANDBY, true).await.unwrap();
    namespace.until("statefulset", SET, "is ready", |set| set["status"]["readyReplicas"] == 2).await;
    read.release();
    until_ready("True", "Ready").await;
    assert!(returned.elapsed() >= STEADY, "Ready after {:?}", returned.elapsed());
    leader.end().await;
}
