//! Closes a primary that may have been replaced. It could commit nothing, but it would answer with old data.
//!
//! An election needs the promise of each synchronous standby, which then stops streaming. So a primary that hears one still leads.
//! One that hears none asks the other voters, and tries if it reaches anything at all.

mod judge;
mod witnesses;

use std::sync::mpsc::channel;
use std::time::{Duration, Instant};

use anyhow::Result;
use multigres_agent::facts::Facts;

use self::judge::{Hearing, Peer, Seen};
use self::witnesses::Witnesses;
use super::{access, configuration, consensus};
use crate::paths::{STANDBY_SIGNAL, SYNCHRONOUS};
use crate::postgres::server;
use crate::postgres::session::Session;
use crate::postgres::settings::{STANDBYS, Stored};
use crate::start::peers;
use crate::system::errors::Errors;
use crate::system::files::Files;
use crate::system::programs::seconds;
use crate::system::{facts, pause, pod_name, uptime};

/// Query: the last answers of the synchronous standbys. The pooler writes a heartbeat each second, which they answer.
const REPLIES: &str = "select coalesce(string_agg(extract(epoch from reply_time)::text, ' '), '') from pg_stat_get_wal_senders() where sync_priority > 0";
/// Query: the promise of another voter, and the primary that it follows.
const LOYALTY: &str =
    "select pg_read_file('../consensus_term.json', 0, 65536, true), current_setting('primary_conninfo')";
/// The time for which a primary that reaches its witnesses waits for the other voters.
const PATIENCE: Duration = Duration::from_secs(3);

#[derive(Default)]
struct Fence {
    session: Option<Session>,
    hearing: Hearing,
    witnesses: Witnesses,
}

pub fn watch() {
    let (mut fence, mut errors) =
        (Fence { witnesses: Witnesses::follow(), ..Fence::default() }, Errors::of("fence"));
    loop {
        let is_in_doubt = errors.note(fence.round()) == Some(true);
        pause(if is_in_doubt { 250 } else { 1000 });
    }
}

impl Fence {
    /// True if a reply is late.
    fn round(&mut self) -> Result<bool> {
        let began = uptime();
        if !leads()? || (self.session.is_none() && !(standbys()?.contains('(') && access::can_close()?)) {
            (self.session, self.hearing) = Default::default();
            return Ok(false);
        }
        let replies = self.replies().ok();
        let is_heard = self.hearing.note(replies, began);
        if !self.hearing.is_silent(uptime()) {
            return Ok(!is_heard);
        }
        if let Some(why) = self.investigate(&facts()?)?.reason_to_close() {
            let _lock = configuration::lock()?;
            if leads()? && server::runs()? {
                access::shut_out_until_a_standby_follows()?;
                say!(
                    "This primary hears no standby, and {why}. It refuses clients until a standby follows it."
                );
            }
        }
        Ok(false)
    }

    fn replies(&mut self) -> Result<String> {
        let session = self.session.take().map_or_else(|| Session::of_pooler(seconds(2)), Ok)?;
        let replies = session.value(REPLIES)?;
        self.session = Some(session);
        Ok(replies)
    }

    fn investigate(&self, facts: &Facts) -> Result<Seen> {
        let (pod, term, standbys, began) =
            (pod_name(), consensus::promised_term()?, standbys()?, Instant::now());
        let (answers, answer) = channel();
        for login in peers::logins(facts)? {
            let (answers, pod, standbys) = (answers.clone(), pod.clone(), standbys.clone());
            std::thread::spawn(move || {
                let rows = Session::open(&login, Some(PATIENCE)).and_then(|it| it.rows(LOYALTY)).ok()?;
                let [promise, follows] = &rows.first()?[..] else { return None };
                let promised = consensus::term(promise)?;
                answers.send(Peer::of(promised > term, follows, &pod, &standbys)?).ok()
            });
        }
        drop(answers);
        let unreached = self.witnesses.unreached();
        let is_replaced =
            facts.leader.as_ref().is_some_and(|(leader, later)| *leader != pod && *later > term);
        let patience = if unreached.is_some() || is_replaced { Duration::ZERO } else { PATIENCE };
        Ok(Seen {
            peer: answer.recv_timeout(patience.saturating_sub(began.elapsed())).ok(),
            is_replaced,
            unreached,
        })
    }
}

/// True for a primary that admits clients.
fn leads() -> Result<bool> {
    Ok(!STANDBY_SIGNAL.has()? && server::is_ready()? && !access::awaits_standby()?)
}

/// The line with the synchronous standbys. It comes from the files, because the server may hang.
fn standbys() -> Result<String> {
    Stored::read()?.line(STANDBYS).map_or_else(|| SYNCHRONOUS.text(), Ok)
}
