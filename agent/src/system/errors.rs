//! The errors of a loop, which must neither flood the log nor bring a password into it.

use std::time::Duration;

use anyhow::Result;

const PERIOD: Duration = Duration::from_mins(10);
/// Number of lines in a period.
const MOST: usize = 20;

pub struct Errors {
    name: &'static str,
    period: u64,
    logged: Vec<String>,
}

impl Errors {
    pub fn of(name: &'static str) -> Self {
        Self { name, period: 0, logged: Vec::new() }
    }

    /// Logs an error, unless it is known.
    pub fn note<T>(&mut self, result: Result<T>) -> Option<T> {
        let log = |error: &anyhow::Error| {
            if let Some(line) = self.line(&format!("{error:#}"), super::uptime()) {
                warn!("{line}");
            }
        };
        result.inspect_err(log).ok()
    }

    /// A line ends before a password in a connection string.
    fn line(&mut self, error: &str, uptime: Duration) -> Option<String> {
        let end = ["password=", "://", "\n"].iter().filter_map(|mark| error.find(mark)).min();
        let error = error[..end.unwrap_or(error.len())].to_owned();
        let period = uptime.as_secs() / PERIOD.as_secs();
        if std::mem::replace(&mut self.period, period) != period {
            self.logged.clear();
        }
        (self.logged.len() < MOST && !self.logged.contains(&error)).then(|| {
            self.logged.push(error.clone());
            format!("{}: {error}", self.name)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn loops_log_their_errors_without_a_flood_or_a_password() {
        let mut errors = Errors::of("loop");
        for (error, second, expected) in [
            ("a", 0, Some("loop: a")),
            ("b", 1, Some("loop: b")),
            ("a", 599, None),
            ("a", 600, Some("loop: a")),
            ("host=a password=secret", 600, Some("loop: host=a ")),
            ("postgres://b:secret@c", 600, Some("loop: postgres")),
        ] {
            assert_eq!(errors.line(error, Duration::from_secs(second)).as_deref(), expected);
        }
        assert_eq!((0..100).filter_map(|number| errors.line(&number.to_string(), PERIOD * 2)).count(), MOST);
    }
}
