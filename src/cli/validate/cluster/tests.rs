//! What the author of a short manifest is told.

use multigres_crds::kind::Kind;
use multigres_webhooks::document::schema::Schema;
use proptest::prelude::*;
use proptest::sample::select;
use serde_json::json;

use super::*;

/// The manifest of the README, with changes to the spec of its database and to that of the cluster.
fn manifest(of_database: &Value, of_cluster: &Value) -> Value {
    let mut database = json!({"instances": 3, "storage": "10Gi"});
    json_patch::merge(&mut database, of_database);
    let mut spec = json!({"databases": {"templates": [{"name": "app", "spec": database}]}});
    json_patch::merge(&mut spec, of_cluster);
    json!({"apiVersion": "multigres.com/v1alpha1", "kind": "MultigresCluster", "metadata": {"name": "c"}, "spec": spec})
}

fn with(of_database: &Value) -> Value {
    manifest(of_database, &json!({}))
}

/// The errors, and the warnings as one text.
fn said(new: &Value, old: Option<&Value>) -> (Vec<String>, String) {
    let Report { errors, warnings } = report(new, old).unwrap();
    let warnings: Vec<String> = warnings.into_iter().map(|warning| warning.message).collect();
    (errors.iter().map(ToString::to_string).collect(), warnings.join(" "))
}

fn zones() -> Value {
    let zone = |name: &str| json!({"name": name, "spec": {"placement": {"zone": name}}});
    json!({"cells": {"templates": [zone("a"), zone("b"), zone("c")]}})
}

#[test]
fn each_usual_need_is_one_edit_with_its_plan() {
    let restart = |why: &str| format!("app: 3 pods restart one at a time, primary last ({why})");
    for (edit, plan) in [
        (json!({"resources": {"requests": {"cpu": "1", "memory": "2Gi"}}}), restart("resources")),
        (json!({"podLabels": {"team": "a"}}), restart("podLabels")),
        (json!({"placement": {"tolerations": [{"operator": "Exists"}]}}), restart("placement")),
        (json!({"instances": 5}), "app: 3 → 5 instances".to_owned()),
        (json!({"roles": [{"name": "web", "access": "owner"}]}), "roles are added: web".to_owned()),
        (json!({"readReplicas": 2}), "read replicas of app added: 2 pods, 2 volumes".to_owned()),
        (
            json!({"growUpTo": "300Gi"}),
            "app backups: a volume that fills grows by itself, up to 800Gi".to_owned(),
        ),
        (
            json!({"storage": "20Gi", "postgresql": {"parameters": {"work_mem": "2MB"}}}),
            "app: reloaded without a restart (work_mem ".to_owned(),
        ),
    ] {
        let (errors, warnings) = said(&with(&edit), Some(&with(&json!({}))));
        assert!(errors.is_empty() && warnings.contains(&plan), "{edit}: {errors:?} {warnings}");
        assert_eq!(warnings.contains("restart one"), plan.contains("restart one"), "{edit}: {warnings}");
    }
}

#[test]
fn one_instance_becomes_three_with_one_restart() {
    let (errors, warnings) = said(&with(&json!({})), Some(&with(&json!({"instances": 1}))));
    assert!(errors.is_empty() && !warnings.contains("another cluster"), "{errors:?} {warnings}");
    for line in
        ["app: 1 pod restarts (instances)", "the database stops", "app: 1 → 3 instances", "etcd: 1 → 3 pods"]
    {
        assert!(warnings.contains(line), "{line}: {warnings}");
    }
}

#[test]
fn a_second_database_is_in_the_plan() {
    let (old, mut new) = (with(&json!({})), with(&json!({})));
    let templates = new["spec"]["databases"]["templates"].as_array_mut().unwrap();
    templates.push(json!({"name": "wiki", "spec": {"storage": "1Gi"}}));
    assert_eq!(said(&new, Some(&old)), (Vec::new(), "database \"wiki\" added: 5 pods, 4 volumes".to_owned()));
}

#[test]
fn a_mistake_is_one_error_at_the_written_field() {
    let plain = with(&json!({}));
    for (new, old, field, advice) in [
        (with(&json!({"storageClassName": "A_"})), None, "storageClassName", "not a valid"),
        (with(&json!({"storageClassName": "fast"})), Some(&plain), "storageClassName", "cannot change"),
        (with(&json!({"growUpTo": "1Gi", "readReplicas": 1})), None, "growUpTo", "less than"),
        (
            with(&json!({"resources": {"requests": {"cpu": "x"}}})),
            None,
            "resources.requests[cpu]",
            "quantity",
        ),
        (with(&json!({"instances": 1, "readReplicas": 1})), None, "instances", "read replicas"),
        (
            with(&json!({"instances": 2})),
            Some(&with(&json!({"instances": 6}))),
            "instances",
            "instances 6 → 4",
        ),
        (manifest(&json!({}), &zones()), Some(&plain), "cells", "name \"a\", \"b\" or \"c\""),
        (manifest(&json!({"cells": ["a", "d"]}), &zones()), None, "cells", "\"d\" is not a cell"),
    ] {
        let (errors, _) = said(&new, old);
        let start = format!("spec.databases.templates[0].spec.{field}: ");
        assert!(
            matches!(&errors[..], [one] if one.starts_with(&start) && one.contains(advice)),
            "{errors:#?}"
        );
    }
}

#[test]
fn the_step_to_the_long_form_gets_only_the_advice_that_helps() {
    let claim = json!({"resources": {"requests": {"storage": "10Gi"}}});
    let long = |form: &str, value: Value| with(&json!({"instances": null, "storage": null, form: value}));
    let pool = json!({"type": "replica", "replicas": 3, "dataVolumeClaimTemplate": claim});
    let groups =
        json!([{"name": "default", "partitioning": {"shards": 1}, "shardTemplate": {"pools": [pool]}}]);
    let single = json!([{"primary": {"replicas": 1, "dataVolumeClaimTemplate": claim}}]);
    for (new, instances, advice) in [
        (long("tableGroups", groups), 3, "give it its former name \"main-primary\""),
        (long("pools", single), 1, "set durabilityPolicy to AT_LEAST_1"),
    ] {
        let (errors, _) = said(&new, Some(&with(&json!({"instances": instances}))));
        assert!(matches!(&errors[..], [one] if one.ends_with(advice)), "{errors:#?}");
    }
}

#[test]
fn the_class_of_etcd_and_the_backups_outlasts_its_database() {
    let old = with(&json!({"storageClassName": "fast"}));
    let claim = json!({"storageClassName": "fast", "resources": {"requests": {"storage": "10Gi"}}});
    let pools = json!([{"primary": {"replicas": 3, "dataVolumeClaimTemplate": claim}}]);
    let mut other = with(&json!({"storageClassName": "slow"}));
    other["spec"]["databases"]["templates"][0]["name"] = json!("wiki");
    for new in [with(&json!({"instances": null, "storage": null, "pools": pools})), other] {
        let (errors, warnings) = said(&new, Some(&old));
        assert!(
            errors.is_empty() && warnings.contains("databases.backupStorageClassName: \"fast\""),
            "{errors:?} {warnings}"
        );
    }
}

#[test]
fn a_value_that_is_only_assumed_refuses_nothing() {
    let sized = |size: &str| {
        manifest(&json!({"storage": "100Gi"}), &json!({"databases": {"backupVolumeSize": size}}))
    };
    let (errors, warnings) = said(&sized("150Gi"), Some(&with(&json!({"storage": "100Gi"}))));
    assert!(errors.is_empty() && warnings.contains("only assumes"), "{errors:?} {warnings}");
    assert_eq!(said(&sized("150Gi"), Some(&sized("267Gi"))).0.len(), 1);

    let image = |tag: &str| json!({"images": {"postgres": format!("postgres:{tag}")}});
    let shared = |tag: &str| manifest(&json!({}), &json!({"databases": image(tag)}));
    for new in [with(&image("18.1")), shared("18.1")] {
        let (errors, warnings) = said(&new, Some(&with(&json!({}))));
        assert!(errors.is_empty() && warnings.contains("only assumes"), "{errors:?} {warnings}");
        for old in [with(&image("17.8")), shared("17.8")] {
            assert_eq!(said(&new, Some(&old)).0.len(), 1, "{old} → {new}");
        }
    }
}

#[test]
fn an_empty_key_is_an_absent_one() {
    let plain = with(&json!({}));
    let stored = defaulted(&plain, None);
    let mut open = vec!["/spec".to_owned()];
    while let Some(parent) = open.pop() {
        for name in stored.pointer(&parent).and_then(Value::as_object).into_iter().flat_map(|it| it.keys()) {
            let pointer = format!("{parent}/{name}");
            if plain.pointer(&pointer).is_none() {
                let mut rendered = plain.clone();
                *pointer.split('/').skip(1).fold(&mut rendered, |value, step| &mut value[step]) = Value::Null;
                let typed = |cluster: &Value| {
                    let mut cluster = cluster.clone();
                    Schema::of(Kind::Cluster).unwrap().normalize(&mut cluster);
                    serde_json::from_value::<MultigresCluster>(cluster).unwrap()
                };
                for old in [None, Some(&stored)] {
                    assert_eq!(typed(&defaulted(&rendered, old)).spec, typed(&stored).spec, "{pointer}");
                }
            }
            open.push(pointer);
        }
    }
}

/// Short manifests, some of them with mistakes.
fn short_manifests() -> impl Strategy<Value = Value> {
    let edits = vec![
        json!({"instances": 1}),
        json!({"instances": 2}),
        json!({"instances": 7}),
        json!({"instances": 12}),
        json!({"storage": "1Gi"}),
        json!({"storage": "20Mi"}),
        json!({"storage": "2Ti"}),
        json!({"storage": "much"}),
        json!({"storage": null}),
        json!({"storageClassName": "fast"}),
        json!({"storageClassName": "No_Class"}),
        json!({"growUpTo": "500Gi"}),
        json!({"growUpTo": "2Gi"}),
        json!({"readReplicas": 1}),
        json!({"readReplicas": 14}),
        json!({"resources": {"requests": {"cpu": "1", "memory": "2Gi"}}}),
        json!({"resources": {"requests": {"memory": "512m"}}}),
        json!({"resources": {"limits": {"memory": "64Mi"}}}),
        json!({"resources": {"requests": {"cpu": "2"}, "limits": {"cpu": "1"}}}),
        json!({"placement": {"zone": "z"}}),
        json!({"placement": {"nodeSelector": {"no key": "a"}, "priorityClassName": "system-node-critical"}}),
        json!({"podLabels": {"team": "a"}}),
        json!({"podLabels": {"multigres.com/cluster": "b c"}}),
        json!({"podAnnotations": {"a": "b"}}),
        json!({"serviceAccountName": "backups"}),
        json!({"images": {"postgres": "postgres:17.7"}}),
        json!({"images": {"postgres": "postgres:18"}}),
        json!({"postgresql": {"parameters": {"work_mem": "2MB"}}}),
        json!({"postgresql": {"parameters": {"shared_buffers": "8GB", "max_wal_size": "1TB"}}}),
        json!({"postgresExporter": {"enabled": true}}),
        json!({"slotFailover": true}),
        json!({"connection": "Gateway"}),
        json!({"backup": {"s3": {"bucket": "backups", "region": "r"}}}),
        json!({"roles": [{"name": "web", "access": "owner"}]}),
    ];
    let cells =
        select(vec![None, None, Some(json!(["a", "b", "c"])), Some(json!(["b", "a"])), Some(json!([]))]);
    (prop::collection::vec(select(edits), 0..4), cells).prop_map(|(edits, cells)| {
        let mut database = json!({});
        for edit in edits.iter().filter_map(Value::as_object) {
            database.as_object_mut().unwrap().extend(edit.clone());
        }
        let Some(cells) = cells else { return with(&database) };
        database["cells"] = cells;
        manifest(&database, &zones())
    })
}

/// The words of the long form, and the names that it derives.
const FOREIGN: [&str; 15] = [
    "pool ",
    "pools",
    "tableGroups",
    "dataVolumeClaimTemplate",
    "olumeClaimTemplate",
    ".replicas",
    "raise replicas",
    "durabilityPolicy",
    "AT_LEAST_1",
    "-primary",
    "-replica",
    "readOnly",
    "0-inf",
    "/default",
    "\"\"",
];

proptest! {
    #![proptest_config(ProptestConfig { cases: 400, ..ProptestConfig::default() })]

    #[test]
    fn no_message_names_what_a_short_manifest_lacks(new in short_manifests(), old in short_manifests()) {
        let is_stored = said(&old, None).0.is_empty();
        let has_cells = [&new, &old].map(|it| it["spec"].get("cells").is_some());
        for old in [None, is_stored.then_some(&old)] {
            let (mut messages, warnings) = said(&new, old);
            // Such advice tells the user to write pools.
            messages.retain(|error| !error.ends_with("kubectl multigres manifest prints"));
            for message in messages.iter().chain([&warnings]) {
                let cell = (has_cells == [false; 2]).then_some(["\"main\"", " main:", " main "]);
                let foreign = FOREIGN.into_iter().chain(cell.into_iter().flatten()).find(|word| message.contains(word));
                prop_assert_eq!(foreign, None, "{}", message);
            }
        }
    }
}
