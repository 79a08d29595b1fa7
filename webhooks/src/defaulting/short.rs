//! The defaults of a cluster that is created without cells. They are stored, so that its long form means the same.

use multigres_crds::defaults;
use multigres_crds::resolve::{default_values, is_managed};
use serde_json::{Value, json};

use super::additions::Additions;
use super::{database_specs, full_pools, list};
use crate::fast::json::Json;

const PATH: [&str; 2] = ["databases", "onlyNeededComponents"];

fn needs_default_cell(database: Json<'_>) -> bool {
    let mut cells = list(database, &["pools"])
        .chain(full_pools(database))
        .map(|pool| pool.field("cell").and_then(Json::text))
        .peekable();
    if cells.peek().is_none() {
        return ["instances", "storage"].iter().any(|field| database.field(field).is_some());
    }
    cells.any(|cell| ["", defaults::CELL].contains(&cell.unwrap_or_default()))
}

/// The value of [`PATH`] after defaulting.
fn flag(spec: Json<'_>, old: Json<'_>) -> Option<bool> {
    let is_short = || {
        old.is_null()
            && list(spec, &["cells", "templates"]).next().is_none()
            && is_managed(spec.at(&["cells", "managed"]).and_then(Json::flag))
            && database_specs(spec).any(needs_default_cell)
    };
    let written = |spec: Json<'_>| spec.at(&PATH).and_then(Json::flag);
    written(spec).or_else(|| written(old)).or_else(|| is_short().then_some(true))
}

pub fn add(additions: &mut Additions<'_>, spec: Json<'_>, old: Json<'_>) {
    if let Some(value) = flag(spec, old).filter(|_| spec.field("databases").is_some()) {
        additions.set(&PATH, value);
    }
}

/// The members of etcd, and the claim of each.
pub fn etcd(spec: Json<'_>, old: Json<'_>) -> (Value, Value) {
    let mut volume = default_values::etcd_volume();
    if flag(spec, old) != Some(true) {
        return (defaults::ETCD_REPLICAS.into(), json!(volume));
    }
    volume.resources.requests.storage = Some(defaults::SMALL_ETCD_STORAGE.into());
    let is_single = |database: Json<'_>| {
        database.field("instances").and_then(|it| it.read::<i32>().ok()) == Some(1)
            || database.field("durabilityPolicy").and_then(Json::text) == Some("AT_LEAST_1")
    };
    let members = if database_specs(spec).all(is_single) { 1 } else { defaults::ETCD_REPLICAS };
    let stored = |field| old.at(&["globalTopoServer", "managedSpec", field])?.value().ok();
    (
        stored("replicas").unwrap_or_else(|| members.into()),
        stored("dataVolumeClaimTemplate").unwrap_or_else(|| json!(volume)),
    )
}
