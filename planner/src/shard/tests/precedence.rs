//! Tests shards in which several actions are due.

use super::depose::{all_stranded, full};
use super::*;

const LONG: Duration = Duration::from_hours(1);

#[test]
fn without_the_password_no_pod_is_ended() {
    let no_primary = |shard: &mut ShardState| {
        shard.stop("a-0");
        shard.stop("a-1");
        (shard.roles.primary, shard.roles.serving_writes) = (None, Truth::False);
    };
    let broken = |shard: &mut ShardState| {
        shard.outdate();
        shard.crash("a-0");
        shard.member("a-0").has_taken_part = false;
    };
    let cases: [(Change, &str); 7] = [
        (full, "depose"),
        (all_stranded, "depose"),
        (no_primary, "restart"),
        (|shard| shard.stop("a-0"), "restart"),
        (|shard| shard.detach("a-0"), "recreate"),
        (ShardState::outdate, "evict"),
        (broken, "delete"),
    ];
    for (change, ends) in cases {
        for password in [Password::Right, Password::Missing] {
            let mut passes = Passes::new(ShardState { password, may_recreate: true, ..shard() }, change);
            passes.shard.backups.restorable = Some(Ok(()));
            let actions = passes.during(0..500);
            assert_eq!(actions.contains(ends), password == Password::Right, "{ends}: {actions}");
        }
    }
}

/// The change waits for a healthy shard, so repairs cannot wait for the change.
#[test]
fn a_changed_password_holds_back_rollouts_but_no_repairs() {
    let changed = |change: Change| {
        Passes::new(ShardState { password: Password::Pending, ..shard() }, change).during(0..61)
    };
    assert_eq!(changed(ShardState::outdate), "");
    assert_eq!(changed(|shard| shard.stop("a-0")), "60: restart a-0");
    assert_eq!(changed(full), "30: depose a-1");
    let bad_image = |shard: &mut ShardState| {
        shard.outdate();
        shard.crash("a-0");
    };
    assert!(changed(bad_image).starts_with("0: delete a-0"));
    let beside_a_new_pod = |shard: &mut ShardState| {
        *shard = ShardState { password: Password::New, ..shard_of(&[("a", 4)]) };
        shard.crash("a-3");
        shard.member("a-3").locked_out = true;
        shard.stop("a-0");
    };
    assert_eq!(changed(beside_a_new_pod), "60: restart a-0");
}

#[test]
fn writes_come_before_backups_and_rewinds() {
    let mut passes = Passes::new(shard(), full);
    (passes.shard.rewinding, passes.shard.backups.task) =
        (Some("a-0".to_owned()), Some(BackupTask::Take("b-0".to_owned())));
    assert_eq!(passes.during(0..31), "30: depose a-1");
}

#[test]
fn a_rollout_waits_for_a_rewind_and_for_a_backup() {
    let busy: [(Change, &str); 3] = [
        (|shard| shard.rewinding = Some("a-0".to_owned()), "RollingOut"),
        (|shard| shard.backups.task = Some(BackupTask::Take("b-0".to_owned())), "AwaitingBackup"),
        (|shard| shard.backups.task = Some(BackupTask::Other), "evict a-0"),
    ];
    for (change, expected) in busy {
        let mut shard = shard();
        shard.outdate();
        assert_eq!(outcome(shard, change), expected);
    }
}

/// A user's disruption budget may refuse an eviction forever.
#[test]
fn a_refused_action_gives_way_to_the_next_one() {
    let mut passes = Passes::new(shard(), |shard| {
        shard.outdate();
        shard.ask("r", LONG);
    });
    passes.outcome = Outcome::Failed;
    assert_eq!(passes.during(0..3), "0: evict a-0, 1: r from a-1, which leads, 2: evict a-0");
    passes.shard.backups.requests.clear();
    assert_eq!(passes.during(3..5), "3: evict a-0, 4: evict a-0");
}

#[test]
fn a_paused_shard_gets_no_action() {
    let mut passes = Passes::new(ShardState { is_paused: true, password: Password::New, ..shard() }, full);
    passes.shard.outdate();
    passes.shard.ask("r", LONG);
    assert_eq!(passes.during(0..100), "");
    passes.shard.is_paused = false;
    assert_eq!(passes.during(100..131), "130: depose a-1");
}
