//! The long step of an instance, from the lines that `src/pod/live/work.sh` prints to the log of its container.

use super::progress::size;
use crate::fields::values;

/// PostgreSQL's lines begin with another word, so no client can write this one.
const PREFIX: &str = "multigres:";

/// A step that has not ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Step {
    what: &'static str,
    /// Its beginning, in seconds since 1970.
    pub began: i64,
    /// The second of its last progress.
    pub advanced: i64,
    bytes: i64,
    total: i64,
}

impl Step {
    /// The newest one in a log.
    pub fn read(log: &str) -> Option<Self> {
        let step =
            values(log, PREFIX).filter_map(Self::parse).max_by_key(|step| (step.began, step.advanced))?;
        let end = format!("ended {}", step.began);
        values(log, PREFIX).all(|line| line != end).then_some(step)
    }

    fn parse(line: &str) -> Option<Self> {
        let mut words = line.split(' ');
        let what = match words.next()? {
            "recovery" => "replays its WAL",
            "rewind" => "is being rewound",
            "checkpoint" => "writes a checkpoint",
            "shutdown" => "shuts down",
            _ => return None,
        };
        let mut number = || words.next()?.parse().ok();
        Some(Self { what, began: number()?, advanced: number()?, bytes: number()?, total: number()? })
    }

    /// A part of a message.
    pub fn of_pod(&self, pod: &str) -> String {
        let Self { what, advanced, bytes, total, .. } = *self;
        if (0..=total).contains(&bytes) && total > 0 {
            format!("pod {pod} {what}: {} of {} after {advanced} s", size(bytes), size(total))
        } else {
            format!("pod {pod} {what}, and has made progress for {advanced} s")
        }
    }
}

/// The reason why the data of a diverged instance cannot be rewound.
pub fn unrewindable(log: &str) -> Option<&str> {
    values(log, &format!("{PREFIX} unrewindable")).next_back()
}

/// The line of `stat` from the last start of PostgreSQL.
pub fn space(log: &str) -> Option<&str> {
    values(log, &format!("{PREFIX} space")).next_back()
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
