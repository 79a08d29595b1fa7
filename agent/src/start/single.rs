//! Makes the only instance of a shard its primary, unless its data may lack commits.
//!
//! A pooler of Multigres v0.1.0 refuses each promotion without a synchronous standby. So the agent promotes the instance before
//! its first start, and it never takes part in an election.

use std::fs::File;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, bail, ensure};
use multigres_agent::facts::{Facts, Single, Standbys};
use multigres_agent::settings::Instance;
use postgres_protocol::escape::escape_literal;
use rustix::io::{FdFlags, fcntl_setfd};

use crate::instance::consensus::was_replicated;
use crate::paths::{
    BACKUP_LABEL, BOOTSTRAPPING, DATA, LOG, LOG_PIPE, PORT, RECOVERY_SIGNAL, SINGLE, SINGLE_LOCK, SOCKETS,
    STANDBY_SIGNAL, VOLUME,
};
use crate::postgres::session::{Session, local};
use crate::postgres::settings::RESTORE_COMMAND;
use crate::postgres::{SUPERUSER, data, server};
use crate::repository::Repository;
use crate::system::files::{Files, lock};
use crate::system::programs::{Run, seconds};
use crate::system::{pause, pod_name};
use crate::wal;

const RESTORE: &str = "run kubectl multigres restore, which recovers what was archived";

/// The state of a volume.
#[derive(Clone, Copy, Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
struct Volume {
    /// True if its pod is the first instance.
    is_first: bool,
    /// True if the pooler discards its data after the first backup.
    is_provisional: bool,
    is_marked: bool,
    /// True if its data is a backup that has not started yet.
    is_copy: bool,
    was_replicated: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// One of several instances.
    Member,
    /// It only takes the first backup.
    Provisional,
    /// The only instance.
    Only,
}

/// The role of the instance. Fails, and says why, if it must not serve its data.
pub fn check(facts: &Facts, repository: &Repository) -> Result<Role> {
    let Some(single) = &facts.single else { return Ok(Role::Member) };
    let volume = Volume {
        is_first: single.pod == pod_name(),
        is_provisional: BOOTSTRAPPING.has()?,
        is_marked: SINGLE.has()?,
        is_copy: BACKUP_LABEL.has()?,
        was_replicated: was_replicated()?,
    };
    let role = judge(single, facts.had_backup, volume, || may_lack_commits(repository))?;
    if role == Role::Member {
        SINGLE.remove()?;
    }
    Ok(role)
}

fn judge(
    single: &Single,
    had_backup: bool,
    volume: Volume,
    may_lack_commits: impl FnOnce() -> Result<bool>,
) -> Result<Role> {
    let has_peers = match single.standbys {
        Standbys::None => false,
        // The first instance becomes an ordinary one when the operator removes its marker, up to a minute before the facts say so.
        Standbys::Joining => !volume.is_first || (!volume.is_marked && volume.was_replicated),
        Standbys::Joined => true,
    };
    if has_peers {
        // A copy of an older backup has the marker too. Other such data would start as a primary whose commits wait for nobody.
        ensure!(
            !volume.is_marked || volume.is_copy || volume.was_replicated,
            "the data is from the time of a single instance. If the other instances serve, delete this pod with its volume. \
             Otherwise, {RESTORE}"
        );
        return Ok(Role::Member);
    }
    ensure!(volume.is_first, "with AT_LEAST_1, only pod {} may run. Remove this instance", single.pod);
    if volume.is_provisional {
        ensure!(!had_backup, "the data is lost, and no backup can be read. Bring one of them back");
        return Ok(Role::Provisional);
    } else if !volume.is_marked && (!volume.is_copy || volume.was_replicated) {
        bail!(
            "the data is from a shard with several instances, and may lack commits. Create the database with its former \
             durabilityPolicy, or {RESTORE}"
        );
    } else if volume.is_copy && may_lack_commits()? {
        bail!(
            "the only instance has lost its data, and the backups may lack the last commits. Bring its volume back, or {RESTORE}"
        );
    }
    Ok(Role::Only)
}

/// True if a copy of a backup may lack commits. The instance has archived a new timeline before it accepted the first one.
fn may_lack_commits(repository: &Repository) -> Result<bool> {
    let timeline = BACKUP_LABEL
        .text()?
        .lines()
        .find_map(|line| line.strip_prefix("START TIMELINE: ")?.parse::<u32>().ok());
    let Some(timeline) = timeline.filter(|_| matches!(SINGLE.has_content(), Ok(false))) else {
        return Ok(true);
    };
    let has_served = repository.within(seconds(30)).has_history(timeline + 1);
    has_served.map_err(|_| anyhow!("the archive cannot be read. Make the repository readable"))
}

/// Prepares a start. For the only instance, returns the lock that its server must hold.
pub fn prepare(facts: &Facts, instance: &Instance) -> Result<Option<File>> {
    let (Role::Only, Some(single)) = (check(facts, &Repository::of_instance())?, &facts.single) else {
        return Ok(None);
    };
    // A pod that was deleted by force may still run, and PostgreSQL's own lock does not reach into other pods.
    let volume = SINGLE_LOCK.appender()?;
    ensure!(
        lock(&volume, File::try_lock, Duration::from_secs(3))?,
        "another server may still use this volume. Wait until the former pod has ended"
    );
    server::remove_stale_locks()?;
    if !SINGLE.has_line(&single.pooler)? {
        fcntl_setfd(&volume, FdFlags::empty())?;
        appoint(&single.pooler, &facts.database, instance)?;
        fcntl_setfd(&volume, FdFlags::CLOEXEC)?;
    }
    // Nobody would promote a standby.
    STANDBY_SIGNAL.remove()?;
    Ok(Some(volume))
}

/// Promotes the data, and writes the rule of the consensus, while neither the pooler nor a client can log in.
fn appoint(pooler: &str, database: &str, instance: &Instance) -> Result<()> {
    DATA.join("multigres").make_directory()?;
    SINGLE.touch()?;
    SINGLE.sync()?;
    if STANDBY_SIGNAL.has()? {
        STANDBY_SIGNAL.rename(&RECOVERY_SIGNAL)?;
    }
    let rules = VOLUME.join("single_hba.conf");
    rules.put("local all postgres trust\n")?;
    // The socket is the usual one, because the check for hangs uses it. A hot standby would need the limits of the backup.
    let options = [
        server::option("listen_addresses", ""),
        server::option("port", PORT),
        server::option("unix_socket_directories", SOCKETS.display()),
        server::option("hba_file", rules.display()),
        server::option("hot_standby", "off"),
        server::option(RESTORE_COMMAND, wal::restore_command(instance.wal_processes)),
    ];
    let mut start = server::pg_ctl("start");
    start
        .args(["-t", "86400", "-o", &options.join(" "), "-l"])
        .arg(if LOG_PIPE.has()? { &*LOG_PIPE } else { &*LOG })
        .answer()?;
    let written = write_rule(pooler, database);
    // This waits for the archiver.
    let stopped = server::pg_ctl("stop").args(["-t", "86400"]).answer();
    written.and(stopped)?;
    ensure!(
        data::with_status("ready")?.iter().all(|file| file.segment.is_some()),
        "the new timeline is not archived. Make the repository writable"
    );
    SINGLE.put(format!("{pooler}\n"))?;
    SINGLE.sync()
}

fn write_rule(pooler: &str, database: &str) -> Result<()> {
    while !server::is_ready()? {
        server::postmaster()?.context("PostgreSQL has ended during its recovery")?;
        pause(50);
    }
    let mut login = local(SUPERUSER, database);
    login.options("-c search_path=pg_catalog -c statement_timeout=0 -c default_transaction_read_only=off");
    // With a count of 1, an orchestrator could demote the instance for good. Multigres leaves a rule with 0 alone.
    Session::open(&login, None)?.run(&format!(
        "update multigres.current_rule set coordinator_term = coordinator_term + 1, leader_subterm = 0, leader_id = {0}, \
         cohort_members = array[{0}], durability_required_count = 0, created_at = now()",
        escape_literal(pooler)
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_data_with_all_commits_becomes_the_primary() {
        use Standbys::{Joined, Joining};
        let unmarked = Volume { is_first: true, ..Volume::default() };
        let (served, copy) = (Volume { is_marked: true, ..unmarked }, Volume { is_copy: true, ..unmarked });
        let (member, provisional) =
            (Volume { was_replicated: true, ..unmarked }, Volume { is_provisional: true, ..unmarked });
        let alone = Standbys::None;
        for (standbys, had_backup, volume, may_lack, expected) in [
            (alone, true, served, None, "Only"),
            (alone, true, Volume { is_first: false, ..served }, None, "only pod a may run"),
            (alone, false, provisional, None, "Provisional"),
            (alone, true, provisional, None, "the data is lost"),
            (alone, true, copy, Some(false), "Only"),
            (alone, true, copy, Some(true), "has lost its data"),
            (alone, true, copy, None, "unknown"),
            (alone, true, Volume { is_marked: true, ..copy }, Some(true), "has lost its data"),
            (alone, true, Volume { was_replicated: true, ..copy }, Some(false), "several instances"),
            (alone, true, unmarked, None, "several instances"),
            (alone, true, member, None, "several instances"),
            (Joining, true, served, None, "Only"),
            (Joining, true, Volume { was_replicated: true, ..served }, None, "Only"),
            (Joining, true, copy, Some(true), "has lost its data"),
            (Joining, true, member, None, "Member"),
            (Joining, true, Volume { is_first: false, is_marked: true, ..copy }, None, "Member"),
            (Joined, true, Volume { is_marked: true, ..member }, None, "Member"),
            (Joined, true, served, None, "from the time of a single instance"),
        ] {
            let single = Single { pod: "a".to_owned(), standbys, ..Single::default() };
            let found = judge(&single, had_backup, volume, || may_lack.context("unknown"));
            let found = found.map_or_else(|error| error.to_string(), |role| format!("{role:?}"));
            assert!(found.contains(expected), "{standbys:?} {volume:?}: {found}");
        }
    }
}
