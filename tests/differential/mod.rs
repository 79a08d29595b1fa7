//! Compares admission with the programs that read what it accepts. `CASES` and `SEED` choose other cases.

mod cron;
mod initdb;
mod parameters;
mod values;

use std::collections::BTreeMap;

use rand::SeedableRng;
use rand::rngs::StdRng;

fn setting(name: &str, default: usize) -> usize {
    std::env::var(name).map_or(default, |value| value.parse().unwrap())
}

fn cases() -> usize {
    setting("CASES", 300)
}

fn random() -> StdRng {
    StdRng::seed_from_u64(setting("SEED", 1) as u64)
}

/// Prints how many cases had each result, and fails with all disagreements.
fn conclude(what: &str, results: Vec<Result<String, String>>, expected: &[&str]) {
    let (mut counts, mut disagreements) = (BTreeMap::<String, usize>::new(), Vec::new());
    for result in results {
        match result {
            Ok(kind) => *counts.entry(kind).or_default() += 1,
            Err(disagreement) => disagreements.push(disagreement),
        }
    }
    println!("{what}: {counts:#?}");
    assert!(disagreements.is_empty(), "{} disagreements:\n{}", disagreements.len(), disagreements.join("\n"));
    for kind in expected {
        assert!(counts.contains_key(*kind), "no case is {kind}");
    }
}
