//! Reloads, restarts, and the slots that these lose.

use super::*;

const RELOADS: &str = "users_db: reloaded without a restart";
const RESTARTS: &str = "users_db: 6 pods restart one at a time, primary last";
const LOSS: &str = "database \"users_db\": logical slots will not follow the primary: cdc, other";

#[test]
fn each_change_reloads_or_restarts_and_names_the_slots_that_it_loses() {
    let mut old: Value = serde_saphyr::from_str(SAMPLE).unwrap();
    old["spec"]["databases"]["postgresql"] = json!({"sizing": "None"});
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

/// The children of a cluster are still those of this spec.
struct Running(Value);

impl Lookup for Running {
    fn controlled_children(&self, _: &MultigresCluster) -> Known<Children> {
        Known::Yes(resolve::children(&cluster(self.0.clone())))
    }
}

#[test]
fn a_change_that_has_waited_names_its_slots_when_it_starts() {
    let mut running: Value = serde_saphyr::from_str(SAMPLE).unwrap();
    running["status"] = json!({"databases": {"users_db": {"logicalSlots": ["cdc", "other"]}}});
    let with = |paused: bool, parameters: Value| {
        let mut cluster = running.clone();
        cluster["spec"]["paused"] = json!(paused);
        let change = json!({"postgresql": {"parameters": parameters}});
        json_patch::merge(&mut cluster["spec"]["databases"]["templates"][0]["spec"], &change);
        cluster
    };
    let (restart, waiting) = (json!({"app.key": "a"}), with(true, json!({"app.key": "a"})));
    let mut protected = waiting.clone();
    protected["spec"]["deletionProtection"] = json!(true);
    for (what, new, is_named) in [
        ("it starts", with(false, restart), true),
        ("another restart takes its place", with(true, json!({"app.key": "b"})), true),
        ("an unrelated field changes", protected, false),
        ("it is taken back", with(false, json!({})), false),
    ] {
        let lines = knowing(&Running(running.clone()), waiting.clone(), new);
        assert_eq!(lines.iter().any(|line| line == LOSS), is_named, "{what}: {lines:?}");
    }
}
