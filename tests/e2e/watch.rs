//! Watches a database: its pods, the status and Events.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Instant;

use futures::{Stream, StreamExt};
use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::api::events::v1::Event;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::runtime::watcher;
use kube::runtime::{WatchStreamExt, watcher::Event as Change};
use kube::{Api, Client, ResourceExt};
use multigres_crds::labels;
use multigres_crds::v1alpha1::{MultigresCluster, MultigresClusterStatus, Truth};
use tokio::task::JoinSet;

use crate::cluster::{Manifest, is_ready};
use crate::report::Report;

/// Watches a database until it is dropped.
pub struct Watch {
    seen: Arc<Mutex<Seen>>,
    _watchers: JoinSet<()>,
}

#[derive(Default)]
struct Seen {
    pods: BTreeMap<String, PodState>,
    /// The pods that are instances of the database.
    instances: BTreeSet<String>,
    /// The instances that existed at the last mark. Only these can be disrupted.
    members: BTreeSet<String>,
    /// The instances that are expected to be removed. They count until they are gone.
    leaving: BTreeSet<String>,
    disrupted: usize,
    /// History of `servingWrites` in the status.
    serving: Vec<(Instant, Truth)>,
    /// When a pod or the cluster changed last.
    changed: Option<Instant>,
}

#[derive(Clone, PartialEq, Eq)]
enum PodState {
    Ready,
    /// The containers that serve are ready, but another one is not.
    Serving(Option<String>),
    NotReady(Option<String>),
    Terminating,
}

impl Watch {
    pub fn start(client: &Client, manifest: &Manifest, report: &Report) -> Self {
        let Manifest { namespace, cluster, database, .. } = *manifest;
        let seen = Arc::new(Mutex::new(Seen::default()));
        let config = watcher::Config::default().labels(&format!("{}={cluster}", labels::CLUSTER));
        let mut watchers = JoinSet::new();
        let pods = watcher(Api::namespaced(client.clone(), namespace), config).default_backoff();
        watchers.spawn(watch_pods(pods, database, Arc::clone(&seen), report.clone()));
        let named = watcher::Config::default().fields(&format!("metadata.name={cluster}"));
        let clusters = watcher(Api::namespaced(client.clone(), namespace), named).default_backoff();
        watchers.spawn(watch_status(clusters, database, Arc::clone(&seen), report.clone()));
        let ours = watcher::Config::default().fields("reportingController=multigres-operator");
        let events = watcher(Api::namespaced(client.clone(), namespace), ours).default_backoff();
        watchers.spawn(watch_events(events, cluster, report.clone()));
        Self { seen, _watchers: watchers }
    }

    /// Starts to count disruptions of the current instances.
    pub fn mark(&self) {
        let mut seen = lock(&self.seen);
        let seen = &mut *seen;
        seen.members.clone_from(&seen.instances);
        seen.leaving.clear();
        seen.disrupted = 0;
    }

    /// Expects the removal of these instances.
    pub fn expect_removal(&self, pods: impl IntoIterator<Item = String>) {
        lock(&self.seen).leaving.extend(pods);
    }

    /// Largest number of instances that did not serve at the same time.
    pub fn disrupted(&self) -> usize {
        lock(&self.seen).disrupted
    }

    pub fn has_changed_since(&self, time: Instant) -> bool {
        lock(&self.seen).changed >= Some(time)
    }

    /// History of `servingWrites` in the status.
    pub fn serving(&self) -> Vec<(Instant, Truth)> {
        lock(&self.seen).serving.clone()
    }
}

impl Seen {
    fn count_disrupted(&mut self) {
        let is_disrupted = |pod: &&String| match self.pods.get(*pod) {
            Some(PodState::Ready | PodState::Serving(_)) => false,
            Some(PodState::NotReady(_) | PodState::Terminating) => true,
            None => !self.leaving.contains(*pod),
        };
        let disrupted = self.members.iter().filter(is_disrupted).count();
        self.disrupted = self.disrupted.max(disrupted);
    }
}

fn lock(seen: &Mutex<Seen>) -> MutexGuard<'_, Seen> {
    seen.lock().unwrap_or_else(PoisonError::into_inner)
}

async fn watch_pods(
    pods: impl Stream<Item = watcher::Result<Change<Pod>>>,
    database: &'static str,
    seen: Arc<Mutex<Seen>>,
    report: Report,
) {
    let mut pods = std::pin::pin!(pods);
    while let Some(change) = pods.next().await {
        let text = {
            let mut seen = lock(&seen);
            let text = match change {
                Ok(Change::Apply(pod) | Change::InitApply(pod)) => {
                    let (name, state) = (pod.name_any(), PodState::of(&pod));
                    let is_of_database = pod.labels().get(labels::DATABASE).is_some_and(|of| of == database);
                    if is_of_database && pod.labels().contains_key(labels::POOL) {
                        seen.instances.insert(name.clone());
                    }
                    let before = seen.pods.insert(name.clone(), state.clone());
                    (before.as_ref() != Some(&state)).then(|| format!("pod {name}: {state}"))
                }
                Ok(Change::Delete(pod)) => {
                    seen.pods.remove(&pod.name_any());
                    seen.instances.remove(&pod.name_any());
                    Some(format!("pod {}: gone", pod.name_any()))
                }
                Ok(Change::Init | Change::InitDone) | Err(_) => None,
            };
            seen.count_disrupted();
            seen.changed = Some(Instant::now());
            text
        };
        if let Some(text) = text {
            report.note(&text);
        }
    }
}

async fn watch_status(
    clusters: impl Stream<Item = watcher::Result<Change<MultigresCluster>>>,
    database: &'static str,
    seen: Arc<Mutex<Seen>>,
    report: Report,
) {
    let mut last = String::new();
    let mut clusters = std::pin::pin!(clusters.applied_objects());
    while let Some(cluster) = clusters.next().await {
        let Ok(MultigresCluster { status: Some(status), .. }) = cluster else { continue };
        let serving = status.databases.get(database).map(|database| database.serving_writes);
        let serving = serving.unwrap_or_default();
        lock(&seen).serving.push((Instant::now(), serving));
        lock(&seen).changed = Some(Instant::now());
        let says = summary(&status);
        if says != last {
            report.note(&format!("status: {says}"));
            last = says;
        }
    }
}

/// Reports the new Events about a cluster and its children, whose names start with that of the cluster.
async fn watch_events(
    events: impl Stream<Item = watcher::Result<Change<Event>>>,
    cluster: &'static str,
    report: Report,
) {
    let mut events = std::pin::pin!(events);
    while let Some(event) = events.next().await {
        let Ok(Change::Apply(event)) = event else { continue };
        let about = event.regarding.unwrap_or_default();
        let (kind, name) = (about.kind.unwrap_or_default(), about.name.unwrap_or_default());
        if !name.starts_with(cluster) {
            continue;
        }
        let (type_, reason) = (event.type_.unwrap_or_default(), event.reason.unwrap_or_default());
        report.note(&format!("event: {type_} {reason} {kind}/{name}: {}", event.note.unwrap_or_default()));
    }
}

/// The most important fields of a status in one line.
fn summary(status: &MultigresClusterStatus) -> String {
    let databases = status.databases.iter().map(|(name, database)| {
        format!(
            "{name} {}/{} servingWrites={}",
            database.ready_instances,
            database.desired_instances,
            database.serving_writes.as_str()
        )
    });
    let etcd = status.global_topo_server.as_ref().map_or_default(|topology| topology.etcd.available);
    let topology = format!("etcd={}", etcd.as_str());
    let conditions = status.conditions.iter().filter(|condition| condition.type_ != "Reconciling");
    let conditions = conditions.map(|condition| {
        let reason =
            if condition.reason == condition.type_ || condition.message.is_empty() || is_fine(condition) {
                String::new()
            } else {
                format!(" ({}: {})", condition.reason, condition.message)
            };
        format!("{}={}{reason}", condition.type_, condition.status)
    });
    databases.chain([topology]).chain(conditions).collect::<Vec<_>>().join(" ")
}

fn is_fine(condition: &Condition) -> bool {
    let wanted = matches!(condition.type_.as_str(), "Ready" | "Available");
    (condition.status == "True") == wanted && condition.status != "Unknown"
}

impl PodState {
    fn of(pod: &Pod) -> Self {
        if pod.metadata.deletion_timestamp.is_some() {
            return Self::Terminating;
        }
        if is_ready(pod) {
            return Self::Ready;
        }
        let containers = pod.status.iter().flat_map(|status| {
            let all = [&status.init_container_statuses, &status.container_statuses];
            all.into_iter().flatten().flatten()
        });
        let reason = containers
            .filter_map(|container| container.state.as_ref()?.waiting.as_ref()?.reason.clone())
            .find(|reason| reason != "PodInitializing" && reason != "ContainerCreating");
        if serves(pod) { Self::Serving(reason) } else { Self::NotReady(reason) }
    }
}

/// True if PostgreSQL and its pooler are ready, whatever other containers do.
fn serves(pod: &Pod) -> bool {
    let statuses = pod.status.iter().flat_map(|status| {
        let all = [&status.init_container_statuses, &status.container_statuses];
        all.into_iter().flatten().flatten()
    });
    let ready: BTreeSet<&str> =
        statuses.filter(|container| container.ready).map(|container| container.name.as_str()).collect();
    ["pgctld", "multipooler"].iter().all(|container| ready.contains(container))
}

impl fmt::Display for PodState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Ready => f.write_str("ready"),
            Self::Serving(None) => f.write_str("serves, but is not ready"),
            Self::Serving(Some(reason)) => write!(f, "serves, but is not ready: {reason}"),
            Self::NotReady(None) => f.write_str("not ready"),
            Self::NotReady(Some(reason)) => write!(f, "not ready: {reason}"),
            Self::Terminating => f.write_str("terminating"),
        }
    }
}
