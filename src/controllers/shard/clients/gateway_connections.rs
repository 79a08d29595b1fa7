//! Makes the gateways drop their connections to a pooler whose node has failed, and connect again when it returns.
//!
//! Nobody closes their connections to the former address, and gateways of Multigres v0.1.0 send no keepalives. So they would
//! use them until the kernel gives up, after about 15 minutes, and could not reach the pooler even as the primary.
//! A new connection also ends the pauses of up to two minutes between their attempts to reach it.
//!
//! Dropping the connections also ends the statements in a deposed primary. They wait for standbys, and its pooler can deadlock while it waits for them.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};

use kube::ResourceExt;
use multigres_crds::kind::StoredObject;
use multigres_crds::labels::{self, Component};
use multigres_crds::v1alpha1::MultiShard;
use multigres_planner::roles::{PoolerState, Roles};

use crate::build::ports::GATEWAY_POSTGRES;
use crate::components::Error;
use crate::controllers::child::{pods, topology};
use crate::controllers::shard::Context;
use crate::observe::ObjectKey;

/// Number of passes in which the gateways are told about a loss. A gateway whose member of etcd has died with the same node hears
/// nothing until it has found another.
const DROPS: usize = 8;

/// The poolers that were lost or deposed.
#[derive(Default)]
pub struct Lost {
    by_pod: BTreeMap<String, Loss>,
    /// True once the calls of an earlier operator are known to be finished.
    is_tidy: bool,
}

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
            if holds_statements(member) {
                let loss = self.by_pod.entry(pod.clone()).or_insert(Loss { address, drops: 0 });
                due.extend((is_standby && loss.drops < DROPS).then(|| pod.clone()));
            } else if let Some(loss) = self.by_pod.get(pod).filter(|_| member.role.is_some()) {
                if loss.drops > 0 || loss.address != address {
                    due.push(pod.clone());
                } else {
                    self.by_pod.remove(pod);
                }
            }
        }
        due
    }

    /// Notes that the gateways were told.
    fn note(&mut self, pod: &str, member: &PoolerState) {
        match self.by_pod.get_mut(pod) {
            Some(loss) if holds_statements(member) => loss.drops += 1,
            _ => drop(self.by_pod.remove(pod)),
        }
    }
}

fn holds_statements(member: &PoolerState) -> bool {
    member.is_lost || member.is_deposed
}

/// The addresses at which the running gateways of a shard's cluster accept clients.
pub async fn gateways(shard: &MultiShard, cx: &Context) -> Result<Vec<SocketAddr>, Error> {
    let cluster = [(labels::CLUSTER.to_owned(), shard.spec.cluster.clone())].into();
    let components = [Component::MultiGateway, Component::UnitGateway].map(Component::as_str);
    let pods = pods::list(cx, shard.namespace_str(), cluster).await;
    let pods = pods.ok_or_else(|| Error::Unreachable {
        address: "the API server".to_owned(),
        why: String::new(),
        sent: true,
    })?;
    Ok(pods
        .into_iter()
        .filter(|pod| {
            pod.labels().get(labels::COMPONENT).is_some_and(|own| components.contains(&own.as_str()))
        })
        .filter_map(|pod| pod.status.filter(|status| status.phase.as_deref() == Some("Running"))?.pod_ip)
        .filter_map(|ip| Some(SocketAddr::new(ip.parse().ok()?, GATEWAY_POSTGRES.try_into().ok()?)))
        .collect())
}

/// Finishes the calls in which an earlier operator has ended.
async fn tidy(shard: &MultiShard, cx: &Context, roles: &Roles) {
    if shard.spec.paused
        || !roles.is_led()
        || cx.memory.with(shard, |known| known.clients.lost_poolers.is_tidy)
    {
        return;
    }
    let Ok(global) = topology::of_shard(shard, cx).await else { return };
    let poolers: Vec<_> = roles.members.values().map(|member| &member.id).collect();
    match global.finish_reconnecting(&poolers).await {
        Ok(()) | Err(Error::Absent) => {
            cx.memory.with(shard, |known| known.clients.lost_poolers.is_tidy = true);
        }
        Err(error) => tracing::debug!(%error, "a temporary cell may be left"),
    }
}

/// Tells the gateways about the poolers that are lost, or have returned. After a failure, the next pass repeats it.
pub async fn announce(shard: &MultiShard, cx: &Context, roles: &Roles) {
    tidy(shard, cx, roles).await;
    let address = |pod: &str| {
        cx.objects
            .get(&ObjectKey::new("Pod", shard.namespace_str(), pod))
            .filter(|pod| !pod.deleting)?
            .instance
            .filter(|instance| instance.running)?
            .ip
    };
    let due = cx.memory.with(shard, |known| known.clients.lost_poolers.due(roles, address));
    for pod in due.iter().filter(|_| !shard.spec.paused) {
        let Ok(global) = topology::of_shard(shard, cx).await else { return };
        match global.reconnect_gateways(&roles.members[pod].id, gateways(shard, cx)).await {
            Ok(()) => {
                cx.memory.with(shard, |known| known.clients.lost_poolers.note(pod, &roles.members[pod]));
            }
            Err(error) => tracing::warn!(%error, pod, "the gateways were not told to connect again"),
        }
    }
}

#[cfg(test)]
mod tests {
    use multigres_crds::v1alpha1::Truth;
    use multigres_planner::roles::Role;

    use super::*;

    #[test]
    fn gateways_drop_a_lost_standby_and_connect_again_to_a_returned_pooler() {
        let answers = || PoolerState { role: Some(Role::Standby), ..PoolerState::default() };
        let lost = || PoolerState { is_lost: true, ..PoolerState::default() };
        let deposed = PoolerState { is_deposed: true, ..answers() };
        let ended = PoolerState::default;
        // The passes in which the gateways are told, if no other primary serves, and if one does.
        for (history, unreplaced, replaced) in [
            (
                vec![(lost(), Some(1)), (lost(), None), (lost(), Some(2)), (answers(), Some(2))],
                vec![3_usize],
                vec![0, 2, 3],
            ),
            (vec![(lost(), Some(1)), (lost(), Some(2))], vec![], vec![0, 1]),
            (vec![(deposed, Some(1)), (answers(), Some(1))], vec![], vec![0, 1]),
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
                memory.note(&pod, member);
                passes.push(pass);
            }
        }
        passes
    }
}
