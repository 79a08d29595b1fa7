//! Configuration of PostgreSQL.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::common::StringMap;

/// Configuration of PostgreSQL.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct PostgresqlSettings {
    /// `Auto` derives parameters from memory, CPU and volumes; `None` keeps those of Multigres. Default: `Auto`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sizing: Option<Sizing>,
    /// Parameters by name, for example `work_mem: 16MB`, which override the sizing. A change is reloaded if PostgreSQL
    /// can do so. Otherwise, it restarts the instances one at a time.
    #[serde(default, skip_serializing_if = "StringMap::is_empty")]
    #[schemars(extend("maxProperties" = 128))]
    pub parameters: StringMap,
}

/// Source of the parameters that a user does not set.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[expect(missing_docs, reason = "variant docs would replace the enum by a `oneOf` in the schema")]
pub enum Sizing {
    #[default]
    Auto,
    None,
}

/// An extension of PostgreSQL in a database.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Extension {
    /// Name of the extension. The PostgreSQL image must have it.
    #[schemars(length(min = 1, max = 63))]
    pub name: String,
    /// The version to create, or to update to. Default: that of the image, also after the image has changed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 63))]
    pub version: Option<String>,
    /// The schema in which it is created. Default: `public`, unless the extension needs another one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 63))]
    pub schema: Option<String>,
}

/// Encoding and locale of a new database.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Initdb {
    /// The encoding, for example `LATIN1`. Default: `UTF8`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 32))]
    pub encoding: Option<String>,
    /// A locale of the PostgreSQL image, for example `C`. Default: that of the image, usually `en_US.utf8`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 63))]
    pub locale: Option<String>,
    /// The locale by which text is sorted (`LC_COLLATE`). Default: `locale`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 63))]
    pub collation: Option<String>,
    /// Sorts and classifies text with ICU, for example by `de-DE`. This needs no locale in the image.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 63))]
    pub icu_locale: Option<String>,
}
