//! Warns about metrics that nobody reads.

use multigres_crds::v1alpha1::MultigresClusterSpec;

use crate::engine::findings::Reporter;
use crate::engine::rule::{ClusterContext, rule};
use crate::engine::view::View;
use crate::knowledge::lookup::Known;

rule!(
    /// Metrics can be read: NetworkPolicies allow clients, and the API server has the kind PodMonitor if one is
    /// requested.
    W29 = cluster: unread_metrics
);

fn unread_metrics(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let (new, old) = (cx.new.spec(), cx.old.as_ref().map(View::spec));
    let has_exporter = |spec: &MultigresClusterSpec| {
        let mut databases = spec.databases.iter().flat_map(|databases| &databases.templates);
        databases.any(|it| it.spec.postgres_exporter.as_ref().is_some_and(|it| it.enabled == Some(true)))
    };
    // Warn only when the settings are new.
    let is_same = |old: &MultigresClusterSpec| {
        old.observability == new.observability
            && old.network_policy == new.network_policy
            && has_exporter(old) == has_exporter(new)
    };
    if old.is_some_and(is_same) {
        return;
    }
    let settings = new.observability.clone().unwrap_or_default();
    let (is_closed, has_monitor) = (new.has_network_policies(), new.pod_monitor().is_some());
    if is_closed
        && settings.clients.is_empty()
        && (has_monitor || has_exporter(new) || settings.metrics == Some(true))
    {
        report.warn(
            "observability.clients is empty: NetworkPolicies let nobody outside of the cluster read its metrics",
        );
    }
    if !is_closed && !settings.clients.is_empty() {
        report.warn("observability.clients is ignored: networkPolicy.enabled is not true");
    }
    if has_monitor && cx.lookup.has_pod_monitors() == Known::Yes(false) {
        report.warn(
            "observability.podMonitor waits: the API server has no kind PodMonitor; install the Prometheus operator",
        );
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::engine::testing::{found, update};
    use crate::knowledge::lookup::Lookup;
    use crate::testing::{Edit, edit, edited, small};

    const NOBODY: &str =
        "observability.clients is empty: NetworkPolicies let nobody outside of the cluster read its metrics";

    struct PodMonitors(Known<bool>);

    impl Lookup for PodMonitors {
        fn has_pod_monitors(&self) -> Known<bool> {
            self.0.clone()
        }
    }

    fn observed(settings: Value) -> Edit {
        edit("/spec", "/observability", settings)
    }

    fn closed(enabled: bool) -> Edit {
        edit("/spec", "/networkPolicy", json!({"enabled": enabled}))
    }

    #[test]
    fn metrics_that_nobody_can_scrape_cause_a_warning() {
        let ignored = "observability.clients is ignored: networkPolicy.enabled is not true";
        let missing = "observability.podMonitor waits: the API server has no kind PodMonitor; install the Prometheus operator";
        let clients = || json!([{"podSelector": {}}]);
        let monitor = || json!({"enabled": true});
        for (enabled, settings, served, expected) in [
            (true, json!({}), Known::Yes(false), &[][..]),
            (true, json!({"metrics": true}), Known::Yes(false), &[NOBODY]),
            (true, json!({"metrics": true, "clients": clients()}), Known::Yes(false), &[]),
            (false, json!({"metrics": true}), Known::Yes(false), &[]),
            (false, json!({"metrics": true, "clients": clients()}), Known::Yes(false), &[ignored]),
            (true, json!({"podMonitor": monitor()}), Known::Yes(true), &[NOBODY]),
            (false, json!({"podMonitor": monitor()}), Known::Yes(false), &[missing]),
            (false, json!({"podMonitor": monitor()}), Known::NotYet, &[]),
            (false, json!({"podMonitor": {"enabled": false}}), Known::Yes(false), &[]),
        ] {
            let cluster = edited(small(), &[observed(settings), closed(enabled)]);
            assert_eq!(found("W29", &cluster, None, &PodMonitors(served)), expected, "{cluster}");
        }
    }

    #[test]
    fn only_changed_settings_cause_a_warning() {
        let before = || vec![observed(json!({"metrics": true})), closed(true)];
        let paused = edit("/spec", "/paused", json!(true));
        update("W29", &[(before(), vec![paused], &[]), (vec![closed(true)], before(), &[NOBODY])]);
    }
}
