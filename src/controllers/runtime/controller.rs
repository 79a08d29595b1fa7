//! The trait of kinds that have a controller, and the loop that runs it.

use std::fmt::Debug;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures::channel::mpsc::{UnboundedReceiver, UnboundedSender, unbounded};
use futures::{Stream, StreamExt, stream};
use kube::core::NamespaceResourceScope;
use kube::runtime::reflector::{ObjectRef, Store};
use kube::runtime::scheduler::{ScheduleRequest, debounced_scheduler};
use kube::runtime::watcher::{self, Event};
use kube::runtime::{PredicateConfig, WatchStreamExt, predicates};
use kube::{Resource, ResourceExt};
use multigres_crds::kind::{HasKind, StoredObject};
use serde::de::DeserializeOwned;
use tokio::task::{JoinError, JoinSet};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use tracing::{Instrument, Span};

use super::context::{Context, Error};
use super::stores::Waker;
use super::work_queue::{Group, WorkQueue};
use crate::logging::RECONCILIATIONS;
use crate::observe::{ClusterIndex, ObjectKey};
use crate::per_object::PerObject;

/// Changes within this time are reconciled together, as during a rollout or a restart.
const DEBOUNCE: Duration = Duration::from_millis(20);

/// A kind with a controller.
pub trait Controlled:
    HasKind + Resource<Scope = NamespaceResourceScope> + Clone + Debug + DeserializeOwned + Send + Sync + 'static
{
    /// The shared context, with the memory of this controller.
    type Context: Clone + Send + Sync + 'static;

    /// Reconciles the object, and writes its status. Returns the time until the next reconciliation, or None if only
    /// a change needs another one.
    fn reconcile(
        self: Arc<Self>,
        cx: Self::Context,
    ) -> impl Future<Output = Result<Option<Duration>, Error>> + Send + 'static;

    /// Returns a function that receives each watch event of the kind before any controller is triggered by it.
    fn follow(_clusters: Arc<ClusterIndex>) -> impl FnMut(&Event<Self>) + Send + 'static {
        |_: &Event<Self>| {}
    }
}

/// Signals to start and to stop a controller.
#[derive(Clone)]
pub struct Lifecycle {
    /// Cancelled once the caches are complete.
    pub complete: CancellationToken,
    /// Cancelled when the controller should finish its current work and stop.
    pub shutdown: CancellationToken,
}

/// Runs the controller of a kind. After the signal to stop, it waits for the reconciliations that have begun. Fails if
/// one of them panics.
pub async fn run<K: Controlled>(
    store: Store<K>,
    woken: UnboundedReceiver<ObjectKey>,
    lifecycle: Lifecycle,
    context: Arc<Context>,
    own: K::Context,
) -> Result<(), JoinError> {
    tokio::select! {
        () = lifecycle.complete.cancelled() => {}
        () = lifecycle.shutdown.cancelled() => return Ok(()),
    }
    let (scheduler, requeued) = unbounded();
    let woken = woken.map(|message| ScheduleRequest { message, run_at: Instant::now() });
    let mut due = pin!(debounced_scheduler(stream::select(woken, requeued), DEBOUNCE));
    let (queue, groups) = (WorkQueue::default(), PerObject::new(&context.memories, "queue groups"));
    let mut controller =
        Controller { store, queue, groups, running: JoinSet::new(), scheduler, context, own };
    // This replica has just become the leader, so it reconciles every object first.
    controller.add_all();
    loop {
        tokio::select! {
            biased;
            () = lifecycle.shutdown.cancelled() => return controller.drain().await,
            Some(ended) = controller.running.join_next() => controller.finish(ended?),
            Some(key) = due.next() => controller.add(key),
        }
        controller.start_waiting();
    }
}

/// The reconciliations of one kind.
struct Controller<K: Controlled> {
    store: Store<K>,
    queue: WorkQueue,
    /// The group of each object that this process has reconciled.
    groups: PerObject<Group>,
    running: JoinSet<Reconciled>,
    /// Requests reconciliations at a later time.
    scheduler: UnboundedSender<ScheduleRequest<ObjectKey>>,
    context: Arc<Context>,
    own: K::Context,
}

/// A reconciliation that has ended.
struct Reconciled {
    key: ObjectKey,
    uid: String,
    duration: Duration,
    /// Time until the next one, if no change comes first.
    next: Option<Duration>,
}

impl<K: Controlled> Controller<K> {
    fn cached(&self, key: &ObjectKey) -> Option<Arc<K>> {
        self.store.get(&ObjectRef::new(&key.name).within(&key.namespace))
    }

    /// Adds all objects to the queue, and starts with the first ones.
    fn add_all(&mut self) {
        for object in self.store.state() {
            self.context.queue.enqueue(K::KIND, object.uid_str());
            self.queue.add(ObjectKey::of(&*object), Group::New);
        }
        self.start_waiting();
    }

    /// Adds an object to the queue, unless it has been deleted.
    fn add(&mut self, key: ObjectKey) {
        if let Some(object) = self.cached(&key) {
            self.queue.add(key, self.groups.get(object.uid_str()).unwrap_or(Group::New));
        }
    }

    /// Starts to reconcile the latest version of each object that gets a worker.
    fn start_waiting(&mut self) {
        while let Some(key) = self.queue.start_next() {
            if let Some(object) = self.cached(&key) {
                self.running.spawn(reconcile(key, object, self.context.clone(), self.own.clone()));
            } else {
                self.queue.finish(&key);
            }
        }
    }

    /// Frees the worker of an object, and requests its next reconciliation.
    fn finish(&mut self, Reconciled { key, uid, duration, next }: Reconciled) {
        self.groups.insert(&uid, Group::after(duration));
        if self.queue.finish(&key) {
            self.add(key);
        } else if let Some(delay) = next {
            // The receiver exists as long as the controller.
            let _ = self
                .scheduler
                .unbounded_send(ScheduleRequest { message: key, run_at: Instant::now() + delay });
        }
    }

    /// Waits for the running reconciliations, and starts no others.
    async fn drain(mut self) -> Result<(), JoinError> {
        while let Some(ended) = self.running.join_next().await {
            ended?;
        }
        Ok(())
    }
}

/// Reconciles an object, and records the result in the log and the metrics.
async fn reconcile<K: Controlled>(
    key: ObjectKey,
    object: Arc<K>,
    context: Arc<Context>,
    own: K::Context,
) -> Reconciled {
    let uid = object.uid_str().to_owned();
    context.queue.remove(&uid);
    let (span, started) = (span_of(&*object), Instant::now());
    let result = Box::pin(object.reconcile(own).instrument(span.clone())).await;
    let duration = started.elapsed();
    let _entered = span.enter();
    tracing::debug!(target: RECONCILIATIONS, milliseconds = duration.as_secs_f64() * 1000.0, "reconciled");
    context.metrics.reconciled(K::KIND.as_str(), duration, result.as_ref().map(|_| ()).map_err(|_| "status"));
    let next = result.unwrap_or_else(|error| {
        tracing::warn!(%error, "reconciliation failed");
        Some(context.backoffs.next(&uid))
    });
    Reconciled { key, uid, duration, next }
}

/// The span of a reconciliation, which adds the object to all messages. The field cannot be called `name`, because
/// a log in JSON uses this key for the name of the span.
fn span_of<K: Controlled>(object: &K) -> Span {
    tracing::info_span!(
        "reconcile",
        kind = K::KIND.as_str(),
        namespace = object.namespace(),
        object = object.name_any()
    )
}

/// Triggers the reconciliation of each object that was created or changed.
pub async fn pass_on<K>(stream: impl Stream<Item = Result<K, watcher::Error>>, waker: Waker<K>)
where
    K: HasKind + Clone + 'static,
{
    // A change of the status alone does not need a reconciliation.
    let changed = |object: &K| {
        let parts = [
            predicates::generation(object),
            predicates::labels(object),
            predicates::annotations(object),
            predicates::finalizers(object),
        ];
        let mut hasher = DefaultHasher::new();
        parts.hash(&mut hasher);
        Some(hasher.finish())
    };
    let mut stream = pin!(stream.predicate_filter(changed, PredicateConfig::default()));
    while let Some(object) = stream.next().await {
        if let Ok(object) = object {
            waker.wake(ObjectRef::from_obj(&object));
        }
    }
}
