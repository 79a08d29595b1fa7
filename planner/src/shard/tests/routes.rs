//! The pods to which the Services of a shard lead.

use std::collections::BTreeSet;

use super::*;

fn at(seconds: u64) -> Moment {
    Moment(Duration::from_secs(seconds))
}

fn roles(primary: &str, term: i64, serving_writes: Truth) -> Roles {
    Roles { primary: Some(primary.to_owned()), term: Some(term), serving_writes, ..Roles::default() }
}

#[test]
fn the_service_leads_only_to_a_proven_primary() {
    let route = PrimaryRoute { pod: Some("a".to_owned()), term: Some(2), moved: Some(at(5)) };
    for (case, roles, expected) in [
        ("nobody answers", Roles::default(), Some("a")),
        ("its pooler is busy", roles("a", 2, Truth::False), Some("a")),
        ("it has resigned", Roles { promised: Some(3), ..roles("a", 2, Truth::False) }, None),
        ("an election was abandoned", Roles { promised: Some(3), ..roles("a", 2, Truth::True) }, Some("a")),
        ("another one is not proven yet", roles("b", 3, Truth::Unknown), None),
        ("another one is proven", roles("b", 3, Truth::True), Some("b")),
        ("only a deposed one answers", roles("b", 1, Truth::Unknown), Some("a")),
    ] {
        assert_eq!(route.after(&roles, at(6), false).pod.as_deref(), expected, "{case}");
        assert_eq!(route.after(&roles, at(4), false), route, "{case}, before the last move");
    }
}

#[test]
fn during_a_handover_only_a_later_primary_gets_the_service() {
    let route = PrimaryRoute { pod: None, term: Some(2), moved: None };
    let after =
        |primary, term, hands_over| route.after(&roles(primary, term, Truth::True), at(0), hands_over).pod;
    assert_eq!(after("a", 2, true), None);
    assert_eq!(after("b", 3, true).unwrap(), "b");
    assert_eq!(after("a", 2, false).unwrap(), "a");
}

#[test]
fn readers_serve_reads_first_and_none_that_lags() {
    let (mut shard, mut routes, mut current) = (shard(), ReadRoutes::default(), BTreeSet::new());
    shard.member("b-0").is_reader = true;
    for (seconds, written, [voter, reader], expected) in [
        (0, Some(10), [10, 9], "a-0"),
        (1, Some(11), [10, 10], "b-0"),
        (10, Some(20), [19, 15], "b-0"),
        (20, Some(30), [29, 15], "a-0"),
        (25, None, [29, 15], "a-0"),
        (30, Some(40), [29, 15], ""),
        (40, Some(50), [49, 49], "b-0"),
    ] {
        (shard.now, shard.roles.written) = (at(seconds), written);
        for (pod, replayed) in [("a-0", voter), ("b-0", reader), ("a-1", 99)] {
            shard.member(pod).replayed = format!("0/{replayed:X}");
        }
        current = routes.choose(&shard, &current);
        assert_eq!(current.iter().cloned().collect::<String>(), expected, "after {seconds} s");
    }
    shard.named("b-0").terminating = true;
    current = routes.choose(&shard, &current);
    assert_eq!(current, ["a-0".to_owned()].into());
    shard.lead("a-0");
    assert_eq!(routes.choose(&shard, &current), ["a-1".to_owned()].into());
}
