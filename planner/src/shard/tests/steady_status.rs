//! Tests the roles that the status shows while a pooler is too busy to answer.

use super::*;

fn busy(shard: &mut ShardState) {
    (shard.member("a-1").unsure, shard.roles.serving_writes) = (true, Truth::False);
}

#[test]
fn proven_roles_are_shown_for_some_seconds_without_proof() {
    let mut passes = Passes::new(shard(), |_| {});
    for (second, is_busy, is_kept) in [
        // Nothing was proven before.
        (0, true, false),
        (1, false, false),
        (11, true, true),
        (15, true, true),
        (16, true, false),
        (17, true, false),
        (18, false, false),
        (28, true, true),
    ] {
        passes.shard = shard();
        if is_busy {
            busy(&mut passes.shard);
        }
        assert_eq!(passes.at(second).proven_roles, is_kept.then(|| shard().roles), "after {second} s");
    }
}

#[test]
fn the_status_shows_at_once_what_is_certain() {
    let standby: Change = |shard| shard.member("a-0").unsure = true;
    let refuses: Change = |shard| shard.roles.serving_writes = Truth::False;
    let cases: [(&str, &[Change], bool); 11] = [
        ("the primary is busy", &[busy, |shard| shard.roles.primary = None], true),
        ("a standby is busy", &[standby], true),
        (
            "the topology does not answer",
            &[|shard| shard.roles = Roles { unseen: vec![String::new()], ..Roles::default() }],
            true,
        ),
        (
            "the primary accepts no connection",
            &[busy, |shard| shard.roles.lost_primary = Some(("a-1".into(), 3))],
            false,
        ),
        ("the primary does not serve", &[refuses], false),
        ("the primary does not serve, and a standby is busy", &[refuses, standby], false),
        ("no standby acknowledges writes", &[ShardState::unlead], false),
        ("another instance is the primary", &[busy, |shard| shard.lead("b-0")], false),
        ("an election has begun", &[busy, |shard| shard.roles.promised = Some(4)], false),
        ("the pod of the primary is not ready", &[busy, |shard| shard.named("a-1").serving = false], false),
        (
            "the pod of the busy standby is not ready",
            &[standby, |shard| shard.named("a-0").serving = false],
            false,
        ),
    ];
    for (case, changes, is_kept) in cases {
        let mut passes = Passes::new(shard(), |_| {});
        assert_eq!(passes.at(0).proven_roles, None);
        for change in changes {
            change(&mut passes.shard);
        }
        assert_eq!(passes.at(0).proven_roles.is_some(), is_kept, "{case}");
    }
}
