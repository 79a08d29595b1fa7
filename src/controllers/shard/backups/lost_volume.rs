//! Gives a shard a new backup claim if its volume is lost with its node. The former claim is never deleted, because the node may
//! return with the older backups.

use multigres_crds::kind::StoredObject;
use multigres_crds::labels::Labels;
use multigres_crds::v1alpha1::MultiShard;
use multigres_planner::shard::ShardState;

use super::is_moving;
use crate::build::Build;
use crate::controllers::child::lost_volumes::{self, LostVolume, Verdict};
use crate::controllers::child::objects;
use crate::controllers::shard::Context;
use crate::events::EventReason;
use crate::observe::{ObjectKey, Observed};
use crate::status::Trouble;

/// Creates the next claim if the volume is lost, and returns the problem until then. Without a primary, the backups may be the last
/// copy of the data, so the shard then waits for them.
pub async fn replace(shard: &MultiShard, cx: &Context, state: &ShardState) -> Option<Trouble> {
    let lost = find(shard, cx).await?;
    if lost.verdict != Verdict::Replace || state.writable_primary().is_none() || is_moving(shard) {
        return Some(lost.trouble(shard, "a primary serves writes"));
    }
    let mut next = shard.clone();
    next.spec.pods.replaced_backup_claims += 1;
    let name = next.spec.backup_claim();
    let mut manifest = next.build(&cx.environment).into_iter().find(|manifest| manifest.name == name)?;
    // The lost volume may have grown.
    if let Some(size) = claim(shard, cx).and_then(|claim| claim.requested) {
        manifest.request_at_least(&size);
    }
    if let Some(trouble) = objects::apply(shard, cx, [&manifest]).await.troubles.pop() {
        return Some(trouble);
    }
    let note = format!("{}, so a new repository begins on PVC {name}. The former PVC is kept", lost.loss());
    tracing::warn!(note, "replacing a lost volume");
    cx.events.once(shard, EventReason::BackupVolumeReplaced, note).await;
    None
}

async fn find(shard: &MultiShard, cx: &Context) -> Option<LostVolume> {
    let name = shard.spec.backup_server()?;
    let server = cx.objects.get(&ObjectKey::new("Deployment", shard.namespace_str(), &name))?;
    if server.workload.ready > 0 || !shard.is_initialized() {
        return None;
    }
    let labels = Labels::of_repository(&shard.spec.names(), &name).selector();
    let lost = lost_volumes::find(shard, cx, labels, shard.spec.replace_lost_instances).await;
    lost.into_iter().find(|lost| lost.claim == shard.spec.backup_claim())
}

/// True if the claim replaces one that was lost or deleted, and no backup has been completed since it was created. Some storage
/// drivers delete the claims of a deleted Node.
pub fn is_unused(shard: &MultiShard, cx: &Context) -> bool {
    let Some(created) = claim(shard, cx).and_then(|claim| claim.claim?.created) else { return false };
    let last = shard.status.as_ref().and_then(|status| status.backup.as_ref()?.last_successful.as_ref());
    let was_deleted = last.is_some() && shard.spec.replace_lost_instances && !is_moving(shard);
    (was_deleted || shard.spec.pods.replaced_backup_claims > 0) && last.is_none_or(|last| last.0 < created)
}

/// Publishes an Event about a new repository on a claim that was deleted, and created anew.
pub async fn announce_deletion(shard: &MultiShard, cx: &Context) {
    let note = format!(
        "PVC {} is newer than the last backup, and has no repository, so a new one begins. The earlier backups were on its former volume",
        shard.spec.backup_claim()
    );
    cx.events.once(shard, EventReason::BackupVolumeReplaced, note).await;
}

pub(super) fn claim(shard: &MultiShard, cx: &Context) -> Option<Observed> {
    cx.objects.get(&ObjectKey::new(
        "PersistentVolumeClaim",
        shard.namespace_str(),
        &shard.spec.backup_claim(),
    ))
}
