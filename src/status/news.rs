//! Decides if a change of a status must be written at once. Status writes are expensive for the API server, and the
//! status of a new cluster changes with each of its pods.

use multigres_planner::Reason;
use serde_json::{Map, Value};

/// Reasons whose messages change with each pod that starts.
const STARTING: [Reason; 5] =
    [Reason::Creating, Reason::Reconciling, Reason::PodsNotReady, Reason::Unavailable, Reason::Unknown];

/// True if a person or a program may wait for this change. Everything else can be written later: numbers of ready
/// pods, parts of a cluster that become available, and explanations of what is still missing. Once nothing is
/// missing, a condition changes.
pub fn is_news(before: &Value, now: &Value) -> bool {
    fields(before, now).any(|field| {
        let (before, now) = (&before[field], &now[field]);
        match field.as_str() {
            "readyReplicas" | "readyInstances" => false,
            "summary" => has_changed_besides("instances", before, now),
            "databases" | "pools" => fields(before, now)
                .any(|name| has_changed_besides("readyInstances", &before[name], &now[name])),
            "cells" | "admin" | "orchestrator" | "globalTopoServer" => is_lost(before, now),
            "conditions" => has_changed_condition(before, now),
            _ => before != now,
        }
    })
}

/// True if a status says only that pods are starting. Other facts, such as the digest of a user's Secret, must not get lost.
pub fn is_starting(status: &Value) -> bool {
    let mut fields = status.as_object().into_iter().flatten();
    fields.all(|(field, value)| match field.as_str() {
        "conditions" => {
            let mut conditions = value.as_array().into_iter().flatten();
            conditions.all(|condition| {
                explains_start(condition) || condition["reason"] == Reason::Reconciled.as_str()
            })
        }
        "serviceName" | "pools" => true,
        // This certificate lasts for years.
        "internalCertificate" => value["renewed"].is_null(),
        _ => value.is_number() || value == "False" || value == "Unknown",
    })
}

/// The fields of two objects. Common fields appear twice.
fn fields<'a>(before: &'a Value, now: &'a Value) -> impl Iterator<Item = &'a String> {
    [before, now].into_iter().filter_map(Value::as_object).flat_map(Map::keys)
}

/// True if any field except this number of ready instances has changed.
fn has_changed_besides(number: &str, before: &Value, now: &Value) -> bool {
    fields(before, now).any(|field| field != number && before[field] != now[field])
}

/// True if something that was available no longer is.
fn is_lost(before: &Value, now: &Value) -> bool {
    match before {
        Value::Object(parts) => parts.iter().any(|(name, before)| is_lost(before, &now[name])),
        before => before == "True" && now != "True",
    }
}

/// True if a condition was added, removed or changed, except for the explanation of what is still missing.
fn has_changed_condition(before: &Value, now: &Value) -> bool {
    let list = |conditions: &Value| conditions.as_array().cloned().unwrap_or_default();
    let (before, now) = (list(before), list(now));
    let has_changed = |condition: &Value| {
        let is_same = |other: &&Value| {
            // Nobody waits until something that is missing becomes unknown.
            let is_still_missing =
                other["status"] == "False" && condition["status"] == "Unknown" && explains_start(condition);
            other["type"] == condition["type"] && (other["status"] == condition["status"] || is_still_missing)
        };
        let differs =
            |other: &Value| ["reason", "message"].iter().any(|field| other[field] != condition[field]);
        before.iter().find(is_same).is_none_or(|other| differs(other) && !explains_start(condition))
    };
    before.len() != now.len() || now.iter().any(has_changed)
}

/// True if a condition explains what is still missing.
fn explains_start(condition: &Value) -> bool {
    STARTING.iter().any(|reason| condition["reason"] == reason.as_str())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    type Edit = fn(&mut Value);

    fn condition(type_: &str, status: &str, reason: &str, message: &str) -> Value {
        json!({ "type": type_, "status": status, "reason": reason, "message": message })
    }

    #[test]
    fn only_unimportant_changes_are_written_later() {
        let before = json!({
            "observedGeneration": 1,
            "conditions": [condition("Ready", "False", "PodsNotReady", "0 of 3 pods are ready")],
            "readyReplicas": 0,
            "cells": { "a": { "gatewayAvailable": "Unknown" }, "b": { "gatewayAvailable": "True" } },
            "admin": { "available": "False", "serviceName": "" },
            "databases": { "admin": { "readyInstances": 0, "servingWrites": "Unknown" } },
            "summary": { "instances": "0/3", "writes": "Unknown" },
        });
        let edits: [(&str, Edit, bool); 18] = [
            ("nothing", |_| (), false),
            ("a pod is ready", |now| now["readyReplicas"] = 1.into(), false),
            ("an instance is ready", |now| now["databases"]["admin"]["readyInstances"] = 1.into(), false),
            ("an instance is counted", |now| now["summary"]["instances"] = "1/3".into(), false),
            ("the primary has a cell", |now| now["summary"]["primaryCell"] = "a".into(), true),
            ("a gateway serves", |now| now["cells"]["a"]["gatewayAvailable"] = "True".into(), false),
            (
                "a gateway does not serve yet",
                |now| now["cells"]["a"]["gatewayAvailable"] = "False".into(),
                false,
            ),
            ("the admin server has a name", |now| now["admin"]["serviceName"] = "c-admin".into(), false),
            (
                "other pods are missing",
                |now| now["conditions"][0]["message"] = "1 of 3 pods are ready".into(),
                false,
            ),
            (
                "other parts are unknown",
                |now| now["conditions"][0] = condition("Ready", "Unknown", "Unknown", "database: unknown"),
                false,
            ),
            ("a gateway fails", |now| now["cells"]["b"]["gatewayAvailable"] = "Unknown".into(), true),
            ("the spec was changed", |now| now["observedGeneration"] = 2.into(), true),
            ("writes are served", |now| now["databases"]["admin"]["servingWrites"] = "True".into(), true),
            ("the password was changed", |now| now["passwordVersion"] = "7".into(), true),
            ("everything is ready", |now| now["conditions"][0]["status"] = "True".into(), true),
            ("something is in the way", |now| now["conditions"][0]["reason"] = "NameTaken".into(), true),
            (
                "a condition was added",
                |now| {
                    let added = condition("Paused", "True", "Paused", "");
                    now["conditions"].as_array_mut().unwrap().push(added);
                },
                true,
            ),
            ("a condition was removed", |now| now["conditions"] = json!([]), true),
        ];
        for (what, edit, expected) in edits {
            let mut now = before.clone();
            edit(&mut now);
            assert_eq!(is_news(&before, &now), expected, "{what}");
        }
    }

    #[test]
    fn a_first_status_with_more_than_starting_pods_is_recognized() {
        let first = json!({
            "observedGeneration": 1,
            "conditions": [
                condition("Ready", "False", "PodsNotReady", "0 of 1 pods are ready"),
                condition("Progressing", "True", "PodsNotReady", "0 of 1 pods are ready"),
                condition("Stalled", "False", "Reconciled", "Nothing blocks the reconciliation."),
            ],
            "available": "False", "servingWrites": "Unknown", "readyReplicas": 0, "serviceName": "c-admin",
            "pools": { "a": { "desiredInstances": 2, "readyInstances": 0 } },
        });
        let edits: [(&str, Edit, bool); 7] = [
            ("pods are starting", |_| (), true),
            (
                "everything is ready",
                |now| now["conditions"][0] = condition("Ready", "True", "Ready", ""),
                false,
            ),
            (
                "something is in the way",
                |now| now["conditions"][2] = condition("Stalled", "True", "NameTaken", ""),
                false,
            ),
            ("a part is available", |now| now["available"] = "True".into(), false),
            (
                "the components have a certificate",
                |now| now["internalCertificate"] = json!({"digest": "d"}),
                true,
            ),
            ("it was renewed", |now| now["internalCertificate"] = json!({"renewed": "now"}), false),
            ("a Secret was read", |now| now["certificate"] = json!({ "name": "tls", "digest": "d" }), false),
        ];
        for (what, edit, expected) in edits {
            let mut status = first.clone();
            edit(&mut status);
            assert_eq!(is_starting(&status), expected, "{what}");
        }
    }
}
