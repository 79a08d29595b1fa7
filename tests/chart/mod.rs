//! The Helm chart and the committed manifests contain the same objects as the operator's own manifests. The
//! workflows that publish them are valid.

mod kustomize;
mod monitoring;
mod release;
mod values;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::process::{Command, Output};
use std::{env, fs};

use assert_json_diff::{CompareMode, Config, assert_json_matches_no_panic};
use multigres_crds::schema::crds;
use multigres_operator::install::chart::{ChartFile, files};
use multigres_operator::install::{IMAGE, ManifestsArgs, manifests};
use serde_json::{Value, json};
use testbed::binaries::HELM;

const CHART: &str = "charts/multigres-operator";

fn repository() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

fn read(path: impl AsRef<Path>) -> String {
    fs::read_to_string(repository().join(path)).unwrap()
}

/// Writes only changed files, because other tests read them at the same time.
fn update(definitions: &Path) {
    let generated = files().unwrap();
    for entry in fs::read_dir(definitions).unwrap() {
        let file = entry.unwrap().path();
        if !generated.iter().any(|ChartFile { path, .. }| repository().join(path) == file) {
            fs::remove_file(file).unwrap();
        }
    }
    for ChartFile { path, content } in generated {
        let file = repository().join(path);
        if fs::read_to_string(&file).ok().as_ref() != Some(&content) {
            fs::create_dir_all(file.parent().unwrap()).unwrap();
            fs::write(file, content).unwrap();
        }
    }
}

/// With `UPDATE=1`, the test writes the files before it compares them.
#[test]
fn generated_files_are_up_to_date() {
    let definitions = repository().join(CHART).join("files/crds");
    if env::var_os("UPDATE").is_some() {
        update(&definitions);
    }
    let generated = files().unwrap();
    let of_definitions = |path: &PathBuf| repository().join(path).parent() == Some(definitions.as_path());
    let expected: BTreeSet<PathBuf> =
        generated.iter().map(|file| file.path.clone().into()).filter(of_definitions).collect();
    let committed: BTreeSet<PathBuf> = fs::read_dir(&definitions)
        .unwrap()
        .map(|entry| entry.unwrap().path().strip_prefix(repository()).unwrap().to_owned())
        .collect();
    assert_eq!(committed, expected);
    for ChartFile { path, content } in generated {
        assert!(read(&path) == content, "{path} is out of date: make generate");
    }
}

fn helm(args: &[&str]) -> Output {
    Command::new(HELM.path().unwrap()).args(args).current_dir(repository()).output().unwrap()
}

/// Renders the chart with these values. Returns the objects, or Helm's error message.
fn render(values: &Value) -> Result<Vec<Value>, String> {
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(&file, values.to_string()).unwrap();
    let args = [
        "template",
        "multigres-operator",
        CHART,
        "--namespace",
        "ops",
        "--kube-version",
        "1.34.0",
        "--values",
    ];
    let output = helm(&[&args[..], &[file.path().to_str().unwrap()]].concat());
    if !output.status.success() {
        return Err(String::from_utf8(output.stderr).unwrap());
    }
    let text = String::from_utf8(output.stdout).unwrap();
    let objects = serde_saphyr::from_multiple::<Value>(&text).unwrap();
    Ok(objects.into_iter().filter(|object| !object.is_null()).collect())
}

fn by_name(objects: Vec<Value>) -> BTreeMap<String, Value> {
    let name = |object: &Value| {
        let text =
            |pointer: &str| object.pointer(pointer).and_then(Value::as_str).unwrap_or_default().to_owned();
        format!("{}/{}/{}", text("/kind"), text("/metadata/namespace"), text("/metadata/name"))
    };
    objects.into_iter().map(|object| (name(&object), object)).collect()
}

/// Arguments of `manifests` with values of the chart.
fn with_values(values: &Value) -> ManifestsArgs {
    ManifestsArgs { namespace: "ops".to_owned(), values: vec![values.clone()], ..ManifestsArgs::default() }
}

/// Values of the chart, and equivalent arguments of `manifests`.
fn same_settings() -> [(Value, ManifestsArgs); 3] {
    let defaults = || with_values(&json!({}));
    let watched = ["shop", "bank"];
    let others = json!({
        "replicas": 3,
        "image": { "registry": "r.example", "repository": "operator", "tag": "v1" },
        "webhook": { "certificateSecret": "tls" },
        "extraArgs": ["--drain=7s"],
    });
    [
        (json!({}), defaults()),
        (
            json!({ "watchNamespaces": watched }),
            ManifestsArgs { watch_namespaces: watched.map(str::to_owned).into(), ..defaults() },
        ),
        (
            others,
            ManifestsArgs {
                replicas: Some(3),
                image: Some("r.example/operator:v1".to_owned()),
                certificate_secret: Some("tls".to_owned()),
                arguments: vec!["--drain=7s".to_owned()],
                ..defaults()
            },
        ),
    ]
}

/// True for objects that only `helm test` creates.
fn is_of_test(object: &Value) -> bool {
    object.pointer("/metadata/annotations/helm.sh~1hook").is_some_and(|hook| hook == "test")
}

/// Removes the labels that only charts of Helm have.
fn without_labels_of_helm(object: &mut Value) {
    if let Some(labels) = object.pointer_mut("/metadata/labels").and_then(Value::as_object_mut) {
        let of_helm =
            ["app.kubernetes.io/instance", "app.kubernetes.io/managed-by", "app.kubernetes.io/version"];
        labels.retain(|name, _| !of_helm.contains(&name.as_str()) && name != "helm.sh/chart");
    }
}

/// Asserts that `manifests` prints the objects that Helm has rendered, except for the CustomResourceDefinitions.
fn assert_same_objects(rendered: &BTreeMap<String, Value>, arguments: &ManifestsArgs) {
    let mut rendered = rendered.clone();
    rendered.retain(|_, object| !is_of_test(object) && object["kind"] != "CustomResourceDefinition");
    rendered.values_mut().for_each(without_labels_of_helm);
    // The chart does not contain the namespace, because Helm creates it.
    let printed = by_name(manifests(arguments).unwrap().split_off(1));
    assert_eq!(rendered.keys().collect::<Vec<_>>(), printed.keys().collect::<Vec<_>>(), "{arguments:?}");
    for (name, object) in printed {
        let same = assert_json_matches_no_panic(&rendered[&name], &object, Config::new(CompareMode::Strict));
        same.unwrap_or_else(|difference| panic!("{name} with {arguments:?}: {difference}"));
    }
}

#[test]
fn the_options_of_the_manifests_command_match_values_of_the_chart() {
    for (values, arguments) in same_settings() {
        assert_same_objects(&by_name(render(&values).unwrap()), &arguments);
    }
}

#[test]
fn the_chart_installs_the_definitions_and_keeps_them() {
    let mut rendered = by_name(render(&json!({})).unwrap());
    rendered.retain(|_, object| object["kind"] == "CustomResourceDefinition");
    let kept = crds().into_iter().map(|crd| {
        let mut crd = json!(crd);
        crd["metadata"]["annotations"] = json!({ "helm.sh/resource-policy": "keep" });
        crd
    });
    assert_json_diff::assert_json_eq!(rendered, by_name(kept.collect()));
}

#[test]
fn the_test_of_the_chart_uses_a_watched_namespace() {
    for (watched, namespace) in [(json!([]), "ops"), (json!(["shop", "bank"]), "shop")] {
        let mut rendered = by_name(render(&json!({ "watchNamespaces": watched })).unwrap());
        let service = rendered["Service/ops/multigres-operator"]["spec"]["selector"].clone();
        rendered.retain(|_, object| is_of_test(object));
        let of =
            |kind: &str, namespace: &str| &rendered[&format!("{kind}/{namespace}/multigres-operator-test")];
        let pod = of("Pod", "ops");
        let container = &pod["spec"]["containers"][0];
        assert_eq!(container["args"], json!(["check-admission", format!("--namespace={namespace}")]));
        assert_eq!(container["image"], IMAGE);
        for (label, value) in service.as_object().unwrap() {
            assert_ne!(&pod["metadata"]["labels"][label], value, "the Service selects the pod of the test");
        }
        // Requests of the operator are not reviewed, so the test has its own user with only this permission.
        assert_eq!(pod["spec"]["serviceAccountName"], of("ServiceAccount", "ops")["metadata"]["name"]);
        assert_eq!(of("RoleBinding", namespace)["subjects"][0]["name"], pod["spec"]["serviceAccountName"]);
        let rules = json!([{ "apiGroups": ["multigres.com"], "resources": ["multigresclusters"], "verbs": ["create"] }]);
        assert_eq!(of("Role", namespace)["rules"], rules);
        assert_eq!(rendered.len(), 4);
    }
}

#[test]
fn the_webhooks_exempt_the_configured_service_account() {
    let rendered = by_name(render(&json!({ "serviceAccount": { "name": "mine" } })).unwrap());
    for kind in ["MutatingWebhookConfiguration", "ValidatingWebhookConfiguration"] {
        for webhook in rendered[&format!("{kind}//multigres-operator")]["webhooks"].as_array().unwrap() {
            let expression = webhook["matchConditions"][0]["expression"].as_str().unwrap();
            assert!(expression.contains("'system:serviceaccount:ops:mine'"), "{expression}");
        }
    }
}

#[test]
fn helm_lint_accepts_the_chart() {
    let output = helm(&["lint", "--strict", CHART]);
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stdout));
}
