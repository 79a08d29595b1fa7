//! The certificates of a shard's instances: one with which their pgBackRest processes authenticate each other, and one
//! for direct clients. They are renewed long before they expire, and the instances load new ones without a restart.

use multigres_certs::{Peers, SecretData};
use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::MultiShard;
use multigres_planner::Reason;

use crate::apply::{Outcome, OwnerReference};
use crate::build::{direct, pgbackrest, secrets as manifests};
use crate::controllers::child::certificates::{check_clock, data, interval};
use crate::controllers::child::secrets;
use crate::controllers::shard::Context;
use crate::observe::ObjectKey;
use crate::status::Trouble;

/// Ensures that the instances of a shard have valid certificates. Pods that need one wait for it.
pub async fn ensure(shard: &MultiShard, cx: &Context) -> Vec<Trouble> {
    let (names, mut troubles) = (shard.spec.names(), Vec::new());
    let peers = pgbackrest::peers(shard.namespace_str(), &cx.environment);
    let note = |data: &SecretData| {
        cx.memory.facts.update(shard.uid_str(), |facts| facts.certificate_expires(peers.expiry(data)));
    };
    troubles.extend(renew(shard, cx, names.pgbackrest(), &peers, note).await.err());
    if shard.spec.has_issued_certificate() {
        let note = |data: &SecretData| {
            let authority = data.get("ca.crt").and_then(|pem| String::from_utf8(pem.clone()).ok());
            cx.memory.with(shard, |known| known.clients.authority = authority);
        };
        let peers = direct::peers(shard, &cx.environment);
        troubles.extend(renew(shard, cx, names.server_tls(), &peers, note).await.err());
    }
    troubles
}

/// The authority of the certificate that the operator has issued for the direct clients of a shard.
pub fn authority(shard: &MultiShard, cx: &Context) -> Option<String> {
    cx.memory
        .with(shard, |known| known.clients.authority.clone())
        .filter(|_| shard.spec.has_issued_certificate())
}

/// True if connection Secrets must not be written now, because they would lose their `ca.crt`.
pub fn lacks_authority(shard: &MultiShard, cx: &Context) -> bool {
    shard.spec.has_issued_certificate() && authority(shard, cx).is_none()
}

/// Checks the Secret with a name if that is due. `note` gets each content that the API server is known to have.
async fn renew(
    shard: &MultiShard,
    cx: &Context,
    name: String,
    peers: &Peers,
    note: impl Fn(&SecretData),
) -> Result<(), Trouble> {
    let (owner, now) = (OwnerReference::to(shard), cx.clock.moment());
    let checked = cx.memory.with(shard, |known| known.clients.certificates_checked.get(&name).copied());
    let key = ObjectKey::new("Secret", shard.namespace_str(), &name);
    if !now.is_due(checked, interval(cx, &owner, &key, &shard.spec.pods.object_labels)) {
        return Ok(());
    }
    let is_new = checked.is_none()
        && shard.spec.is_published()
        && !shard.is_initialized()
        && !secrets::may_exist(shard, cx, &name);
    let stored = if is_new { None } else { secrets::read(shard, cx, &name).await? };
    let data = stored.map_or_default(data);
    note(&data);
    // The certificate for clients belongs to the data version that serves.
    if !shard.spec.is_published() && name == shard.spec.names().server_tls() && !data.is_empty() {
        return Ok(());
    }
    check_clock(cx)?;
    let renewed = peers
        .renew(&data, cx.clock.now().0.into())
        .map_err(|error| Trouble::passing(Reason::SecretUnavailable, format!("Secret {name}: {error}")))?;
    let data = renewed.unwrap_or(data);
    // Apply the Secret even if the certificates are valid, because it may have lost its labels or its owner.
    let manifest = manifests::certificates(shard, name.clone(), data.clone());
    if secrets::apply(cx, &owner, &manifest).await?.outcome != Outcome::Unchanged {
        tracing::info!(secret = name, "wrote the certificates of a shard's instances");
    }
    note(&data);
    cx.memory.with(shard, |known| known.clients.certificates_checked.insert(name, now));
    Ok(())
}
