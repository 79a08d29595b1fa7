//! Finds the libraries that a database needs preloaded, although its spec does not list them.

use super::written_settings::{parameter_names, written_parameter};
use super::{PoolSource, image_repository, image_tag, postgres_image};
use crate::v1alpha1::{DatabaseTemplateSpec, MultigresClusterSpec};

/// The parameter that lists the libraries.
pub const PRELOADED: &str = "shared_preload_libraries";
/// Libraries of every PostgreSQL whose parameters have no effect unless they are loaded.
const INCLUDED: [&str; 4] = ["auth_delay", "auto_explain", "pg_prewarm", "pg_stat_statements"];

/// The libraries that an image has in addition to those of PostgreSQL, if it is one of CloudNativePG.
pub fn libraries_of_cloudnativepg(image: &str) -> Option<&'static [&'static str]> {
    let tag = image_tag(image).filter(|_| image_repository(image).ends_with("cloudnative-pg/postgresql"))?;
    // Its previews have no extensions.
    let is_bare = ["-minimal", "alpha", "beta", "rc"].iter().any(|word| tag.contains(word));
    Some(if is_bare { &[] } else { &["pg_failover_slots", "pgaudit", "vector"] })
}

/// The libraries whose parameters are set or whose extension is listed, and that nothing loads. Only those count that each
/// image certainly has, because PostgreSQL does not start without a listed one.
pub fn implied_libraries(
    spec: &MultigresClusterSpec,
    database: &DatabaseTemplateSpec,
    pools: &[PoolSource<'_>],
) -> Vec<&'static str> {
    let is_wanted = |library: &&str| {
        let mut prefixes = parameter_names(spec, database).filter_map(|name| Some(name.split_once('.')?.0));
        // The function of `pg_prewarm` works without its worker.
        prefixes.any(|prefix| prefix.eq_ignore_ascii_case(library))
            || (*library != "pg_prewarm" && database.all_extensions().any(|(_, it)| it.name == *library))
    };
    let is_listed = |library: &str, list: &str| {
        let list = written_parameter(spec, database, list).unwrap_or_default();
        list.split([',', ' ', '"', '/', '.']).any(|word| word == library)
    };
    let is_missing = |library: &&str| {
        !(is_listed(library, PRELOADED)
            || (*library == "auto_explain" && is_listed(library, "session_preload_libraries")))
    };
    let is_in_images = |library: &&str| {
        let further =
            |pool| libraries_of_cloudnativepg(postgres_image(spec, database, pool)).unwrap_or_default();
        INCLUDED.contains(library) || pools.iter().all(|pool| further(pool).contains(library))
    };
    INCLUDED
        .into_iter()
        .chain(["pgaudit"])
        .filter(is_wanted)
        .filter(is_missing)
        .filter(is_in_images)
        .collect()
}
