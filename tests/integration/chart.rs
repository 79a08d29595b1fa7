//! The chart is installed, upgraded, rolled back and removed with Helm on a control plane.

use std::path::Path;
use std::process::Command;

use multigres_crds::kind::Kind;
use serde_json::json;
use testbed::binaries::HELM;
use testbed::{ControlPlane, Kubectl, Options};

use crate::samples::PROPOSAL;

const CHART: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/charts/multigres-operator");
const NAMESPACE: &str = "multigres-system";
const DEFINITIONS: usize = Kind::ALL.len();

/// Starts a control plane without the operator, and returns it with Helm.
async fn start() -> (ControlPlane, Kubectl) {
    let options = Options { controllers: false, ..Options::default() };
    let control_plane = ControlPlane::start(options).await.unwrap();
    let helm = control_plane.kubectl().with_program(&HELM);
    (control_plane, helm)
}

async fn definitions(control_plane: &ControlPlane) -> usize {
    let names = control_plane.kubectl().must(["get", "crds", "-o", "name"]).await.unwrap();
    names.lines().filter(|name| name.ends_with(".multigres.com")).count()
}

async fn replicas(control_plane: &ControlPlane) -> String {
    let get = ["-n", NAMESPACE, "get", "deployment", "multigres-operator", "-o", "jsonpath={.spec.replicas}"];
    control_plane.kubectl().must(get).await.unwrap()
}

#[tokio::test]
async fn the_chart_can_be_installed_upgraded_rolled_back_and_removed() {
    let (control_plane, helm) = start().await;
    let release = ["multigres-operator", CHART, "--namespace", NAMESPACE];
    let with = |command: &[&'static str], more: &[&'static str]| [command, &release[..], more].concat();
    helm.must(with(&["install"], &["--create-namespace"])).await.unwrap();
    assert_eq!(
        (definitions(&control_plane).await, replicas(&control_plane).await.as_str()),
        (DEFINITIONS, "2")
    );
    // The `caBundle`, which the operator injects, is kept by an upgrade.
    let kubectl = control_plane.kubectl();
    let bundle =
        json!([{ "op": "add", "path": "/webhooks/0/clientConfig/caBundle", "value": "Cg==" }]).to_string();
    let webhooks = ["validatingwebhookconfiguration", "multigres-operator"];
    let patch = [&["patch"], &webhooks[..], &["--type=json", "-p", &bundle]].concat();
    kubectl.must(patch).await.unwrap();
    // A definition of an older version is upgraded.
    let older = json!([{ "op": "remove", "path": "/spec/versions/0/schema/openAPIV3Schema/properties/spec/properties/paused" }]);
    let older = older.to_string();
    kubectl.must(["patch", "crd", "multishards.multigres.com", "--type=json", "-p", &older]).await.unwrap();

    // Helm 4 changes a field that kubectl has written only with this option.
    helm.must(with(&["upgrade"], &["--set", "replicas=3", "--force-conflicts"])).await.unwrap();
    assert_eq!(replicas(&control_plane).await, "3");
    let get = [&["get"], &webhooks[..], &["-o", "jsonpath={.webhooks[0].clientConfig.caBundle}"]].concat();
    assert_eq!(kubectl.must(get).await.unwrap(), "Cg==");
    // The command of UPGRADING.md changes the image, and keeps the other values.
    helm.must(with(&["upgrade"], &["--reset-then-reuse-values", "--set-string", "image.tag=1234567"]))
        .await
        .unwrap();
    let image = "jsonpath={.spec.replicas} {.spec.template.spec.containers[0].image}";
    let get = ["-n", NAMESPACE, "get", "deployment", "multigres-operator", "-o", image];
    assert_eq!(kubectl.must(get).await.unwrap(), "3 multigres-operator:1234567");
    helm.must(["rollback", "multigres-operator", "1", "--namespace", NAMESPACE]).await.unwrap();
    assert_eq!(replicas(&control_plane).await, "2");
    helm.must(["uninstall", "multigres-operator", "--namespace", NAMESPACE]).await.unwrap();
    assert_eq!(
        definitions(&control_plane).await,
        DEFINITIONS,
        "the definitions stay, and all clusters with them"
    );
    let left = kubectl
        .must([
            "-n",
            NAMESPACE,
            "get",
            "deployments,services,serviceaccounts,validatingadmissionpolicies",
            "-o",
            "name",
        ])
        .await;
    assert!(!left.unwrap().contains("multigres-operator"));
    // The next installation adopts the remaining CRDs.
    helm.must(with(&["install"], &[])).await.unwrap();
}

#[tokio::test]
async fn the_definitions_of_the_go_operator_are_not_replaced() {
    let (control_plane, helm) = start().await;
    let cells =
        json!({"type": "array", "items": {"type": "object", "x-kubernetes-preserve-unknown-fields": true}});
    let schema =
        json!({"type": "object", "properties": {"spec": {"type": "object", "properties": {"cells": cells}}}});
    let definition = json!({
        "apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
        "metadata": {"name": "multigresclusters.multigres.com"},
        "spec": {
            "group": "multigres.com", "scope": "Namespaced",
            "names": {"kind": "MultigresCluster", "plural": "multigresclusters"},
            "versions": [{"name": "v1alpha1", "served": true, "storage": true, "schema": {"openAPIV3Schema": schema}}],
        },
    });
    control_plane.kubectl().must_with_stdin(["create", "-f", "-"], &definition.to_string()).await.unwrap();
    let error = helm.must(["install", "multigres-operator", CHART, "--take-ownership"]).await.unwrap_err();
    assert!(
        format!("{error:#}").contains("the Go operator of the Multigres project has installed"),
        "{error:#}"
    );
    assert_eq!(definitions(&control_plane).await, 1);
}

/// The chart of the first release has its CRDs in Helm's directory `crds/`, so Helm does not own them.
#[tokio::test]
async fn upgrading_an_earlier_chart_keeps_the_clusters() {
    const EXPORT: &str = r#"set -o pipefail; git archive 2c2692a:charts/multigres-operator | tar -x -C "$0""#;
    let directory = tempfile::tempdir().unwrap();
    let earlier = directory.path().to_str().unwrap();
    let mut export = Command::new("bash");
    let exported =
        export.args(["-c", EXPORT, earlier]).current_dir(env!("CARGO_MANIFEST_DIR")).output().unwrap();
    assert!(exported.status.success(), "this test needs the history of the repository: {exported:?}");
    let (control_plane, helm) = start().await;
    let kubectl = control_plane.kubectl();
    // No operator runs, so reviews would fail.
    kubectl.must(["create", "namespace", "multigres"]).await.unwrap();
    kubectl.must(["label", "namespace", "multigres", "multigres.com/admission=disabled"]).await.unwrap();
    let release = ["--namespace", NAMESPACE];
    let install = ["install", "multigres-operator", earlier, "--create-namespace"];
    helm.must([&install[..], &release].concat()).await.unwrap();
    kubectl.must_with_stdin(["apply", "-f", "-"], PROPOSAL).await.unwrap();
    let spec = ["get", "multigresclusters", "--all-namespaces", "-o", "jsonpath={.items[*].spec}"];
    let before = kubectl.must(spec).await.unwrap();
    assert!(before.contains("globalTopoServer"), "{before}");

    let upgrade = [&["upgrade", "multigres-operator", CHART], &release[..]].concat();
    let refused = helm.run(&upgrade).await.unwrap();
    assert!(
        !refused.status.success() && refused.stderr.contains("invalid ownership metadata"),
        "{}",
        refused.stderr
    );
    helm.must([&upgrade[..], &["--take-ownership"]].concat()).await.unwrap();
    assert_eq!(definitions(&control_plane).await, DEFINITIONS);
    assert_eq!(kubectl.must(spec).await.unwrap(), before);
    let newer = "jsonpath={.spec.versions[0].schema.openAPIV3Schema.properties.spec.properties.workloadRevision.type}";
    let field = kubectl.must(["get", "crd", "multigresclusters.multigres.com", "-o", newer]).await.unwrap();
    assert_eq!(field, "integer");
}

#[tokio::test]
async fn kubectl_applies_the_committed_and_the_rendered_manifests() {
    let (control_plane, helm) = start().await;
    let kubectl = control_plane.kubectl();
    let install = Path::new(env!("CARGO_MANIFEST_DIR")).join("deploy/install.yaml");
    kubectl.must(["apply", "--server-side", "-f", install.to_str().unwrap()]).await.unwrap();
    assert_eq!(
        (definitions(&control_plane).await, replicas(&control_plane).await.as_str()),
        (DEFINITIONS, "2")
    );
    // This build of Helm assumes a wrong version of Kubernetes, so name one.
    let print =
        ["template", "multigres-operator", CHART, "--namespace", NAMESPACE, "--kube-version", "1.34.0"];
    let printed = helm.must([&print[..], &["--skip-tests", "--set", "replicas=3"]].concat()).await.unwrap();
    kubectl.must_with_stdin(["apply", "--server-side", "-f", "-"], &printed).await.unwrap();
    assert_eq!(replicas(&control_plane).await, "3");
}

/// The CRDs of the Prometheus operator, with the fields that the chart uses.
const MONITORING: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/chart/monitoring-crds.yaml");

#[tokio::test]
async fn the_monitoring_objects_have_no_unknown_fields() {
    let (control_plane, helm) = start().await;
    let kubectl = control_plane.kubectl();
    kubectl.must(["create", "-f", MONITORING]).await.unwrap();
    kubectl.must(["wait", "--for=condition=Established", "-f", MONITORING, "--timeout=60s"]).await.unwrap();
    kubectl.must(["create", "namespace", NAMESPACE]).await.unwrap();
    let release = ["multigres-operator", CHART, "--namespace", NAMESPACE];
    let monitoring = ["podMonitor", "clusterPodMonitor", "prometheusRule", "dashboard"];
    let monitoring = monitoring.map(|part| format!("--set=monitoring.{part}.enabled=true"));
    let with = |command: &'static str| {
        let arguments = [command].into_iter().chain(release).map(str::to_owned);
        arguments.chain(monitoring.clone()).collect::<Vec<_>>()
    };
    let offline = ["--skip-tests", "--kube-version=1.34.0"].map(str::to_owned);
    let manifests = helm.must([with("template"), offline.to_vec()].concat()).await.unwrap();
    let strict = ["create", "--dry-run=server", "--validate=strict", "-f", "-"];
    kubectl.must_with_stdin(strict, &manifests).await.unwrap();
    let mistyped = kubectl.run_with_stdin(strict, &manifests.replace("honorLabels", "honourLabels")).await;
    let refused = mistyped.unwrap().stderr;
    assert!(refused.contains("unknown field") && refused.contains("honourLabels"), "{refused}");

    helm.must(with("install")).await.unwrap();
    let kinds = ["-n", NAMESPACE, "get", "podmonitors,prometheusrules", "-o", "name"];
    let made = kubectl.must(kinds).await.unwrap();
    assert_eq!(made.lines().count(), 3, "{made}");
}
