//! Decides if the successor of a pod fits into the quotas of its namespace. Pure.

use k8s_openapi::api::core::v1::{PodSpec, ResourceQuota};

use super::{amount, nanos, requested};

/// A pod that ends, and the pods that follow it.
#[derive(Clone, Copy)]
pub struct Change<'a> {
    /// The pod that ends.
    pub old: &'a PodSpec,
    /// Its successor.
    pub new: &'a PodSpec,
    /// Number of pods like the new one.
    pub count: i32,
    /// True if a LimitRange may give them the requests and limits that they lack.
    pub has_defaults: bool,
}

impl Change<'_> {
    /// True if the new pod requests more than the old one leaves.
    pub fn grows(&self) -> bool {
        ["cpu", "memory"].iter().any(|name| requested(self.new, name) > requested(self.old, name))
    }

    /// The first resource for which a quota would refuse a new pod. A quota with scopes may not apply, and is ignored.
    pub fn refused_by<'q>(&self, quota: &'q ResourceQuota) -> Option<&'q String> {
        quota.spec.as_ref().filter(|spec| spec.scopes.is_none() && spec.scope_selector.is_none())?;
        let status = quota.status.as_ref()?;
        let is_refused = |resource: &str, hard: i128| {
            let (old, new) = (share(self.old, resource)?, share(self.new, resource)?);
            // A quota refuses a pod that does not state the resource.
            let new = if new == 0 && self.has_defaults { old } else { new };
            let used = status.used.as_ref()?.get(resource).map_or(0, nanos);
            Some((new == 0 && !self.has_defaults) || used - old + new * i128::from(self.count) > hard)
        };
        let mut limits = status.hard.iter().flatten();
        Some(limits.find(|(resource, hard)| is_refused(resource, nanos(hard)) == Some(true))?.0)
    }
}

/// The amount that a pod takes of a resource of a quota. None for other resources.
fn share(pod: &PodSpec, resource: &str) -> Option<i128> {
    match resource.split_once('.').unwrap_or(("requests", resource)) {
        (_, "pods" | "count/pods") => Some(1_000_000_000),
        ("requests", name @ ("cpu" | "memory")) => Some(requested(pod, name)),
        ("limits", name @ ("cpu" | "memory")) => {
            Some(amount(pod, name, |resources| resources.limits.as_ref()))
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn a_quota_refuses_what_the_old_pod_does_not_leave_room_for() {
        let pod = |cpu: &str| {
            from_value(json!({"containers": [{"name": "c", "resources": {"requests": {"cpu": cpu}}}]}))
                .unwrap()
        };
        for (resource, used, hard, cpu, count, has_defaults, is_refused) in [
            ("pods", "2", "2", "1", 1, false, false),
            ("count/pods", "2", "3", "1", 3, false, true),
            ("pods", "3", "2", "1", 1, false, true),
            ("requests.cpu", "3", "4", "2", 1, false, false),
            ("cpu", "3", "4", "2001m", 1, false, true),
            ("limits.cpu", "0", "4", "1", 1, false, true),
            ("limits.cpu", "0", "4", "1", 1, true, false),
            ("requests.storage", "9", "4", "1", 1, false, false),
        ] {
            let mut quota: ResourceQuota = from_value(
                json!({"spec": {}, "status": {"used": {resource: used}, "hard": {resource: hard}}}),
            )
            .unwrap();
            let change = Change { old: &pod("1"), new: &pod(cpu), count, has_defaults };
            assert_eq!(change.refused_by(&quota).is_some(), is_refused, "{resource} {used}/{hard} {cpu}");
            quota.spec = from_value(json!({"scopes": ["BestEffort"]})).unwrap();
            assert_eq!(change.refused_by(&quota), None);
        }
    }
}
