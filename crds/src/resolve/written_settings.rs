//! Reads the settings of PostgreSQL that a database writes or inherits.

use crate::parameter::find;
use crate::v1alpha1::{DatabaseTemplateSpec, MultigresClusterSpec, PostgresqlSettings, Sizing};

/// The value that a database writes for a parameter, or else the one that is written for all databases.
pub fn written_parameter<'a>(
    spec: &'a MultigresClusterSpec,
    database: &'a DatabaseTemplateSpec,
    name: &str,
) -> Option<&'a str> {
    let written = settings(spec, database).into_iter().flatten().find_map(|own| find(&own.parameters, name));
    written.map(|(_, value)| value.as_str())
}

/// The settings of a database, and those of all databases.
pub(super) fn settings<'a>(
    spec: &'a MultigresClusterSpec,
    database: &'a DatabaseTemplateSpec,
) -> [Option<&'a PostgresqlSettings>; 2] {
    let shared = spec.databases.as_ref().and_then(|databases| databases.postgresql.as_ref());
    [database.postgresql.as_ref(), shared]
}

/// The source of the parameters that neither a database nor the cluster sets.
pub fn sizing(spec: &MultigresClusterSpec, database: &DatabaseTemplateSpec) -> Sizing {
    settings(spec, database).into_iter().flatten().find_map(|own| own.sizing).unwrap_or_default()
}

/// The names of the written parameters.
pub fn parameter_names<'a>(
    spec: &'a MultigresClusterSpec,
    database: &'a DatabaseTemplateSpec,
) -> impl Iterator<Item = &'a str> {
    settings(spec, database).into_iter().flatten().flat_map(|it| it.parameters.keys().map(String::as_str))
}
