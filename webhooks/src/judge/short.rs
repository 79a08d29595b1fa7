//! Moves errors from the pool that a short database stands for to the fields that were written.

use serde_json::Value;

use crate::engine::findings::Located;

/// The number of steps of `spec.databases.templates[0].spec`.
const DATABASE: usize = 5;

pub fn relocate(error: &mut Located, written: &Value) {
    let (names, database) = (error.path.names(), error.path.truncated(DATABASE));
    let has = |field: &str| database.find(written).is_some_and(|spec| !spec[field].is_null());
    let Some(below) = names.get(DATABASE).filter(|below| matches!(&***below, "pools" | "durabilityPolicy"))
    else {
        return;
    };
    if has(below) || has("pools") || has("tableGroups") || !(has("instances") || has("storage")) {
        return;
    }
    let is_of_volume = names.iter().any(|name| name == "dataVolumeClaimTemplate");
    error.path = database.field(if is_of_volume { "storage" } else { "instances" });
    error.cause.field = error.path.to_string();
}
