//! The order in which orchestrators elect.

use super::*;

#[test]
fn orchestrators_take_turns() {
    let mut cluster = sample();
    cluster.spec.orchestrator = serde_json::from_value(serde_json::json!({"spec": {"replicas": 2}})).unwrap();
    let found = pods(&rendered(&cluster)).into_iter().flat_map(|pod| pod.containers);
    let mut turns: Vec<u32> = Vec::new();
    for orch in found.filter(|container| container.name == "multiorch") {
        assert_eq!(arg(&orch, "leader-failover-grace-period-max-jitter"), Some("0s"));
        assert_eq!(arg(&orch, "leader-postgres-response-threshold"), Some("24h"));
        assert!(orch.env.iter().flatten().any(|env| env.name == "POD_INDEX"));
        for index in ["0", "1"] {
            let base =
                arg(&orch, "leader-failover-grace-period-base").unwrap().replace("$(POD_INDEX)", index);
            turns.push(base.split_terminator('s').map(|part| part.parse::<u32>().unwrap()).sum());
        }
    }
    turns.sort_unstable();
    assert_eq!(turns, [30, 40, 50, 60]);
}
