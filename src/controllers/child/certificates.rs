//! Certificates with which the pgBackRest processes of a shard authenticate each other. They are renewed long
//! before they expire, and the instances load new ones without a restart.

use std::time::{Duration, SystemTime};

use k8s_openapi::api::core::v1::Secret;
use multigres_certs::SecretData;
use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::MultiShard;
use multigres_planner::Reason;

use super::secrets;
use crate::apply::{Outcome, OwnerReference};
use crate::build::{pgbackrest, secrets as manifests};
use crate::controllers::context::Context;
use crate::observe::ObjectKey;
use crate::status::Trouble;

/// Interval at which certificates are checked.
const CHECK_INTERVAL: Duration = Duration::from_mins(1);
/// Longest interval if the Secret with the certificates has not changed.
const UNCHANGED_INTERVAL: Duration = Duration::from_hours(1);

/// Ensures that the instances of a shard have a valid certificate. Pods that need one wait for it.
pub async fn ensure(shard: &MultiShard, cx: &Context, owner: &OwnerReference) -> Option<Trouble> {
    if !shard.spec.is_backed_up_by_standbys() {
        return None;
    }
    let namespace = shard.namespace_str();
    let key = ObjectKey::new("Secret", namespace, &shard.spec.names().pgbackrest());
    if cx.certificates.were_valid(&owner.uid, interval(cx, owner, &key)) {
        return None;
    }
    let renewed = renew(shard, cx, owner).await;
    if renewed.is_ok() {
        cx.certificates.record_valid(&owner.uid);
    }
    renewed.err()
}

/// Time after which the certificates in a Secret must be checked again.
pub fn interval(cx: &Context, owner: &OwnerReference, key: &ObjectKey) -> Duration {
    if !cx.objects.is_complete("Secret") {
        return CHECK_INTERVAL;
    }
    match cx.objects.get(key) {
        // A certificate is renewed when a third of its life is over, so a check after a twelfth is early enough.
        Some(seen) if cx.applier.is_unchanged(&owner.uid, key, &seen) => {
            UNCHANGED_INTERVAL.min(cx.environment.certificates.leaf / 12)
        }
        Some(_) => CHECK_INTERVAL,
        None => Duration::ZERO,
    }
}

/// Fails while the clock of this process is wrong: it would replace valid certificates with ones that other
/// instances reject.
pub fn check_clock(cx: &Context) -> Result<(), Trouble> {
    let trouble =
        |error| Trouble::passing(Reason::WrongClock, format!("No certificate is issued or renewed: {error}"));
    cx.server_clock.check().map_err(trouble)
}

/// The data of a Secret.
pub fn data(secret: Secret) -> SecretData {
    secret.data.into_iter().flatten().map(|(key, value)| (key, value.0)).collect()
}

async fn renew(shard: &MultiShard, cx: &Context, owner: &OwnerReference) -> Result<(), Trouble> {
    let name = shard.spec.names().pgbackrest();
    let stored = secrets::read(shard, cx, &name).await?;
    let data = stored.map(data).unwrap_or_default();
    let peers = pgbackrest::peers(shard.namespace_str(), &cx.environment);
    let note = |expiry| cx.shard_facts.update(&owner.uid, |facts| facts.certificate_expires(expiry));
    note(peers.expiry(&data));
    check_clock(cx)?;
    let renewed = peers
        .renew(&data, SystemTime::now())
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
