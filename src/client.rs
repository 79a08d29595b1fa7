//! The operator's clients for the API server: their time limits, their user agent, and the fence that stops writes
//! when leadership ends.
//!
//! Every call gets its time limit here, so callers need none of their own. The client does not retry, because the
//! caller can decide again with newer information.

mod eviction;
mod limits;
mod proxy;
mod server_clock;
#[cfg(test)]
mod tests;

use std::path::Path;
use std::time::Duration;

use anyhow::{Context, bail};
use axum::http::HeaderValue;
use axum::http::header::USER_AGENT;
use kube::client::ClientBuilder;
use kube::config::{KubeConfigOptions, Kubeconfig};
use kube::{Client, Config};
use multigres_webhooks::report::quote;
use multigres_webhooks::rules::text::advice;

use crate::leader_election::Fence;
use crate::metrics::ApiRequests;
use crate::times::LEASE_CALL;
pub use eviction::evict;
use limits::Limits;
pub use limits::{Fenced, TimedOut};
pub use server_clock::{ServerClock, WrongClock};

/// Longest duration of a call, including its response. For a watch, it is the time until the response begins.
/// Followed logs have no limit.
const CALL: Duration = Duration::from_secs(20);
/// Longest time to open a connection.
const CONNECT: Duration = Duration::from_secs(5);

/// True if a call failed because the API server did not answer in time.
pub fn timed_out(error: &kube::Error) -> bool {
    matches!(error, kube::Error::Service(cause) if cause.is::<TimedOut>())
}

/// Creates clients that share a configuration but no connections.
#[derive(Clone, Debug)]
pub struct Clients {
    config: Config,
    requests: ApiRequests,
    server_clock: ServerClock,
}

impl Clients {
    /// Reads the connection settings from the file if one is given, otherwise from KUBECONFIG or the pod's
    /// ServiceAccount. The user agent of every request contains the identity of this process in the leader election.
    pub async fn configure(kubeconfig: Option<&Path>, identity: &str) -> anyhow::Result<Self> {
        Self::new(read(kubeconfig, None).await?, identity)
    }

    /// Creates clients with a configuration that was read before.
    pub fn new(mut config: Config, identity: &str) -> anyhow::Result<Self> {
        let agent = format!("multigres-operator/{} ({identity})", env!("CARGO_PKG_VERSION"));
        let agent = HeaderValue::from_str(&agent).with_context(|| format!("user agent {agent:?}"))?;
        config.headers.push((USER_AGENT, agent));
        config.default_retry = false;
        config.connect_timeout = Some(CONNECT);
        Ok(Self { config, requests: ApiRequests::default(), server_clock: ServerClock::default() })
    }

    /// Counts the calls of all clients that are created from now on.
    #[must_use]
    pub fn counted(self, requests: ApiRequests) -> Self {
        Self { requests, ..self }
    }

    /// The clock of the API server, as the responses to all these clients show it.
    pub fn server_clock(&self) -> ServerClock {
        self.server_clock.clone()
    }

    /// A client for calls that do not depend on leadership.
    pub fn calls(&self) -> anyhow::Result<Client> {
        self.build(CALL, Some(CALL), None)
    }

    /// A client whose writes fail as soon as this process no longer leads.
    pub fn fenced_calls(&self, fence: Fence) -> anyhow::Result<Client> {
        self.build(CALL, Some(CALL), Some(fence))
    }

    /// A client for calls about the Lease. It has its own connection, so that other calls do not delay these.
    pub fn lease_calls(&self) -> anyhow::Result<Client> {
        self.build(LEASE_CALL, Some(LEASE_CALL), None)
    }

    /// A client for watches, whose connections may be idle for as long as the watch lasts.
    pub fn watches(&self) -> anyhow::Result<Client> {
        self.build(CALL, None, None)
    }

    fn build(&self, call: Duration, read: Option<Duration>, fence: Option<Fence>) -> anyhow::Result<Client> {
        // Close a connection that has not received an answer for this long, even if it is idle. So after a network
        // failure, no call uses a dead connection. The time counts from each request.
        let mut config = self.config.clone();
        config.read_timeout = read;
        config.reset_reader_on_write = true;
        config.write_timeout = Some(call);
        let builder = ClientBuilder::try_from(config).context("Kubernetes client")?;
        let (requests, server_clock) = (self.requests.clone(), self.server_clock());
        Ok(builder.with_layer(&Limits { call, fence, requests, server_clock }).build())
    }
}

/// Reads the connection settings. Without a file, they are those of KUBECONFIG or `~/.kube/config`. Without a context,
/// they are those of the current one, and inside a pod those of its ServiceAccount.
pub async fn read(path: Option<&Path>, context: Option<&str>) -> anyhow::Result<Config> {
    match read_kubeconfig(path, context).await {
        Err(error) if path.is_none() && context.is_none() => {
            Config::incluster().map_err(|_| error.context("no kubeconfig and not in a cluster"))
        }
        result => result,
    }
}

async fn read_kubeconfig(path: Option<&Path>, context: Option<&str>) -> anyhow::Result<Config> {
    let kubeconfig = match path {
        None => Kubeconfig::read().context("kubeconfig")?,
        Some(path) => Kubeconfig::read_from(path).with_context(|| path.display().to_string())?,
    };
    if let Some(context) = context {
        check_context(context, &kubeconfig)?;
    }
    let options = KubeConfigOptions { context: context.map(str::to_owned), ..KubeConfigOptions::default() };
    let file = || path.map_or_else(|| "kubeconfig".to_owned(), |path| path.display().to_string());
    let written = written_proxy(&kubeconfig, context).cloned();
    let mut config = Config::from_custom_kubeconfig(kubeconfig, &options).await.with_context(file)?;
    config.proxy_url =
        proxy::choose(&config.cluster_url, written.as_deref(), |name| std::env::var(name).ok()).context(
            "the address of the proxy is not a URL; correct HTTPS_PROXY, or proxy-url of the kubeconfig",
        )?;
    Ok(config)
}

/// The `proxy-url` of a context's cluster.
fn written_proxy<'k>(kubeconfig: &'k Kubeconfig, context: Option<&str>) -> Option<&'k String> {
    let name = context.or(kubeconfig.current_context.as_deref())?;
    let context = kubeconfig.contexts.iter().find(|context| context.name == name)?.context.as_ref()?;
    let cluster = kubeconfig.clusters.iter().find(|cluster| cluster.name == context.cluster)?;
    cluster.cluster.as_ref()?.proxy_url.as_ref()
}

fn check_context(name: &str, kubeconfig: &Kubeconfig) -> anyhow::Result<()> {
    let contexts = || kubeconfig.contexts.iter().map(|context| context.name.as_str());
    if contexts().any(|context| context == name) {
        return Ok(());
    }
    bail!("the kubeconfig has no context {}; {}", quote(name), advice(name, contexts()))
}
