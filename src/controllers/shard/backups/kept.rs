//! Records the times of a backup volume that goes away, and offers them again once it is back. A volume that was replaced
//! meanwhile is not surveyed again, so a restore is the first to read it.

use std::time::Duration;

use k8s_openapi::jiff::Timestamp;
use multigres_crds::kind::StoredObject;
use multigres_crds::names;
use multigres_crds::v1alpha1::{BackupStatus, KeptVolume, MultiShard, RecoverableRange};

use super::schedules::time;
use crate::controllers::child::nodes;
use crate::controllers::shard::Context;
use crate::observe::ObjectKey;
use crate::status::backups::set_ranges;

/// Time within which a commit reaches an archive that has no backlog. `archive_timeout` is five minutes.
const ARCHIVED_WITHIN: Duration = Duration::from_mins(6);

/// Moves the times of the volume of `claim` to its record. The archive had no backlog at `complete_at`.
pub fn record(status: &mut BackupStatus, claim: &str, complete_at: Option<Timestamp>) {
    let archived = complete_at.map(|at| time(at - ARCHIVED_WITHIN)).max(status.last_successful.clone());
    let close = |range: RecoverableRange| RecoverableRange {
        until: range.until.or_else(|| archived.clone().max(Some(range.from.clone()))),
        ..range
    };
    let times = own_times(status).into_iter().map(close).collect();
    if status.kept_volumes.iter().all(|kept| kept.claim != claim) {
        status.kept_volumes.push(KeptVolume { claim: claim.to_owned(), returned: false, times });
    }
    set_ranges(status, Vec::new());
}

/// The times that the present volume has.
fn own_times(status: &BackupStatus) -> Vec<RecoverableRange> {
    let is_kept = |range: &&RecoverableRange| {
        status.kept_volumes.iter().any(|kept| kept.returned && kept.times.contains(range))
    };
    status.recoverable.iter().filter(|range| !is_kept(range)).cloned().collect()
}

/// Lists the replaced claims that exist, and offers the times of those whose nodes are back.
pub async fn offer(shard: &MultiShard, cx: &Context, status: &mut BackupStatus) {
    let (first, own) = (shard.spec.first_backup_claim(), own_times(status));
    let replaced =
        (0..shard.spec.pods.replaced_backup_claims).map(|number| names::backup_claim(&first, number));
    let present = status.kept_volumes.iter().find(|kept| kept.claim == shard.spec.backup_claim()).cloned();
    let mut all = Vec::new();
    for claim in replaced {
        let key = ObjectKey::new("PersistentVolumeClaim", shard.namespace_str(), &claim);
        if cx.objects.get(&key).is_some_and(|seen| !seen.deleting) {
            let recorded =
                status.kept_volumes.iter().find(|kept| kept.claim == claim).cloned().unwrap_or_default();
            let read = nodes::bound(shard, cx, &claim).await.ok().flatten().zip(nodes::list(cx).await);
            let returned = read.map(|(bound, nodes)| nodes.iter().any(|node| node.serves(&bound.volume)));
            // After a move to a bucket, a restore must name the claim.
            let returned = returned.unwrap_or(recorded.returned) && shard.spec.backup.s3.is_none();
            all.push(KeptVolume { claim, returned, ..recorded });
        }
    }
    let earlier = all.iter().filter(|kept| kept.returned).flat_map(|kept| kept.times.clone());
    let ranges: Vec<_> = earlier.chain(own).collect();
    if ranges != status.recoverable {
        set_ranges(status, ranges);
    }
    status.kept_volumes = all.into_iter().chain(present).collect();
}

/// The replaced claim that has this time.
pub fn claim_with(shard: &MultiShard, target: Timestamp) -> Option<&str> {
    let has_it = |range: &RecoverableRange| {
        range.from.0 <= target && range.until.as_ref().is_some_and(|until| target <= until.0)
    };
    let mut kept = shard.status.as_ref()?.backup.as_ref()?.kept_volumes.iter();
    Some(&kept.find(|kept| kept.claim != shard.spec.backup_claim() && kept.times.iter().any(has_it))?.claim)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_range_ends_where_the_archive_is_known_to_reach() {
        let at = |minute: i64| Timestamp::from_second(minute * 60).unwrap();
        let range = |from, until: Option<i64>| RecoverableRange {
            from: time(at(from)),
            until: until.map(|it| time(at(it))),
        };
        for (last_backup, complete_at, until) in
            [(20, Some(60), 54), (20, Some(22), 20), (20, None, 20), (5, None, 10)]
        {
            let mut status =
                BackupStatus { last_successful: Some(time(at(last_backup))), ..BackupStatus::default() };
            set_ranges(&mut status, vec![range(1, Some(2)), range(10, None)]);
            for _ in 0..2 {
                record(&mut status, "c", complete_at.map(at));
            }
            let [kept] = &status.kept_volumes[..] else { panic!("{status:?}") };
            assert_eq!(kept.times, [range(1, Some(2)), range(10, Some(until))]);
            assert_eq!((status.recoverable, status.earliest_recoverable), (Vec::new(), None));
        }
    }
}
