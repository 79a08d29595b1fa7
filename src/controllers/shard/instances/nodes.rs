//! The nodes of a shard's instances: voters that share one, and data volumes that are lost with theirs.

use multigres_crds::labels::Labels;
use multigres_crds::v1alpha1::MultiShard;
use multigres_planner::Reason;
use multigres_planner::shard::ShardState;

use crate::build::data_claim_name;
use crate::controllers::child::lost_volumes::{self, LostVolume, UNSCHEDULED, Verdict};
use crate::controllers::child::spread::{self, Spread, Voters};
use crate::controllers::shard::Context;
use crate::nodes::spread::Layout;
use crate::observe::{ObjectKey, Observed};
use crate::status::Trouble;

/// The observations about the nodes of a shard.
pub struct Nodes {
    pub spread: Spread,
    pub lost: Vec<LostVolume>,
}

impl Nodes {
    /// Observes the nodes of the instances. `pods` has their projections.
    pub async fn of(
        shard: &MultiShard,
        cx: &Context,
        state: &ShardState,
        pods: &[(ObjectKey, Observed)],
    ) -> Self {
        let selector = Labels::of_shard(&shard.spec.names()).selector();
        let node_of = |name: &str| {
            let (_, pod) = pods.iter().find(|(key, _)| key.name == name)?;
            pod.instance.as_ref()?.placement.node.clone()
        };
        let mut lost = Vec::new();
        let mut waits = pods.iter().filter_map(|(_, pod)| pod.instance.as_ref()?.placement.waits);
        if waits.any(|since| state.time.duration_since(since) >= UNSCHEDULED) {
            lost = lost_volumes::find(shard, cx, selector.clone(), shard.spec.replace_lost_instances).await;
            lost.retain(|lost| {
                let waits = state.living(&lost.pod).is_some_and(|pod| pod.uid == lost.pod_uid);
                waits && node_of(&lost.pod).is_none() && lost.claim == data_claim_name(&lost.pod)
            });
        }
        let votes = |name: &String| shard.spec.place_of(name).is_some_and(|(pool, _)| !pool.has_readers());
        let placed = |name: String| state.living(&name).and(node_of(&name)).map(|node| (name, node));
        let spread = match state.pod_names().into_iter().filter(votes).map(placed).collect() {
            // An election needs all voters but one.
            Some(layout) => {
                let leader = state.roles.primary.as_deref();
                spread::survey(shard, cx, &Voters { selector, layout: Layout(layout), spare: 1, leader })
                    .await
            }
            None => spread::unchanged(shard, cx),
        };
        Self { spread, lost }
    }

    /// Tells the planner which instances it may move or replace.
    pub fn add_to(&self, state: &mut ShardState) {
        state.misplaced = self.spread.next.as_ref().map(|next| next.uid.clone());
        let replaceable = self.lost.iter().filter(|lost| lost.verdict == Verdict::Replace);
        state.lost_volumes = replaceable.map(|lost| lost.pod_uid.clone()).collect();
    }

    /// The problems with lost volumes.
    pub fn troubles(&self, shard: &MultiShard, state: &ShardState) -> Vec<Trouble> {
        let voters = state.pod_names().into_iter().filter(|pod| !state.roles.is_reader(pod));
        let left = voters.filter(|pod| self.lost.iter().all(|lost| lost.pod != *pod)).count();
        let trouble = |lost: &LostVolume| {
            // The standbys that a single instance is getting are no copies yet.
            let has_source = !state.durability.is_single() || state.roles.is_led();
            if has_source && i32::try_from(left).is_ok_and(|left| left >= state.durability.copies()) {
                return lost.trouble(shard, "the other instances serve writes, and a backup can be restored");
            }
            let advice =
                "Too few instances are left to replace it. Bring the node back, or see docs/nodes.md";
            Trouble::lasting(Reason::VolumeLost, format!("{}. {advice}.", lost.loss()))
        };
        self.lost.iter().map(trouble).collect()
    }
}
