//! The two servers of the operator: admission over TLS, and plain HTTP for the kubelet and Prometheus.
//!
//! If an API server cannot reach a webhook, it refuses its users' changes. So a shutdown must not drop requests: the
//! replica first becomes not ready, continues to answer while endpoints are updated, asks clients to reconnect
//! elsewhere, and only then stops, within a limited time.

mod accept;
mod ops;
mod read_timeout;
pub(crate) mod readiness;
#[cfg(test)]
mod tests;

use std::io;
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::extract::{Request, State};
use axum::http::header::CONNECTION;
use axum::http::{HeaderValue, Version};
use axum::middleware::{Next, from_fn_with_state};
use axum::response::Response;
use axum_server::Handle;
use axum_server::accept::DefaultAcceptor;
use axum_server::tls_rustls::{RustlsAcceptor, RustlsConfig};
use hyper_util::rt::TokioTimer;
use prometheus_client::metrics::counter::Counter;
use rustls::ServerConfig;
use tokio_util::sync::CancellationToken;

pub use readiness::{Gate, Readiness};

use crate::metrics::Metrics;
use accept::Guarded;

/// Default address for admission requests.
pub const WEBHOOK_ADDRESS: &str = "[::]:9443";
/// Default address of the metrics and of the readiness.
pub const OPS_ADDRESS: &str = "[::]:8080";

/// Time limit of a TLS handshake.
const HANDSHAKE: Duration = Duration::from_secs(10);

/// Time after which an idle connection is closed. Kubernetes' clients close idle connections after 90 s. This is
/// longer, so that they close first: a request fails if the server closes its connection at the same moment.
const IDLE: Duration = Duration::from_mins(2);

/// Arguments of the servers: addresses and time limits of a shutdown.
#[derive(Clone, Debug, clap::Args)]
pub struct ServerArgs {
    /// Address of the admission webhooks (HTTPS); port 0 selects a free port
    #[arg(long, value_name = "IP:PORT", default_value = WEBHOOK_ADDRESS)]
    pub webhook_address: SocketAddr,
    /// Address of /livez, /readyz and /metrics (HTTP); port 0 selects a free port
    #[arg(long, value_name = "IP:PORT", default_value = OPS_ADDRESS)]
    pub ops_address: SocketAddr,
    /// Time for which the operator continues to answer after SIGTERM, until API servers use other replicas
    #[arg(long, value_name = "DURATION", default_value = "10s", value_parser = duration)]
    pub drain: Duration,
    /// Time for open requests to finish after that
    #[arg(long, value_name = "DURATION", default_value = "10s", value_parser = duration)]
    pub grace: Duration,
}

/// Reads a duration such as `5s`.
pub(crate) fn duration(text: &str) -> Result<Duration, jiff::Error> {
    text.parse::<jiff::SignedDuration>()?.try_into()
}

/// Reason why the server cannot run.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The address is in use, or does not belong to this host.
    #[error("cannot listen on {address}: {source}")]
    Bind {
        /// The requested address.
        address: SocketAddr,
        /// The system's error.
        source: io::Error,
    },
    /// A listener has failed.
    #[error("serving: {0}")]
    Serve(#[from] io::Error),
}

/// Both servers, which accept connections but do not answer yet.
#[derive(Debug)]
pub struct Server {
    admission: TcpListener,
    ops: TcpListener,
    addresses: Addresses,
    drain: Duration,
    grace: Duration,
    idle: Duration,
}

/// Addresses of the servers, including the ports that the system has chosen.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Addresses {
    /// Admission, over TLS.
    pub admission: SocketAddr,
    /// Probes and metrics.
    pub ops: SocketAddr,
}

/// Services behind the servers.
#[derive(Debug)]
pub struct Services {
    /// The webhooks.
    pub admission: Router,
    /// TLS in front of the webhooks.
    pub tls: ServerConfig,
    /// Readiness for `/readyz`. The server adds the gate `serving`.
    pub readiness: Readiness,
    /// Metrics for `/metrics`.
    pub metrics: Arc<Metrics>,
}

impl Server {
    /// Listens on both addresses. Connections wait until [`Server::run`] is called.
    pub fn bind(args: &ServerArgs) -> Result<Self, Error> {
        let (admission, ops) = (listen(args.webhook_address)?, listen(args.ops_address)?);
        let addresses = Addresses { admission: admission.local_addr()?, ops: ops.local_addr()? };
        Ok(Self { admission, ops, addresses, drain: args.drain, grace: args.grace, idle: IDLE })
    }

    /// Addresses of the servers.
    pub fn addresses(&self) -> Addresses {
        self.addresses
    }

    /// Answers until `shutdown`, and then as long as needed to stop without refusing a request.
    pub async fn run(self, services: Services, shutdown: CancellationToken) -> Result<(), Error> {
        let Services { admission, tls, readiness, metrics } = services;
        let serving = readiness.gate("serving");
        let (admission_handle, ops_handle) = (Handle::new(), Handle::new());

        let tls = RustlsAcceptor::new(RustlsConfig::from_config(Arc::new(tls))).handshake_timeout(HANDSHAKE);
        let tls = Guarded { inner: tls, idle: self.idle, failures: metrics.tls_failures() };
        let plain = Guarded { inner: DefaultAcceptor, idle: self.idle, failures: Counter::default() };
        let admission = admission.layer(from_fn_with_state(shutdown.clone(), close_when_stopping));
        let admission = server(self.admission, tls, &admission_handle)?.serve(admission.into_make_service());
        let ops = ops::router(readiness, metrics).into_make_service();
        let ops = server(self.ops, plain, &ops_handle)?.serve(ops);

        serving.open();
        tracing::info!(admission = %self.addresses.admission, ops = %self.addresses.ops, "listening");
        let stopping = async {
            shutdown.cancelled().await;
            serving.close();
            tracing::info!(drain = ?self.drain, grace = ?self.grace, "stopping");
            tokio::time::sleep(self.drain).await;
            admission_handle.graceful_shutdown(Some(self.grace));
            Ok(())
        };
        // Keep the probes running until admission has ended, so that the kubelet sees that the replica is not ready.
        let admission = async {
            let served = admission.await;
            ops_handle.shutdown();
            served
        };
        tokio::try_join!(admission, ops, stopping)?;
        Ok(())
    }
}

/// Listens on an address. If it is the IPv6 wildcard and the host has no IPv6, uses the IPv4 wildcard instead.
fn listen(address: SocketAddr) -> Result<TcpListener, Error> {
    let of_ipv4 = |error| match address {
        SocketAddr::V6(all) if all.ip().is_unspecified() => {
            TcpListener::bind((Ipv4Addr::UNSPECIFIED, all.port()))
        }
        _ => Err(error),
    };
    let listener = TcpListener::bind(address).or_else(of_ipv4).and_then(|listener| {
        listener.set_nonblocking(true)?;
        Ok(listener)
    });
    listener.map_err(|source| Error::Bind { address, source })
}

fn server<A>(
    listener: TcpListener,
    acceptor: Guarded<A>,
    handle: &Handle<SocketAddr>,
) -> io::Result<axum_server::Server<SocketAddr, Guarded<A>>> {
    let idle = acceptor.idle;
    let mut server = axum_server::from_tcp(listener)?.acceptor(acceptor).handle(handle.clone());
    server.http_builder().http1().timer(TokioTimer::new()).header_read_timeout(idle);
    Ok(server)
}

/// Asks HTTP/1.1 clients to close their connections, because they would otherwise send further requests to a server
/// that is about to stop. HTTP/2 has a frame for this, and forbids the header.
async fn close_when_stopping(
    State(leaving): State<CancellationToken>,
    request: Request,
    next: Next,
) -> Response {
    let version = request.version();
    let mut response = next.run(request).await;
    if version <= Version::HTTP_11 && leaving.is_cancelled() {
        response.headers_mut().insert(CONNECTION, HeaderValue::from_static("close"));
    }
    response
}
