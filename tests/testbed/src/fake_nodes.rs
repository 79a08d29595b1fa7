//! Fake nodes, for tests with pods that are scheduled and become ready, but do not run.
//!
//! KWOK simulates the kubelets: it keeps the nodes ready, sets the status of scheduled pods, and removes deleted
//! ones.

use std::collections::BTreeMap;
use std::fs;
use std::net::IpAddr;
use std::process::Command;

use futures::future::try_join_all;
use k8s_openapi::api::core::v1::{Node, NodeStatus};
use k8s_openapi::apimachinery::pkg::api::resource::Quantity;
use kube::api::{Api, ObjectMeta, PostParams};
use kube::runtime::wait::await_condition;

use crate::binaries::{KWOK, KWOK_STAGES};
use crate::command::run;
use crate::components::{self, FAKE_KUBELETS};
use crate::state::State;

/// Readiness of pods on fake nodes.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum PodReadiness {
    /// Pods are ready as soon as they are scheduled.
    #[default]
    Automatic,
    /// Pods stay pending until [`set_pod_ready`](crate::set_pod_ready) is called.
    ByHand,
}

/// The stage of KWOK that removes deleted pods.
///
/// KWOK deletes by name, and its deletion ends the grace period. If it acted on that change too, a busy KWOK would
/// delete the next pod of that name, and so on without end.
const REMOVAL: &str = "\
apiVersion: kwok.x-k8s.io/v1alpha1
kind: Stage
metadata:
  name: pod-delete
spec:
  resourceRef:
    apiGroup: v1
    kind: Pod
  selector:
    matchExpressions:
    - key: .metadata.deletionGracePeriodSeconds > 0
      operator: In
      values: ['true']
  next:
    finalizers:
      empty: true
    delete: true
";

/// The kubelets of all nodes. Without a port, they do not listen.
pub fn kubelets(state: &State, address: IpAddr, readiness: PodReadiness) -> anyhow::Result<Command> {
    let pods = if address.is_ipv6() { "fd00:10:244::1/112" } else { "10.244.0.1/16" };
    let mut command = components::command(&KWOK, state)?;
    command.arg(format!("--kubeconfig={}", state.kubeconfig(FAKE_KUBELETS).display())).args([
        "--manage-all-nodes=true",
        &format!("--node-ip={address}"),
        &format!("--cidr={pods}"),
        // Without leases the nodes would be taken for lost after a minute.
        "--node-lease-duration-seconds=40",
    ]);
    let mut stages = Command::new(KWOK_STAGES.path()?);
    stages.arg("nodes").args((readiness == PodReadiness::Automatic).then_some("pods"));
    let config = state.config("stages.yaml");
    fs::write(&config, run(&mut stages)? + REMOVAL)?;
    command.arg("--config").arg(config);
    Ok(command)
}

/// Creates nodes in different zones, and waits until pods can be scheduled to them.
pub async fn create(client: kube::Client, count: usize) -> anyhow::Result<()> {
    let nodes: Api<Node> = Api::all(client);
    try_join_all((1..=count).map(async |number| {
        nodes.create(&PostParams::default(), &node(number)).await?;
        await_condition(nodes.clone(), &name(number), is_schedulable).await?;
        anyhow::Ok(())
    }))
    .await?;
    Ok(())
}

/// Resources of a node: enough for the pods of all tests that share an API server. Fake pods use none of them.
const CAPACITY: [(&str, &str); 3] = [("cpu", "100k"), ("memory", "1Pi"), ("pods", "100k")];

fn name(number: usize) -> String {
    format!("fake-{number}")
}

fn node(number: usize) -> Node {
    let labels = [
        ("kubernetes.io/arch", "amd64".to_owned()),
        ("kubernetes.io/hostname", name(number)),
        ("kubernetes.io/os", "linux".to_owned()),
        ("topology.kubernetes.io/region", "region1".to_owned()),
        ("topology.kubernetes.io/zone", format!("zone{number}")),
    ];
    let resources: BTreeMap<_, _> =
        CAPACITY.map(|(name, quantity)| (name.to_owned(), Quantity(quantity.to_owned()))).into();
    Node {
        metadata: ObjectMeta {
            name: Some(name(number)),
            labels: Some(labels.map(|(key, value)| (key.to_owned(), value)).into()),
            ..Default::default()
        },
        status: Some(NodeStatus {
            allocatable: Some(resources.clone()),
            capacity: Some(resources),
            ..Default::default()
        }),
        ..Default::default()
    }
}

/// True if a node is ready and has no taint. The node lifecycle controller removes the taint of a new node once the
/// node is ready.
pub fn is_schedulable(node: Option<&Node>) -> bool {
    let Some(node) = node else { return false };
    let conditions = node.status.iter().flat_map(|status| status.conditions.iter().flatten());
    let ready =
        conditions.into_iter().any(|condition| condition.type_ == "Ready" && condition.status == "True");
    let taints = node.spec.iter().flat_map(|spec| spec.taints.iter().flatten());
    ready && taints.count() == 0
}
