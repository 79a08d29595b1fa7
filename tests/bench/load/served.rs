//! The measured server. It runs in its own process, so that its CPU time and memory can be measured.

use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::net::SocketAddr;
use std::process::{Child, Command, Stdio};
use std::sync::Arc;

use anyhow::Context;
use axum::Json;
use axum::body::Bytes;
use axum::routing::post;
use multigres_operator::metrics::Metrics;
use multigres_webhooks::wire::router::{AppState, router};
use rustix::thread::{CpuSet, sched_setaffinity};
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tokio_util::sync::CancellationToken;

use crate::listening::Listening;
use crate::reviews::admission;
use crate::usage::Usage;

/// Cores of the server and of its clients. On a machine with one core, they share it.
const SERVER_CORE: usize = 0;
pub const CLIENT_CORE: usize = 1;

/// Path at which reviews are read and allowed without a check. This is the baseline of TLS, HTTP and the body.
pub const BASELINE_PATH: &str = "/baseline";

/// Data about a server that its clients need.
#[derive(Deserialize, Serialize)]
struct Hello {
    address: SocketAddr,
    authority: String,
}

/// Pins this process to one core.
pub fn pin(core: usize) -> anyhow::Result<()> {
    let mut cores = CpuSet::new();
    cores.set(core % std::thread::available_parallelism()?);
    sched_setaffinity(None, &cores).context("cannot be pinned to a core")
}

/// Serves admission like the operator, but without knowledge of a cluster, until the parent process ends.
pub fn serve() -> anyhow::Result<()> {
    pin(SERVER_CORE)?;
    // The operator has the same runtime, which `tokio::main` creates.
    tokio::runtime::Runtime::new()?.block_on(async {
        let metrics = Arc::new(Metrics::new());
        let state = AppState { metrics: metrics.clone(), ..AppState::new(admission()) };
        let admission = router(state).route(BASELINE_PATH, post(baseline));
        let server = Listening::new(admission, metrics)?;
        let hello = Hello { address: server.address, authority: server.authority.clone() };
        println!("{}", serde_json::to_string(&hello)?);
        std::io::stdout().flush()?;

        let shutdown = CancellationToken::new();
        let parent = shutdown.clone();
        std::thread::spawn(move || {
            // The parent writes nothing, so this returns when the parent ends.
            let _ = std::io::stdin().read_line(&mut String::new());
            parent.cancel();
        });
        server.run(shutdown).await
    })
}

async fn baseline(_: Bytes) -> Json<Value> {
    Json(json!({"response": {"allowed": true}}))
}

/// A server that runs until this value is dropped.
pub struct Served {
    process: Child,
    pub address: SocketAddr,
    pub authority: CertificateDer<'static>,
}

impl Served {
    pub fn start() -> anyhow::Result<Self> {
        let mut process = Command::new(std::env::current_exe()?)
            .arg("serve")
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .context("the server does not start")?;
        let mut line = String::new();
        BufReader::new(process.stdout.take().context("no output")?).read_line(&mut line)?;
        let hello: Hello = serde_json::from_str(&line).context("the server says something else")?;
        let authority = CertificateDer::from_pem_slice(hello.authority.as_bytes())?;
        Ok(Self { process, address: hello.address, authority })
    }

    /// Resource usage of the server since its start.
    pub fn usage(&self) -> anyhow::Result<Usage> {
        Usage::of(self.process.id())
    }

    /// Resets the measured peak of the memory.
    pub fn forget_peak(&self) -> anyhow::Result<()> {
        fs::write(format!("/proc/{}/clear_refs", self.process.id()), "5").context("clear_refs")
    }
}

impl Drop for Served {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}
