//! Databases on a real node, with a real kubelet, real PostgreSQL, and a client that writes continuously.
//!
//! The scenarios share a node and run in the given order. After a failure, the remaining ones still run.
//! `report.rs` writes a report. No scenario depends on the speed of the machine. `make e2e` runs all of them, `make
//! e2e ONLY=failover,hang` those with one of these texts in their names, and `make test` all except the long ones.

#![allow(clippy::unwrap_used, clippy::panic, reason = "a test fails by panicking")]
#![allow(clippy::large_futures, reason = "there is one of each")]

mod bench;
mod buckets;
mod cluster;
mod connection;
mod consensus;
mod document;
mod episode;
mod idle;
mod journal;
mod metrics;
mod page;
mod report;
mod reviews;
mod scenarios;
mod soak;
mod tls;
mod watch;

use std::process::ExitCode;
use std::sync::{Arc, Mutex, PoisonError};
use std::{env, fs, io};

use anyhow::Context;
use libtest_mimic::{Arguments, Completion, Failed, Trial};
use testbed::node;
use tokio::runtime::Runtime;

use bench::Bench;
use episode::Violation;
use report::Report;
use scenarios::upgrade::earlier_build;
use scenarios::{SCENARIOS, Scenario};

/// Path at which the report is always written.
const REPORT: &str = concat!(env!("CARGO_TARGET_TMPDIR"), "/e2e.md");
/// The committed reports: of all scenarios, and of an upgrade.
const RUN: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/docs/e2e.md");
const UPGRADE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/docs/upgrade.md");

/// The bench, which the first scenario starts.
enum SharedBench {
    NotStarted,
    Ready(Box<Bench>),
    Failed,
}

struct Runner {
    runtime: Runtime,
    report: Report,
    shared: Mutex<SharedBench>,
}

impl Runner {
    fn run(&self, scenario: &Scenario) -> Result<Completion, Failed> {
        if let Some(reason) = node::why_not() {
            return Ok(Completion::ignored_with(reason));
        }
        let mut shared = self.shared.lock().unwrap_or_else(PoisonError::into_inner);
        if let SharedBench::NotStarted = *shared {
            *shared = SharedBench::Failed;
            let bench = self.runtime.block_on(Bench::start(self.report.clone()));
            self.report.end(bench.as_ref().err().map(|error| format!("{error:#}")));
            *shared = SharedBench::Ready(Box::new(bench.map_err(|error| in_words(&error))?));
        }
        let SharedBench::Ready(bench) = &mut *shared else { return Err("the node did not start".into()) };
        let mut result = self.run_scenario(scenario, bench);
        // On a busy machine, any step can exceed its time limit, so retry once. A soak run counts such
        // failures.
        if !soak::is_wanted() && result.as_ref().is_err_and(|error| !error.is::<Violation>()) {
            eprintln!("retrying on a new cluster: {}", scenario.name);
            result = self.run_scenario(scenario, bench);
        }
        result.map_err(|error| in_words(&error)).map(|()| Completion::Completed)
    }

    /// Runs a scenario. After a failure, prints the state of the cluster and removes it.
    fn run_scenario(&self, scenario: &Scenario, bench: &mut Bench) -> anyhow::Result<()> {
        self.report.begin(scenario.title);
        let result = self.runtime.block_on((scenario.play)(bench));
        self.report.end(result.as_ref().err().map(|error| format!("{error:#}")));
        if result.is_err() {
            self.runtime.block_on(async {
                bench.diagnose().await?;
                bench.discard_cluster().await.context("the cluster cannot be removed")
            })?;
        }
        result
    }

    /// Writes the report. Also updates its sections in the documentation if `UPDATE` is set.
    fn write(&self) -> io::Result<()> {
        let (document, introduction) =
            if earlier_build().is_some() { (UPGRADE, page::UPGRADE) } else { (RUN, page::RUN) };
        let titles = || [bench::TITLE].into_iter().chain(SCENARIOS.iter().map(|scenario| scenario.title));
        fs::write(REPORT, page::render(introduction, &self.report.sections(), titles()))?;
        eprintln!("\nreport: {REPORT}");
        if env::var_os("UPDATE").is_some() && !soak::is_wanted() {
            let mut sections = page::sections(&fs::read_to_string(document).unwrap_or_default());
            sections.extend(self.report.sections());
            fs::write(document, page::render(introduction, &sections, titles()))?;
        }
        Ok(())
    }
}

fn in_words(error: &anyhow::Error) -> Failed {
    format!("{error:#}").into()
}

fn main() -> ExitCode {
    let mut arguments = Arguments::from_args();
    arguments.test_threads = Some(1);
    let only = arguments.filter.take().unwrap_or_default();
    let runtime = Runtime::new().unwrap();
    let runner =
        Arc::new(Runner { runtime, report: Report::default(), shared: Mutex::new(SharedBench::NotStarted) });
    let is_due = |scenario: &&Scenario| {
        // An upgrade needs an earlier build, and has a report of its own.
        let is_upgrade = scenario.name.starts_with("upgrade::");
        let is_selected = only.split(',').any(|text| scenario.name.contains(text));
        is_selected && is_upgrade == earlier_build().is_some() && (scenario.soaks || !soak::is_wanted())
    };
    let trials = SCENARIOS.iter().filter(is_due).map(|scenario| {
        let runner = Arc::clone(&runner);
        Trial::ignorable_test(scenario.name, move || runner.run(scenario)).with_ignored_flag(scenario.long)
    });
    let conclusion = libtest_mimic::run(&arguments, trials.collect());
    // Drop the node here, so that its clients end before their runtime.
    let shared = std::mem::replace(
        &mut *runner.shared.lock().unwrap_or_else(PoisonError::into_inner),
        SharedBench::NotStarted,
    );
    let ran = !matches!(shared, SharedBench::NotStarted);
    let kept = if let SharedBench::Ready(bench) = &shared { bench.keep_logs() } else { Ok(()) };
    runner.runtime.block_on(async { drop(shared) });
    kept.unwrap();
    if ran {
        runner.write().unwrap();
    }
    conclusion.exit_code()
}
