//! Reads pods and Events, which the caches lack, and finds out why a pod does not start.

use std::fmt::Debug;
use std::time::Duration;

use k8s_openapi::NamespaceResourceScope;
use k8s_openapi::api::apps::v1::Deployment;
use k8s_openapi::api::core::v1::{Event, Pod};
use k8s_openapi::jiff::Timestamp;
use kube::api::{Api, ListParams};
use kube::core::Selector;
use kube::{Resource, ResourceExt};
use multigres_crds::v1alpha1::{READY, StringMap, condition};
use serde::de::DeserializeOwned;

use super::{Child, Report};
use crate::api_error;
use crate::build::Manifest;
use crate::cluster_domain;
use crate::controllers::context::Context;
use crate::observe::{ObjectKey, Observed};
use crate::status::obstacle::{self, Obstacle};

/// Time for which any pod may wait. It is also the interval at which the causes are read, because no watch reports them.
const USUAL_WAIT: Duration = Duration::from_secs(30);

/// The pods with these labels. None if the API server does not answer.
pub async fn list(cx: &Context, namespace: &str, labels: StringMap) -> Option<Vec<Pod>> {
    read(cx, namespace, &ListParams::default().labels_from(&Selector::from_iter(labels))).await
}

/// Adds the first obstacle of the child's pods to its report.
pub async fn report_obstacle<K: Child>(child: &K, cx: &Context, built: &[Manifest], report: &mut Report) {
    let lacks_pods = |manifest| {
        let seen = cx.objects.get(&Manifest::key(manifest))?;
        // During its rollout, a Deployment keeps enough old pods ready.
        let has_new_pods = manifest.resource.kind == "Deployment" && seen.workload.is_outdated();
        let lacks = has_new_pods || seen.workload.ready < seen.workload.desired;
        (manifest.replicas().is_some() && lacks).then_some((manifest, seen))
    };
    let lacking: Vec<_> = built.iter().filter_map(lacks_pods).collect();
    if lacking.is_empty() {
        return;
    }
    report.next_poll = Some(report.next_poll.map_or(USUAL_WAIT, |poll| poll.min(USUAL_WAIT)));
    let now = cx.clock.now().0;
    let has_lasted = |since: Timestamp| now > since && now.duration_since(since).unsigned_abs() >= USUAL_WAIT;
    let not_ready = condition(child.conditions(), READY).filter(|ready| ready.status == "False");
    let Some(since) = not_ready.map(|ready| ready.last_transition_time.0) else { return };
    if !has_lasted(since) {
        return;
    }
    let mut found = None;
    for (manifest, seen) in lacking {
        found = obstacles(cx, manifest, &seen).await.into_iter().find(|one| has_lasted(one.since));
        if found.is_some() {
            break;
        }
    }
    if found.is_none() {
        let configured = &cx.environment.cluster_domain;
        let actual = cluster_domain::other_than(configured).await;
        found = actual.map(|actual| obstacle::of_domain(configured, &actual, since));
    }
    report.troubles.extend(found.map(|obstacle| obstacle.trouble));
}

/// The obstacles of a workload and of its pods.
async fn obstacles(cx: &Context, manifest: &Manifest, seen: &Observed) -> Vec<Obstacle> {
    let (namespace, mut found) = (manifest.namespace.as_str(), Vec::new());
    if manifest.resource.kind == "Deployment" {
        let deployment =
            Api::<Deployment>::namespaced(cx.client.clone(), namespace).get(&manifest.name).await;
        found.extend(deployment.ok().as_ref().and_then(obstacle::of_deployment));
    } else if seen.workload.existing < seen.workload.desired {
        found.extend(obstacle::of_stateful_set(&manifest.name, &events(cx, namespace, &seen.uid).await));
    }
    let labels = manifest.match_labels().map(|(key, value)| (key.to_owned(), value.to_owned())).collect();
    let pods = list(cx, namespace, labels).await.unwrap_or_default();
    for pod in pods.iter().filter(|pod| pod.metadata.deletion_timestamp.is_none()) {
        found.extend(obstacle_of(cx, namespace, pod).await);
    }
    found
}

async fn obstacle_of(cx: &Context, namespace: &str, pod: &Pod) -> Option<Obstacle> {
    for name in obstacle::claims_of(pod) {
        let Some(seen) = cx.objects.get(&ObjectKey::new("PersistentVolumeClaim", namespace, name)) else {
            continue;
        };
        if let Some(claim) = seen.claim.filter(|claim| !claim.bound)
            && let Some(found) = obstacle::of_claim(&claim, pod, &events(cx, namespace, &seen.uid).await)
        {
            return Some(found);
        }
    }
    let is_prepared = obstacle::is_being_prepared(pod);
    let events = if is_prepared { events(cx, namespace, &pod.uid()?).await } else { Vec::new() };
    obstacle::of_pod(pod, &events)
}

/// The Events about the object with this uid.
async fn events(cx: &Context, namespace: &str, uid: &str) -> Vec<Event> {
    let about = ListParams::default().fields(&format!("involvedObject.uid={uid}"));
    read(cx, namespace, &about).await.unwrap_or_default()
}

async fn read<K>(cx: &Context, namespace: &str, params: &ListParams) -> Option<Vec<K>>
where
    K: Resource<DynamicType = (), Scope = NamespaceResourceScope> + Clone + Debug + DeserializeOwned,
{
    let listed = Api::<K>::namespaced(cx.client.clone(), namespace).list(params).await;
    let kind = K::kind(&());
    let failed =
        |error: &kube::Error| tracing::debug!(%kind, error = api_error::message(error), "not listed");
    Some(listed.inspect_err(failed).ok()?.items)
}
