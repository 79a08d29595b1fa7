//! Workers are drained, die and are replaced under the manifest of the README, which becomes whole without a person.

mod absences;
mod events;
mod team;
mod whole;

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, ensure};
use k8s_openapi::api::core::v1::Pod;
use kube::api::{Api, ListParams};
use testbed::{Node, NodeFault, Plugin, Volumes};
use tokio::time::timeout;

use super::faults::{worker_of, worker_of_primary};
use super::layouts::{self, CONNECT_TIMEOUT};
use super::{WORKERS, quick_start};
use crate::bench::{Bench, OPERATOR, operator_is_scaled};
use crate::cluster::{Cluster, Manifest, Seen, create_namespace};
use crate::history::Clients;
use crate::journal::Gateway;
use crate::scenarios::plugin;
use crate::scenarios::repository::server;
use crate::soak;
pub use absences::{
    a_node_that_stays_away_is_replaced, a_stopped_machine_has_lost_nothing, claims_go_with_their_node,
};
use events::{Event, Proof, ROUND, Spare};
pub use team::{a_database_grows_with_its_team, one_instance_waits_for_room};
use whole::{are_kept, claims, data_claims, eventually, is_crowded, is_whole};

/// The indexes of the clients. They run beside the control plane, so they outlast all workers.
const CLIENTS: [usize; 2] = [0, 1];
const OUT_OF_SERVICE: &str = "node.kubernetes.io/out-of-service=nodeshutdown:NoExecute";
const SPARE_ZONE: &str = "eu-central-1a";
/// Longest time for which a worker is down before it returns.
const DOWN: Duration = Duration::from_secs(30);
/// Longest pause of writes while the operator only moves a standby.
const MOVE_PAUSE: Duration = Duration::from_secs(5);
const HEAD: &str = "\
| | event | worker | began after | whole after | without writes | in a move |
|--:|---|---|--:|--:|--:|--:|
";

pub async fn local_volumes_outlive_all_nodes(bench: &mut Bench) -> anyhow::Result<()> {
    outlives_all_nodes(bench, Volumes::Local).await
}

pub async fn network_volumes_outlive_all_nodes(bench: &mut Bench) -> anyhow::Result<()> {
    outlives_all_nodes(bench, Volumes::Network).await
}

pub async fn drained_instances_spread_again(bench: &mut Bench) -> anyhow::Result<()> {
    let mut run = Run::start(bench, Volumes::Network, layouts::short_form()?).await?;
    run.play(&[Event::AllDrained]).await?;
    run.moves_paused_no_writes()
}

pub async fn the_node_of_the_backups_is_lost(bench: &mut Bench) -> anyhow::Result<()> {
    let mut run = Run::start(bench, Volumes::Local, layouts::short_form()?).await?;
    run.play(&[Event::Loss(Proof::OutOfService, Spare::Before)]).await?;
    quick_start::all_rows_are_restored(run.bench, &run.cluster, run.clients).await
}

/// Without `replaceLostInstances`, the status names the lost claims and the command that replaces them.
pub async fn a_lost_node_waits_for_the_plugin(bench: &mut Bench) -> anyhow::Result<()> {
    const COMMAND: &str = "kubectl multigres replace-lost";
    let manifest = layouts::short_form()?;
    let text = manifest.text.replace("  databases:\n", "  databases:\n    replaceLostInstances: false\n");
    let mut run = Run::start(bench, Volumes::Local, Manifest { text, ..manifest }).await?;
    let event = Event::Loss(Proof::OutOfService, Spare::Before);
    let victim = run.victim(event).await?;
    let (before, lost) = (claims(&run.cluster).await?, data_claims(&pods_on(&run.bench.node, victim).await?));
    run.cause(event, victim).await?;

    let cluster = &run.cluster;
    let names_remedy = |seen: &Seen| {
        let (_, _, said) = seen.condition("Ready").unwrap_or_default();
        said.contains(COMMAND) && before.keys().any(|claim| said.contains(claim))
    };
    cluster.until("Ready names a lost claim and the command", names_remedy).await?;
    // An operator that acts by itself gets the time for that.
    run.clients.until_steady(&CLIENTS).await?;
    let now = claims(cluster).await?;
    ensure!(now == before, "the claims have changed from {before:?} to {now:?}");

    run.replace_lost().await?;
    run.heals().await?;
    run.bench.exits.excuse();
    are_kept(cluster, &before, &lost).await
}

async fn outlives_all_nodes(bench: &mut Bench, volumes: Volumes) -> anyhow::Result<()> {
    let length = if soak::is_wanted() { soak::repeats() } else { soak::rounds(ROUND) };
    let series = events::series(soak::first_seed().try_into()?, length);
    let mut run = Run::start(bench, volumes, layouts::short_form()?).await?;
    run.play(&series).await.with_context(|| format!("SEED={}", soak::first_seed()))?;
    let oldest = run.living()[0];
    ensure!(length < ROUND || !WORKERS.contains(&oldest), "the original worker {oldest} is left");
    let moves = run.moves_paused_no_writes();
    quick_start::all_rows_are_restored(run.bench, &run.cluster, run.clients).await.and(moves)
}

/// A cluster under writes.
struct Run<'b> {
    bench: &'b mut Bench,
    volumes: Volumes,
    cluster: Cluster,
    clients: Clients,
    /// The longest pause of writes in the moves of standbys so far.
    move_pause: Option<Duration>,
}

impl<'b> Run<'b> {
    async fn start(bench: &'b mut Bench, volumes: Volumes, manifest: Manifest) -> anyhow::Result<Self> {
        create_namespace(&bench.node, manifest.namespace).await?;
        let impatient = |gateway: Gateway| Ok(gateway.within(CONNECT_TIMEOUT));
        let cluster = Cluster::serving_with(&bench.node, &bench.report, manifest, impatient).await?;
        cluster.journal.retire();
        let clients = Clients::start(vec![cluster.journal.gateway(); CLIENTS.len()]).await?;
        let run = Self { bench, volumes, cluster, clients, move_pause: None };
        run.heals().await?;
        Ok(run)
    }

    /// Plays a series up to its first failure, and reports the times of its events.
    async fn play(&mut self, series: &[Event]) -> anyhow::Result<()> {
        let (began, mut table, mut played) = (Instant::now(), HEAD.to_owned(), Ok(()));
        for (number, &event) in (1..).zip(series) {
            self.bench.report.note(&format!("event {number} of {}: {event}", series.len()));
            match self.survives(event, began).await {
                Ok(cells) => {
                    let row = format!("| {number} | {event} | {cells} |\n");
                    self.bench.report.note(&row);
                    table.push_str(&row);
                }
                Err(error) => {
                    played = Err(error.context(format!("event {number}, {event}")));
                    break;
                }
            }
        }
        // Replicas of the operator end with their node, and when they lose their Lease.
        self.bench.exits.excuse();
        self.bench.report.table(&format!("{:?} volumes", self.volumes), &table);
        played
    }

    /// Causes an event, and checks the cluster after it. Returns the further cells of its row.
    async fn survives(&mut self, event: Event, start: Instant) -> anyhow::Result<String> {
        let victim = self.victim(event).await?;
        let before = claims(&self.cluster).await?;
        let loses_disk =
            self.volumes == Volumes::Local && matches!(event, Event::Replacement | Event::Loss(..));
        let lost =
            if loses_disk { data_claims(&pods_on(&self.bench.node, victim).await?) } else { Vec::new() };

        let began = Instant::now();
        let moves_from = self.cause(event, victim).await?;
        if loses_disk {
            self.replace_lost().await?;
        }
        self.heals().await?;
        let pause_since = |from| self.clients.longest_pause(&CLIENTS, from);
        let (pause, in_move) = (pause_since(began), moves_from.map(pause_since));
        self.move_pause = self.move_pause.max(in_move);
        are_kept(&self.cluster, &before, &lost).await?;
        let times = [Some(began - start), Some(began.elapsed()), Some(pause), in_move];
        let times = times.map(|time| time.map_or_default(|time| format!("{:.1} s", time.as_secs_f64())));
        Ok(format!("{} | {}", self.name(victim), times.join(" | ")))
    }

    async fn victim(&self, event: Event) -> anyhow::Result<usize> {
        let (node, living) = (&self.bench.node, self.living());
        let distance = match event {
            Event::Loss(..) if living == WORKERS => return worker_of(node, &server(&self.cluster).await?),
            Event::Loss(..) | Event::Replacement => return Ok(living[0]),
            Event::AllDrained => 0,
            Event::Drain(distance) | Event::Death(distance) => distance,
        };
        let primary = worker_of_primary(node, &self.cluster).await?;
        let position =
            living.iter().position(|worker| *worker == primary).context("the primary's worker is gone")?;
        Ok(living[(position + distance) % living.len()])
    }

    /// Returns the time from which the operator only has to move pods to a free node, if the event ends like that.
    async fn cause(&mut self, event: Event, victim: usize) -> anyhow::Result<Option<Instant>> {
        match event {
            Event::Drain(_) => return self.drain_in_turn(&[victim]).await,
            Event::AllDrained => {
                let mut workers = self.living();
                workers.sort_by_key(|worker| *worker != victim);
                return self.drain_in_turn(&workers).await;
            }
            Event::Death(_) => self.kill_and_bring_back(victim).await?,
            Event::Replacement => {
                self.add_spare().await?;
                self.drain(victim).await?;
                self.remove(victim, Proof::Deleted).await?;
            }
            Event::Loss(proof, Spare::Before) => {
                self.add_spare().await?;
                self.remove(victim, proof).await?;
            }
            Event::Loss(proof, Spare::After) => {
                self.remove(victim, proof).await?;
                self.add_spare().await?;
            }
        }
        Ok(None)
    }

    /// Only disruption budgets hold the next drain. With network volumes, the last node returns when its pods run elsewhere.
    async fn drain_in_turn(&self, workers: &[usize]) -> anyhow::Result<Option<Instant>> {
        let mut moves_from = None;
        for worker in workers {
            self.drain(*worker).await?;
            if self.volumes == Volumes::Network && Some(worker) == workers.last() {
                eventually(|| is_crowded(&self.bench.node, &self.cluster)).await?;
                self.clients.until_all_write().await?;
                moves_from = Some(Instant::now());
            }
            self.cluster.show(&["uncordon", self.name(*worker)]).await?;
        }
        Ok(moves_from)
    }

    async fn drain(&self, worker: usize) -> anyhow::Result<()> {
        self.cluster
            .show(&["drain", self.name(worker), "--delete-emptydir-data", "--timeout=6m"])
            .await
            .map(drop)
    }

    async fn kill_and_bring_back(&mut self, victim: usize) -> anyhow::Result<()> {
        let killed = containers(&pods_on(&self.bench.node, victim).await?);
        self.bench.node.fail(victim, NodeFault::Killed).await?;
        self.bench.report.note(&format!("{} is dead", self.name(victim)));
        // All replicas of the operator may have died too, and nobody else moves the Service of the primary.
        drop(timeout(DOWN, self.clients.until_all_write()).await);
        self.bench.node.bring_back(victim).await?;
        self.bench.report.note(&format!("{} is back", self.name(victim)));
        // Until the kubelet reports, its pods look ready.
        eventually(|| async {
            let running = containers(&pods_on(&self.bench.node, victim).await?);
            ensure!(!running.iter().any(|id| killed.contains(id)), "killed containers count as running");
            Ok(())
        })
        .await
    }

    /// Says that the nodes which are gone will not return, so that the operator does not wait for them.
    async fn replace_lost(&self) -> anyhow::Result<()> {
        let program = Plugin::new("multigres", Path::new(OPERATOR), self.bench.node.kubeconfig())?;
        plugin::run(&self.cluster, &program, &["replace-lost", self.cluster.manifest.cluster]).await.map(drop)
    }

    async fn add_spare(&mut self) -> anyhow::Result<()> {
        let spare = self.bench.node.add_worker(SPARE_ZONE).await?;
        self.bench.report.note(&format!("{} has joined", self.name(spare)));
        Ok(())
    }

    /// Kills a worker for good, and waits until Kubernetes has removed its pods.
    async fn remove(&mut self, victim: usize, proof: Proof) -> anyhow::Result<()> {
        self.bench.node.destroy(victim).await?;
        self.declare(victim, proof).await
    }

    /// Tells Kubernetes that a worker is off, and waits until it has removed its pods.
    async fn declare(&self, victim: usize, proof: Proof) -> anyhow::Result<()> {
        let name = self.name(victim);
        match proof {
            Proof::Deleted => self.cluster.show(&["delete", "node", name]).await?,
            Proof::OutOfService => self.cluster.show(&["taint", "node", name, OUT_OF_SERVICE]).await?,
        };
        eventually(|| async {
            ensure!(pods_on(&self.bench.node, victim).await?.is_empty(), "{name} still has pods");
            Ok(())
        })
        .await
    }

    /// Waits until the cluster is whole, and checks the history of its clients.
    async fn heals(&self) -> anyhow::Result<()> {
        operator_is_scaled(&self.bench.node).await?;
        eventually(|| is_whole(&self.bench.node, &self.cluster)).await?;
        self.clients.until_all_write().await?;
        self.cluster.show(&["get", "pods", "-o", "wide"]).await?;
        let anomalies = self.clients.anomalies().await?;
        ensure!(anomalies.is_empty(), "{anomalies:?}");
        Ok(())
    }

    fn moves_paused_no_writes(&self) -> anyhow::Result<()> {
        let Some(pause) = self.move_pause else { return Ok(()) };
        self.bench.report.time("The longest pause of writes while a standby moved", pause);
        ensure!(pause <= MOVE_PAUSE, "writes paused for {pause:?} while a standby moved");
        Ok(())
    }

    /// The indexes of the workers that are not gone, the oldest first.
    fn living(&self) -> Vec<usize> {
        let workers = self.bench.node.workers();
        (0..workers.len()).filter(|index| !workers[*index].is_gone()).collect()
    }

    fn name(&self, worker: usize) -> &str {
        self.bench.node.workers()[worker].name()
    }
}

/// The pods of all namespaces on a worker.
async fn pods_on(node: &Node, worker: usize) -> anyhow::Result<Vec<Pod>> {
    let there = ListParams::default().fields(&format!("spec.nodeName={}", node.workers()[worker].name()));
    Ok(Api::<Pod>::all(node.client()).list(&there).await?.items)
}

/// The ids of the containers that run, according to their pods.
fn containers(pods: &[Pod]) -> Vec<String> {
    let all = pods.iter().filter_map(|pod| pod.status.as_ref()?.container_statuses.as_ref()).flatten();
    let running =
        all.filter(|container| container.state.as_ref().is_some_and(|state| state.running.is_some()));
    running.filter_map(|container| container.container_id.clone()).collect()
}
