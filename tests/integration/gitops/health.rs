//! Health of objects according to kstatus, and to Argo CD with the script in `docs/argocd`.

use std::path::{Path, PathBuf};
use std::{env, fs};

use multigres_crds::kind::Kind;
use multigres_operator::yaml;
use serde_json::{Value, json};

use super::states::{self, State};
use super::{Answer, ask};
use crate::installation::{Installation, Namespace};
use crate::samples::{SMALL, condition};

fn folder() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("docs/argocd")
}

fn script() -> String {
    fs::read_to_string(folder().join("health.lua")).unwrap()
}

/// Health of objects according to kstatus and Argo CD.
async fn healths(objects: &[Value]) -> Vec<(Answer, Answer)> {
    let kubectl = Installation::shared().await.control_plane.kubectl();
    let script = folder().join("health.lua");
    let kstatus = ask(kubectl.clone(), &["kstatus"], objects).await;
    let argo_cd = ask(kubectl, &["argocd-health", script.to_str().unwrap()], objects).await;
    kstatus.into_iter().zip(argo_cd).collect()
}

#[tokio::test]
async fn every_state_has_the_expected_health() {
    let states = states::all();
    let objects: Vec<Value> = states.iter().map(|state| state.object.clone()).collect();
    let mut answers = healths(&objects).await.into_iter();
    for state in &states {
        let (kstatus, argo_cd) = answers.next().unwrap();
        let results = (kstatus.result.as_str(), argo_cd.result.as_str());
        assert_eq!(
            results,
            (state.kstatus, state.argo_cd),
            "{}: {argo_cd:?}\n{:#}",
            state.name,
            state.object
        );
        assert_ne!(argo_cd.message, "", "{}", state.name);
    }
}

/// Test cases of the script in the format of Argo CD, made from the states in `states.rs`.
async fn cases() -> Vec<(PathBuf, String)> {
    let states = states::all();
    let objects: Vec<Value> = states.iter().map(|state| state.object.clone()).collect();
    let answers = healths(&objects).await;
    let input = |state: &State| format!("testdata/{}.yaml", state.name);
    let case = |(state, (_, argo_cd)): (&State, &(Answer, Answer))| {
        let health = json!({ "status": argo_cd.result, "message": argo_cd.message });
        json!({ "healthStatus": health, "inputPath": input(state) })
    };
    let cases: Vec<Value> = states.iter().zip(&answers).map(case).collect();
    let mut files = vec![("health_test.yaml".into(), written(&json!({ "tests": cases })))];
    // The health depends only on the status. Argo CD's own test cases omit long specs too.
    let without_spec = |mut object: Value| {
        object.as_object_mut().unwrap().remove("spec").unwrap();
        object
    };
    files
        .extend(states.into_iter().map(|state| (input(&state).into(), written(&without_spec(state.object)))));
    files
}

/// Settings that add the script to Argo CD.
fn settings() -> String {
    let key = |kind| format!("resource.customizations.health.multigres.com_{kind}");
    let data: serde_json::Map<String, Value> =
        Kind::ALL.map(Kind::as_str).into_iter().map(|kind| (key(kind), script().into())).collect();
    written(&json!({ "data": data }))
}

fn written(value: &Value) -> String {
    let mut out = Vec::new();
    yaml::write(std::slice::from_ref(value), &mut out).unwrap();
    String::from_utf8(out).unwrap()
}

/// With `UPDATE=1`, the test writes the files before it compares them.
#[tokio::test]
async fn documentation_is_up_to_date() {
    let mut files = cases().await;
    files.push(("argocd-cm.yaml".into(), settings()));
    let update = env::var_os("UPDATE").is_some();
    if update {
        let _ = fs::remove_dir_all(folder().join("testdata"));
        fs::create_dir_all(folder().join("testdata")).unwrap();
    }
    for (path, content) in &files {
        let file = folder().join(path);
        if update {
            fs::write(&file, content).unwrap();
        }
        let committed = fs::read_to_string(&file).unwrap_or_default();
        assert!(committed == *content, "docs/argocd/{} is out of date: make generate", path.display());
    }
    let count = fs::read_dir(folder().join("testdata")).unwrap().count();
    assert_eq!(count, states::all().len(), "docs/argocd/testdata has files that no state is in");
}

/// The test follows the steps in `docs/gitops.md`.
#[tokio::test]
async fn the_health_script_can_be_added_to_argo_cd() {
    let namespace = Installation::shared().await.namespace("argocd").await;
    namespace
        .must(&["create", "configmap", "argocd-cm", "--from-literal=url=https://argocd.example.com"])
        .await;
    let file = folder().join("argocd-cm.yaml");
    namespace.must(&["patch", "configmap", "argocd-cm", "--patch-file", file.to_str().unwrap()]).await;
    let settings = namespace.get("configmap", "argocd-cm").await.unwrap();
    assert_eq!(settings["data"]["url"], "https://argocd.example.com");
    for kind in Kind::ALL.map(Kind::as_str) {
        let key = format!("resource.customizations.health.multigres.com_{kind}");
        assert_eq!(settings["data"][key], script());
    }
}

async fn healths_in(namespace: &Namespace<'_>, kinds: &str) -> Vec<(String, String, String)> {
    let list: Value = serde_json::from_str(&namespace.must(&["get", kinds, "-o", "json"]).await).unwrap();
    let objects = list["items"].as_array().unwrap();
    let answers = healths(objects).await.into_iter().zip(objects);
    answers
        .map(|((kstatus, argo_cd), object)| {
            (object["kind"].as_str().unwrap().to_owned(), kstatus.result, argo_cd.result)
        })
        .collect()
}

/// Health of the only cluster in a namespace according to each tool.
async fn health_in(namespace: &Namespace<'_>) -> (String, String) {
    let (_, kstatus, argo_cd) = healths_in(namespace, "multigrescluster").await.remove(0);
    (kstatus, argo_cd)
}

fn expected(kstatus: &str, argo_cd: &str) -> (String, String) {
    (kstatus.to_owned(), argo_cd.to_owned())
}

/// The objects come from the API server, from their creation to their deletion.
#[tokio::test]
async fn real_objects_have_the_expected_health() {
    let namespace = Installation::shared().await.namespace("health").await;
    let without_databases = SMALL.split("  databases:").next().unwrap();
    // The response to the creation contains the object before the operator has reconciled it.
    let created =
        namespace.with_input(&["create", "-o", "json", "-f", "-"], without_databases).await.unwrap();
    let created: Value = serde_json::Deserializer::from_str(&created).into_iter().next().unwrap().unwrap();
    let (kstatus, argo_cd) = healths(&[created]).await.remove(0);
    assert_eq!((kstatus.result, argo_cd.result), expected("InProgress", "Progressing"));

    let is = |type_, status, reason| move |object: &Value| condition(object, type_) == Some((status, reason));
    namespace.until("multigrescluster", "small", "ready", is("Ready", "True", "Ready")).await;
    for (kind, kstatus, argo_cd) in healths_in(&namespace, "multigres").await {
        // Without a database, an orchestrator never becomes ready.
        let idle = kind == "MultiOrch";
        let (status, health) = if idle { ("InProgress", "Progressing") } else { ("Current", "Healthy") };
        assert_eq!((kstatus.as_str(), argo_cd.as_str()), (status, health), "{kind}");
    }

    let pause = |paused| format!(r#"{{"spec":{{"paused":{paused}}}}}"#);
    namespace.must(&["patch", "multigrescluster", "small", "--type=merge", "-p", &pause(true)]).await;
    // The cluster is ready only after its children have reported that they are paused.
    let paused =
        |object: &Value| is("Paused", "True", "Paused")(object) && is("Ready", "True", "Ready")(object);
    namespace.until("multigrescluster", "small", "paused", paused).await;
    assert_eq!(health_in(&namespace).await, expected("Current", "Suspended"));
    namespace.must(&["patch", "multigrescluster", "small", "--type=merge", "-p", &pause(false)]).await;

    let sleep = |sleeps| format!(r#"{{"spec":{{"hibernated":{sleeps}}}}}"#);
    namespace.must(&["patch", "multigrescluster", "small", "--type=merge", "-p", &sleep(true)]).await;
    namespace.until("multigrescluster", "small", "hibernated", is("Hibernated", "True", "Stopped")).await;
    assert_eq!(health_in(&namespace).await, expected("Current", "Healthy"));

    let hold = r#"{"metadata":{"finalizers":["example.com/hold"]}}"#;
    namespace.must(&["patch", "multigrescluster", "small", "--type=merge", "-p", hold]).await;
    namespace.must(&["delete", "multigrescluster", "small", "--wait=false"]).await;
    assert_eq!(health_in(&namespace).await, expected("Terminating", "Progressing"));
    let release = r#"{"metadata":{"finalizers":null}}"#;
    namespace.must(&["patch", "multigrescluster", "small", "--type=merge", "-p", release]).await;
}

#[tokio::test]
async fn a_stalled_cluster_is_degraded() {
    let namespace = Installation::shared().await.namespace("health-stalled").await;
    namespace.must(&["create", "service", "clusterip", "small-admin", "--tcp=80"]).await;
    namespace.apply(SMALL).await.unwrap();
    let taken = |object: &Value| condition(object, "Stalled") == Some(("True", "NameTaken"));
    for (kind, name) in [("multiadmin", "small-admin"), ("multigrescluster", "small")] {
        let object = namespace.until(kind, name, "NameTaken", taken).await;
        let (kstatus, argo_cd) = healths(&[object]).await.remove(0);
        assert_eq!((kstatus.result, argo_cd.result), expected("Failed", "Degraded"), "{kind}");
        assert!(argo_cd.message.starts_with("NameTaken: "), "{}", argo_cd.message);
    }
}
