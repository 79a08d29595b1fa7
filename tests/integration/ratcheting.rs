//! Existing objects stay editable even if they are invalid, and the CRD enforces its own rules without admission.

use serde_json::{Value, json};

use crate::answers::Cause;
use crate::installation::{Installation, Namespace};
use crate::rules::{children, entries, group, pool, sound};

/// Stores an invalid cluster, as an older operator with fewer rules would have allowed it.
async fn stored(purpose: &str, cluster: &Value) -> Namespace<'static> {
    let namespace = Installation::shared().await.namespace(purpose).await;
    namespace.opt_out(true).await;
    namespace.clusters().create(cluster).await.allowed();
    namespace.opt_out(false).await;
    namespace
}

fn unsound() -> Value {
    let mut cluster = sound();
    cluster["spec"]["databases"]["templates"][0]["name"] = json!("users.db");
    entries(&mut cluster)[1]["cell"] = json!("zone-c");
    cluster
}

const NAME: Cause = ("Invalid", "spec.databases.templates[0].name", "is not a valid database name");

#[tokio::test]
async fn existing_errors_are_warnings() {
    let namespace = stored("ratchet", &unsound()).await;
    let mut cluster = unsound();
    cluster["spec"]["restartedAt"] = json!("2026-01-02T03:04:05Z");
    for clusters in [namespace.clusters().dry_run(), namespace.clusters()] {
        let answer = clusters.update_spec("sound", &cluster["spec"]).await.allowed();
        answer.assert_warns("spec.databases.templates[0].name: \"users.db\" is not a valid database name");
        answer.assert_warns(
            "spec.databases.templates[0].spec.pools[1].cell: \"zone-c\" is not a cell of this cl",
        );
    }
}

#[tokio::test]
async fn changed_invalid_values_are_errors() {
    let namespace = stored("ratchet-new", &unsound()).await;
    let clusters = namespace.clusters().dry_run();
    // The same error at another place.
    let mut cluster = unsound();
    cluster["spec"]["databases"]["templates"][1]["name"] = json!("orders.db");
    let answer = clusters.update_spec("sound", &cluster["spec"]).await;
    answer.assert_invalid(&[("Invalid", "spec.databases.templates[1].name", "is not a valid database name")]);
    // Another invalid value at the same place.
    let mut cluster = unsound();
    entries(&mut cluster)[1]["cell"] = json!("zone-d");
    let answer = clusters.update_spec("sound", &cluster["spec"]).await;
    let path = "spec.databases.templates[0].spec.pools[1].cell";
    answer.assert_invalid(&[("NotFound", path, "\"zone-d\" is not a cell")]);
    // Only the new error is reported, so that the author can fix exactly this one.
    let mut cluster = unsound();
    cluster["spec"]["imagePullPolicy"] = json!("Sometimes");
    let answer = clusters.update_spec("sound", &cluster["spec"]).await;
    answer.assert_invalid(&[("NotSupported", "spec.imagePullPolicy", "supported values")]);
}

/// Databases are identified by their names, not by their indices.
#[tokio::test]
async fn existing_errors_may_move_within_lists() {
    let namespace = stored("ratchet-moved", &unsound()).await;
    let mut cluster = unsound();
    cluster["spec"]["databases"]["templates"].as_array_mut().unwrap().reverse();
    let answer = namespace.clusters().update_spec("sound", &cluster["spec"]).await.allowed();
    answer.assert_warns("spec.databases.templates[1].name: \"users.db\" is not a valid database name");
}

#[tokio::test]
async fn changes_of_metadata_are_not_validated() {
    let namespace = stored("ratchet-metadata", &unsound()).await;
    let metadata = json!({"metadata": {
        "labels": {"team": "payments"}, "annotations": {"note": "x"}, "finalizers": ["example.com/hold"],
    }});
    let answer = namespace.clusters().merge("sound", metadata).await.allowed();
    assert_eq!(answer.warnings, Vec::<String>::new());
    let nothing = json!({"metadata": {"finalizers": null}});
    namespace.clusters().merge("sound", nothing).await.allowed();
}

#[tokio::test]
async fn updates_of_terminating_objects_are_allowed() {
    let namespace = stored("ratchet-deleted", &unsound()).await;
    let clusters = namespace.clusters();
    clusters.merge("sound", json!({"metadata": {"finalizers": ["example.com/hold"]}})).await.allowed();
    clusters.delete("sound").await.allowed();
    let mut cluster = unsound();
    cluster["spec"]["databases"]["templates"][1]["name"] = json!("orders.db");
    clusters.update_spec("sound", &cluster["spec"]).await.allowed();
    clusters.merge("sound", json!({"metadata": {"finalizers": null}})).await.allowed();
    namespace.clusters().create(&unsound()).await.assert_invalid(&[
        NAME,
        ("NotFound", "spec.databases.templates[0].spec.pools[1].cell", "did you mean"),
    ]);
}

/// An invalid update of the stored cluster, its field for admission and for the CRD, and the message of the CRD.
type Twin = (fn(&mut Value), [&'static str; 2], &'static str);

/// Each of these rules is in the CRD and in admission.
#[tokio::test]
async fn the_crd_enforces_immutable_fields_without_admission() {
    const TWINS: &[Twin] = &[
        (
            |c| c["spec"]["globalTopoServer"]["rootPath"] = json!("/multigres/other"),
            ["spec.globalTopoServer.rootPath"; 2],
            "rootPath cannot be changed: the topology would be lost",
        ),
        (
            |c| group(c)["partitioning"]["shards"] = json!(2),
            [
                "spec.databases.templates[1].spec.tableGroups[0].partitioning.shards",
                "spec.databases.templates",
            ],
            "shards cannot be changed: resharding is not implemented",
        ),
    ];
    let in_crd = multigres_webhooks::rules::RULES
        .iter()
        .filter(|rule| rule.in_crd && !["K04", "B07"].contains(&rule.id));
    assert_eq!(in_crd.count(), TWINS.len());

    let namespace = Installation::shared().await.namespace("ratchet-crd").await;
    let clusters = namespace.clusters();
    let mut cluster = sound();
    clusters.create(&cluster).await.allowed();
    for (edit, [field, _], _) in TWINS {
        let mut changed = cluster.clone();
        edit(&mut changed);
        let answer = clusters.update_spec("sound", &changed["spec"]).await;
        answer.assert_invalid(&[("Invalid", field, "cannot be changed from ")]);
    }

    namespace.opt_out(true).await;
    for (edit, [_, field], message) in TWINS {
        let mut changed = cluster.clone();
        edit(&mut changed);
        let answer = clusters.update_spec("sound", &changed["spec"]).await;
        assert_eq!(answer.causes(), [format!("Invalid {field}")], "{answer:#?}");
        assert!(answer.message().contains(message), "{}", answer.message());
        assert!(!answer.message().contains("webhook"), "{}", answer.message());
    }
    // The CRDs of the children contain the same rule, K04.
    for (kind, field, value) in [
        (children::CELL, "cell", json!("b")),
        (children::SHARD, "durabilityPolicy", json!("MULTI_CELL_AT_LEAST_2")),
        (children::ETCD, "cluster", json!("another")),
    ] {
        let (mut child, resource) = (children::sound(kind), namespace.resource(kind.1));
        resource.create(&child).await.allowed();
        child["spec"][field] = value;
        let answer = resource.update_spec("alone", &child["spec"]).await;
        assert_eq!(answer.causes(), [format!("Invalid spec.{field}")], "{answer:#?}");
    }
    // Bypassing admission also skips the rules that only admission has.
    pool(&mut cluster, 0)["replicas"] = json!(1);
    clusters.update_spec("sound", &cluster["spec"]).await.allowed();
}
