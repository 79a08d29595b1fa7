//! The Jobs of restores, restore tests, rehearsals and imports.

pub mod import;
pub mod restore;

use std::sync::{Mutex, PoisonError};

use anyhow::Result;

use crate::system::outcome::{code_of, last_words};
use crate::system::processes::end_on_signals;

/// The named steps of a Job. Its termination message has the result, or the failed step and the reason.
pub struct Steps {
    job: &'static str,
    step: Mutex<&'static str>,
}

impl Steps {
    pub fn begin(job: &'static str) -> Result<Self> {
        end_on_signals().map(|()| Self { job, step: Mutex::new("start") })
    }

    pub fn say(&self, what: &str) {
        say!("{}: {what}", self.job);
    }

    pub fn run<T>(&self, step: &'static str, work: impl FnOnce() -> Result<T>) -> Result<T> {
        *self.step.lock().unwrap_or_else(PoisonError::into_inner) = step;
        self.say(step);
        work()
    }

    /// Leaves the termination message, and returns the exit code.
    pub fn end(&self, result: Result<String>) -> Result<i32> {
        let step = *self.step.lock().unwrap_or_else(PoisonError::into_inner);
        let (code, words) =
            result.map_or_else(|error| (code_of(&error), format!("{step}: {error:#}\n")), |words| (0, words));
        if code != 0 {
            self.say(words.trim_end());
        }
        last_words(&words).map(|()| code)
    }
}
