//! Reads the version of PostgreSQL, and the system below it, from the name of an image.

use std::ops::RangeInclusive;

use multigres_crds::defaults;
use multigres_crds::resolve::{PoolSource, postgres_image};
use multigres_crds::v1alpha1::{DatabaseImages, DatabaseTemplateSpec, MultigresClusterSpec};

use super::Reference;

/// Numbers in the tag of an unknown image that are taken for a version of PostgreSQL.
const PLAUSIBLE: RangeInclusive<u32> = 10..=19;
/// The official image on which the default one is built.
const BASE_OF_DEFAULT: &str = "postgres:17.7";
/// Releases of Debian.
const RELEASES: [&str; 5] = ["buster", "bullseye", "bookworm", "trixie", "forky"];
/// For each major version, the first minor ones whose official image is based on bookworm and on trixie.
const OFFICIAL_RELEASES: [(u32, u32, u32); 4] = [(15, 3, 14), (16, 0, 10), (17, 0, 6), (18, 0, 0)];
/// Parts of the names of images that are not based on Debian.
const OTHER_SYSTEMS: [&str; 4] = ["alpine", "ubi8", "ubi9", "chainguard/"];

/// The PostgreSQL image of a pool.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct PostgresImage<'a> {
    /// The reference.
    pub name: &'a str,
    /// The major version that the spec states.
    stated: Option<u32>,
}

impl<'a> PostgresImage<'a> {
    /// The image of a pool in a cluster.
    pub fn of(
        spec: &'a MultigresClusterSpec,
        database: &'a DatabaseTemplateSpec,
        pool: &PoolSource<'a>,
    ) -> Self {
        let shared = spec.databases.as_ref().and_then(|databases| databases.images.as_ref());
        let stated = |images: &DatabaseImages| u32::try_from(images.postgres_major?).ok();
        let stated = [database.images.as_ref(), shared].into_iter().flatten().find_map(stated);
        Self { name: postgres_image(spec, database, pool), stated }
    }

    /// An image about which nothing but its name is known.
    pub fn named(name: &'a str) -> Self {
        Self { name, stated: None }
    }

    /// The major version, if it is known.
    pub fn major(&self) -> Option<u32> {
        self.shown().map(|(major, _)| major).or(self.stated)
    }

    /// The minor version, if the tag shows it.
    pub fn minor(&self) -> Option<u32> {
        self.shown()?.1
    }

    /// True if the image certainly has only the libraries and locales of PostgreSQL's official one.
    pub fn is_official(&self) -> bool {
        self.reference().is_official_postgres()
    }

    /// True if the image certainly has only the libraries and extensions that come with PostgreSQL.
    pub fn is_plain(&self) -> bool {
        self.is_official() || self.tag_of_cloudnativepg().is_some_and(|tag| tag.contains("-minimal"))
    }

    fn tag_of_cloudnativepg(&self) -> Option<&'a str> {
        self.reference().tag().filter(|_| self.reference().is_copy_of("cloudnative-pg/postgresql"))
    }

    /// The release of Debian, if it is known.
    pub fn release(&self) -> Option<&'static str> {
        let tag = self.reference().tag()?;
        RELEASES.into_iter().find(|release| tag.contains(release)).or_else(|| {
            // CloudNativePG kept its tags without a release on this one, until it gave them up.
            if self.tag_of_cloudnativepg().is_some() {
                return self.shown().filter(|(major, _)| *major < 18).map(|_| "bullseye");
            }
            let (major, minor) = self.shown().filter(|_| self.is_official() && !self.is_not_debian())?;
            let (_, bookworm, trixie) = OFFICIAL_RELEASES.into_iter().find(|(of, ..)| *of == major)?;
            Some(RELEASES[1 + usize::from(minor? >= bookworm) + usize::from(minor? >= trixie)])
        })
    }

    /// True if the image is known not to be based on Debian.
    pub fn is_not_debian(&self) -> bool {
        OTHER_SYSTEMS.iter().any(|system| self.name.contains(system))
            || self.reference().is_copy_of("timescale/timescaledb")
    }

    fn reference(&self) -> Reference<'a> {
        Reference::split(if self.name == defaults::POSTGRES_IMAGE { BASE_OF_DEFAULT } else { self.name })
    }

    /// The version in the tag. Any image may mark it, as in `0.8.0-pg16`. Those that are named after PostgreSQL begin
    /// with it, as in `15-3.5`.
    fn shown(&self) -> Option<(u32, Option<u32>)> {
        let reference = self.reference();
        let mut parts = reference.tag()?.split(['-', '_']);
        let marked =
            parts.find_map(|part| numbers(part.strip_prefix("pg").or_else(|| part.strip_prefix("PG"))?));
        let leading = || {
            let tag = ["postgres", "postgis", "pgrouting", "cloudnative-"]
                .into_iter()
                .find_map(|name| reference.tag_of(name))?;
            numbers(tag.split('-').next()?)
        };
        marked
            .or_else(leading)
            .filter(|(major, _)| reference.is_official_postgres() || PLAUSIBLE.contains(major))
    }
}

/// The first two numbers of a version such as `17` or `17.5.0`.
fn numbers(version: &str) -> Option<(u32, Option<u32>)> {
    let mut numbers = version.split('.').map(|number| number.parse().ok());
    Some((numbers.next()??, numbers.next().flatten()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn versions_are_read_from_tags() {
        for (image, expected) in [
            ("postgres:15.3", Some((15, Some(3)))),
            ("postgres:9.6", Some((9, Some(6)))),
            ("example.com/x/postgresql:17-alpine", Some((17, None))),
            ("pgvector/pgvector:0.8.0-pg16-bookworm", Some((16, None))),
            ("timescale/timescaledb-ha:pg16.4-ts2.17", Some((16, Some(4)))),
            ("postgis/postgis:15-3.5", Some((15, None))),
            ("ghcr.io/cloudnative-pg/postgresql:17.6-202509010807-standard-trixie", Some((17, Some(6)))),
            ("ghcr.io/tensorchord/cloudnative-vectorchord:16-0.4.2", Some((16, None))),
            ("ghcr.io/tensorchord/cloudnative-pgvecto.rs:16.5-v0.3.0", Some((16, Some(5)))),
            (defaults::POSTGRES_IMAGE, Some((17, Some(7)))),
            ("postgres", None),
            ("postgres:v17", None),
            ("postgres:17beta1", None),
            ("example.com/postgres:2.0.0", None),
            ("example.com/postgres:2026.1", None),
            ("ghcr.io/multigres/pgctld:15", None),
        ] {
            assert_eq!(PostgresImage::named(image).shown(), expected, "{image}");
        }
        let stated = |name| PostgresImage { name, stated: Some(16) }.major();
        assert_eq!([stated("a/postgres:2.0"), stated("postgres:17")], [Some(16), Some(17)]);
    }

    #[test]
    fn the_release_of_debian_is_read_from_tags() {
        for (image, expected) in [
            ("pgvector/pgvector:pg17-trixie", Some("trixie")),
            ("postgres:17.6-bookworm", Some("bookworm")),
            ("postgres:17.5", Some("bookworm")),
            ("postgres:17.6", Some("trixie")),
            ("postgres:15.2", Some("bullseye")),
            ("postgres:17", None),
            ("postgres:17.6-alpine", None),
            ("example.com/postgres:17.6", None),
        ] {
            assert_eq!(PostgresImage::named(image).release(), expected, "{image}");
        }
    }
}
