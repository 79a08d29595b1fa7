//! Certificates with which the pgBackRest processes of a shard authenticate each other. They are renewed long
//! before they expire, and the instances load new ones without a restart.

use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::MultiShard;
use multigres_planner::Reason;

use crate::apply::{Outcome, OwnerReference};
use crate::build::{pgbackrest, secrets as manifests};
use crate::controllers::child::certificates::{check_clock, data, interval};
use crate::controllers::child::secrets;
use crate::controllers::context::Context;
use crate::observe::ObjectKey;
use crate::status::Trouble;

/// Ensures that the instances of a shard have a valid certificate. Pods that need one wait for it.
pub async fn ensure(shard: &MultiShard, cx: &Context, owner: &OwnerReference) -> Option<Trouble> {
    if !shard.spec.is_backed_up_by_standbys() {
        return None;
    }
    let namespace = shard.namespace_str();
    let key = ObjectKey::new("Secret", namespace, &shard.spec.names().pgbackrest());
    let (now, checked) = (cx.clock.moment(), cx.shards.with(shard, |known| known.certificate_checked));
    if !now.is_due(checked, interval(cx, owner, &key)) {
        return None;
    }
    let renewed = renew(shard, cx, owner).await;
    if renewed.is_ok() {
        cx.shards.with(shard, |known| known.certificate_checked = Some(now));
    }
    renewed.err()
}

async fn renew(shard: &MultiShard, cx: &Context, owner: &OwnerReference) -> Result<(), Trouble> {
    let name = shard.spec.names().pgbackrest();
    let stored = secrets::read(shard, cx, &name).await?;
    let data = stored.map(data).unwrap_or_default();
    let peers = pgbackrest::peers(shard.namespace_str(), &cx.environment);
    let note = |expiry| cx.shards.facts.update(&owner.uid, |facts| facts.certificate_expires(expiry));
    note(peers.expiry(&data));
    check_clock(cx)?;
    let renewed = peers
        .renew(&data, cx.clock.now().0.into())
        .map_err(|error| Trouble::passing(Reason::SecretUnavailable, format!("Secret {name}: {error}")))?;
    let data = renewed.unwrap_or(data);
    let expiry = peers.expiry(&data);
    // Apply the Secret even if the certificates are valid, because it may have lost its labels or its owner.
    let manifest = manifests::pgbackrest(shard, data);
    let applied = secrets::apply(cx, owner, &manifest).await?;
    note(expiry);
    if applied.outcome != Outcome::Unchanged {
        tracing::info!(secret = name, "wrote the certificates of a shard's instances");
    }
    Ok(())
}
