//! The watches that update [`Objects`].
//!
//! Each watch has its own back-off, and only logs its errors, so that a failing watch does not affect the others.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use backon::ExponentialBuilder;
use futures::channel::mpsc::UnboundedSender;
use futures::stream::BoxStream;
use futures::{Stream, StreamExt};
use kube::api::{Api, ApiResource};
use kube::runtime::reflector::store::Writer;
use kube::runtime::reflector::{self, Store};
use kube::runtime::utils::{Backoff, ResetTimerBackoff};
use kube::runtime::watcher::{self, Event, ExponentialBackoff};
use kube::runtime::{WatchStreamExt, watcher as watch};
use kube::{Client, Resource};
use serde::de::DeserializeOwned;
use serde_json::Value;
use tokio::time::sleep;

use super::received::Received;
use super::{Change, ObjectKey, Objects, Observed};
use crate::api_error;

/// Annotation in which `kubectl apply` and Argo CD store the manifest that they have applied last.
pub const LAST_APPLIED: &str = "kubectl.kubernetes.io/last-applied-configuration";

/// Pauses of a failing watch. They double up to five seconds, and jitter adds at most as much again. kube's default
/// reaches a minute, for which the caches would stay outdated after an outage.
pub(crate) fn watch_backoff() -> impl Backoff {
    let pauses = ExponentialBuilder::new()
        .with_min_delay(Duration::from_millis(800))
        .with_max_delay(Duration::from_secs(5))
        .with_jitter()
        .without_max_times();
    // The pauses start short again after two minutes without a failure.
    ResetTimerBackoff::new(ExponentialBackoff::from(pauses), Duration::from_mins(2))
}

/// Namespaces that are watched.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Scope {
    /// All namespaces.
    All,
    /// Only the namespace with this name.
    Namespace(String),
}

impl Scope {
    fn api<const ONLY_METADATA: bool>(
        &self,
        client: Client,
        resource: &ApiResource,
    ) -> Api<Received<ONLY_METADATA>> {
        match self {
            Self::All => Api::all_with(client, resource),
            Self::Namespace(namespace) => Api::namespaced_with(client, namespace, resource),
        }
    }
}

/// Page size of lists. All kinds are listed at once when the operator starts, and an object takes many times the
/// memory of its projection.
const PAGE: u32 = 50;

/// Time after which the server should end a watch. The client gives up 5 s later, so a broken connection is
/// detected soon. It is shorter than the 240 s after which load balancers close idle connections. The next watch
/// continues where the last one ended, without a new list.
pub(crate) const WATCH_SECONDS: u32 = 60;

/// Watches the objects that a selector selects, and sends their changes. With `ONLY_METADATA`, the API server
/// sends only their metadata. Never ends.
pub async fn observe_objects<const ONLY_METADATA: bool>(
    client: Client,
    scope: Scope,
    watched: (ApiResource, String),
    objects: Arc<Objects>,
    changes: UnboundedSender<Change>,
    synced: impl FnOnce() + Send,
) {
    let events = selected::<ONLY_METADATA>(client, &scope, &watched, objects, changes);
    announced(events, synced).for_each(|_| std::future::ready(())).await;
}

/// The recorded events of the objects that a selector selects.
fn selected<const ONLY_METADATA: bool>(
    client: Client,
    scope: &Scope,
    (resource, selector): &(ApiResource, String),
    objects: Arc<Objects>,
    changes: UnboundedSender<Change>,
) -> BoxStream<'static, watcher::Result<Event<Value>>> {
    let config = watcher::Config::default().labels(selector);
    let events = events::<ONLY_METADATA>(scope.api(client, resource), resource.kind.clone(), config);
    recorded(events, resource.kind.clone(), objects, changes, Some).boxed()
}

/// The events of a watch. Failures are logged, and followed by a pause.
fn events<const ONLY_METADATA: bool>(
    api: Api<Received<ONLY_METADATA>>,
    kind: String,
    config: watcher::Config,
) -> BoxStream<'static, watcher::Result<Event<Value>>> {
    let events = watch(api, config.timeout(WATCH_SECONDS).page_size(PAGE)).backoff(watch_backoff());
    let parsed = events.filter_map(move |event| {
        let event = event.inspect_err(|error| log_failure(&kind, error));
        std::future::ready(event.map(|event| converted(event, |object| parse(&kind, &object))).transpose())
    });
    parsed.boxed()
}

/// Calls `synced` as soon as the first list of a watch is complete.
fn announced<K>(
    events: impl Stream<Item = watcher::Result<Event<K>>> + Send,
    synced: impl FnOnce() + Send,
) -> impl Stream<Item = watcher::Result<Event<K>>> + Send {
    let mut synced = Some(synced);
    events.inspect(move |event| {
        if matches!(event, Ok(Event::InitDone))
            && let Some(synced) = synced.take()
        {
            synced();
        }
    })
}

/// Interval at which the API server is asked for a kind that it lacks.
const KIND_INTERVAL: Duration = Duration::from_mins(1);

/// Watches the objects of a kind that belongs to another operator, so the API server may lack it. The watch begins as
/// soon as the kind exists, and `synced` is called when its first list is complete. If the kind is deleted, its
/// objects are forgotten, and the watch waits for it again. Never ends.
pub async fn observe_optional(
    client: Client,
    scope: Scope,
    watched: (ApiResource, String),
    objects: Arc<Objects>,
    changes: UnboundedSender<Change>,
    synced: impl Fn() + Send + Sync,
) {
    let kind = &watched.0.kind;
    loop {
        let is_served = is_served(&client, &watched.0).await;
        if let Some(is_served) = is_served {
            objects.note_served(kind, is_served);
        }
        if is_served == Some(true) {
            let events =
                selected::<false>(client.clone(), &scope, &watched, objects.clone(), changes.clone());
            announced(events, &synced).any(|event| std::future::ready(shows_deletion(&event))).await;
            forget(kind, &objects, &changes);
        }
        sleep(KIND_INTERVAL).await;
    }
}

/// True for an event that shows that the API server no longer has the kind.
fn shows_deletion(event: &watcher::Result<Event<Value>>) -> bool {
    use watcher::Error::{InitialListFailed, WatchFailed, WatchStartFailed};
    let Err(InitialListFailed(error) | WatchStartFailed(error) | WatchFailed(error)) = event else {
        return false;
    };
    matches!(error, kube::Error::Api(status) if status.code == 404)
}

/// Forgets the objects of a kind that the API server no longer has.
fn forget(kind: &str, objects: &Objects, changes: &UnboundedSender<Change>) {
    objects.mark_absent(kind);
    for key in objects.keys_of(kind) {
        // The receiver exists until the process ends.
        let _ = changes.unbounded_send(objects.remove(key));
    }
}

/// True if the API server has the kind. None if this is unknown.
async fn is_served(client: &Client, resource: &ApiResource) -> Option<bool> {
    match client.list_api_group_resources(&resource.api_version).await {
        Ok(served) => Some(served.resources.iter().any(|served| served.kind == resource.kind)),
        Err(kube::Error::Api(status)) if status.code == 404 => Some(false),
        Err(_) => None,
    }
}

/// Watches the custom resources of a kind. Keeps them in a store and their projections in `objects`, and returns
/// those that were created or changed. `seen` gets each event first.
pub fn observe_resources<K>(
    client: Client,
    scope: &Scope,
    objects: Arc<Objects>,
    changes: UnboundedSender<Change>,
    mut seen: impl FnMut(&Event<K>) + Send + 'static,
) -> (Store<K>, impl Stream<Item = Result<K, watcher::Error>> + Send + 'static)
where
    K: Resource<DynamicType = ()> + Clone + DeserializeOwned + Send + Sync + 'static,
{
    let (store, writer) = reflector::store();
    let mut write = without_delay(writer);
    let resource = ApiResource::erase::<K>(&());
    let keep = move |event| {
        let event = converted(event, typed)?;
        seen(&event);
        write(&event);
        Some(event)
    };
    let api = scope.api::<false>(client, &resource);
    let events = events(api, resource.kind.clone(), watcher::Config::default());
    let stream = recorded(events, resource.kind, objects, changes, keep).applied_objects();
    (store, stream)
}

/// Returns a function that writes events to a store. kube shows the objects of a list only after its last page, but each
/// of them triggers a controller at once. So the objects of later lists are also stored as they arrive. During the
/// first list, no controller runs.
fn without_delay<K>(mut writer: Writer<K>) -> impl FnMut(&Event<K>)
where
    K: Resource<DynamicType = ()> + Clone + 'static,
{
    let mut is_listed = false;
    move |event| {
        match event {
            Event::InitApply(object) if is_listed => {
                writer.apply_watcher_event(&Event::Apply(object.clone()));
            }
            Event::InitDone => is_listed = true,
            _ => {}
        }
        writer.apply_watcher_event(event);
    }
}

/// Records the events of a watch in `objects`, after `keep` has stored them, so that `objects` is not ahead of a
/// store. Changes are sent only after that, so that a controller which is triggered by one finds the new state.
fn recorded<T: Send + 'static>(
    events: BoxStream<'static, watcher::Result<Event<Value>>>,
    kind: String,
    objects: Arc<Objects>,
    changes: UnboundedSender<Change>,
    mut keep: impl FnMut(Event<Value>) -> Option<T> + Send + 'static,
) -> impl Stream<Item = watcher::Result<T>> + Send + 'static {
    let mut notes = Notes { kind, objects, listed: HashSet::new() };
    events.filter_map(move |event| {
        let projected = event.as_ref().ok().map(|event| notes.project(event));
        let kept = event.map(&mut keep).transpose();
        for change in projected.into_iter().flat_map(|event| notes.record(event)) {
            // The receiver exists until the process ends.
            let _ = changes.unbounded_send(change);
        }
        std::future::ready(kept)
    })
}

fn log_failure(kind: &str, error: &watcher::Error) {
    let error = api_error::watch_message(error);
    tracing::warn!(kind, %error, "watch failed; it is tried again");
}

/// Converts the object of an event. An object that cannot be converted is skipped, so that it does not hide the others.
fn converted<A, B>(event: Event<A>, convert: impl FnOnce(A) -> Option<B>) -> Option<Event<B>> {
    Some(match event {
        Event::Apply(object) => Event::Apply(convert(object)?),
        Event::Delete(object) => Event::Delete(convert(object)?),
        Event::InitApply(object) => Event::InitApply(convert(object)?),
        Event::Init => Event::Init,
        Event::InitDone => Event::InitDone,
    })
}

/// Parses an object, and sets its kind. Items of a list have none, and objects with only metadata have another one.
fn parse<const ONLY_METADATA: bool>(kind: &str, object: &Received<ONLY_METADATA>) -> Option<Value> {
    let mut object =
        object.parse().inspect_err(|error| tracing::warn!(kind, %error, "an object cannot be read")).ok()?;
    object.as_object_mut()?.insert("kind".to_owned(), kind.into());
    Some(object)
}

/// Converts an object to its type, without the last applied manifest, which would take much memory.
fn typed<K: DeserializeOwned>(mut object: Value) -> Option<K> {
    if let Some(Value::Object(annotations)) = object.pointer_mut("/metadata/annotations") {
        annotations.remove(LAST_APPLIED);
    }
    let name = object["metadata"]["name"].as_str().unwrap_or_default().to_owned();
    serde_json::from_value(object)
        .inspect_err(|error| tracing::warn!(name, %error, "an object cannot be read"))
        .ok()
}

/// Records the events of one watch.
struct Notes {
    kind: String,
    objects: Arc<Objects>,
    /// Objects that the current list has contained so far.
    listed: HashSet<ObjectKey>,
}

impl Notes {
    fn project(&self, event: &Event<Value>) -> Event<(ObjectKey, Observed)> {
        let project = |object: &Value| (self.key(object), Observed::project(object));
        match event {
            Event::Apply(object) => Event::Apply(project(object)),
            Event::Delete(object) => Event::Delete(project(object)),
            Event::InitApply(object) => Event::InitApply(project(object)),
            Event::Init => Event::Init,
            Event::InitDone => Event::InitDone,
        }
    }

    fn record(&mut self, event: Event<(ObjectKey, Observed)>) -> Vec<Change> {
        match event {
            Event::Init => {
                self.listed.clear();
                Vec::new()
            }
            Event::InitApply((key, observed)) => {
                self.listed.insert(key.clone());
                vec![self.objects.put(key, observed)]
            }
            Event::Apply((key, observed)) => vec![self.objects.put(key, observed)],
            Event::Delete((key, _)) => vec![self.objects.remove(key)],
            Event::InitDone => {
                let listed = std::mem::take(&mut self.listed);
                let gone = self.objects.keys_of(&self.kind).into_iter().filter(|key| !listed.contains(key));
                let changes = gone.map(|key| self.objects.remove(key)).collect();
                self.objects.mark_complete(&self.kind);
                changes
            }
        }
    }

    fn key(&self, object: &Value) -> ObjectKey {
        let text = |field: &str| object["metadata"][field].as_str().unwrap_or_default();
        ObjectKey::new(&self.kind, text("namespace"), text("name"))
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::Ordering::Relaxed;
    use std::sync::atomic::{AtomicBool, AtomicUsize};

    use axum::body::Body as Answer;
    use axum::http::{Request, Response};
    use futures::channel::mpsc::unbounded;
    use k8s_openapi::api::core::v1::ConfigMap;
    use kube::ResourceExt;
    use kube::client::Body;
    use serde_json::json;

    use super::*;
    use crate::build::{POD_MONITOR, pod_monitors};

    #[test]
    fn a_failing_watch_is_retried_within_ten_seconds() {
        let pauses: Vec<Duration> = watch_backoff().take(100).collect();
        assert_eq!(pauses.len(), 100);
        assert!(pauses.iter().all(|pause| *pause <= Duration::from_secs(10)), "{pauses:?}");
    }

    fn object(name: &str) -> Value {
        json!({ "metadata": { "name": name, "namespace": "n" } })
    }

    /// The projection of an object that a watch for this kind has received.
    fn projected(kind: &str, object: &Value) -> Observed {
        let received: Received<false> = serde_json::from_str(&object.to_string()).unwrap();
        Observed::project(&parse(kind, &received).unwrap())
    }

    #[test]
    fn listed_items_without_a_kind_get_the_kind_of_the_list() {
        assert!(projected("Pod", &object("a")).instance.is_some());
    }

    #[test]
    fn the_last_applied_manifest_is_not_cached() {
        let mut applied = object("a");
        applied["metadata"]["annotations"] = json!({ LAST_APPLIED: "{}", "example.com/owner": "{}" });
        let cached: ConfigMap = typed(applied).unwrap();
        assert_eq!(cached.annotations().keys().collect::<Vec<_>>(), ["example.com/owner"]);
    }

    #[test]
    fn partial_metadata_is_projected_like_an_object() {
        let seen = |version: &str| {
            let secret =
                json!({ "kind": "PartialObjectMetadata", "metadata": { "resourceVersion": version } });
            projected("Secret", &secret).content
        };
        assert_eq!(seen("1"), seen("1"));
        assert_ne!(seen("2"), seen("1"));
    }

    /// An API server with one PodMonitor, or without the kind.
    fn server(has_kind: Arc<AtomicBool>) -> Client {
        let kinds = json!({"groupVersion": pod_monitors().api_version, "resources": [{
            "kind": POD_MONITOR, "name": "podmonitors", "singularName": "", "namespaced": true, "verbs": [],
        }]});
        let monitor = json!({"metadata": {"name": "a", "namespace": "n"}});
        let list = json!({"metadata": {"resourceVersion": "1"}, "items": [monitor]});
        let service = tower::service_fn(move |request: Request<Body>| {
            let uri = request.uri();
            let is_watch = uri.query().is_some_and(|query| query.contains("watch=true"));
            let answer = if uri.path().ends_with("podmonitors") { &list } else { &kinds };
            let (answer, has_kind) = (answer.to_string(), has_kind.clone());
            async move {
                if !has_kind.load(Relaxed) {
                    return Response::builder().status(404).body(Answer::from("404 page not found"));
                }
                if is_watch {
                    sleep(Duration::from_secs(WATCH_SECONDS.into())).await;
                    return Response::builder().body(Answer::empty());
                }
                Response::builder().body(Answer::from(answer))
            }
        });
        Client::new(service, "default")
    }

    #[tokio::test(start_paused = true)]
    async fn an_optional_kind_may_be_installed_and_removed() {
        let (has_kind, objects) = (Arc::new(AtomicBool::new(false)), Arc::new(Objects::default()));
        let (changes, _received) = unbounded();
        let (client, watched) = (server(has_kind.clone()), (pod_monitors(), "a".to_owned()));
        let lists = Arc::new(AtomicUsize::new(0));
        let counted = lists.clone();
        let synced = move || {
            counted.fetch_add(1, Relaxed);
        };
        tokio::spawn(observe_optional(client, Scope::All, watched, objects.clone(), changes, synced));
        for (exists, complete_lists) in [(false, 0), (true, 1), (false, 1), (true, 2)] {
            has_kind.store(exists, Relaxed);
            sleep(KIND_INTERVAL * 3).await;
            assert_eq!(objects.is_served(POD_MONITOR), Some(exists));
            assert_eq!(objects.is_complete(POD_MONITOR), exists);
            assert_eq!(objects.keys_of(POD_MONITOR).len(), usize::from(exists));
            assert_eq!(lists.load(Relaxed), complete_lists);
        }
    }

    #[test]
    fn objects_of_a_later_list_are_stored_before_its_last_page() {
        let (store, writer) = reflector::store::<ConfigMap>();
        let mut write = without_delay(writer);
        let listed = |name: &str| Event::InitApply(typed(object(name)).unwrap());
        for (event, expected) in [
            (Event::Init, &[][..]),
            (listed("a"), &[]),
            (Event::InitDone, &["a"]),
            (Event::Init, &["a"]),
            (listed("b"), &["a", "b"]),
            (Event::InitDone, &["b"]),
        ] {
            write(&event);
            let mut stored: Vec<String> = store.state().iter().map(|object| object.name_any()).collect();
            stored.sort();
            assert_eq!(stored, expected, "{event:?}");
        }
    }

    #[tokio::test]
    async fn an_object_is_stored_before_it_is_recorded() {
        let (objects, (changes, _received)) = (Arc::new(Objects::default()), unbounded());
        let shared = objects.clone();
        let count_recorded = move |_| Some(shared.keys_of("ConfigMap").len());
        let events = futures::stream::iter(["a", "b"].map(|name| Ok(Event::Apply(object(name))))).boxed();
        let counts = recorded(events, "ConfigMap".to_owned(), objects, changes, count_recorded);
        assert_eq!(counts.map(Result::unwrap).collect::<Vec<_>>().await, [0, 1]);
    }

    #[test]
    fn a_new_list_removes_missing_objects() {
        let objects = Arc::new(Objects::default());
        let mut notes =
            Notes { kind: "ConfigMap".to_owned(), objects: objects.clone(), listed: HashSet::new() };
        let mut record = |event| notes.record(notes.project(&event));
        for name in ["a", "b"] {
            record(Event::Apply(object(name)));
        }
        record(Event::Init);
        record(Event::InitApply(object("b")));
        let changes = record(Event::InitDone);
        assert_eq!(changes.len(), 1);
        assert!(changes[0].after.is_none() && changes[0].before.is_some());
        assert!(objects.get(&ObjectKey::new("ConfigMap", "n", "a")).is_none());
        assert!(objects.get(&ObjectKey::new("ConfigMap", "n", "b")).is_some());
    }
}
