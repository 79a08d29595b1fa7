//! The nodes of an etcd's members: moves those that share one, and replaces volumes that are lost with theirs.

use std::time::Duration;

use k8s_openapi::api::core::v1::{PersistentVolumeClaim, Pod};
use kube::ResourceExt;
use kube::api::{Api, ApiResource};
use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::TopoServer;
use multigres_planner::Moment;
use multigres_planner::etcd::{EtcdMember, MemberPlan, quorum};

use super::observation::EtcdObservation;
use crate::client::evict;
use crate::controllers::child::lost_volumes::{self, LostVolume, Verdict};
use crate::controllers::child::spread::{self, Move, Spread, Voters};
use crate::controllers::child::termination::terminates;
use crate::controllers::child::{ContextWith, Report, pods, window};
use crate::controllers::runtime::intervals::RESYNC_INTERVAL;
use crate::events::EventReason;
use crate::nodes::spread::Layout;
use crate::observe::ObjectKey;
use crate::per_object::PerObject;
use crate::status::Trouble;

/// Time for which all members must have been ready before one moves. The components reconnect in that time.
const SETTLED: Duration = Duration::from_secs(10);

/// The nodes of each etcd's members while all are ready, and the moment at which they were read.
pub type Memory = PerObject<(Moment, Layout)>;
type Context = ContextWith<Memory>;

/// Takes the next step if `may_act`, and adds the findings to the report.
pub async fn keep_up(
    server: &TopoServer,
    cx: &Context,
    seen: &EtcdObservation,
    may_act: bool,
    report: &mut Report,
) {
    let lost = lost(server, cx, seen).await;
    let (Spread { condition, next }, is_settled) = spread(server, cx, seen).await;
    // A single member starts anew, and the operator writes the topology again.
    let is_safe = seen.manages_members || seen.size == 1;
    let result = match (lost.iter().find(|lost| lost.verdict == Verdict::Replace), next) {
        _ if !may_act => Ok(()),
        (Some(lost), _) if is_safe => replace(server, cx, lost).await,
        (_, Some(next)) if is_settled && may_move(server, cx, seen) => relocate(server, cx, &next).await,
        _ => Ok(()),
    };
    report
        .troubles
        .extend(lost_volumes::together(lost.iter().map(|lost| lost.trouble(server, "etcd has a quorum"))));
    report.troubles.extend(result.err());
    report.conditions.extend(condition);
}

async fn lost(server: &TopoServer, cx: &Context, seen: &EtcdObservation) -> Vec<LostVolume> {
    if !seen.formed || seen.ready >= seen.size {
        return Vec::new();
    }
    let selector = server.spec.labels().selector();
    let mut lost = lost_volumes::find(server, cx, selector, server.spec.pods.replace_lost_members).await;
    lost.retain(|lost| {
        seen.pods.iter().any(|pod| pod.uid.as_ref() == Some(&lost.pod_uid) && pod.node.is_none())
    });
    lost
}

/// The spread of the members, and true if they have been ready for a while. No cache has their pods, so these are read once
/// all are ready again.
async fn spread(server: &TopoServer, cx: &Context, seen: &EtcdObservation) -> (Spread, bool) {
    let (uid, now, selector) = (server.uid_str(), cx.clock.moment(), server.spec.labels().selector());
    let members = usize::try_from(seen.size).unwrap_or_default();
    if members == 1 {
        return (Spread::default(), false);
    }
    let is_current =
        |(at, layout): &(Moment, Layout)| now.since(*at) < RESYNC_INTERVAL && layout.0.len() == members;
    let mut known = cx.memory.remove(uid).filter(|known| seen.ready == seen.size && is_current(known));
    if known.is_none() && seen.ready == seen.size {
        let pods = pods::list(cx, server.namespace_str(), selector.clone()).await.unwrap_or_default();
        let staying = pods.iter().filter(|pod| pod.metadata.deletion_timestamp.is_none());
        let placed = staying.filter_map(|pod| Some((pod.name_any(), pods::node_of(pod)?.clone())));
        known = Some((now, Layout(placed.collect()))).filter(is_current);
    }
    let Some((at, layout)) = known else { return (spread::unchanged(server, cx), false) };
    cx.memory.insert(uid, (at, layout.clone()));
    let voters = Voters { selector, layout, spare: members - quorum(members), leader: None };
    (spread::survey(server, cx, &voters).await, now.since(at) >= SETTLED)
}

/// True if all members vote, and no other change is due.
fn may_move(server: &TopoServer, cx: &Context, seen: &EtcdObservation) -> bool {
    let votes = |members: &[EtcdMember]| members.iter().all(|member| !member.learner);
    seen.state.as_ref().is_some_and(|state| votes(&state.members))
        && seen.size == server.spec.replicas
        && seen.pods.is_empty()
        && seen.plan == MemberPlan::default()
        && window::closed_until(server, cx).is_none()
}

async fn relocate(server: &TopoServer, cx: &Context, next: &Move) -> Result<(), Trouble> {
    let (pods, pod) = (Api::namespaced(cx.client.clone(), server.namespace_str()), &next.pod);
    if terminates(pod, evict(&pods, pod, &next.uid, None).await)? {
        next.note(server, cx);
        let note = format!("Pod {pod} was evicted: {}", next.why());
        tracing::info!(server = server.name_any(), note, "etcd");
        cx.events.of_pod(server, pod, EventReason::PodEvicted, note).await;
    }
    cx.memory.remove(server.uid_str());
    Ok(())
}

/// Deletes a member's claim and its pod. The new pod finds no data, so it joins as a new member.
async fn replace(server: &TopoServer, cx: &Context, lost: &LostVolume) -> Result<(), Trouble> {
    let claim = (ApiResource::erase::<PersistentVolumeClaim>(&()), &lost.claim, &lost.claim_uid);
    for (resource, name, uid) in [claim, (ApiResource::erase::<Pod>(&()), &lost.pod, &lost.pod_uid)] {
        let key = ObjectKey::new(&resource.kind, server.namespace_str(), name);
        cx.applier.delete_identified(&resource, &key, uid).await?;
    }
    let note = format!("{}, so pod {} gets a new one", lost.loss(), lost.pod);
    tracing::warn!(server = server.name_any(), note, "replacing a lost volume");
    cx.events.once(server, EventReason::EtcdVolumeReplaced, note).await;
    Ok(())
}
