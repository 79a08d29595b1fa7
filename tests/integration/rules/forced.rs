//! Refused updates by clients that would delete an object to get their change through.

use super::*;
use crate::gitops::ask;

/// The commands of the program with the libraries of Flux and Argo CD.
const TOOLS: [&[&str]; 2] = [&["flux-force"], &["argocd-force", "client"]];

async fn uid(namespace: &Namespace<'_>, object: &Value) -> Option<Value> {
    let (kind, name) = (object["kind"].as_str().unwrap(), object["metadata"]["name"].as_str().unwrap());
    Some(namespace.get(kind, name).await?["metadata"]["uid"].take())
}

/// Stores an object with Flux and with kubectl, so that a later apply of either kind can remove its fields.
async fn store(namespace: &Namespace<'_>, mut object: Value) -> Value {
    object["metadata"]["namespace"] = namespace.name.as_str().into();
    // Another test uses the same root on that etcd.
    let object: Value =
        object.to_string().replace(".update.example.com", ".forced.example.com").parse().unwrap();
    let answer = ask(namespace.kubectl(), &["flux-apply"], std::slice::from_ref(&object)).await.remove(0);
    assert_eq!(answer.result, "created", "{answer:?}");
    namespace.apply(&object.to_string()).await.unwrap();
    object
}

/// Forces a manifest with each client. All must fail with these parts in their message, and leave the object alone.
async fn assert_survives(namespace: &Namespace<'_>, manifest: &Value, parts: &[&str]) {
    let before = uid(namespace, manifest).await.unwrap();
    let mut said = Vec::new();
    for tool in TOOLS {
        let answer = ask(namespace.kubectl(), tool, std::slice::from_ref(manifest)).await.remove(0);
        assert_eq!(uid(namespace, manifest).await.as_ref(), Some(&before), "{tool:?}: {answer:?}");
        assert_eq!(answer.result, "Error", "{tool:?}: {answer:?}");
        said.push(answer.message);
    }
    let printed = namespace.with_input(&["apply", "--force", "-f", "-"], &manifest.to_string()).await;
    assert_eq!(uid(namespace, manifest).await, Some(before), "kubectl: {printed:?}");
    said.push(printed.unwrap_err());
    for message in said {
        assert!(parts.iter().all(|part| message.contains(part)), "{parts:?}: {message}");
    }
}

/// Forces the first refused case of each rule that was not `tried` yet.
async fn force(
    namespace: &Namespace<'_>,
    before: &Value,
    cases: &[Case],
    tried: &mut BTreeSet<&'static str>,
) {
    for (rule, edit, causes) in cases.iter().filter(|(.., causes)| !causes.is_empty()) {
        if tried.insert(*rule) {
            eprintln!("{rule} {causes:?}");
            let lines: Vec<String> = causes.iter().map(|(_, field, _)| format!("\n{field}: ")).collect();
            let lines: Vec<&str> = lines.iter().map(String::as_str).collect();
            assert_survives(namespace, &edited(before.clone(), *edit), &lines).await;
        }
    }
}

#[tokio::test]
async fn no_rule_of_updates_makes_a_client_delete_a_cluster() {
    let (installation, mut tried) = (Installation::shared().await, BTreeSet::new());
    let namespace = installation.namespace("forced-rules").await;
    update::create_volumes(&namespace, (0..update::CASES.len()).map(|index| format!("stored-{index}"))).await;
    for (index, (stored, cases)) in update::CASES.iter().enumerate() {
        let before = store(&namespace, edited(sound_as(&format!("stored-{index}")), *stored)).await;
        force(&namespace, &before, cases, &mut tried).await;
    }

    let namespace = installation.namespace("forced-stored").await;
    namespace.opt_out(true).await;
    let before = store(&namespace, units::stored()).await;
    namespace.opt_out(false).await;
    force(&namespace, &before, units::STORED, &mut tried).await;

    // The cluster gets a cell whose MultiCell exists, and belongs to another cluster.
    let namespace = installation.namespace("forced-adoption").await;
    let before = store(&namespace, sound_as("alone")).await;
    let mut foreign = children::sound(children::CELL);
    (foreign["metadata"]["name"], foreign["spec"]["cluster"]) = (json!("alone-zone-c"), json!("elsewhere"));
    namespace.resource(children::CELL.1).create(&foreign).await.allowed();
    let add: fn(&mut Value) =
        |c| push(&mut c["spec"]["cells"]["templates"], json!({"name": "zone-c", "spec": {}}));
    let (clusters, patch) =
        (namespace.clusters().dry_run(), json!({"spec": edited(before.clone(), add)["spec"]}));
    let is_known = || async { (!clusters.merge("alone", patch.clone()).await.is_allowed()).then_some(()) };
    eventually("admission knows of the child", is_known).await.unwrap();
    force(&namespace, &before, &[("U10", add, &[("", "spec.cells.templates[2].name", "")])], &mut tried)
        .await;

    // No member of its etcd has started.
    let mut etcd = children::sound(children::ETCD);
    etcd["spec"]["pods"]["internalTlsSecretRef"] = json!({"name": "alone-internal-tls"});
    namespace.resource(children::ETCD.1).create(&etcd).await.allowed();
    let grow: fn(&mut Value) = |c| topology(c)["managedSpec"] = json!({"replicas": 5});
    let patch = json!({"spec": edited(before.clone(), grow)["spec"]});
    let is_known = || async { (!clusters.merge("alone", patch.clone()).await.is_allowed()).then_some(()) };
    eventually("admission knows of the etcd", is_known).await.unwrap();
    let causes: &'static [_] = &[("", "spec.globalTopoServer.managedSpec.replicas", "")];
    force(&namespace, &before, &[("U03", grow, causes)], &mut tried).await;

    for rule in multigres_webhooks::rules::RULES.iter().filter(|rule| rule.id.starts_with('U')) {
        assert!(tried.contains(rule.id), "{} was not forced", rule.id);
    }
}

#[tokio::test]
async fn no_invalid_value_makes_a_client_delete_a_cluster() {
    type Mistake = (fn(&mut Value), &'static [&'static str]);
    const MISTAKES: [Mistake; 6] = [
        (
            |c| database(c, 0)["spec"]["postgresql"] = json!({"parameters": {"work_mme": "8MB"}}),
            &["did you mean \"work_mem\"?"],
        ),
        (|c| c["spec"]["imagePullPolicy"] = json!("Sometimes"), &["spec.imagePullPolicy"]),
        (
            |c| {
                cell(c)["spec"]["multiGateway"]["replicas"] = json!(101);
                entries(c)[1]["cell"] = json!("zone-bb");
            },
            &["multiGateway.replicas", "pools[1].cell"],
        ),
        (|c| entries(c)[1]["cell"] = json!("it is immutable"), &["pools[1].cell"]),
        (|c| c["metadata"]["labels"] = json!({"team": "two words"}), &["metadata.labels"]),
        (|c| c["spec"]["restartedAt"] = json!("2026-01-02T03:04:05Z"), &["multigres.com/approve"]),
    ];
    let namespace = Installation::shared().await.namespace("forced-values").await;
    let guarded = edited(sound(), |c| {
        c["spec"]["paused"] = json!(false);
        c["spec"]["changes"] = json!({"approval": "Disruptive"});
    });
    let before = store(&namespace, guarded).await;
    for (edit, parts) in MISTAKES {
        assert_survives(&namespace, &edited(before.clone(), edit), parts).await;
    }
}

/// The API server refuses an unknown field before it calls a webhook.
#[tokio::test]
async fn only_kubectl_deletes_for_an_unknown_field_and_no_protected_cluster() {
    let namespace = Installation::shared().await.namespace("forced-fields").await;
    let before = store(&namespace, sound()).await;
    let (first, mistyped) =
        (uid(&namespace, &before).await, edited(before, |c| c["spec"]["pasued"] = json!(true)));
    for tool in TOOLS {
        let answer = ask(namespace.kubectl(), tool, std::slice::from_ref(&mistyped)).await;
        assert_eq!(uid(&namespace, &mistyped).await, first, "{tool:?}: {answer:?}");
    }
    namespace.clusters().merge("sound", json!({"spec": {"deletionProtection": true}})).await.allowed();
    let printed = namespace.with_input(&["apply", "--force", "-f", "-"], &mistyped.to_string()).await;
    assert!(printed.as_ref().is_err_and(|it| it.contains("is protected from deletion")), "{printed:?}");
    assert_eq!(uid(&namespace, &mistyped).await, first);
}

/// Without admission, the same steps delete a cluster. So the other tests can fail.
#[tokio::test]
async fn each_tool_deletes_what_the_api_server_itself_refuses() {
    let namespace = Installation::shared().await.namespace("forced-opt-out").await;
    namespace.opt_out(true).await;
    for (index, tool) in TOOLS.into_iter().enumerate() {
        let before = store(&namespace, sound_as(&format!("unguarded-{index}"))).await;
        let first = uid(&namespace, &before).await;
        let invalid = edited(before, |c| c["spec"]["imagePullPolicy"] = json!("Sometimes"));
        let answer = ask(namespace.kubectl(), tool, std::slice::from_ref(&invalid)).await;
        assert_ne!(uid(&namespace, &invalid).await, first, "{tool:?}: {answer:?}");
    }
}
