//! Imports: a new database is filled from a running PostgreSQL.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::common::LocalObjectReference;

/// Condition of a shard that is true once its import is complete.
pub const IMPORTED: &str = "Imported";

/// A running PostgreSQL from which a new database is filled. Set either `secretRef`, or `cluster` and `database`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ImportFrom {
    /// `Dump` copies the source once, and only reads it. `Logical` follows the source until `cutover`. Default: `Dump`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub method: Option<ImportMethod>,
    /// A Secret with the keys `host`, `username`, `password` and `dbname`, and optionally `port`, `sslmode` and `ca.crt`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub secret_ref: Option<LocalObjectReference>,
    /// The cluster of the source, in this namespace. Default without `secretRef`: this cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 63))]
    pub cluster: Option<String>,
    /// Name of the source. Default: that in the Secret, or that of this database.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 63))]
    pub database: Option<String>,
    /// Accepts a source with another encoding or locale than this database. Text may then sort differently. Default: false.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub convert: Option<bool>,
    /// Accepts a `Dump` whose source changes meanwhile. The copy lacks those changes. Default: false.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub accept_changes: Option<bool>,
    /// Ends a `Logical` import as soon as the copy has caught up: the source becomes read-only, and this database gets
    /// its connection Secrets. Default: false.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cutover: Option<bool>,
    /// How the rows of the copy are compared with the source. `Counts` is faster, but misses changed values.
    /// Default: `Checksums`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub verify: Option<ImportVerification>,
    /// Objects of the source that are not copied, such as those of a hosting platform.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub exclude: Option<ImportExclusions>,
}

/// The way in which the rows of a copy are compared with its source.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[expect(missing_docs, reason = "variant docs would replace the enum by a `oneOf` in the schema")]
pub enum ImportVerification {
    Checksums,
    Counts,
}

/// Objects that an import leaves out.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ImportExclusions {
    /// Names of schemas. The extensions in them are left out too.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64))]
    pub schemas: Vec<String>,
    /// Names of extensions.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64))]
    pub extensions: Vec<String>,
    /// Names of event triggers.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64))]
    pub event_triggers: Vec<String>,
}

impl ImportFrom {
    /// True if the copy follows its source.
    pub fn is_logical(&self) -> bool {
        self.method == Some(ImportMethod::Logical)
    }

    /// True if the copy is to take over from its source.
    pub fn cuts_over(&self) -> bool {
        self.is_logical() && self.cutover == Some(true)
    }

    /// True if this makes a source read-only, and the former settings did not.
    pub fn starts_cutover(&self, former: Option<&Self>) -> bool {
        self.cuts_over()
            && !former.is_some_and(|former| former.cuts_over() && former.request() == self.request())
    }

    /// Cluster and database of the source, given those of the new database. None if a Secret names the source.
    pub fn source<'a>(&'a self, cluster: &'a str, database: &'a str) -> Option<(&'a str, &'a str)> {
        let names =
            (self.cluster.as_deref().unwrap_or(cluster), self.database.as_deref().unwrap_or(database));
        self.secret_ref.is_none().then_some(names)
    }

    /// The settings that decide what is copied. If they change, the copy starts again.
    #[must_use]
    pub fn request(&self) -> Self {
        let method = Some(self.method.unwrap_or_default());
        let exclude = self.exclude.clone().filter(|exclude| *exclude != ImportExclusions::default());
        Self {
            method,
            exclude,
            convert: None,
            accept_changes: None,
            cutover: None,
            verify: None,
            ..self.clone()
        }
    }
}

/// The way in which the data is copied.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[expect(missing_docs, reason = "variant docs would replace the enum by a `oneOf` in the schema")]
pub enum ImportMethod {
    #[default]
    Dump,
    Logical,
}

/// Progress of an import.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ImportStatus {
    /// The current step. `Done`, `Abandoned` and `Ignored` are final.
    #[serde(default)]
    pub step: ImportStep,
    /// The current work, or the action that a person must take.
    #[serde(default)]
    pub message: String,
    /// Number of tables in the source.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tables: Option<i64>,
    /// Number of tables that are copied. A dump counts them only at its end.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub copied_tables: Option<i64>,
    /// Size of the copy, in bytes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bytes: Option<i64>,
    /// Size of the source when the copy began, in bytes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub total_bytes: Option<i64>,
    /// WAL of the source that the copy has yet to apply, in bytes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lag_bytes: Option<i64>,
    /// The replication slot and the publication in the source, while they may exist.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub slot: Option<String>,
    /// WAL that the slot keeps in the source, in bytes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub retained_bytes: Option<i64>,
    /// The intended differences between the copy and its source.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub differences: Vec<String>,
}

/// A step of an import.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[expect(missing_docs, reason = "variant docs would replace the enum by a `oneOf` in the schema")]
pub enum ImportStep {
    #[default]
    Waiting,
    Checking,
    Copying,
    BackingUp,
    Following,
    CuttingOver,
    Stopping,
    Failed,
    Done,
    Abandoned,
    Ignored,
}

impl ImportStep {
    /// True if the database belongs to its clients.
    pub fn is_final(self) -> bool {
        matches!(self, Self::Done | Self::Abandoned | Self::Ignored)
    }
}
