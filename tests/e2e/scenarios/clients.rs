//! The programs of `docs/clients.md`, through a gateway and with direct access.

use std::process::Command;
use std::time::Duration;

use anyhow::{Context, ensure};
use kube::ResourceExt;
use testbed::pki::Authority;

use super::renewal::store;
use super::rollout::all_are_replaced;
use crate::bench::{Bench, STAYS, STAYS_WITH_DIRECT_ACCESS};
use crate::cluster::POSTGRES;
use crate::connection::Connection;
use crate::episode::Episode;
use crate::patients::Patients;

const DOCUMENT: &str = include_str!("../../../docs/clients.md");

/// The first column of the document's table, and a command with the URI in `$URI`. These run in a pod, because their
/// version must match that of the server.
const TOOLS: [(&str, &str); 7] = [
    ("psql", r#"printf '%s\n' '\d journal' 'begin; select 1; commit;' | psql -X -v ON_ERROR_STOP=1 "$URI""#),
    (
        "psql's `\\copy from`",
        r#"seq 3 | psql -X "$URI" -c 'create table if not exists copied (n int)' -c '\copy copied from pstdin'"#,
    ),
    ("`pgbench --initialize`", r#"pgbench --initialize "$URI""#),
    (
        "pgbench, with each protocol",
        r#"for mode in simple extended prepared; do pgbench -n -t 20 -c 2 -M $mode "$URI"; done"#,
    ),
    ("`pg_dump`", r#"pg_dump --table=journal "$URI" | grep '^COPY public.journal'"#),
    (
        "`pg_recvlogical`",
        r#"pg_recvlogical -d "$URI" -S changes --create-slot; pg_recvlogical -d "$URI" -S changes --drop-slot"#,
    ),
    (
        "`CREATE FOREIGN DATA WRAPPER`",
        r#"psql -X "$URI" -c 'begin; create foreign data wrapper w; rollback'"#,
    ),
];
/// The same for drivers, which run on the machine of the test. JDBC has its URI in `$JDBC`.
const DRIVERS: [(&str, &str); 3] = [
    ("psycopg 3", "/usr/bin/python3 client.py"),
    ("the JDBC driver, with its defaults", "java -cp /usr/share/java/postgresql.jar Client.java"),
    (
        "the JDBC driver, with `preferQueryMode=simple`",
        r#"JDBC="$JDBC&preferQueryMode=simple" java -cp /usr/share/java/postgresql.jar Client.java"#,
    ),
];
/// The parameters with which libpq and JDBC find the primary.
const PRIMARY: [&str; 2] = ["?target_session_attrs=read-write", "?targetServerType=primary"];

/// The direct address leads to the primary wherever that is, and serves the programs that gateways refuse.
pub async fn clients_reach_postgresql_directly(bench: &mut Bench) -> anyhow::Result<()> {
    const CLIENTS: &str = r#"set -e
        psql -XAt "$0" -c 'select pg_is_in_recovery()'
        pg_dump --table=journal "$0" | grep -c '^COPY public.journal'
        pg_recvlogical --dbname="$0" --slot=changes --create-slot
        psql -Xq "$0" -c 'update journal set number = 0 where number = 0'
        end=$(psql -XAt "$0" -c 'select pg_current_wal_lsn()')
        pg_recvlogical --dbname="$0" --slot=changes --start --endpos="$end" --file=- | grep -c 'UPDATE: number.*:0'
        sleep 1
        pg_recvlogical --dbname="$0" --slot=changes --drop-slot"#;
    let (cluster, _) = bench.cluster().await?;
    let episode = Episode::begin(cluster, "direct access, and a statement of 32 s").disrupting_none();
    let session = cluster.journal.gateway().connect().await?;
    let slow = tokio::spawn(async move { session.batch_execute("select pg_sleep(32)").await });
    cluster.change(&[(STAYS, STAYS_WITH_DIRECT_ACCESS)]).await?;
    let seen = cluster.settled().await?;
    let uri = Connection::made(cluster.client(), &cluster.manifest).await?.direct.context("no uri_direct")?;
    let client = seen.standby().context("no standby")?;
    let output = cluster.exec(&client, &["sh", "-c", CLIENTS, &uri]).await?;
    ensure!(output == "f\n1\n1\n", "{output}");
    cluster.change(&[(STAYS_WITH_DIRECT_ACCESS, STAYS)]).await?;
    slow.await?.context("the gateway limits statements")?;
    episode.end(cluster).await
}

/// Runs each client in both ways, and compares the results with the document.
pub async fn the_table_of_clients_is_true(bench: &mut Bench) -> anyhow::Result<()> {
    testbed::install_packages(&["python3-psycopg", "libpostgresql-jdbc-java", "default-jdk-headless"])?;
    let (cluster, node) = bench.cluster().await?;
    let (namespace, database) = (cluster.manifest.namespace, cluster.manifest.database);
    let connection = Connection::made(cluster.client(), &cluster.manifest).await?;
    let password = connection.password.context("no password")?;
    let pods: Vec<String> = cluster.see().await?.pods.iter().map(ResourceExt::name_any).collect();
    let gateway = [connection.service];
    let mut columns = Vec::new();
    for (services, [libpq, jdbc]) in [(&gateway[..], ["", "?"]), (&pods[..], PRIMARY)] {
        let mut forwarded = Vec::new();
        for service in services {
            forwarded
                .push(format!("127.0.0.1:{}", node.forward_service(namespace, service, POSTGRES).await?));
        }
        let uri = |hosts: &[String]| format!("postgresql://postgres@{}/{database}{libpq}", hosts.join(","));
        let jdbc = format!("jdbc:postgresql://{}/{database}{jdbc}", forwarded.join(","));
        let cell = |command: &str, result: anyhow::Result<()>| {
            let Err(error) = result else { return "works" };
            cluster.report.command(command, &format!("{error:#}").replace(&password, "…"));
            "fails"
        };
        let mut cells = Vec::new();
        for (_, command) in TOOLS {
            let script = format!("export URI=$0 PGPASSWORD=$1; {command}");
            let output = cluster
                .exec(&pods[0], &["bash", "-eo", "pipefail", "-c", &script, &uri(services), &password])
                .await;
            cells.push(cell(command, output.map(drop)));
        }
        let variables = [("PGPASSWORD", password.clone()), ("URI", uri(&forwarded)), ("JDBC", jdbc)];
        cells.extend(DRIVERS.map(|(_, command)| cell(command, run_driver(command, variables.clone()))));
        columns.push(cells);
    }
    let row = |(at, (client, _)): (usize, (&str, &str))| {
        format!("| {client} | {} | {} |\n", columns[0][at], columns[1][at])
    };
    let rows: Vec<String> = TOOLS.into_iter().chain(DRIVERS).enumerate().map(row).collect();
    ensure!(DOCUMENT.contains(&rows.concat()), "docs/clients.md must have these rows:\n{}", rows.concat());
    let tables = "copied, drivers, pgbench_accounts, pgbench_branches, pgbench_history, pgbench_tellers";
    cluster.journal.gateway().connect().await?.batch_execute(&format!("drop table {tables}")).await?;
    Ok(())
}

fn run_driver(command: &str, variables: [(&str, String); 3]) -> anyhow::Result<()> {
    let output = Command::new("sh")
        .args(["-c", command])
        .current_dir("tests/e2e/scenarios/clients")
        .envs(variables)
        .output()?;
    ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    Ok(())
}

/// A time limit replaces the gateway under a pool of connections. Then direct access gets the gateway's certificate.
pub async fn gateways_drain_and_share_their_certificate(bench: &mut Bench) -> anyhow::Result<()> {
    const GATEWAY: &str = "us-east-1, spec: {multiGateway: {";
    let (cluster, node) = bench.cluster().await?;
    let pods = cluster.kubectl(&["get", "pods", "-o", "name"]).await?;
    let former = pods.lines().find(|pod| pod.contains("multigateway-us-east-1")).context("no gateway")?;
    let patients = Patients::with_lifetime(cluster.journal.gateway(), Duration::from_secs(20)).await?;
    // It would keep its session.
    cluster.journal.stop();
    cluster.change(&[(GATEWAY, &format!("{GATEWAY}statementTimeout: 2s, drainSeconds: 600, "))]).await?;
    cluster.show(&["wait", former, "--for=delete", "--timeout=4m"]).await?;
    patients.finish(&cluster.report, "the replacement of a gateway").await?;
    let slow = cluster.journal.gateway().connect().await?.batch_execute("select pg_sleep(4)").await;
    ensure!(slow.is_err(), "the gateway limits no statement");

    let before = cluster.settled().await?;
    store(&node.kubectl(), cluster.manifest.namespace, &Authority::new()?.server_named(&["gateway"])?)
        .await?;
    let tls = format!("{GATEWAY}tls: {{secretRef: {{name: gateway-certificate}}}}, ");
    cluster.change(&[(GATEWAY, &tls), (STAYS, STAYS_WITH_DIRECT_ACCESS)]).await?;
    all_are_replaced(cluster, &before).await?;
    let client = cluster.settled().await?.standby().context("no standby")?;
    let uri = Connection::made(cluster.client(), &cluster.manifest).await?.direct.context("no uri_direct")?;
    let is_encrypted = "select ssl from pg_stat_ssl where pid = pg_backend_pid()";
    let answer = cluster.exec(&client, &["psql", "-XAt", &uri, "-c", is_encrypted]).await?;
    ensure!(uri.contains("sslmode=require") && answer == "t\n", "{answer}");
    let plain = uri.replace("sslmode=require", "sslmode=disable");
    let refusal = cluster.exec(&client, &["psql", "-X", &plain, "-c", "select"]).await.err();
    let refusal = format!("{:#}", refusal.context("PostgreSQL accepts clients without TLS")?);
    ensure!(refusal.contains("no encryption"), "{refusal}");
    // This is how the exporter connects.
    let local = format!("{plain}&host=localhost&port=5432&target_session_attrs=any");
    cluster.exec(&client, &["psql", "-X", &local, "-c", "select"]).await?;
    bench.discard_cluster().await
}
