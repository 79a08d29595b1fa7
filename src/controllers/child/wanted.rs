//! The plan of a child: which objects may be applied now, and the next step.

use multigres_planner::Reason;

use crate::build::Manifest;
use crate::controllers::topo_server::observation::EtcdObservation;
use crate::observe::{ObjectKey, Observed};
use crate::rollout::{RolloutPlan, RolloutStep};
use crate::status::{ConditionState, Trouble};
use crate::topology::Roles;

/// The objects of a child that may be applied now, and the next step.
#[derive(Clone, Debug, Default)]
pub struct ChildPlan {
    /// The result of the rollout planner.
    pub rollout: RolloutPlan,
    /// Manifests to apply.
    pub manifests: Vec<Manifest>,
    /// Objects of a drill. If they cannot be applied, nothing else is affected.
    pub drill: Vec<Manifest>,
    /// Objects that are no longer wanted but still needed.
    pub kept: Vec<ObjectKey>,
    /// The roles, if the topology was asked.
    pub roles: Option<Roles>,
    /// True if all pods match their templates, and none must be replaced or removed.
    pub is_settled: bool,
    /// Containers whose image was changed by the platform when they were created.
    pub rewritten: Vec<String>,
    /// State of the shard's restore, if there is one.
    pub restore: RestoreReport,
    /// The observed state of etcd, for a TopoServer.
    pub etcd: EtcdObservation,
}

/// State of a shard's restore.
#[derive(Clone, Debug, Default)]
pub struct RestoreReport {
    /// The condition `Restored`.
    pub condition: Option<ConditionState>,
    /// Reason why there are no pods yet.
    pub trouble: Option<Trouble>,
}

impl ChildPlan {
    /// A plan that applies all manifests as they were built.
    pub fn unrestricted(manifests: &[Manifest]) -> Self {
        Self { manifests: manifests.to_vec(), ..Self::default() }
    }

    /// The objects that must exist.
    pub fn wanted(&self) -> Vec<ObjectKey> {
        let manifests = self.manifests.iter().chain(&self.drill);
        manifests.map(Manifest::key).chain(self.kept.iter().cloned()).collect()
    }

    /// Leaves out whatever would add a pod or a volume. Pods that exist are still updated and replaced.
    pub fn hold_new_pods(&mut self, existing: impl Fn(&ObjectKey) -> Option<Observed>) {
        self.manifests.retain_mut(|manifest| {
            if manifest.pod_template().is_none() && manifest.resource.kind != "PersistentVolumeClaim" {
                return true;
            }
            let key = manifest.key();
            // A StatefulSet whose volumes grow is deleted without its pods, and created again.
            let has_pod = |ordinal: &i32| {
                let name = format!("{}-{ordinal}", key.name);
                existing(&ObjectKey::new("Pod", &key.namespace, &name)).is_some()
            };
            let orphans = || (0..manifest.replicas()?).rfind(has_pod).map(|last| last + 1);
            let Some(present) = existing(&key).map(|found| found.workload.desired).or_else(orphans) else {
                // The cache may not show it yet.
                self.kept.push(key);
                return false;
            };
            if manifest.replicas().is_some_and(|replicas| replicas > present) {
                manifest.set_replicas(present);
            }
            true
        });
    }

    /// Reason and message of the pending work.
    pub fn awaits(&self) -> Option<(Reason, String)> {
        let wait = self.rollout.wait.as_ref().map(|wait| (wait.reason, wait.message.clone()));
        let under_way = || match self.rollout.step.as_ref()? {
            RolloutStep::Evict { pod, why, .. } => {
                Some((Reason::RollingOut, format!("pod {pod} is being evicted: {why}")))
            }
            RolloutStep::Delete { pod, why, .. } => {
                Some((Reason::RollingOut, format!("pod {pod} is being deleted: {why}")))
            }
            RolloutStep::RemoveFromCohort { pod, why } => {
                Some((Reason::ScalingDown, format!("pod {pod} is being removed from the cohort: {why}")))
            }
            RolloutStep::Remove { why, .. } => Some((Reason::ScalingDown, why.clone())),
        };
        wait.or_else(under_way)
    }
}

/// The objects of a Job that must be created: its volume and the Job itself, or only the volume if it could not be
/// created before. Empty while the volume of an earlier Job is being deleted.
pub fn missing(objects: Vec<Manifest>, has_job: bool, volume: Option<&Observed>) -> Vec<Manifest> {
    let is_missing = |manifest: &Manifest| match volume {
        Some(volume) => !has_job && !volume.deleting,
        None => !has_job || manifest.resource.kind == "PersistentVolumeClaim",
    };
    objects.into_iter().filter(is_missing).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::build::{Build, Environment, restore};

    #[test]
    fn held_workloads_do_not_grow_and_are_not_deleted() {
        let cluster = serde_saphyr::from_str(include_str!("../../../tests/samples/two-cells.yaml")).unwrap();
        let shard = multigres_crds::resolve::shards(&cluster).next().unwrap();
        let manifests = shard.build(&Environment::default());
        for (existing, expected) in [(None, &[][..]), (Some(0), &[0, 0, 0]), (Some(2), &[1, 1, 1])] {
            let mut plan = ChildPlan::unrestricted(&manifests);
            let set = |replicas| json!({"kind": "StatefulSet", "spec": {"replicas": replicas}});
            plan.hold_new_pods(|_| existing.map(|replicas: i32| Observed::project(&set(replicas))));
            assert_eq!(plan.manifests.iter().filter_map(Manifest::replicas).collect::<Vec<_>>(), expected);
            assert_eq!(plan.wanted().len(), manifests.len());
        }
        let mut plan = ChildPlan::unrestricted(&manifests);
        plan.hold_new_pods(|key| (key.kind == "Pod").then(|| Observed::project(&json!({"kind": "Pod"}))));
        assert_eq!(plan.manifests.iter().filter_map(Manifest::replicas).collect::<Vec<_>>(), [1, 1, 1]);
    }

    #[test]
    fn a_job_gets_a_volume_of_its_own() {
        let cluster = serde_saphyr::from_str(include_str!("../../../tests/samples/two-cells.yaml")).unwrap();
        let shard = multigres_crds::resolve::shards(&cluster).next().unwrap();
        let volume = |metadata: Value| {
            Observed::project(&json!({ "kind": "PersistentVolumeClaim", "metadata": metadata }))
        };
        let (live, ending) =
            (volume(json!({})), volume(json!({ "deletionTimestamp": "2026-11-30T02:00:00Z" })));
        for (has_job, volume, expected) in [
            (false, None, &["PersistentVolumeClaim", "Job"][..]),
            (false, Some(&live), &["PersistentVolumeClaim", "Job"]),
            // The pods of an earlier Job keep it.
            (false, Some(&ending), &[]),
            // It could not be created together with the Job.
            (true, None, &["PersistentVolumeClaim"]),
            (true, Some(&live), &[]),
        ] {
            let missing = missing(restore::drill(&shard), has_job, volume);
            let kinds: Vec<&str> = missing.iter().map(|manifest| manifest.resource.kind.as_str()).collect();
            assert_eq!(kinds, expected, "{has_job} {volume:?}");
        }
    }
}
