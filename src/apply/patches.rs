//! Changes of single fields of objects that have no manifest, or that must not get all of it now.

use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::Pod;
use kube::api::{Api, ApiResource, DynamicObject, Patch, PatchParams};
use multigres_crds::labels;
use multigres_crds::v1alpha1::Retention;
use serde_json::{Value, json};

use super::{Applier, ApplyError, MANAGER, Version, is_gone, patch_params, raw};
use crate::build::{Manifest, agent};
use crate::observe::{ObjectKey, Observed};

/// Field of a StatefulSet that decides if the claims of removed pods are kept.
const RETENTION_POLICY: &str = "persistentVolumeClaimRetentionPolicy";

impl Applier {
    /// Removes the controller reference of an owner from an object, and changes nothing else.
    pub async fn release(
        &self,
        resource: &ApiResource,
        key: &ObjectKey,
        owner_uid: &str,
    ) -> Result<(), ApplyError> {
        self.verified.remove(owner_uid, key);
        let api = self.api(resource, &key.namespace);
        let Some(live) = self.live(&api, key).await? else { return Ok(()) };
        let owners = live["metadata"]["ownerReferences"].as_array().into_iter().flatten();
        let others: Vec<&Value> = owners.filter(|owner| owner["uid"] != owner_uid).collect();
        // Custom resources have no strategic merge. So write the whole list, and only if the object has not changed
        // since it was read.
        let patch = json!({ "metadata": {
            "resourceVersion": live["metadata"]["resourceVersion"],
            "ownerReferences": others,
            "labels": { labels::MANAGED: "false" },
        }});
        self.merge(&api, key, "release", patch).await.map(drop)
    }

    /// Sets the replicas of a StatefulSet that is no longer wanted. Its volumes are kept if its policy keeps them
    /// when it is deleted.
    pub async fn scale(&self, key: &ObjectKey, observed: &Observed, replicas: i32) -> Result<(), ApplyError> {
        self.forget_observed(observed, key);
        let api = self.api(&ApiResource::erase::<StatefulSet>(&()), &key.namespace);
        let Some(live) = self.live(&api, key).await? else { return Ok(()) };
        self.merge(&api, key, "scale", scale_patch(&live, replicas)).await.map(drop)
    }

    /// Stops the pods of a workload or a Job, and notes their number on it. Its volumes stay.
    pub async fn stop(
        &self,
        resource: &ApiResource,
        key: &ObjectKey,
        observed: &Observed,
    ) -> Result<(), ApplyError> {
        self.forget_observed(observed, key);
        let api = self.api(resource, &key.namespace);
        let Some(live) = self.live(&api, key).await? else { return Ok(()) };
        self.merge(&api, key, "rest", stop_patch(&key.kind, &live)).await.map(drop)
    }

    /// Undoes [`Self::stop`].
    pub async fn start(
        &self,
        resource: &ApiResource,
        key: &ObjectKey,
        observed: &Observed,
    ) -> Result<(), ApplyError> {
        self.forget_observed(observed, key);
        let api = self.api(resource, &key.namespace);
        let live = self.live(&api, key).await?;
        let Some(replicas) = live.as_ref().and_then(awake_replicas) else { return Ok(()) };
        let spec =
            if key.kind == "Job" { json!({ "suspend": false }) } else { json!({ "replicas": replicas }) };
        let patch = json!({ "metadata": { "labels": { labels::AWAKE_REPLICAS: null } }, "spec": spec });
        self.merge(&api, key, "rest", patch).await.map(drop)
    }

    /// Merges fields into the spec of a child, unless the API server shows them already. Returns its version, or None
    /// if it does not exist.
    pub async fn amend(
        &self,
        resource: &ApiResource,
        key: &ObjectKey,
        owner_uid: &str,
        purpose: &str,
        fields: Value,
    ) -> Result<Option<Version>, ApplyError> {
        self.verified.remove(owner_uid, key);
        let api = self.api(resource, &key.namespace);
        let Some(mut live) = self.live(&api, key).await? else { return Ok(None) };
        let mut spec = live["spec"].clone();
        json_patch::merge(&mut spec, &fields);
        if spec != live["spec"] {
            live = self.merge(&api, key, purpose, json!({ "spec": fields })).await?;
        }
        Ok(Some(Version::of(&live)))
    }

    /// Merges fields into a user's object, and returns it. Like defaults, they have no field manager, with which a later
    /// server-side apply would conflict.
    pub async fn add_defaults(
        &self,
        resource: &ApiResource,
        key: &ObjectKey,
        patch: Value,
    ) -> Result<Value, ApplyError> {
        let api = self.api(resource, &key.namespace);
        let stored = self.call(key, api.patch(&key.name, &patch_params(), &Patch::Merge(patch))).await?;
        self.disown_updates(&api, key, raw(stored)).await
    }

    /// Gives a Service the labels and the selector of a manifest, in one request.
    pub async fn select(&self, manifest: &Manifest, observed: &Observed) -> Result<(), ApplyError> {
        let (key, body) = (manifest.key(), &manifest.body);
        self.forget_observed(observed, &key);
        let (labels, selector) = (&body["metadata"]["labels"], &body["spec"]["selector"]);
        let patch = json!({ "metadata": { "labels": labels }, "spec": { "selector": selector } });
        self.route(&manifest.resource, &key, patch).await
    }

    /// Sets or removes a label of a pod, by which a Service or a person selects it.
    pub async fn label_pod(
        &self,
        key: &ObjectKey,
        label: &str,
        value: Option<&str>,
    ) -> Result<(), ApplyError> {
        self.route(
            &ApiResource::erase::<Pod>(&()),
            key,
            json!({ "metadata": { "labels": { label: value } } }),
        )
        .await
    }

    /// Sets or removes annotations of a pod.
    pub async fn annotate_pod(&self, key: &ObjectKey, annotations: Value) -> Result<(), ApplyError> {
        let patch = json!({ "metadata": { "annotations": annotations } });
        self.route(&ApiResource::erase::<Pod>(&()), key, patch).await
    }

    /// Lets a pod copy the agent from another image than its workload has.
    pub async fn set_agent_image(&self, key: &ObjectKey, image: &str) -> Result<(), ApplyError> {
        let params = PatchParams { field_manager: Some(agent::LENDER.to_owned()), ..PatchParams::default() };
        let patch = json!({ "spec": { "initContainers": [{ "name": agent::INSTALL, "image": image }] } });
        let api = self.api(&ApiResource::erase::<Pod>(&()), &key.namespace);
        self.call(key, api.patch(&key.name, &params, &Patch::Strategic(patch))).await.map(drop)
    }

    async fn route(&self, resource: &ApiResource, key: &ObjectKey, patch: Value) -> Result<(), ApplyError> {
        match self.merge(&self.api(resource, &key.namespace), key, "route", patch).await {
            Err(ApplyError::Api { source, .. }) if is_gone(&source) => Ok(()),
            result => result.map(drop),
        }
    }

    /// Changes some fields of an object. The name of the field manager ends with the purpose.
    async fn merge(
        &self,
        api: &Api<DynamicObject>,
        key: &ObjectKey,
        purpose: &str,
        patch: Value,
    ) -> Result<Value, ApplyError> {
        let manager = Some(format!("{MANAGER}-{purpose}"));
        let params = PatchParams { field_manager: manager, ..PatchParams::default() };
        self.call(key, api.patch(&key.name, &params, &Patch::Merge(patch))).await.map(raw)
    }
}

fn awake_replicas(live: &Value) -> Option<i64> {
    live["metadata"]["labels"][labels::AWAKE_REPLICAS].as_str()?.parse().ok()
}

/// With `whenScaled: Delete`, Kubernetes would delete all volumes of a StatefulSet. So the same write changes the policy.
fn stop_patch(kind: &str, live: &Value) -> Value {
    let replicas = awake_replicas(live).or(live["spec"]["replicas"].as_i64()).unwrap_or_default();
    let spec = match kind {
        "Job" => json!({ "suspend": true }),
        "StatefulSet" => {
            json!({ "replicas": 0, RETENTION_POLICY: { "whenScaled": Retention::Retain.as_str() } })
        }
        _ => json!({ "replicas": 0 }),
    };
    json!({ "metadata": { "labels": { labels::AWAKE_REPLICAS: replicas.to_string() } }, "spec": spec })
}

/// Sets the replicas of a StatefulSet that is removed step by step. Kubernetes sees only a scale-down, and would
/// delete the volumes if only `whenScaled` is `Delete`. But `whenDeleted` decides about a removed pool.
fn scale_patch(live: &Value, replicas: i32) -> Value {
    let mut spec = json!({ "replicas": replicas });
    let policy = &live["spec"][RETENTION_POLICY];
    if policy["whenScaled"] == Retention::Delete.as_str()
        && policy["whenDeleted"] != Retention::Delete.as_str()
    {
        spec[RETENTION_POLICY] = json!({ "whenScaled": Retention::Retain.as_str() });
    }
    json!({ "spec": spec })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_volumes_of_a_removed_pool_follow_the_policy_for_deletions() {
        for (deleted, scaled, expected) in [
            ("Retain", "Delete", json!({ "whenScaled": "Retain" })),
            ("Retain", "Retain", Value::Null),
            ("Delete", "Delete", Value::Null),
            ("Delete", "Retain", Value::Null),
        ] {
            let live =
                json!({ "spec": { RETENTION_POLICY: { "whenDeleted": deleted, "whenScaled": scaled } } });
            let patch = scale_patch(&live, 1);
            assert_eq!(patch["spec"]["replicas"], 1);
            assert_eq!(patch["spec"][RETENTION_POLICY], expected, "{deleted} {scaled}");
        }
        assert_eq!(scale_patch(&json!({ "spec": {} }), 0), json!({ "spec": { "replicas": 0 } }));
    }
}
