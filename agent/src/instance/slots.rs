//! Lets logical slots follow the primary.
//!
//! PostgreSQL copies the slots to each standby that streams through a physical slot. A standby whose slot is missing does not
//! stream at all. So it names one only after it has created it, and forgets it with each start and each change of its primary
//! (`planner/src/logins/slots.sql`). No election waits for anything here.
//!
//! A consumer gets only WAL that one synchronous standby has, and so each successor. Until one is chosen, it waits for [`PAUSE`].

use std::fs::OpenOptions;
use std::io::{Read, Write};
use std::path::PathBuf;

use anyhow::{Result, bail};
use multigres_agent::POOLER;
use multigres_agent::wal::Position;

use super::{configuration, consensus};
use crate::paths::{OWN_SETTINGS, SLOT_COPIES, SLOTS, STANDBY_SIGNAL, STORED_SETTINGS};
use crate::postgres::server;
use crate::postgres::session::{Session, local};
use crate::postgres::settings::{PRIMARY, Stored};
use crate::system::errors::Errors;
use crate::system::files::Files;
use crate::system::pause;
use crate::system::programs::{Run, program, seconds};

/// A slot that never advances.
const PAUSE: &str = "multigres_pause";
/// The beginning of the name of a standby's slot.
const OF_STANDBY: &str = "multigres_of_";

/// The settings for the consumers of a primary, and those of a standby that follows through a slot.
pub fn files() -> [PathBuf; 2] {
    ["consumers.conf", "follower.conf"].map(|name| OWN_SETTINGS.join(name))
}

fn await_slot(slot: &str) -> Result<()> {
    let settings = format!(
        "synchronized_standby_slots = '{slot}'\nhot_standby_feedback = on\nsync_replication_slots = off\n"
    );
    files()[0].replace(settings)
}

fn forget_slot() -> Result<()> {
    files()[1].put("")
}

/// Runs before each start.
pub fn prepare(do_follow: bool) -> Result<()> {
    if server::runs()? {
        return Ok(());
    } else if do_follow {
        return forget_slot().and_then(|()| await_slot(PAUSE)).and_then(|()| SLOT_COPIES.put(""));
    } else if !SLOT_COPIES.has()? {
        return Ok(());
    }
    // SQL cannot drop a copy. After a promotion, its consumer could skip commits.
    let is_standby = STANDBY_SIGNAL.has()?;
    for name in
        SLOTS.names()?.iter().filter(|name| is_standby || name.starts_with(OF_STANDBY) || *name == PAUSE)
    {
        SLOTS.join(name).remove()?;
    }
    if is_standby { SLOT_COPIES.remove() } else { Ok(()) }
}

/// Runs all the time, with one connection to the main database.
pub fn watch(database: &str) {
    let (mut errors, mut session, mut reached) = (Errors::of("slots"), None, Position(0));
    loop {
        pause(1500);
        let round = || {
            let kept = session.take();
            if server::is_ready()? && server::runs()? {
                let open = kept.map_or_else(|| Session::open(&local(POOLER, database), seconds(5)), Ok)?;
                let step = look(&open, reached)?;
                session = Some(open);
                // The WAL that the standby of a primary must have in the next round. That of another step is empty.
                reached = step.get(3).and_then(|position| Position::parse(position)).unwrap_or_default();
                take(&step)?;
            }
            Ok(())
        };
        errors.note({ round }());
    }
}

/// The words of the next step.
fn look(session: &Session, reached: Position) -> Result<Vec<String>> {
    let query =
        include_str!("slots/look.sql").replace(":pause", &format!("'{PAUSE}'")).replace(":ours", &ours());
    let query = query
        .replace(":reached", &format!("'{reached}'"))
        .replace(":term", &consensus::promised_term()?.to_string());
    Ok(session.rows(&query)?.pop().unwrap_or_default())
}

fn ours() -> String {
    format!("slot_type = 'physical' and slot_name ~ '^{OF_STANDBY}'")
}

fn take(step: &[String]) -> Result<()> {
    match step.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        ["lead", awaited, chosen, _] if awaited != chosen => reload_after(|| await_slot(chosen)),
        // The stream ends for a moment, so the standbys take turns.
        ["follow", primary, ..] if ask_primary(primary, include_str!("slots/create.sql"))? == "t" => {
            reload_after(|| use_slot(primary))
        }
        ["check", primary, ..] if ask_primary(primary, include_str!("slots/count.sql"))? == "0" => {
            reload_after(forget_slot)
        }
        _ => Ok(()),
    }
}

fn reload_after(change: impl FnOnce() -> Result<()>) -> Result<()> {
    let _lock = configuration::lock()?;
    change().and_then(|()| server::reload())
}

/// Only libpq knows all forms of `primary_conninfo`.
fn ask_primary(primary: &str, query: &str) -> Result<String> {
    let query = query.replace(":ours", &ours()).replace(":own", &format!("'{}'", own_slot(primary)));
    let mut psql = program("psql");
    psql.env("PGCONNECT_TIMEOUT", "2").args([
        "-XwAtq",
        "-d",
        &format!("{primary} dbname=postgres"),
        "-c",
        &query,
    ]);
    psql.answer_within(seconds(5))
}

/// The slot of the standby with this connection to its primary. A name has at most 63 bytes.
fn own_slot(primary: &str) -> String {
    let name = primary.split_once(" application_name=").map_or(primary, |(_, rest)| rest);
    let name = name.split(' ').next().unwrap_or_default();
    let plain =
        |byte: u8| if byte.is_ascii_lowercase() || byte.is_ascii_digit() { char::from(byte) } else { '_' };
    OF_STANDBY.chars().chain(name.bytes().skip(name.len().saturating_sub(50)).map(plain)).collect()
}

/// The pooler replaces the stored settings when it leaves a primary. A line is added to the very file that was read, so it
/// cannot undo that.
fn use_slot(primary: &str) -> Result<()> {
    let (mut file, mut stored) =
        (OpenOptions::new().read(true).append(true).open(&*STORED_SETTINGS)?, Vec::new());
    file.read_to_end(&mut stored)?;
    if Stored(stored).line(PRIMARY) != Some(format!("{PRIMARY} = '{primary}'")) {
        bail!("the primary has changed");
    } else if !primary.contains(" dbname=") {
        file.write_all(format!("{PRIMARY} = '{primary} dbname=postgres'\n").as_bytes())?;
    }
    files()[1].replace(format!("primary_slot_name = '{}'\nsync_replication_slots = on\n", own_slot(primary)))
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_slot_is_named_after_the_end_of_its_standby() {
        assert_eq!(super::own_slot("host=a application_name=Z1_p-0 passfile=b"), "multigres_of__1_p_0");
        let long = super::own_slot(&format!("host=a application_name={}b", "a".repeat(60)));
        assert!(long.len() == 63 && long.ends_with("ab"), "{long}");
    }
}
