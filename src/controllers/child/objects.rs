//! Applies the objects of an owner, and deletes those that the owner no longer wants.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::Pod;
use kube::Resource;
use kube::api::ApiResource;
use multigres_crds::labels::{self, Component};

use super::wanted::Wanted;
use super::{Context, volumes};
use crate::apply::{Applied, ApplyError, Keeps, Outcome, OwnerReference, Version};
use crate::build::Manifest;
use crate::events::EventReason;
use crate::observe::ObjectKey;
use crate::status::Trouble;

/// Result of applying an owner's manifests.
#[derive(Debug, Default)]
pub struct Application {
    /// Problems that occurred.
    pub troubles: Vec<Trouble>,
    /// Fields that differ from the spec and cannot be changed.
    pub immutable: Vec<String>,
    /// Objects that do not match the spec because of these problems.
    pub failed: Vec<ObjectKey>,
    /// Objects that exist although the caches do not contain them yet.
    pub uncached: Vec<ObjectKey>,
    /// Versions that the API server has reported. The caches may still show older ones.
    pub versions: BTreeMap<ObjectKey, Version>,
}

impl Application {
    fn add_failure(&mut self, key: &ObjectKey, trouble: Trouble) {
        self.troubles.push(trouble);
        self.failed.push(key.clone());
    }
}

/// Applies all manifests of an owner. If one fails, the others are still applied.
pub async fn apply<'a, K>(
    owner: &K,
    cx: &Context,
    manifests: impl IntoIterator<Item = &'a Manifest>,
) -> Application
where
    K: Resource<DynamicType = ()>,
{
    apply_keeping(owner, cx, manifests, |_| Keeps::Nothing).await
}

/// Like [`apply`], but existing objects keep some parts.
pub async fn apply_keeping<'a, K>(
    owner: &K,
    cx: &Context,
    manifests: impl IntoIterator<Item = &'a Manifest>,
    keeps: impl Fn(&Manifest) -> Keeps,
) -> Application
where
    K: Resource<DynamicType = ()>,
{
    let reference = OwnerReference::to(owner);
    let (mut result, mut created, mut total) = (Application::default(), 0, 0);
    for manifest in manifests {
        total += 1;
        let key = manifest.key();
        let seen = cx.objects.get(&key);
        if seen.is_none() && cx.applier.is_just_created(manifest, &reference.uid) {
            result.uncached.push(key);
            continue;
        }
        match cx.applier.ensure_keeping(keeps(manifest), manifest, &reference, seen.as_ref().into()).await {
            Ok(Applied { outcome, immutable, version }) => {
                result.versions.extend(version.map(|version| (key.clone(), version)));
                if immutable.is_empty() {
                    result.troubles.extend(volumes::catch_up(cx, manifest).await.err());
                } else {
                    grow_or_report(&immutable, manifest, cx, &mut result).await;
                }
                result.troubles.extend(volumes::label_claims(cx, manifest).await.err());
                outcome.count(&cx.metrics, &key.kind);
                match outcome {
                    Outcome::Created => created += 1,
                    Outcome::Reverted(fields) => publish_drift_reverted(owner, cx, &key, &fields).await,
                    Outcome::Unchanged | Outcome::Updated => {}
                }
                if seen.is_none() {
                    result.uncached.push(key);
                }
            }
            // No other object can be created in this namespace either, and the existing ones are deleted with it.
            Err(error @ ApplyError::NamespaceTerminating(_)) => {
                tracing::debug!(object = %key, "not created: its namespace is being deleted");
                result.add_failure(&key, Trouble::from(&error));
                break;
            }
            Err(error) => {
                tracing::warn!(object = %key, %error, "not applied");
                result.add_failure(&key, Trouble::from(&error));
            }
        }
    }
    // The Event of a cluster already announces its new children.
    if created > 0 && !(created == total && cx.statuses.is_new_child(owner)) {
        let note = format!("Created {created} of {total} objects");
        if created == total {
            cx.events.once(owner, EventReason::Created, note).await;
        } else {
            cx.events.normal(owner, EventReason::Created, note).await;
        }
    }
    result
}

/// Applies changes to the volumes of an object. If Kubernetes allows none, adds the immutable fields to the result.
async fn grow_or_report(immutable: &[String], manifest: &Manifest, cx: &Context, result: &mut Application) {
    let key = manifest.key();
    match volumes::grow(cx, manifest).await {
        Ok(true) => {}
        Ok(false) => result.immutable.extend(immutable.iter().map(|field| format!("{key}: {field}"))),
        Err(trouble) => result.add_failure(&key, trouble),
    }
}

/// The annotation that `kubectl rollout restart` sets, as it appears in a JSON pointer.
const RESTARTED_AT: &str = "kubectl.kubernetes.io~1restartedAt";

/// Publishes that an edit was reverted, with the names of the fields.
async fn publish_drift_reverted<K>(about: &K, cx: &Context, key: &ObjectKey, fields: &str)
where
    K: Resource<DynamicType = ()>,
{
    tracing::info!(object = %key, fields, "reverted");
    let hint = if fields.contains(RESTARTED_AT) {
        "; to restart pods, set spec.restartedAt of the MultigresCluster"
    } else {
        ""
    };
    let note = format!("{key} was edited by somebody else and reverted: {fields}{hint}");
    cx.events.warning(about, EventReason::DriftReverted, note).await;
}

/// Deletes the objects that an owner controls but no longer wants.
pub async fn prune_objects(cx: &Context, wanted: &Wanted, uid: &str) -> Vec<Trouble> {
    let mut troubles = Vec::new();
    let wanted = wanted.keys();
    cx.applier.keep_only(uid, &wanted);
    for (key, observed) in cx.objects.controlled_by(uid) {
        if wanted.contains(&key) || observed.deleting {
            continue;
        }
        let Some(resource) = workload_kinds().into_iter().find(|resource| resource.kind == key.kind) else {
            continue;
        };
        tracing::info!(object = %key, "deleting an object that the spec no longer contains");
        if let Err(error) = cx.applier.delete(&resource, &key, &observed).await {
            troubles.push(Trouble::from(&error));
        }
    }
    troubles
}

/// All kinds that are watched for the children, with their label selectors.
pub fn watched_kinds() -> Vec<(ApiResource, String)> {
    let objects = workload_kinds().into_iter().map(|kind| (kind, labels::CLUSTER.to_owned()));
    let instances = format!("{},{}={}", labels::CLUSTER, labels::COMPONENT, Component::MultiPooler.as_str());
    objects.chain([(ApiResource::erase::<Pod>(&()), instances)]).collect()
}

/// The kinds of objects that are created for children.
pub fn workload_kinds() -> Vec<ApiResource> {
    use k8s_openapi::api::apps::v1::{Deployment, StatefulSet};
    use k8s_openapi::api::batch::v1::Job;
    use k8s_openapi::api::core::v1::{ConfigMap, PersistentVolumeClaim, Service};
    use k8s_openapi::api::networking::v1::NetworkPolicy;
    use k8s_openapi::api::policy::v1::PodDisruptionBudget;
    vec![
        ApiResource::erase::<Deployment>(&()),
        ApiResource::erase::<StatefulSet>(&()),
        ApiResource::erase::<Service>(&()),
        ApiResource::erase::<ConfigMap>(&()),
        ApiResource::erase::<PodDisruptionBudget>(&()),
        ApiResource::erase::<NetworkPolicy>(&()),
        ApiResource::erase::<PersistentVolumeClaim>(&()),
        ApiResource::erase::<Job>(&()),
    ]
}
