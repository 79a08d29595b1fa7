//! Resolves a gateway and its Service.

use super::components::gateway_replicas;
use super::default_values;
use crate::v1alpha1::{
    CellTemplate, DatabaseTemplateSpec, Gateway, GatewayService, MultigresClusterSpec, Placement, ServiceType,
};
use crate::{defaults, range};

/// The gateway of a cell, or the one that a unit of a database has in this cell.
pub fn gateway(
    spec: &MultigresClusterSpec,
    cell: Option<&CellTemplate>,
    unit_of: Option<&DatabaseTemplateSpec>,
) -> Gateway {
    let mut template = cell.and_then(|cell| cell.spec.multi_gateway.clone()).unwrap_or_default();
    if let Some(database) = unit_of {
        let own = database.gateway.as_deref().cloned().unwrap_or_default();
        template.resources = own.resources.or(template.resources);
        template.service =
            Some(unit_service(own.service.unwrap_or_default(), template.service.unwrap_or_default()));
    } else if spec.cells.implied_load_balancers == Some(true) && template.may_imply_load_balancer() {
        template.service.get_or_insert_default().type_ = Some(ServiceType::LoadBalancer);
    }
    let image = template.image.or_else(|| spec.cells.multi_gateway_image.clone());
    Gateway {
        image: image.unwrap_or_else(|| defaults::MULTIGRES_IMAGE.to_owned()),
        replicas: gateway_replicas(spec, cell, unit_of),
        resources: template.resources.unwrap_or_else(default_values::small_resources),
        service: gateway_service(template.service.unwrap_or_default()),
        tls: template.tls,
        statement_timeout: template.statement_timeout,
        drain_seconds: template.drain_seconds,
        autoscaled: template.autoscaled,
    }
}

/// The Service of a unit. It has the type `ClusterIP` by default, because each unit would otherwise cost a load balancer
/// in each cell. One that is exposed gets the cell's annotations and ranges, which may keep it off the internet.
fn unit_service(own: GatewayService, mut cell: GatewayService) -> GatewayService {
    let type_ = own.type_.unwrap_or(ServiceType::ClusterIP);
    let is_exposed = type_ != ServiceType::ClusterIP;
    // The API server refuses the annotation with ranges for other types.
    let fits_type = |key: &str| type_ == ServiceType::LoadBalancer || key != range::ANNOTATION;
    cell.annotations.retain(|key, _| fits_type(key) && !claims_an_address(key));
    let (annotations, ranges) = (own.annotations, own.load_balancer_source_ranges);
    GatewayService {
        type_: Some(type_),
        port: own.port.or(cell.port),
        reads: own.reads.or(cell.reads),
        ip_family_policy: own.ip_family_policy.or(cell.ip_family_policy),
        annotations: if is_exposed && annotations.is_empty() { cell.annotations } else { annotations },
        load_balancer_source_ranges: if is_exposed && ranges.is_empty() {
            cell.load_balancer_source_ranges
        } else {
            ranges
        },
    }
}

/// True for a known annotation that gives a Service a DNS name, an IP address or a named load balancer. Services of
/// different shards must not share one, because clients would reach any of them.
pub fn claims_an_address(annotation: &str) -> bool {
    const ENDINGS: [&str; 12] = [
        "hostname",
        "loadBalancerIPs",
        "/ips",
        "load-balancer-ip-addresses",
        "load-balancer-ipv4",
        "load-balancer-ipv6",
        "load-balancer-name",
        "eip-allocations",
        "private-ipv4-addresses",
        "ipv6-addresses",
        "dns-label-name",
        "pip-name",
    ];
    ENDINGS.iter().any(|ending| annotation.ends_with(ending))
}

/// The Service of a gateway with its defaults. A false `reads` is left out.
fn gateway_service(service: GatewayService) -> GatewayService {
    let has_reads = service.reads.unwrap_or(true);
    GatewayService {
        type_: Some(service.resolved_type()),
        port: Some(service.port.unwrap_or(defaults::GATEWAY_SERVICE_PORT)),
        reads: has_reads.then_some(true),
        ..service
    }
}

/// Port of a resolved Service for reads from standbys, if it has one. It is 5433, or 5432 if writes use 5433.
pub fn reads_port(service: &GatewayService) -> Option<i32> {
    let is_taken = service.port == Some(defaults::GATEWAY_READS_PORT);
    let port = if is_taken { defaults::GATEWAY_SERVICE_PORT } else { defaults::GATEWAY_READS_PORT };
    (service.reads == Some(true)).then_some(port)
}

/// True if the gateways of a cell have a disruption budget. Those in a given zone have none: it may have only one node,
/// whose drain would then wait forever.
pub fn gateways_have_budget(placement: Option<&Placement>) -> bool {
    placement.is_none_or(|placement| placement.zone.is_none())
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, from_value, json};

    use super::*;

    /// Each line has fields of the spec, the gateway of its cell, and the type of that Service.
    #[test]
    fn a_service_is_public_only_if_the_spec_says_so() {
        let table: Vec<(Value, Value, ServiceType)> = serde_saphyr::from_str(
            r"
            - [{}, null, ClusterIP]
            - [{}, {replicas: 2}, ClusterIP]
            - [{}, &tls {tls: {secretRef: {name: t}}}, ClusterIP]
            - [{}, &annotated {service: {annotations: {team: a}}}, ClusterIP]
            - [{}, {service: {type: LoadBalancer}}, LoadBalancer]
            - [{}, &ranges {service: {loadBalancerSourceRanges: [10.0.0.0/8]}}, LoadBalancer]
            - [{}, {service: {annotations: {networking.gke.io/load-balancer-type: Internal}}}, LoadBalancer]
            - [{}, {service: {annotations: {metallb.io/loadBalancerIPs: 10.0.0.1}}}, LoadBalancer]
            - [{}, {service: {type: NodePort, loadBalancerSourceRanges: [10.0.0.0/8]}}, NodePort]
            - [{databases: {onlyNeededComponents: true}}, *ranges, ClusterIP]
            - [&implied {cells: {impliedLoadBalancers: true}}, *tls, LoadBalancer]
            - [*implied, *annotated, LoadBalancer]
            - [*implied, {replicas: 2}, ClusterIP]
            - [*implied, {tls: {secretRef: {name: t}}, service: {type: ClusterIP}}, ClusterIP]
            ",
        )
        .unwrap();
        for (mut written, own, expected) in table {
            written["cells"]["templates"] = json!([{"name": "a", "spec": {"multiGateway": own}}]);
            let spec: MultigresClusterSpec = from_value(written.clone()).unwrap();
            let type_of = |unit_of| gateway(&spec, spec.cells.templates.first(), unit_of).service.type_;
            assert_eq!(type_of(None), Some(expected), "{written}");
            assert_eq!(type_of(Some(&DatabaseTemplateSpec::default())), Some(ServiceType::ClusterIP));
        }
    }

    #[test]
    fn a_unit_inherits_only_annotations_that_fit_a_further_service() {
        let keys = ["external-dns.alpha.kubernetes.io/hostname", "internal", range::ANNOTATION];
        let annotations = keys.map(|key| (key.to_owned(), String::new())).into();
        let cell = GatewayService { annotations, ..Default::default() };
        for (type_, expected) in
            [(ServiceType::LoadBalancer, &keys[1..]), (ServiceType::NodePort, &keys[1..2])]
        {
            let own = GatewayService { type_: Some(type_), ..Default::default() };
            assert_eq!(unit_service(own, cell.clone()).annotations.keys().collect::<Vec<_>>(), expected);
        }
    }

    #[test]
    fn reads_have_their_own_port() {
        for (reads, port, expected) in [
            (None, None, Some(5433)),
            (Some(false), None, None),
            (None, Some(5433), Some(5432)),
            (Some(true), Some(6432), Some(5433)),
        ] {
            let service = gateway_service(GatewayService { port, reads, ..Default::default() });
            assert_eq!(reads_port(&service), expected, "{reads:?} {port:?}");
            assert_ne!(service.port, expected, "{reads:?} {port:?}");
            assert_ne!(service.reads, Some(false));
        }
    }
}
