//! Tells from the counters of the kernel if a step advances.

use std::path::Path;

use anyhow::Result;
use multigres_agent::reports::Step;
use multigres_agent::wal::{Position, SEGMENT, WalFile};
use procfs::process::{FDTarget, Process};

use crate::postgres::data;
use crate::system::processes::in_data;

/// Bytes in a second that are more than the log lines of a process that only waits.
const LEAST: u64 = 16384;

/// The work that the processes of a step have done so far.
#[derive(Clone, Debug, Default)]
pub struct Activity {
    moved: u64,
    /// A sync moves no bytes, but wakes while it waits for a disk that works.
    wakes: u64,
    /// The beginnings of the segments that the replay has open.
    open: Vec<Position>,
    /// A shutdown waits for the senders, whose titles end with their positions.
    senders: Vec<String>,
    /// It ends with the archiving of the last segments.
    queued: usize,
}

impl Activity {
    pub fn measure(step: Step) -> Result<Self> {
        let mut activity = Self::default();
        for process in in_data()? {
            // Each may end meanwhile.
            let title = process.cmdline().unwrap_or_default().join(" ");
            let is = |role: &str| title.starts_with("postgres:") && title.contains(role);
            if is(" startup") || is(" checkpointer") || title.contains("pg_rewind") {
                let _ = activity.count(&process, step);
            }
            if is(" startup") {
                let segment = |path: &Path| WalFile::parse_segment(path.file_name()?.to_str()?);
                let files = process.fd().into_iter().flatten().flatten();
                activity.open.extend(files.filter_map(|file| match file.target {
                    FDTarget::Path(path) => segment(&path).map(WalFile::start),
                    _ => None,
                }));
            }
            if step == Step::Shutdown && is(" walsender ") {
                activity.senders.push(title.clone());
            }
        }
        if step == Step::Shutdown {
            activity.queued = data::with_status("ready")?.len();
        }
        Ok(activity)
    }

    /// A server that waits for WAL reads the same pages again and again. So only its reads from the disk count, and not those of
    /// its children.
    fn count(&mut self, process: &Process, step: Step) -> procfs::ProcResult<()> {
        let io = if step == Step::Rewind { process.io() } else { process.task_main_thread()?.io() }?;
        self.moved += io.wchar + io.read_bytes + if step == Step::Rewind { io.rchar } else { 0 };
        let status = process.status()?;
        self.wakes += status.voluntary_ctxt_switches.filter(|_| status.state.starts_with('D')).unwrap_or(0);
        Ok(())
    }
}

/// The progress of a step, second by second. Pure.
#[derive(Clone, Debug, Default)]
pub struct Pace {
    pub second: u32,
    /// The second of the last progress.
    pub advanced: u32,
    /// The first segment that a recovery has replayed, and the present one.
    pub replayed: Option<(Position, Position)>,
    last: Activity,
}

impl Pace {
    /// Adds a second. False if it cannot be judged: it is the first one, or the step has not begun.
    pub fn note(&mut self, now: Activity, has_begun: bool) -> bool {
        self.second += 1;
        let before = (std::mem::replace(&mut self.last, now), self.replayed);
        for &at in &self.last.open {
            let (first, reached) = self.replayed.get_or_insert((at, at));
            // The replay reads the segment of its checkpoint first, and then goes back. It keeps the last one open for a while.
            if at > *reached || at.0 + SEGMENT < reached.0 {
                (*first, *reached) = (at.min(*first), at);
            }
        }
        let ((last, replayed), now) = (before, &self.last);
        let has_moved = now.moved >= last.moved + LEAST
            || (last.wakes > 0 && now.wakes > last.wakes)
            || (replayed, last.queued, &last.senders) != (self.replayed, now.queued, &now.senders);
        let is_judged = self.second > 1 && has_begun;
        if is_judged && has_moved {
            self.advanced = self.second;
        }
        is_judged
    }

    /// Seconds since the last progress.
    pub fn still(&self) -> u32 {
        self.second - self.advanced
    }

    /// True if this second gets a line in the log.
    pub fn is_due(&self) -> bool {
        self.second.is_multiple_of(if self.still() < 10 { 2 } else { 10 })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_step_advances_while_it_moves_data_replays_syncs_sends_or_archives() {
        let with = |change: fn(&mut Activity, u64)| {
            let mut pace = Pace::default();
            for second in 1..=9 {
                let mut activity = Activity::default();
                change(&mut activity, second.min(6));
                assert_eq!(pace.note(activity, true), second > 1);
            }
            pace.still()
        };
        assert_eq!(with(|it, second| it.moved = second * LEAST), 3);
        assert_eq!(with(|it, second| it.open = vec![Position(second * SEGMENT)]), 3);
        assert_eq!(with(|it, second| it.wakes = second), 3);
        assert_eq!(with(|it, second| it.senders = vec![format!("streaming 0/{second}")]), 3);
        assert_eq!(with(|it, second| it.queued = usize::try_from(9 - second).unwrap()), 3);
        assert_eq!(with(|it, second| it.moved = second * 100), 9, "it only logs");
        assert_eq!(with(|it, second| it.wakes = second / 6), 9, "it has only begun to wait for the disk");
        assert_eq!(
            with(|it, second| it.open = vec![Position((8 + second % 2) * SEGMENT)]),
            9,
            "it waits for WAL"
        );
    }
}
