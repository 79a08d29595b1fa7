//! The certificate that the components of a cluster present to each other, and its authority.
//!
//! Components read the certificate only when they start, so their controllers replace the pods after each renewal.
//! A new authority signs certificates only after all pods were started with a Secret that contains this authority.

use std::time::{Duration, SystemTime};

use kube::ResourceExt;
use multigres_certs::PeerSecrets;
use multigres_crds::kind::{ChildKind, StoredObject};
use multigres_crds::v1alpha1::{MultigresCluster, TopoServer, UpgradeStatus};
use multigres_crds::{labels, migration, names, with_child_type};
use multigres_planner::Reason;

use super::Context;
use crate::apply::OwnerReference;
use crate::build::internal_tls as build;
use crate::controllers::child::{Child, certificate_in_use, certificates, secrets, startup_secrets};
use crate::observe::ObjectKey;
use crate::status::Trouble;

/// Ensures that a cluster that uses TLS internally has a valid certificate. Its pods need it to start.
pub async fn ensure(
    cluster: &MultigresCluster,
    held: &[TopoServer],
    upgrade: Option<&UpgradeStatus>,
    cx: &Context,
) -> Result<(), Trouble> {
    let owner = OwnerReference::to(cluster);
    let names = [names::internal_tls_authority, names::internal_tls].map(|name| name(&cluster.name_any()));
    let namespace = cluster.namespace_str();
    let keys = names.each_ref().map(|name| ObjectKey::new("Secret", namespace, name));
    let custom = cluster.spec.object_labels();
    let intervals = keys.each_ref().map(|key| certificates::interval(cx, &owner, key, &custom));
    let mut peers = build::all_peers(cluster, held, &cx.environment);
    peers.timing.leaf =
        peers.timing.leaf.min(migration::certificate_lifetime(upgrade).unwrap_or(Duration::MAX));
    let (now, time) = (cx.clock.moment(), SystemTime::from(cx.clock.now().0));
    let (known, checked) = cx.memory.with(cluster, |known| known.internal_tls.clone()).unzip();
    let known = known.unwrap_or_default();
    // A valid certificate lacks the names of an etcd that a cell has just got.
    let stays = || peers.renew_apart(&known, false, time).is_ok_and(|next| next == known);
    let of_cluster = [(labels::CLUSTER.to_owned(), cluster.name_any())].into();
    let oldest = certificate_in_use::oldest_instance(&cx.objects.labeled(namespace, "Pod", &of_cluster));
    let note = |secrets: &PeerSecrets| {
        if let Some(stored) = peers.expiry(&secrets.shared) {
            let expiry = certificate_in_use::expiry(stored, oldest, peers.timing.leaf);
            cx.memory.certificate_expiry.insert(&owner.uid, expiry);
        }
    };
    if !now.is_due(checked, intervals[0].min(intervals[1])) && stays() {
        note(&known);
        return Ok(());
    }
    let stored = stored(cluster, cx, &names, known).await?;
    note(&stored);
    certificates::check_clock(cx)?;
    let renewed = peers.renew_apart(&stored, has_started(cluster, cx, &stored), time);
    let renewed = renewed.map_err(|error| {
        Trouble::passing(Reason::SecretUnavailable, format!("Secret {}: {error}", names[0]))
    })?;
    // Apply the Secrets even if the certificates are valid, because they may have lost their labels or their owner.
    for manifest in build::secrets(&cluster.name_any(), namespace, &custom, renewed.clone()) {
        if let Some(trouble) = secrets::ensure_manifest(cx, &owner, &manifest).await {
            return Err(trouble);
        }
    }
    note(&renewed);
    if renewed != stored {
        tracing::info!(secret = names[1], "wrote the certificate of the components");
    }
    cx.memory.with(cluster, |known| known.internal_tls = Some((renewed, now)));
    Ok(())
}

/// False if the Secret with the certificate does not exist, without which no pod of the cluster can start.
pub fn may_start(cluster: &MultigresCluster, cx: &Context) -> bool {
    secrets::may_exist(cluster, cx, &names::internal_tls(&cluster.name_any()))
}

/// The data of both Secrets. If one was deleted, its data is taken from memory, because running pods accept no
/// other certificate.
async fn stored(
    cluster: &MultigresCluster,
    cx: &Context,
    [authority, shared]: &[String; 2],
    known: PeerSecrets,
) -> Result<PeerSecrets, Trouble> {
    let authority = secrets::read(cluster, cx, authority).await?;
    let shared = secrets::read(cluster, cx, shared).await?;
    Ok(PeerSecrets {
        authority: authority.map_or(known.authority, certificates::data),
        shared: shared.map_or(known.shared, certificates::data),
    })
}

/// True if all pods of the cluster were started with this certificate and these authorities.
fn has_started(cluster: &MultigresCluster, cx: &Context, stored: &PeerSecrets) -> bool {
    let value = |key: &str| stored.shared.get(key).map_or_default(Vec::as_slice);
    let digest = startup_secrets::internal_digest(value("ca.crt"), value("tls.crt"));
    let all_of_kind = |kind| {
        with_child_type!(kind, K => {
            cx.stores.of::<K>().of_cluster(cluster).iter().all(|child| has(child.as_ref(), &digest))
        })
    };
    ChildKind::ALL.into_iter().all(all_of_kind)
}

/// True if the pods of a child were started with the content of this digest. The status contains the digest as soon
/// as the Secret was read, and the child is then progressing until its pods are replaced.
fn has(child: &impl Child, digest: &str) -> bool {
    let mut conditions = child.conditions().iter();
    child.internal_certificate().is_some_and(|read| read.digest == digest)
        && conditions.any(|condition| condition.type_ == "Progressing" && condition.status == "False")
}

#[cfg(test)]
mod tests {
    use multigres_crds::v1alpha1::MultiAdmin;
    use serde_json::json;

    use super::*;

    #[test]
    fn a_certificate_is_in_use_once_all_pods_are_replaced() {
        let admin = |digest: &str, progressing: &str| -> MultiAdmin {
            let condition = json!({
                "type": "Progressing", "status": progressing, "reason": "r", "message": "",
                "lastTransitionTime": "2026-01-01T00:00:00Z",
            });
            let topology = json!({ "address": "etcd:2379", "rootPath": "/r" });
            serde_json::from_value(json!({
                "metadata": { "name": "c-admin" },
                "spec": { "cluster": "c", "globalTopology": topology, "image": "i", "replicas": 1 },
                "status": { "conditions": [condition], "internalCertificate": { "name": "s", "digest": digest } },
            }))
            .unwrap()
        };
        assert!(has(&admin("new", "False"), "new"));
        assert!(!has(&admin("new", "True"), "new"));
        assert!(!has(&admin("old", "False"), "new"));
        assert!(!has(&MultiAdmin { status: None, ..admin("new", "False") }, "new"));
    }
}
