//! Builds the Job of an import.
//!
//! The Job is a client of both ends, with the programs of the new database's image. So the operator itself connects to no
//! source, and reads none of its Secrets.

use k8s_openapi::api::core::v1::{Container, EnvVar};
use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::{ImportFrom, ImportVerification, MultiShard, MultiShardSpec, StringMap};
use multigres_planner::import::{PATIENCE_SECONDS, Task};
use multigres_planner::logins::{ACCESS, settings_of_superuser};

use super::container::{env, literal};
use super::digest::digest;
use super::instance::direct;
use super::instance::pooler::{PASSWORD, PASSWORD_PATH};
use super::job::{REQUEST, RETRIES, Work};
use super::volume::DATA;
use super::volume::PASSWORD_FILE;
use super::{Environment, Manifest, Ownership, network_policy, volume};

const SCRIPT: &str = concat!(
    include_str!("../pod/jobs/steps.sh"),
    include_str!("../pod/jobs/import/sessions.sh"),
    include_str!("../pod/jobs/import/copy.sh"),
    include_str!("../pod/jobs/import/restore.sh"),
    include_str!("../pod/jobs/import/proof.sh"),
    include_str!("../pod/jobs/import/follow.sh"),
    include_str!("../pod/jobs/import/fence.sh"),
    include_str!("../pod/jobs/import/cutover.sh"),
    include_str!("../pod/jobs/import/main.sh")
);

macro_rules! sql_files {
    ($($name:literal),*) => {
        &[$(($name, include_str!(concat!("../pod/jobs/import/sql/", $name, ".sql")))),*]
    };
}
/// Names and contents of the script's SQL. Each is a variable of its own.
const SQL: &[(&str, &str)] = sql_files![
    "advance_sequences",
    "applying",
    "cause",
    "check",
    "clear",
    "copied",
    "create_extensions",
    "definitions",
    "differences",
    "disown",
    "extensions",
    "grant_access",
    "health",
    "keep_rights",
    "keep_roles",
    "locale",
    "objects",
    "omitted",
    "prelude",
    "privileged",
    "profile",
    "publish",
    "read_rights",
    "refresh",
    "relations",
    "restricted",
    "resume",
    "rights",
    "schemas",
    "sequences",
    "set_path",
    "settings",
    "skipped",
    "slot",
    "sums",
    "suspend",
    "tables",
    "transfer",
    "ungroup",
    "unpublishable"
];
/// Runs the script, and ends at once on SIGTERM. A shell would first wait for its current command.
const INTERRUPTIBLE: &str = r#"trap 'exit 143' TERM; sh -c "$0" import "$1" & wait $!"#;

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
    /// Value of the label [`REQUEST`]. It leaves out the script, so that an upgrade of the operator interrupts no copy.
    pub fn request(&self) -> String {
        if self.is_deleted() {
            return self.shard.uid_str().to_owned();
        }
        let image = self.shard.spec.pools.first().map(|pool| &pool.postgres.image);
        // This is plain data, so serialization cannot fail.
        digest(&serde_json::to_string(&(<&str>::from(self.task), self.settings(), image)).unwrap_or_default())
    }

    /// The claim for a dump, if there is one.
    pub fn claim(&self) -> Option<Manifest> {
        let work = self.work()?;
        (self.task == Task::Copy && !self.from.is_logical()).then(|| work.claim())
    }

    /// The Job. None if the shard has no pool.
    pub fn job(&self) -> Option<Manifest> {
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
        let variables = self.variables().into_iter().map(|(name, value)| env(name, &literal(&value)));
        let sql = SQL.iter().map(|(name, text)| env(&format!("SQL_{}", name.to_uppercase()), &literal(text)));
        let container = Container {
            args: Some(vec![literal(SCRIPT), <&str>::from(self.task).to_owned()]),
            env: Some(variables.chain(sql).collect::<Vec<EnvVar>>()),
            ..work.container("import", &["sh", "-c", INTERRUPTIBLE], mounts)
        };
        // A failed task would start again if its Job expired. But the Job of a deleted shard must end by itself: it has
        // no owner, because a deletion in the foreground would remove it at once.
        work.kept_seconds = self.is_deleted().then_some(30);
        work.deadline_seconds = self.is_deleted().then_some(i64::from(DELETION_SECONDS));
        let ownership = if self.is_deleted() { Ownership::Retained } else { Ownership::Controlled };
        Some(Manifest { ownership, ..work.job(Vec::new(), container, volumes, None) })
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

    /// The variables of the script, without its SQL files.
    fn variables(&self) -> Vec<(&'static str, String)> {
        let fixed = [
            ("POSTGRES_PASSWORD_FILE", PASSWORD_FILE.to_owned()),
            ("PATIENCE", PATIENCE_SECONDS.to_string()),
            ("ACCESS", ACCESS.to_owned()),
            // The operator adds the shard's parameters later.
            ("SETTINGS_OF_SUPERUSER", settings_of_superuser(&StringMap::new())),
        ];
        self.settings().into_iter().chain(fixed).collect()
    }

    /// The variables that depend on the specs.
    fn settings(&self) -> Vec<(&'static str, String)> {
        let (spec, from) = (&self.shard.spec, self.from);
        let roles = spec.database_record.iter().flat_map(|record| &record.roles);
        let database = self.source.map(|source| &source.spec.database).or(from.database.as_ref());
        let mut settings = vec![
            ("REQUEST", serde_json::to_string(&from.request()).unwrap_or_default()),
            ("METHOD", if from.is_logical() { "Logical" } else { "Dump" }.to_owned()),
            ("CONVERTS", from.convert.unwrap_or(false).to_string()),
            ("DATABASE", spec.database.clone()),
            ("TARGET_HOSTS", direct::voters(self.shard).join(",")),
            ("ROLES", roles.map(|role| role.name.as_str()).collect::<Vec<_>>().join(",")),
            ("VOLUME_BYTES", smallest_volume(spec).to_string()),
            ("SOURCE_DATABASE", database.cloned().unwrap_or_default()),
        ];
        if let Some(source) = self.source {
            settings.extend([
                ("SOURCE_HOSTS", direct::voters(source).join(",")),
                ("SOURCE_USER", "postgres".to_owned()),
            ]);
        }
        // These are absent by default, so that the Jobs of earlier releases keep their digest.
        if from.verify == Some(ImportVerification::Counts) {
            settings.push(("CHECKSUMS", false.to_string()));
        }
        if from.accept_changes == Some(true) && !from.is_logical() {
            settings.push(("ACCEPTS_CHANGES", true.to_string()));
        }
        if self.is_deleted() {
            let slot = self.shard.status.as_ref().and_then(|status| status.import.as_ref()?.slot.clone());
            settings.extend([("IS_DELETED", true.to_string()), ("LAST_SLOT", slot.unwrap_or_default())]);
        }
        settings
    }
}

/// Size of the smallest data volume in bytes.
fn smallest_volume(shard: &MultiShardSpec) -> i64 {
    let pools = shard.pools.iter().filter(|pool| pool.replicas > 0);
    let sizes =
        pools.filter_map(|pool| pool.data_volume_claim_template.resources.requests.storage.as_ref()?.bytes());
    sizes.min().unwrap_or(i64::MAX)
}

// Linux limits an argument to 128 KiB.
const _: () = assert!(SCRIPT.len() < 128 * 1024);
