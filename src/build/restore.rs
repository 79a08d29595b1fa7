//! Builds the Jobs for restores, drills and rehearsals.
//!
//! Poolers start from the newest backup of their shard. So before a restored shard gets pods, a Job creates its first
//! backup from a backup of the source. One container fetches the data, and the next one takes the backup. Each has
//! access to only one repository, so nothing can write into that of the source.

#[cfg(test)]
mod tests;

use k8s_openapi::api::core::v1::{Container, Volume};
use kube::ResourceExt;
use multigres_agent::calls::Versions;
use multigres_agent::facts::FirstBackup;
use multigres_agent::settings::{Adoption, Part, Restore, Target};
use multigres_crds::quantity::Quantity;
use multigres_crds::v1alpha1::MultiShardSpec;
use multigres_crds::v1alpha1::{
    MultiShard, Rehearsal, ResourceRequirements, RestoreFrom, RestoreTarget, StringMap,
};
use multigres_planner::logins::settings_of_superuser;
use multigres_planner::upkeep::repository::OF_RESTORE;

use super::container::env;
use super::digest::digest;
use super::instance::first_data::{first_backup, first_rule};
use super::instance::parameters::{CONFIGURATION_PATH, configuration};
use super::instance::{pgbackrest, pooler_role, recovery};
use super::job::{REQUEST, RETRIES, Work, needs};
use super::repository::{Repository, SOURCE};
use super::volume::{CONFIGURATION, DATA, PASSWORD, PASSWORD_FILE, PASSWORD_PATH};
use super::{Environment, Manifest, agent, volume};

/// The largest requests of a Job beside running instances.
const MODEST: [(&str, &str); 2] = [("cpu", "100m"), ("memory", "256Mi")];
/// Number of further attempts of a drill.
const RETRIES_OF_DRILL: i32 = 1;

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
    let adoption = adoption(&work, from.source(&spec.cluster, &spec.database).1, Some(from));
    let data = container(&work, Part::Data(target(from.target.as_ref()), adoption), source, SOURCE);
    // A changed request results in another backup.
    let backup = container(&work, Part::Backup(backup(shard, &request(from))), &own, OWN);
    let volumes = [source.volume(SOURCE), own.volume(OWN)].into_iter().flatten();
    manifests(
        &work,
        source,
        vec![data],
        backup,
        volumes.map(|(volume, _)| volume).chain([password(shard)]).collect(),
        environment,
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
    // A later version is known by its number, and an upgrade may have made it.
    let adoption =
        adoption(&work, &spec.database, spec.restore_from.as_deref().filter(|_| spec.version() == 1));
    let [data, backup] = [
        Part::Recover { adoption, accepted_gap: spec.backup.accept_gap_at.clone(), may_grow },
        Part::Resume { backup: backup(shard, "own"), may_grow },
    ]
    .map(|part| container(&work, part, &own, OWN));
    let volumes = own.volume(OWN).map(|(volume, _)| volume).into_iter().chain([password(shard)]);
    manifests(&work, &own, vec![data], backup, volumes.collect(), environment)
}

/// The changes that make restored data that of this shard. `database` is its name in the backup, and `from` its origin.
fn adoption(work: &Work<'_>, database: &str, from: Option<&RestoreFrom>) -> Adoption {
    let spec = &work.shard.spec;
    Adoption {
        source_database: database.to_owned(),
        database: spec.database.clone(),
        rule: first_rule(spec, format!("{}_restore", work.pool.cell)),
        // Without the shard's parameters, because a Job cannot be changed. The operator adds them later.
        statements: [settings_of_superuser(&StringMap::new()), pooler_role::statements()].join(";\n"),
        request: from.map(request),
    }
}

/// The first backup of a shard, for a request.
fn backup(shard: &MultiShard, request: &str) -> FirstBackup {
    first_backup(&shard.spec, format!("{OF_RESTORE}{}-{request}", shard.uid().unwrap_or_default()))
}

fn password(shard: &MultiShard) -> Volume {
    volume::secret_key(PASSWORD, &shard.spec.password.secret_key_ref, "password")
}

/// The objects that test the newest backup of a shard.
pub fn drill(shard: &MultiShard, environment: &Environment) -> Vec<Manifest> {
    let shard = &modest(shard);
    let Some(work) = Work::of(shard, shard.spec.names().drill(), RETRIES_OF_DRILL) else {
        return Vec::new();
    };
    checking(&work, Part::Drill, environment)
}

/// Value of the label [`REHEARSAL`].
pub fn rehearsal_label(rehearsal: &Rehearsal) -> String {
    // This is plain data, so serialization cannot fail.
    digest(&serde_json::to_string(rehearsal).unwrap_or_default())
}

/// The objects of a drill with a new image, which also loads the libraries.
pub fn rehearsal(shard: &MultiShard, rehearsal: &Rehearsal, environment: &Environment) -> Vec<Manifest> {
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
    checking(&work, Part::Rehearse(configuration(&preloads.into())), environment)
}

/// The objects that check the newest backup of their own shard.
fn checking(work: &Work<'_>, part: Part, environment: &Environment) -> Vec<Manifest> {
    let source = Repository::with_backups(work.shard);
    let volumes = source.volume(SOURCE).into_iter().map(|(volume, _)| volume).collect();
    manifests(work, &source, Vec::new(), container(work, part, &source, SOURCE), volumes, environment)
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

/// The values of the label [`NEEDS`](super::job::NEEDS) that new Jobs of a shard get.
pub fn current_needs(shard: &MultiShard) -> [String; 2] {
    [needs(shard), needs(&modest(shard))]
}

fn target(target: Option<&RestoreTarget>) -> Target {
    let RestoreTarget { time, lsn, name, backup } = target.cloned().unwrap_or_default();
    let time = time.map(|time| Target::Time(time.0.strftime("%Y-%m-%d %H:%M:%S%.6f+00").to_string()));
    time.or(lsn.map(Target::Lsn))
        .or(name.map(Target::Name))
        .or(backup.map(Target::Backup))
        .unwrap_or_default()
}

/// A container that does one part of the work, with access to one repository.
fn container(work: &Work<'_>, part: Part, repository: &Repository, volume: &str) -> Container {
    let mut mounts = vec![volume::mount_read_only(CONFIGURATION, CONFIGURATION_PATH)];
    mounts.extend(repository.volume(volume).map(|(_, mount)| mount));
    let mut variables = repository.settings();
    match part {
        Part::Data(..) | Part::Recover { .. } => {
            mounts.push(volume::mount_read_only(PASSWORD, PASSWORD_PATH));
            variables.push(env("POSTGRES_PASSWORD_FILE", PASSWORD_FILE));
        }
        Part::Backup(_) | Part::Resume { .. } => variables.extend(pgbackrest::compression(&work.shard.spec)),
        Part::Drill | Part::Rehearse(_) => {}
    }
    let name = <&str>::from(&part);
    let memory_bytes = work.pool.postgres.resources.requests.get("memory").and_then(Quantity::bytes);
    let spec = &work.shard.spec;
    let own_version = matches!(part, Part::Recover { .. }).then(|| spec.version());
    let prefix = match (&part, repository) {
        (Part::Recover { .. }, Repository::Bucket { s3, .. }) => {
            Some(s3.shard_prefix(&spec.published_as().first()))
        }
        (Part::Data(..), Repository::Bucket { prefix, .. }) if asks_the_bucket(spec) => Some(prefix.clone()),
        _ => None,
    };
    variables.push(agent::settings(&Restore {
        own_version: own_version.filter(|_| prefix.is_some()),
        versions: prefix.map(|prefix| Versions { prefix }),
        part,
        wal_processes: recovery::wal_processes(work.pool),
        memory_bytes,
    }));
    work.container(name, "restore", variables, mounts)
}

/// True if only the marks in the bucket of a source tell which of its data versions serves.
fn asks_the_bucket(shard: &MultiShardSpec) -> bool {
    shard.restore_from.as_ref().is_some_and(|from| from.repository.is_some() && from.data_version.is_none())
}

fn manifests(
    work: &Work<'_>,
    source: &Repository,
    first: Vec<Container>,
    last: Container,
    mut volumes: Vec<Volume>,
    environment: &Environment,
) -> Vec<Manifest> {
    volumes.push(volume::claimed(DATA, work.name.clone()));
    volumes.push(volume::config_map(CONFIGURATION, work.shard.spec.names().pg_hba()));
    let beside = if let Repository::Volume { beside, .. } = source { beside.as_ref() } else { None };
    vec![work.claim(), work.job(first, last, volumes, beside, environment)]
}
