//! Decides when a status is written: never twice, and without news only after a delay.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::time::Duration;

use kube::{Resource, ResourceExt};
use multigres_crds::kind::StoredObject;
use serde::Serialize;
use serde_json::Value;
use tokio::time::Instant;

use crate::per_object::{Memories, PerObject};
use crate::status::is_news;

/// The statuses that this process has written, and those that are delayed, by object.
pub struct Statuses {
    /// Digest and time of the last status that was written.
    written: PerObject<(u64, Instant)>,
    /// Time at which a change was first delayed.
    delayed: PerObject<Instant>,
}

impl Statuses {
    /// Shortest time between a write and the next one without news.
    const INTERVAL: Duration = Duration::from_secs(10);
    /// A status also waits this long for each status that is delayed, up to a limit. So the API server gets about two
    /// statuses without news per second, however many clusters start at once.
    const DELAY_PER_STATUS: Duration = Duration::from_millis(500);
    const MAX_DELAY: Duration = Duration::from_mins(2);

    /// Creates an empty memory.
    pub fn new(memories: &Memories) -> Self {
        Self {
            written: PerObject::new(memories, "statuses"),
            delayed: PerObject::new(memories, "delayed statuses"),
        }
    }

    /// True if this is the status that was written last, or if none was written.
    pub fn last_is(&self, uid: &str, status: &Value) -> bool {
        self.written.get(uid).is_none_or(|(last, _)| last == digest(status))
    }

    /// True for a child whose status this process has not written yet.
    pub fn is_new_child<K: Resource>(&self, object: &K) -> bool {
        let is_child = object.owner_references().iter().any(|owner| owner.controller == Some(true));
        is_child && !self.written.contains(object.uid_str())
    }

    /// True if a status has no news compared with the cached one (`before`). False if the cache lacks the last
    /// write, so that they cannot be compared.
    pub fn can_wait(&self, uid: &str, before: &Value, now: &Value) -> bool {
        // If this status was already written, the cache most likely only lacks that write. If somebody has changed
        // the status, it is corrected later.
        let has_no_news = |(last, _)| last == digest(now) || last == digest(before) && !is_news(before, now);
        self.written.get(uid).is_some_and(has_no_news)
    }

    /// Delays the status of an object. Returns the time until the next attempt, or None if the delay is over.
    pub fn delay(&self, uid: &str) -> Option<Duration> {
        let now = Instant::now();
        let (since, count) = {
            let mut delayed = self.delayed.lock();
            (*delayed.entry(uid.to_owned()).or_insert(now), u32::try_from(delayed.len()).unwrap_or(u32::MAX))
        };
        let earliest = self.written.get(uid).map_or(since, |(_, written)| written) + Self::INTERVAL;
        let turn = since + Self::DELAY_PER_STATUS.saturating_mul(count).min(Self::MAX_DELAY);
        let left = earliest.max(turn).saturating_duration_since(now);
        // Fewer statuses may be delayed by the next attempt. Each attempt costs a whole reconciliation.
        (!left.is_zero()).then(|| left.min(Self::INTERVAL.max(left / 2)))
    }

    /// Records that the stored status is up to date.
    pub fn record_current(&self, uid: &str) {
        self.delayed.remove(uid);
    }

    /// Records a status that was written.
    pub fn record_written(&self, uid: &str, status: &Value) {
        self.written.insert(uid, (digest(status), Instant::now()));
        self.record_current(uid);
    }
}

/// Digest of a status without the transition times. They are those of the cached status, which may be outdated.
fn digest(status: &Value) -> u64 {
    let mut status = status.clone();
    let conditions = status.get_mut("conditions").and_then(Value::as_array_mut);
    for condition in conditions.into_iter().flatten().filter_map(Value::as_object_mut) {
        condition.remove("lastTransitionTime");
    }
    let mut hasher = DefaultHasher::new();
    status.to_string().hash(&mut hasher);
    hasher.finish()
}

/// The JSON of a status, without control characters. API servers parse it as YAML, which does not allow them, and
/// the output of programs about damaged files may contain some.
pub fn printable(status: &impl Serialize) -> Value {
    // A status is plain data, so serialization cannot fail.
    let mut status = serde_json::to_value(status).unwrap_or_default();
    make_printable(&mut status);
    status
}

fn make_printable(value: &mut Value) {
    let is_hidden =
        |c: char| c.is_control() && c != '\n' && c != '\t' || matches!(c, '\u{fffe}' | '\u{ffff}');
    match value {
        Value::String(text) if text.contains(is_hidden) => {
            *text = text.replace(is_hidden, char::REPLACEMENT_CHARACTER.encode_utf8(&mut [0; 4]));
        }
        Value::Array(items) => items.iter_mut().for_each(make_printable),
        Value::Object(fields) => fields.values_mut().for_each(make_printable),
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn control_characters_are_replaced_in_a_status() {
        let status = json!({ "a": ["x\u{1}\u{7f}\u{9b}\u{ffff}y\n\tz"], "b": { "c": "é 1", "d": 2 } });
        let expected =
            json!({ "a": ["x\u{fffd}\u{fffd}\u{fffd}\u{fffd}y\n\tz"], "b": { "c": "é 1", "d": 2 } });
        assert_eq!(printable(&status), expected);
        assert_eq!(printable(&expected), expected);
    }

    #[test]
    fn the_last_written_status_wins_over_a_stale_cache() {
        let memories = Memories::default();
        let statuses = Statuses::new(&memories);
        let (found, written) = (json!("as found"), json!("written"));
        assert!(statuses.last_is("a", &found));
        statuses.record_written("a", &written);
        assert!(statuses.last_is("a", &written));
        assert!(!statuses.last_is("a", &found));
        memories.forget("a");
        assert!(statuses.last_is("a", &found));
    }

    #[test]
    fn transition_times_do_not_distinguish_statuses() {
        let status = |status: &str, time: &str| {
            let condition = json!({ "type": "Ready", "status": status, "lastTransitionTime": time });
            json!({ "conditions": [condition] })
        };
        let statuses = Statuses::new(&Memories::default());
        statuses.record_written("a", &status("True", "2026-01-01T00:00:00Z"));
        assert!(statuses.last_is("a", &status("True", "2026-01-01T00:00:01Z")));
        assert!(!statuses.last_is("a", &status("False", "2026-01-01T00:00:00Z")));
    }

    #[test]
    fn only_unimportant_changes_of_a_status_are_delayed() {
        let status = |ready: &str, pods: i32| {
            let condition =
                json!({ "type": "Ready", "status": ready, "reason": "PodsNotReady", "message": "" });
            json!({ "conditions": [condition], "readyReplicas": pods })
        };
        let (ready, other, nothing) = (status("True", 3), status("False", 2), json!(null));
        for (what, last, before, now, waits) in [
            ("this process has written nothing", None, &other, status("False", 1), false),
            ("another pod is ready", Some(&other), &other, status("False", 1), true),
            ("everything is ready", Some(&other), &other, status("True", 3), false),
            (
                "Ready returns while the cache still shows the first time",
                Some(&other),
                &ready,
                status("True", 2),
                false,
            ),
            ("the cache lacks the last write", Some(&other), &ready, status("False", 2), true),
            ("the cache has no status yet", Some(&other), &nothing, status("False", 2), true),
        ] {
            let statuses = Statuses::new(&Memories::default());
            if let Some(last) = last {
                statuses.record_written("a", last);
            }
            assert_eq!(statuses.can_wait("a", before, &now), waits, "{what}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn the_delay_grows_with_the_number_of_delayed_statuses() {
        for (count, seconds) in [(1, 10), (20, 10), (100, 50), (1000, 120)] {
            let (statuses, began) = (Statuses::new(&Memories::default()), Instant::now());
            for uid in 0..count {
                statuses.delay(&uid.to_string());
            }
            while let Some(left) = statuses.delay("0") {
                tokio::time::advance(left).await;
            }
            assert_eq!(began.elapsed().as_secs(), seconds, "{count}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_change_waits_for_the_interval_after_the_last_write() {
        for (age, expected) in [(0, 10_000), (4, 6000), (60, 500)] {
            let statuses = Statuses::new(&Memories::default());
            statuses.delay("a");
            statuses.record_written("a", &json!("written"));
            tokio::time::advance(Duration::from_secs(age)).await;
            assert_eq!(statuses.delay("a"), Some(Duration::from_millis(expected)), "{age}");
        }
    }
}
