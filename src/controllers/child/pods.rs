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
use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::{READY, StringMap, condition};
use multigres_planner::{Moment, Reason};
use serde::de::DeserializeOwned;

use super::{Child, Context, Report};
use crate::api_error;
use crate::build::{Manifest, job};
use crate::cluster_domain;
use crate::controllers::runtime::intervals::{POLL_INTERVAL, obstacle_poll};
use crate::observe::{ObjectKey, Observed, Workload};
use crate::status::Trouble;
use crate::status::obstacle::{self, Obstacle};

/// Label that Kubernetes gives the pods of a Job.
pub const JOB_NAME: &str = "batch.kubernetes.io/job-name";
/// Time for which any pod may wait. It is also the usual interval of the polls, because no watch reports the causes.
const USUAL_WAIT: Duration = Duration::from_secs(30);

/// The pods with these labels. None if the API server does not answer.
pub async fn list(cx: &Context, namespace: &str, labels: StringMap) -> Option<Vec<Pod>> {
    read(cx, namespace, &ListParams::default().labels_from(&Selector::from_iter(labels))).await
}

/// The node of a pod.
pub fn node_of(pod: &Pod) -> Option<&String> {
    pod.spec.as_ref()?.node_name.as_ref()
}

/// A workload or a Job that waits for pods.
pub struct Waiting {
    /// Its name.
    pub key: ObjectKey,
    /// Its state.
    pub seen: Observed,
    /// Labels of its pods.
    pub labels: StringMap,
}

/// The last reading of a child's obstacles.
#[derive(Clone)]
pub struct Reading {
    /// The first obstacle.
    pub trouble: Option<Trouble>,
    /// The generation of the child, and the digest and the pods of each workload that waited.
    of: (Option<i64>, Vec<(u64, Workload)>),
    /// The first reading with the same `of`.
    first: Moment,
    at: Moment,
    /// Time until the next reading, unless `of` changes.
    pause: Duration,
}

/// Adds the first obstacle of the child's pods to its report.
pub async fn report_obstacle<K: Child>(
    child: &K,
    cx: &Context,
    mut waiting: Vec<Waiting>,
    report: &mut Report,
) {
    let (uid, memory) = (child.uid_str(), &cx.memory.obstacles);
    waiting.extend(waiting_restore(cx, uid));
    let not_ready = condition(child.conditions(), READY).filter(|ready| ready.status == "False");
    let since = not_ready.map(|ready| ready.last_transition_time.0);
    let is_explained = report.troubles.iter().any(|trouble| trouble.reason == Reason::VolumeLost);
    let mut pause = USUAL_WAIT;
    if let Some(since) = since.filter(|since| !waiting.is_empty() && !is_explained && has_lasted(cx, *since))
    {
        let reading = reading(child, cx, &waiting, since).await;
        pause = pause.max(reading.pause.saturating_sub(cx.clock.moment().since(reading.at)));
        report.troubles.extend(reading.trouble.clone());
        memory.insert(uid, reading);
    } else {
        memory.remove(uid);
    }
    if !waiting.is_empty() {
        report.next_poll = Some(report.next_poll.map_or(pause, |poll| poll.min(pause)));
    }
}

/// The last reading of a child, or a new one if that is due. After a change, the pauses begin short again.
async fn reading<K: Child>(child: &K, cx: &Context, waiting: &[Waiting], since: Timestamp) -> Reading {
    let of =
        (child.meta().generation, waiting.iter().map(|one| (one.seen.content, one.seen.workload)).collect());
    let (now, memory) = (cx.clock.moment(), &cx.memory.obstacles);
    let first = match memory.get(child.uid_str()) {
        Some(last) if last.of == of && now.since(last.at) < last.pause => return last,
        Some(last) if last.of == of => last.first,
        Some(last) if now.since(last.at) < POLL_INTERVAL => return Reading { pause: POLL_INTERVAL, ..last },
        _ => now,
    };
    let pause = obstacle_poll(memory.lock().len(), now.since(first));
    let trouble = first_obstacle(cx, waiting, since).await.map(|obstacle| obstacle.trouble);
    Reading { trouble, of, first, at: now, pause }
}

fn has_lasted(cx: &Context, since: Timestamp) -> bool {
    let now = cx.clock.now().0;
    now > since && now.duration_since(since).unsigned_abs() >= USUAL_WAIT
}

/// The workload of a manifest, if it waits for pods.
pub fn waiting_workload(cx: &Context, manifest: &Manifest) -> Option<Waiting> {
    let key = manifest.replicas().map(|_| manifest.key())?;
    let seen = cx.objects.get(&key)?;
    // During its rollout, a Deployment keeps enough old pods ready.
    let has_new_pods = key.kind == "Deployment" && seen.workload.is_outdated();
    let labels = || manifest.match_labels().map(|(key, value)| (key.to_owned(), value.to_owned())).collect();
    (has_new_pods || seen.workload.ready < seen.workload.desired).then(|| Waiting {
        key,
        seen,
        labels: labels(),
    })
}

/// The running Job of a child's restore or import. A drill does not count, because the child is ready without it.
fn waiting_restore(cx: &Context, uid: &str) -> Option<Waiting> {
    let runs = |seen: &Observed| seen.job.as_ref().is_some_and(|job| job.ended.is_none());
    let mut objects = cx.objects.controlled_by(uid).into_iter();
    let (key, seen) = objects.find(|(_, seen)| runs(seen) && seen.labels.contains_key(job::REQUEST))?;
    Some(Waiting { labels: [(JOB_NAME.to_owned(), key.name.to_string())].into(), key, seen })
}

/// The first obstacle of a Job that has lasted.
pub async fn obstacle_of_job(cx: &Context, key: ObjectKey, seen: Observed) -> Option<Trouble> {
    let job = Waiting { labels: [(JOB_NAME.to_owned(), key.name.to_string())].into(), key, seen };
    let mut all = obstacles(cx, &job).await.into_iter();
    Some(all.find(|found| has_lasted(cx, found.since))?.trouble)
}

/// The first obstacle that has lasted. The child has not been ready since `since`.
async fn first_obstacle(cx: &Context, waiting: &[Waiting], since: Timestamp) -> Option<Obstacle> {
    for one in waiting {
        if let Some(found) = obstacles(cx, one).await.into_iter().find(|found| has_lasted(cx, found.since)) {
            return Some(found);
        }
    }
    let configured = &cx.environment.cluster_domain;
    Some(obstacle::of_domain(configured, &cluster_domain::other_than(configured).await?, since))
}

/// The obstacles of a workload or a Job, and those of its pods.
async fn obstacles(cx: &Context, Waiting { key, seen, labels }: &Waiting) -> Vec<Obstacle> {
    let (namespace, mut found) = (key.namespace.as_str(), Vec::new());
    if key.kind == "Deployment" {
        let deployment = Api::<Deployment>::namespaced(cx.client.clone(), namespace).get(&key.name).await;
        found.extend(deployment.ok().as_ref().and_then(obstacle::of_deployment));
    } else if key.kind == "Job" || seen.workload.existing < seen.workload.desired {
        found.extend(obstacle::of_events(&key.to_string(), &events(cx, namespace, &seen.uid).await));
    }
    let pods = list(cx, namespace, labels.clone()).await.unwrap_or_default();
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

/// The objects of a kind. None if the API server does not answer.
pub async fn read<K>(cx: &Context, namespace: &str, params: &ListParams) -> Option<Vec<K>>
where
    K: Resource<DynamicType = (), Scope = NamespaceResourceScope> + Clone + Debug + DeserializeOwned,
{
    let listed = Api::<K>::namespaced(cx.client.clone(), namespace).list(params).await;
    let kind = K::kind(&());
    let failed =
        |error: &kube::Error| tracing::debug!(%kind, error = api_error::message(error), "not listed");
    Some(listed.inspect_err(failed).ok()?.items)
}
