//! The backups and the archive of a shard, which only pgBackRest touches.

pub mod archive;
pub mod bucket;
pub mod claim;
pub mod fetch;
pub mod hand_over;
pub mod marks;
pub mod versions;

use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result};
use multigres_agent::info::Info;
use multigres_agent::wal::WalFile;
use serde::Deserialize;
use serde::de::DeserializeOwned;

use crate::paths::{BACKUP_SETTINGS, DATA};
use crate::postgres::data;
use crate::system::files::Files;
use crate::system::programs::{Ended, Run, program};
use crate::system::variable;

/// pgBackRest's code if the archive has a different file of the same name.
pub const OTHER_CHECKSUM: i32 = 45;
/// Keeps `expire` from also removing the WAL that is older than the retention in the pooler's settings.
const KEEPS_WAL: &str = "--repo1-retention-archive=9999999";

/// The way to a repository: the settings of pgBackRest beyond those of the container.
#[derive(Clone, Debug)]
pub struct Repository {
    settings: Vec<(String, OsString)>,
    /// The time that a command gets whose output is kept.
    limit: Option<Duration>,
}

/// A command of pgBackRest that has failed.
#[derive(Debug, thiserror::Error)]
#[error("{cause}")]
pub struct Failure {
    pub code: i32,
    pub cause: String,
}

/// The exit code of pgBackRest, if it is the cause of an error.
pub fn code_of(error: &anyhow::Error) -> Option<i32> {
    error.downcast_ref::<Failure>().map(|failure| failure.code)
}

/// A file or a directory.
#[derive(Clone, Debug, Default, Deserialize, PartialEq, Eq)]
#[serde(default)]
pub struct Entry {
    #[serde(rename = "type")]
    type_: String,
    pub size: u64,
    pub time: i64,
}

impl Entry {
    pub fn is_file(&self) -> bool {
        self.type_ == "file"
    }
}

impl Repository {
    /// The repository as the pooler has configured it.
    pub fn of_instance() -> Self {
        Self { settings: Vec::new(), limit: None }
            .with("STANZA", "multigres")
            .with("CONFIG", &*BACKUP_SETTINGS)
    }

    /// The repository in the variables of a container without a pooler. As for a pooler, a bucket is opened with the keys of a
    /// Secret, or with the identity of the pod.
    pub fn of_variables() -> Self {
        // The default file of an image may be unreadable.
        let repository = Self::of_instance().with("CONFIG", "/dev/null").with("PG1_PATH", &*DATA);
        if variable("AWS_ACCESS_KEY_ID").is_some() {
            let keys =
                [("KEY", "ACCESS_KEY_ID"), ("KEY_SECRET", "SECRET_ACCESS_KEY"), ("TOKEN", "SESSION_TOKEN")];
            keys.into_iter().fold(repository, |repository, (name, source)| {
                repository
                    .with(&format!("REPO1_S3_{name}"), variable(&format!("AWS_{source}")).unwrap_or_default())
            })
        } else if variable("PGBACKREST_REPO1_TYPE").as_deref() == Some("s3") {
            let is_federated = variable("AWS_WEB_IDENTITY_TOKEN_FILE").is_some();
            repository.with("REPO1_S3_KEY_TYPE", if is_federated { "web-id" } else { "auto" })
        } else {
            repository
        }
    }

    /// Adds a setting. An empty value removes it.
    pub fn with(mut self, name: &str, value: impl AsRef<OsStr>) -> Self {
        self.settings.push((format!("PGBACKREST_{name}"), value.as_ref().to_owned()));
        self
    }

    /// Keeps the locks and the logs of pgBackRest in a directory.
    pub fn working_in(self, directory: &Path) -> Self {
        self.with("LOCK_PATH", directory).with("SPOOL_PATH", directory).with("LOG_PATH", directory)
    }

    pub fn within(&self, limit: Option<Duration>) -> Self {
        Self { limit, ..self.clone() }
    }

    /// Gives the settings to a program that runs pgBackRest.
    pub fn pass_to<'c>(&self, command: &'c mut Command) -> &'c mut Command {
        for (name, value) in &self.settings {
            if value.is_empty() {
                command.env_remove(name)
            } else {
                command.env(name, value)
            };
        }
        command
    }

    pub fn command(&self, arguments: &[&str]) -> Command {
        let mut command = program("pgbackrest");
        self.pass_to(&mut command).args(arguments);
        command
    }

    /// Runs a command that must succeed. Returns its output.
    pub fn run(&self, arguments: &[&str]) -> Result<String> {
        let mut command = self.command(arguments);
        // Errors go to the standard error alone, which pgBackRest does by default only before 2.53.
        command.env("PGBACKREST_LOG_LEVEL_CONSOLE", "off").env("PGBACKREST_LOG_LEVEL_STDERR", "error");
        command.env("PGBACKREST_LOG_LEVEL_FILE", "off");
        let ended = succeeded(command.within(self.limit)?)?;
        // Warnings about its settings come first, at any log level.
        let is_warning =
            |line: &str| line.starts_with('P') && line.split_whitespace().nth(1) == Some("WARN:");
        Ok(ended.text().lines().filter(|line| !is_warning(line)).collect::<Vec<_>>().join("\n"))
    }

    fn json<T: DeserializeOwned>(&self, arguments: &[&str]) -> Result<T> {
        let mut text = self.run(&[&["--output=json"], arguments].concat())?;
        // An error can quote encrypted bytes.
        text.retain(|character| !character.is_control());
        // After a failed write, pgBackRest ends its output early, and still exits with 0.
        serde_json::from_str(&text).context("the answer of pgBackRest is incomplete")
    }

    /// The index. An unreadable repository is a state of it, not an error.
    pub fn info(&self) -> Result<Info> {
        self.json::<Vec<Info>>(&["info"])?.pop().context("pgBackRest knows no stanza")
    }

    /// The entries of a directory, by name. A missing one is empty.
    pub fn list(&self, directory: &str) -> Result<BTreeMap<String, Entry>> {
        self.entries(&["repo-ls", directory])
    }

    /// The files below a directory, by path.
    pub fn files(&self, directory: &str) -> Result<BTreeMap<String, Entry>> {
        let mut entries = self.entries(&["--recurse", "repo-ls", directory])?;
        entries.retain(|_, entry| entry.is_file());
        Ok(entries)
    }

    fn entries(&self, arguments: &[&str]) -> Result<BTreeMap<String, Entry>> {
        let arguments: Vec<&str> = arguments.iter().copied().filter(|word| !word.is_empty()).collect();
        let mut entries: BTreeMap<String, Entry> = self.json(&arguments)?;
        entries.remove(".");
        Ok(entries)
    }

    /// One file, if it exists.
    pub fn file(&self, path: &str) -> Result<Option<Entry>> {
        Ok(self.json::<BTreeMap<String, Entry>>(&["repo-ls", path])?.remove(".").filter(Entry::is_file))
    }

    /// True if the repository has the directories of pgBackRest.
    pub fn is_used(&self) -> Result<bool> {
        Ok(self.list("")?.keys().any(|name| name == "archive" || name == "backup"))
    }

    pub fn has_manifest(&self, backup: &str) -> Result<bool> {
        Ok(self.file(&format!("backup/multigres/{backup}/backup.manifest"))?.is_some())
    }

    /// Copies a file of the archive, as it is. False if the archive lacks it.
    pub fn get(&self, file: WalFile, target: &Path) -> Result<bool> {
        let arguments = ["--no-archive-async", "archive-get", &file.to_string(), &target.to_string_lossy()];
        match self.run(&arguments) {
            Err(error) if code_of(&error) == Some(1) => Ok(false),
            fetched => fetched.map(|_| true),
        }
    }

    /// Archives a file of the data.
    pub fn push(&self, file: WalFile) -> Result<()> {
        self.run(&["--no-archive-async", "archive-push", &data::path_of(file).to_string_lossy()]).map(drop)
    }

    /// Creates the repository. The histories of the data were not archived there when their timelines began.
    pub fn create(&self) -> Result<()> {
        self.run(&["stanza-create"])?;
        data::histories()?.into_iter().try_for_each(|history| self.push(history))
    }

    /// Reads a backup again, and those that it builds on. Returns the findings, if one is damaged.
    pub fn verify(&self, backup: &str) -> Result<Option<String>> {
        // It exits with 0 whatever it finds, and has no JSON.
        let report = self.run(&[&format!("--set={backup}"), "--output=text", "--verbose", "verify"])?;
        let findings = report.lines().filter_map(|line| line.trim_start().strip_prefix("backup: "));
        let (valid, others): (Vec<&str>, Vec<&str>) =
            findings.partition(|line| line.contains("status: valid"));
        let is_valid = valid.iter().any(|line| line.starts_with(&format!("{backup},")))
            && !others
                .iter()
                .any(|line| line.contains("status: invalid") || line.contains("status: manifest"));
        Ok((!is_valid).then(|| others.join("; ")))
    }

    /// Removes one backup, and no WAL.
    pub fn expire(&self, backup: &str) -> Result<()> {
        self.run(&[&format!("--set={backup}"), KEEPS_WAL, "expire"]).map(drop)
    }
}

/// A setting in the file of the pooler.
pub fn configured(name: &str) -> Result<Option<String>> {
    let value = |line: &str| Some(line.strip_prefix(name)?.trim_start().strip_prefix('=')?.trim().to_owned());
    Ok(BACKUP_SETTINGS.text()?.lines().find_map(value))
}

/// The name of a new backup, from the log of `pgbackrest backup`.
pub fn new_label(log: &str) -> Option<String> {
    log.lines()
        .rev()
        .find_map(|line| line.split_once("new backup label = "))
        .map(|(_, label)| label.to_owned())
}

pub fn succeeded(ended: Ended) -> Result<Ended> {
    if ended.code == 0 {
        return Ok(ended);
    }
    let cause =
        cause(&ended.said()).unwrap_or_else(|| format!("pgBackRest has ended with code {}", ended.code));
    Err(Failure { code: ended.code, cause }.into())
}

/// The errors in an output of pgBackRest, and the code of a bucket's answer.
pub fn cause(output: &str) -> Option<String> {
    fn part(line: &str) -> Option<&str> {
        let code = || line.split_once("<Code>")?.1.split_once("</Code>").map(|(code, _)| code);
        let error = || line.split_once("ERROR: [")?.1.split_once("]: ").map(|(_, error)| error);
        error().or_else(code).map(|part| part.trim_end_matches(':'))
    }
    let mut parts: Vec<&str> = output.lines().filter_map(part).collect();
    parts.dedup();
    (!parts.is_empty()).then(|| parts.join(" "))
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_cause_of_a_failure_is_one_line() {
        let output = "P00 INFO: begin\nP00  ERROR: [039]: HTTP request failed with 403 (Forbidden):\n  x-request-id: 17\n  \
                      <Error><Code>AccessDenied</Code></Error>\nERROR: ld.so: ignored";
        assert_eq!(super::cause(output).unwrap(), "HTTP request failed with 403 (Forbidden) AccessDenied");
        assert_eq!(super::cause("P00 WARN: a"), None);
    }
}
