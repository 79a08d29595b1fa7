//! Observes a managed etcd.

use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;
use multigres_crds::address;
use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::{TopoServer, TopoServerStatus, TopologyReference, TopologyTls};
use multigres_planner::etcd::{self, EtcdMember, Listener, MemberPlan, MemberPod, Peer, PodState};

use crate::build;
use crate::components::{Access, EtcdState};
use crate::controllers::child::{Context, pods, topology};
use crate::observe::ObjectKey;
use crate::status::Trouble;

const ETCD: &str = "etcd";
/// Largest number of members.
pub const MOST_MEMBERS: i32 = 7;

/// Observations of an etcd.
#[derive(Clone, Debug, Default)]
pub struct EtcdObservation {
    /// Number of ready members.
    pub ready: i32,
    /// State as reported by a quorum. None if there is no quorum, or if etcd was not asked.
    pub state: Option<EtcdState>,
    /// The members and the states of their pods. Empty if nothing is to be done, because the pods are not
    /// inspected then.
    pub pods: Vec<SeenPod>,
    /// True if all members have started at least once.
    pub formed: bool,
    /// True if `state` is that of this etcd, and the operator may change its members.
    pub manages_members: bool,
    /// Number of pods up to the last member with a vote, when etcd last answered.
    pub members: Option<i32>,
    /// Number of pods to run: the wanted ones, and those of members that are not removed yet.
    pub size: i32,
    /// True if each member accepts TLS besides plain text, and has both URLs.
    pub is_ready_for_tls: bool,
    /// The next step.
    pub plan: MemberPlan,
}

/// A member and the state of its pod.
#[derive(Clone, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub struct SeenPod {
    pub peer: Peer,
    pub uid: Option<String>,
    pub node: Option<String>,
    pub state: PodState,
    /// True if the pod has an older template, and is not being deleted.
    pub is_outdated: bool,
    /// True if the pod has the certificate of the components.
    pub has_certificate: bool,
    /// True if it demands TLS of the other members.
    pub has_peer_tls: bool,
    /// True if the pod exists, and its etcd has either never run or has exited before.
    pub has_failed_to_start: bool,
}

impl EtcdObservation {
    /// The ordinal of a pod, if the spec no longer wants it.
    pub fn surplus_ordinal(&self, server: &TopoServer, pod: &str) -> Option<i32> {
        let (_, ordinal) = self.pods.iter().zip(0..).find(|(seen, _)| seen.peer.name == pod)?;
        (ordinal >= server.spec.replicas).then_some(ordinal)
    }
}

/// Observes etcd and its pods, and plans the next step.
pub async fn observe(server: &TopoServer, cx: &Context) -> EtcdObservation {
    let (namespace, wanted) = (server.namespace_str(), server.spec.replicas);
    let set = cx.observed(&ObjectKey::new("StatefulSet", namespace, server.spec.names().name()));
    let ready = set.as_ref().map_or(0, |set| set.workload.ready);
    // A member is ready only if it sees a quorum.
    let state = if ready > 0 { etcd_state(cx, server, namespace).await } else { None };
    let possible = build::peers(server, &cx.environment, MOST_MEMBERS);
    let entries: Vec<_> = possible.iter().map(|peer| peer.entry(&state.as_ref()?.members)).collect();
    // False also if the name of the Service is an alias of another etcd.
    let is_listed = entries.iter().any(Option::is_some);
    let existing = set.as_ref().map(|set| set.workload.desired);
    let (was_formed, members, size) = sizes(&entries, server.status.as_ref(), existing, wanted);

    let outdated = set.filter(|set| set.workload.current && set.workload.is_outdated());
    let revision = outdated.and_then(|set| set.revision);
    // Members are replaced only once all of them have started.
    let needs_both = server.spec.accepts_plain_text;
    let has_other_urls = entries.iter().flatten().any(|entry| entry.peer_urls.len() > 1);
    let inspects = revision.is_some()
        || needs_both
        || has_other_urls
        || was_formed && (size > wanted || needs_pods(ready, size, state.as_ref()));
    let peers = build::peers(server, &cx.environment, size);
    let pods = if inspects { pods(server, cx, &peers, revision.as_deref()).await } else { Vec::new() };
    let formed = is_formed(was_formed, &pods, peers.len());
    let manages_members = formed && is_listed;
    let listed = state.as_ref().filter(|_| manages_members).map(|state| state.members.as_slice());
    let serving = pods.iter().filter(|pod| pod.state == PodState::Ready);
    let listeners: Vec<_> =
        serving.map(|pod| Listener { peer: &pod.peer, has_tls: pod.has_peer_tls }).collect();
    let mut plan = plan(&pods, wanted, listed);
    plan.step = plan.step.or_else(|| etcd::readdress(&listeners, listed?, needs_both));
    let is_ready_for_tls = needs_both
        && (listed.is_some() || cx.components.is_absent())
        && plan == MemberPlan::default()
        && listeners.len() == peers.len()
        && pods.iter().all(|pod| pod.has_certificate);
    let (members, size) = if formed { (members, size) } else { (None, wanted) };
    EtcdObservation { ready, state, pods, formed, manages_members, members, size, is_ready_for_tls, plan }
}

/// The fields `formed`, `members` and `size` of an observation, before the pods are inspected. `entries` has etcd's entry
/// for each ordinal, and `existing` is the size of the StatefulSet.
fn sizes(
    entries: &[Option<&EtcdMember>],
    before: Option<&TopoServerStatus>,
    existing: Option<i32>,
    wanted: i32,
) -> (bool, Option<i32>, i32) {
    let entries = || entries.iter().copied().zip(1..);
    let up_to_last = |is_counted: fn(&EtcdMember) -> bool| {
        entries().filter(|(entry, _)| entry.is_some_and(is_counted)).map(|(_, pods)| pods).max()
    };
    let formed = before.is_some_and(|status| status.formed)
        || entries().all(|(entry, pods)| pods > wanted || entry.is_some_and(|entry| entry.started));
    let members: Option<i32> =
        up_to_last(|entry| !entry.learner).or(before.and_then(|status| status.members));
    // Without an answer, any existing pod may be a voter.
    let kept = up_to_last(|_| true).or(members.max(existing));
    (formed, members, kept.filter(|_| formed).map_or(wanted, |pods| pods.min(MOST_MEMBERS).max(wanted)))
}

/// The next step. Without the list of members, only pods are replaced.
fn plan(pods: &[SeenPod], wanted: i32, members: Option<&[EtcdMember]>) -> MemberPlan {
    let states: Vec<_> = pods.iter().map(|pod| (pod.peer.clone(), pod.state)).collect();
    let wanted = usize::try_from(wanted).unwrap_or_default();
    let changes = members.map(|members| etcd::plan(&states, wanted, members));
    let pods = pods.iter().map(|pod| MemberPod {
        name: &pod.peer.name,
        is_ready: pod.state == PodState::Ready,
        is_outdated: pod.is_outdated,
        fails: pod.state == PodState::Down && pod.has_failed_to_start,
    });
    etcd::with_rollout(changes.unwrap_or_default(), &pods.collect::<Vec<_>>())
}

/// True if the pods must be inspected. The number of ready pods is not enough, because older versions of etcd
/// report readiness before the member has a vote.
fn needs_pods(ready: i32, replicas: i32, state: Option<&EtcdState>) -> bool {
    ready < replicas || state.is_some_and(|state| state.members.iter().any(|member| member.learner))
}

/// True if all members have started at least once. False again if all volumes are empty: the data of the previous
/// etcd is lost, so the members form a new one.
pub(super) fn is_formed(formed: bool, pods: &[SeenPod], members: usize) -> bool {
    let empty = pods.iter().filter(|pod| pod.state == PodState::Empty).count();
    formed && empty < members
}

pub async fn access(cx: &Context, server: &TopoServer, namespace: &str) -> Result<Access, Trouble> {
    let topology = TopologyReference {
        address: address::of_etcd(&server.spec.names(), namespace),
        root_path: String::new(),
        tls: server.spec.demanded_certificate().map(TopologyTls::of),
    };
    topology::access(cx, server, &topology).await
}

/// Members and alarms of the etcd. None if it does not answer.
async fn etcd_state(cx: &Context, server: &TopoServer, namespace: &str) -> Option<EtcdState> {
    let etcd = access(cx, server, namespace).await;
    let etcd = etcd
        .inspect_err(|trouble| tracing::debug!(trouble.message, "cannot check the members of etcd"))
        .ok()?;
    let answer = cx.components.servers.etcd(&etcd).await;
    answer.inspect_err(|error| tracing::debug!(%error, "the members of etcd are not known")).ok()
}

/// The pods of these members. `revision` is that of the current template, if some pods have another one.
async fn pods(server: &TopoServer, cx: &Context, peers: &[Peer], revision: Option<&str>) -> Vec<SeenPod> {
    let labels = server.spec.labels().selector();
    let Some(pods) = pods::list(cx, server.namespace_str(), labels).await else { return Vec::new() };
    let is_outdated = |pod: &Pod| {
        let own = pod.labels().get("controller-revision-hash");
        pod.metadata.deletion_timestamp.is_none()
            && own.zip(revision).is_some_and(|(own, current)| own != current)
    };
    let seen = |peer: &Peer| {
        let pod = pods.iter().find(|pod| pod.name_any() == peer.name);
        let state = pod.map_or_default(observe_pod);
        let (uid, is_outdated) = (pod.and_then(ResourceExt::uid), pod.is_some_and(is_outdated));
        let has_failed_to_start = pod.is_some_and(has_failed_to_start);
        let node = pod.and_then(pods::node_of).cloned();
        let spec = pod.and_then(|pod| pod.spec.as_ref());
        let mut volumes = spec.into_iter().flat_map(|spec| spec.volumes.iter().flatten());
        let has_certificate = volumes.any(|volume| volume.name == build::internal_tls::VOLUME);
        let has_peer_tls = spec.is_some_and(build::has_peer_tls);
        SeenPod {
            peer: peer.clone(),
            uid,
            node,
            state,
            is_outdated,
            has_certificate,
            has_peer_tls,
            has_failed_to_start,
        }
    };
    peers.iter().map(seen).collect()
}

fn has_failed_to_start(pod: &Pod) -> bool {
    let mut containers = pod.status.iter().flat_map(|status| status.container_statuses.iter().flatten());
    pod.metadata.deletion_timestamp.is_none()
        && !containers.any(|one| one.name == ETCD && one.started == Some(true) && one.restart_count == 0)
}

fn observe_pod(pod: &Pod) -> PodState {
    let Some(status) = pod.status.as_ref().filter(|_| pod.metadata.deletion_timestamp.is_none()) else {
        return PodState::default();
    };
    let mut conditions = status.conditions.iter().flatten();
    let ready = conditions.any(|condition| condition.type_ == "Ready" && condition.status == "True");
    let mut containers = status.container_statuses.iter().flatten();
    let container = containers.find(|container| container.name == ETCD);
    let state = container.and_then(|container| container.state.as_ref());
    let running = state.is_some_and(|state| state.running.is_some());
    let last = container.and_then(|container| container.last_state.as_ref());
    let ended = [state, last].into_iter().flatten().find_map(|state| state.terminated.as_ref());
    let last_message = ended.and_then(|ended| ended.message.as_deref()).unwrap_or_default();
    PodState::of(ready, running, last_message)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn pod(status: &serde_json::Value) -> Pod {
        serde_json::from_value(json!({ "metadata": { "name": "c-etcd-1" }, "status": status })).unwrap()
    }

    #[test]
    fn the_state_of_a_member_follows_from_the_message_of_its_container() {
        let ended = json!({ "terminated": {
            "exitCode": 1, "message": "{\"error\":\"couldn't find local name \\\"c-etcd-1\\\" in the initial\"}",
        }});
        let (waiting, running) =
            (json!({ "waiting": { "reason": "CrashLoopBackOff" } }), json!({ "running": {} }));
        let etcd = |state, last| {
            let image = json!({ "image": "i", "imageID": "i", "ready": false, "restartCount": 1 });
            let mut container = json!({ "name": "etcd", "state": state, "lastState": last });
            container.as_object_mut().unwrap().extend(image.as_object().unwrap().clone());
            json!({ "containerStatuses": [container] })
        };
        for (status, expected) in [
            (json!({}), PodState::Down),
            (json!({ "conditions": [{ "type": "Ready", "status": "True" }] }), PodState::Ready),
            (etcd(waiting.clone(), ended.clone()), PodState::Empty),
            (etcd(ended.clone(), json!({})), PodState::Empty),
            (etcd(running, ended.clone()), PodState::Down),
            (etcd(waiting.clone(), json!({})), PodState::Down),
            // The last run counts, not an earlier one.
            (etcd(json!({ "terminated": { "exitCode": 1 } }), ended.clone()), PodState::Down),
        ] {
            assert_eq!(observe_pod(&pod(&status)), expected, "{status}");
        }
        let mut deleted = pod(&etcd(waiting, ended));
        deleted.metadata.deletion_timestamp = serde_json::from_value(json!("2026-01-01T00:00:00Z")).unwrap();
        assert_eq!(observe_pod(&deleted), PodState::Down);
    }

    #[test]
    fn a_pod_stays_while_it_may_be_a_member() {
        let unstarted = EtcdMember::default();
        let voter = EtcdMember { started: true, ..EtcdMember::default() };
        let learner = EtcdMember { learner: true, ..EtcdMember::default() };
        let [unstarted, voter, learner] = [&unstarted, &voter, &learner].map(Some);
        let three = TopoServerStatus { formed: true, members: Some(3), ..TopoServerStatus::default() };
        for (what, entries, before, existing, wanted, expected) in [
            ("never formed", [None; 3], None, Some(3), 1, (false, None, 1)),
            ("forming", [voter, voter, unstarted], None, Some(3), 3, (false, Some(3), 3)),
            ("formed", [voter; 3], None, Some(3), 3, (true, Some(3), 3)),
            ("growing", [voter; 3], Some(&three), Some(3), 5, (true, Some(3), 5)),
            ("shrinking", [voter, None, voter], Some(&three), Some(3), 1, (true, Some(3), 3)),
            ("with a learner", [voter, learner, None], Some(&three), Some(3), 1, (true, Some(1), 2)),
            ("silent", [None; 3], Some(&three), Some(5), 1, (true, Some(3), 5)),
            ("without pods", [None; 3], Some(&three), None, 1, (true, Some(3), 3)),
            ("scaled by hand", [None; 3], Some(&three), Some(9), 3, (true, Some(3), 7)),
        ] {
            assert_eq!(sizes(&entries, before, existing, wanted), expected, "{what}");
        }
    }

    #[test]
    fn the_pods_are_inspected_until_every_member_has_a_vote() {
        let state = |learner: bool| {
            let members = [false, learner].map(|learner| EtcdMember { learner, ..EtcdMember::default() });
            EtcdState { members: members.into(), ..EtcdState::default() }
        };
        for (ready, state, expected) in [
            (2, Some(state(false)), false),
            (2, Some(state(true)), true),
            (2, None, false),
            (1, Some(state(false)), true),
        ] {
            assert_eq!(needs_pods(ready, 2, state.as_ref()), expected, "{ready} {state:?}");
        }
    }
}
