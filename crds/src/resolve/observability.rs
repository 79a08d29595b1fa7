//! Settings of metrics that pods and their NetworkPolicies need.

use crate::v1alpha1::{MultigresClusterSpec, Observability, PodObservability};

/// The settings for the pods of a cluster. None if all of them have their defaults.
pub fn pod_observability(spec: &MultigresClusterSpec) -> Option<Box<PodObservability>> {
    let Observability { metrics, clients, .. } = spec.observability.as_deref()?;
    let metrics = metrics.filter(|metrics| *metrics);
    let clients = if spec.has_network_policies() { clients.clone() } else { Vec::new() };
    let settings = PodObservability { metrics, clients };
    (settings != PodObservability::default()).then(|| Box::new(settings))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn children_get_only_the_settings_that_affect_them() {
        const CLIENTS: &str = "clients: [{podSelector: {}}]";
        for (observability, policies, metrics, clients) in [
            ("", true, false, 0),
            ("metrics: false, podMonitor: {enabled: true}", true, false, 0),
            ("metrics: true", false, true, 0),
            (CLIENTS, false, false, 0),
            (CLIENTS, true, false, 1),
        ] {
            let spec = format!(
                "{{globalTopoServer: {{rootPath: /m}}, cells: {{}}, networkPolicy: {{enabled: {policies}}}, \
                 observability: {{{observability}}}}}"
            );
            let spec: MultigresClusterSpec = serde_saphyr::from_str(&spec).unwrap();
            let found = pod_observability(&spec);
            assert_eq!(found.is_some(), metrics || clients > 0, "{observability}");
            let found = found.unwrap_or_default();
            assert_eq!(
                (found.metrics == Some(true), found.clients.len()),
                (metrics, clients),
                "{observability}"
            );
        }
    }
}
