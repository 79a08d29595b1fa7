//! The cached custom resources of all kinds, and how to trigger their reconciliation.

use std::ops::Deref;
use std::sync::Arc;

use futures::channel::mpsc::{UnboundedReceiver, UnboundedSender, unbounded};
use kube::runtime::reflector::{ObjectRef, Store};
use kube::{Resource, ResourceExt};
use multigres_crds::kind::{HasKind, Kind, StoredObject};
use multigres_crds::resolve::{ChildType, Children};
use multigres_crds::v1alpha1::*;
use multigres_crds::{children_by, kinds, labels, with_type};
use tokio_util::sync::CancellationToken;

use crate::metrics::QueuedObject;
use crate::observe::ObjectKey;
use crate::per_object::PerObject;

/// Triggers the reconciliation of objects of a kind. While this process does not lead, it does nothing.
#[derive(Clone)]
pub struct Waker<K: Resource<DynamicType = ()> + 'static> {
    sender: UnboundedSender<ObjectKey>,
    leading: CancellationToken,
    store: Store<K>,
    queue: PerObject<QueuedObject>,
}

impl<K: HasKind + Clone + 'static> Waker<K> {
    /// Returns a waker that works once this process leads, and the receiver of the triggered objects. `queue`
    /// contains the triggered objects that exist in the store, until their reconciliation begins.
    pub fn new(
        leading: &CancellationToken,
        store: Store<K>,
        queue: PerObject<QueuedObject>,
    ) -> (Self, UnboundedReceiver<ObjectKey>) {
        let (sender, receiver) = unbounded();
        (Self { sender, leading: leading.clone(), store, queue }, receiver)
    }

    /// Triggers the reconciliation of an object.
    pub fn wake(&self, object: ObjectRef<K>) {
        if !self.leading.is_cancelled() {
            return;
        }
        if let Some(existing) = self.store.get(&object) {
            self.queue.enqueue(K::KIND, existing.uid_str());
        }
        let key = ObjectKey::new(K::KIND.as_str(), &object.namespace.unwrap_or_default(), &object.name);
        // When the operator stops, the receiver no longer exists.
        let _ = self.sender.unbounded_send(key);
    }

    /// A waker without objects.
    #[cfg(test)]
    pub fn for_tests(leading: &CancellationToken) -> (Self, UnboundedReceiver<ObjectKey>) {
        let queue = PerObject::new(&crate::per_object::Memories::default(), "queue");
        Self::new(leading, kube::runtime::reflector::store().0, queue)
    }
}

/// The cached custom resources of one kind, and the waker of their controller.
#[derive(Clone)]
pub struct Resources<K: Resource<DynamicType = ()> + 'static> {
    /// The cached resources.
    pub store: Store<K>,
    /// Wakes the controller.
    pub waker: Waker<K>,
}

impl<K: Resource<DynamicType = ()> + 'static> Deref for Resources<K> {
    type Target = Store<K>;

    fn deref(&self) -> &Store<K> {
        &self.store
    }
}

impl<K: ChildType + Clone + 'static> Resources<K> {
    /// The cached children of a cluster, also standalone ones, but no former data version.
    pub fn of_cluster(&self, cluster: &MultigresCluster) -> Vec<Arc<K>> {
        let name = cluster.name_any();
        let belongs = |child: &Arc<K>| {
            child.namespace_str() == cluster.namespace_str() && child.cluster() == name && !child.is_former()
        };
        self.store.state().into_iter().filter(belongs).collect()
    }
}

/// A kind that has a field in [`Stores`].
pub trait StoredKind: HasKind + 'static {
    /// The resources of this type.
    fn among(stores: &Stores) -> &Resources<Self>
    where
        Self: Sized;
}

macro_rules! stores {
    (
        ()
        written { $($_written:ident, $type:ident, $name:ident;)+ }
        children { $($child:ident, $field:ident;)+ }
    ) => {
        /// The custom resources of all kinds.
        #[derive(Clone)]
        #[expect(missing_docs, reason = "one field for each kind")]
        pub struct Stores {
            $(pub $name: Resources<$type>,)+
            $(pub $field: Resources<$child>,)+
        }

        $(impl StoredKind for $type {
            fn among(stores: &Stores) -> &Resources<Self> {
                &stores.$name
            }
        })+
        $(impl StoredKind for $child {
            fn among(stores: &Stores) -> &Resources<Self> {
                &stores.$field
            }
        })+
    };
}
kinds!(stores);

impl Stores {
    /// The resources of one kind.
    pub fn of<K: StoredKind>(&self) -> &Resources<K> {
        K::among(self)
    }

    /// The children that a cluster controls, in the form in which they are resolved from a spec.
    pub fn controlled_children(&self, cluster: &MultigresCluster) -> Children {
        children_by!(K => resolved(self.of::<K>(), cluster))
    }

    /// Triggers the reconciliation of an object of any kind.
    pub fn wake(&self, kind: Kind, namespace: &str, name: &str) {
        with_type!(kind, K => self.of::<K>().waker.wake(ObjectRef::new(name).within(namespace)));
    }
}

/// The cached state of a child, unless another cluster has a child with the same name.
pub fn find<K>(store: &Store<K>, child: Option<&K>) -> Option<K>
where
    K: Resource<DynamicType = ()> + Clone + 'static,
{
    let found = store.get(&ObjectRef::from_obj(child?))?;
    let cluster = |child: &K| child.labels().get(labels::CLUSTER).cloned();
    (cluster(&found) == cluster(child?)).then(|| found.as_ref().clone())
}

/// The children of a kind that a cluster controls and that are not being deleted, sorted by name.
pub fn controlled<K>(store: &Store<K>, cluster: &MultigresCluster) -> Vec<K>
where
    K: Resource<DynamicType = ()> + Clone + 'static,
{
    let uid = cluster.uid_str();
    let is_controlled = |child: &K| {
        child.meta().deletion_timestamp.is_none()
            && child.owner_references().iter().any(|owner| owner.controller == Some(true) && owner.uid == uid)
    };
    let children = store.state();
    let found = children.iter().filter(|child| is_controlled(child.as_ref()));
    let mut found: Vec<K> = found.map(|child| child.as_ref().clone()).collect();
    found.sort_by_key(ResourceExt::name_any);
    found
}

fn resolved<K: ChildType + Clone + 'static>(store: &Store<K>, cluster: &MultigresCluster) -> Vec<K> {
    controlled(store, cluster)
        .into_iter()
        .filter(|child| !child.is_former())
        .map(ChildType::into_resolved)
        .collect()
}
