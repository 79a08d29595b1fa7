//! Further real nodes beside that of the control plane. Each has its own namespaces, and can fail by itself.

use std::fmt;
use std::fs;
use std::net::{SocketAddr, TcpListener};
use std::path::Path;
use std::process::Command;
use std::sync::Arc;

use anyhow::{Context, ensure};

use super::components::{self, CONTAINERD_SOCKET};
use super::host::{self, CONTAINERD, Host, exec};
use super::network::{self, Direction, Peers};
use super::{ADDRESS, faults};
use crate::cgroups::Cgroups;
use crate::control_plane::ControlPlane;
use crate::images::BuiltImages;
use crate::machine::Machine;
use crate::process::ProcessGroup;
use crate::tunnel::{self, Tunnel};

/// A way in which a worker fails.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NodeFault {
    /// All processes end at once, and no peer is told. The files stay, even those that were not synced.
    Killed,
    /// All processes stop. The kernel still accepts connections and acknowledges packets.
    Frozen,
    /// Packets are lost.
    CutOff(Peers, Direction),
}

/// A real node without a control plane. When it is dropped, everything on it ends.
pub struct Worker {
    // Fields are dropped in this order.
    tunnel: Option<Tunnel>,
    /// The forwarded ports, which outlast the worker's network.
    ways: Vec<(TcpListener, SocketAddr)>,
    pub(super) machine: Machine,
    cgroups: Cgroups,
    host: Host,
    fault: Option<NodeFault>,
    is_gone: bool,
}

impl Worker {
    /// Starts a worker, and waits until pods can run on it. `port` is that of the API server.
    pub(super) async fn start(
        control_plane: &ControlPlane,
        port: u16,
        host: Host,
        images: &Arc<BuiltImages>,
    ) -> anyhow::Result<Self> {
        let shared = control_plane.machine.state();
        let state = shared.within(&host.name)?;
        fs::copy(shared.pki("ca.crt"), state.pki("ca.crt"))?;
        components::write_resolver(&state)?;
        components::write_kubeconfigs(control_plane, &state, &host, &format!("https://{ADDRESS}:{port}"))?;
        // The group is below that of the control plane's node, whose supervisor removes it after a crash.
        let cgroups = Cgroups::create(&host.cgroup)?;
        let machine = Machine::powered_off(state, ProcessGroup::new(None)?);
        let mut worker =
            Self { tunnel: None, ways: Vec::new(), machine, cgroups, host, fault: None, is_gone: false };
        worker.boot(&control_plane.machine).await?;

        // Pods may already wait for this node, and could not pull their images.
        let Self { machine, host, .. } = &mut worker;
        let import = host::import(machine, images)?;
        machine.wait_for(CONTAINERD, import).await?;
        host.start_kubelet(machine)?;
        host.takes_pods(machine, control_plane.client()).await?;
        host.start_proxy(machine).await?;
        Ok(worker)
    }

    /// Starts the network and the container runtime.
    async fn boot(&mut self, router: &Machine) -> anyhow::Result<()> {
        self.machine.isolate(self.host.address()).await?;
        network::connect(router, &self.machine, &self.host)?;
        let tunnel = Tunnel::into(self.machine.namespaces()?.network()?)?;
        for (listener, to) in &self.ways {
            tunnel.entrance.forward(listener.try_clone()?, *to)?;
        }
        self.tunnel = Some(tunnel);
        self.host.start_runtime(&mut self.machine).await?;
        network::mend(router, &self.host).await
    }

    /// The name of its Node: `worker1` and so on.
    pub fn name(&self) -> &str {
        &self.host.name
    }

    /// True if it never returns.
    pub fn is_gone(&self) -> bool {
        self.is_gone
    }

    /// The number of its addresses, which are free once it is gone.
    pub(super) fn number(&self) -> u8 {
        self.host.number
    }

    /// The directory with its state and logs.
    pub fn dir(&self) -> &Path {
        self.machine.state().path()
    }

    /// Forwards a port of the loopback interface to a pod or a Service, as a client on this worker reaches it. Returns
    /// the new port, which also works after the worker was killed and has returned.
    pub fn forward(&mut self, to: SocketAddr) -> anyhow::Result<u16> {
        let listener = tunnel::listen()?;
        let port = listener.local_addr()?.port();
        if let Some(tunnel) = &self.tunnel {
            tunnel.entrance.forward(listener.try_clone()?, to)?;
        }
        self.ways.push((listener, to));
        Ok(port)
    }

    /// Runs a command on the worker, which must succeed, and returns its standard output.
    pub async fn exec(&self, command: &Command) -> anyhow::Result<String> {
        exec(&self.machine, command).await
    }

    /// Kills a container with SIGKILL. `container` is its id in the status of its pod.
    pub async fn kill_container(&self, container: &str) -> anyhow::Result<()> {
        let mut kill = Command::new("ctr");
        kill.args(["--address", CONTAINERD_SOCKET, "--namespace=k8s.io", "tasks", "kill", "--signal=KILL"]);
        self.exec(kill.arg(faults::id(container)?)).await.map(drop)
    }

    pub(super) async fn fail(&mut self, router: &Machine, fault: NodeFault) -> anyhow::Result<()> {
        ensure!(self.fault.is_none(), "{} has already failed: bring it back first", self.name());
        self.fault = Some(fault);
        match fault {
            NodeFault::Killed => {
                // Otherwise, the kernel would close the connections of the processes.
                network::cut(router, &self.host, Peers::All, Direction::Both).await?;
                network::disconnect(router, &self.host).await?;
                self.tunnel = None;
                self.machine.power_off()
            }
            NodeFault::Frozen => self.signal_all("STOP").await,
            NodeFault::CutOff(peers, direction) => network::cut(router, &self.host, peers, direction).await,
        }
    }

    pub(super) async fn destroy(&mut self, router: &Machine) -> anyhow::Result<()> {
        self.fail(router, NodeFault::Killed).await?;
        self.is_gone = true;
        self.ways.clear();
        self.cgroups.empty()?;
        let images = components::runtime_root(self.machine.state());
        Ok(tokio::task::spawn_blocking(|| fs::remove_dir_all(images)).await??)
    }

    pub(super) async fn recover(&mut self, router: &Machine) -> anyhow::Result<()> {
        ensure!(!self.is_gone, "{} is gone for good: add another worker", self.name());
        match self.fault.take().with_context(|| format!("{} has not failed", self.name()))? {
            NodeFault::Killed => {
                self.cgroups.empty()?;
                self.boot(router).await?;
                self.host.start_kubelet(&mut self.machine)?;
                self.host.start_proxy(&mut self.machine).await
            }
            NodeFault::Frozen => {
                self.signal_all("CONT").await?;
                Ok(self.machine.processes().resume()?)
            }
            NodeFault::CutOff(..) => network::mend(router, &self.host).await,
        }
    }

    /// Sends a signal to the processes in the worker's process namespace, which contains those of its containers.
    async fn signal_all(&self, signal: &str) -> anyhow::Result<()> {
        self.exec(Command::new("sh").args(["-c", r#"kill -s "$0" -- -1"#, signal])).await.map(drop)
    }
}

impl Drop for Worker {
    fn drop(&mut self) {
        // `nsenter` stops with its child, and the namespaces do not end before it has reaped that child.
        let _ = self.machine.processes().resume();
    }
}

impl fmt::Display for NodeFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Killed => f.write_str("killed"),
            Self::Frozen => f.write_str("frozen"),
            Self::CutOff(peers, Direction::Both) => write!(f, "cut off from {peers}"),
            Self::CutOff(peers, Direction::Inbound) => write!(f, "cut off from {peers}, inbound only"),
            Self::CutOff(peers, Direction::Outbound) => write!(f, "cut off from {peers}, outbound only"),
        }
    }
}
