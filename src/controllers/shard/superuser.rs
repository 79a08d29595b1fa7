//! The Secrets with the superuser's password: the password Secret, which is created once and never overwritten, and
//! the connection Secret for clients.

pub mod change;
pub mod memory;

use k8s_openapi::api::core::v1::{PersistentVolumeClaim, Secret};
use kube::api::{Api, ListParams, Patch};
use kube::{Resource, ResourceExt};
use multigres_crds::kind::StoredObject;
use multigres_crds::labels;
use multigres_crds::v1alpha1::{MultiShard, SecretKeyReference};
use multigres_planner::Reason;
use multigres_planner::password::{PasswordVerdict, StoredPassword, judge};
use serde_json::{Value, json};

use crate::api_error;
use crate::apply::{ApplyError, OwnerReference, patch_params, post_params};
use crate::build::{Build, Manifest, Ownership, secrets};
use crate::controllers::child::secrets::{
    may_exist, other_shards, random_password, read, secrets_digest, unreadable,
};
use crate::controllers::child::{Prepared, volumes};
use crate::controllers::context::Context;
use crate::events::EventReason;
use crate::observe::Observed;
use crate::status::Trouble;

/// Ensures that the password of a shard exists, and the connection Secret if this shard is responsible for it.
pub async fn ensure(shard: &MultiShard, cx: &Context, owner: &OwnerReference) -> Prepared {
    let prepared = if shard.spec.password.generated {
        apply_generated_password(shard, cx, owner).await
    } else {
        let mut prepared = apply_user_password(shard, cx, owner).await;
        prepared.troubles.extend(connection(shard, cx, None).await);
        prepared
    };
    if !prepared.may_replace {
        // Pods may already run with the password of a changed Secret, which must not be reverted.
        cx.passwords.forget(&owner.uid);
    }
    prepared
}

/// Creates, restores or applies the password of the operator's Secret, and copies it to the connection Secret.
async fn apply_generated_password(shard: &MultiShard, cx: &Context, owner: &OwnerReference) -> Prepared {
    let digest = secrets_digest(shard, cx, &managed_secrets(shard));
    if digest.is_some() && cx.passwords.right_state(&owner.uid) == digest {
        return Prepared::default();
    }
    let has_data = !claims(shard, cx).is_empty();
    let PasswordReview { verdict, refusal, secret } = match review_password(shard, cx, has_data).await {
        Ok(review) => review,
        Err(trouble) => return without_password(shard, cx, trouble),
    };
    let is_right = matches!(
        &verdict,
        PasswordVerdict::Right(password) if cx.passwords.is_right(&owner.uid, password)
    );
    let mut prepared = execute_verdict(verdict, refusal, shard, cx, owner).await;
    if let Some(secret) = secret {
        prepared.troubles.extend(update_owner(shard, cx, owner, &secret).await);
    }
    if let Some(digest) = digest.filter(|_| is_right && prepared.troubles.is_empty()) {
        cx.passwords.record_state(&owner.uid, digest);
    }
    prepared
}

/// Names of the Secrets that a shard maintains: the password Secret, and the connection Secret if this shard writes
/// it.
fn managed_secrets(shard: &MultiShard) -> Vec<String> {
    let connection = || shard.spec.published_as().connection();
    let connection = shard.spec.database_record.is_some().then(connection);
    [shard.spec.password.secret_key_ref.name.clone()].into_iter().chain(connection).collect()
}

/// Applies the password of a user's Secret if it was changed. The operator copies it to no other Secret.
async fn apply_user_password(shard: &MultiShard, cx: &Context, owner: &OwnerReference) -> Prepared {
    let reference = &shard.spec.password.secret_key_ref;
    let secret = match read(shard, cx, &reference.name).await {
        Ok(secret) => secret,
        Err(trouble) => return Prepared { troubles: vec![trouble], ..Prepared::default() },
    };
    // Without a readable password, no pod starts, and the kubelet reports the reason.
    let (Some(secret), StoredPassword::Password(password)) =
        (&secret, StoredPassword::of(secret.as_ref(), &reference.key))
    else {
        return Prepared::default();
    };
    if cx.passwords.is_right(&owner.uid, &password) {
        return Prepared::default();
    }
    let is_new = cx.passwords.is_known(&owner.uid);
    let trouble = match change::apply(shard, cx, secret, &password, is_new).await {
        Ok(None) => {
            let unusable = change::unusable(shard, &password);
            return unusable.map_or_else(Prepared::default, |trouble| without_password(shard, cx, trouble));
        }
        Ok(Some(true)) => {
            cx.passwords.record_right(&owner.uid, &password);
            return Prepared::default();
        }
        Ok(Some(false)) => password_changed(shard),
        Err(trouble) => trouble,
    };
    Prepared { troubles: vec![trouble], may_start: true, may_replace: false }
}

async fn execute_verdict(
    verdict: PasswordVerdict,
    refusal: Option<Trouble>,
    shard: &MultiShard,
    cx: &Context,
    owner: &OwnerReference,
) -> Prepared {
    match verdict {
        PasswordVerdict::Right(password) => match change::unusable(shard, &password) {
            // A user has created the Secret in advance.
            Some(trouble) if !change::is_possible(shard) => without_password(shard, cx, trouble),
            _ => publish(shard, cx, &password).await,
        },
        PasswordVerdict::Create => match create(shard, cx, owner, &random_password()).await {
            Ok(password) => remember_and_publish(shard, cx, owner, &password).await,
            Err(trouble) => Prepared { troubles: vec![trouble], may_start: false, may_replace: false },
        },
        PasswordVerdict::Restore(password) => match create(shard, cx, owner, &password).await {
            Ok(password) => {
                publish_restored(shard, cx).await;
                remember_and_publish(shard, cx, owner, &password).await
            }
            Err(trouble) => without_password(shard, cx, trouble),
        },
        PasswordVerdict::Changed(former) => {
            let mut troubles = vec![refusal.unwrap_or_else(|| password_changed(shard))];
            if let Some(former) = former {
                troubles.extend(connection(shard, cx, Some(&former)).await);
            }
            Prepared { troubles, may_start: true, may_replace: false }
        }
        PasswordVerdict::Missing => without_password(shard, cx, password_missing(shard, cx)),
        PasswordVerdict::Unreadable => without_password(shard, cx, key_unreadable(shard)),
    }
}

fn key_unreadable(shard: &MultiShard) -> Trouble {
    let SecretKeyReference { name, key } = &shard.spec.password.secret_key_ref;
    Trouble::lasting(
        Reason::PasswordMissing,
        format!("Secret {name} has no readable key {key}. Restore the key."),
    )
}

/// Lets a shard continue while its password is unknown, but not start. Its new volumes would look like data whose
/// password is lost, even after the volumes of an earlier database are gone.
fn without_password(shard: &MultiShard, cx: &Context, trouble: Trouble) -> Prepared {
    Prepared { troubles: vec![trouble], may_start: has_started(shard, cx), may_replace: false }
}

/// True if a shard has a StatefulSet, or pods whose StatefulSet is being recreated.
fn has_started(shard: &MultiShard, cx: &Context) -> bool {
    let controlled = cx.objects.controlled_by(shard.uid_str());
    let is_own = |pod: &Observed| {
        pod.has_label(labels::TABLE_GROUP, &shard.spec.table_group)
            && pod.has_label(labels::SHARD, &shard.spec.shard)
    };
    controlled.iter().any(|(key, _)| key.kind == "StatefulSet")
        || of_database(shard, cx, "Pod").iter().any(|pod| is_own(pod) && pod.owner.is_none() && !pod.deleting)
}

/// Explains why a database with volumes gets no new password.
fn password_missing(shard: &MultiShard, cx: &Context) -> Trouble {
    let claims = claims(shard, cx);
    if !claims.is_empty() && claims.iter().all(|claim| claim.deleting) {
        let message = "The volume claims of an earlier database with this name are being deleted. The database starts afterwards.";
        return Trouble::passing(Reason::AwaitingDeletion, message.to_owned());
    }
    let message = format!(
        "Secret {} does not exist, and no other Secret has the password that the data was initialized with. Restore the \
         Secret: PostgreSQL accepts no other password. Running pods keep running, and rollouts wait until then.",
        shard.spec.password.secret_key_ref.name
    );
    Trouble::lasting(Reason::PasswordMissing, message)
}

/// Reports a changed password that PostgreSQL does not have yet. Without a primary, only a person can solve this.
fn password_changed(shard: &MultiShard) -> Trouble {
    let SecretKeyReference { name, key } = &shard.spec.password.secret_key_ref;
    let message = format!(
        "Key {key} of Secret {name} was changed. PostgreSQL gets the new password as soon as a primary serves. If none does, \
         because pods were restarted in the meantime, write the former password back and delete these pods. Secret {} \
         has it, unless the password is your own.",
        shard.spec.published_as().connection()
    );
    Trouble { reason: Reason::PasswordMismatch, message, lasting: !change::is_possible(shard) }
}

async fn remember_and_publish(
    shard: &MultiShard,
    cx: &Context,
    owner: &OwnerReference,
    password: &str,
) -> Prepared {
    cx.passwords.record_right(&owner.uid, password);
    publish(shard, cx, password).await
}

/// Writes the password to the connection Secret.
async fn publish(shard: &MultiShard, cx: &Context, password: &str) -> Prepared {
    let trouble = connection(shard, cx, Some(password)).await;
    Prepared { troubles: trouble.into_iter().collect(), ..Prepared::default() }
}

/// Ensures that the connection Secret exists, if this shard is responsible for it.
async fn connection(shard: &MultiShard, cx: &Context, password: Option<&str>) -> Option<Trouble> {
    let record = shard.spec.database_record.as_ref()?;
    crate::controllers::child::secrets::publish(shard, cx, &secrets::connection(shard, record, password))
        .await
}

async fn publish_restored(shard: &MultiShard, cx: &Context) {
    let note = format!(
        "Restored Secret {} with the password of Secret {}",
        shard.spec.password.secret_key_ref.name,
        shard.spec.published_as().connection()
    );
    cx.events.warning(&shard.object_ref(&()), EventReason::PasswordRestored, note).await;
}

/// The decision about the password of a shard.
struct PasswordReview {
    verdict: PasswordVerdict,
    /// Reason why PostgreSQL does not get a changed password.
    refusal: Option<Trouble>,
    /// The password Secret, if it exists.
    secret: Option<Secret>,
}

/// Decides about the password with as few reads as possible. Usually only the password Secret is read.
async fn review_password(
    shard: &MultiShard,
    cx: &Context,
    has_data: bool,
) -> Result<PasswordReview, Trouble> {
    let (mut secret, mut stored) = (None, StoredPassword::Nothing);
    if has_data || may_exist(shard, cx, &shard.spec.password.secret_key_ref.name) {
        (secret, stored) = read_password(shard, cx).await?;
    }
    if let StoredPassword::Password(password) = &stored
        && cx.passwords.is_right(shard.uid_str(), password)
    {
        let verdict = PasswordVerdict::Right(password.clone());
        return Ok(PasswordReview { verdict, refusal: None, secret });
    }
    let has_data = has_data || has_unlabeled_volumes(shard, cx).await?;
    if stored == StoredPassword::Nothing && has_data {
        // Another shard of the database may have created the password and its volumes since the first read.
        (secret, stored) = read_password(shard, cx).await?;
    }
    let published = if has_data { published_password(shard, cx).await? } else { None };
    let PostgresAnswer { is_accepted, refusal } = match (&stored, &secret, &published) {
        // Without data, any password is right.
        (StoredPassword::Password(password), _, _) if !has_data => {
            cx.passwords.record_right(shard.uid_str(), password);
            PostgresAnswer::default()
        }
        (StoredPassword::Password(password), Some(secret), _) => {
            offer_password(shard, cx, secret, password, published.as_deref()).await
        }
        (StoredPassword::Nothing, _, Some(published)) => {
            PostgresAnswer { is_accepted: change::accepts(shard, cx, published).await?, refusal: None }
        }
        _ => PostgresAnswer::default(),
    };
    let verdict = judge(stored, published, has_data, is_accepted);
    Ok(PasswordReview { verdict, refusal, secret })
}

/// Reads the password Secret, and the password in it.
async fn read_password(
    shard: &MultiShard,
    cx: &Context,
) -> Result<(Option<Secret>, StoredPassword), Trouble> {
    let SecretKeyReference { name, key } = &shard.spec.password.secret_key_ref;
    let secret = read(shard, cx, name).await?;
    let stored = StoredPassword::of(secret.as_ref(), key);
    Ok((secret, stored))
}

/// Response of PostgreSQL to a password.
#[derive(Default)]
struct PostgresAnswer {
    /// True if PostgreSQL accepts the password. None if it was not asked, or if no primary serves.
    is_accepted: Option<bool>,
    /// Reason why PostgreSQL does not get a changed password.
    refusal: Option<Trouble>,
}

/// Makes PostgreSQL accept the password of the password Secret. `published` is the password that clients have.
async fn offer_password(
    shard: &MultiShard,
    cx: &Context,
    secret: &Secret,
    password: &str,
    published: Option<&str>,
) -> PostgresAnswer {
    // The connection Secret proves the password only for the shard that writes it.
    if shard.spec.database_record.is_some() && published == Some(password) {
        cx.passwords.record_right(shard.uid_str(), password);
        return PostgresAnswer::default();
    }
    let is_new = published.is_some_and(|published| published != password);
    match change::apply(shard, cx, secret, password, is_new).await {
        Ok(is_accepted) => {
            if is_accepted == Some(true) {
                cx.passwords.record_right(shard.uid_str(), password);
            }
            PostgresAnswer { is_accepted, refusal: None }
        }
        Err(trouble) => PostgresAnswer { is_accepted: Some(false), refusal: Some(trouble) },
    }
}

async fn published_password(shard: &MultiShard, cx: &Context) -> Result<Option<String>, Trouble> {
    let connection = read(shard, cx, &shard.spec.published_as().connection()).await?;
    let connection = connection.filter(|secret| has_database_labels(secret, shard));
    Ok(connection.as_ref().and_then(memory::published_password))
}

/// True if a Secret has the labels of a shard's database.
fn has_database_labels(secret: &Secret, shard: &MultiShard) -> bool {
    let label = |key: &str| secret.labels().get(key);
    label(labels::CLUSTER) == Some(&shard.spec.cluster)
        && label(labels::DATABASE) == Some(&shard.spec.database)
}

/// The volume claims of the database. Those of backups count too, because restored data keeps its password.
fn claims(shard: &MultiShard, cx: &Context) -> Vec<Observed> {
    of_database(shard, cx, "PersistentVolumeClaim")
}

/// The cached objects of a kind that have the labels of a shard's database.
fn of_database(shard: &MultiShard, cx: &Context, kind: &str) -> Vec<Observed> {
    let found = cx.objects.of_cluster(shard.namespace_str(), &shard.spec.cluster, |key, object| {
        key.kind == kind && object.has_label(labels::DATABASE, &shard.spec.database)
    });
    found.into_iter().map(|(_, object)| object).collect()
}

/// True if a claim exists whose name belongs to one of the database's shards. It may have lost its labels, by an
/// edit or a restore.
async fn has_unlabeled_volumes(shard: &MultiShard, cx: &Context) -> Result<bool, Trouble> {
    let namespace = shard.namespace_str();
    let others = other_shards(shard, cx);
    let shards = others.iter().map(AsRef::as_ref).chain([shard]);
    let manifests: Vec<Manifest> = shards.flat_map(|shard| shard.build(&cx.environment)).collect();
    let api: Api<PersistentVolumeClaim> = Api::namespaced(cx.client.clone(), namespace);
    let found = api.list_metadata(&ListParams::default()).await;
    let found = found.map_err(|error| unreachable("the volume claims", &error))?;
    Ok(found.iter().any(|claim| volumes::is_made_by(&manifests, &claim.name_any())))
}

/// Creates the password Secret, but never overwrites it: the first shard of the database wins. Returns its
/// password.
async fn create(
    shard: &MultiShard,
    cx: &Context,
    owner: &OwnerReference,
    password: &str,
) -> Result<String, Trouble> {
    let manifest = secrets::password(shard, password);
    let api: Api<Secret> = Api::namespaced(cx.client.clone(), &manifest.namespace);
    let trouble = |error: &kube::Error| not_created(&manifest, error);
    let object: Secret = secret(&manifest, owner).map_err(|error| trouble(&error))?;
    let stored = match api.create(&post_params(), &object).await {
        Err(kube::Error::Api(status)) if status.code == 409 => api.get(&manifest.name).await,
        created => created,
    };
    let key = &shard.spec.password.secret_key_ref.key;
    match StoredPassword::of(Some(&stored.map_err(|error| trouble(&error))?), key) {
        StoredPassword::Password(password) => Ok(password),
        _ => Err(key_unreadable(shard)),
    }
}

/// Adds the shard to the owners of the password Secret or removes it, as the retention policy requires. Each shard
/// of the database manages its own reference, so the Secret is deleted with the last shard.
async fn update_owner(
    shard: &MultiShard,
    cx: &Context,
    owner: &OwnerReference,
    secret: &Secret,
) -> Option<Trouble> {
    let patch = owner_patch(shard, owner, secret)?;
    let api: Api<Secret> = Api::namespaced(cx.client.clone(), shard.namespace_str());
    let name = secret.name_any();
    match api.patch(&name, &patch_params(), &Patch::Strategic(patch)).await {
        // The Secret was deleted or replaced since it was read. The next reconciliation handles this.
        Err(kube::Error::Api(status)) if matches!(status.code, 404 | 409) => None,
        Err(error) if api_error::is_namespace_terminating(&error) => None,
        Err(error) => Some(unreadable(&name, &error)),
        Ok(_) => None,
    }
}

/// The strategic merge patch of `update_owner`, or None if nothing changes. A Secret without the database's labels
/// does not belong to the operator and is not changed.
fn owner_patch(shard: &MultiShard, owner: &OwnerReference, secret: &Secret) -> Option<Value> {
    if !has_database_labels(secret, shard) {
        return None;
    }
    let is_owner = secret.owner_references().iter().any(|reference| reference.uid == owner.uid);
    let reference = match Ownership::of_data(shard.spec.persistent_volume_claim_retention_policy) {
        Ownership::Retained if is_owner => json!({"$patch": "delete", "uid": owner.uid}),
        Ownership::Dependent if !is_owner => owner.render(false),
        _ => return None,
    };
    Some(json!({"metadata": {"uid": secret.uid(), "ownerReferences": [reference]}}))
}

fn secret(manifest: &Manifest, owner: &OwnerReference) -> Result<Secret, kube::Error> {
    serde_json::from_value(crate::apply::with_owner(manifest, owner)).map_err(kube::Error::SerdeError)
}

fn not_created(manifest: &Manifest, error: &kube::Error) -> Trouble {
    if api_error::is_namespace_terminating(error) {
        return Trouble::from(&ApplyError::NamespaceTerminating(manifest.key()));
    }
    unreadable(&manifest.name, error)
}

fn unreachable(what: &str, error: &kube::Error) -> Trouble {
    let message = format!("{what} cannot be listed: {}", api_error::message(error));
    Trouble::passing(Reason::ApiServerUnreachable, message)
}
