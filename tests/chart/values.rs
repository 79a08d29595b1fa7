//! Values of the chart.

use std::collections::BTreeSet;

use multigres_operator::install::manifests;
use serde_json::{Value, json};

use super::{CHART, assert_same_objects, by_name, read, render, with_values};

#[test]
#[allow(clippy::too_many_lines, reason = "a table")]
fn every_value_has_the_same_effect_in_the_chart_and_the_manifests_command() {
    let deployment = "Deployment/ops/multigres-operator";
    let pod = |pointer: &str| (deployment, format!("/spec/template/spec{pointer}"));
    let container = |pointer: &str| pod(&format!("/containers/0{pointer}"));
    let role = "Role/ops/multigres-operator";
    let toleration = json!([{ "key": "a", "operator": "Exists" }]);
    let monitor = "PodMonitor/ops/multigres-operator";
    let of_clusters = "PodMonitor/ops/multigres-operator-clusters";
    let certificate = "Certificate/ops/multigres-operator-webhook";
    let cases: Vec<(Value, (&str, String), Value)> = vec![
        (json!({ "nameOverride": "prod" }), ("Deployment/ops/prod", "/metadata/name".into()), json!("prod")),
        (
            json!({ "nameOverride": "other", "fullnameOverride": "prod" }),
            ("Deployment/ops/prod", "/metadata/name".into()),
            json!("prod"),
        ),
        (
            json!({ "fullnameOverride": "prod" }),
            ("ClusterRoleBinding//prod", "/roleRef/name".into()),
            json!("prod"),
        ),
        // Only an umbrella chart reads it.
        (json!({ "enabled": false }), (deployment, "/spec/replicas".into()), json!(2)),
        (json!({ "replicas": 0 }), (deployment, "/spec/replicas".into()), json!(0)),
        (json!({ "replicas": 3 }), (deployment, "/spec/replicas".into()), json!(3)),
        (
            json!({ "image": { "registry": "r.example", "repository": "a/b", "tag": "t" } }),
            container("/image"),
            json!("r.example/a/b:t"),
        ),
        (
            json!({ "image": { "digest": "sha256:ab" } }),
            container("/image"),
            json!("multigres-operator@sha256:ab"),
        ),
        (json!({ "image": "r.example:5000/a" }), container("/image"), json!("r.example:5000/a")),
        (json!({ "image": { "pullPolicy": "Always" } }), container("/imagePullPolicy"), json!("Always")),
        (json!({ "imagePullSecrets": [{ "name": "s" }] }), pod("/imagePullSecrets/0/name"), json!("s")),
        (
            json!({ "log": { "level": "info,multigres_webhooks=debug" } }),
            container("/args"),
            json!(["run", "--log-level=info,multigres_webhooks=debug"]),
        ),
        (json!({ "log": { "format": "json" } }), container("/args"), json!(["run", "--log-format=json"])),
        (json!({ "extraArgs": ["--drain=7s"] }), container("/args"), json!(["run", "--drain=7s"])),
        (json!({ "extraEnv": [{ "name": "A", "value": "b" }] }), container("/env/2/name"), json!("A")),
        (
            json!({ "crds": { "create": false } }),
            ("CustomResourceDefinition//toposervers.multigres.com", String::new()),
            Value::Null,
        ),
        (
            json!({ "rbac": { "changeOwners": true }, "watchNamespaces": ["shop"] }),
            ("Role/shop/multigres-operator-clusters", "/rules/22".to_owned()),
            json!({ "apiGroups": [""], "resources": ["secrets"], "verbs": ["delete"] }),
        ),
        (
            json!({ "rbac": { "aggregateClusterRoles": false } }),
            ("ClusterRole//multigres-operator-edit", String::new()),
            Value::Null,
        ),
        (
            json!({ "serviceAccount": { "annotations": { "a": "b" } } }),
            ("ServiceAccount/ops/multigres-operator", "/metadata/annotations/a".into()),
            json!("b"),
        ),
        (
            json!({ "serviceAccount": { "create": false, "name": "mine" } }),
            ("ServiceAccount/ops/mine", String::new()),
            Value::Null,
        ),
        (
            json!({ "serviceAccount": { "name": "mine" } }),
            ("ServiceAccount/ops/mine", "/metadata/name".into()),
            json!("mine"),
        ),
        (json!({ "serviceAccount": { "name": "mine" } }), pod("/serviceAccountName"), json!("mine")),
        (
            json!({ "serviceAccount": { "name": "mine" } }),
            container("/args"),
            json!(["run", "--user=system:serviceaccount:ops:mine"]),
        ),
        (
            json!({ "serviceAccount": { "name": "mine" } }),
            ("ClusterRoleBinding//multigres-operator", "/subjects/0/name".into()),
            json!("mine"),
        ),
        (
            json!({ "webhook": { "timeoutSeconds": 9 } }),
            ("ValidatingWebhookConfiguration//multigres-operator", "/webhooks/0/timeoutSeconds".into()),
            json!(9),
        ),
        (
            json!({ "webhook": { "failurePolicy": "Ignore" } }),
            ("MutatingWebhookConfiguration//multigres-operator", "/webhooks/0/failurePolicy".into()),
            json!("Ignore"),
        ),
        (
            json!({ "webhook": { "namespaceSelector": { "matchLabels": { "a": "b" } } } }),
            (
                "MutatingWebhookConfiguration//multigres-operator",
                "/webhooks/0/namespaceSelector/matchLabels/a".into(),
            ),
            json!("b"),
        ),
        (
            json!({ "webhook": { "namespaceSelector": { "matchExpressions": [{ "key": "a", "operator": "Exists" }] } } }),
            (
                "ValidatingWebhookConfiguration//multigres-operator",
                "/webhooks/2/namespaceSelector/matchExpressions/1/key".into(),
            ),
            json!("a"),
        ),
        (
            json!({ "watchNamespaces": ["shop"] }),
            (
                "ValidatingAdmissionPolicy//multigres-operator-namespaces",
                "/spec/matchConstraints/namespaceSelector/matchExpressions/1/values".into(),
            ),
            json!(["shop"]),
        ),
        (
            json!({ "watchNamespaces": ["shop"] }),
            ("RoleBinding/shop/multigres-operator-clusters", "/subjects/0/namespace".into()),
            json!("ops"),
        ),
        (
            json!({ "clusterDomain": "k8s.example" }),
            container("/args"),
            json!(["run", "--cluster-domain=k8s.example"]),
        ),
        (
            json!({ "listenAddress": "0.0.0.0" }),
            container("/args"),
            json!(["run", "--webhook-address=0.0.0.0:9443", "--ops-address=0.0.0.0:8080"]),
        ),
        (json!({ "webhook": { "port": 9000 } }), container("/ports/0/containerPort"), json!(9000)),
        (
            json!({ "webhook": { "port": 9000 } }),
            container("/args"),
            json!(["run", "--webhook-address=[::]:9000"]),
        ),
        (
            json!({ "webhook": { "certificateSecret": "s" } }),
            container("/args"),
            json!(["run", "--certificate-secret=s"]),
        ),
        (
            json!({ "webhook": { "certificateSecret": "s" } }),
            (role, "/rules/1/resourceNames/1".into()),
            json!("s"),
        ),
        (
            json!({ "webhook": { "certManager": { "enabled": true } } }),
            container("/args"),
            json!(["run", "--certificate-secret=multigres-operator-webhook"]),
        ),
        (
            json!({ "webhook": { "certManager": { "enabled": true } } }),
            (certificate, "/spec/issuerRef/name".into()),
            json!("multigres-operator"),
        ),
        (
            json!({ "webhook": { "certManager": { "enabled": true, "issuerRef": { "name": "i", "kind": "ClusterIssuer" } } } }),
            (certificate, "/spec/issuerRef".into()),
            json!({ "name": "i", "kind": "ClusterIssuer" }),
        ),
        (json!({ "ops": { "port": 8000 } }), container("/ports/1/containerPort"), json!(8000)),
        (
            json!({ "service": { "ipFamilyPolicy": "PreferDualStack" } }),
            ("Service/ops/multigres-operator", "/spec/ipFamilyPolicy".into()),
            json!("PreferDualStack"),
        ),
        (
            json!({ "service": { "ipFamilies": ["IPv6"] } }),
            ("Service/ops/multigres-operator", "/spec/ipFamilies".into()),
            json!(["IPv6"]),
        ),
        (json!({ "hostNetwork": true }), pod("/hostNetwork"), json!(true)),
        (json!({ "hostNetwork": true }), pod("/dnsPolicy"), json!("ClusterFirstWithHostNet")),
        (json!({ "hostNetwork": true, "dnsPolicy": "Default" }), pod("/dnsPolicy"), json!("Default")),
        (json!({ "dnsPolicy": "Default" }), pod("/dnsPolicy"), json!("Default")),
        (
            json!({ "podDisruptionBudget": { "enabled": false } }),
            ("PodDisruptionBudget/ops/multigres-operator", String::new()),
            Value::Null,
        ),
        (
            json!({ "monitoring": { "podMonitor": { "enabled": true, "interval": "9s" } } }),
            (monitor, "/spec/podMetricsEndpoints/0/interval".into()),
            json!("9s"),
        ),
        (
            json!({ "monitoring": { "podMonitor": { "enabled": true, "labels": { "a": "b" } } } }),
            (monitor, "/metadata/labels/a".into()),
            json!("b"),
        ),
        (
            json!({ "monitoring": { "clusterPodMonitor": { "enabled": true, "interval": "9s" } } }),
            (of_clusters, "/spec/podMetricsEndpoints/2/interval".into()),
            json!("9s"),
        ),
        (
            json!({ "monitoring": { "clusterPodMonitor": { "enabled": true } }, "watchNamespaces": ["shop"] }),
            (of_clusters, "/spec/namespaceSelector".into()),
            json!({ "matchNames": ["shop"] }),
        ),
        (
            json!({ "monitoring": { "clusterPodMonitor": { "enabled": true, "labels": { "a": "b" } } } }),
            (of_clusters, "/metadata/labels/a".into()),
            json!("b"),
        ),
        (
            json!({ "monitoring": { "prometheusRule": { "enabled": true, "labels": { "a": "b" } } } }),
            ("PrometheusRule/ops/multigres-operator", "/metadata/labels/a".into()),
            json!("b"),
        ),
        (
            json!({ "monitoring": { "dashboard": { "enabled": true } } }),
            (
                "ConfigMap/ops/multigres-operator-dashboard-clusters",
                "/metadata/labels/grafana_dashboard".into(),
            ),
            json!("1"),
        ),
        (
            json!({ "monitoring": { "dashboard": { "enabled": true, "labels": { "a": "b" } } } }),
            ("ConfigMap/ops/multigres-operator-dashboard-operator", "/metadata/labels/a".into()),
            json!("b"),
        ),
        (
            json!({ "networkPolicy": { "enabled": true } }),
            ("NetworkPolicy/ops/multigres-operator", "/spec/ingress/1".into()),
            json!({ "ports": [{ "port": "ops", "protocol": "TCP" }] }),
        ),
        (
            json!({ "networkPolicy": { "enabled": true, "metricsClients": [{ "namespaceSelector": {} }] } }),
            ("NetworkPolicy/ops/multigres-operator", "/spec/ingress/1/from".into()),
            json!([{ "namespaceSelector": {} }]),
        ),
        (
            json!({ "resources": { "limits": { "memory": "1Gi" } } }),
            container("/resources/limits/memory"),
            json!("1Gi"),
        ),
        (json!({ "podSecurityContext": { "runAsUser": 1 } }), pod("/securityContext/runAsUser"), json!(1)),
        (json!({ "podSecurityContext": null }), pod("/securityContext"), Value::Null),
        (json!({ "containerSecurityContext": null }), container("/securityContext"), Value::Null),
        (json!({ "priorityClassName": "p" }), pod("/priorityClassName"), json!("p")),
        (
            json!({ "podAnnotations": { "a": "b" } }),
            (deployment, "/spec/template/metadata/annotations/a".into()),
            json!("b"),
        ),
        (
            json!({ "podLabels": { "a": "b" } }),
            (deployment, "/spec/template/metadata/labels/a".into()),
            json!("b"),
        ),
        (
            json!({ "commonLabels": { "a": "b" } }),
            ("ClusterRole//multigres-operator", "/metadata/labels/a".into()),
            json!("b"),
        ),
        (
            json!({ "updateStrategy": { "type": "Recreate" } }),
            (deployment, "/spec/strategy/type".into()),
            json!("Recreate"),
        ),
        (
            json!({ "topologySpreadConstraints": [{ "maxSkew": 2 }] }),
            pod("/topologySpreadConstraints"),
            json!([{ "maxSkew": 2 }]),
        ),
        (json!({ "nodeSelector": { "a": "b" } }), pod("/nodeSelector"), json!({ "a": "b" })),
        (json!({ "tolerations": toleration }), pod("/tolerations"), toleration.clone()),
        (json!({ "affinity": { "podAffinity": {} } }), pod("/affinity"), json!({ "podAffinity": {} })),
    ];
    let schema: Value = serde_json::from_str(&read(format!("{CHART}/values.schema.json"))).unwrap();
    let mut unused = pointers(&schema, "");
    // Helm's own value.
    unused.remove("/global");
    let mut all = json!({});
    for (values, (object, pointer), expected) in &cases {
        unused.retain(|value| values.pointer(value).is_none());
        let rendered = by_name(render(values).unwrap_or_else(|error| panic!("{values}: {error}")));
        let found = rendered.get(*object).and_then(|object| object.pointer(pointer)).unwrap_or(&Value::Null);
        assert_eq!(found, expected, "{values}: {object} {pointer}");
        assert_same_objects(&rendered, &with_values(values));
        json_patch::merge(&mut all, values);
    }
    assert_same_objects(&by_name(render(&all).unwrap()), &with_values(&all));
    assert!(unused.is_empty(), "no case of this test sets {unused:?}");
}

/// Flux and kustomize refuse YAML with a duplicate key, and so does `render`.
#[test]
fn a_label_that_several_values_set_appears_once() {
    let labels =
        |value: &str| json!({ "app.kubernetes.io/name": value, "app.kubernetes.io/component": value });
    let own = json!({ "enabled": true, "labels": labels("own") });
    let values = json!({
        "commonLabels": labels("common"),
        "podLabels": labels("own"),
        "monitoring": { "podMonitor": own, "clusterPodMonitor": own, "prometheusRule": own, "dashboard": own },
    });
    let rendered = by_name(render(&values).unwrap());
    let of_monitor = &rendered["PodMonitor/ops/multigres-operator"]["metadata"]["labels"];
    assert_eq!(of_monitor["app.kubernetes.io/name"], "multigres-operator");
    assert_eq!(of_monitor["app.kubernetes.io/component"], "own");
    assert_same_objects(&rendered, &with_values(&values));
}

/// Pointers to all values that a schema describes.
fn pointers(schema: &Value, at: &str) -> BTreeSet<String> {
    let Some(properties) = schema["properties"].as_object() else { return [at.to_owned()].into() };
    properties.iter().flat_map(|(name, value)| pointers(value, &format!("{at}/{name}"))).collect()
}

#[test]
fn errors_about_invalid_values_name_them() {
    for (values, expected) in [
        (json!({ "replica": 3 }), "replica"),
        (json!({ "replicas": "3" }), "replicas"),
        (json!({ "replicas": -1 }), "replicas"),
        (json!({ "image": 1 }), "image"),
        (json!({ "image": { "pullPolicy": "Sometimes" } }), "pullPolicy"),
        (json!({ "log": { "level": "loud" } }), "level"),
        (json!({ "extraArgs": "--drain=7s" }), "extraArgs"),
        (json!({ "extraArgs": ["--webhook-address=0.0.0.0:1"] }), "extraArgs"),
        (json!({ "extraArgs": ["--namespace", "a"] }), "extraArgs"),
        (json!({ "extraArgs": ["--user=jane"] }), "extraArgs"),
        (json!({ "watchNamespaces": "shop" }), "watchNamespaces"),
        (json!({ "listenAddress": "::" }), "listenAddress"),
        (json!({ "webhook": { "port": 70000 } }), "port"),
        (json!({ "webhook": { "certManager": true } }), "certManager"),
        (json!({ "webhook": { "namespaceSelector": { "shop": "true" } } }), "shop"),
        (json!({ "service": { "ipFamilies": ["IPv5"] } }), "ipFamilies"),
    ] {
        let error = render(&values).unwrap_err();
        assert!(error.contains("values don't meet the specifications"), "{values}: {error}");
        assert!(error.contains(expected), "{values}: {error}");
        let error = manifests(&with_values(&values)).unwrap_err().to_string();
        assert!(error.contains(expected), "{values}: {error}");
    }
}

#[test]
fn values_with_which_no_pod_could_run_are_refused() {
    let resources = |name: &str, request: Value, limit: Value| json!({ "resources": { "requests": { name: request }, "limits": { name: limit } } });
    for (values, expected) in [
        (
            json!({ "resources": { "requests": { "memory": "4Gi" } } }),
            Some("resources.requests.memory is above"),
        ),
        (resources("memory", json!("1Gi"), json!("1G")), Some("resources.requests.memory is above")),
        (resources("memory", json!("1Gi"), json!("1024Mi")), None),
        (resources("cpu", json!(1), json!("500m")), Some("resources.requests.cpu is above")),
        (resources("cpu", json!("500m"), json!(1)), None),
        (json!({ "webhook": { "port": 8080 } }), Some("webhook.port and ops.port are the same")),
    ] {
        let of_command = manifests(&with_values(&values)).err().map(|error| error.to_string());
        for error in [render(&values).err(), of_command] {
            assert_eq!(error.is_some(), expected.is_some(), "{values}: {error:?}");
            assert!(error.unwrap_or_default().contains(expected.unwrap_or_default()), "{values}");
        }
    }
}

/// A chart without the values for these flags offered only `extraArgs`.
#[test]
fn further_arguments_may_set_what_no_other_value_has_set() {
    let arguments = "--cluster-domain k8s.example --watch-namespace=shop --drain=5s --grace=5s --webhook-name=a \
                     --webhook-address=0.0.0.0:9443 --ops-address=0.0.0.0:8080";
    let values = json!({ "extraArgs": arguments.split(' ').collect::<Vec<_>>() });
    assert_same_objects(&by_name(render(&values).unwrap()), &with_values(&values));
    for (name, value, flag) in [
        ("clusterDomain", json!("other.example"), "--cluster-domain"),
        ("watchNamespaces", json!(["other"]), "--watch-namespace"),
    ] {
        let mut values = values.clone();
        values[name] = value;
        for error in [render(&values).unwrap_err(), manifests(&with_values(&values)).unwrap_err().to_string()]
        {
            assert!(error.contains(&format!("another value sets {flag} too")), "{error}");
        }
    }
}

/// Helm removes a value that is set to null.
#[test]
fn errors_about_missing_values_name_them() {
    let defaults: Value = serde_saphyr::from_str(&read(format!("{CHART}/values.yaml"))).unwrap();
    let mut removed = Vec::new();
    for (section, value) in defaults.as_object().unwrap() {
        removed.push((section, json!({ section: null })));
        for name in value.as_object().into_iter().flatten().map(|(name, _)| name) {
            removed.push((name, json!({ section: { name: null } })));
        }
    }
    for (name, values) in removed {
        let rendered = render(&values);
        assert_eq!(manifests(&with_values(&values)).is_ok(), rendered.is_ok(), "{values}");
        if let Err(error) = rendered {
            assert!(error.contains("values don't meet the specifications"), "{values}: {error}");
            assert!(error.contains(name), "{values}: {error}");
        }
    }
}
