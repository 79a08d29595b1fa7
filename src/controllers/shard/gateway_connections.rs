//! Makes the gateways drop their connections to a pooler whose node has failed, and connect again when it returns.
//!
//! Nobody closes their connections to the former address, and gateways of Multigres v0.1.0 send no keepalives. So they would
//! use them until the kernel gives up, after about 15 minutes, and could not reach the pooler even as the primary.
//! A new connection also ends the pauses of up to two minutes between their attempts to reach it.

use std::collections::BTreeMap;
use std::net::IpAddr;

use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::MultiShard;
use multigres_planner::roles::Roles;

use super::Context;
use crate::controllers::child::topology;
use crate::observe::ObjectKey;

/// Number of passes in which the gateways are told about a loss. One whose member of etcd has died with the same node hears
/// nothing until it has found another.
const DROPS: usize = 8;

/// The poolers that were lost, by their pods.
#[derive(Default)]
pub struct Lost(BTreeMap<String, Loss>);

struct Loss {
    address: IpAddr,
    /// Number of times that the gateways were told to drop their connections.
    drops: usize,
}

impl Lost {
    /// Notes the lost poolers, and returns the pods of those to which the gateways must connect again. `address` is None
    /// for a pod that terminates or does not run.
    ///
    /// Only the operator may have been cut off. So a primary keeps its connections unless it has another address.
    fn due(&mut self, roles: &Roles, address: impl Fn(&str) -> Option<IpAddr>) -> Vec<String> {
        let mut due = Vec::new();
        for (pod, member) in &roles.members {
            let Some(address) = address(pod) else { continue };
            let is_standby = roles.is_led() && roles.primary.as_ref() != Some(pod);
            if member.is_lost {
                let loss = self.0.entry(pod.clone()).or_insert(Loss { address, drops: 0 });
                due.extend((is_standby && loss.drops < DROPS).then(|| pod.clone()));
            } else if let Some(loss) = self.0.get(pod).filter(|_| member.role.is_some()) {
                if loss.drops > 0 || loss.address != address {
                    due.push(pod.clone());
                } else {
                    self.0.remove(pod);
                }
            }
        }
        due
    }

    /// Notes that the gateways were told.
    fn note(&mut self, pod: &str, is_lost: bool) {
        match self.0.get_mut(pod) {
            Some(loss) if is_lost => loss.drops += 1,
            _ => drop(self.0.remove(pod)),
        }
    }
}

/// Tells the gateways about the poolers that are lost, or have returned. After a failure, the next pass repeats it.
pub async fn announce(shard: &MultiShard, cx: &Context, roles: &Roles) {
    let address = |pod: &str| {
        cx.objects
            .get(&ObjectKey::new("Pod", shard.namespace_str(), pod))
            .filter(|pod| !pod.deleting)?
            .instance
            .filter(|instance| instance.running)?
            .ip
    };
    let due = cx.memory.with(shard, |known| known.lost.due(roles, address));
    for pod in due.iter().filter(|_| !shard.spec.paused) {
        let Ok(global) = topology::of_shard(shard, cx).await else { return };
        match global.reconnect_gateways(&roles.members[pod].id).await {
            Ok(()) => cx.memory.with(shard, |known| known.lost.note(pod, roles.members[pod].is_lost)),
            Err(error) => tracing::warn!(%error, pod, "the gateways were not told to connect again"),
        }
    }
}

#[cfg(test)]
mod tests {
    use multigres_crds::v1alpha1::Truth;
    use multigres_planner::roles::{PoolerState, Role};

    use super::*;

    #[test]
    fn gateways_drop_a_lost_standby_and_connect_again_to_a_returned_pooler() {
        let answers = || PoolerState { role: Some(Role::Standby), ..PoolerState::default() };
        let lost = || PoolerState { is_lost: true, ..PoolerState::default() };
        let ended = PoolerState::default;
        // The passes in which the gateways are told, if no other primary serves, and if one does.
        for (history, unreplaced, replaced) in [
            (
                vec![(lost(), Some(1)), (lost(), None), (lost(), Some(2)), (answers(), Some(2))],
                vec![3_usize],
                vec![0, 2, 3],
            ),
            (vec![(lost(), Some(1)), (lost(), Some(2))], vec![], vec![0, 1]),
            (vec![(lost(), Some(1)); DROPS + 2], vec![], (0..DROPS).collect()),
            (vec![(lost(), Some(1)), (answers(), Some(1)), (answers(), Some(2))], vec![], vec![0, 1]),
            (
                vec![(answers(), Some(1)), (lost(), None), (ended(), Some(2)), (answers(), Some(2))],
                vec![],
                vec![],
            ),
        ] {
            for (primary, expected) in [(None, &unreplaced), (Some("a"), &unreplaced), (Some("b"), &replaced)]
            {
                assert_eq!(told(&history, primary), *expected, "{primary:?}: {history:?}");
            }
        }
    }

    /// The passes in which the pod `a` is due. Each has the state of its pooler, and the end of its address.
    fn told(history: &[(PoolerState, Option<u8>)], primary: Option<&str>) -> Vec<usize> {
        let (mut memory, mut passes) = (Lost::default(), Vec::new());
        for (pass, (member, host)) in history.iter().enumerate() {
            let roles = Roles {
                primary: primary.map(str::to_owned),
                serving_writes: Truth::True,
                members: [("a".to_owned(), member.clone())].into(),
                ..Roles::default()
            };
            let address = host.map(|host| IpAddr::from([10, 0, 0, host]));
            let due = memory.due(&roles, |_| address);
            assert_eq!(memory.due(&roles, |_| address), due, "a failed call is repeated");
            for pod in due {
                memory.note(&pod, member.is_lost);
                passes.push(pass);
            }
        }
        passes
    }
}
