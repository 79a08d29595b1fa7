//! Checks the source of a rewind.
//!
//! An orchestrator with an outdated view may rewind the new primary to the one that was just deposed, which would discard
//! acknowledged commits. Such a source is on an earlier timeline, and no standby acknowledges its commits.

use anyhow::Result;

use crate::postgres::data::Control;
use crate::system::pause;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// It may replace this data.
    Primary,
    Deposed(&'static str),
    Unknown(&'static str),
}

pub fn judge(ask: impl Fn(&str) -> Result<String>) -> Verdict {
    let mut state = None;
    // An election tells its voters about the winner while that is still being promoted.
    for milliseconds in [0, 200, 300, 500, 1000, 1000, 2000] {
        pause(milliseconds);
        state = ask(include_str!("state.sql")).inspect_err(|error| warn!("{error:#}")).ok();
        if state.as_deref() != Some("standby") {
            break;
        }
    }
    verdict(state.as_deref(), || {
        // After a crash, a new timeline may have no checkpoint yet.
        let control = Control::read()?;
        Ok(control
            .get::<u32>("Latest checkpoint's TimeLineID")?
            .max(control.get("Min recovery ending loc's timeline")?))
    })
}

fn verdict(state: Option<&str>, own_timeline: impl FnOnce() -> Result<u32>) -> Verdict {
    const DEPOSED: Verdict = Verdict::Deposed("the source is a deposed primary");
    match (state, state.and_then(|timeline| u32::from_str_radix(timeline, 16).ok())) {
        (Some("acknowledged"), _) => Verdict::Primary,
        (Some("standby"), _) => DEPOSED,
        (_, None) => Verdict::Unknown("the source does not tell if it is the primary"),
        (_, Some(timeline)) => match own_timeline() {
            Ok(own) if timeline < own => DEPOSED,
            Ok(_) => Verdict::Primary,
            Err(_) => Verdict::Unknown("the timeline of the data cannot be read"),
        },
    }
}

#[cfg(test)]
mod tests {
    use anyhow::Context;

    use super::*;

    #[test]
    fn nothing_is_rewound_without_an_answer() {
        for (state, own, expected) in [
            (Some("acknowledged"), None, "Primary"),
            (Some("0000000A"), Some(10), "Primary"),
            (Some("0000000B"), Some(10), "Primary"),
            (Some("00000009"), Some(10), "Deposed"),
            (Some("standby"), Some(1), "Deposed"),
            (Some("0000000B"), None, "Unknown"),
            (Some(""), Some(1), "Unknown"),
            (Some("WARNING"), Some(1), "Unknown"),
            (None, Some(1), "Unknown"),
        ] {
            let found = format!("{:?}", verdict(state, || own.context("unknown")));
            assert!(found.starts_with(expected), "{state:?} {own:?}: {found}");
        }
    }
}
