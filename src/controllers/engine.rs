//! Runs the caches and controllers for one set of watched namespaces.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, anyhow};
use futures::channel::mpsc::{UnboundedReceiver, UnboundedSender, unbounded};
use futures::future::{BoxFuture, join_all};
use futures::{FutureExt, StreamExt};
use k8s_openapi::api::core::v1::Secret;
use kube::Client;
use kube::api::ApiResource;
use multigres_crds::v1alpha1::MultigresCluster;
use multigres_crds::{kinds, labels};
use tokio::sync::{OnceCell, oneshot};
use tokio::task::{JoinError, JoinSet};
use tokio::time::timeout;
use tokio_util::sync::{CancellationToken, DropGuard};

use super::child::ContextWith;
use super::child::objects::watched_kinds;
use super::lost_topology::LostAt;
use super::runtime::backoff::Backoffs;
use super::runtime::cache_tasks::CacheTasks;
use super::runtime::context::{Context, Layer};
use super::runtime::controller::{self, Controlled, Lifecycle};
use super::runtime::statuses::Statuses;
use super::runtime::stores::{Resources, Stores, Waker};
use super::runtime::wake;
use super::{child, cluster, shard, topo_server};
use crate::apply::Applier;
use crate::build::{self, Environment};
use crate::client::ServerClock;
use crate::clock::Clock;
use crate::components::Components;
use crate::events::Events;
use crate::leader_election::Fence;
use crate::metrics::{Metrics, QueuedObject, Watched};
use crate::observe::{
    Change, ClusterIndex, Objects, Scope, observe_objects, observe_optional, observe_resources,
};
use crate::per_object::{Memories, PerObject};
use crate::times::REWIND_TIMEOUT;

/// Caches of an engine.
#[derive(Clone)]
pub struct Caches {
    /// The custom resources.
    pub stores: Stores,
    /// The observed objects.
    pub objects: Arc<Objects>,
    /// Cancelled once all caches are complete. Before that, an object that a cache lacks may still exist.
    pub complete: CancellationToken,
    /// Keeps the caches up to date, even after the engine has ended.
    pub in_use: Arc<DropGuard>,
}

/// Dependencies of an engine.
#[expect(missing_docs, reason = "the fields are documented at their types")]
#[derive(Clone)]
pub struct Dependencies {
    /// Client for single calls. Its writes fail when leadership is lost.
    pub client: Client,
    pub watches: Client,
    /// Open while this replica leads.
    pub fence: Fence,
    pub environment: Environment,
    pub components: Components,
    pub server_clock: ServerClock,
    pub metrics: Arc<Metrics>,
    pub cluster_index: Arc<ClusterIndex>,
}

/// Caches and controllers for one set of watched namespaces.
///
/// The caches run on every replica, because admission uses them. The controllers run only on the leader.
pub struct Engine {
    contexts: Contexts,
    controllers: Vec<Start>,
    leading: CancellationToken,
    complete: CancellationToken,
    watches: CacheTasks,
}

/// The context of each kind's controller. MultigresBackups are part of the work of shards.
#[derive(Clone)]
struct Contexts {
    shared: Arc<Context>,
    clusters: cluster::Context,
    backups: shard::Context,
    topo_server: ContextWith<topo_server::Memory>,
    admin: ContextWith<()>,
    orch: ContextWith<()>,
    cells: ContextWith<LostAt>,
    shards: shard::Context,
}

impl Contexts {
    /// Gives each controller an empty memory.
    fn new(shared: &Arc<Context>, watches: Client) -> Self {
        let memories = &shared.memories;
        let base = Layer::over(shared, child::Memory::new(memories, watches));
        let shards = shard::Memory::new(memories, shared.stores.shards.waker.clone(), &shared.metrics);
        let shards = Layer::over(&base, shards);
        Self {
            shared: shared.clone(),
            clusters: Layer::over(&base, cluster::Memory::new(memories)),
            backups: shards.clone(),
            topo_server: Layer::over(&base, PerObject::new(memories, "nodes of etcd")),
            admin: Layer::over(&base, ()),
            orch: Layer::over(&base, ()),
            cells: Layer::over(&base, PerObject::new(memories, "lost topologies")),
            shards,
        }
    }
}

/// Starts the controller of a kind.
type Start = Box<dyn FnOnce(Lifecycle, Contexts) -> BoxFuture<'static, Result<(), JoinError>> + Send>;

/// The watches of an engine while they are being created.
struct Watches<'a> {
    scope: &'a Scope,
    dependencies: &'a Dependencies,
    objects: Arc<Objects>,
    changes: UnboundedSender<Change>,
    leading: CancellationToken,
    queue: PerObject<QueuedObject>,
    tasks: CacheTasks,
    /// One future for each initial list. It returns true when the list is complete, or false if it never will be.
    listed: Vec<BoxFuture<'static, bool>>,
    controllers: Vec<Start>,
}

impl Watches<'_> {
    /// Watches a kind of objects that the operator creates.
    fn watch_objects(&mut self, watched: (ApiResource, String)) {
        let synced = self.expect_list();
        self.spawn::<false>(watched, synced);
    }

    /// Watches the PodMonitors, if their CustomResourceDefinition is installed. The operator does not wait for
    /// their list, because they belong to another operator. So clusters that need one are reconciled again when the
    /// list is complete.
    fn watch_pod_monitors(&mut self, clusters: Resources<MultigresCluster>) {
        let watched = (build::pod_monitors(), labels::CLUSTER.to_owned());
        let (client, scope) = (self.dependencies.watches.clone(), self.scope.clone());
        let (objects, changes) = (self.objects.clone(), self.changes.clone());
        let synced = move || wake::wake_monitored(&clusters);
        self.tasks.spawn(observe_optional(client, scope, watched, objects, changes, synced));
    }

    /// Adds an initial list for which the caches wait. It is complete when the returned function is called.
    fn expect_list(&mut self) -> impl FnOnce() + Send + 'static + use<> {
        let (done, listed) = oneshot::channel();
        self.listed.push(listed.map(|done| done.is_ok()).boxed());
        move || {
            // When the operator stops, the receiver no longer exists.
            let _ = done.send(());
        }
    }

    /// Watches the metadata of the clusters' Secrets. The operator does not wait for their list: an earlier
    /// installation may not grant the permission to watch them, and then Secrets are read instead.
    fn watch_secrets(&mut self) {
        let watched = (ApiResource::erase::<Secret>(&()), labels::CLUSTER.to_owned());
        self.spawn::<true>(watched, || {});
    }

    fn spawn<const ONLY_METADATA: bool>(
        &mut self,
        watched: (ApiResource, String),
        synced: impl FnOnce() + Send + 'static,
    ) {
        let (client, scope) = (self.dependencies.watches.clone(), self.scope.clone());
        let (objects, changes) = (self.objects.clone(), self.changes.clone());
        self.tasks.spawn(observe_objects::<ONLY_METADATA>(client, scope, watched, objects, changes, synced));
    }

    /// Watches the custom resources of a kind, and prepares their controller.
    fn watch_resources<K: Controlled>(&mut self, own: fn(Contexts) -> K::Context) -> Resources<K> {
        let client = self.dependencies.watches.clone();
        let (objects, changes) = (self.objects.clone(), self.changes.clone());
        let follow = K::follow(self.dependencies.cluster_index.clone());
        let (store, stream) = observe_resources(client, self.scope, objects, changes, follow);
        let (waker, woken) = Waker::new(&self.leading, store.clone(), self.queue.clone());
        self.tasks.spawn(controller::pass_on(stream, waker.clone()));
        let cached = store.clone();
        self.listed.push(async move { cached.wait_until_ready().await.is_ok() }.boxed());
        let cached = store.clone();
        self.controllers.push(Box::new(move |lifecycle, all: Contexts| {
            controller::run(cached, woken, lifecycle, all.shared.clone(), own(all)).boxed()
        }));
        Resources { store, waker }
    }
}

/// Watches the custom resources of every kind.
macro_rules! all_resources {
    (
        ($watches:ident)
        written { $($_written:ident, $_type:ident, $name:ident;)+ }
        children { $($_child:ident, $field:ident;)+ }
    ) => {
        Stores {
            $($name: $watches.watch_resources(|all| all.$name),)+
            $($field: $watches.watch_resources(|all| all.$field),)+
        }
    };
}

impl Engine {
    /// Starts to fill the caches.
    pub fn new(scope: &Scope, dependencies: Dependencies) -> Self {
        let objects = Arc::new(Objects::default());
        let (changes, received) = unbounded();
        let leading = CancellationToken::new();
        let memories = Memories::default();
        let queue = PerObject::new(&memories, "queue");
        dependencies.metrics.queues().add(queue.clone());
        let mut watches = Watches {
            scope,
            dependencies: &dependencies,
            objects: objects.clone(),
            changes,
            leading: leading.clone(),
            queue: queue.clone(),
            tasks: CacheTasks::default(),
            listed: Vec::new(),
            controllers: Vec::new(),
        };
        for watched in watched_kinds() {
            watches.watch_objects(watched);
        }
        watches.watch_secrets();
        let stores = kinds!([all_resources](watches));
        watches.watch_pod_monitors(stores.clusters.clone());
        let Watches { tasks: watches, listed, controllers, .. } = watches;
        let complete = CancellationToken::new();
        watches.spawn(announce_completion(listed, complete.clone()));
        memories.include("objects", objects.clone());
        memories.include("neighbourhood", dependencies.cluster_index.clone());
        dependencies.metrics.memories().add(memories.clone());
        let context = Arc::new(Context {
            applier: Applier::new(dependencies.client.clone(), &memories),
            events: Events::new(dependencies.client.clone()),
            client: dependencies.client,
            fence: dependencies.fence,
            objects,
            stores,
            cluster_index: dependencies.cluster_index,
            environment: dependencies.environment,
            kubernetes: OnceCell::new(),
            components: dependencies.components,
            clock: Clock::start(),
            server_clock: dependencies.server_clock,
            metrics: dependencies.metrics,
            backoffs: Backoffs::new(&memories),
            statuses: Statuses::new(&memories),
            queue,
            memories,
        });
        let contexts = Contexts::new(&context, dependencies.watches);
        context.metrics.clusters().add(Watched {
            clusters: context.stores.clusters.store.clone(),
            cells: context.stores.cells.store.clone(),
            shards: context.stores.shards.store.clone(),
            facts: contexts.shards.memory.facts.clone(),
            internal_certificates: contexts.clusters.memory.certificate_expiry.clone(),
            complete: complete.clone(),
            fence: context.fence.clone(),
        });
        watches.spawn(pass_on_changes(received, contexts.shards.clone()));
        Self { contexts, controllers, leading, complete, watches }
    }

    /// The caches, for admission.
    pub fn caches(&self) -> Caches {
        Caches {
            stores: self.contexts.shared.stores.clone(),
            objects: self.contexts.shared.objects.clone(),
            complete: self.complete.clone(),
            in_use: self.watches.in_use(),
        }
    }

    /// Runs the controllers between `elected` and `finish`, and then lets them finish their work. Fails if one of
    /// the tasks ends early, which is a bug. Dropping the future stops the controllers.
    pub async fn run(self, elected: CancellationToken, finish: CancellationToken) -> anyhow::Result<()> {
        let mut watches = self.watches;
        tokio::select! {
            () = elected.cancelled() => {}
            () = finish.cancelled() => return Ok(()),
            Some(ended) = watches.join_next() => return Err(unexpected_end("a watch", ended)),
        }
        // From now on, changes trigger reconciliations. All earlier ones are covered by the initial reconciliation
        // of every object.
        self.leading.cancel();
        let lifecycle = Lifecycle { complete: self.complete, shutdown: finish.clone() };
        let mut controllers = JoinSet::new();
        for start in self.controllers {
            controllers.spawn(start(lifecycle.clone(), self.contexts.clone()));
        }
        tokio::select! {
            biased;
            () = finish.cancelled() => {}
            // If a controller panics, the process ends, so that the kind is not silently left without a controller.
            Some(ended) = controllers.join_next() => return Err(unexpected_end("a controller", ended.flatten())),
            Some(ended) = watches.join_next() => return Err(unexpected_end("a watch", ended)),
        }
        self.contexts.shards.memory.tasks.close();
        let controllers = async {
            while let Some(ended) = controllers.join_next().await {
                ended.flatten().context("a controller")?;
            }
            anyhow::Ok(())
        };
        let (ended, rewound) =
            tokio::join!(controllers, timeout(REWIND_TIMEOUT, self.contexts.shards.memory.tasks.wait()));
        if rewound.is_err() {
            tracing::warn!("stopping during the rewind of an instance, which may have to be recreated");
        }
        ended
    }
}

/// Cancels `complete` once all initial lists are complete. A store wakes only the last task that waits for it, so
/// no other code may wait for a store.
async fn announce_completion(listed: Vec<BoxFuture<'static, bool>>, complete: CancellationToken) {
    if join_all(listed).await.into_iter().all(|complete| complete) {
        complete.cancel();
        std::future::pending::<()>().await;
    }
}

/// Interval at which leftover state of deleted objects is removed.
const SWEEP_INTERVAL: Duration = Duration::from_secs(10);

/// Handles each change of an object. If a pod ends, its backups are cancelled before any controller is triggered.
async fn pass_on_changes(mut received: UnboundedReceiver<Change>, context: shard::Context) {
    let mut sweep = tokio::time::interval(SWEEP_INTERVAL);
    loop {
        tokio::select! {
            change = received.next() => {
                let Some(change) = change else { return };
                shard::on_change(&context, &change);
                context.forget_gone(&change);
                wake::wake(&context.stores, &change, &context.objects);
            }
            _ = sweep.tick() => context.sweep(),
        }
    }
}

fn unexpected_end(what: &'static str, ended: Result<(), JoinError>) -> anyhow::Error {
    match ended {
        Ok(()) => anyhow!("{what} ended"),
        Err(error) => anyhow::Error::new(error).context(what),
    }
}

#[cfg(test)]
mod tests;
