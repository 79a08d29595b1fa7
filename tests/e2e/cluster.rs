//! A cluster with a database, and a client that writes to it continuously.

use std::time::{Duration, Instant};

use anyhow::{Context, anyhow, ensure};
use k8s_openapi::api::core::v1::{Namespace, Pod};
use kube::api::{Api, ListParams, PostParams};
use kube::{Client, ResourceExt};
use multigres_crds::labels;
use multigres_crds::v1alpha1::{
    BackupStatus, DatabaseStatus, MultiShard, MultiShardStatus, MultigresCluster, Truth,
};
use testbed::{Kubectl, Node};
use tokio::time::{sleep, timeout};

use crate::components::Components;
use crate::connection::Connection;
use crate::consensus::Consensus;
use crate::journal::{Gateway, Journal};
use crate::report::Report;
use crate::watch::Watch;

/// Timeout for steps that take half a minute on an idle machine.
pub const PATIENCE: Duration = Duration::from_mins(4);
/// Longest delay between the start or end of an outage and its appearance in the status.
pub const NOTICE: Duration = Duration::from_secs(5);
pub const INTERVAL: Duration = Duration::from_millis(250);
/// Interval at which a wait reads the objects again while the watch sees no change.
const UNCHANGED: Duration = Duration::from_secs(1);
pub const POSTGRES: u16 = 5432;
/// PostgreSQL's log file, as a word for a shell. In pods of the first releases, it is in the data directory.
pub const POSTGRES_LOG: &str = "$(ls /data/postgresql.log 2>/dev/null || echo /data/pg_data/postgresql.log)";

/// Runs a client program with the password that is mounted in the pods of the database.
const WITH_PASSWORD: &str = r#"PGPASSWORD=$(cat "$POSTGRES_PASSWORD_FILE") "$0" "$@""#;

/// A statement that counts as a write but changes no row that a client has written.
const WRITE: &str = "insert into journal values (-1) on conflict (number) do update set number = -1";

/// A manifest and the name of its file.
pub struct Manifest {
    pub file: &'static str,
    pub namespace: &'static str,
    pub cluster: &'static str,
    pub database: &'static str,
    pub text: String,
    /// The user's own password. None if the operator generates it.
    pub password: Option<String>,
}

impl Manifest {
    /// Returns the manifest for another namespace.
    pub fn within(self, namespace: &'static str) -> Self {
        let named = |namespace: &str| format!("namespace: {namespace}}}");
        Self { text: self.text.replace(&named(self.namespace), &named(namespace)), namespace, ..self }
    }

    /// Selector for the labels of all objects of the database.
    pub fn selector(&self) -> String {
        format!("{}={},{}={}", labels::CLUSTER, self.cluster, labels::DATABASE, self.database)
    }
}

pub struct Cluster {
    pub manifest: Manifest,
    pub report: Report,
    pub watch: Watch,
    pub journal: Journal,
    /// Time from the first `kubectl apply` to the first write.
    pub first_write: Duration,
    pub components: Components,
    client: Client,
    kubectl: Kubectl,
}

/// State of a cluster at one moment, with the database that clients write to.
pub struct Seen {
    pub cluster: MultigresCluster,
    database: &'static str,
    /// The shards of the database.
    pub shards: Vec<MultiShard>,
    /// The instances of the database.
    pub pods: Vec<Pod>,
}

impl Cluster {
    /// Applies a manifest in a new namespace, and waits until a client can write.
    pub async fn online(node: &Node, report: &Report, manifest: Manifest) -> anyhow::Result<Self> {
        create_namespace(node, manifest.namespace).await?;
        Self::applied(node, report, manifest).await
    }

    /// Applies a manifest in an existing namespace, and waits until everything is Ready.
    pub async fn applied(node: &Node, report: &Report, manifest: Manifest) -> anyhow::Result<Self> {
        let began = Instant::now();
        let cluster = Self::serving(node, report, manifest).await?;
        cluster.settled().await?;
        cluster.report.time(&format!("{}: from apply to Ready", cluster.manifest.cluster), began.elapsed());
        Ok(cluster)
    }

    /// Applies a manifest, and waits until a client can write, even if something is not Ready.
    pub async fn serving(node: &Node, report: &Report, manifest: Manifest) -> anyhow::Result<Self> {
        Self::serving_with(node, report, manifest, Ok).await
    }

    /// Like [`Self::serving`], with a client whose settings `adjust` changes.
    pub async fn serving_with(
        node: &Node,
        report: &Report,
        manifest: Manifest,
        adjust: impl FnOnce(Gateway) -> anyhow::Result<Gateway>,
    ) -> anyhow::Result<Self> {
        let (client, kubectl) = (node.client(), node.kubectl());
        let watch = Watch::start(&client, &manifest, report);
        let began = Instant::now();
        apply(&kubectl, report, &manifest, "").await?;

        let connection = Connection::made(&client, &manifest).await?;
        let port = node.forward_service(manifest.namespace, &connection.service, POSTGRES).await?;
        let password = manifest.password.clone().or(connection.password);
        let password = password.context("the connection Secret has no password")?;
        let journal = Journal::start(adjust(Gateway::new(port, manifest.database, password))?);
        let first_write = Duration::ZERO;
        let components = Components::of(node, manifest.namespace);
        let cluster = Self {
            manifest,
            report: report.clone(),
            watch,
            journal,
            first_write,
            components,
            client,
            kubectl,
        };
        let serves = async {
            cluster.until("servingWrites is True", |seen| seen.database().serving_writes == Truth::True).await
        };
        let writes = async {
            cluster.advance(1).await?;
            let took = began.elapsed();
            report.time(&format!("{}: from apply to the first write", cluster.manifest.cluster), took);
            anyhow::Ok(took)
        };
        let (_, first_write) = tokio::try_join!(serves, writes)?;
        Ok(Self { first_write, ..cluster })
    }

    /// Changes the manifest by replacing text, and applies it.
    pub async fn change(&mut self, changes: &[(&str, &str)]) -> anyhow::Result<()> {
        for (from, to) in changes {
            ensure!(self.manifest.text.contains(from), "{from:?} is not in the manifest");
            self.manifest.text = self.manifest.text.replace(from, to);
        }
        let edits: Vec<String> =
            changes.iter().map(|(from, to)| format!("   # {} → {}", one_line(from), one_line(to))).collect();
        apply(&self.kubectl, &self.report, &self.manifest, &edits.concat()).await.map(drop)
    }

    /// Applies the manifest once more. Returns what kubectl says about the objects.
    pub async fn apply_again(&self) -> anyhow::Result<String> {
        apply(&self.kubectl, &self.report, &self.manifest, "").await
    }

    /// Runs `kubectl` in the cluster's namespace. Fails if the command fails.
    pub async fn kubectl(&self, args: &[&str]) -> anyhow::Result<String> {
        self.kubectl.must(["-n", self.manifest.namespace].iter().chain(args)).await
    }

    /// Runs `kubectl` like [`Self::kubectl`], and adds the command and its output to the report.
    pub async fn show(&self, args: &[&str]) -> anyhow::Result<String> {
        let output = self.kubectl(args).await?;
        self.report.command(&format!("kubectl -n {} {}", self.manifest.namespace, args.join(" ")), &output);
        Ok(output)
    }

    /// Runs SQL with psql in a pod, through the gateway's Service, and adds it to the report.
    pub async fn psql(&self, pod: &str, sql: &str) -> anyhow::Result<String> {
        let connection = Connection::made(&self.client, &self.manifest).await?;
        let url = format!("postgresql://postgres@{}/{}", connection.host, self.manifest.database);
        let output = self.exec(pod, &["sh", "-c", WITH_PASSWORD, "psql", &url, "-c", sql]).await?;
        self.report.command(&format!("psql {url} -c \"{sql}\""), &output);
        Ok(output)
    }

    /// Waits until the host of the connection Secret takes a write.
    pub async fn secret_leads_to_primary(&self, seen: &Seen) -> anyhow::Result<()> {
        let host = &Connection::made(&self.client, &self.manifest).await?.keys["host"];
        let url = format!("postgresql://postgres@{host}/{}?connect_timeout=5", self.manifest.database);
        let (pod, began) = (seen.standby().context("there is no standby")?, Instant::now());
        loop {
            match self
                .exec(&pod, &["sh", "-c", WITH_PASSWORD, "psql", &url, "-c", "select pg_current_xact_id()"])
                .await
            {
                Err(_) if began.elapsed() < PATIENCE => sleep(INTERVAL).await,
                written => return written.map(drop).context("the Secret does not lead to the primary"),
            }
        }
    }

    /// Runs SQL directly in the PostgreSQL of a pod, without a gateway.
    pub async fn local_sql(&self, pod: &str, sql: &str) -> anyhow::Result<String> {
        self.exec(pod, &["sh", "-c", WITH_PASSWORD, "psql", &self.local_url(), "-c", sql]).await
    }

    /// Runs pgbench directly in the PostgreSQL of a pod, without a gateway.
    pub async fn local_pgbench(&self, pod: &str, options: &[&str]) -> anyhow::Result<String> {
        self.pgbench(pod, &self.local_url(), options).await
    }

    /// Transactions per second of pgbench in a pod.
    pub async fn rate(&self, pod: &str, url: &str, options: &[&str]) -> anyhow::Result<f64> {
        let output = self.pgbench(pod, url, options).await?;
        let rate =
            output.lines().find_map(|line| line.strip_prefix("tps = ")?.split(' ').next()?.parse().ok());
        rate.with_context(|| format!("pgbench reports no rate: {output}"))
    }

    async fn pgbench(&self, pod: &str, url: &str, options: &[&str]) -> anyhow::Result<String> {
        self.exec(pod, &[&["sh", "-c", WITH_PASSWORD, "pgbench"], options, &[url]].concat()).await
    }

    pub fn local_url(&self) -> String {
        format!("postgresql://postgres@/{}?host=/data/pg_sockets", self.manifest.database)
    }

    /// Runs a command in the container of PostgreSQL.
    pub async fn exec(&self, pod: &str, command: &[&str]) -> anyhow::Result<String> {
        // An official image gets pgBackRest in this directory.
        let on_path = ["sh", "-c", r#"PATH=$PATH:/multigres/bin exec "$@""#, "sh"];
        self.kubectl(&[&["exec", pod, "-c", "pgctld", "--"][..], &on_path, command].concat()).await
    }

    /// Runs a script in the container of PostgreSQL.
    pub async fn shell_beside_postgres(&self, pod: &str, script: &str) -> anyhow::Result<String> {
        self.exec(pod, &["sh", "-c", script]).await
    }

    pub fn api<K>(&self) -> Api<K>
    where
        K: kube::Resource<Scope = kube::core::NamespaceResourceScope>,
        K::DynamicType: Default,
    {
        Api::namespaced(self.client.clone(), self.manifest.namespace)
    }

    pub async fn see(&self) -> anyhow::Result<Seen> {
        let of_database = self.manifest.selector();
        let poolers = labels::Component::MultiPooler.as_str();
        let of_pools = format!("{of_database},{}={poolers}", labels::COMPONENT);
        let labeled = |selector: &str| ListParams::default().labels(selector);
        Ok(Seen {
            cluster: self.api::<MultigresCluster>().get(self.manifest.cluster).await?,
            database: self.manifest.database,
            shards: self.api::<MultiShard>().list(&labeled(&of_database)).await?.items,
            pods: self.api::<Pod>().list(&labeled(&of_pools)).await?.items,
        })
    }

    /// Waits until a condition holds.
    pub async fn until(&self, what: &str, holds: impl Fn(&Seen) -> bool) -> anyhow::Result<Seen> {
        self.within(PATIENCE, what, holds).await
    }

    /// Waits until a condition holds, with another timeout.
    pub async fn within(
        &self,
        patience: Duration,
        what: &str,
        holds: impl Fn(&Seen) -> bool,
    ) -> anyhow::Result<Seen> {
        let (mut last, mut looked) = (None::<Seen>, None::<Instant>);
        let seen = async {
            loop {
                // Reading all objects four times a second would take a quarter of a small machine.
                if looked.is_none_or(|at| self.watch.has_changed_since(at) || at.elapsed() > UNCHANGED) {
                    looked = Some(Instant::now());
                    match self.see().await {
                        Ok(seen) => last = Some(seen),
                        Err(error) => self.report.note(&format!("the API server: {error:#}")),
                    }
                }
                if let Some(seen) = last.take_if(|seen| holds(seen)) {
                    return seen;
                }
                if let Some(seen) = &last {
                    self.verify_writes(seen).await;
                }
                sleep(INTERVAL).await;
            }
        };
        let seen = timeout(patience, seen).await;
        seen.with_context(|| {
            let status = last.map_or_default(|seen| seen.in_words());
            format!("not in {patience:?}: {what}; the status: {status}")
        })
    }

    /// Waits until this many more writes are acknowledged.
    pub async fn advance(&self, by: i64) -> anyhow::Result<()> {
        let until = self.journal.acknowledged() + by;
        let what = format!("{by} more writes");
        let advanced = self.until(&what, |_| self.journal.acknowledged() >= until).await;
        advanced.map(drop).with_context(|| format!("{:?}", self.journal.record()))
    }

    /// Adds to the report from which backup and WAL an instance has recovered.
    pub async fn show_recovery(&self, pod: &str) -> anyhow::Result<()> {
        let says = "restored log file|left out|ends after|started streaming";
        let search = format!("grep -E '{says}' {POSTGRES_LOG}");
        self.show(&["exec", pod, "-c", "multipooler", "--", "sh", "-c", &search]).await.map(drop)
    }

    /// Waits until an instance has a copy of everything that was acknowledged so far.
    pub async fn copied_to(&self, pod: &str) -> anyhow::Result<()> {
        let acknowledged = self.journal.acknowledged();
        let count = format!("select count(*) from journal where number >= 0 and number < {acknowledged}");
        let copied = async {
            loop {
                let output = self.local_sql(pod, &count).await?;
                if output.split_whitespace().any(|word| word == acknowledged.to_string()) {
                    return anyhow::Ok(());
                }
                sleep(INTERVAL).await;
            }
        };
        // Missing rows are a wrong result, so this is not reported as a timeout, which would be retried.
        timeout(PATIENCE, copied).await.map_err(|_| anyhow!("{pod} has not all that was acknowledged"))?
    }

    /// Writes directly to the primary if the status says that writes are served but the client has made none. A
    /// gateway that has lost a pooler retries after pauses that double from 5 s up to a minute (v0.1.0).
    async fn verify_writes(&self, seen: &Seen) {
        let outage = self.journal.outage().filter(|outage| outage.length > NOTICE);
        let primary = seen.primary().filter(|_| seen.database().serving_writes == Truth::True);
        let Some((outage, primary)) = outage.zip(primary) else { return };
        if let Ok(Ok(_)) = timeout(NOTICE, self.local_sql(primary, WRITE)).await {
            if self.journal.direct().last().is_none_or(|last| *last < outage.from) {
                self.report.note("the primary takes writes, and gateways do not see it yet");
            }
            self.journal.note_direct_write();
        }
    }

    /// Waits until the status says that everything matches the spec.
    pub async fn ready(&self) -> anyhow::Result<Seen> {
        self.until("the cluster is Ready", Seen::is_settled).await
    }

    /// Waits until everything matches the spec, every instance is a full member of its shard, and the status names
    /// the current primary. The status may name the previous primary until the operator has looked at the poolers
    /// again.
    pub async fn settled(&self) -> anyhow::Result<Seen> {
        let mut seen = self.ready().await?;
        let agreed = async {
            loop {
                match Consensus::ask(self).await {
                    Ok(consensus) if seen.agrees_with(&consensus) => break,
                    _ => sleep(INTERVAL).await,
                }
                seen = self.ready().await?;
            }
            anyhow::Ok(())
        };
        timeout(PATIENCE, agreed).await.context("the status is not what the poolers say")??;
        // The status may have changed in the meantime.
        self.ready().await
    }

    pub fn client(&self) -> &Client {
        &self.client
    }
}

impl Seen {
    pub fn shard(&self) -> Option<&MultiShard> {
        self.shards.first()
    }

    pub fn shard_status(&self) -> MultiShardStatus {
        self.shard().and_then(|shard| shard.status.clone()).unwrap_or_default()
    }

    /// True if a condition of the shard has this reason.
    pub fn shard_reports(&self, reason: &str) -> bool {
        self.shard_status().conditions.iter().any(|condition| condition.reason == reason)
    }

    /// The backups of the shard.
    pub fn backups(&self) -> BackupStatus {
        self.shard_status().backup.unwrap_or_default()
    }

    /// The primary according to the status.
    pub fn primary(&self) -> Option<&str> {
        self.shard()?.status.as_ref()?.primary.as_deref()
    }

    /// True if the database has data, according to the status.
    pub fn is_initialized(&self) -> bool {
        self.database().initialized == Truth::True && self.shard().is_some()
    }

    /// A pod that is not the primary.
    pub fn standby(&self) -> Option<String> {
        self.pods.iter().map(ResourceExt::name_any).find(|pod| Some(pod.as_str()) != self.primary())
    }

    pub fn pod(&self, name: &str) -> Option<&Pod> {
        self.pods.iter().find(|pod| pod.metadata.name.as_deref() == Some(name))
    }

    /// The status of the database.
    pub fn database(&self) -> DatabaseStatus {
        let status = self.cluster.status.as_ref();
        status.and_then(|status| status.databases.get(self.database)).cloned().unwrap_or_default()
    }

    pub fn condition(&self, type_: &str) -> Option<(&str, &str, &str)> {
        let conditions = &self.cluster.status.as_ref()?.conditions;
        let condition = conditions.iter().find(|condition| condition.type_ == type_)?;
        Some((&condition.status, &condition.reason, &condition.message))
    }

    pub fn is(&self, type_: &str, status: &str) -> bool {
        self.condition(type_).is_some_and(|(is, ..)| is == status)
    }

    pub fn is_settled(&self) -> bool {
        let status = self.cluster.status.as_ref();
        let database = self.database();
        let pods = i32::try_from(self.pods.len()).ok();
        status.and_then(|status| status.observed_generation) == self.cluster.metadata.generation
            && self.is("Ready", "True")
            && database.serving_writes == Truth::True
            && database.ready_instances == database.desired_instances
            && pods == Some(database.desired_instances)
            && self.pods.iter().all(is_ready)
    }

    /// True if the status names the actual leader, and all instances except readers are in its cohort.
    fn agrees_with(&self, consensus: &Consensus) -> bool {
        let pools = self
            .shard()
            .into_iter()
            .flat_map(|shard| shard.spec.pools.iter().filter(|pool| pool.has_readers()));
        let readers: usize = pools.map(|pool| usize::try_from(pool.replicas).unwrap_or(0)).sum();
        consensus.leader.is_some()
            && consensus.leader.as_deref() == self.primary()
            && i32::try_from(consensus.members + readers).ok() == Some(self.database().desired_instances)
    }

    fn in_words(&self) -> String {
        serde_json::to_string(&self.cluster.status).unwrap_or_default()
    }
}

/// Repeats a step until it succeeds. The instances of several shards overload a small node, so they start slowly, and the
/// orchestrators may replace a primary at any time.
pub async fn patiently<T, F: Future<Output = anyhow::Result<T>>>(step: impl Fn() -> F) -> anyhow::Result<T> {
    let mut last = String::new();
    let repeated = async {
        loop {
            match step().await {
                Ok(value) => return value,
                Err(error) => last = format!("{error:#}"),
            }
            sleep(INTERVAL).await;
        }
    };
    let result = timeout(2 * PATIENCE, repeated).await;
    result.context(last)
}

pub async fn create_namespace(node: &Node, name: &str) -> anyhow::Result<()> {
    let namespace: Namespace = serde_json::from_value(serde_json::json!({ "metadata": { "name": name } }))?;
    Api::all(node.client()).create(&PostParams::default(), &namespace).await?;
    Ok(())
}

pub fn is_ready(pod: &Pod) -> bool {
    let conditions = pod.status.as_ref().and_then(|status| status.conditions.as_ref());
    pod.metadata.deletion_timestamp.is_none()
        && conditions.is_some_and(|all| all.iter().any(|one| one.type_ == "Ready" && one.status == "True"))
}

fn one_line(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

async fn apply(
    kubectl: &Kubectl,
    report: &Report,
    manifest: &Manifest,
    change: &str,
) -> anyhow::Result<String> {
    let output = kubectl.run_with_stdin(["apply", "-f", "-"], &manifest.text).await?;
    let printed = format!("{}{}", output.stdout, output.stderr);
    report.command(&format!("kubectl apply -f {}{change}", manifest.file), &printed);
    ensure!(output.status.success(), "kubectl apply: {printed}");
    Ok(output.stdout)
}
