//! The first process of PostgreSQL's container. It runs pgctld and the watchdog, and passes on the log of PostgreSQL.
//!
//! As the first process, pgctld would reap its own children too early, and take a good `pg_rewind` or `pg_ctl` for a failed one.

use std::thread;
use std::time::Duration;

use anyhow::Result;
use multigres_agent::reports::Step;
use rustix::process::Signal;

use super::{log, steps, watchdog};
use crate::paths::LAST_START;
use crate::postgres::server;
use crate::system::files::Files;
use crate::system::processes::{Event, Init, end, id, signal, works_in_data};
use crate::system::programs::{Run, agent, path_after, program};
use crate::system::{has_ipv6, pause};

/// The directory of the links that stand in for the programs of PostgreSQL.
pub const LINKS: &str = "postgres";
/// The time in which pgctld ends, unless it hangs.
const PATIENCE: Duration = Duration::from_secs(5);

pub fn run(pgctld: &str, arguments: &[&str]) -> Result<i32> {
    let init = Init::new()?;
    // A pooler that has asked for a start while the server of the former container hung waits for that one. So its arguments stay.
    LAST_START.append("")?;
    log::start()?;
    let mut command = program(pgctld);
    // pgctld only waits for programs. Further threads would spin each time it wakes.
    command.args(arguments).env("PATH", path_after(Some(LINKS))).env("GOMAXPROCS", "1");
    if has_ipv6() {
        // pgctld lets pgBackRest's server listen only on IPv4. This serves both families.
        command.env("PGBACKREST_TLS_SERVER_ADDRESS", "::");
    }
    let pgctld = id(&command.start()?);
    let watch = || agent(&["watch"]).start().map(|child| id(&child));
    let mut watchdog = watch()?;
    init.supervise(pgctld, |event| {
        match event {
            Event::Stop => drop(thread::spawn(move || {
                if let Err(error) = finish() {
                    warn!("PostgreSQL may not have shut down: {error:#}");
                }
                end(pgctld, PATIENCE);
            })),
            Event::Ended(child, watchdog::HANGS) if child == watchdog => end(pgctld, PATIENCE),
            Event::Ended(child, _) if child == watchdog => {
                pause(1000);
                watchdog = watch()?;
            }
            Event::Ended(..) => {}
        }
        Ok(())
    })
}

/// The pooler has waited only 15 s for PostgreSQL. A shutdown or a rewind goes on for as long as it advances.
fn finish() -> Result<()> {
    LAST_START.put("")?;
    if works_in_data("pg_rewind")? {
        steps::outlast(Step::Rewind, 10)?;
    }
    if let Some(postmaster) = server::postmaster()? {
        if !server::is_stopping()? {
            signal(postmaster, Signal::INT);
            thread::spawn(|| steps::report(Step::Shutdown, 0));
        }
        steps::outlast(Step::Shutdown, 10)?;
    }
    Ok(())
}
