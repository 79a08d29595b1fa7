//! Builds the Jobs for restores and drills.
//!
//! Poolers start from the newest backup of their shard. So before a restored shard gets pods, a Job creates its first
//! backup from a backup of the source. One container fetches the data, and the next one takes the backup. Each has
//! access to only one repository, so nothing can write into that of the source.

#[cfg(test)]
mod tests;

use k8s_openapi::api::core::v1::{Container, Volume};
use kube::ResourceExt;
use multigres_crds::v1alpha1::{MultiShard, RestoreFrom, RestoreTarget, StringMap};
use multigres_planner::logins::settings_of_superuser;

use super::container::{env, literal};
use super::digest::digest;
use super::instance::parameters::CONFIGURATION_PATH;
use super::instance::pooler::{PASSWORD, PASSWORD_PATH, PG_HBA_FILE};
use super::instance::{pgbackrest, pooler_role, recovery};
use super::job::{REQUEST, RETRIES, Work};
use super::repository::{Repository, SOURCE};
use super::volume::{CONFIGURATION, DATA, PASSWORD_FILE};
use super::{Environment, Manifest, volume};

/// The script with all parts of a restore and of a drill.
const SCRIPT: &str = concat!(
    include_str!("../pod/live/bucket_keys.sh"),
    include_str!("../pod/jobs/steps.sh"),
    include_str!("../pod/live/progress.sh"),
    include_str!("../pod/live/fetch.sh"),
    include_str!("../pod/jobs/restore.sh")
);
/// Number of further attempts of a drill.
const RETRIES_OF_DRILL: i32 = 1;

/// Name of the volume with the shard's own repository.
const OWN: &str = "own";

/// Value of the label [`REQUEST`].
pub fn request(from: &RestoreFrom) -> String {
    // This is plain data, so serialization cannot fail.
    digest(&serde_json::to_string(from).unwrap_or_default())
}

/// The objects that restore a shard from the backups of a source. Empty if the shard has no pool.
pub fn restore(
    shard: &MultiShard,
    from: &RestoreFrom,
    source: &Repository,
    environment: &Environment,
) -> Vec<Manifest> {
    let Some(mut work) = Work::of(shard, shard.spec.names().restore(), RETRIES) else {
        return Vec::new();
    };
    work.labels = work.labels.with(REQUEST, &request(from));
    let spec = &shard.spec;
    let own = Repository::for_writers(spec, &shard.namespace().unwrap_or_default(), environment);
    // Without the shard's parameters, because a Job cannot be changed. The operator adds them later.
    let mut settings = vec![settings_of_superuser(&StringMap::new())];
    settings.extend(pooler_role::statements(spec));
    let mut data = container(&work, "data", source, SOURCE, target(from.target.as_ref()));
    data.env.get_or_insert_default().extend([
        env("SOURCE_DATABASE", &literal(from.source(&spec.cluster, &spec.database).1)),
        env("DATABASE", &spec.database),
        env("COORDINATOR", &format!("{}_restore", work.pool.cell)),
        env("DURABILITY_POLICY", spec.durability_policy.as_str()),
        env("QUORUM_TYPE", spec.durability_policy.quorum_type()),
        env("COPIES", &spec.durability_policy.copies().to_string()),
        env("POSTGRES_PASSWORD_FILE", PASSWORD_FILE),
        env("SETTINGS_OF_SUPERUSER", &literal(&settings.join(";\n"))),
        env("PG_HBA", &format!("{CONFIGURATION_PATH}/{PG_HBA_FILE}")),
    ]);
    data.volume_mounts.get_or_insert_default().push(volume::mount_read_only(PASSWORD, PASSWORD_PATH));
    let mut backup = container(&work, "backup", &own, OWN, Vec::new());
    backup.env.get_or_insert_default().extend([
        env("TABLE_GROUP", spec.in_multigres().table_group),
        env("SHARD", spec.in_multigres().shard),
        // A changed request results in another backup.
        env("JOB_ID", &format!("restore-{}-{}", shard.uid().unwrap_or_default(), request(from))),
    ]);
    backup.env.get_or_insert_default().extend(pgbackrest::compression(spec));
    let password = volume::secret_key(PASSWORD, &spec.password.secret_key_ref, "password");
    let volumes = [source.volume(SOURCE), own.volume(OWN)].into_iter().flatten();
    let volumes = volumes.map(|(volume, _)| volume).chain([password]).collect();
    manifests(&work, source, vec![data], backup, volumes)
}

/// The objects that test the newest backup of a shard.
pub fn drill(shard: &MultiShard) -> Vec<Manifest> {
    let Some(work) = Work::of(shard, shard.spec.names().drill(), RETRIES_OF_DRILL) else {
        return Vec::new();
    };
    let source = Repository::with_backups(shard);
    let drill = container(&work, "drill", &source, SOURCE, target(None));
    let volumes = source.volume(SOURCE).into_iter().map(|(volume, _)| volume).collect();
    manifests(&work, &source, Vec::new(), drill, volumes)
}

/// pgBackRest's options for a target.
fn target(target: Option<&RestoreTarget>) -> Vec<String> {
    let RestoreTarget { time, lsn, name, backup } = target.cloned().unwrap_or_default();
    let options = match (time, lsn, name, backup) {
        (Some(time), ..) => {
            let time = time.0.strftime("%Y-%m-%d %H:%M:%S%.6f+00");
            vec!["--type=time".to_owned(), format!("--target={time}"), "--target-exclusive".to_owned()]
        }
        (_, Some(lsn), ..) => vec!["--type=lsn".to_owned(), format!("--target={lsn}")],
        (_, _, Some(name), _) => {
            // pgBackRest puts the name between quotes in the configuration of PostgreSQL, without escaping it.
            let name = name.replace('\\', r"\\").replace('\'', "''");
            vec!["--type=name".to_owned(), format!("--target={name}")]
        }
        (.., Some(backup)) => vec!["--type=immediate".to_owned(), format!("--set={backup}")],
        _ => return vec!["--type=default".to_owned()],
    };
    let options = options.iter().map(|option| literal(option));
    options.chain(["--target-action=promote".to_owned()]).collect()
}

/// A container that runs one part of the script, with access to one repository.
fn container(
    work: &Work<'_>,
    part: &str,
    repository: &Repository,
    volume: &str,
    options: Vec<String>,
) -> Container {
    let mut mounts = vec![volume::mount_read_only(CONFIGURATION, CONFIGURATION_PATH)];
    mounts.extend(repository.volume(volume).map(|(_, mount)| mount));
    let settings = [recovery::restore_command(CONFIGURATION_PATH)].into_iter();
    let settings = settings.chain(recovery::wal_processes(&work.shard.spec.pods, work.pool));
    Container {
        args: Some([part.to_owned()].into_iter().chain(options).collect()),
        env: Some(settings.chain(repository.settings(&work.shard.spec)).collect()),
        ..work.container(part, &["sh", "-c", SCRIPT, "restore"], mounts)
    }
}

fn manifests(
    work: &Work<'_>,
    source: &Repository,
    first: Vec<Container>,
    last: Container,
    mut volumes: Vec<Volume>,
) -> Vec<Manifest> {
    volumes.push(volume::claimed(DATA, work.name.clone()));
    volumes.push(volume::config_map(CONFIGURATION, work.shard.spec.names().pg_hba()));
    let beside = if let Repository::Volume { beside, .. } = source { beside.as_ref() } else { None };
    vec![work.claim(), work.job(first, last, volumes, beside)]
}
