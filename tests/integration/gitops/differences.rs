//! After an apply, no tool finds a difference between the manifest and the stored object, despite the defaults of
//! admission and the changes of the operator.

use std::path::Path;
use std::sync::{Arc, Weak};

use generators::admissible_in;
use kube::api::{Api, ApiResource, DynamicObject, ListParams};
use multigres_crds::v1alpha1::MultigresCluster;
use proptest::strategy::{Strategy, ValueTree};
use proptest::test_runner::TestRunner;
use serde_json::{Value, json};
use testbed::Options;
use tokio::sync::Mutex;

use super::{ask, stream, tracked};
use crate::installation::{Installation, eventually};
use crate::samples::PROPOSAL;

/// Number of generated clusters, in addition to the samples.
const GENERATED: usize = 20;

/// Fields of a sample that admission refuses, with their valid replacements. The sample contains them to show that
/// builders ignore them.
const REFUSED: [(&str, &str); 3] = [
    (", app.kubernetes.io/name: overridden", ""),
    (", multigres.com/restarted-at: never", ""),
    ("MULTI_CELL_AT_LEAST_2", "AT_LEAST_2"),
];

/// A way to apply manifests, and the ways to find differences.
struct Tool {
    name: &'static str,
    apply: &'static [&'static str],
    diffs: &'static [&'static [&'static str]],
    kubectl_diff: &'static [&'static str],
}

const ARGO_CD: Tool = Tool {
    name: "argocd",
    apply: &["argocd-sync", "client"],
    diffs: &[&["argocd-diff", "client"], &["argocd-diff", "server"], &["argocd-diff", "structured"]],
    kubectl_diff: &["diff", "-f", "-"],
};

const ARGO_CD_ON_THE_SERVER: Tool = Tool {
    name: "argocd-server",
    apply: &["argocd-sync", "server"],
    diffs: &[&["argocd-diff", "server"], &["argocd-diff", "structured"]],
    kubectl_diff: &["diff", "--server-side", "--field-manager=argocd-controller", "-f", "-"],
};

const FLUX: Tool = Tool {
    name: "flux",
    apply: &["flux-apply"],
    diffs: &[&["flux-diff"]],
    kubectl_diff: &["diff", "--server-side", "--field-manager=kustomize-controller", "-f", "-"],
};

/// An installation without nodes, because these tests need no pods. It lives only while a test holds it, because the
/// polls of its many clusters would slow down all later tests.
async fn installation() -> Arc<Installation> {
    static INSTALLATION: Mutex<Weak<Installation>> = Mutex::const_new(Weak::new());
    let mut shared = INSTALLATION.lock().await;
    if let Some(running) = shared.upgrade() {
        return running;
    }
    let options = Options { controllers: false, ..Options::default() };
    let started = Arc::new(Installation::start(options).await.unwrap());
    *shared = Arc::downgrade(&started);
    started
}

/// All samples that are complete clusters.
fn samples() -> Vec<Value> {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/samples");
    let mut paths: Vec<_> = std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()).collect();
    paths.sort();
    let read = |path| {
        let text = std::fs::read_to_string(path).unwrap();
        let text = REFUSED.iter().fold(text, |text, (refused, admitted)| text.replace(refused, admitted));
        serde_saphyr::from_str(&text).unwrap()
    };
    let samples: Vec<Value> =
        paths.iter().map(read).filter(|sample: &Value| sample["kind"] == "MultigresCluster").collect();
    assert!(samples.len() >= 5, "{} samples", samples.len());
    samples
}

/// An object in another namespace, with its own root path in every topology and its own buckets, because clusters must not
/// share them.
fn moved(mut object: Value, namespace: &str) -> Value {
    fn move_roots(value: &mut Value, namespace: &str) {
        match value {
            Value::Object(fields) => {
                for (key, value) in fields {
                    match (key.as_str(), value.as_str()) {
                        ("rootPath", Some(root)) => *value = format!("/{namespace}{root}").into(),
                        ("bucket", Some(bucket)) => *value = format!("{namespace}-{bucket}").into(),
                        _ => move_roots(value, namespace),
                    }
                }
            }
            Value::Array(items) => items.iter_mut().for_each(|item| move_roots(item, namespace)),
            _ => {}
        }
    }
    object["metadata"]["namespace"] = namespace.into();
    move_roots(&mut object["spec"], namespace);
    object
}

/// Manifests of a repository, in namespaces with a common prefix.
fn manifests(prefix: &str) -> Vec<Value> {
    let mut runner = TestRunner::deterministic();
    let mut namespaces = (0..).map(|i| format!("{prefix}-{i}"));
    let mut manifests: Vec<Value> = samples()
        .into_iter()
        .zip(&mut namespaces)
        .map(|(sample, namespace)| moved(sample, &namespace))
        .collect();
    manifests.extend(namespaces.take(GENERATED).map(|namespace| {
        let generated = admissible_in(&namespace).new_tree(&mut runner).unwrap().current();
        moved(generated, &namespace)
    }));
    manifests.into_iter().map(tracked).collect()
}

fn names(object: &Value) -> (&str, &str) {
    (object["metadata"]["namespace"].as_str().unwrap(), object["metadata"]["name"].as_str().unwrap())
}

impl Tool {
    async fn kubectl_diff(&self, manifests: &[Value]) -> (Option<i32>, String) {
        let kubectl = installation().await.control_plane.kubectl();
        let output = kubectl.run_with_stdin(self.kubectl_diff, &stream(manifests)).await.unwrap();
        (output.status.code(), output.stdout + &output.stderr)
    }

    /// Applies manifests and waits until the operator has written their status.
    async fn apply(&self, manifests: &[Value]) {
        let control_plane = &installation().await.control_plane;
        let answers = ask(control_plane.kubectl(), self.apply, manifests).await;
        for (answer, manifest) in answers.iter().zip(manifests) {
            assert_ne!(answer.result, "Error", "{}: {}\n{manifest:#}", self.name, answer.message);
        }
        let clusters = ApiResource::erase::<MultigresCluster>(&());
        let clusters: Api<DynamicObject> = Api::all_with(control_plane.client(), &clusters);
        let reconciled = || async {
            let live = clusters.list(&ListParams::default()).await.ok()?.items;
            let seen = |manifest: &Value| {
                let (namespace, name) = names(manifest);
                live.iter().any(|cluster| {
                    let metadata = &cluster.metadata;
                    (metadata.namespace.as_deref(), metadata.name.as_deref()) == (Some(namespace), Some(name))
                        && cluster.data["status"]["observedGeneration"].as_i64() == metadata.generation
                })
            };
            manifests.iter().all(seen).then_some(())
        };
        eventually("every status is written", reconciled).await.unwrap();
    }

    async fn assert_in_sync(&self, manifests: &[Value]) {
        let kubectl = installation().await.control_plane.kubectl();
        // Flux applies the manifests repeatedly, which must change nothing.
        let again = (self.name == FLUX.name).then_some(self.apply);
        for diff in self.diffs.iter().copied().chain(again) {
            let answers = ask(kubectl.clone(), diff, manifests).await;
            for (answer, manifest) in answers.iter().zip(manifests) {
                let in_sync = ["Synced", "unchanged"].contains(&answer.result.as_str());
                assert!(in_sync, "{diff:?} after {:?}: {answer:#?}\n{manifest:#}", self.apply);
            }
        }
        self.assert_no_kubectl_diff(manifests).await;
    }

    /// kubectl reads each object twice, and would show changes of the status in between. So the test retries until
    /// the status no longer changes.
    async fn assert_no_kubectl_diff(&self, manifests: &[Value]) {
        const ATTEMPTS: usize = 10;
        let mut shown = String::new();
        for _ in 0..ATTEMPTS {
            let (code, said) = self.kubectl_diff(manifests).await;
            if code == Some(0) {
                return;
            }
            shown = said;
        }
        panic!("{:?} after {:?}: {shown}", self.kubectl_diff, self.apply);
    }

    /// Checks that the tools find a difference in a field.
    async fn assert_shows(&self, diffs: &[&[&str]], manifests: &[Value], field: &str) {
        let kubectl = installation().await.control_plane.kubectl();
        for diff in diffs {
            for (answer, manifest) in ask(kubectl.clone(), diff, manifests).await.iter().zip(manifests) {
                let differs = ["OutOfSync", "configured"].contains(&answer.result.as_str());
                assert!(differs && answer.message.contains(field), "{diff:?}: {answer:#?}\n{manifest:#}");
            }
        }
        let (code, said) = self.kubectl_diff(manifests).await;
        assert_eq!(code, Some(1), "{:?}: {said}", self.kubectl_diff);
        let changed =
            |file: &&str| file.lines().any(|line| line.starts_with(['+', '-']) && line.contains(field));
        let shown = said.split("\ndiff -u ").filter(changed).count();
        assert_eq!(shown, manifests.len(), "{said}");
    }

    /// Creates the namespaces of all manifests at the same time.
    async fn create_namespaces(&self, manifests: &[Value]) {
        let namespace = |manifest| json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": names(manifest).0}});
        let namespaces: Vec<Value> = manifests.iter().map(namespace).collect();
        let kubectl = installation().await.control_plane.kubectl();
        kubectl.must_with_stdin(["create", "-f", "-"], &stream(&namespaces)).await.unwrap();
    }

    async fn assert_finds_only_real_differences(&self) {
        let installation = installation().await;
        self.assert_leaves_no_difference().await;
        self.assert_removes_fields().await;
        installation.assert_no_exit();
    }

    async fn assert_leaves_no_difference(&self) {
        let mut manifests = manifests(self.name);
        // To lift the protection below would need approval.
        for protection in
            manifests.iter_mut().filter_map(|manifest| manifest.pointer_mut("/spec/deletionProtection"))
        {
            *protection = false.into();
        }
        self.create_namespaces(&manifests).await;
        self.apply(&manifests).await;
        self.assert_in_sync(&manifests).await;
        // Prove that the tool would find a difference.
        let changed: Vec<Value> = manifests
            .into_iter()
            .map(|mut manifest| {
                manifest["spec"]["deletionProtection"] = true.into();
                manifest
            })
            .collect();
        self.assert_shows(self.diffs, &changed, "deletionProtection").await;
    }

    /// Removes fields from the manifests. Fields without a default are removed from the objects, the others keep
    /// their values. Neither is a difference after the apply.
    async fn assert_removes_fields(&self) {
        let namespace = format!("{}-less", self.name);
        let mut manifest = tracked(moved(serde_saphyr::from_str(PROPOSAL).unwrap(), &namespace));
        let fields = manifest["spec"].as_object_mut().unwrap();
        fields.insert("deletionProtection".to_owned(), false.into());
        self.create_namespaces(std::slice::from_ref(&manifest)).await;
        self.apply(std::slice::from_ref(&manifest)).await;
        manifest["spec"].as_object_mut().unwrap().remove("deletionProtection").unwrap();
        // After a client-side apply, a server-side comparison does not detect removed fields.
        self.assert_shows(&self.diffs[..1], std::slice::from_ref(&manifest), "deletionProtection").await;
        manifest["spec"]["cells"].as_object_mut().unwrap().remove("multiGatewayImage").unwrap();
        self.apply(std::slice::from_ref(&manifest)).await;
        self.assert_in_sync(std::slice::from_ref(&manifest)).await;
    }
}

#[tokio::test]
async fn argo_cd_finds_no_differences() {
    ARGO_CD.assert_finds_only_real_differences().await;
}

#[tokio::test]
async fn argo_cd_with_server_side_apply_finds_no_differences() {
    ARGO_CD_ON_THE_SERVER.assert_finds_only_real_differences().await;
}

#[tokio::test]
async fn flux_finds_no_differences() {
    FLUX.assert_finds_only_real_differences().await;
}
