//! Tests shards whose standbys are stranded, or whose primary has a hidden fault.

use super::*;

fn strand(shard: &mut ShardState, pod: &str) {
    shard.detach(pod);
    shard.member(pod).abandoned = true;
}

pub fn all_stranded(shard: &mut ShardState) {
    strand(shard, "a-0");
    strand(shard, "b-0");
    shard.unlead();
}

pub fn full(shard: &mut ShardState) {
    shard.member("a-1").hidden_fault = Some(HiddenFault::FullVolume);
    shard.roles.serving_writes = Truth::False;
}

fn check(fault: Change, cases: &[(&str, Change, &str)]) {
    for (what, change, expected) in cases {
        let mut passes = Passes::new(shard(), fault);
        change(&mut passes.shard);
        assert_eq!(passes.during(0..80), *expected, "{what}");
    }
}

#[test]
fn a_stranded_standby_is_removed_from_the_cohort() {
    const FREED: &str = "30: free a-0, 60: free a-0";
    let one_cell = |shard: &mut ShardState| {
        (shard.durability, shard.named("b-0").cell) = (DurabilityPolicy::MultiCellAtLeast2, "a".to_owned());
    };
    check(
        |shard| strand(shard, "a-0"),
        &[
            ("each call is given time", |_| {}, FREED),
            (
                "the copies are in two cells",
                |shard| shard.durability = DurabilityPolicy::MultiCellAtLeast2,
                FREED,
            ),
            ("they are in one", one_cell, ""),
            ("no writes are known to be served", ShardState::unlead, ""),
        ],
    );
}

#[test]
fn the_primary_is_deposed_if_all_standbys_are_stranded() {
    check(
        all_stranded,
        &[
            ("for long enough", |_| {}, "60: depose a-1"),
            (
                "writes are known to be refused",
                |shard| shard.roles.serving_writes = Truth::False,
                "60: depose a-1",
            ),
            ("writes are served", |shard| shard.roles.serving_writes = Truth::True, ""),
            ("a standby is being replaced", |shard| shard.named("a-0").terminating = true, ""),
            ("somebody does not answer", |shard| shard.roles.unseen.push("pooler c-0".to_owned()), ""),
            ("nobody leads", |shard| shard.roles.primary = None, ""),
            ("one is only slow", |shard| shard.member("a-0").abandoned = false, ""),
        ],
    );
}

#[test]
fn a_stranded_standby_does_not_wait_forever_for_one_that_has_diverged() {
    for (streams, is_unsure, expected) in
        [(false, false, "120: depose a-1"), (true, false, ""), (false, true, "")]
    {
        let mut passes = Passes::new(shard(), all_stranded);
        let other = passes.shard.member("a-0");
        (other.abandoned, other.streaming, other.unsure) = (false, streams, is_unsure);
        assert_eq!(passes.during(0..130), expected);
    }
}

#[test]
fn a_primary_with_a_full_volume_is_deposed_if_the_others_can_elect_one() {
    let alone = |shard: &mut ShardState| shard.roles.members.retain(|pod, _| pod == "a-1");
    check(
        full,
        &[
            ("for long enough", |_| {}, "30: depose a-1"),
            ("a standby does not follow", |shard| shard.detach("a-0"), ""),
            ("without a standby", alone, ""),
            ("a standby is being removed", |shard| shard.pools[1].current = Some(0), ""),
            ("a standby is being replaced", |shard| shard.named("a-0").terminating = true, ""),
            ("somebody does not answer", |shard| shard.roles.unseen.push("pooler c-0".to_owned()), ""),
            ("the volume is not full", |shard| shard.member("a-1").hidden_fault = None, ""),
        ],
    );
}

#[test]
fn a_primary_whose_promotion_did_not_end_is_deposed_if_a_standby_follows() {
    let promoted = |shard: &mut ShardState| {
        full(shard);
        shard.member("a-1").hidden_fault = Some(HiddenFault::UnfinishedPromotion);
        shard.detach("a-0");
    };
    check(
        promoted,
        &[("one follows", |_| {}, "60: depose a-1"), ("none does", |shard| shard.detach("b-0"), "")],
    );
}

#[test]
fn a_primary_that_refuses_queries_hands_over_before_it_is_deposed() {
    let drained = |shard: &mut ShardState| {
        full(shard);
        shard.member("a-1").hidden_fault = Some(HiddenFault::UnfinishedPromotion);
    };
    let attempts = "10: hand over to a-0, 20: hand over to a-0, 30: hand over to a-0, 60: depose a-1";
    check(
        drained,
        &[
            ("every attempt fails", |_| {}, attempts),
            ("somebody does not answer", |shard| shard.roles.unseen.push("pooler c-0".to_owned()), ""),
        ],
    );
}

#[test]
fn primaries_are_deposed_at_least_five_minutes_apart() {
    let mut passes = Passes::new(shard(), all_stranded);
    assert_eq!(passes.during(0..61), "60: depose a-1");
    let stranded = std::mem::replace(&mut passes.shard, shard());
    assert_eq!(passes.during(61..70), "");
    passes.shard = stranded;
    assert_eq!(passes.during(70..900), "360: depose a-1, 660: depose a-1");
}

#[test]
fn a_failed_eviction_is_retried_soon_unless_only_its_answer_was_lost() {
    let mut passes = Passes { outcome: Outcome::Failed, ..Passes::new(shard(), all_stranded) };
    assert_eq!(passes.during(0..81), "60: depose a-1, 70: depose a-1, 80: depose a-1");
    passes.shard.named("a-1").uid.push('+');
    assert_eq!(passes.during(81..400), "381: depose a-1, 391: depose a-1");
}

/// Orchestrators restart a stranded standby again and again, and it then follows for a moment. A busy pooler may not
/// answer in time.
#[test]
fn only_a_long_recovery_resets_the_timer() {
    let cases: [(Change, _, &str); 4] = [
        (all_stranded, 25..28, "60: depose a-1"),
        (full, 25..35, "35: depose a-1"),
        (full, 25..50, "80: depose a-1"),
        (|shard| strand(shard, "a-0"), 1..25, "55: free a-0"),
    ];
    for (fault, well, expected) in cases {
        let mut passes = Passes::new(shard(), fault);
        assert_eq!(passes.during(0..well.start), "");
        let faulty = std::mem::replace(&mut passes.shard, shard());
        assert_eq!(passes.during(well.clone()), "");
        passes.shard = faulty;
        assert_eq!(passes.during(well.end..84), expected);
    }
}

#[test]
fn an_instance_whose_promotion_was_abandoned_is_elected_again() {
    check(
        |shard| shard.member("a-0").is_half_promoted = true,
        &[
            (
                "each call is given time",
                |shard| shard.roles.serving_writes = Truth::False,
                "30: reelect a-0, 61: reelect a-0",
            ),
            ("the former primary is gone", ShardState::unlead, "30: reelect a-0, 61: reelect a-0"),
            ("another one serves writes", |_| {}, ""),
        ],
    );
}
