//! Steps that take long in a large or busy database. None is interrupted while it advances, and none needs a person.

mod handovers;
mod large;

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use anyhow::{Context, ensure};
use kube::ResourceExt;
use tokio::time::{sleep, timeout};

pub use handovers::{
    a_slow_checkpoint_postpones_a_switchover_but_no_drain, switchovers_on_busy_cores_are_measured,
};
pub use large::{NAMESPACE, a_large_busy_database_heals};

use super::elections::faults::Step::{Crash, Down, HangRepository, Silence, Up, Writes};
use super::elections::faults::Voter::{self, First, Primary};
use super::elections::faults::{Trial, VOTERS, bulk};
use super::failover::{container, primary};
use crate::bench::Bench;
use crate::cluster::{Cluster, PATIENCE, Seen};
use crate::throttle::Throttle;

/// The process of a step, and the words with which the status shows it.
const RECOVERY: (&str, &str) = ("postgres: .*startu[p].*", "replays its WAL");
const REWIND: (&str, &str) = ("pg_rewin[d]", "is being rewound");
/// Longer than the operator waits for an instance without progress, and than an orchestrator waits for a rewind.
const SLOW: Duration = Duration::from_secs(90);
/// Prints the time at which the data was copied from a backup.
const COPIED: &str = "stat -c %Y /data/copied";

/// A trial in which the instances have more WAL after their last checkpoint than `wal_keep_size`.
async fn loaded<'a>(bench: &'a mut Bench, what: &str) -> anyhow::Result<Trial<'a>> {
    loaded_with(bench, what, 160_000).await
}

async fn loaded_with<'a>(bench: &'a mut Bench, what: &str, rows: u32) -> anyhow::Result<Trial<'a>> {
    const ARCHIVED: &str = "select count(*) = 0 from pg_ls_archive_statusdir() where name like '%.ready'";
    let trial = Trial::begin(bench, what).await?;
    // The volumes have no room for the load and for the WAL that rewinds of other scenarios have kept.
    for voter in VOTERS {
        trial.cluster.shell_beside_postgres(trial.pod(voter), "rm -rf /data/rewound/*Z").await?;
    }
    for statement in
        ["alter system set max_wal_size = '4GB'", "select pg_reload_conf()", "checkpoint", &bulk(rows)]
    {
        trial.sql(Primary, statement).await?;
    }
    trial.sql(Primary, "alter system reset max_wal_size").await?;
    trial.until_true(Primary, ARCHIVED).await?;
    trial.run(&[Writes]).await?;
    for voter in VOTERS {
        trial.cluster.copied_to(trial.pod(voter)).await?;
    }
    Ok(trial)
}

/// Ends such a trial, and gives the space back.
async fn unload(trial: Trial<'_>) -> anyhow::Result<()> {
    let cluster = trial.cluster;
    trial.end_after(&[]).await?;
    cluster.local_sql(&primary(cluster).await?, "select pg_reload_conf(); drop table bulk").await.map(drop)
}

async fn uid(trial: &Trial<'_>, voter: Voter) -> anyhow::Result<Option<String>> {
    Ok(trial.cluster.see().await?.pod(trial.pod(voter)).and_then(ResourceExt::uid))
}

/// The messages of the Events with a reason.
async fn events(cluster: &Cluster, reason: &str) -> anyhow::Result<String> {
    let (selector, columns) = (format!("reason={reason}"), "custom-columns=:.message,:.series.count");
    cluster.show(&["get", "events", "--field-selector", &selector, "-o", columns]).await
}

/// Throttles the next step of a kind for a time. No pod may end meanwhile, and the status must show its progress to the end.
async fn slowly(trial: &Trial<'_>, (process, words): (&str, &str), time: Duration) -> anyhow::Result<()> {
    let cluster = trial.cluster;
    let mut throttle = Throttle::of(trial.node, process, 700_000)?;
    throttle.applies().await?;
    let living = |seen: &Seen| -> Vec<_> {
        seen.pods
            .iter()
            .filter(|pod| pod.metadata.deletion_timestamp.is_none())
            .map(ResourceExt::uid)
            .collect()
    };
    let (began, pods) = (Instant::now(), living(&cluster.see().await?));
    let (mut messages, mut last) = (BTreeSet::new(), String::new());
    while began.elapsed() < time {
        sleep(Duration::from_secs(5)).await;
        let seen = cluster.see().await?;
        ensure!(living(&seen) == pods, "a pod was ended after {:.0?}", began.elapsed());
        seen.condition("Progressing").unwrap_or_default().2.clone_into(&mut last);
        messages.extend(last.contains(words).then(|| last.clone()));
    }
    cluster.report.note(&last);
    ensure!(
        messages.len() > 2 && last.contains(words),
        "the status shows no progress: {messages:?}, and then {last}"
    );
    Ok(())
}

/// The standby also finds the number of a living process in `postmaster.pid`.
pub async fn a_start_needs_nobody(bench: &mut Bench) -> anyhow::Result<()> {
    let trial = loaded(bench, "a standby starts alone").await?;
    let before = uid(&trial, First).await?;
    trial.run(&[HangRepository, Down(First), Silence(Primary)]).await?;
    // The pod may have removed the file of the killed server already.
    trial.shell(First, r#"printf '1\n%s\n' "$PGDATA" >"$PGDATA/postmaster.pid""#, "").await?;
    trial.run(&[Up(First)]).await?;
    let is_replaced = |seen: &Seen| seen.pod(trial.pod(First)).and_then(ResourceExt::uid) != before;
    tokio::select! {
        written = trial.run(&[Writes]) => written?,
        replaced = trial.cluster.until("writes return", is_replaced) => {
            replaced?;
            anyhow::bail!("the standby has not started in its pod");
        }
    }
    unload(trial).await
}

pub async fn a_slow_start_is_not_interrupted(bench: &mut Bench) -> anyhow::Result<()> {
    // The throttled recovery replays 2 MB per second.
    let trial = loaded_with(bench, "a slow start", 300_000).await?;
    tokio::try_join!(slowly(&trial, RECOVERY, SLOW), trial.run(&[Crash(First)]))?;
    unload(trial).await
}

pub async fn a_recovery_that_stands_still_is_repaired(bench: &mut Bench) -> anyhow::Result<()> {
    let trial = loaded(bench, "a recovery that stands still").await?;
    let seen = trial.cluster.see().await?;
    let pod = seen.pod(trial.pod(First)).context("the standby has no pod")?;
    trial.run(&[Down(First)]).await?;
    let container = container(pod, "pgctld")?;
    let stopped =
        async { tokio::try_join!(trial.node.stop_first(&container, RECOVERY.0), trial.run(&[Up(First)])) };
    timeout(PATIENCE, stopped).await??;
    let began = Instant::now();
    let is_new = |seen: &Seen| seen.pod(trial.pod(First)).is_some_and(|new| new.uid() != pod.uid());
    trial.cluster.until("the standby has a new pod", is_new).await?;
    trial.cluster.report.time("From the standstill to a new pod", began.elapsed());
    unload(trial).await
}

pub async fn a_slow_rewind_is_not_interrupted(bench: &mut Bench) -> anyhow::Result<()> {
    let trial = loaded(bench, "a slow rewind").await?;
    trial.sql(Primary, "checkpoint").await?;
    trial.run(&[Writes]).await?;
    ensure!(!returns_as_copy(trial, Some(SLOW)).await?, "the former primary was not rewound");
    Ok(())
}

/// The checkpoint after its crash recovery removes the WAL in which `pg_rewind` looks for the last common one.
pub async fn a_rewind_gets_removed_wal_from_the_archive(bench: &mut Bench) -> anyhow::Result<()> {
    let trial = loaded(bench, "a failover long after a checkpoint").await?;
    ensure!(!returns_as_copy(trial, None).await?, "the former primary was not rewound");
    Ok(())
}

pub async fn unrewindable_data_is_restored_in_place(bench: &mut Bench) -> anyhow::Result<()> {
    let trial = loaded(bench, "a former primary without the WAL for its rewind").await?;
    let (cluster, former) = (trial.cluster, trial.pod(Primary).to_owned());
    // Each new pod writes these settings again. A restore removes the marker, and so ends the fault.
    let without_archive = r"settings=/data/pgbackrest/pgbackrest.conf
        [ ! -e /data/pg_data/lacks-archive ] || grep -q nowhere $settings ||
            printf '\n[multigres:archive-get]\nrepo1-path=/nowhere\n' >>$settings";
    trial.run(&[Down(Primary)]).await?;
    trial.shell(Primary, "rm -rf /data/rewound; touch /data/pg_data/lacks-archive", "").await?;
    let keeps_fault = async {
        loop {
            // This fails while the pod is replaced.
            let _ = cluster.shell_beside_postgres(&former, without_archive).await;
            sleep(Duration::from_secs(1)).await;
        }
    };
    tokio::select! {
        is_copy = returns_as_copy(trial, None) => ensure!(is_copy?, "the former primary could be rewound"),
        () = keeps_fault => {}
    }
    cluster
        .shell_beside_postgres(&former, "ls /data/rewound/*Z/0*")
        .await
        .context("its diverged WAL is gone")?;
    let told = events(cluster, "RewindFailed").await?;
    ensure!(told.contains("could not find previous WAL record"), "no Event has the reason: {told}");
    Ok(())
}

/// The primary crashes, is replaced, and follows again. Returns true if its data is from a backup then.
async fn returns_as_copy(trial: Trial<'_>, rewind: Option<Duration>) -> anyhow::Result<bool> {
    let (cluster, former) = (trial.cluster, trial.pod(Primary).to_owned());
    let copied = cluster.shell_beside_postgres(&former, COPIED).await?;
    trial.run(&[Down(Primary), Writes]).await?;
    if let Some(time) = rewind {
        tokio::try_join!(slowly(&trial, REWIND, time), trial.run(&[Up(Primary)]))?;
    }
    unload(trial).await?;
    Ok(cluster.shell_beside_postgres(&former, COPIED).await? != copied)
}
