//! Objects around pods: metadata, selectors, Deployments, Services, disruption budgets.

use k8s_openapi::api::apps::v1::{Deployment, DeploymentSpec};
use k8s_openapi::api::core::v1::{PodTemplateSpec, Service, ServicePort, ServiceSpec};
use k8s_openapi::api::policy::v1::{PodDisruptionBudget, PodDisruptionBudgetSpec};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::LabelSelector;
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;
use kube::api::ObjectMeta;
use multigres_crds::v1alpha1::{GatewayService, ServiceType, StringMap};

/// Label in which the StatefulSet controller stores the name of each pod.
pub const POD_NAME: &str = "statefulset.kubernetes.io/pod-name";

/// Name, namespace and labels. Those of the operator win over the `custom` ones.
pub fn metadata(name: String, namespace: &str, labels: StringMap, custom: &StringMap) -> ObjectMeta {
    ObjectMeta {
        name: Some(name),
        namespace: Some(namespace.to_owned()),
        labels: Some(custom.clone().into_iter().chain(labels).collect()),
        ..ObjectMeta::default()
    }
}

/// A selector of pods by labels.
pub fn selector(labels: StringMap) -> LabelSelector {
    LabelSelector { match_labels: Some(labels), ..LabelSelector::default() }
}

/// The value, or None if it is empty, so that it is not applied.
pub fn unless_empty<T: Clone + Default + PartialEq>(value: &T) -> Option<T> {
    Some(value.clone()).filter(|value| *value != T::default())
}

/// A Deployment.
pub fn deployment(
    metadata: ObjectMeta,
    replicas: i32,
    labels: StringMap,
    template: PodTemplateSpec,
) -> Deployment {
    let spec = DeploymentSpec {
        replicas: Some(replicas),
        selector: selector(labels),
        template,
        ..DeploymentSpec::default()
    };
    Deployment { metadata, spec: Some(spec), status: None }
}

/// A Service with one cluster IP.
pub fn service(metadata: ObjectMeta, selector: StringMap, ports: Vec<ServicePort>) -> Service {
    let spec = ServiceSpec { selector: Some(selector), ports: Some(ports), ..ServiceSpec::default() };
    Service { metadata, spec: Some(spec), status: None }
}

/// Gives a Service the type, the annotations and the ranges that a user wants.
pub fn exposed(mut service: Service, wanted: &GatewayService) -> Service {
    let wanted = super::ranges::service(wanted);
    let type_ = wanted.resolved_type();
    service.metadata.annotations = unless_empty(&wanted.annotations);
    service.spec = service.spec.map(|spec| ServiceSpec {
        type_: Some(type_.as_str().to_owned()),
        ip_family_policy: wanted.ip_family_policy.map(|policy| policy.as_str().to_owned()),
        // The API server refuses source ranges for any other type.
        load_balancer_source_ranges: unless_empty(&wanted.load_balancer_source_ranges)
            .filter(|_| type_ == ServiceType::LoadBalancer),
        ..spec
    });
    service
}

/// A Service that gives each pod a DNS name.
pub fn headless_service(metadata: ObjectMeta, selector: StringMap, ports: Vec<ServicePort>) -> Service {
    let mut service = with_not_ready_pods(service(metadata, selector, ports));
    service.spec = service.spec.map(|spec| ServiceSpec { cluster_ip: Some("None".to_owned()), ..spec });
    service
}

/// Makes a Service include pods that are not ready, so that members can find each other before they serve.
pub fn with_not_ready_pods(service: Service) -> Service {
    let spec = service.spec.map(|spec| ServiceSpec { publish_not_ready_addresses: Some(true), ..spec });
    Service { spec, ..service }
}

/// A port of a Service, and the port of its pods.
pub fn service_port(name: &str, port: i32, target: i32) -> ServicePort {
    ServicePort {
        name: Some(name.to_owned()),
        port,
        target_port: Some(IntOrString::Int(target)),
        protocol: Some("TCP".to_owned()),
        ..ServicePort::default()
    }
}

/// A disruption budget that allows one of `pods` to be missing.
pub fn one_may_be_missing(metadata: ObjectMeta, labels: StringMap, pods: i32) -> PodDisruptionBudget {
    budget(metadata, labels, pods - 1)
}

/// A disruption budget that keeps this number of pods.
///
/// It uses `minAvailable`. `maxUnavailable` counts only existing pods, so another eviction would be allowed while a
/// pod is missing or the StatefulSet is being recreated.
pub fn budget(metadata: ObjectMeta, labels: StringMap, kept: i32) -> PodDisruptionBudget {
    let spec = PodDisruptionBudgetSpec {
        min_available: Some(IntOrString::Int(kept.max(0))),
        selector: Some(selector(labels)),
        unhealthy_pod_eviction_policy: Some("AlwaysAllow".to_owned()),
        ..PodDisruptionBudgetSpec::default()
    };
    PodDisruptionBudget { metadata, spec: Some(spec), status: None }
}
