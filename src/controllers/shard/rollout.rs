//! Rollouts of shards: collects the input of the planner, and applies its result.

mod departed;
mod failed_check;
mod instances;
mod moving;
mod steps;
mod stuck_pod;

use std::time::Duration;

use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::MultiShard;

use self::instances::{Instances, is_led};
use super::backups;
use crate::build::{Manifest, disruption_budget};
use crate::controllers::child::topology;
use crate::controllers::child::wanted::ChildPlan;
use crate::controllers::context::Context;
use crate::rollout::{Membership, ShardView, Wait, WithoutPrimary};
use crate::topology::Roles;

pub use departed::{deregister_removed_poolers, registered_in};
pub use failed_check::failed_check;
pub use instances::{Expected, pods};
pub use moving::moving;
pub use steps::{delete, evict, execute_step};
pub use stuck_pod::stuck_pod;

/// Plans the next step of a shard. Asks the topology for the roles only if there is something to do.
pub async fn plan(shard: &MultiShard, cx: &Context, manifests: &[Manifest]) -> ChildPlan {
    let instances = Instances::of(shard, cx, manifests);
    let without_roles = instances.view(&Roles::default(), WithoutPrimary::Wait);
    let mut plan = ChildPlan {
        manifests: manifests.to_vec(),
        kept: instances.kept(),
        rewritten: instances.rewritten(),
        ..ChildPlan::default()
    };
    if !without_roles.has_work() {
        plan.is_settled = instances.is_settled();
        return plan;
    }
    let (seen, roles) = observe(shard, cx, &instances).await;
    plan.rollout = crate::rollout::plan(&seen);
    plan.roles = Some(roles);
    hold_back(shard, &instances, &mut plan);
    plan
}

/// Collects the input of the planner, and the roles in the shard.
async fn observe(shard: &MultiShard, cx: &Context, instances: &Instances) -> (ShardView, Roles) {
    let roles = roles(shard, cx).await;
    let mut seen = instances.view(&roles, without_primary(shard, cx, &roles));
    seen.under_repair = cx.lost.under_repair(shard.uid_str());
    seen.backed_up = backups::under_way(shard, cx);
    let members = roles.members.iter().filter(|(_, member)| member.in_cohort);
    seen.cohort = members.map(|(pod, _)| pod.clone()).collect();
    (seen, roles)
}

/// Reason why the pods of a shard cannot be replaced one by one now, to start with a new password. A pod that
/// already has the new password counts as following, because it will follow as soon as PostgreSQL accepts the
/// password.
pub async fn obstacle(shard: &MultiShard, cx: &Context) -> Option<Wait> {
    let instances = Instances::of(shard, cx, &[]);
    let (mut seen, roles) = observe(shard, cx, &instances).await;
    for pod in &mut seen.pods {
        if roles.members.get(&pod.name).is_some_and(|member| member.locked_out) {
            (pod.ready, pod.serving, pod.ready_for) = (true, true, Duration::MAX);
            pod.membership = Membership::Joined;
        }
    }
    crate::rollout::obstacle(&seen)
}

/// The roles in a shard, from the topology.
pub async fn roles(shard: &MultiShard, cx: &Context) -> Roles {
    let roles = match topology::of_shard(shard, cx).await {
        Ok(global) => {
            let roles = cx.topology.roles(&global, &shard.spec).await;
            if !roles.unseen.is_empty() {
                topology::forget_credentials(cx, shard);
            }
            roles
        }
        Err(trouble) => Roles { unseen: vec![trouble.message], ..Roles::default() },
    };
    cx.leaderless.update(shard.uid_str(), is_led(&roles));
    roles
}

/// Time for which a shard has had no primary that serves writes. Zero if it has one.
pub fn time_without_primary(shard: &MultiShard, cx: &Context, roles: &Roles) -> Duration {
    cx.leaderless.update(shard.uid_str(), is_led(roles))
}

/// Decides how a rollout continues while no primary is known.
fn without_primary(shard: &MultiShard, cx: &Context, roles: &Roles) -> WithoutPrimary {
    let waited = time_without_primary(shard, cx, roles);
    WithoutPrimary::of(waited, shard.spec.force_rollout_at.as_ref().map(|time| time.0), cx.clock.now().0)
}

/// Keeps the instances that may not be removed yet, and the disruption budget that protects them.
fn hold_back(shard: &MultiShard, instances: &Instances, plan: &mut ChildPlan) {
    let budget = disruption_budget(shard, instances.expected());
    for manifest in &mut plan.manifests {
        if manifest.resource.kind == "PodDisruptionBudget" {
            *manifest = budget.clone();
        }
        let pool = instances.pool_of(&manifest.key());
        if let Some(replicas) = pool.and_then(|pool| plan.rollout.replicas.get(pool)) {
            manifest.set_replicas(*replicas);
        }
    }
}
