//! Files of the repository are overwritten after they were verified.

use std::time::Duration;

use anyhow::{Context, ensure};
use serde_json::json;

use super::backups::{backed_up, completed, request};
use super::failover::primary;
use super::repository::{alone, journal_is_restored, keep_journal, on_a_volume};
use super::restore::archive;
use crate::bench::Bench;
use crate::cluster::{Cluster, Seen};

/// More readings than two rounds through the backups of this scenario take.
const SHARES: u8 = 8;

/// Overwrites 64 bytes of the largest file with a pattern, and takes backups. Returns the status once the operator's own has followed.
async fn damage(cluster: &Cluster, pattern: &str, backup: &str) -> anyhow::Result<Seen> {
    let overwrite = format!(
        r#"f=$(ls -S {pattern} | head -n 1); dd if=/dev/urandom of="$f" bs=1 seek=200 count=64 conv=notrunc status=none; echo "$f""#
    );
    let file = cluster.shell_beside_postgres(&primary(cluster).await?, &overwrite).await?;
    let count = cluster.see().await?.backups().count;
    let is_named = |seen: &Seen| {
        seen.shard_status().damage.is_some_and(|it| it.files.iter().any(|name| file.contains(name)))
    };
    // Each backup starts a reading, whose share of the files may end before this one.
    for share in 1..=SHARES {
        let record = request(cluster, &format!("{backup}-{share}"), json!({"type": "incremental"})).await?;
        completed(cluster, &record).await?;
        if cluster.within(Duration::from_secs(25), "the share is read", is_named).await.is_ok() {
            break;
        }
    }
    let seen = cluster.until("the status names the file", is_named).await?;
    cluster.report.note(&format!("{count} backups before; {:?}", seen.condition("BackedUp")));
    let after = seen.shard_status().damage.context("no damage")?.after_backup;
    let seen = backed_up(cluster).await?;
    let newest = super::backups::newest_backup(cluster).await?;
    ensure!(newest > after, "BackedUp is True without a backup after {after}");
    Ok(seen)
}

pub async fn damaged_files_are_found_and_replaced(bench: &mut Bench) -> anyhow::Result<()> {
    let cluster = alone(bench, on_a_volume("damaged")).await?;
    let first = backed_up(&cluster).await?.backups();
    cluster.advance(100).await?;
    let segment = archive(&cluster, &primary(&cluster).await?).await?;
    let second = damage(&cluster, &format!("/backups/archive/multigres/*/*/{segment}-*"), "after-wal")
        .await?
        .backups();
    ensure!(second.earliest_recoverable > first.earliest_recoverable, "the window is whole: {second:?}");
    let events = cluster.show(&["get", "events", "--field-selector", "reason=RepositoryDamaged"]).await?;
    ensure!(events.contains(&segment), "no Event names {segment}: {events}");

    let newest =
        "$(find $(ls -d /backups/backup/multigres/*F | tail -n 1) -type f ! -name 'backup.manifest*')";
    let third = damage(&cluster, newest, "after-backup").await?.backups();
    ensure!(
        third.full.first() > second.full.first() && !third.full.contains(&second.full[0]),
        "{second:?}, then {third:?}"
    );
    let rows = keep_journal(&cluster).await?;
    archive(&cluster, &primary(&cluster).await?).await?;
    journal_is_restored(&bench.node, &cluster, "", rows).await?;
    drop(cluster);
    bench.discard_cluster().await
}
