//! Admission under load: the operator's own server over TLS on one core, and clients on another.
//!
//! `cargo bench --bench load` measures and prints the tables of `docs/performance.md`. As a test, without the
//! option `--bench` that cargo adds for benchmarks, it only runs everything once.

#![allow(clippy::unwrap_used, clippy::expect_used, reason = "a benchmark fails by panicking")]
#![allow(clippy::cast_precision_loss, reason = "what is measured is far less precise")]

#[path = "../../../src/allocator.rs"]
mod allocator;
mod client;
mod compare;
#[path = "../listening.rs"]
mod listening;
mod plan;
#[path = "../reviews.rs"]
mod reviews;
mod served;
mod table;
#[path = "../usage.rs"]
mod usage;

use std::path::PathBuf;

use clap::{Parser, Subcommand};

use plan::Plan;

/// Measures admission over TLS.
#[derive(Parser)]
struct Args {
    #[command(subcommand)]
    command: Option<Command>,
    /// Measures; without this option, everything runs only once
    #[arg(long)]
    bench: bool,
    /// Number of runs of each measurement; the table contains medians
    #[arg(long, default_value_t = 5)]
    runs: usize,
    /// Another build of this benchmark, which is measured alternately with this one
    #[arg(long, value_name = "BINARY")]
    compare: Option<PathBuf>,
    /// Measure only subjects whose name contains this
    #[arg(default_value = "")]
    only: String,
}

#[derive(Subcommand)]
enum Command {
    /// Serve admission for the measurements
    Serve,
}

fn main() -> anyhow::Result<()> {
    multigres_certs::crypto_provider().install_default().expect("nobody else installs one");
    let args = Args::parse();
    if let Some(Command::Serve) = args.command {
        return served::serve();
    }
    if let Some(other) = &args.compare {
        println!("{}", compare::in_turns(other, args.runs, &args.only)?);
        return Ok(());
    }
    let plan = if args.bench { Plan::measure(args.runs) } else { Plan::TRY };
    let measurements = plan.carry_out(&args.only)?;
    println!("{}", table::markdown(&measurements));
    Ok(())
}
