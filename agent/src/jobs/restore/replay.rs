//! Fetches a backup, replays the WAL, and judges where that has ended.

mod log;

use std::time::{Duration, Instant};

use anyhow::{Context, Error, Result, anyhow, bail, ensure};
use multigres_agent::info::{Info, State};
use multigres_agent::settings::{Part, Target};
use multigres_agent::wal::{Position, WalFile};
use rustix::process::{WaitOptions, wait};

pub use self::log::Log;
use super::recovery::SILENCE;
use super::{Job, RESULT};
use crate::postgres::{data, server};
use crate::repository::{code_of, fetch};
use crate::system::files::Files;
use crate::system::outcome::Stop;
use crate::system::pause;

/// The options with which the data was fetched.
pub const FETCHED: &str = "fetched";
/// The segment that the replay must reach. It must get past one whose name ends with a plus.
pub const NEWEST: &str = "newest";
/// The last segment of the newest backup, with a plus.
const BACKED_UP: &str = "backed-up";
/// pgBackRest's codes for a wrong checksum and for a missing file.
const DAMAGED: [i32; 2] = [26, 55];
/// An instance pushes up to so many segments at once, and they arrive in any order.
const BATCH: u64 = 8;

/// The end of a replay.
#[derive(Debug, PartialEq, Eq)]
pub enum Ending {
    /// The data is promoted. The text says why later commits are lost, if they are.
    Promoted(Option<String>),
    /// The WAL ends before the target.
    Unreached,
    /// An older backup may work.
    Unusable(String),
    Failed(String),
}

/// The backups that can be restored, the newest first, and whether others are lost.
pub struct Sets {
    pub usable: Vec<String>,
    pub has_lost: bool,
}

impl Sets {
    /// The backup to name, because pgBackRest might choose a lost one.
    pub fn first(&self) -> Option<&str> {
        self.usable.first().filter(|_| self.has_lost).map(String::as_str)
    }
}

/// The options of `pgbackrest restore`.
fn options(target: &Target, set: Option<&str>) -> Vec<String> {
    let (type_, further) = match target {
        Target::End => ("default", vec![]),
        Target::Time(time) => ("time", vec![format!("--target={time}"), "--target-exclusive".to_owned()]),
        Target::Lsn(position) => ("lsn", vec![format!("--target={position}")]),
        // pgBackRest puts the name between quotes in the configuration of PostgreSQL, without escaping it.
        Target::Name(name) => {
            ("name", vec![format!("--target={}", name.replace('\\', r"\\").replace('\'', "''"))])
        }
        Target::Backup(label) => ("immediate", vec![format!("--set={label}")]),
    };
    let action = (*target != Target::End).then(|| "--target-action=promote".to_owned());
    [format!("--type={type_}")]
        .into_iter()
        .chain(further)
        .chain(action)
        .chain(set.map(|set| format!("--set={set}")))
        .collect()
}

impl Job {
    pub(super) fn info(&self) -> Result<Info> {
        let info = self.repository().info().context("the backups cannot be listed")?;
        // pgBackRest's own words would not name the key.
        ensure!(
            info.state() != State::Undecipherable,
            "the encryption key is wrong or missing, or the index is damaged; correct encryptionKeySecretRef, or its Secret"
        );
        Ok(info)
    }

    /// Restores the data to a target, and leaves the result.
    pub(super) fn recover(&self, target: &Target) -> Result<()> {
        self.info()?;
        let ending = match target {
            // A restore point may be older than the newest backup, and repositories do not list restore points.
            Target::Name(_) => {
                let mut ending = Ending::Failed("no backup can be read".to_owned());
                for set in self.sets()?.usable {
                    ending = self.replay(target, Some(&set))?;
                    if ending != Ending::Unreached {
                        break;
                    }
                }
                ending
            }
            // An older backup leads to the same data, because the replay must reach the newest segment.
            Target::End => {
                let sets = self.sets()?;
                let mut ending = self.replay(target, sets.first())?;
                for set in sets.usable.iter().skip(1) {
                    if matches!(ending, Ending::Unusable(_)) {
                        ending = self.replay(target, Some(set))?;
                    }
                }
                ending
            }
            _ => self.replay(target, None)?,
        };
        let until = Log::read(&self.server.log())?.last_commit();
        let part = |before: &str, text: Option<String>| text.map_or_default(|text| format!("{before}{text}"));
        let gap = match ending {
            Ending::Promoted(gap) => part(". Later commits are lost: ", gap),
            Ending::Unreached => bail!(
                "the WAL in the repository ends{} before the target",
                part(" at ", until.map(|it| it + ","))
            ),
            Ending::Unusable(why) | Ending::Failed(why) => bail!(why),
        };
        let silence = Some(self.state(SILENCE).text()?.trim_end().to_owned()).filter(|text| !text.is_empty());
        let set = fetch::fetched(&self.server.directory)?;
        self.state(RESULT).put(format!(
            "backup {set}{}{gap}{}\n",
            part(", WAL to ", until),
            part(". ", silence)
        ))
    }

    /// A backup is lost if it lacks its manifest, or builds on such a one.
    pub(super) fn sets(&self) -> Result<Sets> {
        let (mut usable, mut lost) = (Vec::new(), Vec::new());
        for backup in self.info()?.backup {
            let has_manifest = self.repository().has_manifest(&backup.label);
            let has_manifest = has_manifest
                .with_context(|| format!("the manifest of backup {} cannot be checked", backup.label))?;
            if has_manifest && backup.prior.is_none_or(|prior| !lost.contains(&prior)) {
                &mut usable
            } else {
                &mut lost
            }
            .push(backup.label);
        }
        if !lost.is_empty() {
            self.steps.say(&format!("these backups are missing: {}", lost.join(" ")));
            ensure!(!usable.is_empty(), "all backups are missing in the repository");
        }
        usable.reverse();
        Ok(Sets { usable, has_lost: !lost.is_empty() })
    }

    /// Fetches a backup or its missing part. Returns its damage, if a recovery should try an older one.
    pub(super) fn load(&self, target: &Target, set: Option<&str>) -> Result<Option<String>> {
        let options = options(target, set);
        let note = format!("{}\n", options.join(" "));
        if self.state(FETCHED).text()? != note {
            self.state(FETCHED).remove().and(self.server.log().remove())?;
            match self
                .repository()
                .fetch(&self.server.directory, &options.iter().map(String::as_str).collect::<Vec<_>>())
            {
                Ok(_) => self.note_newest().and_then(|()| self.state(FETCHED).put(note))?,
                Err(error)
                    if self.is_recovery() && code_of(&error).is_some_and(|code| DAMAGED.contains(&code)) =>
                {
                    return Ok(Some(format!("the backup is damaged: {error}")));
                }
                Err(error) => return Err(self.explain(&error)),
            }
        }
        self.check_request().map(|()| None)
    }

    /// pgBackRest treats an unreadable repository as empty, and logs the cause as a warning. Another attempt may then work.
    fn explain(&self, error: &Error) -> Error {
        let log = self.state(fetch::LOG).tail(1 << 16).unwrap_or_default();
        let cause = |line: &str| {
            let (kind, cause) = line.trim_start().split_once("Error: ")?;
            kind.chars().all(|letter| letter.is_ascii_alphabetic()).then(|| cause.to_owned())
        };
        match log.lines().rev().find_map(cause) {
            Some(cause) => anyhow!("{error:#} ({cause})"),
            None => Stop { code: code_of(error).unwrap_or(1), why: format!("{error:#}") }.into(),
        }
    }

    /// The source continues to archive. The replay must reach at least the segment that is the newest now. It must get past the
    /// last one of each backup, which may have been deleted with that backup.
    pub(super) fn note_newest(&self) -> Result<()> {
        let info = self.info()?;
        let backed_up =
            info.backup.iter().filter_map(|backup| Some(format!("{}+", backup.archive.stop.as_ref()?))).max();
        let newest = info.archive.into_iter().filter_map(|archive| archive.max).max().max(backed_up.clone());
        self.state(NEWEST)
            .put(newest.unwrap_or_default())
            .and(self.state(BACKED_UP).put(backed_up.unwrap_or_default()))
    }

    /// Starts the server, and waits until its recovery has finished. False if it exits first. The retention of the source waits
    /// while this prints progress.
    pub(super) fn is_recovered(&self, further: &[(&str, &str)]) -> Result<bool> {
        let (mut told, mut since) = (None, Instant::now());
        if self.with_options(further, |options| self.server.start(options))? {
            while server::runs()? {
                if server::is_ready()? {
                    return Ok(true);
                } else if since.elapsed() >= Duration::from_mins(1) {
                    let segment = Log(self.server.log().tail(1 << 17)?).last_restored();
                    if let Some(segment) = segment.filter(|segment| told.as_ref() != Some(segment)) {
                        self.steps.say(&format!("replays {}", told.insert(segment)));
                    }
                    since = Instant::now();
                }
                // The first process of a container inherits one process for each segment that is fetched ahead.
                while let Ok(Some(_)) = wait(WaitOptions::NOHANG) {}
                pause(50);
            }
        }
        Ok(false)
    }

    fn replay(&self, target: &Target, set: Option<&str>) -> Result<Ending> {
        if let Some(damage) = self.load(target, set)? {
            return Ok(Ending::Unusable(damage));
        }
        let (runs, log) = (self.is_recovered(&[])?, Log::read(&self.server.log())?);
        let ending = match (runs, target) {
            (true, Target::End) => self.judge_end(log.unread())?,
            (true, _) => log.unread().map_or(Ending::Promoted(None), Ending::Failed),
            (false, _) => log.ending(self.is_recovery()),
        };
        if !matches!(ending, Ending::Promoted(_)) {
            self.state(FETCHED).remove()?;
        }
        Ok(ending)
    }

    /// Judges a recovery without a target that has promoted the data.
    fn judge_end(&self, unread: Option<String>) -> Result<Ending> {
        // The last line of the new timeline's history has the previous timeline, and the position at which it has ended.
        let history = data::history(data::histories()?.pop().context("the promotion has left no history")?)?;
        let (&timeline, &at) = history.last_key_value().context("the history of the promotion is empty")?;
        let last = WalFile { timeline, segment: Some(at.segment()) };
        let [newest, backed_up] = [NEWEST, BACKED_UP].map(|name| self.state(name).text());
        let (newest, backed_up) = (newest?, backed_up?);
        let end = End { at, last, newest: newest.trim(), backed_up: backed_up.trim(), unread };
        let accepted = match &self.settings.part {
            Part::Recover { accepted_gap, .. } => Some(accepted_gap.as_deref()),
            _ => None,
        };
        Ok(end.judge(accepted, || self.lacks_next(last).unwrap_or(false)))
    }

    /// True if the archive is known to lack a segment or the next one.
    fn lacks_next(&self, last: WalFile) -> Result<bool> {
        let has = |segment| self.repository().get(segment, &self.state("probe"));
        Ok(!self.is_full("")? && (!has(last)? || !has(last.after(1))?))
    }
}

/// The end of a replay without a target.
struct End<'a> {
    at: Position,
    last: WalFile,
    newest: &'a str,
    backed_up: &'a str,
    /// The reason why WAL was not replayed.
    unread: Option<String>,
}

impl End<'_> {
    /// `accepted` is None unless a shard comes back, and then has the position from which its user gives up all commits.
    #[expect(clippy::option_option, reason = "both levels have a meaning")]
    fn judge(self, accepted: Option<Option<&str>>, lacks_next: impl FnOnce() -> bool) -> Ending {
        let Self { at, last, newest, backed_up, unread } = self;
        // Names begin with the timeline. PostgreSQL finds no timeline after one whose history file is missing.
        let why = match unread {
            _ if newest.is_empty() => {
                return Ending::Failed(
                    unread.unwrap_or_else(|| "the WAL in the repository cannot be listed".to_owned()),
                );
            }
            Some(unread) => unread,
            None if *newest <= *last.to_string() => return Ending::Promoted(None),
            None => {
                let why = format!(
                    "WAL is missing from {at} on, although there is a later segment, {}",
                    newest.trim_end_matches('+')
                );
                // The archive has only a few later segments, which no backup needs.
                let is_last_batch = !backed_up.is_empty()
                    && *backed_up <= *last.to_string()
                    && *newest <= *last.after(BATCH).to_string();
                if accepted.is_some() && is_last_batch && lacks_next() {
                    return Ending::Promoted(Some(why));
                }
                why
            }
        };
        match accepted {
            None => Ending::Failed(why),
            Some(position) if position == Some(&at.to_string()) => Ending::Promoted(Some(why)),
            Some(_) => Ending::Failed(format!(
                "{why}. Bring it back, or give up all later commits with backup.acceptGapAt: {at}"
            )),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_replay_counts_only_if_it_has_reached_the_newest_segment_or_its_gap_is_accepted() {
        let name = |text: &str| match text.split_once(' ') {
            Some((timeline, rest)) => format!("{timeline:0>8}00000000000000{rest}"),
            None => String::new(),
        };
        let (restore, recovery) = (None, Some(None));
        for (newest, backed_up, unread, accepted, lacks_next, expected) in [
            ("2 05", "2 03+", None, restore, false, "Promoted(None)"),
            ("1 09", "1 03+", None, restore, false, "Promoted(None)"),
            ("", "", None, recovery, true, "Failed(\"the WAL in the repository cannot be listed"),
            ("2 05", "2 03+", Some("damaged"), restore, false, "Failed(\"damaged\")"),
            ("2 05+", "2 05+", None, restore, true, "Failed(\"WAL is missing from 0/5000100 on"),
            ("3 05", "2 03+", None, restore, true, "Failed(\"WAL is missing"),
            ("2 0D", "2 03+", None, restore, true, "Failed(\"WAL is missing"),
            ("2 0D", "2 03+", None, recovery, true, "Promoted(Some(\"WAL is missing"),
            ("2 0D", "2 03+", None, recovery, false, "acceptGapAt: 0/5000100"),
            ("2 0E", "2 03+", None, recovery, true, "acceptGapAt"),
            ("2 0D", "2 05+", None, recovery, true, "acceptGapAt"),
            ("2 0D", "2 03+", Some("damaged"), recovery, true, "damaged. Bring it back"),
            ("2 0E", "2 03+", None, Some(Some("0/5000100")), false, "Promoted(Some("),
            ("2 0E", "2 03+", Some("damaged"), Some(Some("0/5000100")), false, "Promoted(Some(\"damaged"),
            ("2 0E", "2 03+", None, Some(Some("0/4000100")), false, "acceptGapAt: 0/5000100"),
        ] {
            let (at, last) = (Position(0x0500_0100), WalFile { timeline: 2, segment: Some(5) });
            let end = End {
                at,
                last,
                newest: &name(newest),
                backed_up: &name(backed_up),
                unread: unread.map(str::to_owned),
            };
            let found = format!("{:?}", end.judge(accepted, || lacks_next));
            assert!(found.contains(expected), "{newest} {backed_up} {unread:?} {accepted:?}: {found}");
        }
    }

    #[test]
    fn a_target_becomes_options_of_pgbackrest() {
        for (target, expected) in [
            (Target::End, "--type=default"),
            (
                Target::Time("t".to_owned()),
                "--type=time --target=t --target-exclusive --target-action=promote",
            ),
            (Target::Lsn("0/1".to_owned()), "--type=lsn --target=0/1 --target-action=promote"),
            (Target::Name(r"it's \".to_owned()), r"--type=name --target=it''s \\ --target-action=promote"),
            (Target::Backup("1F".to_owned()), "--type=immediate --set=1F --target-action=promote"),
        ] {
            assert_eq!(options(&target, None).join(" "), expected);
        }
    }
}
