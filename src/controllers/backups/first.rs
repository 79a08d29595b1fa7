//! Finds out why a new shard cannot take its first backup. Its instances start from this backup, and their poolers
//! only log the error.

use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::MultiShard;

use super::task_context;
use super::tasks::TaskContext;
use crate::backup::BACKED_UP;
use crate::controllers::context::Context;
use crate::events::EventReason;
use crate::reason::Reason;
use crate::status::ConditionState;
use crate::topology::{Error, Expiry, Id, Roles};

/// The condition `BackedUp` of a shard that has not had an election yet, if its bucket cannot be read.
pub async fn unreadable_bucket(shard: &MultiShard, cx: &Context, roles: &Roles) -> Option<ConditionState> {
    shard.spec.backup.s3.as_ref()?;
    if roles.primary.is_some() || roles.promised.unwrap_or_default() > 0 {
        // Otherwise, an old failure would be reported again when no pooler answers.
        cx.backups.known(shard.uid_str(), |known| known.bucket.failure = None);
        return None;
    }
    if !shard.spec.paused {
        begin_check(shard, cx, roles).await;
    }
    let message = cx.backups.known(shard.uid_str(), |known| known.bucket.failure.clone())?;
    Some(ConditionState::new(BACKED_UP, false, Reason::BackupFailed, message))
}

/// Starts a check of the bucket if one is due, and a pooler runs.
async fn begin_check(shard: &MultiShard, cx: &Context, roles: &Roles) -> Option<()> {
    let runs = |pod: &str| cx.living_pod(shard.namespace_str(), pod).is_some();
    let (pod, pooler) = roles.members.iter().find(|(pod, _)| runs(pod))?;
    cx.backups.known(shard.uid_str(), |known| known.bucket.begin_check()).then_some(())?;
    let context = task_context(shard, cx).await?;
    let task = cx.backups.begin(shard, &[pod], false)?;
    context.clone().run(task, check(context, pooler.id.clone()));
    Some(())
}

/// Lets a pooler read the bucket. A list of backups would hide the error, so the pooler expires backups as a dry run.
async fn check(context: TaskContext, pooler: Id) {
    let result = context.topology.expire_backups(&context.global, &pooler, &Expiry::DryRun).await;
    let output = result.as_ref().err().map(Error::why).unwrap_or_default();
    let Some(cause) = read_error(output) else {
        // Any other error says nothing about the bucket. For example, the pooler was busy.
        if result.is_ok() || output.contains(MISSING) {
            context.backups.known(&context.uid, |known| known.bucket.failure = None);
        }
        return;
    };
    let message = format!(
        "The database cannot start, because its bucket cannot be read: {cause}. Correct the permissions of the \
         bucket, or correct the credentials and delete the pods of the database."
    );
    let before = context.backups.known(&context.uid, |known| known.bucket.failure.replace(message.clone()));
    if before.is_none() {
        context.events.warning(&context.about, EventReason::BackupFailed, message).await;
    }
}

/// pgBackRest's error for a file that does not exist, as in a repository that is still empty.
const MISSING: &str = "FileMissingError";

/// The first error of the storage in the output of pgBackRest.
fn read_error(output: &str) -> Option<&str> {
    let errors = output.lines().filter_map(|line| line.trim().split_once(": "));
    let is_of_storage = |name: &str| name.ends_with("Error") && !name.contains(' ') && name != MISSING;
    errors.filter(|(name, _)| is_of_storage(name)).map(|(_, text)| text.trim_end_matches(':')).next()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_errors_of_the_storage_are_reported() {
        let failed = |detail: &str| {
            format!(
                "pgbackrest expire failed: exit status 104\nOutput: P00  ERROR: [039]: [DRY-RUN] repo1: unable to load \
                 info file 'backup.info' or 'backup.info.copy':\n       {detail}\n       HINT: has a stanza-create been \
                 performed?"
            )
        };
        for (output, expected) in [
            (
                failed("ProtocolError: HTTP request failed with 403 (Forbidden):"),
                Some("HTTP request failed with 403 (Forbidden)"),
            ),
            (
                failed("HostConnectError: unable to get address for 's3'"),
                Some("unable to get address for 's3'"),
            ),
            (failed("FileMissingError: unable to open missing file 'backup.info' for read"), None),
            ("failed to acquire backup lease: node already exists".to_owned(), None),
        ] {
            assert_eq!(read_error(&output), expected, "{output}");
        }
    }
}
