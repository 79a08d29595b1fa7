//! Rules for PostgreSQL images that run pgctld and pgBackRest of another image.

use multigres_crds::defaults::{MULTIGRES_IMAGE, PGCTLD_IMAGE};
use multigres_crds::resolve::{image_name, image_tag, pgctld_image, pooler_image, postgres_image};

use crate::engine::findings::Reporter;
use crate::engine::rule::{ClusterContext, rule};
use crate::report::{Reason, quote};
use crate::rules::images::{PostgresImage, Program, Reference, used_by_pools};

rule!(
    /// PostgreSQL 19 needs pgBackRest 2.59.2 beside it and beside its pooler. The images of Multigres v0.1.0 have an older one.
    C42 = cluster: old_pgbackrest
);

fn old_pgbackrest(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let is_published = |image: &&str| {
        [PGCTLD_IMAGE, MULTIGRES_IMAGE]
            .iter()
            .any(|it| (image_name(it), image_tag(it)) == (image_name(image), image_tag(image)))
    };
    let images = used_by_pools(&cx.new, |spec, database, pool| {
        (
            PostgresImage::of(spec, database, pool),
            [pgctld_image(spec, database, pool), Some(pooler_image(spec, database, pool))],
        )
    });
    for ((postgres, others), (database, pool)) in images {
        let Some(major) = postgres.major().filter(|major| *major >= 19) else { continue };
        if let Some(old) = others.into_iter().flatten().find(is_published) {
            let message = format!(
                "the pgBackRest of {} cannot back up PostgreSQL {major}; use 18, or images.pgctld and images.multiPooler with pgBackRest 2.59.2 or later",
                quote(old)
            );
            report.error(
                Program::Postgres.image_path(database, pool),
                Reason::NotSupported,
                postgres.name,
                message,
            );
        }
    }
}

rule!(
    /// A PostgreSQL image needs pgctld and pgBackRest: its own, or those of `images.pgctld`, which run only on Debian.
    W26 = cluster: missing_pgctld
);

fn missing_pgctld(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let images = used_by_pools(&cx.new, |spec, database, pool| Images {
        postgres: postgres_image(spec, database, pool),
        pgctld: pgctld_image(spec, database, pool),
    });
    for (images, (database, _)) in images {
        if let Some(problem) = images.problem() {
            report.warn(format!("image {problem} ({})", quote(&database.template.name)));
        }
    }
}

/// The images of a pool.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Images<'a> {
    postgres: &'a str,
    /// The image with pgctld. None if the PostgreSQL image must contain it.
    pgctld: Option<&'a str>,
}

impl Images<'_> {
    /// Explains why pods cannot be expected to start with these images, according to their names.
    fn problem(&self) -> Option<String> {
        let is_brought = self.pgctld.is_some();
        let image = self.pgctld.unwrap_or(self.postgres);
        let reference = Reference::split(image);
        let lacks =
            |programs: &str| format!("{} lacks {programs}: set databases.images.pgctld", quote(image));
        let is_stock = is_brought || reference.is_stock_postgres();
        let problem = if is_stock && PostgresImage::named(self.postgres).is_not_debian() {
            let verb = if PostgresImage::named(self.postgres).may_be_ubuntu() { "may" } else { "will" };
            Some(format!(
                "{} is not based on Debian: pods {verb} not start; use one that is",
                quote(self.postgres)
            ))
        } else if reference.is_stock_postgres() {
            Some(lacks("pgctld and pgBackRest"))
        } else if is_brought && reference.is_copy_of("multigres") {
            Some(lacks("pgctld"))
        } else {
            None
        };
        problem.filter(|_| reference.is_legal())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use crate::engine::testing::create;
    use crate::testing::{Edit, SHORT, edit};

    fn shared(postgres: &str, pgctld: &str) -> Vec<Edit> {
        vec![edit("", "/spec/databases/images", json!({"postgres": postgres, "pgctld": pgctld}))]
    }

    #[test]
    fn an_image_without_pgctld_causes_a_warning() {
        let (pgctld, multigres) = ("ghcr.io/multigres/pgctld:v0.1.0", "ghcr.io/multigres/multigres:v0.1.0");
        let stock = || vec![edit(SHORT, "/spec/pools/0/primary/postgres", json!({"image": "postgres:17"}))];
        let lacking =
            "image \"postgres:17\" lacks pgctld and pgBackRest: set databases.images.pgctld (\"short\")";
        create(
            "W26",
            &[
                (vec![], &[]),
                (stock(), &[]),
                (shared("postgres:17", "postgres:17"), &[lacking]),
                (shared("ghcr.io/cloudnative-pg/postgresql:17-minimal-trixie", pgctld), &[]),
                ([shared(pgctld, pgctld), stock()].concat(), &[]),
                (
                    shared("pgvector/pgvector:pg17", "pgvector/pgvector:pg17"),
                    &[
                        "image \"pgvector/pgvector:pg17\" lacks pgctld and pgBackRest: set databases.images.pgctld (\"short\")",
                    ],
                ),
                (
                    shared("postgres:17", multigres),
                    &[
                        "image \"ghcr.io/multigres/multigres:v0.1.0\" lacks pgctld: set databases.images.pgctld (\"short\")",
                    ],
                ),
                // An image that is built for Multigres may have any name.
                (shared("example.com/postgres:17", "example.com/postgres:17"), &[]),
            ],
        );
    }

    #[test]
    fn an_image_not_based_on_debian_causes_a_warning() {
        let pgctld = "ghcr.io/multigres/pgctld:v0.1.0";
        let alpine = shared("example.com/a:17-alpine", "example.com/a:17-alpine");
        create(
            "W26",
            &[
                (shared("postgres:17-bookworm", pgctld), &[]),
                (
                    shared("postgres:17-alpine", pgctld),
                    &[
                        "image \"postgres:17-alpine\" is not based on Debian: pods will not start; use one that is (\"short\")",
                    ],
                ),
                (
                    shared("timescale/timescaledb:pg17", pgctld),
                    &[
                        "image \"timescale/timescaledb:pg17\" is not based on Debian: pods will not start; use one that is (\"short\")",
                    ],
                ),
                (
                    shared("timescale/timescaledb-ha:pg17", pgctld),
                    &[
                        "image \"timescale/timescaledb-ha:pg17\" is not based on Debian: pods may not start; use one that is (\"short\")",
                    ],
                ),
                // The image has its own pgctld.
                (alpine, &[]),
            ],
        );
    }
}
