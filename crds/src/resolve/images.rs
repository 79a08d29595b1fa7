//! Resolves the images of a database.

use super::pools::PoolSource;
use crate::defaults;
use crate::v1alpha1::{DatabaseImages, DatabaseTemplateSpec, MultigresClusterSpec};

/// Name of images that have pgctld and pgBackRest.
const PGCTLD: &str = "pgctld";

/// The PostgreSQL image of a pool: its own, that of its database, that of all databases, or the default.
pub fn postgres_image<'a>(
    spec: &'a MultigresClusterSpec,
    database: &'a DatabaseTemplateSpec,
    pool: &PoolSource<'a>,
) -> &'a str {
    let inherited = || image(spec, database, |images| images.postgres.as_ref());
    pool.fields.postgres.image.or_else(inherited).map_or(defaults::POSTGRES_IMAGE, String::as_str)
}

/// The pooler image of a pool: its own, that of its database, that of all databases, or the default.
pub fn pooler_image<'a>(
    spec: &'a MultigresClusterSpec,
    database: &'a DatabaseTemplateSpec,
    pool: &PoolSource<'a>,
) -> &'a str {
    let inherited = || image(spec, database, DatabaseImages::pooler);
    pool.fields.multi_pooler.image.or_else(inherited).map_or(defaults::MULTIGRES_IMAGE, String::as_str)
}

/// The image whose pgctld and pgBackRest run in the PostgreSQL image of a pool. None if that has its own programs.
/// Only the name of the image decides, so that a new tag does not change the result.
pub fn pgctld_image<'a>(
    spec: &'a MultigresClusterSpec,
    database: &'a DatabaseTemplateSpec,
    pool: &PoolSource<'a>,
) -> Option<&'a str> {
    let shared = || spec.databases.as_ref()?.images.as_ref()?.postgres.as_deref();
    let written = image(spec, database, |images| images.pgctld.as_ref());
    let pgctld = written.map_or_else(|| default_pgctld_image(shared()), String::as_str);
    let postgres = postgres_image(spec, database, pool);
    let has_its_own =
        image_repository(postgres) == image_repository(pgctld) || image_name(postgres) == PGCTLD;
    (!has_its_own).then_some(pgctld)
}

/// The default of `images.pgctld`: the PostgreSQL image of all databases, if its name suggests that it has pgctld.
pub fn default_pgctld_image(postgres: Option<&str>) -> &str {
    let has_pgctld = |image: &&str| [PGCTLD, "multigres"].iter().any(|name| image_name(image).contains(name));
    postgres.filter(has_pgctld).unwrap_or(defaults::PGCTLD_IMAGE)
}

/// An image of a database, or that of all databases.
pub(super) fn image<'a>(
    spec: &'a MultigresClusterSpec,
    database: &'a DatabaseTemplateSpec,
    of: impl Fn(&DatabaseImages) -> Option<&String>,
) -> Option<&'a String> {
    let shared = spec.databases.as_ref().and_then(|databases| databases.images.as_ref());
    database.images.as_ref().and_then(&of).or_else(|| shared.and_then(&of))
}

/// True for PostgreSQL's official image, which has no pgctld.
pub fn is_official_postgres(image: &str) -> bool {
    let names = ["postgres", "library/postgres", "docker.io/postgres", "docker.io/library/postgres"];
    names.contains(&image_repository(image))
}

/// The last part of an image's repository: `postgres` for `docker.io/library/postgres:17.5`.
pub fn image_name(image: &str) -> &str {
    let repository = image_repository(image);
    repository.rsplit_once('/').map_or(repository, |(_, name)| name)
}

/// The tag of an image, if it has one: `17.5` for `docker.io/library/postgres:17.5`.
pub fn image_tag(image: &str) -> Option<&str> {
    split(image).1
}

/// An image reference without its tag and its digest.
pub fn image_repository(image: &str) -> &str {
    split(image).0
}

/// The repository and the tag of an image reference.
fn split(image: &str) -> (&str, Option<&str>) {
    let tagged = image.split_once('@').map_or(image, |(tagged, _)| tagged);
    // A colon before the last slash belongs to the port of the registry.
    match tagged.rsplit_once(':') {
        Some((repository, tag)) if !tag.contains('/') => (repository, Some(tag)),
        _ => (tagged, None),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::v1alpha1::MultigresCluster;

    #[test]
    fn image_references_are_split_into_repository_name_and_tag() {
        for (image, expected, name, tag) in [
            ("postgres", "postgres", "postgres", None),
            ("postgres:15.3", "postgres", "postgres", Some("15.3")),
            ("registry:5000/postgres", "registry:5000/postgres", "postgres", None),
            ("registry:5000/a/pgctld:v1@sha256:00", "registry:5000/a/pgctld", "pgctld", Some("v1")),
            ("a/b@sha256:00", "a/b", "b", None),
            ("", "", "", None),
        ] {
            let parts = (image_repository(image), image_name(image), image_tag(image));
            assert_eq!(parts, (expected, name, tag), "{image}");
        }
    }

    /// The image from which a pool gets pgctld. The arguments are the images of all databases, of this one, and of
    /// the pool.
    fn brought(of_all: &str, own: &str, pool: &str) -> Option<String> {
        let cluster = format!(
            "{{metadata: {{name: c}}, spec: {{globalTopoServer: {{rootPath: /m}}, cells: {{}}, databases: {{images: {{{of_all}}}, \
             templates: [{{name: a, spec: {{images: {{{own}}}, pools: [{{cell: a, primary: {{postgres: {{{pool}}}}}}}]}}}}]}}}}}}"
        );
        let cluster: MultigresCluster = serde_saphyr::from_str(&cluster).unwrap();
        let shard = crate::resolve::shards(&cluster).next().unwrap();
        shard.spec.pools[0].pgctld_image.clone()
    }

    #[test]
    fn pgctld_is_added_to_images_without_it() {
        let default = "postgres: 'ghcr.io/multigres/pgctld:v1', pgctld: 'ghcr.io/multigres/pgctld:v1'";
        let ours = Some("ghcr.io/multigres/pgctld:v1");
        for (what, shared, own, pool, expected) in [
            ("a combined image", default, "", "", None),
            ("the proposal", default, "postgres: 'postgres:15.3'", "", ours),
            ("an image of one pool", default, "", "image: 'registry:5000/postgis:17'", ours),
            ("no pgctld", "postgres: 'a/b:17'", "", "", Some(defaults::PGCTLD_IMAGE)),
            ("no image", "", "", "", Some(defaults::PGCTLD_IMAGE)),
            ("no pgctld, and a telling name", "postgres: 'a/multigres-pg:17'", "", "", None),
            ("another tag", default, "postgres: 'ghcr.io/multigres/pgctld:v2'", "", None),
            ("a copy in a mirror", default, "", "image: 'mirror/multigres/pgctld:v1'", None),
            ("an own combined image", "postgres: 'a/b:v2', pgctld: 'a/b:v1'", "", "", None),
            (
                "another one beside it",
                "postgres: 'a/b:v2', pgctld: 'a/b:v1'",
                "",
                "image: 'a/c:v1'",
                Some("a/b:v1"),
            ),
            (
                "a database that brings another",
                default,
                "postgres: 'postgres:17', pgctld: 'mirror/pgctld:v3'",
                "",
                Some("mirror/pgctld:v3"),
            ),
        ] {
            assert_eq!(brought(shared, own, pool).as_deref(), expected, "{what}");
        }
    }
}
