//! Answers the calls of the operator, in the container of PostgreSQL.

mod archive;
mod backup;
pub mod places;
mod reread;
mod restartpoints;
mod stored;
mod survey;

use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::Stdio;
use std::sync::mpsc::channel;
use std::time::Duration;

use anyhow::{Context, Result};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use multigres_agent::POOLER;
use multigres_agent::calls::{Call, Volumes, Work};
use multigres_agent::reports::Space;
use multigres_agent::wal::WalFile;
use serde_json::{Value, json};

use crate::containers::backup_server::SPACE;
use crate::instance::{access, configuration, consensus};
use crate::paths::{BACKUPS, VOLUME};
use crate::postgres::{SUPERUSER, collations, data};
use crate::repository::bucket::Bucket;
use crate::repository::claim::{Foreign, Purpose, mark};
use crate::repository::{Repository, hand_over};
use crate::system::files::Files;
use crate::system::programs::{Run, in_english};
use crate::system::variable;

/// Reads a call, and prints the answer.
pub fn call() -> Result<i32> {
    let input = std::io::read_to_string(std::io::stdin())?;
    let answer = answer(serde_json::from_slice(&STANDARD.decode(input.trim())?)?);
    say!("{}", json!(answer.map_err(|error| format!("{error:#}"))));
    Ok(0)
}

fn answer(call: Call) -> Result<Value> {
    Ok(match call {
        Call::Start(attempt, work) => json!(places::start(&attempt, &work)?),
        Call::Look(attempt) => json!(places::look(&attempt)?),
        Call::Measure { backups } => {
            json!(Volumes { data: VOLUME.space()?, backups: backups.then(|| backup_volume(2)).flatten() })
        }
        Call::KeepStandbys => json!(configuration::keep_standbys()?),
        Call::Mark(claim) => match mark(&Bucket::of(&Repository::of_instance())?, &claim, Purpose::Write) {
            Err(error) if error.is::<Foreign>() => json!(error.to_string()),
            marked => json!(marked.map(drop)?),
        },
        Call::FollowTakeover(owner) => json!(hand_over::follow(&owner)?),
        Call::Reload(wanted) => json!(configuration::reload(&wanted)?),
        Call::Join(term) => json!(consensus::join(term)?),
        Call::Archive { closes } => json!(archive::run(closes)?),
        Call::Serve(all, version) => {
            json!(crate::repository::versions::mark(&Repository::of_instance(), &all, version)?)
        }
        Call::Collations => json!(collations::survey(if access::can_close()? { POOLER } else { SUPERUSER })?),
    })
}

/// A result whose error fits into a status.
fn told<T>(result: Result<T>) -> Result<T, String> {
    result.map_err(|error| format!("{error:#}").chars().take(500).collect())
}

/// Does some work in its directory.
fn perform(work: Work, directory: &Path) -> Result<Value> {
    // The backup of a standby takes its lock in this directory on the primary. PostgreSQL may pass on settings for its own
    // archiving, whose spool directory and lock no work may use.
    let repository = Repository::of_instance().with("LOCK_PATH", VOLUME.join("pgbackrest/server-lock"));
    let repository = repository.with("ARCHIVE_ASYNC", "n").with("LOG_LEVEL_FILE", "off");
    let repository = ["PROCESS_MAX", "ARCHIVE_GET_QUEUE_MAX", "ARCHIVE_PUSH_QUEUE_MAX"]
        .into_iter()
        .fold(repository, |repository, name| repository.with(name, ""));
    Ok(match work {
        Work::Backup { job, creates, options } => {
            json!(backup::take(repository, directory, &job, creates, &options)?)
        }
        Work::Survey(timeline, recheck) => json!(survey::run(repository, directory, timeline, recheck)?),
        Work::Reread => json!(reread::run(&repository, directory)?),
        Work::Queue(files) => json!(files.into_iter().for_each(queue)),
        Work::LastCommit(segments) => json!(last_commit(&repository, directory, &segments)?),
        Work::Expire(options) => {
            let arguments: Vec<&str> = options.iter().map(String::as_str).chain(["expire"]).collect();
            json!(repository.run(&arguments).map(drop)?)
        }
    })
}

/// Measures the volume of the backups, whose server may hang.
fn backup_volume(seconds: u64) -> Option<Space> {
    let limit = Duration::from_secs(seconds);
    if variable("PGBACKREST_REPO1_HOST").is_some() {
        let notes = Repository::of_instance()
            .with("STANZA", "")
            .with("CONFIG", "/dev/null")
            .with("REPO1_PATH", SPACE);
        return notes.within(Some(limit)).list("").ok()?.keys().find_map(|name| Space::parse(name));
    }
    let (answers, answer) = channel();
    std::thread::spawn(move || answers.send(BACKUPS.space().ok()));
    answer.recv_timeout(limit).ok()?
}

/// Makes PostgreSQL keep a file until it has archived it again. It may have removed it just now.
fn queue(file: WalFile) {
    let status = data::status_of(file, "ready");
    if data::status_of(file, "done").rename(&status).is_ok() {
        let _ =
            std::fs::File::open(status).and_then(|status| status.set_modified(std::time::SystemTime::now()));
    }
}

fn last_commit(repository: &Repository, directory: &Path, segments: &[WalFile]) -> Result<Option<String>> {
    for &segment in segments {
        let copy = directory.join(segment.to_string());
        repository
            .get(segment, &copy)?
            .then_some(())
            .with_context(|| format!("the archive has no {segment}"))?;
        let mut dump = in_english("pg_waldump");
        let mut dump = dump.arg("--rmgr=Transaction").arg(&copy).stdout(Stdio::piped()).start()?;
        // The text is larger than the segment, and counts toward the memory of PostgreSQL.
        let records = BufReader::new(dump.stdout.take().context("pg_waldump has no output")?).lines();
        let time = records.map_while(Result::ok).filter_map(|record| time_of_commit(&record)).last();
        // It fails at a record that continues in the next segment.
        dump.wait()?;
        copy.remove()?;
        if time.is_some() {
            return Ok(time);
        }
    }
    Ok(None)
}

fn time_of_commit(record: &str) -> Option<String> {
    let mut words = record.split_once("desc: COMMIT ")?.1.split(' ');
    Some(format!("{}T{}Z", words.next()?, words.next()?))
}
