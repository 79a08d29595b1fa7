//! What makes a machine a node of Kubernetes: a container runtime, a kubelet and kube-proxy.

use std::net::Ipv4Addr;
use std::process::{Command, Output, Stdio};
use std::sync::Arc;

use k8s_openapi::api::core::v1::Node as ApiNode;
use kube::api::Api;
use kube::runtime::wait::await_condition;

use super::components::{self, CONTAINERD_SOCKET};
use crate::binaries::{KUBE_PROXY, KUBELET};
use crate::command::succeeded;
use crate::fake_nodes::is_schedulable;
use crate::images::BuiltImages;
use crate::machine::{Machine, PROBE_INTERVAL, until};

pub const CONTAINERD: &str = "containerd";
/// Highest number of a host for which the network of the pods has room.
pub const MOST_WORKERS: u8 = 7;

/// The identity of a node.
pub struct Host {
    pub name: String,
    /// Decides its addresses. 0 for the node of the control plane.
    pub number: u8,
    /// The control group of its pods.
    pub cgroup: String,
    pub labels: Vec<(String, String)>,
}

/// Address of a host. The addresses of different testbeds are the same, because their networks are isolated.
pub const fn address(number: u8) -> Ipv4Addr {
    Ipv4Addr::new(10, 88, number, 10)
}

impl Host {
    pub fn address(&self) -> Ipv4Addr {
        address(self.number)
    }

    /// The addresses of its pods.
    pub fn pods(&self) -> String {
        format!("10.89.{}.0/19", self.number * 32)
    }

    /// The user of its kubelet.
    pub fn user(&self) -> String {
        format!("system:node:{}", self.name)
    }

    pub async fn start_runtime(&self, machine: &mut Machine) -> anyhow::Result<()> {
        machine.spawn(CONTAINERD, components::containerd(machine.state(), self)?)?;
        let socket = machine.namespaces()?.path(CONTAINERD_SOCKET);
        machine.wait_for(CONTAINERD, until(|| socket.exists())).await
    }

    pub fn start_kubelet(&self, machine: &mut Machine) -> anyhow::Result<()> {
        machine.spawn(KUBELET.name(), components::kubelet(machine.state(), self)?)
    }

    /// Waits until the scheduler uses the node.
    pub async fn takes_pods(&self, machine: &mut Machine, client: kube::Client) -> anyhow::Result<()> {
        let ready = async {
            await_condition(Api::<ApiNode>::all(client), &self.name, is_schedulable).await?;
            Ok(())
        };
        machine.wait_for(KUBELET.name(), Box::pin(ready)).await
    }

    /// Waits until Services work. The node should exist before, because kube-proxy waits long between its checks.
    pub async fn start_proxy(&self, machine: &mut Machine) -> anyhow::Result<()> {
        machine.spawn(KUBE_PROXY.name(), components::kube_proxy(machine.state(), self)?)?;
        let probe = machine.namespaces()?.enter(&components::probe(machine.state())?);
        machine.wait_for(KUBE_PROXY.name(), succeeds(probe)).await
    }
}

/// Starts to load images into the container runtime of a machine. The future waits for the end.
pub fn import(
    machine: &Machine,
    images: &Arc<BuiltImages>,
) -> anyhow::Result<impl Future<Output = anyhow::Result<()>> + use<>> {
    let (command, images) =
        (machine.namespaces()?.enter(&components::images(&["import", "-"])), Arc::clone(images));
    let import = tokio::task::spawn_blocking(move || pipe(&images, command));
    Ok(async { import.await? })
}

/// Writes images to the standard input of a command. If the command ends early, its own error is reported.
fn pipe(images: &BuiltImages, mut command: Command) -> anyhow::Result<()> {
    let mut process = command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn()?;
    let written = process.stdin.take().map(|stdin| images.write(stdin)).transpose();
    succeeded(&command, process.wait_with_output()?)?;
    written.map(drop)
}

/// Runs a command on a machine, which must succeed, and returns its standard output.
pub async fn exec(machine: &Machine, command: &Command) -> anyhow::Result<String> {
    let entered = machine.namespaces()?.enter(command);
    succeeded(command, output(entered).await?)
}

/// Runs a command, which is killed if the future is dropped.
async fn output(command: Command) -> std::io::Result<Output> {
    tokio::process::Command::from(command).stdin(Stdio::null()).kill_on_drop(true).output().await
}

/// Waits until a command succeeds.
pub async fn succeeds(command: Command) -> anyhow::Result<()> {
    let mut command = tokio::process::Command::from(command);
    command.stdin(Stdio::null()).kill_on_drop(true);
    while !command.output().await?.status.success() {
        tokio::time::sleep(PROBE_INTERVAL).await;
    }
    Ok(())
}
