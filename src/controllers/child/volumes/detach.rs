//! Removes a StatefulSet from the owners of its claims before it is recreated.
//!
//! With `whenDeleted: Delete`, the StatefulSet controller makes the set the owner of its claims. If this happens
//! just before the set is deleted with orphaning, the garbage collector does not know these claims as dependents
//! yet. Later it finds claims whose owner is gone, and deletes the data of running instances.

use std::time::Duration;

use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::OwnerReference;
use kube::ResourceExt;
use kube::api::{Api, ListParams, Patch, PatchParams};
use multigres_crds::v1alpha1::Retention;
use serde_json::json;
use tokio::time::{sleep, timeout};

use crate::apply::MANAGER;

/// Longest time to wait until the StatefulSet no longer owns its claims. It usually takes milliseconds.
const DETACH_TIMEOUT: Duration = Duration::from_secs(10);
const CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// Waits until a StatefulSet owns none of its claims and will not own them again. Returns false after a timeout.
pub async fn detach(
    sets: &Api<StatefulSet>,
    claims: &Api<PersistentVolumeClaim>,
    selector: &str,
    set: &StatefulSet,
) -> kube::Result<bool> {
    let (name, uid) = (set.name_any(), set.uid());
    let detached = async {
        loop {
            let Some(set) = sets.get_opt(&name).await?.filter(|set| set.uid() == uid) else { return Ok(()) };
            if !retains(&set) {
                let policy = json!({ "whenDeleted": Retention::Retain.as_str() });
                let patch = json!({ "spec": { "persistentVolumeClaimRetentionPolicy": policy } });
                sets.patch(&name, &patch_params(), &Patch::Merge(patch)).await?;
            } else if is_settled(&set) && remove_from_owners(claims, selector, &set).await? {
                return Ok(());
            }
            sleep(CHECK_INTERVAL).await;
        }
    };
    timeout(DETACH_TIMEOUT, detached).await.map_or(Ok(false), |detached| detached.map(|()| true))
}

/// Removes the set from the owners of its claims. The StatefulSet controller itself does this only for claims of
/// existing pods. Returns true if there was nothing to remove.
async fn remove_from_owners(
    claims: &Api<PersistentVolumeClaim>,
    selector: &str,
    set: &StatefulSet,
) -> kube::Result<bool> {
    let found = claims.list_metadata(&ListParams::default().labels(selector)).await?;
    let mut is_done = true;
    for claim in &found.items {
        let others = other_owners(claim.owner_references(), set);
        if others.len() == claim.owner_references().len() {
            continue;
        }
        is_done = false;
        // Write the whole list, and only if it has not changed since it was read.
        let metadata = json!({ "resourceVersion": claim.resource_version(), "ownerReferences": others });
        let patch = Patch::Merge(json!({ "metadata": metadata }));
        match claims.patch(&claim.name_any(), &patch_params(), &patch).await {
            Err(kube::Error::Api(status)) if [404, 409].contains(&status.code) => {}
            result => drop(result?),
        }
    }
    Ok(is_done)
}

fn patch_params() -> PatchParams {
    PatchParams { field_manager: Some(format!("{MANAGER}-detach")), ..PatchParams::default() }
}

fn retains(set: &StatefulSet) -> bool {
    let spec = set.spec.as_ref();
    let policy = spec.and_then(|spec| spec.persistent_volume_claim_retention_policy.as_ref());
    policy
        .and_then(|policy| policy.when_deleted.as_deref())
        .is_none_or(|policy| policy == Retention::Retain.as_str())
}

/// True if the StatefulSet controller has processed the current spec, so it no longer acts on an earlier one.
fn is_settled(set: &StatefulSet) -> bool {
    let observed = set.status.as_ref().and_then(|status| status.observed_generation);
    observed >= set.metadata.generation
}

/// The owners except this set.
fn other_owners<'o>(owners: &'o [OwnerReference], set: &StatefulSet) -> Vec<&'o OwnerReference> {
    owners.iter().filter(|owner| Some(&owner.uid) != set.metadata.uid.as_ref()).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;

    fn set(policy: &Value, generation: i64, observed: Option<i64>) -> StatefulSet {
        serde_json::from_value(json!({
            "metadata": { "uid": "s", "generation": generation },
            "spec": { "persistentVolumeClaimRetentionPolicy": policy },
            "status": { "observedGeneration": observed, "replicas": 0 },
        }))
        .unwrap()
    }

    #[test]
    fn a_statefulset_is_deleted_only_once_it_retains_its_claims() {
        for (policy, expected) in [
            (json!({ "whenDeleted": "Delete" }), false),
            (json!({ "whenDeleted": "Retain", "whenScaled": "Delete" }), true),
            (Value::Null, true),
        ] {
            assert_eq!(retains(&set(&policy, 1, None)), expected, "{policy}");
        }
        for (observed, expected) in [(None, false), (Some(1), false), (Some(2), true)] {
            assert_eq!(is_settled(&set(&Value::Null, 2, observed)), expected, "{observed:?}");
        }
    }

    #[test]
    fn other_owners_of_a_claim_are_kept() {
        let owner = |uid: &str| OwnerReference { uid: uid.to_owned(), ..OwnerReference::default() };
        let owners = [owner("s"), owner("t")];
        assert_eq!(other_owners(&owners, &set(&Value::Null, 1, None)), [&owner("t")]);
    }
}
