//! The server of an instance, as its files and its process show it.

use std::process::Command;

use anyhow::Result;
use procfs::process::Process;

use crate::paths::{DATA, PORT, POSTMASTER, SOCKETS};
use crate::system::files::Files;
use crate::system::processes::{is_living, works_in_data};
use crate::system::programs::{Run, program};

/// The process in `postmaster.pid`, if that is a living server. That of the single-user mode has a negative number.
pub fn postmaster() -> Result<Option<i32>> {
    let pid = POSTMASTER.text()?.lines().next().and_then(|line| line.parse().ok());
    Ok(pid.filter(|pid| Process::new(*pid).is_ok_and(|process| is_living(&process, "postgres"))))
}

pub fn runs() -> Result<bool> {
    Ok(postmaster()?.is_some())
}

/// True if the server has noted that it accepts connections. The note of a killed one stays.
pub fn is_ready() -> Result<bool> {
    has_state("ready")
}

pub fn is_stopping() -> Result<bool> {
    has_state("stopping")
}

fn has_state(state: &str) -> Result<bool> {
    Ok(POSTMASTER.text()?.lines().next_back().map(str::trim) == Some(state))
}

/// True if any process of a server is left.
pub fn has_processes() -> Result<bool> {
    works_in_data("postgres")
}

/// After a restart of the container, another process may have the number in these files. Neither pgctld nor PostgreSQL would
/// then start a server. A crash can also leave them empty.
pub fn remove_stale_locks() -> Result<()> {
    if !runs()? && !has_processes()? {
        POSTMASTER.remove()?;
        SOCKETS.join(format!(".s.PGSQL.{PORT}.lock")).remove()?;
    }
    Ok(())
}

/// The real `pg_ctl` with an action.
pub fn pg_ctl(action: &str) -> Command {
    let mut command = program("pg_ctl");
    command.args([action, "--silent", "--pgdata"]).arg(&*DATA);
    command
}

/// Makes the server read its settings again.
pub fn reload() -> Result<()> {
    pg_ctl("reload").answer().map(drop)
}

/// An option of the server, as a word for the shell with which `pg_ctl` starts it.
pub fn option(name: &str, value: impl std::fmt::Display) -> String {
    format!("-c '{}'", format!("{name}={value}").replace('\'', r"'\''"))
}
