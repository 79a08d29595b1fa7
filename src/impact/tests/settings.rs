//! Reloads, restarts, and the slots that these lose.

use super::*;

const RELOADS: &str = "users_db/0-inf: reloaded without a restart";
const RESTARTS: &str = "users_db/0-inf: 6 pods restart one at a time, primary last";
const LOSS: &str = "database \"users_db\": logical slots will not follow the primary: cdc, other";

#[test]
fn each_change_reloads_or_restarts_and_names_the_slots_that_it_loses() {
    let mut old: Value = serde_saphyr::from_str(SAMPLE).unwrap();
    old["spec"]["workloadRevision"] = json!(8);
    old["status"] = json!({"databases": {"users_db": {"logicalSlots": ["cdc", "other"]}}});
    let restart = |why: &str| vec![format!("{RESTARTS} ({why})"), LOSS.to_owned()];
    let rules = "database \"users_db\": pgHba: other rules decide who can log in; open sessions stay";
    let parameters = |parameters: Value| json!({"postgresql": {"parameters": parameters}});
    for (change, expected) in [
        (parameters(json!({"Work_Mem": "9MB"})), vec![format!("{RELOADS} (work_mem default → 9MB)")]),
        (
            parameters(json!({"jit": "on", "shared_buffers": "1GB"})),
            restart("shared_buffers default → 1GB and 1 more"),
        ),
        (parameters(json!({"app.key": "a"})), restart("app.key default → a")),
        (parameters(json!({"restart_after_crash": "on"})), restart("restart_after_crash default → on")),
        (
            json!({"pgHba": [{"type": "host", "method": "reject"}]}),
            vec![rules.to_owned(), format!("{RELOADS} (pgHba)")],
        ),
        (json!({"primaryPreference": {"cells": ["us-west-2"]}}), vec![LOSS.to_owned()]),
    ] {
        let mut new = old.clone();
        json_patch::merge(&mut new["spec"]["databases"]["templates"][0]["spec"], &change);
        assert_eq!(between(old.clone(), new), expected, "{change}");
    }
}

#[test]
fn slots_with_copies_are_lost_only_if_the_failover_of_slots_ends() {
    let mut old: Value = serde_saphyr::from_str(SAMPLE).unwrap();
    old["spec"]["workloadRevision"] = json!(8);
    old["spec"]["databases"]["postgresql"] = json!({"sizing": "Auto"});
    old["spec"]["databases"]["templates"][0]["spec"]["slotFailover"] = json!(true);
    old["status"] =
        json!({"databases": {"users_db": {"logicalSlots": ["cdc", "other"], "followingSlots": ["cdc"]}}});
    for (change, expected) in [
        (json!({"primaryPreference": {"cells": ["us-west-2"]}}), vec![LOSS.replace("cdc, ", "")]),
        (json!({"slotFailover": false}), vec![format!("{RESTARTS} (slotFailover)"), LOSS.to_owned()]),
    ] {
        let mut new = old.clone();
        json_patch::merge(&mut new["spec"]["databases"]["templates"][0]["spec"], &change);
        assert_eq!(between(old.clone(), new), expected, "{change}");
    }
}
