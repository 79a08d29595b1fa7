//! The operator's engine in the process of the tests, with a simulated topology.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use async_trait::async_trait;
use k8s_openapi::api::coordination::v1::Lease;
use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::jiff::Timestamp;
use kube::api::{Api, ListParams};
use kube::config::{KubeConfigOptions, Kubeconfig};
use kube::{Client, Config, ResourceExt};
use multigres_crds::v1alpha1::{MultiShardSpec, Truth};
use multigres_operator::build::Environment;
use multigres_operator::client::Clients;
use multigres_operator::components::{
    Access, BackupOrder, Backups, Components, Error, EtcdState, Mode, PoolerId, PoolerState, Poolers, Role,
    Roles, Run, Servers, StoredBackup,
};
use multigres_operator::controllers::{Dependencies, Engine};
use multigres_operator::leader_election::{self, Election};
use multigres_operator::leadership::{LeaderTasks, lead};
use multigres_operator::metrics::Metrics;
use multigres_operator::observe::{ClusterIndex, Scope};
use multigres_operator::server::Readiness;
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

use crate::installation::{Installation, NAMESPACE, Namespace, eventually};
use crate::leadership::holder;
use crate::samples::{SMALL, converged};

/// A topology in which every pod of a namespace has joined, the first pod is the primary, and every backup
/// succeeds.
pub struct Joined {
    pub client: Client,
    pub namespace: String,
}

#[async_trait]
impl Servers for Joined {
    async fn reachable(&self, _: &Access) -> Truth {
        Truth::True
    }

    async fn etcd(&self, _: &Access) -> Result<EtcdState, Error> {
        Err(Error::Absent)
    }
}

#[async_trait]
impl Poolers for Joined {
    async fn roles(&self, _: &Access, _: &MultiShardSpec) -> Roles {
        let pods: Api<Pod> = Api::namespaced(self.client.clone(), &self.namespace);
        let pods =
            pods.list(&ListParams::default().labels("multigres.com/component=multipooler")).await.unwrap();
        let mut names: Vec<String> = pods.items.iter().map(ResourceExt::name_any).collect();
        names.sort();
        let member = |(i, pod): (usize, &String)| {
            let role = if i == 0 { Role::Primary } else { Role::Standby };
            let id = PoolerId { name: pod.clone(), cell: "a".to_owned() };
            let member = PoolerState {
                id,
                role: Some(role),
                streaming: true,
                in_cohort: true,
                ..PoolerState::default()
            };
            (pod.clone(), member)
        };
        let members: BTreeMap<String, PoolerState> = names.iter().enumerate().map(member).collect();
        Roles {
            primary: names.first().cloned(),
            serving_writes: Truth::True,
            initialized: Truth::True,
            members,
            ..Roles::default()
        }
    }
}

#[async_trait]
impl Backups for Joined {
    async fn mark_backups(&self, _: &Access, _: &MultiShardSpec) -> Result<Option<String>, Error> {
        Err(Error::Absent)
    }

    async fn begin_backup(&self, _: &Access, _: &MultiShardSpec, _: &BackupOrder) -> Result<(), Error> {
        Ok(())
    }

    async fn look_at_backup(&self, _: &Access, _: &BackupOrder) -> Result<Run<StoredBackup>, Error> {
        let (id, ended) = ("20260101-020000F".to_owned(), Timestamp::now());
        Ok(Run::Done(StoredBackup { id, ended, complete: true, ..StoredBackup::default() }))
    }
}

impl From<Joined> for Components {
    fn from(fake: Joined) -> Self {
        let fake = Arc::new(fake);
        Self { servers: fake.clone(), poolers: fake.clone(), backups: fake, ..Self::new(Mode::Simulated) }
    }
}

pub async fn config(kubeconfig: &Path) -> Config {
    // The dependencies of the tests contain several providers, so one must be chosen.
    let _ = multigres_certs::crypto_provider().install_default();
    let kubeconfig = Kubeconfig::read_from(kubeconfig).unwrap();
    Config::from_custom_kubeconfig(kubeconfig, &KubeConfigOptions::default()).await.unwrap()
}

/// Runs the operator's engine until the token is cancelled.
pub async fn run_engine(
    kubeconfig: &Path,
    topology: Joined,
    identity: String,
    shutdown: CancellationToken,
) -> anyhow::Result<()> {
    let clients = Clients::new(config(kubeconfig).await, &identity)?;
    let leases = Api::<Lease>::namespaced(clients.lease_calls()?, NAMESPACE);
    let election = Election::new(leases, identity);
    let dependencies = Dependencies {
        client: clients.fenced_calls(election.fence())?,
        watches: clients.watches()?,
        fence: election.fence(),
        environment: Environment::default(),
        components: topology.into(),
        server_clock: clients.server_clock(),
        metrics: Arc::new(Metrics::new()),
        cluster_index: Arc::new(ClusterIndex::default()),
    };
    let engine = Engine::new(&Scope::All, dependencies);
    let tasks = LeaderTasks::start([|elected, finish| engine.run(elected, finish)]);
    lead(election, tasks, Readiness::default().gate("lease"), shutdown).await
}

/// The engine in this process. It leads instead of the installed operator.
pub struct Leader {
    shutdown: CancellationToken,
    end: JoinHandle<anyhow::Result<()>>,
}

impl Leader {
    /// Starts the engine, and waits until it leads.
    pub async fn start(installation: &Installation, namespace: &Namespace<'_>, kubeconfig: &Path) -> Self {
        let (identity, shutdown) = (leader_election::identity(), CancellationToken::new());
        let topology = Joined { client: namespace.client(), namespace: namespace.name.clone() };
        let (kubeconfig, expected, token) = (kubeconfig.to_owned(), identity.clone(), shutdown.clone());
        let end = tokio::spawn(async move { run_engine(&kubeconfig, topology, identity, token).await });
        let leads = || async { (holder(installation).await == expected).then_some(()) };
        eventually("the engine of the test leads", leads).await.unwrap();
        Self { shutdown, end }
    }

    /// Ends the engine as SIGTERM would.
    pub async fn end(self) {
        self.shutdown.cancel();
        self.end.await.unwrap().unwrap();
    }
}

/// A converged cluster without the installed operator. Admission is turned off, because nobody would respond.
pub async fn converged_alone<'i>(installation: &'i Installation, purpose: &str) -> Namespace<'i> {
    let namespace = installation.namespace(purpose).await;
    namespace.apply(SMALL).await.unwrap();
    converged(&namespace, "small").await;
    namespace.opt_out(true).await;
    installation.end_operator().await.unwrap();
    namespace
}
