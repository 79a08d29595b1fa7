//! The steps of a shard that comes back from its own repository.

use anyhow::{Context, Result, bail, ensure};
use multigres_agent::reports::{NEEDS_BYTES, NO_BACKUPS};
use multigres_agent::settings::{Adoption, Part, Target};

use super::replay::{FETCHED, Log, NEWEST};
use super::{Job, RESULT};
use crate::paths::{MADE_BY, VOLUME};
use crate::postgres::private;
use crate::repository::claim::Purpose;
use crate::repository::fetch;
use crate::system::files::Files;
use crate::system::{facts, variable};

/// The repository has no backups.
pub const EMPTY: &str = "empty";
/// The repository is taken. The file says what its former owner may not have archived.
pub const SILENCE: &str = "silence";
/// Bytes below which a volume counts as full. Failed writes leave some, and their errors may not have reached a log.
const FULL: i64 = 50_000_000;

impl Job {
    /// Gets the repository for this cluster. False if it is empty.
    pub(super) fn take_repository(&self) -> Result<bool> {
        let has_former_owner = self.steps.run("read the mark", || self.find_former())?;
        if !self.steps.run("look for backups", || self.look())? {
            return Ok(false);
        } else if has_former_owner {
            self.steps.run("prove a restore", || self.prove())?;
        }
        self.steps.run("mark the repository", || {
            self.state(SILENCE).put(self.claim(Purpose::Take)?.unwrap_or_default())?;
            if self.state(FETCHED).has()? { self.note_newest() } else { Ok(()) }
        })?;
        Ok(true)
    }

    /// True if the former owner still has the repository.
    fn find_former(&self) -> Result<bool> {
        let is_bucket = variable("PGBACKREST_REPO1_TYPE").as_deref() == Some("s3");
        ensure!(!is_bucket || facts()?.claim.is_some(), "the mark of this cluster is not known yet");
        let has_former = self.claim(Purpose::Look)?.is_some();
        // If that owner has taken the repository back, it has later commits than the data here.
        if has_former && self.state(SILENCE).has()? {
            let marks = self
                .server
                .directory
                .names()?
                .into_iter()
                .filter(|name| name.rsplit('.').next() == Some("done"));
            marks
                .chain([FETCHED, SILENCE].map(str::to_owned))
                .try_for_each(|name| self.state(&name).remove())?;
        }
        Ok(has_former)
    }

    /// Only a repository that can be listed, and has nothing of pgBackRest, counts as empty.
    fn look(&self) -> Result<bool> {
        self.state(EMPTY).remove()?;
        if !self.repository().is_used()? {
            self.claim(Purpose::Take)?;
            self.state(EMPTY).touch()?;
            return self.state(RESULT).put(format!("{NO_BACKUPS}\n")).map(|()| false);
        }
        let unreadable = "the repository has files, but no backup can be read. Repair it, or use another location for a new database";
        let size = self.size_of_backup().transpose()?.context(unreadable)?;
        if self.may_grow() && VOLUME.space()?.size() <= size / 4 * 5 {
            bail!(ask_for_room(size));
        }
        Ok(true)
    }

    fn size_of_backup(&self) -> Option<Result<i64>> {
        self.info().map(|info| Some(info.backup.last()?.info.size.cast_signed())).transpose()
    }

    /// Shows that the backups can be restored, while their former owner goes on. No WAL reaches this target, so the data is not
    /// promoted, and only the owner's last WAL is left to replay.
    fn prove(&self) -> Result<()> {
        if self.load(&Target::End, self.sets()?.first())?.is_none() {
            let has_promoted = self.is_recovered(&[("recovery_target_lsn", "FFFFFFFF/0")])?;
            let (log, newest) = (Log::read(&self.server.log())?, self.state(NEWEST).text()?);
            if has_promoted {
                private::stop()?;
            } else if log.unread().is_none() && log.has_restored(newest.trim_end_matches(['+', '\n'])) {
                return self.server.log().put(log.commits());
            }
        }
        self.recover(&Target::End)?;
        private::stop()?;
        self.state(FETCHED).remove()
    }

    /// Fails if the backups are not the result of the manifest's `restoreFrom`. Data from release 7c464ec2 does not name its
    /// request, but its first backup does.
    pub(super) fn check_request(&self) -> Result<()> {
        let Part::Recover { adoption: Adoption { request: Some(request), .. }, .. } = &self.settings.part
        else {
            return Ok(());
        };
        let is_first = |job: &str| job.starts_with("restore-") && job.ends_with(&format!("-{request}"));
        let is_result = if MADE_BY.has()? {
            MADE_BY.has_line(request)?
        } else {
            self.info()?.backup.iter().any(|it| is_first(it.job()))
        };
        ensure!(
            is_result,
            "the backups in its own location are not the result of this restoreFrom. To restore anew, give the database another \
             name or location. To go on with them, remove restoreFrom"
        );
        Ok(())
    }

    fn may_grow(&self) -> bool {
        matches!(
            self.settings.part,
            Part::Recover { may_grow: true, .. } | Part::Resume { may_grow: true, .. }
        )
    }

    /// True if the volume has hardly any room, or an error or a log says so.
    pub(super) fn is_full(&self, said: &str) -> Result<bool> {
        let texts = [said, &self.server.log().text()?, &self.state(fetch::LOG).tail(1 << 16)?];
        Ok(VOLUME.space()?.room() < FULL || texts.iter().any(|text| text.contains("No space left on device")))
    }

    /// The last words of a recovery that has failed because its volume is full.
    pub(super) fn room_needed(&self, said: &str) -> Option<String> {
        (self.is_recovery() && self.is_full(said).ok()?).then_some(())?;
        if !self.may_grow() {
            return Some("the volume is full. Ask for more storage, or raise growUpTo\n".to_owned());
        }
        let size = self.size_of_backup().and_then(Result::ok).unwrap_or(0);
        Some(ask_for_room(VOLUME.space().ok()?.size().max(size)) + "\n")
    }
}

/// Asks for a volume with room for so many bytes, and for their WAL.
fn ask_for_room(bytes: i64) -> String {
    format!("the volume is too small, and grows to {0} bytes\n{NEEDS_BYTES}{0}", bytes / 2 * 3)
}
