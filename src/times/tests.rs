//! The order of the times, including those in the agent and in pod templates.

use multigres_crds::v1alpha1::MultigresCluster;
use multigres_planner::times::*;

use super::*;
use crate::build::{Environment, Manifest, render};

/// Time for which a pooler of Multigres v0.1.0 waits for a start or a promotion of PostgreSQL.
const POOLER_WAITS: Duration = Duration::from_secs(30);
/// Time after which an orchestrator of Multigres v0.1.0 gives up the repair of a standby.
const ORCHESTRATOR_REPAIRS: Duration = Duration::from_secs(45);

/// The seconds that follow the first occurrence of some words.
fn after(text: &str, words: &str) -> Duration {
    let (_, rest) = text.split_once(words).expect(words);
    Duration::from_secs(rest.split(|c: char| !c.is_ascii_digit()).next().unwrap().parse().expect(words))
}

/// The same in the pod template of a program, as JSON.
fn in_pod(program: &str, words: &str) -> Duration {
    let cluster: MultigresCluster =
        serde_saphyr::from_str(include_str!("../../tests/samples/proposal-cluster.yaml")).unwrap();
    let manifests = render(&cluster, &Environment::default());
    let mut templates = manifests.iter().filter_map(Manifest::pod_template).map(ToString::to_string);
    after(&templates.find(|template| template.contains(&format!("/bin/{program}"))).expect(program), words)
}

#[track_caller]
fn ascending(purpose: &str, times: &[Duration]) {
    assert!(times.is_sorted_by(|shorter, longer| shorter < longer), "{purpose}: {times:?}");
}

#[test]
fn the_times_of_a_shard_are_in_order() {
    let turn = in_pod("multiorch", "--leader-failover-grace-period-base=");
    ascending("the operator elects first", &[RESTART, OVERDUE, turn]);
    ascending("no election interrupts held statements", &[in_pod("multigateway", "--buffer-window="), turn]);
    let verify = in_pod("multiorch", "--verify-replication-timeout=");
    ascending("no recruited standby is rewound", &[RIVAL, verify]);
    ascending("a repair ends before it stops an instance", &[ORCHESTRATOR_REPAIRS, verify]);
    ascending("a promotion can end", &[POOLER_WAITS, PROMOTION, PROMOTION_TIMEOUT]);
    ascending("milder remedies come first", &[ABANDONED_AFTER, REPLACE_AFTER, DIVERGED_AFTER]);
    ascending("a rewound instance gets its WAL", &[SWITCH_INTERVAL, POOLER_WAITS]);
    ascending("the budget opens before a planned step", &[STEADY, FRESH]);
    ascending("an instance can join before it is repaired", &[JOINS_WITHIN, LOST_AFTER]);

    let hook = after(include_str!("../build/pre_stop.rs"), "const HANDOVER_SECONDS: i64 = ");
    ascending("a terminating primary can hand over", &[HURRIED_CHECKPOINT + REJOINING, hook]);
    let grace = after(include_str!("../build/pod.rs"), "const TERMINATION_GRACE_SECONDS: i64 = ");
    ascending("its hook can end", &[hook * 2, grace]);

    let task = include_str!("../../agent/src/tasks/places.rs");
    let unpolled = after(task, "const SILENCE: u64 = ") * 60;
    let ended = unpolled + after(task, " pause(");
    ascending("only a dead backup counts as over", &[LOOK_INTERVALS.1, unpolled, ended, SILENCE]);

    let pause = after(include_str!("../../agent/src/wal/restore.rs"), "const REST: u64 = ");
    let distrust = after(include_str!("../components/consensus/votes.rs"), "modification > '");
    ascending("a pause is not taken for the end of the archive", &[pause, distrust]);
    let permit = after(include_str!("../../planner/src/logins/votes.sql"), "modification < '");
    ascending("the permit to vote outlasts the call that gives it", &[BOUND, permit]);
}

#[test]
fn the_times_of_the_process_are_in_order() {
    ascending("a hanging renewal is repeated", &[PERIOD + ATTEMPT.max(LEASE_CALL), DEADLINE]);
    ascending("a leader ends before the next begins", &[DEADLINE + ABORT, DURATION]);
    let grace = after(include_str!("../install/workload.rs"), "\"terminationGracePeriodSeconds\": ");
    ascending("the Lease is released at shutdown", &[REWIND_TIMEOUT, FINISH, FINISH + ATTEMPT, grace]);
    ascending("a lost node differs from a busy server", &[CONNECT_ATTEMPT, CONNECT, BOUND]);
    ascending("a silent server makes a pass slow", &[SLOW, BOUND]);
}
