//! Two databases in one cluster.

use std::collections::BTreeMap;
use std::time::Instant;

use anyhow::{Context, ensure};
use futures::FutureExt;
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;
use kube::api::{Api, ListParams};
use multigres_crds::labels;
use multigres_crds::v1alpha1::{MultiShard, SHARED_GATEWAYS, Truth, UpgradePhase, condition};
use testbed::Node;
use tokio_postgres::{Client, SimpleQueryMessage};

use super::replicas::restarts;
use super::upgrade::upgrade_operator;
use crate::bench::{Bench, delete_namespace, two_cells};
use crate::cluster::{Manifest, PATIENCE, POSTGRES, create_namespace, patiently};
use crate::connection::Connection;
use crate::idle::{self, until};
use crate::journal::{Gateway, Journal};

pub const NAMESPACE: &str = "neighbors";
const USERS: &str = "users_db";
const ORDERS: &str = "orders_db";
/// Port of a gateway's Service for reads from standbys.
const READS: u16 = 5433;
/// Number of further writes that a step waits for.
const WRITES: i64 = 50;
/// Runs SQL in the PostgreSQL of a pod, without a gateway.
const LOCAL_SQL: &str =
    r#"PGPASSWORD=$(cat "$POSTGRES_PASSWORD_FILE") psql -h /data/pg_sockets -U postgres -Atc "$1" "$0""#;

/// A database is added and removed without a restart of the other. Sessions stay in their database through failovers
/// of both, and after the cluster is created again over its volumes with the templates in the other order.
pub async fn each_client_reaches_only_its_database(bench: &mut Bench) -> anyhow::Result<()> {
    bench.discard_cluster().await?;
    let (node, report) = (&bench.node, &bench.report);
    idle::apply_and_wait(node, report, &manifest(&[USERS], USERS)).await?;
    let alone = pods(node, "").await?;
    apply(bench, &manifest(&[USERS, ORDERS], USERS)).await?;
    ensure!(pods(node, &format!("!{}", labels::UNIT)).await? == alone, "pods restarted for a new database");

    let (users, orders) = (Tenant::connect(node, USERS).await?, Tenant::connect(node, ORDERS).await?);
    for (failing, other, failovers) in [(&orders, &users, 1), (&users, &orders, 2)] {
        let sessions = [other.session(POSTGRES).await?, other.session(READS).await?];
        other.journal.mark();
        // Until the term of this database is above that of the other.
        for _ in 0..failovers {
            fail_over(node, failing.database).await?;
            failing.advance().await?;
        }
        for session in &sessions {
            ensure!(value(session, "select current_database()").await? == other.database, "a session moved");
        }
        report.note(&format!("{} meanwhile: {:?}", other.database, other.journal.record()));
        for tenant in [failing, other] {
            tenant.check().await?;
        }
    }
    for (tenant, other) in [(&users, &orders), (&orders, &users)] {
        let stranger = Gateway::new(tenant.ports[&POSTGRES], other.database, other.password.clone());
        ensure!(stranger.connect().await.is_err(), "{} accepts the other's password", tenant.database);
    }

    let rows = [users.finish().await?, orders.finish().await?];
    let kubectl = node.kubectl();
    let name = two_cells().cluster;
    kubectl.must(["-n", NAMESPACE, "delete", "multigrescluster", name, "--cascade=background"]).await?;
    until("the pods are gone", || pods(node, "").map(|pods| pods.ok().filter(BTreeMap::is_empty)).boxed())
        .await?;
    apply(bench, &manifest(&[ORDERS, USERS], USERS)).await?;
    for (database, rows) in [USERS, ORDERS].into_iter().zip(rows) {
        let tenant = Tenant::connect(node, database).await?;
        let count =
            value(&tenant.session(POSTGRES).await?, &format!("select count(*) from {database}")).await?;
        ensure!(count.parse::<i64>()? >= rows, "{database} has {count} of its {rows} rows");
        tenant.finish().await?;
    }

    let kept = pods(node, &format!("!{}", labels::UNIT)).await?;
    apply(bench, &manifest(&[ORDERS], ORDERS)).await?;
    let are_gone = || pods(node, labels::UNIT).map(|pods| pods.ok().filter(BTreeMap::is_empty)).boxed();
    until("the pods of the removed database are gone", are_gone).await?;
    ensure!(pods(node, "").await? == kept, "pods restarted for a removed database");
    delete_namespace(node, NAMESPACE).await
}

/// An earlier release has put two databases behind the same gateways. The cluster is not Ready, and its upgrade waits. With
/// `defaultDatabase`, the database that the gateways lead to moves away, and no row is lost.
pub async fn an_upgrade_separates_shared_gateways(bench: &mut Bench) -> anyhow::Result<()> {
    let (node, report) = (&bench.node, &bench.report);
    let (client, kubectl) = (node.client(), node.kubectl());
    let mut stored = manifest(&[USERS, ORDERS], USERS);
    create_namespace(node, NAMESPACE).await?;
    kubectl.must_with_stdin(["apply", "-f", "-"], &stored.text).await?;
    for database in [USERS, ORDERS] {
        let sql = format!("create table kept as select '{database}' as origin from generate_series(1, 100)");
        let pod = primary(node, database, "").await?;
        kubectl
            .must([
                "-n", NAMESPACE, "exec", &pod, "-c", "pgctld", "--", "sh", "-c", LOCAL_SQL, database, &sql,
            ])
            .await?;
    }
    let before = pods(node, "").await?;
    upgrade_operator(node, report).await?;
    let is_blocked = || async {
        let upgrade = idle::status(&client, &stored).await?.upgrade?;
        (upgrade.phase == UpgradePhase::Blocked).then_some(upgrade.message)
    };
    let step = until("the upgrade names its step", || is_blocked().boxed()).await?;
    ensure!(step.contains("spec.databases.defaultDatabase"), "{step}");
    ensure!(pods(node, "").await? == before, "pods changed before the step");
    // The gateways lead to the primary with the highest term.
    fail_over(node, ORDERS).await?;
    let status = until("the status is current", || idle::status(&client, &stored).boxed()).await?;
    let ready = condition(&status.conditions, "Ready").context("it has no condition Ready")?;
    ensure!((ready.status.as_str(), ready.reason.as_str()) == ("False", SHARED_GATEWAYS), "{ready:?}");
    report.note(&ready.message);

    stored.text =
        stored.text.replacen("  databases:\n", &format!("  databases:\n    defaultDatabase: {USERS}\n"), 1);
    let began = Instant::now();
    kubectl.must_with_stdin(["apply", "-f", "-"], &stored.text).await?;
    let has_ended =
        || async { idle::status(&client, &stored).await.filter(|status| status.upgrade.is_none()) };
    patiently(|| until("the upgrade has ended", || has_ended().boxed())).await?;
    apply(bench, &stored).await?;
    report.time("From defaultDatabase to Ready", began.elapsed());
    for database in [USERS, ORDERS] {
        let tenant = Tenant::connect(node, database).await?;
        let kept =
            value(&tenant.session(POSTGRES).await?, "select count(*) || ' of ' || min(origin) from kept")
                .await?;
        ensure!(kept == format!("100 of {database}"), "{database} has {kept}");
        tenant.finish().await?;
    }
    Ok(())
}

/// A client that writes to a table with the name of its database, with the data in the connection Secret.
struct Tenant {
    database: &'static str,
    password: String,
    /// The local port for each port of the Service.
    ports: BTreeMap<u16, u16>,
    journal: Journal,
}

impl Tenant {
    async fn connect(node: &Node, database: &'static str) -> anyhow::Result<Self> {
        let connection = Connection::made(&node.client(), &manifest(&[], database)).await?;
        let password = connection.password.context("the Secret has no password")?;
        let mut ports = BTreeMap::new();
        for port in [POSTGRES, READS] {
            ports.insert(port, node.forward_service(NAMESPACE, &connection.service, port).await?);
        }
        let gateway = Gateway::new(ports[&POSTGRES], database, password.clone()).of("postgres", database);
        let tenant = Self { database, password, ports, journal: Journal::start(gateway) };
        tenant.advance().await?;
        Ok(tenant)
    }

    async fn session(&self, port: u16) -> anyhow::Result<Client> {
        let gateway = Gateway::new(self.ports[&port], self.database, self.password.clone());
        until("a session begins", || gateway.connect().map(Result::ok).boxed()).await
    }

    async fn advance(&self) -> anyhow::Result<()> {
        let wanted = self.journal.acknowledged() + WRITES;
        let has_written = || async { (self.journal.acknowledged() >= wanted).then_some(()) };
        let written = until(&format!("{} is written to", self.database), || has_written().boxed()).await;
        written.with_context(|| format!("{:?}", self.journal.record()))
    }

    /// Checks that new sessions reach this database, that it has all of its rows, and no table of the other.
    async fn check(&self) -> anyhow::Result<()> {
        let tables = format!(
            "select current_database() || ': ' || string_agg(relname::text, ',') from pg_class where relname in ('{USERS}', '{ORDERS}')"
        );
        for port in [POSTGRES, READS] {
            for _ in 0..5 {
                let found = value(&self.session(port).await?, &tables).await?;
                ensure!(
                    found == format!("{0}: {0}", self.database),
                    "{} on port {port} is {found}",
                    self.database
                );
            }
        }
        let lost = self.journal.lost(PATIENCE).await?;
        ensure!(lost.is_empty(), "{} lacks these rows: {lost:?}", self.database);
        Ok(())
    }

    /// Ends the client, and returns the number of its rows.
    async fn finish(self) -> anyhow::Result<i64> {
        self.journal.stop();
        self.check().await?;
        Ok(self.journal.acknowledged())
    }
}

async fn value(session: &Client, sql: &str) -> anyhow::Result<String> {
    let rows = session.simple_query(sql).await?;
    let value = rows.iter().find_map(|message| match message {
        SimpleQueryMessage::Row(row) => row.get(0),
        _ => None,
    });
    value.map(str::to_owned).with_context(|| format!("no result of {sql}"))
}

/// Applies a manifest, and waits until the cluster is Ready.
async fn apply(bench: &Bench, manifest: &Manifest) -> anyhow::Result<()> {
    let output = bench.node.kubectl().run_with_stdin(["apply", "-f", "-"], &manifest.text).await?;
    let printed = format!("{}{}", output.stdout, output.stderr);
    bench.report.command(&format!("kubectl apply -f {}", manifest.file), &printed);
    ensure!(output.status.success(), "kubectl apply: {printed}");
    idle::until_ready(&bench.node.client(), manifest).await
}

/// Waits until the shard of a database is Ready with another primary than this pod, and returns it.
async fn primary(node: &Node, database: &'static str, than: &str) -> anyhow::Result<String> {
    let shards: Api<MultiShard> = Api::namespaced(node.client(), NAMESPACE);
    let of_database = ListParams::default().labels(&manifest(&[], database).selector());
    let find = || async {
        let status = shards.list(&of_database).await.ok()?.items.pop()?.status?;
        let is_ready = condition(&status.conditions, "Ready")?.status == Truth::True.as_str();
        status.primary.filter(|primary| is_ready && primary != than)
    };
    until(&format!("{database} has a primary"), || find().boxed()).await
}

async fn fail_over(node: &Node, database: &'static str) -> anyhow::Result<()> {
    let pod = primary(node, database, "").await?;
    node.kubectl().must(["-n", NAMESPACE, "delete", "pod", &pod]).await?;
    primary(node, database, &pod).await.map(drop)
}

/// The selected pods with their uids and the number of their restarts.
async fn pods(node: &Node, selector: &str) -> anyhow::Result<BTreeMap<String, (Option<String>, i32)>> {
    let api: Api<Pod> = Api::namespaced(node.client(), NAMESPACE);
    let pods = api.list(&ListParams::default().labels(selector)).await?;
    Ok(pods.iter().map(|pod| (pod.name_any(), (pod.uid(), restarts(pod)))).collect())
}

/// The sample with its database under each of these names, as a manifest about one of them.
fn manifest(databases: &[&str], database: &'static str) -> Manifest {
    let sample = two_cells().within(NAMESPACE);
    let (rest, spec) = sample.text.split_once(&format!("    - name: {USERS}\n")).unwrap();
    let templates: Vec<String> = databases.iter().map(|name| format!("    - name: {name}\n{spec}")).collect();
    let text = format!("{rest}{}", templates.concat());
    Manifest { file: "two-databases.yaml", text, database, ..sample }
}
