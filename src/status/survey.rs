//! Summarizes the observed workloads of a child.

use std::collections::BTreeMap;

use multigres_crds::v1alpha1::{RolloutStatus, Truth};

use crate::build::Manifest;
use crate::observe::{ObjectKey, Observed, Workload};

/// Observations of the objects that a child asks for.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Survey {
    /// Objects that do not exist.
    pub missing: Vec<ObjectKey>,
    /// The workloads with their wanted number of pods, including those that do not exist.
    pub workloads: BTreeMap<ObjectKey, Workload>,
}

impl Survey {
    /// Looks up each object.
    pub fn of(manifests: &[Manifest], observed: impl Fn(&ObjectKey) -> Option<Observed>) -> Self {
        let mut survey = Self::default();
        for manifest in manifests {
            let key = manifest.key();
            let observed = observed(&key).filter(|observed| !observed.deleting);
            if let Some(desired) = manifest.replicas() {
                let workload = observed.as_ref().map_or_default(|observed| observed.workload);
                let wanted = Workload { desired, ..workload };
                survey.workloads.insert(key.clone(), wanted);
            }
            if observed.is_none() {
                survey.missing.push(key);
            }
        }
        survey
    }

    /// The workload with a name.
    pub fn workload(&self, name: &str) -> Workload {
        let found = self.workloads.iter().find(|(key, _)| key.name == name);
        found.map_or_default(|(_, workload)| *workload)
    }

    /// The part about the workloads of one kind.
    #[must_use]
    pub fn only(&self, kind: &str) -> Self {
        let mut part = self.clone();
        part.workloads.retain(|key, _| key.kind == kind);
        part
    }

    /// Number of wanted pods.
    pub fn desired(&self) -> i32 {
        self.workloads.values().map(|workload| workload.desired).sum()
    }

    /// Number of ready pods. Of each workload, at most the wanted number is counted.
    pub fn ready(&self) -> i32 {
        self.workloads.values().map(|workload| workload.ready.min(workload.desired)).sum()
    }

    /// True if each workload has a ready pod. Unknown if no pods are wanted.
    pub fn available(&self) -> Truth {
        if self.desired() == 0 {
            return Truth::Unknown;
        }
        let wanted = self.workloads.values().filter(|workload| workload.desired > 0);
        wanted.map(|workload| workload.ready).all(|ready| ready > 0).into()
    }

    /// Describes the first workload with pods that are not ready.
    pub fn not_ready(&self) -> Option<String> {
        let (key, workload) =
            self.workloads.iter().find(|(_, workload)| workload.ready < workload.desired)?;
        Some(format!("{} of {} pods of {key} are ready", workload.ready, workload.desired))
    }

    /// Describes the first workload with outdated pods.
    pub fn not_rolled_out(&self) -> Option<String> {
        let (key, workload) = self.workloads.iter().find(|(_, workload)| workload.is_outdated())?;
        Some(if workload.current {
            let updated = workload.updated.min(workload.desired);
            format!("{updated} of {} pods of {key} are up to date", workload.desired)
        } else {
            format!("{key} was changed and has no current status yet")
        })
    }

    /// Progress of a change to the pods. None if no pod is outdated.
    pub fn rollout(&self, waiting_for: Option<String>) -> Option<RolloutStatus> {
        if !self.workloads.values().any(Workload::is_outdated) {
            return None;
        }
        let of_current = self.workloads.values().filter(|workload| workload.current);
        let updated = of_current.map(|workload| workload.updated.min(workload.desired)).sum();
        Some(RolloutStatus { updated, total: self.desired(), waiting_for })
    }
}
