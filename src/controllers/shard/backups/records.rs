//! The status of MultigresBackups, which several tasks write, and their controller, which reports what they wait
//! for.

use std::sync::Arc;
use std::time::Duration;

use kube::api::{Api, Patch, PatchParams};
use kube::runtime::reflector::ObjectRef;
use kube::{Resource, ResourceExt};
use multigres_crds::kind::StoredObject;
use multigres_crds::labels;
use multigres_crds::v1alpha1::{MultiShard, MultigresBackup, MultigresBackupStatus, ShardBackup};
use multigres_planner::backup::part::ShardId;
use multigres_planner::shard::BackupWait;
use serde_json::json;

use super::leftovers;
use crate::client::timed_out;
use crate::controllers::runtime::context::{Error, STATUS_MANAGER};
use crate::controllers::runtime::controller::Controlled;
use crate::controllers::runtime::statuses::printable;
use crate::controllers::runtime::stores::Stores;
use crate::controllers::shard::Context;
use crate::status::backups::record;

/// Interval at which an unfinished MultigresBackup is reconciled, because the reason for its wait may have changed.
const RECONCILE_INTERVAL: Duration = Duration::from_secs(30);
/// Number of attempts to write a status that others write at the same time.
const ATTEMPTS: usize = 5;

pub fn api(cx: &Context, cached: &MultigresBackup) -> Api<MultigresBackup> {
    Api::namespaced(cx.client.clone(), cached.namespace_str())
}

/// Reads a MultigresBackup from the API server.
pub async fn read(cx: &Context, cached: &MultigresBackup) -> kube::Result<Option<MultigresBackup>> {
    Ok(api(cx, cached).get_opt(&cached.name_any()).await?.filter(|record| record.uid() == cached.uid()))
}

/// Changes the status of a MultigresBackup, unless it has finished or was deleted. Returns the object if the
/// status changed. Never overwrites changes that others have made since it was read.
pub async fn update(
    cx: &Context,
    cached: &MultigresBackup,
    wait: Option<&BackupWait>,
    change: impl Fn(&mut Vec<ShardBackup>) + Sync,
) -> Result<Option<MultigresBackup>, Error> {
    let failed = |error: kube::Error| {
        if timed_out(&error) {
            Error::StatusTimedOut(cached.name_any())
        } else {
            Error::Status(cached.name_any(), Box::new(error))
        }
    };
    for attempt in 1.. {
        let Some(record) = read(cx, cached).await.map_err(failed)? else {
            return Ok(None);
        };
        if record.status.as_ref().is_some_and(MultigresBackupStatus::has_ended) {
            return Ok(None);
        }
        let mut parts = record.status.as_ref().map_or_default(|status| status.shards.clone());
        change(&mut parts);
        let status = record::status(&record, parts, &shards(cx, &record), wait, &cx.clock.now());
        if record.status.as_ref() == Some(&status) {
            return Ok(None);
        }
        match write(cx, &record, &status).await {
            Ok(written) => return Ok(Some(written)),
            Err(kube::Error::Api(status)) if status.code == 404 => return Ok(None),
            Err(kube::Error::Api(status)) if status.code == 409 && attempt < ATTEMPTS => {}
            Err(error) => return Err(failed(error)),
        }
    }
    Ok(None)
}

async fn write(
    cx: &Context,
    record: &MultigresBackup,
    status: &MultigresBackupStatus,
) -> kube::Result<MultigresBackup> {
    let metadata = json!({
        "name": record.name_any(), "uid": record.uid(), "resourceVersion": record.resource_version(),
    });
    let patch = json!({
        "apiVersion": MultigresBackup::api_version(&()), "kind": MultigresBackup::kind(&()),
        "metadata": metadata, "status": printable(status),
    });
    let params = PatchParams::apply(STATUS_MANAGER).force();
    api(cx, record).patch_status(&record.name_any(), &params, &Patch::Apply(&patch)).await
}

/// The shards of the database that a MultigresBackup names.
fn shards(cx: &Context, record: &MultigresBackup) -> Vec<ShardId> {
    let mut shards: Vec<ShardId> = of_database(&cx.stores, record).iter().map(|shard| key(shard)).collect();
    shards.sort();
    shards
}

/// The key of a shard in a MultigresBackup.
pub fn key(shard: &MultiShard) -> ShardId {
    ShardId { table_group: shard.spec.table_group.clone(), shard: shard.spec.shard.clone() }
}

/// The labels that limit one of the operator's MultigresBackups to a shard.
pub fn place(shard: &MultiShard) -> [(&'static str, String); 2] {
    [(labels::TABLE_GROUP, shard.spec.table_group.clone()), (labels::SHARD, shard.spec.names().label())]
}

/// True if a MultigresBackup requests a backup of the shard.
pub fn is_about(record: &MultigresBackup, shard: &MultiShard) -> bool {
    let fits = |(label, own): (&str, String)| record.labels().get(label).is_none_or(|value| *value == own);
    let is_of_one = record.spec.schedule.is_some() && record.labels().contains_key(labels::SHARD);
    record.namespace() == shard.namespace()
        && record.spec.cluster == shard.spec.cluster
        && record.spec.database == shard.spec.database
        && (shard.spec.is_published() || is_of_one)
        && (record.spec.schedule.is_none() || place(shard).into_iter().all(fits))
}

/// The shards that a MultigresBackup covers.
pub fn of_database(stores: &Stores, record: &MultigresBackup) -> Vec<Arc<MultiShard>> {
    let shards = stores.shards.state().into_iter();
    shards.filter(|shard| is_about(record, shard) && shard.metadata.deletion_timestamp.is_none()).collect()
}

impl Controlled for MultigresBackup {
    type Context = Context;

    /// Triggers the controllers of the shards, which take the backups, and reports their state.
    async fn reconcile(self: Arc<Self>, cx: Context) -> Result<Option<Duration>, Error> {
        cx.memory.backups.note_record(&self);
        let has_ended = self.status.as_ref().is_some_and(MultigresBackupStatus::has_ended);
        let shards = of_database(&cx.stores, &self);
        if self.metadata.deletion_timestamp.is_some() {
            return Ok(None);
        }
        if has_ended {
            return Ok(leftovers::remove(&self, &cx).await);
        }
        for shard in &shards {
            cx.stores.shards.waker.wake(ObjectRef::from_obj(shard.as_ref()));
        }
        let wait = shards
            .iter()
            .find_map(|shard| held_back(shard).or_else(|| cx.memory.backups.wait(shard.uid_str())));
        update(&cx, &self, wait.as_ref(), |_| {}).await?;
        Ok(Some(RECONCILE_INTERVAL))
    }
}

/// The reason why no backup of the shard is attempted.
fn held_back(shard: &MultiShard) -> Option<BackupWait> {
    if shard.spec.rests() {
        Some(BackupWait::Hibernated)
    } else if shard.spec.paused {
        Some(BackupWait::Paused)
    } else {
        (!shard.is_initialized()).then_some(BackupWait::NoData)
    }
}

#[cfg(test)]
mod tests {
    use multigres_crds::v1alpha1::{MultiShardStatus, Truth};
    use multigres_planner::Reason;

    use super::*;

    #[test]
    fn a_record_shows_that_its_database_is_paused_or_empty() {
        let cluster =
            serde_saphyr::from_str(include_str!("../../../../tests/samples/two-cells.yaml")).unwrap();
        let mut shard = multigres_crds::resolve::shards(&cluster).next().unwrap();
        let reason = |shard: &MultiShard| held_back(shard).map(|wait| wait.reason());
        assert_eq!(reason(&shard), Some(Reason::Unavailable));
        shard.status = Some(MultiShardStatus { initialized: Truth::True, ..MultiShardStatus::default() });
        assert_eq!(reason(&shard), None);
        shard.spec.paused = true;
        assert_eq!(reason(&shard), Some(Reason::Paused));
    }
}
