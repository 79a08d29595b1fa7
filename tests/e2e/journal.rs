//! A client that writes continuously and remembers which writes were acknowledged.
//!
//! It behaves as recommended for applications: it uses one session with short timeouts. After an error, it opens a
//! new session and writes the same number again, which is harmless if the first attempt had succeeded. So every
//! number below the current one was acknowledged, and must stay in the table for ever.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use anyhow::{Context, bail};
use k8s_openapi::jiff::Timestamp;
use tokio::task::JoinHandle;
use tokio::time::{MissedTickBehavior, interval, sleep, timeout};
use tokio_postgres::{Client, NoTls, SimpleQueryMessage};

use crate::tls::Verifier;

/// Pause between two writes.
const PAUSE: Duration = Duration::from_millis(20);
const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);
const STATEMENT_TIMEOUT: Duration = Duration::from_secs(3);
/// Shortest time without writes that is reported.
const OUTAGE: Duration = Duration::from_millis(500);
/// Timeout for reading the whole table.
const READ_TIMEOUT: Duration = Duration::from_mins(1);

/// Address, user and table of the writes.
#[derive(Clone)]
pub struct Gateway {
    port: u16,
    database: String,
    user: &'static str,
    table: &'static str,
    /// The password, which may change while a client writes.
    password: Arc<Mutex<String>>,
    /// Verifies the certificate of the gateway. None for connections without TLS.
    verifier: Option<Verifier>,
    connect_timeout: Duration,
}

/// A client that writes until it is dropped.
pub struct Journal {
    gateway: Gateway,
    ledger: Arc<Mutex<Ledger>>,
    writer: JoinHandle<()>,
}

struct Ledger {
    /// Number of acknowledged writes, which is also the first number that is not acknowledged.
    acknowledged: i64,
    /// For each number, the time at which it was first sent.
    sent: Vec<Timestamp>,
    /// For each number, the time at which it was acknowledged.
    answered: Vec<Timestamp>,
    last: Option<Instant>,
    outages: Vec<Gap>,
    /// Times at which the primary itself accepted a write during an outage.
    direct: Vec<Instant>,
    mark: Mark,
}

/// Start of the time that a [`Record`] covers.
struct Mark {
    since: Instant,
    acknowledged: i64,
    longest: Gap,
    failures: BTreeMap<String, usize>,
}

/// A time without an acknowledged write.
#[derive(Clone, Copy, Debug)]
pub struct Gap {
    pub from: Instant,
    pub length: Duration,
}

impl Gap {
    fn is_outage(&self) -> bool {
        self.length >= OUTAGE
    }

    pub fn end(&self) -> Instant {
        self.from + self.length
    }
}

/// Result of the writes since the last mark.
#[derive(Debug)]
pub struct Record {
    pub writes: i64,
    pub longest: Gap,
    /// Errors of failed attempts, and how often each occurred.
    pub failures: BTreeMap<String, usize>,
}

impl Journal {
    pub fn start(gateway: Gateway) -> Self {
        let ledger = Ledger {
            acknowledged: 0,
            sent: Vec::new(),
            answered: Vec::new(),
            last: None,
            outages: Vec::new(),
            direct: Vec::new(),
            mark: Mark::new(0),
        };
        let ledger = Arc::new(Mutex::new(ledger));
        let writer = tokio::spawn(write(gateway.clone(), Arc::clone(&ledger)));
        Self { gateway, ledger, writer }
    }

    /// Uses this password for new sessions.
    pub fn use_password(&self, password: String) {
        *self.gateway.password.lock().unwrap_or_else(PoisonError::into_inner) = password;
    }

    /// The address and the login of the writes.
    pub fn gateway(&self) -> Gateway {
        self.gateway.clone()
    }

    /// Stops writing.
    pub fn stop(&self) {
        self.writer.abort();
    }

    /// Stops writing, and no longer counts the time without writes as an outage.
    pub fn retire(&self) {
        self.stop();
        lock(&self.ledger).last = None;
    }

    /// Starts a new record.
    pub fn mark(&self) {
        let mut ledger = lock(&self.ledger);
        ledger.mark = Mark::new(ledger.acknowledged);
    }

    pub fn record(&self) -> Record {
        let mut ledger = lock(&self.ledger);
        ledger.end_gap(Instant::now());
        let mark = &ledger.mark;
        Record {
            writes: ledger.acknowledged - mark.acknowledged,
            longest: mark.longest,
            failures: mark.failures.clone(),
        }
    }

    /// Every time without writes since the first write.
    pub fn outages(&self) -> Vec<Gap> {
        let current = self.outage();
        lock(&self.ledger).outages.iter().copied().chain(current).collect()
    }

    /// The current time without writes, if there is one.
    pub fn outage(&self) -> Option<Gap> {
        let last = lock(&self.ledger).last?;
        Some(Gap { from: last, length: last.elapsed() }).filter(Gap::is_outage)
    }

    /// Notes that the primary itself has accepted a write while the gateways served none.
    pub fn note_direct_write(&self) {
        lock(&self.ledger).direct.push(Instant::now());
    }

    /// Times at which the primary itself accepted a write while the gateways served none.
    pub fn direct(&self) -> Vec<Instant> {
        lock(&self.ledger).direct.clone()
    }

    /// Number of writes that were acknowledged so far.
    pub fn acknowledged(&self) -> i64 {
        lock(&self.ledger).acknowledged
    }

    /// The possible numbers of rows at a time: all that were acknowledged before it, and none that was sent after it.
    pub fn rows_at(&self, time: Timestamp) -> RangeInclusive<usize> {
        let ledger = lock(&self.ledger);
        ledger.answered.partition_point(|at| *at < time)..=ledger.sent.partition_point(|at| *at <= time)
    }

    /// Reads the table, and returns the acknowledged numbers that are missing.
    pub async fn lost(&self, patience: Duration) -> anyhow::Result<Vec<i64>> {
        let acknowledged = self.acknowledged();
        let read = async {
            loop {
                match self.gateway.read().await {
                    Ok(kept) => return (0..acknowledged).filter(|number| !kept.contains(number)).collect(),
                    Err(_) => sleep(PAUSE).await,
                }
            }
        };
        timeout(patience, read).await.with_context(|| format!("the journal cannot be read in {patience:?}"))
    }
}

impl Drop for Journal {
    fn drop(&mut self) {
        self.stop();
    }
}

impl Mark {
    fn new(acknowledged: i64) -> Self {
        let since = Instant::now();
        let longest = Gap { from: since, length: Duration::ZERO };
        Self { since, acknowledged, longest, failures: BTreeMap::new() }
    }
}

impl Ledger {
    /// Returns the number to write next.
    fn send(&mut self) -> i64 {
        self.sent.resize(self.answered.len() + 1, Timestamp::now());
        self.acknowledged
    }

    fn acknowledge(&mut self) {
        self.answered.push(Timestamp::now());
        let now = Instant::now();
        self.end_gap(now);
        let gap = self.last.map(|last| Gap { from: last, length: now - last });
        self.outages.extend(gap.filter(Gap::is_outage));
        self.last = Some(now);
        self.acknowledged += 1;
    }

    /// Ends the current time without writes. The part before the mark does not count.
    fn end_gap(&mut self, now: Instant) {
        let from = self.last.map_or(self.mark.since, |last| last.max(self.mark.since));
        let length = now - from;
        if length > self.mark.longest.length {
            self.mark.longest = Gap { from, length };
        }
    }
}

fn lock(ledger: &Mutex<Ledger>) -> MutexGuard<'_, Ledger> {
    ledger.lock().unwrap_or_else(PoisonError::into_inner)
}

async fn write(gateway: Gateway, ledger: Arc<Mutex<Ledger>>) {
    let mut pace = interval(PAUSE);
    pace.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut session = None;
    loop {
        pace.tick().await;
        let number = lock(&ledger).send();
        match gateway.insert(&mut session, number).await {
            Ok(()) => lock(&ledger).acknowledge(),
            Err(error) => {
                session = None;
                *lock(&ledger).mark.failures.entry(format!("{error:#}")).or_default() += 1;
            }
        }
    }
}

impl Gateway {
    /// Connects as the superuser.
    pub fn new(port: u16, database: &str, password: String) -> Self {
        let password = Arc::new(Mutex::new(password));
        let database = database.to_owned();
        Self {
            port,
            database,
            user: "postgres",
            table: "journal",
            password,
            verifier: None,
            connect_timeout: CONNECT_TIMEOUT,
        }
    }

    /// Connects as another user, who has their own table.
    pub fn of(self, user: &'static str, table: &'static str) -> Self {
        Self { user, table, ..self }
    }

    /// Connects to another port of the loopback interface.
    pub fn at(self, port: u16) -> Self {
        Self { port, ..self }
    }

    /// Waits this long for a connection.
    pub fn within(self, connect_timeout: Duration) -> Self {
        Self { connect_timeout, ..self }
    }

    /// Connects only with TLS, if the certificate of the gateway is from this authority and contains this name.
    pub fn verifying(self, authority: &str, name: &str) -> anyhow::Result<Self> {
        Ok(Self { verifier: Some(Verifier::new(authority, name)?), ..self })
    }

    async fn insert(&self, session: &mut Option<Client>, number: i64) -> anyhow::Result<()> {
        let client = match session {
            Some(client) => client,
            None => session.insert(self.connect().await?),
        };
        let table = self.table;
        if number == 0 {
            let create = format!("create table if not exists {table} (number bigint primary key)");
            execute(client, &create).await?;
        }
        execute(client, &format!("insert into {table} values ({number}) on conflict do nothing")).await
    }

    async fn read(&self) -> anyhow::Result<BTreeSet<i64>> {
        let client = self.connect().await?;
        let select = format!("select number from {}", self.table);
        let numbers = timeout(READ_TIMEOUT, column(&client, &select)).await??;
        Ok(numbers.iter().filter_map(|number| number.parse().ok()).collect())
    }

    pub async fn connect(&self) -> anyhow::Result<Client> {
        let mut config = tokio_postgres::Config::new();
        config.host("127.0.0.1").port(self.port).user(self.user).dbname(&self.database);
        config.password(self.password.lock().unwrap_or_else(PoisonError::into_inner).as_str());
        let connect = async {
            match &self.verifier {
                None => started(config.connect(NoTls).await),
                Some(verifier) => {
                    let stream = verifier.connect(self.port).await?;
                    started(config.connect_raw(stream, NoTls).await)
                }
            }
        };
        let Ok(connected) = timeout(self.connect_timeout, connect).await else {
            bail!("no connection in {:?}", self.connect_timeout);
        };
        connected
    }
}

/// Lets a connection work in the background. It ends with its client, which reports its errors.
fn started<C>(connected: Result<(Client, C), tokio_postgres::Error>) -> anyhow::Result<Client>
where
    C: Future<Output = Result<(), tokio_postgres::Error>> + Send + 'static,
{
    let (client, connection) = connected.map_err(in_words)?;
    tokio::spawn(connection);
    Ok(client)
}

async fn execute(client: &Client, statement: &str) -> anyhow::Result<()> {
    match timeout(STATEMENT_TIMEOUT, client.batch_execute(statement)).await {
        Ok(done) => done.map_err(in_words),
        Err(_) => bail!("no answer in {STATEMENT_TIMEOUT:?}"),
    }
}

/// The server's error message, which the library's error omits.
pub fn in_words(error: tokio_postgres::Error) -> anyhow::Error {
    match error.as_db_error() {
        Some(error) => {
            let words: Vec<&str> = error.message().split_whitespace().collect();
            anyhow::anyhow!("{}: {}", error.severity(), words.join(" "))
        }
        None => error.into(),
    }
}

/// The first column of a statement's rows.
pub async fn column(session: &Client, statement: &str) -> Result<Vec<String>, tokio_postgres::Error> {
    let messages = session.simple_query(statement).await?;
    let values = messages.iter().filter_map(|message| match message {
        SimpleQueryMessage::Row(row) => row.get(0).map(str::to_owned),
        _ => None,
    });
    Ok(values.collect())
}
