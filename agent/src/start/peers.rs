//! Finds out if another instance of the shard runs, whose data has passed its checks.

use std::path::Path;
use std::time::Duration;

use anyhow::Result;
use multigres_agent::facts::Facts;
use multigres_agent::{IS_NEW_COPY, POOLER};
use tokio_postgres::Config;
use tokio_postgres::error::SqlState;

use crate::paths::{AWAITED_PEERS, PASSWORDS, PORT, SINGLE};
use crate::postgres::session::{Answer, Session, login, ping, refusal};
use crate::postgres::{SUPERUSER, read_pgpass};
use crate::system::files::Files;
use crate::system::programs::seconds;
use crate::system::{pause, pod_name};

/// The state of the other voters. The best of them counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Peers {
    /// The shard has no other.
    None,
    /// None runs, or only new copies of a backup, which have passed no check.
    Absent,
    /// One cannot tell yet.
    Starting,
    /// One runs, but has refused the question. So it may be a new copy.
    Doubtful,
    Checked,
}

impl Peers {
    pub fn ask(facts: &Facts) -> Result<Self> {
        if facts.others_serve {
            return Ok(Self::Checked);
        }
        // A single instance promotes itself, so the standbys that it is about to get cannot make up for what it lacks.
        let (own, is_single) = (pod_name(), SINGLE.has()?);
        let mut best = Self::None;
        for host in facts.voters.iter().filter(|host| !is_single && !is_of(host, &own)) {
            best = best.max(ask_one(host, &facts.database)?);
            if best == Self::Checked {
                break;
            }
        }
        Ok(best)
    }

    /// Like [`Self::ask`], but waits for one that runs. Only one attempt waits, because the status shows no failure meanwhile.
    pub fn wait(facts: &Facts) -> Result<Self> {
        let mut patience = if AWAITED_PEERS.has()? { 0 } else { 300 };
        loop {
            let peers = Self::ask(facts)?;
            if peers.run() {
                return Ok(peers);
            }
            let Some(left) = peers.after_a_round(patience) else {
                let _ = AWAITED_PEERS.touch();
                return Ok(peers);
            };
            patience = left;
            pause(2000);
        }
    }

    /// Of 300, absent voters get 40 s, and starting ones ten minutes.
    fn after_a_round(self, patience: u32) -> Option<u32> {
        patience.checked_sub(if self == Self::Starting { 1 } else { 15 }).filter(|_| self != Self::None)
    }

    pub fn run(self) -> bool {
        self >= Self::Doubtful
    }
}

/// Makes the standbys of a primary that has started again connect at once. Their next attempt would come up to 5 s later.
pub fn wake(facts: &Facts) -> Result<()> {
    for login in logins(facts)? {
        // A reload ends the pause between two attempts. An instance that misses it loses only time.
        std::thread::spawn(move || {
            Session::open(&login, seconds(2))?.run("select pg_reload_conf() where pg_is_in_recovery()")
        });
    }
    Ok(())
}

/// The logins at the other voters, with the role that none keeps out.
pub fn logins(facts: &Facts) -> Result<Vec<Config>> {
    let others = facts.voters.iter().filter(|host| !is_of(host, &pod_name()));
    others.map(|host| login_at(host, POOLER, &facts.database)).collect()
}

fn login_at(host: &str, role: &str, database: &str) -> Result<Config> {
    let password = read_pgpass(&PASSWORDS.text()?).map_or_default(|(_, password)| password);
    let options = "-c search_path=pg_catalog -c statement_timeout=3s";
    Ok(login(host, role, database).password(password).options(options).clone())
}

fn is_of(host: &str, pod: &str) -> bool {
    host.split('.').next() == Some(pod)
}

fn ask_one(host: &str, database: &str) -> Result<Peers> {
    let [superuser, pooler] = [login_at(host, SUPERUSER, database)?, login_at(host, POOLER, database)?];
    match ping(Path::new(host), PORT, Duration::from_secs(2)) {
        Answer::Silent => return Ok(Peers::Absent),
        Answer::Rejects => return Ok(Peers::Starting),
        Answer::Accepts => {}
    }
    let is_new_copy =
        |login| Session::open(login, seconds(4))?.value(IS_NEW_COPY).map(|answer| answer == "t");
    // The password on this volume may be outdated, which must not stop the instance.
    Ok(match is_new_copy(&superuser) {
        Ok(true) => Peers::Absent,
        Ok(false) => Peers::Checked,
        // A primary may have rules that keep this role out, and so may a new copy with another order of text.
        Err(error) => match refusal(&error).map(|error| (error.code(), error.routine())) {
            Some((&SqlState::INVALID_AUTHORIZATION_SPECIFICATION, Some("ClientAuthentication"))) => {
                if is_new_copy(&pooler).unwrap_or(false) {
                    Peers::Absent
                } else {
                    Peers::Checked
                }
            }
            _ => Peers::Doubtful,
        },
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_instance_is_not_its_own_peer() {
        assert_eq!(["a-1.a.ns", "a-10.a.ns", "b.a-1"].map(|host| is_of(host, "a-1")), [true, false, false]);
    }

    #[test]
    fn an_instance_that_starts_is_awaited_longer_than_an_absent_one() {
        let rounds =
            |peers: Peers| std::iter::successors(Some(300), |left| peers.after_a_round(*left)).count() - 1;
        assert_eq!([Peers::None, Peers::Absent, Peers::Starting].map(rounds), [0, 20, 300]);
    }
}
