//! Reads the output of `survey.sh` and of `pgbackrest info`.

use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::jiff::Timestamp;
use multigres_crds::v1alpha1::MultiShardSpec;
use multigres_planner::backup::space::Space;
use multigres_planner::backup::survey::{Fault, Survey};
use multigres_planner::backup::wal::{Position, WalFile, WalFiles};
use multigres_planner::backup::{StoredBackup, mark_damaged, mark_lost};
use serde_json::Value;

use super::task::cause;

/// How much of a repository a survey has seen.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Coverage {
    /// True if WAL before the newest backup is left to the next survey. Its times are not offered until then.
    pub is_partial: bool,
    /// True if it has listed all that a new instance reads, and remembered none of it.
    pub proves_restore: bool,
}

/// Lines whose first word says what they describe.
#[derive(Clone, Copy)]
pub struct Listing<'a>(pub &'a str);

impl<'a> Listing<'a> {
    /// The survey, by a script that may have failed.
    pub fn survey(self, current: WalFile, has_failed: bool) -> Survey {
        let backups = self
            .backups()
            .and_then(|backups| if has_failed { Err(self.unusable()) } else { self.checked(backups) });
        let files = |key| WalFiles(self.pairs(key, WalFile::parse, WalFile::parse).collect());
        let bytes = |text: &str| text.parse().ok();
        Survey {
            fault: backups.as_ref().err().cloned(),
            backups: backups.unwrap_or_default(),
            current,
            ancestors: self.pairs("ancestor", |text| text.parse().ok(), Position::parse).collect(),
            archived: files("archived"),
            queued: files("queued"),
            kept: files("kept"),
            space: self.pairs("space", bytes, bytes).next().map(|(free, archive)| Space { free, archive }),
            ..Survey::default()
        }
    }

    /// How much the script has listed.
    pub fn coverage(self) -> Coverage {
        let has = |word: &str| self.values("coverage").any(|value| value == word);
        Coverage { is_partial: has("partial"), proves_restore: has("restore") }
    }

    /// True if the listed repository is that of a spec.
    pub fn is_of(self, shard: &MultiShardSpec) -> bool {
        let found = ["s3-bucket", "s3-region", "s3-endpoint", "path"].map(|key| self.values(key).next());
        let Some(s3) = &shard.backup.s3 else {
            return found[0].is_none() && self.values("volume").next() == shard.backup.volume_name();
        };
        let endpoint = s3.endpoint.clone().unwrap_or_else(|| format!("s3.{}.amazonaws.com", s3.region));
        let path = format!("/{}/multigres", shard.backup_prefix(s3));
        found == [&s3.bucket, &s3.region, &endpoint, &path].map(|value| Some(value.as_str()))
    }

    /// The backups, oldest first, without a first one that has failed its verification.
    pub fn backups(self) -> Result<Vec<StoredBackup>, Fault> {
        let info = self.values("info").find_map(|json| serde_json::from_str::<Value>(json).ok());
        let stanza = &info.ok_or_else(|| self.unusable())?[0];
        let status = &stanza["repo"][0]["status"];
        match status["code"].as_u64() {
            // With backups, without any, and with damaged pages in one.
            Some(0 | 2 | 6) => {}
            // Without its directory, and without its files.
            Some(1 | 3) => return Err(Fault::Missing),
            _ if status["message"]
                .as_str()
                .is_some_and(|it| it.contains("CryptoError") || it.contains("FormatError")) =>
            {
                let why = "its encryption key is wrong or missing, or its index is damaged; put the first key into the \
                           Secret of encryptionKeySecretRef, and delete the pods that started with another";
                return Err(Fault::Unusable(why.to_owned()));
            }
            _ => {
                // Further lines differ in each request to a bucket, and would change the status each time.
                let lines: Vec<&str> =
                    status["message"].as_str().unwrap_or_default().lines().take(2).collect();
                return Err(Fault::Unusable(cause(&lines.join(" "))));
            }
        }
        let all = |key: &str| stanza[key].as_array().into_iter().flatten();
        let system = all("db").next_back().and_then(|database| database["system-id"].as_u64());
        if self.values("system").any(|own| own.parse().ok() != system) {
            return Err(Fault::Unusable("it has the backups of another database".to_owned()));
        }
        Ok(all("backup").filter(|one| one["annotation"]["unreadable"].is_null()).filter_map(backup).collect())
    }

    /// Marks the lost and the damaged backups. Fails unless the files of each were listed.
    fn checked(self, mut backups: Vec<StoredBackup>) -> Result<Vec<StoredBackup>, Fault> {
        let labels = |answer: &str| -> BTreeSet<String> {
            self.values("manifest").filter_map(|line| line.strip_suffix(answer)).map(str::to_owned).collect()
        };
        let (found, missing) = (labels(" ."), labels(" missing"));
        let stored: BTreeMap<String, u64> =
            self.pairs("stored", |id| Some(id.to_owned()), |bytes| bytes.parse().ok()).collect();
        let is_known = |id: &String| missing.contains(id) || (found.contains(id) && stored.contains_key(id));
        if let Some(unknown) = backups.iter().find(|one| !is_known(&one.id)) {
            return Err(Fault::Unusable(format!("the files of backup {} cannot be checked", unknown.id)));
        }
        mark_lost(&mut backups, missing);
        mark_damaged(&mut backups, &stored);
        Ok(backups)
    }

    fn unusable(self) -> Fault {
        Fault::Unusable(cause(self.0))
    }

    fn values(self, key: &str) -> impl Iterator<Item = &'a str> {
        crate::fields::values(self.0, key)
    }

    fn pairs<A, B>(
        self,
        key: &str,
        first: fn(&str) -> Option<A>,
        second: fn(&str) -> Option<B>,
    ) -> impl Iterator<Item = (A, B)> {
        self.values(key)
            .map(str::split_whitespace)
            .filter_map(move |mut words| first(words.next()?).zip(second(words.next()?)))
    }
}

fn backup(backup: &Value) -> Option<StoredBackup> {
    let text = |pointer| backup.pointer(pointer)?.as_str();
    Some(StoredBackup {
        id: text("/label")?.to_owned(),
        job: text("/annotation/job_id").unwrap_or_default().to_owned(),
        complete: backup["error"] != true,
        is_lost: false,
        is_damaged: false,
        prior: text("/prior").map(str::to_owned),
        size: backup["info"]["size"].as_u64()?,
        stored_size: backup["info"]["repository"]["delta"].as_u64()?,
        timeline: WalFile::parse(text("/archive/stop")?)?.timeline,
        start: Position::parse(text("/lsn/start")?)?,
        stop: Position::parse(text("/lsn/stop")?)?,
        // pgBackRest compares whole seconds, and wants a backup that has stopped before the target.
        ended: Timestamp::from_second(backup["timestamp"]["stop"].as_i64()?.checked_add(1)?).ok()?,
        from_primary: text("/annotation/pooler_type") == Some("PRIMARY"),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_script_lists_runs_of_complete_files() {
        let script = include_str!("../../../pod/live/backups/survey.sh").split_once("with_status").unwrap().0;
        let (sum, name) = ("a".repeat(40), |segment| WalFile { timeline: 1, segment: Some(segment) });
        let suffixes = [
            "-SUM.zst",
            "-SUM",
            "-SUM.zst.pgbackrest.tmp",
            ".partial-SUM.zst",
            ".00000028.backup",
            "-SUM.gz",
        ];
        let files = (255..)
            .zip(suffixes)
            .map(|(at, suffix)| format!("17-1/x/{}{}", name(at), suffix.replace("SUM", &sum)));
        let mut bash = std::process::Command::new("bash");
        bash.args(["-c", &format!(r#"{script} printf '%s\n' "$@" | runs archived"#), "survey"]);
        let output = bash.args(files).arg("17-1/00000002.history").output().unwrap().stdout;
        let archived = Listing(str::from_utf8(&output).unwrap()).survey(name(0), false).archived;
        let history = WalFile::history(2);
        assert_eq!(
            archived,
            WalFiles([(name(255), name(256)), (name(260), name(260)), (history, history)].into())
        );
    }
}
