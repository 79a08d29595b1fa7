//! Starts a control plane, and connects to it.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, bail};
use futures::future::try_join_all;
use k8s_openapi::api::authentication::v1::{TokenRequest, TokenRequestSpec};
use k8s_openapi::api::core::v1::{Namespace, ServiceAccount};
use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;
use kube::api::{Api, GetParams, ObjectMeta, PostParams};
use kube::runtime::conditions::is_crd_established;
use kube::runtime::wait::await_condition;
use kube::{Client, Resource, ResourceExt};
use serde::{Serialize, de::DeserializeOwned};

use crate::audit::{AUDIT_LOG, AuditLog};
use crate::background::Background;
use crate::binaries::{
    self, ETCD, KUBE_APISERVER, KUBE_CONTROLLER_MANAGER, KUBE_SCHEDULER, KUBECTL, KWOK, KWOK_STAGES, Tool,
};
use crate::components::{self, ADMIN, PROVISIONER, User};
use crate::fake_nodes::{self, PodReadiness};
use crate::kubeconfig::{Cluster, client_config};
use crate::kubectl::Kubectl;
use crate::machine::{Machine, PROBE_INTERVAL};
use crate::pki::Authority;
use crate::ports::free_port;
use crate::process::{ProcessEnded, ProcessGroup};
use crate::state::State;
use crate::volumes::{self, Storage};

/// Number of attempts to start the API server. Another program may take its port in the meantime.
const START_ATTEMPTS: usize = 5;
const TOKEN_LIFETIME_SECONDS: i64 = 24 * 60 * 60;

/// Options of a control plane.
#[derive(Debug, Clone)]
pub struct Options {
    /// Run the built-in controllers, such as those of StatefulSets and of garbage collection, and provision volumes
    /// for claims of the default storage class.
    pub controllers: bool,
    /// Custom resources to create before the controllers start. The garbage collector looks for later ones only
    /// every 30 s.
    pub crds: Vec<CustomResourceDefinition>,
    /// Number of fake nodes: `fake-1` in zone `zone1` and so on. If there are any, the scheduler runs, too.
    pub fake_nodes: usize,
    /// Readiness of pods on fake nodes.
    pub pod_readiness: PodReadiness,
    /// Give Services their `EndpointSlices`. They load the API server, and nothing routes by them.
    pub endpoint_slices: bool,
    /// Use only IPv6 for the API server, Services and pods.
    pub ipv6: bool,
    /// Directory for all files. The default is a temporary one that is removed when the control plane is dropped.
    pub dir: Option<PathBuf>,
    /// Path of the audit log, which is kept. By default, it is in the directory.
    pub audit_log: Option<PathBuf>,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            controllers: true,
            crds: Vec::new(),
            fake_nodes: 0,
            pod_readiness: PodReadiness::Automatic,
            endpoint_slices: false,
            ipv6: false,
            dir: None,
            audit_log: None,
        }
    }
}

/// A running control plane. When it is dropped, its processes end and its temporary directory is removed.
pub struct ControlPlane {
    // Fields are dropped in this order: the provisioner before the API server that it calls.
    provisioner: Option<Background>,
    pub(crate) machine: Machine,
    authority: Authority,
    cluster: Cluster,
    kubeconfig: PathBuf,
    config: kube::Config,
}

impl ControlPlane {
    /// Starts a control plane, and waits until it is ready.
    ///
    /// The first start on a machine builds the programs, which takes minutes.
    pub async fn start(options: Options) -> anyhow::Result<Self> {
        if options.fake_nodes > 0 && !options.controllers {
            bail!("fake nodes need the controllers, which let pods be scheduled to them");
        }
        let tools = options.tools();
        tokio::task::spawn_blocking(move || binaries::build(tools)).await??;
        for _ in 1..START_ATTEMPTS {
            match Box::pin(Self::try_start(&options)).await {
                Err(error) if port_was_taken(&error) => {}
                result => return result,
            }
        }
        Box::pin(Self::try_start(&options)).await
    }

    async fn try_start(options: &Options) -> anyhow::Result<Self> {
        let state = State::new(options.dir.as_deref())?;
        if let Some(path) = &options.audit_log {
            state.write_log_to(AUDIT_LOG, path)?;
        }
        let processes = ProcessGroup::new(state.to_remove())?;
        let address = SocketAddr::new(options.loopback(), free_port(options.loopback())?);
        let mut starting = Self::prepare(Machine::on_host(state, processes), address).await?;
        starting.start_apiserver(address.ip(), address.port()).await?;
        starting.define(&options.crds).await?;
        if options.controllers {
            starting.start_controllers(Storage::Nowhere, options.omitted_controllers(), None).await?;
        }
        if options.fake_nodes > 0 {
            starting.start_fake_nodes(options).await?;
        }
        Ok(starting)
    }

    /// Prepares everything except for the processes, with the API server at a loopback address.
    pub(crate) async fn prepare(machine: Machine, address: SocketAddr) -> anyhow::Result<Self> {
        let authority = Authority::new()?;
        let cluster =
            Cluster { server: format!("https://{address}"), authority: authority.identity().certificate };
        components::write_inputs(machine.state(), &authority, &cluster)?;
        let kubeconfig = machine.state().kubeconfig(ADMIN);
        let config = client_config(&kubeconfig).await?;
        Ok(Self { provisioner: None, machine, authority, cluster, kubeconfig, config })
    }

    /// Writes the kubeconfig of a user on a machine that reaches the API server at `server`.
    pub(crate) fn write_kubeconfig(
        &self,
        state: &State,
        server: &str,
        (user, groups): User<'_>,
    ) -> anyhow::Result<()> {
        let cluster = Cluster { server: server.to_owned(), ..self.cluster.clone() };
        Ok(cluster.write_with_certificate(&state.kubeconfig(user), &self.authority.client(user, groups)?)?)
    }

    pub(crate) async fn start_apiserver(&mut self, address: IpAddr, port: u16) -> anyhow::Result<()> {
        self.machine.spawn(ETCD.name(), components::etcd(self.machine.state())?)?;
        self.machine
            .spawn(KUBE_APISERVER.name(), components::apiserver(self.machine.state(), address, port)?)?;
        self.machine.wait_for(KUBE_APISERVER.name(), is_ready(self.client())).await
    }

    pub(crate) async fn define(&mut self, crds: &[CustomResourceDefinition]) -> anyhow::Result<()> {
        self.machine.wait_for(KUBE_APISERVER.name(), define(self.client(), crds)).await
    }

    pub(crate) async fn start_controllers(
        &mut self,
        storage: Storage,
        omitted: &[&str],
        node_grace: Option<Duration>,
    ) -> anyhow::Result<()> {
        let mut manager = components::controller_manager(self.machine.state(), omitted)?;
        manager.args(node_grace.map(|grace| format!("--node-monitor-grace-period={}s", grace.as_secs())));
        self.machine.spawn(KUBE_CONTROLLER_MANAGER.name(), manager)?;
        volumes::create_storage_classes(self.client(), &storage).await?;
        let provisioner = client_config(&self.machine.state().kubeconfig(PROVISIONER)).await?;
        self.provisioner = Some(volumes::provision(provisioner, storage)?);
        self.machine.wait_for(KUBE_CONTROLLER_MANAGER.name(), default_account_exists(self.client())).await
    }

    pub(crate) fn start_scheduler(&mut self) -> anyhow::Result<()> {
        self.machine.spawn(KUBE_SCHEDULER.name(), components::scheduler(self.machine.state())?)
    }

    async fn start_fake_nodes(&mut self, options: &Options) -> anyhow::Result<()> {
        self.start_scheduler()?;
        self.machine.spawn(
            KWOK.name(),
            fake_nodes::kubelets(self.machine.state(), options.loopback(), options.pod_readiness)?,
        )?;
        self.machine.wait_for(KWOK.name(), fake_nodes::create(self.client(), options.fake_nodes)).await
    }

    /// A new client with all permissions. It must only be used in the runtime in which it was created.
    ///
    /// # Panics
    ///
    /// Outside of a Tokio runtime.
    pub fn client(&self) -> Client {
        Client::try_from(self.config.clone()).expect("the testbed's client configuration is valid")
    }

    /// A kubeconfig with all permissions.
    pub fn kubeconfig(&self) -> &Path {
        &self.kubeconfig
    }

    /// The directory with the control plane's state and logs.
    pub fn dir(&self) -> &Path {
        self.machine.state().path()
    }

    /// The URL of the API server.
    pub fn server_url(&self) -> &str {
        &self.cluster.server
    }

    /// `kubectl` with all permissions.
    pub fn kubectl(&self) -> Kubectl {
        self.kubectl_as(&self.kubeconfig)
    }

    /// `kubectl` with another kubeconfig.
    pub fn kubectl_as(&self, kubeconfig: &Path) -> Kubectl {
        Kubectl::new(kubeconfig.to_owned(), self.dir().join("home").join("kubectl"))
    }

    /// The audit log of the API server.
    pub fn audit_log(&self) -> AuditLog {
        AuditLog::new(self.machine.state().log(AUDIT_LOG))
    }

    /// The process ids of the control plane's processes.
    pub fn pids(&self) -> Vec<u32> {
        self.machine.processes().pids()
    }

    /// A kubeconfig of a service account, valid for a day. Creates the account and its namespace if necessary.
    pub async fn service_account_kubeconfig(&self, namespace: &str, name: &str) -> anyhow::Result<PathBuf> {
        let client = self.client();
        create_if_absent(&Api::<Namespace>::all(client.clone()), named(namespace)).await?;
        let accounts: Api<ServiceAccount> = Api::namespaced(client, namespace);
        create_if_absent(&accounts, named(name)).await?;

        let request = TokenRequest {
            spec: TokenRequestSpec { expiration_seconds: Some(TOKEN_LIFETIME_SECONDS), ..Default::default() },
            ..Default::default()
        };
        let issued = accounts.create_token_request(name, &PostParams::default(), &request).await?;
        let token = issued.status.context("the API server issued no token")?.token;
        let path = self.machine.state().kubeconfig(&format!("{namespace}.{name}"));
        self.cluster.write_with_token(&path, &token)?;
        Ok(path)
    }
}

impl Options {
    fn loopback(&self) -> IpAddr {
        if self.ipv6 { Ipv6Addr::LOCALHOST.into() } else { Ipv4Addr::LOCALHOST.into() }
    }

    /// The API server needs Endpoints only to forward requests to real pods.
    fn omitted_controllers(&self) -> &'static [&'static str] {
        if self.endpoint_slices { &["endpoints"] } else { &["endpoints", "endpointslice"] }
    }

    fn tools(&self) -> Vec<&'static Tool> {
        let mut tools = vec![&ETCD, &KUBE_APISERVER, &KUBECTL];
        if self.controllers {
            tools.push(&KUBE_CONTROLLER_MANAGER);
        }
        if self.fake_nodes > 0 {
            tools.extend([&KUBE_SCHEDULER, &KWOK, &KWOK_STAGES]);
        }
        tools
    }
}

fn port_was_taken(error: &anyhow::Error) -> bool {
    error.downcast_ref::<ProcessEnded>().is_some_and(ProcessEnded::port_was_taken)
}

/// Waits until the API server is ready. Before that, it refuses connections or reports failed checks.
async fn is_ready(client: Client) -> anyhow::Result<()> {
    loop {
        let request = kube::core::Request::new("").get("readyz", &GetParams::default())?;
        if client.request_text(request).await.is_ok() {
            return Ok(());
        }
        tokio::time::sleep(PROBE_INTERVAL).await;
    }
}

async fn define(client: Client, crds: &[CustomResourceDefinition]) -> anyhow::Result<()> {
    let api = Api::all(client);
    try_join_all(crds.iter().map(async |crd| {
        api.create(&PostParams::default(), crd).await?;
        await_condition(api.clone(), &crd.name_any(), is_crd_established()).await?;
        anyhow::Ok(())
    }))
    .await?;
    Ok(())
}

/// Waits until the default service account exists, which is required for the creation of pods.
async fn default_account_exists(client: Client) -> anyhow::Result<()> {
    let accounts: Api<ServiceAccount> = Api::namespaced(client, "default");
    await_condition(accounts, "default", |account: Option<&ServiceAccount>| account.is_some()).await?;
    Ok(())
}

async fn create_if_absent<K>(api: &Api<K>, object: K) -> kube::Result<()>
where
    K: Resource + Clone + DeserializeOwned + Serialize + std::fmt::Debug,
{
    match api.create(&PostParams::default(), &object).await {
        Err(kube::Error::Api(status)) if status.is_already_exists() => Ok(()),
        result => result.map(drop),
    }
}

fn named<K: Resource<DynamicType = ()> + Default>(name: &str) -> K {
    let mut object = K::default();
    *object.meta_mut() = ObjectMeta { name: Some(name.to_owned()), ..Default::default() };
    object
}

impl AsRef<ControlPlane> for ControlPlane {
    fn as_ref(&self) -> &ControlPlane {
        self
    }
}
