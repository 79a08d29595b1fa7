//! Warns about address ranges that the operator has to correct.

use k8s_openapi::api::networking::v1::NetworkPolicyPeer;
use multigres_crds::range::{ANNOTATION, Range};
use multigres_crds::v1alpha1::{GatewayService, PrimaryService};

use crate::document::path::Path;
use crate::engine::findings::Reporter;
use crate::engine::rule::rule;

rule!(
    /// A range such as 10.1.2.3/8 means the whole network 10.0.0.0/8, not one address. Services and NetworkPolicies
    /// get the network, because Kubernetes accepts no other form from 1.36 on.
    W32 = { service: of_service, primary_service: of_primary, peers: of_peers }
);

fn of_service(path: &Path<'_>, service: &GatewayService, report: &mut Reporter<'_>) {
    for (index, text) in service.load_balancer_source_ranges.iter().enumerate() {
        check(&path.field("loadBalancerSourceRanges").item(index, ""), text, report);
    }
    for text in service.annotations.get(ANNOTATION).into_iter().flat_map(|list| list.split(',')) {
        check(&path.field("annotations").key(ANNOTATION), text, report);
    }
}

fn of_primary(path: &Path<'_>, service: &PrimaryService, report: &mut Reporter<'_>) {
    of_service(path, &service.exposure(), report);
}

fn of_peers(path: &Path<'_>, peers: &[NetworkPolicyPeer], report: &mut Reporter<'_>) {
    for (index, peer) in peers.iter().enumerate() {
        let Some(block) = &peer.ip_block else { continue };
        let path = path.item(index, "");
        check(&path.field("ipBlock.cidr"), &block.cidr, report);
        for (index, text) in block.except.iter().flatten().enumerate() {
            check(&path.field("ipBlock.except").item(index, ""), text, report);
        }
    }
}

fn check(path: &Path<'_>, text: &str, report: &mut Reporter<'_>) {
    if let Some(range) = Range::corrected(text) {
        report.warn_of(
            &path.into(),
            format!("{} means all of {range}; write that, or a smaller range", text.trim()),
        );
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::ANNOTATION;
    use crate::engine::testing::create;
    use crate::testing::edit;

    #[test]
    fn ambiguous_ranges_cause_a_warning_in_every_place() {
        let service = |service: Value| {
            edit("/spec/cells/templates/0", "/spec", json!({"multiGateway": {"service": service}}))
        };
        let clients = |block: Value| json!({"clients": [{"ipBlock": block}]});
        let warning = "10.1.2.3/8 means all of 10.0.0.0/8; write that, or a smaller range";
        for (range, expected) in [("10.1.2.3/8", &[warning][..]), ("10.0.0.0/8", &[])] {
            for place in [
                service(json!({"loadBalancerSourceRanges": ["::/0", range]})),
                service(json!({"annotations": {ANNOTATION: format!("::/0, {range}")}})),
                edit("/spec", "/networkPolicy", clients(json!({"cidr": range}))),
                edit("/spec", "/observability", clients(json!({"cidr": "0.0.0.0/0", "except": [range]}))),
            ] {
                create("W32", &[(vec![place], expected)]);
            }
        }
    }
}
