//! A real node, whose pods run and have addresses, names and volumes.

mod components;
mod faults;
mod host;
mod network;
mod network_policies;
mod worker;

pub use faults::Process;
pub use network::{Direction, Peers};
pub use worker::{NodeFault, Worker};

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, bail, ensure};
use futures::future::try_join_all;
use k8s_openapi::api::core::v1::Service;
use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;
use kube::api::Api;
use kube::runtime::wait::await_condition;
use tokio::time::timeout;

use host::{CONTAINERD, Host, MOST_WORKERS};

use crate::audit::AUDIT_LOG;
use crate::binaries::{self, CONTROL_PLANE, COREDNS, Tool};
use crate::cache;
use crate::cgroups::{self, Cgroups};
use crate::control_plane::ControlPlane;
use crate::images::{BuiltImages, Image};
use crate::kubectl::Kubectl;
use crate::machine::Machine;
use crate::packages;
use crate::process::ProcessGroup;
use crate::registry::Registry;
use crate::state::State;
use crate::tunnel::{self, Entrance, Tunnel};
use crate::volumes::{Storage, Volumes};

/// The node's name.
const NAME: &str = "node";
/// The node's address.
const ADDRESS: Ipv4Addr = host::address(0);
/// Address of the registry that the container runtime uses instead of Docker Hub.
const REGISTRY: SocketAddr = SocketAddr::new(IpAddr::V4(ADDRESS), 5000);

/// Keeps pods away from the node if there are workers.
const TAINT: &str = "node-role.kubernetes.io/control-plane:NoSchedule";
/// Longest wait for a Service, which a busy API server creates late.
const SERVICE_LIMIT: Duration = Duration::from_mins(2);

/// Options of a node.
#[derive(Debug, Clone)]
pub struct NodeOptions {
    /// The images that pods can use. The node cannot pull others.
    pub images: Vec<Image>,
    /// Custom resources to create before the controllers start.
    pub crds: Vec<CustomResourceDefinition>,
    /// Additional labels of the node.
    pub labels: Vec<(String, String)>,
    /// The zones of workers, one for each. With workers, only pods that ask for it run on the node itself.
    pub workers: Vec<String>,
    /// The kind of the workers' volumes.
    pub volumes: Volumes,
    /// Time after which a silent node is not ready. Kubelets report every 10 s, and the default is 50 s.
    pub node_grace: Option<Duration>,
    /// External domains that stand for the Services of a namespace, each with that namespace.
    pub domains: Vec<(String, String)>,
    /// Directory for all files. The default is a temporary one that is removed when the node is dropped.
    pub dir: Option<PathBuf>,
    /// Path of the audit log, which is kept. By default, it is in the directory.
    pub audit_log: Option<PathBuf>,
}

impl Default for NodeOptions {
    fn default() -> Self {
        Self {
            images: Image::cluster(),
            crds: Vec::new(),
            labels: in_zone("zone1"),
            workers: Vec::new(),
            volumes: Volumes::Local,
            node_grace: None,
            domains: Vec::new(),
            dir: None,
            audit_log: None,
        }
    }
}

fn in_zone(zone: &str) -> Vec<(String, String)> {
    let labels = [("topology.kubernetes.io/region", "region1"), ("topology.kubernetes.io/zone", zone)];
    labels.map(|(key, value)| (key.to_owned(), value.to_owned())).to_vec()
}

/// A running node with its own control plane, and possibly workers. When it is dropped, everything on it ends.
pub struct Node {
    // Fields are dropped in this order.
    workers: Vec<Worker>,
    tunnel: Tunnel,
    registry: Registry,
    control_plane: ControlPlane,
    _cgroups: Cgroups,
    host: Host,
    images: Arc<BuiltImages>,
    /// The port of the API server.
    port: u16,
}

/// True if tests on real nodes are requested and possible. Otherwise, prints the reason, which the test runner does
/// not capture: a skipped test must not look like a successful one.
pub fn is_wanted() -> bool {
    let Some(reason) = why_not() else { return true };
    let test = std::thread::current();
    cache::report(&format!("{}: skipped: {reason}", test.name().unwrap_or("a test")));
    false
}

/// Reason to skip tests on real nodes: the environment variable `TESTBED_REAL` is not set, or real nodes are not
/// possible.
pub fn why_not() -> Option<&'static str> {
    if std::env::var_os("TESTBED_REAL").is_none_or(|asked| asked.is_empty()) {
        Some("TESTBED_REAL is not set")
    } else if !is_root() {
        Some("needs root")
    } else {
        None
    }
}

fn is_root() -> bool {
    rustix::process::geteuid().is_root()
}

/// Builds and installs everything for nodes with these images. Blocks until it is done.
pub fn prepare(images: &[Image]) -> anyhow::Result<()> {
    prepare_images(images).map(drop)
}

fn prepare_images(images: &[Image]) -> anyhow::Result<BuiltImages> {
    if !is_root() {
        bail!("a real node needs root");
    }
    packages::install()?;
    binaries::build(tools())?;
    BuiltImages::build(&[&[Image::pause()], images].concat())
}

fn tools() -> impl Iterator<Item = &'static Tool> {
    CONTROL_PLANE.into_iter().chain(binaries::NODE)
}

impl Node {
    /// Starts a node, and waits until pods can run on it.
    ///
    /// The first start on a machine installs Debian packages and builds programs and images, which takes minutes.
    pub async fn start(options: NodeOptions) -> anyhow::Result<Self> {
        ensure!(options.workers.len() <= MOST_WORKERS.into(), "at most {MOST_WORKERS} workers are possible");
        let images = options.images.clone();
        let images = Arc::new(tokio::task::spawn_blocking(move || prepare_images(&images)).await??);

        let state = State::new(options.dir.as_deref())?;
        if let Some(path) = &options.audit_log {
            state.write_log_to(AUDIT_LOG, path)?;
        }
        let key = cache::key([state.path().as_os_str().as_encoded_bytes()]);
        let cgroup = format!("{}/testbed-{key}", cgroups::SHARED);
        let cgroups = Cgroups::create(&cgroup)?;
        let processes = ProcessGroup::with_cgroups(state.to_remove(), cgroups.paths())?;
        // The API server has the same port inside, so that clients find it under the same URL.
        let listener = tunnel::listen()?;
        let address = listener.local_addr()?;
        components::write_resolver(&state)?;
        let mut machine = Machine::powered_off(state, processes);
        machine.isolate(ADDRESS).await?;
        let tunnel = Tunnel::into(machine.namespaces()?.network()?)?;
        tunnel.entrance.forward(listener, address)?;
        let registry = Registry::start(machine.namespaces()?.network()?, REGISTRY)?;
        registry.add(&images)?;
        let control_plane = ControlPlane::prepare(machine, address).await?;
        let host = Host { name: NAME.to_owned(), number: 0, cgroup, labels: options.labels.clone() };
        let state = control_plane.machine.state();
        components::write_kubeconfigs(&control_plane, state, &host, control_plane.server_url())?;

        let (workers, port) = (Vec::new(), address.port());
        let mut starting =
            Self { workers, tunnel, registry, control_plane, _cgroups: cgroups, host, images, port };
        Box::pin(starting.start_everything(&options)).await?;
        if !options.workers.is_empty() {
            Box::pin(starting.start_workers(&options.workers)).await?;
        }
        Ok(starting)
    }

    /// Starts all programs while the images are loaded, which takes the longest.
    async fn start_everything(&mut self, options: &NodeOptions) -> anyhow::Result<()> {
        let Self { control_plane, host, images, port, .. } = self;
        host.start_runtime(&mut control_plane.machine).await?;
        let import = host::import(&control_plane.machine, images)?;

        control_plane.start_apiserver(ADDRESS.into(), *port).await?;
        control_plane.define(&options.crds).await?;
        control_plane.start_scheduler()?;
        let directory = control_plane.dir().join("volumes");
        let storage = if options.workers.is_empty() {
            Storage::Local { directory, node: NAME, state: control_plane.dir().to_owned() }
        } else {
            Storage::Workers(directory, options.volumes)
        };
        host.start_kubelet(&mut control_plane.machine)?;
        let coredns = components::coredns(control_plane.machine.state(), &options.domains)?;
        control_plane.machine.spawn(COREDNS.name(), coredns)?;
        control_plane.start_controllers(storage, &[], options.node_grace).await?;

        let (client, machine) = (control_plane.client(), &mut control_plane.machine);
        host.takes_pods(machine, client).await?;
        host.start_proxy(machine).await?;
        machine.wait_for(CONTAINERD, import).await
    }

    async fn start_workers(&mut self, zones: &[String]) -> anyhow::Result<()> {
        self.kubectl().must(["taint", "node", NAME, TAINT]).await?;
        let start = |(index, number): (usize, u8)| self.start_worker(index, number, &zones[index]);
        self.workers = try_join_all((0..zones.len()).zip(1..).map(start)).await?;
        Ok(())
    }

    async fn start_worker(&self, index: usize, number: u8, zone: &str) -> anyhow::Result<Worker> {
        let name = format!("worker{}", index + 1);
        let host =
            Host { cgroup: format!("{}/{name}", self.host.cgroup), name, number, labels: in_zone(zone) };
        Worker::start(&self.control_plane, self.port, host, &self.images).await
    }

    /// Starts a further worker with a new name and the images of the options. Returns its index once pods can run on it.
    pub async fn add_worker(&mut self, zone: &str) -> anyhow::Result<usize> {
        let newest = self.workers.last().context("a node without workers gets none later")?.number();
        let is_free = |number: &u8| self.workers.iter().all(|it| it.is_gone() || it.number() != *number);
        // Addresses are used again as late as possible, because objects may still name them.
        let number = (newest + 1..=MOST_WORKERS).chain(1..=newest).find(is_free);
        let number =
            number.with_context(|| format!("at most {MOST_WORKERS} workers are possible at a time"))?;
        let index = self.workers.len();
        let worker = Box::pin(self.start_worker(index, number, zone)).await?;
        self.workers.push(worker);
        Ok(index)
    }

    /// The workers, in the order of their start. Those that are gone stay in the list.
    pub fn workers(&self) -> &[Worker] {
        &self.workers
    }

    /// The workers, for their forwarded ports.
    pub fn workers_mut(&mut self) -> &mut [Worker] {
        &mut self.workers
    }

    /// Adds images to a running node and its workers.
    pub async fn load(&self, images: Vec<Image>) -> anyhow::Result<()> {
        let images = Arc::new(tokio::task::spawn_blocking(move || BuiltImages::build(&images)).await??);
        self.registry.add(&images)?;
        host::import(&self.control_plane.machine, &images)?.await?;
        for worker in self.workers.iter().filter(|worker| !worker.is_gone()) {
            host::import(&worker.machine, &images)?.await?;
        }
        Ok(())
    }

    /// Runs `ctr images` on the node, for example to tag or remove one. The registry does not change.
    pub async fn images(&self, args: &[&str]) -> anyhow::Result<String> {
        self.exec(&components::images(args)).await
    }

    /// A new client with all permissions. It must only be used in the runtime in which it was created.
    ///
    /// # Panics
    ///
    /// Outside of a Tokio runtime.
    pub fn client(&self) -> kube::Client {
        self.control_plane.client()
    }

    /// A kubeconfig with all permissions. It also works on the node.
    pub fn kubeconfig(&self) -> &Path {
        self.control_plane.kubeconfig()
    }

    /// `kubectl` with all permissions.
    pub fn kubectl(&self) -> Kubectl {
        self.control_plane.kubectl()
    }

    /// The node's control plane, for example for its audit log and service accounts.
    pub fn control_plane(&self) -> &ControlPlane {
        &self.control_plane
    }

    /// Forwards a port of the loopback interface to a port of a pod, a Service or the node. Returns that port.
    pub fn forward(&self, host: IpAddr, port: u16) -> anyhow::Result<u16> {
        self.tunnel.entrance.port_of(SocketAddr::from((host, port)))
    }

    /// Does what [`Self::forward`] does, without borrowing the node.
    pub fn entrance(&self) -> Entrance {
        self.tunnel.entrance.clone()
    }

    /// Waits for a Service with its own address, and forwards a port of the loopback interface to it. Returns the new
    /// port.
    pub async fn forward_service(&self, namespace: &str, name: &str, port: u16) -> anyhow::Result<u16> {
        self.forward(self.service_address(namespace, name).await?, port)
    }

    /// Waits for a Service with its own address, and returns that.
    pub async fn service_address(&self, namespace: &str, name: &str) -> anyhow::Result<IpAddr> {
        let services = Api::<Service>::namespaced(self.client(), namespace);
        let exists = |service: Option<&Service>| service.is_some();
        let service = timeout(SERVICE_LIMIT, await_condition(services, name, exists))
            .await
            .with_context(|| format!("Service {name} does not exist"))??;
        let address =
            service.and_then(|service| service.spec?.cluster_ip).context("the Service has no address")?;
        address.parse().with_context(|| format!("{address} is not an address"))
    }

    /// The command that runs `command` on the node, with its network, names and processes.
    pub fn enter(&self, command: &Command) -> anyhow::Result<Command> {
        Ok(self.control_plane.machine.namespaces()?.enter(command))
    }

    /// Runs a command on the node, which must succeed, and returns its standard output.
    pub async fn exec(&self, command: &Command) -> anyhow::Result<String> {
        host::exec(&self.control_plane.machine, command).await
    }
}

impl AsRef<ControlPlane> for Node {
    fn as_ref(&self) -> &ControlPlane {
        &self.control_plane
    }
}
