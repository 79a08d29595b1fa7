//! Stands in for `pg_isready` and `psql`. pgctld starts both for each status of its pooler, and their logins would take more CPU
//! time than anything else in an idle pod.

use std::path::Path;
use std::time::Duration;

use anyhow::Result;
use multigres_agent::reports::Step;

use super::steps;
use crate::paths::{ACCEPTED, POSTMASTER};
use crate::postgres::session::ping;
use crate::postgres::{data, server};
use crate::system::files::Files;
use crate::system::programs::{program, replace};
use crate::system::uptime;

/// The time after which the next check of the watchdog is overdue.
const FRESH: Duration = Duration::from_millis(2500);

pub fn pg_isready(arguments: &[&str]) -> Result<i32> {
    if has_just_accepted()? {
        return Ok(0);
    }
    // pgctld asks if the process in this file exists. If that is not a server, it would never start one.
    if POSTMASTER.has()? {
        server::remove_stale_locks()?;
    }
    let (host, port, seconds) = match *arguments {
        ["-h", host, "-p", port, .., "-t", seconds] => (host, port, seconds),
        ["-h", host, "-p", port, ..] => (host, port, "3"),
        // The server's question for a password is the answer.
        _ => {
            return Err(replace(
                program("pg_isready")
                    .args(arguments)
                    .env_remove("PGPASSWORD")
                    .env("PGPASSFILE", "/nonexistent"),
            ));
        }
    };
    Ok(ping(Path::new(host), port.parse()?, Duration::from_secs(seconds.parse()?)) as i32)
}

/// True if the server has accepted the watchdog's last connection. A server that ends or begins to stop is noticed at once, and
/// one that hangs a little later.
fn has_just_accepted() -> Result<bool> {
    let age = ACCEPTED.text()?.parse().ok().and_then(|at| uptime().checked_sub(Duration::from_millis(at)));
    Ok(age.is_some_and(|age| age < FRESH) && server::runs()? && server::is_ready()?)
}

pub fn psql(arguments: &[&str]) -> Result<i32> {
    match *arguments {
        ["-h", .., "-t", "-c", "SELECT version()"] => {
            // The pooler ignores the version.
            say!("PostgreSQL {}", data::major()?);
            return Ok(0);
        }
        ["-h", .., "-c", "CHECKPOINT;", "-q"] => steps::announce(Step::Checkpoint, steps::container_log()),
        _ => {}
    }
    Err(replace(program("psql").args(arguments)))
}
