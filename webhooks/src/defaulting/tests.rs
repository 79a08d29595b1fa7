use proptest::prelude::*;
use serde_json::{Map, Value, json, to_value};

use super::*;
use crate::testing::reviews::edited;
use crate::testing::{parsed, sample};

fn defaults_of(new: &Value, old: Option<&Value>) -> Defaults {
    cluster(parsed(&new["spec"]), old.map_or(Json::NULL, |old| parsed(&old["spec"])))
}

fn additions(new: &Value, old: Option<&Value>) -> Value {
    let patch = to_value(defaults_of(new, old).patch).unwrap();
    let entry = |op: &Value| {
        assert_eq!(op["op"], "add");
        (op["path"].as_str().unwrap().to_owned(), op["value"].clone())
    };
    patch.as_array().unwrap().iter().map(entry).collect::<Map<_, _>>().into()
}

fn minimal() -> Value {
    json!({"metadata": {"name": "c"}, "spec": {"globalTopoServer": {"rootPath": "/m"}, "cells": {"templates": []}}})
}

fn etcd() -> Value {
    json!({
        "image": defaults::ETCD_IMAGE,
        "replicas": 3,
        "dataVolumeClaimTemplate": {
            "accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "10Gi"}}
        }
    })
}

fn backups() -> Value {
    json!({
        "schedules": [{"name": "daily", "type": "full", "cron": "0 2 * * *"}],
        "retention": {"full": 7}
    })
}

#[test]
fn a_minimal_cluster_gets_all_defaults() {
    let component = json!({"managed": true, "spec": {"image": defaults::MULTIGRES_IMAGE}});
    assert_eq!(
        additions(&minimal(), None),
        json!({
            "/spec/globalTopoServer/managed": true,
            "/spec/globalTopoServer/managedSpec": etcd(),
            "/spec/admin": component,
            "/spec/orchestrator": component,
            "/spec/cells/managed": true,
            "/spec/cells/multiGatewayImage": defaults::MULTIGRES_IMAGE,
            "/spec/networkPolicy": {"enabled": true},
            "/spec/backup": backups(),
        })
    );
    assert_eq!(defaults_of(&minimal(), None).fields, 13);
}

#[test]
fn the_sample_gets_only_defaults_that_it_lacks() {
    let images = json!({
        "postgres": defaults::POSTGRES_IMAGE,
        "pgctld": defaults::PGCTLD_IMAGE,
        "multiPooler": defaults::MULTIGRES_IMAGE,
        "postgresExporter": defaults::POSTGRES_EXPORTER_IMAGE,
    });
    let expected = json!({
        "/spec/databases/backupServer": true,
        "/spec/databases/backupVolumeSize": "267Gi",
        "/spec/databases/backupVolumeFollowsData": true,
        "/spec/databases/defaultDatabase": "users_db",
        "/spec/databases/images": images,
        "/spec/databases/postgresql": {"sizing": "Auto"},
        "/spec/databases/connection": "Direct",
        "/spec/databases/ownersActAs": "Themselves",
        "/spec/databases/replaceLostInstances": true,
        "/spec/networkPolicy": {"enabled": true},
        "/spec/backup": backups(),
    });
    assert_eq!(additions(&sample(), None), expected);
}

#[test]
fn a_new_cluster_stores_its_choices_and_an_update_keeps_them() {
    let of = |databases: Value| edited(&minimal(), "/spec/databases", databases);
    for (field, default, other) in [
        ("replaceLostInstances", json!(true), json!(false)),
        ("backupServer", json!(true), json!(false)),
        ("backupVolumeFollowsData", json!(true), json!(false)),
        ("ownersActAs", json!("Themselves"), json!("Group")),
        ("connection", json!("Direct"), json!("Gateway")),
    ] {
        let (without, with) = (|| of(json!({})), |value: &Value| of(json!({field: value})));
        for (new, old, added) in [
            (without(), None, Some(&default)),
            (with(&other), None, None),
            (without(), Some(minimal()), None),
            (without(), Some(without()), None),
            (without(), Some(with(&default)), Some(&default)),
            (without(), Some(with(&other)), Some(&other)),
            (with(&other), Some(with(&default)), None),
        ] {
            let additions = additions(&new, old.as_ref());
            assert_eq!(additions.get(format!("/spec/databases/{field}")), added, "{new} {old:?}");
        }
    }
}

/// A new cluster gets NetworkPolicies. No update turns them on or off.
#[test]
fn an_update_does_not_switch_network_policies() {
    let of = |policy: &Value| {
        let mut cluster = minimal();
        if !policy.is_null() {
            cluster["spec"]["networkPolicy"] = policy.clone();
        }
        cluster
    };
    let (none, clients) = (Value::Null, json!({"clients": [{"podSelector": {}}]}));
    let enabled = |enabled: bool| json!({"enabled": enabled});
    let section = "/spec/networkPolicy";
    let field = "/spec/networkPolicy/enabled";
    for (new, old, added) in [
        (&none, None, Some((section, enabled(true)))),
        (&clients, None, Some((field, json!(true)))),
        (&enabled(false), None, None),
        (&none, Some(&none), None),
        (&clients, Some(&none), None),
        (&none, Some(&enabled(true)), Some((section, enabled(true)))),
        (&none, Some(&enabled(false)), Some((section, enabled(false)))),
        (&enabled(false), Some(&enabled(true)), None),
    ] {
        let additions = additions(&of(new), old.map(of).as_ref());
        let found = [section, field].into_iter().find_map(|path| Some((path, additions.get(path)?.clone())));
        assert_eq!(found, added, "{new} {old:?}");
    }
}

/// A new cluster gets a daily backup. No update adds or removes it.
#[test]
fn an_update_does_not_change_backup_schedules() {
    let of = |backup: &Value| edited(&minimal(), "/spec/backup", backup.clone());
    let hourly = json!([{"name": "hourly", "type": "incremental", "cron": "0 * * * *"}]);
    let s3 = json!({"s3": {"bucket": "b", "region": "r"}});
    let (none, daily, full) = (Value::Null, backups()["schedules"].clone(), json!({"full": 7}));
    for (new, old, added) in [
        (&none, None, json!({"": backups()})),
        (&s3, None, json!({"/schedules": daily, "/retention": full})),
        (
            &json!({"retention": {"differential": 2}}),
            None,
            json!({"/schedules": daily, "/retention/full": 7}),
        ),
        (&json!({"schedules": []}), None, json!({"/retention": full})),
        (&json!({"schedules": hourly, "retention": {"full": 3}}), None, json!({})),
        (&none, Some(&none), json!({})),
        (&s3, Some(&s3), json!({})),
        (&none, Some(&json!({"schedules": hourly})), json!({"": {"schedules": hourly}})),
        (&s3, Some(&json!({"schedules": hourly})), json!({"/schedules": hourly})),
        (&none, Some(&json!({"schedules": []})), json!({"": {"schedules": []}})),
        (
            &none,
            Some(&json!({"retention": {"full": 3, "differential": 2}})),
            json!({"": {"retention": {"full": 3}}}),
        ),
        (&json!({"schedules": []}), Some(&json!({"schedules": hourly})), json!({})),
    ] {
        let mut additions = additions(&of(new), old.map(of).as_ref());
        let fields = additions.as_object_mut().unwrap();
        fields.retain(|path, _| path.starts_with("/spec/backup"));
        let found: Map<_, _> = fields
            .iter()
            .map(|(path, value)| (path["/spec/backup".len()..].to_owned(), value.clone()))
            .collect();
        assert_eq!(Value::from(found), added, "{new} {old:?}");
    }
}

/// A new cluster gets an image with pgctld. No update adds one.
#[test]
fn an_update_does_not_add_an_image_with_pgctld() {
    let of = |images: &Value| edited(&minimal(), "/spec/databases", json!({"images": images}));
    let (none, stock, mirrored) =
        (json!({}), "registry:5000/postgres:15.3", "mirror/multigres/pgctld:v0.1.0");
    let postgres = |image: &str| json!({"postgres": image});
    let pgctld = |image: &str| json!({"pgctld": image});
    for (new, old, added) in [
        (&none, None, Some(defaults::PGCTLD_IMAGE)),
        (&postgres(stock), None, Some(defaults::PGCTLD_IMAGE)),
        (&postgres("ghcr.io/cloudnative-pg/postgis:17-3.5"), None, Some(defaults::PGCTLD_IMAGE)),
        (&postgres(mirrored), None, Some(mirrored)),
        (&postgres("example.com/team/db:17"), None, Some(defaults::PGCTLD_IMAGE)),
        (&pgctld("a:1"), None, None),
        (&postgres(stock), Some(&postgres(stock)), None),
        (&none, Some(&postgres(mirrored)), None),
        (&none, Some(&pgctld("a:1")), Some("a:1")),
        (&pgctld("a:2"), Some(&pgctld("a:1")), None),
    ] {
        let additions = additions(&of(new), old.map(of).as_ref());
        let found = additions.get("/spec/databases/images/pgctld");
        assert_eq!(found, added.map(Value::from).as_ref(), "{new} {old:?}");
    }
}

#[test]
fn an_update_does_not_change_the_sizing_of_existing_databases() {
    let of = |databases: &Value| edited(&minimal(), "/spec/databases", databases.clone());
    let (none, parameters) = (json!({}), json!({"postgresql": {"parameters": {"jit": "off"}}}));
    let sizing = |sizing: &str| json!({"postgresql": {"sizing": sizing}});
    let (section, field) = ("/spec/databases/postgresql", "/spec/databases/postgresql/sizing");
    for (new, old, added) in [
        (&none, None, Some((section, sizing("Auto")["postgresql"].clone()))),
        (&parameters, None, Some((field, json!("Auto")))),
        (&sizing("None"), None, None),
        (&none, Some(&Value::Null), None),
        (&none, Some(&none), None),
        (&parameters, Some(&parameters), None),
        (&none, Some(&sizing("None")), Some((section, sizing("None")["postgresql"].clone()))),
        (&parameters, Some(&sizing("Auto")), Some((field, json!("Auto")))),
        (&sizing("None"), Some(&sizing("Auto")), None),
    ] {
        let additions = additions(&of(new), old.map(of).as_ref());
        let found = [section, field].into_iter().find_map(|path| Some((path, additions.get(path)?.clone())));
        assert_eq!(found, added, "{new} {old:?}");
    }
}

/// Each example is a change to the minimal cluster, and the resulting additions, except those to `admin` and
/// `orchestrator`.
#[test]
fn defaults_are_added_per_section() {
    let cells =
        || json!({"/spec/cells/managed": true, "/spec/cells/multiGatewayImage": defaults::MULTIGRES_IMAGE});
    let with_cells = |more: Value| {
        let mut all = cells();
        all.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
        all
    };
    let made = json!({"/spec/globalTopoServer/managed": true, "/spec/globalTopoServer/managedSpec": etcd()});
    for (pointer, value, expected) in [
        ("/globalTopoServer", json!({"rootPath": "/m", "external": {"address": "e:2379"}}), cells()),
        ("/globalTopoServer", json!({"managed": true, "external": {"address": "e:2379"}}), cells()),
        ("/globalTopoServer", json!({"managed": false}), cells()),
        ("/globalTopoServer", json!({"external": null}), with_cells(made.clone())),
        ("/globalTopoServer", json!({"managedSpec": null}), with_cells(made)),
        (
            "/globalTopoServer",
            json!({"managed": true, "managedSpec": {"replicas": 5, "image": "e:1"}}),
            with_cells(json!({
                "/spec/globalTopoServer/managedSpec/dataVolumeClaimTemplate": etcd()["dataVolumeClaimTemplate"]
            })),
        ),
        ("/globalTopoServer", json!("not a map"), cells()),
        (
            "/databases",
            json!({"managed": false, "images": {"multipooler": "p:1", "postgres": ""}}),
            with_cells(json!({
                "/spec/databases/images/pgctld": defaults::PGCTLD_IMAGE,
                "/spec/databases/images/postgresExporter": defaults::POSTGRES_EXPORTER_IMAGE,
                "/spec/databases/postgresql": {"sizing": "Auto"},
                "/spec/databases/connection": "Direct",
                "/spec/databases/ownersActAs": "Themselves",
                "/spec/databases/backupServer": true,
                "/spec/databases/replaceLostInstances": true,
                "/spec/databases/backupVolumeFollowsData": true
            })),
        ),
        ("/databases", json!(null), cells()),
        ("/databases", json!([]), cells()),
    ] {
        let mut new = minimal();
        new["spec"]["globalTopoServer"] = json!({"managed": false});
        new["spec"][&pointer[1..]] = value.clone();
        if let Some(topology) = new["spec"]["globalTopoServer"].as_object_mut() {
            topology.insert("rootPath".to_owned(), json!("/m"));
        }
        new["spec"]["admin"] = json!({"managed": false});
        new["spec"]["orchestrator"] = json!({"managed": true, "spec": {"image": "o:1"}});
        new["spec"]["networkPolicy"] = json!({"enabled": false});
        new["spec"]["backup"] = json!({"schedules": [], "retention": {"full": 1}});
        assert_eq!(additions(&new, None), expected, "{pointer}: {value}");
    }
}

#[test]
fn an_unmanaged_component_gets_no_spec() {
    let image = json!({"image": "a:1"});
    let kept = json!({"/spec/admin/spec": image});
    let default = json!({"/spec/admin/spec/image": defaults::MULTIGRES_IMAGE});
    for (new, old, expected) in [
        (json!({"managed": false}), json!({}), json!({})),
        (json!({"managed": false, "spec": {}}), json!({}), default),
        (json!({"managed": false}), json!({"spec": image}), kept),
    ] {
        let cluster = |admin: &Value| edited(&sample(), "/spec/admin", admin.clone());
        let mut additions = additions(&cluster(&new), Some(&cluster(&old)));
        additions.as_object_mut().unwrap().retain(|path, _| !path.starts_with("/spec/databases"));
        assert_eq!(additions, expected, "{new} after {old}");
    }
}

#[test]
fn an_update_keeps_omitted_images() {
    let mut new = minimal();
    new["spec"]["databases"] = json!({"templates": []});
    let mut old = new.clone();
    old["spec"]["globalTopoServer"]["managedSpec"] = json!({"image": "etcd:old", "replicas": 5});
    old["spec"]["admin"] = json!({"spec": {"image": "admin:old"}});
    old["spec"]["orchestrator"] = json!({"spec": {"image": 7}});
    old["spec"]["cells"]["multiGatewayImage"] = json!("gateway:old");
    old["spec"]["databases"]["images"] = json!({"postgres": "pg:old", "multipooler": "pooler:old"});
    let additions = additions(&new, Some(&old));
    for (pointer, kept) in [
        (
            "/spec/globalTopoServer/managedSpec",
            json!({"image": "etcd:old", "replicas": 3,
            "dataVolumeClaimTemplate": etcd()["dataVolumeClaimTemplate"]}),
        ),
        ("/spec/admin", json!({"managed": true, "spec": {"image": "admin:old"}})),
        ("/spec/orchestrator", json!({"managed": true, "spec": {"image": defaults::MULTIGRES_IMAGE}})),
        ("/spec/cells/multiGatewayImage", json!("gateway:old")),
        (
            "/spec/databases/images",
            json!({"postgres": "pg:old", "multiPooler": "pooler:old",
            "postgresExporter": defaults::POSTGRES_EXPORTER_IMAGE}),
        ),
    ] {
        assert_eq!(additions[pointer], kept, "{pointer}");
    }
}

#[test]
fn a_child_is_labeled_with_its_cluster() {
    for (metadata, spec, path) in [
        (json!({"name": "x"}), json!({"cluster": "c"}), Some("/metadata/labels")),
        (
            json!({"labels": {"a": "b"}}),
            json!({"cluster": "c"}),
            Some("/metadata/labels/multigres.com~1cluster"),
        ),
        (json!({"labels": {"multigres.com/cluster": "other"}}), json!({"cluster": "c"}), None),
        (json!({"name": "x"}), json!({"cluster": 7}), None),
        // The API server would complain about the label instead of the field.
        (json!({"name": "x"}), json!({"cluster": "prod-"}), None),
        (json!({"name": "x"}), json!(null), None),
    ] {
        let json = json!({"metadata": metadata, "spec": spec});
        let patch = to_value(child(&Object::read(Some(parsed(&json)))).patch).unwrap();
        assert_eq!(patch.pointer("/0/path").and_then(Value::as_str), path, "{json}");
    }
}

/// Pointers to all fields of maps outside of lists.
fn members(value: &Value, at: &str, pointers: &mut Vec<String>) {
    for (key, member) in value.as_object().into_iter().flatten() {
        let pointer = format!("{at}/{key}");
        members(member, &pointer, pointers);
        pointers.push(pointer);
    }
}

/// Random values for a section, an image or a flag.
fn anything() -> impl Strategy<Value = Value> {
    let key = prop::sample::select(vec![
        "managed",
        "spec",
        "image",
        "images",
        "postgres",
        "pgctld",
        "postgresql",
        "sizing",
        "external",
        "managedSpec",
        "multiPooler",
        "multipooler",
        "replicas",
        "backup",
        "schedules",
        "retention",
        "full",
        "defaultDatabase",
    ]);
    let leaf = prop_oneof![
        Just(json!(null)),
        any::<bool>().prop_map(Value::from),
        any::<i32>().prop_map(Value::from),
        "[a-z:.~/\"é]{0,6}".prop_map(Value::from),
        Just(json!(0.5)),
        Just(json!([{"managed": false}])),
    ];
    leaf.prop_recursive(3, 16, 4, move |inner| {
        prop::collection::btree_map(key.clone().prop_map(str::to_owned), inner, 0..4)
            .prop_map(|map| map.into_iter().collect::<Map<_, _>>().into())
    })
}

fn remove(document: &mut Value, pointer: &str) {
    let (parent, key) = pointer.rsplit_once('/').unwrap();
    if let Some(parent) = document.pointer_mut(parent).and_then(Value::as_object_mut) {
        parent.remove(key);
    }
}

/// The sample cluster with random fields removed or replaced.
fn clusters() -> impl Strategy<Value = Value> {
    let mut pointers = Vec::new();
    members(&sample()["spec"], "/spec", &mut pointers);
    pointers.extend(["/spec/databases/images".to_owned(), "/spec/globalTopoServer/external".to_owned()]);
    let edit = (prop::sample::select(pointers), prop::option::of(anything()));
    prop::collection::vec(edit, 0..8).prop_map(|edits| {
        let mut cluster = sample();
        for (pointer, value) in edits {
            let (parent, key) = pointer.rsplit_once('/').unwrap();
            match (value, cluster.pointer_mut(parent).and_then(Value::as_object_mut)) {
                (None, _) => remove(&mut cluster, &pointer),
                (Some(value), Some(parent)) => drop(parent.insert(key.to_owned(), value)),
                (Some(_), None) => {}
            }
        }
        cluster
    })
}

/// True if `stored` contains everything of `written`, with the same lists and scalars.
fn survives(written: &Value, stored: &Value) -> bool {
    match (written, stored) {
        (Value::Object(written), Value::Object(stored)) => {
            written.iter().all(|(key, value)| stored.get(key).is_some_and(|stored| survives(value, stored)))
        }
        // An empty key is an absent one.
        (Value::Null, _) => true,
        _ => serde_json::to_string(written).unwrap() == serde_json::to_string(stored).unwrap(),
    }
}

proptest! {
    #[test]
    fn defaulting_keeps_user_values_and_is_idempotent(written in clusters(), old in prop::option::of(clusters())) {
        let mut stored = written.clone();
        let defaults = defaults_of(&written, old.as_ref());
        json_patch::patch(&mut stored, &defaults.patch).unwrap();
        prop_assert!(survives(&written, &stored), "{}", stored);
        prop_assert_eq!(defaults.patch.is_empty(), defaults.fields == 0);
        prop_assert_eq!(defaults_of(&stored, old.as_ref()), Defaults::default());
        prop_assert_eq!(defaults_of(&stored, Some(&stored)), Defaults::default());
    }

    #[test]
    fn invalid_specs_are_not_overwritten_by_defaults(spec in anything()) {
        let document = json!({"metadata": {"name": "c"}, "spec": spec});
        let mut stored = document.clone();
        json_patch::patch(&mut stored, &defaults_of(&document, None).patch).unwrap();
        prop_assert!(survives(&document, &stored));
    }
}

#[test]
fn a_short_cluster_gets_a_small_etcd_and_keeps_its_defaults_in_the_long_form() {
    for (instances, members) in [(1, 1), (3, 3)] {
        let database = json!({"name": "app", "spec": {"instances": instances, "storage": "30Gi"}});
        let mut stored = json!({"spec": {"databases": {"templates": [database]}}});
        let patch = defaults_of(&stored, None).patch;
        json_patch::patch(&mut stored, &patch).unwrap();
        let (etcd, databases) =
            (&stored["spec"]["globalTopoServer"]["managedSpec"], &stored["spec"]["databases"]);
        assert_eq!((&etcd["replicas"], &databases["defaultDatabase"]), (&json!(members), &json!("app")));
        assert_eq!(etcd["dataVolumeClaimTemplate"]["resources"]["requests"]["storage"], "1Gi");
        assert_eq!(
            (&databases["templates"], &databases["backupVolumeSize"]),
            (&json!([database]), &json!("80Gi"))
        );

        let mut long = json!({"spec": {"cells": {"templates": [{"name": "main"}]}, "databases": {"templates": [database]}}});
        let patch = defaults_of(&long, Some(&stored)).patch;
        json_patch::patch(&mut long, &patch).unwrap();
        long["spec"]["cells"].as_object_mut().unwrap().remove("templates");
        assert_eq!(long, stored);
    }
}
