//! Keeps clients from indexes that lack the order of this image, and rebuilds these on a primary.
//!
//! An instance with a new order starts closed, and opens once its data has the rebuilt indexes. A primary that has served with
//! outdated ones before stays open, and rebuilds them beside its clients.

use std::time::Duration;

use anyhow::Result;
use multigres_agent::POOLER;

use super::{access, consensus};
use crate::paths::{OTHER_ORDER, REBUILDING, STANDBY_SIGNAL};
use crate::postgres::collations::{self, Rebuilt};
use crate::postgres::server;
use crate::postgres::session::{Session, refusal};
use crate::system::errors::Errors;
use crate::system::files::Files;
use crate::system::programs::seconds;
use crate::system::{facts, pause, uptime};

/// Query: has a database recorded another version of its collation? This needs only one session.
const DIFFERS: &str = "select exists (select from pg_database where datallowconn and datconnlimit <> -2 \
                       and datcollversion <> pg_database_collation_actual_version(oid))";
/// The times until a primary looks again: after an error of the look, after a failed rebuild, and if all is well.
const INTERVALS: [Duration; 3] = [Duration::from_secs(10), Duration::from_mins(5), Duration::from_hours(1)];
/// The time after a demotion in which a standby reads the collations of each database, because its successor may rebuild any.
const AFTER_DEMOTION: Duration = Duration::from_mins(2);

/// The times are uptimes.
#[derive(Default)]
struct Watch {
    due: Duration,
    rebuilt: Rebuilt,
    led: Option<Duration>,
}

pub fn watch() {
    let (mut watch, mut errors) = (Watch::default(), Errors::of("collations"));
    loop {
        pause(2000);
        errors.note(
            STANDBY_SIGNAL
                .has()
                .and_then(|is_standby| if is_standby { watch.as_standby() } else { watch.as_primary() }),
        );
    }
}

impl Watch {
    fn as_primary(&mut self) -> Result<()> {
        self.led = Some(uptime());
        if uptime() < self.due || !serves()? {
            return Ok(());
        }
        self.due = uptime() + INTERVALS[0];
        if is_outdated()? {
            REBUILDING.touch()?;
            if let Err(error) = collations::rebuild(POOLER, !OTHER_ORDER.has()?, &mut self.rebuilt) {
                // Only the server's refusal is likely to last.
                self.due = uptime() + INTERVALS[usize::from(refusal(&error).is_some())];
                REBUILDING.put(format!("{error:#}"))?;
                return Err(error);
            }
        }
        open()?;
        REBUILDING.remove()?;
        self.due = uptime() + INTERVALS[2];
        Ok(())
    }

    /// A standby with the former image gets the rebuilt indexes too.
    fn as_standby(&mut self) -> Result<()> {
        *self = Self { led: self.led, ..Self::default() };
        REBUILDING.remove()?;
        let is_closed = OTHER_ORDER.has()?;
        if !((is_closed || facts()?.accepts_other_order) && serves()?) {
            return Ok(());
        }
        let session = Session::of_pooler(seconds(10))?;
        let is_thorough = is_closed || self.led.is_some_and(|led| uptime() < led + AFTER_DEMOTION);
        if session.value(DIFFERS)? != "t" && !(is_thorough && is_outdated()?) {
            return open();
        }
        if !is_closed {
            OTHER_ORDER.touch()?;
            access::apply().inspect_err(|_| drop(OTHER_ORDER.remove()))?;
            access::end_sessions(&session)?;
        }
        Ok(())
    }
}

fn is_outdated() -> Result<bool> {
    Ok(!collations::survey(POOLER)?.outdated.is_empty())
}

fn serves() -> Result<bool> {
    Ok(server::is_ready()? && server::runs()? && consensus::has_served()? && access::can_close()?)
}

fn open() -> Result<()> {
    if !OTHER_ORDER.has()? {
        return Ok(());
    }
    OTHER_ORDER.remove()?;
    access::apply().inspect_err(|_| drop(OTHER_ORDER.touch()))
}
