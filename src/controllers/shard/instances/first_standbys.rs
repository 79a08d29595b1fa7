//! Leads a shard from a single instance to several.
//!
//! Until the consensus has standbys, all other code sees a single instance. That instance first restarts, which frees its
//! backup volume for a server, and lets it hand over later. Then the others copy a backup, follow it, and become voters.

use std::sync::Arc;

use multigres_crds::v1alpha1::{
    DurabilityPolicy, FirstStandbys, FirstStandbysStep as Step, MultiShard, MultiShardSpec, Truth,
};
use multigres_planner::Reason;

use crate::controllers::child::{Pass, topology};
use crate::controllers::shard::Context;
use crate::controllers::shard::observe::Seen;
use crate::status::Requirement;

/// The shard as it is to run now.
pub fn as_it_runs(mut shard: Arc<MultiShard>) -> Arc<MultiShard> {
    let Some(FirstStandbys { pool: first, step, .. }) = shard.first_standbys() else {
        if shard.spec.pods.single_instance_pool.is_some() {
            Arc::make_mut(&mut shard).spec.pods.single_instance_pool = None;
        }
        return shard;
    };
    let spec = &mut Arc::make_mut(&mut shard).spec;
    spec.durability_policy = DurabilityPolicy::AtLeast1;
    // No other instance can take over yet, so a spec without the first one must not take effect.
    let is_kept = has_instance_in(spec, &first);
    spec.paused |= !is_kept;
    for pool in spec.pools.iter_mut().filter(|_| is_kept && step == Step::Restarting) {
        pool.replicas = i32::from(pool.name == first);
    }
    spec.pods.single_instance_pool = Some(first);
    shard
}

fn has_instance_in(spec: &MultiShardSpec, pool: &str) -> bool {
    spec.voting_pools().any(|it| it.name == pool && it.replicas > 0)
}

/// Takes the next step, and returns the record for the status.
pub async fn advance(
    shard: &MultiShard,
    cx: &Context,
    pass: &Pass<'_>,
    seen: &Seen,
) -> Option<FirstStandbys> {
    let (spec, status, state) = (&shard.spec, shard.status.as_ref()?, &seen.state);
    let recorded = status.first_standbys.clone();
    let Some(pool) = spec.pods.single_instance_pool.clone() else {
        return recorded.filter(|_| !spec.durability_policy.is_single());
    };
    if !has_instance_in(spec, &pool) {
        return recorded.or(Some(FirstStandbys { pool, step: Step::Restarting }));
    }
    let has_sets = pass.wanted.manifests.iter().any(|it| it.resource.kind == "StatefulSet");
    if spec.paused || !has_sets || pass.has_failed() {
        return recorded;
    }
    let step = match recorded.map(|recorded| recorded.step) {
        // Only the next pass sees that the pod is outdated.
        None => Step::Restarting,
        Some(Step::Restarting) => {
            let is_current = status.observed_generation == shard.metadata.generation && !state.is_stale;
            let serves = state.writable_primary().is_some() && !state.is_server_away;
            let has_restarted = is_current && !state.has_work() && (serves || cx.components.is_absent());
            if has_restarted { Step::Copying } else { Step::Restarting }
        }
        Some(Step::Done) => Step::Done,
        Some(_) if cx.components.is_absent() => Step::Done,
        Some(step) => enlist(shard, cx, step).await.unwrap_or(step),
    };
    Some(FirstStandbys { pool, step })
}

/// The step that the standbys have reached. They become voters only after the status says so, from which on the API server
/// refuses a spec with one instance.
async fn enlist(shard: &MultiShard, cx: &Context, step: Step) -> Option<Step> {
    let global = topology::of_shard(shard, cx).await.ok()?;
    let voters = shard.spec.voting_pools().map(|pool| pool.replicas).sum::<i32>();
    let result = global.enlist_standbys(&shard.spec, usize::try_from(voters).unwrap_or_default(), step).await;
    result.inspect_err(|error| tracing::warn!(%error, "the standbys are not enlisted yet")).ok()
}

/// The requirement of `Ready` while the shard cannot fail over.
pub fn requirement(shard: &MultiShard) -> Option<Requirement> {
    let pool = shard.spec.pods.single_instance_pool.as_ref()?;
    let message = match shard.status.as_ref().and_then(|status| status.first_standbys.as_ref()) {
        _ if !has_instance_in(&shard.spec, pool) => &format!(
            "the spec has its first instance again; bring back the cell of {pool}, and remove it later"
        ),
        Some(FirstStandbys { step: Step::Copying | Step::Enlisting, .. }) => {
            "its standbys have copied a backup and caught up"
        }
        _ => "its instance has restarted, and its standbys have caught up",
    };
    let message = format!("The database has no failover until {message}.");
    Some(Requirement { met: Truth::False, reason: Reason::NotReplicating, message })
}

#[cfg(test)]
mod tests {
    use multigres_crds::resolve::shards;
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn a_shard_stays_single_until_its_standbys_are_voters() {
        let database = json!({"instances": 3, "readReplicas": 1, "storage": "1Gi"});
        let spec = json!({"databases": {"templates": [{"name": "app", "spec": database}]}});
        let cluster = from_value(json!({"metadata": {"name": "c"}, "spec": spec})).unwrap();
        let had = |instances: i32, initialized: &str, step: Option<&str>| {
            let pools = json!({"main-primary": {"desiredInstances": instances, "readyInstances": 1}});
            let record = step.map(|step| json!({"pool": "main-primary", "step": step}));
            from_value(json!({"initialized": initialized, "pools": pools, "firstStandbys": record})).unwrap()
        };
        for (status, is_single, replicas) in [
            (None, false, [3, 1]),
            (Some(had(3, "True", None)), false, [3, 1]),
            (Some(had(1, "False", None)), false, [3, 1]),
            (Some(had(1, "True", None)), true, [1, 0]),
            (Some(had(1, "Unknown", None)), true, [1, 0]),
            (Some(had(1, "True", Some("Restarting"))), true, [1, 0]),
            (Some(had(1, "True", Some("Copying"))), true, [3, 1]),
            (Some(had(3, "True", Some("Copying"))), true, [3, 1]),
            (Some(had(3, "True", Some("Enlisting"))), true, [3, 1]),
            (Some(had(3, "True", Some("Done"))), false, [3, 1]),
        ] {
            let shard = as_it_runs(Arc::new(MultiShard { status, ..shards(&cluster).next().unwrap() }));
            let found: Vec<i32> = shard.spec.pools.iter().map(|pool| pool.replicas).collect();
            assert_eq!(found, replicas, "{:?}", shard.status);
            assert_eq!(shard.spec.durability_policy.is_single(), is_single, "{:?}", shard.status);
            assert_eq!(requirement(&shard).is_some(), is_single, "{:?}", shard.status);
            let stored = MultiShard { status: shard.status.clone(), ..shards(&cluster).next().unwrap() };
            let is_enlisting = stored.first_standbys().is_some_and(|first| first.step == Step::Enlisting);
            assert_eq!(stored.only_voter().is_some(), is_single && !is_enlisting, "{:?}", shard.status);
            let mut moved = MultiShard { status: shard.status.clone(), ..shards(&cluster).next().unwrap() };
            moved.spec.pools[0].name = "other".to_owned();
            assert_eq!((shard.spec.paused, as_it_runs(Arc::new(moved)).spec.paused), (false, is_single));
        }
    }
}
