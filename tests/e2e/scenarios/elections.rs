//! Several faults at once. No election loses an acknowledged write, and none waits for a person.

mod combined;
mod copies;
mod deposed;
pub mod faults;
mod superuser;

use std::time::{Duration, Instant};

use anyhow::ensure;
use kube::ResourceExt;
use serde_json::json;
use tokio::time::sleep;

pub use combined::{combined_faults_lose_no_write, random_faults};
pub use copies::{a_new_copy_hides_no_write, the_last_volume_wins};
pub use deposed::{
    a_deadlocked_primary_is_replaced, a_deposed_primary_holds_up_no_statement,
    kept_sessions_leave_a_silent_primary, silence_the_primary,
};
pub use superuser::{each_pooler_uses_it, poolers_have_their_own_superuser};

use super::backups;
use super::failover::{another_primary, without_pod};
use super::handover::request;
use crate::bench::{Bench, operator_addresses};
use crate::cluster::{Cluster, Seen, is_ready};
use crate::consensus::Consensus;
use crate::history::Clients;
use crate::patients::Patients;
use crate::report::Report;
use faults::Step::{
    Crash, Down, HandOver, HangRepository, Lag, Pause, RestartOrchestrators, Resume, Silence, Stall, Up,
    Wait, Writes,
};
use faults::Voter::{First, Primary, Second};
use faults::{HASTY, PATIENT, Trial};

/// A pooler remembers the synchronous standbys of its last term, although its demotion has reset them.
pub async fn a_returning_primary_has_synchronous_standbys(bench: &mut Bench) -> anyhow::Result<()> {
    const FIRST_ROW: &str = r#"until sql "$1" | grep .; do sleep 0.1; done"#;
    const WAITS: &str =
        "select current_setting('synchronous_standby_names') <> '' where not pg_is_in_recovery()";
    let trial = Trial::begin(bench, "switchovers back and forth").await?;
    for (from, to) in [(Primary, First), (First, Primary), (Primary, First)] {
        let requested = request(trial.cluster, trial.pod(from), trial.pod(to));
        let (waits, ()) = tokio::try_join!(trial.shell(to, FIRST_ROW, WAITS), requested)?;
        ensure!(waits == "t", "{} is the primary without synchronous standbys", trial.pod(to));
        trial.until_handed_over().await?;
        trial.cluster.settled().await?;
    }
    trial.end_after(&[]).await
}

pub async fn a_restarted_standby_keeps_its_writes(bench: &mut Bench) -> anyhow::Result<()> {
    restarted_standby(Trial::begin(bench, "a standby lags, and the others crash").await?).await
}

pub async fn orchestrators_elect_a_restarted_standby(bench: &mut Bench) -> anyhow::Result<()> {
    let trial = Trial::begin(bench, "a standby lags, and the others crash, while paused").await?;
    trial.run(&[Pause]).await?;
    restarted_standby(trial).await
}

/// After a start without a primary, PostgreSQL reports the start of its last segment as received. So a standby that lags
/// within that segment seems to be ahead.
async fn restarted_standby(trial: Trial<'_>) -> anyhow::Result<()> {
    trial.sql(Primary, "select pg_switch_wal()").await?;
    trial.run(&[Writes]).await?;
    write_past_the_second(&trial).await?;
    trial.end_after(&[Down(Primary), Crash(First), Writes]).await
}

/// The journal repeats a write whose commit was waiting for a standby. If it found the row, it would count as acknowledged.
pub async fn a_restarted_primary_shows_no_lone_commit(bench: &mut Bench) -> anyhow::Result<()> {
    const KEPT_OUT: &str = "until sql '' 2>&1 | grep -q 'no pg_hba.conf entry'; do sleep 0.5; done";
    const ONE_CRASHES: &str =
        r#"kill -s KILL "$(sql "select pid from pg_stat_activity where backend_type = 'walwriter'")""#;
    let trial = Trial::begin(bench, "the primary restarts without standbys").await?;
    trial.run(&[Down(First), Down(Second)]).await?;
    trial.shell(Primary, ONE_CRASHES, "").await?;
    trial.shell(Primary, KEPT_OUT, "").await?;
    // A pooler that has not connected since the last start would wait until the operator replaces its pod.
    trial.run(&[Wait(Duration::from_secs(5)), Crash(Primary)]).await?;
    trial.shell(Primary, KEPT_OUT, "").await?;
    trial.end_after(&[Wait(Duration::from_secs(3)), Down(Primary), Up(First), Up(Second), Writes]).await
}

pub async fn an_election_awaits_stalled_replay(bench: &mut Bench) -> anyhow::Result<()> {
    let trial = Trial::begin(bench, "replay stalls, and the primary crashes").await?;
    hide_a_rule(&trial).await?;
    nobody_is_elected(trial, Duration::from_secs(30)).await
}

pub async fn orchestrators_await_stalled_replay(bench: &mut Bench) -> anyhow::Result<()> {
    let trial = Trial::begin(bench, "replay stalls, and the primary crashes, while paused").await?;
    hide_a_rule(&trial).await?;
    // Only the operator can elect with a voter that an orchestrator has removed from the cohort again.
    trial.cluster.settled().await?;
    trial.run(&[Pause]).await?;
    nobody_is_elected(trial, Duration::from_secs(45)).await
}

/// The second standby gets a new pod, which can change the cohort. The first one does not replay that change.
async fn hide_a_rule(trial: &Trial<'_>) -> anyhow::Result<()> {
    const BOTH_VOTE: &str =
        "select count(*) = 2 from pg_stat_replication where state = 'streaming' and sync_state <> 'async'";
    const RULE: &str = "select coordinator_term, leader_subterm from multigres.current_rule";
    let (cluster, name) = (trial.cluster, trial.pod(Second));
    let former = cluster.see().await?.pod(name).and_then(ResourceExt::uid);
    trial.run(&[Stall(First)]).await?;
    cluster.show(&["delete", "pod", name, "--wait=false"]).await?;
    let is_new = |seen: &Seen| seen.pod(name).is_some_and(|pod| pod.uid() != former && is_ready(pod));
    cluster.until("the standby has a new pod", is_new).await?;
    trial.until_true(Primary, BOTH_VOTE).await?;
    cluster.copied_to(name).await?;
    let (stalled, current) = (trial.sql(First, RULE).await?, trial.sql(Second, RULE).await?);
    cluster
        .report
        .note(&format!("the stalled standby knows the rule {stalled}, and the other one {current}"));
    Ok(())
}

/// Only the stalled standby has all writes. It stays stalled for longer than an election takes.
async fn nobody_is_elected(trial: Trial<'_>, stall: Duration) -> anyhow::Result<()> {
    write_past_the_second(&trial).await?;
    trial.run(&[Down(Primary)]).await?;
    standbys_stay(&trial, stall).await?;
    trial.end_after(&[Resume(First), Writes]).await
}

async fn standbys_stay(trial: &Trial<'_>, time: Duration) -> anyhow::Result<()> {
    let began = Instant::now();
    while began.elapsed() < time {
        sleep(Duration::from_secs(2)).await;
        for standby in [First, Second] {
            let leads = trial.sql(standby, "select pg_is_in_recovery()").await.is_ok_and(|row| row == "f");
            ensure!(!leads, "{} was promoted without the newest writes", trial.pod(standby));
        }
    }
    Ok(())
}

/// Lets the second standby lag, and waits for acknowledged writes that it lacks.
async fn write_past_the_second(trial: &Trial<'_>) -> anyhow::Result<()> {
    trial.run(&[Lag(Second), Writes]).await?;
    let number = trial.cluster.journal.acknowledged() - 1;
    let rows = trial.sql(Second, &format!("select count(*) from journal where number = {number}")).await?;
    ensure!(rows == "0", "{} does not lag", trial.pod(Second));
    Ok(())
}

/// The new orchestrators have never seen the primary. A standby is down so that nobody can elect before their start.
pub async fn restarted_orchestrators_stop_no_election(bench: &mut Bench) -> anyhow::Result<()> {
    let trial = Trial::begin(bench, "the orchestrators restart while the primary is away").await?;
    trial.end_after(&[Down(Second), Silence(Primary), RestartOrchestrators, Up(Second), Writes]).await
}

/// The orchestrators have removed a restarting standby from the cohort when the primary fails.
pub async fn a_returning_standby_completes_the_quorum(bench: &mut Bench) -> anyhow::Result<()> {
    let trial = Trial::begin(bench, "the primary crashes while a standby is outside the cohort").await?;
    without_pod(trial.cluster, trial.pod(Second), async {
        trial.until_true(First, "select cardinality(cohort_members) = 2 from multigres.current_rule").await?;
        trial.run(&[Writes, Down(Primary)]).await
    })
    .await?;
    trial.end_after(&[Writes]).await
}

pub async fn a_hanging_repository_stops_no_promotion(bench: &mut Bench) -> anyhow::Result<()> {
    let trial = Trial::begin(bench, "the primary crashes while the repository hangs").await?;
    let cluster = trial.cluster;
    trial.end_after(&[HangRepository, Down(Primary), Writes]).await?;
    until_backed_up(cluster).await
}

/// The successor's replay waits for the lock of a long query.
pub async fn a_busy_successor_takes_over(bench: &mut Bench) -> anyhow::Result<()> {
    const QUERY: &str = "begin; select from reported; select pg_sleep(70)";
    const SLEEPS: &str = "select count(*) > 0 from pg_stat_activity where wait_event = 'PgSleep'";
    let trial = Trial::begin(bench, "a switchover to a standby with a long query").await?;
    let cluster = trial.cluster;
    let patients = Patients::start(cluster.journal.gateway()).await?;
    trial.sql(Primary, "create table reported (number int)").await?;
    trial.until_true(First, "select to_regclass('reported') is not null").await?;
    trial.shell(First, r#"(exec >/dev/null 2>&1; sql "$1") &"#, QUERY).await?;
    trial.until_true(First, SLEEPS).await?;
    trial.sql(Primary, "drop table reported").await?;
    trial.run(&[HandOver(First)]).await?;
    trial.until_handed_over().await?;
    trial.run(&[Writes]).await?;
    patients.finish(&cluster.report, "a switchover to a busy standby").await?;
    let seen = cluster.settled().await?;
    ensure!(seen.primary() == Some(trial.pod(First)), "{:?} leads instead of the successor", seen.primary());
    trial.end_after(&[]).await?;
    until_backed_up(cluster).await
}

/// A promotion that ends after its caller has given up leaves a rule whose term no pooler tells the gateways.
pub async fn an_unannounced_term_is_replaced(bench: &mut Bench) -> anyhow::Result<()> {
    const NEXT: &str = "set multigres.maintenance = on; update multigres.current_rule set coordinator_term = coordinator_term + 1 returning coordinator_term";
    let trial = Trial::begin(bench, "a term that the gateways do not know").await?;
    let term = trial.sql(Primary, NEXT).await?;
    trial.until_true(First, &format!("select coordinator_term > {term} from multigres.current_rule")).await?;
    trial.end_after(&[Writes]).await
}

/// A promotion that was given up has archived the history of its timeline, which restores would follow.
pub async fn an_abandoned_timeline_is_left_behind(bench: &mut Bench) -> anyhow::Result<()> {
    const TIMELINE: &str = "select ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int";
    const ABANDON: &str = r#"next=/data/$(printf %08X $(($1 + 1))).history
        cat "$PGDATA/pg_wal/$(printf %08X "$1").history" >"$next"
        printf '%s\t%s\tabandoned\n' "$1" "$(sql 'select pg_current_wal_lsn()')" >>"$next"
        pgbackrest --stanza=multigres --config=/data/pgbackrest/pgbackrest.conf archive-push "$next""#;
    let trial = Trial::begin(bench, "an abandoned timeline in the archive").await?;
    let (cluster, own) = (trial.cluster, trial.sql(Primary, TIMELINE).await?);
    let patients = Patients::start(cluster.journal.gateway()).await?;
    trial.shell(Primary, ABANDON, &own).await?;
    // The end of a backup makes the operator survey the repository.
    backups::request(cluster, "beside-a-timeline", json!({"type": "incremental"})).await?;
    another_primary(cluster, trial.pod(Primary)).await?;
    trial.run(&[Writes]).await?;
    patients.finish(&cluster.report, "a handover past an abandoned timeline").await?;
    let successor = if cluster.ready().await?.primary() == Some(trial.pod(First)) { First } else { Second };
    let now = trial.sql(successor, TIMELINE).await?;
    trial.end_after(&[]).await?;
    ensure!(now.parse::<u32>()? > own.parse::<u32>()? + 1, "timeline {now} follows {own}");
    until_backed_up(cluster).await
}

async fn until_backed_up(cluster: &Cluster) -> anyhow::Result<()> {
    cluster.until("BackedUp is True", |seen| seen.is("BackedUp", "True")).await.map(drop)
}

fn report_pauses(report: &Report, clients: &Clients, from: Instant) {
    let kept = PATIENT.into_iter().map(|client| clients.longest_pause(&[client], from)).max();
    report.time("New sessions without writes", clients.longest_pause(&HASTY, from));
    report.time("Kept sessions without writes", kept.unwrap_or_default());
}

pub async fn a_cut_off_operator_deposes_nobody(bench: &mut Bench) -> anyhow::Result<()> {
    let trial = Trial::begin(bench, "the operator cut off from the primary").await?;
    let cluster = trial.cluster;
    let before = Consensus::ask(cluster).await?;
    let replicas = operator_addresses(trial.node).await?;
    let (inbound, outbound) = (format!("ip saddr {replicas}"), format!("ip daddr {replicas}"));
    trial.drop_packets(Primary, &inbound, &outbound).await?;
    trial.run(&[Wait(Duration::from_secs(20)), Writes]).await?;
    let dropped = trial.firewall(Primary, "list chain inet cut i").await?;
    ensure!(!dropped.contains("packets 0 "), "no packet of the operator was dropped: {dropped}");
    trial.end_after(&[]).await?;
    let after = Consensus::ask(cluster).await?;
    ensure!(
        after.leader == before.leader && after.number.0 == before.number.0,
        "{before:?} became {after:?}"
    );
    Ok(())
}
