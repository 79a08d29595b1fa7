//! Reads and writes Secrets.
//!
//! Only the metadata of Secrets is watched. Their content is read by name, when the metadata has changed.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;

use k8s_openapi::api::core::v1::Secret;
use kube::Resource;
use kube::api::Api;
use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::MultiShard;
use multigres_planner::Reason;
use rand::RngExt;
use rand::distr::Alphanumeric;

use super::Context;
use crate::api_error;
use crate::apply::{Applied, ApplyError, Cached, OwnerReference};
use crate::build::{Manifest, direct};
use crate::observe::ObjectKey;
use crate::status::Trouble;

/// Number of characters of a generated password, which have about 190 bits of entropy.
const PASSWORD_LENGTH: usize = 32;

/// Reads a Secret from the namespace of an object.
pub async fn read(object: &impl Resource, cx: &Context, name: &str) -> Result<Option<Secret>, Trouble> {
    let api: Api<Secret> = Api::namespaced(cx.client.clone(), object.namespace_str());
    api.get_opt(name).await.map_err(|error| unreadable(name, &error))
}

/// The problem that a Secret cannot be read.
pub fn unreadable(name: &str, error: &kube::Error) -> Trouble {
    let message = format!("Secret {name}: {}", api_error::message(error));
    Trouble::passing(Reason::SecretUnavailable, message)
}

/// False if the watch shows no such Secret. A Secret without the cluster's label is found when the operator tries
/// to create it.
pub fn may_exist(object: &impl StoredObject, cx: &Context, name: &str) -> bool {
    let key = ObjectKey::new("Secret", object.namespace_str(), name);
    !cx.objects.is_complete("Secret") || cx.objects.get(&key).is_some()
}

/// Digest of the shard's generation, its direct addresses and their authority, and the versions of these Secrets. None if one of them is not
/// cached, so that it must be read.
pub fn secrets_digest(shard: &MultiShard, cx: &Context, ca: Option<&str>, names: &[String]) -> Option<u64> {
    let namespace = shard.namespace_str();
    let mut hasher = DefaultHasher::new();
    (shard.metadata.generation, direct::hosts(shard), ca).hash(&mut hasher);
    for name in names {
        cx.objects.get(&ObjectKey::new("Secret", namespace, name))?.content.hash(&mut hasher);
    }
    Some(hasher.finish())
}

/// The other shards of a shard's data version.
pub fn other_shards(shard: &MultiShard, cx: &Context) -> Vec<Arc<MultiShard>> {
    let mut shards = of_database(shard, cx);
    shards.retain(|other| other.spec.version() == shard.spec.version());
    shards
}

/// The other shards of a shard's database, in all data versions.
pub fn of_database(shard: &MultiShard, cx: &Context) -> Vec<Arc<MultiShard>> {
    let mut shards = cx.stores.shards.state();
    shards.retain(|other| {
        (other.namespace_str(), &other.spec.cluster, &other.spec.database)
            == (shard.namespace_str(), &shard.spec.cluster, &shard.spec.database)
            && other.metadata.name != shard.metadata.name
    });
    shards
}

/// Creates or updates a connection Secret. It is taken over from a shard that no longer writes it: the first
/// releases gave it to the first shard of its database. Only the data version that serves writes one.
pub async fn publish(shard: &MultiShard, cx: &Context, manifest: &Manifest) -> Option<Trouble> {
    if !shard.spec.is_published() {
        return None;
    }
    let has_stopped = |other: &MultiShard| {
        other.spec.database_record.is_none()
            || other.spec.published_as().connection() != shard.spec.published_as().connection()
    };
    if let Some(former) = cx.objects.get(&manifest.key()).and_then(|seen| seen.owner)
        && former.uid != shard.uid_str()
        && other_shards(shard, cx).iter().any(|other| former.uid == other.uid_str() && has_stopped(other))
        && let Err(error) = cx.remove_owner::<Secret>(&manifest.key(), &former.uid).await
    {
        return Some(unreadable(&manifest.name, &error));
    }
    ensure_manifest(cx, &OwnerReference::to(shard), manifest).await
}

/// Creates or updates a Secret.
pub async fn ensure_manifest(cx: &Context, owner: &OwnerReference, manifest: &Manifest) -> Option<Trouble> {
    match apply(cx, owner, manifest).await {
        Ok(applied) if applied.immutable.is_empty() => None,
        Ok(_) => {
            let message = format!(
                "{} is immutable and has the wrong content; delete it, and the operator creates it again",
                manifest.key()
            );
            Some(Trouble::lasting(Reason::ImmutableField, message))
        }
        Err(error) => Some(Trouble::from(&error)),
    }
}

/// Applies the manifest of a Secret, which is read only if its metadata has changed.
pub async fn apply(cx: &Context, owner: &OwnerReference, manifest: &Manifest) -> Result<Applied, ApplyError> {
    let seen = cx.objects.get(&manifest.key());
    let cached: Cached<'_> =
        if cx.objects.is_complete("Secret") { seen.as_ref().into() } else { Cached::NotListed };
    cx.applier.ensure(manifest, owner, cached).await
}

/// A new password.
pub fn random_password() -> String {
    rand::rng().sample_iter(Alphanumeric).take(PASSWORD_LENGTH).map(char::from).collect()
}
