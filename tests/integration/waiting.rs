//! Updates while a window or a pause keeps the spec from the children: what admission announces is what happens.

use multigres_crds::labels::APPROVE;
use serde_json::{Value, json};

use crate::installation::{Installation, Namespace, eventually};
use crate::samples::{SMALL, condition, converged};

const KEPT: &str = "4 volumes kept (Retain)";
const POLICY: &str = "persistentVolumeClaimRetentionPolicy";

/// The small cluster with approval, and its manifest.
struct Cluster {
    namespace: Namespace<'static>,
    manifest: Value,
}

fn databases(spec: &mut Value) -> &mut Vec<Value> {
    spec["databases"]["templates"].as_array_mut().unwrap()
}

fn close_window(spec: &mut Value) {
    spec["changes"]["windows"] = json!([{"cron": "0 2 29 2 *", "duration": "1m"}]);
}

fn remove_windows(spec: &mut Value) {
    spec["changes"] = json!({"approval": "Destructive"});
}

fn delete_volumes(spec: &mut Value) {
    spec[POLICY] = json!({"whenDeleted": "Delete"});
}

impl Cluster {
    async fn create(purpose: &str, edit: fn(&mut Value)) -> Self {
        let namespace = Installation::shared().await.namespace(purpose).await;
        let mut manifest: Value = serde_saphyr::from_str(SMALL).unwrap();
        let spec = &mut manifest["spec"];
        databases(spec)[0]["spec"]["images"] = json!({"postgres": "postgres:16.4"});
        remove_windows(spec);
        edit(spec);
        namespace.apply(&manifest.to_string()).await.unwrap();
        converged(&namespace, "small").await;
        Self { namespace, manifest }
    }

    fn database(&self) -> Value {
        self.manifest["spec"]["databases"]["templates"][0].clone()
    }

    async fn refusal(&self, edit: impl Fn(&mut Value)) -> String {
        let mut manifest = self.manifest.clone();
        edit(&mut manifest["spec"]);
        self.namespace.apply(&manifest.to_string()).await.unwrap_err()
    }

    /// Makes an update, waits until the operator has seen it, and returns the warnings.
    async fn update(&mut self, edit: impl Fn(&mut Value)) -> String {
        edit(&mut self.manifest["spec"]);
        let output = self.namespace.apply(&self.manifest.to_string()).await.unwrap();
        let is_seen =
            |cluster: &Value| cluster["status"]["observedGeneration"] == cluster["metadata"]["generation"];
        self.namespace.until("multigrescluster", "small", "seen", is_seen).await;
        output
    }

    /// Makes an update that needs approval, and returns its refusal.
    async fn approve(&mut self, edit: impl Fn(&mut Value)) -> String {
        let refusal = self.refusal(&edit).await;
        let (_, rest) = refusal.split_once(&format!("{APPROVE}: ")).unwrap_or_else(|| panic!("{refusal}"));
        let id = rest.split(|c: char| !c.is_ascii_alphanumeric()).find(|word| !word.is_empty()).unwrap();
        self.manifest["metadata"]["annotations"] = json!({APPROVE: id});
        self.update(edit).await;
        refusal
    }

    async fn assert_waits(&self) {
        let cluster = self.namespace.get("multigrescluster", "small").await.unwrap();
        assert_eq!(condition(&cluster, "ChangesWaiting"), Some(("True", "AwaitingWindow")));
    }

    async fn of_database(&self, kinds: &str) -> Vec<Value> {
        let text =
            self.namespace.must(&["get", kinds, "-l", "multigres.com/database=app", "-o", "json"]).await;
        serde_json::from_str::<Value>(&text).unwrap()["items"].as_array().unwrap().clone()
    }

    /// Without an owner, an object is also safe from a garbage collector that is late.
    async fn assert_only_data_stays(&self) {
        let is_gone = || async { self.of_database("multishard,statefulset").await.is_empty().then_some(()) };
        eventually("the database is removed", is_gone).await.unwrap();
        let mut kept = self.of_database("pvc").await;
        kept.extend(self.namespace.get("secret", "small-app-password").await);
        assert_eq!(kept.len(), 5);
        for metadata in kept.iter().map(|object| &object["metadata"]) {
            assert!(
                metadata["ownerReferences"].is_null() && metadata["deletionTimestamp"].is_null(),
                "{metadata:#}"
            );
        }
    }
}

#[tokio::test]
async fn delete_does_not_reach_a_removal_of_the_same_update() {
    let mut cluster = Cluster::create("waiting-same", close_window).await;
    let both = |spec: &mut Value| {
        databases(spec).clear();
        delete_volumes(spec);
    };
    assert!(cluster.approve(both).await.contains(KEPT));
    cluster.assert_waits().await;
    let output = cluster.update(remove_windows).await;
    assert!(output.contains(KEPT) && output.contains("start at once"), "{output}");
    cluster.assert_only_data_stays().await;
}

#[tokio::test]
async fn later_updates_are_judged_against_a_database_whose_removal_waits() {
    let mut cluster = Cluster::create("waiting-later", close_window).await;
    let app = cluster.database();
    assert!(cluster.approve(|spec| databases(spec).clear()).await.contains(KEPT));
    cluster.assert_waits().await;

    let mut other = app.clone();
    other["spec"]["images"]["postgres"] = json!("postgres:17.5");
    other["spec"]["initdb"] = json!({"locale": "C"});
    let refusal = cluster.refusal(|spec| databases(spec).push(other.clone())).await;
    assert!(
        refusal.contains("cannot read the data of 16") && refusal.contains("initdb cannot be changed"),
        "{refusal}"
    );
    cluster.update(|spec| databases(spec).push(app.clone())).await;
    // The same id approves the same change only after it was removed.
    cluster.manifest["metadata"]["annotations"] = json!({APPROVE: "none"});
    cluster.update(|_| {}).await;
    cluster.approve(|spec| databases(spec).clear()).await;

    assert!(cluster.update(delete_volumes).await.contains(KEPT));
    cluster.assert_waits().await;
    cluster.update(remove_windows).await;
    cluster.assert_only_data_stays().await;
}

#[tokio::test]
async fn retain_reaches_the_volumes_of_a_paused_cluster() {
    let mut cluster = Cluster::create("waiting-paused", delete_volumes).await;
    let claims = cluster.of_database("pvc").await;
    assert!(claims.iter().any(|claim| claim["metadata"]["ownerReferences"].is_array()));
    cluster.update(|spec| spec["paused"] = json!(true)).await;
    cluster.update(|spec| spec[POLICY] = json!({"whenDeleted": "Retain"})).await;
    assert!(cluster.approve(|spec| databases(spec).clear()).await.contains(KEPT));
    assert!(cluster.update(|spec| spec["paused"] = json!(false)).await.contains(KEPT));
    cluster.assert_only_data_stays().await;
}

#[tokio::test]
async fn an_import_keeps_its_source_and_is_withdrawn_at_once() {
    const SHARD: &str = "small-copy-default-0-inf";
    let mut cluster = Cluster::create("waiting-import", close_window).await;
    let mut copy = cluster.database();
    copy["name"] = json!("copy");
    copy["spec"]["importFrom"] = json!({"method": "Logical", "database": "app", "cutover": true});
    let refusal = cluster.refusal(|spec| databases(spec)[0].clone_from(&copy)).await;
    assert!(refusal.contains("removes its source"), "{refusal}");

    cluster.update(|spec| spec["restartedAt"] = json!("2026-01-01T00:00:00Z")).await;
    cluster.update(|spec| databases(spec).push(copy.clone())).await;
    let cuts_over = |shard: &Value| shard["spec"]["importFrom"]["cutover"] == true;
    cluster.namespace.until("multishard", SHARD, "cutover", cuts_over).await;
    cluster.update(|spec| databases(spec)[1]["spec"]["importFrom"]["cutover"] = json!(false)).await;
    cluster.namespace.until("multishard", SHARD, "withdrawn", |shard| !cuts_over(shard)).await;
    let abandon =
        |spec: &mut Value| drop(databases(spec)[1]["spec"].as_object_mut().unwrap().remove("importFrom"));
    assert!(cluster.approve(abandon).await.contains("import is abandoned"));
    cluster
        .namespace
        .until("multishard", SHARD, "abandoned", |shard| shard["spec"]["importFrom"].is_null())
        .await;
    cluster.assert_waits().await;
}

#[tokio::test]
async fn a_cutover_is_withdrawn_in_a_paused_cluster() {
    const SHARD: &str = "small-copy-default-0-inf";
    let mut cluster = Cluster::create("waiting-withdrawn", |_| {}).await;
    let mut copy = cluster.database();
    copy["name"] = json!("copy");
    copy["spec"]["importFrom"] = json!({"method": "Logical", "database": "app", "cutover": true});
    cluster.update(|spec| databases(spec).push(copy.clone())).await;
    cluster.update(|spec| spec["paused"] = json!(true)).await;
    let cuts_over = |shard: &Value| shard["spec"]["importFrom"]["cutover"] == true;
    cluster
        .namespace
        .until("multishard", SHARD, "paused", |shard| shard["spec"]["paused"] == true && cuts_over(shard))
        .await;
    cluster.update(|spec| databases(spec)[1]["spec"]["importFrom"]["cutover"] = json!(false)).await;
    cluster.namespace.until("multishard", SHARD, "withdrawn", |shard| !cuts_over(shard)).await;
}

/// Two requests race the operator. The volumes stay, whether admission refuses the second one or not.
#[tokio::test]
async fn delete_does_not_overtake_retain() {
    let without_approval = |spec: &mut Value| {
        delete_volumes(spec);
        spec.as_object_mut().unwrap().remove("changes");
    };
    let cluster = Cluster::create("waiting-overtaken", without_approval).await;
    let clusters = cluster.namespace.clusters();
    let removal = json!({"spec": {POLICY: {"whenDeleted": "Retain"}, "databases": {"templates": []}}});
    clusters.merge("small", removal).await.allowed().assert_warns(KEPT);
    let delete = || async {
        let patch = json!({"spec": {POLICY: {"whenDeleted": "Delete"}}});
        clusters.merge("small", patch).await.is_allowed().then_some(())
    };
    eventually("Delete is admitted", delete).await.unwrap();
    cluster.assert_only_data_stays().await;
}
