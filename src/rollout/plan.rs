//! Plans the next step of a rollout. Steps on instances that serve nothing come first. All other steps need a
//! healthy shard.

use std::time::Duration;

use multigres_planner::Reason;

use super::{
    Membership, Outdated, PodView, PoolView, RolloutPlan, RolloutStep, ShardView, Wait, WithoutPrimary,
};

/// Time for which all pods must be ready before a step. Orchestrators and gateways check the instances every five
/// seconds, and must know the current state.
const FRESH: Duration = Duration::from_secs(10);

/// Time for which all pods must be ready before a step without a known primary. An election gets this much time
/// after each replaced pod.
const QUIET: Duration = Duration::from_mins(1);

/// Plans the next step of a shard.
pub fn plan(shard: &ShardView) -> RolloutPlan {
    let replicas = shard.pools.iter().map(|pool| {
        let replicas = shard.existing(pool).max(pool.desired);
        (pool.name.clone(), replicas)
    });
    let mut plan = RolloutPlan { replicas: replicas.collect(), ..RolloutPlan::default() };
    let todo = Todo::of(shard);
    if todo.is_empty() {
        return plan;
    }
    match todo.next_step() {
        Ok(step) => {
            if let RolloutStep::Remove { pool, replicas, .. } = &step {
                plan.replicas.insert(pool.clone(), *replicas);
            }
            plan.step = Some(step);
        }
        Err(wait) => plan.wait = Some(wait),
    }
    plan
}

/// Reason why the instances of a shard cannot all be replaced now, one after the other.
pub fn obstacle(shard: &ShardView) -> Option<Wait> {
    let mut shard = shard.clone();
    for pod in &mut shard.pods {
        pod.outdated = Some(Outdated::Template);
    }
    let todo = Todo::of(&shard);
    let check = || {
        todo.check_undisturbed()?;
        todo.check_all_healthy()?;
        shard.pods.iter().try_for_each(|pod| todo.check_enough_without(pod))
    };
    check().err()
}

/// The reason to disrupt a pod.
enum Task<'a> {
    /// The pod is outdated.
    Replace(&'a Outdated),
    /// Its pool must shrink.
    Remove(&'a PoolView),
}

/// The pending work on a shard.
struct Todo<'a> {
    shard: &'a ShardView,
    /// Instances that may be removed next, from the pools that must shrink. Each with its pod, if it exists.
    surplus: Vec<(&'a PoolView, Option<&'a PodView>)>,
    /// Pods that do not match their template.
    outdated: Vec<(&'a PodView, &'a Outdated)>,
}

impl<'a> Todo<'a> {
    fn of(shard: &'a ShardView) -> Self {
        let shrinking = shard.pools.iter().filter(|pool| shard.shrinks(pool) && !pool.awaits_stateful_set());
        // Without its StatefulSet, a deleted pod would not be recreated, so it is not replaced.
        let has_stateful_set = |pod: &PodView| {
            let pool = shard.pools.iter().find(|pool| pool.name == pod.pool);
            pool.is_some_and(|pool| pool.current.is_some())
        };
        let present = shard.pods.iter().filter(|pod| !pod.terminating && has_stateful_set(pod));
        Self {
            shard,
            surplus: shrinking.flat_map(|pool| removable(shard, pool)).collect(),
            outdated: present.filter_map(|pod| Some((pod, pod.outdated.as_ref()?))).collect(),
        }
    }

    fn is_empty(&self) -> bool {
        self.surplus.is_empty() && self.outdated.is_empty()
    }

    fn next_step(&self) -> Result<RolloutStep, Wait> {
        self.check_undisturbed()?;
        if let Some(step) = self.idle_step() {
            return Ok(step);
        }
        if let Some((pool, _)) = self.idle_surplus().next() {
            return wait(Reason::AwaitingQuorum, self.too_few_message(pool));
        }
        self.check_all_healthy()?;
        self.next_disruption()
    }

    /// Checks that no instance is being repaired or takes a backup.
    fn check_undisturbed(&self) -> Result<(), Wait> {
        if let Some(pod) = &self.shard.under_repair {
            return wait(Reason::RollingOut, format!("pod {pod} is being repaired"));
        }
        match &self.shard.backed_up {
            Some(pod) => wait(Reason::AwaitingBackup, format!("pod {pod} takes a backup")),
            None => Ok(()),
        }
    }

    /// A step on an instance that serves nothing. It does not need a healthy shard, so a broken image can be
    /// replaced with a working one. But a permanently removed instance may have the only other copy of a commit, so
    /// the others must be a quorum without it.
    fn idle_step(&self) -> Option<RolloutStep> {
        if let Some((pool, pod)) = self.idle_surplus().find(|(_, pod)| self.shard.is_safe_without(*pod)) {
            return Some(self.remove_idle(pool, pod));
        }
        let replaced = self.outdated.iter().find(|(pod, _)| self.is_idle(pod));
        replaced.map(|(pod, why)| delete(pod, format!("it is not serving, and {}", why.in_words())))
    }

    /// Surplus instances that serve nothing or no longer exist.
    fn idle_surplus(&self) -> impl Iterator<Item = (&'a PoolView, Option<&'a PodView>)> {
        let is_idle = |pod: &PodView| Self::is_stopped(pod) || (self.is_idle(pod) && !self.may_rejoin(pod));
        self.surplus.iter().copied().filter(move |(_, pod)| pod.is_none_or(is_idle))
    }

    /// True if PostgreSQL of the pod does not run, perhaps permanently: its data may be corrupt, or its disk full.
    /// This is a reason to remove a surplus instance, but not to replace an outdated one, because an orchestrator
    /// may be rewinding it.
    fn is_stopped(pod: &PodView) -> bool {
        pod.stopped && !pod.ready && !pod.terminating
    }

    /// True if orchestrators could add the pod to the cohort again right after it was removed from it. Such a pod
    /// is removed like one that serves.
    fn may_rejoin(&self, pod: &PodView) -> bool {
        pod.running && self.shard.cohort.contains(&pod.name)
    }

    fn is_idle(&self, pod: &PodView) -> bool {
        !pod.terminating && pod.serves_nothing(self.shard.roles_known)
    }

    /// Checks that all instances are healthy. Only then may one be disrupted.
    fn check_all_healthy(&self) -> Result<(), Wait> {
        self.check_all_ready()?;
        if let Some(pod) = self.shard.pods.iter().find(|pod| self.is_leaving(pod)) {
            return wait(Reason::ScalingDown, format!("pod {} is being removed", pod.name));
        }
        if self.shard.roles_known {
            self.check_all_follow()?;
            self.check_cohort()?;
        } else if self.shard.without_primary != WithoutPrimary::Force {
            return wait(Reason::AwaitingTopology, self.no_primary_message());
        }
        let pause = if self.shard.roles_known { FRESH } else { QUIET };
        match self.shard.pods.iter().find(|pod| pod.ready_for < pause) {
            Some(pod) => wait(Reason::RollingOut, format!("pod {} has only just become ready", pod.name)),
            None => Ok(()),
        }
    }

    /// Checks that all instances follow the primary, except detached ones that are about to be replaced or removed.
    fn check_all_follow(&self) -> Result<(), Wait> {
        for pod in &self.shard.pods {
            let may_lag = pod.membership == Membership::Detached && self.needs_step(pod);
            if !pod.is_full_member() && !may_lag {
                return wait(Reason::RollingOut, format!("pod {} does not yet follow the primary", pod.name));
            }
        }
        Ok(())
    }

    /// Checks that the cohort has no member without a pod: together with a disrupted one, it would prevent an
    /// election. The primary removes it from the cohort in the meantime.
    fn check_cohort(&self) -> Result<(), Wait> {
        match self.shard.missing_member() {
            Some(pod) => {
                wait(Reason::ScalingDown, format!("pod {pod} no longer exists, but is still in the cohort"))
            }
            None => Ok(()),
        }
    }

    /// Checks that all instances exist and are ready. If only another container, such as an exporter, is not ready,
    /// this does not prevent the replacement or removal of the pod.
    fn check_all_ready(&self) -> Result<(), Wait> {
        for pool in &self.shard.pools {
            if pool.awaits_stateful_set() && self.shard.pods_of(pool).next().is_some() {
                let message = format!("the StatefulSet of pool {} does not exist yet", pool.name);
                return wait(Reason::RollingOut, message);
            }
            for ordinal in 0..self.shard.existing(pool).max(pool.desired) {
                let message = match self.shard.pod(pool, ordinal) {
                    Some(pod) if pod.terminating => format!("pod {} is being replaced", pod.name),
                    Some(pod) if !(pod.ready || pod.serving && self.needs_step(pod)) => {
                        format!("pod {} is not ready", pod.name)
                    }
                    None if !pool.is_orphaned() => {
                        format!("pod {ordinal} of pool {} does not exist", pool.name)
                    }
                    Some(_) | None => continue,
                };
                return wait(Reason::RollingOut, message);
            }
        }
        Ok(())
    }

    fn no_primary_message(&self) -> String {
        let problem = "no primary is known to serve writes, so no pod can be replaced safely";
        let remedy = "to replace pods one at a time anyway, set spec.forceRolloutAt to the current time";
        match self.shard.without_primary {
            WithoutPrimary::Ask if !self.outdated.is_empty() => format!("{problem}; {remedy}"),
            _ => problem.to_owned(),
        }
    }

    /// Plans the disruption with the lowest cost.
    fn next_disruption(&self) -> Result<RolloutStep, Wait> {
        if !self.shard.roles_known {
            return self.forced_step();
        }
        let removals = self.surplus.iter().filter_map(|&(pool, pod)| Some((pod?, Task::Remove(pool))));
        let replacements = self.outdated.iter().map(|&(pod, why)| (pod, Task::Replace(why)));
        // At the same cost, removals come first, so that a pod is not replaced before it is removed.
        let tasks = removals.chain(replacements);
        let Some((pod, task)) = tasks.min_by_key(|(pod, _)| disruption_cost(pod)) else {
            return wait(Reason::RollingOut, "nothing can be replaced now".to_owned());
        };
        self.check_enough_without(pod)?;
        Ok(match task {
            Task::Replace(why) => evict(pod, why.in_words()),
            Task::Remove(pool) if pod.membership == Membership::Primary && !pool.is_orphaned() => {
                evict(pod, "the pool shrinks, so another instance must become primary first".to_owned())
            }
            Task::Remove(pool) => self.remove(pool, Some(pod)),
        })
    }

    /// Checks that commits get enough copies while a pod is away.
    fn check_enough_without(&self, pod: &PodView) -> Result<(), Wait> {
        if self.shard.is_safe_without(Some(pod)) {
            return Ok(());
        }
        let message = format!(
            "without pod {}, fewer instances would follow the primary than the durability policy needs; scale up first",
            pod.name
        );
        wait(Reason::AwaitingQuorum, message)
    }

    /// Continues the rollout without a known primary, because a person has allowed it. This never removes
    /// instances, so all volumes stay.
    fn forced_step(&self) -> Result<RolloutStep, Wait> {
        if let Some((pod, _)) = self.outdated.iter().min_by_key(|(pod, _)| disruption_cost(pod)) {
            let why = "it is outdated, no primary is known, and spec.forceRolloutAt allows the replacement";
            return Ok(evict(pod, why.to_owned()));
        }
        let message = self.surplus.first().map(|(pool, _)| self.too_few_message(pool)).unwrap_or_default();
        wait(Reason::AwaitingQuorum, message)
    }

    /// True if the pod must be replaced, or may be removed next.
    fn needs_step(&self, pod: &PodView) -> bool {
        let is_same = |other: &PodView| other.uid == pod.uid;
        self.outdated.iter().any(|(outdated, _)| is_same(outdated))
            || self.surplus.iter().any(|(_, surplus)| surplus.is_some_and(is_same))
    }

    /// True if the StatefulSet of the pod no longer wants it.
    fn is_leaving(&self, pod: &PodView) -> bool {
        let pool = self.shard.pools.iter().find(|pool| pool.name == pod.pool);
        pool.is_none_or(|pool| pod.ordinal >= self.shard.existing(pool))
    }

    /// Removes an instance that serves nothing. It is first removed from the cohort, because it would be missing in
    /// each election.
    fn remove_idle(&self, pool: &PoolView, pod: Option<&PodView>) -> RolloutStep {
        let name = pod.map_or_else(|| pool.pod_name(self.shard.existing(pool) - 1), |pod| pod.name.clone());
        if self.shard.cohort.contains(&name) {
            let why = "it is not serving, and the spec no longer contains it".to_owned();
            return RolloutStep::RemoveFromCohort { pod: name, why };
        }
        self.remove(pool, pod)
    }

    /// Removes the last instance of a pool. If the pool has no StatefulSet, the given pod is evicted or deleted.
    fn remove(&self, pool: &PoolView, pod: Option<&PodView>) -> RolloutStep {
        if let Some(pod) = pod.filter(|_| pool.is_orphaned()) {
            let why =
                format!("pool {} was removed from the spec, and its StatefulSet no longer exists", pod.pool);
            let is_idle = self.is_idle(pod) || Self::is_stopped(pod);
            return if is_idle { delete(pod, why) } else { evict(pod, why) };
        }
        let existing = self.shard.existing(pool);
        let why = format!("pool {} has {existing} instances and needs only {}", pool.name, pool.desired);
        RolloutStep::Remove { pool: pool.name.clone(), replicas: existing - 1, why }
    }

    fn too_few_message(&self, pool: &PoolView) -> String {
        format!(
            "pool {} has {} instances and needs only {}, but the scale-down waits: too few other instances follow the \
             primary; repair those first",
            pool.name,
            self.shard.existing(pool),
            pool.desired
        )
    }
}

/// The instances of a pool that may be removed next. A StatefulSet can only remove its last one.
fn removable<'a>(shard: &'a ShardView, pool: &'a PoolView) -> Vec<(&'a PoolView, Option<&'a PodView>)> {
    if pool.is_orphaned() {
        return shard.pods_of(pool).map(|pod| (pool, Some(pod))).collect();
    }
    vec![(pool, shard.pod(pool, shard.existing(pool) - 1))]
}

fn wait<T>(reason: Reason, message: String) -> Result<T, Wait> {
    Err(Wait { reason, message })
}

fn evict(pod: &PodView, why: String) -> RolloutStep {
    RolloutStep::Evict { pod: pod.name.clone(), uid: pod.uid.clone(), why }
}

fn delete(pod: &PodView, why: String) -> RolloutStep {
    RolloutStep::Delete { pod: pod.name.clone(), uid: pod.uid.clone(), why }
}

/// Cost of disrupting an instance. The primary costs most: its absence stops all writes.
fn disruption_cost(pod: &PodView) -> u8 {
    match pod.membership {
        Membership::Detached => 0,
        Membership::Joined | Membership::Unknown => 1,
        Membership::Primary => 2,
    }
}

impl Outdated {
    fn in_words(&self) -> String {
        match self {
            Self::Template => "its template has changed".to_owned(),
            Self::Image(container) => {
                format!("the image of its container {container} was changed by somebody else")
            }
        }
    }
}

#[cfg(test)]
mod tests;
