//! Builds the Jobs for restores, drills and rehearsals.
//!
//! Poolers start from the newest backup of their shard. So before a restored shard gets pods, a Job creates its first
//! backup from a backup of the source. One container fetches the data, and the next one takes the backup. Each has
//! access to only one repository, so nothing can write into that of the source.

#[cfg(test)]
mod tests;

use k8s_openapi::api::core::v1::{Container, EnvVar, Volume};
use kube::ResourceExt;
use multigres_crds::quantity::Quantity;
use multigres_crds::v1alpha1::{
    MultiShard, Rehearsal, ResourceRequirements, RestoreFrom, RestoreTarget, StringMap,
};
use multigres_planner::logins::settings_of_superuser;
use multigres_planner::upkeep::repository::OF_RESTORE;

use super::container::{env, literal};
use super::digest::digest;
use super::instance::parameters::{CONFIGURATION_PATH, configuration};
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
    include_str!("../pod/live/stored.sh"),
    include_str!("../pod/jobs/replay.sh"),
    include_str!("../pod/jobs/recovery.sh"),
    include_str!("../pod/jobs/checks.sh"),
    include_str!("../pod/jobs/restore.sh")
);
/// The largest requests of a Job beside running instances.
const MODEST: [(&str, &str); 2] = [("cpu", "100m"), ("memory", "256Mi")];
/// Number of further attempts of a drill.
const RETRIES_OF_DRILL: i32 = 1;

/// The code with which a recovery reports an empty repository. The Job gets it from its reader. It must not change, because
/// operators of release 7c464ec2 take any other result for a restored backup.
pub const NO_BACKUPS: &str = "the repository is empty";

/// Label with a digest of the rehearsal that a Job and its volume belong to.
pub const REHEARSAL: &str = "multigres.com/rehearsal";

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
    let shard = &if matches!(source, Repository::Volume { beside: Some(_), .. }) {
        modest(shard)
    } else {
        shard.clone()
    };
    let Some(mut work) = Work::of(shard, shard.spec.names().restore(), RETRIES) else {
        return Vec::new();
    };
    work.labels = work.labels.with(REQUEST, &request(from));
    let spec = &shard.spec;
    let own = Repository::for_writers(spec, &shard.namespace().unwrap_or_default(), environment);
    let data = container(&work, "data", source, SOURCE, target(from.target.as_ref()));
    let data = adopting(data, &work, from.source(&spec.cluster, &spec.database).1, Some(from));
    // A changed request results in another backup.
    let backup = backing_up(container(&work, "backup", &own, OWN, Vec::new()), shard, &request(from));
    let volumes = [source.volume(SOURCE), own.volume(OWN)].into_iter().flatten();
    manifests(
        &work,
        source,
        vec![data],
        backup,
        volumes.map(|(volume, _)| volume).chain([password(shard)]).collect(),
    )
}

/// The objects with which a shard comes back from its own backups, if it has any. The operator repeats a failed Job itself.
pub fn recovery(shard: &MultiShard, environment: &Environment) -> Vec<Manifest> {
    let Some(mut work) = Work::of(shard, shard.spec.names().recovery(), 0) else { return Vec::new() };
    let spec = &shard.spec;
    let claim = volume::data_claim(work.pool, shard.status.as_ref());
    // This is plain data, so serialization cannot fail.
    let asked = serde_json::to_string(&(spec.repository(), &spec.backup.take_over_from, &claim));
    work.labels = work.labels.with(REQUEST, &digest(&asked.unwrap_or_default()));
    let own = Repository::for_writers(spec, &shard.namespace().unwrap_or_default(), environment);
    let size = |size: Option<&Quantity>| size.and_then(Quantity::value);
    let may_grow = size(claim.grow_up_to.as_ref()) > size(claim.resources.requests.storage.as_ref());
    let settings = [
        ("NO_BACKUPS", Some(NO_BACKUPS)),
        ("ACCEPTED_GAP", spec.backup.accept_gap_at.as_deref()),
        ("MAY_GROW", may_grow.then_some("yes")),
    ];
    let settings = settings.map(|(name, value)| Some(env(name, &literal(value?))));
    let [data, backup] = [("recover", target(None)), ("resume", Vec::new())].map(|(part, options)| {
        let mut container = container(&work, part, &own, OWN, options);
        container.env.get_or_insert_default().extend(settings.iter().flatten().cloned());
        container
    });
    let (data, backup) = (
        adopting(data, &work, &spec.database, spec.restore_from.as_deref()),
        backing_up(backup, shard, "own"),
    );
    let volumes = own.volume(OWN).map(|(volume, _)| volume).into_iter().chain([password(shard)]);
    manifests(&work, &own, vec![data], backup, volumes.collect())
}

/// Lets a container make restored data that of this shard. `database` is its name in the backup, and `from` its origin.
fn adopting(mut data: Container, work: &Work<'_>, database: &str, from: Option<&RestoreFrom>) -> Container {
    let spec = &work.shard.spec;
    // Without the shard's parameters, because a Job cannot be changed. The operator adds them later.
    let settings = [settings_of_superuser(&StringMap::new()), pooler_role::statements()];
    data.env.get_or_insert_default().extend([
        env("SOURCE_DATABASE", &literal(database)),
        env("DATABASE", &spec.database),
        env("COORDINATOR", &format!("{}_restore", work.pool.cell)),
        env("DURABILITY_POLICY", spec.durability_policy.as_str()),
        env("QUORUM_TYPE", spec.durability_policy.quorum_type()),
        env("COPIES", &spec.durability_policy.copies().to_string()),
        env("POSTGRES_PASSWORD_FILE", PASSWORD_FILE),
        env("SETTINGS_OF_SUPERUSER", &literal(&settings.join(";\n"))),
        env("PG_HBA", &format!("{CONFIGURATION_PATH}/{PG_HBA_FILE}")),
    ]);
    data.env.get_or_insert_default().extend(from.map(|from| env("REQUEST", &request(from))));
    data.volume_mounts.get_or_insert_default().push(volume::mount_read_only(PASSWORD, PASSWORD_PATH));
    data
}

/// Lets a container take the first backup of a shard, for a request.
fn backing_up(mut backup: Container, shard: &MultiShard, request: &str) -> Container {
    let settings = backup.env.get_or_insert_default();
    settings.extend([
        env("TABLE_GROUP", shard.spec.in_multigres().table_group),
        env("SHARD", shard.spec.in_multigres().shard),
        env("JOB_ID", &format!("{OF_RESTORE}{}-{request}", shard.uid().unwrap_or_default())),
    ]);
    settings.extend(pgbackrest::compression(&shard.spec));
    backup
}

fn password(shard: &MultiShard) -> Volume {
    volume::secret_key(PASSWORD, &shard.spec.password.secret_key_ref, "password")
}

/// The objects that test the newest backup of a shard.
pub fn drill(shard: &MultiShard) -> Vec<Manifest> {
    let shard = &modest(shard);
    let Some(work) = Work::of(shard, shard.spec.names().drill(), RETRIES_OF_DRILL) else {
        return Vec::new();
    };
    checking(&work, "drill", None)
}

/// Value of the label [`REHEARSAL`].
pub fn rehearsal_label(rehearsal: &Rehearsal) -> String {
    // This is plain data, so serialization cannot fail.
    digest(&serde_json::to_string(rehearsal).unwrap_or_default())
}

/// The objects of a drill with a new image, which also loads the libraries.
pub fn rehearsal(shard: &MultiShard, rehearsal: &Rehearsal) -> Vec<Manifest> {
    let mut shard = modest(shard);
    shard.spec.pods.image_pull_secrets.clone_from(&rehearsal.image_pull_secrets);
    for pool in &mut shard.spec.pools {
        pool.postgres.image.clone_from(&rehearsal.image);
        pool.pgctld_image.clone_from(&rehearsal.pgctld_image);
    }
    let Some(mut work) = Work::of(&shard, shard.spec.names().rehearsal(), RETRIES_OF_DRILL) else {
        return Vec::new();
    };
    work.labels = work.labels.with(REHEARSAL, &rehearsal_label(rehearsal));
    let preloads = [
        ("shared_preload_libraries".to_owned(), rehearsal.shared_preload_libraries.clone()),
        ("session_preload_libraries".to_owned(), rehearsal.session_preload_libraries.clone()),
    ];
    checking(&work, "rehearse", Some(env("PRELOADS", &literal(&configuration(&preloads.into())))))
}

/// The objects that run a part of the script on the newest backup of their own shard.
fn checking(work: &Work<'_>, part: &str, setting: Option<EnvVar>) -> Vec<Manifest> {
    let source = Repository::with_backups(work.shard);
    let mut check = container(work, part, &source, SOURCE, target(None));
    check.env.get_or_insert_default().extend(setting);
    let volumes = source.volume(SOURCE).into_iter().map(|(volume, _)| volume).collect();
    manifests(work, &source, Vec::new(), check, volumes)
}

/// The shard with the requests of a Job that must find room beside running instances, which may fill their nodes. The limits stay.
fn modest(shard: &MultiShard) -> MultiShard {
    let mut modest = shard.clone();
    for ResourceRequirements { requests, limits } in
        modest.spec.pools.iter_mut().map(|pool| &mut pool.postgres.resources)
    {
        for (name, most) in MODEST.map(|(name, most)| (name, Quantity::from(most))) {
            // Without a request, Kubernetes requests the limit.
            let asked = requests.get(name).or(limits.get(name));
            if asked.is_some_and(|asked| asked.value() > most.value()) {
                requests.set(name, most);
            }
        }
        for amounts in [requests, limits] {
            amounts.retain(|name| !name.starts_with("hugepages-"));
        }
    }
    modest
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
    let settings = settings.chain(recovery::wal_processes(work.pool));
    let memory = work.pool.postgres.resources.requests.get("memory").and_then(Quantity::bytes);
    let settings = settings.chain(memory.map(|bytes| env("MEMORY_BYTES", &bytes.to_string())));
    Container {
        args: Some([part.to_owned()].into_iter().chain(options).collect()),
        env: Some(settings.chain(repository.settings()).collect()),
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
