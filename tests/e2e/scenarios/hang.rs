//! A primary whose processes hang: they keep their connections but do not answer.

use std::time::Duration;

use anyhow::{Context, ensure};
use k8s_openapi::api::core::v1::Pod;
use testbed::Process;
use tokio::time::{sleep, timeout};

use super::failover::{container, postmaster, primary};
use crate::bench::Bench;
use crate::cluster::{PATIENCE, Seen};
use crate::episode::Episode;

/// Twice the intended limit. Without the liveness probe, clients could not write for 97 s.
const LONGEST_OUTAGE: Duration = Duration::from_secs(90);
/// Twice the time after which the kubelet kills a PostgreSQL that does not answer.
const RECOVERY: Duration = Duration::from_secs(40);
/// Matches the process that recovers from a crash. The name of the server may be in between.
const STARTUP: &str = "^postgres:.*startup";

/// `kill -STOP` of all processes of PostgreSQL. The kubelet kills the container. Then either a standby becomes the
/// primary, or the same instance if it is back in time.
pub async fn a_hanging_primary_is_restarted(bench: &mut Bench) -> anyhow::Result<()> {
    let (cluster, node) = bench.cluster().await?;
    let primary = primary(cluster).await?;
    let pod = cluster.api::<Pod>().get(&primary).await?;
    let container = container(&pod, "pgctld")?;
    let is_postgresql = |process: &Process| process.name.starts_with("postgres");
    let episode = Episode::begin(cluster, "the primary's PostgreSQL stopped (SIGSTOP)");
    let mut stopped = Vec::new();
    // Stop the postmaster first, because it starts the others. A second round finds those that it started last.
    for _ in 0..2 {
        let mut processes = node.processes(&container).await?;
        processes.retain(is_postgresql);
        processes.sort_by_key(|process| process.pid);
        for process in processes.iter().filter(|process| !stopped.contains(&process.pid)) {
            // The process may have ended by itself.
            let _ = node.signal("STOP", process).await;
        }
        stopped = processes.iter().map(|process| process.pid).collect();
    }
    cluster.report.command(&format!("kill -STOP # {} processes of {primary}", stopped.len()), "");
    let restarted = |seen: &Seen| seen.pod(&primary).and_then(restarts).is_some_and(|count| count > 0);
    cluster.until("the kubelet ended what hung", restarted).await.context("no liveness probe failed")?;
    episode.end(cluster).await?;
    let outage = cluster.journal.record().longest.length;
    ensure!(outage < LONGEST_OUTAGE, "clients could not write for {outage:.1?}");
    Ok(())
}

/// A session is stopped while it holds the lock for writing WAL, as on a hung disk. Reads and probes still work.
pub async fn a_primary_that_cannot_commit_is_replaced(bench: &mut Bench) -> anyhow::Result<()> {
    // With `commit_delay`, the session spends nearly all its time in that lock.
    const HOLD: &str = r#"export PGPASSWORD="$(cat "$POSTGRES_PASSWORD_FILE")"
        commit='select lo_unlink(lo_create(0));'
        yes "$commit" | PGAPPNAME=holder PGOPTIONS='-c commit_delay=100000 -c commit_siblings=0' psql "$0" >/dev/null 2>&1 &
        sleep 1
        pid=$(psql "$0" -Atc "select pid from pg_stat_activity where application_name = 'holder'")
        while kill -STOP "$pid" && timeout 3 psql "$0" -c "$commit"; do kill -CONT "$pid"; sleep 0.13; done"#;
    let (cluster, _) = bench.cluster().await?;
    let former = primary(cluster).await?;
    let episode = Episode::begin(cluster, "the primary cannot write WAL");
    cluster.exec(&former, &["sh", "-c", &format!("exec 2>/dev/null; {HOLD}"), &cluster.local_url()]).await?;
    let names_cause = |seen: &Seen| {
        seen.condition("Ready")
            .is_some_and(|(is, _, message)| is == "False" && message.contains("finishes no commit"))
    };
    cluster.within(LONGEST_OUTAGE, "Ready names the hang", names_cause).await?;
    let is_replaced = |seen: &Seen| seen.primary().is_some_and(|pod| pod != former);
    let successor = cluster.until("another primary leads", is_replaced).await?;
    // An orchestrator that has missed the failure must not rewind the successor meanwhile.
    sleep(Duration::from_secs(20)).await;
    episode.end(cluster).await?;
    ensure!(successor.primary() == Some(&primary(cluster).await?), "the successor was replaced too");
    Ok(())
}

/// A crash recovery takes longer than the time after which a hanging PostgreSQL is killed. The kubelet does not
/// interrupt it.
pub async fn a_slow_crash_recovery_is_not_interrupted(bench: &mut Bench) -> anyhow::Result<()> {
    let (cluster, node) = bench.cluster().await?;
    let primary = primary(cluster).await?;
    let pod = cluster.api::<Pod>().get(&primary).await?;
    let container = container(&pod, "pgctld")?;
    let killed = postmaster(&node.processes(&container).await?).context("no postmaster")?;
    let episode = Episode::begin(cluster, "the primary's PostgreSQL killed, and slow to recover");
    let stopped = node.stop_first(&container, STARTUP);
    let kill = async {
        node.signal("KILL", &killed).await?;
        cluster.report.command(&format!("kill -9 {} # the postmaster of {primary}", killed.pid), "");
        anyhow::Ok(())
    };
    let both = async { tokio::try_join!(stopped, kill) };
    let (pid, ()) = timeout(PATIENCE, both).await.context("PostgreSQL does not recover")??;
    cluster.report.command(&format!("kill -STOP {pid} # which recovers"), "");
    sleep(RECOVERY).await;
    let recovers = Process { pid, parent: 0, name: String::new() };
    let goes_on = node.signal("CONT", &recovers).await;
    cluster.report.command(&format!("kill -CONT {pid}"), "");
    let after = cluster.api::<Pod>().get(&primary).await?;
    ensure!(restarts(&after) == restarts(&pod), "the kubelet ended a PostgreSQL that recovered");
    goes_on.context("the recovery was ended")?;
    episode.end(cluster).await
}

/// Number of restarts of the container pgctld.
fn restarts(pod: &Pod) -> Option<i32> {
    let containers = pod.status.as_ref()?.init_container_statuses.as_ref()?;
    containers.iter().find(|container| container.name == "pgctld").map(|pgctld| pgctld.restart_count)
}
