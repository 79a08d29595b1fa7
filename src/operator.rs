//! Starts all parts of the operator: servers, caches, controllers, and the conditions for its readiness.

use std::net::IpAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, bail};
use k8s_openapi::api::authentication::v1::SelfSubjectReview;
use k8s_openapi::api::coordination::v1::Lease;
use kube::Client;
use kube::api::{Api, PostParams};
use multigres_certs::{Resolver, ServerName, Timing, server_config};
use tokio::task::JoinSet;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use crate::admission::{self, CertificateSource, Own, Trust, TrustGates};
use crate::build::{CLUSTER_DOMAIN, Environment, OPERATOR_IMAGE};
use crate::client::Clients;
use crate::components::{Components, Mode};
use crate::controllers::{Caches, Dependencies, Engine};
use crate::crd_check::check_crds;
use crate::leader_election::{self, Election, Fence};
use crate::leadership::{LeaderTasks, lead};
use crate::logging::LogArgs;
use crate::metrics::Metrics;
use crate::observe::{Classes, ClusterIndex, Scope};
use crate::server::{Gate, Readiness, Server, ServerArgs, Services, duration};
use crate::{api_error, install, signal};

/// Interval of attempts to read the operator's own identity.
const IDENTITY_RETRY: Duration = Duration::from_secs(2);

/// Arguments of the running operator.
#[derive(Clone, Debug, clap::Args)]
pub struct RunArgs {
    #[command(flatten)]
    server: ServerArgs,
    /// Kubeconfig for the API server. Default: KUBECONFIG, or the ServiceAccount of the pod
    #[arg(long, value_name = "FILE")]
    kubeconfig: Option<PathBuf>,
    /// Namespace of the operator, with its Lease and its Secrets
    #[arg(long, env = "POD_NAMESPACE", default_value = install::NAMESPACE)]
    namespace: String,
    /// Watch only this namespace; repeat for more. Default: all namespaces. Admission then cannot see that a cluster
    /// elsewhere uses the same etcd
    #[arg(long = "watch-namespace", value_name = "NAMESPACE")]
    watch_namespaces: Vec<String>,
    /// User name of the operator at the API server. Default: its ServiceAccount
    #[arg(long, value_name = "NAME")]
    user: Option<String>,
    /// Further name or address under which API servers reach the webhooks; repeat for more. Default: those of the Service
    #[arg(long = "webhook-name", value_name = "NAME|IP")]
    webhook_names: Vec<String>,
    /// Secret with the webhooks' certificate (tls.crt, tls.key) and its authority (ca.crt), in the operator's namespace,
    /// which another program such as cert-manager writes. Without it the operator is its own authority
    #[arg(long, value_name = "NAME")]
    certificate_secret: Option<String>,
    #[command(flatten)]
    certificates: Lifetimes,
    #[command(flatten)]
    log: LogArgs,
    #[cfg(feature = "fake-nodes")]
    #[command(flatten)]
    fake_nodes: crate::fake_nodes::Args,
    /// DNS domain of the Kubernetes cluster
    #[arg(long, default_value = CLUSTER_DOMAIN)]
    cluster_domain: String,
    /// Image of this operator, from which the pods of clusters copy the agent
    #[arg(long, env = "AGENT_IMAGE", value_name = "IMAGE", default_value = OPERATOR_IMAGE)]
    agent_image: String,
}

impl RunArgs {
    /// Arguments of the log.
    pub(crate) fn log(&self) -> &LogArgs {
        &self.log
    }
}

/// Lifetimes of certificates, which tests shorten.
#[derive(Clone, Debug, clap::Args)]
struct Lifetimes {
    #[arg(long, hide = true, value_parser = duration)]
    authority_lifetime: Option<Duration>,
    #[arg(long, hide = true, value_parser = duration)]
    certificate_lifetime: Option<Duration>,
    #[arg(long, hide = true, value_parser = duration)]
    trust_settles: Option<Duration>,
}

impl Lifetimes {
    fn timing(&self) -> Timing {
        let Timing { authority, leaf, settle } = Timing::default();
        Timing {
            authority: self.authority_lifetime.unwrap_or(authority),
            leaf: self.certificate_lifetime.unwrap_or(leaf),
            settle: self.trust_settles.unwrap_or(settle),
        }
    }
}

/// Runs the operator until a signal ends it.
pub async fn run(args: RunArgs) -> anyhow::Result<()> {
    let shutdown = cancelled_by_signal()?;
    let identity = leader_election::identity();
    let (metrics, readiness) = (Arc::new(Metrics::new()), Readiness::default());
    let clients = Clients::configure(args.kubeconfig.as_deref(), &identity).await?;
    let clients = clients.counted(metrics.api_requests());
    let (client, watches) = (clients.calls()?, clients.watches()?);
    let election = Election::new(Api::<Lease>::namespaced(clients.lease_calls()?, &args.namespace), identity);
    let server = Server::bind(&args.server)?;
    let user =
        args.user.clone().unwrap_or_else(|| install::service_account_user(&args.namespace, install::NAME));

    let dependencies = dependencies(&args, &clients, &watches, election.fence(), &metrics)?;
    let engines: Vec<Engine> =
        scopes(&args).iter().map(|scope| Engine::new(scope, dependencies.clone())).collect();
    let caches: Vec<Caches> = engines.iter().map(Engine::caches).collect();
    let classes = Arc::new(Classes::default());
    let router = admission::webhooks(
        &user,
        caches.clone(),
        dependencies.cluster_index,
        classes.clone(),
        dependencies.environment,
        metrics.clone(),
    );
    let resolver = Arc::new(Resolver::default());
    let tls = server_config(resolver.clone()).context("TLS")?;
    let services =
        Services { admission: router, tls, readiness: readiness.clone(), metrics: metrics.clone() };

    // Create all gates before the server answers, so that it cannot report ready too early.
    let gates = Gates::new(&readiness);
    let (is_ours, crds_compatible) = (CancellationToken::new(), CancellationToken::new());
    let trust = Trust {
        client: client.clone(),
        watches: watches.clone(),
        server_clock: clients.server_clock(),
        own: Own { user: user.clone(), namespace: args.namespace.clone(), hosts: args.webhook_names.clone() },
        source: certificate_source(&args)?,
        resolver,
        leads: election.fence(),
        gates: gates.trust,
        metrics,
        timing: args.certificates.timing(),
        is_ours: is_ours.clone(),
    };
    let mut tasks: JoinSet<anyhow::Result<()>> = JoinSet::new();
    tasks.spawn({
        let (classes, shutdown) = (classes.clone(), shutdown.clone());
        async move {
            // Watch the classes until the server has ended, because admission reads them.
            tokio::select! {
                result = server.run(services, shutdown) => Ok(result?),
                () = classes.observe(watches) => Ok(()),
            }
        }
    });
    let startup = open_first_gates(client.clone(), (gates.identity, gates.caches), user, caches, classes);
    tasks.spawn(until_shutdown(&shutdown, startup));
    tasks.spawn(until_shutdown(&shutdown, trust.run()));
    tasks.spawn(until_shutdown(&shutdown, check_crds(client, gates.crds, crds_compatible.clone())));
    let leader_tasks =
        LeaderTasks::start(engines.into_iter().map(|engine| |elected, finish| engine.run(elected, finish)));
    let leadership = lead(election, leader_tasks, gates.lease, shutdown.clone());
    tasks.spawn(lead_when_allowed([is_ours, crds_compatible], leadership, shutdown.clone()));

    join(tasks, &shutdown).await
}

/// Everything that the controllers need.
fn dependencies(
    args: &RunArgs,
    clients: &Clients,
    watches: &Client,
    fence: Fence,
    metrics: &Arc<Metrics>,
) -> anyhow::Result<Dependencies> {
    let components = Components::new(Mode::Online);
    #[cfg(feature = "fake-nodes")]
    let components = args.fake_nodes.replacement().unwrap_or(components);
    Ok(Dependencies {
        client: clients.fenced_calls(fence.clone())?,
        watches: watches.clone(),
        fence,
        environment: Environment {
            cluster_domain: args.cluster_domain.clone(),
            operator_namespace: args.namespace.clone(),
            certificates: args.certificates.timing(),
            internal_lifetime: args
                .certificates
                .certificate_lifetime
                .unwrap_or(Environment::default().internal_lifetime),
            agent_image: args.agent_image.clone(),
            ..Environment::default()
        },
        components,
        server_clock: clients.server_clock(),
        metrics: metrics.clone(),
        cluster_index: Arc::new(ClusterIndex::default()),
    })
}

/// A token that a signal to end the process cancels.
fn cancelled_by_signal() -> anyhow::Result<CancellationToken> {
    let shutdown = CancellationToken::new();
    let signal_received = signal::termination().context("signals")?;
    tokio::spawn({
        let shutdown = shutdown.clone();
        async move {
            signal_received.await;
            tracing::info!("received a signal to end");
            shutdown.cancel();
        }
    });
    Ok(shutdown)
}

/// Takes part in elections once both conditions hold: no other operator is installed, and the
/// CustomResourceDefinitions are compatible.
async fn lead_when_allowed(
    [is_ours, crds_compatible]: [CancellationToken; 2],
    lead: impl Future<Output = anyhow::Result<()>>,
    shutdown: CancellationToken,
) -> anyhow::Result<()> {
    let allowed = async { tokio::join!(is_ours.cancelled(), crds_compatible.cancelled()) };
    match shutdown.run_until_cancelled(allowed).await {
        Some(_) => lead.await,
        None => Ok(()),
    }
}

/// Waits until all tasks of the operator have ended. If one fails, the others are stopped.
async fn join(mut tasks: JoinSet<anyhow::Result<()>>, shutdown: &CancellationToken) -> anyhow::Result<()> {
    let mut result = Ok(());
    while let Some(ended) = tasks.join_next().await {
        let ended = ended.context("a task of the operator panicked").and_then(|result| result);
        if let Err(error) = ended {
            tracing::error!(error = %api_error::chain(&*error), "ending");
            shutdown.cancel();
            result = Err(error);
        }
    }
    result
}

/// Runs a task of the operator until it fails, or until a signal ends the operator.
fn until_shutdown(
    shutdown: &CancellationToken,
    task: impl Future<Output = anyhow::Result<()>> + Send + 'static,
) -> impl Future<Output = anyhow::Result<()>> + Send + 'static {
    let shutdown = shutdown.clone();
    async move { shutdown.run_until_cancelled(task).await.unwrap_or(Ok(())) }
}

fn certificate_source(args: &RunArgs) -> anyhow::Result<CertificateSource> {
    if let Some(secret) = &args.certificate_secret {
        return Ok(CertificateSource::Provided(secret.clone()));
    }
    let own = install::service_names(&args.namespace);
    let names = own.iter().chain(&args.webhook_names).map(|name| server_name(name));
    Ok(CertificateSource::Own(names.collect::<anyhow::Result<_>>()?))
}

fn server_name(name: &str) -> anyhow::Result<ServerName<'static>> {
    if let Ok(address) = name.parse::<IpAddr>() {
        return Ok(address.into());
    }
    ServerName::try_from(name.to_owned())
        .with_context(|| format!("\"{name}\" is neither a DNS name nor an IP address"))
}

fn scopes(args: &RunArgs) -> Vec<Scope> {
    if args.watch_namespaces.is_empty() {
        return vec![Scope::All];
    }
    args.watch_namespaces.iter().cloned().map(Scope::Namespace).collect()
}

/// All readiness gates of a replica.
struct Gates {
    identity: Gate,
    caches: Gate,
    crds: Gate,
    lease: Gate,
    trust: TrustGates,
}

impl Gates {
    fn new(readiness: &Readiness) -> Self {
        Self {
            identity: readiness.gate("identity"),
            caches: readiness.gate("caches"),
            crds: readiness.gate("crds"),
            lease: readiness.gate("lease"),
            trust: TrustGates {
                elsewhere: readiness.gate("installed-elsewhere"),
                certificate: readiness.gate("certificate"),
                ca_bundle: readiness.gate("ca-bundle"),
            },
        }
    }
}

/// Opens the gates of the identity and of the caches as soon as their conditions hold.
async fn open_first_gates(
    client: Client,
    (identity_gate, caches_gate): (Gate, Gate),
    user: String,
    caches: Vec<Caches>,
    classes: Arc<Classes>,
) -> anyhow::Result<()> {
    check_identity(&client, &user).await?;
    identity_gate.open();
    for caches in &caches {
        caches.complete.cancelled().await;
    }
    classes.are_complete().await;
    caches_gate.open();
    Ok(())
}

/// Checks that the operator is the user that the webhook configurations exempt. Otherwise its own writes would be
/// refused. Waits for an API server that does not answer.
async fn check_identity(client: &Client, expected: &str) -> anyhow::Result<()> {
    let mut reported = None;
    loop {
        match own_user_name(client).await {
            Ok(user) if user == expected => return Ok(()),
            Ok(user) => bail!(
                "connected as \"{user}\", but the webhook configurations exempt \"{expected}\": use that identity, or --user"
            ),
            Err(error) => {
                let error = api_error::message(&error);
                if reported.as_ref() != Some(&error) {
                    tracing::warn!(
                        error,
                        "cannot ask the API server for the operator's identity; trying again"
                    );
                }
                reported = Some(error);
            }
        }
        sleep(IDENTITY_RETRY).await;
    }
}

async fn own_user_name(client: &Client) -> kube::Result<String> {
    let api: Api<SelfSubjectReview> = Api::all(client.clone());
    let review = api.create(&PostParams::default(), &SelfSubjectReview::default()).await?;
    let user = review.status.and_then(|status| status.user_info).and_then(|user| user.username);
    Ok(user.unwrap_or_default())
}
