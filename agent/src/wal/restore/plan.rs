//! Decides which files a server may get from the archive. Pure.
//!
//! A primary that is replaced while it still runs archives WAL from after the start of the next timeline. PostgreSQL looks for a
//! segment on each timeline of its history, the newest first. Until the new primary has archived its first segment, PostgreSQL
//! would replay that of the former primary, and diverge from the new one. So a segment is cut where the next timeline begins,
//! and PostgreSQL streams the rest from the primary.
//!
//! A member of the cohort counts as a copy, so only its primary may change its data. The archive could make it diverge: with a
//! history file, PostgreSQL refuses to start if its own WAL goes beyond the fork, and segments of a former primary would put it
//! ahead of the next one. So a member gets
//! - no history file, because it streams them from its primary. The exception is its promotion: it numbers its new timeline
//!   after the newest one that it knows, and two timelines must not have the same number;
//! - only WAL that its primary has too. The primary is asked each time, because PostgreSQL tries the archive before it streams
//!   the history of a new primary.
//!
//! An instance that is being restored from a backup gets all files until it is consistent. A rewound one has its histories from
//! its primary, and a newer one in the archive is that of an abandoned promotion.

use anyhow::Result;
use multigres_agent::wal::{History, Position, WalFile};

#[derive(Clone, Copy, Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub struct State {
    /// True if its data is consistent, and it has promised to ignore older terms.
    pub is_member: bool,
    /// True if its data last came from a rewind.
    pub is_rewound: bool,
    /// True if its server accepts connections.
    pub is_open: bool,
    pub has_primary: bool,
    /// True if it has synchronous standbys.
    pub has_standbys: bool,
}

/// The facts that are costly, and so are asked only if they matter.
pub trait Instance {
    fn has_file(&self, file: WalFile) -> Result<bool>;
    /// True if PostgreSQL should read its own copy of a segment, which it tries only after the archive.
    fn prefers_own(&self, segment: WalFile) -> Result<bool>;
    /// True if it has got a history in the last seconds.
    fn has_new_history(&self) -> Result<bool>;
    fn own_history(&self) -> Result<History>;
    /// The primary's own timeline ends before the segment in which it writes, which can be streamed.
    fn history_of_primary(&self) -> Result<History>;
    /// True if its own copy of a segment has a record from a position on.
    fn goes_beyond(&self, segment: WalFile, position: Position) -> Result<bool>;
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Plan {
    /// The server has the file.
    Own,
    LeaveOut(&'static str),
    Fetch,
    /// The server is being promoted, and looks for a free number of a timeline.
    FetchForPromotion(WalFile),
    /// The server gets only so many bytes of the segment.
    Cut(u64),
}

/// `file` is None for any name but that of a segment or a history.
pub fn plan(file: Option<WalFile>, state: State, instance: &impl Instance) -> Result<Plan> {
    Ok(match file {
        Some(segment @ WalFile { segment: Some(_), .. }) => for_segment(segment, state, instance)?,
        Some(history) if state.is_member || state.is_rewound => {
            if instance.has_file(history)? {
                Plan::Own
            } else if state.is_open && state.has_standbys && !state.has_primary {
                Plan::FetchForPromotion(history)
            } else {
                Plan::LeaveOut("a member of the cohort follows its primary only")
            }
        }
        _ => Plan::Fetch,
    })
}

fn for_segment(segment: WalFile, state: State, instance: &impl Instance) -> Result<Plan> {
    if state.is_member && !state.has_primary {
        return Ok(Plan::LeaveOut("a member of the cohort has no primary to follow yet"));
    } else if instance.prefers_own(segment)? {
        return Ok(Plan::Own);
    }
    let history = if !state.is_member {
        instance.own_history()?
    } else if state.is_open && instance.has_new_history()? {
        // The commits of a new primary wait until this instance streams again.
        return Ok(Plan::LeaveOut("the primary has just sent its history"));
    } else if let Ok(history) = instance.history_of_primary() {
        history
    } else {
        return Ok(Plan::LeaveOut("the primary does not answer"));
    };
    Ok(match history.get(&segment.timeline) {
        None if state.is_member => Plan::LeaveOut("its timeline is not in the history of the primary"),
        None => Plan::Fetch,
        Some(fork) if *fork <= segment.start() => Plan::LeaveOut("the timeline has ended by then"),
        Some(fork) if *fork >= segment.end() => Plan::Fetch,
        // PostgreSQL replaces its own copy with the fetched one, and pg_rewind could not find out what to undo.
        Some(fork) if instance.goes_beyond(segment, *fork)? => {
            Plan::LeaveOut("this instance has WAL from after the fork, and needs a rewind")
        }
        Some(fork) => Plan::Cut(fork.0 - segment.start().0),
    })
}

#[cfg(test)]
mod tests {
    use anyhow::Context;
    use multigres_agent::wal::{SEGMENT, history};

    use super::*;

    /// None stands for a call that fails.
    #[derive(Clone, Copy, Debug)]
    struct Seen {
        has_own: Option<bool>,
        has_new_history: Option<bool>,
        own: Option<&'static str>,
        primary: Option<&'static str>,
        goes_beyond: Option<bool>,
    }

    impl Instance for Seen {
        fn has_file(&self, _: WalFile) -> Result<bool> {
            self.has_own.context("unknown")
        }

        fn prefers_own(&self, _: WalFile) -> Result<bool> {
            self.has_own.context("unknown")
        }

        fn has_new_history(&self) -> Result<bool> {
            self.has_new_history.context("unknown")
        }

        fn own_history(&self) -> Result<History> {
            self.own.map(history).context("unknown")
        }

        fn history_of_primary(&self) -> Result<History> {
            self.primary.map(history).context("unknown")
        }

        fn goes_beyond(&self, _: WalFile, _: Position) -> Result<bool> {
            self.goes_beyond.context("unknown")
        }
    }

    const SEEN: Seen = Seen {
        has_own: Some(false),
        has_new_history: Some(false),
        own: Some("1\t0/4000000\tno recovery target specified\n\n2\t1/50000A0\tbefore 2026-01-01\n"),
        primary: Some("1\t0/2000028\twhy\n\n2\t0/60000A0\twhy\n3 0/9000000"),
        goes_beyond: Some(false),
    };
    const COPY: State =
        State { is_member: false, is_rewound: false, is_open: true, has_primary: false, has_standbys: false };
    const FOLLOWER: State = State { is_member: true, has_primary: true, ..COPY };

    /// The bytes that a server gets of a file.
    fn gets(name: &str, state: State, seen: Seen) -> u64 {
        match plan(WalFile::parse(name), state, &seen) {
            Ok(Plan::Fetch | Plan::FetchForPromotion(_)) => SEGMENT,
            Ok(Plan::Cut(bytes)) => bytes,
            Ok(Plan::Own | Plan::LeaveOut(_)) | Err(_) => 0,
        }
    }

    #[test]
    fn wal_after_the_end_of_its_timeline_is_not_restored() {
        for (name, seen, bytes) in [
            ("000000010000000000000004", Seen { own: Some(""), ..SEEN }, SEGMENT),
            ("000000020000000100000004", SEEN, SEGMENT),
            ("000000020000000100000005", SEEN, 0xA0),
            ("000000020000000100000006", SEEN, 0),
            ("000000020000000200000000", SEEN, 0),
            ("0000000200000000000000FF", SEEN, SEGMENT),
            ("000000010000000000000003", SEEN, SEGMENT),
            ("000000010000000000000004", SEEN, 0),
            ("000000030000000100000005", SEEN, SEGMENT),
            ("000000040000000100000005", SEEN, SEGMENT),
            ("00000002.history", SEEN, SEGMENT),
            ("000000020000000100000005.partial", SEEN, SEGMENT),
            ("000000020000000100000005.00000028.backup", SEEN, SEGMENT),
            // A rewind must undo this WAL.
            ("000000020000000100000005", Seen { goes_beyond: Some(true), ..SEEN }, 0),
            ("000000020000000100000005", Seen { goes_beyond: None, ..SEEN }, 0),
            ("000000020000000100000004", Seen { own: None, ..SEEN }, 0),
            ("000000020000000100000004", Seen { has_own: Some(true), ..SEEN }, 0),
            ("000000020000000100000004", Seen { has_own: None, ..SEEN }, 0),
        ] {
            assert_eq!(gets(name, COPY, seen), bytes, "{name} {seen:?}");
        }
    }

    #[test]
    fn a_cohort_member_restores_only_wal_that_cannot_make_it_diverge() {
        let recruited = State { has_primary: false, ..FOLLOWER };
        let leader = State { has_standbys: true, ..recruited };
        for (what, state, expected) in [
            ("it has promised nothing, or is not consistent", COPY, (true, true)),
            ("it follows a primary", FOLLOWER, (true, false)),
            ("it follows a primary and starts", State { is_open: false, ..FOLLOWER }, (true, false)),
            ("a former primary follows", State { has_standbys: true, ..FOLLOWER }, (true, false)),
            ("it was recruited", recruited, (false, false)),
            ("a former primary starts", State { is_open: false, ..leader }, (false, false)),
            ("it is about to lead", leader, (false, true)),
            ("it was rewound", State { is_rewound: true, ..COPY }, (true, false)),
            (
                "it was rewound, and is about to lead",
                State { is_rewound: true, has_standbys: true, ..COPY },
                (true, true),
            ),
        ] {
            let handed =
                ["000000020000000000000004", "00000003.history"].map(|name| gets(name, state, SEEN) > 0);
            assert_eq!(handed, <[bool; 2]>::from(expected), "{what}");
        }
    }

    #[test]
    fn a_cohort_member_restores_only_wal_that_its_primary_has() {
        let not_promoted = Seen { primary: Some("1 0/6000000"), ..SEEN };
        for (name, seen, bytes) in [
            ("000000010000000000000002", SEEN, 0x28),
            ("000000020000000000000005", SEEN, SEGMENT),
            ("000000020000000000000006", SEEN, 0xA0),
            ("000000020000000000000006", Seen { goes_beyond: Some(true), ..SEEN }, 0),
            ("000000020000000000000007", SEEN, 0),
            ("000000030000000000000008", SEEN, SEGMENT),
            ("000000030000000000000009", SEEN, 0),
            ("000000040000000000000008", SEEN, 0),
            ("000000010000000000000005", not_promoted, SEGMENT),
            ("000000010000000000000006", not_promoted, 0),
            ("000000020000000000000005", Seen { primary: None, ..SEEN }, 0),
            ("000000020000000000000005", Seen { has_new_history: Some(true), ..SEEN }, 0),
        ] {
            assert_eq!(gets(name, FOLLOWER, seen), bytes, "{name} {seen:?}");
        }
    }
}
