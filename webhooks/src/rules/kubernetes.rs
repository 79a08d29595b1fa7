//! Checks fields that are passed on to Kubernetes.
//!
//! Without these rules, the API server would refuse the created objects long after the cluster was admitted.

mod affinity;
mod annotations;
mod apart;
mod claims;
pub(super) mod moves;
pub(super) mod neighbors;
mod nodes;
mod peers;
mod placement;
mod ranges;
mod resources;
mod sizes;

use std::collections::HashSet;

use multigres_crds::v1alpha1::{LocalObjectReference, StringMap};

use crate::document::path::Path;
use crate::engine::findings::Reporter;
use crate::engine::rule::{ChildContext, ClusterContext, rule};
use crate::report::{Reason, quote};
use crate::syntax::{is_key, is_label_value, is_object_name};

const NO_LABEL_VALUE: &str = "is not a valid label value; use at most 63 letters, digits, '-', '_' and '.'";

rule!(
    /// Fields that are passed on to Kubernetes are valid there: object names, labels, tolerations, affinity,
    /// address ranges.
    C23 = {
        name: object_name,
        secret_key: secret_key,
        labels: check_labels,
        monitor_labels: check_labels,
        object_labels: check_labels,
        annotations: check_annotations,
        placement: placement::check,
        resources: resources::check,
        ranges: ranges::check,
        service: annotations::of_service,
        primary_service: annotations::of_primary,
        pull_secrets: check_pull_secrets,
        peers: peers::check,
        interval: check_interval,
        claim: claims::check,
        class: claims::class,
        backup: claims::of_backup,
    },
    cluster: of_cluster,
    child: of_child
);

fn of_cluster(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    annotations::of_pods(&cx.new, report);
    annotations::of_databases(&cx.new, report);
    nodes::of_cluster(cx, report);
    apart::of_cluster(cx, report);
    sizes::of_cluster(cx, report);
}

fn of_child(cx: &ChildContext<'_>, report: &mut Reporter<'_>) {
    annotations::of_pods(&cx.new.spec, report);
    sizes::of_child(cx, report);
}

/// Pull secrets must have different names, because a pod with duplicates cannot be applied.
fn check_pull_secrets(path: &Path<'_>, secrets: &[LocalObjectReference], report: &mut Reporter<'_>) {
    let mut seen = HashSet::new();
    for (index, secret) in secrets.iter().enumerate() {
        if !seen.insert(&*secret.name) {
            let message = format!("{} is listed twice; remove one of them", quote(&secret.name));
            let item = path.item(index, &secret.name);
            report.error(&item.field("name"), Reason::Duplicate, &secret.name, message);
        }
    }
}

fn refuse(path: &Path<'_>, value: &str, problem: &str, report: &mut Reporter<'_>) {
    report.error(path, Reason::Invalid, value, format!("{} {problem}", quote(value)));
}

fn object_name(path: &Path<'_>, name: &str, report: &mut Reporter<'_>) {
    if name.is_empty() {
        refuse(path, name, "is empty; set a name, or leave the field out", report);
    } else if !is_object_name(name) {
        refuse(path, name, "is not a valid object name; use lowercase letters, digits, '-' and '.'", report);
    }
}

fn secret_key(path: &Path<'_>, key: &str, report: &mut Reporter<'_>) {
    let legal = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.');
    if key.is_empty() || key.starts_with("..") || key == "." || !key.chars().all(legal) {
        refuse(path, key, "is not a valid key of a Secret; use letters, digits, '-', '_' and '.'", report);
    }
}

fn check_key(path: &Path<'_>, key: &str, report: &mut Reporter<'_>) {
    if !is_key(key) {
        refuse(&path.key(key), key, "is not a valid key; use a name, or a domain, '/' and a name", report);
    }
}

fn check_labels(path: &Path<'_>, labels: &StringMap, report: &mut Reporter<'_>) {
    for (key, value) in labels {
        check_key(path, key, report);
        label_value(&path.key(key), value, report);
    }
}

fn label_value(path: &Path<'_>, value: &str, report: &mut Reporter<'_>) {
    if !is_label_value(value) {
        refuse(path, value, NO_LABEL_VALUE, report);
    }
}

fn check_annotations(path: &Path<'_>, annotations: &StringMap, report: &mut Reporter<'_>) {
    for key in annotations.keys() {
        check_key(path, &key.to_lowercase(), report);
    }
    sizes::of_annotations(path, annotations, report);
}

/// Checks the time between two scrapes. The Prometheus operator refuses invalid values.
fn check_interval(path: &Path<'_>, interval: &str, report: &mut Reporter<'_>) {
    if !is_duration(interval) {
        refuse(path, interval, "is not an interval; use a number with a unit, such as 30s", report);
    }
}

/// True for a duration of Prometheus: whole numbers with units, the largest unit first.
fn is_duration(text: &str) -> bool {
    let mut units = ["y", "w", "d", "h", "m", "s", "ms"].into_iter();
    let mut rest = text;
    while !rest.is_empty() {
        let unit = rest.trim_start_matches(|c: char| c.is_ascii_digit());
        let next = unit.trim_start_matches(|c: char| c.is_ascii_alphabetic());
        let has_number = unit.len() < rest.len();
        // Each search continues after the previous unit.
        if !has_number || !units.any(|known| unit.strip_suffix(next) == Some(known)) {
            return text == "0";
        }
        rest = next;
    }
    !text.is_empty()
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use crate::engine::testing::create;
    use crate::testing::{Edit, SHORT, edit};

    const GATEWAY: &str = "spec.cells.templates[0].spec.multiGateway";

    #[test]
    fn pod_metadata_is_checked() {
        let admin =
            |field: &str, value: Value| vec![edit("/spec", "/admin", json!({"spec": {field: value}}))];
        let app_armor = |container: &str| json!({format!("container.apparmor.security.beta.kubernetes.io/{container}"): "unconfined"});
        let at = |field: &str| format!("Invalid spec.admin.spec.{field}");
        for (edits, expected) in [
            (admin("podLabels", json!({"example.com/A_b": "", "c": "D.e"})), None),
            (admin("podLabels", json!({"a b": "c"})), Some(at("podLabels[a b]"))),
            (admin("podLabels", json!({"a": "b c"})), Some(at("podLabels[a]"))),
            (admin("podLabels", json!({"a": "b".repeat(64)})), Some(at("podLabels[a]"))),
            (admin("podAnnotations", json!({"Example.com/a": "anything at all"})), None),
            (admin("podAnnotations", json!({"/a": ""})), Some(at("podAnnotations[/a]"))),
            (admin("podAnnotations", app_armor("multiadmin")), None),
            (
                admin("podAnnotations", app_armor("postgres")),
                Some(at("podAnnotations[container.apparmor.security.beta.kubernetes.io/postgres]")),
            ),
            (
                admin("podAnnotations", json!({"a": "x".repeat(200_000), "b": "x".repeat(60_000)})),
                Some("TooLong spec.admin.spec.podAnnotations".to_owned()),
            ),
            (admin("serviceAccountName", json!("Admin")), Some(at("serviceAccountName"))),
        ] {
            let expected: Vec<&str> = expected.iter().map(String::as_str).collect();
            create("C23", &[(edits, &expected)]);
        }
    }

    #[test]
    fn service_settings_are_checked() {
        const RANGES: &str = "service.beta.kubernetes.io/load-balancer-source-ranges";
        let service = |service: Value| -> Vec<Edit> {
            let gateway = json!({"multiGateway": {"service": service}});
            vec![edit("/spec/cells/templates/0", "/spec", gateway)]
        };
        let refused = |key: &str| format!("Invalid {GATEWAY}.service.annotations[{key}]");
        let of_unit = |service: Value| {
            vec![edit("/spec/databases/templates/1", "/spec/gateway", json!({ "service": service }))]
        };
        let in_unit =
            |field: &str| format!("Invalid spec.databases.templates[1].spec.gateway.service.{field}");
        let hints = "service.kubernetes.io/topology-aware-hints";
        create(
            "C23",
            &[
                (service(json!({"annotations": {RANGES: "10.0.0.0/8, 1.2.3.4/32"}})), &[]),
                (service(json!({"annotations": {RANGES: "nope"}})), &[&refused(RANGES)]),
                (of_unit(json!({"type": "LoadBalancer", "annotations": {RANGES: "10.0.0.0/8"}})), &[]),
                // The Service of a unit is a ClusterIP by default.
                (
                    of_unit(json!({"annotations": {RANGES: "10.0.0.0/8"}})),
                    &[&in_unit(&format!("annotations[{RANGES}]"))],
                ),
                (
                    of_unit(json!({"loadBalancerSourceRanges": ["nope"]})),
                    &[&in_unit("loadBalancerSourceRanges[0]")],
                ),
                (
                    service(json!({"type": "ClusterIP", "annotations": {RANGES: "10.0.0.0/8"}})),
                    &[&refused(RANGES)],
                ),
                (
                    service(
                        json!({"annotations": {"service.kubernetes.io/topology-mode": "Auto", hints: "auto"}}),
                    ),
                    &[&refused(hints)],
                ),
            ],
        );
    }

    #[test]
    fn several_shards_cannot_have_one_address() {
        let key = "external-dns.alpha.kubernetes.io/hostname";
        let with = |shards: i32| {
            let database = "/spec/databases/templates/1/spec";
            vec![
                edit("/spec/databases", "/defaultDatabase", json!("short")),
                edit(database, "/gateway", json!({"service": {"annotations": {key: "db.example.com"}}})),
                edit(database, "/tableGroups/0/partitioning/shards", json!(shards)),
            ]
        };
        let refused = format!("Invalid spec.databases.templates[1].spec.gateway.service.annotations[{key}]");
        create("C23", &[(with(1), &[]), (with(2), &[&refused])]);
    }

    #[test]
    fn pod_monitor_settings_are_checked() {
        let at = |settings: Value| vec![edit("/spec", "/observability", settings)];
        let monitor = |settings: Value| at(json!({"podMonitor": settings}));
        for interval in ["30s", "500ms", "1m30s", "1d", "1y2w3d4h5m6s7ms", "0"] {
            create("C23", &[(monitor(json!({"interval": interval})), &[])]);
        }
        for interval in ["30", "s", "30s1m", "1m1m", "1us", "1m30", "-1s", "1 m"] {
            let refused = &["Invalid spec.observability.podMonitor.interval"];
            create("C23", &[(monitor(json!({"interval": interval})), refused)]);
        }
        create(
            "C23",
            &[
                (
                    monitor(json!({"labels": {"a": "b c"}})),
                    &["Invalid spec.observability.podMonitor.labels[a]"],
                ),
                (at(json!({"clients": [{}]})), &["Required spec.observability.clients[0]"]),
            ],
        );
    }

    #[test]
    fn secret_names_are_checked() {
        let tls = json!({"address": "e:1", "tls": {"caSecretRef": {"name": "C"}}});
        let gateway = json!({"multiGateway": {"tls": {"secretRef": {"name": "a_b"}}}});
        create(
            "C23",
            &[
                (
                    vec![edit("/spec/cells/templates/0", "/spec", gateway)],
                    &[&format!("Invalid {GATEWAY}.tls.secretRef.name")],
                ),
                (
                    vec![edit(
                        "/spec",
                        "/imagePullSecrets",
                        json!([{"name": "a"}, {"name": "b"}, {"name": "a"}]),
                    )],
                    &["Duplicate spec.imagePullSecrets[2].name"],
                ),
                (
                    vec![edit("/spec", "/imagePullSecrets", json!([{"name": "a"}, {"name": "B"}]))],
                    &["Invalid spec.imagePullSecrets[1].name"],
                ),
                (
                    vec![edit(SHORT, "/spec/passwordSecretRef", json!({"name": "A", "key": "a b"}))],
                    &[
                        "Invalid spec.databases.templates[0].spec.passwordSecretRef.name",
                        "Invalid spec.databases.templates[0].spec.passwordSecretRef.key",
                    ],
                ),
                (
                    vec![edit("/spec/globalTopoServer", "/external", tls)],
                    &["Invalid spec.globalTopoServer.external.tls.caSecretRef.name"],
                ),
            ],
        );
    }
}
