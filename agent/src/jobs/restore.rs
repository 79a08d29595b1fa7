//! Restores a shard from a backup, or tests one. `settings::Part` names the work of each container.
//!
//! Each finished step leaves a mark on the volume, so that the next pod resumes after it.

mod adoption;
mod checks;
mod first_backup;
mod recovery;
mod replay;

use std::path::PathBuf;

use anyhow::{Result, bail};
use multigres_agent::facts::Claim;
use multigres_agent::settings::{Adoption, Part, Restore, Target};

use super::Steps;
use crate::paths::{BACKUP_SETTINGS, DATA_SETTINGS, VOLUME};
use crate::postgres::private::{self, ARCHIVING, Private};
use crate::postgres::settings::RESTORE_COMMAND;
use crate::postgres::{SUPERUSER, collations, server};
use crate::repository::bucket::Bucket;
use crate::repository::claim::{Purpose, mark};
use crate::repository::{Repository, versions};
use crate::system::files::Files;
use crate::system::outcome::last_words;
use crate::system::{facts, settings};
use crate::wal;

/// The files of the state beside the marks. The one with the result becomes the termination message.
const RESULT: &str = "result";

struct Job {
    settings: Restore,
    steps: Steps,
    server: Private,
}

pub fn run() -> Result<i32> {
    let settings: Restore = settings()?;
    // The variables have the settings of the repository. But the command that fetches WAL needs a file.
    let repository =
        Repository::of_variables().with("CONFIG", &*BACKUP_SETTINGS).with("LOG_LEVEL_CONSOLE", "info");
    let version = source_version(&settings);
    let repository = match (&settings.versions, &version) {
        (Some(all), Ok(Some(version))) => versions::repository_of(&repository, all, *version),
        _ => repository,
    };
    let server =
        Private { memory_bytes: settings.memory_bytes, ..Private::new(VOLUME.join("restore"), repository) };
    let job = Job { settings, steps: Steps::begin("restore")?, server };
    let result =
        version.and_then(|_| job.prepare()).and_then(|()| job.work()).and_then(|()| job.state(RESULT).text());
    let Err(error) = &result else { return job.steps.end(result) };
    let log = job.server.log().tail(1 << 13).unwrap_or_default();
    say!("{}", log.trim_end());
    let full = job.room_needed(&format!("{error:#} {log}"));
    let code = job.steps.end(result)?;
    full.map_or(Ok(()), |words| last_words(&words)).map(|()| code)
}

/// The data version to read, if the bucket has to tell it. Each attempt reads the same one.
fn source_version(settings: &Restore) -> Result<Option<i32>> {
    let Some(all) = &settings.versions else { return Ok(None) };
    let (served, note) =
        (|| versions::served(&Repository::of_variables(), all), VOLUME.join("source-version"));
    if let Some(own) = settings.own_version {
        return match served()?.filter(|served| *served != own) {
            Some(served) => {
                bail!(
                    "by the bucket, dataVersion {served} has served last. Create the cluster again with dataVersion: {served}"
                )
            }
            None => Ok(None),
        };
    }
    if !note.has_content()? {
        note.put(served()?.map_or_default(|version| version.to_string()))?;
    }
    Ok(note.text()?.parse().ok())
}

impl Job {
    fn state(&self, name: &str) -> PathBuf {
        self.server.directory.join(name)
    }

    fn repository(&self) -> &Repository {
        &self.server.repository
    }

    fn prepare(&self) -> Result<()> {
        server::remove_stale_locks()?;
        self.server.directory.make_directory()?;
        VOLUME.join("pgbackrest").make_directory()?;
        BACKUP_SETTINGS.put("")
    }

    /// Runs a step, unless its mark says that it is done.
    fn once(&self, step: &'static str, mark: &str, work: impl FnOnce() -> Result<()>) -> Result<()> {
        let mark = self.state(mark).with("done");
        if mark.has()? {
            self.steps.say(&format!("{step}: done before"));
            return Ok(());
        }
        self.steps.run(step, work).and_then(|()| mark.touch())
    }

    fn work(&self) -> Result<()> {
        match &self.settings.part {
            Part::Data(target, adoption) => self.restore_data(target, adoption),
            Part::Backup(backup) => {
                self.once("mark the repository", "claim", || self.claim(Purpose::Write).map(drop))?;
                self.steps.run("prepare the repository", || self.clear(backup))?;
                self.server.open(&ARCHIVING)?;
                self.once("make the first backup", "backup", || self.back_up(backup))?;
                private::stop()
            }
            Part::Recover { adoption, .. } if self.take_repository()? => {
                self.restore_data(&Target::End, adoption)
            }
            Part::Resume { backup, .. } if !self.state(recovery::EMPTY).has()? => {
                self.steps.run("check the mark", || self.claim(Purpose::Write))?;
                self.once("make the first backup", "resume", || self.resume(backup))
            }
            Part::Recover { .. } | Part::Resume { .. } => Ok(()),
            part @ (Part::Drill | Part::Rehearse(_)) => {
                self.restore(&Target::End)?;
                if *part != Part::Drill {
                    self.once("load the libraries", "load_libraries", checks::load_libraries)?;
                }
                if facts().is_ok_and(|facts| facts.accepts_other_order) {
                    self.rebuild_indexes()?;
                }
                self.once("check the data", "check", checks::check_data)
            }
        }
    }

    /// Leaves a server that runs on the restored data.
    fn restore(&self, target: &Target) -> Result<()> {
        self.once("restore the backup", "recover", || self.recover(target))?;
        if server::runs()? { Ok(()) } else { self.with_options(&[], |options| self.server.open(options)) }
    }

    fn restore_data(&self, target: &Target, adoption: &Adoption) -> Result<()> {
        self.restore(target)?;
        self.once("rename the database", "rename", || adoption::rename(adoption))?;
        self.once("forget the old shard", "forget", || adoption::forget(adoption))?;
        self.rebuild_indexes()?;
        self.once("adopt the data", "adopt", || adoption::adopt(adoption, !self.is_recovery()))?;
        private::stop()
    }

    /// The backup may be from an image with another order of text. After a failure, the primary tries again, and names the index.
    /// A person needs it to remove the cause.
    fn rebuild_indexes(&self) -> Result<()> {
        self.once("rebuild outdated indexes", "reindex", || {
            if let Err(error) = collations::rebuild(SUPERUSER, false, &mut collations::Rebuilt::new()) {
                warn!("Not all indexes are rebuilt: {error:#}");
            }
            Ok(())
        })
    }

    /// Starts a server on the restored data, with further options.
    fn with_options<T>(
        &self,
        further: &[(&str, &str)],
        start: impl FnOnce(&[(&str, &str)]) -> Result<T>,
    ) -> Result<T> {
        // The ConfigMap still has the parameters of the former image.
        if let Part::Rehearse(preloads) = &self.settings.part {
            DATA_SETTINGS.append(format!("\n{preloads}\n"))?;
        }
        start(&[further, &[(RESTORE_COMMAND, &wal::restore_command(self.settings.wal_processes))]].concat())
    }

    /// True for a shard that comes back from its own repository.
    fn is_recovery(&self) -> bool {
        matches!(self.settings.part, Part::Recover { .. } | Part::Resume { .. })
    }

    /// Marks a prefix in a bucket as that of this cluster, and fails if it has the mark of another one.
    fn claim(&self, purpose: Purpose) -> Result<Option<String>> {
        let Some(claim) = facts()?.claim else { return Ok(None) };
        let claim = Claim { is_new: claim.is_new && !self.is_recovery(), ..claim };
        mark(&Bucket::of(self.repository())?, &claim, purpose)
    }
}
