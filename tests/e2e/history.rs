//! Clients that write values which no other write has, read them, and record what they are told. They repeat no write.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use anyhow::Context;
use testbed::history::{self, Anomaly, Outcome, Read, Write};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};
use tokio_postgres::Client;

use crate::cluster::PATIENCE;
use crate::journal::{Gateway, column, in_words};

const PAUSE: Duration = Duration::from_millis(200);
const STATEMENT_TIMEOUT: Duration = Duration::from_secs(3);
const READ_TIMEOUT: Duration = Duration::from_secs(20);
/// A server that becomes the primary again has a new start time or a new timeline.
const TABLE: &str = "create table history (value bigint primary key, writer text not null default \
                     pg_postmaster_start_time()::text || ' ' || left(pg_walfile_name(pg_current_wal_lsn()), 8))";
/// Beginnings of the error codes which say that nothing was committed: constraints, read-only servers, rollbacks, rights,
/// resources, a server that takes no connections, and the failover buffer of Multigres.
const REFUSALS: [&str; 9] = ["23", "25", "40001", "40P01", "42", "53", "57P03", "MTB", "MTF"];

/// Clients that work until they are dropped.
pub struct Clients {
    gateways: Vec<Gateway>,
    record: Arc<Mutex<Record>>,
    tasks: JoinSet<()>,
}

#[derive(Default)]
struct Record {
    /// The value of a write is its index. It is `Unknown` until it has an answer.
    writes: Vec<Write>,
    newest: Option<i64>,
    stale_reads: usize,
    direct_reads: DirectReads,
}

/// The reads of instances that have called themselves the primary, which is all that `uri_direct` asks.
#[derive(Clone, Copy, Debug, Default)]
pub struct DirectReads {
    pub all: usize,
    /// Those that lacked an acknowledged write.
    pub stale: usize,
    /// The longest time for which such a write had been acknowledged.
    pub oldest: Duration,
}

impl Clients {
    /// Starts one client for each gateway.
    pub async fn start(gateways: Vec<Gateway>) -> anyhow::Result<Self> {
        Self::with_patient(gateways, &[]).await
    }

    /// Like [`Self::start`]. The clients with these indexes never time out, and keep their sessions after errors.
    pub async fn with_patient(gateways: Vec<Gateway>, patient: &[usize]) -> anyhow::Result<Self> {
        let (record, mut tasks) = (Arc::default(), JoinSet::new());
        for statement in ["drop table if exists history", TABLE] {
            session(&gateways).await?.batch_execute(statement).await.map_err(in_words)?;
        }
        for (client, gateway) in gateways.iter().enumerate() {
            tasks.spawn(work(client, gateway.clone(), patient.contains(&client), Arc::clone(&record)));
        }
        Ok(Self { gateways, record, tasks })
    }

    /// Adds a client for each of these instances, which reads for as long as that is a primary.
    pub fn read_directly(&mut self, instances: Vec<Gateway>) {
        for instance in instances {
            self.tasks.spawn(read_directly(instance, Arc::clone(&self.record)));
        }
    }

    pub fn direct_reads(&self) -> DirectReads {
        lock(&self.record).direct_reads
    }

    /// All writes so far.
    pub fn writes(&self) -> Vec<Write> {
        lock(&self.record).writes.clone()
    }

    /// Number of reads so far that lacked the newest acknowledged value.
    pub fn stale_reads(&self) -> usize {
        lock(&self.record).stale_reads
    }

    /// The longest time since `from` in which none of these clients could write.
    pub fn longest_pause(&self, clients: &[usize], from: Instant) -> Duration {
        history::longest_pause(&lock(&self.record).writes, clients, from, Instant::now())
    }

    /// Waits until each of these clients has written without a pause for some seconds.
    pub async fn until_steady(&self, clients: &[usize]) -> anyhow::Result<()> {
        const STEADY: Duration = Duration::from_secs(8);
        let steady = async {
            loop {
                let from = Instant::now();
                sleep(STEADY).await;
                if clients.iter().all(|client| self.longest_pause(&[*client], from) < STATEMENT_TIMEOUT) {
                    return;
                }
            }
        };
        timeout(PATIENCE, steady).await.context("writes do not return")
    }

    /// Waits until each client has an acknowledgment for a write that it sends from now on.
    pub async fn until_all_write(&self) -> anyhow::Result<()> {
        let earlier = lock(&self.record).writes.len();
        let has_written = |client: usize| {
            let is_own =
                |write: &Write| write.client == client && matches!(write.outcome, Outcome::Acknowledged(_));
            lock(&self.record).writes[earlier..].iter().any(is_own)
        };
        let written = async {
            while !(0..self.gateways.len()).all(has_written) {
                sleep(PAUSE).await;
            }
        };
        timeout(PATIENCE, written).await.context("writes do not return")
    }

    /// Reads all values, and checks the whole history.
    pub async fn anomalies(&self) -> anyhow::Result<Vec<Anomaly>> {
        let read = async {
            loop {
                let (client, sent) = (session(&self.gateways).await?, Instant::now());
                if let Ok(Ok(values)) =
                    timeout(READ_TIMEOUT, column(&client, "select value from history")).await
                {
                    let values = values.iter().map(|value| value.parse()).collect::<Result<_, _>>()?;
                    return anyhow::Ok(Read { sent, values });
                }
                sleep(PAUSE).await;
            }
        };
        let read = timeout(PATIENCE, read).await.context("the values cannot be read")??;
        Ok(history::anomalies(&lock(&self.record).writes, &read).into_iter().collect())
    }

    /// Deletes an acknowledged value and adds one that no client has sent. Returns the anomalies that this must cause.
    pub async fn plant_anomalies(&self) -> anyhow::Result<Vec<Anomaly>> {
        let lost = lock(&self.record).newest.context("no write was acknowledged")?;
        let plant = format!("update history set value = -1 where value = {lost}");
        session(&self.gateways).await?.batch_execute(&plant).await.map_err(in_words)?;
        Ok(vec![Anomaly::Lost(lost), Anomaly::Unwanted(-1)])
    }
}

fn lock(record: &Mutex<Record>) -> MutexGuard<'_, Record> {
    record.lock().unwrap_or_else(PoisonError::into_inner)
}

/// A session through the first gateway that accepts one.
async fn session(gateways: &[Gateway]) -> anyhow::Result<Client> {
    let connected = async {
        loop {
            for gateway in gateways {
                if let Ok(client) = gateway.connect().await {
                    return client;
                }
            }
            sleep(PAUSE).await;
        }
    };
    timeout(PATIENCE, connected).await.context("no gateway accepts a session")
}

/// Writes and reads in turns. A client that is not patient opens a new session after each error.
async fn work(client: usize, gateway: Gateway, is_patient: bool, record: Arc<Mutex<Record>>) {
    let limit = if is_patient { Duration::MAX } else { STATEMENT_TIMEOUT };
    loop {
        if let Ok(session) = gateway.connect().await {
            // A fault that begins in the pause meets a write.
            while (write(client, &session, limit, &record).await && read(&session, limit, &record).await)
                || (is_patient && !session.is_closed())
            {
                sleep(PAUSE).await;
            }
        }
        sleep(PAUSE).await;
    }
}

/// Returns true if the write was acknowledged.
async fn write(client: usize, session: &Client, limit: Duration, record: &Mutex<Record>) -> bool {
    let (index, value) = {
        let (writes, now) = (&mut lock(record).writes, Instant::now());
        let (index, value) = (writes.len(), writes.len().try_into().unwrap());
        writes.push(Write { value, client, sent: now, ended: now, outcome: Outcome::Unknown });
        (index, value)
    };
    let insert = format!("insert into history (value) values ({value}) returning writer");
    let is_refusal = |code: &str| REFUSALS.iter().any(|refusal| code.starts_with(refusal));
    let outcome = match timeout(limit, column(session, &insert)).await {
        Ok(Ok(writer)) => Outcome::Acknowledged(writer.concat()),
        Ok(Err(error)) if error.code().is_some_and(|code| is_refusal(code.code())) => {
            Outcome::Refused(in_words(error).to_string())
        }
        Ok(Err(_)) | Err(_) => Outcome::Unknown,
    };
    let is_acknowledged = matches!(outcome, Outcome::Acknowledged(_));
    let mut record = lock(record);
    (record.writes[index].ended, record.writes[index].outcome) = (Instant::now(), outcome);
    if is_acknowledged {
        record.newest = Some(value);
    }
    is_acknowledged
}

/// Reads the newest value that was acknowledged to any client. Returns true if the read got an answer.
async fn read(session: &Client, limit: Duration, record: &Mutex<Record>) -> bool {
    let Some(newest) = lock(record).newest else { return true };
    let select = format!("select value from history where value = {newest}");
    let Ok(Ok(found)) = timeout(limit, column(session, &select)).await else { return false };
    lock(record).stale_reads += usize::from(found.is_empty());
    true
}

/// Keeps its session while it can, and opens a new one after each error.
async fn read_directly(instance: Gateway, record: Arc<Mutex<Record>>) {
    const NEWEST: &str =
        "select coalesce((select max(value) from history), -1) where not pg_is_in_recovery()";
    loop {
        sleep(PAUSE).await;
        let Ok(session) = instance.connect().await else { continue };
        while let sent = Instant::now()
            && let Ok(Ok(found)) = timeout(STATEMENT_TIMEOUT, column(&session, NEWEST)).await
        {
            if let Some(newest) = found.first().and_then(|value| value.parse::<i64>().ok()) {
                let Record { writes, direct_reads, .. } = &mut *lock(&record);
                let later = writes.iter().rev().take_while(|write| write.value > newest);
                let missed = later
                    .filter(|write| matches!(write.outcome, Outcome::Acknowledged(_)) && write.ended < sent);
                let age = missed.map(|write| sent - write.ended).max();
                direct_reads.all += 1;
                direct_reads.stale += usize::from(age.is_some());
                direct_reads.oldest = direct_reads.oldest.max(age.unwrap_or_default());
            }
            sleep(PAUSE / 2).await;
        }
    }
}
