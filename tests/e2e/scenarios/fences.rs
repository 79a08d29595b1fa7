//! A primary that may have been replaced serves nobody, and one that cannot have been goes on.

use std::time::Duration;

use anyhow::{Context, ensure};
use k8s_openapi::api::core::v1::Pod;

use super::elections::faults::Step::{Down, Pause, Up, Wait, Writes};
use super::elections::faults::Trial;
use super::elections::faults::Voter::{First, Primary, Second};
use crate::bench::Bench;
use crate::cluster::patiently;
use crate::journal::column;

/// A read that lacks a write of this age comes from a primary that has not closed by itself.
pub const OLDEST_READ: Duration = Duration::from_secs(10);

/// The primary reaches the API server and a client, but no pod. In the second round, only the orchestrators elect.
pub async fn a_replaced_primary_answers_nobody(bench: &mut Bench) -> anyhow::Result<()> {
    for steps in [&[Writes][..], &[Pause, Writes]] {
        let trial = Trial::begin(bench, "the primary is cut off from all pods").await?;
        let clients = trial.clients_and_readers().await?;
        trial.run(steps).await?;
        let pod = trial.cluster.api::<Pod>().get(trial.pod(Primary)).await?;
        let (former, node, report) =
            (trial.login_at(Primary).await?, trial.node, trial.cluster.report.clone());
        node.cut_off(pod.status.and_then(|it| it.pod_ip).context("no address")?.parse()?).await?;
        let played = trial.run(&[Wait(Duration::from_secs(1)), Writes, Wait(OLDEST_READ)]).await;
        let admits = former.connect().await.is_ok();
        node.reconnect().await?;
        trial.end_after(&[]).await?;
        let reads = clients.direct_reads();
        report.note(&format!("{reads:?}"));
        ensure!(
            !admits && reads.all > 0 && reads.oldest < OLDEST_READ,
            "the former primary has served: {reads:?}"
        );
        played?;
    }
    Ok(())
}

/// Each of the two faults alone ends no session. Both together look like a node that is cut off.
pub async fn a_primary_closes_only_on_two_signs(bench: &mut Bench) -> anyhow::Result<()> {
    const API_SERVER: [&str; 2] = ["tcp sport 443", "tcp dport 443"];
    const LONG: Duration = Duration::from_secs(12);
    let trial = Trial::begin(bench, "the standbys stop, and the API server is away").await?;
    let login = trial.login_at(Primary).await?;
    let session = login.connect().await?;
    let serves = async |fault: &str| {
        column(&session, "select 1").await.with_context(|| format!("a session has ended {fault}"))?;
        login.connect().await.map(drop).with_context(|| format!("no new session {fault}"))
    };
    trial.drop_packets(Primary, API_SERVER[0], API_SERVER[1]).await?;
    trial.run(&[Wait(LONG), Writes, Up(Primary)]).await?;
    serves("without the API server").await?;
    trial.run(&[Down(First), Down(Second), Wait(LONG)]).await?;
    serves("without standbys").await?;
    trial.drop_packets(Primary, API_SERVER[0], API_SERVER[1]).await?;
    patiently(|| async {
        ensure!(session.is_closed() && login.connect().await.is_err(), "the primary serves");
        Ok(())
    })
    .await?;
    trial.end_after(&[Up(First), Writes]).await
}
