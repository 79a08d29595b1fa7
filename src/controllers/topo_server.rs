//! Managed etcds: observes the members, and replaces those that lost their volumes.

pub mod observation;

use std::time::Duration;

use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::jiff::{SignedDuration, Timestamp};
use kube::api::{Api, ApiResource, ListParams};
use kube::{Resource, ResourceExt};
use multigres_crds::address;
use multigres_crds::kind::StoredObject;
use multigres_crds::revision::REVISION_2;
use multigres_crds::v1alpha1::{TopoServer, TopologyReference, TopologyTls};
use multigres_planner::Reason;
use multigres_planner::etcd::{Bootstrap, MemberAction, MemberPlan, MemberStep, Peer, PodState, quorum};

use self::observation::{EtcdObservation, SeenPod};
use super::child::wanted::ChildPlan;
use super::child::{Observation, topology};
use super::context::Context;
use super::runtime::intervals::{FAST_POLL_INTERVAL, POLL_INTERVAL};
use crate::api_error;
use crate::build::{self, Manifest};
use crate::events::EventReason;
use crate::observe::ObjectKey;
use crate::status::Trouble;
use crate::topology::{Access, EtcdState, MemberChange};

const ETCD: &str = "etcd";
/// Interval of observation while some pods are not ready.
const PODS_INTERVAL: Duration = Duration::from_secs(5);
/// The claims of a StatefulSet are created together. A claim that is this much younger than the first one is a
/// replacement.
const YOUNGER: SignedDuration = SignedDuration::from_mins(1);

/// Observes etcd and its pods, and adds the settings for members without data to the manifests.
pub async fn plan(server: &TopoServer, cx: &Context, manifests: &[Manifest]) -> ChildPlan {
    let peers = build::peers(server, &cx.environment);
    let seen = observe_etcd(server, cx, &peers).await;
    let mut manifests = manifests.to_vec();
    if server.spec.replaces_members() && server.spec.replicas > 1 && seen.formed {
        let members = seen.state.as_ref().map(|state| state.members.as_slice());
        let bootstrap = Bootstrap::formed(&peers, members);
        let settings = build::etcd_settings(server, &cx.environment, &bootstrap);
        for manifest in manifests.iter_mut().filter(|manifest| manifest.key() == settings.key()) {
            *manifest = settings.clone();
        }
    }
    ChildPlan { manifests, etcd: seen, ..ChildPlan::default() }
}

async fn observe_etcd(server: &TopoServer, cx: &Context, peers: &[Peer]) -> EtcdObservation {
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
fn is_formed(formed: bool, pods: &[SeenPod], members: usize) -> bool {
    let empty = pods.iter().filter(|pod| pod.state == PodState::Empty).count();
    formed && empty < members
}

async fn access(cx: &Context, server: &TopoServer, namespace: &str) -> Result<Access, Trouble> {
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

/// Executes the next step of a replacement.
pub async fn execute_step(server: &TopoServer, cx: &Context, plan: &ChildPlan) -> Result<(), Trouble> {
    let Some(step) = &plan.etcd.plan.step else { return Ok(()) };
    let namespace = server.namespace_str();
    let etcd = access(cx, server, namespace).await?;
    let pod = &step.pod;
    let (reason, note) = match &step.action {
        MemberAction::Change(change) => {
            topology::written(cx.topology.change_members(&etcd, change).await)?;
            match change {
                MemberChange::Remove(id) => {
                    let note = format!("Member {id:x} of {pod} was removed from etcd: its volume is empty");
                    (EventReason::EtcdMemberRemoved, note)
                }
                MemberChange::AddLearner(_) => (
                    EventReason::EtcdMemberAdded,
                    format!("{pod} was added to etcd as a new member, without a vote yet"),
                ),
                MemberChange::Promote(_) => {
                    (EventReason::EtcdMemberPromoted, format!("{pod} votes in etcd again"))
                }
            }
        }
        MemberAction::Restart => {
            restart(cx, namespace, plan.etcd.pods.iter().find(|seen| seen.peer.name == *pod)).await?;
            (EventReason::PodDeleted, format!("Pod {pod} was deleted: its etcd may join now"))
        }
    };
    tracing::info!(server = server.name_any(), note, "etcd");
    cx.events.normal(&server.object_ref(&()), reason, note).await;
    Ok(())
}

/// Deletes a pod that serves nothing, so that etcd starts again without the kubelet's back-off.
async fn restart(cx: &Context, namespace: &str, pod: Option<&SeenPod>) -> Result<(), Trouble> {
    let Some((pod, uid)) = pod.and_then(|pod| Some((pod, pod.uid.as_ref()?))) else { return Ok(()) };
    let key = ObjectKey::new("Pod", namespace, &pod.peer.name);
    let resource = ApiResource::erase::<Pod>(&());
    cx.applier.delete_identified(&resource, &key, uid).await.map_err(Trouble::from)
}

/// The observations of an etcd for the status, and the time of the next one.
pub fn observe(server: &TopoServer, cx: &Context, seen: &EtcdObservation) -> Observation {
    if server.spec.paused {
        let formed = server.status.as_ref().is_some_and(|status| status.formed);
        return Observation { formed, ..Observation::default() };
    }
    let next_poll = match (&seen.plan, seen.pods.is_empty()) {
        (plan, _) if *plan != MemberPlan::default() => FAST_POLL_INTERVAL,
        (_, false) if seen.formed => PODS_INTERVAL,
        _ => POLL_INTERVAL,
    };
    Observation {
        formed: seen.formed,
        troubles: troubles(server, cx, seen),
        awaits: awaits(seen),
        next_poll: Some(next_poll),
        ..Observation::default()
    }
}

fn troubles(server: &TopoServer, cx: &Context, seen: &EtcdObservation) -> Vec<Trouble> {
    let mut troubles = Vec::new();
    if seen.state.as_ref().is_some_and(|state| state.out_of_space) {
        troubles.push(out_of_space(server));
    }
    troubles.extend(quorum_lost(server, seen));
    if !server.spec.replaces_members() && seen.formed {
        troubles.extend(member_lost(server, cx, seen));
    }
    troubles
}

fn out_of_space(server: &TopoServer) -> Trouble {
    let set = server.spec.names().name().to_owned();
    let room = if server.spec.replaces_members() {
        "The quota is half of the volume's size, at most 8 GiB: raise the storage of dataVolumeClaimTemplate, then set spec.restartedAt"
    } else {
        "Free space"
    };
    let message = format!(
        "etcd has reached the quota of its database and refuses every write. {room}, or delete keys that do not \
         belong there; then run `kubectl exec {set}-0 -- etcdctl defrag --cluster` and `kubectl exec {set}-0 -- \
         etcdctl alarm disarm`."
    );
    Trouble::lasting(Reason::TopologyOutOfSpace, message)
}

fn quorum_lost(server: &TopoServer, seen: &EtcdObservation) -> Option<Trouble> {
    let members = usize::try_from(server.spec.replicas).unwrap_or_default();
    // The pods count too, because their StatefulSet is missing for a moment when volumes grow.
    let ready_pods = seen.pods.iter().filter(|pod| pod.state == PodState::Ready).count();
    let serve = usize::try_from(seen.ready).unwrap_or_default().max(ready_pods);
    // A single member restarts on an empty volume without help.
    if !seen.formed || serve >= quorum(members) || members == 1 {
        return None;
    }
    let away = seen.pods.iter().filter(|pod| pod.state != PodState::Ready);
    let away: Vec<&str> = away.map(|pod| pod.peer.name.as_str()).collect();
    let empty: Vec<&str> = seen.empty().collect();
    let lasting = members - empty.len() < quorum(members);
    let effect = match &server.spec.cell {
        Some(cell) => format!("the topology of cell {cell} can be neither read nor written"),
        None => "the topology can be neither read nor written, and no failover happens".to_owned(),
    };
    let what = format!(
        "{serve} of {members} etcd members serve, and {} are needed: {effect}. Not ready: {}.",
        quorum(members),
        away.join(", "),
    );
    let what_to_do = if lasting {
        let empty = empty.join(", ");
        format!(
            "The volumes of {empty} are empty: restore them. If that is impossible, delete the claims and pods of all \
             etcd members; the operator then writes the topology again. Restart all other pods afterwards, because they \
             register only when they start"
        )
    } else {
        "Bring these pods back with their volumes (`kubectl describe pod` shows what blocks them); do not delete claims"
            .to_owned()
    };
    Some(Trouble { reason: Reason::TopologyQuorumLost, message: format!("{what} {what_to_do}."), lasting })
}

/// Reports a member that does not start and whose volume is much newer than the others. This is for older pod
/// templates, which do not report that a volume is empty.
fn member_lost(server: &TopoServer, cx: &Context, seen: &EtcdObservation) -> Option<Trouble> {
    let namespace = server.namespace_str();
    let labels = server.spec.labels().selector();
    let claims = cx.objects.labeled(namespace, "PersistentVolumeClaim", &labels);
    let claims: Vec<(&str, Timestamp)> = claims
        .iter()
        .filter_map(|(key, claim)| Some((key.name.as_str(), claim.claim.as_ref()?.created?)))
        .collect();
    let crashing = seen.pods.iter().filter(|pod| pod.crashes).map(|pod| pod.peer.name.as_str());
    let pod = crashing.into_iter().find(|pod| is_younger(&claims, pod))?;
    let message = format!(
        "Member {pod} does not start, and its volume is newer than those of the other members. If it lost its former \
         volume, it cannot rejoin by itself: set spec.workloadRevision to {REVISION_2} or more, and the operator replaces it."
    );
    Some(Trouble::lasting(Reason::TopologyMemberLost, message))
}

/// True if the claim of a pod is much younger than the oldest claim.
fn is_younger(claims: &[(&str, Timestamp)], pod: &str) -> bool {
    let first = claims.iter().map(|(_, created)| *created).min();
    let own = claims.iter().find(|(name, _)| name.strip_prefix("data-") == Some(pod));
    own.zip(first).is_some_and(|((_, own), first)| own.duration_since(first) > YOUNGER)
}

/// Describes the pending work on a member.
fn awaits(seen: &EtcdObservation) -> Option<(Reason, String)> {
    let MemberPlan { step, wait } = &seen.plan;
    let step = step.as_ref().map(|MemberStep { pod, action }| match action {
        MemberAction::Change(MemberChange::Remove(_)) => {
            format!("member {pod} lost its volume and is being removed")
        }
        MemberAction::Change(MemberChange::AddLearner(_)) => format!("member {pod} is being added"),
        MemberAction::Change(MemberChange::Promote(_)) => format!("member {pod} is catching up"),
        MemberAction::Restart => format!("member {pod} is being started"),
    });
    let message = step.or_else(|| wait.clone())?;
    Some((Reason::ReplacingMember, message))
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
    fn a_recreated_claim_is_recognized_by_its_age() {
        let at = |time: &str| format!("2026-01-01T{time}Z").parse::<Timestamp>().unwrap();
        let claims = [
            ("data-c-etcd-0", at("10:00:00")),
            ("data-c-etcd-1", at("10:00:20")),
            ("data-c-etcd-2", at("11:00:00")),
        ];
        let younger = |pod: &str| is_younger(&claims, pod);
        assert!(!younger("c-etcd-0") && !younger("c-etcd-1") && younger("c-etcd-2") && !younger("c-etcd-3"));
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

    fn server(revision: i32) -> TopoServer {
        let mut cluster: multigres_crds::v1alpha1::MultigresCluster =
            serde_saphyr::from_str(include_str!("../../tests/samples/proposal-cluster.yaml")).unwrap();
        cluster.spec.workload_revision = Some(revision);
        multigres_crds::resolve::children(&cluster).topo_server.unwrap()
    }

    fn seen(states: [PodState; 3]) -> EtcdObservation {
        let pod = |(index, state): (usize, PodState)| {
            let peer = Peer { name: format!("m-{index}"), url: format!("http://m-{index}") };
            SeenPod { peer, uid: None, state, crashes: state == PodState::Empty }
        };
        let pods: Vec<_> = states.into_iter().enumerate().map(pod).collect();
        let ready = pods.iter().filter(|pod| pod.state == PodState::Ready).count();
        let ready = i32::try_from(ready).unwrap();
        EtcdObservation { ready, formed: is_formed(true, &pods, 3), pods, ..EtcdObservation::default() }
    }

    #[test]
    fn the_message_about_a_lost_quorum_says_if_pods_can_come_back() {
        use PodState::{Down, Empty, Ready};
        let lost = |states| quorum_lost(&server(2), &seen(states));
        assert_eq!(lost([Ready, Ready, Down]), None);
        let down = lost([Down, Ready, Down]).unwrap();
        assert!(
            !down.lasting && down.message.contains("Not ready: m-0, m-2. Bring these pods back"),
            "{down:?}"
        );
        let empty = lost([Empty, Down, Empty]).unwrap();
        assert!(empty.lasting && empty.message.contains("The volumes of m-0, m-2 are empty"), "{empty:?}");
        // All data is lost, so the members form a new cluster.
        assert_eq!(lost([Empty, Empty, Empty]), None);
        let never = EtcdObservation { formed: false, ..seen([Down, Down, Down]) };
        assert_eq!(quorum_lost(&server(2), &never), None);
    }

    #[test]
    fn ready_pods_keep_the_quorum_without_their_stateful_set() {
        let orphaned = EtcdObservation { ready: 0, ..seen([PodState::Ready; 3]) };
        assert_eq!(quorum_lost(&server(2), &orphaned), None);
    }

    #[test]
    fn the_message_about_missing_space_explains_the_remedy() {
        let says = |revision| out_of_space(&server(revision)).message;
        assert!(says(2).contains("The quota is half of the volume"), "{}", says(2));
        assert!(
            !says(1).contains("half of the volume") && says(1).contains("etcdctl alarm disarm"),
            "{}",
            says(1)
        );
    }
}
