//! Finds old MultigresBackups of schedules. They are only records: the retention decides about the data.

use std::collections::HashMap;
use std::sync::Arc;

use multigres_crds::v1alpha1::{MultigresBackup, MultigresBackupStatus};

/// Number of MultigresBackups that are kept for each schedule: successful and failed ones.
const KEPT: [usize; 2] = [10, 5];

/// The MultigresBackups of schedules for which enough newer ones exist.
pub fn obsolete(records: &[Arc<MultigresBackup>]) -> Vec<&MultigresBackup> {
    let ended = |record: &&MultigresBackup| {
        record.metadata.deletion_timestamp.is_none()
            && record.status.as_ref().is_some_and(MultigresBackupStatus::has_ended)
    };
    let mut ended: Vec<&MultigresBackup> = records.iter().map(AsRef::as_ref).filter(ended).collect();
    ended.sort_by_key(|record| std::cmp::Reverse(record.metadata.creation_timestamp.clone()));
    let mut newer: HashMap<(&str, bool), usize> = HashMap::new();
    ended.retain(|record| {
        let Some(schedule) = &record.spec.schedule else { return false };
        let has_failed = !record.status.as_ref().is_some_and(MultigresBackupStatus::is_complete);
        let newer = newer.entry((schedule, has_failed)).or_default();
        *newer += 1;
        *newer > KEPT[usize::from(has_failed)]
    });
    ended
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn record(schedule: Option<&str>, day: usize, end: &str) -> Arc<MultigresBackup> {
        let condition = json!({
            "type": end, "status": "True", "reason": "R", "message": "", "lastTransitionTime": "2026-01-01T00:00:00Z",
        });
        let conditions = if end.is_empty() { vec![] } else { vec![condition] };
        let mut record = json!({
            "apiVersion": "multigres.com/v1alpha1",
            "kind": "MultigresBackup",
            "metadata": {
                "name": format!("{}-{end}-{day}", schedule.unwrap_or("manual")),
                "creationTimestamp": format!("2026-01-{day:02}T02:00:00Z"),
            },
            "spec": { "cluster": "c", "database": "orders" },
            "status": { "conditions": conditions },
        });
        if let Some(schedule) = schedule {
            record["spec"]["schedule"] = schedule.into();
        }
        Arc::new(serde_json::from_value(record).unwrap())
    }

    #[test]
    fn the_newest_records_of_each_schedule_are_kept() {
        let days = 1..=20;
        let records: Vec<_> = days
            .flat_map(|day| {
                [
                    record(Some("daily"), day, "Complete"),
                    record(Some("daily"), day, "Failed"),
                    record(Some("daily"), day, ""),
                    record(None, day, "Complete"),
                ]
            })
            .chain([record(Some("hourly"), 1, "Complete")])
            .collect();
        let mut names: Vec<_> =
            obsolete(&records).iter().map(|record| record.metadata.name.clone().unwrap()).collect();
        names.sort();
        let mut expected: Vec<String> = (1..=10).map(|day| format!("daily-Complete-{day}")).collect();
        expected.extend((1..=15).map(|day| format!("daily-Failed-{day}")));
        expected.sort();
        assert_eq!(names, expected);
    }
}
