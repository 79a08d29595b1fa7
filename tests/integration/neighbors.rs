//! Another installation of the operator, and CRDs of another version.

use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;
use kube::api::{Api, PostParams};
use serde_json::{Value, json};
use testbed::Options;

use crate::installation::{Installation, NAMESPACE, OPERATOR, Ports, Replica, binary, eventually, get};
use crate::leadership::holder;
use crate::rules::sound;
use crate::samples::SMALL;

const OTHER: &str = "other-system";

async fn waits_at(ports: Ports, gate: &str) {
    let closed = || async {
        let answer = get(ports.ops, "/readyz").await.ok()?;
        (answer.contains("not ready") && answer.contains(gate)).then_some(())
    };
    eventually(&format!("it waits at the gate {gate}"), closed).await.unwrap();
}

async fn until_ready(ports: Ports) {
    let ready = || async { get(ports.ops, "/readyz").await.ok().filter(|answer| answer.contains("200 OK")) };
    eventually("it is ready", ready).await.unwrap();
}

async fn until_logged(log: &std::path::Path, text: &str) {
    let is_reported =
        || async { std::fs::read_to_string(log).is_ok_and(|log| log.contains(text)).then_some(()) };
    eventually(&format!("the log tells: {text}"), is_reported).await.unwrap();
}

async fn configurations(installation: &Installation) -> String {
    let kinds = "mutatingwebhookconfigurations,validatingwebhookconfigurations";
    installation.control_plane.kubectl().must(["get", kinds, "-o", "json"]).await.unwrap()
}

/// The manifests of a second installation in another namespace.
fn other_manifests(ports: Ports) -> Vec<Value> {
    let url = format!("https://127.0.0.1:{}", ports.admission);
    let output = binary().args(["manifests", "--namespace", OTHER, "--webhook-url", &url]).output().unwrap();
    serde_saphyr::from_multiple(&String::from_utf8(output.stdout).unwrap()).unwrap()
}

async fn apply(installation: &Installation, objects: &[Value]) {
    let list = json!({ "apiVersion": "v1", "kind": "List", "items": objects }).to_string();
    installation.control_plane.kubectl().must_with_stdin(["apply", "-f", "-"], &list).await.unwrap();
}

#[tokio::test]
async fn a_second_installation_does_nothing() {
    let options = Options { controllers: false, ..Options::default() };
    let installation = Installation::start(options).await.unwrap();
    let leads = || async { Some(holder(&installation).await).filter(|holder| !holder.is_empty()) };
    eventually("the first one leads", leads).await.unwrap();
    let before = configurations(&installation).await;

    // Install only the permissions of the second installation, without its webhooks.
    let kubeconfig =
        installation.control_plane.service_account_kubeconfig(OTHER, "multigres-operator").await.unwrap();
    let ports = Ports::free().unwrap();
    let (webhooks, mut rights): (Vec<Value>, Vec<Value>) = other_manifests(ports)
        .into_iter()
        .partition(|object| object["kind"].as_str().unwrap().contains("Webhook"));
    for right in &mut rights {
        if right["kind"] == "ClusterRoleBinding" {
            right["metadata"]["name"] = json!("another-operator");
        }
    }
    apply(&installation, &rights).await;
    let log = installation.control_plane.dir().join("other.log");
    let arguments = ["--namespace", OTHER, "--drain", "0s", "--trust-settles", "2s"];
    let other = Replica::launch(ports, &kubeconfig, log.clone(), &arguments).unwrap();
    waits_at(ports, "installed-elsewhere").await;
    until_logged(&log, "belongs to another installation").await;
    let lease = ["-n", OTHER, "get", "leases,secrets", "-o", "name"];
    assert_eq!(
        installation.control_plane.kubectl().must(lease).await.unwrap(),
        "",
        "it leads, or made an authority"
    );
    assert_eq!(configurations(&installation).await, before);

    // The webhooks of the second installation replace those of the first one, which then ends with a reason.
    let mut first = installation.take_operator().unwrap();
    apply(&installation, &webhooks).await;
    first.until_ended().await.unwrap();
    until_logged(&installation.log(), "remove one of the two installations").await;
    until_ready(ports).await;
    let namespace = installation.namespace("taken-over").await;
    // The API server may still use the address of the first installation.
    namespace.until_webhooks_answer().await;
    drop(other);
}

#[tokio::test]
async fn the_operator_waits_for_crds_of_its_version() {
    let options = Options { controllers: false, ..Options::default() };
    let installation = Installation::prepare(options).await.unwrap();
    let definitions: Api<CustomResourceDefinition> = Api::all(installation.control_plane.client());
    let name = "multishards.multigres.com";
    let replace = async |edit: &dyn Fn(&mut Value)| {
        let mut definition = json!(definitions.get(name).await.unwrap());
        edit(&mut definition);
        let definition = serde_json::from_value(definition).unwrap();
        definitions.replace(name, &PostParams::default(), &definition).await.unwrap();
    };
    let fields = "/spec/versions/0/schema/openAPIV3Schema/properties/spec/properties";
    let whole = json!(definitions.get(name).await.unwrap()).pointer(fields).unwrap().clone();
    replace(&|definition| {
        let fields = definition.pointer_mut(fields).unwrap().as_object_mut().unwrap();
        fields.remove("replaceLostInstances").unwrap();
    })
    .await;

    let log = installation.control_plane.dir().join("older.log");
    let arguments = ["--namespace", NAMESPACE, "--drain", "0s"];
    let mut replica =
        Replica::launch(installation.ports, installation.operator_kubeconfig(), log.clone(), &arguments)
            .unwrap();
    waits_at(installation.ports, "crds").await;
    until_logged(&log, "it lacks the field spec.replaceLostInstances").await;
    assert_eq!(holder(&installation).await, "", "it leads");
    let put_back = |definition: &mut Value| *definition.pointer_mut(fields).unwrap() = whole.clone();
    tokio::select! {
        ended = replica.exit() => panic!("{ended:#}"),
        () = replace(&put_back) => {}
    }
    until_ready(installation.ports).await;
}

#[tokio::test]
async fn an_operator_of_some_namespaces_ignores_all_others() {
    let options = Options { fake_nodes: 1, ..Options::default() };
    let installation = Installation::bare(options).await.unwrap();
    let [shop, other] = [installation.namespace("shop").await, installation.namespace("other").await];
    let url = format!("https://127.0.0.1:{}", installation.ports.admission);
    let arguments = ["manifests", "--webhook-url", &url, "--watch-namespace", &shop.name];
    let output = binary().args(arguments).output().unwrap();
    let manifests = String::from_utf8(output.stdout).unwrap();
    let kubectl = installation.control_plane.kubectl();
    kubectl.must_with_stdin(["apply", "-f", "-"], &manifests).await.unwrap();

    let log = installation.control_plane.dir().join("namespaced.log");
    let arguments = ["--namespace", NAMESPACE, "--drain", "0s", "--watch-namespace", &shop.name];
    let _replica =
        Replica::launch(installation.ports, installation.operator_kubeconfig(), log.clone(), &arguments)
            .unwrap();
    until_ready(installation.ports).await;
    shop.until_webhooks_answer().await;
    shop.apply(SMALL).await.unwrap();
    shop.until("deployment", "small-multiadmin", "made", |_| true).await;
    let mut wrong = sound();
    wrong["spec"]["globalTopoServer"]["rootPath"] = json!("relative");
    shop.clusters().create(&wrong).await.assert_invalid(&[("Invalid", "spec.globalTopoServer.rootPath", "")]);

    // In other namespaces, clusters are neither validated nor reconciled.
    other.clusters().create(&wrong).await.allowed();
    let stored = other.get("multigrescluster", "sound").await.unwrap();
    assert_eq!(stored["spec"], wrong["spec"], "defaults were written");
    // The status has only the default value of the schema.
    assert_eq!(stored["status"], json!({ "observedGeneration": -1 }), "{stored:#}");
    let can_i = ["auth", "can-i", "list", "pods", "--as", OPERATOR, "-n"];
    let may = async |namespace: &str| kubectl.run(can_i.into_iter().chain([namespace])).await.unwrap().stdout;
    assert_eq!((may(&shop.name).await.trim(), may(&other.name).await.trim()), ("yes", "no"));
    let text = std::fs::read_to_string(&log).unwrap();
    assert!(!text.contains("forbidden"), "{text}");
}
