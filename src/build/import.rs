//! Builds the Job of an import.
//!
//! The Job is a client of both ends, with the programs of the new database's image. So the operator itself connects to no
//! source, and reads none of its Secrets.

use multigres_agent::settings::Import as Settings;
use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::{ImportFrom, ImportVerification, MultiShard, MultiShardSpec, StringMap};
use multigres_planner::import::{PATIENCE_SECONDS, Task};
use multigres_planner::logins::{ACCESS, settings_of_superuser};

use super::container::env;
use super::digest::digest;
use super::instance::direct;
use super::job::{REQUEST, RETRIES, Work};
use super::volume::{DATA, PASSWORD, PASSWORD_FILE, PASSWORD_PATH};
use super::{Environment, Manifest, Ownership, agent, network_policy, volume};

/// Name and path of the volume with the Secret of the source.
const SOURCE: &str = "source";
const SOURCE_PATH: &str = "/var/run/secrets/source";

/// Longest time for which a deleted database waits until its slot is dropped.
pub const DELETION_SECONDS: u16 = 120;

/// One task of an import.
pub struct Import<'a> {
    /// The shard of the new database.
    pub shard: &'a MultiShard,
    /// The request.
    pub from: &'a ImportFrom,
    /// The shard of the source, if the request names an existing one.
    pub source: Option<&'a MultiShard>,
    /// The work of the Job.
    pub task: Task,
}

impl Import<'_> {
    /// Value of the label [`REQUEST`]. It is the same in each release, so that an upgrade of the operator interrupts no copy.
    pub fn request(&self) -> String {
        if self.is_deleted() {
            return self.shard.uid_str().to_owned();
        }
        let image = self.shard.spec.pools.first().map(|pool| &pool.postgres.image);
        // This is plain data, so serialization cannot fail.
        digest(
            &serde_json::to_string(&(<&str>::from(self.task), identity(self.settings()), image))
                .unwrap_or_default(),
        )
    }

    /// The claim for a dump, if there is one.
    pub fn claim(&self) -> Option<Manifest> {
        let work = self.work()?;
        (self.task == Task::Copy && !self.from.is_logical()).then(|| work.claim())
    }

    /// The Job. None if the shard has no pool.
    pub fn job(&self, environment: &Environment) -> Option<Manifest> {
        let spec = &self.shard.spec;
        let mut work = self.work()?;
        work.labels = work.labels.with(REQUEST, &self.request());
        let secret = match (&self.from.secret_ref, self.source) {
            (Some(secret), _) => volume::secret(SOURCE, &secret.name),
            (None, Some(source)) => {
                volume::secret_key(SOURCE, &source.spec.password.secret_key_ref, "password")
            }
            (None, None) => volume::empty(SOURCE),
        };
        let password = volume::secret_key(PASSWORD, &spec.password.secret_key_ref, "password");
        let volumes = vec![
            self.claim().map_or_else(|| volume::empty(DATA), |claim| volume::claimed(DATA, claim.name)),
            // An import must be able to end without its source.
            volume::optional(secret),
            if self.is_deleted() { volume::optional(password) } else { password },
        ];
        let mounts = vec![
            volume::mount_read_only(SOURCE, SOURCE_PATH),
            volume::mount_read_only(PASSWORD, PASSWORD_PATH),
        ];
        let variables = vec![agent::settings(&self.settings()), env("POSTGRES_PASSWORD_FILE", PASSWORD_FILE)];
        let container = work.container("import", "import", variables, mounts);
        // A failed task would start again if its Job expired. But the Job of a deleted shard must end by itself: it has
        // no owner, because a deletion in the foreground would remove it at once.
        work.kept_seconds = self.is_deleted().then_some(30);
        work.deadline_seconds = self.is_deleted().then_some(i64::from(DELETION_SECONDS));
        let ownership = if self.is_deleted() { Ownership::Retained } else { Ownership::Controlled };
        Some(Manifest { ownership, ..work.job(Vec::new(), container, volumes, None, environment) })
    }

    fn is_deleted(&self) -> bool {
        self.shard.metadata.deletion_timestamp.is_some()
    }

    /// Lets the Job and the instances connect to a source whose cluster has NetworkPolicies.
    pub fn policy(&self, environment: &Environment) -> Option<Manifest> {
        network_policy::import_policy(
            self.work()?.metadata(),
            &self.source?.spec,
            &self.shard.spec,
            environment,
        )
    }

    fn work(&self) -> Option<Work<'_>> {
        Work::of(self.shard, self.shard.spec.names().import(), RETRIES)
    }

    fn settings(&self) -> Settings {
        let (spec, from) = (&self.shard.spec, self.from);
        let roles = spec.database_record.iter().flat_map(|record| &record.roles);
        let slot = self.shard.status.as_ref().and_then(|status| status.import.as_ref()?.slot.clone());
        Settings {
            task: self.task,
            request: serde_json::json!(from.request()),
            is_logical: from.is_logical(),
            converts: from.convert.unwrap_or(false),
            checksums: from.verify != Some(ImportVerification::Counts),
            accepts_changes: from.accept_changes == Some(true) && !from.is_logical(),
            database: spec.database.clone(),
            target_hosts: direct::voters(self.shard),
            roles: roles.map(|role| role.name.clone()).collect(),
            volume_bytes: smallest_volume(spec),
            source_database: self
                .source
                .map(|source| &source.spec.database)
                .or(from.database.as_ref())
                .cloned(),
            source_hosts: self.source.map_or_default(direct::voters),
            // The operator adds the shard's parameters later.
            statements: format!("{ACCESS}; {}", settings_of_superuser(&StringMap::new())),
            patience: PATIENCE_SECONDS,
            last_slot: self.is_deleted().then(|| slot.unwrap_or_default()),
        }
    }
}

/// The settings whose change needs another Job. Their digest is stored, so their names and their order stay.
fn identity(settings: Settings) -> Vec<(&'static str, String)> {
    let has_hosts = !settings.source_hosts.is_empty();
    let all = [
        ("REQUEST", Some(settings.request.to_string())),
        ("METHOD", Some(if settings.is_logical { "Logical" } else { "Dump" }.to_owned())),
        ("CONVERTS", Some(settings.converts.to_string())),
        ("DATABASE", Some(settings.database)),
        ("TARGET_HOSTS", Some(settings.target_hosts.join(","))),
        ("ROLES", Some(settings.roles.join(","))),
        ("VOLUME_BYTES", Some(settings.volume_bytes.to_string())),
        ("SOURCE_DATABASE", Some(settings.source_database.unwrap_or_default())),
        ("SOURCE_HOSTS", has_hosts.then(|| settings.source_hosts.join(","))),
        ("SOURCE_USER", has_hosts.then(|| "postgres".to_owned())),
        ("CHECKSUMS", (!settings.checksums).then(|| false.to_string())),
        ("ACCEPTS_CHANGES", settings.accepts_changes.then(|| true.to_string())),
    ];
    all.into_iter().filter_map(|(name, value)| Some((name, value?))).collect()
}

/// Size of the smallest data volume in bytes.
fn smallest_volume(shard: &MultiShardSpec) -> i64 {
    let pools = shard.pools.iter().filter(|pool| pool.replicas > 0);
    let sizes =
        pools.filter_map(|pool| pool.data_volume_claim_template.resources.requests.storage.as_ref()?.bytes());
    sizes.min().unwrap_or(i64::MAX)
}
