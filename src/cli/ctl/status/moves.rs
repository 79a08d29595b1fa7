//! Finds the last failover and the last switchover of shards in their Events. Pure.

use k8s_openapi::api::core::v1::Event;
use k8s_openapi::jiff::Timestamp;
use multigres_crds::v1alpha1::MultiShard;
use serde::Serialize;

use crate::events::EventReason::{self, FailoverTriggered, HandoverFailed, HandoverStarted, PrimaryChanged};

/// A change of a primary, by the last Event about it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Move {
    pub time: String,
    pub message: String,
}

/// The last changes of the primaries of a database.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Moves {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_failover: Option<Move>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_switchover: Option<Move>,
}

fn reason(event: &Event) -> Option<EventReason> {
    let reasons = [FailoverTriggered, HandoverStarted, HandoverFailed, PrimaryChanged];
    reasons.into_iter().find(|reason| event.reason.as_deref() == Some(reason.as_str()))
}

/// True for the Events that [`Moves::of`] needs.
pub fn is_about_primary(event: &Event) -> bool {
    reason(event).is_some()
}

impl Moves {
    /// A change counts as a switchover if it directly follows the start of one.
    pub fn of(shards: &[&MultiShard], events: &[Event]) -> Self {
        let mut moves = Self::default();
        for shard in shards {
            // An earlier shard with the same name has another uid.
            let own = events.iter().filter(|event| event.involved_object.uid == shard.metadata.uid);
            let mut own: Vec<(Timestamp, &Event)> =
                own.filter_map(|event| Some((time(event)?, event))).collect();
            own.sort_by_key(|(time, _)| *time);
            let mut before = None;
            for (time, event) in own {
                let last = match (std::mem::replace(&mut before, reason(event)), reason(event)) {
                    (Some(HandoverStarted), Some(PrimaryChanged)) => &mut moves.last_switchover,
                    (_, Some(FailoverTriggered | PrimaryChanged)) => &mut moves.last_failover,
                    _ => continue,
                };
                let found = Move { time: second(time), message: event.message.clone().unwrap_or_default() };
                *last = last.take().filter(|last| last.time > found.time).or(Some(found));
            }
        }
        moves
    }
}

fn time(event: &Event) -> Option<Timestamp> {
    let series = event.series.as_ref().and_then(|series| series.last_observed_time.as_ref());
    let time = series.or(event.event_time.as_ref()).map(|time| time.0);
    time.or_else(|| event.last_timestamp.as_ref().map(|time| time.0))
}

/// A time to the second, in UTC.
pub fn second(time: Timestamp) -> String {
    time.strftime("%Y-%m-%dT%H:%M:%SZ").to_string()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_unplanned_changes_of_this_shard_are_failovers() {
        let cluster =
            serde_saphyr::from_str(include_str!("../../../../tests/samples/two-cells.yaml")).unwrap();
        let mut shard = multigres_crds::resolve::shards(&cluster).next().unwrap();
        shard.metadata.uid = Some("own".to_owned());
        for (uid, reasons, expected) in [
            ("own", &[HandoverStarted, PrimaryChanged][..], [None, Some("1")]),
            ("own", &[HandoverStarted, PrimaryChanged, PrimaryChanged], [Some("2"), Some("1")]),
            ("own", &[HandoverStarted, HandoverFailed, PrimaryChanged], [Some("2"), None]),
            ("own", &[FailoverTriggered], [Some("0"), None]),
            ("earlier", &[FailoverTriggered, PrimaryChanged], [None, None]),
        ] {
            let event = |(at, reason): (usize, &EventReason)| {
                let event = json!({
                    "metadata": {}, "involvedObject": {"uid": uid}, "reason": reason.as_str(),
                    "message": at.to_string(), "eventTime": format!("2026-11-30T01:02:03.00000{at}Z"),
                });
                serde_json::from_value(event).unwrap()
            };
            let events: Vec<Event> = reasons.iter().enumerate().rev().map(event).collect();
            let moves = Moves::of(&[&shard], &events);
            let found = [&moves.last_failover, &moves.last_switchover];
            assert_eq!(found.map(|it| it.as_ref().map(|it| it.message.as_str())), expected, "{reasons:?}");
        }
    }
}
