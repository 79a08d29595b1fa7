use serde_json::{Value, from_value, json};

use super::*;

const NOON: &str = "2027-01-01T12:00:00Z";

/// A healthy cluster whose upgrade has been announced, with changes.
fn cluster(changes: &[&Value]) -> MultigresCluster {
    let mut cluster =
        json!({"metadata": {"name": "c"}, "spec": {}, "status": {"upgrade": {"phase": "AwaitingTurn"}}});
    json_patch::merge(&mut cluster, &conditions("True", "False", "False"));
    for change in changes {
        json_patch::merge(&mut cluster, change);
    }
    from_value(cluster).unwrap()
}

fn conditions(available: &str, progressing: &str, stalled: &str) -> Value {
    let all = [(AVAILABLE, available), (PROGRESSING, progressing), (STALLED, stalled)].map(|(type_, status)| {
        json!({"type": type_, "status": status, "reason": "Any", "message": "", "lastTransitionTime": NOON})
    });
    json!({"status": {"conditions": all}})
}

#[test]
fn an_upgrade_begins_only_if_nothing_is_missing() {
    let policy = |changes: Value| json!({"spec": {"changes": changes}});
    let recorded = |upgrade: Value| json!({"status": {"upgrade": upgrade}});
    let closed = policy(json!({"windows": [{"cron": "0 2 * * 0", "duration": "4h"}]}));
    let open = policy(json!({"windows": [{"cron": "0 11 * * *", "duration": "4h"}]}));
    let (strict, lax) =
        (policy(json!({"approval": "Disruptive"})), policy(json!({"approval": "Destructive"})));
    let annotated = |id: String| json!({"metadata": {"annotations": {APPROVE: id}}});
    let [approval, former_approval] =
        [0, 1].map(|age| annotated(format!("upgrade-{}", migration::FORMAT - age)));
    let (proceed, handled) =
        (policy(json!({"startAt": NOON})), json!({"status": {"changes": {"startAt": NOON}}}));
    let (down, paused) = (conditions("False", "True", "False"), json!({"spec": {"paused": true}}));
    let (unannounced, begun) = (recorded(Value::Null), recorded(json!({"phase": "RollingOut"})));
    let stalled = conditions("True", "False", "True");
    let was_approved = recorded(json!({"approved": true}));
    let cases: [(&[&Value], &str, UpgradePhase); 23] = [
        (&[], "", RollingOut),
        (&[&unannounced], "", AwaitingTurn),
        (&[&unannounced, &proceed], "", AwaitingTurn),
        (&[], "taken", AwaitingTurn),
        (&[&proceed], "taken", RollingOut),
        (&[&proceed, &handled], "taken", AwaitingTurn),
        (&[&closed], "", AwaitingWindow),
        (&[&open], "", RollingOut),
        // A failover is no reason to begin.
        (&[&closed, &down], "", AwaitingWindow),
        (&[&closed, &proceed], "", RollingOut),
        (&[&closed, &begun], "taken", RollingOut),
        (&[&down], "", AwaitingTurn),
        (&[&stalled], "", AwaitingTurn),
        (&[&down, &proceed], "unknown", RollingOut),
        (&[], "unknown", AwaitingTurn),
        (&[&strict, &proceed], "", AwaitingApproval),
        (&[&strict, &former_approval], "", AwaitingApproval),
        (&[&strict, &approval], "", RollingOut),
        (&[&strict, &approval, &closed], "", AwaitingWindow),
        (&[&strict, &was_approved], "", RollingOut),
        (&[&lax], "", RollingOut),
        (&[&proceed], "step", Blocked),
        (&[&paused, &proceed], "", Blocked),
    ];
    for (changes, fact, expected) in cases {
        let obstacle = match fact {
            "step" => Obstacle::Step("it must".to_owned()),
            "unknown" => Obstacle::Unknown,
            _ => Obstacle::None,
        };
        let mut has_taken = false;
        let upgrade = before(&cluster(changes), obstacle, NOON.parse().unwrap(), || {
            has_taken = fact != "taken";
            (!has_taken).then(|| "ns/other".to_owned())
        });
        assert_eq!(upgrade.phase, expected, "{changes:?} {fact}");
        assert_eq!(upgrade.message.is_empty(), !upgrade.waits(), "{upgrade:?}");
        assert!(!has_taken || !upgrade.waits(), "{changes:?} takes the turn, and waits");
    }
}

#[test]
fn an_upgrade_ends_with_a_backup_after_the_whole_rollout() {
    let pods_left = json!({"status": {"rollout": {"updated": 2, "total": 3}}});
    let [down, busy, stalled] =
        [["False", "False", "False"], ["True", "True", "False"], ["True", "False", "True"]]
            .map(|[a, b, c]| conditions(a, b, c));
    let cases: [(UpgradePhase, &[&Value], bool, Option<UpgradePhase>); 9] = [
        // The status was not written after the children.
        (AwaitingTurn, &[], false, Some(RollingOut)),
        (RollingOut, &[&pods_left], true, Some(RollingOut)),
        (RollingOut, &[&down], true, Some(RollingOut)),
        (RollingOut, &[&busy], true, Some(RollingOut)),
        (RollingOut, &[&stalled], true, Some(RollingOut)),
        (RollingOut, &[], true, Some(BackingUp)),
        (RollingOut, &[], false, None),
        (BackingUp, &[&pods_left], true, Some(BackingUp)),
        (BackingUp, &[], false, None),
    ];
    for (phase, changes, lacks_backup, expected) in cases {
        let recorded = UpgradeStatus { phase, message: String::new(), approved: false };
        let next = after(&cluster(changes), &recorded, || lacks_backup.then(|| "shard".to_owned()));
        assert_eq!(next.map(|next| next.phase), expected, "{phase:?} {changes:?}");
    }
}
