//! Gives an instance without data the newest backup, and leaves the directory as a pooler of Multigres v0.1.0 would.
//!
//! A pooler gives up after 30 minutes, and cannot resume. If it finds no backup, it creates an empty database, even in a shard
//! that has data.

use std::time::{Duration, Instant};

use anyhow::{Result, anyhow, bail, ensure};
use multigres_agent::facts::Facts;
use multigres_agent::info::State;

use super::{compare, founding, order, single};
use crate::paths::{
    AWAITED_BACKUP, AWAITED_PEERS, BACKUP_LABEL, BOOTSTRAPPING, CONTROL, COPYING, DATA, INITIALIZED,
    OF_NEW_SHARD, PARTLY_REWOUND, POSTMASTER, SINGLE, UNREWINDABLE,
};
use crate::postgres::settings::{RESTORE_COMMAND, Stored};
use crate::repository::Repository;
use crate::system::files::Files;
use crate::system::{facts, pause, pod_name};

/// The lines with which a pooler makes a server archive its WAL.
const ARCHIVING: &str = "\n# Archive mode for pgbackrest backups\narchive_mode = 'on'\n\
    archive_command = 'pgbackrest --stanza=multigres --config=/data/pgbackrest/pgbackrest.conf archive-push %p'\n";

pub fn run() -> Result<()> {
    if BOOTSTRAPPING.has()? {
        return Ok(());
    }
    let (facts, repository) = (facts()?, Repository::of_variables().working_in(&COPYING));
    order::check(&facts)?;
    if UNREWINDABLE.has()? && facts.replaceable == Some(pod_name()) && newest_backup(&repository).is_ok() {
        say!("No rewind has worked, so a backup replaces the data.");
        discard()?;
    }
    if PARTLY_REWOUND.has()? {
        // Without its newest commits, the instance could help to elect a primary that lacks them too.
        ensure!(
            facts.others_serve,
            "its rewind was aborted, and its data is replaced only while the other instances serve writes. Bring them back"
        );
        discard()?;
    }
    let is_copy = is_unfinished()? || DATA.names()?.is_empty();
    // pgBackRest writes this file last, so data that has it is never replaced.
    if is_copy && !CONTROL.has()? {
        let Some(backup) = choose(&facts, &repository)? else { return Ok(()) };
        copy(&repository, &backup)?;
    }
    check_policy(&facts, &repository)?;
    compare::check(&facts, &repository, is_copy)?;
    AWAITED_PEERS.remove()?;
    if is_copy { finish() } else { OF_NEW_SHARD.remove() }
}

fn is_unfinished() -> Result<bool> {
    Ok(COPYING.has()? || DATA.join("backup.manifest").has()?)
}

/// Makes the data an unfinished copy, of which pgBackRest replaces the files that differ.
fn discard() -> Result<()> {
    COPYING.make_directory()?;
    [&CONTROL, &PARTLY_REWOUND, &UNREWINDABLE].into_iter().try_for_each(|file| file.remove())
}

/// The name of the newest complete backup. The error says why there is none.
pub fn newest_backup(repository: &Repository) -> Result<String> {
    let mut info = repository.info()?;
    match info.backup.iter().rposition(multigres_agent::info::Backup::is_complete) {
        Some(newest) => Ok(info.backup.swap_remove(newest).label),
        None if info.state() == State::WithBackups => bail!("each backup has damaged pages"),
        None => bail!("{}", info.message().lines().take(2).map(str::trim).collect::<Vec<_>>().join(" ")),
    }
}

/// The backup to copy. None if the pooler may create an empty database.
fn choose(facts: &Facts, repository: &Repository) -> Result<Option<String>> {
    let mut newest = newest_backup(repository);
    if newest.is_ok() {
        return newest.map(Some);
    }
    let has_waited = AWAITED_BACKUP.has()?;
    if may_begin(
        facts,
        &pod_name(),
        Volume { is_unfinished: is_unfinished()?, is_of_new_shard: OF_NEW_SHARD.has()?, has_waited },
    ) {
        OF_NEW_SHARD.put("")?;
        return founding::first_backup(facts, repository);
    }
    // A shard counts as having data while its first backup still runs. Only one attempt waits for it, because the status shows no
    // failure during an attempt.
    if !has_waited {
        AWAITED_BACKUP.put("")?;
        let began = Instant::now();
        while newest.is_err() && began.elapsed() < Duration::from_mins(1) {
            pause(1000);
            newest = newest_backup(repository);
        }
    }
    newest.map(Some).map_err(|why| anyhow!("no backup can be read ({why:#}). {}", advice(facts)))
}

fn advice(facts: &Facts) -> String {
    match &facts.advice {
        Some(advice) => advice.clone(),
        None if facts.retained.is_empty() => "Make the repository readable".to_owned(),
        None => format!(
            "Make the repository readable. If it is lost, run kubectl multigres backup with --new-repository once the \
             retained data of {} is served",
            facts.retained.join(" ")
        ),
    }
}

/// The markers of a volume without data.
#[derive(Clone, Copy, Debug, Default)]
struct Volume {
    is_unfinished: bool,
    is_of_new_shard: bool,
    has_waited: bool,
}

/// True if an instance that finds no backup may create an empty database.
fn may_begin(facts: &Facts, pod: &str, volume: Volume) -> bool {
    if volume.is_unfinished || facts.had_backup || facts.had_data {
        return false;
    }
    // The retained volumes may have data, unless this empty one is among them and has never waited for a backup.
    let has_no_data =
        facts.retained.is_empty() || (!volume.has_waited && facts.retained.iter().any(|it| it == pod));
    // The status counts the data of a failed first backup as the shard's.
    volume.is_of_new_shard || (facts.advice.is_none() && has_no_data)
}

fn copy(repository: &Repository, backup: &str) -> Result<()> {
    COPYING.make_directory()?;
    // A pooler may have tried to start PostgreSQL on its partial copy.
    POSTMASTER.remove()?;
    let options = [
        &format!("--set={backup}"),
        "--type=standby",
        "--link-all",
        "--process-max=4",
        "--log-level-console=info",
    ];
    repository.fetch(&COPYING, &options).map(drop).map_err(|why| {
        anyhow!(
            "backup {backup} cannot be copied ({why:#}). Check the size of the data volume, and the repository. If the backup \
             is damaged, take a full one"
        )
    })
}

/// Fails if the data does not fit the durability policy.
fn check_policy(facts: &Facts, repository: &Repository) -> Result<()> {
    if facts.single.is_some() {
        return single::check(facts, repository).map(drop);
    } else if facts.others_serve && BACKUP_LABEL.has()? {
        // The backup may be from before the shard got standbys.
        return SINGLE.remove();
    }
    ensure!(
        !SINGLE.has()?,
        "the data is that of a single instance. Create the database with one instance again, and then raise their number"
    );
    Ok(())
}

fn finish() -> Result<()> {
    COPYING.make_directory()?;
    DATA.join("multigres").make_directory()?;
    // Each start gives the server its `restore_command`.
    let stored = Stored::read()?;
    let kept =
        stored.without(|name| ["", "archive_mode", "archive_command", RESTORE_COMMAND].contains(&name));
    stored.replace(&[&kept, ARCHIVING.as_bytes()].concat())?;
    INITIALIZED.put("initialized\n")?;
    [&DATA.join("backup.manifest"), &OF_NEW_SHARD, &AWAITED_BACKUP, &COPYING]
        .into_iter()
        .try_for_each(|file| file.remove())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_new_shard_starts_without_a_backup() {
        let new = Facts::default;
        let advised = || Facts { advice: Some("Act".to_owned()), ..new() };
        let retained =
            |pods: &[&str]| Facts { retained: pods.iter().map(|&pod| pod.to_owned()).collect(), ..new() };
        let empty = Volume::default();
        let (tried, waited) =
            (Volume { is_of_new_shard: true, ..empty }, Volume { has_waited: true, ..empty });
        for (facts, volume, expected) in [
            (new(), empty, true),
            (new(), waited, true),
            (new(), Volume { is_unfinished: true, ..tried }, false),
            (advised(), empty, false),
            (advised(), tried, true),
            (Facts { had_backup: true, ..advised() }, tried, false),
            (retained(&["pod-0", "pod-1"]), empty, true),
            (retained(&["pod-0", "pod-1"]), waited, false),
            (retained(&["pod-0", "pod-10"]), empty, false),
            (Facts { had_data: true, ..retained(&["pod-1"]) }, empty, false),
            (Facts { had_data: true, ..retained(&["pod-1"]) }, tried, false),
        ] {
            assert_eq!(may_begin(&facts, "pod-1", volume), expected, "{facts:?} {volume:?}");
        }
    }
}
