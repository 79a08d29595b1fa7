//! Decides what the watchdog does about its server. Pure.

use std::time::Duration;

use crate::postgres::session::Answer;

/// The time without an answer after which the container ends.
pub const HANG: Duration = Duration::from_secs(20);
/// The time without a server after which the pooler will not start one. It tries every five seconds.
pub const FORGOTTEN: Duration = Duration::from_secs(7);

#[derive(Clone, Copy, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub struct Seen {
    pub answer: Answer,
    /// True if a postmaster exists.
    pub runs: bool,
    /// True if the instance has served and was started in this pod, and nothing else works in its data.
    pub may_start: bool,
    /// True if pgctld has stopped the last server.
    pub was_stopped: bool,
    /// True if pgctld has tried a start in the last seconds.
    pub was_just_started: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    None,
    /// Repeat the last start, for this reason.
    Start(&'static str),
    /// End the container.
    End,
}

/// The times are uptimes.
#[derive(Default)]
pub struct Judge {
    silent_since: Option<Duration>,
    idle_since: Option<Duration>,
    /// True if the present or the last server has accepted a connection.
    has_accepted: bool,
    crashed: Option<Duration>,
    started: Option<Duration>,
}

impl Judge {
    pub fn decide(&mut self, seen: Seen, now: Duration) -> Action {
        let lasts = |since: &mut Option<Duration>, holds: bool| {
            *since = holds.then(|| since.unwrap_or(now));
            since.map_or(Duration::ZERO, |since| now.saturating_sub(since))
        };
        // A server that refuses connections because it starts, recovers or shuts down has answered.
        let silence = lasts(&mut self.silent_since, seen.answer == Answer::Silent && seen.runs);
        let idleness = lasts(&mut self.idle_since, !seen.runs && seen.may_start);
        if seen.runs {
            self.has_accepted |= seen.answer == Answer::Accepts;
            self.crashed = None;
        } else if std::mem::take(&mut self.has_accepted) {
            // A server that crashes again and again is left to the pace of the pooler.
            self.crashed = self.started.is_none_or(|started| now >= started + FORGOTTEN).then_some(now);
        }
        // The note of a stop ends with the next start, which may begin between two checks.
        self.crashed = self.crashed.filter(|_| !seen.was_stopped && !seen.was_just_started);
        let why = if silence >= HANG {
            return Action::End;
        } else if seen.may_start && self.is_urgent(now) {
            "PostgreSQL has crashed"
        } else if idleness >= FORGOTTEN && !seen.was_just_started {
            // pgctld answers a start with "already running" while a server shuts down, recovers or hangs. If that server then
            // ends, the pooler waits for it forever, and takes no order to rewind. After an aborted demotion, it starts none either.
            "The pooler does not start PostgreSQL"
        } else {
            return Action::None;
        };
        *self = Self { started: Some(now), ..Self::default() };
        Action::Start(why)
    }

    /// True while a crashed server is started as soon as its last process has ended.
    pub fn is_urgent(&self, now: Duration) -> bool {
        self.crashed.is_some_and(|crashed| now < crashed + FORGOTTEN)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const UP: Seen = Seen {
        answer: Answer::Accepts,
        runs: true,
        may_start: false,
        was_stopped: false,
        was_just_started: false,
    };
    const RECOVERS: Seen = Seen { answer: Answer::Rejects, ..UP };
    const SILENT: Seen = Seen { answer: Answer::Silent, ..UP };
    /// A rewind or a last process works in the data, or the instance has never served.
    const BUSY: Seen = Seen { runs: false, ..SILENT };
    const GONE: Seen = Seen { may_start: true, ..BUSY };
    const STOPPED: Seen = Seen { was_stopped: true, ..GONE };

    #[test]
    fn a_server_that_hangs_is_ended_and_one_that_is_gone_is_started() {
        for (what, states, expected) in [
            ("it hangs", &[(UP, 1), (SILENT, 21)][..], "21 ends"),
            ("it answers in between", &[(SILENT, 19), (RECOVERS, 1), (SILENT, 19)], ""),
            ("a long recovery", &[(RECOVERS, 99)], ""),
            ("another process has its number", &[(BUSY, 99)], ""),
            ("it crashes", &[(UP, 1), (GONE, 1)], "1 starts"),
            ("its sessions end later", &[(UP, 1), (RECOVERS, 1), (BUSY, 3), (GONE, 1)], "5 starts"),
            ("it crashes again", &[(UP, 1), (GONE, 1), (UP, 1), (GONE, 8)], "1 starts 10 starts"),
            ("it crashes much later", &[(UP, 1), (GONE, 1), (UP, 9), (GONE, 1)], "1 starts 11 starts"),
            ("its start fails", &[(RECOVERS, 1), (GONE, 7)], ""),
            ("the pooler has stopped it", &[(UP, 1), (STOPPED, 8)], "8 starts"),
            (
                "the pooler restarts it",
                &[(UP, 1), (Seen { was_just_started: true, ..GONE }, 1), (GONE, 5)],
                "",
            ),
            ("it is rewound after a crash", &[(UP, 1), (BUSY, 30), (GONE, 8)], "38 starts"),
            ("a rewind follows a stop", &[(UP, 1), (STOPPED, 6), (BUSY, 1), (STOPPED, 6)], ""),
            ("the pooler keeps trying", &[(Seen { was_just_started: true, ..GONE }, 99)], ""),
        ] {
            let (mut judge, mut actions) = (Judge::default(), Vec::new());
            for (second, seen) in (0..).zip(states.iter().flat_map(|&(seen, seconds)| vec![seen; seconds])) {
                match judge.decide(seen, Duration::from_secs(second)) {
                    Action::None => {}
                    Action::Start(_) => actions.push(format!("{second} starts")),
                    Action::End => actions.push(format!("{second} ends")),
                }
            }
            assert_eq!(actions.join(" "), expected, "{what}");
        }
    }
}
