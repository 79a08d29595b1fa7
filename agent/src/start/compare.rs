//! Keeps an instance from starting whose data is older than the archive, or not the requested one.
//!
//! Data that lacks archived WAL is usual for a standby or a former primary. It is a rolled-back database only if all instances
//! lack it. So such data starts only while another instance runs, which has passed this check itself.

mod distance;

use std::fs::{Permissions, set_permissions};
use std::os::unix::fs::PermissionsExt;

use anyhow::{Result, bail, ensure};
use multigres_agent::facts::{Claim, Facts};

use self::distance::Distance;
use super::peers::Peers;
use crate::paths::{BACKUP_LABEL, COPIED, DATA, MADE_BY, RECOVERY_SIGNAL, SINGLE, STANDBY_SIGNAL, VOLUME};
use crate::postgres::{data, server, settings};
use crate::repository::archive::Archived;
use crate::repository::bucket::Bucket;
use crate::repository::claim::{Purpose, mark};
use crate::repository::{Repository, code_of};
use crate::system::files::Files;
use crate::system::programs::{KILLED, Run, program, seconds};
use crate::system::{pause, pod_name};

const KEEP: &str = "create the cluster again with another location for its backups";

/// `is_copy` is true if the volume has just got a backup.
pub fn check(facts: &Facts, repository: &Repository, is_copy: bool) -> Result<()> {
    if is_copy || BACKUP_LABEL.has()? {
        // A copy replays the archive by itself. But once it runs, its shard no longer counts as new.
        let may_start = facts.retained.is_empty()
            || facts.retained.contains(&pod_name())
            || Peers::wait(facts).map(|peers| peers.run() || peers == Peers::None)?;
        ensure!(
            may_start,
            "it waits for an instance with a retained volume. See the pods {}",
            facts.retained.join(" ")
        );
        return Ok(());
    }
    // With this file, the data would be promoted.
    if RECOVERY_SIGNAL.has()? {
        RECOVERY_SIGNAL.rename(&STANDBY_SIGNAL)?;
    }
    let directory = VOLUME.join("compared");
    let repository = repository.clone().working_in(&directory).with("LOG_LEVEL_FILE", "off");
    let checked = Comparison { facts, repository, directory: &directory }.run();
    directory.remove().and(checked)
}

struct Comparison<'a> {
    facts: &'a Facts,
    repository: Repository,
    directory: &'a std::path::Path,
}

impl Comparison<'_> {
    fn run(&self) -> Result<()> {
        let is_retained = !self.facts.retained.is_empty();
        if let Some(request) = self.facts.request.as_ref().filter(|_| is_retained) {
            ensure!(
                !MADE_BY.has()? || MADE_BY.has_line(request)?,
                "its retained volume has the result of another restoreFrom. To restore anew, give the database another name. \
                 To keep this data, remove restoreFrom"
            );
        }
        // A standby that only lags still has all WAL that it has ever replayed.
        if let Some(reached) = self.facts.reached.get(&pod_name())
            && distance::ends_before(*reached)?
        {
            note_rollback()?;
        }
        let peers = Peers::ask(self.facts)?;
        if peers.run() {
            return self.join(peers);
        } else if !self.settle()? {
            return Ok(());
        }
        // Until a shard has run, another cluster may own its bucket, and go on there.
        if let Some(claim) = self.facts.claim.as_ref().filter(|_| is_retained) {
            let (bucket, claim) = (Bucket::of(&self.repository)?, Claim { is_new: false, ..claim.clone() });
            if let Some(lacks) = mark(&bucket, &claim, Purpose::Take)? {
                warn!("{lacks}");
            }
            if self.settle()? {
                mark(&bucket, &claim, Purpose::Write)?;
            }
        }
        Ok(())
    }

    fn distance(&self, newest: Option<Archived>) -> Result<Option<Distance<'_>>> {
        newest.map_or(Ok(None), |newest| Distance::to(newest, &self.repository, self.directory))
    }

    /// Lets the instance start beside another. The archive gets only a moment, and need not be readable.
    fn join(&self, peers: Peers) -> Result<()> {
        let is_primary = !STANDBY_SIGNAL.has()?;
        if !is_primary && peers == Peers::Checked {
            return Ok(());
        }
        let newest = self.repository.within(seconds(3)).newest_archived().unwrap_or_default();
        let Some(distance) = self.distance(newest)? else { return Ok(()) };
        // Only a primary writes its timeline. So if the archive has more of that, its volume was rolled back.
        if is_primary && distance.has_more_of_timeline() {
            note_rollback()?;
        }
        // If the other may be a new copy, all other data may be as old as this.
        if peers == Peers::Doubtful && distance.is_continued()? == Some(true) {
            self.catch_up(&distance)?;
        }
        Ok(())
    }

    /// Returns true once the data has all that is archived, and false if it starts beside another instance.
    fn settle(&self) -> Result<bool> {
        let is_retained = !self.facts.retained.is_empty();
        let Ok(newest) = self.read_archive(if is_retained { 30 } else { 10 }) else {
            ensure!(
                !is_retained,
                "its retained volume cannot be compared with the archive. Make the repository readable, or {KEEP}"
            );
            return Ok(true);
        };
        let Some(distance) = self.distance(newest)? else { return Ok(true) };
        let peers = Peers::wait(self.facts)?;
        if peers.run() {
            return self.join(peers).map(|()| false);
        }
        // A standby that was stopped before its primary lacks only the end of the last segment.
        let lacks_little =
            !is_retained && STANDBY_SIGNAL.has()? && distance.last == Some(distance.newest.file);
        ensure!(
            self.facts.catches_up || lacks_little,
            "its volume was rolled back, or lacks commits that only the archive and a stopped instance have. To replay them, \
             set backup.ifExists: Restore. To keep the older data, {KEEP}"
        );
        match distance.is_continued()? {
            Some(true) => self.catch_up(&distance)?,
            Some(false) => bail!(
                "its volume has other commits than the archive, so it waits for another instance. If none can start, {KEEP} to \
                 keep the volume's commits, or without its data volumes to keep the archive's"
            ),
            None => {}
        }
        let newest = distance.newest.file;
        ensure!(
            self.distance(Some(distance.newest))?.is_none(),
            "the archive does not lead from its volume to segment {newest}; see the log of this container. To restore the newest \
             backup instead, create the cluster again without its data volumes"
        );
        Ok(true)
    }

    /// The server of a backup volume may start at the same time. One that hangs is asked only once.
    fn read_archive(&self, limit: u64) -> Result<Option<Archived>> {
        let read = || {
            self.repository.within(seconds(limit)).newest_archived().inspect_err(|error| warn!("{error:#}"))
        };
        for _ in 0..3 {
            match read() {
                Err(error) if code_of(&error) != Some(KILLED) => pause(3000),
                answer => return answer,
            }
        }
        read()
    }

    /// Replays the archive. No WAL reaches the target, so the server ends without a promotion.
    fn catch_up(&self, distance: &Distance<'_>) -> Result<()> {
        become_standby()?;
        server::remove_stale_locks()?;
        settings::prune_overrides()?;
        set_permissions(&*DATA, Permissions::from_mode(0o700))?;
        STANDBY_SIGNAL.rename(&RECOVERY_SIGNAL)?;
        let options = [
            "listen_addresses=",
            &format!("unix_socket_directories={}", self.directory.display()),
            "hot_standby=off",
            "archive_mode=off",
            "ssl=off",
            "logging_collector=off",
            "recovery_target_lsn=FFFFFFFF/0",
            &format!("recovery_target_timeline={}", distance.newest.file.timeline),
            r#"restore_command=pgbackrest archive-get %f "%p""#,
        ];
        let mut postgres = program("postgres");
        postgres.arg("-D").arg(&*DATA).args(options.into_iter().flat_map(|option| ["-c", option]));
        let replayed = self.repository.pass_to(&mut postgres).passing(None);
        RECOVERY_SIGNAL.rename(&STANDBY_SIGNAL)?;
        STANDBY_SIGNAL.sync().and(replayed.map(drop))
    }
}

/// Makes rolled-back data follow the others, and vote like a new copy.
fn note_rollback() -> Result<()> {
    warn!("The volume was rolled back, so this instance starts as a standby.");
    COPIED.touch()?;
    COPIED.sync()?;
    become_standby()
}

fn become_standby() -> Result<()> {
    if !STANDBY_SIGNAL.has()? {
        data::mark_slots()?;
    }
    // A single instance is promoted again.
    if SINGLE.has()? {
        SINGLE.put("")?;
    }
    STANDBY_SIGNAL.touch()?;
    STANDBY_SIGNAL.sync()
}
