//! Warns about forced rollouts.

use crate::engine::findings::Reporter;
use crate::engine::rule::{ClusterContext, rule};

rule!(
    /// A forced rollout replaces pods although their shard has no known primary, or their successors no room.
    W19 = cluster: forced_rollout
);

fn forced_rollout(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let forced = &cx.new.spec().force_rollout_at;
    // Warn only once for each value.
    if forced.is_none() || cx.old.as_ref().is_some_and(|old| old.spec().force_rollout_at == *forced) {
        return;
    }
    report.warn("forceRolloutAt: for 1 h, outdated pods are replaced one at a time in shards without a primary for 5 min");
    report.warn(
        "forceRolloutAt: also replaces instances whose new pods find no room; those stay down until they do",
    );
    report
        .warn("forceRolloutAt: may interrupt writes; the newest are lost if all volumes that hold them fail");
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use crate::engine::testing::{create, update};
    use crate::testing::edit;

    #[test]
    fn a_forced_rollout_causes_a_warning() {
        let at = |time: &str| edit("/spec", "/forceRolloutAt", json!(time));
        let warnings = &[
            "forceRolloutAt: for 1 h, outdated pods are replaced one at a time in shards without a primary for 5 min",
            "forceRolloutAt: also replaces instances whose new pods find no room; those stay down until they do",
            "forceRolloutAt: may interrupt writes; the newest are lost if all volumes that hold them fail",
        ];
        create("W19", &[(vec![], &[]), (vec![at("2026-01-02T03:04:05Z")], warnings)]);
        update(
            "W19",
            &[
                (vec![], vec![at("2026-01-02T03:04:05Z")], warnings),
                (vec![at("2026-01-02T03:04:05Z")], vec![at("2026-01-02T04:04:05Z")], warnings),
                (vec![at("2026-01-02T03:04:05Z")], vec![at("2026-01-02T03:04:05Z")], &[]),
                (vec![at("2026-01-02T03:04:05Z")], vec![], &[]),
            ],
        );
    }
}
