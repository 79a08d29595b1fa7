use multigres_crds::v1alpha1::DurabilityPolicy::{AtLeast2, MultiCellAtLeast2};
use multigres_crds::v1alpha1::Truth::{False, True, Unknown};
use multigres_planner::roles::HiddenFault;
use proptest::prelude::*;

use super::*;
use crate::components::proto::multigres::id::ComponentType;
use crate::components::proto::multigres::{
    ConsensusStatus, MultiPooler, PoolerPosition, PoolerServingStatus, PostgresAction, PostgresStatus,
    PrimaryConnInfo, RuleNumber, ShardRule, StandbyReplicationStatus, StatusResponse, TermRevocation,
};
use crate::components::registered::Pooler;

mod lost_rules;
mod promises;
mod vacancies;

/// The cohort of all rules in these tests.
const COHORT: [&str; 3] = ["a", "b", "c"];

fn id(name: &str) -> Id {
    Id { component: ComponentType::Multipooler.into(), cell: "zone1".to_owned(), name: name.to_owned() }
}

/// A pooler with this rule, whose PostgreSQL works.
fn says(name: &str, leader: &str, term: i64, subterm: i64) -> ObservedPooler {
    let leads = name == leader;
    let rule = ShardRule {
        rule_number: Some(RuleNumber { coordinator_term: term, leader_subterm: subterm }),
        leader_id: Some(id(leader)),
        cohort_members: COHORT.map(id).into(),
        ..ShardRule::default()
    };
    let streaming = StandbyReplicationStatus {
        wal_receiver_status: "streaming".to_owned(),
        ..StandbyReplicationStatus::default()
    };
    let status = Status {
        replication_status: (!leads).then_some(streaming),
        is_initialized: true,
        has_data_directory: true,
        postgres_running: true,
        postgres_status: if leads { PostgresStatus::Primary } else { PostgresStatus::Standby }.into(),
        postgres_ready: true,
        ..Status::default()
    };
    let position = PoolerPosition { rule: Some(rule), ..PoolerPosition::default() };
    let consensus = ConsensusStatus {
        current_position: Some(position),
        id: Some(id(name)),
        ..ConsensusStatus::default()
    };
    let answer = StatusResponse { status: Some(status), consensus_status: Some(consensus) };
    ObservedPooler::new(
        record(name, if leads { PoolerType::Primary } else { PoolerType::Replica }),
        Some(answer),
    )
}

fn record(name: &str, r#type: PoolerType) -> Pooler {
    let record = MultiPooler {
        id: Some(id(name)),
        hostname: format!("pod-{name}.pool.ns.svc.cluster.local"),
        r#type: r#type.into(),
        ..MultiPooler::default()
    };
    Pooler::local(record)
}

fn silent(name: &str, r#type: PoolerType) -> ObservedPooler {
    ObservedPooler::new(record(name, r#type), None)
}

fn with_status(mut observed: ObservedPooler, change: impl FnOnce(&mut Status)) -> ObservedPooler {
    change(observed.answer.as_mut().unwrap().status.as_mut().unwrap());
    observed
}

fn without_rule(mut observed: ObservedPooler) -> ObservedPooler {
    observed.answer.as_mut().unwrap().consensus_status.as_mut().unwrap().current_position = None;
    observed
}

fn not_serving(mut observed: ObservedPooler) -> ObservedPooler {
    observed.record.serving_status = PoolerServingStatus::NotServing.into();
    observed
}

fn healthy() -> Vec<ObservedPooler> {
    vec![says("a", "a", 3, 1), says("b", "a", 3, 1), says("c", "a", 3, 1)]
}

fn but(changed: ObservedPooler) -> Vec<ObservedPooler> {
    let mut poolers = healthy();
    poolers.retain(|observed| observed.id() != changed.id());
    poolers.push(changed);
    poolers
}

#[test]
fn a_standby_is_behind_if_it_lacks_more_than_256_mib() {
    let mut primary = says("a", "a", 3, 1);
    let consensus = primary.answer.as_mut().unwrap().consensus_status.as_mut().unwrap();
    consensus.current_position.as_mut().unwrap().lsn = "1/10000001".to_owned();
    for (replayed, expected) in [("1/0", true), ("1/1", false), ("2/0", false), ("", false)] {
        let standby = with_status(says("b", "a", 3, 1), |status| {
            status.replication_status.as_mut().unwrap().last_replay_lsn = replayed.to_owned();
        });
        let roles = roles(&[primary.clone(), standby], [], AtLeast2);
        assert_eq!(roles.members["pod-b"].is_behind, expected, "{replayed}");
    }
}

#[test]
fn the_primary_and_its_ability_to_write_are_found() {
    let fenced = |status: &mut Status| status.postgres_ready = false;
    let in_recovery = |status: &mut Status| status.postgres_status = PostgresStatus::Standby.into();
    for (case, poolers, primary, serving) in [
        ("nobody has registered", vec![], None, False),
        ("healthy", healthy(), Some("pod-a"), True),
        ("no leader yet", healthy()[1..].iter().cloned().map(without_rule).collect(), None, False),
        ("the leader cannot prove it", but(without_rule(says("a", "a", 3, 1))), None, Unknown),
        ("its PostgreSQL is gone", but(without_rule(with_status(says("a", "a", 3, 1), fenced))), None, False),
        (
            "a re-created old primary beside the real one",
            vec![says("a", "a", 2, 5), says("b", "b", 3, 1), says("c", "b", 3, 1)],
            Some("pod-b"),
            True,
        ),
        (
            "a re-created old primary, and the real one does not answer",
            vec![says("a", "a", 2, 5), silent("b", PoolerType::Primary), says("c", "b", 3, 1)],
            None,
            Unknown,
        ),
        (
            "the subterm decides within a term",
            vec![says("a", "a", 3, 1), says("b", "b", 3, 2), says("c", "b", 3, 2)],
            Some("pod-b"),
            True,
        ),
        ("a standby that is behind", but(says("c", "b", 2, 9)), Some("pod-a"), True),
        ("a standby that was asked later", but(says("c", "a", 3, 2)), Some("pod-a"), True),
        (
            "the leader that was appointed has not taken over",
            vec![says("a", "a", 3, 1), says("b", "a", 3, 1), says("c", "b", 4, 0)],
            None,
            Unknown,
        ),
        ("the leader ended in good order", but(silent("a", PoolerType::Drained)), None, False),
        ("the leader does not answer", but(silent("a", PoolerType::Primary)), None, Unknown),
        ("a standby does not answer", but(silent("c", PoolerType::Replica)), Some("pod-a"), True),
        ("PostgreSQL is down", but(with_status(says("a", "a", 3, 1), fenced)), Some("pod-a"), False),
        (
            "PostgreSQL is in recovery",
            but(with_status(says("a", "a", 3, 1), in_recovery)),
            Some("pod-a"),
            False,
        ),
        ("the pooler takes no queries", but(not_serving(says("a", "a", 3, 1))), Some("pod-a"), False),
    ] {
        let roles = roles(&poolers, [], AtLeast2);
        assert_eq!((roles.primary.as_deref(), roles.serving_writes), (primary, serving), "{case}");
    }
}

#[test]
fn an_instance_with_data_but_without_postgresql_is_stopped() {
    let down = |status: &mut Status| (status.postgres_running, status.postgres_ready) = (false, false);
    for (case, change, expected) in [
        ("it runs", (|_| {}) as fn(&mut Status), false),
        ("it accepts no connections", |status| status.postgres_ready = false, false),
        ("it does not run", down, true),
        ("an older pooler does not tell", |status| status.postgres_running = false, false),
        ("it has no data", |status| *status = Status::default(), false),
    ] {
        let observed = with_status(says("a", "a", 3, 1), change);
        assert_eq!(roles(&[observed], [], AtLeast2).members["pod-a"].stopped, expected, "{case}");
    }
}

#[test]
fn a_pooler_that_lacks_facts_about_postgresql_is_unsure() {
    let unknown = |status: &mut Status| status.postgres_status = PostgresStatus::Unknown.into();
    let starting = |status: &mut Status| status.postgres_status = PostgresStatus::Starting.into();
    let not_ready = |status: &mut Status| status.postgres_ready = false;
    let without_replication = |status: &mut Status| status.replication_status = None;
    for (case, observed, expected) in [
        ("a primary", says("a", "a", 3, 1), false),
        ("a standby", says("b", "a", 3, 1), false),
        ("no answer", silent("a", PoolerType::Primary), true),
        ("it was shut down", silent("a", PoolerType::Drained), false),
        ("its role is not known", with_status(says("a", "a", 3, 1), unknown), true),
        ("it leads and is not ready", with_status(says("a", "a", 3, 1), not_ready), true),
        ("its rule is not known", without_rule(says("a", "a", 3, 1)), true),
        ("its replication is not known", with_status(says("b", "a", 3, 1), without_replication), true),
        ("it starts", with_status(says("a", "a", 3, 1), starting), false),
        ("the pooler takes no queries", not_serving(with_status(says("a", "a", 3, 1), unknown)), false),
    ] {
        let pod = observed.record.pod().to_owned();
        assert_eq!(roles(&[observed], [], AtLeast2).members[&pod].unsure, expected, "{case}");
    }
}

#[test]
fn a_shard_has_data_if_any_instance_has_some() {
    let without_data =
        |name| without_rule(with_status(says(name, "a", 3, 1), |status| status.is_initialized = false));
    // Only the field `is_initialized` shows that this instance has data.
    let says_so =
        |name| without_rule(with_status(says(name, "a", 3, 1), |status| status.postgres_ready = false));
    let only_leads = || with_status(says("a", "a", 3, 1), |status| status.is_initialized = false);
    for (case, poolers, unseen, expected) in [
        ("nobody has ever registered", vec![], &[][..], False),
        ("nobody was asked", vec![], &["topology etcd:2379"], Unknown),
        ("one says so", vec![without_data("b"), says_so("c")], &[], True),
        ("one says so, the topology of another cell is down", vec![says_so("b")], &["cell b"], True),
        ("a leader is seen", vec![only_leads()], &[], True),
        ("a primary serves", vec![without_data("a")], &[], True),
        ("all are being made", vec![without_data("b"), without_data("c")], &[], Unknown),
        ("one does not answer", vec![silent("b", PoolerType::Replica)], &[], Unknown),
        ("one has ended", vec![silent("b", PoolerType::Drained)], &[], Unknown),
    ] {
        let unseen = unseen.iter().map(|unseen| (*unseen).to_owned());
        assert_eq!(roles(&poolers, unseen, AtLeast2).initialized, expected, "{case}");
    }
    assert_eq!(Roles::default().initialized, Unknown, "without a topology client");
}

#[test]
fn a_shard_is_blank_only_if_its_newest_rule_has_no_cohort() {
    let blank = |name| {
        let mut pooler = says(name, "a", 0, 1);
        let consensus = pooler.answer.as_mut().unwrap().consensus_status.as_mut().unwrap();
        consensus.current_position.as_mut().unwrap().rule.as_mut().unwrap().cohort_members.clear();
        pooler
    };
    for (poolers, expected) in [
        (vec![], false),
        (vec![silent("b", PoolerType::Replica)], false),
        (vec![blank("b"), says("c", "a", 1, 0)], false),
        (vec![blank("b"), silent("c", PoolerType::Replica)], true),
    ] {
        assert_eq!(roles(&poolers, [], AtLeast2).is_blank, expected);
    }
}

#[test]
fn a_primary_serves_writes_if_a_standby_acknowledges_them() {
    let stopped = |name| with_status(says(name, "a", 3, 1), |status| status.replication_status = None);
    let (primary, follows) = (|| says("a", "a", 3, 1), |name| says(name, "a", 3, 1));
    let (silent, ended) =
        (|name| silent(name, PoolerType::Replica), |name| silent(name, PoolerType::Drained));
    let quiet = |name| ObservedPooler { is_quiet: true, ..follows(name) };
    for (case, followers, serving) in [
        ("one of them follows", vec![stopped("b"), follows("c")], True),
        ("nobody is seen to follow", vec![stopped("b"), stopped("c")], Unknown),
        ("one stream is silent", vec![quiet("b"), follows("c")], True),
        ("all streams are silent", vec![quiet("b"), quiet("c")], Unknown),
        ("nobody else lives", vec![ended("b"), ended("c")], False),
        ("one follows, and does not count", vec![ended("b"), ended("c"), follows("d")], False),
        ("one may follow", vec![stopped("b"), silent("c")], Unknown),
        ("one is not registered", vec![stopped("b")], Unknown),
    ] {
        let poolers = [vec![primary()], followers].concat();
        assert_eq!(roles(&poolers, [], AtLeast2).serving_writes, serving, "{case}");
    }
    // All of them are in one cell.
    assert_eq!(roles(&healthy(), [], MultiCellAtLeast2).serving_writes, Unknown);
}

#[test]
fn unreachable_poolers_are_named() {
    let zone = || ["cell zone2".to_owned()];
    let seen = roles(&healthy(), zone(), AtLeast2);
    assert_eq!((seen.serving_writes, seen.unseen), (True, zone().into()));
    let followers = &healthy()[1..];
    let seen = roles(followers, zone(), AtLeast2);
    assert_eq!((seen.serving_writes, seen.unseen), (Unknown, zone().into()));
    let seen = roles(&but(silent("b", PoolerType::Replica)), zone(), AtLeast2);
    assert_eq!(seen.unseen, ["cell zone2", "pooler pod-b"]);
    let id = Some(Id { cell: "zone-RO".to_owned(), ..id("r") });
    let reader = ObservedPooler::new(Pooler::local(MultiPooler { id, ..MultiPooler::default() }), None);
    assert_eq!(roles(&[reader], zone(), AtLeast2).unseen, zone());
}

#[test]
fn members_have_joined_if_they_stream_and_are_in_the_cohort() {
    let alone = |status: &mut Status| status.replication_status = None;
    let connecting = |status: &mut Status| {
        status.replication_status = Some(StandbyReplicationStatus {
            wal_receiver_status: "starting".to_owned(),
            ..StandbyReplicationStatus::default()
        });
    };
    for (case, observed, joined) in [
        ("a standby", says("b", "a", 3, 1), true),
        ("no receiver", with_status(says("b", "a", 3, 1), alone), false),
        ("not yet streaming", with_status(says("b", "a", 3, 1), connecting), false),
        ("not yet in the cohort", says("d", "a", 3, 1), false),
        ("silent", silent("b", PoolerType::Replica), false),
        ("without a rule", without_rule(says("b", "a", 3, 1)), false),
    ] {
        let pod = observed.record.pod().to_owned();
        assert_eq!(roles(&but(observed), [], AtLeast2).has_joined(&pod), joined, "{case}");
    }
    let roles = roles(&healthy(), [], AtLeast2);
    assert!(roles.has_joined("pod-a") && !roles.has_joined("pod-z"));
    assert_eq!(roles.primary_cell(), Some("zone1"));
    assert_eq!(roles.members["pod-a"].role, Some(Role::Primary));
    assert_eq!(roles.members["pod-b"].role, Some(Role::Standby));
}

#[test]
fn a_standby_with_paused_replay_has_not_joined_although_it_acknowledges() {
    let paused = with_status(says("b", "a", 3, 1), |status| {
        status.replication_status.as_mut().unwrap().is_wal_replay_paused = true;
    });
    let roles = roles(&[says("a", "a", 3, 1), paused], [], AtLeast2);
    assert_eq!((roles.has_joined("pod-b"), roles.serving_writes), (false, True));
}

#[test]
fn members_show_faults_that_orchestrators_do_not_notice() {
    let cases = [
        ((|pooler| pooler) as fn(ObservedPooler) -> ObservedPooler, false, [None; 2]),
        (
            |pooler| ObservedPooler { login_failure: Some(LoginFailure::WrongPassword), ..pooler },
            true,
            [None; 2],
        ),
        (
            |pooler| ObservedPooler { login_failure: Some(LoginFailure::FullVolume), ..pooler },
            false,
            [Some(HiddenFault::FullVolume); 2],
        ),
        (not_serving, false, [Some(HiddenFault::UnfinishedPromotion), None]),
    ];
    for (change, locked_out, faults) in cases {
        for (pod, fault) in ["a", "b"].into_iter().zip(faults) {
            let roles = roles(&but(change(says(pod, "a", 3, 1))), [], AtLeast2);
            let member = &roles.members[&format!("pod-{pod}")];
            assert_eq!((member.locked_out, member.hidden_fault), (locked_out, fault), "{pod}");
            assert_eq!(roles.hidden_fault(), fault.filter(|_| pod == "a"), "{pod}");
        }
    }
}

#[test]
fn a_primary_is_deposed_from_the_election_of_another_until_its_demotion() {
    let locked_up = |name, r#type| ObservedPooler { is_locked_up: true, ..silent(name, r#type) };
    let former = || ObservedPooler { record: record("b", PoolerType::Primary), ..says("b", "b", 2, 0) };
    let demoted = with_status(former(), |status| status.set_postgres_status(PostgresStatus::Standby));
    for (what, pooler, expected) in [
        ("it still runs", former(), vec!["pod-b"]),
        ("it is locked up", locked_up("b", PoolerType::Primary), vec!["pod-b"]),
        ("it has handed over", demoted, vec![]),
        ("it was a standby", locked_up("b", PoolerType::Replica), vec![]),
        ("it has no successor", locked_up("a", PoolerType::Primary), vec![]),
    ] {
        let members = roles(&but(pooler), [], AtLeast2).members;
        let deposed: Vec<_> = members.keys().filter(|pod| members[*pod].is_deposed).collect();
        assert_eq!(deposed, expected, "{what}");
    }
}

#[test]
fn joined_members_are_counted_if_any_pooler_answers() {
    for (poolers, unseen, joined) in [
        (healthy(), None, Some(3)),
        (but(silent("b", PoolerType::Replica)), None, Some(2)),
        (Vec::new(), None, Some(0)),
        (Vec::new(), Some("cell a".to_owned()), None),
        (vec![silent("a", PoolerType::Primary)], None, None),
    ] {
        assert_eq!(roles(&poolers, unseen, AtLeast2).joined(), joined);
    }
}

#[test]
fn an_answer_of_another_pooler_is_ignored() {
    let mut moved = says("a", "a", 3, 1);
    moved = ObservedPooler::new(record("b", PoolerType::Replica), moved.answer.take());
    assert!(moved.answer.is_none());
}

#[test]
fn an_obsolete_record_does_not_hide_the_pod() {
    let mut left = silent("z", PoolerType::Drained);
    left.record.hostname = healthy()[0].record.hostname.clone();
    for poolers in [[healthy(), vec![left.clone()]].concat(), [vec![left], healthy()].concat()] {
        assert_eq!(Id::from(&roles(&poolers, [], AtLeast2).members["pod-a"].id), id("a"));
    }
}

fn any_sighting() -> impl Strategy<Value = (usize, Option<(usize, i64, i64)>)> {
    (0..4_usize, proptest::option::of((0..4_usize, 0..4_i64, 0..3_i64)))
}

proptest! {
    /// The result never depends on the order of the answers, and never names a wrong primary.
    #[test]
    fn a_primary_is_never_guessed(said in proptest::collection::btree_map(0..4_usize, any_sighting(), 0..5)) {
        let names = ["a", "b", "c", "d"];
        let poolers: Vec<ObservedPooler> = said
            .iter()
            .map(|(name, (_, answer))| match answer {
                Some((leader, term, subterm)) => says(names[*name], names[*leader], *term, *subterm),
                None => silent(names[*name], PoolerType::Replica),
            })
            .collect();
        let seen = roles(&poolers, [], AtLeast2);
        let reversed: Vec<ObservedPooler> = poolers.iter().rev().cloned().collect();
        prop_assert_eq!(seen.members.len(), poolers.len());
        prop_assert!(seen.primary.is_some() || seen.serving_writes != True);

        let newest = said.values().filter_map(|(_, answer)| answer.map(|(_, term, _)| term)).max();
        if let Some(pod) = &seen.primary {
            let leader = names.iter().position(|name| *pod == format!("pod-{name}")).unwrap();
            let (names_itself, term, _) = said[&leader].1.unwrap();
            prop_assert_eq!((names_itself, Some(term)), (leader, newest));
        }
        // Two poolers with the same rule cannot both be the primary, and cannot be distinguished.
        let mut claims: Vec<_> = said.iter().filter_map(|(name, (_, answer))| answer.filter(|(leader, ..)| leader == name)).map(|(_, term, subterm)| (term, subterm)).collect();
        claims.sort_unstable();
        if claims.windows(2).all(|pair| pair[0] != pair[1]) {
            prop_assert_eq!(roles(&reversed, [], AtLeast2), seen);
        }
    }
}

/// A standby after an abandoned recruitment: it has promised a term, and is configured to follow `primary`.
fn recruited(mut observed: ObservedPooler, below_term: i64, primary: &str) -> ObservedPooler {
    let answer = observed.answer.as_mut().unwrap();
    let revocation = TermRevocation { revoked_below_term: below_term, ..TermRevocation::default() };
    answer.consensus_status.as_mut().unwrap().term_revocation = Some(revocation);
    let host = PrimaryConnInfo { host: primary.to_owned() };
    answer.status.as_mut().unwrap().replication_status = Some(StandbyReplicationStatus {
        primary_conn_info: Some(host),
        ..StandbyReplicationStatus::default()
    });
    observed
}
