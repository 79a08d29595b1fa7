//! Reports the problems of a managed etcd, and what to do about them.

use std::time::Duration;

use multigres_crds::v1alpha1::TopoServer;
use multigres_planner::Reason;
use multigres_planner::etcd::{MemberAction, MemberChange, MemberPlan, MemberStep, PodState, quorum};

use super::observation::EtcdObservation;
use crate::controllers::child::Report;
use crate::controllers::runtime::intervals::{FAST_POLL_INTERVAL, POLL_INTERVAL};
use crate::status::Trouble;

/// Interval of observation while some pods are not ready.
const PODS_INTERVAL: Duration = Duration::from_secs(5);

/// The problems and the pending work, and the time until the next observation.
pub fn report(server: &TopoServer, seen: &EtcdObservation) -> Report {
    let next_poll = match (&seen.plan, seen.pods.is_empty()) {
        (MemberPlan { step: Some(_), .. }, _) => FAST_POLL_INTERVAL,
        (_, false) => PODS_INTERVAL,
        _ => POLL_INTERVAL,
    };
    Report {
        troubles: troubles(server, seen),
        awaits: awaits(server, seen),
        next_poll: Some(next_poll),
        ..Report::default()
    }
}

fn troubles(server: &TopoServer, seen: &EtcdObservation) -> Vec<Trouble> {
    let mut troubles = Vec::new();
    if seen.state.as_ref().is_some_and(|state| state.out_of_space) {
        troubles.push(out_of_space(server));
    }
    troubles.extend(quorum_lost(server, seen));
    troubles
}

fn out_of_space(server: &TopoServer) -> Trouble {
    let set = server.spec.names().name().to_owned();
    let message = format!(
        "etcd has reached the quota of its database and refuses every write. The quota is half of the volume's size, \
         at most 8 GiB: raise the storage of dataVolumeClaimTemplate, then set spec.restartedAt, or delete keys that do not \
         belong there; then run `kubectl exec {set}-0 -- etcdctl defrag --cluster` and `kubectl exec {set}-0 -- \
         etcdctl alarm disarm`."
    );
    Trouble::lasting(Reason::TopologyOutOfSpace, message)
}

fn quorum_lost(server: &TopoServer, seen: &EtcdObservation) -> Option<Trouble> {
    let members = usize::try_from(seen.members.unwrap_or(server.spec.replicas)).unwrap_or_default();
    // The pods count too, because their StatefulSet is missing for a moment when volumes grow.
    let voters = || seen.pods.iter().take(members);
    let ready_pods = voters().filter(|pod| pod.state == PodState::Ready).count();
    let serve = usize::try_from(seen.ready).unwrap_or_default().max(ready_pods);
    // A single member restarts on an empty volume without help.
    if !seen.formed || serve >= quorum(members) || members == 1 {
        return None;
    }
    let away = voters().filter(|pod| pod.state != PodState::Ready);
    let away: Vec<&str> = away.map(|pod| pod.peer.name.as_str()).collect();
    let empty = voters().filter(|pod| pod.state == PodState::Empty);
    let empty: Vec<&str> = empty.map(|pod| pod.peer.name.as_str()).collect();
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
            "The volumes of {empty} are empty: restore them. If that is impossible, delete the PVCs and pods of all \
             etcd members; the operator then writes the topology again, and restarts gateways and orchestrators"
        )
    } else {
        "Bring these pods back with their volumes (`kubectl describe pod` shows what blocks them); do not delete PVCs"
            .to_owned()
    };
    Some(Trouble { reason: Reason::TopologyQuorumLost, message: format!("{what} {what_to_do}."), lasting })
}

/// Describes the pending work on a member.
fn awaits(server: &TopoServer, seen: &EtcdObservation) -> Option<(Reason, String)> {
    let Some(MemberStep { pod, action }) = &seen.plan.step else {
        let is_rollout = seen.pods.iter().any(|pod| pod.is_outdated);
        return Some((
            if is_rollout { Reason::RollingOut } else { Reason::ReplacingMember },
            seen.plan.wait.clone()?,
        ));
    };
    let work = match action {
        MemberAction::Change(MemberChange::Remove(_)) if seen.surplus_ordinal(server, pod).is_some() => {
            "is being removed"
        }
        MemberAction::Change(MemberChange::Remove(_)) => "lost its volume and is being removed",
        MemberAction::Change(MemberChange::AddLearner(_)) => "is being added",
        MemberAction::Change(MemberChange::Promote(_)) => "is catching up",
        MemberAction::Change(MemberChange::Readdress(..)) => {
            return Some((Reason::IntroducingTls, format!("the address of member {pod} changes")));
        }
        MemberAction::Restart => "is being started",
        // The StatefulSet shows the progress.
        MemberAction::Renew | MemberAction::Evict => return None,
    };
    Some((Reason::ReplacingMember, format!("member {pod} {work}")))
}

#[cfg(test)]
mod tests {
    use multigres_planner::etcd::Peer;

    use super::*;
    use crate::controllers::topo_server::observation::{SeenPod, is_formed};

    fn server() -> TopoServer {
        let cluster: multigres_crds::v1alpha1::MultigresCluster =
            serde_saphyr::from_str(include_str!("../../../tests/samples/proposal-cluster.yaml")).unwrap();
        multigres_crds::resolve::children(&cluster).topo_server.unwrap()
    }

    fn seen(states: [PodState; 3]) -> EtcdObservation {
        let pod = |(index, state): (usize, PodState)| {
            let peer = Peer { name: format!("m-{index}"), url: format!("http://m-{index}") };
            SeenPod {
                peer,
                uid: None,
                node: None,
                state,
                is_outdated: false,
                has_certificate: true,
                has_peer_tls: true,
                has_failed_to_start: false,
            }
        };
        let pods: Vec<_> = states.into_iter().enumerate().map(pod).collect();
        let ready = pods.iter().filter(|pod| pod.state == PodState::Ready).count();
        let ready = i32::try_from(ready).unwrap();
        EtcdObservation { ready, formed: is_formed(true, &pods, 3), pods, ..EtcdObservation::default() }
    }

    #[test]
    fn the_message_about_a_lost_quorum_says_if_pods_can_come_back() {
        use PodState::{Down, Empty, Ready};
        let lost = |states| quorum_lost(&server(), &seen(states));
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
        assert_eq!(quorum_lost(&server(), &never), None);
    }

    #[test]
    fn pods_that_have_not_joined_count_for_no_quorum() {
        use PodState::{Down, Empty};
        let growing = EtcdObservation { members: Some(1), ..seen([Down, Empty, Empty]) };
        assert_eq!(quorum_lost(&server(), &growing), None);
    }

    #[test]
    fn ready_pods_keep_the_quorum_without_their_stateful_set() {
        let orphaned = EtcdObservation { ready: 0, ..seen([PodState::Ready; 3]) };
        assert_eq!(quorum_lost(&server(), &orphaned), None);
    }

    #[test]
    fn the_message_about_missing_space_explains_the_remedy() {
        let says = out_of_space(&server()).message;
        assert!(says.contains("half of the volume") && says.contains("etcdctl alarm disarm"), "{says}");
    }
}
