//! Tells the errors of clients that pass from those that would come again.

use anyhow::{Result, bail, ensure};

use super::Job;
use crate::postgres::last_error;
use crate::system::outcome::refusal;
use crate::system::programs::Ended;

/// Words of errors that another attempt may not meet. `pg_restore` prints no codes.
const PASSING: [&str; 6] = [
    "FATAL:",
    "connection to server",
    "closed the connection",
    "deadlock detected",
    "conflict with recovery",
    "read-only transaction",
];

/// A client has failed with these errors.
#[derive(Debug, thiserror::Error)]
#[error("{}", last_error(errors).unwrap_or_else(|| format!("a program has ended with code {code}")))]
struct Failure {
    code: i32,
    errors: String,
}

/// Passes the errors of a client on to the log, and fails if it has.
pub fn checked(ended: Ended) -> Result<Ended> {
    let errors = without_literals(&String::from_utf8_lossy(&ended.errors));
    errors.lines().for_each(|line| warn!("{line}"));
    if ended.code == 0 { Ok(ended) } else { Err(Failure { code: ended.code, errors }.into()) }
}

/// A statement that a client quotes ends before its first literal, which may have a password.
fn without_literals(errors: &str) -> String {
    let mut is_quoted = false;
    let keep = |line: &str| {
        let label = line.split_once(':').map_or("", |(label, _)| label);
        if ["Command was", "CONTEXT", "DETAIL", "HINT", "QUERY"].contains(&label) {
            is_quoted = true;
            return Some(
                line.split_once(['\'', '$'])
                    .map_or_else(|| format!("{line}\n"), |(start, _)| format!("{start}[hidden]\n")),
            );
        }
        is_quoted = label.starts_with("LINE ")
            || (is_quoted && !["pg_dump", "pg_restore", "psql", "ERROR"].contains(&label));
        (!is_quoted).then(|| format!("{line}\n"))
    };
    errors.lines().filter_map(keep).collect()
}

/// The sentences about the statements that PostgreSQL has refused for good. Fails if another attempt may work.
fn lasting(errors: &str) -> Result<Vec<String>> {
    fn after<'l>(line: &'l str, level: &str) -> Option<&'l str> {
        line.rsplit_once(level).map(|(_, message)| message.trim_start())
    }
    if PASSING.iter().any(|words| errors.contains(words)) || !errors.contains("ERROR:") {
        let message = |line| {
            ["FATAL:", "ERROR:", "error:"]
                .into_iter()
                .filter_map(|level| after(line, level))
                .min_by_key(|it| it.len())
        };
        bail!("{}", errors.lines().find_map(message).unwrap_or("a program has failed without a message"));
    }
    let sentence = |line: &str| {
        let command = || {
            line.strip_prefix("Command was: ")
                .map(|it| format!("({})", it.chars().take(101).collect::<String>()))
        };
        after(line, "ERROR:").map(|error| format!("{error}.")).or_else(command)
    };
    Ok(errors.lines().filter(|line| !line.contains("due to user request")).filter_map(sentence).collect())
}

impl Job<'_> {
    /// Keeps the lasting errors of some work for [`Self::report`], and fails at once for any other.
    pub(super) fn attempt<T>(&mut self, result: Result<T>) -> Result<()> {
        let Err(error) = result else { return Ok(()) };
        self.errors.extend(lasting(&error.downcast::<Failure>()?.errors)?);
        ensure!(!self.errors.is_empty(), "a statement was cancelled");
        Ok(())
    }

    /// Refuses if an attempt had errors. A termination message has at most 4096 bytes.
    pub(super) fn report(&mut self) -> Result<()> {
        self.errors.dedup();
        let errors = std::mem::take(&mut self.errors).join(" ");
        let errors = &errors[..errors.floor_char_boundary(3000)];
        let advice = "The log of the Job has the details. Correct the source, or use importFrom.exclude";
        if errors.is_empty() { Ok(()) } else { Err(refusal(format!("{errors} {advice}"))) }
    }

    pub(super) fn insist<T>(&mut self, result: Result<T>) -> Result<()> {
        self.attempt(result).and_then(|()| self.report())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_refused_statement_is_reported_and_none_with_its_literals() {
        let refused = "pg_restore: error: could not execute query: ERROR:  no server\nLINE 1: 'secret'\n  ^\n\
                       Command was: create user mapping options (\n  password 'secret');\nDETAIL: a $$secret\npg_restore: end";
        let kept = without_literals(refused);
        assert!(
            !kept.contains("secret") && kept.ends_with("DETAIL: a [hidden]\npg_restore: end\n"),
            "{kept}"
        );
        assert_eq!(lasting(&kept).unwrap(), ["no server.", "(create user mapping options ()"]);
        for (errors, expected) in [
            ("psql: error: connection to server failed: FATAL:  it starts", "it starts"),
            ("ERROR:  deadlock detected", "deadlock detected"),
            ("Killed", "a program has failed without a message"),
        ] {
            assert_eq!(lasting(errors).unwrap_err().to_string(), expected);
        }
        assert!(lasting("ERROR:  canceling statement due to user request").unwrap().is_empty());
    }
}
