//! Rules for the version of Multigres. Components of different minor versions cannot call each other, and a later
//! pooler cannot use the data of an earlier one.

use std::collections::BTreeSet;

use multigres_crds::defaults;
use multigres_crds::resolve::{is_managed, pgctld_image, pooler_image, postgres_image};

use crate::document::path::{FieldPath, Path};
use crate::engine::findings::Reporter;
use crate::engine::rule::{ClusterContext, rule};
use crate::engine::view::View;
use crate::report::{Reason, quote};
use crate::rules::images::{Program, Reference, used_by_pools};

const STATED: Path<'static> = Path::new("spec.multigresVersion");
/// The version that the operator supports.
const SUPPORTED: Version = Version::Release(0, 1);
/// Tags of published builds that are known to be incompatible with it.
const LATER_BUILDS: [&str; 1] = ["sha-66d2310"];

/// Versions whose components work together.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Version {
    /// Major and minor version.
    Release(u32, u32),
    LaterBuild,
}

impl Version {
    /// Reads `0.1`, `v0.1.0` or `v0.1.0-amd64`.
    fn parse(text: &str) -> Option<Self> {
        let version = text.strip_prefix('v').unwrap_or(text).split('-').next()?;
        match version.split('.').map(|number| number.parse().ok()).collect::<Option<Vec<u32>>>()?[..] {
            [major, minor] | [major, minor, _] => Some(Self::Release(major, minor)),
            _ => None,
        }
    }

    /// The version that a tag shows. Images with other names than the published ones may have versions of their own.
    fn of(image: &str) -> Option<Self> {
        let tag = Reference::split(image).tag()?;
        let version = LATER_BUILDS.contains(&tag).then_some(Self::LaterBuild).or_else(|| Self::parse(tag));
        version.filter(|version| is_published(image) || *version == SUPPORTED)
    }
}

fn is_published(image: &str) -> bool {
    let reference = Reference::split(image);
    reference.is_copy_of("multigres/multigres") || reference.is_copy_of("multigres/pgctld")
}

/// True if the tag follows the development of Multigres, and no digest holds it back.
fn follows_development(image: &str) -> bool {
    Reference::split(image).tag().is_some_and(|tag| tag == "main" || tag.starts_with("nightly"))
        && is_published(image)
        && !image.contains('@')
}

/// An image with programs of Multigres.
struct Used<'a> {
    name: &'a str,
    /// Its version, if the tag shows it or the spec states it.
    version: Option<Version>,
    /// None for a default image, whose version needs no comment.
    path: Option<FieldPath>,
}

/// The images of all managed components.
fn used<'a>(view: &View<'a>) -> Vec<Used<'a>> {
    let spec = view.spec();
    let (stated, mut all) = (spec.multigres_version.as_deref().and_then(Version::parse), Vec::new());
    let mut add = |name: Option<&'a str>, path: &dyn Fn() -> FieldPath| {
        all.push(
            match name.filter(|name| ![defaults::MULTIGRES_IMAGE, defaults::PGCTLD_IMAGE].contains(name)) {
                Some(name) => {
                    // The stated version comes first, because a mirror may have an early build under such a tag.
                    let later = follows_development(name).then_some(Version::LaterBuild);
                    Used { name, version: Version::of(name).or(stated).or(later), path: Some(path()) }
                }
                None => Used { name: defaults::MULTIGRES_IMAGE, version: Some(SUPPORTED), path: None },
            },
        );
    };
    let at = |path: &'static str| move || FieldPath::parse(path);
    let (admin, orch) = (spec.admin.as_ref(), spec.orchestrator.as_ref());
    if is_managed(admin.and_then(|section| section.managed)) {
        add(admin.and_then(|section| section.spec.as_ref()?.image.as_deref()), &at("spec.admin.spec.image"));
    }
    if is_managed(orch.and_then(|section| section.managed)) {
        add(
            orch.and_then(|section| section.spec.as_ref()?.image.as_deref()),
            &at("spec.orchestrator.spec.image"),
        );
    }
    if is_managed(spec.cells.managed) {
        view.each_cell(|path, cell| {
            match cell.spec.multi_gateway.as_ref().and_then(|own| own.image.as_deref()) {
                None => add(spec.cells.multi_gateway_image.as_deref(), &at("spec.cells.multiGatewayImage")),
                own => add(own, &|| FieldPath::from(&path.field("spec.multiGateway.image"))),
            }
        });
    }
    if is_managed(spec.databases.as_ref().and_then(|section| section.managed)) {
        let of_pools = used_by_pools(view, |spec, database, pool| {
            (
                pooler_image(spec, database, pool),
                pgctld_image(spec, database, pool),
                postgres_image(spec, database, pool),
            )
        });
        for ((pooler, pgctld, postgres), (database, pool)) in of_pools {
            add(Some(pooler), &|| Program::Pooler.image_path(database, pool));
            let (name, program) =
                pgctld.map_or((postgres, Program::Postgres), |name| (name, Program::Pgctld));
            // Another rule says that such an image has no pgctld.
            if !Reference::split(name).is_stock_postgres() {
                add(Some(name), &|| program.image_path(database, pool));
            }
        }
    }
    all
}

rule!(
    /// All components run the same minor version of Multigres, and a cluster does not change to an unsupported one.
    C37 = cluster: one_version
);

fn one_version(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    if let Some(stated) =
        cx.new.spec().multigres_version.as_ref().filter(|stated| Version::parse(stated).is_none())
    {
        let message = format!("{} is not a version; use for example \"v0.1.0\"", quote(stated));
        report.error(&STATED, Reason::Invalid, stated, message);
    }
    let all = used(&cx.new);
    let mut known = all.iter().filter_map(|image| image.version);
    let is_mixed = known.next().is_some_and(|first| known.any(|other| other != first));
    let mut told = BTreeSet::new();
    for Used { name, version, path } in &all {
        let Some(path) = path.as_ref().filter(|_| version.is_some_and(|version| version != SUPPORTED)) else {
            continue;
        };
        let is_new =
            |old: &View<'_>| !used(old).iter().any(|old| old.version == *version || old.name == *name);
        let problem = if cx.old.as_ref().is_some_and(is_new) {
            "than the cluster runs, which would take it offline"
        } else if is_mixed {
            "than other components, which it cannot work with"
        } else {
            continue;
        };
        if told.insert(path.to_string()) {
            let message =
                format!("{} is another version of Multigres {problem}; use an image of v0.1", quote(name));
            report.error(path.clone(), Reason::Forbidden, name, message);
        }
    }
}

rule!(
    /// The operator supports only Multigres v0.1. Where a tag does not show the version, `spec.multigresVersion` states it.
    W37 = cluster: doubtful_versions
);

fn doubtful_versions(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let mut told = BTreeSet::new();
    for Used { name, version, path } in used(&cx.new) {
        let is_doubtful = version != Some(SUPPORTED) || follows_development(name);
        let Some(path) = path.filter(|_| is_doubtful && Reference::split(name).is_legal()) else {
            continue;
        };
        let problem = match version {
            None => "may not be Multigres v0.1; if it is, set multigresVersion: v0.1.0",
            Some(SUPPORTED) => "follows builds after Multigres v0.1; use the tag v0.1.0, or a digest",
            Some(_) => "is not Multigres v0.1: no readiness, rollouts, backups or roles",
        };
        if told.insert(name) {
            report.warn_of(&path, format!("image {} {problem}", quote(name)));
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use crate::engine::testing::{create, update};
    use crate::testing::{Edit, edit};

    fn gateways(tag: &str) -> Vec<Edit> {
        vec![edit("/spec/cells", "/multiGatewayImage", json!(format!("ghcr.io/multigres/multigres:{tag}")))]
    }

    fn all(tag: &str) -> Vec<Edit> {
        let [multigres, pgctld] =
            ["multigres", "pgctld"].map(|name| format!("ghcr.io/multigres/{name}:{tag}"));
        let section = |name| edit("/spec", name, json!({"spec": {"image": multigres}}));
        let databases =
            edit("/spec/databases", "/images", json!({"multiPooler": multigres, "postgres": pgctld}));
        [gateways(tag), vec![section("/admin"), section("/orchestrator"), databases]].concat()
    }

    fn stated(version: &str) -> Vec<Edit> {
        vec![edit("/spec", "/multigresVersion", json!(version))]
    }

    #[test]
    fn versions_are_neither_mixed_nor_changed() {
        let refused: &[&str] = &["Forbidden spec.cells.multiGatewayImage"];
        create(
            "C37",
            &[
                (gateways("v0.1.3"), &[]),
                (gateways("latest"), &[]),
                (gateways("v0.2.0"), refused),
                (gateways("sha-66d2310"), refused),
                (gateways("main"), refused),
                (gateways("nightly-20261201"), refused),
                (gateways(&format!("main@sha256:{}", "0".repeat(64))), &[]),
                ([gateways("main"), stated("v0.1.0")].concat(), &[]),
                ([gateways("latest"), stated("0.2")].concat(), refused),
                (vec![edit("/spec/cells", "/multiGatewayImage", json!("example.com/ours:2.0.1"))], &[]),
                (all("v0.2.0"), &[]),
                (stated("newest"), &["Invalid spec.multigresVersion"]),
            ],
        );
        let each = [
            "admin.spec.image",
            "orchestrator.spec.image",
            "cells.multiGatewayImage",
            "databases.images.multiPooler",
            "databases.images.postgres",
        ];
        let each = each.map(|field| format!("Forbidden spec.{field}"));
        update(
            "C37",
            &[
                (vec![], all("v0.2.0"), &each.each_ref().map(String::as_str)),
                (all("latest"), gateways("v0.2.0"), refused),
                (all("latest"), stated("v0.2.0"), &[]),
                (all("v0.2.0"), all("v0.2.1"), &[]),
                (all("main"), all("nightly"), &[]),
                (all("v0.2.0"), all("v0.1.0"), &[]),
            ],
        );
    }

    #[test]
    fn a_tag_that_does_not_show_the_version_causes_a_warning() {
        let unknown = "image \"ghcr.io/multigres/multigres:edge\" may not be Multigres v0.1; if it is, set multigresVersion: v0.1.0";
        let moving = "image \"ghcr.io/multigres/multigres:main\" follows builds after Multigres v0.1; use the tag v0.1.0, or a digest";
        let other = "image \"ghcr.io/multigres/multigres:v0.2.0\" is not Multigres v0.1: no readiness, rollouts, backups or roles";
        create(
            "W37",
            &[
                (vec![], &[]),
                (gateways("v0.1.3"), &[]),
                (gateways("edge"), &[unknown]),
                ([gateways("edge"), stated("v0.1.0")].concat(), &[]),
                ([gateways("main"), stated("v0.1.0")].concat(), &[moving]),
                (gateways("v0.2.0"), &[other]),
            ],
        );
    }
}
