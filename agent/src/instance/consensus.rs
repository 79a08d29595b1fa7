//! What the files of an instance say about its part in the consensus of its shard.

use anyhow::{Context, Result};
use serde_json::{Value, json};

use crate::paths::{PROMISE, SINGLE, SYNCHRONOUS};
use crate::postgres::settings::{PRIMARY, STANDBYS, Stored};
use crate::system::files::Files;

const TERM: &str = "revokedBelowTerm";

/// The term below which the pooler has promised to ignore all, or 0.
pub fn promised_term() -> Result<i64> {
    term(&PROMISE.text()?).with_context(|| format!("cannot read the term in {}", PROMISE.display()))
}

pub fn term(promise: &str) -> Option<i64> {
    if promise.trim().is_empty() {
        return Some(0);
    }
    match &serde_json::from_str::<Value>(promise).ok()?[TERM] {
        Value::Null => Some(0),
        Value::String(number) => number.parse().ok(),
        number => number.as_i64(),
    }
}

/// True if the instance has voted, has followed a primary, or is a single one.
pub fn has_served() -> Result<bool> {
    Ok(PROMISE.has()? || SINGLE.has_content()? || Stored::read()?.is_set(PRIMARY))
}

/// True if the data has served with standbys. The first backup of a new or restored shard has neither setting.
pub fn was_replicated() -> Result<bool> {
    Stored::read().map(|stored| stored.was_set(STANDBYS) || stored.was_set(PRIMARY))
}

/// Keeps the synchronous standbys in a file that `ALTER SYSTEM` does not change.
pub fn save_standbys() -> Result<()> {
    Stored::read()?.line(STANDBYS).map_or(Ok(()), |line| SYNCHRONOUS.replace(line + "\n"))
}

/// Makes a single instance an ordinary member. It no longer promotes itself, and gets the term file of an elected primary,
/// because only instances with that file are rewound.
pub fn join(term: i64) -> Result<()> {
    if !PROMISE.has()? {
        PROMISE.replace(format!("{:#}\n", json!({TERM: term.to_string()})))?;
    }
    PROMISE.sync()?;
    SINGLE.remove()?;
    SINGLE.parent().map_or(Ok(()), Files::sync)
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_revoked_term_is_read_from_json_in_any_format() {
        for (text, expected) in [
            (r#"{"revokedBelowTerm":"12"}"#, Some(12)),
            (r#"{"revokedBelowTerm": "1","acceptedCoordinatorId":{"cell":"z1"}}"#, Some(1)),
            ("{\n  \"revokedBelowTerm\": 7\n}\n", Some(7)),
            (r#"{"acceptedCoordinatorId":{"name":"o-1"}}"#, Some(0)),
            ("", Some(0)),
            (r#"{"revokedBelowTerm":"#, None),
        ] {
            assert_eq!(super::term(text), expected, "{text}");
        }
    }
}
