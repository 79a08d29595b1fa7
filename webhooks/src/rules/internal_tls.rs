//! Warns about ports that TLS between the components does not cover.

use multigres_crds::resolve::internal_tls;

use crate::engine::findings::Reporter;
use crate::engine::rule::{ClusterContext, rule};
use crate::engine::view::View;

rule!(
    /// TLS between the components does not cover their HTTP ports and PostgreSQL itself, which network policies close.
    W30 = cluster: ports_without_tls
);

fn ports_without_tls(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let is_open =
        |view: &View<'_>| internal_tls(view.cluster).is_some() && !view.spec().has_network_policies();
    // Warn only when the situation is new.
    if is_open(&cx.new) && !cx.old.as_ref().is_some_and(is_open) {
        report.warn("tls.internal covers neither HTTP ports nor PostgreSQL itself: close them by networkPolicy.enabled");
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use crate::engine::testing::{create, update};
    use crate::testing::edit;

    #[test]
    fn open_ports_without_tls_cause_a_warning() {
        let tls = || edit("/spec", "/tls", json!({"internal": true}));
        let policy = |enabled: bool| edit("/spec", "/networkPolicy", json!({"enabled": enabled}));
        let warned = &[
            "tls.internal covers neither HTTP ports nor PostgreSQL itself: close them by networkPolicy.enabled",
        ];
        create(
            "W30",
            &[
                (vec![], &[]),
                (vec![tls()], &[]),
                (vec![tls(), policy(false)], warned),
                (vec![tls(), policy(true)], &[]),
            ],
        );
        update(
            "W30",
            &[
                (vec![tls(), policy(false)], vec![edit("/spec", "/paused", json!(true))], &[]),
                (vec![tls(), policy(true)], vec![policy(false)], warned),
            ],
        );
    }
}
