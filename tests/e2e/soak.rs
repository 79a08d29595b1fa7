//! Long runs: the same scenario many times, on a busy node.
//!
//! `make soak ONLY=bringup` runs the scenarios that support it `REPEATS` times, `PARALLEL` of them at the same
//! time, under load, and adds a table of their results to the report. `make e2e` runs them once, without load.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::JoinHandle;

use crate::report::Report;

/// True if this is a long run.
pub fn is_wanted() -> bool {
    std::env::var_os("SOAK").is_some_and(|asked| !asked.is_empty())
}

/// Number of times that a scenario repeats itself.
pub fn repeats() -> usize {
    if is_wanted() { number("REPEATS").unwrap_or(30) } else { 1 }
}

/// Number of rounds of a scenario that has several of them also in a short run.
pub fn rounds(default: usize) -> usize {
    number("REPEATS").unwrap_or(default)
}

/// Seed of the first repetition of a scenario with random steps.
pub fn first_seed() -> usize {
    number("SEED").unwrap_or(1)
}

/// Number of repetitions at the same time.
pub fn parallel(most: usize) -> usize {
    if is_wanted() { number("PARALLEL").unwrap_or(1).clamp(1, most) } else { 1 }
}

fn number(variable: &str) -> Option<usize> {
    std::env::var(variable).ok()?.parse().ok()
}

/// Load on every core until it is dropped. It exists only in a long run.
pub struct Load {
    ends: Arc<AtomicBool>,
    threads: Vec<JoinHandle<()>>,
}

impl Load {
    pub fn begin() -> Self {
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        let ends = Arc::new(AtomicBool::new(false));
        let busy = |_| {
            let ends = Arc::clone(&ends);
            std::thread::spawn(move || {
                while !ends.load(Ordering::Relaxed) {
                    std::hint::spin_loop();
                }
            })
        };
        let threads = (0..if is_wanted() { cores } else { 0 }).map(busy).collect();
        Self { ends, threads }
    }
}

impl Drop for Load {
    fn drop(&mut self) {
        self.ends.store(true, Ordering::Relaxed);
        for thread in self.threads.drain(..) {
            // The thread cannot fail.
            let _ = thread.join();
        }
    }
}

/// Adds the table of a scenario to the report of a long run. `parallel` is the number of repetitions at the same time.
pub fn table(report: &Report, parallel: usize, rows: &str) {
    if is_wanted() {
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        report.table(
            &format!("{cores} cores, each with a busy thread beside the node; {parallel} at a time"),
            rows,
        );
    }
}
