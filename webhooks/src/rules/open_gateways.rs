//! Warns about gateways to which anyone can connect.

use std::collections::BTreeMap;

use multigres_crds::kind::ChildKind;
use multigres_crds::range::{ANNOTATION, Range};
use multigres_crds::resolve::section_is_managed;
use multigres_crds::v1alpha1::{GatewayService, ServiceType};

use crate::document::path::FieldPath;
use crate::engine::findings::Reporter;
use crate::engine::rule::{ClusterContext, rule};
use crate::report::quote;

rule!(
    /// A load balancer without TLS and source ranges accepts connections from anyone, and sends passwords and data
    /// unencrypted. Ranges such as 0.0.0.0/0 restrict nothing, and a node port ignores all ranges.
    W10 = cluster: open_gateways
);

fn open_gateways(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    if !section_is_managed(cx.new.spec(), ChildKind::MultiCell) {
        return;
    }
    // The names of the cells, each with the field of its ranges if it has one.
    let (mut open, mut admitting, mut unlimited) = (BTreeMap::new(), BTreeMap::new(), BTreeMap::new());
    cx.new.each_cell(|path, cell| {
        if !cx.new.knows(&path.field("spec.multiGateway")) {
            return;
        }
        let gateway = cell.spec.multi_gateway.as_ref();
        let service = gateway.and_then(|gateway| gateway.service.as_ref());
        let ranges = service.map(source_ranges).unwrap_or_default();
        let encrypted = gateway.is_some_and(|gateway| gateway.tls.is_some());
        let cells = match service.and_then(|service| service.type_).unwrap_or_default() {
            ServiceType::NodePort if !ranges.is_empty() => &mut unlimited,
            ServiceType::LoadBalancer if !encrypted && ranges.is_empty() => &mut open,
            ServiceType::LoadBalancer if !encrypted && ranges.iter().any(|range| admits_everybody(range)) => {
                &mut admitting
            }
            _ => return,
        };
        let has_field = service.is_some_and(|service| !service.load_balancer_source_ranges.is_empty());
        let field = path.field("spec.multiGateway.service.loadBalancerSourceRanges");
        cells.insert(cell.name.as_str(), has_field.then(|| FieldPath::from(&field)));
    });
    for (cells, problem) in [
        (open, "LoadBalancer without tls or loadBalancerSourceRanges: open to everybody in"),
        (admitting, "loadBalancerSourceRanges admits everybody, and tls is not set: open to everybody in"),
        (unlimited, "loadBalancerSourceRanges is ignored: it limits a LoadBalancer, not the NodePort in"),
    ] {
        if cells.is_empty() {
            continue;
        }
        let names: Vec<String> = cells.keys().copied().map(quote).collect();
        let message = format!("{problem} {}", names.join(", "));
        match cells.values().flatten().next() {
            Some(field) => report.warn_of(field, message),
            None => report.warn(message),
        }
    }
}

/// The ranges from which a load balancer accepts connections. They are in the field, or otherwise in the annotation
/// that Kubernetes reads.
fn source_ranges(service: &GatewayService) -> Vec<&str> {
    let ranges: Vec<&str> = service.load_balancer_source_ranges.iter().map(String::as_str).collect();
    let annotation = service.annotations.get(ANNOTATION).filter(|_| ranges.is_empty());
    let annotated =
        annotation.into_iter().flat_map(|list| list.split(',')).filter(|range| !range.trim().is_empty());
    ranges.into_iter().chain(annotated).collect()
}

/// True if a range contains all addresses, or half of them.
fn admits_everybody(range: &str) -> bool {
    let range = Range::corrected(range).map_or_else(|| range.trim().to_owned(), |range| range.to_string());
    let bits = range.split_once('/').and_then(|(_, bits)| bits.parse::<u8>().ok());
    bits.is_some_and(|bits| bits <= 1)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use crate::engine::testing::create;
    use crate::testing::{Edit, edit};

    fn gateway(cell: usize, gateway: &Value) -> Edit {
        edit("/spec/cells/templates", &format!("/{cell}/spec"), json!({"multiGateway": gateway}))
    }

    #[test]
    fn gateways_open_to_the_internet_cause_a_warning() {
        let ranges = json!({"service": {"loadBalancerSourceRanges": ["10.0.0.0/8"]}});
        let annotation = json!({"service.beta.kubernetes.io/load-balancer-source-ranges": "10.0.0.0/8"});
        let annotated = json!({"service": {"annotations": annotation}});
        let node_port = json!({"service": {"type": "NodePort", "loadBalancerSourceRanges": ["10.0.0.0/8"]}});
        let open = |cells: &str| {
            format!("LoadBalancer without tls or loadBalancerSourceRanges: open to everybody in {cells}")
        };
        create(
            "W10",
            &[
                (vec![], &[&open("\"a\", \"b\"")]),
                (vec![gateway(0, &ranges)], &[&open("\"b\"")]),
                (vec![gateway(0, &annotated)], &[&open("\"b\"")]),
                (vec![gateway(0, &ranges), gateway(1, &json!({"tls": {"secretRef": {"name": "t"}}}))], &[]),
                (vec![gateway(0, &json!({"service": {"type": "ClusterIP"}}))], &[&open("\"b\"")]),
                (vec![gateway(0, &json!({"service": {"type": "ExternalName"}}))], &[&open("\"b\"")]),
                (
                    vec![gateway(0, &node_port)],
                    &[
                        &open("\"b\""),
                        "loadBalancerSourceRanges is ignored: it limits a LoadBalancer, not the NodePort in \"a\"",
                    ],
                ),
                (
                    vec![
                        gateway(
                            0,
                            &json!({"service": {"loadBalancerSourceRanges": ["10.0.0.0/8", "0.0.0.0/0"]}}),
                        ),
                        gateway(1, &json!({"service": {"loadBalancerSourceRanges": ["::/0"]}})),
                    ],
                    &[
                        "loadBalancerSourceRanges admits everybody, and tls is not set: open to everybody in \"a\", \"b\"",
                    ],
                ),
            ],
        );
    }
}
