//! Checks that the samples of the golden files use every field of the schema.

use multigres_crds::schema::crds;
use serde_json::{Value, to_value};

use super::*;

/// A cluster with the fields that the other samples do not use.
fn every_field() -> MultigresCluster {
    serde_saphyr::from_str(include_str!("../../../tests/samples/every-field.yaml")).unwrap()
}

/// A cluster with fields that exclude those of the other samples.
fn other_spellings() -> MultigresCluster {
    serde_saphyr::from_str(include_str!("../../../tests/samples/other-spellings.yaml")).unwrap()
}

fn short() -> MultigresCluster {
    serde_saphyr::from_str(include_str!("../../../tests/samples/short.yaml")).unwrap()
}

/// All fields of a schema that hold a value. Affinity and tolerations are ignored, because they are copied to pods as
/// a whole.
fn leaves(schema: &Value, path: &mut Vec<String>, found: &mut Vec<Vec<String>>) {
    let is_whole = path.last().is_some_and(|name| name == "affinity" || name == "tolerations");
    let properties =
        |schema: &Value| schema["properties"].as_object().is_some_and(|fields| !fields.is_empty());
    if is_whole {
        found.push(path.clone());
    } else if properties(schema) {
        for (name, field) in schema["properties"].as_object().into_iter().flatten() {
            path.push(name.clone());
            leaves(field, path, found);
            path.pop();
        }
    } else if properties(&schema["items"]) {
        path.push("[]".to_owned());
        leaves(&schema["items"], path, found);
        path.pop();
    } else {
        found.push(path.clone());
    }
}

fn has(value: &Value, path: &[String]) -> bool {
    match path.split_first() {
        None => !value.is_null(),
        Some((name, rest)) if name == "[]" => {
            value.as_array().is_some_and(|items| items.iter().any(|item| has(item, rest)))
        }
        Some((name, rest)) => value.get(name).is_some_and(|value| has(value, rest)),
    }
}

#[test]
fn the_samples_cover_every_field_of_the_schema() {
    let further =
        serde_saphyr::from_str(include_str!("../../../tests/samples/further-databases.yaml")).unwrap();
    let samples = [sample(), further, every_option(), every_field(), other_spellings(), short()];
    let specs: Vec<Value> = samples.iter().map(|cluster| to_value(&cluster.spec).unwrap()).collect();
    let crd = crds().into_iter().find(|crd| crd.spec.names.kind == "MultigresCluster").unwrap();
    let version = to_value(&crd.spec.versions[0]).unwrap();
    let mut paths = Vec::new();
    leaves(version.pointer("/schema/openAPIV3Schema/properties/spec").unwrap(), &mut Vec::new(), &mut paths);
    assert!(paths.len() > 150, "{}", paths.len());
    // Admission refuses this field for etcd.
    paths.retain(|path| !path.join(".").ends_with("managedSpec.dataVolumeClaimTemplate.growUpTo"));
    // `buckets.rs` tests these for each kind of repository.
    paths.retain(|path| !path.iter().any(|name| name == "encryptionKeySecretRef"));
    // `restore/tests.rs` tests these, which only a cluster that comes back has.
    paths.retain(|path| !path.iter().any(|name| name == "acceptGapAt" || name == "persistentVolumeName"));
    // These become fields of pools when a spec is read.
    let short = "instances storage storageClassName growUpTo resources readReplicas cells placement podLabels \
                 podAnnotations serviceAccountName";
    paths.retain(|path| {
        !(path.len() > 4 && path[0] == "databases" && short.split(' ').any(|field| path[4] == field))
    });
    // `resolve/backups.rs` and `short.rs` of the API test these, which only change a claim.
    paths.retain(|path| {
        !["backupVolumeFollowsData", "backupStorageClassName"].contains(&&*path[path.len() - 1])
    });
    paths.retain(|path| !specs.iter().any(|spec| has(spec, path)));
    let missing: Vec<String> = paths.iter().map(|path| path.join(".")).collect();
    assert!(missing.is_empty(), "add these fields to tests/samples/every-field.yaml: {missing:#?}");
}

#[test]
fn golden_every_field() {
    for (index, (kind, yaml)) in by_child(&rendered(&every_field())).iter().enumerate() {
        insta::assert_snapshot!(format!("every-field-{index}-{kind}"), yaml);
    }
    for (index, (kind, yaml)) in by_child(&rendered(&other_spellings())).iter().enumerate() {
        insta::assert_snapshot!(format!("other-spellings-{index}-{kind}"), yaml);
    }
}

#[test]
fn golden_short_form() {
    for (index, (kind, yaml)) in
        by_child(&rendered(&short())).iter().enumerate().filter(|(_, it)| it.0 == "MultiShard")
    {
        insta::assert_snapshot!(format!("short-{index}-{kind}"), yaml);
    }
}

#[test]
fn voters_spread_without_regard_to_readers() {
    let database = serde_json::json!({"name": "app", "spec": {"storage": "1Gi", "readReplicas": 1}});
    let spec = serde_json::json!({"databases": {"templates": [database]}});
    let cluster = serde_json::json!({"metadata": {"name": "c", "namespace": "n"}, "spec": spec});
    let objects = rendered(&serde_json::from_value(cluster).unwrap());
    let pools =
        objects.iter().filter(|it| it.resource.kind == "StatefulSet" && it.name.starts_with("c-app-"));
    let templates: Vec<&Value> = pools.map(|it| &it.body["spec"]["template"]).collect();
    let [voter, reader] = templates[..] else { panic!("{templates:#?}") };
    let ignored = &voter["spec"]["topologySpreadConstraints"][0]["labelSelector"]["matchExpressions"][0];
    assert_eq!(ignored["operator"], "DoesNotExist");
    let has_it = |pod: &Value| pod["metadata"]["labels"].get(ignored["key"].as_str().unwrap()).is_some();
    assert_eq!([has_it(voter), has_it(reader)], [false, true]);
}

#[test]
fn no_pod_runs_a_shell_and_each_container_of_the_agent_has_it() {
    let mut manifests = [sample(), every_option(), every_field(), short()].map(|it| rendered(&it)).concat();
    for pgctld in [None, Some("pgctld".to_owned())] {
        let mut shard = multigres_crds::resolve::shards(&sample()).next().unwrap();
        shard.spec.initdb = Some(Box::default());
        shard.spec.pools[0].pgctld_image = pgctld;
        manifests.extend(shard.build(&Environment::default()));
    }
    let is_of_agent = |pod: &PodSpec| {
        pod.init_containers.iter().flatten().next().is_some_and(|it| it.name == agent::INSTALL)
    };
    for pod in pods(&manifests) {
        for container in containers(&pod) {
            let program = container.command.iter().flatten().next().map_or("", String::as_str);
            assert!(!program.ends_with("sh"), "{}", container.name);
            let has_agent = mount_path(container, "agent").is_some() && is_of_agent(&pod);
            assert_eq!(has_agent, program.ends_with("/multigres-agent"), "{}", container.name);
        }
    }
}
