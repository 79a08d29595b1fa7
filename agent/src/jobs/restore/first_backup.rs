//! Takes the backup of restored data, from which the instances of its shard start.

use anyhow::{Context, Result, bail};
use multigres_agent::facts::FirstBackup;
use multigres_agent::info::{Info, State};

use super::Job;
use crate::postgres::data;
use crate::postgres::private::{self, ARCHIVING};
use crate::system::files::Files;
use crate::system::outcome::refusal;

/// The last pod has made a damaged backup.
const DAMAGED: &str = "damaged";
const TAKEN: &str = "the repository of the new database has other backups already";

impl Job {
    /// Removes the leftovers of earlier pods.
    pub(super) fn clear(&self, backup: &FirstBackup) -> Result<()> {
        let (repository, is_damaged) = (self.repository(), self.state(DAMAGED).has()?);
        let info = repository.info()?;
        let has_manifest = || {
            Ok::<_, anyhow::Error>(
                repository.files("backup")?.keys().any(|it| it.contains("/backup.manifest")),
            )
        };
        if !is_damaged && info.state() == State::WithoutIndex && has_manifest()? {
            return Err(refusal(TAKEN));
        } else if is_damaged || is_leftover(&info, &backup.job) {
            for command in [&["stop"][..], &["--force", "stanza-delete"], &["start"]] {
                repository.run(command)?;
            }
        }
        self.state(DAMAGED).remove()
    }

    /// Takes the first backup, unless an earlier pod has taken it.
    pub(super) fn back_up(&self, backup: &FirstBackup) -> Result<()> {
        let own = || {
            let backups = self.repository().info()?.backup;
            let are_own = backups.iter().all(|found| found.job() == backup.job && found.is_complete());
            if are_own {
                Ok(backups.into_iter().next_back().map(|found| found.label))
            } else {
                Err(refusal(TAKEN))
            }
        };
        let label = if let Some(label) = own()? {
            label
        } else {
            self.server.create_repository()?;
            self.server.back_up(backup, None)?
        };
        if let Some(findings) = self.repository().verify(&label)? {
            // The next pod starts with an empty repository.
            self.state(DAMAGED).touch()?;
            bail!("the backup that was made is damaged: {findings}");
        }
        own().ok().flatten().map(drop).context("the backup is not complete")
    }

    /// Adds a backup of the new timeline. Instances start from the newest one, and the older ones have the former cohort.
    pub(super) fn resume(&self, backup: &FirstBackup) -> Result<()> {
        let history = data::histories()?.pop().context("the promotion has left no history")?;
        self.repository().push(history)?;
        self.server.open(&ARCHIVING)?;
        let label = self
            .server
            .back_up(&FirstBackup { job: format!("{}-{history}", backup.job), ..backup.clone() }, None)?;
        if let Some(findings) = self.repository().verify(&label)? {
            self.repository().expire(&label)?;
            bail!("the backup that was made is damaged: {findings}");
        }
        private::stop()
    }
}

/// True if a repository has only WAL without a backup, which would conflict with the new timeline, or only backups of this shard's
/// outdated requests. An unreadable one may contain other backups.
fn is_leftover(info: &Info, job: &str) -> bool {
    let shard = job.rsplit_once('-').map_or(job, |(shard, _)| shard);
    let is_outdated = |found: &str| found.starts_with(shard) && found != job;
    matches!(info.state(), State::WithoutBackups | State::WithoutIndex)
        || (!info.backup.is_empty() && info.backup.iter().all(|backup| is_outdated(backup.job())))
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn only_wal_without_a_backup_and_outdated_requests_are_removed() {
        for (code, jobs, expected) in [
            (1, &[][..], false),
            (2, &[], true),
            (3, &[], true),
            (99, &[], false),
            (0, &["restore-a-1"], true),
            (0, &["restore-a-2"], false),
            (0, &["restore-a-1", "restore-a-2"], false),
            (0, &["restore-b-1"], false),
            (0, &["restore-a-1", ""], false),
        ] {
            let backups = Vec::from_iter(jobs.iter().map(|job| json!({"annotation": {"job_id": job}})));
            let info =
                from_value(json!({"repo": [{"status": {"code": code, "message": ""}}], "backup": backups}))
                    .unwrap();
            assert_eq!(is_leftover(&info, "restore-a-2"), expected, "{code} {jobs:?}");
        }
    }
}
