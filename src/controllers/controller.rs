//! The trait of kinds that have a controller, and the loop that runs it.

use std::fmt::Debug;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures::channel::mpsc::UnboundedReceiver;
use futures::{Stream, StreamExt};
use kube::core::NamespaceResourceScope;
use kube::runtime::controller::{Action, Config, Controller};
use kube::runtime::reflector::{ObjectRef, Store};
use kube::runtime::watcher::Event;
use kube::runtime::{PredicateConfig, WatchStreamExt, predicates, watcher};
use kube::{Resource, ResourceExt};
use multigres_crds::kind::{HasKind, StoredObject};
use serde::de::DeserializeOwned;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use tracing::{Instrument, Span};

use super::context::{Context, Error};
use super::stores::Waker;
use super::turns::Turns;
use crate::observe::ClusterIndex;

/// Changes within this time are reconciled together, as during a rollout or a restart.
const DEBOUNCE: Duration = Duration::from_millis(20);
/// Removes the library's limit of parallel reconciliations, because objects wait for their [`Turns`] instead.
const CONCURRENCY: u16 = 0;

/// A kind with a controller.
pub trait Controlled:
    HasKind + Resource<Scope = NamespaceResourceScope> + Clone + Debug + DeserializeOwned + Send + Sync + 'static
{
    /// Reconciles the object, and writes its status.
    fn reconcile(
        self: Arc<Self>,
        cx: Arc<Context>,
    ) -> impl Future<Output = Result<Action, Error>> + Send + 'static;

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

/// Runs the controller of a kind.
pub async fn run<K: Controlled>(
    store: Store<K>,
    woken: UnboundedReceiver<ObjectRef<K>>,
    lifecycle: Lifecycle,
    context: Arc<Context>,
) {
    tokio::select! {
        () = lifecycle.complete.cancelled() => {}
        () = lifecycle.shutdown.cancelled() => return,
    }
    // This replica has just become the leader, so it reconciles every object first.
    for object in store.state() {
        context.queue.enqueue(K::KIND, object.uid_str());
    }
    let turns = Arc::new(Turns::new(&context.memories, lifecycle.shutdown.clone()));
    let cached = store.clone();
    Controller::for_stream(futures::stream::pending(), store)
        .with_config(Config::default().debounce(DEBOUNCE).concurrency(CONCURRENCY))
        .reconcile_on(woken)
        .reconcile_all_on(futures::stream::once(std::future::ready(())).chain(futures::stream::pending()))
        .graceful_shutdown_on(lifecycle.shutdown.cancelled_owned())
        .run(
            move |object, context| reconcile_in_turn(object, cached.clone(), turns.clone(), context),
            move |object, error, context| {
                span_of(&*object).in_scope(|| tracing::warn!(%error, "reconciliation failed"));
                Action::requeue(context.failures.backoff(object.uid_str()))
            },
            context,
        )
        .for_each(|_| std::future::ready(()))
        .await;
}

/// Waits for the turn of an object, and reconciles its latest version. Does nothing if the object is deleted or the
/// controller stops in the meantime.
async fn reconcile_in_turn<K: Controlled>(
    object: Arc<K>,
    cached: Store<K>,
    turns: Arc<Turns>,
    context: Arc<Context>,
) -> Result<Action, Error> {
    let turn = turns.take(object.namespace_str(), object.uid_str()).await;
    let latest = cached.get(&ObjectRef::from_obj(&*object));
    let (Some(_turn), Some(latest)) = (turn, latest) else { return Ok(Action::await_change()) };
    context.queue.remove(latest.uid_str());
    let metrics = context.metrics.clone();
    let started = Instant::now();
    // Waiting objects should take little memory, so the span begins only now, and the future is on the heap.
    let span = span_of(&*latest);
    let result = Box::pin(latest.reconcile(context).instrument(span.clone())).await;
    let taken = started.elapsed();
    turns.record(object.uid_str(), taken);
    span.in_scope(|| tracing::debug!(milliseconds = taken.as_secs_f64() * 1000.0, "reconciled"));
    metrics.reconciled(K::KIND.as_str(), taken, result.as_ref().map(|_| ()).map_err(|_| "status"));
    result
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
