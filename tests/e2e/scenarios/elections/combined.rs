//! Seeded combinations of faults, while clients record their history.

use std::time::{Duration, Instant};

use anyhow::{Context, ensure};
use rand::rngs::StdRng;
use rand::seq::SliceRandom;
use rand::{RngExt, SeedableRng};

use super::faults::{PATIENT, Step, Trial, VOTERS, Voter};
use super::report_pauses;
use crate::bench::Bench;
use crate::soak;

/// Each round has a seed of its own, so `SEED` and `REPEATS=1` repeat any of them. Odd ones have a bulk load.
pub async fn combined_faults_lose_no_write(bench: &mut Bench) -> anyhow::Result<()> {
    let clients = Trial::begin(bench, "clients start").await?.clients_and_readers().await?;
    for seed in (soak::first_seed()..).take(soak::rounds(3)) {
        let steps = random_faults(seed, seed % 2 == 1)?;
        let round = format!("SEED={seed}: {steps:?}");
        bench.report.note(&round);
        let trial = Trial::begin(bench, &format!("combined faults, SEED={seed}")).await?;
        let began = Instant::now();
        trial.end_after(&steps).await.with_context(|| round.clone())?;
        let steady = clients.until_steady(&PATIENT).await;
        report_pauses(&bench.report, &clients, began);
        bench.report.note(&format!("{:?}", clients.direct_reads()));
        let anomalies = clients.anomalies().await?;
        ensure!(anomalies.is_empty(), "{round}: {anomalies:?}");
        steady.context(round)?;
    }
    Ok(())
}

pub fn random_faults(seed: usize, is_loaded: bool) -> anyhow::Result<Vec<Step>> {
    Ok(draw(&mut StdRng::seed_from_u64(seed.try_into()?), is_loaded))
}

fn draw(random: &mut StdRng, is_loaded: bool) -> Vec<Step> {
    let mut standbys = [Voter::First, Voter::Second];
    standbys.shuffle(random);
    // The cluster still takes writes with all of these.
    let mut steps = vec![Step::HangRepository, Step::Stall(standbys[0]), Step::Lag(standbys[1])];
    steps.retain(|_| random.random_bool(0.4));
    steps.push(Step::Writes);
    let calm = steps.len();

    standbys.shuffle(random);
    let hands_over = random.random_bool(0.3);
    if hands_over {
        steps.extend([Step::HandOver(standbys[0]), wait(random, 3)]);
    }
    steps.extend(random.random_bool(0.3).then_some(Step::Pause));

    let mut victims = VOTERS.to_vec();
    victims.retain(|voter| random.random_bool(if *voter == Voter::Primary { 0.85 } else { 0.5 }));
    if victims.is_empty() {
        victims.push(Voter::Primary);
    }
    victims.shuffle(random);
    for &victim in &victims {
        let faults = [Step::Crash(victim), Step::Down(victim), Step::Down(victim), Step::Silence(victim)];
        steps.push(faults[random.random_range(0..faults.len())]);
    }
    let restarts = random.random_bool(0.3);
    steps.extend(restarts.then_some(Step::RestartOrchestrators));

    // One instance may stay away until writes are back. The others return in any order.
    victims.shuffle(random);
    let absent = if random.random_bool(0.5) { victims.pop() } else { None };
    for &victim in &victims {
        steps.extend([wait(random, 12), Step::Up(victim)]);
    }
    steps.push(wait(random, 20));
    steps.extend(VOTERS.into_iter().filter(|voter| Some(*voter) != absent).map(Step::Resume));
    // A promotion must not need the repository, but an instance that returns may.
    if steps.contains(&Step::HangRepository) {
        steps.extend(victims.first().copied().map(Step::ReleaseRepository));
    }
    // Orchestrators replace only a primary that they have seen, and do not finish an interrupted handover.
    if steps.contains(&Step::Pause) && (restarts || hands_over) {
        steps.push(Step::Unpause);
    }
    steps.push(Step::Writes);
    steps.splice(calm..calm, is_loaded.then_some(Step::Load));
    steps
}

fn wait(random: &mut StdRng, most_seconds: u64) -> Step {
    Step::Wait(Duration::from_millis(random.random_range(0..most_seconds * 1000)))
}
