//! Exits of the operator's replicas. The kubelet starts a replica again, so a scenario would not notice them.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use anyhow::{Context, ensure};
use futures::StreamExt;
use k8s_openapi::api::core::v1::Pod;
use kube::runtime::{WatchStreamExt, watcher};
use kube::{Api, Client, ResourceExt};
use testbed::{Node, Process};

use crate::bench::OPERATOR_NAMESPACE;
use crate::scenarios::failover::container;
use crate::scenarios::replicas::restarts;

/// The exits of each replica, by the name of its pod.
#[derive(Clone, Default)]
pub struct Exits(Arc<Mutex<BTreeMap<String, Replica>>>);

#[derive(Default)]
struct Replica {
    restarts: i32,
    /// Number of exits that a scenario has caused, or has already failed for.
    explained: i32,
    last_exit: String,
}

impl Exits {
    /// Watches the replicas until the runtime ends.
    pub fn watch(client: Client) -> Self {
        let exits = Self::default();
        let pods = watcher(Api::<Pod>::namespaced(client, OPERATOR_NAMESPACE), watcher::Config::default());
        let seen = exits.clone();
        tokio::spawn(pods.default_backoff().applied_objects().for_each(move |pod| {
            if let Ok(pod) = pod {
                seen.note(&pod);
            }
            std::future::ready(())
        }));
        exits
    }

    /// Kills a replica with SIGKILL.
    pub async fn kill(&self, node: &Node, pod: &Pod) -> anyhow::Result<Process> {
        let processes = node.processes(&container(pod, "operator")?).await?;
        let process = processes.into_iter().next().context("the operator does not run")?;
        self.lock().entry(pod.name_any()).or_default().explained += 1;
        node.signal("KILL", &process).await?;
        Ok(process)
    }

    /// Accepts all exits so far.
    pub fn excuse(&self) {
        for replica in self.lock().values_mut() {
            replica.explained = replica.restarts;
        }
    }

    /// Fails if a replica has exited since the last check, and no scenario has killed it.
    pub fn check(&self) -> anyhow::Result<()> {
        let mut unexplained = Vec::new();
        for (pod, replica) in
            self.lock().iter_mut().filter(|(_, replica)| replica.restarts > replica.explained)
        {
            replica.explained = replica.restarts;
            unexplained.push(format!("{pod}: {}", replica.last_exit));
        }
        ensure!(unexplained.is_empty(), "the operator has exited by itself: {}", unexplained.join("; "));
        Ok(())
    }

    fn note(&self, pod: &Pod) {
        let containers = pod.status.iter().flat_map(|status| status.container_statuses.iter().flatten());
        let last_exits: Vec<_> = containers.map(|container| &container.last_state).collect();
        let mut replicas = self.lock();
        let replica = replicas.entry(pod.name_any()).or_default();
        replica.restarts = restarts(pod);
        replica.last_exit = serde_json::to_string(&last_exits).unwrap_or_default();
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<String, Replica>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
