//! The programs of `docs/clients.md`, through a gateway and with direct access.

use std::process::Command;
use std::time::Duration;

use anyhow::{Context, anyhow, ensure};
use kube::ResourceExt;
use testbed::pki::Authority;

use super::renewal::store;
use super::rollout::all_are_replaced;
use crate::bench::{Bench, STAYS};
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
        pg_recvlogical --dbname="$0" --slot=changes --drop-slot"#;
    let (cluster, _) = bench.cluster().await?;
    let direct = format!("{STAYS}\n        directAccess: {{enabled: true}}");
    let episode = Episode::begin(cluster, "direct access, and a statement of 32 s").disrupting_none();
    let session = cluster.journal.gateway().connect().await?;
    let slow = tokio::spawn(async move { session.batch_execute("select pg_sleep(32)").await });
    cluster.change(&[(STAYS, &direct)]).await?;
    let seen = cluster.settled().await?;
    let uri = Connection::made(cluster.client(), &cluster.manifest).await?.direct.context("no uri_direct")?;
    let client = seen.standby().context("no standby")?;
    let output = cluster.exec(&client, &["sh", "-c", CLIENTS, &uri]).await?;
    ensure!(output == "f\n1\n", "{output}");
    cluster.change(&[(&direct, STAYS)]).await?;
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
    let ways = [(vec![connection.service], ["", "?"]), (pods.clone(), PRIMARY)];
    let mut rows = Vec::new();
    for (client, command) in TOOLS.into_iter().chain(DRIVERS) {
        let mut cells = Vec::new();
        for (services, [libpq, jdbc]) in &ways {
            let uri = |hosts: &str| format!("postgresql://postgres@{hosts}/{database}{libpq}");
            let result = if TOOLS.contains(&(client, command)) {
                let script = format!("export URI=$0 PGPASSWORD=$1; {command}");
                cluster.exec(&pods[0], &["sh", "-ec", &script, &uri(&services.join(",")), &password]).await
            } else {
                let mut hosts = Vec::new();
                for service in services {
                    hosts.push(format!(
                        "127.0.0.1:{}",
                        node.forward_service(namespace, service, POSTGRES).await?
                    ));
                }
                let hosts = hosts.join(",");
                let output = Command::new("sh")
                    .args(["-c", command])
                    .current_dir("tests/e2e/scenarios/clients")
                    .env("PGPASSWORD", &password)
                    .env("URI", uri(&hosts))
                    .env("JDBC", format!("jdbc:postgresql://{hosts}/{database}{jdbc}"))
                    .output()?;
                let errors = String::from_utf8(output.stderr)?;
                if output.status.success() { Ok(errors) } else { Err(anyhow!(errors)) }
            };
            cells.push(if result.is_ok() { "works" } else { "fails" });
            if let Err(error) = result {
                cluster.report.command(command, &format!("{error:#}").replace(&password, "…"));
            }
        }
        rows.push(format!("| {client} | {} |\n", cells.join(" | ")));
    }
    ensure!(DOCUMENT.contains(&rows.concat()), "docs/clients.md must have these rows:\n{}", rows.concat());
    let tables = "copied, drivers, pgbench_accounts, pgbench_branches, pgbench_history, pgbench_tellers";
    cluster.journal.gateway().connect().await?.batch_execute(&format!("drop table {tables}")).await?;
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
    cluster
        .change(&[(GATEWAY, &tls), (STAYS, &format!("{STAYS}\n        directAccess: {{enabled: true}}"))])
        .await?;
    all_are_replaced(cluster, &before).await?;
    let client = cluster.settled().await?.standby().context("no standby")?;
    let uri = Connection::made(cluster.client(), &cluster.manifest).await?.direct.context("no uri_direct")?;
    let is_encrypted = "select ssl from pg_stat_ssl where pid = pg_backend_pid()";
    let answer = cluster.exec(&client, &["psql", "-XAt", &uri, "-c", is_encrypted]).await?;
    ensure!(uri.contains("sslmode=require") && answer == "t\n", "{answer}");
    bench.discard_cluster().await
}
