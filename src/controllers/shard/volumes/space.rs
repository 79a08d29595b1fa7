//! Measures the volumes of a shard, and reports their use.

use std::collections::BTreeMap;
use std::time::Duration;

use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::{MultiShard, VolumeUse};
use multigres_planner::shard::ShardState;
use multigres_planner::{Moment, Reason};

use crate::components::{Access, HiddenFault, Measurement, PoolerId};
use crate::controllers::shard::Context;
use crate::status::Trouble;
use crate::status::space::Usage;

/// Longest time between two measurements. One is due earlier after as much WAL as a hundredth of the volume.
const INTERVAL: Duration = Duration::from_mins(1);
/// Age at which a measurement no longer counts.
const OUTDATED: Duration = Duration::from_mins(3);
/// Time for which a volume counts as busy after it has got that much WAL.
const BUSY: Duration = Duration::from_secs(15);
/// Percentage of use from which a volume is watched closely.
const WATCHED: i64 = 60;

/// A measurement of an instance.
#[derive(Clone, Default)]
pub struct Reading {
    pub(super) at: Moment,
    /// The position of its WAL.
    position: i64,
    /// True if much new WAL was the reason for the measurement.
    is_busy: bool,
    /// Its data volume.
    pub(super) data: Usage,
    /// The backup volume, if that may grow and the instance is the primary.
    pub(super) backups: Option<Usage>,
}

/// True if a data volume may reach its threshold, and fill up, between two ordinary polls.
pub fn fills_quickly(shard: &MultiShard, cx: &Context, now: Moment) -> bool {
    let is_urgent = |it: &Reading| it.is_busy && now.since(it.at) < BUSY && it.data.percent() >= WATCHED;
    cx.memory.with(shard, |known| known.volumes.readings.values().any(is_urgent))
}

/// Measures an instance if that is due. Returns true if a volume is or was so full that a pass should see it at once.
pub async fn measure(
    shard: &MultiShard,
    cx: &Context,
    global: &Access,
    (pod, id): (&str, &PoolerId),
    position: i64,
    is_primary: bool,
) -> bool {
    let (last, now) =
        (cx.memory.with(shard, |known| known.volumes.readings.get(pod).cloned()), cx.clock.moment());
    let is_busy = last.as_ref().is_some_and(|last| position - last.position > last.data.size / 100);
    if !is_busy && last.as_ref().is_some_and(|last| now.since(last.at) < INTERVAL && !last.data.is_full()) {
        return false;
    }
    let backups = shard.spec.backup.filesystem.as_ref();
    let with_backups = is_primary && backups.is_some_and(|it| it.volume_claim_template.grow_up_to.is_some());
    let Ok(Some(Measurement { volumes, unarchived, slot })) = global.measure(id, with_backups).await else {
        return false;
    };
    let Some(data) = Usage::of(volumes.data).map(|data| Usage { unarchived, slot, ..data }) else {
        return false;
    };
    let reading = Reading { at: now, position, is_busy, data, backups: volumes.backups.and_then(Usage::of) };
    let fullest = |it: &Reading| it.backups.iter().chain([&it.data]).map(Usage::percent).max();
    let (was, is) = (last.as_ref().and_then(fullest), fullest(&reading));
    cx.memory.with(shard, |known| known.volumes.readings.insert(pod.to_owned(), reading));
    was != is && was.max(is) >= Some(WATCHED)
}

/// Forgets old measurements, and tells the planner which volumes are full. A volume on which PostgreSQL refuses each login
/// cannot be measured, and counts as full.
pub fn note(shard: &MultiShard, cx: &Context, state: &mut ShardState) {
    cx.memory.with(shard, |known| {
        known
            .volumes
            .readings
            .retain(|pod, reading| state.now.since(reading.at) < OUTDATED && state.living(pod).is_some());
        for (pod, member) in &state.roles.members {
            if member.hidden_fault == Some(HiddenFault::FullVolume) {
                let measured =
                    known.volumes.readings.get(pod).map(|it| it.data.size).filter(|size| *size > 0);
                let recorded = || shard.status.as_ref()?.volumes.get(pod).map(|volume| volume.size_bytes);
                let size = measured.or_else(recorded).unwrap_or_default();
                known.volumes.note_use(pod, size, size, state.now);
            }
        }
        let full = known.volumes.readings.iter().filter(|(_, reading)| reading.data.is_full());
        state.full_volumes = full.map(|(pod, _)| pod.clone()).collect();
    });
}

/// The volumes for the status, and the problem of those that are full. `may_grow` tells if the operator can mend that.
pub fn report(
    shard: &MultiShard,
    cx: &Context,
    state: &ShardState,
    may_grow: bool,
) -> (BTreeMap<String, VolumeUse>, Option<Trouble>) {
    let readings = cx.memory.with(shard, |known| known.volumes.readings.clone());
    let usages = readings.into_iter().map(|(pod, reading)| (pod, reading.data));
    let usages: BTreeMap<String, Usage> = usages.collect();
    let shown = |pod: String| {
        let before = shard.status.as_ref().and_then(|status| status.volumes.get(&pod));
        let volume = usages.get(&pod).map(|usage| usage.shown(before)).or_else(|| before.cloned())?;
        Some((pod, volume))
    };
    let volumes = state.pod_names().into_iter().filter_map(shown).collect();
    let full: Vec<&str> =
        usages.iter().filter(|(_, usage)| usage.is_full()).map(|(pod, _)| pod.as_str()).collect();
    let remedy = if may_grow { "They are being grown." } else { "Raise their request or their growUpTo." };
    let message = format!("The data volumes of these pods are full: {}. {remedy}", full.join(", "));
    let trouble =
        (!full.is_empty()).then_some(Trouble { reason: Reason::VolumeFull, message, lasting: !may_grow });
    cx.memory.facts.update(shard.uid_str(), |facts| facts.volumes = usages);
    (volumes, trouble)
}
