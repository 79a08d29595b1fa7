//! The rules for logins. They keep clients out during a takeover, while the indexes lack the order of the image, and while a
//! primary waits for a standby.

use std::path::Path;

use anyhow::{Context, Result};
use multigres_agent::POOLER;
use multigres_agent::rules::General;

use super::configuration;
use crate::paths::{
    DATA, HBA_TEMPLATE, OPEN_RULES, OTHER_ORDER, OWN_RULES, RULES, TAKEN_OVER, USERS_CERTIFICATE,
};
use crate::postgres::server;
use crate::postgres::session::Session;
use crate::repository::configured;
use crate::start::peers;
use crate::system::errors::Errors;
use crate::system::files::Files;
use crate::system::programs::{Run, agent};
use crate::system::{facts, pause, uptime};

/// The beginning of the rules while clients wait for a standby. The operator reads it too.
const WAITING: &str = "# start ";

fn general() -> Result<General> {
    let needs_tls = USERS_CERTIFICATE.join("tls.key").has()?;
    let rules = read(&if needs_tls { HBA_TEMPLATE.clone() } else { DATA.join("pg_hba.conf") })?;
    Ok(General { rules, needs_tls })
}

fn read(file: &Path) -> Result<String> {
    let rules = std::fs::read(file).with_context(|| format!("cannot read {}", file.display()))?;
    Ok(String::from_utf8_lossy(&rules).into_owned())
}

/// All rules, with these of the user.
pub fn rules(own: &str) -> Result<String> {
    let general = general()?;
    Ok(if TAKEN_OVER.has()? || OTHER_ORDER.has()? { general.closed() } else { general.after(own) })
}

fn present() -> Result<String> {
    rules(&read(&OWN_RULES)?)
}

pub fn awaits_standby() -> Result<bool> {
    Ok(RULES.text()?.starts_with(WAITING))
}

/// An instance can keep its clients out only if its pooler has a role of its own.
pub fn can_close() -> Result<bool> {
    Ok(configured("pg1-user")?.as_deref() == Some(POOLER))
}

/// Ends the sessions of clients. One that has passed the former rules may appear a moment later.
pub fn end_sessions(session: &Session) -> Result<()> {
    for milliseconds in [0, 250] {
        pause(milliseconds);
        session.run(include_str!("end_clients.sql"))?;
    }
    Ok(())
}

/// Writes the rules for a start.
pub fn open() -> Result<()> {
    RULES.put(present()?)
}

/// A primary that starts again shows the commits that were still waiting for a standby. A client that repeats one would find it
/// done, although an election can still discard it. So only the pooler's role logs in until a standby has all WAL.
pub fn close_until_a_standby_follows() -> Result<()> {
    beside(&["await-standby", &close()?])
}

/// The same for a running primary, which also ends its sessions. Their commits then become visible, so the rules come first.
pub fn shut_out_until_a_standby_follows() -> Result<()> {
    let token = close()?;
    server::reload().and(beside(&["shut-out", &token]))
}

/// Ends the sessions of a server that is about to stop, and refuses new ones. It opens again if the stop does not come.
pub fn close_for_a_minute(session: &Session) -> Result<()> {
    beside(&["reopen"])?;
    let lock = configuration::lock()?;
    if !awaits_standby()? {
        RULES.replace(general()?.closed()).and_then(|()| server::reload())?;
    }
    drop(lock);
    end_sessions(session)
}

pub fn reopen() -> Result<i32> {
    pause(60_000);
    apply().map(|()| 0)
}

/// Returns the token of this closure.
fn close() -> Result<String> {
    let token = uptime().as_nanos().to_string();
    OPEN_RULES.put(present()?)?;
    RULES.put(format!("{WAITING}{token}\n{}", general()?.closed()))?;
    Ok(token)
}

fn beside(arguments: &[&str]) -> Result<()> {
    agent(arguments).stdout(std::process::Stdio::null()).start().map(drop)
}

/// Opens the rules of the closure with this token, unless another start comes first.
pub fn await_standby(token: &str, mut has_sessions: bool) -> i32 {
    let is_ours =
        || Ok::<_, anyhow::Error>(RULES.text()?.lines().next() == Some(&format!("{WAITING}{token}")));
    let mut attempt = || {
        if server::is_ready()? && server::runs()? {
            let session = Session::of_pooler(None)?;
            if has_sessions {
                end_sessions(&session)?;
                // The last answer of a standby that has left may cover all WAL.
                session.run("select pg_terminate_backend(pid, 5000) from pg_stat_get_wal_senders() where sync_priority > 0")?;
                has_sessions = false;
            }
            let _ = facts().and_then(|facts| peers::wake(&facts));
            session.run(include_str!("await_standby.sql"))?;
            let _lock = configuration::lock()?;
            if is_ours()? {
                OPEN_RULES.rename(&RULES)?;
                server::reload()?;
            }
        }
        Ok(())
    };
    let mut errors = Errors::of("pg_ctl");
    while errors.note(is_ours()) != Some(false) {
        let has_failed = errors.note(attempt()).is_none();
        pause(if has_failed { 300 } else { 25 });
    }
    0
}

/// Gives a running server the rules that fit its markers. One that waits for a standby gets them afterwards.
pub fn apply() -> Result<()> {
    if !server::runs()? {
        return Ok(());
    }
    let _lock = configuration::lock()?;
    let rules = present()?;
    OPEN_RULES.replace(&rules)?;
    if awaits_standby()? { Ok(()) } else { RULES.replace(&rules).and_then(|()| server::reload()) }
}
