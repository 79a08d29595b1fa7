//! The namespace of a single test.

use std::collections::BTreeMap;
use std::sync::Mutex;

use futures::{StreamExt, stream};
use k8s_openapi::api::core::v1::{self as core, Pod};
use kube::api::{
    ApiResource, DeleteParams, DynamicObject, GetParams, ListParams, ObjectMeta, PostParams, TypeMeta,
};
use kube::core::{PartialObjectMeta, Request};
use kube::{Api, Client, Resource, ResourceExt};
use multigres_crds::v1alpha1::MultigresCluster;
use serde_json::{Value, json};
use testbed::Kubectl;

use super::{Installation, eventually};

/// Number of pods that are deleted at the same time.
const AT_ONCE: usize = 8;

/// The names of kinds that kubectl has resolved. It knows all of them, but each start costs more CPU time than dozens of
/// requests.
static KINDS: Mutex<BTreeMap<String, Kind>> = Mutex::new(BTreeMap::new());

/// The namespace of a single test.
pub struct Namespace<'a> {
    pub installation: &'a Installation,
    pub name: String,
    /// One for all requests, because a new connection costs more than most of them.
    client: Client,
}

/// A shared installation is never dropped, so each test checks its operator at the end.
impl Drop for Namespace<'_> {
    fn drop(&mut self) {
        self.installation.assert_no_exit();
    }
}

impl<'a> Namespace<'a> {
    /// A namespace that exists already.
    pub fn named(installation: &'a Installation, name: &str) -> Self {
        Self { installation, name: name.to_owned(), client: installation.control_plane.client() }
    }

    pub async fn create(installation: &'a Installation, name: &str) -> Self {
        let namespace = Self::named(installation, name);
        let metadata = ObjectMeta { name: Some(name.to_owned()), ..ObjectMeta::default() };
        let object = core::Namespace { metadata, ..core::Namespace::default() };
        Api::all(namespace.client()).create(&PostParams::default(), &object).await.unwrap();
        namespace
    }

    pub fn client(&self) -> Client {
        self.client.clone()
    }

    pub fn kubectl(&self) -> Kubectl {
        self.installation.control_plane.kubectl()
    }

    /// Runs kubectl in this namespace. Fails the test if the command fails.
    pub async fn must(&self, args: &[&str]) -> String {
        let args = ["-n", &self.name].into_iter().chain(args.iter().copied());
        self.kubectl().must(args).await.unwrap()
    }

    /// Applies a manifest in this namespace, regardless of its own one. Returns the output of kubectl.
    pub async fn apply(&self, manifest: &str) -> Result<String, String> {
        self.with_input(&["apply", "-f", "-"], manifest).await
    }

    /// Runs kubectl with standard input in this namespace.
    pub async fn with_input(&self, args: &[&str], input: &str) -> Result<String, String> {
        let args = ["-n", &self.name].into_iter().chain(args.iter().copied());
        let output = self.kubectl().run_with_stdin(args, input).await.unwrap();
        if output.status.success() { Ok(output.stdout + &output.stderr) } else { Err(output.stderr) }
    }

    /// An object as kubectl prints it, or None if it does not exist.
    pub async fn get(&self, kind: &str, name: &str) -> Option<Value> {
        let known = KINDS.lock().unwrap().get(kind).map(|kind| kind.collection(&self.name));
        let Some(collection) = known else {
            let text = self.must(&["get", kind, name, "-o", "json", "--ignore-not-found"]).await;
            let object = serde_json::from_str(&text).ok()?;
            KINDS.lock().unwrap().insert(kind.to_owned(), Kind::of(&object));
            return Some(object);
        };
        let mut object: Value =
            match self.client.request(collection.get(name, &GetParams::default()).unwrap()).await {
                Err(kube::Error::Api(status)) if status.code == 404 => return None,
                answer => answer.unwrap(),
            };
        object["metadata"].as_object_mut().unwrap().remove("managedFields");
        Some(object)
    }

    /// Waits until an object meets a condition, and returns it.
    pub async fn until(&self, kind: &str, name: &str, what: &str, holds: impl Fn(&Value) -> bool) -> Value {
        let attempt = || async { self.get(kind, name).await.filter(&holds) };
        match eventually(&format!("{kind} {name}: {what}"), attempt).await {
            Ok(object) => object,
            Err(error) => panic!("{error}; it is now {:#}", self.get(kind, name).await.unwrap_or_default()),
        }
    }

    /// Waits until the API server trusts the webhooks. That may be a moment after the operator is ready.
    pub async fn until_webhooks_answer(&self) {
        let is_invalid = || async { self.refusal_of_nonsense().await.filter(|code| *code == 422) };
        eventually("the webhooks answer", is_invalid).await.unwrap();
    }

    /// Status code of a dry run with a cluster that only admission refuses. None if the cluster is accepted.
    pub async fn refusal_of_nonsense(&self) -> Option<u16> {
        let nonsense = json!({
            "apiVersion": "multigres.com/v1alpha1", "kind": "MultigresCluster", "metadata": {"name": "probe"},
            "spec": {"globalTopoServer": {"rootPath": "relative"}, "cells": {}},
        });
        let clusters = Request::new(MultigresCluster::url_path(&(), Some(&self.name)));
        let params = PostParams { dry_run: true, ..PostParams::default() };
        let request = clusters.create(&params, nonsense.to_string().into_bytes()).unwrap();
        match self.client.request::<Value>(request).await.err()? {
            kube::Error::Api(status) => Some(status.code),
            error => panic!("{error}"),
        }
    }
}

struct Kind {
    resource: ApiResource,
    is_namespaced: bool,
}

impl Kind {
    fn of(object: &Value) -> Self {
        let types: TypeMeta = serde_json::from_value(object.clone()).unwrap();
        let resource = ApiResource::from_gvk(&types.try_into().unwrap());
        Self { resource, is_namespaced: object["metadata"]["namespace"].is_string() }
    }

    fn collection(&self, namespace: &str) -> Request {
        Request::new(DynamicObject::url_path(&self.resource, self.is_namespaced.then_some(namespace)))
    }
}

/// Starts the deletion of a namespace, and ends its pods at once. The fake kubelets would take minutes for many pods,
/// because Kubernetes deletes all remaining ones again and again.
pub async fn delete_namespace(client: Client, name: &str) {
    Api::<core::Namespace>::all(client.clone()).delete(name, &DeleteParams::default()).await.unwrap();
    let (pods, now) = (Api::<Pod>::namespaced(client, name), DeleteParams::default().grace_period(0));
    // One request for all of them could exceed the API server's time limit. The kubelets end those that fail here.
    let end = async |pod: PartialObjectMeta<Pod>| drop(pods.delete(&pod.name_any(), &now).await);
    let listed = pods.list_metadata(&ListParams::default()).await.unwrap();
    stream::iter(listed).for_each_concurrent(AT_ONCE, end).await;
}
