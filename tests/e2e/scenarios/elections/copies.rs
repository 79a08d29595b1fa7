//! Voters lose their volumes while the shard has no primary.

use std::time::Duration;

use super::faults::Step::{Down, Up, Writes};
use super::faults::Trial;
use super::faults::Voter::{First, Primary, Second};
use super::{standbys_stay, write_past_the_second};
use crate::bench::Bench;
use crate::scenarios::volumes::lose_volume;

/// Only the primary has the newest writes. It stays away for longer than the orchestrators wait.
pub async fn a_new_copy_hides_no_write(bench: &mut Bench) -> anyhow::Result<()> {
    let trial = Trial::begin(bench, "the primary crashes, and a standby loses its volume").await?;
    write_past_the_second(&trial).await?;
    trial.run(&[Down(First), Down(Primary)]).await?;
    lose_volume(trial.cluster, trial.pod(First)).await?;
    trial.until_true(First, "select true").await?;
    standbys_stay(&trial, Duration::from_secs(30)).await?;
    trial.end_after(&[Up(Primary), Writes]).await
}

/// The election needs the votes of new copies.
pub async fn the_last_volume_wins(bench: &mut Bench) -> anyhow::Result<()> {
    let trial = Trial::begin(bench, "two of three volumes are lost").await?;
    trial.run(&[Down(Second), Writes, Down(Primary)]).await?;
    for voter in [Second, Primary] {
        lose_volume(trial.cluster, trial.pod(voter)).await?;
    }
    trial.end_after(&[Writes]).await
}
