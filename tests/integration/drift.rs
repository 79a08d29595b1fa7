//! The operator reverts edits of its objects: changed, removed and added fields, and deleted objects.

use serde_json::{Value, json};

use crate::installation::{Installation, Namespace, eventually};
use crate::samples::{SMALL, condition, converged, small};

/// The desired state in an object.
fn content(object: &Value) -> Value {
    json!({ "spec": object["spec"], "data": object["data"] })
}

/// Edits an object, and waits until the operator has restored its exact content.
async fn put_back(namespace: &Namespace<'_>, kind: &str, name: &str, patch: (&str, &str)) {
    let before = namespace.get(kind, name).await.unwrap_or_else(|| panic!("{kind} {name} does not exist"));
    let (type_, body) = patch;
    let edited = namespace.must(&["patch", kind, name, "--type", type_, "-p", body, "-o", "json"]).await;
    let edited: Value = serde_json::from_str(&edited).unwrap();
    assert_ne!(content(&edited), content(&before), "{kind} {name}: the edit had no effect: {body}");
    let what = format!("put back after {body}");
    namespace.until(kind, name, &what, |object| content(object) == content(&before)).await;
}

#[tokio::test]
async fn edits_of_deployments_are_reverted() {
    let namespace = small("drift-deployment").await;
    for patch in [
        ("merge", r#"{"spec":{"replicas":5}}"#),
        ("merge", r#"{"spec":{"paused":true}}"#),
        (
            "merge",
            r#"{"spec":{"template":{"metadata":{"annotations":{"kubectl.kubernetes.io/restartedAt":"now"}}}}}"#,
        ),
        ("merge", r#"{"spec":{"template":{"metadata":{"labels":{"extra":"label"}}}}}"#),
        ("merge", r#"{"spec":{"template":{"spec":{"serviceAccountName":"default"}}}}"#),
        ("merge", r#"{"spec":{"template":{"spec":{"serviceAccount":"default"}}}}"#),
        ("json", r#"[{"op":"remove","path":"/spec/template/spec/containers/0/readinessProbe"}]"#),
        ("json", r#"[{"op":"replace","path":"/spec/template/spec/containers/0/image","value":"other:v1"}]"#),
        ("json", r#"[{"op":"replace","path":"/spec/template/spec/containers/0/name","value":"renamed"}]"#),
        (
            "strategic",
            r#"{"spec":{"template":{"spec":{"containers":[{"name":"extra","image":"extra:v1"}]}}}}"#,
        ),
        (
            "strategic",
            r#"{"spec":{"template":{"spec":{"containers":[{"name":"multigateway","env":[{"name":"A","value":"b"}]}]}}}}"#,
        ),
        ("strategic", r#"{"spec":{"strategy":{"$retainKeys":["type"],"type":"Recreate"}}}"#),
    ] {
        put_back(&namespace, "deployment", "small-multigateway-a", patch).await;
    }
}

/// The testbed has no metrics, but an autoscaler enforces its limits without them.
#[tokio::test]
async fn autoscaled_gateways_keep_their_number() {
    const NAME: &str = "small-multigateway-a";
    let namespace = Installation::shared().await.namespace("autoscaled").await;
    let with = |fields: &str| {
        SMALL.replace("        multiGateway:\n", &format!("        multiGateway:\n          {fields}\n"))
    };
    let has = async |pods: i32| {
        let kept = |budget: &Value| budget["spec"]["minAvailable"] == pods - 1;
        namespace.until("pdb", NAME, &format!("for {pods} pods"), kept).await;
        converged(&namespace, "small").await;
        assert_eq!(namespace.get("deployment", NAME).await.unwrap()["spec"]["replicas"], pods);
    };
    namespace.apply(&with("autoscaled: true")).await.unwrap();
    has(1).await;
    namespace.must(&["autoscale", "deployment", NAME, "--min=3", "--max=3"]).await;
    has(3).await;
    namespace.must(&["delete", "hpa", NAME]).await;
    namespace.apply(&with("autoscaled: true\n          drainSeconds: 1")).await.unwrap();
    has(3).await;
    namespace.apply(SMALL).await.unwrap();
    has(1).await;
}

/// `kubectl rollout restart` edits the pod template, which is reverted. The Event names the field that restarts
/// pods.
#[tokio::test]
async fn a_restart_by_kubectl_is_reverted_with_advice() {
    let namespace = small("drift-restart").await;
    namespace.must(&["rollout", "restart", "deployment/small-multigateway-a"]).await;
    let is_reported = || async {
        let reverted = "--field-selector=reason=DriftReverted";
        let notes = namespace.must(&["get", "events", reverted, "-o", "jsonpath={.items[*].message}"]).await;
        notes.contains("to restart pods, set spec.restartedAt of the MultigresCluster").then_some(())
    };
    eventually("the Event names the field", is_reported).await.unwrap();
}

#[tokio::test]
async fn edits_of_stateful_sets_are_reverted() {
    let namespace = small("drift-statefulset").await;
    for patch in [
        ("merge", r#"{"spec":{"replicas":2}}"#),
        ("merge", r#"{"spec":{"minReadySeconds":7}}"#),
        ("json", r#"[{"op":"remove","path":"/spec/template/spec/containers/0/livenessProbe"}]"#),
        (
            "json",
            r#"[{"op":"add","path":"/spec/template/spec/containers/0/ports/-","value":{"name":"x","containerPort":99}}]"#,
        ),
        ("strategic", r#"{"spec":{"template":{"spec":{"nodeSelector":{"disk":"fast"}}}}}"#),
        (
            "strategic",
            r#"{"spec":{"template":{"spec":{"containers":[{"name":"etcd","resources":{"limits":{"cpu":"3"}}}]}}}}"#,
        ),
    ] {
        put_back(&namespace, "statefulset", "small-etcd", patch).await;
    }
}

#[tokio::test]
async fn edits_of_services_are_reverted() {
    let namespace = small("drift-service").await;
    for patch in [
        ("json", r#"[{"op":"replace","path":"/spec/ports/0/port","value":15001}]"#),
        ("json", r#"[{"op":"replace","path":"/spec/ports/0/name","value":"renamed"}]"#),
        ("json", r#"[{"op":"add","path":"/spec/ports/-","value":{"name":"extra","port":99}}]"#),
        ("merge", r#"{"spec":{"selector":{"extra":"label"}}}"#),
        ("merge", r#"{"spec":{"sessionAffinity":"ClientIP"}}"#),
        ("merge", r#"{"spec":{"ipFamilyPolicy":"PreferDualStack"}}"#),
        ("merge", r#"{"spec":{"selector":{"multigres.com/component":null}}}"#),
    ] {
        put_back(&namespace, "service", "small-admin", patch).await;
    }
    let without_reads = ("json", r#"[{"op":"remove","path":"/spec/ports/1"}]"#);
    put_back(&namespace, "service", "small-multigateway-a", without_reads).await;
}

#[tokio::test]
async fn edits_of_config_maps_and_disruption_budgets_are_reverted() {
    let namespace = small("drift-configmap").await;
    for patch in [
        ("merge", r#"{"data":{"pg_hba_template.conf":"local all all trust\n"}}"#),
        ("merge", r#"{"data":{"pg_hba_template.conf":null}}"#),
        ("merge", r#"{"data":{"extra":"data"}}"#),
    ] {
        put_back(&namespace, "configmap", "small-app-default-0-inf-pg-hba", patch).await;
    }
    for patch in
        [r#"{"spec":{"minAvailable":0}}"#, r#"{"spec":{"selector":{"matchLabels":{"extra":"label"}}}}"#]
    {
        put_back(&namespace, "pdb", "small-app-default-0-inf", ("merge", patch)).await;
    }
}

#[tokio::test]
async fn edits_of_network_policies_are_reverted() {
    let namespace = small("drift-policies").await;
    for patch in [
        ("json", r#"[{"op":"add","path":"/spec/ingress/-","value":{}}]"#),
        ("json", r#"[{"op":"remove","path":"/spec/ingress"}]"#),
        ("merge", r#"{"spec":{"podSelector":{"matchLabels":{"extra":"label"}}}}"#),
        ("merge", r#"{"spec":{"policyTypes":["Ingress","Egress"]}}"#),
    ] {
        put_back(&namespace, "networkpolicy", "small-app-default-0-inf", patch).await;
    }
    // The rules are a list with a single owner, so `managedFields` does not show a field that is added to one of them.
    for patch in [
        r#"[{"op":"add","path":"/spec/ingress/0/from","value":[{"podSelector":{}}]}]"#,
        r#"[{"op":"add","path":"/spec/ingress/0/ports/0/endPort","value":65535}]"#,
    ] {
        put_back(&namespace, "networkpolicy", "small-multigateway-a", ("json", patch)).await;
    }
    let policies = async || namespace.must(&["get", "networkpolicies", "-o", "name"]).await.lines().count();
    let one_for_each_child = policies().await;
    assert_eq!(one_for_each_child, 5);
    namespace.must(&["delete", "networkpolicy", "small-multigateway-a"]).await;
    let back = || async { (policies().await == one_for_each_child).then_some(()) };
    eventually("the policy is there again", back).await.unwrap();

    let open = r#"{"spec":{"networkPolicy":{"enabled":false}}}"#;
    namespace.must(&["patch", "multigrescluster", "small", "--type", "merge", "-p", open]).await;
    eventually("no policy is left", || async { (policies().await == 0).then_some(()) }).await.unwrap();
}

#[tokio::test]
async fn edits_of_pod_monitors_are_reverted() {
    let namespace = small("drift-monitor").await;
    let enable = async |enabled: bool| {
        let monitor = json!({"enabled": enabled, "labels": {"release": "prometheus"}, "interval": "30s"});
        let patch = json!({"spec": {"observability": {"podMonitor": monitor}}}).to_string();
        namespace.must(&["patch", "multigrescluster", "small", "--type", "merge", "-p", &patch]).await;
    };
    enable(true).await;
    let is_labeled = |monitor: &Value| monitor["metadata"]["labels"]["release"] == "prometheus";
    namespace.until("podmonitor", "small", "made", is_labeled).await;
    for patch in [
        ("merge", r#"{"spec":{"selector":{"matchLabels":{"extra":"label"}}}}"#),
        ("json", r#"[{"op":"remove","path":"/spec/podMetricsEndpoints/0"}]"#),
    ] {
        put_back(&namespace, "podmonitor", "small", patch).await;
    }
    enable(false).await;
    let gone = || async { namespace.get("podmonitor", "small").await.is_none().then_some(()) };
    eventually("the PodMonitor is gone", gone).await.unwrap();
}

/// An edited Secret does not prevent the repair of other objects of its shard.
#[tokio::test]
async fn edits_of_connection_secrets_are_reverted() {
    let namespace = small("drift-secret").await;
    let (secret, set) = ("small-app-connection", "small-app-default-0-inf-a-primary-pg");
    let edit = async |patch: &str| {
        namespace.must(&["patch", "secret", secret, "--type", "merge", "-p", patch]).await;
    };
    let edit_of_set =
        || put_back(&namespace, "statefulset", set, ("merge", r#"{"spec":{"minReadySeconds":7}}"#));
    let before = content(&namespace.get("secret", secret).await.unwrap());
    for patch in
        [r#"{"stringData":{"x":"y"}}"#, r#"{"stringData":{"host":"elsewhere"}}"#, r#"{"data":{"uri":null}}"#]
    {
        edit(patch).await;
        edit_of_set().await;
        let what = format!("put back after {patch}");
        namespace.until("secret", secret, &what, |secret| content(secret) == before).await;
    }
    // `immutable` cannot be removed again. This does not matter while the content is right.
    edit(r#"{"immutable":true}"#).await;
    edit_of_set().await;
    converged(&namespace, "small").await;
    // If the content becomes wrong, somebody must delete the Secret. The operator does not.
    let renew = async || {
        namespace.must(&["delete", "secret", secret]).await;
        namespace.until("secret", secret, "made again", |secret| content(secret) == before).await;
    };
    renew().await;
    edit(r#"{"stringData":{"host":"elsewhere"},"immutable":true}"#).await;
    let stalled = |shard: &Value| condition(shard, "Stalled") == Some(("True", "ImmutableField"));
    let stalled_shard =
        namespace.until("multishard", "small-app-default-0-inf", "its Secret differs", stalled).await;
    assert!(
        stalled_shard["status"].to_string().contains("delete it, and the operator creates it again"),
        "{stalled_shard:#}"
    );
    renew().await;
    converged(&namespace, "small").await;
}

#[tokio::test]
async fn edits_of_children_that_bypass_admission_are_reverted() {
    let namespace = small("drift-child").await;
    namespace.opt_out(true).await;
    for patch in [
        ("merge", r#"{"spec":{"multiGateway":{"replicas":3}}}"#),
        ("merge", r#"{"spec":{"multiGateway":{"resources":null}}}"#),
        ("merge", r#"{"spec":{"podLabels":{"extra":"label"}}}"#),
        ("merge", r#"{"spec":{"multiGateway":{"service":{"annotations":{"extra":"annotation"}}}}}"#),
    ] {
        put_back(&namespace, "multicell", "small-a", patch).await;
    }
}

#[tokio::test]
async fn deleted_objects_are_recreated() {
    let namespace = small("drift-deleted").await;
    for (kind, name) in [
        ("service", "small-admin"),
        ("deployment", "small-multiadmin"),
        ("statefulset", "small-etcd"),
        ("configmap", "small-app-default-0-inf-pg-hba"),
        ("pdb", "small-app-default-0-inf"),
    ] {
        let uid = namespace.get(kind, name).await.unwrap()["metadata"]["uid"].clone();
        namespace.must(&["delete", kind, name, "--wait=false"]).await;
        namespace.until(kind, name, "made again", |object| object["metadata"]["uid"] != uid).await;
    }
}

#[tokio::test]
async fn labels_of_others_are_kept() {
    let namespace = small("drift-foreign").await;
    namespace.must(&["annotate", "deployment", "small-multiadmin", "example.com/note=kept"]).await;
    namespace.must(&["label", "deployment", "small-multiadmin", "example.com/team=kept"]).await;
    // A reverted edit proves that the operator has reconciled the object in the meantime.
    put_back(&namespace, "deployment", "small-multiadmin", ("merge", r#"{"spec":{"replicas":3}}"#)).await;
    let metadata = namespace.get("deployment", "small-multiadmin").await.unwrap()["metadata"].clone();
    assert_eq!(metadata["annotations"]["example.com/note"], "kept");
    assert_eq!(metadata["labels"]["example.com/team"], "kept");
}

#[tokio::test]
async fn an_object_of_another_owner_is_not_changed() {
    let namespace = Installation::shared().await.namespace("drift-taken").await;
    namespace.must(&["create", "service", "clusterip", "small-admin", "--tcp=80"]).await;
    let before = namespace.get("service", "small-admin").await.unwrap();
    namespace.apply(SMALL).await.unwrap();
    let taken = |object: &Value| crate::samples::condition(object, "Stalled") == Some(("True", "NameTaken"));
    namespace.until("multiadmin", "small-admin", "NameTaken", taken).await;
    namespace.until("multigrescluster", "small", "NameTaken", taken).await;
    assert_eq!(namespace.get("service", "small-admin").await.unwrap(), before);
    // As soon as the name is free, the operator continues.
    namespace.must(&["delete", "service", "small-admin"]).await;
    converged(&namespace, "small").await;
}

/// Each case removes a field from the cluster and changes nothing else, so only the removal shows that the objects
/// are outdated.
#[tokio::test]
async fn fields_removed_from_a_cluster_are_removed_from_its_objects() {
    let namespace = small("drift-removed").await;
    let (cell, pool) = ("/spec/cells/templates/0/spec", "/spec/databases/templates/0/spec/pools/0/replica");
    let (gateway, service) = (("deployment", "small-multigateway-a"), ("service", "small-multigateway-a"));
    let instance = ("statefulset", "small-app-default-0-inf-a-replica-pg");
    for (at, with, without, (kind, name)) in [
        (cell, r#"{"podLabels":{"extra":"label"}}"#, "{}", gateway),
        (cell, r#"{"podAnnotations":{"a":"1"}}"#, "{}", gateway),
        (cell, r#"{"serviceAccountName":"default"}"#, "{}", gateway),
        (
            cell,
            r#"{"multiGateway":{"resources":{"requests":{"cpu":"1"},"limits":{"cpu":"3"}}}}"#,
            r#"{"multiGateway":{"resources":{"requests":{"cpu":"1"}}}}"#,
            gateway,
        ),
        (cell, r#"{"multiGateway":{"service":{"annotations":{"a":"1"}}}}"#, "{}", service),
        (
            cell,
            r#"{"multiGateway":{"service":{"type":"ClusterIP","reads":true}}}"#,
            r#"{"multiGateway":{"service":{"type":"ClusterIP","reads":false}}}"#,
            service,
        ),
        (
            "/spec/admin",
            r#"{"spec":{"placement":{"tolerations":[{"key":"a","effect":"NoExecute","tolerationSeconds":9}]}}}"#,
            r#"{"spec":{"placement":{"tolerations":[{"key":"a","effect":"NoExecute"}]}}}"#,
            ("deployment", "small-multiadmin"),
        ),
        (
            "/spec/networkPolicy",
            r#"{"enabled":true,"clients":[{"podSelector":{"matchLabels":{"app":"web"}}}]}"#,
            r#"{"enabled":true}"#,
            ("networkpolicy", "small-multigateway-a"),
        ),
        (pool, r#"{"replicas":2,"podLabels":{"extra":"label"}}"#, r#"{"replicas":2}"#, instance),
        (pool, r#"{"replicas":2,"serviceAccountName":"default"}"#, r#"{"replicas":2}"#, instance),
    ] {
        let set = async |value: &str| {
            let patch = format!(r#"[{{"op":"add","path":"{at}","value":{value}}}]"#);
            namespace.must(&["patch", "multigrescluster", "small", "--type", "json", "-p", &patch]).await;
        };
        set(without).await;
        converged(&namespace, "small").await;
        let before = desired_state(&namespace.get(kind, name).await.unwrap());
        for (value, is_back) in [(with, false), (without, true)] {
            set(value).await;
            let what = format!("as {value} asks for");
            namespace.until(kind, name, &what, |object| (desired_state(object) == before) == is_back).await;
        }
    }
}

/// The desired state of an object, without annotations of Kubernetes.
fn desired_state(object: &Value) -> Value {
    let metadata = &object["metadata"];
    let mut annotations = metadata["annotations"].clone();
    if let Some(annotations) = annotations.as_object_mut() {
        annotations.remove("deployment.kubernetes.io/revision");
    }
    let annotations = annotations.as_object().filter(|annotations| !annotations.is_empty());
    json!({ "labels": metadata["labels"], "annotations": annotations, "spec": object["spec"] })
}
