//! Warns about extensions that will not be as the spec says. Their database serves nevertheless.

use std::collections::BTreeSet;

use multigres_crds::resolve::{PRELOADED, parameter_names, written_parameter};
use multigres_crds::v1alpha1::{DatabaseTemplate, Extension};

use crate::engine::findings::Reporter;
use crate::engine::rule::{ClusterContext, rule};
use crate::report::quote;
use crate::rules::images::PostgresImage;
use crate::rules::restores::preloaded;
use crate::rules::text::suggestion;
use crate::rules::volumes::manages_databases;

/// The extensions that come with every supported version of PostgreSQL. `tests/differential/` asks real servers.
const INCLUDED: &str = "\
    amcheck autoinc bloom btree_gin btree_gist citext cube dblink dict_int dict_xsyn earthdistance file_fdw \
    fuzzystrmatch hstore insert_username intagg intarray isn lo ltree moddatetime pageinspect pg_buffercache \
    pg_freespacemap pg_prewarm pg_stat_statements pg_surgery pg_trgm pg_visibility pg_walinspect pgcrypto pgrowlocks \
    pgstattuple plpgsql postgres_fdw refint seg sslinfo tablefunc tcn tsm_system_rows tsm_system_time unaccent \
    uuid-ossp xml2";
/// Extensions that work only if the library of the same name is preloaded.
const NEED_PRELOADING: &str = "citus pg_cron pg_squeeze pg_stat_kcache pg_stat_monitor pg_stat_statements \
    pg_wait_sampling pgaudit pglogical timescaledb vchord vectors";

rule!(
    /// An extension must be in the image, and some need their library preloaded, also for their parameters. One that exists gets neither a lower version nor another schema.
    W47 = cluster: doubtful_extensions
);

fn doubtful_extensions(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    for database in cx.new.databases.iter().filter(|_| manages_databases(&cx.new)) {
        let DatabaseTemplate { name, spec } = database.template;
        let loaded = preloaded(cx.new.spec(), spec);
        let libraries: BTreeSet<&str> = parameter_names(cx.new.spec(), spec).filter_map(library_of).collect();
        for library in libraries.into_iter().filter(|library| !loaded.iter().any(|it| it == library)) {
            let name = quote(name);
            report.warn(format!("{name}: the parameters of {library} have no effect; add it to {PRELOADED}, with an image that has it"));
        }
        for (further, extension) in spec.all_extensions() {
            let mut warn = |problem: &str| {
                report.warn(format!(
                    "{}: extension {} {problem}",
                    quote(further.unwrap_or(name)),
                    quote(&extension.name)
                ));
            };
            let mut pools = database.groups.iter().flat_map(|group| &group.pools);
            let absent =
                pools.find_map(|pool| absence(&extension.name, PostgresImage::of(cx.new.spec(), spec, pool)));
            if let Some(problem) = absent {
                warn(&problem);
            } else if NEED_PRELOADING.split(' ').any(|known| known == extension.name)
                && !loaded.contains(&extension.name)
            {
                warn("is not preloaded; add it to shared_preload_libraries");
            } else if extension.name == "pg_cron"
                && written_parameter(cx.new.spec(), spec, "cron.database_name").unwrap_or("postgres")
                    != further.unwrap_or(name)
            {
                warn("can be created only in cron.database_name; set that parameter");
            }
            let old = cx.old.as_ref().filter(|old| old.may_have_data(name));
            let Some(former) = old.and_then(|old| old.spec().database(name)) else { continue };
            let Some((_, before)) = former
                .spec
                .all_extensions()
                .find(|(place, other)| *place == further && other.name == extension.name)
            else {
                continue;
            };
            if numbers(before).zip(numbers(extension)).is_some_and(|(was, is)| is < was) {
                warn("cannot go back to a lower version; keep the one that is installed");
            }
            if before.schema.as_deref().unwrap_or("public") != extension.schema.as_deref().unwrap_or("public")
            {
                warn(
                    "stays in its schema if installed; if it is relocatable, use ALTER EXTENSION SET SCHEMA",
                );
            }
        }
    }
}

/// The library that must be preloaded for a parameter to have an effect.
fn library_of(parameter: &str) -> Option<&'static str> {
    let prefix = parameter.split_once('.')?.0.to_ascii_lowercase();
    let mut libraries =
        NEED_PRELOADING.split(' ').chain(["pg_failover_slots", "pg_partman_bgw", "pg_qualstats"]);
    libraries.find(|library| *library == prefix || library.strip_prefix("pg_") == Some(&prefix))
}

/// The problem, if an image is known to lack an extension.
fn absence(name: &str, image: PostgresImage<'_>) -> Option<String> {
    let is_included = match name {
        "pgvector" => return Some("is named \"vector\"; use that name, and an image that has it".to_owned()),
        _ if image.further_libraries().is_none_or(|further| further.contains(&name)) => return None,
        "adminpack" | "old_snapshot" => image.major().is_none_or(|major| major < 17),
        "pg_logicalinspect" => image.major().is_none_or(|major| major >= 18),
        _ => INCLUDED.split(' ').any(|known| known == name),
    };
    (!is_included).then(|| {
        let meant = suggestion(&name.to_ascii_lowercase(), INCLUDED.split(' '));
        format!("is not in the image; {}", meant.as_deref().unwrap_or("use an image that has it"))
    })
}

/// The parts of a version such as `1.10`.
fn numbers(extension: &Extension) -> Option<Vec<u32>> {
    extension.version.as_ref()?.split(['.', '-']).map(|part| part.parse().ok()).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use crate::engine::testing::{create, update};
    use crate::testing::{SHORT, edit};

    #[test]
    fn an_extension_needs_its_files_and_its_library() {
        let named = |name: &str| edit(SHORT, "/spec/extensions", json!([{"name": name}]));
        let own_image = || edit(SHORT, "/spec/images", json!({"postgres": "pgvector/pgvector:pg17"}));
        let library = json!({"parameters": {"shared_preload_libraries": "auto_explain, timescaledb"}});
        let [misspelled, absent, project, unloaded] = [
            "\"uuid_ossp\" is not in the image; did you mean \"uuid-ossp\"?",
            "\"vector\" is not in the image; use an image that has it",
            "\"pgvector\" is named \"vector\"; use that name, and an image that has it",
            "\"timescaledb\" is not preloaded; add it to shared_preload_libraries",
        ]
        .map(|problem| format!("\"short\": extension {problem}"));
        create(
            "W47",
            &[
                (vec![named("uuid-ossp")], &[]),
                (vec![named("uuid_ossp")], &[&misspelled]),
                (vec![named("vector")], &[&absent]),
                (vec![named("vector"), own_image()], &[]),
                (vec![named("pgvector"), own_image()], &[&project]),
                (vec![named("pg_stat_statements")], &[]),
                (vec![named("timescaledb"), own_image()], &[&unloaded]),
                (vec![named("timescaledb"), own_image(), edit(SHORT, "/spec/postgresql", library)], &[]),
            ],
        );
    }

    #[test]
    fn an_extension_neither_goes_back_nor_moves() {
        let with = |field: &str, value: &str| {
            vec![edit(SHORT, "/spec/extensions", json!([{"name": "cube", field: value}]))]
        };
        let lower =
            "\"short\": extension \"cube\" cannot go back to a lower version; keep the one that is installed";
        let moved = "\"short\": extension \"cube\" stays in its schema if installed; if it is relocatable, use ALTER EXTENSION SET SCHEMA";
        update(
            "W47",
            &[
                (with("version", "1.8"), with("version", "1.4"), &[lower]),
                (with("version", "1.8"), with("version", "1.10"), &[]),
                (with("version", "1.8"), with("schema", "public"), &[]),
                (with("version", "1.8"), with("schema", "tools"), &[moved]),
            ],
        );
    }
}
