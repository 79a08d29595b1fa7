//! A standby that has diverged still gets the history files of its primary. With them, it cannot start again, and only a running
//! one is rewound or takes part in an election. A history that continues its WAL must stay, or it would hide commits.

use anyhow::Result;
use multigres_agent::wal::{History, Position};

use crate::postgres::data::{self, Control};
use crate::system::files::Files;

pub fn remove_foreign_histories() -> Result<()> {
    let histories = data::histories()?;
    if histories.is_empty() {
        return Ok(());
    }
    let control = Control::read()?;
    let mut reached = (
        control.get("Min recovery ending loc's timeline")?,
        control.position("Minimum recovery ending location")?,
    );
    if reached.1 == Position(0) {
        let checkpoint = control.position("Latest checkpoint location")?;
        reached = (control.get("Latest checkpoint's TimeLineID")?, Position(checkpoint.0 + 1));
    }
    for file in histories.into_iter().rev() {
        if !is_foreign(file.timeline, &data::history(file)?, reached) {
            break;
        }
        warn!("{file} is removed, because this instance has diverged from that timeline");
        data::path_of(file).remove()?;
    }
    Ok(())
}

/// True if a later timeline does not continue data that has reached a position on its own one.
fn is_foreign(timeline: u32, history: &History, (own, end): (u32, Position)) -> bool {
    timeline > own && history.get(&own).is_none_or(|fork| *fork < end)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_later_timeline_that_has_left_before_the_end_of_the_data_is_foreign() {
        for (timeline, ancestor, fork, expected) in
            [(3, 2, 49, true), (3, 2, 50, false), (3, 2, 51, false), (3, 1, 99, true), (2, 1, 10, false)]
        {
            let history = [(ancestor, Position(fork))].into();
            assert_eq!(
                is_foreign(timeline, &history, (2, Position(50))),
                expected,
                "{timeline} {ancestor} {fork}"
            );
        }
    }
}
