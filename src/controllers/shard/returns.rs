//! Makes the gateways connect again to a pooler that returns at another address after its node has failed.
//!
//! Nobody closes their connections to the former address, and gateways of Multigres v0.1.0 send no keepalives. So they would
//! use them until the kernel gives up, after about 15 minutes, and could not reach the pooler even as the primary. A gateway
//! closes its connection if the registration is removed.

use std::collections::BTreeMap;
use std::net::IpAddr;

use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::MultiShard;
use multigres_planner::roles::Roles;

use crate::controllers::child::topology;
use crate::controllers::context::Context;
use crate::observe::ObjectKey;

/// The addresses at which poolers were lost, by their pods.
#[derive(Default)]
pub struct Lost(BTreeMap<String, IpAddr>);

impl Lost {
    /// Notes the lost poolers, and returns the pods of those that are back at another address. `address` is None for a
    /// pod that terminates or does not run.
    fn returned(&mut self, roles: &Roles, address: impl Fn(&str) -> Option<IpAddr>) -> Vec<String> {
        let mut returned = Vec::new();
        for (pod, member) in &roles.members {
            let Some(now) = address(pod) else { continue };
            match self.0.get(pod) {
                None if member.is_lost => drop(self.0.insert(pod.clone(), now)),
                Some(former) if member.role.is_some() && *former != now => returned.push(pod.clone()),
                Some(_) if member.role.is_some() => drop(self.0.remove(pod)),
                _ => {}
            }
        }
        returned
    }
}

/// Registers the poolers again that have returned. After a failure, the next pass repeats it.
pub async fn announce(shard: &MultiShard, cx: &Context, roles: &Roles) {
    let address = |pod: &str| {
        cx.objects
            .get(&ObjectKey::new("Pod", shard.namespace_str(), pod))
            .filter(|pod| !pod.deleting)?
            .instance?
            .ip
    };
    let returned = cx.shards.with(shard, |known| known.lost.returned(roles, address));
    for pod in returned.iter().filter(|_| !shard.spec.paused) {
        let Ok(global) = topology::of_shard(shard, cx).await else { return };
        match cx.topology.register_again(&global, &(&roles.members[pod].id).into()).await {
            Ok(()) => {
                cx.shards.with(shard, |known| known.lost.0.remove(pod));
                tracing::info!(pod, "the pooler is back at another address; the gateways connect again");
            }
            Err(error) => tracing::warn!(%error, pod, "the gateways were not told that a pooler is back"),
        }
    }
}

#[cfg(test)]
mod tests {
    use multigres_planner::roles::{PoolerState, Role};

    use super::*;

    #[test]
    fn only_a_lost_pooler_with_another_address_is_announced() {
        let answers = || PoolerState { role: Some(Role::Standby), ..PoolerState::default() };
        let lost = || PoolerState { is_lost: true, ..PoolerState::default() };
        let ended = PoolerState::default;
        for (history, expected) in [
            (vec![(lost(), Some(1)), (lost(), None), (lost(), Some(2)), (answers(), Some(2))], true),
            (vec![(lost(), Some(1)), (lost(), Some(2))], false),
            (vec![(lost(), Some(1)), (answers(), Some(1)), (answers(), Some(2))], false),
            (vec![(answers(), Some(1)), (lost(), None), (ended(), Some(2)), (answers(), Some(2))], false),
        ] {
            let (mut memory, mut returned) = (Lost::default(), Vec::new());
            for (member, host) in &history {
                let roles = Roles { members: [("a".to_owned(), member.clone())].into(), ..Roles::default() };
                returned.extend(memory.returned(&roles, |_| host.map(|host| IpAddr::from([10, 0, 0, host]))));
            }
            assert_eq!(returned.len(), usize::from(expected), "{history:?}");
        }
    }
}
