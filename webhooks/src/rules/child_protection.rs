//! Protects the children of a cluster against edits, which must be made in the cluster.
//!
//! A child is protected if it has the label `multigres.com/managed`, and if its controller is an existing
//! MultigresCluster with the right uid. A cluster that is being deleted still counts. Its children are then deleted
//! by the garbage collector, or must survive with `--cascade=orphan`. Everybody may edit metadata that does not
//! belong to the operator.

pub mod edits;
mod metadata;
pub(crate) mod source;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::OwnerReference;
use multigres_crds::kind::{ChildKind, Kind};
use multigres_crds::v1alpha1::MultigresCluster;
use multigres_crds::{GROUP, labels};
use serde::Deserialize;
use serde_json::Value;

use self::edits::{Steps, changed_fields};
use self::source::FieldSource;
use crate::document::object::{Metadata, Object};
use crate::engine::rule::Guard;
use crate::json::Json;
use crate::knowledge::lookup::Lookup;
use crate::report::{Cause, Reason};
use crate::verdict::Denial;
use crate::wire::review::{Operation, Request};

/// Rule K01: managed children are edited through their cluster.
pub(crate) const K01: Guard = Guard::new(
    "K01",
    "An object that a cluster manages is changed and deleted through the cluster; the answer names the field to edit there.",
);

/// Rule K02: only the operator sets the controller of a child.
pub(crate) const K02: Guard = Guard::new(
    "K02",
    "Only the operator decides which cluster controls an object: it alone sets the controller reference and its labels.",
);

/// Rule K05: the children of a paused cluster may be edited.
pub(crate) const K05: Guard = Guard::new(
    "K05",
    "While a cluster is paused, the objects that it manages may be edited, with a warning that unpausing reverts the edit.",
);

/// Number of fields that a message lists. The others are only counted.
const NAMED_FIELDS: usize = 5;

/// Decides if an ordinary user may write a child. Returns warnings if they may.
///
/// # Errors
/// The denial, which names the field of the cluster to change instead.
pub fn protect(kind: ChildKind, request: &Request<'_>, lookup: &dyn Lookup) -> Result<Vec<String>, Denial> {
    let old = request.old_object.map(|_| ManagedChild::read(&request.old_parts())).transpose()?;
    let new = request.object.map(|_| ManagedChild::read(&request.parts())).transpose()?;
    let of = ChildName { kind, name: request.subject().name };

    if request.sub_resource == "scale" {
        return Err(of.forbids_scale());
    }
    let lives = |reference: &OwnerReference| lives(reference, request.namespace, lookup);
    if let Some(cause) = new.as_ref().and_then(|new| new.claims(old.as_ref(), lives).next()) {
        return Err(of.forbid(cause));
    }
    let Some(old) = old else { return Ok(Vec::new()) };
    let Some(owner) = old.owner(request.namespace, lookup) else { return Ok(Vec::new()) };
    if let Some(new) = &new {
        of.keeps_managed_label(&owner, new)?;
    }
    match of.edit(&owner, &old, new.as_ref(), request) {
        Some(_) if owner.is_paused() => Ok(vec![owner.pause_warning()]),
        Some(denial) => Err(denial),
        None => Ok(Vec::new()),
    }
}

/// Finds changes to the controller or the labels of a child that only the operator may make. `old` is the previous
/// version. Does not need the cluster.
pub fn claims(new: &Object<'_>, old: Option<&Object<'_>>) -> Vec<Cause> {
    // The decoding of the object reports unreadable metadata.
    let (Ok(new), Ok(old)) = (ManagedChild::read(new), old.map(ManagedChild::read).transpose()) else {
        return Vec::new();
    };
    new.claims(old.as_ref(), |_| true).collect()
}

/// False if the cluster of an owner reference is known not to exist. After a restore from a backup, such references
/// may exist, and they protect nothing.
fn lives(reference: &OwnerReference, namespace: &str, lookup: &dyn Lookup) -> bool {
    // Ask `synced` first. Otherwise, a cluster could seem missing if the caches become complete in between.
    let (synced, cluster) = (lookup.synced(), lookup.cluster(namespace, &reference.name));
    cluster.map_or(!synced, |cluster| cluster.metadata.uid.as_deref() == Some(&reference.uid))
}

/// The parts of a child that decide about its protection.
struct ManagedChild<'a> {
    metadata: Metadata,
    spec: Option<Json<'a>>,
}

/// The cluster that protects a child.
struct ManagingCluster {
    name: String,
    /// None while the caches are incomplete.
    cluster: Option<Arc<MultigresCluster>>,
}

/// Name of the child in messages.
struct ChildName {
    kind: ChildKind,
    name: String,
}

impl<'a> ManagedChild<'a> {
    fn read(object: &Object<'a>) -> Result<Self, Denial> {
        let metadata = object.metadata().map_err(|cause| Denial::Invalid(vec![cause]))?;
        Ok(Self { metadata, spec: object.spec })
    }

    fn label(&self, key: &str) -> Option<&str> {
        self.metadata.labels.as_ref()?.get(key).map(String::as_str)
    }

    /// The owner reference of the controlling MultigresCluster.
    fn controller(&self) -> Option<&OwnerReference> {
        self.metadata.owner_references.iter().flatten().find(|owner| {
            owner.controller == Some(true)
                && owner.kind == Kind::Cluster.as_str()
                && owner.api_version.split('/').next() == Some(GROUP)
        })
    }

    fn owner(&self, namespace: &str, lookup: &dyn Lookup) -> Option<ManagingCluster> {
        let reference = self.controller().filter(|_| self.label(labels::MANAGED) == Some("true"))?;
        lives(reference, namespace, lookup).then(|| {
            let cluster = lookup.cluster(namespace, &reference.name);
            ManagingCluster { name: reference.name.clone(), cluster }
        })
    }

    fn spec(&self) -> Value {
        self.spec.and_then(|json| json.value().ok()).unwrap_or_default()
    }

    /// The cluster in the child's spec.
    fn cluster(&self) -> Option<String> {
        #[derive(Deserialize)]
        struct OwnedSpec {
            cluster: String,
        }
        let spec: OwnedSpec = self.spec?.read().ok()?;
        Some(spec.cluster)
    }

    fn claims(
        &self,
        old: Option<&Self>,
        lives: impl Fn(&OwnerReference) -> bool,
    ) -> impl Iterator<Item = Cause> {
        [self.claimed_controller(old, lives), self.claimed_cluster(old)].into_iter().flatten()
    }

    /// Refuses changes to the controller reference to a cluster. Other owner references may change.
    fn claimed_controller(
        &self,
        old: Option<&Self>,
        lives: impl Fn(&OwnerReference) -> bool,
    ) -> Option<Cause> {
        let living = |child: &Self| child.controller().filter(|reference| lives(reference)).cloned();
        let (old, new) = (old.and_then(living), living(self));
        if old == new {
            return None;
        }
        let cluster = new.or(old).map_or_else(String::new, |reference| reference.name);
        Some(reserved(
            "metadata.ownerReferences".to_owned(),
            format!(
                "only the operator may set, change or remove the controller reference to MultigresCluster {cluster:?}; \
                 to release or adopt, change `managed` of its section there"
            ),
        ))
    }

    /// Refuses a cluster label that differs from the child's spec, because the operator finds children by this
    /// label.
    fn claimed_cluster(&self, old: Option<&Self>) -> Option<Cause> {
        let (label, cluster) = (self.label(labels::CLUSTER)?, self.cluster()?);
        let is_old = old.is_some_and(|old| old.label(labels::CLUSTER) == Some(label));
        (label != cluster && !is_old).then(|| {
            let message =
                format!("must be {cluster:?}, as in spec.cluster; change it, or remove it to have it set");
            reserved(format!("metadata.labels[{}]", labels::CLUSTER), message)
        })
    }
}

impl ManagingCluster {
    fn is_paused(&self) -> bool {
        self.cluster.as_ref().is_some_and(|cluster| cluster.spec.paused == Some(true))
    }

    fn pause_warning(&self) -> String {
        format!("MultigresCluster {:?} is paused: unpausing it reverts this change", self.name)
    }
}

impl ChildName {
    fn keeps_managed_label(&self, owner: &ManagingCluster, new: &ManagedChild<'_>) -> Result<(), Denial> {
        if new.label(labels::MANAGED) == Some("true") {
            return Ok(());
        }
        Err(self.forbid(reserved(
            format!("metadata.labels[{}]", labels::MANAGED),
            format!(
                "is reserved while MultigresCluster {:?} manages this object; to release it, set `managed` of its section \
                 to false there",
                owner.name
            ),
        )))
    }

    /// The denial of an edit to managed fields. None if no managed field changes.
    fn edit(
        &self,
        owner: &ManagingCluster,
        old: &ManagedChild<'_>,
        new: Option<&ManagedChild<'_>>,
        request: &Request<'_>,
    ) -> Option<Denial> {
        let spec = old.spec();
        let source = FieldSource { kind: self.kind, spec: &spec, cluster: owner.cluster.as_deref() };
        if request.operation == Operation::Delete {
            return Some(self.managed(owner, &source.removal(), Vec::new()));
        }
        if !request.sub_resource.is_empty() {
            return Some(self.managed(owner, "only the operator writes its status", Vec::new()));
        }
        let new = new?;
        let new_spec = new.spec();
        let own_metadata = metadata::changed(&old.metadata, &new.metadata).into_iter();
        let in_metadata = own_metadata.map(|field| Edit { field, source: None });
        let in_spec = changed_fields(&spec, &new_spec)
            .into_iter()
            .map(|path| Edit { field: format!("spec{}", Steps(&path)), source: source.of(&path) });
        let edits: Vec<Edit> = in_metadata.chain(in_spec).collect();
        let instead = instead(&edits)?;
        Some(self.managed(owner, &instead, edits.into_iter().map(|edit| edit.cause(owner)).collect()))
    }

    fn managed(&self, owner: &ManagingCluster, instead: &str, causes: Vec<Cause>) -> Denial {
        let (kind, name) = (self.kind.as_str(), &self.name);
        let message = format!("{kind} {name:?} is managed by MultigresCluster {:?}: {instead}", owner.name);
        Denial::Forbidden { message, causes }
    }

    fn forbid(&self, cause: Cause) -> Denial {
        let message = format!("{} {:?}: {cause}", self.kind.as_str(), self.name);
        Denial::Forbidden { message, causes: vec![cause] }
    }

    /// The denial of a scale request. Such a request does not contain the child, so nothing is known about its
    /// cluster.
    fn forbids_scale(&self) -> Denial {
        let (kind, name) = (self.kind.as_str(), &self.name);
        let message = format!(
            "{kind} {name:?} cannot be scaled directly: change replicas in its MultigresCluster, or in its spec if no cluster manages it"
        );
        Denial::Forbidden { message, causes: Vec::new() }
    }
}

/// A changed field that the operator manages.
struct Edit {
    field: String,
    /// The field of the cluster from which it is derived, if there is one.
    source: Option<String>,
}

impl Edit {
    fn cause(self, owner: &ManagingCluster) -> Cause {
        let message = match self.source {
            Some(source) => {
                format!("is managed by MultigresCluster {:?}: change {source} there", owner.name)
            }
            None => "is set only by the operator".to_owned(),
        };
        forbidden(self.field, message)
    }
}

/// Describes what to change in the cluster instead of these edits.
fn instead(edits: &[Edit]) -> Option<String> {
    let first = edits.first()?;
    let mut sources: Vec<&str> = edits.iter().filter_map(|edit| edit.source.as_deref()).collect();
    sources.sort_unstable();
    sources.dedup();
    Some(match sources.as_slice() {
        [] => format!("{} is set only by the operator", first.field),
        sources => format!("change {} there", enumerate(sources)),
    })
}

/// The error for a field that only the operator may set.
fn reserved(field: String, message: String) -> Cause {
    Cause { rule: Some(K02.id), ..forbidden(field, message) }
}

fn forbidden(field: String, message: String) -> Cause {
    Cause::new(Reason::Forbidden, field, message)
}

fn enumerate(fields: &[&str]) -> String {
    let (named, rest) = fields.split_at(fields.len().min(NAMED_FIELDS));
    match (named, rest.len()) {
        ([.., _], more) if more > 0 => format!("{} and {more} more", named.join(", ")),
        ([first @ .., last], _) if !first.is_empty() => format!("{} and {last}", first.join(", ")),
        _ => named.join(""),
    }
}
