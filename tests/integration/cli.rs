//! Commands of the binary that need no running operator.

use std::fs;
use std::path::{Path, PathBuf};

use multigres_crds::kind::Kind;
use serde_json::Value;

use crate::installation::{Installation, binary, eventually};
use crate::samples::{PROPOSAL, own};

fn stdout(args: &[&str]) -> String {
    let output = binary().args(args).output().unwrap();
    assert!(output.status.success(), "{args:?}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

#[test]
fn printed_and_written_crds_are_equal() {
    let directory = tempfile::tempdir().unwrap();
    stdout(&["crds", "--output", directory.path().to_str().unwrap()]);
    let printed: Vec<Value> = serde_saphyr::from_multiple(&stdout(&["crds"])).unwrap();
    assert_eq!(printed.len(), Kind::ALL.len());
    for definition in printed {
        let file = format!("{}.yaml", definition["metadata"]["name"].as_str().unwrap());
        let written = fs::read_to_string(directory.path().join(&file)).unwrap();
        assert_eq!(
            fs::read_to_string(committed().join(&file)).unwrap(),
            written,
            "{file}: run `make generate`"
        );
    }
}

/// Directory of the committed CRDs.
fn committed() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("charts/multigres-operator/files/crds")
}

#[tokio::test]
async fn the_api_server_accepts_the_committed_crds_without_warnings() {
    let kubectl = Installation::shared().await.control_plane.kubectl();
    let output =
        kubectl.run(["apply", "--dry-run=server", "-f", committed().to_str().unwrap()]).await.unwrap();
    assert!(output.status.success(), "{}", output.stderr);
    assert!(!output.stderr.contains("unrecognized format"), "{}", output.stderr);
}

/// `helm test` runs this command as a user with only this permission.
#[tokio::test]
async fn check_admission_finds_out_if_webhooks_respond() {
    let installation = Installation::shared().await;
    let namespace = installation.namespace("check-admission").await;
    let kubeconfig =
        installation.control_plane.service_account_kubeconfig(&namespace.name, "tester").await.unwrap();
    let role = ["--verb=create", "--resource=multigresclusters.multigres.com"];
    namespace.must(&[&["create", "role", "tester"], &role[..]].concat()).await;
    let account = format!("--serviceaccount={}:tester", namespace.name);
    namespace.must(&["create", "rolebinding", "tester", "--role=tester", &account]).await;
    let check = || {
        let command = ["check-admission", "--namespace", &namespace.name];
        binary().args(command).env("KUBECONFIG", &kubeconfig).output().unwrap()
    };
    // New permissions and labels take effect after a moment.
    let answers = || async { check().status.success().then_some(()) };
    eventually("admission answers", answers).await.unwrap();
    assert_eq!(namespace.must(&["get", "multigresclusters", "-o", "name"]).await, "");

    namespace
        .kubectl()
        .must(["label", "namespace", &namespace.name, "multigres.com/admission=disabled"])
        .await
        .unwrap();
    let unchecked = || async {
        let output = check();
        String::from_utf8_lossy(&output.stderr).contains("bypass admission").then_some(output.status.code())
    };
    assert_eq!(eventually("nobody reviews clusters here", unchecked).await.unwrap(), Some(2));
}

#[tokio::test]
async fn the_api_server_accepts_rendered_objects() {
    let namespace = Installation::shared().await.namespace("cli-render").await;
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(&file, own(PROPOSAL, &namespace.name)).unwrap();
    let rendered = stdout(&["render", "-f", file.path().to_str().unwrap()]);
    let output = namespace.with_input(&["apply", "--dry-run=server", "-f", "-"], &rendered).await.unwrap();
    assert!(
        output.contains("statefulset.apps/example-multigres-cluster-etcd created (server dry run)"),
        "{output}"
    );
}
