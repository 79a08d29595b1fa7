//! The end of a command: its exit code, and the last words of its container.

use anyhow::{Error, Result};
use multigres_agent::REFUSED;

use super::files::Files;
use super::processes;
use crate::paths::at;

/// An error with an exit code of its own.
#[derive(Debug, thiserror::Error)]
#[error("{why}")]
pub struct Stop {
    pub code: i32,
    pub why: String,
}

/// An error that another attempt would meet again.
pub fn refusal(why: impl Into<String>) -> Error {
    Stop { code: REFUSED, why: why.into() }.into()
}

pub fn code_of(error: &Error) -> i32 {
    error.downcast_ref::<Stop>().map_or(1, |stop| stop.code)
}

/// Leaves a termination message, which the operator shows in the status.
pub fn last_words(words: &str) -> Result<()> {
    at("/dev/termination-log").put(words)
}

/// Runs the work of an init container, whose last words are its error.
pub fn with_last_words(work: impl FnOnce() -> Result<()>) -> Result<i32> {
    processes::end_on_signals()?;
    work().map(|()| 0).inspect_err(|error| drop(last_words(&format!("{error:#}\n"))))
}
