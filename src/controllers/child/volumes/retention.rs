//! Keeps the garbage collector from the volumes of a child that retains them.
//!
//! Applying the policy is not enough. It does not reach a paused child, a pool that has left the spec, a former backup
//! volume, or the claims of instances that were scaled away.

use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{PersistentVolumeClaim, Secret};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use kube::Api;
use kube::runtime::reflector::ObjectRef;
use multigres_crds::kind::ChildKind;
use multigres_crds::v1alpha1::{Retention, RetentionPolicy};
use multigres_planner::Reason;

use super::detach::detach;
use crate::api_error;
use crate::controllers::child::Context;
use crate::observe::ObjectKey;
use crate::status::Trouble;

/// A child that has volumes.
pub struct Holder {
    /// Its `whenDeleted`.
    pub policy: Retention,
    /// True if its controller no longer acts on an earlier policy.
    pub is_current: bool,
    /// Its generation.
    pub generation: Option<i64>,
    /// Its key.
    pub key: ObjectKey,
    uid: String,
    cluster: String,
    /// The generated Secret that is needed to use the data.
    password: Option<String>,
}

impl Holder {
    /// The cached child with this key. None if it has no volumes.
    pub fn of(cx: &Context, key: &ObjectKey) -> Option<Self> {
        let new =
            |metadata: &ObjectMeta, observed: Option<i64>, cluster: &str, policy: RetentionPolicy| Self {
                policy: policy.deleted(),
                is_current: observed >= metadata.generation,
                generation: metadata.generation,
                key: key.clone(),
                uid: metadata.uid.clone().unwrap_or_default(),
                cluster: cluster.to_owned(),
                password: None,
            };
        match ChildKind::named(&key.kind)? {
            ChildKind::MultiShard => {
                let shard = cx.stores.shards.get(&ObjectRef::new(&key.name).within(&key.namespace))?;
                let (spec, seen) = (&shard.spec, shard.status.as_ref().and_then(|it| it.observed_generation));
                Some(Self {
                    password: spec.password.generated.then(|| spec.password.secret_key_ref.name.clone()),
                    ..new(&shard.metadata, seen, &spec.cluster, spec.persistent_volume_claim_retention_policy)
                })
            }
            ChildKind::TopoServer => {
                let etcd = cx.stores.topo_server.get(&ObjectRef::new(&key.name).within(&key.namespace))?;
                let (spec, seen) = (&etcd.spec, etcd.status.as_ref().and_then(|it| it.observed_generation));
                Some(new(&etcd.metadata, seen, &spec.cluster, spec.persistent_volume_claim_retention_policy))
            }
            ChildKind::MultiAdmin | ChildKind::MultiOrch | ChildKind::MultiCell => None,
        }
    }

    /// With `Retain`, removes the child and its StatefulSets from the owners of its volumes. Sends no request if they
    /// own none. After an error, neither may be deleted.
    pub async fn secure(&self, cx: &Context) -> Result<(), Trouble> {
        if self.policy == Retention::Delete {
            return Ok(());
        }
        let why = match Box::pin(self.disown(cx)).await {
            Ok(true) => return Ok(()),
            Ok(false) => "a StatefulSet still owns them".to_owned(),
            Err(error) => api_error::message(&error),
        };
        let message = format!("the volumes of {} are not retained yet: {why}", self.key);
        Err(Trouble::passing(Reason::ApiServerUnreachable, message))
    }

    async fn disown(&self, cx: &Context) -> kube::Result<bool> {
        let namespace = self.key.namespace.as_str();
        let mut owned = cx.objects.of_cluster(namespace, &self.cluster, |_, object| {
            object.data_owner.is_some() && !object.deleting
        });
        let mut sets = if owned.is_empty() { Vec::new() } else { cx.objects.controlled_by(&self.uid) };
        sets.retain(|(_, set)| {
            owned.iter().any(|(_, object)| object.data_owner.as_deref() == Some(set.uid.as_str()))
        });
        owned.retain(|(_, claim)| claim.data_owner.as_deref() == Some(self.uid.as_str()));
        if sets.is_empty() && owned.is_empty() {
            return Ok(true);
        }
        // First, because only the volumes show that something is left to do.
        if let Some(name) = &self.password {
            unless_gone(
                cx.remove_owner::<Secret>(&ObjectKey::new("Secret", namespace, name), &self.uid).await,
            )?;
        }
        for (key, _) in &owned {
            unless_gone(cx.remove_owner::<PersistentVolumeClaim>(key, &self.uid).await)?;
        }
        let api: Api<StatefulSet> = Api::namespaced(cx.client.clone(), namespace);
        let claims: Api<PersistentVolumeClaim> = Api::namespaced(cx.client.clone(), namespace);
        for (key, _) in &sets {
            let Some(set) = api.get_opt(&key.name).await? else { continue };
            if !detach(&api, &claims, &selector(&set), &set).await? {
                return Ok(false);
            }
        }
        Ok(true)
    }
}

fn selector(set: &StatefulSet) -> String {
    let labels = set.spec.iter().flat_map(|spec| &spec.selector.match_labels).flatten();
    labels.map(|(key, value)| format!("{key}={value}")).collect::<Vec<_>>().join(",")
}

fn unless_gone(result: kube::Result<()>) -> kube::Result<()> {
    match result {
        Err(kube::Error::Api(status)) if status.code == 404 => Ok(()),
        result => result,
    }
}
