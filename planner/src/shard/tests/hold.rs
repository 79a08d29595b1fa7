//! Tests the facts that hold an action back.

use super::depose::full;
use super::*;

/// One pass whose action is not taken.
fn decision_at(passes: &mut Passes, second: u64) -> Decision {
    passes.shard.now = Moment(Duration::from_secs(second));
    decide(&mut passes.shard, &mut passes.memory)
}

/// Only the primary `a-1` is outdated, and its successor `a-0` lacks these slots.
fn handover_without(slots: &[&str]) -> Passes {
    let mut passes = Passes::new(shard(), |shard| shard.named("a-1").outdated = Some(Outdated::Template));
    passes.shard.missing_slots.insert("a-0".to_owned(), slots.iter().map(|&name| name.to_owned()).collect());
    passes
}

#[test]
fn a_pool_keeps_its_replicas_while_the_consensus_is_lost() {
    let mut passes = Passes::new(shard_of(&[("a", 4)]), |shard| shard.pools[0].desired = 3);
    for (is_lost, replicas, hold) in [(true, 4, Some(Wait::Consensus)), (false, 3, None)] {
        passes.shard.is_consensus_lost = is_lost;
        let decision = decision_at(&mut passes, 0);
        assert_eq!((decision.replicas["a"], decision.hold), (replicas, hold));
        assert_eq!(decision.action.is_none(), is_lost);
    }
}

#[test]
fn no_repair_is_taken_while_the_consensus_is_lost() {
    let mut passes = Passes::new(shard(), full);
    passes.shard.is_consensus_lost = true;
    assert_eq!(passes.during(0..100), "");
    passes.shard.is_consensus_lost = false;
    assert_eq!(passes.during(100..101), "100: depose a-1");
}

#[test]
fn an_unread_log_holds_back_a_rollout_but_no_repair() {
    for (is_outdated, expected) in [(true, ""), (false, "60: restart a-0")] {
        let mut passes = Passes::new(shard(), |shard| shard.stop("a-0"));
        if is_outdated {
            passes.shard.detach("a-0");
            passes.shard.outdate();
        }
        passes.shard.unread_logs.insert("a-0".to_owned());
        assert_eq!(passes.during(0..if is_outdated { 30 } else { 61 }), expected);
        passes.shard.unread_logs.clear();
        assert!(!is_outdated || passes.during(30..31) == "30: delete a-0");
    }
}

#[test]
fn a_planned_handover_waits_three_minutes_for_slots_and_then_names_them() {
    let many = ["a", "b", "c", "d", "e", "f", "g", "h", "i", "j", "k", "l"];
    for (slots, names) in
        [(&["cdc"][..], "cdc"), (&many, "a, b, c, d, e, f, g, h, i, j and 2 more"), (&[], "the slots")]
    {
        let mut passes = handover_without(slots);
        passes.shard.are_slots_unknown = slots.is_empty();
        for second in [0, 179] {
            let Decision { action, hold, lost_slots, .. } = decision_at(&mut passes, second);
            let message = format!("the switchover waits up to three minutes for pod a-0 to copy {names}");
            assert_eq!((action, hold.unwrap().to_string(), lost_slots), (None, message, None));
        }
        let decision = decision_at(&mut passes, 180);
        assert_eq!((summary(&decision).as_str(), decision.hold), ("hand over to a-0", None));
        assert_eq!(decision.lost_slots.unwrap().to_string(), names);
    }
}

#[test]
fn a_handover_begins_as_soon_as_its_successor_has_the_slots() {
    let mut passes = handover_without(&["cdc"]);
    assert_eq!(passes.during(0..20), "");
    passes.shard.missing_slots = [("b-0".to_owned(), vec!["cdc".to_owned()])].into();
    let decision = decision_at(&mut passes, 20);
    assert_eq!((summary(&decision).as_str(), decision.lost_slots), ("hand over to a-0", None));
}

#[test]
fn a_handover_waits_anew_after_a_long_loss_of_the_consensus() {
    let mut passes = handover_without(&["cdc"]);
    assert_eq!(passes.during(0..10), "");
    passes.shard.is_consensus_lost = true;
    assert_eq!(passes.during(10..400), "");
    passes.shard.is_consensus_lost = false;
    assert_eq!(passes.during(400..581), "580: hand over to a-0");
}

#[test]
fn a_drained_primary_waits_for_no_slot() {
    let mut passes = handover_without(&["cdc"]);
    let primary = passes.shard.named("a-1");
    (primary.terminating, primary.awaits_handover) = (true, true);
    assert_eq!(passes.during(0..1), "0: hand over to a-0");
}

#[test]
fn a_failback_waits_for_the_window_for_an_import_and_for_slots() {
    type Obstacle = fn(&mut Passes);
    let cases: [(Obstacle, bool); 6] = [
        (|_| {}, true),
        (|passes| passes.shard.missing_slots = [("a-0".to_owned(), vec!["cdc".to_owned()])].into(), true),
        (|passes| passes.shard.missing_slots = [("b-0".to_owned(), vec!["cdc".to_owned()])].into(), false),
        (|passes| passes.shard.are_slots_unknown = true, false),
        (|passes| passes.shard.is_window_closed = true, false),
        (|passes| passes.shard.importer = Some("other".to_owned()), false),
    ];
    for (index, (obstacle, moves)) in cases.into_iter().enumerate() {
        let mut passes = Passes::new(shard(), |shard| shard.pools[1].is_preferred = true);
        obstacle(&mut passes);
        assert_eq!(passes.during(0..400).contains("hand over to b-0"), moves, "{index}");
    }
}
