//! Creates, updates and deletes objects, with as few writes as possible.
//!
//! Objects are written by server-side apply with a field manager of our own. They are compared first, because an
//! apply without changes still costs the API server a full write. After a comparison, an object is not read again
//! until its digest changes.
//!
//! New objects are applied too. A create is not cheaper for the API server, and would make the operator an `Update`
//! manager of the fields, so that a later apply could not remove them.

mod comparisons;
mod drift;
mod error;
mod held;
mod immutable;
mod patches;
mod requests;
#[cfg(test)]
mod tests;

use std::hash::{DefaultHasher, Hash, Hasher};
use std::time::Duration;

use kube::Client;
use kube::api::{
    Api, ApiResource, DeleteParams, DynamicObject, Patch, PatchParams, PostParams, Preconditions,
};
use multigres_crds::labels;
use serde_json::{Value, json};
use tokio::time::Instant;

pub use self::held::Keeps;
use crate::build::{Manifest, Ownership};
use crate::observe::{ObjectKey, Observed, content};
use crate::per_object::{Memories, PerObject};
use comparisons::{Comparisons, Digests};
pub use drift::{Drift, are_equivalent};
pub use error::ApplyError;
use error::{is_gone, is_invalid, reverted_by_others};
use requests::raw;

/// The field manager of everything that the operator applies.
pub const MANAGER: &str = "multigres-operator";

/// Time in which a watch is expected to report a new object. Until then, the object is not looked up.
pub const CACHE_DELAY: Duration = Duration::from_secs(5);

/// Time until the second and last attempt to remove a field that was back as soon as the object was written. A person may
/// have added it at that moment, while another program would add it again.
const SECOND_ATTEMPT: Duration = Duration::from_secs(30);

/// Parameters of a patch by the operator that is not an apply.
pub fn patch_params() -> PatchParams {
    PatchParams { field_manager: Some(MANAGER.to_owned()), ..PatchParams::default() }
}

/// Parameters of a creation or replacement by the operator.
pub fn post_params() -> PostParams {
    PostParams { field_manager: Some(MANAGER.to_owned()), ..PostParams::default() }
}

/// The owner of an object.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OwnerReference {
    /// API version of the owner.
    pub api_version: String,
    /// Kind of the owner.
    pub kind: String,
    /// Name of the owner.
    pub name: String,
    /// UID of the owner. Another object with the same name has another UID.
    pub uid: String,
}

impl OwnerReference {
    /// The reference as it appears in an object's metadata.
    pub fn render(&self, controller: bool) -> Value {
        let mut reference = json!({
            "apiVersion": self.api_version, "kind": self.kind, "name": self.name, "uid": self.uid,
            "blockOwnerDeletion": true,
        });
        if controller {
            reference["controller"] = true.into();
        }
        reference
    }
}

/// The state of an object, according to the caches.
#[derive(Clone, Copy, Debug)]
pub enum Cached<'a> {
    /// It existed a moment ago.
    Present(&'a Observed),
    /// It did not exist a moment ago, or it has another owner.
    Absent,
    /// It is unknown, because the objects of this kind have not been listed.
    NotListed,
}

impl<'a> From<Option<&'a Observed>> for Cached<'a> {
    fn from(seen: Option<&'a Observed>) -> Self {
        seen.map_or(Self::Absent, Self::Present)
    }
}

/// Result of writing an object.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// Nothing was written.
    Unchanged,
    /// The object was created.
    Created,
    /// The object was updated, because the desired state changed.
    Updated,
    /// Somebody had edited these fields, and they were reverted.
    Reverted(String),
}

/// Result of looking up an object.
enum Found {
    /// It exists.
    Live(Value),
    /// It did not exist and was created.
    Created(Value),
}

/// Result of an apply.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Applied {
    /// Result of the write.
    pub outcome: Outcome,
    /// Fields that differ from the manifest, but that Kubernetes does not allow to change.
    pub immutable: Vec<String>,
    /// Version of the object at the API server. None if no request was needed.
    pub version: Option<Version>,
}

impl Applied {
    fn new(outcome: Outcome, immutable: Vec<String>, live: &Value) -> Self {
        Self { outcome, immutable, version: Some(Version::of(live)) }
    }
}

/// Identifies the spec of an object.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Version {
    /// Uid of the object.
    pub uid: String,
    /// Its generation, if its kind has one.
    pub generation: Option<i64>,
}

impl Version {
    fn of(object: &Value) -> Self {
        let metadata = &object["metadata"];
        Self {
            uid: metadata["uid"].as_str().unwrap_or_default().to_owned(),
            generation: metadata["generation"].as_i64(),
        }
    }
}

/// An object that is being applied.
struct WantedObject<'a> {
    api: Api<DynamicObject>,
    key: ObjectKey,
    owner_uid: &'a str,
    /// Digest of the manifest.
    digest: u64,
}

impl WantedObject<'_> {
    /// Digests of the manifest and of the object at the API server.
    fn compared_with(&self, live: &Value) -> Digests {
        Digests { desired: Some(self.digest), live: content(live) }
    }
}

/// A state that still differed from the manifest after a write.
#[derive(Clone, Copy)]
struct Reversal {
    compared: Digests,
    /// Time from which the object is written once more. A dry run cannot show if an added field would be removed.
    retry_at: Option<Instant>,
}

/// Applies manifests.
pub struct Applier {
    client: Client,
    /// States that still differ after a write, because another program changes the object each time.
    reverted: Comparisons<Reversal>,
    /// States that are equivalent.
    verified: Comparisons<Digests>,
    /// Time at which each owner last created an object, unless it has lost one since.
    created: PerObject<Instant>,
}

impl Applier {
    /// An applier that writes with this client.
    pub fn new(client: Client, memories: &Memories) -> Self {
        Self {
            client,
            reverted: Comparisons::new(memories, "stubborn"),
            verified: Comparisons::new(memories, "verified"),
            created: PerObject::new(memories, "creations"),
        }
    }

    /// Creates the object, or updates it if it differs from the manifest.
    pub async fn ensure(
        &self,
        manifest: &Manifest,
        owner: &OwnerReference,
        cached: Cached<'_>,
    ) -> Result<Applied, ApplyError> {
        self.ensure_keeping(Keeps::Nothing, manifest, owner, cached).await
    }

    /// Like [`Self::ensure`], but an existing object keeps some parts.
    pub async fn ensure_keeping(
        &self,
        keeps: Keeps,
        manifest: &Manifest,
        owner: &OwnerReference,
        cached: Cached<'_>,
    ) -> Result<Applied, ApplyError> {
        let object = WantedObject {
            api: self.api(&manifest.resource, &manifest.namespace),
            key: manifest.key(),
            owner_uid: &owner.uid,
            digest: digest(manifest, keeps),
        };
        let verified = self.verified.get(&owner.uid, &object.key);
        if let (Cached::Present(seen), Some(verified)) = (cached, verified)
            && verified == (Digests { desired: Some(object.digest), live: seen.content })
        {
            return Ok(Applied { outcome: Outcome::Unchanged, immutable: Vec::new(), version: None });
        }
        let desired = with_owner(manifest, owner);
        let is_new = matches!(cached, Cached::Absent) && verified.is_none();
        match self.get_or_create(&object.api, &object.key, &desired, is_new).await? {
            Found::Created(created) => {
                self.remember_comparison(&object, &created, &[]);
                self.created.insert(&owner.uid, Instant::now());
                Ok(Applied::new(Outcome::Created, Vec::new(), &created))
            }
            Found::Live(live) => {
                check_owner(&object.key, manifest, owner, &live)?;
                // If the manifest is the same as before, somebody else has changed the object.
                let is_same_manifest =
                    verified.is_some_and(|verified| verified.desired == Some(object.digest));
                let desired = held::keep(keeps, desired, &live);
                self.update(&object, desired, live, is_same_manifest).await
            }
        }
    }

    /// Updates an existing object if it differs from the manifest. `is_same_manifest` is true if only the object can
    /// have changed since the last comparison.
    async fn update(
        &self,
        object: &WantedObject<'_>,
        desired: Value,
        live: Value,
        is_same_manifest: bool,
    ) -> Result<Applied, ApplyError> {
        let WantedObject { api, key, .. } = object;
        let (desired, immutable) = immutable::pin(&key.kind, desired, &live);
        let drift = Drift::between(&desired, &live, MANAGER);
        if drift.is_none() {
            self.remember_comparison(object, &live, &immutable);
            return Ok(Applied::new(Outcome::Unchanged, immutable, &live));
        }
        let reversal = self.reversal(object, &live);
        if reversal.is_some_and(|reversal| reversal.retry_at.is_none_or(|time| Instant::now() < time))
            && let Some(error) = self.would_differ(api, key, &desired).await?
        {
            return Err(error);
        }
        let reverted = is_same_manifest.then(|| drift.paths(&live));
        let fixed = self.correct(api, key, &desired, live, &drift).await?;
        let rest = Drift::between(&desired, &fixed, MANAGER);
        if !rest.is_none() {
            let is_retried = !rest.added.is_empty() && (reversal.is_none() || rest != drift);
            let retry_at = is_retried.then(|| Instant::now() + SECOND_ATTEMPT);
            let compared = object.compared_with(&fixed);
            self.reverted.insert(object.owner_uid, key, Reversal { compared, retry_at });
            return Err(reverted_by_others(key, &rest, &fixed));
        }
        self.reverted.remove(object.owner_uid, key);
        self.remember_comparison(object, &fixed, &immutable);
        Ok(Applied::new(reverted.map_or(Outcome::Updated, Outcome::Reverted), immutable, &fixed))
    }

    /// Deletes an object that is no longer wanted, unless it was replaced by another one with the same name.
    pub async fn delete(
        &self,
        resource: &ApiResource,
        key: &ObjectKey,
        observed: &Observed,
    ) -> Result<(), ApplyError> {
        self.forget_observed(observed, key);
        self.delete_identified(resource, key, &observed.uid).await
    }

    /// Deletes the object with this uid, but not another one with the same name.
    pub async fn delete_identified(
        &self,
        resource: &ApiResource,
        key: &ObjectKey,
        uid: &str,
    ) -> Result<(), ApplyError> {
        let preconditions = Preconditions { uid: Some(uid.to_owned()), resource_version: None };
        let params = DeleteParams { preconditions: Some(preconditions), ..DeleteParams::background() };
        let api = self.api(resource, &key.namespace);
        match self.call(key, api.delete(&key.name, &params)).await {
            Err(ApplyError::Api { source, .. }) if is_gone(&source) => Ok(()),
            result => result.map(|_| ()),
        }
    }

    /// Updates an existing object: by apply if possible, otherwise by replacing it. Returns the result, which still
    /// differs from the manifest if another program changes the object as it is written.
    async fn correct(
        &self,
        api: &Api<DynamicObject>,
        key: &ObjectKey,
        desired: &Value,
        live: Value,
        drift: &Drift,
    ) -> Result<Value, ApplyError> {
        let mut live = live;
        if drift.added.is_empty() {
            match self.apply(api, key, desired).await {
                Ok(applied) => live = applied,
                // After an edit of a list's key, the merged list can be invalid, for example with two ports of the
                // same name. Replacing the object does not merge.
                Err(ApplyError::Api { source, .. }) if is_invalid(&source) => {}
                Err(error) => return Err(error),
            }
        }
        let rest = Drift::between(desired, &live, MANAGER);
        if rest.is_none() {
            return Ok(live);
        }
        let fixed = drift::repaired(desired, &live, &rest);
        self.replace(api, key, fixed).await?;
        let applied = self.apply(api, key, desired).await?;
        let applied = self.disown_updates(api, key, applied).await?;
        Ok(applied)
    }

    /// Returns the difference that another write would leave, by a dry run. So the object is not written repeatedly
    /// if another program changes it at each write.
    async fn would_differ(
        &self,
        api: &Api<DynamicObject>,
        key: &ObjectKey,
        desired: &Value,
    ) -> Result<Option<ApplyError>, ApplyError> {
        let params = PatchParams { dry_run: true, ..PatchParams::apply(MANAGER).force() };
        let written = self.call(key, api.patch(&key.name, &params, &Patch::Apply(desired))).await.map(raw)?;
        let rest = Drift::between(desired, &written, MANAGER);
        Ok((!rest.is_none()).then(|| reverted_by_others(key, &rest, &written)))
    }

    /// The reversal of the last write, if it has left the object in this state.
    fn reversal(&self, object: &WantedObject<'_>, live: &Value) -> Option<Reversal> {
        let last = self.reverted.get(object.owner_uid, &object.key);
        last.filter(|reversal| reversal.compared == object.compared_with(live))
    }

    /// Returns the existing object, or creates it. If the object most likely does not exist, it is not looked up
    /// first, which saves one request for each object of a new cluster.
    async fn get_or_create(
        &self,
        api: &Api<DynamicObject>,
        key: &ObjectKey,
        desired: &Value,
        is_new: bool,
    ) -> Result<Found, ApplyError> {
        if !is_new && let Some(live) = self.live(api, key).await? {
            return Ok(Found::Live(live));
        }
        if let Some(created) = self.create(api, key, desired).await? {
            return Ok(Found::Created(created));
        }
        // Either the cache is outdated, or the object has another owner and never appears in the cache.
        let live = self.live(api, key).await?;
        live.map(Found::Live).ok_or_else(|| ApplyError::Deleting(key.clone()))
    }

    /// Remembers the result of a comparison. An object with an immutable difference is compared each time, because
    /// the difference is part of the status.
    fn remember_comparison(&self, object: &WantedObject<'_>, live: &Value, immutable: &[String]) {
        let desired = immutable.is_empty().then_some(object.digest);
        self.verified.insert(object.owner_uid, &object.key, Digests { desired, live: content(live) });
    }

    /// True if the cached state of an object is at least as new as our last write.
    pub fn is_shown(&self, key: &ObjectKey, seen: &Observed) -> bool {
        let verified = seen.owner.as_ref().and_then(|owner| self.verified.get(&owner.uid, key));
        verified.is_none_or(|verified| verified.live == seen.content)
    }

    /// True if an object has not changed since it was last applied for this owner.
    pub fn is_unchanged(&self, owner_uid: &str, key: &ObjectKey, seen: &Observed) -> bool {
        let verified = self.verified.get(owner_uid, key);
        verified.is_some_and(|verified| verified.desired.is_some() && verified.live == seen.content)
    }

    /// True if an object that the caches lack was most likely just created from this manifest. The caller must check
    /// again after [`CACHE_DELAY`].
    pub fn is_just_created(&self, manifest: &Manifest, owner_uid: &str) -> bool {
        self.created.get(owner_uid).is_some_and(|time| time.elapsed() < CACHE_DELAY)
            && self
                .verified
                .get(owner_uid, &manifest.key())
                .is_some_and(|verified| verified.desired == Some(digest(manifest, Keeps::Nothing)))
    }

    /// Records that an owner has lost an object, so that it is recreated at once.
    pub fn record_loss(&self, owner_uid: &str) {
        self.created.remove(owner_uid);
    }

    /// Forgets the objects that their owner no longer wants. Without this, they would be remembered as long as the
    /// owner exists.
    pub fn keep_only(&self, owner_uid: &str, wanted: &[ObjectKey]) {
        self.verified.keep_only(owner_uid, wanted);
        self.reverted.keep_only(owner_uid, wanted);
    }

    fn forget_observed(&self, observed: &Observed, key: &ObjectKey) {
        if let Some(owner) = &observed.owner {
            self.verified.remove(&owner.uid, key);
        }
    }
}

impl Manifest {
    /// Key of the object.
    pub fn key(&self) -> ObjectKey {
        ObjectKey::new(&self.resource.kind, &self.namespace, &self.name)
    }
}

/// Digest of a manifest. The owner is not part of it, because digests are remembered for each owner.
fn digest(manifest: &Manifest, keeps: Keeps) -> u64 {
    let mut hasher = DefaultHasher::new();
    (content(&manifest.body), manifest.ownership, keeps).hash(&mut hasher);
    hasher.finish()
}

/// The manifest with its owner reference.
pub fn with_owner(manifest: &Manifest, owner: &OwnerReference) -> Value {
    let mut body = Value::clone(&manifest.body);
    match manifest.ownership {
        Ownership::Controlled => body["metadata"]["ownerReferences"] = json!([owner.render(true)]),
        Ownership::Dependent => body["metadata"]["ownerReferences"] = json!([owner.render(false)]),
        Ownership::Retained => {}
    }
    body
}

/// Checks that an object belongs to this owner: the owner controls it, or nobody does and it has the cluster's
/// label, as after an orphaning deletion or a restore.
fn check_owner(
    key: &ObjectKey,
    manifest: &Manifest,
    owner: &OwnerReference,
    live: &Value,
) -> Result<(), ApplyError> {
    let observed = Observed::project(live);
    let cluster = manifest.label(labels::CLUSTER);
    let same_cluster = cluster.is_some_and(|cluster| observed.has_label(labels::CLUSTER, cluster));
    match observed.owner {
        Some(controller) if controller.uid == owner.uid => {}
        // Its owner was replaced by another one with the same name. Garbage collection will delete the object.
        Some(controller) if controller.kind == owner.kind && controller.name == owner.name => {
            return Err(ApplyError::Deleting(key.clone()));
        }
        None if same_cluster => {}
        _ => return Err(ApplyError::NameTaken(key.clone())),
    }
    if observed.deleting { Err(ApplyError::Deleting(key.clone())) } else { Ok(()) }
}
