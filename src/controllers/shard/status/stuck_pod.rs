//! Reports instances on a lost node. Neither Kubernetes nor the operator can recreate them, because only a person
//! knows that the node will not return. The message says what to do.

use k8s_openapi::jiff::Timestamp;
use multigres_planner::Reason;

use crate::observe::{ObjectKey, Observed, PodPlacement};

/// Reason and message for the first pod of a shard that does not terminate.
pub fn stuck_pod(pods: &[(ObjectKey, Observed)], now: Timestamp) -> Option<(Reason, String)> {
    let message = pods.iter().find_map(|(key, pod)| advice(key, &pod.instance.as_ref()?.placement, now))?;
    Some((Reason::PodsNotReady, message))
}

fn advice(key: &ObjectKey, placement: &PodPlacement, now: Timestamp) -> Option<String> {
    let (pod, node) = (&key.name, placement.node.as_ref()?);
    placement.is_overdue(now).then(|| {
        format!(
            "pod {pod} does not terminate: its node {node} has not confirmed its end. If the node is gone for good, taint it with \
             node.kubernetes.io/out-of-service=nodeshutdown:NoExecute, and the pod is replaced"
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_message_about_a_lost_node_explains_the_remedy() {
        let now: Timestamp = "2026-01-01T01:00:00Z".parse().unwrap();
        let ending = |ends: &str| PodPlacement {
            node: Some("node-1".to_owned()),
            ends: ends.parse().ok(),
            waits: None,
        };
        for (placement, words) in [
            (ending("2026-01-01T00:54:59Z"), &["pod a-0", "node-1", "out-of-service"][..]),
            (ending("2026-01-01T00:55:01Z"), &[]),
            // The grace period has not ended yet.
            (ending("2026-01-01T01:30:00Z"), &[]),
            // The pod was never assigned to a node, so no node must remove it.
            (PodPlacement { node: None, ..ending("2026-01-01T00:00:00Z") }, &[]),
            (PodPlacement::default(), &[]),
        ] {
            let message = advice(&ObjectKey::new("Pod", "n", "a-0"), &placement, now);
            assert_eq!(message.is_some(), !words.is_empty(), "{placement:?}");
            assert!(
                words.iter().all(|word| message.as_ref().is_some_and(|message| message.contains(word))),
                "{message:?}"
            );
        }
    }
}
