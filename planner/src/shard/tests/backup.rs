//! Tests the steps for requested backups.

use multigres_crds::v1alpha1::ShardBackup;

use super::*;
use crate::backup::limit::GIVE_UP;

const SECOND: Duration = Duration::from_secs(1);

/// A shard with a request.
fn asked(ago: Duration) -> ShardState {
    let mut shard = shard();
    shard.ask("r", ago);
    shard
}

/// The same shard after an attempt on a pod for which no process waits.
fn attempted(pod: &str, ago: Duration) -> ShardState {
    let mut shard = asked(5 * SECOND);
    let (request, begun) = (&mut shard.backups.requests[0], shard.time - ago);
    let part =
        ShardBackup { pooler: Some(pod.to_owned()), start_time: Some(Time(begun)), ..ShardBackup::default() };
    (request.part, request.begun) = (Some(part), Some(begun));
    shard
}

/// The same with an attempt on `a-0` that was seen running.
fn seen(begun_ago: Duration, seen_ago: Duration) -> ShardState {
    let mut shard = attempted("a-0", begun_ago);
    shard.backups.requests[0].part.as_mut().unwrap().progress = Some(seen_at(shard.time - seen_ago));
    shard
}

#[test]
fn backups_prefer_standbys() {
    const PRIMARY: &str = "r from a-1, which leads";
    let alone = |shard: &mut ShardState| {
        shard.pools.truncate(1);
        (shard.pools[0].desired, shard.pools[0].current) = (1, Some(1));
        shard.lead("a-0");
        shard.forget("a-1");
        shard.forget("b-0");
    };
    let on_lost_node = |shard: &mut ShardState| {
        (shard.named("a-0").terminating, shard.named("a-0").is_overdue) = (true, true);
    };
    let cases: [(Change, &str); 12] = [
        (|_| {}, "r from a-0"),
        (|shard| shard.backups.requests.clear(), "nothing"),
        (|shard| shard.detach("a-0"), "r from b-0"),
        (|shard| shard.crash("a-0"), "r from b-0"),
        (on_lost_node, PRIMARY),
        (|shard| shard.backups.requests[0].from_primary = true, PRIMARY),
        (|shard| shard.backups.from_standbys = false, PRIMARY),
        (alone, "r from a-0, which leads"),
        (|shard| ["a-0", "b-0"].into_iter().for_each(|pod| shard.detach(pod)), "NotReplicating"),
        (ShardState::unlead, "NotServingWrites"),
        (|shard| shard.backups.task = Some(BackupTask::Other), "AwaitingBackup"),
        (|shard| shard.foreign = Some((crate::Reason::ForeignBackups, String::new())), "ForeignBackups"),
    ];
    for (index, (change, expected)) in cases.into_iter().enumerate() {
        assert_eq!(outcome(asked(ROLLOUT_TIMEOUT + SECOND), change), expected, "{index}");
    }
}

#[test]
fn the_oldest_request_is_served_first() {
    assert_eq!(outcome(asked(5 * SECOND), |shard| shard.ask("s", 4 * SECOND)), "r from a-0");
    assert_eq!(outcome(asked(5 * SECOND), |shard| shard.ask("s", 6 * SECOND)), "s from a-0");
    // The result of the earlier attempt is requested before anything else starts.
    assert_eq!(outcome(attempted("b-0", ROLLOUT_TIMEOUT), |shard| shard.ask("s", GIVE_UP)), "ask b-0 for r");
}

#[test]
fn a_backup_waits_for_changes_to_the_pods_until_a_timeout() {
    let cases: [(Change, &str); 5] = [
        (|shard| shard.named("a-0").terminating = true, "AwaitingRollout"),
        (|shard| shard.pools[1].desired = 2, "r from a-1, which leads"),
        (|shard| shard.is_stale = true, "r from a-1, which leads"),
        (|shard| shard.growth = Some(Growth::default()), "r from a-0"),
        (|shard| shard.rewinding = Some("b-0".to_owned()), "r from a-0"),
    ];
    for (change, expected) in cases {
        assert_eq!(outcome(asked(ROLLOUT_TIMEOUT), change), "AwaitingRollout");
        assert_eq!(outcome(asked(ROLLOUT_TIMEOUT + SECOND), change), expected);
    }
}

#[test]
fn an_interrupted_attempt_is_looked_up_before_another_one_begins() {
    let (minute, long) = (60 * SECOND, SILENCE + SECOND);
    let nobody = |shard: &mut ShardState| {
        shard.forget("a-0");
        shard.roles = Roles::default();
    };
    let cases: [(Duration, Change, &str); 6] = [
        (minute, |_| {}, "ask a-0 for r"),
        (minute, |shard| shard.crash("a-0"), "AwaitingBackup"),
        (long, |shard| shard.crash("a-0"), "ask b-0 for r"),
        (minute, |shard| shard.named("a-0").terminating = true, "ask b-0 for r"),
        (minute, |shard| shard.forget("a-0"), "ask b-0 for r"),
        (minute, nobody, "TopologyUnknown"),
    ];
    for (index, (ago, change, expected)) in cases.into_iter().enumerate() {
        assert_eq!(outcome(attempted("a-0", ago), change), expected, "{index}");
    }
}

#[test]
fn an_attempt_protects_the_pods_until_it_is_silent_for_long() {
    let protects =
        |shard: ShardState| may_go(&shard, "b-0", Purpose::Replace) == Err(Wait::Backup("a-0".to_owned()));
    assert!(protects(attempted("a-0", SILENCE)) && !protects(attempted("a-0", SILENCE + SECOND)));
    assert!(protects(seen(GIVE_UP, SILENCE)) && !protects(seen(GIVE_UP, SILENCE + SECOND)));
    // The progress is that of an earlier attempt.
    assert!(protects(seen(SECOND, GIVE_UP)));
    // The clock of an earlier process was ahead.
    let mut ahead = attempted("a-0", Duration::ZERO);
    ahead.time -= SILENCE + SECOND;
    assert!(!protects(ahead) && !protects(asked(SECOND)));
}

#[test]
fn an_interrupted_backup_is_retried_until_a_timeout() {
    let interrupted = |shard: &mut ShardState| shard.backups.requests[0].part.as_mut().unwrap().pooler = None;
    assert_eq!(outcome(attempted("a-0", GIVE_UP), interrupted), "r from a-0");
    assert_eq!(outcome(attempted("a-0", GIVE_UP + SECOND), interrupted), "give r up");
    assert_eq!(outcome(seen(2 * GIVE_UP, GIVE_UP), interrupted), "r from a-0");
    assert_eq!(outcome(seen(2 * GIVE_UP, GIVE_UP + SECOND), interrupted), "give r up");
}

#[test]
fn an_urgent_backup_comes_first() {
    fn from_primary(shard: &mut ShardState) {
        shard.ask("s", Duration::ZERO);
        shard.backups.requests[1].from_primary = true;
    }
    let beside_an_attempt = |shard: &mut ShardState| {
        shard.backups.requests = attempted("a-0", SECOND).backups.requests;
        from_primary(shard);
    };
    let cases: [(Change, [&str; 2]); 5] = [
        (ShardState::outdate, ["evict a-0", "r from a-1, which leads"]),
        (|shard| super::handover::request(shard, None), ["hand over to a-0", "r from a-0"]),
        (|shard| shard.named("a-0").terminating = true, ["AwaitingRollout"; 2]),
        (from_primary, ["r from a-0", "s from a-1, which leads"]),
        (beside_an_attempt, ["ask a-0 for r"; 2]),
    ];
    for (change, expected) in cases {
        let outcomes = [false, true].map(|is_urgent| {
            let mut shard = asked(SECOND);
            shard.backups.is_urgent = is_urgent;
            outcome(shard, change)
        });
        assert_eq!(outcomes, expected);
    }
}

#[test]
fn instances_that_wait_for_a_move_of_the_backups_do_not_delay_it() {
    let mut shard = shard_of(&[("a", 3)]);
    shard.lead("a-0");
    shard.pools[0].desired = 4;
    let may = |shard: &ShardState| {
        [Purpose::Replace, Purpose::Restart].map(|why| may_go(shard, "a-1", why).is_ok())
    };
    assert_eq!(may(&shard), [false, false]);
    shard.backups.is_moving = true;
    assert_eq!((may(&shard), shard.expected()), ([true, true], 3));
    shard.pools[0].current = Some(4);
    assert_eq!(may(&shard), [false, false]);
}
