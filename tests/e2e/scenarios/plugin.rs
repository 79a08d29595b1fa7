//! Commands of `kubectl multigres` that need a primary or the logs of containers.

use std::fs;
use std::path::Path;
use std::process::Stdio;

use anyhow::{Context, ensure};
use testbed::Plugin;
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::Command;
use tokio::time::timeout;

use super::failover::{another_primary, primary};
use crate::bench::Bench;
use crate::cluster::{Cluster, PATIENCE, patiently};
use crate::episode::Episode;

pub async fn kubectl_multigres_manages_a_database(bench: &mut Bench) -> anyhow::Result<()> {
    let (cluster, node) = bench.cluster().await?;
    let program = Path::new(env!("CARGO_BIN_EXE_multigres-operator"));
    let plugin = Plugin::new("multigres", program, node.kubeconfig())?;
    let target = format!("{}/{}", cluster.manifest.cluster, cluster.manifest.database);

    let status = run(cluster, &plugin, &["status", cluster.manifest.cluster]).await?;
    for part in ["takes writes", "primary", "joined", "lag", "% of "] {
        ensure!(status.contains(part), "{part:?} is not in {status}");
    }
    let output = run(cluster, &plugin, &["psql", &target, "--", "--command", "select 40 + 2"]).await?;
    ensure!(output.contains("42"), "{output}");
    let output =
        run(cluster, &plugin, &["psql", &target, "--standby", "--", "-Atc", "select pg_is_in_recovery()"])
            .await?;
    ensure!(output.trim() == "t", "{output}");
    let logs = run(cluster, &plugin, &["logs", &target, "--tail", "3"]).await?;
    for container in ["/multipooler ", "/pgctld "] {
        ensure!(logs.contains(container), "{container:?} is not in {logs}");
    }
    let logs = run(cluster, &plugin, &["logs", &target, "--component", "postgresql", "--tail", "3"]).await?;
    ensure!(logs.contains("/postgresql "), "PostgreSQL's log is not in {logs}");
    let logs =
        run(cluster, &plugin, &["logs", &target, "--component", "postgresql", "--tail", "100"]).await?;
    ensure!(!logs.contains("skipping missing"), "each reading of the settings fills the log: {logs}");

    logs_are_followed(cluster, &plugin, &target).await?;

    let output = run(cluster, &plugin, &["backup", &target, "--type", "differential"]).await?;
    ensure!(output.contains(" MiB, from "), "{output}");
    let output = run(cluster, &plugin, &["drill", cluster.manifest.cluster]).await?;
    ensure!(output.contains("restored and verified"), "{output}");

    run(cluster, &plugin, &["report", cluster.manifest.cluster, "--output", "report"]).await?;
    let metrics = plugin.directory().join("report/operator");
    let leads = fs::read_dir(metrics)?.filter_map(Result::ok).any(|file| {
        fs::read_to_string(file.path()).is_ok_and(|text| text.contains("multigres_operator_leader 1\n"))
    });
    ensure!(leads, "the report has no metrics of the operator that leads");

    let former = primary(cluster).await?;
    cluster.local_sql(&former, "select pg_create_logical_replication_slot('cdc', 'pgoutput')").await?;
    cluster.until("the status has the slot", |seen| seen.database().logical_slots == ["cdc"]).await?;
    let restart = r#"{"spec": {"restartedAt": "2030-01-01T00:00:00Z"}}"#;
    let (namespace, name) = (cluster.manifest.namespace, cluster.manifest.cluster);
    let dry_run = [
        "-n",
        namespace,
        "patch",
        "multigrescluster",
        name,
        "--type=merge",
        "--dry-run=server",
        "-p",
        restart,
    ];
    let said = node.kubectl().run(dry_run).await?;
    ensure!(said.stderr.contains("will not follow the primary: cdc"), "{}", said.stderr);
    let episode = Episode::begin(cluster, "a switchover");
    let (output, errors) = printed_by(cluster, &plugin, &["switchover", &target, "--yes"]).await?;
    ensure!(output.contains(" takes writes"), "{output}");
    ensure!(errors.contains("will not follow the primary: cdc"), "{errors}");
    another_primary(cluster, &former).await?;
    let status = run(cluster, &plugin, &["status", cluster.manifest.cluster]).await?;
    ensure!(status.contains("last switchover"), "{status}");
    patiently(|| cluster.local_sql(&former, "select 1 / (count(*) = 0)::int from pg_replication_slots"))
        .await?;
    episode.end(cluster).await
}

/// `logs --follow` prints a line that PostgreSQL logs after the command has started.
async fn logs_are_followed(cluster: &Cluster, plugin: &Plugin, target: &str) -> anyhow::Result<()> {
    const MARK: &str = "logged while following";
    let command =
        plugin.command(["logs", "-n", cluster.manifest.namespace, target, "--tail", "1", "--follow"])?;
    let mut logs = Command::from(command).stdout(Stdio::piped()).kill_on_drop(true).spawn()?;
    let mut lines = BufReader::new(logs.stdout.take().context("the command has no output")?).lines();
    let printed = async {
        lines.next_line().await?;
        let raise = format!("do 'begin raise log ''{MARK}''; end'");
        cluster.local_sql(&primary(cluster).await?, &raise).await?;
        while !lines.next_line().await?.context("the command has ended")?.contains(MARK) {}
        anyhow::Ok(())
    };
    timeout(PATIENCE, printed).await.context("logs --follow does not print a new line")?
}

/// Runs a command in the cluster's namespace, and adds it to the report.
pub async fn run(cluster: &Cluster, plugin: &Plugin, args: &[&str]) -> anyhow::Result<String> {
    Ok(printed_by(cluster, plugin, args).await?.0)
}

/// The output and the errors of a command that succeeds.
async fn printed_by(cluster: &Cluster, plugin: &Plugin, args: &[&str]) -> anyhow::Result<(String, String)> {
    let (name, rest) = args.split_first().context("a command has a name")?;
    let mut command = plugin.command([&[*name, "-n", cluster.manifest.namespace][..], rest].concat())?;
    command.stdin(Stdio::null());
    let output = Command::from(command).output().await?;
    let printed = String::from_utf8_lossy(&output.stdout).into_owned();
    let errors = String::from_utf8_lossy(&output.stderr);
    cluster.report.command(&format!("kubectl multigres {}", args.join(" ")), &format!("{printed}{errors}"));
    ensure!(output.status.success(), "kubectl multigres {}: {errors}", args.join(" "));
    Ok((printed, errors.into_owned()))
}
