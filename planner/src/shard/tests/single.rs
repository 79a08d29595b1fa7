//! A shard with one instance.

use std::collections::BTreeSet;

use multigres_crds::v1alpha1::Switchover;

use super::*;
use crate::succession::{Position, Voter, can_elect};

fn single() -> ShardState {
    let mut shard = ShardState { durability: DurabilityPolicy::AtLeast1, ..shard_of(&[("a", 1)]) };
    shard.lead("a-0");
    shard
}

fn fail(shard: &mut ShardState) {
    shard.stop("a-0");
    shard.unlead();
}

#[test]
fn it_is_replaced_and_backed_up_without_a_standby() {
    assert_eq!(Passes::new(single(), |_| {}).during(0..900), "");
    assert_eq!(outcome(single(), ShardState::outdate), "evict a-0");
    assert_eq!(outcome(single(), |shard| shard.password = Password::New), "change the password");
    assert_eq!(outcome(single(), |shard| shard.ask("b", Duration::ZERO)), "b from a-0, which leads");
    let other = ShardState { durability: DurabilityPolicy::AtLeast2, ..single() };
    assert_eq!(outcome(other, ShardState::outdate), "AwaitingQuorum");
}

#[test]
fn it_keeps_running_without_room_for_its_new_pod() {
    let mut shard = single();
    shard.lacks_room.insert("a-0".to_owned(), String::new());
    assert_eq!(outcome(shard.clone(), ShardState::outdate), "AwaitingRoom");
    let taken_back = ShardState { is_stale: true, ..single() };
    assert_eq!(outcome(taken_back, ShardState::outdate), "RollingOut");
    shard.forced_at = Some(shard.time);
    assert_eq!(outcome(shard, ShardState::outdate), "evict a-0");
}

#[test]
fn standbys_that_never_voted_are_removed() {
    let mut shard = ShardState { durability: DurabilityPolicy::AtLeast1, ..shard_of(&[("a", 3)]) };
    shard.lead("a-0");
    shard.member("a-1").in_cohort = false;
    shard.member("a-2").in_cohort = false;
    assert_eq!(outcome(shard, |shard| shard.pools[0].desired = 1), "a to 2");
}

#[test]
fn a_template_with_which_it_does_not_start_can_be_corrected() {
    let mut shard = single();
    fail(&mut shard);
    assert!(!shard.awaits_voter());
    assert_eq!(outcome(shard, ShardState::outdate), "delete a-0");
}

#[test]
fn a_fault_costs_its_pod_and_never_its_data() {
    let shard = ShardState { may_recreate: true, ..single() };
    for purpose in [Purpose::Recreate, Purpose::Remove, Purpose::RemoveIdle, Purpose::Free] {
        assert!(may_go(&shard, "a-0", purpose).is_err(), "{purpose:?}");
    }
    assert_eq!(Passes::new(shard, fail).during(0..600), "60: restart a-0");
    let cases: [(Change, &str); 4] = [
        (|shard| shard.detach("a-0"), "300: depose a-0"),
        (
            |shard| shard.member("a-0").hidden_fault = Some(HiddenFault::UnfinishedPromotion),
            "300: depose a-0",
        ),
        (|shard| shard.member("a-0").hidden_fault = Some(HiddenFault::FullVolume), ""),
        (|shard| shard.member("a-0").unsure = true, ""),
    ];
    for (change, expected) in cases {
        let mut shard = single();
        shard.unlead();
        assert_eq!(Passes::new(shard, change).during(0..500), expected);
    }
}

#[test]
fn only_a_whole_minute_without_a_server_ends_a_start() {
    let recovers: Change = |shard| {
        fail(shard);
        shard.member("a-0").is_recovering = true;
    };
    let awaits_containers: Change = |shard| {
        shard.crash("a-0");
        shard.unlead();
    };
    for start in [recovers, awaits_containers] {
        let mut passes = Passes::new(single(), start);
        assert_eq!(passes.during(0..2001), "");
        fail(&mut passes.shard);
        passes.shard.member("a-0").is_recovering = false;
        assert_eq!(passes.during(2001..2100), "2060: restart a-0");
    }
}

#[test]
fn it_is_neither_elected_nor_switched_over() {
    let mut shard = single();
    let voter = Voter { pod: "a-0".to_owned(), cell: "a".to_owned(), recruited: Some(Position::default()) };
    assert!(!can_elect(&[voter], shard.durability));
    shard.handovers.request = Some(Switchover { at: Time(shard.time), from: "a-0".to_owned(), to: None });
    let decision = decide(&mut shard, &mut ShardMemory::default());
    assert!(decision.action.is_none() && decision.switchover.unwrap().has_ended);
}

#[test]
fn it_serves_the_reads() {
    let mut shard = single();
    shard.roles.written = Some(1);
    assert_eq!(ReadRoutes::default().choose(&shard, &BTreeSet::new()), BTreeSet::from(["a-0".to_owned()]));
}
