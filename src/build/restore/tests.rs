use multigres_crds::v1alpha1::MultigresCluster;
use serde_json::{Value, json};

use super::*;
use crate::build::Build;
use crate::build::volume::BACKUP_PATH;

/// The first shard of the sample cluster, with these backup settings.
fn shard(backup: &Value) -> MultiShard {
    let cluster: MultigresCluster =
        serde_saphyr::from_str(include_str!("../../../tests/samples/two-cells.yaml")).unwrap();
    let mut shard = multigres_crds::resolve::shards(&cluster).next().unwrap();
    shard.spec.backup = serde_json::from_value(backup.clone()).unwrap();
    shard.metadata.uid = Some("8a3f".to_owned());
    shard
}

fn volume() -> Value {
    json!({"filesystem": {"volumeClaimTemplate": {"accessModes": ["ReadWriteMany"]}}})
}

fn from(target: &Value) -> RestoreFrom {
    let from = json!({"cluster": "prod", "database": "orders", "shard": "0-inf", "target": target});
    serde_json::from_value(from).unwrap()
}

/// The pods of the Job.
fn pod(manifests: &[Manifest]) -> Value {
    let job = manifests.iter().find(|manifest| manifest.resource.kind == "Job").unwrap();
    job.pod_template().unwrap()["spec"].clone()
}

fn variable<'a>(container: &'a Value, name: &str) -> Option<&'a str> {
    let variables = container["env"].as_array().unwrap();
    variables.iter().find(|variable| variable["name"] == name)?["value"].as_str()
}

/// The container that restores.
fn first(pod: &Value) -> &Value {
    pod["initContainers"].as_array().unwrap().last().unwrap()
}

fn part(container: &Value) -> Value {
    serde_json::from_str::<Value>(variable(container, "MULTIGRES_AGENT").unwrap()).unwrap()["part"].take()
}

#[test]
fn the_repository_of_the_source_is_mounted_read_only() {
    let source = Repository::Volume {
        key: None,
        claim: "prod-orders-backup".to_owned(),
        path: Some("/old/".to_owned()),
        beside: Some([("a".to_owned(), "b".to_owned())].into()),
    };
    let pod = pod(&restore(&shard(&volume()), &from(&json!(null)), &source, &Environment::default()));
    let (data, backup) = (first(&pod), &pod["containers"][0]);
    let claim_of = |container: &Value| {
        let mounts = container["volumeMounts"].as_array().unwrap();
        let mounts: Vec<_> = mounts.iter().filter(|mount| mount["mountPath"] == BACKUP_PATH).collect();
        assert_eq!(mounts.len(), 1, "{container}");
        let mut volumes = pod["volumes"].as_array().unwrap().iter();
        let volume = volumes.find(|volume| volume["name"] == mounts[0]["name"]).unwrap();
        let claim = volume["persistentVolumeClaim"]["claimName"].as_str().unwrap().to_owned();
        (claim, mounts[0]["readOnly"] == true)
    };
    let own = shard(&volume()).spec.names().backup();
    assert_eq!([claim_of(data), claim_of(backup)], [("prod-orders-backup".to_owned(), true), (own, false)]);
    assert_eq!(variable(data, "PGBACKREST_REPO1_PATH"), Some("/backups/old"));
    assert_eq!(variable(backup, "PGBACKREST_REPO1_PATH"), Some("/backups"));
    assert_eq!(part(data)["data"][1]["sourceDatabase"], "orders");
    let affinity = &pod["affinity"]["podAffinity"]["preferredDuringSchedulingIgnoredDuringExecution"][0];
    assert_eq!(affinity["podAffinityTerm"]["labelSelector"]["matchLabels"], json!({"a": "b"}));
}

#[test]
fn the_settings_of_a_bucket_equal_those_of_poolers() {
    let bucket = |more: Value| {
        let mut s3 = json!({"bucket": "b", "region": "r"});
        s3.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
        let shard = shard(&json!({"s3": s3}));
        let (cluster, database) = (shard.spec.cluster.clone(), shard.spec.database.clone());
        let mut container = pod(&drill(&shard, &Environment::default()))["containers"][0].clone();
        let path = variable(&container, "PGBACKREST_REPO1_PATH").unwrap().to_owned();
        assert!(path.ends_with(&format!("/{cluster}/{database}/multigres")), "{path}");
        container["env"].take()
    };
    let has = |env: &Value, name: &str, value: &str| {
        env.as_array().unwrap().iter().any(|entry| entry["name"] == name && entry["value"] == value)
    };
    let amazon = bucket(json!({}));
    assert!(has(&amazon, "PGBACKREST_REPO1_S3_ENDPOINT", "s3.r.amazonaws.com"), "{amazon}");
    assert!(!amazon.to_string().contains("VERIFY_TLS"), "{amazon}");
    // Kubernetes replaces `$$` with `$`.
    let escaped = bucket(json!({"keyPrefix": "a$b"}));
    assert!(escaped.to_string().contains(r#""value":"/a$$b/"#), "{escaped}");
    let own = bucket(json!({"endpoint": "https://s3:7070", "credentialsSecretRef": {"name": "keys"}}));
    assert!(has(&own, "PGBACKREST_REPO1_STORAGE_VERIFY_TLS", "y"), "{own}");
    let unverified = bucket(json!({"endpoint": "https://s3:7070", "insecureSkipVerify": true}));
    assert!(has(&unverified, "PGBACKREST_REPO1_STORAGE_VERIFY_TLS", "n"), "{unverified}");
    assert!(has(&own, "PGBACKREST_REPO1_S3_URI_STYLE", "path"), "{own}");
    assert!(own.to_string().contains(r#""secretKeyRef":{"key":"AWS_ACCESS_KEY_ID","name":"keys"}"#), "{own}");
    let trusted = bucket(json!({"endpoint": "https://s3:7070", "caSecretRef": {"name": "ca"}}));
    assert!(has(&trusted, "PGBACKREST_REPO1_STORAGE_CA_FILE", "/var/run/secrets/repository/ca.crt"));
    assert!(has(&trusted, "PGBACKREST_REPO1_STORAGE_VERIFY_TLS", "y"), "{trusted}");
}

/// The Job's containers have other names than those of the pool.
#[test]
fn apparmor_annotations_of_containers_are_omitted() {
    let mut shard = shard(&volume());
    let annotations =
        json!({"container.apparmor.security.beta.kubernetes.io/pgctld": "runtime/default", "team": "a"});
    shard.spec.pools[0].pod_annotations = serde_json::from_value(annotations).unwrap();
    let manifests = drill(&shard, &Environment::default());
    let job = manifests.iter().find(|manifest| manifest.resource.kind == "Job").unwrap();
    assert_eq!(
        job.pod_template().unwrap()["metadata"]["annotations"],
        json!({"linkerd.io/inject": "disabled", agent::IMAGE: crate::build::OPERATOR_IMAGE, "team": "a"})
    );
}

#[test]
fn the_restore_target_reaches_the_agent_as_it_was_written() {
    let source = Repository::of(&shard(&volume()).spec);
    for (moment, target) in [
        (json!(null), json!("end")),
        (json!({"time": "2026-11-30T16:03:00.5+02:00"}), json!({"time": "2026-11-30 14:03:00.500000+00"})),
        (json!({"lsn": "0/3000000"}), json!({"lsn": "0/3000000"})),
        (json!({"name": r"bob's \n"}), json!({"name": r"bob's \n"})),
        // Kubernetes replaces `$$` with `$`.
        (json!({"name": "$(A) $$"}), json!({"name": "$$(A) $$$$"})),
        (json!({"backup": "20261130-020003F"}), json!({"backup": "20261130-020003F"})),
    ] {
        let pod = pod(&restore(&shard(&volume()), &from(&moment), &source, &Environment::default()));
        assert_eq!(part(first(&pod))["data"][0], target);
    }
}

#[test]
fn the_label_of_a_restore_identifies_its_request() {
    let source = Repository::of(&shard(&volume()).spec);
    let label = |from: &RestoreFrom| {
        let manifests = restore(&shard(&volume()), from, &source, &Environment::default());
        assert!(manifests.iter().all(|manifest| manifest.label(REQUEST) == Some(&request(from))));
        let job = format!("restore-8a3f-{}", request(from));
        assert_eq!(part(&pod(&manifests)["containers"][0])["backup"]["job"], job);
        request(from)
    };
    let (one, other) = (from(&json!({"name": "a"})), from(&json!({"name": "b"})));
    assert_eq!(label(&one), label(&one.clone()));
    assert_ne!(label(&one), label(&other));
}

#[test]
fn a_rehearsal_runs_the_wanted_images_with_the_wanted_libraries() {
    let of = json!({
        "image": "postgres:17.7", "pgctldImage": "pgctld:b", "imagePullSecrets": [{"name": "keys"}],
        "sharedPreloadLibraries": "$libdir/a'b",
    });
    let of: Rehearsal = serde_json::from_value(of).unwrap();
    let manifests = rehearsal(&shard(&volume()), &of, &Environment::default());
    assert!(manifests.iter().all(|manifest| manifest.label(REHEARSAL) == Some(&rehearsal_label(&of))));
    let pod = pod(&manifests);
    let container = &pod["containers"][0];
    let installer =
        pod["initContainers"].as_array().unwrap().iter().find(|it| it["name"] == "install-pgctld");
    let found = [&container["image"], &installer.unwrap()["image"], &pod["imagePullSecrets"][0]["name"]];
    assert_eq!(found, ["postgres:17.7", "pgctld:b", "keys"]);
    let preloads = "session_preload_libraries = ''\nshared_preload_libraries = '$$libdir/a''b'\n";
    assert_eq!(part(container)["rehearse"], preloads);
}

#[test]
fn a_job_beside_running_instances_requests_little() {
    let mut shard = shard(&volume());
    let large = json!({"requests": {"cpu": "50m"}, "limits": {"cpu": "8", "memory": "64Gi", "hugepages-2Mi": "16Gi"}});
    shard.spec.pools[0].postgres.resources = serde_json::from_value(large.clone()).unwrap();
    let modest =
        json!({"requests": {"cpu": "50m", "memory": "256Mi"}, "limits": {"cpu": "8", "memory": "64Gi"}});
    let restoring = |beside| {
        let source = Repository::Volume { key: None, claim: "backups".to_owned(), path: None, beside };
        restore(&shard, &from(&json!(null)), &source, &Environment::default())
    };
    for (manifests, expected) in [
        (drill(&shard, &Environment::default()), &modest),
        (restoring(Some(StringMap::new())), &modest),
        (restoring(None), &large),
    ] {
        let pod = pod(&manifests);
        for container in
            ["initContainers", "containers"].iter().filter_map(|list| pod[list].as_array()).flatten()
        {
            assert_eq!(container["resources"], *expected, "{}", container["name"]);
        }
    }
}

#[test]
fn a_shard_that_comes_back_names_its_volume_and_its_gap() {
    let mut backup = volume();
    (backup["acceptGapAt"], backup["filesystem"]["persistentVolumeName"]) =
        (json!("0/5000000"), json!("copy"));
    let (shard, environment) = (shard(&backup), Environment::default());
    let pod = pod(&recovery(&shard, &environment));
    assert_eq!(part(first(&pod))["recover"]["acceptedGap"], "0/5000000");
    let claim =
        shard.build(&environment).into_iter().find(|it| it.name == shard.spec.backup_claim()).unwrap();
    assert_eq!(claim.body["spec"]["volumeName"], "copy");
}
