//! The rules for logins. They keep clients out during a takeover, and while a restarted primary waits for a standby.

use std::path::Path;

use anyhow::{Context, Result};
use multigres_agent::POOLER;

use super::configuration;
use crate::paths::{DATA, HBA_TEMPLATE, OPEN_RULES, OWN_RULES, RULES, TAKEN_OVER, USERS_CERTIFICATE};
use crate::postgres::server;
use crate::postgres::session::Session;
use crate::start::peers;
use crate::system::errors::Errors;
use crate::system::files::Files;
use crate::system::programs::{Run, agent};
use crate::system::{facts, pause, uptime};

/// The beginning of the rules while clients wait for a standby. The operator reads it too.
const WAITING: &str = "# start ";

/// The rules that a server has by default.
struct General {
    rules: String,
    /// True if other pods must use TLS, as at a gateway with the user's certificate.
    needs_tls: bool,
}

impl General {
    fn read() -> Result<Self> {
        let needs_tls = USERS_CERTIFICATE.join("tls.key").has()?;
        Ok(Self {
            rules: read(&if needs_tls { HBA_TEMPLATE.clone() } else { DATA.join("pg_hba.conf") })?,
            needs_tls,
        })
    }

    /// These rules, after those of the user.
    fn after(&self, own: &str) -> String {
        let with_tls = |line: &str| match line.strip_prefix("host ") {
            Some(rest) if self.needs_tls && !rest.ends_with(" reject") => format!("hostssl {rest}\n"),
            _ => format!("{line}\n"),
        };
        // Only the containers of PostgreSQL and of the pooler reach the socket. So these need no restart for a new password.
        let mut rules = format!("local all postgres,{POOLER} trust\n");
        rules.extend(own.lines().chain(self.rules.lines()).map(with_tls));
        if self.needs_tls {
            // The exporter connects from the same pod, without TLS. Standbys use it whenever it is offered.
            rules.push_str("host all all 127.0.0.1/32 scram-sha-256\nhost all all ::1/128 scram-sha-256\n");
        }
        rules
    }

    /// Rules with which only standbys and the role of the pooler log in.
    fn closed(&self) -> String {
        let close = |line: &str| match line.split_whitespace().collect::<Vec<_>>()[..] {
            [type_, "all", _, ref rest @ ..] if !type_.starts_with('#') => {
                format!("{type_} all {POOLER} {}\n", rest.join(" "))
            }
            _ => format!("{line}\n"),
        };
        // No such role exists. Without a rule, the server would log each check of the watchdog.
        self.after("").lines().map(close).collect::<String>() + "local postgres pg_isready scram-sha-256\n"
    }
}

fn read(file: &Path) -> Result<String> {
    let rules = std::fs::read(file).with_context(|| format!("cannot read {}", file.display()))?;
    Ok(String::from_utf8_lossy(&rules).into_owned())
}

/// All rules, with these of the user.
pub fn rules(own: &str) -> Result<String> {
    let general = General::read()?;
    Ok(if TAKEN_OVER.has()? { general.closed() } else { general.after(own) })
}

fn present() -> Result<String> {
    rules(&read(&OWN_RULES)?)
}

pub fn awaits_standby() -> Result<bool> {
    Ok(RULES.text()?.starts_with(WAITING))
}

/// Writes the rules for a start.
pub fn open() -> Result<()> {
    RULES.put(present()?)
}

/// A primary that starts again shows the commits that were still waiting for a standby. A client that repeats one would find it
/// done, although an election can still discard it. So only the pooler's role logs in until a standby has all WAL.
pub fn close_until_a_standby_follows() -> Result<()> {
    let token = uptime().as_nanos().to_string();
    OPEN_RULES.put(present()?)?;
    RULES.put(format!("{WAITING}{token}\n{}", General::read()?.closed()))?;
    agent(&["await-standby", &token]).stdout(std::process::Stdio::null()).start().map(drop)
}

/// Opens the rules of the start with this token, unless another start comes first.
pub fn await_standby(token: &str) -> i32 {
    let is_ours =
        || Ok::<_, anyhow::Error>(RULES.text()?.lines().next() == Some(&format!("{WAITING}{token}")));
    let attempt = || {
        if server::is_ready()? && server::runs()? {
            let session = Session::of_pooler(None)?;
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

/// Gives a running server the rules that fit the state of a takeover. One that waits for a standby gets them afterwards.
pub fn apply() -> Result<()> {
    if !server::runs()? {
        return Ok(());
    }
    let _lock = configuration::lock()?;
    let rules = present()?;
    OPEN_RULES.replace(&rules)?;
    if awaits_standby()? { Ok(()) } else { RULES.replace(&rules).and_then(|()| server::reload()) }
}

#[cfg(test)]
mod tests {
    use super::*;

    const GENERAL: &str = "# all the rules\nlocal   all   all   scram\nhost  replication  all  ::0/0  scram\nhost  all  all  ::0/0  scram\n";

    #[test]
    fn a_users_certificate_makes_other_pods_use_tls_and_closed_rules_admit_no_client() {
        let own = "host \"a\" all all reject\nhost all \"b\" all scram";
        let [plain, secure] = [false, true].map(|needs_tls| General { rules: GENERAL.to_owned(), needs_tls });
        assert_eq!(plain.after(own), format!("local all postgres,{POOLER} trust\n{own}\n{GENERAL}"));
        let hosts = |rules: String| {
            rules.lines().filter(|line| line.starts_with("host ")).collect::<Vec<_>>().join("; ")
        };
        assert_eq!(
            hosts(secure.after(own)),
            "host \"a\" all all reject; host all all 127.0.0.1/32 scram-sha-256; host all all ::1/128 scram-sha-256"
        );
        for general in [plain, secure] {
            let closed = general.closed();
            let is_open = |line: &&str| !line.starts_with('#') && !line.contains(&format!(" all {POOLER} "));
            let others: Vec<_> =
                closed.lines().filter(is_open).filter_map(|it| it.split_whitespace().nth(1)).collect();
            assert_eq!(others, ["replication", "postgres"], "{closed}");
        }
    }
}
