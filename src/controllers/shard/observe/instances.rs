//! Collects the pools and pods of a shard from the caches and its manifests.

use multigres_crds::kind::StoredObject;
use multigres_crds::labels;
use multigres_crds::names;
use multigres_crds::v1alpha1::{MultiShard, PoolType};
use multigres_planner::reload;
use multigres_planner::shard::{Outdated, Pod, Pool};

use crate::build::Manifest;
use crate::build::reload::Configuration;
use crate::controllers::child::Child;
use crate::controllers::shard::Context;
use crate::controllers::shard::instances::joined;
use crate::controllers::shard::logins::superuser;
use crate::observe::{Instance, ObjectKey, Observed};

/// The pools and pods of a shard.
#[derive(Default)]
pub struct Instances {
    pub pools: Vec<Pool>,
    pub pods: Vec<Pod>,
    /// All pods with the labels of the shard.
    pub labeled: Vec<(ObjectKey, Observed)>,
    /// True if the status of a StatefulSet does not describe its current template, or that may not be the one of the spec.
    pub is_stale: bool,
    /// Containers that have had another image since they were created, because the platform rewrites it.
    pub rewritten: Vec<String>,
}

impl Instances {
    /// Collects the pools and pods of a shard. `wanted` is the configuration of its spec.
    pub fn of(
        shard: &MultiShard,
        cx: &Context,
        manifests: &[Manifest],
        wanted: Option<&Configuration>,
    ) -> Self {
        let (names, mut instances) = (shard.spec.names(), Self::default());
        let key = |pool: &str| ObjectKey::new("StatefulSet", shard.namespace_str(), &names.pool(pool));
        for pool in &shard.spec.pools {
            let found = cx.observed(&key(&pool.name)).filter(|found| !found.deleting);
            instances.is_stale |= found.as_ref().is_some_and(|found| !found.workload.current);
            instances.pools.push(Pool {
                name: pool.name.clone(),
                set: names.pool(&pool.name),
                desired: pool.replicas,
                current: found.map(|found| found.workload.desired),
                leftover: false,
                is_read_only: pool.type_ == PoolType::ReadOnly,
                is_preferred: shard.spec.prefers(pool),
            });
        }
        for (key, set) in cx.objects.controlled_by(shard.uid_str()) {
            if let Some(pool) =
                set.labels.get(labels::POOL).filter(|_| key.kind == "StatefulSet" && !set.deleting)
            {
                instances.add_leftover(&names, pool, Some(set.workload.desired));
            }
        }
        let password = superuser::password_version(shard, cx);
        // A root changes if a cluster is corrected before it has data.
        let root = &shard.spec.global_topology.root_path;
        let is_former_root = |other: &String| other != root && *other != names::readers_root(root);
        let labeled = shard.instances(cx);
        let is_applied =
            shard.status.as_ref().and_then(|status| status.observed_generation) == shard.metadata.generation;
        let wanted = wanted.filter(|_| is_applied && !shard.spec.paused);
        for (name, observed) in &labeled {
            let Some((mut pod, instance)) = instance(&names, &name.name, observed) else { continue };
            // If the StatefulSet of a pool is gone, its pods may still exist.
            instances.add_leftover(&names, &pod.pool, None);
            let key = key(&pod.pool);
            let set = cx.objects.get(&key).filter(|set| !instances.is_stale && set.workload.current);
            let manifest = manifests.iter().find(|manifest| manifest.key() == key);
            let revision = set.and_then(|set| set.revision);
            // Containers that others have added are ignored.
            let others: Vec<(&str, &String)> = manifest
                .into_iter()
                .flat_map(Manifest::containers)
                .filter_map(|(name, image)| {
                    Some((name, instance.images.get(name).filter(|runs| *runs != image)?))
                })
                .collect();
            let loaded = cx.memory.with(shard, |known| known.inspection.configuration(&pod).cloned());
            // Its server may have started with the ConfigMap of another template.
            let needs_restart = loaded
                .zip(wanted)
                .is_some_and(|(loaded, wanted)| reload::needs_restart(&loaded, &wanted.digest));
            if revision.is_some() && (observed.revision != revision || needs_restart) {
                pod.outdated = Some(Outdated::Template);
            } else if let Some((name, _)) = others.iter().find(|(name, _)| instance.edited.contains(*name)) {
                pod.outdated = Some(Outdated::Image((*name).to_owned()));
            } else if observed.has_label(labels::POOLER_ROLE, "true")
                && joined::awaits_role(shard, cx, &pod.uid)
            {
                pod.outdated = Some(Outdated::Role);
            } else if revision.is_some() {
                let describe = |(name, image)| format!("{name} of pod {} runs {image}", pod.name);
                instances.rewritten.extend(others.into_iter().map(describe));
            }
            let has_former_root =
                pod.outdated.is_some() && instance.root.as_ref().is_some_and(is_former_root);
            instances.pods.push(Pod {
                ready_for: cx.memory.readiness.ready_for(&pod.uid, cx.clock.moment()),
                is_overdue: instance.placement.is_stuck(cx.clock.now().0),
                is_left_behind: has_former_root
                    || shard.spec.unit && !observed.has_label(labels::UNIT, "true"),
                awaits_handover: observed.has_label(labels::AWAITS_HANDOVER, "true"),
                has_old_password: instance.password_version != password
                    && !observed.has_label(labels::POOLER_ROLE, "true"),
                ..pod
            });
        }
        Self { labeled, is_stale: instances.is_stale || !is_applied, ..instances }
    }

    /// Adds a pool that the spec does not contain, unless it is already known.
    fn add_leftover(&mut self, names: &names::Shard<'_>, name: &str, current: Option<i32>) {
        if self.pools.iter().all(|pool| pool.name != name) {
            let (name, set) = (name.to_owned(), names.pool(name));
            self.pools.push(Pool { name, set, current, leftover: true, ..Pool::default() });
        }
    }
}

/// Reads a pod. Returns None if it is not an instance of the shard. The labels are not enough to decide this, because
/// `kubectl debug --copy-to --keep-labels` copies them. An instance is controlled by the StatefulSet of its pool, or
/// was created by it and orphaned (`--cascade=orphan`).
fn instance<'o>(names: &names::Shard<'_>, name: &str, observed: &'o Observed) -> Option<(Pod, &'o Instance)> {
    let instance = observed.instance.as_deref()?;
    let label = |label: &str| observed.labels.get(label).map(ToString::to_string);
    let (set, ordinal) = name.rsplit_once('-')?;
    let is_made_by_set = match &observed.owner {
        Some(owner) => owner.kind == "StatefulSet" && owner.name == set,
        None => instance.has_own_name_label,
    };
    let pod = Pod {
        name: name.to_owned(),
        uid: observed.uid.clone(),
        pool: label(labels::POOL).filter(|pool| names.pool(pool) == set)?,
        ordinal: ordinal.parse().ok()?,
        cell: label(labels::CELL).unwrap_or_default(),
        ready: instance.ready,
        running: instance.running,
        serving: instance.serving,
        terminating: observed.deleting,
        ..Pod::default()
    };
    is_made_by_set.then_some((pod, instance))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_pods_of_the_stateful_sets_are_instances() {
        let names =
            names::Shard { cluster: "c", database: "d", table_group: "default", shard: "0-inf", version: 1 };
        let set = names.pool("p");
        for (what, suffix, owner, labeled_as, expected) in [
            ("controlled", "10", Some("StatefulSet"), "10", Some(10)),
            ("orphaned", "1", None, "1", Some(1)),
            ("copied by a person", "8", None, "0", None),
            ("copied by another controller", "9", Some("ReplicaSet"), "9", None),
            ("without an ordinal", "debug", Some("StatefulSet"), "debug", None),
            ("of another StatefulSet", "x-0", Some("StatefulSet"), "x-0", None),
        ] {
            let name = format!("{set}-{suffix}");
            let owner =
                owner.map(|kind| json!({ "kind": kind, "controller": true, "uid": "s", "name": set }));
            let labels = json!({ labels::POOL: "p", "statefulset.kubernetes.io/pod-name": format!("{set}-{labeled_as}") });
            let metadata =
                json!({ "name": name, "labels": labels, "ownerReferences": Vec::from_iter(owner) });
            let observed = Observed::project(&json!({ "kind": "Pod", "metadata": metadata }));
            assert_eq!(instance(&names, &name, &observed).map(|(pod, _)| pod.ordinal), expected, "{what}");
        }
    }
}
