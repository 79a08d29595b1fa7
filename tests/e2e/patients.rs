//! Clients as applications have them: they wait for each statement, and repeat none. One keeps its session, one uses
//! transactions, and one connects for each statement.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use anyhow::{Context, ensure};
use futures::future::try_join_all;
use tokio::task::JoinHandle;
use tokio::time::{sleep, timeout};
use tokio_postgres::Client;
use tokio_util::sync::CancellationToken;

use crate::journal::{Gateway, column, in_words};
use crate::report::Report;

const PAUSE: Duration = Duration::from_millis(50);
const PATIENCE: Duration = Duration::from_secs(40);

/// Clients that write until they are finished or dropped.
pub struct Patients {
    gateway: Gateway,
    stop: CancellationToken,
    writers: Vec<JoinHandle<Writes>>,
}

#[derive(Default)]
struct Writes {
    acknowledged: Vec<String>,
    errors: Vec<String>,
    longest: Duration,
}

impl Patients {
    /// Starts clients that keep their sessions.
    pub async fn start(gateway: Gateway) -> anyhow::Result<Self> {
        Self::with_lifetime(gateway, Duration::MAX).await
    }

    /// Starts clients that renew their sessions after some time, as connection pools do.
    pub async fn with_lifetime(gateway: Gateway, lifetime: Duration) -> anyhow::Result<Self> {
        let (gateway, stop) = (gateway.within(PATIENCE), CancellationToken::new());
        let client = gateway.connect().await?;
        for statement in ["create table if not exists patients (id text)", "delete from patients"] {
            client.batch_execute(statement).await.map_err(in_words)?;
        }
        let kinds = [("session", lifetime), ("transaction", lifetime), ("connection", Duration::ZERO)];
        let writers =
            kinds.map(|(kind, lifetime)| tokio::spawn(write(gateway.clone(), kind, lifetime, stop.clone())));
        Ok(Self { gateway, stop, writers: writers.into() })
    }

    /// Fails if a statement has failed or a write is lost. Returns the longest time without writes.
    pub async fn finish(mut self, report: &Report, what: &str) -> anyhow::Result<Duration> {
        self.stop.cancel();
        let all = try_join_all(std::mem::take(&mut self.writers)).await?;
        let session = self.gateway.connect().await?;
        let kept: BTreeSet<String> = column(&session, "select id from patients").await?.into_iter().collect();
        let acknowledged: Vec<&String> = all.iter().flat_map(|writes| &writes.acknowledged).collect();
        let lost: Vec<_> = acknowledged.iter().filter(|id| !kept.contains(id.as_str())).collect();
        let errors: Vec<&String> = all.iter().flat_map(|writes| &writes.errors).collect();
        let longest = all.iter().map(|writes| writes.longest).max().unwrap_or_default();
        let (writes, failed) = (acknowledged.len(), errors.len());
        report
            .note(&format!("{what}: {writes} patient writes, {failed} failed, longest pause {longest:.1?}"));
        ensure!(lost.is_empty(), "acknowledged and lost: {lost:?}");
        ensure!(failed == 0, "{failed} statements failed: {:?}", errors.iter().collect::<BTreeSet<_>>());
        ensure!(all.iter().all(|writes| !writes.acknowledged.is_empty()), "a client has not written");
        Ok(longest)
    }
}

impl Drop for Patients {
    fn drop(&mut self) {
        self.stop.cancel();
    }
}

async fn write(gateway: Gateway, kind: &str, lifetime: Duration, stop: CancellationToken) -> Writes {
    let (mut writes, mut last) = (Writes::default(), Instant::now());
    let mut session: Option<(Client, Instant)> = None;
    while !stop.is_cancelled() {
        let id = format!("{kind} {}", writes.acknowledged.len() + writes.errors.len());
        let insert = format!("insert into patients values ('{id}')");
        let statements =
            if kind == "transaction" { vec!["begin", &insert, "select 1", "commit"] } else { vec![&*insert] };
        let attempt = async {
            let (client, opened) = match session.take().filter(|(_, opened)| opened.elapsed() < lifetime) {
                Some(session) => session,
                None => (gateway.connect().await?, Instant::now()),
            };
            for statement in statements {
                timeout(PATIENCE, client.batch_execute(statement))
                    .await
                    .context("no answer")?
                    .map_err(in_words)?;
            }
            anyhow::Ok((client, opened))
        };
        match attempt.await {
            Ok(used) => {
                session = Some(used);
                writes.acknowledged.push(id);
                writes.longest = writes.longest.max(std::mem::replace(&mut last, Instant::now()).elapsed());
            }
            Err(error) => writes.errors.push(format!("{kind}: {error:#}")),
        }
        sleep(PAUSE).await;
    }
    writes
}
