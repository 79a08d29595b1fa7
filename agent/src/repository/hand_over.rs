//! The former owner's part of a takeover.
//!
//! If another cluster asks for the prefix, the instance refuses clients, and a primary says when it has archived their last
//! commit. A bucket that cannot be read changes nothing.

use std::os::unix::process::CommandExt;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use multigres_agent::wal::WalFile;

use super::Repository;
use super::bucket::Bucket;
use super::marks::{Prefix, has_answer};
use crate::instance::access;
use crate::paths::{OWN_SETTINGS, STANDBY_SIGNAL, TAKEN_OVER};
use crate::postgres::session::Session;
use crate::postgres::{data, server};
use crate::system::files::Files;
use crate::system::programs::{KILLED, Run, agent, seconds};
use crate::system::{facts, pause, uptime};

/// The time for which an instance trusts its mark.
pub const TRUST: Duration = Duration::from_secs(30);

/// Fails unless this instance may archive.
pub fn check_owner() -> Result<()> {
    let Some(owner) = facts()?.owner else { return Ok(()) };
    let (confirmed, now) = (OWN_SETTINGS.join("owned"), uptime().as_secs());
    let is_trusted = confirmed.text()?.parse().is_ok_and(|since| now.saturating_sub(since) < TRUST.as_secs());
    if is_trusted && !TAKEN_OVER.has()? {
        return Ok(());
    }
    give_way(&owner, true)?;
    confirmed.put(now.to_string())
}

/// Keeps clients out of an instance that is about to lead, if another cluster takes its bucket over. False if the bucket hangs.
pub fn look() -> Result<bool> {
    let Some(owner) = facts()?.owner else { return Ok(true) };
    Ok(agent(&["follow-takeover", &owner]).process_group(0).passing(seconds(3))? != KILLED)
}

/// Refuses clients, or admits them again.
pub fn follow(owner: &str) -> Result<()> {
    give_way(owner, false)
}

fn give_way(owner: &str, is_archiver: bool) -> Result<()> {
    let bucket = Bucket::of(&Repository::of_instance())?;
    let marks = bucket.marks(owner, None)?;
    match &marks.stranger {
        Some(stranger) if bucket.takeover(stranger, owner)?.is_some() => {
            let closed = close(is_archiver).and_then(|last| match last.zip(marks.own.as_ref()) {
                Some((last, own)) => answer(&bucket, stranger, own, last),
                None => Ok(()),
            });
            // The last WAL must reach the archive even if the answer does not.
            if let Err(error) = closed {
                warn!("the handover to {stranger} is not complete yet: {error:#}");
            }
        }
        _ if marks.own.is_some() && TAKEN_OVER.has()? => {
            TAKEN_OVER.remove()?;
            access::apply().or_else(|_| TAKEN_OVER.touch())?;
        }
        _ => {}
    }
    match marks.stranger.filter(|stranger| marks.own.is_none() && stranger.matches('_').count() >= 2) {
        Some(stranger) => bail!("WAL is not archived, because the bucket is marked for {stranger}"),
        None => Ok(()),
    }
}

/// Refuses clients. For the archiver of a primary, returns the segment with their last commit.
fn close(is_archiver: bool) -> Result<Option<WalFile>> {
    if !TAKEN_OVER.has_content()? {
        TAKEN_OVER.touch()?;
        TAKEN_OVER.sync()?;
        access::apply()?;
        if !server::is_ready()? {
            return Ok(None);
        }
        let session = Session::of_pooler(seconds(30))?;
        end_sessions(&session)?;
        if is_archiver && !STANDBY_SIGNAL.has()? {
            let last = session.value("select pg_walfile_name(pg_switch_wal())")?;
            // A further segment makes PostgreSQL call the agent after that one.
            session.run("select pg_create_restore_point('handover'), pg_switch_wal()")?;
            TAKEN_OVER.put(format!("{last}\n"))?;
        }
    }
    if !is_archiver || STANDBY_SIGNAL.has()? {
        return Ok(None);
    }
    WalFile::parse(TAKEN_OVER.text()?.trim()).map(Some).context("the last segment is unknown")
}

/// Returns once no client has a session. One that has passed the former rules may appear a moment later.
fn end_sessions(session: &Session) -> Result<()> {
    if !STANDBY_SIGNAL.has()? {
        // A subscription would confirm rows to its publisher that the new owner never gets.
        session.run("set local synchronous_commit = local; update pg_subscription set subenabled = false where subenabled")?;
    }
    let mut rounds = 0;
    while session.value(include_str!("end_sessions.sql"))? != "0" || rounds == 0 {
        rounds += 1;
        ensure!(rounds <= 5, "clients still have sessions");
        pause(1000);
    }
    Ok(())
}

fn answer(bucket: &Bucket, stranger: &str, own: &str, last: WalFile) -> Result<()> {
    let waits = data::with_status("ready")?.iter().any(|file| file.segment.is_some() && *file <= last);
    let answer = if waits { "closing" } else { "closed" };
    if !has_answer(&bucket.entries(stranger)?, answer, own) {
        bucket.enter(stranger, &format!("{answer}-{own}-"))?;
    }
    Ok(())
}
