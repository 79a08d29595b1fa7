//! Chooses the size of the default backup volume of a new cluster.

use multigres_crds::defaults::BACKUP_STORAGE;
use multigres_crds::quantity::{self, Nanos, Quantity};
use multigres_crds::resolve::{default_values, gibibytes, kept_full_backups, suitable_size};
use multigres_crds::v1alpha1::BackupRetention;

use super::{database_specs, full_pools, list, written};
use crate::json::Json;

/// Path of the field in the spec.
pub const PATH: [&str; 2] = ["databases", "backupVolumeSize"];

/// The size that suits all databases without a bucket or a size of their own. None if the default suffices.
pub fn choose(spec: Json<'_>) -> Option<String> {
    let size = database_specs(spec).filter_map(|database| size_for(spec, database)).max()?;
    (Some(size) > quantity::parse(BACKUP_STORAGE)).then(|| gibibytes(size))
}

fn size_for<'a>(spec: Json<'a>, database: Json<'a>) -> Option<Nanos> {
    let setting = |name: &str| {
        [database, spec].into_iter().filter_map(|of| of.at(&["backup", name])).find(|value| !value.is_null())
    };
    let size = ["volumeClaimTemplate", "resources", "requests", "storage"];
    if setting("s3").is_some() || setting("filesystem").is_some_and(|it| written(it, &size).is_some()) {
        return None;
    }
    let retention: BackupRetention =
        setting("retention").and_then(|value| value.read().ok()).unwrap_or_default();
    // Schedules matter only with `days`.
    let schedules = retention.days.map(|_| {
        setting("schedules")
            .and_then(|value| value.read().ok())
            .unwrap_or_else(default_values::backup_schedules)
    });
    Some(suitable_size(
        largest_volume(database)?,
        kept_full_backups(&schedules.unwrap_or_default(), retention),
        setting("compression").and_then(|value| value.read().ok()),
    ))
}

/// The largest data volume of a database, in either form.
fn largest_volume(database: Json<'_>) -> Option<Nanos> {
    let short = list(database, &["pools"]).flat_map(|entry| [entry.field("primary"), entry.field("replica")]);
    let storage = ["dataVolumeClaimTemplate", "resources", "requests", "storage"];
    let pools = short.flatten().chain(full_pools(database));
    let sizes = pools.filter_map(|pool| pool.at(&storage)).chain(database.field("storage"));
    sizes.filter_map(|size| size.read::<Quantity>().ok()?.value()).max()
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use crate::defaulting::cluster;
    use crate::json::Json;
    use crate::testing::{Edit, FULL, SHORT, edit, edited, parsed, small, volume};

    /// The size in the small cluster after the mutating webhook.
    fn stored(edits: &[Edit], old: Option<&Value>) -> Value {
        let mut new = edited(small(), edits);
        let defaults = cluster(parsed(&new["spec"]), old.map_or(Json::NULL, |old| parsed(&old["spec"])));
        json_patch::patch(&mut new, &defaults.patch).unwrap();
        new["spec"]["databases"]["backupVolumeSize"].clone()
    }

    fn sized(size: Value) -> Edit {
        edit("/spec/databases", "/backupVolumeSize", size)
    }

    #[test]
    fn a_new_cluster_gets_a_size_for_its_data_and_retention() {
        let shared = |backup: Value| edit("/spec", "/backup", backup);
        let s3 = || json!({"s3": {"bucket": "b", "region": "r"}});
        let large = || edit(SHORT, "/spec/pools/1/replica/dataVolumeClaimTemplate", volume("300Gi"));
        let weekly = json!([{"name": "weekly", "type": "full", "cron": "0 2 * * 0"}]);
        for (edits, expected) in [
            (vec![], Some("27Gi")),
            (vec![large()], Some("800Gi")),
            (vec![large(), edit(SHORT, "/spec/backup", s3())], Some("27Gi")),
            (vec![edit(FULL, "/spec/backup", json!({"retention": {"full": 14}}))], Some("50Gi")),
            (vec![shared(json!({"retention": {"days": 28}}))], Some("100Gi")),
            (vec![shared(json!({"retention": {"full": 1, "days": 28}, "schedules": weekly}))], Some("20Gi")),
            (vec![shared(json!({"retention": {"full": 2}}))], None),
            (vec![shared(s3())], None),
            (vec![shared(json!({"filesystem": {"volumeClaimTemplate": volume("1Gi")}}))], None),
            (vec![sized(json!("5Gi"))], Some("5Gi")),
        ] {
            assert_eq!(stored(&edits, None).as_str(), expected, "{edits:?}");
        }
    }

    #[test]
    fn an_update_keeps_the_size() {
        for size in [json!(null), json!("11Gi"), json!(1_000_000_000)] {
            let old = edited(small(), &[sized(size.clone())]);
            assert_eq!(stored(&[], Some(&old)), size);
            assert_eq!(stored(&[sized(json!("1Ti"))], Some(&old)), "1Ti");
        }
    }
}
