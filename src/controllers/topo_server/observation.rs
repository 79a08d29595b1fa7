//! Observes a managed etcd.

use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;
use kube::api::{Api, ListParams};
use multigres_crds::address;
use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::{TopoServer, TopologyReference, TopologyTls};
use multigres_planner::etcd::{MemberPlan, Peer, PodState};

use crate::api_error;
use crate::controllers::child::topology;
use crate::controllers::context::Context;
use crate::observe::ObjectKey;
use crate::status::Trouble;
use crate::topology::{Access, EtcdState};

const ETCD: &str = "etcd";

/// Observations of an etcd.
#[derive(Clone, Debug, Default)]
pub struct EtcdObservation {
    /// Number of ready members.
    pub ready: i32,
    /// State as reported by a quorum. None if there is no quorum, or if etcd was not asked.
    pub state: Option<EtcdState>,
    /// The members and the states of their pods. Empty if all are ready and have a vote, because the pods are not
    /// inspected then.
    pub pods: Vec<SeenPod>,
    /// True if all members have started at least once.
    pub formed: bool,
    /// The next step of a replacement.
    pub plan: MemberPlan,
}

/// A member and the state of its pod.
#[derive(Clone, Debug)]
pub struct SeenPod {
    pub peer: Peer,
    pub uid: Option<String>,
    pub state: PodState,
    /// True if etcd has exited at least once and is not running now.
    pub crashes: bool,
}

impl EtcdObservation {
    /// Names of the pods with empty volumes.
    pub fn empty(&self) -> impl Iterator<Item = &str> {
        self.pods.iter().filter(|pod| pod.state == PodState::Empty).map(|pod| pod.peer.name.as_str())
    }
}

/// Observes etcd and its pods, and plans the next step.
pub async fn observe(server: &TopoServer, cx: &Context, peers: &[Peer]) -> EtcdObservation {
    let namespace = server.namespace_str();
    let set = ObjectKey::new("StatefulSet", namespace, server.spec.names().name());
    let ready = cx.observed(&set).map_or(0, |set| set.workload.ready);
    // A member is ready only if it sees a quorum.
    let state = if ready > 0 { etcd_state(cx, server, namespace).await } else { None };
    let started = |state: &EtcdState| {
        peers.iter().all(|peer| peer.entry(&state.members).is_some_and(|entry| entry.started))
    };
    let before = server.status.as_ref().is_some_and(|status| status.formed);
    let was_formed = before || state.as_ref().is_some_and(started);
    // Members are replaced only once all of them have started.
    let inspects = was_formed && needs_pods(ready, server.spec.replicas, state.as_ref());
    let pods = if inspects { pods(server, cx, peers).await } else { Vec::new() };
    let formed = is_formed(was_formed, &pods, peers.len());
    let mut seen = EtcdObservation { ready, state, pods, formed, plan: MemberPlan::default() };
    if server.spec.replaces_members()
        && seen.formed
        && let Some(state) = &seen.state
        // The name of the Service may be an alias of another etcd.
        && peers.iter().any(|peer| peer.entry(&state.members).is_some())
    {
        let pods: Vec<_> = seen.pods.iter().map(|pod| (pod.peer.clone(), pod.state)).collect();
        seen.plan = multigres_planner::etcd::plan(&pods, &state.members);
    }
    seen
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
        tls: server.spec.pods.internal_tls_secret_ref.as_ref().map(TopologyTls::of),
    };
    topology::access(cx, server, &topology).await
}

/// Members and alarms of the etcd. None if it does not answer.
async fn etcd_state(cx: &Context, server: &TopoServer, namespace: &str) -> Option<EtcdState> {
    let etcd = access(cx, server, namespace).await;
    let etcd = etcd
        .inspect_err(|trouble| tracing::debug!(trouble.message, "cannot check the members of etcd"))
        .ok()?;
    let answer = cx.topology.etcd(&etcd).await;
    answer.inspect_err(|error| tracing::debug!(%error, "the members of etcd are not known")).ok()
}

async fn pods(server: &TopoServer, cx: &Context, peers: &[Peer]) -> Vec<SeenPod> {
    let labels = server.spec.labels().selector();
    let selector: Vec<String> = labels.iter().map(|(key, value)| format!("{key}={value}")).collect();
    let api: Api<Pod> = Api::namespaced(cx.client.clone(), server.namespace_str());
    let listed = api.list(&ListParams::default().labels(&selector.join(","))).await;
    let pods = match listed {
        Ok(pods) => pods.items,
        Err(error) => {
            tracing::debug!(error = api_error::message(&error), "the pods of etcd are not known");
            return Vec::new();
        }
    };
    let seen = |peer: &Peer| {
        let pod = pods.iter().find(|pod| pod.name_any() == peer.name);
        let (state, crashes) = pod.map(observe_pod).unwrap_or_default();
        SeenPod { peer: peer.clone(), uid: pod.and_then(ResourceExt::uid), state, crashes }
    };
    peers.iter().map(seen).collect()
}

/// The state of a pod, and true if its etcd has exited before and is not running now.
fn observe_pod(pod: &Pod) -> (PodState, bool) {
    let Some(status) = pod.status.as_ref().filter(|_| pod.metadata.deletion_timestamp.is_none()) else {
        return Default::default();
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
    (PodState::of(ready, running, last_message), !running && ended.is_some())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::topology::EtcdMember;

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
            (json!({}), (PodState::Down, false)),
            (json!({ "conditions": [{ "type": "Ready", "status": "True" }] }), (PodState::Ready, false)),
            (etcd(waiting.clone(), ended.clone()), (PodState::Empty, true)),
            (etcd(ended.clone(), json!({})), (PodState::Empty, true)),
            (etcd(running, ended.clone()), (PodState::Down, false)),
            (etcd(waiting.clone(), json!({})), (PodState::Down, false)),
            // The last run counts, not an earlier one.
            (etcd(json!({ "terminated": { "exitCode": 1 } }), ended.clone()), (PodState::Down, true)),
        ] {
            assert_eq!(observe_pod(&pod(&status)), expected, "{status}");
        }
        let mut deleted = pod(&etcd(waiting, ended));
        deleted.metadata.deletion_timestamp = serde_json::from_value(json!("2026-01-01T00:00:00Z")).unwrap();
        assert_eq!(observe_pod(&deleted), (PodState::Down, false));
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
