//! Warns about gateways and primaries to which anyone can connect.

use std::collections::BTreeMap;

use multigres_crds::kind::ChildKind;
use multigres_crds::range::{ANNOTATION, Range};
use multigres_crds::resolve::{self, section_is_managed};
use multigres_crds::v1alpha1::{Gateway, GatewayService, ServiceType};

use crate::document::path::{FieldPath, Path};
use crate::engine::findings::Reporter;
use crate::engine::rule::{ClusterContext, rule};
use crate::report::quote;

/// The beginnings of the warnings.
const PROBLEMS: [&str; 3] = [
    "LoadBalancer without tls or loadBalancerSourceRanges: open to everybody in",
    "loadBalancerSourceRanges admits everybody, and tls is not set: open to everybody in",
    "loadBalancerSourceRanges is ignored: it limits a LoadBalancer, not the NodePort in",
];

rule!(
    /// A load balancer without TLS and source ranges accepts connections from anyone, and sends passwords and data
    /// unencrypted. Ranges such as 0.0.0.0/0 restrict nothing, and a node port ignores all ranges.
    W10 = cluster: open_gateways
);

fn open_gateways(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let is_managed = |kind| section_is_managed(cx.new.spec(), kind);
    // For each problem, the cells and databases that have it, each with the field of its ranges if it has one.
    let mut found: [BTreeMap<String, Option<FieldPath>>; 3] = Default::default();
    let mut check = |name: &dyn Fn() -> String,
                     path: &Path<'_>,
                     service: &GatewayService,
                     encrypted: bool| {
        let ranges = source_ranges(service);
        let problem = match service.resolved_type() {
            ServiceType::LoadBalancer if !encrypted && ranges.is_empty() => 0,
            ServiceType::LoadBalancer if !encrypted && ranges.iter().any(|range| admits_everybody(range)) => {
                1
            }
            ServiceType::NodePort if !ranges.is_empty() => 2,
            _ => return,
        };
        let has_field = !service.load_balancer_source_ranges.is_empty();
        let field = path.field("loadBalancerSourceRanges");
        found[problem].insert(name(), has_field.then(|| FieldPath::from(&field)));
    };
    cx.new.each_cell(|path, cell| {
        let path = path.field("spec.multiGateway");
        if !is_managed(ChildKind::MultiCell) || !cx.new.knows(&path) {
            return;
        }
        let Gateway { service, tls, .. } = resolve::gateway(cx.new.spec(), Some(cell), None);
        let encrypted = tls.is_some();
        check(&|| quote(&cell.name), &path.field("service"), &service, encrypted);
        cx.new.each_database(|path, database| {
            let (spec, path) = (&database.template.spec, path.field("spec.gateway"));
            if spec.gateway.is_some() && cx.new.has_units(database) && cx.new.knows(&path) {
                let service = resolve::gateway(cx.new.spec(), Some(cell), Some(spec)).service;
                let name = || format!("database {}", quote(&database.template.name));
                check(&name, &path.field("service"), &service, encrypted);
            }
        });
    });
    cx.new.each_database(|path, database| {
        let (spec, path) = (&database.template.spec, path.field("spec.primaryService"));
        if let Some(service) = &spec.primary_service
            && is_managed(ChildKind::MultiShard)
            && resolve::is_direct(cx.new.spec(), spec)
            && cx.new.knows(&path)
        {
            // With the operator's certificate, clients may still connect without TLS.
            let encrypted =
                database.groups.iter().all(|group| resolve::direct_tls(cx.new.spec(), spec, group).is_some());
            let name = || format!("the primary of {}", quote(&database.template.name));
            check(&name, &path, &service.exposure(), encrypted);
        }
    });
    for (places, problem) in found.iter().zip(PROBLEMS).filter(|(places, _)| !places.is_empty()) {
        let message =
            format!("{problem} {}", places.keys().map(String::as_str).collect::<Vec<_>>().join(", "));
        match places.values().flatten().next() {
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
    use crate::testing::{Edit, FULL, SHORT, edit};

    fn gateway(cell: usize, gateway: &Value) -> Edit {
        edit("/spec/cells/templates", &format!("/{cell}/spec"), json!({"multiGateway": gateway}))
    }

    #[test]
    fn the_gateways_of_a_database_count_if_it_exposes_them() {
        let with = |at: &str, cell: Value, service: Value| {
            let cell = json!({ "service": cell });
            let default = edit("/spec/databases", "/defaultDatabase", json!("short"));
            vec![
                default,
                gateway(0, &cell),
                gateway(1, &cell),
                edit(at, "/spec/gateway", json!({ "service": service })),
            ]
        };
        let (inside, exposed) = (|| json!({"type": "ClusterIP"}), || json!({"type": "LoadBalancer"}));
        let open =
            "LoadBalancer without tls or loadBalancerSourceRanges: open to everybody in database \"full\"";
        create(
            "W10",
            &[
                (with(FULL, inside(), exposed()), &[open]),
                (with(FULL, inside(), json!({"port": 6432})), &[]),
                (with(FULL, json!({"loadBalancerSourceRanges": ["10.0.0.0/8"]}), exposed()), &[]),
                (with(SHORT, inside(), exposed()), &[]),
            ],
        );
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
        let exposed = |cell| gateway(cell, &json!({"service": {"type": "LoadBalancer"}}));
        let encrypted = json!({"service": {"type": "LoadBalancer"}, "tls": {"secretRef": {"name": "t"}}});
        let implied = json!({"service": {"annotations": {"example.com/load-balancer-type": "a"}}});
        create(
            "W10",
            &[
                (vec![], &[]),
                (vec![exposed(0), exposed(1)], &[&open("\"a\", \"b\"")]),
                (vec![gateway(0, &implied)], &[&open("\"a\"")]),
                (vec![gateway(0, &ranges), exposed(1)], &[&open("\"b\"")]),
                (vec![gateway(0, &annotated), exposed(1)], &[&open("\"b\"")]),
                (vec![gateway(0, &ranges), gateway(1, &encrypted)], &[]),
                (
                    vec![gateway(0, &json!({"service": {"type": "ExternalName"}})), exposed(1)],
                    &[&open("\"b\"")],
                ),
                (
                    vec![gateway(0, &node_port), exposed(1)],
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
