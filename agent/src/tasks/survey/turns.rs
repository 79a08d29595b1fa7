//! Decides which backups and directories of WAL a survey lists, and which it takes from its memory. Pure.

use std::collections::BTreeSet;

use multigres_agent::calls::Recheck;
use multigres_agent::info::Info;
use multigres_agent::wal::{WalFile, WalFiles};
use serde::{Deserialize, Serialize};

use crate::repository::archive::is_directory;

/// The numbers of known backups and directories that each survey lists again.
const BACKUPS_IN_TURN: usize = 16;
const DIRECTORIES_IN_TURN: usize = 32;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Item {
    Backup(String),
    Directory(Directory),
}

/// A directory of 256 segments. An expiry empties a part of the oldest one, or of one beside those that it removes. So one with
/// other neighbors counts as another.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Directory {
    pub version: String,
    pub name: String,
    pub earlier: Option<String>,
    later: Option<String>,
}

impl Directory {
    /// The directories among the names in that of a version, which come with the newest first.
    pub fn among(version: &str, mut names: Vec<String>) -> Vec<Self> {
        names.retain(|name| is_directory(name));
        let neighbor = |at: Option<usize>| names.get(at?).cloned();
        let directory = |(at, name): (usize, &String)| Self {
            version: version.to_owned(),
            name: name.clone(),
            earlier: neighbor(Some(at + 1)),
            later: neighbor(at.checked_sub(1)),
        };
        names.iter().enumerate().map(directory).collect()
    }
}

impl Item {
    /// The segments of a directory that is whole.
    pub fn segments(&self) -> WalFiles {
        let Self::Directory(Directory { name, .. }) = self else { return WalFiles::default() };
        WalFiles(
            WalFile::parse(&format!("{name}00000000"))
                .map(|first| (first, first.after(255)))
                .into_iter()
                .collect(),
        )
    }
}

/// The items that were whole, with their bytes. The one that was listed longest ago comes first.
#[derive(Default, Serialize, Deserialize)]
pub struct Memory {
    identity: String,
    pub items: Vec<(Item, u64)>,
}

#[derive(Debug, Default)]
pub struct Plan {
    /// The remembered items that are not listed.
    pub known: Vec<(Item, u64)>,
    /// The remembered items whose turn it is.
    pub due: Vec<(Item, u64)>,
    /// The items that are listed in any case.
    pub needed: Vec<Item>,
    /// The unknown WAL before the newest backup, the oldest last.
    pub old: Vec<Item>,
}

impl Memory {
    /// Forgets what may have changed. That is all, if the repository or the primary is another.
    pub fn keep(&mut self, identity: &str, lasts: impl Fn(&Item) -> bool) {
        let is_same = std::mem::replace(&mut self.identity, identity.to_owned()) == identity;
        self.items.retain(|(item, _)| is_same && lasts(item));
    }

    pub fn plan(&self, info: &Info, directories: &[Directory], recheck: Recheck) -> Plan {
        let newest = info.backup.last();
        let (label, is_thorough) = (newest.map_or("", |backup| &backup.label), recheck != Recheck::InTurn);
        let base = label.split('_').next().unwrap_or_default();
        // Without a backup, no WAL is needed.
        let start = newest.and_then(|backup| backup.archive.start.as_deref()?.get(..16));
        let is_recent = |directory: &Directory| start.is_some_and(|start| *directory.name >= *start);
        let (mut plan, mut counts) = (Plan::default(), [0, 0]);
        for (item, bytes) in &self.items {
            let is_due = match item {
                Item::Backup(name) if !info.backup.iter().any(|backup| backup.label == *name) => continue,
                Item::Backup(name) => {
                    counts[0] += 1;
                    let is_relied_on = is_thorough && (name.ends_with('F') || name.starts_with(base));
                    counts[0] <= BACKUPS_IN_TURN || name == label || name == base || is_relied_on
                }
                Item::Directory(directory) => {
                    counts[1] += 1;
                    counts[1] <= DIRECTORIES_IN_TURN || (is_thorough && is_recent(directory))
                }
            };
            if is_due { &mut plan.due } else { &mut plan.known }.push((item.clone(), *bytes));
        }
        let [known, due] =
            [&plan.known, &plan.due].map(|items| items.iter().map(|(item, _)| item).collect::<BTreeSet<_>>());
        let backups = info.backup.iter().map(|backup| Item::Backup(backup.label.clone()));
        plan.needed.extend(backups.filter(|item| !known.contains(item)));
        for (at, directory) in directories.iter().enumerate() {
            let item = Item::Directory(directory.clone());
            if !known.contains(&item) {
                let is_needed = at < DIRECTORIES_IN_TURN || due.contains(&item) || is_recent(directory);
                if is_needed { &mut plan.needed } else { &mut plan.old }.push(item);
            }
        }
        plan
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn a_large_repository_is_listed_in_turns_and_deletions_rely_on_no_memory() {
        let labels =
            (10..50).map(|number| format!("{number}F")).chain(["49F_1I", "49F_2I"].map(str::to_owned));
        let backup = |label| json!({"label": label, "archive": {"start": "000000010000003200000001"}});
        let info: Info = from_value(json!({"backup": Vec::from_iter(labels.map(backup))})).unwrap();
        let directories =
            Directory::among("17-1", (0..100).rev().map(|number| format!("00000001{number:08X}")).collect());
        let counts = |plan: &Plan| [plan.known.len(), plan.due.len(), plan.needed.len(), plan.old.len()];
        let first = Memory::default().plan(&info, &directories, Recheck::InTurn);
        assert_eq!(counts(&first), [0, 0, 42 + 50, 50]);

        let items = first.needed.into_iter().chain(first.old).map(|item| (item, 1)).collect();
        let mut memory = Memory { identity: "a".to_owned(), items };
        for (recheck, due) in
            [(Recheck::InTurn, 16 + 2 + 32), (Recheck::Expiry, 42 + 50), (Recheck::Restore, 42 + 50)]
        {
            assert_eq!(
                counts(&memory.plan(&info, &directories, recheck)),
                [142 - due, due, due, 0],
                "{recheck:?}"
            );
        }
        let mut unseen: BTreeSet<Item> = memory.items.iter().map(|(item, _)| item.clone()).collect();
        for _ in 0..4 {
            let plan = memory.plan(&info, &directories, Recheck::InTurn);
            unseen.retain(|item| !plan.needed.contains(item));
            memory.items = [plan.known, plan.due].concat();
        }
        assert!(unseen.is_empty(), "{unseen:?}");
        memory.keep("b", |_| true);
        assert!(memory.items.is_empty());
    }
}
