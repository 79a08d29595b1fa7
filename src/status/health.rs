//! Judges the health of a shard's PostgreSQL. The messages have no figures that change, so they cause no writes.

use std::collections::BTreeMap;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use multigres_crds::v1alpha1::{
    CONNECTIONS_FILLING, LONG_TRANSACTION, STANDBY_BEHIND, WRAPAROUND_RISK, condition,
};
use multigres_planner::Reason;
use multigres_planner::succession::MAX_LAG;
use multigres_webhooks::report::quote;

use super::{ConditionState, Trouble};
use crate::components::{Ages, Health};

// `alerts.yaml` has the same limits.
const LAG_SECONDS: i64 = 300;
const CONNECTIONS_PERCENT: i64 = 90;
const TRANSACTION_SECONDS: i64 = 600;
const OLD: i64 = 1_000_000_000;
/// The age from which PostgreSQL assigns no transaction id. It skips three ids at each wraparound.
const STOPPED: i64 = (1 << 31) - 3_000_000 - 4;
/// Most pods or databases that a message names.
const NAMED: usize = 10;

/// The health of an instance, compared with its primary.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Figures {
    /// Its own answer.
    pub health: Health,
    /// The WAL that it has left to replay. None for the primary, and without one.
    pub lag_bytes: Option<i64>,
    /// The age of the last commit that it shows, or zero if it has all WAL.
    pub lag_seconds: Option<i64>,
}

impl Figures {
    /// The figures of an instance. `primary` is the answer of another instance at the same time.
    pub fn of(health: Health, primary: Option<&Health>) -> Self {
        let lag_bytes = primary.map(|primary| (primary.position - health.position).max(0));
        let age = || Some((primary?.has_commits_until? - health.has_commits_until?).max(0));
        Self { lag_seconds: if lag_bytes == Some(0) { Some(0) } else { age() }, lag_bytes, health }
    }
}

/// The conditions about the instances, by their pods. One that was raised `before` ends only a tenth below its limit.
pub fn conditions(pods: &BTreeMap<String, Figures>, before: &[Condition]) -> Vec<ConditionState> {
    let reaches = |type_: &str, value: i64, limit: i64| {
        value >= if condition(before, type_).is_some() { limit - limit / 10 } else { limit }
    };
    let behind = named(pods, |pod, it| {
        (reaches(STANDBY_BEHIND, it.lag_bytes?, MAX_LAG.cast_signed())
            || reaches(STANDBY_BEHIND, it.lag_seconds?, LAG_SECONDS))
        .then(|| pod.to_owned())
    })
    .map(|pods| {
        format!(
            "These standbys are far behind in their replay: {pods}. Look for a long query, a paused replay or a slow disk there."
        )
    });
    let filling = named(pods, |pod, Figures { health, .. }| {
        reaches(CONNECTIONS_FILLING, health.connections * 100, health.connection_limit * CONNECTIONS_PERCENT)
            .then(|| pod.to_owned())
    })
    .map(|pods| {
        format!("These pods have few connections left: {pods}. End idle sessions, or raise max_connections.")
    });
    let long = named(pods, |pod, it| {
        let (seconds, what) = it.health.oldest_transaction.as_ref()?;
        reaches(LONG_TRANSACTION, *seconds, TRANSACTION_SECONDS).then(|| format!("{what} on pod {pod}"))
    })
    .map(|transactions| {
        format!("A transaction has been open for ten minutes or more: {transactions}. End it, unless it is expected.")
    });
    let old = databases(pods, |ages| reaches(WRAPAROUND_RISK, ages.transaction_ids.max(ages.multixacts), OLD))
        .map(|names| {
            format!("These databases have old transaction ids or multixacts: {names}. Run VACUUM in each, before writes stop.")
        });
    [
        (STANDBY_BEHIND, Reason::StandbyBehind, behind),
        (CONNECTIONS_FILLING, Reason::ConnectionsFilling, filling),
        (LONG_TRANSACTION, Reason::LongTransaction, long),
        (WRAPAROUND_RISK, Reason::WraparoundRisk, old),
    ]
    .into_iter()
    .filter_map(|(type_, reason, message)| Some(ConditionState::new(type_, true, reason, message?)))
    .collect()
}

/// The problem of a primary that refuses writes to prevent a wraparound. Its vacuum writes WAL, so nothing stands still.
pub fn wraparound(pods: &BTreeMap<String, Figures>) -> Option<Trouble> {
    let names = databases(pods, |ages| ages.transaction_ids >= STOPPED)?;
    let message = format!(
        "PostgreSQL refuses writes to prevent a wraparound of transaction ids. End old transactions, drop unused replication \
         slots, and run VACUUM in these databases: {names}."
    );
    Some(Trouble::lasting(Reason::WritesRefused, message))
}

/// The names of the databases with such ages.
fn databases(pods: &BTreeMap<String, Figures>, is_old: impl Fn(&Ages) -> bool) -> Option<String> {
    let ages = &pods.values().find(|it| !it.health.ages.is_empty())?.health.ages;
    named(ages, |name, ages| is_old(ages).then(|| quote(name)))
}

/// A list of the entries that have a name. None if none has.
fn named<T>(entries: &BTreeMap<String, T>, name: impl Fn(&str, &T) -> Option<String>) -> Option<String> {
    let names: Vec<String> = entries.iter().filter_map(|(key, entry)| name(key, entry)).take(NAMED).collect();
    (!names.is_empty()).then(|| names.join(", "))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    /// The figures of a primary and of a standby, with changes to the answer of each.
    fn pods(primary: &Value, standby: &Value) -> BTreeMap<String, Figures> {
        let [primary, standby]: [Health; 2] = [primary, standby].map(|changes| {
            let mut health =
                json!({"position": 1 << 30, "has_commits_until": 1000, "connections": 5, "connection_limit": 100, "ages": {}});
            json_patch::merge(&mut health, changes);
            serde_json::from_value(health).unwrap()
        });
        [("b".to_owned(), Figures::of(standby, Some(&primary))), ("a".to_owned(), Figures::of(primary, None))]
            .into()
    }

    #[test]
    fn each_condition_names_its_cause() {
        let same = json!({});
        for (primary, standby, expected) in [
            (&same, &same, None),
            (&same, &json!({"position": 1 << 29}), Some((STANDBY_BEHIND, ": b."))),
            (&same, &json!({"position": 1 << 29, "has_commits_until": null}), Some((STANDBY_BEHIND, ": b."))),
            (
                &same,
                &json!({"position": (1 << 30) - 1, "has_commits_until": 700}),
                Some((STANDBY_BEHIND, ": b.")),
            ),
            // The primary has committed nothing since.
            (&same, &json!({"has_commits_until": 1}), None),
            (&json!({"connections": 89}), &same, None),
            (&json!({"connections": 90}), &same, Some((CONNECTIONS_FILLING, ": a."))),
            (&same, &json!({"oldest_transaction": [599, "process 7"]}), None),
            (
                &same,
                &json!({"oldest_transaction": [600, "process 7"]}),
                Some((LONG_TRANSACTION, "process 7 on pod b")),
            ),
            (
                &json!({"ages": {"new": [1, 1], "old": [OLD, 1]}}),
                &same,
                Some((WRAPAROUND_RISK, r#": "old"."#)),
            ),
            (&json!({"ages": {"old": [1, OLD]}}), &same, Some((WRAPAROUND_RISK, r#": "old"."#))),
        ] {
            let found = conditions(&pods(primary, standby), &[]);
            let types: Vec<_> = found.iter().map(|condition| condition.type_).collect();
            assert_eq!(types, Vec::from_iter(expected.map(|(type_, _)| type_)), "{primary} {standby}");
            assert!(expected.is_none_or(|(_, part)| found[0].message.contains(part)), "{found:?}");
        }
    }

    #[test]
    fn a_condition_does_not_flap_at_its_limit() {
        let raised = json!([{
            "type": CONNECTIONS_FILLING, "status": "True", "reason": "", "message": "", "lastTransitionTime": "2027-01-01T00:00:00Z",
        }]);
        let raised: Vec<Condition> = serde_json::from_value(raised).unwrap();
        for (connections, expected) in [(85, 1), (80, 0)] {
            assert_eq!(
                conditions(&pods(&json!({"connections": connections}), &json!({})), &raised).len(),
                expected
            );
        }
    }

    #[test]
    fn only_old_transaction_ids_stop_all_writes() {
        for (ages, expected) in [([STOPPED, 1], true), ([STOPPED - 1, STOPPED], false)] {
            assert_eq!(wraparound(&pods(&json!({"ages": {"app": ages}}), &json!({}))).is_some(), expected);
        }
    }
}
