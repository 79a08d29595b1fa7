//! Changes that wait for approval or for their window, with kubectl, the plugin, Argo CD and Flux.

use k8s_openapi::jiff::{SignedDuration, Timestamp};
use multigres_crds::labels::APPROVE;
use serde_json::{Value, json};

use super::Person;
use crate::gitops::ask;
use crate::installation::{Installation, Namespace, binary};
use crate::samples::{SMALL, condition, converged};

const RESTART: &str = "app: 3 pods restart one at a time, primary last";

fn manifest(namespace: &Namespace<'_>, changes: &Value, wal_buffers: &str) -> Value {
    let mut cluster: Value = serde_saphyr::from_str(SMALL).unwrap();
    cluster["metadata"]["namespace"] = json!(namespace.name);
    cluster["spec"]["changes"] = changes.clone();
    cluster["spec"]["databases"]["postgresql"] = json!({"parameters": {"wal_buffers": wal_buffers}});
    cluster
}

/// Applies a manifest with a tool. Fails with the message of a refusal.
async fn apply(namespace: &Namespace<'_>, tool: &[&str], manifest: &Value) -> Result<(), String> {
    if tool == ["kubectl"] {
        return namespace.apply(&manifest.to_string()).await.map(drop);
    }
    let answer = ask(namespace.kubectl(), tool, std::slice::from_ref(manifest)).await.remove(0);
    if answer.result == "Error" { Err(answer.message) } else { Ok(()) }
}

/// The id of the plan that a refusal names.
fn id(refusal: &str) -> &str {
    let (_, rest) = refusal.split_once(&format!("{APPROVE}: ")).unwrap_or_else(|| panic!("{refusal}"));
    rest.split(|c: char| !c.is_ascii_alphanumeric()).find(|word| !word.is_empty()).unwrap()
}

#[tokio::test]
async fn every_tool_needs_the_id_that_validate_prints() {
    let changes = json!({"approval": "Disruptive"});
    for tool in [&["kubectl"][..], &["argocd-sync", "client"], &["argocd-sync", "server"], &["flux-apply"]] {
        let namespace = Installation::shared().await.namespace("approval").await;
        let [old, mut new, mut other] = ["4MB", "8MB", "16MB"].map(|size| {
            let mut cluster = manifest(&namespace, &changes, size);
            cluster["spec"]["paused"] = json!(true);
            cluster
        });
        apply(&namespace, tool, &old).await.unwrap();
        let refusal = apply(&namespace, tool, &new).await.unwrap_err();
        assert!(
            refusal.contains("this change needs approval") && refusal.contains(RESTART),
            "{tool:?}: {refusal}"
        );

        let person = Person::of(&namespace);
        let files = [person.file("new.json", &new.to_string()), person.file("old.json", &old.to_string())];
        let mut validate = binary();
        validate.args(["validate", "-f", files[0], "--old", files[1]]).current_dir(person.plugin.directory());
        let offline = String::from_utf8(validate.output().unwrap().stdout).unwrap();
        assert_eq!(id(&offline), id(&refusal), "{tool:?}");

        for cluster in [&mut new, &mut other] {
            cluster["metadata"]["annotations"] = json!({APPROVE: id(&refusal)});
        }
        let refusal = apply(&namespace, tool, &other).await.unwrap_err();
        assert!(refusal.contains("approves another change"), "{tool:?}: {refusal}");
        // Tools apply a manifest again and again.
        for _ in 0..2 {
            apply(&namespace, tool, &new).await.unwrap();
        }
        let refusal = apply(&namespace, tool, &other).await.unwrap_err();
        assert!(refusal.contains("this change needs approval"), "{tool:?}: {refusal}");
    }
}

#[tokio::test]
async fn the_plugin_restarts_only_with_approval() {
    let namespace = Installation::shared().await.namespace("approval-restart").await;
    namespace
        .apply(&manifest(&namespace, &json!({"approval": "Disruptive"}), "4MB").to_string())
        .await
        .unwrap();
    let person = Person::of(&namespace);
    person.fails(&["restart", "small"], "add --approve");
    assert!(person.must(&["restart", "small", "--approve"]).contains(RESTART));
}

/// A daily window that begins at this time.
fn window(start: Timestamp) -> Value {
    json!({"windows": [{"cron": start.strftime("%M %H * * *").to_string(), "duration": "1h"}]})
}

async fn buffers_are(namespace: &Namespace<'_>, size: &str) -> Value {
    let has_it = |shard: &Value| shard["spec"]["parameters"]["wal_buffers"] == size;
    namespace.until("multishard", "small-app-default-0-inf", size, has_it).await
}

async fn waiting(namespace: &Namespace<'_>) -> Value {
    let waits = |cluster: &Value| {
        cluster["status"]["observedGeneration"] == cluster["metadata"]["generation"]
            && condition(cluster, "ChangesWaiting") == Some(("True", "AwaitingWindow"))
    };
    namespace.until("multigrescluster", "small", "waiting", waits).await
}

#[tokio::test]
async fn a_restart_waits_for_its_window_or_for_the_command() {
    let namespace = Installation::shared().await.namespace("window").await;
    let (person, later) = (Person::of(&namespace), window(Timestamp::now() + SignedDuration::from_hours(12)));
    namespace.apply(&manifest(&namespace, &later, "4MB").to_string()).await.unwrap();
    converged(&namespace, "small").await;
    assert!(person.must(&["proceed", "small"]).contains("nothing waits"));
    let before = buffers_are(&namespace, "4MB").await;

    let output = namespace.apply(&manifest(&namespace, &later, "8MB").to_string()).await.unwrap();
    assert!(output.contains(RESTART) && output.contains("this change waits for the window of"), "{output}");
    let cluster = waiting(&namespace).await;
    assert!(cluster["status"]["changes"]["waiting"][0].as_str().unwrap().starts_with(RESTART), "{cluster:#}");
    assert_eq!(condition(&cluster, "Progressing"), Some(("False", "AwaitingWindow")));
    assert_eq!(buffers_are(&namespace, "4MB").await["spec"], before["spec"]);
    assert!(person.must(&["status", "small"]).contains("A change waits for the window of"));

    assert!(person.must(&["proceed", "small"]).contains(RESTART));
    buffers_are(&namespace, "8MB").await;
    let has_begun = |cluster: &Value| condition(cluster, "ChangesWaiting").is_none();
    namespace.until("multigrescluster", "small", "begun", has_begun).await;

    // The command has no effect on the next change. That one begins when a window opens.
    namespace.apply(&manifest(&namespace, &later, "16MB").to_string()).await.unwrap();
    waiting(&namespace).await;
    let start = Timestamp::from_second((Timestamp::now().as_second() + 5) / 60 * 60 + 60).unwrap();
    namespace.apply(&manifest(&namespace, &window(start), "16MB").to_string()).await.unwrap();
    tokio::time::sleep(Timestamp::now().duration_until(start).try_into().unwrap_or_default()).await;
    buffers_are(&namespace, "16MB").await;
}
