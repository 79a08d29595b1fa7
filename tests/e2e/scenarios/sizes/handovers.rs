//! Handovers of a primary that is under load.

use std::time::Duration;

use anyhow::ensure;

use super::events;
use crate::bench::Bench;
use crate::patients::Patients;
use crate::scenarios::elections::faults::Step::{HandOver, Resume, Wait, Writes};
use crate::scenarios::elections::faults::Voter::{First, Primary};
use crate::scenarios::elections::faults::{Trial, VOTERS};
use crate::scenarios::failover::another_primary;
use crate::scenarios::sizing::median;
use crate::soak;

const CHECKPOINTER: &str = "pg_stat_activity where backend_type = 'checkpointer'";

pub async fn a_slow_checkpoint_postpones_a_switchover_but_no_drain(bench: &mut Bench) -> anyhow::Result<()> {
    let trial = Trial::begin(bench, "a drain during a slow checkpoint").await?;
    let (cluster, former) = (trial.cluster, trial.pod(Primary));
    let patients = Patients::start(cluster.journal.gateway()).await?;
    let failovers = events(cluster, "FailoverTriggered").await?;
    trial.stop(Primary, CHECKPOINTER).await?;
    cluster.show(&["delete", "pod", former, "--wait=false"]).await?;
    another_primary(cluster, former).await?;
    trial.run(&[Writes]).await?;
    ensure!(events(cluster, "FailoverTriggered").await? == failovers, "the drain has needed an election");
    trial.end_after(&[]).await?;

    let trial = Trial::begin(bench, "a switchover during a slow checkpoint").await?;
    trial.stop(Primary, CHECKPOINTER).await?;
    trial.run(&[HandOver(First), Wait(Duration::from_secs(30)), Writes]).await?;
    ensure!(trial.sql(First, "select pg_is_in_recovery()").await? == "t", "the switchover has not waited");
    trial.run(&[Resume(Primary)]).await?;
    another_primary(trial.cluster, trial.pod(Primary)).await?;
    patients.finish(&trial.cluster.report, "handovers during slow checkpoints").await?;
    trial.end_after(&[]).await
}

/// Switchovers on quiet and on busy cores, in turns. Six loops beside each PostgreSQL stand for its queries.
pub async fn switchovers_on_busy_cores_are_measured(bench: &mut Bench) -> anyhow::Result<()> {
    const SPIN: &str = r#"exec >/dev/null 2>&1; touch /dev/shm/spin
        for _ in $(seq "$1"); do timeout 120 sh -c 'while [ -e /dev/shm/spin ]; do :; done' & done"#;
    let mut pauses = [Vec::new(), Vec::new()];
    for _ in 0..soak::rounds(3) {
        for (loops, pauses) in ["0", "6"].into_iter().zip(&mut pauses) {
            let trial = Trial::begin(bench, &format!("a switchover beside {loops} loops")).await?;
            for voter in VOTERS {
                trial.shell(voter, SPIN, loops).await?;
            }
            trial.run(&[HandOver(First)]).await?;
            another_primary(trial.cluster, trial.pod(Primary)).await?;
            trial.run(&[Writes]).await?;
            pauses.push(trial.cluster.journal.record().longest.length.as_secs_f64());
            for voter in VOTERS {
                trial.shell(voter, "rm -f /dev/shm/spin", "").await?;
            }
            trial.end_after(&[]).await?;
        }
    }
    bench.report.note(&format!("pauses: {pauses:.1?}"));
    let [quiet, busy] = pauses.map(median);
    bench.report.note(&format!(
        "without writes: {quiet:.1} s on quiet cores, {busy:.1} s on busy ones: {:.2}",
        busy / quiet
    ));
    Ok(())
}
