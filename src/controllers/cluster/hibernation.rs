//! Stops the children of a hibernated cluster, and wakes them. They get no other change meanwhile, except `Retain`.
//!
//! etcd stops last and starts first, because the other components deregister and register there.

use std::time::Duration;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use k8s_openapi::jiff::SignedDuration;
use kube::ResourceExt;
use multigres_crds::kind::{ChildKind, StoredObject};
use multigres_crds::resolve::ChildType;
use multigres_crds::v1alpha1::*;
use multigres_crds::{labels, with_child_type};
use multigres_planner::Reason;
use serde_json::json;

use super::{Context, internal_tls, volumes};
use crate::controllers::child::tenant::InCluster;
use crate::controllers::child::volumes::retention::Holder;
use crate::controllers::child::{Child, pods, rest};
use crate::controllers::runtime::context::Error;
use crate::controllers::runtime::intervals::FAST_POLL_INTERVAL;
use crate::controllers::runtime::stores::controlled;
use crate::observe::ObjectKey;
use crate::status::{Trouble, conditions};

/// Longest wait for etcd. Afterwards, the cluster reports what is wrong, and takes corrections.
const PATIENCE: SignedDuration = SignedDuration::from_mins(2);

/// A child of any kind.
struct Sleeper {
    kind: ChildKind,
    key: ObjectKey,
    is_told: bool,
    is_paused: bool,
    is_current: bool,
    conditions: Vec<Condition>,
}

impl Sleeper {
    fn is_etcd(&self) -> bool {
        self.kind == ChildKind::TopoServer
    }

    fn is_stopped(&self) -> bool {
        self.is_told && self.is_current && is_true(&self.conditions, HIBERNATED)
    }

    /// True once its controller looks after its pods again.
    fn is_awake(&self) -> bool {
        !self.is_told && condition(&self.conditions, HIBERNATED).is_none()
    }
}

fn sleepers(cluster: &MultigresCluster, cx: &Context) -> Vec<Sleeper> {
    let of_kind = |kind: ChildKind| -> Vec<Sleeper> {
        with_child_type!(kind, K => {
            let children = controlled(cx.stores.of::<K>(), cluster).into_iter().filter(|child| !child.is_former());
            children.map(|child| Sleeper {
                kind,
                key: ObjectKey::of(&child),
                is_told: child.spec.pods.hibernated,
                is_paused: child.spec.paused,
                is_current: child.status.as_ref().and_then(|it| it.observed_generation) == child.metadata.generation,
                conditions: child.conditions().to_vec(),
            }).collect()
        })
    };
    ChildKind::ALL.into_iter().flat_map(of_kind).collect()
}

/// True if a cluster hibernates, or has not finished waking.
pub fn is_due(cluster: &MultigresCluster, cx: &Context) -> bool {
    let is_told = |kind| with_child_type!(kind, K => cx.stores.of::<K>().of_cluster(cluster).iter().any(|it| it.spec.pods.hibernated && !it.is_standalone()));
    let was_asleep =
        cluster.status.as_ref().is_some_and(|it| condition(&it.conditions, HIBERNATED).is_some());
    cluster.spec.is_hibernated()
        || ChildKind::ALL.into_iter().any(is_told)
        || (was_asleep
            && sleepers(cluster, cx).iter().any(|it| it.kind == ChildKind::MultiShard && !it.is_awake()))
}

/// Takes the next step, and writes the status. Returns the time until the next pass.
pub async fn reconcile(
    cluster: &MultigresCluster,
    cx: &Context,
    is_migrated: bool,
) -> Result<Option<Duration>, Error> {
    let reason = if cluster.spec.is_hibernated() { Reason::Stopping } else { Reason::Waking };
    let step = async {
        retain(cluster, cx).await?;
        if cluster.spec.is_hibernated() { stop(cluster, cx).await } else { wake(cluster, cx).await.map(Some) }
    };
    let left = step.await.unwrap_or_else(|trouble| Some(trouble.message));
    let poll = left.as_ref().map(|_| 2 * FAST_POLL_INTERVAL);
    let (before, generation) = (cluster.status.as_ref(), cluster.metadata.generation);
    let mut status = without_pods(before.cloned().unwrap_or_default());
    (status.observed_generation, status.format) =
        (generation, is_migrated.then_some(multigres_crds::migration::FORMAT));
    let current = rest::conditions(left.map(|left| (reason, left)));
    status.conditions = conditions(&status.conditions, generation, &cx.clock.now(), current);
    Ok(cx.write_status(cluster, before, &status).await?.or(poll))
}

/// Passes `Retain` on, because the cluster may be deleted before it wakes.
async fn retain(cluster: &MultigresCluster, cx: &Context) -> Result<(), Trouble> {
    for (key, _) in cx.objects.controlled_by(cluster.uid_str()) {
        if Holder::of(cx, &key).is_some_and(|child| child.policy == Retention::Delete)
            && let Some(kind) = ChildKind::named(&key.kind)
            && let Some(fields) = volumes::retaining(cluster, kind)
        {
            cx.applier.amend(&kind.resource(), &key, cluster.uid_str(), "retain", fields).await?;
        }
    }
    Ok(())
}

/// Returns what has yet to stop.
async fn stop(cluster: &MultigresCluster, cx: &Context) -> Result<Option<String>, Trouble> {
    let all = sleepers(cluster, cx);
    let is_last = all.iter().all(|it| it.is_etcd() || it.is_stopped());
    for child in all.iter().filter(|it| is_last || !it.is_etcd()) {
        tell(cluster, cx, child, true).await?;
    }
    if let Some(child) = all.iter().filter(|it| !it.is_stopped()).min_by_key(|it| it.is_etcd()) {
        let said = condition(&child.conditions, HIBERNATED).filter(|it| it.status == "False");
        return Ok(Some(said.map_or_else(|| format!("{} stops.", child.key), |it| it.message.clone())));
    }
    // No cache has the pods of Deployments and Jobs.
    let pods =
        pods::list(cx, cluster.namespace_str(), [(labels::CLUSTER.to_owned(), cluster.name_any())].into())
            .await;
    let pods =
        pods.ok_or_else(|| Trouble::passing(Reason::ApiServerUnreachable, "The pods cannot be listed."))?;
    let ending = pods.iter().find(|pod| pod.metadata.deletion_timestamp.is_some());
    Ok(ending.map(|pod| format!("Pod {} has not stopped yet.", pod.name_any())))
}

/// Returns what is awaited.
async fn wake(cluster: &MultigresCluster, cx: &Context) -> Result<String, Trouble> {
    // The certificate may have expired meanwhile.
    if cluster.status.as_ref().is_some_and(|it| it.internal_tls != Some(TlsStage::Off)) {
        let etcds = controlled(&cx.stores.topo_server, cluster);
        internal_tls::ensure(cluster, &etcds, None, cx).await?;
    }
    let (all, now) = (sleepers(cluster, cx), cx.clock.now().0);
    let serves = |etcd: &Sleeper| {
        let ready = condition(&etcd.conditions, READY).filter(|_| etcd.is_awake());
        ready
            .is_some_and(|it| it.status == "True" || now.duration_since(it.last_transition_time.0) > PATIENCE)
    };
    let has_etcd = all.iter().filter(|it| it.is_etcd()).all(serves);
    for child in all.iter().filter(|it| has_etcd || it.is_etcd()) {
        tell(cluster, cx, child, false).await?;
    }
    Ok(if has_etcd { "The instances start." } else { "The topology server starts." }.to_owned())
}

/// Also passes on the end of a pause.
async fn tell(cluster: &MultigresCluster, cx: &Context, child: &Sleeper, rests: bool) -> Result<(), Trouble> {
    if child.is_told != rests || child.is_paused {
        let fields = json!({ "paused": null, "pods": { "hibernated": rests.then_some(true) } });
        cx.applier.amend(&child.kind.resource(), &child.key, cluster.uid_str(), "rest", fields).await?;
    }
    Ok(())
}

/// The status without what only running pods could tell.
fn without_pods(mut status: MultigresClusterStatus) -> MultigresClusterStatus {
    (status.global_topo_server, status.admin, status.orchestrator, status.rollout) = (None, None, None, None);
    status.cells.clear();
    for database in status.databases.values_mut() {
        (database.serving_writes, database.ready_instances) = (Truth::False, 0);
    }
    let desired: i32 = status.databases.values().map(|database| database.desired_instances).sum();
    if let Some(summary) = &mut status.summary {
        (summary.instances, summary.writes, summary.primary_cell) =
            (format!("0/{desired}"), Some(Truth::False), None);
    }
    status
}
