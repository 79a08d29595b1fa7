//! Checks annotations that API servers interpret, on pods and Services.
//!
//! Most annotations may have any value. But for these, API servers refuse pods or Services with invalid values.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::Toleration;
use multigres_crds::range::{ANNOTATION as SOURCE_RANGES, Range};
use multigres_crds::resolve::{TableGroupSource, claims_an_address, gateway};
use multigres_crds::v1alpha1::{GatewayService, PrimaryService, ServiceType, StringMap};

use super::placement::toleration;
use super::refuse;
use crate::document::path::Path;
use crate::engine::fields::Fields;
use crate::engine::findings::Reporter;
use crate::engine::view::View;
use crate::report::quote;

const APP_ARMOR: &str = "container.apparmor.security.beta.kubernetes.io/";
const DELETION_COST: &str = "controller.kubernetes.io/pod-deletion-cost";
const MIRROR: &str = "kubernetes.io/config.mirror";
const TOLERATIONS: &str = "scheduler.alpha.kubernetes.io/tolerations";
const SECCOMP_OF_POD: &str = "seccomp.security.alpha.kubernetes.io/pod";
const SECCOMP_OF_CONTAINER: &str = "container.seccomp.security.alpha.kubernetes.io/";
const TOPOLOGY_MODE: &str = "service.kubernetes.io/topology-mode";
const TOPOLOGY_HINTS: &str = "service.kubernetes.io/topology-aware-hints";

pub(super) fn of_pods<'a>(object: &impl Fields<'a>, report: &mut Reporter<'_>) {
    object.each_pods(&mut |path, pods| {
        let path = path.field("podAnnotations");
        for (key, value) in pods.annotations {
            if let Some(problem) = problem_of_pods(key, value, pods.containers) {
                refuse(&path.key(key), value, &problem, report);
            }
        }
    });
}

/// Checks the Services that databases ask for. Annotations that they inherit are checked in the cells.
pub(super) fn of_databases(view: &View<'_>, report: &mut Reporter<'_>) {
    view.each_database(|path, database| {
        let spec = &database.template.spec;
        if let Some(service) = &spec.primary_service {
            of_shards(
                &path.field("spec.primaryService"),
                &service.annotations,
                database.groups.iter(),
                report,
            );
        }
        let path = path.field("spec.gateway.service");
        if spec.gateway.is_none() || !view.knows(&path.field("type")) {
            return;
        }
        let service = gateway(view.spec(), None, Some(spec)).service;
        of_service(&path, &service, report);
        let groups = database.groups.iter().filter(|group| view.are_units(database, group));
        of_shards(&path, &service.annotations, groups, report);
    });
}

/// Checks the annotations that a Service of each shard of some table groups gets.
fn of_shards<'g>(
    service: &Path<'_>,
    annotations: &StringMap,
    groups: impl Iterator<Item = &'g TableGroupSource<'g>>,
    report: &mut Reporter<'_>,
) {
    let has_several = groups.map(|group| i64::from(group.shards)).sum::<i64>() > 1;
    for (key, value) in annotations.iter().filter(|(key, _)| has_several && claims_an_address(key)) {
        let problem =
            "would be the address of several shards, so writes could reach the wrong one; remove it";
        refuse(&service.field("annotations").key(key), value, problem, report);
    }
}

/// Explains why API servers would refuse pods with an annotation.
fn problem_of_pods(key: &str, value: &str, containers: &[&str]) -> Option<String> {
    if let Some(container) = key.strip_prefix(APP_ARMOR) {
        if !containers.contains(&container) {
            let names = containers.join(", ");
            return Some(format!(
                "is for container {}; these pods have {names}: name one of them, or remove it",
                quote(container)
            ));
        }
        return (!is_app_armor(value)).then(|| {
            "is not an AppArmor profile; use runtime/default, unconfined or localhost/ and a name".to_owned()
        });
    }
    let problem = match key {
        DELETION_COST if !is_cost(value) => "is not a 32-bit integer; use for example \"100\"",
        MIRROR => "is reserved for static pods of a kubelet; remove it",
        TOLERATIONS if !is_tolerations(value) => "is not a list of tolerations; use placement.tolerations",
        // The operator sets the corresponding field, and both must agree.
        SECCOMP_OF_POD if !matches!(value, "runtime/default" | "docker/default") => {
            "contradicts the seccomp profile that the operator sets; remove the annotation"
        }
        _ if key.starts_with(SECCOMP_OF_CONTAINER) && !is_seccomp(value) => {
            "is not a seccomp profile; remove the annotation, which Kubernetes does not use any more"
        }
        _ => return None,
    };
    Some(problem.to_owned())
}

fn is_app_armor(profile: &str) -> bool {
    let is_name = |name: &str| !name.is_empty() && name.trim() == name;
    matches!(profile, "" | "runtime/default" | "unconfined")
        || profile.strip_prefix("localhost/").is_some_and(is_name)
}

fn is_seccomp(profile: &str) -> bool {
    let is_path = |path: &str| !path.starts_with('/') && path.split('/').all(|part| part != "..");
    matches!(profile, "runtime/default" | "docker/default" | "unconfined")
        || profile.strip_prefix("localhost/").is_some_and(is_path)
}

/// True for a 32-bit integer without a plus sign or leading zeros.
fn is_cost(value: &str) -> bool {
    let first = value.bytes().next();
    let begins_well = value == "0" || first.is_some_and(|c| c == b'-' || (b'1'..=b'9').contains(&c));
    begins_well && value.parse::<i32>().is_ok()
}

fn is_tolerations(value: &str) -> bool {
    let is_legal = |tolerations: Vec<Toleration>| tolerations.iter().all(|it| toleration(it).is_empty());
    value.is_empty() || serde_json::from_str(value).is_ok_and(is_legal)
}

pub(super) fn of_primary(path: &Path<'_>, service: &PrimaryService, report: &mut Reporter<'_>) {
    of_service(path, &service.exposure(), report);
}

pub(super) fn of_service(path: &Path<'_>, service: &GatewayService, report: &mut Reporter<'_>) {
    let annotations: &BTreeMap<_, _> = &service.annotations;
    let path = path.field("annotations");
    let text = |key: &str| annotations.get(key).map(|value| value.as_ref() as &str);
    let type_ = service.resolved_type();
    // If the field is set, the annotation is ignored.
    let is_read = type_ != ServiceType::LoadBalancer || service.load_balancer_source_ranges.is_empty();
    if let Some(ranges) = text(SOURCE_RANGES).filter(|_| is_read) {
        if type_ != ServiceType::LoadBalancer {
            let problem = "is only allowed where the type is LoadBalancer; remove it, or change the type";
            refuse(&path.key(SOURCE_RANGES), ranges, problem, report);
        } else if let Some((range, problem)) = first_problem(ranges) {
            refuse(&path.key(SOURCE_RANGES), range, problem, report);
        }
    }
    if let Some((hints, mode)) = text(TOPOLOGY_HINTS).zip(text(TOPOLOGY_MODE)).filter(|(a, b)| a != b) {
        let problem = format!("differs from {TOPOLOGY_MODE}, which is {}; remove it", quote(mode));
        refuse(&path.key(TOPOLOGY_HINTS), hints, &problem, report);
    }
}

/// The first invalid range of a list, and what is wrong with it.
fn first_problem(ranges: &str) -> Option<(&str, &str)> {
    if ranges.trim().is_empty() {
        return None;
    }
    ranges.split(',').map(str::trim).find_map(|range| Some((range, Range::parse(range).err()?)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn invalid_source_ranges_are_found() {
        for (ranges, wrong) in [
            ("", None),
            (" 10.0.0.0/8, 1.2.3.4/32 ", None),
            ("10.0.0.0/8,10.1.2.3/8,x", Some("x")),
            ("10.0.0.0/8,", Some("")),
        ] {
            assert_eq!(first_problem(ranges).map(|(range, _)| range), wrong, "{ranges}");
        }
    }

    #[test]
    fn pod_annotations_are_checked() {
        let app_armor = |container: &str| format!("{APP_ARMOR}{container}");
        let seccomp = format!("{SECCOMP_OF_CONTAINER}etcd");
        for (key, value, fits) in [
            ("example.com/a", "anything", true),
            (&app_armor("etcd"), "runtime/default", true),
            (&app_armor("etcd"), "unconfined", true),
            (&app_armor("etcd"), "localhost/x", true),
            (&app_armor("etcd"), "", true),
            (&app_armor("etcd"), "localhost/", false),
            (&app_armor("etcd"), "localhost/x\n", false),
            (&app_armor("etcd"), "bogus", false),
            (&app_armor("postgres"), "runtime/default", false),
            (DELETION_COST, "-5", true),
            (DELETION_COST, "0", true),
            (DELETION_COST, "2147483647", true),
            (DELETION_COST, "2147483648", false),
            (DELETION_COST, "+1", false),
            (DELETION_COST, "01", false),
            (DELETION_COST, "", false),
            (MIRROR, "x", false),
            (TOLERATIONS, "[]", true),
            (TOLERATIONS, "x", false),
            (TOLERATIONS, r#"[{"key":"a","operator":"Exists"}]"#, true),
            (TOLERATIONS, r#"[{"key":"a","operator":"In"}]"#, false),
            (SECCOMP_OF_POD, "runtime/default", true),
            (SECCOMP_OF_POD, "unconfined", false),
            (&seccomp, "unconfined", true),
            (&seccomp, "localhost/a/../b", false),
            (&seccomp, "bogus", false),
        ] {
            assert_eq!(problem_of_pods(key, value, &["etcd"]).is_none(), fits, "{key}: {value}");
        }
    }
}
