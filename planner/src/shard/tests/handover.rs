//! Tests of planned changes of the primary.

use multigres_crds::v1alpha1::Switchover;

use super::*;

fn outdate_primary(shard: &mut ShardState) {
    shard.named("a-1").outdated = Some(Outdated::Template);
}

fn drain(shard: &mut ShardState) {
    let primary = shard.named("a-1");
    (primary.terminating, primary.awaits_handover) = (true, true);
}

pub fn request(shard: &mut ShardState, to: Option<&str>) {
    let (from, to) = ("a-1".to_owned(), to.map(str::to_owned));
    shard.handovers.request = Some(Switchover { at: Time(shard.time), from, to });
}

fn prefer_b(shard: &mut ShardState) {
    (shard.pools[1].is_preferred, shard.handovers.failback_after) = (true, Duration::from_secs(100));
}

#[test]
fn the_best_standby_takes_over() {
    let cases: [(Change, &str); 6] = [
        (|_| {}, "hand over to a-0"),
        (|shard| shard.pools[1].is_preferred = true, "hand over to b-0"),
        (|shard| shard.pools[0].is_read_only = true, "hand over to b-0"),
        (|shard| shard.pools.iter_mut().for_each(|pool| pool.is_read_only = true), "evict a-1"),
        (|shard| shard.named("a-1").has_old_password = true, "evict a-1"),
        (|shard| shard.backups.task = Some(BackupTask::Other), "hand over to a-0"),
    ];
    for (change, expected) in cases {
        let mut shard = shard();
        outdate_primary(&mut shard);
        assert_eq!(outcome(shard, change), expected);
    }
}

#[test]
fn no_attempt_is_spent_on_a_standby_that_is_behind() {
    for cause in [outdate_primary as Change, drain, |shard| request(shard, None)] {
        let mut passes = Passes::new(shard(), cause);
        passes.shard.member("a-0").is_behind = true;
        passes.shard.member("b-0").is_behind = true;
        assert_eq!(passes.during(0..100), "");
        passes.shard.member("b-0").is_behind = false;
        assert_eq!(passes.during(100..101), "100: hand over to b-0");
    }
}

#[test]
fn the_primary_is_evicted_after_three_failed_handovers() {
    let mut passes = Passes::new(shard(), outdate_primary);
    assert_eq!(passes.during(0..30), "0: hand over to a-0, 10: hand over to a-0, 20: hand over to a-0");
    let eviction = passes.at(30).action.unwrap();
    assert_eq!(eviction.why(), "its template has changed; no switchover is possible, so statements may fail");
}

#[test]
fn nothing_else_happens_during_a_handover() {
    let mut passes = Passes::new(shard(), |shard| {
        shard.crash("b-0");
        shard.ask("backup", Duration::from_hours(1));
        shard.handovers.is_under_way = true;
    });
    assert_eq!(passes.during(0..200), "");
    passes.shard.handovers.is_under_way = false;
    assert_eq!(passes.during(200..201), "200: restart b-0");
}

#[test]
fn a_terminating_primary_hands_over_if_its_pod_waits() {
    let cases: [(Change, &str); 5] = [
        (|_| {}, "hand over to a-0"),
        (|shard| shard.backups.task = Some(BackupTask::Take("b-0".to_owned())), "hand over to a-0"),
        (|shard| shard.named("a-1").awaits_handover = false, "nothing"),
        (|shard| shard.detach("b-0"), "nothing"),
        (|shard| shard.named("b-0").terminating = true, "nothing"),
    ];
    for (change, expected) in cases {
        let mut shard = shard();
        drain(&mut shard);
        assert_eq!(outcome(shard, change), expected);
    }
}

#[test]
fn only_planned_changes_of_the_primary_wait_for_its_archive() {
    let cases: [(Change, bool); 7] = [
        (outdate_primary, true),
        (|shard| shard.pools[0].desired = 1, true),
        (|shard| request(shard, None), true),
        (prefer_b, true),
        (ShardState::outdate, false),
        (drain, false),
        (super::depose::full, false),
    ];
    for (index, (change, waits)) in cases.into_iter().enumerate() {
        for backlog in [None, Some(3)] {
            let mut passes = Passes::new(shard(), change);
            passes.shard.backups.backlog = backlog;
            assert_eq!(passes.during(0..101).is_empty(), waits && backlog.is_some(), "{index}");
        }
    }
    let mut shard = shard();
    shard.backups.backlog = Some(3);
    assert_eq!(outcome(shard, outdate_primary), "AwaitingArchive");
}

#[test]
fn a_request_is_answered() {
    let cases: [(Change, Option<&str>, bool, &str); 7] = [
        (
            |_| {},
            Some("hand over to b-0"),
            false,
            "switchover from pod a-1 to b-0: a switchover was requested",
        ),
        (|shard| shard.lead("b-0"), None, true, "pod b-0 is the primary"),
        (|shard| shard.detach("a-0"), None, false, "pod a-0 does not yet follow"),
        (|shard| shard.is_stale = true, None, false, "pods must be replaced"),
        (|shard| shard.pools[1].is_read_only = true, None, true, "no switchover to this pod"),
        (|shard| shard.time += Duration::from_mins(6), None, true, "the request was not carried out"),
        (|shard| shard.time -= Duration::from_mins(6), None, true, "the request was not carried out"),
    ];
    for (change, action, has_ended, message) in cases {
        let mut passes = Passes::new(shard(), |shard| request(shard, Some("b-0")));
        change(&mut passes.shard);
        let decision = passes.at(0);
        let answer = decision.switchover.unwrap();
        assert_eq!(decision.action.as_ref().map(in_words).as_deref(), action, "{message}");
        assert!(answer.has_ended == has_ended && answer.message.starts_with(message), "{answer:?}");
    }
}

#[test]
fn only_a_request_without_a_successor_ends_in_an_eviction() {
    for (to, expected) in [(None, "30: evict a-1"), (Some("b-0"), "")] {
        let mut passes = Passes::new(shard(), |shard| request(shard, to));
        passes.during(0..30);
        assert_eq!(passes.during(30..31), expected);
    }
}

#[test]
fn the_primary_returns_later_after_each_failover() {
    let mut passes = Passes::new(shard(), prefer_b);
    let mut moves = Vec::new();
    for second in 0..1000 {
        if passes.at(second).action.is_some() {
            moves.push(second);
            passes.shard.lead("b-0");
        } else {
            passes.shard.lead("a-1");
        }
    }
    assert_eq!(moves, [100, 302, 704]);
}

#[test]
fn the_primary_returns_only_in_a_healthy_shard() {
    let mut passes = Passes::new(shard(), prefer_b);
    assert_eq!(passes.during(0..90), "");
    passes.shard.member("a-0").in_cohort = false;
    assert_eq!(passes.during(90..95), "");
    passes.shard.member("a-0").in_cohort = true;
    assert_eq!(passes.during(95..200), "195: hand over to b-0");
    passes.shard.lead("b-0");
    assert_eq!(passes.during(200..2000), "");
    assert_eq!(Passes::new(shard(), |_| {}).during(0..2000), "");
}

#[test]
fn only_a_shard_with_two_voters_gives_up_a_copy() {
    for (pools, policy, expected) in [
        (&[("a", 2)][..], DurabilityPolicy::AtLeast2, "evict a-0"),
        (&[("b", 1), ("a", 2)], DurabilityPolicy::MultiCellAtLeast2, "AwaitingQuorum"),
    ] {
        let shard = ShardState { durability: policy, ..shard_of(pools) };
        assert_eq!(outcome(shard, ShardState::outdate), expected, "{pools:?}");
    }
}

#[test]
fn a_healthy_shard_overtakes_an_abandoned_timeline() {
    let cases: [(&str, Change, &str); 6] = [
        ("the archive stays ahead", |_| {}, "0: hand over to a-0, 1800: hand over to a-0"),
        ("foreign backups", |shard| shard.foreign = Some((crate::Reason::ForeignBackups, String::new())), ""),
        ("an import would start again", |shard| shard.importer = Some("other".to_owned()), ""),
        ("a backup runs", |shard| shard.backups.task = Some(BackupTask::Take("b-0".to_owned())), ""),
        ("a standby does not count", |shard| shard.member("b-0").in_cohort = false, ""),
        ("only an eviction is possible", |shard| shard.named("a-1").has_old_password = true, ""),
    ];
    for (why, change, expected) in cases {
        let mut passes = Passes::new(shard(), change);
        passes.shard.backups.is_misled = true;
        assert_eq!(passes.during(0..2000), expected, "{why}");
    }
}

#[test]
fn only_a_planned_handover_waits_until_the_pods_have_a_changed_password() {
    let changed = |cause: Change| {
        let mut passes = Passes::new(shard(), |shard| shard.password = Password::New);
        assert_eq!(passes.during(0..1), "0: change the password");
        passes.shard.password = Password::Right;
        cause(&mut passes.shard);
        passes
    };
    assert_eq!(changed(outdate_primary).at(1).rollout_wait, Some(Wait::NewPassword));
    assert_eq!(changed(outdate_primary).during(1..101), "100: hand over to a-0");
    assert_eq!(changed(|shard| request(shard, None)).during(1..101), "100: hand over to a-0");
    assert_eq!(changed(drain).during(1..2), "1: hand over to a-0");
}
