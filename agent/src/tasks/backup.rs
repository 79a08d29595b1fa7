//! Takes a backup, and reads it again.

use std::path::Path;

use anyhow::{Context, Result, bail};
use multigres_agent::info::Info;
use multigres_agent::reports::Progress;
use walkdir::WalkDir;

use super::{restartpoints, stored};
use crate::paths::DATA;
use crate::repository::{Repository, code_of, fetch, new_label, succeeded};
use crate::system::files::Files;
use crate::system::now;
use crate::system::programs::{Ended, Run, content, in_memory};

/// The log of pgBackRest, and a file with the size of the data and the time at which the copy began.
const LOG: &str = "log";
const COPYING: &str = "copying.json";
/// pgBackRest's code if a new primary still shows its former timeline. The failed start forces the checkpoint that ends this.
const FORMER_TIMELINE: i32 = 58;
/// The archive of a busy primary can be minutes behind at the end. A copy of its WAL in the backup would be made one segment at a
/// time, and could fill the volume of a restore. The first checkpoint is one query, which would get 30 minutes.
const OPTIONS: [&str; 8] = [
    "--log-level-console=detail",
    "--log-level-stderr=error",
    "--archive-timeout=600",
    "--exclude=postgresql.log",
    "--exclude=log/",
    "--db-timeout=21600",
    "--protocol-timeout=21660",
    "--no-archive-copy",
];

/// Takes the backup of a job, unless an earlier attempt has. Returns the index with it, which is empty if it cannot be read.
pub fn take(
    repository: Repository,
    directory: &Path,
    job: &str,
    creates: bool,
    options: &[String],
) -> Result<Info> {
    let repository = repository.with("PROCESS_MAX", "4");
    if creates {
        repository.create()?;
    }
    let label =
        if let Some(earlier) = repository.info()?.backup.into_iter().find(|backup| backup.job() == job) {
            earlier.label
        } else {
            directory.join(COPYING).put(serde_json::to_vec(&(size_of_data(), now()))?)?;
            match copy(&repository, directory, job, options) {
                Err(error) if code_of(&error) == Some(FORMER_TIMELINE) => {
                    copy(&repository, directory, job, options)
                }
                copied => copied,
            }?
        };
    // `verify` also reads the files of earlier backups, so it is left to judge full backups and doubtful ones.
    if (label.ends_with('F') || stored::check(&repository, &label).is_err())
        && let Some(findings) = repository.verify(&label)?
    {
        // Restores would prefer it to an older good one.
        let kept = withdraw(&repository, &label)
            .err()
            .map(|error| format!("; it cannot be removed either: {error:#}"));
        bail!("backup {label} cannot be read again: {findings}{}", kept.unwrap_or_default());
    }
    repository.info()
}

fn copy(repository: &Repository, directory: &Path, job: &str, options: &[String]) -> Result<String> {
    let (log, errors) = (directory.join(LOG), in_memory()?);
    log.put("")?;
    let mut backup = repository.command(&OPTIONS);
    backup.arg(format!("--annotation=job_id={job}")).args(options).arg("backup");
    let place = directory.to_owned();
    let _requests = restartpoints::request_until(move || progress(&place).is_some_and(|it| it.bytes > 0));
    let code = backup.stdout(log.appender()?).stderr(errors.try_clone()?).passing(None)?;
    let ended = succeeded(Ended { code, output: log.tail(1 << 16)?.into_bytes(), errors: content(errors)? })?;
    new_label(&ended.text()).context("pgBackRest names no backup")
}

fn withdraw(repository: &Repository, label: &str) -> Result<()> {
    if repository.info()?.backup.len() != 1 {
        return repository.expire(label);
    }
    // pgBackRest refuses to remove its only backup.
    repository
        .run(&[&format!("--set={label}"), "--annotation=job_id=", "--annotation=unreadable=true", "annotate"])
        .map(drop)
}

/// The bytes of the data without its WAL. Files come and go meanwhile.
fn size_of_data() -> u64 {
    let files = WalkDir::new(&*DATA).into_iter().filter_entry(|entry| entry.file_name() != "pg_wal");
    files.flatten().filter_map(|entry| entry.metadata().ok()).map(|file| file.len()).sum()
}

/// The progress of the backup in a directory, if it copies.
pub fn progress(directory: &Path) -> Option<Progress> {
    let (total, began) = serde_json::from_slice(&directory.join(COPYING).bytes().ok()?).ok()?;
    Some(fetch::progress(&directory.join(LOG), total, began))
}
