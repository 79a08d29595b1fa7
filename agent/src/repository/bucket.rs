//! Reads and writes marks with pgBackRest. Each error says what to do.

use std::time::{Duration, Instant};

use anyhow::{Context, Error, Result, anyhow};

use super::marks::Prefix;
use super::{Repository, configured};
use crate::paths::{CONTROL, DATA, VOLUME};
use crate::postgres::initdb;
use crate::system::files::Files;
use crate::system::programs::{Run, seconds};
use crate::system::variable;

pub struct Bucket {
    repository: Repository,
    path: String,
    opened: Instant,
}

impl Bucket {
    pub fn of(repository: &Repository) -> Result<Self> {
        let path = match variable("PGBACKREST_REPO1_PATH") {
            Some(path) => path,
            None => configured("repo1-path")?.context("the pooler has not configured the backups yet")?,
        };
        Ok(Self::at(repository.clone(), path))
    }

    pub fn at(repository: Repository, path: String) -> Self {
        Self { repository, path, opened: Instant::now() }
    }

    /// Writes an entry into a directory, and returns its name.
    ///
    /// Only the creation of a stanza writes a file in every version of pgBackRest. It needs a data directory.
    pub fn create(&self, place: &str, kind: &str) -> Result<String> {
        let work = tempfile::Builder::new().prefix("mark-").rand_bytes(10).tempdir_in(&*VOLUME);
        let work = work.context("the data volume cannot be written")?;
        let directory = work.path().to_string_lossy();
        let entry = format!("{kind}{}", directory.rsplit('-').next().unwrap_or_default());
        let mut data = DATA.to_string_lossy().into_owned();
        if !CONTROL.has()? {
            data = format!("{directory}/empty");
            initdb(&["--no-sync", "--no-locale", "--auth=reject", "--pgdata", &data])?.answer()?;
        }
        let path = format!("--repo1-path={}/{place}/{entry}", self.path);
        let options =
            [&path, &format!("--pg1-path={data}"), &format!("--lock-path={directory}"), "--no-online"];
        let created = self.repository.run(&[&options[..], &["stanza-create"]].concat());
        created.map(|_| entry).map_err(|error| unwritable(&error, &self.path))
    }
}

pub fn unreadable(cause: &Error) -> Error {
    anyhow!(
        "its bucket cannot be read: {cause:#}. Create the bucket, or correct the credentials or their permissions"
    )
}

pub fn unwritable(cause: &Error, place: &str) -> Error {
    anyhow!("its bucket cannot be written: {cause:#}. Allow the credentials to write to {place}")
}

pub fn undeletable(cause: &Error, place: &str) -> Error {
    anyhow!("its bucket refuses deletions: {cause:#}. Allow the credentials to delete in {place}")
}

impl Prefix for Bucket {
    fn place(&self) -> &str {
        &self.path
    }

    fn has_backups(&self) -> Result<bool> {
        self.repository.is_used().map_err(|error| unreadable(&error))
    }

    /// A bucket with versions may still list a directory whose files are deleted.
    fn used(&self, directory: &str) -> Result<Vec<String>> {
        let files = self.repository.files(directory).map_err(|error| unreadable(&error))?;
        let mut names: Vec<String> =
            files.keys().filter_map(|path| path.split('/').next()).map(str::to_owned).collect();
        names.dedup();
        Ok(names)
    }

    fn enter(&self, mark: &str, kind: &str) -> Result<String> {
        self.create(&format!("owner/{mark}"), kind)
    }

    fn remove(&self, path: &str) -> Result<()> {
        let removed = self.repository.run(&["--recurse", "repo-rm", path]);
        removed.map(drop).map_err(|error| undeletable(&error, &self.path))
    }

    fn time_of(&self, path: &str) -> Result<i64> {
        let file = self.repository.file(path).map_err(|error| unreadable(&error))?;
        let missing =
            || format!("the time of {path} cannot be read. Check what else deletes in {}", self.path);
        file.map(|file| file.time).with_context(missing)
    }

    fn last_archived(&self) -> Result<Option<i64>> {
        let newest = self.repository.within(seconds(30)).newest_archived();
        let newest = newest.map_err(|_| anyhow!("the archive cannot be listed. Make the bucket readable"))?;
        Ok(newest.map(|segment| segment.time))
    }

    fn wait(&self, time: Duration) -> Duration {
        std::thread::sleep(time);
        self.opened.elapsed()
    }
}
