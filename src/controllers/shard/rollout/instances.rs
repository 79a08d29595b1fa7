//! Collects the instances of a shard from the caches and its manifests.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

use multigres_crds::kind::StoredObject;
use multigres_crds::labels::{self, Labels};
use multigres_crds::v1alpha1::{MultiShard, ShardPool, Truth};

use crate::build::Manifest;
use crate::controllers::context::Context;
use crate::observe::{Instance, ObjectKey, Observed};
use crate::rollout::{Membership, Outdated, PodView, PoolView, ShardView, WithoutPrimary};
use crate::topology::{Role, Roles};

/// The pools and pods of a shard.
pub struct Instances {
    shard: ShardView,
    /// Name of the pool of each StatefulSet.
    pools: BTreeMap<ObjectKey, String>,
    /// Objects of pools that are no longer wanted.
    leftovers: Vec<ObjectKey>,
    /// Containers that have had another image since they were created, because the platform rewrites it.
    rewritten: Vec<String>,
    /// True if the status of every StatefulSet describes its current template. Otherwise, outdated pods would look
    /// up to date.
    settled: bool,
}

/// The current template of a pool's pods.
struct PodTemplate {
    /// Its revision, if known.
    revision: Option<String>,
    /// The images of its containers, by name.
    images: BTreeMap<String, String>,
}

impl Instances {
    /// Collects the pools and pods of a shard.
    pub fn of(owner: &MultiShard, cx: &Context, manifests: &[Manifest]) -> Self {
        let controlled = cx.objects.controlled_by(owner.uid_str());
        let names = owner.spec.names();
        let namespace = owner.namespace_str();
        let mut instances = Self {
            shard: ShardView::default(),
            pools: BTreeMap::new(),
            leftovers: Vec::new(),
            rewritten: Vec::new(),
            settled: true,
        };
        instances.shard.durability = owner.spec.durability_policy;
        let key = |pool: &str| ObjectKey::new("StatefulSet", namespace, &names.pool(pool));
        for ShardPool { name, replicas, .. } in &owner.spec.pools {
            let found = cx.observed(&key(name)).filter(|found| !found.deleting);
            instances.settled &= found.as_ref().is_none_or(|found| found.workload.current);
            let current = found.map(|found| found.workload.desired);
            let pool = PoolView { name: name.clone(), desired: *replicas, current, ..PoolView::default() };
            instances.add_pool(key(name), pool);
        }
        for (key, observed) in &controlled {
            let Some(pool) = observed.labels.get(labels::POOL) else { continue };
            if key.kind == "StatefulSet" && !observed.deleting {
                let current = Some(observed.workload.desired);
                let pool =
                    PoolView { name: pool.to_string(), current, leftover: true, ..PoolView::default() };
                instances.add_pool(key.clone(), pool);
            }
        }
        for (pod, observed) in pods(owner, cx) {
            let Some(pod) = PodView::observed(&names, &pod, &observed) else { continue };
            let set = key(&pod.pool);
            let template = instances.template(&set, cx, manifests);
            // If the StatefulSet of a pool is gone, its pods may still exist.
            let pool = PoolView { name: pod.pool.clone(), leftover: true, ..PoolView::default() };
            instances.add_pool(set, pool);
            instances.add_pod(pod, &observed, &template, cx);
        }
        instances.leftovers = instances.leftovers(&controlled, owner);
        instances
    }

    /// Adds a pool, unless it is already known.
    fn add_pool(&mut self, key: ObjectKey, pool: PoolView) {
        if let Entry::Vacant(entry) = self.pools.entry(key) {
            let set = entry.key().name.to_string();
            entry.insert(pool.name.clone());
            self.shard.pools.push(PoolView { set, ..pool });
        }
    }

    /// The current template of a pool. Its revision is unknown while the status of any StatefulSet may be outdated.
    fn template(&self, set: &ObjectKey, cx: &Context, manifests: &[Manifest]) -> PodTemplate {
        let workload = cx.objects.get(set).filter(|set| self.settled && set.workload.current);
        let manifest = manifests.iter().find(|manifest| manifest.key() == *set);
        PodTemplate {
            revision: workload.and_then(|set| set.revision),
            images: manifest.map(images).unwrap_or_default(),
        }
    }

    /// Adds a pod, and compares it with its template.
    fn add_pod(&mut self, pod: PodView, observed: &Observed, template: &PodTemplate, cx: &Context) {
        let Some(instance) = &observed.instance else { return };
        let outdated = template.outdated(observed, instance);
        if outdated.is_none() && template.revision.is_some() {
            self.rewritten.extend(template.rewritten(&pod.name, instance));
        }
        self.shard.pods.push(PodView {
            ready_for: cx.readiness.ready_for(&pod.uid),
            terminating: pod.terminating || cx.ended_pods.contains(&pod.uid),
            outdated,
            ..pod
        });
    }

    /// Objects that a pool still needs while it is being removed.
    fn leftovers(&self, controlled: &[(ObjectKey, Observed)], owner: &MultiShard) -> Vec<ObjectKey> {
        let wanted = |pool: &str| owner.spec.pools.iter().any(|wanted| wanted.name == pool);
        let populated = |pool: &str| {
            self.shard.pods.iter().any(|pod| pod.pool == pool)
                || self.shard.pools.iter().any(|known| known.name == pool && self.shard.existing(known) > 0)
        };
        let of_pool = |(_, observed): &&(ObjectKey, Observed)| {
            observed.labels.get(labels::POOL).is_some_and(|pool| !wanted(pool) && populated(pool))
        };
        controlled.iter().filter(of_pool).map(|(key, _)| key.clone()).collect()
    }

    /// True if the status of every StatefulSet describes its current template, and each pool has the desired number
    /// of replicas.
    pub fn is_settled(&self) -> bool {
        self.settled && self.shard.pools.iter().all(|pool| pool.current == Some(pool.desired))
    }

    /// The input of the planner.
    pub fn view(&self, roles: &Roles, without_primary: WithoutPrimary) -> ShardView {
        let mut shard = ShardView { roles_known: is_led(roles), without_primary, ..self.shard.clone() };
        for pod in &mut shard.pods {
            pod.membership = membership(&pod.name, roles, shard.roles_known);
            pod.stopped = is_stopped(&pod.name, roles);
        }
        shard
    }

    /// The pool of a StatefulSet.
    pub fn pool_of(&self, key: &ObjectKey) -> Option<&String> {
        self.pools.get(key)
    }

    /// Number of instances that exist or are wanted.
    pub fn expected(&self) -> i32 {
        self.shard.pools.iter().map(|pool| self.shard.expected(pool)).sum()
    }

    /// Objects that are no longer wanted, but belong to pools and instances that still exist.
    pub fn kept(&self) -> Vec<ObjectKey> {
        let namespace = self.pools.keys().next().map(|set| set.namespace.as_str()).unwrap_or_default();
        let service = |pod: String| ObjectKey::new("Service", namespace, &pod);
        self.leftovers.iter().cloned().chain(self.shard.pod_names().into_iter().map(service)).collect()
    }

    /// Containers that have had another image since they were created, because the platform rewrites it.
    pub fn rewritten(&self) -> Vec<String> {
        self.rewritten.clone()
    }
}

impl PodTemplate {
    /// Reason to replace a pod. None if it is up to date.
    fn outdated(&self, pod: &Observed, instance: &Instance) -> Option<Outdated> {
        if self.revision.is_some() && pod.revision != self.revision {
            return Some(Outdated::Template);
        }
        let other_images = self.other_images(instance);
        let edited = other_images.into_iter().find(|container| instance.edited.contains(*container));
        edited.map(|container| Outdated::Image(container.to_owned()))
    }

    /// Describes the containers of an up-to-date pod that run another image.
    fn rewritten(&self, pod: &str, instance: &Instance) -> Vec<String> {
        let describe =
            |container: &str| format!("{container} of pod {pod} runs {}", instance.images[container]);
        self.other_images(instance).into_iter().map(describe).collect()
    }

    /// The containers of an instance that run another image than the template has. Ignores containers that others
    /// have added.
    fn other_images<'a>(&'a self, instance: &Instance) -> Vec<&'a str> {
        let differs = |(container, image): &(&String, &String)| {
            instance.images.get(*container).is_some_and(|runs| runs != *image)
        };
        self.images.iter().filter(differs).map(|(container, _)| container.as_str()).collect()
    }
}

/// The pods that exist or are wanted.
pub struct Expected {
    /// Their names.
    pub names: BTreeSet<String>,
    /// Names of terminating pods that are no longer wanted.
    pub leaving: BTreeSet<String>,
    /// Number of ready pods.
    pub ready: usize,
}

impl Expected {
    /// Collects the pods of a shard.
    pub fn of(shard: &MultiShard, cx: &Context) -> Self {
        let instances = Instances::of(shard, cx, &[]);
        let ready = instances.shard.pods.iter().filter(|pod| pod.ready).count();
        Self { ready, names: instances.shard.pod_names(), leaving: instances.shard.leaving() }
    }
}

/// The pods of a shard.
pub fn pods(owner: &MultiShard, cx: &Context) -> Vec<(ObjectKey, Observed)> {
    let labels = Labels::of_shard(&owner.spec.names()).selector();
    cx.objects.labeled(owner.namespace_str(), "Pod", &labels)
}

/// The images of a workload's containers, by name.
fn images(manifest: &Manifest) -> BTreeMap<String, String> {
    manifest.containers().map(|(name, image)| (name.to_owned(), image.to_owned())).collect()
}

/// True if the shard has a primary that serves writes.
pub fn is_led(roles: &Roles) -> bool {
    roles.primary.is_some() && roles.serving_writes == Truth::True
}

/// Role of a pod for the planner. A pod without a registered pooler is detached. If its pooler does not answer, the
/// role is unknown.
fn membership(pod: &str, roles: &Roles, known: bool) -> Membership {
    let Some(member) = roles.members.get(pod) else {
        return if known { Membership::Detached } else { Membership::Unknown };
    };
    match member.role {
        Some(Role::Primary) => Membership::Primary,
        Some(Role::Standby) if roles.has_joined(pod) => Membership::Joined,
        Some(Role::Standby) => Membership::Detached,
        // PostgreSQL refuses the pooler's password, so this instance cannot be made to follow a primary.
        None if known && member.locked_out => Membership::Detached,
        None => Membership::Unknown,
    }
}

/// True if PostgreSQL of a pod has data but does not run. False for a primary, because it may be the only one with
/// the newest commits.
fn is_stopped(pod: &str, roles: &Roles) -> bool {
    roles.members.get(pod).is_some_and(|member| member.stopped && member.role != Some(Role::Primary))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::topology::PoolerState;

    #[test]
    fn instances_without_an_answer_have_an_unknown_role() {
        let member = |role, joined| PoolerState {
            role,
            streaming: joined,
            in_cohort: joined,
            ..PoolerState::default()
        };
        let members = [
            ("primary", member(Some(Role::Primary), false)),
            ("joined", member(Some(Role::Standby), true)),
            ("apart", member(Some(Role::Standby), false)),
            ("silent", member(None, true)),
            ("locked-out", PoolerState { locked_out: true, ..member(None, false) }),
        ];
        let members = members.map(|(pod, member)| (pod.to_owned(), member)).into();
        let roles = Roles { members, ..Roles::default() };
        for (pod, expected) in [
            ("primary", Membership::Primary),
            ("joined", Membership::Joined),
            ("apart", Membership::Detached),
            ("silent", Membership::Unknown),
            ("locked-out", Membership::Detached),
            ("unregistered", Membership::Detached),
        ] {
            assert_eq!(membership(pod, &roles, true), expected, "{pod}");
        }
        for pod in ["locked-out", "unregistered"] {
            assert_eq!(membership(pod, &roles, false), Membership::Unknown, "{pod}");
        }
    }

    #[test]
    fn a_primary_does_not_count_as_stopped() {
        for (role, stopped, expected) in [
            (Some(Role::Standby), true, true),
            (None, true, true),
            (Some(Role::Primary), true, false),
            (Some(Role::Standby), false, false),
        ] {
            let member = PoolerState { role, stopped, ..PoolerState::default() };
            let roles = Roles { members: [("a".to_owned(), member)].into(), ..Roles::default() };
            assert_eq!(is_stopped("a", &roles), expected, "{role:?}, stopped: {stopped}");
            assert!(!is_stopped("unregistered", &roles));
        }
    }
}
