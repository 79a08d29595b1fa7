//! Three workers fail in a seeded series, while two clients on each of them write and read.

mod assigned_ids;
mod faults;
mod layouts;
mod pause;
mod quick_start;
mod silent;
mod table;
mod turnover;
mod warned;
mod watches;

use std::time::{Duration, Instant};

use anyhow::{Context, ensure};
use rand::rngs::StdRng;
use rand::seq::SliceRandom;
use rand::{RngExt, SeedableRng};
use testbed::NodeFault;

pub use assigned_ids::assigned_user_ids_work;
pub use layouts::{local_volumes, network_volumes, short_form, workers};
pub use pause::the_pause_is_measured;
pub use quick_start::the_quick_start_survives_each_node;
pub use silent::{a_dead_node_is_named, a_primary_without_its_network_closes};
pub use turnover::{
    a_database_grows_with_its_team, a_lost_node_waits_for_the_plugin, a_node_that_stays_away_is_replaced,
    a_stopped_machine_has_lost_nothing, claims_go_with_their_node, drained_instances_spread_again,
    local_volumes_outlive_all_nodes, network_volumes_outlive_all_nodes, one_instance_waits_for_room,
    the_node_of_the_backups_is_lost,
};
pub use warned::{
    a_cell_with_most_voters_stops_writes, instances_on_one_node_depend_on_it,
    the_only_orchestrator_dies_with_the_primary,
};

use crate::bench::{Bench, operator_is_scaled};
use crate::cluster::Cluster;
use crate::history::Clients;
use crate::scenarios::handover;
use crate::soak;
pub use faults::kill_replica;
use faults::{FAULTS, Fault, worker_of_primary};
use table::Row;

/// The indexes of the workers, and of their clients that use gateways.
const WORKERS: [usize; 3] = [0, 1, 2];
/// The indexes of all clients. The further ones use the Service of the primary.
const CLIENTS: [usize; 6] = [0, 1, 2, 3, 4, 5];

/// A fault, the distance of its worker from that of the primary, and the time for which a worker is down at least.
type Blow = (Fault, usize, Duration);

pub async fn three_cells_survive_each_fault(bench: &mut Bench) -> anyhow::Result<()> {
    let (cluster, clients) = layouts::production(bench, &[]).await?;
    survives(bench, &cluster, &clients, &series()?).await
}

pub async fn one_cell_survives_each_fault(bench: &mut Bench) -> anyhow::Result<()> {
    let (cluster, clients) = layouts::one_cell(bench).await?;
    survives(bench, &cluster, &clients, &series()?).await
}

/// The short form.
pub async fn the_node_of_the_primary_dies(bench: &mut Bench) -> anyhow::Result<()> {
    let (cluster, clients) = layouts::one_cell(bench).await?;
    let series = [Fault::Node(NodeFault::Killed), Fault::Drains].map(|fault| (fault, 0, Duration::ZERO));
    survives(bench, &cluster, &clients, &series).await
}

/// Each member of etcd dies once, so that every component loses its connection, whichever member it has. The nodes stay down
/// for long, because a new pod with the former address would reset the connections.
pub async fn each_node_dies_in_turn(bench: &mut Bench) -> anyhow::Result<()> {
    let (cluster, clients) = layouts::one_cell(bench).await?;
    let series = WORKERS.map(|distance| (Fault::Node(NodeFault::Killed), distance, Duration::from_secs(110)));
    survives(bench, &cluster, &clients, &series).await
}

/// Each round has each fault once, in its own order. Two of three faults hit the primary's worker.
fn series() -> anyhow::Result<Vec<Blow>> {
    let mut random = StdRng::seed_from_u64(soak::first_seed().try_into()?);
    let length = if soak::is_wanted() { soak::repeats() } else { soak::rounds(FAULTS.len()) };
    let mut series = Vec::new();
    while series.len() < length {
        let mut round = FAULTS;
        round.shuffle(&mut random);
        series.extend(round.into_iter().rev().map(|fault| {
            let distance = [0, 0, 0, 0, 1, 2][random.random_range(0..6)];
            // Kubernetes notices after 50 s that a node is gone.
            (fault, distance, Duration::from_secs(random.random_range(20..70)))
        }));
    }
    series.truncate(length);
    Ok(series)
}

async fn survives(
    bench: &mut Bench,
    cluster: &Cluster,
    clients: &Clients,
    series: &[Blow],
) -> anyhow::Result<()> {
    let seed = soak::first_seed();
    let mut rows = Vec::new();
    let played = play(bench, cluster, clients, series, &mut rows).await;
    // Replicas of the operator end with their node, and when they lose their Lease.
    bench.exits.excuse();
    bench.report.table(&format!("SEED={seed}"), &table::of(&rows));
    played.with_context(|| format!("SEED={seed}"))?;
    let stuck: Vec<String> =
        rows.iter().filter(|row| row.is_stuck).map(|row| row.fault.to_string()).collect();
    ensure!(stuck.is_empty(), "SEED={seed}: writes returned only after the end of: {}", stuck.join("; "));

    let planted = clients.plant_anomalies().await?;
    let found = clients.anomalies().await?;
    ensure!(found == planted, "the checks find {found:?} instead of the planted {planted:?}");
    Ok(())
}

async fn play(
    bench: &mut Bench,
    cluster: &Cluster,
    clients: &Clients,
    series: &[Blow],
    rows: &mut Vec<Row>,
) -> anyhow::Result<()> {
    cluster.ready().await?;
    let watches = watches::count(&bench.node, cluster).await?;
    for (number, &(fault, distance, lasts)) in (1..).zip(series) {
        let primary = worker_of_primary(&bench.node, cluster).await?;
        let (former, _) = handover::next_turn(cluster).await?;
        let victim = (primary + distance) % WORKERS.len();
        let names = (bench.node.workers()[victim].name(), bench.node.workers()[primary].name());
        bench
            .report
            .note(&format!("fault {number}: {fault}; {}, and the primary is on {}", names.0, names.1));

        let row = strike(bench, cluster, clients, fault, victim, lasts).await;
        let row = row.with_context(|| format!("fault {number}: {fault}"))?;
        bench.report.note(&format!("fault {number}: {row:?}; so far: {:?}", clients.direct_reads()));
        let anomalies = row.anomalies.clone();
        rows.push(row);
        ensure!(anomalies.is_empty(), "after fault {number}, {fault}: {anomalies:?}");
        watches::until(&bench.node, cluster, watches)
            .await
            .with_context(|| format!("after fault {number}"))?;
        // The gateways had connections to the address that the pod has lost with its node.
        if fault == Fault::Node(NodeFault::Killed) && victim == primary {
            faults::make_primary(cluster, &former).await?;
            clients.until_steady(&CLIENTS).await.context("after the former primary has taken over again")?;
        }
    }
    Ok(())
}

/// Causes a fault, waits until everything has recovered, and checks the history.
async fn strike(
    bench: &mut Bench,
    cluster: &Cluster,
    clients: &Clients,
    fault: Fault,
    victim: usize,
    lasts: Duration,
) -> anyhow::Result<Row> {
    let (began, writes, stale_reads) = (Instant::now(), clients.writes().len(), clients.stale_reads());
    let spared: Vec<usize> = CLIENTS
        .into_iter()
        .filter(|client| client % WORKERS.len() != victim || !matches!(fault, Fault::Node(_)))
        .collect();
    let mut is_stuck = false;
    match fault {
        Fault::Node(fault) => {
            bench.node.fail(victim, fault).await?;
            tokio::time::sleep(lasts).await;
            is_stuck = clients.until_steady(&spared).await.is_err();
            bench.node.bring_back(victim).await?;
            bench.report.note("the worker is back");
        }
        Fault::Drains => faults::drain_all(&bench.node, cluster, victim).await?,
        Fault::Rollout => faults::roll_out(cluster).await?,
        Fault::OperatorKilled => faults::kill_operator(&bench.node).await?,
    }
    clients.until_steady(&CLIENTS).await?;
    operator_is_scaled(&bench.node).await?;
    cluster.ready().await?;
    clients.until_steady(&CLIENTS).await?;
    let pauses = spared.iter().map(|client| clients.longest_pause(&[*client], began));
    Ok(Row {
        fault,
        outcomes: table::outcomes(&clients.writes()[writes..]),
        stale_reads: clients.stale_reads() - stale_reads,
        pause_of_all: clients.longest_pause(&WORKERS, began),
        pause_of_one: pauses.max().unwrap_or_default(),
        is_stuck,
        anomalies: clients.anomalies().await?,
    })
}
