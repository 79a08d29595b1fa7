//! Measures the volumes of a shard, and grows them before they fill.

pub mod growth;
pub mod space;

use std::collections::BTreeMap;

use multigres_planner::Moment;

/// The state about the volumes of a shard.
#[derive(Default)]
pub struct Memory {
    /// The last measurement of each instance, by the name of its pod.
    readings: BTreeMap<String, space::Reading>,
}

impl Memory {
    /// Notes the size and use of a data volume that could not be measured by SQL. The causes of its WAL stay as they were.
    pub fn note_use(&mut self, pod: &str, size: i64, used: i64, at: Moment) {
        let reading = self.readings.entry(pod.to_owned()).or_default();
        (reading.at, reading.data.size, reading.data.used) = (at, size, used);
    }
}
