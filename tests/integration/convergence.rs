//! Neither tools nor the operator change objects that have converged.

use std::time::{Duration, Instant};

use serde_json::Value;
use testbed::audit::AuditEntry;

use crate::installation::{Installation, OPERATOR, binary};
use crate::samples::{PROPOSAL, SMALL, converged, own, small};

/// Statuses of a cluster and its children, which are printed if they change unexpectedly.
const STATUSES: [&str; 4] = [
    "get",
    "multigres",
    "-o",
    "jsonpath={range .items[*]}{.kind} {.metadata.name} {.metadata.generation} {.status}{\"\\n\"}{end}",
];

#[tokio::test]
async fn applying_twice_changes_nothing() {
    let namespace = Installation::shared().await.namespace("twice").await;
    namespace.apply(SMALL).await.unwrap();
    let output = namespace.apply(SMALL).await.unwrap();
    assert_eq!(output.lines().next().unwrap(), "multigrescluster.multigres.com/small unchanged");
}

#[tokio::test]
async fn server_side_apply_twice_changes_nothing() {
    let namespace = Installation::shared().await.namespace("twice-server").await;
    let apply = ["apply", "--server-side", "-f", "-"];
    namespace.with_input(&apply, SMALL).await.unwrap();
    let before = converged(&namespace, "small").await;
    namespace.with_input(&apply, SMALL).await.unwrap();
    let after = namespace.get("multigrescluster", "small").await.unwrap();
    assert_eq!(before["metadata"]["generation"], after["metadata"]["generation"]);
    assert_eq!(before["metadata"]["resourceVersion"], after["metadata"]["resourceVersion"]);
}

#[tokio::test]
async fn few_secrets_are_read_for_a_new_cluster() {
    // On a busy machine, the watch may show new Secrets late, so that they are read again. Needless reads occur in each
    // attempt.
    const ATTEMPTS: usize = 3;
    let audit = Installation::shared().await.control_plane.audit_log();
    let mut reads = Vec::new();
    for _ in 0..ATTEMPTS {
        let marker = audit.marker().unwrap();
        let namespace = small("secrets").await;
        reads = audit.since(marker).unwrap();
        reads.retain(|entry| {
            entry.namespace == namespace.name
                && entry.user == OPERATOR
                && (entry.verb.as_str(), entry.resource.as_str()) == ("get", "secrets")
        });
        // The cluster reads the two Secrets of the components' certificate. Its five children read one, and so does the client of etcd.
        let of_certificate = reads.iter().filter(|entry| entry.name.contains("-internal-tls")).count();
        if of_certificate <= 8 && reads.len() - of_certificate <= 3 {
            return;
        }
    }
    panic!("{reads:#?}");
}

#[tokio::test]
async fn few_statuses_are_written_for_a_new_cluster() {
    const MOST: usize = 10;
    /// Number of objects with a status. While pods are starting, each status may be written again every ten
    /// seconds.
    const OBJECTS: usize = 6;
    let audit = Installation::shared().await.control_plane.audit_log();
    let (marker, began) = (audit.marker().unwrap(), Instant::now());
    let namespace = small("statuses").await;
    let periods = usize::try_from(began.elapsed().as_secs() / 10).unwrap();
    let mut requests = audit.since(marker).unwrap();
    requests.retain(|entry| entry.namespace == namespace.name && entry.user == OPERATOR);
    // No member of etcd can have lost its volume yet, and pods may wait for 30 s without a cause.
    let lists_pods = |entry: &AuditEntry| (entry.verb.as_str(), entry.resource.as_str()) == ("list", "pods");
    assert!(periods >= 3 || !requests.iter().any(lists_pods), "{requests:#?}");
    requests.retain(|entry| entry.subresource == "status");
    assert!(requests.len() <= MOST + OBJECTS * periods, "{} statuses: {requests:#?}", requests.len());
}

/// The operator does not read or list objects either.
#[tokio::test]
async fn a_converged_cluster_causes_no_writes() {
    const QUIET: Duration = Duration::from_mins(1);
    // On a busy machine, writes about the last pods may come late. Only endless writes occur in each of these
    // minutes.
    const ATTEMPTS: usize = 3;
    let installation = Installation::shared().await;
    let namespace = installation.namespace("quiet").await;
    let manifest = own(PROPOSAL, &namespace.name);
    namespace.apply(&manifest).await.unwrap();
    converged(&namespace, "example-multigres-cluster").await;
    let audit = installation.control_plane.audit_log();
    let mut report = String::new();
    for _ in 0..ATTEMPTS {
        let output = namespace.must(&STATUSES).await;
        let marker = audit.marker().unwrap();
        // This does not wait for an event. It checks that nothing is written during this time.
        tokio::time::sleep(QUIET).await;
        let mut here = audit.since(marker).unwrap();
        here.retain(|entry| entry.namespace == namespace.name && entry.user == OPERATOR);
        if here.is_empty() {
            return;
        }
        let says = namespace.must(&STATUSES).await;
        report = format!("{here:#?}\nbefore:\n{output}\nafter:\n{says}");
        println!("{report}");
    }
    panic!("{report}");
}

#[tokio::test]
async fn rendered_objects_equal_those_of_the_operator() {
    let installation = Installation::shared().await;
    let namespace = installation.namespace("render").await;
    let manifest = own(PROPOSAL, &namespace.name);
    namespace.apply(&manifest).await.unwrap();
    converged(&namespace, "example-multigres-cluster").await;
    let admitted =
        namespace.must(&["get", "multigrescluster", "example-multigres-cluster", "-o", "yaml"]).await;
    let file = installation.control_plane.dir().join("render.yaml");
    std::fs::write(&file, admitted).unwrap();
    let output = binary().args(["render", "-f"]).arg(&file).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let rendered: Vec<Value> =
        serde_saphyr::from_multiple(&String::from_utf8(output.stdout).unwrap()).unwrap();
    assert!(rendered.len() > 20, "{} objects", rendered.len());
    let operator = installation.control_plane.kubectl_as(installation.operator_kubeconfig());
    for mut object in rendered {
        let (kind, name) = (
            object["kind"].as_str().unwrap().to_owned(),
            object["metadata"]["name"].as_str().unwrap().to_owned(),
        );
        let live =
            namespace.get(&kind, &name).await.unwrap_or_else(|| panic!("{kind} {name} does not exist"));
        if let Some(owners) = live["metadata"].get("ownerReferences") {
            object["metadata"]["ownerReferences"] = owners.clone();
        }
        // Apply as the operator, so that an additional or missing field changes the managed fields.
        let args = [
            "-n",
            &namespace.name,
            "apply",
            "--server-side",
            "--dry-run=server",
            "-o",
            "json",
            "--show-managed-fields",
        ];
        let manager = ["--field-manager=multigres-operator", "-f", "-"];
        let dry =
            operator.must_with_stdin(args.into_iter().chain(manager), &object.to_string()).await.unwrap();
        let args = ["-n", &namespace.name, "get", &kind, &name, "-o", "json", "--show-managed-fields"];
        let live = installation.control_plane.kubectl().must(args).await.unwrap();
        assert_eq!(comparable(&dry), comparable(&live), "{kind} {name}");
    }
}

/// An object without its status, and without fields that change with every write.
fn comparable(text: &str) -> Value {
    let mut object: Value = serde_json::from_str(text).unwrap();
    object["status"] = Value::Null;
    object["metadata"]["resourceVersion"] = Value::Null;
    let managers = object["metadata"]["managedFields"].as_array_mut().unwrap();
    managers.retain(|entry| entry["subresource"] != "status");
    for entry in managers {
        entry["time"] = Value::Null;
    }
    object
}
