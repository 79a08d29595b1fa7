//! A control plane with a running operator, installed as users install it.

mod namespace;
mod replica;

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{LazyLock, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;
use multigres_crds::schema;
use testbed::evidence::Evidence;
use testbed::{ControlPlane, Options, ProcessEnded, free_port};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::sync::OnceCell;

pub use self::namespace::{Namespace, delete_namespace};
pub use self::replica::Replica;

/// Namespace of the operator.
pub const NAMESPACE: &str = "multigres-system";
/// User name of the operator.
pub const OPERATOR: &str = "system:serviceaccount:multigres-system:multigres-operator";

/// Longest wait for any condition. Only a failing test takes so long, even if it shares two cores with the largest ones.
/// It is shorter than the interval at which the operator reconciles unchanged objects, so that a missed change is noticed.
pub const PATIENCE: Duration = Duration::from_mins(5);

/// Limits of the pause between two attempts of [`eventually`].
const SHORTEST_PAUSE: Duration = Duration::from_millis(50);
const LONGEST_PAUSE: Duration = Duration::from_secs(1);

/// Number of attempts to start the operator. Another program may take its port in the meantime.
const START_ATTEMPTS: usize = 5;

/// Arguments that every test needs.
const ARGUMENTS: [&str; 4] = ["--namespace", NAMESPACE, "--drain", "0s"];

/// Logs for the checks in `tests/conduct/`.
static EVIDENCE: LazyLock<Evidence> = LazyLock::new(|| {
    let root = concat!(env!("CARGO_TARGET_TMPDIR"), "/evidence");
    Evidence::of(Path::new(root), env!("CARGO_CRATE_NAME")).unwrap()
});

/// Environment variable with the path of another operator to run.
pub const BINARY: &str = "OPERATOR_BINARY";

/// The binary under test.
pub fn binary() -> Command {
    let other = std::env::var_os(BINARY);
    Command::new(other.unwrap_or_else(|| env!("CARGO_BIN_EXE_multigres-operator").into()))
}

/// A control plane with the operator installed.
pub struct Installation {
    // Fields are dropped in this order: the operator would exit without its API server.
    operator: Mutex<Option<Replica>>,
    pub control_plane: ControlPlane,
    pub ports: Ports,
    /// True if the test overloads the API server, and starts the operator again when that has lost its Lease.
    pub is_overloaded: bool,
    kubeconfig: PathBuf,
    log: PathBuf,
}

/// Ports of the operator, on the loopback interface.
#[derive(Clone, Copy)]
pub struct Ports {
    pub address: IpAddr,
    pub admission: u16,
    pub ops: u16,
}

impl Ports {
    /// Finds ports that nobody uses at the moment.
    pub fn free() -> Result<Self> {
        Self::free_at(Ipv4Addr::LOCALHOST.into())
    }

    fn free_at(address: IpAddr) -> Result<Self> {
        Ok(Self { address, admission: free_port(address)?, ops: free_port(address)? })
    }

    fn at(self, port: u16) -> SocketAddr {
        SocketAddr::new(self.address, port)
    }
}

impl Installation {
    /// The installation that all tests share. They must change nothing outside their own namespaces.
    pub async fn shared() -> &'static Self {
        static SHARED: OnceCell<Installation> = OnceCell::const_new();
        let options = Options { fake_nodes: 3, endpoint_slices: true, ..Options::default() };
        SHARED.get_or_init(|| async { Self::start(options).await.expect("the operator starts") }).await
    }

    /// Starts a control plane with an operator for a single test.
    pub async fn start(options: Options) -> Result<Self> {
        let audit_log = Some(EVIDENCE.log("audit"));
        let options = Options { crds: [schema::crds(), monitoring_crds()].concat(), audit_log, ..options };
        let mut installation = Self::on(options).await?;
        for _ in 1..START_ATTEMPTS {
            match installation.install().await {
                Err(error) if port_was_taken(&error) => {
                    installation.ports = Ports::free_at(installation.ports.address)?;
                }
                result => return result.map(|()| installation),
            }
        }
        installation.install().await.map(|()| installation)
    }

    /// Starts a control plane and installs the operator, but does not start it.
    pub async fn prepare(options: Options) -> Result<Self> {
        let installation = Self::bare(options).await?;
        installation.apply_manifests().await?;
        Ok(installation)
    }

    /// Starts a control plane with only the CRDs.
    pub async fn bare(options: Options) -> Result<Self> {
        let audit_log = Some(EVIDENCE.log("audit"));
        let options = Options { crds: schema::crds(), audit_log, ..options };
        Self::on(options).await
    }

    async fn on(options: Options) -> Result<Self> {
        let address = if options.ipv6 { Ipv6Addr::LOCALHOST.into() } else { Ipv4Addr::LOCALHOST.into() };
        let control_plane = ControlPlane::start(options).await?;
        let kubeconfig = control_plane.service_account_kubeconfig(NAMESPACE, "multigres-operator").await?;
        let (ports, operator) = (Ports::free_at(address)?, Mutex::new(None));
        Ok(Self {
            operator,
            control_plane,
            ports,
            is_overloaded: false,
            kubeconfig,
            log: EVIDENCE.log("operator"),
        })
    }

    async fn install(&self) -> Result<()> {
        self.apply_manifests().await?;
        self.start_operator().await?;
        Namespace::named(self, "default").until_webhooks_answer().await;
        Ok(())
    }

    async fn apply_manifests(&self) -> Result<()> {
        let kubectl = self.control_plane.kubectl();
        kubectl.must_with_stdin(["apply", "-f", "-"], &self.manifests()).await.map(drop)
    }

    /// The manifests of the installation.
    pub fn manifests(&self) -> String {
        manifests(self.ports)
    }

    /// Starts the operator and waits until it is ready.
    pub async fn start_operator(&self) -> Result<()> {
        self.start_operator_with(&self.kubeconfig).await
    }

    /// Starts the operator with another kubeconfig, for example for a proxy.
    pub async fn start_operator_with(&self, kubeconfig: &Path) -> Result<()> {
        let replica = self.start_replica(self.ports, kubeconfig, self.log()).await?;
        *self.operator() = Some(replica);
        Ok(())
    }

    /// Starts a replica of the operator, and waits until it is ready. The API server calls only the replica at the
    /// installation's own ports.
    pub async fn start_replica(&self, ports: Ports, kubeconfig: &Path, log: PathBuf) -> Result<Replica> {
        let mut replica = Replica::launch(ports, kubeconfig, log.clone(), &ARGUMENTS)?;
        replica.is_overloaded = self.is_overloaded;
        let ready = eventually("the operator is ready", || async {
            get_from(ports.at(ports.ops), "/readyz")
                .await
                .ok()
                .filter(|response| response.starts_with("HTTP/1.1 200"))
                .map(|_| ())
        });
        tokio::select! {
            ready = ready => ready.with_context(|| std::fs::read_to_string(log).unwrap_or_default())?,
            exit = replica.exit() => return Err(exit),
        }
        Ok(replica)
    }

    /// Ends the operator as the kubelet would, and waits until it has ended.
    pub async fn end_operator(&self) -> Result<()> {
        self.take_operator()?.end().await
    }

    /// Kills the operator.
    pub fn stop_operator(&self) {
        drop(self.take_operator());
    }

    /// Hands the running operator over to a test that makes it exit.
    pub fn take_operator(&self) -> Result<Replica> {
        let mut operator = self.operator().take().context("the operator was not started")?;
        operator.assert_no_exit();
        Ok(operator)
    }

    /// Fails the test if the operator has exited by itself.
    pub fn assert_no_exit(&self) {
        if let Some(operator) = self.operator().as_mut() {
            operator.assert_no_exit();
        }
    }

    /// True if the operator has exited because it could not renew its Lease. Only for tests that overload its API server.
    pub fn operator_has_lost_its_lease(&self) -> bool {
        self.operator().as_mut().is_some_and(Replica::has_lost_its_lease)
    }

    /// True while the operator runs.
    pub fn operator_runs(&self) -> bool {
        self.operator().as_mut().is_some_and(Replica::runs)
    }

    /// The process id of the operator, while it runs.
    pub fn operator_pid(&self) -> Option<u32> {
        self.operator().as_ref().map(Replica::pid)
    }

    fn operator(&self) -> MutexGuard<'_, Option<Replica>> {
        self.operator.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// True if the operator delays a status without news, which it will write later.
    pub async fn delays_statuses(&self) -> bool {
        const DELAYED: &str = "multigres_operator_remembered{memory=\"delayed statuses\"} ";
        let metrics = get_from(self.ports.at(self.ports.ops), "/metrics").await.unwrap_or_default();
        metrics.lines().any(|line| line.strip_prefix(DELAYED).is_some_and(|count| count != "0"))
    }

    /// The operator's log.
    pub fn log(&self) -> PathBuf {
        self.log.clone()
    }

    /// The kubeconfig of the operator itself.
    pub fn operator_kubeconfig(&self) -> &Path {
        &self.kubeconfig
    }

    /// Creates a namespace for a single test.
    pub async fn namespace(&self, purpose: &str) -> Namespace<'_> {
        static COUNT: AtomicU32 = AtomicU32::new(0);
        self.assert_no_exit();
        let name = format!("{purpose}-{}", COUNT.fetch_add(1, Ordering::Relaxed));
        Namespace::create(self, &name).await
    }
}

/// The CRDs of the Prometheus operator, with the fields that this operator uses.
fn monitoring_crds() -> Vec<CustomResourceDefinition> {
    let definitions: Vec<serde_json::Value> =
        serde_saphyr::from_multiple(include_str!("../../chart/monitoring-crds.yaml")).unwrap();
    definitions.into_iter().map(|definition| serde_json::from_value(definition).unwrap()).collect()
}

/// Repeats an attempt until it returns a value. The pauses grow, because the attempts of a long wait would take the
/// CPU from the programs that it waits for.
pub async fn eventually<T, F: Future<Output = Option<T>>>(what: &str, attempt: impl Fn() -> F) -> Result<T> {
    let began = Instant::now();
    let tries = async {
        loop {
            if let Some(answer) = attempt().await {
                return answer;
            }
            tokio::time::sleep((began.elapsed() / 4).clamp(SHORTEST_PAUSE, LONGEST_PAUSE)).await;
        }
    };
    tokio::time::timeout(PATIENCE, tries).await.with_context(|| format!("waited in vain: {what}"))
}

/// A plain HTTP GET on the loopback interface.
pub async fn get(port: u16, path: &str) -> Result<String> {
    get_from((Ipv4Addr::LOCALHOST, port).into(), path).await
}

async fn get_from(address: SocketAddr, path: &str) -> Result<String> {
    let mut stream = TcpStream::connect(address).await?;
    let request = format!("GET {path} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n");
    stream.write_all(request.as_bytes()).await?;
    let mut response = String::new();
    stream.read_to_string(&mut response).await?;
    Ok(response)
}

fn manifests(ports: Ports) -> String {
    let url = format!("https://{}", ports.at(ports.admission));
    let output = binary()
        .args(["manifests", "--webhook-url", &url, "--values", testbed::CHANGE_OWNERS])
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

pub fn port_was_taken(error: &anyhow::Error) -> bool {
    error.downcast_ref::<ProcessEnded>().is_some_and(ProcessEnded::port_was_taken)
}
