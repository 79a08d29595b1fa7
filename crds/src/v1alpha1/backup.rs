//! Backups of a database: their location, their schedules, and restores from them.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::MicroTime;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::common::{LocalObjectReference, SecretKeyReference};
use super::volumes::VolumeClaimTemplate;
use crate::address::{self, Endpoint};
use crate::{defaults, names};

/// Backups of a database. A database inherits absent settings from the cluster: the location as a whole, the others
/// one by one.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Backup {
    /// A volume for each shard. Cannot be combined with `s3`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub filesystem: Option<FilesystemBackup>,
    /// An S3 bucket. Cannot be combined with `filesystem`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub s3: Option<S3Backup>,
    // The list is not merged by name, so that the schedules of a user replace the default one of a new cluster.
    /// Scheduled backups. Default: a full backup every night. An empty list means none. WAL is archived
    /// continuously, and removed only after full backups: without them, the archive grows until its storage is full.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 16))]
    pub schedules: Option<Vec<BackupSchedule>>,
    /// Number of backups that are kept.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub retention: Option<BackupRetention>,
    /// Scheduled restore tests. Each restores the newest backup to a temporary copy, and checks it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub drill: Option<BackupDrill>,
    /// Compression of new backups and WAL. A change restarts the instances. Default: `zstd`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub compression: Option<BackupCompression>,
    /// `Restore`: a database without volumes is restored from the backups and WAL in its backup location, if there are
    /// any. Outdated volumes replay the archive. `Require` does the same, but never starts an empty database.
    /// Default: `Refuse`, which requires an empty bucket prefix.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub if_exists: Option<IfExists>,
    /// Takes over the bucket prefix of another cluster, which then refuses clients. Use the owner mark that the status
    /// names; see docs/disasters.md.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 200))]
    pub take_over_from: Option<String>,
    /// Lets a restore by `ifExists` stop at missing or damaged WAL. All later commits are lost. Use the WAL position
    /// that the status names, such as `0/5000000`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 3, max = 17))]
    pub accept_gap_at: Option<String>,
}

/// The treatment of backups that a new database finds in its location.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[expect(missing_docs, reason = "variant docs would replace the enum by a `oneOf` in the schema")]
pub enum IfExists {
    Refuse,
    Restore,
    Require,
}

/// Compression of backups and of archived WAL.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[expect(missing_docs, reason = "variant docs would replace the enum by a `oneOf` in the schema")]
pub enum BackupCompression {
    Zstd,
    Lz4,
    Gzip,
    Bzip2,
    None,
}

impl Backup {
    /// True if the block names a location.
    pub fn has_location(&self) -> bool {
        self.filesystem.is_some() || self.s3.is_some()
    }

    /// True if a database goes on with the backups that it finds in its location.
    pub fn restores_existing(&self) -> bool {
        self.if_exists.is_some_and(|choice| choice != IfExists::Refuse)
    }

    /// The key with which the backups are encrypted, if they are.
    pub fn encryption_key(&self) -> Option<&SecretKeyReference> {
        let of_volume = || self.filesystem.as_ref()?.encryption_key_secret_ref.as_deref();
        self.s3.as_ref().map_or_else(of_volume, |s3| s3.encryption_key_secret_ref.as_deref())
    }

    /// True if a pod serves the volume.
    pub fn is_served(&self) -> bool {
        self.filesystem.as_ref().is_some_and(|volume| volume.server == Some(true))
    }

    /// The `name` of the volume, if it has one.
    pub fn volume_name(&self) -> Option<&str> {
        self.filesystem.as_ref()?.name.as_deref()
    }

    /// The schedules. Empty if they are absent.
    pub fn schedules(&self) -> &[BackupSchedule] {
        self.schedules.as_deref().unwrap_or_default()
    }

    /// The numbers of backups that are kept, with defaults.
    pub fn retention(&self) -> BackupRetention {
        let written = self.retention.unwrap_or_default();
        BackupRetention { full: Some(written.full()), differential: Some(written.differential()), ..written }
    }
}

/// Backups on a volume, one per shard.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct FilesystemBackup {
    /// The PVC of the backups. Without `server`, it is `ReadWriteMany`, unless all instances of a shard share a node.
    #[serde(default)]
    pub volume_claim_template: VolumeClaimTemplate,
    /// Serves the volume from a separate pod, so that `ReadWriteOnce` is enough. Default:
    /// false, or true if the PVC has no `accessModes`. A single instance mounts its volume itself.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub server: Option<bool>,
    /// Part of the PVC's name. Changing it moves the backups to a new volume, whose StorageClass may differ.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 20))]
    pub name: Option<String>,
    /// The PersistentVolume to bind, such as one with a lost cluster's backups. Only for a single shard. Changing it
    /// requires another backup location.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253))]
    pub persistent_volume_name: Option<String>,
    /// The key that encrypts backups and WAL. Keep a copy elsewhere: nothing can be restored without it. Adding,
    /// changing or removing it requires another backup location.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub encryption_key_secret_ref: Option<Box<SecretKeyReference>>,
}

/// Backups in an S3 bucket.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct S3Backup {
    /// Name of the bucket.
    #[schemars(length(max = 63))]
    pub bucket: String,
    /// Region of the bucket.
    #[schemars(length(max = 63))]
    pub region: String,
    /// URL of an S3-compatible service, without a path. Default: AWS.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253))]
    pub endpoint: Option<String>,
    /// Prefix of all keys, without leading or trailing `/`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 200))]
    pub key_prefix: Option<String>,
    /// Secret with keys `AWS_ACCESS_KEY_ID` and `AWS_SECRET_ACCESS_KEY`. Default: the identity of the pod.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub credentials_secret_ref: Option<LocalObjectReference>,
    /// Other names for the keys of `credentialsSecretRef`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub credentials_keys: Option<Box<CredentialsKeys>>,
    /// Secret with key `ca.crt`: the CA of `endpoint`. Default: the image's CAs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ca_secret_ref: Option<LocalObjectReference>,
    /// Accepts any certificate from `endpoint`. Default: false.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub insecure_skip_verify: Option<bool>,
    /// The key that encrypts backups and WAL. Keep a copy elsewhere: nothing can be restored without it. Adding,
    /// changing or removing it requires another backup location.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub encryption_key_secret_ref: Option<Box<SecretKeyReference>>,
}

/// Names of the keys in the Secret with the credentials of a bucket.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct CredentialsKeys {
    /// Default: `AWS_ACCESS_KEY_ID`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253))]
    pub access_key_id: Option<String>,
    /// Default: `AWS_SECRET_ACCESS_KEY`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253))]
    pub secret_access_key: Option<String>,
    /// Default: `AWS_SESSION_TOKEN`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253))]
    pub session_token: Option<String>,
}

impl CredentialsKeys {
    /// The default names, which are also those of the variables that programs read. A Secret may lack the last key.
    pub const DEFAULTS: [&'static str; 3] =
        ["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN"];

    /// The fields with their values, in the order of [`Self::DEFAULTS`].
    pub fn fields(&self) -> [(&'static str, Option<&str>); 3] {
        [
            ("accessKeyId", self.access_key_id.as_deref()),
            ("secretAccessKey", self.secret_access_key.as_deref()),
            ("sessionToken", self.session_token.as_deref()),
        ]
    }
}

impl S3Backup {
    /// The keys of the Secret with the credentials, in the order of [`CredentialsKeys::DEFAULTS`].
    pub fn key_names(&self) -> [&str; 3] {
        let own = self.credentials_keys.as_deref().map_or_default(CredentialsKeys::fields);
        std::array::from_fn(|index| own[index].1.unwrap_or(CredentialsKeys::DEFAULTS[index]))
    }

    /// True if both name the same place, whatever their credentials are, and however they spell the endpoint.
    pub fn is_same_place(&self, other: &Self) -> bool {
        self.has_same_path(other) && self.region == other.region && self.server("") == other.server("")
    }

    /// True if both name the same bucket and prefix. Another host or region may then lead to the same store.
    pub fn has_same_path(&self, other: &Self) -> bool {
        (&self.bucket, &self.key_prefix) == (&other.bucket, &other.key_prefix)
    }

    /// The server of the bucket as pods of a namespace reach it, in a form that can be compared. None for AWS, whose
    /// endpoints all have the same buckets.
    pub fn server(&self, namespace: &str) -> Option<Endpoint> {
        let url = self.endpoint.as_deref()?;
        let host = url.split_once("://").map_or(url, |(_, host)| host);
        let parsed = |host: &str| address::endpoints(host, namespace).pop_first();
        let server = parsed(host).or_else(|| parsed(&format!("{host}:443")));
        let Endpoint { host, port } = server.unwrap_or_else(|| Endpoint { host: host.to_owned(), port: 443 });
        let is_of_aws = host.starts_with("s3") && host.ends_with(".amazonaws.com");
        (!is_of_aws).then_some(Endpoint { host, port: if port == 80 { 443 } else { port } })
    }

    /// Prefix of the keys of a database's backups. Multigres gives the backups of all databases the same name, so
    /// each database needs its own prefix.
    pub fn prefix(&self, cluster: &str, database: &str) -> String {
        let parts = self.key_prefix.as_deref().into_iter().chain([cluster, database]);
        parts.collect::<Vec<_>>().join("/")
    }

    /// Prefix of the keys of a shard's backups. It depends on names alone, so that a cluster that is created again
    /// finds them. Multigres keeps a repository in `multigres` below its prefix, so `shards` and `versions` cannot be a part of one.
    pub fn shard_prefix(&self, shard: &names::Shard<'_>) -> String {
        let prefix = self.prefix(shard.cluster, shard.database);
        let first = if shard.is_default() {
            prefix
        } else {
            [&prefix, "shards", shard.table_group, shard.shard].join("/")
        };
        if shard.version > 1 { format!("{first}/versions/{}", shard.version) } else { first }
    }
}

/// A schedule of backups.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct BackupSchedule {
    /// Name of the schedule, unique in the list.
    #[schemars(length(min = 1, max = 32))]
    pub name: String,
    /// `full`, `differential` (what changed since the last full backup) or `incremental` (since the last backup).
    #[serde(rename = "type")]
    pub type_: BackupType,
    /// Cron schedule of the backups, for example `0 2 * * *`.
    #[schemars(length(min = 1, max = 100))]
    pub cron: String,
    /// Time zone of `cron`, for example `Europe/Berlin`. Default: UTC.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 64))]
    pub time_zone: Option<String>,
}

/// Type of a backup.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[expect(missing_docs, reason = "variant docs would replace the enum by a `oneOf` in the schema")]
pub enum BackupType {
    #[default]
    Full,
    Differential,
    Incremental,
}

impl BackupType {
    /// The API's spelling, which is also that of Multigres.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Full => "full",
            Self::Differential => "differential",
            Self::Incremental => "incremental",
        }
    }
}

/// Number of backups that are kept. Older ones are removed after the next backup, with the WAL that only they need.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct BackupRetention {
    /// Full backups. Default: 7.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 9999))]
    pub full: Option<i32>,
    /// Differential backups. Default: 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 9999))]
    pub differential: Option<i32>,
    /// Minimum window for point-in-time recovery (PITR), in days. It can keep more backups than `full`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 9999))]
    pub days: Option<i32>,
}

impl BackupRetention {
    /// Number of full backups that are kept, or the default.
    pub fn full(self) -> i32 {
        self.full.unwrap_or(defaults::FULL_BACKUPS)
    }

    /// Number of differential backups that are kept, or the default.
    pub fn differential(self) -> i32 {
        self.differential.unwrap_or(defaults::DIFFERENTIAL_BACKUPS)
    }
}

/// A restore test: the newest backup is restored, started, checked and deleted.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct BackupDrill {
    /// Cron schedule of the restore tests, for example `0 5 * * 0`.
    #[schemars(length(min = 1, max = 100))]
    pub cron: String,
    /// Time zone of `cron`, for example `Europe/Berlin`. Default: UTC.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 64))]
    pub time_zone: Option<String>,
}

/// The backup from which a new database is restored.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct RestoreFrom {
    /// Name of the source cluster. It must be in the same namespace, unless `repository` is set. Default: this
    /// cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 63))]
    pub cluster: Option<String>,
    /// Name of the source database. Default: that of the new database.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 63))]
    pub database: Option<String>,
    /// The `dataVersion` of the source. Default: the one that serves.
    #[serde(default, rename = "dataVersion", skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 999_999))]
    pub data_version: Option<i32>,
    /// Key range of the source, for example `0-inf`. Default: that of the shard.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 16))]
    pub shard: Option<String>,
    /// Location of the source's backups, if its cluster no longer exists or is elsewhere. It is only read.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub repository: Option<RestoreRepository>,
    /// Target of point-in-time recovery (PITR). Default: the end of the archive.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub target: Option<RestoreTarget>,
}

impl RestoreFrom {
    /// Cluster and database of the source. They default to those of the new database, which are the arguments.
    pub fn source<'a>(&'a self, cluster: &'a str, database: &'a str) -> (&'a str, &'a str) {
        (self.cluster.as_deref().unwrap_or(cluster), self.database.as_deref().unwrap_or(database))
    }
}

/// Location of the source's backups. Exactly one of the fields is set.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct RestoreRepository {
    /// An S3 bucket, with the settings of `backup.s3` of the source cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub s3: Option<S3Backup>,
    /// The backup volume of the source's shard.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub claim: Option<RestoreClaim>,
}

/// A volume with backups.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct RestoreClaim {
    /// Name of the PVC, in the same namespace.
    #[schemars(length(min = 1, max = 253))]
    pub name: String,
    /// Directory of the repository on the volume. Default: the volume itself.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 512))]
    pub path: Option<String>,
    /// The key with which the backups are encrypted, if they are.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub encryption_key_secret_ref: Option<Box<SecretKeyReference>>,
}

/// The moment to which a database is restored. At most one of the fields is set; with none, it is the latest.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct RestoreTarget {
    /// A time, to the microsecond. Every transaction that was committed before it is restored.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub time: Option<MicroTime>,
    /// A WAL position, for example `0/3000000`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 3, max = 17))]
    pub lsn: Option<String>,
    /// A restore point that `pg_create_restore_point()` created.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 63))]
    pub name: Option<String>,
    /// The end of a backup, for example `20261130-020003F`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 64))]
    pub backup: Option<String>,
}
