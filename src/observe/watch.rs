//! The watches that update [`Objects`].
//!
//! Each watch has its own back-off, and only logs its errors, so that a failing watch does not affect the others.

use std::collections::HashSet;
use std::fmt::Debug;
use std::sync::Arc;
use std::time::Duration;

use backon::ExponentialBuilder;
use futures::channel::mpsc::UnboundedSender;
use futures::stream::BoxStream;
use futures::{Stream, StreamExt};
use kube::api::{Api, ApiResource, DynamicObject};
use kube::core::{DynamicResourceScope, PartialObjectMeta};
use kube::runtime::reflector::{self, Store};
use kube::runtime::utils::{Backoff, ResetTimerBackoff};
use kube::runtime::watcher::{self, Event, ExponentialBackoff};
use kube::runtime::{WatchStreamExt, watcher as watch};
use kube::{Client, Resource, ResourceExt};
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::time::sleep;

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
    fn api<K: AnyObject>(&self, client: Client, resource: &ApiResource) -> Api<K> {
        match self {
            Self::All => Api::all_with(client, resource),
            Self::Namespace(namespace) => Api::namespaced_with(client, namespace, resource),
        }
    }
}

/// An object of any kind: a `DynamicObject`, or a `PartialObjectMeta`, of which API servers send only the metadata.
pub trait AnyObject:
    Resource<DynamicType = ApiResource, Scope = DynamicResourceScope>
    + Clone
    + Debug
    + Serialize
    + DeserializeOwned
    + Send
    + 'static
{
}

impl AnyObject for DynamicObject {}
impl AnyObject for PartialObjectMeta<DynamicObject> {}

/// Page size of lists. All kinds are listed at once when the operator starts, and parsing an object takes many times
/// the memory of its projection.
const PAGE: u32 = 50;

/// Time after which the server should end a watch. The client gives up 5 s later, so a broken connection is
/// detected soon. It is shorter than the 240 s after which load balancers close idle connections. The next watch
/// continues where the last one ended, without a new list.
pub(crate) const WATCH_SECONDS: u32 = 60;

/// Watches the objects that a selector selects, and sends their changes. Never ends.
pub async fn observe_objects<K: AnyObject>(
    client: Client,
    scope: Scope,
    watched: (ApiResource, String),
    objects: Arc<Objects>,
    changes: UnboundedSender<Change>,
    synced: impl FnOnce() + Send,
) {
    let events = selected::<K>(client, &scope, &watched, objects, changes);
    announced(events, synced).for_each(|_| std::future::ready(())).await;
}

/// The recorded events of the objects that a selector selects.
fn selected<K: AnyObject>(
    client: Client,
    scope: &Scope,
    (resource, selector): &(ApiResource, String),
    objects: Arc<Objects>,
    changes: UnboundedSender<Change>,
) -> BoxStream<'static, watcher::Result<Event<K>>> {
    let config = watcher::Config::default().labels(selector);
    let api = scope.api::<K>(client, resource);
    recorded(api, resource.kind.clone(), config, objects, changes, Some).boxed()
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
            let events = selected(client.clone(), &scope, &watched, objects.clone(), changes.clone());
            announced(events, &synced).any(|event| std::future::ready(shows_deletion(&event))).await;
            forget(kind, &objects, &changes);
        }
        sleep(KIND_INTERVAL).await;
    }
}

/// True for an event that shows that the API server no longer has the kind.
fn shows_deletion(event: &watcher::Result<Event<DynamicObject>>) -> bool {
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
    let (store, mut writer) = reflector::store();
    let resource = ApiResource::erase::<K>(&());
    let config = watcher::Config::default();
    let keep = move |event| {
        let event = typed(event)?;
        seen(&event);
        writer.apply_watcher_event(&event);
        Some(event)
    };
    let kind = resource.kind.clone();
    let api = scope.api::<DynamicObject>(client, &resource);
    let stream = recorded(api, kind, config, objects, changes, keep).applied_objects();
    (store, stream)
}

/// Records the events of a watch in `objects`, after `keep` has stored them. Changes are sent only after that, so
/// that a controller which is triggered by one finds the new state.
fn recorded<K: AnyObject, T: Send + 'static>(
    api: Api<K>,
    kind: String,
    config: watcher::Config,
    objects: Arc<Objects>,
    changes: UnboundedSender<Change>,
    mut keep: impl FnMut(Event<K>) -> Option<T> + Send + 'static,
) -> impl Stream<Item = watcher::Result<T>> + Send + 'static {
    let mut notes = Notes { kind: kind.clone(), objects, listed: HashSet::new() };
    let events = watch(api, config.timeout(WATCH_SECONDS).page_size(PAGE)).backoff(watch_backoff());
    events.filter_map(move |event| {
        let event = event.inspect_err(|error| log_failure(&kind, error));
        let to_send: Vec<Change> = event.iter().flat_map(|event| notes.record(event)).collect();
        let is_complete = matches!(event, Ok(Event::InitDone));
        let kept = event.map(&mut keep).transpose();
        if is_complete {
            notes.objects.mark_complete(&notes.kind);
        }
        for change in to_send {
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

/// Converts an event to the type, without metadata that would take much memory. An object that cannot be parsed is
/// skipped, so that it does not hide the others.
fn typed<K: Resource + DeserializeOwned>(event: Event<DynamicObject>) -> Option<Event<K>> {
    let parse = |object: DynamicObject| {
        let name = object.name_any();
        let mut object = object;
        object.managed_fields_mut().clear();
        if let Some(annotations) = &mut object.metadata.annotations {
            annotations.remove(LAST_APPLIED);
        }
        object.try_parse().inspect_err(|error| tracing::warn!(name, %error, "an object cannot be read")).ok()
    };
    Some(match event {
        Event::Apply(object) => Event::Apply(parse(object)?),
        Event::Delete(object) => Event::Delete(parse(object)?),
        Event::InitApply(object) => Event::InitApply(parse(object)?),
        Event::Init => Event::Init,
        Event::InitDone => Event::InitDone,
    })
}

/// Records the events of one watch.
struct Notes {
    kind: String,
    objects: Arc<Objects>,
    /// Objects that the current list has contained so far.
    listed: HashSet<ObjectKey>,
}

impl Notes {
    fn record(&mut self, event: &Event<impl AnyObject>) -> Vec<Change> {
        match event {
            Event::Init => {
                self.listed.clear();
                Vec::new()
            }
            Event::InitApply(object) => {
                self.listed.insert(self.key(object));
                vec![self.put(object)]
            }
            Event::Apply(object) => vec![self.put(object)],
            Event::Delete(object) => vec![self.objects.remove(self.key(object))],
            Event::InitDone => {
                let gone =
                    self.objects.keys_of(&self.kind).into_iter().filter(|key| !self.listed.contains(key));
                let changes = gone.map(|key| self.objects.remove(key)).collect();
                self.listed.clear();
                changes
            }
        }
    }

    fn put(&self, object: &impl AnyObject) -> Change {
        // It was parsed from JSON, so serialization cannot fail.
        let mut value = serde_json::to_value(object).unwrap_or_default();
        // The items of a list do not contain their kind, and objects with only metadata contain another one.
        value["kind"] = self.kind.as_str().into();
        self.objects.put(self.key(object), Observed::project(&value))
    }

    fn key(&self, object: &impl AnyObject) -> ObjectKey {
        ObjectKey::new(&self.kind, &object.namespace().unwrap_or_default(), &object.name_any())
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
    use kube::client::Body;
    use kube::core::PartialObjectMetaExt;
    use serde_json::json;

    use super::*;

    #[test]
    fn a_failing_watch_is_retried_within_ten_seconds() {
        let pauses: Vec<Duration> = watch_backoff().take(100).collect();
        assert_eq!(pauses.len(), 100);
        assert!(pauses.iter().all(|pause| *pause <= Duration::from_secs(10)), "{pauses:?}");
    }
    use crate::build::{POD_MONITOR, pod_monitors};

    fn object(name: &str) -> DynamicObject {
        let resource = ApiResource::erase::<ConfigMap>(&());
        DynamicObject::new(name, &resource).within("n")
    }

    #[test]
    fn listed_items_without_a_kind_get_the_kind_of_the_list() {
        let objects = Arc::new(Objects::default());
        let mut notes = Notes { kind: "Pod".to_owned(), objects: objects.clone(), listed: HashSet::new() };
        let mut listed = object("a");
        listed.types = None;
        notes.record(&Event::InitApply(listed));
        assert!(objects.get(&ObjectKey::new("Pod", "n", "a")).is_some_and(|pod| pod.instance.is_some()));
    }

    #[test]
    fn the_last_applied_manifest_is_not_cached() {
        let mut applied = object("a");
        let annotations = [LAST_APPLIED, "example.com/owner"].map(|key| (key.to_owned(), "{}".to_owned()));
        applied.annotations_mut().extend(annotations);
        let Some(Event::Apply(cached)) = typed::<ConfigMap>(Event::Apply(applied)) else {
            panic!("it cannot be read")
        };
        assert_eq!(cached.annotations().keys().collect::<Vec<_>>(), ["example.com/owner"]);
    }

    #[test]
    fn partial_metadata_is_projected_like_an_object() {
        let objects = Arc::new(Objects::default());
        let mut notes = Notes { kind: "Secret".to_owned(), objects: objects.clone(), listed: HashSet::new() };
        let mut metadata = object("a").metadata;
        let mut seen = |version: &str| {
            metadata.resource_version = Some(version.to_owned());
            let secret = metadata.clone().into_response_partial::<DynamicObject>();
            notes.record(&Event::Apply(secret));
            objects.get(&ObjectKey::new("Secret", "n", "a")).unwrap().content
        };
        let first = seen("1");
        assert_eq!(seen("1"), first);
        assert_ne!(seen("2"), first);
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
    fn a_new_list_removes_missing_objects() {
        let objects = Arc::new(Objects::default());
        let mut notes =
            Notes { kind: "ConfigMap".to_owned(), objects: objects.clone(), listed: HashSet::new() };
        for name in ["a", "b"] {
            notes.record(&Event::Apply(object(name)));
        }
        notes.record(&Event::<DynamicObject>::Init);
        notes.record(&Event::InitApply(object("b")));
        let changes = notes.record(&Event::<DynamicObject>::InitDone);
        assert_eq!(changes.len(), 1);
        assert!(changes[0].after.is_none() && changes[0].before.is_some());
        assert!(objects.get(&ObjectKey::new("ConfigMap", "n", "a")).is_none());
        assert!(objects.get(&ObjectKey::new("ConfigMap", "n", "b")).is_some());
    }
}
