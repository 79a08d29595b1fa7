//! Gets the latest commits into the archive, for a restore or before a stop.

use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use multigres_agent::wal::WalFile;

use crate::instance::access;
use crate::postgres::data;
use crate::postgres::session::Session;
use crate::system::pause;

/// It is within the time of a call.
const PATIENCE: Duration = Duration::from_secs(15);

/// True once the archive has every commit.
pub fn run(closes: bool) -> Result<bool> {
    let (began, session) = (Instant::now(), Session::of_pooler(Some(PATIENCE))?);
    if closes {
        access::close_for_a_minute(&session)?;
    }
    // A recovery knows that it has reached its time only by a later commit.
    session.run("set synchronous_commit = local; select pg_current_xact_id()")?;
    let last = session.value("select pg_walfile_name(pg_switch_wal() - 1)")?;
    let last = WalFile::parse(&last).context("the primary names no segment")?;
    while data::with_status("ready")?.iter().any(|file| file.segment.is_some() && *file <= last) {
        if began.elapsed() > PATIENCE {
            return Ok(false);
        }
        pause(25);
    }
    Ok(true)
}
