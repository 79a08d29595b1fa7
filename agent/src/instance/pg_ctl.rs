//! Stands in for `pg_ctl`. It prepares the data for each start, and gives the server the settings of its shard.

mod limits;
mod timelines;

use std::fs::File;
use std::time::Duration;

use anyhow::{Result, ensure};
use multigres_agent::reports::{Report, Step};
use multigres_agent::settings::Instance;
use rustix::io::{FdFlags, fcntl_setfd};

use super::{access, configuration, ends, slots, steps};
use crate::paths::{
    BACKUP_LABEL, CONFIGURATION, DATA, INITIALIZED, ISSUED_CERTIFICATE, LAST_START, LOG, LOG_PIPE,
    MAIN_SETTINGS, PARAMETERS, PARTLY_REWOUND, PASSWORDS, RULES, SLOTS, STANDBY_SIGNAL, STOPPED, SYNCHRONOUS,
    TAKEN_OVER, USERS_CERTIFICATE, VOLUME,
};
use crate::postgres::data::{self, Control};
use crate::postgres::settings::{self, STANDBYS, Stored};
use crate::postgres::{read_pgpass, server};
use crate::repository::{configured, hand_over};
use crate::start::single;
use crate::system::files::{Files, lock};
use crate::system::processes::works_in_data;
use crate::system::programs::{Run, program, replace};
use crate::system::{self, facts};
use crate::wal;

/// Options of a server.
type Options = Vec<(&'static str, String)>;

pub fn run(arguments: &[&str]) -> Result<i32> {
    match arguments.first() {
        Some(&"start") => {
            // The lock ends when the real program takes over.
            let lock = hold_watchdog()?;
            if lock.is_some() {
                // The watchdog repeats the start with these arguments, if nobody else does.
                let _ = LAST_START.put(arguments.join("\0"));
                if server::runs()? {
                    return Ok(0);
                }
            }
            start(arguments)
        }
        Some(&"stop") => stop(arguments),
        _ => Err(replace(program("pg_ctl").args(arguments))),
    }
}

pub fn repeat() -> Result<i32> {
    start(&LAST_START.text()?.split('\0').collect::<Vec<_>>())
}

/// Keeps the watchdog from starting a server for as long as the result lives, and waits for a start that it has begun.
pub fn hold_watchdog() -> Result<Option<File>> {
    if !LAST_START.has()? {
        return Ok(None);
    }
    let file = File::open(&*LAST_START)?;
    ensure!(
        lock(&file, File::try_lock_shared, Duration::from_secs(30))?,
        "the watchdog is starting PostgreSQL"
    );
    Ok(Some(file))
}

/// pgctld gives a shutdown 30 s, and a pooler asks for an immediate one after 10 s. A crash recovery would follow.
fn stop(arguments: &[&str]) -> Result<i32> {
    // Without this note, the watchdog would take the end for a crash.
    let _ = STOPPED.touch();
    let mut pg_ctl = program("pg_ctl");
    pg_ctl.args(arguments);
    if !server::runs()? {
        Err(replace(&mut pg_ctl))
    } else if arguments.windows(2).any(|words| words == ["-m", "immediate"]) {
        if steps::outlast(Step::Shutdown, 4).unwrap_or(false) { Ok(0) } else { Err(replace(&mut pg_ctl)) }
    } else {
        steps::announce(Step::Shutdown, Some(std::io::stdout()));
        Ok(i32::from(pg_ctl.passing(None)? != 0 && !steps::outlast(Step::Shutdown, 10)?))
    }
}

fn start(arguments: &[&str]) -> Result<i32> {
    let instance: Instance = system::settings()?;
    // The start matters more than the reason for the last end.
    let _ = ends::report();
    STOPPED.remove()?;
    if let Ok(space) = VOLUME.space() {
        warn!("{}", Report::Space(space));
    }
    ensure!(
        !PARTLY_REWOUND.has()? && !works_in_data("pg_rewind")?,
        "the data is only partly rewound, so PostgreSQL must not start; wait for the rewind, or recreate the instance"
    );
    let single = prepare_data(&instance)?;
    let options = {
        let _lock = configuration::lock()?;
        configuration::copy()?;
        slots::prepare(instance.slots_database.is_some())?;
        configuration::write_main()?;
        options(&instance)?
    };
    let mut pg_ctl = program("pg_ctl");
    pg_ctl
        .args(arguments)
        .args(options.iter().flat_map(|(name, value)| ["-o".to_owned(), server::option(name, value)]));
    // The last option counts. pgctld names a file in the data, which would be part of each backup.
    pg_ctl.arg("-l").arg(if LOG_PIPE.has()? { &*LOG_PIPE } else { &*LOG });
    DATA.join("postgresql.log").remove()?;
    let _ = ends::note_start();
    steps::announce(Step::Recovery, Some(std::io::stdout()));
    if let Some(lock) = &single {
        // The server inherits the lock, and so holds it until its last process ends.
        fcntl_setfd(lock, FdFlags::empty())?;
    }
    Err(replace(&mut pg_ctl))
}

/// Returns the lock of a single instance.
fn prepare_data(instance: &Instance) -> Result<Option<File>> {
    // The data may be older than the parameters, or come from a backup that is.
    settings::include(&CONFIGURATION.join("postgresql.conf"))?;
    if SYNCHRONOUS.has()? {
        settings::include(&SYNCHRONOUS)?;
    }
    // The password file has only the role of the present pooler, which may be another one than before.
    if let Some((role, _)) = read_pgpass(&PASSWORDS.text()?).filter(|(role, _)| *role != "*") {
        let stored = Stored::read()?;
        stored.replace(&stored.with_role(role))?;
    }
    if !server::runs()? {
        settings::prune_overrides()?;
    }
    let single = single::prepare(&facts()?, instance)?;
    server::remove_stale_locks()?;
    // The backups may have moved to a volume since a takeover.
    if TAKEN_OVER.has()? && configured("repo1-type")?.as_deref() == Some("posix") {
        TAKEN_OVER.remove()?;
    }
    if !STANDBY_SIGNAL.has()? {
        hand_over::look()?;
        return Ok(single);
    }
    let was_primary = || {
        let state = Control::read()?.get::<String>("Database cluster state")?;
        Ok::<_, anyhow::Error>(
            ["in production", "shutting down", "shut down", "in crash recovery"].contains(&&*state),
        )
    };
    if !SLOTS.names()?.is_empty() && was_primary().unwrap_or(false) {
        let _ = data::mark_slots();
    }
    if !BACKUP_LABEL.has()? {
        timelines::remove_foreign_histories()?;
    }
    Ok(single)
}

/// The options of the server. They take precedence over the values that its data has stored.
fn options(instance: &Instance) -> Result<Options> {
    let mut options = vec![("config_file", MAIN_SETTINGS.display().to_string())];
    for files in [USERS_CERTIFICATE.join("tls"), ISSUED_CERTIFICATE.join("postgresql")] {
        if files.with("key").has()? {
            let [certificate, key] = ["crt", "key"].map(|ending| files.with(ending).display().to_string());
            options.extend([("ssl", "on".to_owned()), ("ssl_cert_file", certificate), ("ssl_key_file", key)]);
        }
    }
    try_overrides(&options)?;
    options.extend(limits::lacking());

    if !STANDBY_SIGNAL.has()?
        && access::can_close()?
        && !settings::effective(STANDBYS, &MAIN_SETTINGS)?.is_empty()
    {
        access::close_until_a_standby_follows()?;
    } else {
        access::open()?;
    }
    options.push(("hba_file", RULES.display().to_string()));
    // After the crash of one session, the server would recover by itself, and so would not wait for a standby.
    if !PARAMETERS.text()?.lines().any(|line| line.starts_with("restart_after_crash")) {
        options.push(("restart_after_crash", "off".to_owned()));
    }
    // After `ALTER SYSTEM RESET ALL`, the server would discard its WAL.
    if INITIALIZED.has()? {
        options.push(("archive_mode", "on".to_owned()));
    }
    options.push(("archive_command", wal::archive_command(instance.wal_processes)));
    options.push((settings::RESTORE_COMMAND, wal::restore_command(instance.wal_processes)));
    Ok(options)
}

/// Some values that a running server ignores or survives still stop a start, such as a missing file for TLS. To compute this
/// parameter, PostgreSQL makes the first steps of a start. It then needs the lock on the data.
fn try_overrides(options: &Options) -> Result<()> {
    if Stored::read()?.overrides().is_empty() || server::has_processes()? {
        return Ok(());
    }
    let mut trial = program("postgres");
    trial.args(["-C", "shared_memory_size", "-D"]).arg(&*DATA).stdout(std::process::Stdio::null());
    trial.args(options.iter().flat_map(|(name, value)| ["-c".to_owned(), format!("{name}={value}")]));
    if trial.passing(None)? == 0 { Ok(()) } else { settings::remove_overrides(|_| false) }
}
