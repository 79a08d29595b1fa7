//! The order in which orchestrators elect.

use super::*;

#[test]
fn orchestrators_take_turns_from_revision_7() {
    for (revision, expected, jitter, threshold) in
        [(6, [12; 4], None, "10s"), (7, [30, 40, 50, 60], Some("0s"), "24h")]
    {
        let mut cluster = sample();
        cluster.spec.workload_revision = Some(revision);
        cluster.spec.orchestrator =
            serde_json::from_value(serde_json::json!({"spec": {"replicas": 2}})).unwrap();
        let found = pods(&rendered(&cluster)).into_iter().flat_map(|pod| pod.containers);
        let mut turns: Vec<u32> = Vec::new();
        for orch in found.filter(|container| container.name == "multiorch") {
            assert_eq!(arg(&orch, "leader-failover-grace-period-max-jitter"), jitter);
            assert_eq!(arg(&orch, "leader-postgres-response-threshold"), Some(threshold));
            assert_eq!(orch.env.iter().flatten().any(|env| env.name == "POD_INDEX"), revision == 7);
            for index in ["0", "1"] {
                let base =
                    arg(&orch, "leader-failover-grace-period-base").unwrap().replace("$(POD_INDEX)", index);
                turns.push(base.split_terminator('s').map(|part| part.parse::<u32>().unwrap()).sum());
            }
        }
        turns.sort_unstable();
        assert_eq!(turns, expected);
    }
}
