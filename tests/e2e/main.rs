//! Databases on a real node, with a real kubelet, real PostgreSQL, and a client that writes continuously.
//!
//! Most scenarios share a node, and all run in the given order. After a failure, the remaining ones still run.
//! `report.rs` writes a report. A scenario is retried once after a timeout, and never after a wrong result. `make e2e`
//! runs all of them, and `make e2e ONLY=failover,hang` those with one of these texts in their names.

#![allow(clippy::unwrap_used, clippy::panic, reason = "a test fails by panicking")]
#![allow(clippy::large_futures, reason = "there is one of each")]

mod bench;
mod buckets;
mod cluster;
mod components;
mod connection;
mod consensus;
mod episode;
mod exits;
mod history;
mod idle;
mod journal;
mod metrics;
mod patients;
mod report;
mod reviews;
mod scenarios;
mod soak;
mod throttle;
mod tls;
mod watch;

use std::process::ExitCode;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Instant;
use std::{fs, io};

use anyhow::Context;
use libtest_mimic::{Arguments, Completion, Failed, Trial};
use testbed::{NodeOptions, node};
use tokio::runtime::Runtime;
use tokio::time::error::Elapsed;

use bench::Bench;
use report::Report;
use scenarios::upgrade::{earlier_build, earlier_build_knows};
use scenarios::{SCENARIOS, Scenario};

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
    retries: AtomicUsize,
}

impl Runner {
    fn run(&self, scenario: &Scenario) -> Result<Completion, Failed> {
        if let Some(reason) = node::why_not() {
            return Ok(Completion::ignored_with(reason));
        }
        let mut shared = self.shared.lock().unwrap_or_else(PoisonError::into_inner);
        let began = Instant::now();
        let mut result = self.attempt(scenario, &mut shared)?;
        let is_of_earlier_build = earlier_build().is_some() && !scenario.is_upgrade();
        if !soak::is_wanted() && !is_of_earlier_build && result.as_ref().is_err_and(is_timeout) {
            // On a busy machine, any step can exceed its time limit. A soak run counts such failures.
            eprintln!("retrying on a new cluster after a timeout: {}", scenario.name);
            self.retries.fetch_add(1, Ordering::Relaxed);
            result = self.attempt(scenario, &mut shared)?;
        }
        // The form of libtest, which `tests/run.sh` reads.
        println!("\ntest {} took <{:.3}s>", scenario.name, began.elapsed().as_secs_f64());
        result.map_err(|error| in_words(&error)).map(|()| Completion::Completed)
    }

    /// Runs a scenario on its bench. The outer error is one of the bench.
    fn attempt(&self, scenario: &Scenario, shared: &mut SharedBench) -> Result<anyhow::Result<()>, Failed> {
        if let Some(options) = scenario.own_nodes {
            self.end(shared)?;
            *shared = SharedBench::Ready(self.start(options())?);
        } else if let SharedBench::NotStarted = *shared {
            *shared = SharedBench::Failed;
            *shared = SharedBench::Ready(self.start(NodeOptions::default())?);
        }
        let SharedBench::Ready(bench) = &mut *shared else { return Err("the node did not start".into()) };
        let result = self.run_scenario(scenario, bench);
        if scenario.own_nodes.is_some() {
            self.end(shared)?;
        }
        Ok(result)
    }

    fn start(&self, options: NodeOptions) -> Result<Box<Bench>, Failed> {
        let bench = self.runtime.block_on(Bench::start(self.report.clone(), options));
        self.report.end(bench.as_ref().err().map(|error| format!("{error:#}")));
        bench.map(Box::new).map_err(|error| in_words(&error))
    }

    /// Keeps the logs of a bench, and ends it.
    fn end(&self, shared: &mut SharedBench) -> io::Result<()> {
        let SharedBench::Ready(bench) = std::mem::replace(shared, SharedBench::NotStarted) else {
            return Ok(());
        };
        let kept = bench.keep_logs();
        // Its clients must end before their runtime.
        self.runtime.block_on(async { drop(bench) });
        kept
    }

    /// Runs a scenario. After a failure, prints the state of the cluster and removes it.
    fn run_scenario(&self, scenario: &Scenario, bench: &mut Bench) -> anyhow::Result<()> {
        self.report.begin(scenario.title);
        let result = self.runtime.block_on((scenario.play)(bench));
        // An exit of the operator may be the cause of a timeout, so it takes precedence.
        let result = bench.exits.check().and(result);
        self.report.end(result.as_ref().err().map(|error| format!("{error:#}")));
        if let Err(error) = &result {
            eprintln!("{} failed: {error:#}", scenario.name);
            self.runtime.block_on(async {
                bench.diagnose().await?;
                if scenario.own_nodes.is_some() {
                    return Ok(());
                }
                bench.discard_cluster().await.context("the cluster cannot be removed")
            })?;
        }
        result
    }

    /// Writes the report into the target directory.
    fn write(&self) -> io::Result<()> {
        let name = match (earlier_build(), soak::is_wanted()) {
            (Some(_), _) => "upgrade",
            (None, true) => "soak",
            (None, false) => "e2e",
        };
        let path = format!("{}/{name}.md", env!("CARGO_TARGET_TMPDIR"));
        eprintln!("report: {path}");
        fs::write(path, self.report.page())
    }
}

fn is_timeout(error: &anyhow::Error) -> bool {
    error.root_cause().is::<Elapsed>()
}

fn in_words(error: &anyhow::Error) -> Failed {
    format!("{error:#}").into()
}

fn main() -> ExitCode {
    let mut arguments = Arguments::from_args();
    arguments.test_threads = Some(1);
    let only = arguments.filter.take().unwrap_or_default();
    let runtime = Runtime::new().unwrap();
    let runner = Arc::new(Runner {
        runtime,
        report: Report::default(),
        shared: Mutex::new(SharedBench::NotStarted),
        retries: AtomicUsize::new(0),
    });
    let is_due = |scenario: &&Scenario| {
        // An upgrade needs an earlier build. Other scenarios run on that only if they are named.
        let is_upgrade = scenario.is_upgrade();
        // Later releases do not create such a cluster.
        let is_possible =
            !scenario.name.ends_with("shared_gateways") || !earlier_build_knows("defaultDatabase");
        let fits_build = if earlier_build().is_some() { is_upgrade || !only.is_empty() } else { !is_upgrade };
        let is_selected = only.split(',').any(|text| scenario.name.contains(text));
        is_selected && fits_build && is_possible && (scenario.soaks || !soak::is_wanted())
    };
    let trials = SCENARIOS.iter().filter(is_due).map(|scenario| {
        let runner = Arc::clone(&runner);
        Trial::ignorable_test(scenario.name, move || runner.run(scenario))
    });
    let conclusion = libtest_mimic::run(&arguments, trials.collect());
    runner.end(&mut runner.shared.lock().unwrap_or_else(PoisonError::into_inner)).unwrap();
    let (passed, failed, retries) =
        (conclusion.num_passed, conclusion.num_failed, runner.retries.load(Ordering::Relaxed));
    if passed + failed > 0 {
        runner.write().unwrap();
        println!("e2e: {passed} passed, {failed} failed, {retries} retried after a timeout");
    }
    conclusion.exit_code()
}
