//! Defaults that admission stores. Items of lists get none.

use multigres_crds::defaults;
use multigres_crds::resolve::default_values;
use serde_json::{Map, Value, json};

use crate::installation::{Installation, Namespace};
use crate::rules::sound;
use crate::samples::{PROPOSAL, SMALL, TABLE_GROUPS, own};

/// The added fields as JSON pointers, with their values. Fails the test if anything else has changed.
fn additions(written: &Value, stored: &Value) -> Value {
    let patch = serde_json::to_value(json_patch::diff(&written["spec"], &stored["spec"])).unwrap();
    let addition = |operation: &Value| {
        assert_eq!(operation["op"], "add", "{operation}");
        (operation["path"].as_str().unwrap().to_owned(), operation["value"].clone())
    };
    patch.as_array().unwrap().iter().map(addition).collect::<Map<_, _>>().into()
}

async fn namespace(purpose: &str) -> Namespace<'static> {
    Installation::shared().await.namespace(purpose).await
}

fn etcd() -> Value {
    json!({
        "image": defaults::ETCD_IMAGE, "replicas": 3,
        "dataVolumeClaimTemplate": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "10Gi"}}},
    })
}

fn images() -> Value {
    json!({
        "postgres": defaults::POSTGRES_IMAGE, "pgctld": defaults::PGCTLD_IMAGE,
        "multiPooler": defaults::MULTIGRES_IMAGE, "postgresExporter": defaults::POSTGRES_EXPORTER_IMAGE,
    })
}

fn sizing() -> Value {
    json!({"sizing": "Auto"})
}

fn backups() -> Value {
    json!({"schedules": default_values::backup_schedules(), "retention": {"full": defaults::FULL_BACKUPS}})
}

/// An edit of the valid cluster without admin, orchestrator and databases, and the expected defaults. Those of
/// admin, orchestrator and cells are the same in all cases.
type Shape = (fn(&mut Value), fn() -> Value);

const SHAPES: &[Shape] = &[
    (|_| {}, || json!({"/globalTopoServer/managed": true, "/globalTopoServer/managedSpec": etcd()})),
    (
        |spec| spec["globalTopoServer"]["managedSpec"] = json!({"image": "etcd:v1", "podLabels": {}}),
        || {
            json!({
                "/globalTopoServer/managed": true, "/globalTopoServer/managedSpec/replicas": 3,
                "/globalTopoServer/managedSpec/dataVolumeClaimTemplate": etcd()["dataVolumeClaimTemplate"],
            })
        },
    ),
    (|spec| spec["globalTopoServer"]["external"] = json!({"address": "etcd.elsewhere:2379"}), || json!({})),
    (
        |spec| {
            spec["globalTopoServer"]["external"] = json!({"address": "etcd.elsewhere:2379"});
            spec["globalTopoServer"]["managed"] = json!(true);
            spec["globalTopoServer"]["managedSpec"] = json!({"replicas": 1});
        },
        || json!({}),
    ),
    (
        |spec| spec["databases"] = json!({}),
        || {
            json!({
                "/globalTopoServer/managed": true, "/globalTopoServer/managedSpec": etcd(),
                "/databases/managed": true, "/databases/images": images(), "/databases/postgresql": sizing(),
                "/databases/connection": "Direct",
                "/databases/ownersActAs": "Themselves", "/databases/backupServer": true,
                "/databases/replaceLostInstances": true, "/databases/backupVolumeFollowsData": true,
            })
        },
    ),
    (
        |spec| {
            spec["databases"] =
                json!({"managed": true, "images": {"multipooler": "pooler:v1"}, "templates": []});
        },
        || {
            json!({
                "/globalTopoServer/managed": true, "/globalTopoServer/managedSpec": etcd(),
                "/databases/images/postgres": defaults::POSTGRES_IMAGE,
                "/databases/images/pgctld": defaults::PGCTLD_IMAGE,
                "/databases/images/postgresExporter": defaults::POSTGRES_EXPORTER_IMAGE,
                "/databases/postgresql": sizing(),
                "/databases/connection": "Direct",
                "/databases/ownersActAs": "Themselves", "/databases/backupServer": true,
                "/databases/replaceLostInstances": true, "/databases/backupVolumeFollowsData": true,
            })
        },
    ),
];

#[tokio::test]
async fn omitted_fields_get_defaults() {
    let namespace = namespace("defaults").await;
    for (edit, expected) in SHAPES {
        let mut cluster = sound();
        cluster["spec"].as_object_mut().unwrap().remove("databases");
        edit(&mut cluster["spec"]);
        let stored = namespace.clusters().dry_run().create(&cluster).await.allowed().body;
        let section = json!({"managed": true, "spec": {"image": defaults::MULTIGRES_IMAGE}});
        let mut expected = expected();
        expected["/admin"] = section.clone();
        expected["/orchestrator"] = section;
        expected["/cells/managed"] = json!(true);
        expected["/cells/multiGatewayImage"] = json!(defaults::MULTIGRES_IMAGE);
        expected["/networkPolicy"] = json!({"enabled": true});
        expected["/backup"] = backups();
        assert_eq!(additions(&cluster, &stored), expected, "{cluster}");
    }
}

#[tokio::test]
async fn fields_that_are_set_keep_their_values() {
    let namespace = namespace("defaults-kept").await;
    let mut cluster = sound();
    cluster["spec"]["globalTopoServer"]["managed"] = json!(true);
    cluster["spec"]["globalTopoServer"]["managedSpec"] = etcd();
    cluster["spec"]["admin"] = json!({"managed": false, "spec": {"replicas": 2}});
    cluster["spec"]["orchestrator"] = json!({"spec": {"image": "orch:v1"}});
    cluster["spec"]["cells"]["multiGatewayImage"] = json!("gateway:v1");
    cluster["spec"]["workloadRevision"] = json!(1);
    cluster["spec"]["networkPolicy"] = json!({"enabled": false});
    cluster["spec"]["backup"] = json!({"schedules": [], "retention": {"full": 1}});
    let stored = namespace.clusters().dry_run().create(&cluster).await.allowed().body;
    assert_eq!(
        additions(&cluster, &stored),
        json!({
            "/admin/spec/image": defaults::MULTIGRES_IMAGE, "/orchestrator/managed": true,
            "/cells/managed": true, "/databases/managed": true, "/databases/images": images(),
            "/databases/postgresql": sizing(), "/databases/defaultDatabase": "short",
            "/databases/connection": "Direct", "/databases/ownersActAs": "Themselves", "/databases/backupServer": true,
            "/databases/replaceLostInstances": true, "/databases/backupVolumeFollowsData": true,
        })
    );
}

#[tokio::test]
async fn the_samples_of_the_proposal_get_only_expected_defaults() {
    let namespace = namespace("defaults-samples").await;
    let component = json!({"managed": true, "spec": {"image": defaults::MULTIGRES_IMAGE}});
    let sharded = json!({
        "/globalTopoServer/managed": true, "/globalTopoServer/managedSpec": etcd(),
        "/admin": component, "/orchestrator": component, "/cells/managed": true,
        "/cells/multiGatewayImage": defaults::MULTIGRES_IMAGE, "/databases/images": images(),
        "/databases/postgresql": sizing(), "/networkPolicy": {"enabled": true}, "/backup": backups(),
        "/databases/defaultDatabase": "production_db",
        "/databases/backupVolumeSize": "1334Gi", "/databases/connection": "Direct",
        "/databases/ownersActAs": "Themselves", "/databases/backupServer": true,
        "/databases/replaceLostInstances": true, "/databases/backupVolumeFollowsData": true,
    });
    let proposal = json!({
        "/databases/images": images(), "/databases/postgresql": sizing(),
        "/networkPolicy": {"enabled": true}, "/backup": backups(),
        "/databases/defaultDatabase": "users_db",
        "/databases/backupVolumeSize": "267Gi", "/databases/connection": "Direct",
        "/databases/ownersActAs": "Themselves", "/databases/backupServer": true,
        "/databases/replaceLostInstances": true, "/databases/backupVolumeFollowsData": true,
    });
    for (sample, expected) in [(PROPOSAL, proposal), (TABLE_GROUPS, sharded)] {
        let mut cluster: Value = serde_saphyr::from_str(&own(sample, &namespace.name)).unwrap();
        cluster["metadata"]["namespace"] = namespace.name.clone().into();
        let stored = namespace.clusters().dry_run().create(&cluster).await.allowed().body;
        assert_eq!(additions(&cluster, &stored), expected);
    }
}

/// Waits for the only status of a paused cluster. kubectl would take its write for a difference or a conflict.
async fn until_reported(namespace: &Namespace<'_>, name: &str) {
    let is_reported =
        |cluster: &Value| cluster["status"]["observedGeneration"] == cluster["metadata"]["generation"];
    namespace.until("multigrescluster", name, "has a status", is_reported).await;
}

/// Client-side and server-side apply behave alike.
#[tokio::test]
async fn applying_a_manifest_again_changes_nothing() {
    let namespace = namespace("defaults-again").await;
    let manifest = SMALL.replacen("spec:", "spec:\n  paused: true", 1);
    let server_side = ["apply", "--server-side", "-f", "-"];
    for (name, way, again) in [
        ("by-client", &["apply", "-f", "-"][..], "unchanged"),
        ("by-server", &server_side, "serverside-applied"),
    ] {
        let manifest = manifest.replacen("name: small", &format!("name: {name}"), 1);
        namespace.with_input(way, &manifest).await.unwrap();
        until_reported(&namespace, name).await;
        let generation = async || {
            let cluster = namespace.get("multigrescluster", name).await.unwrap();
            cluster["metadata"]["generation"].clone()
        };
        let before = generation().await;
        let output = namespace.with_input(way, &manifest).await.unwrap();
        assert!(output.contains(again), "{output}");
        assert_eq!(generation().await, before);
        // `kubectl diff` fails if there is a difference.
        let diff: Vec<&str> = ["diff"].iter().chain(&way[1..]).copied().collect();
        namespace.with_input(&diff, &manifest).await.unwrap();
    }
}

/// A newer operator has other default images. An update with a manifest that omits the images must not change them.
#[tokio::test]
async fn an_update_keeps_omitted_images() {
    let namespace = namespace("defaults-upgrade").await;
    let mut old = sound();
    old["spec"]["globalTopoServer"]["managedSpec"] = json!({"image": "etcd:old", "replicas": 3});
    old["spec"]["admin"] = json!({"spec": {"image": "multigres:old"}});
    old["spec"]["orchestrator"] = json!({"spec": {"image": "multigres:old"}});
    old["spec"]["cells"]["multiGatewayImage"] = json!("multigres:old");
    old["spec"]["databases"]["images"] =
        json!({"postgres": "pgctld:old", "multipooler": "multigres:old", "postgresExporter": "exporter:old"});
    let stored = namespace.clusters().create(&old).await.allowed().body;
    until_reported(&namespace, "sound").await;
    let output = namespace.with_input(&["replace", "-f", "-"], &sound().to_string()).await.unwrap();
    assert!(output.contains("replaced"), "{output}");
    let replaced = namespace.get("multigrescluster", "sound").await.unwrap();
    let mut expected = stored["spec"].clone();
    // The manifest contains neither spelling, so the documented one is added.
    expected["databases"]["images"] = json!({
        "postgres": "pgctld:old", "pgctld": "pgctld:old", "multiPooler": "multigres:old",
        "postgresExporter": "exporter:old",
    });
    assert_eq!(replaced["spec"], expected);
}

#[tokio::test]
async fn a_standalone_child_gets_the_label_of_its_cluster() {
    let namespace = namespace("defaults-child").await;
    let cell = json!({
        "apiVersion": "multigres.com/v1alpha1", "kind": "MultiCell", "metadata": {"name": "alone"},
        "spec": {
            "cluster": "elsewhere", "cell": "a",
            "globalTopology": {"address": "etcd:2379", "rootPath": "/multigres/elsewhere"},
            "topology": {"address": "etcd:2379", "rootPath": "/multigres/elsewhere/a"},
            "multiGateway": {"image": "gateway:v1", "replicas": 1},
        },
    });
    let stored = namespace.resource("multicells").dry_run().create(&cell).await.allowed().body;
    assert_eq!(stored["metadata"]["labels"], json!({"multigres.com/cluster": "elsewhere"}));
}

/// An earlier release has stored these defaults.
#[tokio::test]
async fn outdated_stored_images_stay_and_each_update_warns() {
    const ETCD: &str = "gcr.io/etcd-development/etcd:v3.6.6";
    let namespace = Installation::shared().await.namespace("outdated-images").await;
    let (clusters, manifest) = (namespace.clusters(), crate::rules::sound());
    clusters.dry_run().create(&manifest).await.allowed().assert_silent("lacks the fixes");
    let (clusters, mut stored) = (namespace.clusters(), manifest.clone());
    stored["spec"]["globalTopoServer"]["managedSpec"]["image"] = json!(ETCD);
    stored["spec"]["databases"]["images"]["postgres"] = json!(defaults::PGCTLD_IMAGE);
    clusters.create(&stored).await.allowed();

    let mut spec = manifest["spec"].clone();
    spec["deletionProtection"] = json!(true);
    let updated = clusters.update_spec("sound", &spec).await.allowed();
    updated.assert_warns("PostgreSQL 17.7 lacks the fixes of 17.12; use postgres:17.12-trixie (spec.databases.images.postgres)");
    updated.assert_warns("etcd 3.6.6 lacks the fixes of 3.6.18");
    assert_eq!(updated.body["spec"]["globalTopoServer"]["managedSpec"]["image"], ETCD);
    assert_eq!(updated.body["spec"]["databases"]["images"]["postgres"], defaults::PGCTLD_IMAGE);
}
