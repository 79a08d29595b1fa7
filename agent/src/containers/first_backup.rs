//! Lets a new shard start although its first backup was interrupted.
//!
//! A pooler of Multigres v0.1.0 creates new data for each attempt, which never fits the repository of an earlier one. So if it
//! cannot create the repository, this removes what that attempt has left.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::{Result, ensure};
use signal_hook::consts::SIGTERM;

use crate::repository::Repository;
use crate::system::programs::{Run, seconds};
use crate::system::variable;

/// The arguments are those of the pooler.
pub fn create_stanza(stanza: &str, settings: &str) -> Result<i32> {
    // The pooler holds the shard's lease for backups until this process ends, or for 10 s after a signal. No command may outlive
    // that, so the current one is awaited, and no further one begins.
    let is_ended = Arc::new(AtomicBool::new(false));
    signal_hook::flag::register(SIGTERM, Arc::clone(&is_ended))?;
    let value = |option: &str| option.split_once('=').map_or_default(|(_, value)| value.to_owned());
    let own = Repository::of_instance()
        .with("STANZA", value(stanza))
        .with("CONFIG", value(settings))
        .within(seconds(8));
    let repository = || {
        ensure!(!is_ended.load(Ordering::Relaxed), "the pooler has given up");
        Ok(&own)
    };
    let is_served = variable("PGBACKREST_REPO1_HOST").is_some();
    if is_served {
        repository()?.run(&["start"])?;
    }
    if repository()?.command(&["stanza-create"]).passing(seconds(8))? == 0 {
        return Ok(0);
    }
    // Directories count too.
    let list = |directory: &str| -> Result<BTreeMap<String, serde_json::Value>> {
        Ok(serde_json::from_str(&repository()?.run(&[
            "--output=json",
            "--recurse",
            "repo-ls",
            directory,
        ])?)?)
    };
    let (archive, backups) = (list("archive")?, list("backup")?);
    if archive.keys().chain(backups.keys()).any(|path| shows_use(path)) {
        return Ok(1);
    } else if is_served {
        // `repo-rm` fails on the repository of another host.
        if repository()?.run(&["stop"]).is_ok() {
            let _ = repository()?.run(&["--force", "stanza-delete"]);
        }
        repository()?.run(&["start"])?;
    } else {
        repository()?.run(&["--recurse", "repo-rm", "archive/multigres"])?;
        repository()?.run(&["--recurse", "repo-rm", "backup/multigres"])?;
    }
    Ok(1)
}

/// Each complete backup has a manifest, and each database that has had a primary is beyond timeline 1.
fn shows_use(path: &str) -> bool {
    let archived = path.strip_prefix("multigres/").and_then(|rest| rest.split_once('/'));
    let is_later = |(version, rest): (&str, &str)| {
        crate::repository::archive::is_version(version) && !rest.starts_with("00000001")
    };
    path.ends_with("/backup.manifest") || archived.is_some_and(is_later)
}

#[cfg(test)]
mod tests {
    #[test]
    fn only_a_repository_that_was_never_used_is_removed() {
        for (path, expected) in [
            ("multigres/archive.info", false),
            ("multigres/20261130-020000F/backup.manifest.copy", false),
            ("multigres/17-1/0000000100000000/000000010000000000000001-a.zst", false),
            ("multigres/20261130-020000F/backup.manifest", true),
            ("multigres/17-1/00000002.history", true),
            ("multigres/17-1/0000000A00000001", true),
            ("multigres/17-1/0000000A00000001/0000000A0000000100000001-a.zst", true),
        ] {
            assert_eq!(super::shows_use(path), expected, "{path}");
        }
    }
}
