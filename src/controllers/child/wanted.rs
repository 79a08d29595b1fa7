//! The objects that a child wants now.

use crate::build::Manifest;
use crate::observe::{ObjectKey, Observed};

/// The objects that a child wants now. Its other objects are deleted.
#[derive(Clone, Debug)]
pub struct Wanted {
    /// Manifests to apply.
    pub manifests: Vec<Manifest>,
    /// Objects that stay as they are.
    pub kept: Vec<ObjectKey>,
}

impl Wanted {
    /// All manifests as they were built.
    pub fn all(manifests: &[Manifest]) -> Self {
        Self { manifests: manifests.to_vec(), kept: Vec::new() }
    }

    /// The objects that are not deleted.
    pub fn keys(&self) -> Vec<ObjectKey> {
        self.manifests.iter().map(Manifest::key).chain(self.kept.iter().cloned()).collect()
    }

    /// The objects without those that are held.
    pub fn except(mut self, holds: &Holds) -> Self {
        let is_held = |it: &mut Manifest| {
            holds.kinds.contains(&it.resource.kind.as_str()) || holds.objects.contains(&it.key())
        };
        self.kept.extend(self.manifests.extract_if(.., is_held).map(|manifest| manifest.key()));
        self.kept.extend(holds.objects.iter().cloned());
        self
    }

    /// Holds each object that would add a pod or a volume.
    pub fn hold_new_pods(&mut self, existing: impl Fn(&ObjectKey) -> Option<Observed>) {
        let grows = |it: &mut Manifest| {
            adds_pods(it) && present(it, &existing).is_none_or(|present| it.replicas() > Some(present))
        };
        self.kept.extend(self.manifests.extract_if(.., grows).map(|manifest| manifest.key()));
    }
}

/// The objects that are neither applied nor deleted.
#[derive(Clone, Debug, Default)]
pub struct Holds {
    /// The wanted ones of these kinds.
    pub kinds: Vec<&'static str>,
    /// Single ones.
    pub objects: Vec<ObjectKey>,
}

/// True if an object creates pods, or is a volume.
pub fn adds_pods(manifest: &Manifest) -> bool {
    manifest.pod_template().is_some() || manifest.resource.kind == "PersistentVolumeClaim"
}

/// The replicas that an object has now. None if it does not exist.
pub fn present(manifest: &Manifest, existing: impl Fn(&ObjectKey) -> Option<Observed>) -> Option<i32> {
    let key = manifest.key();
    // A StatefulSet whose volumes grow is deleted without its pods, and created again.
    let has_pod = |ordinal: &i32| {
        existing(&ObjectKey::new("Pod", &key.namespace, &format!("{}-{ordinal}", key.name))).is_some()
    };
    let orphans = || (0..manifest.replicas()?).rfind(has_pod).map(|last| last + 1);
    existing(&key).map(|found| found.workload.desired).or_else(orphans)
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
        for (existing, expected) in [(None, &[][..]), (Some(0), &[]), (Some(1), &[1; 4]), (Some(2), &[1; 4])]
        {
            let mut wanted = Wanted::all(&manifests);
            let set = |replicas| json!({"kind": "StatefulSet", "spec": {"replicas": replicas}});
            wanted.hold_new_pods(|_| existing.map(|replicas: i32| Observed::project(&set(replicas))));
            assert_eq!(wanted.manifests.iter().filter_map(Manifest::replicas).collect::<Vec<_>>(), expected);
            assert_eq!(wanted.keys().len(), manifests.len());
        }
        let mut wanted = Wanted::all(&manifests);
        wanted.hold_new_pods(|key| (key.kind == "Pod").then(|| Observed::project(&json!({"kind": "Pod"}))));
        assert_eq!(wanted.manifests.iter().filter_map(Manifest::replicas).collect::<Vec<_>>(), [1; 4]);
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
            let missing = missing(restore::drill(&shard, &Environment::default()), has_job, volume);
            let kinds: Vec<&str> = missing.iter().map(|manifest| manifest.resource.kind.as_str()).collect();
            assert_eq!(kinds, expected, "{has_job} {volume:?}");
        }
    }
}
