//! The use of volumes: what the status says about it, and when they grow.

use std::collections::BTreeMap;

use multigres_agent::reports::Space;
use multigres_crds::v1alpha1::{VOLUME_FILLING, VolumeUse};
use multigres_planner::Reason;

use super::ConditionState;
use super::progress::size;

const MEBIBYTE: i64 = 1 << 20;
const GIBIBYTE: i64 = 1 << 30;
/// Percentages from which a volume grows, and from which it is reported.
const GROWS: i64 = 80;
const FILLING: i64 = 85;
/// Smallest change in percent that the status shows. So that of a quiet database stays as it is.
const STEP: i64 = 5;

/// The use of a file system, in bytes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Usage {
    /// Its size, without the reserve of root.
    pub size: i64,
    /// The part that is used.
    pub used: i64,
    /// WAL that waits for the archive.
    pub unarchived: i64,
    /// The slot that keeps the most WAL, and that WAL.
    pub slot: Option<(String, i64)>,
}

impl Usage {
    /// None if the numbers make no sense.
    pub fn of(Space { block, all, free, available }: Space) -> Option<Self> {
        let used = all.checked_sub(free)?.checked_mul(block)?;
        let size = used.checked_add(available.checked_mul(block)?)?;
        (0..=size).contains(&used).then_some(Self { size, used, ..Self::default() }).filter(|_| size > 0)
    }

    /// The part that is used.
    pub fn percent(&self) -> i64 {
        if self.is_full() { 100 } else { self.used / (self.size / 100).max(1) }
    }

    /// True if PostgreSQL has no room for another segment of WAL.
    pub fn is_full(&self) -> bool {
        self.size - self.used < 17 * MEBIBYTE
    }

    /// The next size of a volume with this capacity, if it should grow.
    pub fn next_size(&self, capacity: i64) -> Option<i64> {
        // A smaller file system was measured before its last growth. A much larger one is shared, as a directory of a node is.
        let is_that_volume = (capacity / 10 * 7..capacity.saturating_mul(2)).contains(&self.size);
        let next = capacity.saturating_add(capacity / 2);
        let unit = if capacity >= 2 * GIBIBYTE { GIBIBYTE } else { MEBIBYTE };
        (is_that_volume && self.percent() >= GROWS).then(|| next.saturating_add(unit - 1) / unit * unit)
    }

    /// The entry in the status. It stays as it was `before`, unless that is far off.
    pub fn shown(&self, before: Option<&VolumeUse>) -> VolumeUse {
        let archive = (self.unarchived, "the archive".to_owned());
        let slot = self.slot.iter().map(|(name, bytes)| (*bytes, format!("slot {name}")));
        let holder =
            slot.chain([archive]).max().filter(|(bytes, _)| *bytes >= (self.size / 20).max(64 * MEBIBYTE));
        let now = VolumeUse {
            size_bytes: self.size,
            used_percent: self.percent(),
            held_by: holder.map(|(_, it)| it),
        };
        let is_close = |before: &&VolumeUse| {
            (before.used_percent - now.used_percent).abs() < STEP
                && (before.size_bytes - self.size).abs() < self.size / 100 * STEP
                && (before.used_percent >= FILLING || now.used_percent < FILLING)
                && (before.used_percent == 100) == self.is_full()
                && before.held_by == now.held_by
        };
        before.filter(is_close).cloned().unwrap_or(now)
    }
}

/// Says how full a volume is, and why.
pub fn in_words(volume: &VolumeUse) -> String {
    let holder = volume.held_by.as_ref().map_or_default(|holder| format!(", with WAL for {holder}"));
    format!("{}% of {}{holder}", volume.used_percent, size(volume.size_bytes))
}

/// The condition about the fullest volume, if that is nearly full.
pub fn filling(volumes: &BTreeMap<String, VolumeUse>) -> Option<ConditionState> {
    let filling = volumes.iter().filter(|(_, volume)| volume.used_percent >= FILLING);
    let (pod, volume) = filling.max_by_key(|(_, volume)| volume.used_percent)?;
    let remedy = match volume.held_by.as_deref() {
        Some("the archive") => "Repair the archive, or grow the volume",
        Some(_) => "Let its consumer catch up, drop the slot, or grow the volume",
        None => "Raise its request or its growUpTo",
    };
    let message = format!("The data volume of pod {pod} uses {}. {remedy}.", in_words(volume));
    Some(ConditionState::new(VOLUME_FILLING, true, Reason::VolumeFilling, message))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn usage(used: i64, size: i64) -> Usage {
        Usage::of(Space { block: MEBIBYTE, all: size + 50, free: size + 50 - used, available: size - used })
            .unwrap()
    }

    #[test]
    fn a_volume_grows_once_for_each_measurement_of_its_own() {
        for (used, size, capacity, expected) in [
            (790, 1000, 1000, None),
            (800, 1000, 1000, Some(1500)),
            (720, 900, 1000, Some(1500)),
            (900, 1000, 1500, None),
            (90_000, 100_000, 1000, None),
            (3000, 3072, 3072, Some(5120)),
        ] {
            let next = usage(used, size).next_size(capacity * MEBIBYTE);
            assert_eq!(next, expected.map(|size| size * MEBIBYTE), "{used} of {size} in {capacity}");
        }
        for line in ["", "4096 0 0 0", "4096 1 2 0", "4096 9223372036854775807 0 0", "a b c d"] {
            assert_eq!(Space::parse(line).and_then(Usage::of), None, "{line}");
        }
    }

    #[test]
    fn the_status_changes_only_with_news() {
        let (mut shown, mut seen) = (None, Vec::new());
        for used in [400, 440, 450, 820, 850, 820, 970, 990, 970, 700] {
            let now = usage(used, 1000).shown(shown.as_ref());
            seen.push(now.used_percent);
            shown = Some(now);
        }
        assert_eq!(seen, [40, 40, 45, 82, 85, 85, 97, 100, 97, 70]);
    }

    #[test]
    fn the_condition_names_what_holds_the_space() {
        for (used, unarchived, slot, expected) in [
            (840, 300, 0, None),
            (900, 16, 16, Some("90% of 1000 MiB. Raise")),
            (900, 300, 100, Some("with WAL for the archive. Repair")),
            (900, 100, 300, Some("with WAL for slot cdc. Let")),
        ] {
            let slot = Some(("cdc".to_owned(), slot * MEBIBYTE));
            let shown = Usage { unarchived: unarchived * MEBIBYTE, slot, ..usage(used, 1000) }.shown(None);
            let message = filling(&[("a".to_owned(), shown)].into()).map(|condition| condition.message);
            assert_eq!(message.is_some(), expected.is_some());
            assert!(message.unwrap_or_default().contains(expected.unwrap_or_default()), "{expected:?}");
        }
    }
}
