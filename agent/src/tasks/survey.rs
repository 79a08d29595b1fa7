//! Lists the repository, and the WAL of this primary.
//!
//! Backups and full directories of WAL do not change. So a file remembers them, and each survey lists only some of them again.

mod turns;

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::os::unix::ffi::OsStringExt;
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::Result;
use multigres_agent::calls::{BackupFiles, Contents, Coverage, Listing, Place, Recheck};
use multigres_agent::info::Info;
use multigres_agent::wal::{History, WalFile, WalFiles};

use self::turns::{Directory, Item, Memory, Plan};
use super::told;
use crate::paths::at;
use crate::postgres::data::{self, Control};
use crate::repository::archive::{self, ROOT};
use crate::repository::{Repository, configured};
use crate::system::files::Files;
use crate::system::{in_parallel, variable};

/// The time for the WAL before the newest backup. The rest is left to later surveys.
const FOR_OLD_WAL: Duration = Duration::from_mins(1);

pub fn run(repository: Repository, directory: &Path, timeline: u32, recheck: Recheck) -> Result<Listing> {
    let mut repository = repository.with("IO_TIMEOUT", "15");
    // The next pod gets the key that the Secret has now, so that one must open the repository.
    let key = at("/var/run/secrets/encryption/key");
    if key.has()? {
        repository = repository.with("REPO1_CIPHER_PASS", OsString::from_vec(key.bytes()?));
    }
    let place = Place {
        path: configured("repo1-path")?,
        bucket: configured("repo1-s3-bucket")?,
        region: configured("repo1-s3-region")?,
        endpoint: configured("repo1-s3-endpoint")?,
        volume: variable("BACKUP_VOLUME"),
    };
    let system = Control::read()?.get("Database system identifier")?;
    let ancestors = if timeline == 1 { History::new() } else { data::history(WalFile::history(timeline))? };
    let [queued, kept] = ["ready", "done"].map(data::with_status);
    let (queued, kept) = (WalFiles::from_iter(queued?), WalFiles::from_iter(kept?));
    let info = told(repository.info());
    let survey = Survey { repository, recheck, memory: &directory.join(".listed.json") };
    let list = |info: &Info| told(survey.contents(info, &format!("{place:?} {system} {timeline}")));
    let contents = info.as_ref().map_err(String::clone).and_then(list);
    Ok(Listing { place, system, ancestors, queued, kept, info, contents })
}

struct Survey<'a> {
    repository: Repository,
    recheck: Recheck,
    memory: &'a Path,
}

/// The findings about one item.
#[derive(Clone)]
struct Found {
    bytes: u64,
    /// True for a backup with its manifest, and for a directory with all of its segments.
    is_whole: bool,
    files: WalFiles,
}

impl Survey<'_> {
    fn contents(&self, info: &Info, source: &str) -> Result<Contents> {
        // This has the time of archive.info, at which the repository was created.
        let root = self.repository.list(ROOT)?;
        let identity = format!("{source} {root:?}");
        // The index does not tell if the directory of a backup exists.
        let present = self.repository.list("backup/multigres")?;
        let (mut directories, mut runs) = (Vec::new(), Vec::new());
        for version in root.keys().filter(|name| archive::is_version(name)) {
            let names: Vec<String> =
                self.repository.list(&format!("{ROOT}/{version}"))?.into_keys().rev().collect();
            runs.extend(
                names.iter().filter_map(|name| WalFile::parse(name)).map(|history| (history, history)),
            );
            directories.extend(Directory::among(version, names));
        }
        let mut memory: Memory = serde_json::from_slice(&self.memory.bytes()?).unwrap_or_default();
        memory.keep(&identity, |item| match item {
            Item::Backup(label) => present.contains_key(label),
            Item::Directory(directory) => directory.earlier.is_some() && directories.contains(directory),
        });
        let (found, coverage) = loop {
            let plan = memory.plan(info, &directories, self.recheck);
            let (found, is_partial) = self.list(&plan)?;
            // What has changed one item may have changed all.
            let is_same = |(item, bytes): &(Item, u64)| {
                found.iter().any(|(it, now)| it == item && now.is_whole && now.bytes == *bytes)
            };
            if plan.known.is_empty() || plan.due.iter().all(is_same) {
                let coverage = Coverage {
                    is_partial,
                    proves_restore: plan.known.is_empty() || self.recheck == Recheck::Restore,
                };
                let known = plan.known.into_iter().map(|(item, bytes)| {
                    (item.clone(), Found { bytes, is_whole: true, files: item.segments() })
                });
                break (known.chain(found).collect::<Vec<_>>(), coverage);
            }
            memory.items.clear();
            self.memory.remove()?;
        };
        memory.items = found
            .iter()
            .filter(|(_, found)| found.is_whole)
            .map(|(item, found)| (item.clone(), found.bytes))
            .collect();
        self.memory.replace(serde_json::to_vec(&memory)?)?;

        let (mut backups, mut archived_bytes) = (BTreeMap::new(), 0);
        for (item, Found { bytes, is_whole, files }) in found {
            match item {
                Item::Backup(label) => {
                    backups.insert(label, BackupFiles { has_manifest: is_whole, bytes });
                }
                Item::Directory(_) => archived_bytes += bytes,
            }
            runs.extend(files.0);
        }
        let is_volume = configured("repo1-type")?.as_deref() == Some("posix");
        let free =
            is_volume.then(|| super::backup_volume(15)).flatten().map(|space| space.room().cast_unsigned());
        Ok(Contents { backups, archived: runs.into(), archived_bytes, room: free, coverage })
    }

    /// Lists the items of a plan. True if old WAL is left.
    fn list(&self, plan: &Plan) -> Result<(Vec<(Item, Found)>, bool)> {
        let list = |items: &[Item]| in_parallel(items, |item| Ok((item.clone(), self.look_at(item)?)));
        let (mut found, began) = (list(&plan.needed)?, Instant::now());
        for batch in plan.old.chunks(64) {
            if self.recheck == Recheck::Expiry || began.elapsed() >= FOR_OLD_WAL {
                return Ok((found, true));
            }
            found.extend(list(batch)?);
        }
        Ok((found, false))
    }

    fn look_at(&self, item: &Item) -> Result<Found> {
        match item {
            Item::Backup(label) => {
                let files = self.repository.files(&format!("backup/multigres/{label}"))?;
                let bytes = files
                    .iter()
                    .filter(|(name, _)| !name.starts_with("backup.manifest"))
                    .map(|(_, file)| file.size)
                    .sum();
                Ok(Found {
                    bytes,
                    is_whole: files.contains_key("backup.manifest"),
                    files: WalFiles::default(),
                })
            }
            Item::Directory(Directory { version, name, .. }) => {
                let entries = self.repository.list(&format!("{ROOT}/{version}/{name}"))?;
                let files: WalFiles =
                    entries.keys().filter_map(|name| Some(archive::parse(name)?.0)).collect();
                Ok(Found {
                    bytes: entries.values().map(|file| file.size).sum(),
                    is_whole: files == item.segments(),
                    files,
                })
            }
        }
    }
}
