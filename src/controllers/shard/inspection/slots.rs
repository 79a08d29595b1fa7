//! Tells which logical slots of the primary have copies on the standbys. The pods make these copies themselves
//! (`agent/src/instance/slots.rs`).

use std::collections::BTreeMap;

use multigres_crds::v1alpha1::MultiShard;
use multigres_planner::shard::{Pod, ShardState};

use crate::controllers::shard::Context;

/// The slots of the primary.
pub struct Slots {
    pub logical: Vec<String>,
    /// The slots of which all standbys have a copy.
    pub following: Vec<String>,
    /// The slots that each standby should have, but lacks, by the name of its pod.
    pub missing: BTreeMap<String, Vec<String>>,
}

/// Compares the slots of the primary with their copies. None until the primary was inspected.
pub fn compare(shard: &MultiShard, cx: &Context, state: &ShardState) -> Option<Slots> {
    let primary = state.pods.iter().find(|pod| state.roles.primary.as_ref() == Some(&pod.name))?;
    let copies = |pod: &&Pod| {
        pod.name != primary.name && shard.spec.place_of(&pod.name).is_some_and(|(pool, _)| pool.slot_failover)
    };
    cx.memory.with(shard, |known| {
        let primary = known.inspection.answer(primary).filter(|it| it.is_primary)?;
        let wanted = || primary.failover_slots.iter().filter(|_| shard.spec.has_slot_failover()).cloned();
        let lacked = |pod: &Pod| {
            let own = known.inspection.answer(pod).map_or(&[][..], |it| &it.failover_slots);
            (pod.name.clone(), wanted().filter(|slot| !own.contains(slot)).collect())
        };
        let missing: BTreeMap<String, Vec<String>> = state.pods.iter().filter(copies).map(lacked).collect();
        let following = wanted().filter(|slot| missing.values().all(|it| !it.contains(slot))).collect();
        Some(Slots { logical: primary.logical_slots.clone(), following, missing })
    })
}
