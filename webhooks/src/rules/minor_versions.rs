//! The warning about images whose program has a newer minor version.

use multigres_crds::defaults::PGCTLD_IMAGE;
use multigres_crds::resolve::topology_is_managed;

use crate::document::path::FieldPath;
use crate::engine::findings::Reporter;
use crate::engine::rule::{ClusterContext, rule};
use crate::engine::view::etcd_path;
use crate::rules::images::{PostgresImage, Program, Reference, used_by_pools};

/// The newest minor version of each major version of PostgreSQL.
const POSTGRES: [(u32, u32); 4] = [(15, 20), (16, 16), (17, 12), (18, 7)];
/// The newest version of each series of etcd.
const ETCD: [[u32; 3]; 3] = [[3, 5, 37], [3, 6, 18], [3, 7, 5]];
/// The releases of Debian on which the newest official images are built.
const MAINTAINED: [&str; 2] = ["bookworm", "trixie"];

rule!(
    /// PostgreSQL and etcd have their security fixes only in the newest minor version. A stored default gets this warning too, because an upgrade of the operator changes no image.
    W55 = cluster: outdated
);

fn outdated(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    for (image, (database, pool)) in used_by_pools(&cx.new, PostgresImage::of) {
        if let Some(advice) = of_postgres(image) {
            report.warn_once(Program::Postgres.image_path(database, pool), advice);
        }
    }
    let spec = cx.new.spec();
    let global = spec.global_topo_server.managed_spec.as_ref().and_then(|etcd| etcd.image.as_deref());
    let is_used = topology_is_managed(spec) || cx.new.cell_etcds().any(|etcd| etcd.spec.image.is_none());
    if let Some(advice) = global.filter(|_| is_used).and_then(of_etcd) {
        report.warn_once(FieldPath::parse("spec.globalTopoServer.managedSpec.image"), advice);
    }
    for etcd in cx.new.cell_etcds() {
        if let Some(advice) = etcd.spec.image.as_deref().and_then(of_etcd) {
            report.warn_once(etcd_path(&etcd, "image"), advice);
        }
    }
}

/// The advice names an image of the same Debian, because another one may sort text differently.
fn of_postgres(image: PostgresImage<'_>) -> Option<String> {
    let (reference, published) = (Reference::split(image.name), Reference::split(PGCTLD_IMAGE));
    let is_copy = reference.is_copy_of("multigres/pgctld") && reference.tag() == published.tag();
    let image = if is_copy { PostgresImage::named(PGCTLD_IMAGE) } else { image };
    let (major, minor) = (image.major()?, image.minor()?);
    let (_, newest) = POSTGRES.into_iter().find(|&(of, newest)| of == major && minor < newest)?;
    let remedy = match image.release().filter(|release| image.is_official() && MAINTAINED.contains(release)) {
        Some(release) => format!("postgres:{major}.{newest}-{release}"),
        None => "a newer image".to_owned(),
    };
    Some(format!("PostgreSQL {major}.{minor} lacks the fixes of {major}.{newest}; use {remedy}"))
}

fn of_etcd(image: &str) -> Option<String> {
    let version @ [major, minor, patch] = Reference::split(image).etcd_version()?;
    let [.., newest] = ETCD.into_iter().find(|newest| newest[..2] == version[..2] && version < *newest)?;
    Some(format!(
        "etcd {major}.{minor}.{patch} lacks the fixes of {major}.{minor}.{newest}; use a newer image"
    ))
}

#[cfg(test)]
mod tests {
    use multigres_crds::defaults::{ETCD_IMAGE, POSTGRES_IMAGE};
    use serde_json::json;

    use super::*;
    use crate::engine::testing::found;
    use crate::knowledge::lookup::Offline;
    use crate::testing::{cell_etcd, edit, edited, small};

    #[test]
    fn the_defaults_are_the_newest_known_versions() {
        let postgres = PostgresImage::named(POSTGRES_IMAGE);
        assert!(POSTGRES.contains(&postgres.major().zip(postgres.minor()).unwrap()));
        assert!(ETCD.contains(&Reference::split(ETCD_IMAGE).etcd_version().unwrap()));
    }

    /// A manifest without an image must open the volumes and backups that it has made with the image of pgctld.
    #[test]
    fn the_default_postgresql_differs_from_that_of_multigres_only_in_its_minor_version() {
        let traits = |name| {
            let image = PostgresImage::named(name);
            (image.major(), image.release(), image.is_official())
        };
        assert_eq!([POSTGRES_IMAGE, PGCTLD_IMAGE].map(traits), [(Some(17), Some("trixie"), true); 2]);
    }

    #[test]
    fn an_outdated_postgresql_is_told_its_successor() {
        let former = Some("PostgreSQL 17.7 lacks the fixes of 17.12; use postgres:17.12-trixie");
        for (image, expected) in [
            (PGCTLD_IMAGE, former),
            ("mirror.example/multigres/pgctld:v0.1.0@sha256:00", former),
            ("postgres:17.7", former),
            ("postgres:17.5", Some("PostgreSQL 17.5 lacks the fixes of 17.12; use postgres:17.12-bookworm")),
            ("postgres:15.2", Some("PostgreSQL 15.2 lacks the fixes of 15.20; use a newer image")),
            (
                "ghcr.io/cloudnative-pg/postgresql:18.1-standard-trixie",
                Some("PostgreSQL 18.1 lacks the fixes of 18.7; use a newer image"),
            ),
            ("postgres:17.12", None),
            ("postgres:17.13", None),
            ("postgres:17", None),
            ("postgres:14.1", None),
            ("pgvector/pgvector:0.8.0-pg17", None),
            ("ghcr.io/multigres/pgctld:v0.1.1", None),
        ] {
            assert_eq!(of_postgres(PostgresImage::named(image)).as_deref(), expected, "{image}");
        }
    }

    #[test]
    fn an_outdated_etcd_is_named_where_its_image_is_written() {
        let global = |tag: &str| {
            edit("/spec/globalTopoServer", "/managedSpec", json!({"image": format!("a/etcd:{tag}")}))
        };
        let external = || edit("/spec/globalTopoServer", "/external", json!({"address": "e:1"}));
        let of_global = "etcd 3.6.6 lacks the fixes of 3.6.18; use a newer image (spec.globalTopoServer.managedSpec.image)";
        let of_cell = "etcd 3.5.17 lacks the fixes of 3.5.37; use a newer image (spec.cells.templates[0].spec.topoServer.managedSpec.image)";
        for (edits, expected) in [
            (vec![global("v3.6.6")], &[of_global][..]),
            (vec![global("v3.6.6"), cell_etcd(&json!({}))], &[of_global]),
            (vec![global("v3.6.6"), external(), cell_etcd(&json!({}))], &[of_global]),
            (vec![global("v3.6.6"), external()], &[]),
            (vec![global("v3.6.18"), cell_etcd(&json!({"image": "a/etcd:v3.5.17"}))], &[of_cell]),
            (vec![global("v3.6.19")], &[]),
            (vec![global("latest")], &[]),
        ] {
            let mut warnings = found("W55", &edited(small(), &edits), None, &Offline);
            warnings.retain(|warning| warning.starts_with("etcd"));
            assert_eq!(warnings, expected);
        }
    }
}
