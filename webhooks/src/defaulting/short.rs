//! The defaults of a cluster that is created in the short form. They are stored, so that its long form means the same.

use multigres_crds::defaults;
use multigres_crds::resolve::{default_values, is_managed};
use serde_json::{Value, json};

use super::additions::Additions;
use super::{database_specs, full_pools, list, written};
use crate::json::Json;

const PATH: [&str; 2] = ["databases", "onlyNeededComponents"];

fn needs_default_cell(database: Json<'_>) -> bool {
    let mut cells = list(database, &["pools"])
        .chain(full_pools(database))
        .map(|pool| pool.field("cell").and_then(Json::text))
        .peekable();
    if cells.peek().is_none() {
        return ["instances", "storage"].iter().any(|field| written(database, &[field]).is_some());
    }
    cells.any(|cell| ["", defaults::CELL].contains(&cell.unwrap_or_default()))
}

/// The value of [`PATH`] after defaulting.
fn flag(spec: Json<'_>, old: Json<'_>) -> Option<bool> {
    let is_short = || {
        let has_default_cell = list(spec, &["cells", "templates"]).next().is_none()
            && is_managed(spec.at(&["cells", "managed"]).and_then(Json::flag))
            && database_specs(spec).any(needs_default_cell);
        has_default_cell || database_specs(spec).any(|database| list(database, &["cells"]).next().is_some())
    };
    let of = |spec: Json<'_>| spec.at(&PATH).and_then(Json::flag);
    of(spec).or_else(|| of(old)).or_else(|| (old.is_null() && is_short()).then_some(true))
}

pub fn add(additions: &mut Additions<'_>, spec: Json<'_>, old: Json<'_>) {
    if let Some(value) = flag(spec, old).filter(|_| written(spec, &["databases"]).is_some()) {
        additions.set(&PATH, value);
    }
}

/// The name of the database whose `storageClassName` also applies to etcd and the backups, and that class.
fn shared_class(spec: Json<'_>) -> Option<(&str, &str)> {
    let templates = || list(spec, &["databases", "templates"]);
    let default = spec.at(&["databases", "defaultDatabase"]).and_then(Json::text);
    let is_default =
        |template: &Json<'_>| default.is_some() && template.field("name").and_then(Json::text) == default;
    let template = templates().find(is_default).or_else(|| templates().next())?;
    Some((template.field("name")?.text()?, template.at(&["spec", "storageClassName"])?.text()?))
}

/// Stores that class once its database is removed, or gets the long form. Until then, a correction of it reaches all volumes.
pub fn keep_class(additions: &mut Additions<'_>, spec: Json<'_>, old: Json<'_>) {
    let of_etcd = ["globalTopoServer", "managedSpec", "dataVolumeClaimTemplate", "storageClassName"];
    let of_backups = ["databases", "backupStorageClassName"];
    let Some((name, class)) = shared_class(old) else { return };
    let mut templates = list(spec, &["databases", "templates"]);
    if templates.any(|it| {
        it.field("name").and_then(Json::text) == Some(name) && written(it, &["spec", "storage"]).is_some()
    }) {
        return;
    }
    if super::topology_is_made(spec) && written(old, &of_etcd).is_none() {
        additions.set(&of_etcd, class);
    }
    let is_served = old.at(&["databases", "backupServer"]).and_then(Json::flag) != Some(false);
    if is_served && written(spec, &["databases"]).is_some() && written(old, &of_backups).is_none() {
        additions.set(&of_backups, class);
    }
}

fn has_only_singles(spec: Json<'_>) -> bool {
    database_specs(spec).all(|database| {
        database.field("instances").and_then(|it| it.read::<i32>().ok()) == Some(1)
            || database.field("durabilityPolicy").and_then(Json::text) == Some("AT_LEAST_1")
    })
}

/// The members of an etcd with the default number, if an update brings the first standbys of its cluster, or takes them back.
/// One suffices without them.
pub fn changed_members<'a>(spec: Json<'a>, old: Json<'a>) -> Option<i32> {
    let members = old.at(&["globalTopoServer", "managedSpec", "replicas"])?.read::<i32>().ok()?;
    let names = |spec| list(spec, &["databases", "templates"]).map(|it| it.field("name"));
    let wanted = match (members, has_only_singles(old), has_only_singles(spec)) {
        (1, true, false) => defaults::ETCD_REPLICAS,
        (defaults::ETCD_REPLICAS, false, true) if names(spec).eq(names(old)) => 1,
        _ => return None,
    };
    (flag(spec, old) == Some(true)).then_some(wanted)
}

/// The members of etcd, and the claim of each.
pub fn etcd(spec: Json<'_>, old: Json<'_>) -> (Value, Value) {
    let (mut members, mut volume) = (defaults::ETCD_REPLICAS, default_values::etcd_volume());
    // An etcd that runs without stored values has the ordinary ones.
    let is_new = old.is_null() || !super::topology_is_made(old);
    if is_new && flag(spec, old) == Some(true) {
        volume.resources.requests.storage = Some(defaults::SMALL_ETCD_STORAGE.into());
        if has_only_singles(spec) {
            members = 1;
        }
    }
    let stored = |field| {
        let value = super::stored_value(old, &["globalTopoServer", "managedSpec", field]);
        value.filter(|_| flag(spec, old) == Some(true))
    };
    (
        stored("replicas").filter(|_| changed_members(spec, old).is_none()).unwrap_or_else(|| members.into()),
        stored("dataVolumeClaimTemplate").unwrap_or_else(|| json!(volume)),
    )
}
