//! Judges what an agent has found in a repository.

use k8s_openapi::jiff::Timestamp;
use multigres_agent::calls::{Contents, Listing, Place};
use multigres_agent::info::{Backup, Info, State};
use multigres_crds::v1alpha1::MultiShardSpec;
use multigres_planner::backup::space::Space;
use multigres_planner::backup::survey::{Fault, Survey};
use multigres_planner::backup::wal::{Position, WalFile};
use multigres_planner::backup::{StoredBackup, mark_damaged, mark_lost};

use crate::build::repository::endpoint;

/// The survey of a primary that writes the segment `current`.
pub fn survey(found: Listing, shard: &MultiShardSpec, current: WalFile) -> Survey {
    let (backups, contents) = (usable(&found), found.contents.unwrap_or_default());
    Survey {
        is_former: !is_of(&found.place, shard),
        fault: backups.as_ref().err().cloned(),
        backups: backups.unwrap_or_default(),
        current,
        ancestors: found.ancestors.into_iter().collect(),
        archived: contents.archived,
        queued: found.queued,
        kept: found.kept,
        space: contents.room.map(|free| Space { free, archive: contents.archived_bytes }),
        ..Survey::default()
    }
}

fn usable(found: &Listing) -> Result<Vec<StoredBackup>, Fault> {
    let info = found.info.as_ref().map_err(|why| Fault::Unusable(why.clone()))?;
    let backups = backups(info)?;
    if info.db.last().map(|database| database.system_id) != Some(found.system) {
        return Err(Fault::Unusable("it has the backups of another database".to_owned()));
    }
    checked(backups, found.contents.as_ref().map_err(|why| Fault::Unusable(why.clone()))?)
}

/// True if a repository is that of a spec.
fn is_of(place: &Place, shard: &MultiShardSpec) -> bool {
    let Some(s3) = &shard.backup.s3 else {
        return place.bucket.is_none() && place.volume.as_deref() == shard.backup.volume_name();
    };
    let path = format!("/{}/multigres", shard.backup_prefix(s3));
    [&place.bucket, &place.region, &place.endpoint, &place.path].map(Option::as_ref)
        == [&s3.bucket, &s3.region, &endpoint(s3), &path].map(Some)
}

/// The backups, oldest first, without a first one that has failed its verification.
pub fn backups(info: &Info) -> Result<Vec<StoredBackup>, Fault> {
    match info.state() {
        State::WithBackups | State::WithoutBackups => Ok(info
            .backup
            .iter()
            .filter(|one| one.annotated("unreadable").is_none())
            .filter_map(backup)
            .collect()),
        State::Absent | State::WithoutIndex => Err(Fault::Missing),
        State::Undecipherable => {
            let why = "its encryption key is wrong or missing, or its index is damaged; put the first key into the \
                       Secret of encryptionKeySecretRef, and delete the pods that started with another";
            Err(Fault::Unusable(why.to_owned()))
        }
        State::Unreadable => {
            // Further lines differ in each request to a bucket, and would change the status each time.
            let lines: Vec<&str> = info.message().lines().take(2).collect();
            Err(Fault::Unusable(lines.join(" ").trim().chars().take(500).collect()))
        }
    }
}

/// Marks the lost and the damaged backups. Fails unless the files of each were listed.
fn checked(mut backups: Vec<StoredBackup>, contents: &Contents) -> Result<Vec<StoredBackup>, Fault> {
    if let Some(unknown) = backups.iter().find(|one| !contents.backups.contains_key(&one.id)) {
        return Err(Fault::Unusable(format!("the files of backup {} cannot be checked", unknown.id)));
    }
    let all = || contents.backups.iter();
    mark_lost(
        &mut backups,
        all().filter(|(_, files)| !files.has_manifest).map(|(id, _)| id.clone()).collect(),
    );
    mark_damaged(&mut backups, &all().map(|(id, files)| (id.clone(), files.bytes)).collect());
    Ok(backups)
}

fn backup(backup: &Backup) -> Option<StoredBackup> {
    Some(StoredBackup {
        id: backup.label.clone(),
        job: backup.job().to_owned(),
        complete: backup.is_complete(),
        is_lost: false,
        is_damaged: false,
        prior: backup.prior.clone(),
        size: backup.info.size,
        stored_size: backup.info.repository.delta,
        timeline: WalFile::parse(backup.archive.stop.as_ref()?)?.timeline,
        start: Position::parse(backup.lsn.start.as_ref()?)?,
        stop: Position::parse(backup.lsn.stop.as_ref()?)?,
        // pgBackRest compares whole seconds, and wants a backup that has stopped before the target.
        ended: Timestamp::from_second(backup.timestamp.stop?.checked_add(1)?).ok()?,
        from_primary: backup.annotated("pooler_type") == Some("PRIMARY"),
    })
}

#[cfg(test)]
mod tests;
