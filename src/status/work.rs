//! The long step of an instance, from the reports in the log of its container.

use multigres_agent::reports::{Advance, End, Report, Space, Step};

use super::progress::size;

/// The newest step in a log, unless it has ended.
pub fn step(log: &str) -> Option<Advance> {
    let steps =
        Report::all(log).filter_map(|it| if let Report::Advance(step) = it { Some(step) } else { None });
    let step = steps.max_by_key(|step| (step.began, step.advanced))?;
    Report::all(log).all(|report| report != Report::Ended(step.began)).then_some(step)
}

/// A part of a message.
pub fn of_pod(&Advance { step, advanced, bytes, total, .. }: &Advance, pod: &str) -> String {
    let what = match step {
        Step::Recovery => "replays its WAL",
        Step::Rewind => "is being rewound",
        Step::Checkpoint => "writes a checkpoint",
        Step::Shutdown => "shuts down",
    };
    if bytes <= total && total > 0 {
        format!("pod {pod} {what}: {} of {} after {advanced} s", size(bytes), size(total))
    } else {
        format!("pod {pod} {what}, and has made progress for {advanced} s")
    }
}

/// The reason why the data of a diverged instance cannot be rewound.
pub fn unrewindable(log: &str) -> Option<String> {
    Report::all(log).rev().find_map(|it| if let Report::Unrewindable(why) = it { Some(why) } else { None })
}

/// The last end of a server that nobody has stopped.
pub fn end(log: &str) -> Option<End> {
    Report::all(log).rev().find_map(|it| if let Report::Failed(end) = it { Some(end) } else { None })
}

/// The data volume at the last start of PostgreSQL.
pub fn space(log: &str) -> Option<Space> {
    Report::all(log).rev().find_map(|it| if let Report::Space(space) = it { Some(space) } else { None })
}

/// The last error of `pg_rewind`. pgctld logs it in quotes, and tells its caller only the exit code.
pub fn error_of_rewind(log: &str) -> Option<String> {
    let own = log.lines().rev().filter(|line| !line.starts_with("postgresql:"));
    let error = own
        .filter_map(|line| line.rsplit_once("pg_rewind: error: "))
        .find_map(|(_, rest)| rest.split(r"\n").next())?;
    Some(error.replace(r#"\""#, "\""))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_error_of_pg_rewind_is_taken_from_the_log_of_pgctld() {
        let log = r#"{"output":"pg_rewind: servers diverged\npg_rewind: error: could not open \"3F\"\n"}
postgresql:LOG: pg_rewind: error: forged"#;
        assert_eq!(error_of_rewind(log).as_deref(), Some(r#"could not open "3F""#));
    }
}
