//! A proxy between a client and the API server, in which tests can inject faults.
//!
//! The client uses [`Proxy::kubeconfig`], and connects to a loopback port with plain HTTP. The proxy connects to
//! the API server with TLS, and forwards the client's bearer token. It does not delay watches.
//!
//! There are two kinds of faults. [`Proxy::set`] and [`Proxy::cut`] affect the network: connections are refused,
//! stall, or break. [`Proxy::inject`] affects single requests: a predicate selects them, and an [`Answer`] replaces
//! their response.

mod connection;
mod fault;
mod request;

use std::convert::Infallible;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use kube::Client;
use kube::config::AuthInfo;
use serde_json::Value;
use tokio::net::TcpListener;
use tokio::sync::watch;

use crate::background::Background;
use crate::kubeconfig::{client_config, write_private};
use crate::ports;

pub use fault::{Answer, Fault};
pub use request::Request;

use connection::Connection;
use fault::Faults;

/// Interval between attempts to listen on the port again.
const REBIND_INTERVAL: Duration = Duration::from_millis(20);

/// State of the network between the client and the API server.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Network {
    /// Everything works.
    Pass,
    /// The port is closed, and existing connections break.
    Refuse,
    /// Connections are accepted and stay open, but no data passes in either direction.
    Stall,
}

/// A proxy in front of the API server. It ends when it is dropped.
pub struct Proxy {
    kubeconfig: PathBuf,
    shared: Arc<Shared>,
    _thread: Background,
}

/// State that the test changes, and that all connections follow.
struct Shared {
    network: watch::Sender<Network>,
    /// Counter that breaks all connections when it increases.
    cuts: watch::Sender<u64>,
    faults: Faults,
}

impl Proxy {
    /// Starts a proxy for the user of a kubeconfig. The user must have a token, because a certificate cannot be
    /// forwarded.
    pub async fn start(kubeconfig: &Path) -> anyhow::Result<Self> {
        let mut config = client_config(kubeconfig).await?;
        config.auth_info = AuthInfo::default();
        config.read_timeout = None;
        let listener = ports::listen(Ipv4Addr::LOCALHOST.into())?;
        listener.set_nonblocking(true)?;
        let address = listener.local_addr()?;
        let proxied = kubeconfig.with_extension(format!("proxy-{}", address.port()));
        write_private(&proxied, &redirected(kubeconfig, address)?)?;
        let shared = Arc::new(Shared {
            network: watch::Sender::new(Network::Pass),
            cuts: watch::Sender::new(0),
            faults: Faults::default(),
        });
        let served = Arc::clone(&shared);
        let thread = Background::start("proxy", move || {
            let upstream = Client::try_from(config)?;
            let listener = TcpListener::from_std(listener)?;
            Ok(async move {
                let Err(error) = serve(served, upstream, listener, address).await;
                tracing::warn!("the proxy ended: {error}");
            })
        })?;
        Ok(Self { kubeconfig: proxied, shared, _thread: thread })
    }

    /// Kubeconfig of the same user for the proxy.
    pub fn kubeconfig(&self) -> &Path {
        &self.kubeconfig
    }

    /// Changes the state of the network.
    pub fn set(&self, network: Network) {
        self.shared.network.send_replace(network);
    }

    /// Breaks all connections once.
    pub fn cut(&self) {
        self.shared.cuts.send_modify(|cuts| *cuts += 1);
    }

    /// Ends the responses of all watches once. Connections of other requests stay open.
    pub fn drop_watches(&self) {
        self.shared.faults.drop_watches();
    }

    /// Replaces the response to requests that `applies` selects, until the returned fault is dropped. If several
    /// faults apply, the first one wins.
    pub fn inject(
        &self,
        answer: Answer,
        applies: impl Fn(&Request) -> bool + Send + Sync + 'static,
    ) -> Fault {
        self.shared.faults.inject(answer, None, applies)
    }

    /// Replaces the response to the next `times` requests that `applies` selects.
    pub fn inject_times(
        &self,
        times: usize,
        answer: Answer,
        applies: impl Fn(&Request) -> bool + Send + Sync + 'static,
    ) -> Fault {
        self.shared.faults.inject(answer, Some(times), applies)
    }
}

/// A kubeconfig with another server.
fn redirected(kubeconfig: &Path, address: SocketAddr) -> anyhow::Result<String> {
    let mut config: Value = serde_json::from_str(&std::fs::read_to_string(kubeconfig)?)?;
    config
        .pointer("/users/0/user/token")
        .context("the proxy takes a kubeconfig with a token: it cannot pass a certificate on")?;
    config["clusters"][0]["cluster"] = serde_json::json!({ "server": format!("http://{address}") });
    Ok(format!("{config:#}\n"))
}

async fn serve(
    shared: Arc<Shared>,
    upstream: Client,
    listener: TcpListener,
    address: SocketAddr,
) -> anyhow::Result<Infallible> {
    let mut network = shared.network.subscribe();
    let mut listener = listener;
    loop {
        let refused = async {
            // This cannot fail, because `shared` holds the sender.
            let _ = network.wait_for(|network| *network == Network::Refuse).await;
        };
        tokio::select! {
            accepted = listener.accept() => {
                let stream = accepted?.0;
                stream.set_nodelay(true)?;
                let connection = Connection::new(Arc::clone(&shared), upstream.clone());
                tokio::spawn(connection.serve(stream));
                continue;
            }
            () = refused => {}
        }
        drop(listener);
        let _ = network.wait_for(|network| *network != Network::Refuse).await;
        listener = bind(address).await;
    }
}

/// Listens on a port again. Another program may use it for a moment.
async fn bind(address: SocketAddr) -> TcpListener {
    loop {
        match TcpListener::bind(address).await {
            Ok(listener) => return listener,
            Err(_) => tokio::time::sleep(REBIND_INTERVAL).await,
        }
    }
}
