//! Calls to poolers about backups: take, find, list and expire them, and check the archive.
//!
//! A pooler does only one thing at a time. While it takes a backup, all other calls that change something wait, even
//! those of an orchestrator that needs it for a failover. It aborts the backup as soon as the caller stops waiting.

use std::collections::BTreeMap;
use std::time::Duration;

use multigres_planner::backup::limit::LONGEST_BACKUP;
use multigres_planner::backup::{Expiry, StoredBackup};
use tonic::Code;

use super::proto::multigres::backup_metadata::Status;
use super::proto::multigres::{
    BackupMetadata, BackupRequest, BackupResponse, ExpireBackupsRequest, ExpireBackupsResponse,
    GetBackupsRequest, GetBackupsResponse, Id, MultiPooler, PoolerType,
};
use super::registered::Registered;
use super::rpc::BOUND;
use super::{Error, sql};

/// Longest duration of an expiration. Multigres v0.1.0 limits it to 10 minutes, and lists the backups before and
/// after.
const EXPIRE: Duration = Duration::from_mins(12);
/// Longest duration of a list, which pgBackRest reads from the repository.
const LIST: Duration = Duration::from_secs(35);
/// The highest retention that pgBackRest accepts.
const ALL: &str = "9999999";

/// Names of a method of the poolers' manager, in v0.1.0 and in later versions.
macro_rules! of_manager {
    ($method:literal) => {
        [
            concat!("/multipoolermanager.MultiPoolerManager/", $method),
            concat!("/multipoolermanager.MultipoolerManager/", $method),
        ]
    };
}
const BACKUP: [&str; 2] = of_manager!("Backup");
const GET_BACKUPS: [&str; 2] = of_manager!("GetBackups");
const EXPIRE_BACKUPS: [&str; 2] = of_manager!("ExpireBackups");

/// Returns one row with the last segment that could not be archived, if none was archived since.
const FAILED_SEGMENT: &str = "select last_failed_wal from pg_catalog.pg_stat_archiver \
     where last_failed_time operator(pg_catalog.>) coalesce(last_archived_time, '-infinity')";

/// A request to take a backup.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BackupOrder {
    /// The pooler.
    pub pooler: Id,
    /// True if the pooler may be the primary.
    pub from_primary: bool,
    /// Type of the backup, as in the API.
    pub type_: &'static str,
    /// ID by which the backup can be found later.
    pub job: String,
}

/// Makes a pooler take a backup. Returns its id after the verification.
pub async fn back_up(pooler: &Registered<MultiPooler>, order: &BackupOrder) -> Result<String, Error> {
    let request = BackupRequest {
        force_primary: order.from_primary,
        r#type: order.type_.to_owned(),
        job_id: order.job.clone(),
        // Read the data from the standby. Without this option, pgBackRest reads that of the primary. Primaries ignore
        // it.
        overrides: [("backup_standby".to_owned(), "y".to_owned())].into(),
    };
    let response: BackupResponse = pooler.peer()?.call_any_within(&BACKUP, request, LONGEST_BACKUP).await?;
    Ok(response.backup_id)
}

/// The newest backup of a job, if there is one. Waits until the pooler has finished its current work.
///
/// The method `GetBackupByJobId` of Multigres v0.1.0 finds nothing if it cannot read the repository. The backup
/// would then be taken twice. A list shows the difference, because every shard has at least the backup that it was
/// created from.
pub async fn find(pooler: &Registered<MultiPooler>, job: &str) -> Result<Option<StoredBackup>, Error> {
    let backups = list(pooler).await?;
    if backups.is_empty() {
        let (address, why) = (pooler.hostname.clone(), "the repository cannot be read".to_owned());
        return Err(Error::Refused { address, code: Code::Unavailable, why });
    }
    Ok(backups.into_iter().rfind(|backup| backup.job == job))
}

/// The backups of a pooler's shard, oldest first.
pub async fn list(pooler: &Registered<MultiPooler>) -> Result<Vec<StoredBackup>, Error> {
    let request = GetBackupsRequest { limit: 0 };
    let response: GetBackupsResponse = pooler.peer()?.call_any_within(&GET_BACKUPS, request, LIST).await?;
    Ok(response.backups.into_iter().map(StoredBackup::from).collect())
}

/// Makes a pooler expire backups, and WAL that no remaining backup needs. Returns the ids of the removed backups.
pub async fn expire(pooler: &Registered<MultiPooler>, expiry: &Expiry) -> Result<Vec<String>, Error> {
    let request = ExpireBackupsRequest { overrides: options(expiry) };
    let response: ExpireBackupsResponse =
        pooler.peer()?.call_any_within(&EXPIRE_BACKUPS, request, EXPIRE).await?;
    Ok(response.expired_backup_ids)
}

/// The WAL segment that a primary fails to archive, if there is one.
pub async fn failed_segment(primary: &Registered<MultiPooler>) -> Result<Option<String>, Error> {
    sql::execute(primary, FAILED_SEGMENT.to_owned(), BOUND).await
}

/// Options of `pgbackrest expire`.
fn options(expiry: &Expiry) -> BTreeMap<String, String> {
    let options = match expiry {
        Expiry::Beyond { full, differential } => vec![
            ("repo1_retention_full", full.to_string()),
            ("repo1_retention_diff", differential.to_string()),
        ],
        // pgBackRest also removes WAL that is older than the retention in its configuration, which is 7 full backups in
        // Multigres v0.1.0. A database that keeps more could no longer be restored to every moment.
        Expiry::Backup(id) => vec![("set", id.clone()), ("repo1_retention_archive", ALL.to_owned())],
    };
    options.into_iter().map(|(name, value)| (name.to_owned(), value)).collect()
}

impl From<BackupMetadata> for StoredBackup {
    fn from(backup: BackupMetadata) -> Self {
        Self {
            complete: backup.status() == Status::Complete,
            from_primary: backup.pooler_type() == PoolerType::Primary,
            id: backup.backup_id,
            job: backup.job_id,
            size: backup.backup_size_bytes,
            stop_lsn: backup.final_lsn,
            pooler: backup.multipooler_id,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::{Arc, OnceLock};

    use axum::Router;
    use axum::body::Bytes;
    use axum::routing::post;
    use prost::Message;

    use super::super::testing::{reply, serve};
    use super::*;

    /// The request that a server has received.
    #[derive(Clone, Default)]
    struct Asked(Arc<OnceLock<Vec<u8>>>);

    impl Asked {
        fn message<M: Message + Default>(&self) -> M {
            // Skip the five bytes of gRPC's frame header.
            M::decode(&self.0.get().unwrap()[5..]).unwrap()
        }
    }

    /// A pooler that implements one method.
    async fn pooler(method: &str, answer: impl Message) -> (Registered<MultiPooler>, Asked) {
        let (asked, answer) = (Asked::default(), answer.encode_to_vec());
        let noted = asked.clone();
        let answers = post(async move |request: Bytes| {
            noted.0.set(request.to_vec()).unwrap();
            reply(&answer)
        });
        (serve(Router::new().route(method, answers)).await, asked)
    }

    fn metadata(status: Status) -> BackupMetadata {
        BackupMetadata {
            status: status.into(),
            backup_id: "20261130-020003F".to_owned(),
            final_lsn: "0/3000100".to_owned(),
            job_id: "job".to_owned(),
            backup_size_bytes: 42,
            multipooler_id: "ke5e55qe-1".to_owned(),
            pooler_type: PoolerType::Replica.into(),
        }
    }

    #[tokio::test]
    async fn a_backup_is_requested_with_its_job_id() {
        for (method, from_primary) in BACKUP.into_iter().zip([false, true]) {
            let answer = BackupResponse { backup_id: "20261130-020003F".to_owned() };
            let (pooler, asked) = pooler(method, answer).await;
            let order =
                BackupOrder { pooler: Id::default(), from_primary, type_: "full", job: "job".to_owned() };
            assert_eq!(back_up(&pooler, &order).await.unwrap(), "20261130-020003F");
            let request: BackupRequest = asked.message();
            assert_eq!((request.r#type.as_str(), request.job_id.as_str()), ("full", "job"));
            assert_eq!(request.force_primary, from_primary);
            assert_eq!(request.overrides["backup_standby"], "y");
        }
    }

    #[tokio::test]
    async fn a_backup_is_found_by_its_job_id() {
        let stored = |id: &str, job: &str| {
            let (backup_id, job_id) = (id.to_owned(), job.to_owned());
            BackupMetadata { backup_id, job_id, ..metadata(Status::Complete) }
        };
        let expected = StoredBackup {
            id: "20261130-020003F".to_owned(),
            job: "job".to_owned(),
            complete: true,
            size: 42,
            stop_lsn: "0/3000100".to_owned(),
            pooler: "ke5e55qe-1".to_owned(),
            from_primary: false,
        };
        let (first, other) = (stored("20261129-020003F", "first"), stored("20261130-030003F", "other"));
        let newest = stored("20261130-020003F", "job");
        // A job has two backups if the repository could not be read after the first one.
        let all = vec![first.clone(), stored("20261130-010003F", "job"), newest, other];
        for (backups, found) in
            [(all, Ok(Some(expected))), (vec![first], Ok(None)), (Vec::new(), Err("cannot be read"))]
        {
            let (pooler, _) = pooler(GET_BACKUPS[0], GetBackupsResponse { backups }).await;
            match (find(&pooler, "job").await, found) {
                (Ok(backup), Ok(expected)) => assert_eq!(backup, expected),
                (Err(error), Err(why)) => assert!(error.why().contains(why), "{error}"),
                (found, expected) => panic!("{found:?} instead of {expected:?}"),
            }
        }
        // If a pooler does not answer, it may still be taking the backup.
        assert!(find(&serve(Router::new()).await, "job").await.is_err());
    }

    #[tokio::test]
    async fn listed_backups_say_if_they_are_complete() {
        for method in GET_BACKUPS {
            let statuses = [Status::Incomplete, Status::Unknown, Status::Complete];
            let answer = GetBackupsResponse { backups: statuses.map(metadata).into() };
            let (pooler, _) = pooler(method, answer).await;
            let complete: Vec<bool> =
                list(&pooler).await.unwrap().iter().map(|backup| backup.complete).collect();
            assert_eq!(complete, [false, false, true]);
        }
        // A failed list is not an empty list.
        assert!(list(&serve(Router::new()).await).await.is_err());
    }

    #[tokio::test]
    async fn backups_are_expired_by_number_or_by_id() {
        for (expiry, expected) in [
            (
                Expiry::Beyond { full: 14, differential: 7 },
                &[("repo1_retention_diff", "7"), ("repo1_retention_full", "14")][..],
            ),
            (
                Expiry::Backup("20261130-020003F".to_owned()),
                &[("repo1_retention_archive", "9999999"), ("set", "20261130-020003F")],
            ),
        ] {
            let answer = ExpireBackupsResponse { expired_backup_ids: vec!["gone".to_owned()] };
            let (pooler, asked) = pooler(EXPIRE_BACKUPS[0], answer).await;
            assert_eq!(expire(&pooler, &expiry).await.unwrap(), ["gone"]);
            let overrides = asked.message::<ExpireBackupsRequest>().overrides;
            let overrides: Vec<_> =
                overrides.iter().map(|(name, value)| (name.as_str(), value.as_str())).collect();
            assert_eq!(overrides, expected);
        }
    }
}
