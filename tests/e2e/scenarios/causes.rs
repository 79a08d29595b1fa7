//! PostgreSQL ends or cannot start, and the status has its reason.

use std::time::Duration;

use anyhow::{Context, ensure};

use super::elections::faults::Step::{Wait, Writes};
use super::elections::faults::Trial;
use super::elections::faults::Voter::{First, Primary, Second};
use super::rollout::untouched;
use super::single::{NAMESPACE, manifest};
use crate::bench::{Bench, delete_namespace};
use crate::cluster::{Cluster, Seen, create_namespace};

/// The first attempt is refused. Then a superuser removes the guard, and both standbys fail for longer than a restart waits.
pub async fn a_tablespace_is_refused_or_named(bench: &mut Bench) -> anyhow::Result<()> {
    const CREATE: &str = "create tablespace space location '/data/space'";
    const DIRECTORY: &str = "mkdir -p /data/space";
    let trial = Trial::begin(bench, "a tablespace in a directory of the primary").await?;
    let (cluster, before) = (trial.cluster, trial.cluster.see().await?);
    trial.shell(Primary, DIRECTORY, "").await?;
    let refusal = trial.shell(Primary, r#"sql "$1" 2>&1 || true"#, CREATE).await?;
    ensure!(refusal.contains("Permission denied"), "the tablespace is not refused: {refusal}");
    trial.run(&[Writes]).await?;

    let unguard = r#"chmod 700 "$PGDATA/pg_tblspc"; rm -r /data/space/*; PGOPTIONS='-c synchronous_commit=local' sql "$1""#;
    trial.shell(Primary, unguard, CREATE).await?;
    let names = |seen: &Seen| {
        let (_, reason, message) = seen.condition("Ready").unwrap_or_default();
        reason == "PostgresFailed"
            && message.contains(r#"directory "/data/space" does not exist. Create this directory"#)
    };
    cluster.report.note(&format!(
        "{:?}",
        cluster.until("Ready has PostgreSQL's reason", names).await?.condition("Ready")
    ));
    trial.run(&[Wait(Duration::from_secs(80))]).await?;
    let replaced = untouched(&before, &cluster.until("the reason stays", names).await?, false);
    for standby in [First, Second] {
        trial.shell(standby, DIRECTORY, "").await?;
    }
    trial.run(&[Writes]).await?;
    trial.sql(Primary, "drop tablespace space").await?;
    trial.end_after(&[]).await?;
    ensure!(replaced.is_empty(), "{replaced:?} were replaced");
    bench.discard_cluster().await
}

pub async fn a_kill_for_memory_is_named(bench: &mut Bench) -> anyhow::Result<()> {
    const GREEDY: &str = "set work_mem = '8GB'; select count(distinct repeat(md5(i::text), 30)) from generate_series(1, 2000000) i";
    create_namespace(&bench.node, NAMESPACE).await?;
    let limited = [("memory: 64Mi}}", "memory: 64Mi}, limits: {memory: 384Mi}}")];
    let cluster = Cluster::serving(&bench.node, &bench.report, manifest("small", &limited)?).await?;
    let seen = cluster.ready().await?;
    ensure!(seen.condition("PostgresCrashed").is_none(), "{:?}", seen.condition("PostgresCrashed"));
    ensure!(
        cluster.local_sql(seen.primary().context("nobody leads")?, GREEDY).await.is_err(),
        "the query has fitted"
    );
    let names =
        |seen: &Seen| seen.condition("PostgresCrashed").is_some_and(|(_, reason, _)| reason == "OutOfMemory");
    let seen = cluster
        .until("it is Ready again, and names the kill", |seen| names(seen) && seen.is("Ready", "True"))
        .await?;
    bench.report.note(&format!("{:?}", seen.condition("PostgresCrashed")));
    let events = cluster.show(&["get", "events", "--field-selector", "reason=PostgresFailed"]).await?;
    ensure!(events.contains("ran out of memory"), "no Event names the kill: {events}");
    drop(cluster);
    delete_namespace(&bench.node, NAMESPACE).await
}
