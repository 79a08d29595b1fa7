//! `backup`: takes a backup of a database now.

use std::io::{self, IsTerminal};
use std::process::ExitCode;

use clap::ValueEnum;
use k8s_openapi::jiff::Timestamp;
use kube::api::{ObjectMeta, PostParams};
use multigres_crds::names;
use multigres_crds::v1alpha1::{
    BackupType, MultigresBackup, MultigresBackupSpec, MultigresBackupStatus, ShardBackup, condition,
};

use super::session::{Session, failed};
use super::target::Target;
use super::{INTERRUPTED, follow, print_line};
use crate::cli::Exit;
use crate::status::progress::bar;

/// Take a backup of a database now
///
/// Creates a MultigresBackup, and waits until every shard has its backup. If this command is interrupted, the
/// backup continues. Exits with 1 if the backup fails.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// CLUSTER/DATABASE, or only CLUSTER if it has a single database
    #[arg(value_name = "CLUSTER/DATABASE")]
    target: Target,
    /// Type of the backup
    #[arg(long = "type", value_enum, default_value = "full")]
    type_: TypeArgument,
    /// Name of the MultigresBackup. Default: the names of cluster and database, and the time
    #[arg(long)]
    name: Option<String>,
    /// Start a new repository if the database has lost its own. An existing one is kept
    #[arg(long)]
    new_repository: bool,
    /// Do not wait until the backup has finished
    #[arg(long)]
    no_wait: bool,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum TypeArgument {
    /// Everything
    Full,
    /// Changes since the last full backup
    Differential,
    /// Changes since the last backup
    Incremental,
}

impl From<TypeArgument> for BackupType {
    fn from(type_: TypeArgument) -> Self {
        match type_ {
            TypeArgument::Full => Self::Full,
            TypeArgument::Differential => Self::Differential,
            TypeArgument::Incremental => Self::Incremental,
        }
    }
}

/// Requests the backup, and waits for its end.
pub async fn run(session: &Session, args: &Args) -> Exit {
    let cluster = session.cluster(&args.target.cluster).await?;
    let database = args.target.database_of(&cluster)?;
    let name = args.name.clone().unwrap_or_else(|| name(&args.target.cluster, &database, Timestamp::now()));
    let backup = MultigresBackup {
        metadata: ObjectMeta { name: Some(name.clone()), ..ObjectMeta::default() },
        spec: MultigresBackupSpec {
            cluster: args.target.cluster.clone(),
            database,
            type_: args.type_.into(),
            new_repository: args.new_repository.then_some(true),
            ..MultigresBackupSpec::default()
        },
        status: None,
    };
    session.api::<MultigresBackup>().create(&PostParams::default(), &backup).await.map_err(failed)?;
    print_line(&format!("multigresbackup/{name} created"))?;
    if args.no_wait {
        return Ok(ExitCode::SUCCESS);
    }
    let mut told = String::new();
    let end = |backup: &MultigresBackup| {
        let status = backup.status.clone().unwrap_or_default();
        if status.has_ended() {
            return Some(status);
        }
        let slowest = status
            .shards
            .iter()
            .filter(|shard| shard.pooler.is_some())
            .filter_map(|shard| shard.progress.as_ref());
        let slowest = slowest.max_by_key(|progress| progress.seconds_left.unwrap_or(i64::MAX));
        let progress = slowest.map_or_else(|| message(&status), bar);
        if progress != told {
            // A terminal shows each bar in place of the one before.
            if told.starts_with('[') && io::stderr().is_terminal() {
                eprint!("\x1b[F\x1b[K");
            }
            eprintln!("{progress}");
            told = progress;
        }
        None
    };
    let Some(status) = follow::until(session, &name, end).await? else {
        let options = session.options();
        eprintln!("the backup continues; to see it, run: kubectl get multigresbackup {name}{options}");
        return Ok(ExitCode::from(INTERRUPTED));
    };
    print_line(&summary(&status))?;
    Ok(if status.is_complete() { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

/// A name that no other backup has, unless it is requested in the same second.
fn name(cluster: &str, database: &str, now: Timestamp) -> String {
    format!("{}-{}", names::base(&[cluster, database]), now.strftime("%Y%m%d%H%M%S"))
}

/// The current step, or the reason why the backup ended.
fn message(status: &MultigresBackupStatus) -> String {
    let complete = condition(&status.conditions, MultigresBackupStatus::COMPLETE);
    complete.map_or_else(|| "The operator has not seen the backup yet.".to_owned(), |one| one.message.clone())
}

/// The result, with a line for each shard.
fn summary(status: &MultigresBackupStatus) -> String {
    let shard = |shard: &ShardBackup| {
        let size = shard.size_bytes.map(|size| format!("{} MiB", size.div_euclid(1 << 20)));
        let source = shard.pooler.as_ref().map(|pod| format!("from {pod}"));
        let id = shard.backup_id.as_ref().map(|id| format!("id {id}"));
        let parts: Vec<String> = [shard.error.clone(), size, source, id].into_iter().flatten().collect();
        format!("\n  shard {}/{}: {}", shard.table_group, shard.shard, parts.join(", "))
    };
    let from = status.recoverable_from.as_ref().map(|time| format!("\n  restorable from {}", time.0));
    message(status) + &status.shards.iter().map(shard).collect::<String>() + &from.unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_result_of_each_shard_is_printed() {
        let condition = json!({
            "type": "Complete", "status": "True", "reason": "BackupComplete", "message": "Every shard has its backup.",
            "lastTransitionTime": "2026-11-30T02:05:00Z",
        });
        let shards = json!([
            { "tableGroup": "default", "shard": "0-80", "sizeBytes": 31_457_280, "pooler": "a-1" },
            { "tableGroup": "default", "shard": "80-inf", "error": "the volume is full", "pooler": "b-0" },
        ]);
        let status = json!({
            "conditions": [condition], "shards": shards, "recoverableFrom": "2026-11-30T02:05:00Z",
        });
        let summary = summary(&serde_json::from_value(status).unwrap());
        let lines: Vec<&str> = summary.lines().collect();
        assert_eq!(
            lines,
            [
                "Every shard has its backup.",
                "  shard default/0-80: 30 MiB, from a-1",
                "  shard default/80-inf: the volume is full, from b-0",
                "  restorable from 2026-11-30T02:05:00Z",
            ]
        );
    }

    #[test]
    fn names_of_backups_are_valid_and_contain_the_time() {
        let at = |time: &str| name("shop", "users_db", time.parse().unwrap());
        let (first, second) = (at("2026-11-30T02:05:00Z"), at("2026-11-30T02:05:01Z"));
        assert!(first.starts_with("shop-users-db-") && first.ends_with("-20261130020500"), "{first}");
        assert_ne!(first, second);
    }
}
