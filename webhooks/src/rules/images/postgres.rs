//! Reads the version of PostgreSQL, and the system below it, from the name of an image.

use std::ops::RangeInclusive;

use multigres_crds::defaults;
use multigres_crds::resolve::{PoolSource, libraries_of_cloudnativepg, postgres_image};
use multigres_crds::v1alpha1::{DatabaseImages, DatabaseTemplateSpec, MultigresClusterSpec};

use super::Reference;

/// Numbers in the tag of an unknown image that are taken for a version of PostgreSQL.
const PLAUSIBLE: RangeInclusive<u32> = 10..=19;
/// The official image on which that of pgctld is built.
const BASE_OF_PGCTLD: &str = "postgres:17.7";
/// Releases of Debian.
const RELEASES: [&str; 5] = ["buster", "bullseye", "bookworm", "trixie", "forky"];
/// For each major version, the first minor ones whose official image is based on bookworm and on trixie.
const OFFICIAL_RELEASES: [(u32, u32, u32); 4] = [(15, 3, 14), (16, 0, 10), (17, 0, 6), (18, 0, 0)];
/// Parts of the names of images that are not based on Debian.
const OTHER_SYSTEMS: [&str; 6] = ["alpine", "ubi8", "ubi9", "ubi10", "chainguard/", "percona/percona-"];
/// Images that are based on Ubuntu, at least in some of their versions.
const ON_UBUNTU: [&str; 2] = ["supabase/postgres", "timescale/timescaledb-ha"];
/// Images whose tags need not name their release of Debian: the repository, a part of the tag, and the release.
const IMPLIED_RELEASES: [(&str, &str, &str); 6] = [
    ("bitnami/postgresql", "debian-12", "bookworm"),
    ("bitnamilegacy/postgresql", "debian-12", "bookworm"),
    ("pgvector/pgvector", "pg", "bookworm"),
    ("postgis/postgis", "-3.4", "bullseye"),
    ("postgis/postgis", "-3.5", "bullseye"),
    ("postgis/postgis", "18-3.6", "trixie"),
];
/// Words that follow the major version before its release, as in `19beta1`.
const STAGES: [&str; 4] = ["devel", "alpha", "beta", "rc"];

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

    /// True if the tag moves to each new minor version, and no digest pins it.
    pub fn follows_minor_versions(&self) -> bool {
        let lacks_minor = self.shown().map_or(self.is_official(), |(_, minor)| minor.is_none());
        lacks_minor && !self.is_prerelease() && !self.name.contains('@')
    }

    /// True if the tag shows a version before the release of its major version.
    pub fn is_prerelease(&self) -> bool {
        let mut parts = self.reference().tag().unwrap_or_default().split(['-', '_']);
        parts.any(|part| {
            prerelease(marked(part).unwrap_or(part)).is_some_and(|major| self.major() == Some(major))
        })
    }

    /// True if the image certainly has only the libraries and locales of PostgreSQL's official one.
    pub fn is_official(&self) -> bool {
        self.reference().is_official_postgres()
    }

    /// The libraries and extensions that the image has in addition to those of PostgreSQL, if all of them are known.
    pub fn further_libraries(&self) -> Option<&'static [&'static str]> {
        if self.is_official() { Some(&[]) } else { libraries_of_cloudnativepg(self.name) }
    }

    fn tag_of_cloudnativepg(&self) -> Option<&'a str> {
        self.reference().tag().filter(|_| self.reference().is_copy_of("cloudnative-pg/postgresql"))
    }

    /// The release of Debian, if it is known.
    pub fn release(&self) -> Option<&'static str> {
        let reference = self.reference();
        let tag = reference.tag().filter(|_| !self.is_not_debian())?;
        let implied = IMPLIED_RELEASES
            .into_iter()
            .find(|&(name, part, _)| reference.is_copy_of(name) && tag.contains(part));
        let named = RELEASES.into_iter().find(|release| tag.contains(release));
        named.or(implied.map(|(_, _, release)| release)).or_else(|| {
            // CloudNativePG kept its tags without a release on this one, until it gave them up.
            if self.tag_of_cloudnativepg().is_some() {
                return self.shown().filter(|(major, _)| *major < 18).map(|_| "bullseye");
            }
            let (major, minor) = self.shown().filter(|_| self.is_official())?;
            let (_, bookworm, trixie) = OFFICIAL_RELEASES.into_iter().find(|(of, ..)| *of == major)?;
            Some(RELEASES[1 + usize::from(minor? >= bookworm) + usize::from(minor? >= trixie)])
        })
    }

    /// True if the image is known not to be based on Debian.
    pub fn is_not_debian(&self) -> bool {
        OTHER_SYSTEMS.iter().any(|system| self.name.contains(system))
            || self.reference().is_copy_of("timescale/timescaledb")
            || self.may_be_ubuntu()
    }

    /// True if the image may be based on Ubuntu, which is close to Debian.
    pub fn may_be_ubuntu(&self) -> bool {
        ON_UBUNTU.iter().any(|name| self.reference().is_copy_of(name))
    }

    fn reference(&self) -> Reference<'a> {
        Reference::split(if self.name == defaults::PGCTLD_IMAGE { BASE_OF_PGCTLD } else { self.name })
    }

    /// The version in the tag. Any image may mark it, as in `0.8.0-pg16`. Those that are named after PostgreSQL begin
    /// with it, as in `15-3.5`, or with their system and it, as in `ubi9-16.8`.
    fn shown(&self) -> Option<(u32, Option<u32>)> {
        let reference = self.reference();
        let mut parts = reference.tag()?.split(['-', '_']);
        let version = parts.find_map(|part| numbers(marked(part)?));
        let leading = || {
            let tag = ["postgres", "postgis", "pgrouting", "cloudnative-"]
                .into_iter()
                .find_map(|name| reference.tag_of(name))?;
            numbers(tag.split('-').find(|part| !part.starts_with("ubi"))?)
        };
        version
            .or_else(leading)
            .filter(|(major, _)| reference.is_official_postgres() || PLAUSIBLE.contains(major))
    }
}

/// What follows the mark of PostgreSQL in a part of a tag, such as `pg16`.
fn marked(part: &str) -> Option<&str> {
    ["pg", "PG", "ppg"].into_iter().find_map(|mark| part.strip_prefix(mark))
}

/// The major version of one such as `19beta1`.
fn prerelease(version: &str) -> Option<u32> {
    STAGES.into_iter().find_map(|stage| version.split_once(stage)?.0.parse().ok())
}

/// The first two numbers of a version such as `17`, `17.5.0` or `19beta1`.
fn numbers(version: &str) -> Option<(u32, Option<u32>)> {
    if let Some(major) = prerelease(version) {
        return Some((major, None));
    }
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
            (defaults::PGCTLD_IMAGE, Some((17, Some(7)))),
            ("postgres:19beta1", Some((19, None))),
            ("postgres:19rc1-trixie", Some((19, None))),
            ("ghcr.io/cloudnative-pg/postgresql:18beta1-minimal-bookworm", Some((18, None))),
            ("example.com/vectors:1rc1-pg19devel", Some((19, None))),
            ("crunchydata/crunchy-postgres:ubi9-16.8-2516", Some((16, Some(8)))),
            ("percona/percona-postgresql-operator:2.7.0-ppg17.5.2-postgres", Some((17, Some(5)))),
            ("example.com/postgres:2rc1", None),
            ("postgres", None),
            ("postgres:v17", None),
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
            ("pgvector/pgvector:0.8.2-pg17", Some("bookworm")),
            ("postgis/postgis:17-3.5", Some("bullseye")),
            ("bitnamilegacy/postgresql:17.6.0-debian-12-r4", Some("bookworm")),
            ("postgis/postgis:17-3.5-alpine", None),
            ("postgres:17", None),
            ("postgres:17.6-alpine", None),
            ("example.com/postgres:17.6", None),
        ] {
            assert_eq!(PostgresImage::named(image).release(), expected, "{image}");
        }
    }
}
