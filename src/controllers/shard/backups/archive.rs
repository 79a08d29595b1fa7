//! Watches if the primary of a shard archives its WAL.

use multigres_crds::v1alpha1::MultiShard;
use multigres_planner::upkeep::archive::Archive;
use multigres_planner::{Moment, Reason};

use super::{access, pooler, recorded};
use crate::components::{Archiver, Roles};
use crate::controllers::shard::Context;

/// Asks the primary about its archiver, if that is due.
pub async fn check(shard: &MultiShard, cx: &Context, roles: &Roles, is_awaited: bool) {
    if let Some(primary) = roles.primary.as_ref().filter(|_| roles.is_led())
        && cx.memory.backups.known(shard, |known| known.archive.begin_check(is_awaited, cx.clock.moment()))
        && let Some(global) = access(shard, cx).await
    {
        match global.archiver(&pooler(roles, primary)).await {
            Ok(Archiver { backlog, failed }) => {
                let now = cx.clock.moment();
                cx.memory.backups.known(shard, |known| known.archive.record_check(backlog, failed, now));
            }
            Err(error) => tracing::debug!(%error, "the archive is not known"),
        }
    }
}

/// The message about a lasting failure. That of an earlier process counts until archiving is seen to work.
pub fn failure(archive: &Archive, shard: &MultiShard, now: Moment) -> Option<String> {
    let Some(segment) = archive.failing(now) else {
        let said =
            recorded(shard).filter(|said| said.reason == Reason::ArchiveFailing && !archive.has_worked);
        return said.map(|said| said.message);
    };
    Some(format!(
        "PostgreSQL cannot archive WAL segment {segment}, so WAL fills the data volume. See the log of the primary's \
         PostgreSQL."
    ))
}
