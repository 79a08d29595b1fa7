//! One response lists all errors of a cluster: those of the schema, duplicate keys of lists, and broken rules.

use serde_json::{Value, json};

use crate::answers::Cause;
use crate::installation::{Installation, Namespace};
use crate::rules::{entries, pool, sound};
use crate::samples::{PROPOSAL, TABLE_GROUPS, own};

async fn namespace(purpose: &str) -> Namespace<'static> {
    Installation::shared().await.namespace(purpose).await
}

/// A cluster with an invalid enum value, a duplicate name, and a cell that does not exist.
fn cluster_with_three_errors() -> Value {
    let mut cluster = sound();
    cluster["spec"]["imagePullPolicy"] = json!("Sometimes");
    cluster["spec"]["databases"]["templates"][1]["name"] = json!("short");
    entries(&mut cluster)[1]["cell"] = json!("zone-bb");
    cluster
}

const THREE_ERRORS: &[Cause] = &[
    ("NotFound", "spec.databases.templates[0].spec.pools[1].cell", "did you mean \"zone-b\"?"),
    ("Duplicate", "spec.databases.templates[1].name", "Duplicate value: \"short\""),
    ("NotSupported", "spec.imagePullPolicy", "supported values: \"Always\", \"IfNotPresent\", \"Never\""),
];

#[tokio::test]
async fn a_creation_reports_schema_duplicate_and_rule_errors_together() {
    let namespace = namespace("once").await;
    let cluster = cluster_with_three_errors();
    // The API server alone would report only the first of the three.
    for clusters in [namespace.clusters().dry_run(), namespace.clusters()] {
        clusters.create(&cluster).await.assert_invalid(THREE_ERRORS);
    }
    let output = namespace.apply(&cluster.to_string()).await.unwrap_err();
    for (_, field, part) in THREE_ERRORS {
        let line = output.lines().find(|line| line.contains(&format!("{field}: "))).unwrap_or(&output);
        assert!(line.contains(part), "{output}");
    }
    assert!(namespace.get("multigrescluster", "sound").await.is_none());
}

#[tokio::test]
async fn an_update_reports_all_errors_together() {
    let namespace = namespace("once-update").await;
    namespace.clusters().create(&sound()).await.allowed();
    let mut cluster = cluster_with_three_errors();
    // The CRD contains this rule too. Without admission, the API server would report only this error.
    cluster["spec"]["globalTopoServer"]["rootPath"] = json!("/multigres/other");
    let mut causes = THREE_ERRORS.to_vec();
    causes.insert(2, ("Invalid", "spec.globalTopoServer.rootPath", "the topology would be lost"));
    let clusters = namespace.clusters();
    clusters.update_spec("sound", &cluster["spec"]).await.assert_invalid(&causes);
    // `kubectl apply` sends a merge patch, which is checked like any update.
    clusters.merge("sound", json!({"spec": cluster["spec"]})).await.assert_invalid(&causes);
}

#[tokio::test]
async fn server_side_apply_reports_all_errors_together() {
    let namespace = namespace("once-apply").await;
    let clusters = namespace.clusters();
    clusters.apply(&sound()).await.allowed();
    let mut cluster = cluster_with_three_errors();
    // A duplicate key in a list makes the merge fail before admission is called, so remove it.
    cluster["spec"]["databases"]["templates"][1]["name"] = json!("other");
    let causes = [THREE_ERRORS[0], THREE_ERRORS[2]];
    for clusters in [namespace.clusters(), namespace.clusters().dry_run()] {
        clusters.apply(&cluster).await.assert_invalid(&causes);
    }
    cluster["metadata"]["name"] = json!("not-there-yet");
    crate::answers::Answer { is_update: false, ..clusters.apply(&cluster).await }.assert_invalid(&causes);
}

/// Rules ignore values of a wrong type, because the intended value may be valid.
#[tokio::test]
async fn a_value_of_a_wrong_type_causes_one_error() {
    let namespace = namespace("once-unknown").await;
    let clusters = namespace.clusters().dry_run();
    let mut cluster = sound();
    pool(&mut cluster, 0)["type"] = json!("primary");
    entries(&mut cluster)[1]["cell"] = json!(7);
    cluster["spec"]["admin"]["spec"] = json!({"replicas": "many", "resources": {"limits": {"cpu": "fast"}}});
    clusters.create(&cluster).await.assert_invalid(&[
        ("TypeInvalid", "spec.admin.spec.replicas", "must be of type integer: \"string\""),
        ("Invalid", "spec.admin.spec.resources.limits[cpu]", "\"fast\" is not a quantity"),
        (
            "TypeInvalid",
            "spec.databases.templates[0].spec.pools[1].cell",
            "must be of type string: \"integer\"; write it in quotes",
        ),
        (
            "NotSupported",
            "spec.databases.templates[1].spec.tableGroups[0].shardTemplate.pools[0].type",
            "supported values: \"replica\", \"readOnly\"",
        ),
    ]);
}

#[tokio::test]
async fn invalid_metadata_is_reported_with_the_other_errors() {
    let namespace = namespace("once-metadata").await;
    let mut cluster = sound();
    cluster["metadata"]["labels"] = json!({"team": "a b"});
    cluster["spec"]["globalTopoServer"]["rootPath"] = json!("multigres");
    namespace.clusters().dry_run().create(&cluster).await.assert_invalid(&[
        ("Invalid", "metadata.labels", "a valid label must be"),
        ("Invalid", "spec.globalTopoServer.rootPath", "is not an absolute path"),
    ]);
}

#[tokio::test]
async fn fifty_errors_are_listed_and_the_rest_is_counted() {
    let namespace = namespace("once-many").await;
    let mut cluster = sound();
    let cells = cluster["spec"]["cells"]["templates"].as_array_mut().unwrap();
    cells.extend((0..48).map(|index| json!({"name": format!("zone_{index}")})));
    let databases = cluster["spec"]["databases"]["templates"].as_array_mut().unwrap();
    let mut database = databases[0].clone();
    databases.extend((0..14).map(|index| {
        database["name"] = format!("users.{index}").into();
        database.clone()
    }));
    let answer = namespace.clusters().dry_run().create(&cluster).await;
    assert_eq!(answer.causes().len(), 50);
    assert_eq!(answer.causes()[49], "Invalid spec.databases.templates[3].name");
    assert!(answer.message().contains(" is invalid: 62 errors\n"), "{}", answer.message());
    assert!(answer.message().ends_with("\n… and 12 more"), "{}", answer.message());
    assert_eq!(answer.message().lines().count(), 52);
}

#[tokio::test]
async fn errors_about_an_object_with_a_generated_name_contain_it() {
    let namespace = namespace("once-generated").await;
    let mut cluster = cluster_with_three_errors();
    cluster["metadata"] = json!({"generateName": "preview-"});
    let answer = namespace.clusters().create(&cluster).await;
    answer.assert_invalid(THREE_ERRORS);
    let name = answer.body["details"]["name"].as_str().unwrap();
    assert!(name.starts_with("preview-"), "{name}");
}

#[tokio::test]
async fn the_samples_of_the_proposal_cause_only_short_warnings() {
    let namespace = namespace("once-samples").await;
    for sample in [PROPOSAL, TABLE_GROUPS] {
        let mut cluster: Value = serde_saphyr::from_str(&own(sample, &namespace.name)).unwrap();
        cluster["metadata"]["namespace"] = namespace.name.clone().into();
        let answer = namespace.clusters().dry_run().create(&cluster).await.allowed();
        for warning in &answer.warnings {
            assert!(warning.chars().count() <= 120 && !warning.starts_with("Warning"), "{warning}");
        }
        let output =
            namespace.with_input(&["apply", "--dry-run=server", "-f", "-"], &cluster.to_string()).await;
        let output = output.unwrap();
        assert!(output.contains(" created (server dry run)"), "{output}");
        for warning in answer.warnings {
            assert!(output.contains(&format!("Warning: {warning}")), "{warning}: {output}");
        }
    }
}

#[tokio::test]
async fn a_dry_run_lists_the_consequences_of_a_change() {
    let namespace = namespace("once-consequences").await;
    let mut cluster = sound();
    let spec = cluster["spec"].as_object_mut().unwrap();
    spec.retain(|field, _| !["paused", "databases"].contains(&field.as_str()));
    namespace.clusters().create(&cluster).await.allowed();
    cluster["spec"]["admin"] = json!({"spec": {"replicas": 3}});
    let dry = namespace.clusters().dry_run().update_spec("sound", &cluster["spec"]).await.allowed();
    dry.assert_warns("multiadmin: 0 → 3 pods");
    let real = namespace.clusters().update_spec("sound", &cluster["spec"]).await.allowed();
    assert_eq!(dry.warnings, real.warnings);
}
