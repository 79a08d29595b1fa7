//! Adds the defaults that are stored in a cluster.
//!
//! Only absent keys are added, and only to maps outside of lists. A key without a value, as charts render it, is absent. The patch is computed from the original JSON, not
//! from a parsed and serialized object. So nothing that a user wrote changes, and GitOps tools see no difference.
//! Images and the main choices are stored, so that an upgrade of the operator never changes them. All other defaults are
//! applied by the controllers, and are visible in the children.

mod additions;
mod backup_volume;
mod default_database;
mod short;
#[cfg(test)]
mod tests;

use json_patch::Patch;
use multigres_crds::kind::ChildKind;
use multigres_crds::resolve::{default_pgctld_image, default_values, is_managed};
use multigres_crds::v1alpha1::MultigresCluster;
use multigres_crds::{defaults, labels, migration};
use serde::Serialize;
use serde_json::Value;

use self::additions::Additions;
pub(crate) use self::short::changed_members;
use crate::document::Document;
use crate::document::object::Object;
use crate::document::schema::Strictness;
use crate::json::Json;
use crate::syntax::is_label_value;

/// The defaults for an object.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Defaults {
    /// The patch. Empty if nothing is missing.
    pub patch: Patch,
    /// Number of added fields.
    pub fields: usize,
}

/// The defaults of a cluster with this spec. `old` is the previous spec. If an update omits a stored default,
/// the previous value is kept.
pub fn cluster(spec: Json<'_>, old: Json<'_>) -> Defaults {
    let mut additions = Additions::new("spec", spec);
    choice(&mut additions, old, &["networkPolicy", "enabled"], || Some(true));
    // This is the only list that is added.
    choice(&mut additions, old, &["backup", "schedules"], || Some(default_values::backup_schedules()));
    choice(&mut additions, old, &["backup", "retention", "full"], || Some(defaults::FULL_BACKUPS));
    short::add(&mut additions, spec, old);
    for kind in ChildKind::ALL {
        match kind {
            ChildKind::TopoServer => topology(&mut additions, spec, old),
            ChildKind::MultiAdmin | ChildKind::MultiOrch => {
                component(&mut additions, kind.section(), spec, old);
            }
            ChildKind::MultiCell => cells(&mut additions, spec, old),
            ChildKind::MultiShard => databases(&mut additions, spec, old),
        }
    }
    short::keep_class(&mut additions, spec, old);
    additions.finish()
}

/// A cluster from an earlier release, with the former values that its controller is about to store. None for any other.
pub fn with_former_values(stored: Json<'_>) -> Option<Value> {
    // Nearly every cluster has a format, and is not worth decoding once more.
    if stored.field("status")?.field("format").is_some() {
        return None;
    }
    let cluster = Document::<MultigresCluster>::decode(stored, Strictness::Server).ok()?.object;
    let patch = migration::is_unmigrated(&cluster).then(|| migration::former_values(&cluster))?;
    let mut object = stored.value().ok()?;
    json_patch::merge(object.get_mut("spec")?, &patch);
    Some(object)
}

/// Stores a default in a new cluster. An update keeps the previous value, if there is one.
fn choice<T: Serialize>(
    additions: &mut Additions<'_>,
    old: Json<'_>,
    path: &[&str],
    default: impl FnOnce() -> Option<T>,
) {
    if let Some(kept) = stored_value(old, path) {
        additions.set(path, kept);
    } else if old.is_null()
        && let Some(default) = default()
    {
        additions.set(path, default);
    }
}

fn topology(additions: &mut Additions<'_>, spec: Json<'_>, old: Json<'_>) {
    if topology_is_made(spec) {
        let template = |field| ["globalTopoServer", "managedSpec", field];
        additions.set(&["globalTopoServer", "managed"], true);
        additions.set(&template("image"), image(old, &template("image"), defaults::ETCD_IMAGE));
        let (replicas, volume) = short::etcd(spec, old);
        additions.set(&template("replicas"), replicas);
        let size = ["resources", "requests", "storage"];
        let claim = template("dataVolumeClaimTemplate");
        if written(spec, &claim).is_some() {
            additions
                .set(&[&claim[..], &size].concat(), size.iter().fold(&volume, |value, step| &value[step]));
        } else {
            additions.set(&claim, volume);
        }
        let root = ["globalTopoServer", "rootPath"];
        additions.set(&root, before(old, &root).unwrap_or(defaults::ROOT_PATH));
    }
}

/// The defaults of a section for one component.
fn component(additions: &mut Additions<'_>, section: &'static str, spec: Json<'_>, old: Json<'_>) {
    let path = [section, "spec", "image"];
    additions.set(&[section, "managed"], true);
    // If a section is turned off and has no template, do not add one, because the user would then be warned that it is
    // ignored.
    let is_off =
        !is_managed(flag(spec, &[section, "managed"])) && written(spec, &[section, "spec"]).is_none();
    if !is_off || old.at(&path).is_some() {
        additions.set(&path, image(old, &path, defaults::MULTIGRES_IMAGE));
    }
}

fn cells(additions: &mut Additions<'_>, spec: Json<'_>, old: Json<'_>) {
    if written(spec, &["cells"]).is_none_or(Json::is_map) {
        let path = ["cells", "multiGatewayImage"];
        additions.set(&["cells", "managed"], true);
        additions.set(&path, image(old, &path, defaults::MULTIGRES_IMAGE));
        // An upgrade writes these, so a manifest may lack them.
        for path in [["cells", "keepGateways"], ["cells", "impliedLoadBalancers"]] {
            if flag(old, &path) == Some(true) {
                additions.set(&path, true);
            }
        }
    }
}

fn databases(additions: &mut Additions<'_>, spec: Json<'_>, old: Json<'_>) {
    let default = match written(spec, &default_database::PATH) {
        Some(_) => None,
        None => before(old, &default_database::PATH).or_else(|| default_database::choose(spec, old)),
    };
    // The default database outlasts the section, so that no other database ever gets its gateways.
    if !written(spec, &["databases"]).map_or(default.is_some(), Json::is_map) {
        return;
    }
    if let Some(name) = default {
        additions.set(&default_database::PATH, name);
    }
    let path = |image| ["databases", "images", image];
    let (camel, lower) = (path("multiPooler"), path("multipooler"));
    additions.set(&["databases", "managed"], true);
    additions.set(&path("postgres"), image(old, &path("postgres"), defaults::POSTGRES_IMAGE));
    let postgres = || spec.at(&path("postgres")).and_then(Json::text);
    choice(additions, old, &path("pgctld"), || Some(default_pgctld_image(postgres())));
    // Set only one of the two spellings, and keep the one that the user wrote.
    if written(spec, &lower).is_none() {
        let lower = before(old, &lower).unwrap_or(defaults::MULTIGRES_IMAGE);
        additions.set(&camel, image(old, &camel, lower));
    }
    let exporter = path("postgresExporter");
    additions.set(&exporter, image(old, &exporter, defaults::POSTGRES_EXPORTER_IMAGE));
    let field = |name| ["databases", name];
    choice(additions, old, &["databases", "postgresql", "sizing"], || Some("Auto"));
    choice(additions, old, &field("connection"), || Some("Direct"));
    choice(additions, old, &field("ownersActAs"), || Some("Themselves"));
    choice(additions, old, &field("backupServer"), || Some(true));
    choice(additions, old, &field("replaceLostInstances"), || Some(true));
    choice(additions, old, &backup_volume::PATH, || backup_volume::choose(spec));
    choice(additions, old, &field("backupStorageClassName"), || None::<&str>);
    let follows = || written(spec, &backup_volume::PATH).is_none().then_some(true);
    choice(additions, old, &field("backupVolumeFollowsData"), follows);
}

/// The value at this path, unless it is null.
fn written<'a>(of: Json<'a>, path: &[&str]) -> Option<Json<'a>> {
    of.at(path).filter(|value| !value.is_null())
}

/// The value that the previous spec had at this path.
fn stored_value(old: Json<'_>, path: &[&str]) -> Option<Value> {
    written(old, path)?.value().ok()
}

/// The text that the previous spec had at this path.
fn before<'a>(old: Json<'a>, path: &[&str]) -> Option<&'a str> {
    old.at(path).and_then(Json::text).filter(|text| !text.is_empty())
}

/// The previous image at this path, or the default.
fn image<'a>(old: Json<'a>, path: &[&str], default: &'a str) -> &'a str {
    before(old, path).unwrap_or(default)
}

/// The defaults of a child: the label by which the operator finds it, with the value of the immutable field
/// `spec.cluster`. A value that is not valid for a label is not added: the API server would otherwise complain
/// about a label that the user never wrote.
pub fn child(new: &Object<'_>) -> Defaults {
    let mut additions = Additions::new("metadata", new.metadata.unwrap_or(Json::NULL));
    let cluster = new.spec.and_then(|spec| spec.field("cluster")?.text());
    if let Some(cluster) = cluster.filter(|cluster| !cluster.is_empty() && is_label_value(cluster)) {
        additions.set(&["labels", labels::CLUSTER], cluster);
    }
    additions.finish()
}

/// True if the operator creates the etcd. With `external`, no default is stored, because `managed: false` would
/// remain after a user removes `external`.
fn topology_is_made(spec: Json<'_>) -> bool {
    written(spec, &["globalTopoServer"]).is_none_or(Json::is_map)
        && written(spec, &["globalTopoServer", "external"]).is_none()
        && is_managed(flag(spec, &["globalTopoServer", "managed"]))
}

fn flag(spec: Json<'_>, path: &[&str]) -> Option<bool> {
    spec.at(path).and_then(Json::flag)
}

/// The items of the list at this path. Empty if there is no list.
fn list<'a>(of: Json<'a>, path: &[&str]) -> impl Iterator<Item = Json<'a>> + use<'a> {
    of.at(path).unwrap_or(Json::NULL).items()
}

/// The spec of each database.
fn database_specs(spec: Json<'_>) -> impl Iterator<Item = Json<'_>> {
    list(spec, &["databases", "templates"]).filter_map(|template| template.field("spec"))
}

/// The pools of all table groups of a database.
fn full_pools(database: Json<'_>) -> impl Iterator<Item = Json<'_>> {
    list(database, &["tableGroups"]).flat_map(|group| list(group, &["shardTemplate", "pools"]))
}
