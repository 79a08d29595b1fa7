//! Objects whose pods an earlier release has built, until the upgrade of their cluster has replaced these.

use multigres_agent::IS_NEW_COPY;
use multigres_agent::facts::{self, Facts};
use multigres_planner::shell;
use serde_json::Value;

use crate::build::renewed;

/// The parts that an existing object keeps for the pods of an earlier release.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Keeps {
    /// It gets all of the manifest.
    Nothing,
    /// A ConfigMap keeps the files that the manifest lacks.
    Scripts,
    /// A workload keeps its pod template, and a ConfigMap all files.
    Pods,
}

/// The fields that stay. Claims still grow, but their StatefulSet is not created again, because it would lose its template.
const KEPT: [&str; 3] = ["/spec/template", "/spec/volumeClaimTemplates", "/data"];
const ANNOTATIONS: &str = "/spec/template/metadata/annotations";

/// Returns the desired object with what the pods of the existing one run with.
pub fn keep(keeps: Keeps, desired: Value, live: &Value) -> Value {
    let mut kept = match keeps {
        Keeps::Nothing => return desired,
        Keeps::Scripts => with_scripts(desired.clone(), live),
        Keeps::Pods => with_pods(&desired, live),
    };
    // These pods borrow the agent for the operator's calls.
    if let Some(text) = desired["data"][facts::FILE].as_str() {
        kept["data"][facts::FILE] = text.into();
        for (key, variables) in serde_json::from_str(text).iter().flat_map(variables) {
            if let Some((_, code)) = live["data"][key].as_str().and_then(|script| script.split_once("\n#")) {
                let lines = variables.map(|(name, value)| format!("{name}={}\n", shell::quote(&value)));
                kept["data"][key] = format!("{}#{code}", lines.concat()).into();
            }
        }
    }
    kept
}

fn with_scripts(mut desired: Value, live: &Value) -> Value {
    if let Some(files) = desired["data"].as_object_mut() {
        for (key, text) in live["data"].as_object().into_iter().flatten() {
            files.entry(key).or_insert_with(|| text.clone());
        }
    }
    desired
}

/// Only the restarts that cannot wait for the upgrade get through, such as the one for a renewed certificate.
fn with_pods(desired: &Value, live: &Value) -> Value {
    let mut kept = desired.clone();
    for pointer in KEPT {
        if let Some((wanted, is)) = kept.pointer_mut(pointer).zip(live.pointer(pointer)) {
            wanted.clone_from(is);
        }
    }
    for name in [renewed::CERTIFICATE, renewed::INTERNAL, renewed::PASSWORD, renewed::TOPOLOGY] {
        if let Some(value) = desired.pointer(ANNOTATIONS).and_then(|annotations| annotations.get(name)) {
            kept["spec"]["template"]["metadata"]["annotations"][name] = value.clone();
        }
    }
    kept
}

/// The scripts that begin with facts about the shard, up to their first comment. Outdated facts would let them discard data.
fn variables(facts: &Facts) -> [(&'static str, [(&'static str, String); 6]); 2] {
    let text = |is_set: bool, text: &str| if is_set { text.to_owned() } else { String::new() };
    let reached: Vec<_> =
        facts.reached.iter().map(|(pod, position)| format!("{pod}={}", position.0)).collect();
    let of_copy = [
        ("ADVICE", facts.advice.clone().unwrap_or_default()),
        ("OTHERS_SERVE", text(facts.others_serve, "yes")),
        ("HAD_BACKUP", text(facts.had_backup, "yes")),
        ("RETAINED", facts.retained.join(" ")),
        ("HAD_DATA", text(facts.had_data, "yes")),
        ("REPLACEABLE", facts.replaceable.clone().unwrap_or_default()),
    ];
    let of_comparison = [
        ("PEERS", facts.voters.join(" ")),
        ("DATABASE", facts.database.clone()),
        ("IS_NEW_COPY", IS_NEW_COPY.to_owned()),
        ("TO_CATCH_UP", text(!facts.catches_up, "backup.ifExists: Restore")),
        ("REQUEST", facts.request.clone().unwrap_or_default()),
        ("REACHED", reached.join(" ")),
    ];
    [("copy_data.sh", of_copy), ("compare.sh", of_comparison)]
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_the_number_of_pods_and_renewals_reach_a_held_workload() {
        let set = |replicas: i32, age: &str, annotations: Value| {
            let template = json!({"metadata": {"annotations": annotations}, "spec": age});
            json!({"spec": {"replicas": replicas, "template": template, "volumeClaimTemplates": [age]}})
        };
        let desired = set(3, "new", json!({renewed::INTERNAL: "2", "configuration": "new"}));
        let live = set(2, "old", json!({renewed::INTERNAL: "1", "configuration": "old"}));
        let expected = set(3, "old", json!({renewed::INTERNAL: "2", "configuration": "old"}));
        assert_eq!(keep(Keeps::Pods, desired, &live), expected);
        let files = json!({"data": {"a": "old"}});
        assert_eq!(keep(Keeps::Pods, json!({"data": {"a": "new", "b": "new"}}), &files), files);
    }

    #[test]
    fn the_scripts_of_earlier_pods_stay_and_get_the_present_facts() {
        let facts = json!({"hadBackup": true, "replaceable": "a-1", "reached": {"a-0": 7}}).to_string();
        let script = "OTHERS_SERVE=yes\n# Old.\nrun\n# More.\n";
        let live = json!({"data": {"copy_data.sh": script, "compare.sh": script, "pg_ctl": "old", "settings": "old"}});
        for (keeps, settings) in [(Keeps::Pods, "old"), (Keeps::Scripts, "new")] {
            let kept = keep(keeps, json!({"data": {facts::FILE: facts, "settings": "new"}}), &live);
            let file = |key: &str| kept["data"][key].as_str().unwrap();
            assert_eq!([file(facts::FILE), file("pg_ctl"), file("settings")], [&facts, "old", settings]);
            let of_copy =
                "ADVICE=''\nOTHERS_SERVE=''\nHAD_BACKUP='yes'\nRETAINED=''\nHAD_DATA=''\nREPLACEABLE='a-1'\n";
            assert_eq!(file("copy_data.sh"), format!("{of_copy}# Old.\nrun\n# More.\n"));
            assert!(file("compare.sh").ends_with("\nREACHED='a-0=7'\n# Old.\nrun\n# More.\n"), "{kept}");
            assert_eq!(keep(keeps, json!({"data": {facts::FILE: facts, "settings": "new"}}), &kept), kept);
        }
    }
}
