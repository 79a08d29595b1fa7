//! Rules for images: valid references, and images that will not work.

mod postgres;
mod program;
mod reference;

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use multigres_crds::resolve::{PoolSource, pooler_image, postgres_image, topology_is_managed};
use multigres_crds::v1alpha1::{DatabaseTemplateSpec, MultigresClusterSpec};

use crate::document::path::{FieldPath, Path};
use crate::engine::findings::Reporter;
use crate::engine::rule::{ClusterContext, rule};
use crate::engine::view::{Database, View};
use crate::report::{Reason, quote};
pub(crate) use postgres::PostgresImage;
pub(super) use program::Program;
pub(crate) use reference::Reference;

/// The supported major versions of PostgreSQL.
const POSTGRES_MAJORS: RangeInclusive<u32> = 15..=19;

rule!(
    /// An image is a reference that container runtimes accept.
    C16 = { image: references }
);

fn references(path: &Path<'_>, image: &str, report: &mut Reporter<'_>) {
    let reference = Reference::split(image);
    if !reference.is_legal() {
        let message = if reference.has_illegal_digest() {
            format!(
                "{} is not an image reference: its digest is not \"sha256:\" and 64 digits of 0-9 and a-f; copy it again",
                quote(image)
            )
        } else {
            format!(
                "{} is not an image reference; use for example \"ghcr.io/multigres/multigres:v0.1.0\"",
                quote(image)
            )
        };
        report.error(path, Reason::Invalid, image, message);
    }
}

rule!(
    /// An image without a fixed version may be a different one after a restart.
    W02 = { image: floating_tag }
);

fn floating_tag(path: &Path<'_>, image: &str, report: &mut Reporter<'_>) {
    let reference = Reference::split(image);
    if (reference.is_floating() || PostgresImage::named(image).follows_minor_versions())
        && reference.is_legal()
    {
        report.warn_once(path, format!("image {} has no fixed version; pin one", quote(image)));
    }
}

rule!(
    /// The two images of Multigres are not interchangeable: one has PostgreSQL, and the other one has multipooler.
    W01 = cluster: missing_programs
);

fn missing_programs(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let mut tell = |image: &str, problem: &str, path: FieldPath| {
        report.warn_once(path, format!("image {} {problem}", quote(image)));
    };
    for (image, (database, pool)) in used_by_pools(&cx.new, postgres_image) {
        if lacks_postgres(image) {
            let path = Program::Postgres.image_path(database, pool);
            tell(image, "lacks PostgreSQL; use a pgctld image", path);
        }
    }
    for (image, (database, pool)) in used_by_pools(&cx.new, pooler_image) {
        if lacks_pooler(image) {
            let path = Program::Pooler.image_path(database, pool);
            tell(image, "lacks multipooler; use a multigres image", path);
        }
    }
}

/// True if an image certainly lacks PostgreSQL, according to its name.
fn lacks_postgres(image: &str) -> bool {
    let reference = Reference::split(image);
    reference.is_copy_of("multigres") && reference.is_legal()
}

/// True if an image certainly lacks multipooler, according to its name.
fn lacks_pooler(image: &str) -> bool {
    let reference = Reference::split(image);
    (reference.is_stock_postgres() || reference.is_copy_of("pgctld")) && reference.is_legal()
}

rule!(
    /// Multigres supports some major versions of PostgreSQL, and the probes of etcd need version 3.5.11 or later.
    W03 = cluster: unsupported_versions
);

fn unsupported_versions(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    other_major(cx, report);
    old_etcd(cx, report);
}

fn other_major(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    for (image, (database, _)) in used_by_pools(&cx.new, PostgresImage::of) {
        let is_legal = || Reference::split(image.name).is_legal();
        if let Some(major) = image.major().filter(|major| !POSTGRES_MAJORS.contains(major) && is_legal()) {
            report.warn(format!(
                "image {} is PostgreSQL {major}; Multigres needs {} to {} ({})",
                quote(image.name),
                POSTGRES_MAJORS.start(),
                POSTGRES_MAJORS.end(),
                quote(&database.template.name)
            ));
        }
    }
}

fn old_etcd(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let spec = cx.new.spec();
    let etcd = spec.global_topo_server.managed_spec.as_ref().filter(|_| topology_is_managed(spec));
    let mut images: Vec<&str> = cx.new.cell_etcds().map(|etcd| etcd.image).collect();
    images.extend(etcd.and_then(|etcd| etcd.image.as_deref()));
    images.sort_unstable();
    images.dedup();
    for image in images {
        let reference = Reference::split(image);
        if reference.etcd_version().is_some_and(lacks_livez) && reference.is_legal() {
            let image = quote(image);
            report
                .warn(format!("image {image} lacks /livez: etcd is restarted forever; use 3.5.11 or later"));
        }
    }
}

/// True for a version of etcd without `/livez` and `/readyz`. The versions 3.4.29 and 3.5.11 introduced them.
fn lacks_livez(version: [u32; 3]) -> bool {
    match version {
        [3, 5, patch] => patch < 11,
        [3, 4, patch] => patch < 29,
        [major, minor, _] => (major, minor) < (3, 4),
    }
}

/// The images that pools use, each once, with the first pool that uses it and its database.
pub(super) fn used_by_pools<'v, 'a, T: Ord>(
    view: &'v View<'a>,
    images: impl Fn(&'a MultigresClusterSpec, &'a DatabaseTemplateSpec, &PoolSource<'a>) -> T,
) -> BTreeMap<T, (&'v Database<'a>, &'v PoolSource<'a>)> {
    let mut used = BTreeMap::new();
    for database in &view.databases {
        // Most pools have the same images as the one before.
        let mut before = None;
        for pool in database.groups.iter().flat_map(|group| &group.pools) {
            let own = (pool.fields.postgres.image, pool.fields.multi_pooler.image);
            if before.replace(own) != Some(own) {
                used.entry(images(view.spec(), &database.template.spec, pool)).or_insert((database, pool));
            }
        }
    }
    used
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::engine::testing::create;
    use crate::testing::{FULL, SHORT, edit};

    #[test]
    fn missing_programs_are_inferred_from_the_image_name() {
        for (image, postgres, pooler) in [
            ("ghcr.io/multigres/pgctld:v0.1.0", false, true),
            ("ghcr.io/multigres/multigres:v0.1.0", true, false),
            ("multigres:v1", true, false),
            ("postgres:17", false, true),
            ("docker.io/library/postgres:17", false, true),
            ("public.ecr.aws/docker/library/postgres:17", false, true),
            ("pgvector/pgvector:pg17", false, true),
            ("ghcr.io/cloudnative-pg/postgresql:17.5", false, true),
            ("example.com/postgres:17", false, false),
            ("example.com/team/own-multigres:v1", false, false),
            ("postgres: 17", false, false),
        ] {
            assert_eq!((lacks_postgres(image), lacks_pooler(image)), (postgres, pooler), "{image}");
        }
    }

    #[test]
    fn old_etcd_versions_lack_livez() {
        for (version, is_old) in [
            ([3, 5, 9], true),
            ([3, 5, 10], true),
            ([3, 5, 11], false),
            ([3, 4, 28], true),
            ([3, 4, 29], false),
            ([3, 3, 27], true),
            ([3, 6, 0], false),
        ] {
            assert_eq!(lacks_livez(version), is_old, "{version:?}");
        }
    }

    #[test]
    fn invalid_image_references_are_rejected() {
        let image = |at, pointer: &str, image: &str| vec![edit(at, pointer, json!({"image": image}))];
        create(
            "C16",
            &[
                (vec![edit("/spec", "/cells/multiGatewayImage", json!("multigres/multigres:latest"))], &[]),
                (
                    vec![edit("/spec", "/cells/multiGatewayImage", json!("multi gres"))],
                    &["Invalid spec.cells.multiGatewayImage"],
                ),
                (
                    image(FULL, "/spec/postgresExporter", "X"),
                    &["Invalid spec.databases.templates[1].spec.postgresExporter.image"],
                ),
                (
                    image(SHORT, "/spec/pools/0/replica/multipooler", "X"),
                    &["Invalid spec.databases.templates[0].spec.pools[0].replica.multipooler.image"],
                ),
            ],
        );
        create(
            "W02",
            &[
                (image(SHORT, "/spec/pools/0/replica/postgres", "x:1"), &[]),
                (
                    [
                        image(SHORT, "/spec/pools/0/replica/postgres", "x"),
                        image(FULL, "/spec/postgresExporter", "x"),
                    ]
                    .concat(),
                    &[
                        "image \"x\" has no fixed version; pin one (spec.databases.templates[1].spec.postgresExporter.image and 1 more)",
                    ],
                ),
            ],
        );
    }

    #[test]
    fn swapped_multigres_images_are_rejected() {
        let images = |postgres: &str, pooler: &str| {
            let images = json!({"postgres": postgres, "multiPooler": pooler});
            vec![edit("", "/spec/databases/images", images)]
        };
        let (pgctld, multigres) = ("ghcr.io/multigres/pgctld:v0.1.0", "ghcr.io/multigres/multigres:v0.1.0");
        let of_database = |database: &str| {
            edit(database, "/spec/images", json!({"postgres": pgctld, "multiPooler": multigres}))
        };
        create(
            "W01",
            &[
                (images(pgctld, multigres), &[]),
                (
                    images(multigres, pgctld),
                    &[
                        "image \"ghcr.io/multigres/multigres:v0.1.0\" lacks PostgreSQL; use a pgctld image (spec.databases.images.postgres)",
                        "image \"ghcr.io/multigres/pgctld:v0.1.0\" lacks multipooler; use a multigres image (spec.databases.images.multiPooler)",
                    ],
                ),
                (
                    vec![edit(SHORT, "/spec/pools/0/replica", json!({"multipooler": {"image": pgctld}}))],
                    &[
                        "image \"ghcr.io/multigres/pgctld:v0.1.0\" lacks multipooler; use a multigres image (short, a replica)",
                    ],
                ),
                // No pool uses the shared images.
                ([images(multigres, pgctld), vec![of_database(SHORT), of_database(FULL)]].concat(), &[]),
            ],
        );
    }

    #[test]
    fn unsupported_versions_cause_a_warning() {
        let etcd =
            |image: &str| vec![edit("/spec/globalTopoServer", "/managedSpec", json!({ "image": image }))];
        create(
            "W03",
            &[
                (vec![edit("", "/spec/databases/images", json!({"postgres": "postgres:17.1"}))], &[]),
                (
                    vec![edit("", "/spec/databases/images", json!({"postgres": "postgres:14.9"}))],
                    &["image \"postgres:14.9\" is PostgreSQL 14; Multigres needs 15 to 19 (\"short\")"],
                ),
                (etcd("quay.io/coreos/etcd:v3.5.17"), &[]),
                (
                    etcd("k8s.gcr.io/etcd:3.5.9-0"),
                    &[
                        "image \"k8s.gcr.io/etcd:3.5.9-0\" lacks /livez: etcd is restarted forever; use 3.5.11 or later",
                    ],
                ),
            ],
        );
    }
}
