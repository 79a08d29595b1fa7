//! Grows volumes. Kubernetes does not allow changes of a StatefulSet's claim templates. So each claim is grown, and
//! the StatefulSet is recreated with the new templates while its pods keep running. The claim of a backup volume is
//! simply grown. Only bound claims can grow, so the others follow once they are bound.

mod detach;
pub mod retention;
mod unbound;
mod used;

use std::sync::Arc;

use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use k8s_openapi::apimachinery::pkg::api::resource::Quantity as Amount;
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt;
use kube::api::{Api, DeleteParams, ListParams, Patch, Preconditions, PropagationPolicy};
use multigres_crds::kind::StoredObject;
use multigres_crds::labels::{self, Labels};
use multigres_crds::names;
use multigres_crds::quantity::Quantity;
use multigres_crds::v1alpha1::{MultiShard, Truth};
use multigres_planner::Reason;
use multigres_planner::shard::Growth;
use serde_json::json;

pub use self::used::{data_claims, has_retained_data, label_used};
use super::Context;
use crate::api_error;
use crate::apply::patch_params;
use crate::build::{DATA, Manifest, data_claim_name};
use crate::observe::{ObjectKey, Observed};
use crate::status::Trouble;

/// Applies changes to volumes that Kubernetes allows. Returns false if there are none.
pub async fn grow(cx: &Context, manifest: &Manifest) -> Result<bool, Trouble> {
    match manifest.resource.kind.as_str() {
        "StatefulSet" => grow_set(cx, manifest).await,
        "PersistentVolumeClaim" => grow_claim(cx, manifest).await,
        _ => Ok(false),
    }
}

/// Grows or replaces a claim that does not belong to a StatefulSet.
async fn grow_claim(cx: &Context, manifest: &Manifest) -> Result<bool, Trouble> {
    let claims: Api<PersistentVolumeClaim> = Api::namespaced(cx.client.clone(), &manifest.namespace);
    let live = claims.get_opt(&manifest.name).await.map_err(|error| unreachable(manifest.key(), &error))?;
    let Some((live, wanted)) = live.zip(manifest.claim()) else { return Ok(false) };
    adapt(cx, manifest, &live, &wanted, None).await
}

/// Requests a size for a claim. Returns false if it requests that much already.
pub async fn raise(cx: &Context, namespace: &str, name: &str, size: &Quantity) -> Result<bool, Trouble> {
    let claims: Api<PersistentVolumeClaim> = Api::namespaced(cx.client.clone(), namespace);
    let live = claims.get_opt(name).await.map_err(|error| unreachable(format!("volume {name}"), &error))?;
    let Some(live) = live.filter(|live| is_smaller(live, size)) else { return Ok(false) };
    request(&claims, &live, size).await.map(|()| true)
}

/// Replaces a claim that was never bound, or grows one. Returns false if neither is needed or possible.
async fn adapt(
    cx: &Context,
    manifest: &Manifest,
    live: &PersistentVolumeClaim,
    wanted: &PersistentVolumeClaim,
    pod: Option<&str>,
) -> Result<bool, Trouble> {
    let is_deleted = unbound::delete_if_unfit(cx, live, wanted, pod).await;
    if is_deleted.map_err(|error| unreachable(manifest.key(), &error))? {
        return Ok(true);
    }
    let Some(size) = requested(wanted).filter(|size| is_smaller(live, size)) else { return Ok(false) };
    request(&Api::namespaced(cx.client.clone(), &manifest.namespace), live, &size).await?;
    Ok(true)
}

/// Adapts the claims that differ from the templates of their StatefulSet: retained ones, and those that were not bound
/// when the templates changed.
pub async fn catch_up(cx: &Context, manifest: &Manifest) -> Result<(), Trouble> {
    let claims: Api<PersistentVolumeClaim> = Api::namespaced(cx.client.clone(), &manifest.namespace);
    let cluster = manifest.label(labels::CLUSTER).unwrap_or_default();
    for template in manifest.claim_templates() {
        let (Some(wanted), prefix) = (requested(&template), prefix(manifest, &template)) else { continue };
        let is_behind = |key: &ObjectKey, object: &Observed| {
            is_of(&key.name, &prefix)
                && !object.deleting
                && (capacity(object).is_some_and(|is| is.value() < wanted.value())
                    || object.claim.as_ref().is_some_and(|claim| unbound::may_be_unfit(claim, &template)))
        };
        for (key, _) in cx.objects.of_cluster(&manifest.namespace, cluster, is_behind) {
            let live =
                claims.get_opt(&key.name).await.map_err(|error| unreachable(manifest.key(), &error))?;
            if let Some(live) = live {
                let pod = key.name.strip_prefix(&format!("{}-", template.name_any()));
                adapt(cx, manifest, &live, &template, pod).await?;
            }
        }
    }
    Ok(())
}

/// Gives the claims of a StatefulSet the labels that the user has added to it, and that of TLS, because its claim templates
/// cannot change.
pub async fn label_claims(cx: &Context, manifest: &Manifest) -> Result<(), Trouble> {
    let mut wanted = manifest.custom_labels();
    let of_templates =
        manifest.claim_templates().into_iter().filter_map(|template| template.metadata.labels).flatten();
    wanted.extend(of_templates.filter(|(key, _)| key == labels::INTERNAL_TLS));
    if wanted.is_empty() {
        return Ok(());
    }
    let claims: Api<PersistentVolumeClaim> = Api::namespaced(cx.client.clone(), &manifest.namespace);
    let cluster = manifest.label(labels::CLUSTER).unwrap_or_default();
    let patch = Patch::Merge(json!({ "metadata": { "labels": wanted } }));
    for template in manifest.claim_templates() {
        let prefix = prefix(manifest, &template);
        let lacks_some = |key: &ObjectKey, object: &Observed| {
            object.claim.is_some()
                && is_of(&key.name, &prefix)
                && !object.deleting
                && !object.has_labels(&wanted)
        };
        for (key, _) in cx.objects.of_cluster(&manifest.namespace, cluster, lacks_some) {
            claims
                .patch(&key.name, &patch_params(), &patch)
                .await
                .map_err(|error| unreachable(&key, &error))?;
        }
    }
    Ok(())
}

/// Size of the volume of a cached claim. None if it is not bound.
fn capacity(claim: &Observed) -> Option<&Quantity> {
    claim.claim.as_ref()?.capacity.as_ref()
}

/// Grows the claims of a StatefulSet whose templates have changed, and then deletes the StatefulSet without its pods,
/// so that it is recreated. Existing claims keep their class, their access modes and a larger size, like retained ones.
async fn grow_set(cx: &Context, manifest: &Manifest) -> Result<bool, Trouble> {
    let sets: Api<StatefulSet> = Api::namespaced(cx.client.clone(), &manifest.namespace);
    let failed = |error| unreachable(manifest.key(), &error);
    let Some(live) = sets.get_opt(&manifest.name).await.map_err(failed)? else {
        return Ok(false);
    };
    let changed = changed_templates(manifest, &live);
    if changed.is_empty() {
        return Ok(false);
    }
    let claims: Api<PersistentVolumeClaim> = Api::namespaced(cx.client.clone(), &manifest.namespace);
    let selector = selector(manifest);
    let found = claims.list(&ListParams::default().labels(&selector)).await.map_err(failed)?;
    for template in &changed {
        let (Some(wanted), prefix) = (requested(template), prefix(manifest, template)) else { continue };
        for claim in
            found.iter().filter(|claim| is_of(&claim.name_any(), &prefix) && is_smaller(claim, &wanted))
        {
            request(&claims, claim, &wanted).await?;
        }
    }
    let waits = |message: String| Trouble::passing(Reason::AwaitingVolumeGrowth, message);
    if !detach::detach(&sets, &claims, &selector, &live).await.map_err(failed)? {
        return Err(waits(format!("StatefulSet {} still owns its PVCs", manifest.name)));
    }
    // Orphan the pods: the new StatefulSet adopts them.
    let preconditions = Preconditions { uid: live.metadata.uid, resource_version: None };
    let params = DeleteParams {
        preconditions: Some(preconditions),
        propagation_policy: Some(PropagationPolicy::Orphan),
        ..DeleteParams::default()
    };
    match sets.delete(&manifest.name, &params).await {
        Ok(_) => Err(waits(format!(
            "StatefulSet {} is being recreated with new volumeClaimTemplates",
            manifest.name
        ))),
        Err(kube::Error::Api(status)) if status.code == 404 || status.code == 409 => Ok(true),
        Err(error) => Err(failed(error)),
    }
}

/// A volume of the shard that has not reached its size.
pub fn growing(shard: &MultiShard, cx: &Context) -> Option<Growth> {
    of_shard(shard, cx).iter().find_map(|(key, claim)| {
        let template = match claim.labels.get(labels::POOL) {
            Some(pool) => {
                &shard.spec.pools.iter().find(|other| other.name == *pool)?.data_volume_claim_template
            }
            None if key.name != shard.spec.backup_claim() => return None,
            None => &shard.spec.backup.filesystem.as_ref()?.volume_claim_template,
        };
        let wanted = template.resources.requests.storage.as_ref()?;
        let capacity = capacity(claim)?;
        (capacity.value() < wanted.value()).then(|| Growth {
            volume: key.name.to_string(),
            size: capacity.0.to_string(),
            wanted: wanted.0.to_string(),
        })
    })
}

/// True if all volumes of a shard were created after it, so they cannot have data of an earlier one.
pub fn are_new(shard: &MultiShard, cx: &Context, manifests: &[Manifest]) -> bool {
    empty_since(shard)
        .is_some_and(|time| are_all_since(time, &expected_claims(manifests), &of_shard(shard, cx)))
}

/// True if Kubernetes starts no instance of a new shard, and none has ever had a volume. The topology may not run either.
pub fn were_never_used(shard: &MultiShard, cx: &Context) -> bool {
    let is_held_up =
        cx.memory.obstacles.get(shard.uid_str()).is_some_and(|reading| reading.trouble.is_some());
    // A restarted operator does not know the obstacle yet.
    let is_said = shard.status.as_ref().is_some_and(|status| status.initialized == Truth::False);
    (is_held_up || is_said)
        && empty_since(shard).is_some_and(|time| are_unbound_since(time, &of_shard(shard, cx)))
}

/// The creation of a shard. None if its instances could start from earlier backups in a bucket.
fn empty_since(shard: &MultiShard) -> Option<Timestamp> {
    let is_checked = shard.spec.restore_from.is_none();
    (shard.spec.backup.filesystem.is_some() || is_checked).then_some(shard.creation_timestamp()?.0)
}

/// True if there are claims for data, none of them is bound, and all claims were created after this time. A StatefulSet
/// creates no further claim after its first pod was refused.
fn are_unbound_since(time: Timestamp, seen: &[(ObjectKey, Observed)]) -> bool {
    let mut data = seen.iter().filter(|(_, claim)| claim.labels.get(labels::POOL).is_some()).peekable();
    data.peek().is_some()
        && data.all(|(_, seen)| seen.claim.as_ref().is_some_and(|claim| !claim.bound))
        && are_all_since(time, &[], seen)
}

/// True if all expected claims are cached, and all cached ones were created after this time. A claim that is not
/// cached may exist without its labels.
fn are_all_since(time: Timestamp, expected: &[String], seen: &[(ObjectKey, Observed)]) -> bool {
    let created = |claim: &Observed| claim.claim.as_ref()?.created;
    expected.iter().all(|name| seen.iter().any(|(key, _)| key.name == *name))
        && seen.iter().all(|(_, claim)| created(claim).is_some_and(|created| created >= time))
}

/// True if a data volume is older than its shard.
pub fn has_retained(shard: &MultiShard, cx: &Context) -> bool {
    let seen = of_shard(shard, cx);
    let names: Vec<String> = seen.iter().map(|(key, _)| key.name.to_string()).collect();
    shard.creation_timestamp().is_some_and(|created| !pods_before(created.0, &names, &seen).is_empty())
}

/// The pods of these manifests whose data volumes are older than their shard.
pub fn retained(shard: &MultiShard, cx: &Context, manifests: &[Manifest]) -> Vec<String> {
    let Some(created) = shard.creation_timestamp() else { return Vec::new() };
    pods_before(created.0, &expected_claims(manifests), &of_shard(shard, cx))
}

fn pods_before(time: Timestamp, expected: &[String], seen: &[(ObjectKey, Observed)]) -> Vec<String> {
    let is_older =
        |claim: &Observed| claim.claim.as_ref().and_then(|claim| claim.created).is_some_and(|at| at < time);
    let data = || seen.iter().filter(|(_, claim)| claim.labels.get(labels::POOL).is_some());
    let older =
        expected.iter().filter(|name| data().any(|(key, claim)| key.name == **name && is_older(claim)));
    older.filter_map(|name| name.strip_prefix(&format!("{DATA}-"))).map(String::from).collect()
}

/// Names of the claims that are created for these manifests.
fn expected_claims(manifests: &[Manifest]) -> Vec<String> {
    let mut names = Vec::new();
    for manifest in manifests {
        match manifest.resource.kind.as_str() {
            "PersistentVolumeClaim" => names.push(manifest.name.clone()),
            "StatefulSet" => {
                let pods = manifest.replicas().unwrap_or_default();
                let prefixes =
                    manifest.claim_templates().into_iter().map(|template| prefix(manifest, &template));
                names.extend(prefixes.flat_map(|prefix| (0..pods).map(move |pod| format!("{prefix}{pod}"))));
            }
            _ => {}
        }
    }
    names
}

/// The shard with its newest backup claim. The claims themselves tell this too, because they may outlast their shard.
pub fn with_newest_claim(mut shard: Arc<MultiShard>, cx: &Context) -> Arc<MultiShard> {
    let (first, claims) = (shard.spec.first_backup_claim(), of_shard(&shard, cx));
    let existing = claims.iter().filter(|(_, claim)| !claim.deleting).map(|(key, _)| key.name.as_str());
    let recorded = shard.status.as_ref().and_then(|status| status.backup_claim.as_deref());
    let numbers = existing.chain(recorded).filter_map(|name| names::backup_claim_number(&first, name));
    if let Some(newest) = numbers.max().filter(|newest| *newest > 0) {
        Arc::make_mut(&mut shard).spec.pods.replaced_backup_claims = newest;
    }
    shard
}

/// The claim of the data volume of a pod of a shard.
pub fn data_claim(shard: &MultiShard, cx: &Context, pod: &str) -> Option<(ObjectKey, Observed)> {
    let name = data_claim_name(pod);
    of_shard(shard, cx).into_iter().find(|(key, _)| key.name == *name)
}

/// True if these manifests could have created the claim, with any ordinal. There may have been more pods than now.
pub fn is_made_by(manifests: &[Manifest], claim: &str) -> bool {
    manifests.iter().any(|manifest| match manifest.resource.kind.as_str() {
        "PersistentVolumeClaim" => manifest.name == claim,
        "StatefulSet" => {
            manifest.claim_templates().iter().any(|template| is_of(claim, &prefix(manifest, template)))
        }
        _ => false,
    })
}

/// The claims with the labels of a shard.
fn of_shard(shard: &MultiShard, cx: &Context) -> Vec<(ObjectKey, Observed)> {
    let labels = Labels::of_shard(&shard.spec.names()).selector();
    let namespace = shard.namespace_str();
    cx.objects.labeled(namespace, "PersistentVolumeClaim", &labels)
}

/// The claim templates of a manifest that differ from those of its StatefulSet in size, class or access modes.
fn changed_templates(manifest: &Manifest, live: &StatefulSet) -> Vec<PersistentVolumeClaim> {
    let current =
        live.spec.as_ref().and_then(|spec| spec.volume_claim_templates.as_deref()).unwrap_or_default();
    let settings =
        |claim: &PersistentVolumeClaim| (requested(claim).map(|size| size.value()), fixed_settings(claim));
    let mut templates = manifest.claim_templates();
    templates.retain(|wanted| {
        let existing = current.iter().find(|existing| existing.name_any() == wanted.name_any());
        existing.is_some_and(|existing| settings(existing) != settings(wanted))
    });
    templates
}

/// Prefix of the names of the claims that a StatefulSet creates from a template.
fn prefix(set: &Manifest, template: &PersistentVolumeClaim) -> String {
    format!("{}-{}-", template.name_any(), set.name)
}

/// Immutable settings of a claim: its class and access modes.
fn fixed_settings(claim: &PersistentVolumeClaim) -> (Option<String>, Vec<String>) {
    let spec = claim.spec.as_ref();
    let mut modes = spec.and_then(|spec| spec.access_modes.clone()).unwrap_or_default();
    modes.sort_unstable();
    (spec.and_then(|spec| spec.storage_class_name.clone()), modes)
}

/// True if a claim requests less than this size.
fn is_smaller(claim: &PersistentVolumeClaim, storage: &Quantity) -> bool {
    requested(claim).is_none_or(|is| is.value() < storage.value())
}

/// Requests a size for a claim, if it is bound. Waiting for a claim that is not bound could block the replacement of the
/// pod for which it waits.
async fn request(
    claims: &Api<PersistentVolumeClaim>,
    claim: &PersistentVolumeClaim,
    storage: &Quantity,
) -> Result<(), Trouble> {
    if claim.status.as_ref().and_then(|status| status.phase.as_deref()) != Some("Bound") {
        return Ok(());
    }
    let name = claim.name_any();
    let patch = json!({ "spec": { "resources": { "requests": { "storage": storage } } } });
    match claims.patch(&name, &patch_params(), &Patch::Merge(patch)).await {
        Ok(_) => Ok(()),
        Err(kube::Error::Api(status)) if [403, 422].contains(&status.code) => Err(Trouble::lasting(
            Reason::VolumeNotExpandable,
            format!("volume {name} cannot grow to {}: {}", storage.0, status.message),
        )),
        Err(error) => Err(unreachable(format!("volume {name}"), &error)),
    }
}

/// The size that a claim requests.
fn requested(claim: &PersistentVolumeClaim) -> Option<Quantity> {
    let Amount(storage) = claim.spec.as_ref()?.resources.as_ref()?.requests.as_ref()?.get("storage")?;
    Some(Quantity::from(storage.as_str()))
}

/// True if a claim's name consists of the prefix and an ordinal.
fn is_of(claim: &str, prefix: &str) -> bool {
    claim.strip_prefix(prefix).is_some_and(|ordinal| ordinal.parse::<u32>().is_ok())
}

fn selector(manifest: &Manifest) -> String {
    let equal = |(key, value)| format!("{key}={value}");
    manifest.match_labels().map(equal).collect::<Vec<_>>().join(",")
}

/// The problem of a call about an object that the API server has not answered.
pub fn unreachable(object: impl std::fmt::Display, error: &kube::Error) -> Trouble {
    Trouble::passing(Reason::ApiServerUnreachable, format!("{object}: {}", api_error::message(error)))
}

#[cfg(test)]
mod tests {
    use kube::api::ApiResource;
    use serde_json::Value;

    use super::*;

    fn claim(name: &str, storage: &str, class: Option<&str>, modes: &[&str]) -> Value {
        json!({
            "apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": name},
            "spec": {
                "storageClassName": class, "accessModes": modes, "resources": {"requests": {"storage": storage}},
            },
        })
    }

    fn set(templates: &[Value]) -> Value {
        json!({
            "apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": "set"},
            "spec": {"replicas": 2, "volumeClaimTemplates": templates},
        })
    }

    fn manifest<K: kube::Resource<DynamicType = ()>>(body: Value) -> Manifest {
        let name = body["metadata"]["name"].as_str().unwrap().to_owned();
        let (resource, ownership) = (ApiResource::erase::<K>(&()), crate::build::Ownership::Controlled);
        Manifest { resource, namespace: "ns".to_owned(), name, body: body.into(), ownership }
    }

    #[test]
    fn a_template_changes_with_its_size_class_or_access_modes() {
        let live = serde_json::from_value(set(&[claim("data", "10Gi", None, &["a", "b"])])).unwrap();
        for (wanted, is_changed) in [
            (claim("data", "10240Mi", None, &["b", "a"]), false),
            (claim("data", "20Gi", None, &["a", "b"]), true),
            (claim("data", "9Gi", None, &["a", "b"]), true),
            (claim("data", "10Gi", Some("fast"), &["a", "b"]), true),
            (claim("data", "10Gi", None, &["a"]), true),
            (claim("other", "20Gi", None, &["a", "b"]), false),
        ] {
            let manifest = manifest::<StatefulSet>(set(std::slice::from_ref(&wanted)));
            assert_eq!(changed_templates(&manifest, &live).len(), usize::from(is_changed), "{wanted}");
        }
    }

    #[test]
    fn claims_of_a_workload_are_recognized_by_name() {
        let template = claim("data", "10Gi", None, &["ReadWriteOnce"]);
        let manifests = [
            manifest::<StatefulSet>(set(&[template])),
            manifest::<PersistentVolumeClaim>(claim("backup", "10Gi", None, &["ReadWriteMany"])),
        ];
        let expected = expected_claims(&manifests);
        assert_eq!(expected, ["data-set-0", "data-set-1", "backup"]);
        assert!(expected.iter().all(|claim| is_made_by(&manifests, claim)));
        assert!(is_made_by(&manifests, "data-set-7"), "of a pod that was removed");
        for other in ["data-set", "data-set-a-0", "data-other-0", "backup-0", "set-0"] {
            assert!(!is_made_by(&manifests, other), "{other}");
        }
        let seen = |name: &str, created: Option<&str>| {
            let mut claim = claim(name, "10Gi", None, &[]);
            claim["metadata"]["creationTimestamp"] = json!(created);
            if name.starts_with("data-set") {
                claim["metadata"]["labels"] = json!({ labels::POOL: "set" });
            }
            (ObjectKey::new("PersistentVolumeClaim", "ns", name), Observed::project(&claim))
        };
        let made: Timestamp = "2026-01-01T00:00:10Z".parse().unwrap();
        let (before, since) = ("2026-01-01T00:00:09Z", "2026-01-01T00:00:10Z");
        let are_new = |changed: (ObjectKey, Observed)| {
            let mut claims: Vec<_> = expected.iter().map(|name| seen(name, Some(since))).collect();
            claims.retain(|(key, _)| *key != changed.0);
            claims.push(changed);
            are_all_since(made, &expected, &claims)
        };
        assert!(are_new(seen("backup", Some(since))));
        assert!(!are_new(seen("backup", Some(before))));
        assert!(!are_new(seen("data-set-1", Some(before))));
        assert!(!are_new(seen("data-set-1", None)));
        // A claim that is left over from more instances counts too.
        assert!(are_new(seen("data-set-2", Some(since))) && !are_new(seen("data-set-2", Some(before))));
        let claims =
            [("data-set-0", since), ("data-set-1", before), ("data-set-2", before), ("backup", before)];
        assert_eq!(pods_before(made, &expected, &claims.map(|(name, at)| seen(name, Some(at)))), ["set-1"]);
        // A claim that is not cached may be an old one.
        let all_but_one: Vec<_> = expected[1..].iter().map(|name| seen(name, Some(since))).collect();
        assert!(!are_all_since(made, &expected, &all_but_one));

        let data = |at: &str, bound: bool| {
            let (key, mut observed) = seen("data-set-0", Some(at));
            observed.claim.as_mut().unwrap().bound = bound;
            (key, observed)
        };
        assert!(are_unbound_since(made, &[data(since, false), seen("backup", Some(since))]));
        assert!(!are_unbound_since(made, &[data(since, false), seen("backup", Some(before))]));
        assert!(!are_unbound_since(made, &[data(since, false), data(since, true)]));
        assert!(!are_unbound_since(made, &[data(before, false)]));
        assert!(!are_unbound_since(made, &[seen("backup", Some(since))]));
    }
}
