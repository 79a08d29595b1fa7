//! Watches PostgreSQL. An exec probe would cost the node far more than its command.
//!
//! The watchdog shows the readiness of the pod, ends a container whose server hangs, starts a server that has crashed or that
//! the pooler has forgotten, and passes on changed Secrets.

mod judge;

use std::fs::File;
use std::time::Duration;

use anyhow::{Result, ensure};
use multigres_agent::settings::Instance;

use self::judge::{Action, HANG, Judge, Seen};
use super::secrets::Secrets;
use super::{consensus, fence, order, slots, tablespaces};
use crate::paths::{ACCEPTED, LAST_START, PGCTLD_SOCKET, PORT, SOCKETS, STOPPED};
use crate::postgres::server;
use crate::postgres::session::{Answer, ping};
use crate::system::errors::Errors;
use crate::system::files::{Files, lock};
use crate::system::processes::outlive;
use crate::system::programs::{Run, agent};
use crate::system::{pause, settings, uptime};

/// The exit code with which the watchdog ends its container.
pub const HANGS: i32 = 3;
/// The time between two checks of a server that accepts connections.
const INTERVAL: Duration = Duration::from_secs(2);

pub fn run() -> Result<i32> {
    if let Some(database) = settings::<Instance>()?.slots_database {
        std::thread::spawn(move || slots::watch(&database));
    }
    std::thread::spawn(|| Errors::of("instance").note(crate::start::founding::start_early()));
    std::thread::spawn(fence::watch);
    std::thread::spawn(order::watch);
    let mut guard = tablespaces::Guard::default();
    let (mut judge, mut errors, mut secrets) = (Judge::default(), Errors::of("instance"), Secrets::default());
    loop {
        let answer = ping(&SOCKETS, PORT, Duration::from_secs(3));
        if answer == Answer::Accepts {
            errors.note(guard.follow_role());
        }
        errors.note(show(answer));
        if errors.note(round(answer, &mut judge)) == Some(Action::End) {
            say!("PostgreSQL has not answered for {} s, so its container ends.", HANG.as_secs());
            return Ok(HANGS);
        }
        secrets.refresh(&mut errors);
        rest(answer, judge.is_urgent(uptime()));
    }
}

/// Waits for the next check, which is due at once when the server ends or becomes ready.
fn rest(answer: Answer, is_urgent: bool) {
    let is_up = || server::is_ready().unwrap_or(false) && server::runs().unwrap_or(false);
    match server::postmaster() {
        Ok(Some(postmaster)) if answer == Answer::Accepts => outlive(postmaster, INTERVAL),
        _ if is_urgent => pause(20),
        // The server logs each connection that it refuses.
        _ if is_up() => pause(if answer == Answer::Accepts { 2000 } else { 200 }),
        _ => drop((0..20).any(|_| {
            pause(50);
            is_up()
        })),
    }
}

/// pgctld's `/ready` only asks if both sockets are open, which they also are while PostgreSQL recovers or hangs.
fn show(answer: Answer) -> Result<()> {
    let (hidden, is_shown) = (PGCTLD_SOCKET.with("hidden"), PGCTLD_SOCKET.has()?);
    // A failure to write one file must not keep the other from changing.
    if answer != Answer::Accepts {
        return ACCEPTED.remove().and(if is_shown { PGCTLD_SOCKET.rename(&hidden) } else { Ok(()) });
    }
    let noted = ACCEPTED.put(uptime().as_millis().to_string());
    noted.and(if !is_shown && hidden.has()? { hidden.rename(&PGCTLD_SOCKET) } else { Ok(()) })
}

fn round(answer: Answer, judge: &mut Judge) -> Result<Action> {
    let mut seen = Seen { answer, runs: true, may_start: false, was_stopped: false, was_just_started: false };
    // The lock keeps the pooler's starts and rewinds out until the end of this round.
    let mut starts = None;
    if answer == Answer::Silent {
        seen.runs = server::runs()?;
    }
    if !seen.runs {
        let file = starts.insert(File::open(&*LAST_START)?);
        // A pooler that makes a first backup, or restores one, stops its server for longer.
        seen.may_start = lock(file, File::try_lock, Duration::ZERO)?
            && LAST_START.has_content()?
            && consensus::has_served()?
            && !server::has_processes()?;
        seen.was_stopped = STOPPED.has()?;
        seen.was_just_started = LAST_START.is_newer(judge::FORGOTTEN.as_secs())?;
    }
    let action = judge.decide(seen, uptime());
    if let Action::Start(why) = action {
        say!("{why}, so the last start is repeated.");
        let code = agent(&["repeat-start"]).passing(None)?;
        ensure!(code == 0, "the start has failed with code {code}");
        // Others see the server only once it has written its file.
        for _ in 0..500 {
            if server::runs()? {
                break;
            }
            pause(10);
        }
    }
    Ok(action)
}
