//! Checks the peers of NetworkPolicies.

use k8s_openapi::api::networking::v1::{IPBlock, NetworkPolicyPeer};

use super::affinity::{check_selector, each};
use super::ranges::range;
use super::refuse;
use crate::document::path::Path;
use crate::engine::findings::Reporter;
use crate::report::Reason;

pub(super) fn check(path: &Path<'_>, peers: &[NetworkPolicyPeer], report: &mut Reporter<'_>) {
    each(path, peers, |path, peer| check_peer(path, peer, report));
}

fn check_peer(path: &Path<'_>, peer: &NetworkPolicyPeer, report: &mut Reporter<'_>) {
    let selectors = [("podSelector", &peer.pod_selector), ("namespaceSelector", &peer.namespace_selector)];
    let selects = selectors.iter().any(|(_, selector)| selector.is_some());
    match &peer.ip_block {
        None if !selects => {
            let message = "selects no peer; set ipBlock, podSelector or namespaceSelector";
            report.error(path, Reason::Required, "", message);
        }
        Some(_) if selects => {
            let message = "cannot be combined with podSelector or namespaceSelector; use two peers";
            report.error(&path.field("ipBlock"), Reason::Forbidden, "", message);
        }
        Some(block) => check_block(&path.field("ipBlock"), block, report),
        None => {}
    }
    for (field, selector) in selectors {
        if let Some(selector) = selector {
            check_selector(&path.field(field), selector, report);
        }
    }
}

fn check_block(path: &Path<'_>, block: &IPBlock, report: &mut Reporter<'_>) {
    let whole = range(&path.field("cidr"), &block.cidr, report);
    each(&path.field("except"), block.except.as_deref().unwrap_or_default(), |path, except| {
        let part = range(path, except, report);
        if whole.as_ref().zip(part).is_some_and(|(whole, part)| !whole.has_within(&part)) {
            refuse(path, except, "is not within cidr; use a smaller range of it", report);
        }
    });
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use crate::engine::testing::create;
    use crate::judge::{self, Context};
    use crate::testing::{decode, edit, edited, small};

    fn found(peer: &Value, expected: &[(&str, &str)]) {
        let at = |(reason, field): &(&str, &str)| format!("{reason} spec.networkPolicy.clients[0]{field}");
        let expected: Vec<String> = expected.iter().map(at).collect();
        let expected: Vec<&str> = expected.iter().map(String::as_str).collect();
        let policy = json!({"enabled": true, "clients": [peer]});
        create("C23", &[(vec![edit("/spec", "/networkPolicy", policy)], &expected)]);
    }

    #[test]
    fn network_policy_peers_are_checked() {
        let block = |cidr: &str, except: Value| json!({"ipBlock": {"cidr": cidr, "except": except}});
        let pods = json!({"matchLabels": {"app": "web"}});
        for (peer, expected) in [
            (json!({"podSelector": {}}), &[][..]),
            (json!({"podSelector": pods, "namespaceSelector": {"matchLabels": {"team": "a"}}}), &[]),
            (json!({"ipBlock": {"cidr": "10.0.0.0/8"}}), &[]),
            (block("0.0.0.0/0", json!(["10.0.0.0/8", "192.168.1.1/32"])), &[]),
            (block("2001:db8::/32", json!(["2001:db8:1::/48"])), &[]),
            (json!({}), &[("Required", "")]),
            (json!({"ipBlock": {"cidr": "10.0.0.0/8"}, "podSelector": {}}), &[("Forbidden", ".ipBlock")]),
            (json!({"ipBlock": {"cidr": "10.0.0.1"}}), &[("Invalid", ".ipBlock.cidr")]),
            (json!({"ipBlock": {"cidr": "10.0.0.0/+8"}}), &[("Invalid", ".ipBlock.cidr")]),
            (json!({"ipBlock": {"cidr": "10.1.2.3/8"}}), &[]),
            (block("10.0.0.0/8", json!(["10.1.2.3/16"])), &[]),
            (block("10.1.2.3/8", json!(["10.4.5.6/8"])), &[("Invalid", ".ipBlock.except[0]")]),
            (block("10.0.0.0/8", json!(["10.0.0.0/8"])), &[("Invalid", ".ipBlock.except[0]")]),
            (block("10.0.0.0/8", json!(["11.0.0.0/16"])), &[("Invalid", ".ipBlock.except[0]")]),
            (block("0.0.0.0/0", json!(["::/8"])), &[("Invalid", ".ipBlock.except[0]")]),
            (block("10.0.0.0/8", json!(["x"])), &[("Invalid", ".ipBlock.except[0]")]),
            (
                json!({"podSelector": {"matchLabels": {"a b": "c d"}}}),
                &[("Invalid", ".podSelector.matchLabels[a b]")],
            ),
            (
                json!({"namespaceSelector": {"matchExpressions": [{"key": "a", "operator": "Is"}]}}),
                &[("Invalid", ".namespaceSelector.matchExpressions[0].operator")],
            ),
        ] {
            found(&peer, expected);
        }
    }

    /// Peers that were stored before the rule existed may stay, even if the list becomes shorter.
    #[test]
    fn existing_invalid_peers_may_move_in_the_list() {
        let cluster = |ranges: &[&str]| {
            let peers: Vec<Value> = ranges.iter().map(|range| json!({"ipBlock": {"cidr": range}})).collect();
            let policy = json!({"enabled": true, "clients": peers});
            edited(small(), &[edit("/spec", "/networkPolicy", policy)]).to_string()
        };
        let old = cluster(&["10.0.0.0/8", "10.1.2.3"]);
        for (ranges, errors) in [(&["10.1.2.3"][..], 0), (&["10.1.2.3", "10.4.5.6"], 1)] {
            let new = cluster(ranges);
            let report = judge::cluster(&decode(&new), Some(&decode(&old)), &Context::OFFLINE);
            assert_eq!(report.errors.len(), errors, "{ranges:?}: {report:?}");
        }
    }
}
