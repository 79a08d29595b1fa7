//! A simulated API server with everything that the controllers use: named objects, lists, watches, apply and
//! statuses.

use std::collections::{BTreeMap, HashMap};
use std::convert::Infallible;
use std::sync::{Arc, Mutex, MutexGuard};

use bytes::Bytes;
use futures::channel::mpsc::{UnboundedReceiver, UnboundedSender, unbounded};
use futures::{StreamExt, stream};
use http_body_util::combinators::UnsyncBoxBody;
use http_body_util::{BodyExt, Full, StreamBody};
use hyper::body::Frame;
use hyper::{Method, Request, Response, StatusCode};
use kube::Client;
use kube::client::Body;
use multigres_crds::labels::REPOSITORY_COMPONENT;
use serde_json::{Value, json};
use tokio_util::sync::CancellationToken;

type Key = (String, String, String);

/// The reason in the status of a pod whose eviction a disruption budget refuses.
pub const PROTECTED: &str = "Protected";

/// A simulated API server that keeps its objects in memory.
#[derive(Clone, Default)]
pub struct Server(Arc<Mutex<State>>);

#[derive(Default)]
struct State {
    version: u64,
    /// By resource, namespace and name.
    objects: BTreeMap<Key, Value>,
    /// Cancelled when the list of PodMonitors may be completed.
    last_page: CancellationToken,
    /// Changes of objects since they were listed, by resource.
    events: HashMap<String, WatchEvents>,
    /// Number of requests for each single object.
    reads: BTreeMap<Key, usize>,
    /// The notes of the published Events, by reason.
    notes: BTreeMap<String, Vec<String>>,
    /// The grace periods in the requests that evict or delete a pod.
    graces: Vec<Option<i64>>,
    /// A resource whose objects cannot be written.
    refused: Option<&'static str>,
}

/// Events for the watches of a resource. Each watch continues where the previous one ended.
struct WatchEvents {
    sender: UnboundedSender<Bytes>,
    receiver: Arc<Mutex<UnboundedReceiver<Bytes>>>,
}

impl Default for WatchEvents {
    fn default() -> Self {
        let (sender, receiver) = unbounded();
        Self { sender, receiver: Arc::new(Mutex::new(receiver)) }
    }
}

/// The target of a request.
struct Target {
    resource: String,
    namespace: String,
    name: Option<String>,
    subresource: Option<String>,
}

impl Target {
    fn of(path: &str) -> Self {
        let mut parts = path.trim_matches('/').split('/').map(str::to_owned);
        // The group, if there is one, and the version.
        let group = parts.next();
        parts.next();
        if group.as_deref() == Some("apis") {
            parts.next();
        }
        let mut parts = parts.peekable();
        let mut namespace = String::new();
        if parts.next_if_eq("namespaces").is_some() {
            namespace = parts.next().unwrap_or_default();
        }
        let resource = parts.next().unwrap_or_default();
        Self { resource, namespace, name: parts.next(), subresource: parts.next() }
    }

    fn key(&self, name: &str) -> Key {
        (self.resource.clone(), self.namespace.clone(), name.to_owned())
    }
}

type Answer = Response<UnsyncBoxBody<Bytes, Infallible>>;

impl Server {
    /// A client of this server.
    pub fn client(&self) -> Client {
        let server = self.clone();
        let service = tower::service_fn(move |request: Request<Body>| {
            let server = server.clone();
            async move { Ok::<_, Infallible>(server.answer(request).await) }
        });
        Client::new(service, "default")
    }

    /// A server with the same objects, and without watches, for another process.
    pub fn copy(&self) -> Self {
        let state = self.state();
        let copy = State { version: state.version, objects: state.objects.clone(), ..State::default() };
        Self(Arc::new(Mutex::new(copy)))
    }

    /// Creates an object, as a user does.
    pub fn create(&self, resource: &str, object: Value) {
        let text = |field: &str| object["metadata"][field].as_str().unwrap_or_default().to_owned();
        let key = (resource.to_owned(), text("namespace"), text("name"));
        self.state().put(key, object);
    }

    /// Deletes an object.
    pub fn delete(&self, resource: &str, namespace: &str, name: &str) {
        self.state().remove(&(resource.to_owned(), namespace.to_owned(), name.to_owned()));
    }

    /// An object, if it exists.
    pub fn get(&self, resource: &str, namespace: &str, name: &str) -> Option<Value> {
        let key = (resource.to_owned(), namespace.to_owned(), name.to_owned());
        self.state().objects.get(&key).cloned()
    }

    /// Number of requests for an object.
    pub fn reads(&self, resource: &str, namespace: &str, name: &str) -> usize {
        let key = (resource.to_owned(), namespace.to_owned(), name.to_owned());
        self.state().reads.get(&key).copied().unwrap_or_default()
    }

    /// The notes of the published Events with a reason.
    pub fn notes(&self, reason: &str) -> Vec<String> {
        self.state().notes.get(reason).cloned().unwrap_or_default()
    }

    /// Number of objects in a namespace.
    pub fn count(&self, resource: &str, namespace: &str) -> usize {
        let state = self.state();
        state.objects.keys().filter(|key| key.0 == resource && key.1 == namespace).count()
    }

    /// Deletes all objects of a namespace, and refuses new ones.
    pub fn delete_namespace(&self, namespace: &str) {
        let mut state = self.state();
        let keys: Vec<Key> = state.objects.keys().filter(|key| key.1 == namespace).cloned().collect();
        for key in keys {
            state.remove(&key);
        }
        state.objects.insert(("namespaces".to_owned(), namespace.to_owned(), "gone".to_owned()), json!({}));
    }

    /// Deletes the objects of a resource, and refuses new ones. None ends the refusal.
    pub fn refuse(&self, resource: Option<&'static str>) {
        let mut state = self.state();
        let keys: Vec<Key> = state.objects.keys().filter(|key| Some(&*key.0) == resource).cloned().collect();
        for key in keys {
            state.remove(&key);
        }
        state.refused = resource;
    }

    /// Sends the last page of the PodMonitors.
    pub fn complete_pod_monitors(&self) {
        self.state().last_page.cancel();
    }

    /// Answers for the namespace `kube-system`. Unless a test has created it, the operator may not read it.
    fn identity(&self) -> Answer {
        let found = self.get("namespaces", "", "kube-system");
        found.map_or_else(
            || refused(StatusCode::FORBIDDEN, "Forbidden"),
            |found| json_of(StatusCode::OK, &found),
        )
    }

    /// The grace periods in all requests that evict or delete a pod.
    pub fn graces(&self) -> Vec<Option<i64>> {
        self.state().graces.clone()
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap()
    }

    async fn answer(&self, request: Request<Body>) -> Answer {
        let (head, body) = request.into_parts();
        let body = body.collect_bytes().await.unwrap();
        let body: Value = serde_json::from_slice(&body).unwrap_or_default();
        let target = Target::of(head.uri.path());
        let query = head.uri.query().unwrap_or_default();
        if head.uri.path().ends_with("/namespaces/kube-system") {
            return self.identity();
        }
        if target.resource == "events" {
            let text = |field: &str| body[field].as_str().unwrap_or_default().to_owned();
            self.state().notes.entry(text("reason")).or_default().push(text("note"));
            return json_of(StatusCode::CREATED, &body);
        }
        let Some(name) = &target.name else {
            return match head.method {
                Method::GET if target.resource.is_empty() => json_of(StatusCode::OK, &pod_monitors()),
                Method::GET if query.contains("continue=") => {
                    let last_page = self.state().last_page.clone();
                    last_page.cancelled().await;
                    json_of(StatusCode::OK, &list_of(self.state().version, &[]))
                }
                Method::GET if query.contains("watch=true") => self.state().watch(&target.resource),
                // Other selectors are ignored, but no Job has pods here, and the pod of a backup server is named `server`.
                Method::GET if query.contains("job-name") => {
                    json_of(StatusCode::OK, &list_of(self.state().version, &[]))
                }
                Method::GET if target.resource == "pods" && query.contains(REPOSITORY_COMPONENT) => {
                    let mut list = self.state().list(&target);
                    list["items"].as_array_mut().unwrap().retain(|pod| pod["metadata"]["name"] == "server");
                    json_of(StatusCode::OK, &list)
                }
                Method::GET => json_of(StatusCode::OK, &self.state().list(&target)),
                _ => {
                    let name = body["metadata"]["name"].as_str().unwrap().to_owned();
                    self.state().make(target.key(&name), body)
                }
            };
        };
        let mut state = self.state();
        let (key, is_eviction) = (target.key(name), target.subresource.as_deref() == Some("eviction"));
        if is_eviction || (head.method == Method::DELETE && target.resource == "pods") {
            state.graces.push(body.get("deleteOptions").unwrap_or(&body)["gracePeriodSeconds"].as_i64());
        }
        match head.method {
            Method::GET => {
                *state.reads.entry(key.clone()).or_default() += 1;
                state.objects.get(&key).map_or_else(missing, |object| json_of(StatusCode::OK, object))
            }
            Method::DELETE => match state.remove(&key) {
                Some(object) => json_of(StatusCode::OK, &object),
                None => missing(),
            },
            _ if is_eviction
                && state.objects.get(&key).is_some_and(|pod| pod["status"]["reason"] == PROTECTED) =>
            {
                json_of(
                    StatusCode::TOO_MANY_REQUESTS,
                    &json!({"kind": "Status", "status": "Failure", "code": 429}),
                )
            }
            _ if is_eviction => match state.remove(&key) {
                Some(_) => json_of(StatusCode::CREATED, &json!({"kind": "Status", "status": "Success"})),
                None => missing(),
            },
            _ if state.refused == Some(&target.resource) => refused(StatusCode::FORBIDDEN, "Forbidden"),
            _ if target.subresource.is_some() => state.write_status(&key, &body),
            _ => state.apply(key, body),
        }
    }
}

impl State {
    fn list(&self, target: &Target) -> Value {
        let of = |key: &&Key| {
            key.0 == target.resource && (target.namespace.is_empty() || key.1 == target.namespace)
        };
        let keys = self.objects.keys().filter(of);
        let items: Vec<&Value> = keys.map(|key| &self.objects[key]).collect();
        let mut list = list_of(self.version, &items);
        // The list of PodMonitors has another page, which is sent late. Until then, the operator must work without
        // it.
        if target.resource == "podmonitors" {
            list["metadata"]["continue"] = "last".into();
        }
        list
    }

    /// Opens a watch of a resource. Each resource has only one at a time, and the next one misses no event.
    fn watch(&mut self, resource: &str) -> Answer {
        let receiver = self.events(resource).receiver.clone();
        let events = stream::poll_fn(move |cx| receiver.lock().unwrap().poll_next_unpin(cx));
        let frames = events.map(|event| Ok::<_, Infallible>(Frame::data(event)));
        Response::new(StreamBody::new(frames).boxed_unsync())
    }

    fn events(&mut self, resource: &str) -> &WatchEvents {
        self.events.entry(resource.to_owned()).or_default()
    }

    fn tell(&mut self, type_: &str, key: &Key, object: &Value) {
        let event = format!("{}\n", json!({"type": type_, "object": object}));
        self.events(&key.0).sender.unbounded_send(event.into()).unwrap();
    }

    fn put(&mut self, key: Key, mut object: Value) -> Value {
        self.version += 1;
        let type_ = if self.objects.contains_key(&key) { "MODIFIED" } else { "ADDED" };
        let metadata = &mut object["metadata"];
        metadata["resourceVersion"] = self.version.to_string().into();
        if type_ == "ADDED" {
            metadata["uid"] = format!("uid-{}", self.version).into();
            metadata["generation"] = 1.into();
            metadata["creationTimestamp"] = "2026-01-01T00:00:00Z".into();
        }
        self.tell(type_, &key, &object);
        self.objects.insert(key, object.clone());
        object
    }

    fn remove(&mut self, key: &Key) -> Option<Value> {
        let object = self.objects.remove(key)?;
        self.tell("DELETED", key, &object);
        Some(object)
    }

    fn make(&mut self, key: Key, object: Value) -> Answer {
        if self.objects.contains_key(&key) {
            return refused(StatusCode::CONFLICT, "AlreadyExists");
        }
        if self.objects.contains_key(&("namespaces".to_owned(), key.1.clone(), "gone".to_owned())) {
            return refused(StatusCode::FORBIDDEN, "Forbidden");
        }
        json_of(StatusCode::CREATED, &self.put(key, object))
    }

    fn apply(&mut self, key: Key, mut object: Value) -> Answer {
        let version = object["metadata"]["resourceVersion"].take();
        let Some(before) = self.objects.get(&key) else { return self.make(key, object) };
        if version == "1" {
            return refused(StatusCode::CONFLICT, "Conflict");
        }
        let mut after = before.clone();
        json_patch::merge(&mut after, &object);
        let generation = before["metadata"]["generation"].as_u64().unwrap_or(1);
        after["metadata"]["generation"] = (generation + u64::from(after["spec"] != before["spec"])).into();
        json_of(StatusCode::OK, &self.put(key, after))
    }

    fn write_status(&mut self, key: &Key, object: &Value) -> Answer {
        let Some(before) = self.objects.get(key) else { return missing() };
        if before["metadata"]["uid"] != object["metadata"]["uid"] {
            return refused(StatusCode::CONFLICT, "Conflict");
        }
        let mut after = before.clone();
        after["status"] = object["status"].clone();
        json_of(StatusCode::OK, &self.put(key.clone(), after))
    }
}

/// A page of a list.
fn list_of(version: u64, items: &[&Value]) -> Value {
    let metadata = json!({"resourceVersion": version.to_string()});
    json!({"kind": "List", "apiVersion": "v1", "metadata": metadata, "items": items})
}

/// The kinds in the API group of the Prometheus operator.
fn pod_monitors() -> Value {
    let kind = json!({
        "kind": "PodMonitor", "name": "podmonitors", "singularName": "podmonitor", "namespaced": true,
        "verbs": ["list", "watch"],
    });
    let group = "monitoring.coreos.com/v1";
    json!({"kind": "APIResourceList", "apiVersion": "v1", "groupVersion": group, "resources": [kind]})
}

fn missing() -> Answer {
    refused(StatusCode::NOT_FOUND, "NotFound")
}

fn refused(code: StatusCode, reason: &str) -> Answer {
    let status = json!({
        "kind": "Status", "apiVersion": "v1", "status": "Failure", "reason": reason, "code": code.as_u16(),
        "message": reason, "metadata": {},
    });
    json_of(code, &status)
}

fn json_of(code: StatusCode, value: &Value) -> Answer {
    let body = Full::new(Bytes::from(value.to_string())).boxed_unsync();
    Response::builder().status(code).header("content-type", "application/json").body(body).unwrap()
}
