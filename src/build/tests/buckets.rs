//! How pods reach a bucket.

use multigres_crds::resolve::shards;
use multigres_crds::v1alpha1::RestoreFrom;
use serde_json::{from_value, json};

use super::*;
use crate::build::repository::Repository;
use crate::build::restore::restore;

fn shard(is_insecure: bool) -> MultiShard {
    let mut shard = shards(&sample()).next().unwrap();
    let s3 = json!({
        "bucket": "b", "region": "r", "endpoint": "https://s3", "insecureSkipVerify": is_insecure,
        "caSecretRef": {"name": "ca"}, "credentialsSecretRef": {"name": "keys"},
    });
    shard.spec.backup = from_value(json!({ "s3": s3 })).unwrap();
    shard
}

#[test]
fn instances_verify_an_endpoint() {
    for (is_insecure, verifies) in [(false, true), (true, false)] {
        let pod = pods(&shard(is_insecure).build(&Environment::default())).remove(0);
        assert_eq!(pod.volumes.iter().flatten().any(|volume| volume.name == "bucket-ca"), verifies);
        for found in containers(&pod).into_iter().filter(|found| mount_path(found, DATA).is_some()) {
            let settings = [
                env(found, "PGBACKREST_REPO1_STORAGE_VERIFY_TLS") == Some("y"),
                env(found, "PGBACKREST_REPO1_STORAGE_CA_FILE").is_some(),
                mount_path(found, "bucket-ca").is_some(),
            ];
            assert_eq!(settings, [verifies; 3], "{}", found.name);
            // Kubernetes would replace it.
            assert!(!found.command.as_ref().unwrap().concat().contains("$$"), "{}", found.name);
        }
    }
}

#[test]
fn changed_keys_change_no_template() {
    let mut shard = shard(false);
    let before = templates(&shard.build(&Environment::default()));
    let secret = shard.status.get_or_insert_default().bucket_credentials.get_or_insert_default();
    secret.renewed = Some("2".to_owned());
    assert_eq!(templates(&shard.build(&Environment::default())), before);
}

#[test]
fn a_moving_shard_checks_the_new_bucket_and_has_its_backups_in_the_former_place() {
    let mut shard = shard(false);
    assert_eq!(Repository::with_backups(&shard), Repository::of(&shard.spec));
    shard.status =
        from_value(json!({"initialized": "True", "repository": {"claim": {"name": "old"}}})).unwrap();
    assert!(matches!(Repository::with_backups(&shard), Repository::Volume { claim, .. } if claim == "old"));

    let pod = pods(&shard.build(&Environment::default())).remove(0);
    let path = env(container(&pod, "check-bucket"), "PGBACKREST_REPO1_PATH").unwrap();
    let trial = super::facts::of(&shard, &ShardFacts::default()).trial.unwrap();
    assert_eq!((trial.is_new, trial.moves_to), (false, Some(format!("https://s3 r b{path}"))));
}

/// The pods of an instance, and of a restore from the same bucket.
fn instance_and_restore(shard: &MultiShard) -> [PodSpec; 2] {
    let objects =
        restore(shard, &RestoreFrom::default(), &Repository::of(&shard.spec), &Environment::default());
    let job: k8s_openapi::api::batch::v1::Job = all("Job", &objects).remove(0);
    [pods(&shard.build(&Environment::default())).remove(0), job.spec.unwrap().template.spec.unwrap()]
}

#[test]
fn own_key_names_replace_each_reference_to_a_key_and_nothing_else() {
    let mut shard = shard(false);
    let before = json!(instance_and_restore(&shard)).to_string();
    shard.spec.backup.s3.as_mut().unwrap().credentials_keys =
        from_value(json!({"accessKeyId": "id", "sessionToken": "token"})).unwrap();
    let expected = before
        .replace(r#""key":"AWS_ACCESS_KEY_ID""#, r#""key":"id""#)
        .replace(r#""key":"AWS_SESSION_TOKEN""#, r#""key":"token""#);
    assert_ne!(expected, before);
    assert_eq!(json!(instance_and_restore(&shard)).to_string(), expected);
}

#[test]
fn each_writer_of_backups_gets_a_compression_that_is_not_the_default() {
    for (compression, expected) in [("zstd", None), ("gzip", Some("gz")), ("none", Some("none"))] {
        let mut shard = shard(false);
        shard.spec.backup.compression = from_value(json!(compression)).unwrap();
        let [instance, job] = instance_and_restore(&shard);
        for (pod, name) in [(&instance, "pgctld"), (&instance, "multipooler"), (&job, "backup")] {
            assert_eq!(env(container(pod, name), "PGBACKREST_COMPRESS_TYPE"), expected, "{name}");
        }
    }
}

#[test]
fn the_processes_that_move_wal_fit_the_memory() {
    for (limits, expected) in [
        (json!({}), 8),
        (json!({"memory": "200Mi"}), 1),
        (json!({"memory": "512Mi"}), 2),
        (json!({"memory": "1Ti"}), 8),
    ] {
        let mut shard = shard(false);
        for pool in &mut shard.spec.pools {
            pool.postgres.resources = from_value(json!({"limits": limits})).unwrap();
        }
        let [instance, job] = instance_and_restore(&shard);
        for (pod, name) in [(&instance, "pgctld"), (&job, "data")] {
            let settings: Value =
                serde_json::from_str(env(container(pod, name), "MULTIGRES_AGENT").unwrap()).unwrap();
            assert_eq!(settings["walProcesses"], expected, "{name}: {limits}");
        }
    }
}

#[test]
fn each_container_that_reaches_a_repository_has_the_key_of_that_one() {
    let key = |name: &str| json!({"name": name, "key": "key"});
    let claim = json!({"resources": {"requests": {"storage": "1Gi"}}});
    let keys_of = |manifests: Vec<Manifest>| -> Vec<String> {
        let pods = manifests.iter().filter_map(|manifest| manifest.body.pointer("/spec/template/spec"));
        let containers = pods.flat_map(|pod| ["initContainers", "containers"].map(|list| &pod[list]));
        let key_of = |container: &serde_json::Value| {
            let found = container["env"]
                .as_array()?
                .iter()
                .find(|it| it["name"] == "PGBACKREST_REPO1_CIPHER_PASS")?;
            Some(
                format!("{} {}", container["name"], found["valueFrom"]["secretKeyRef"]["name"])
                    .replace('"', ""),
            )
        };
        containers.filter_map(serde_json::Value::as_array).flatten().filter_map(key_of).collect()
    };
    for location in [
        json!({"s3": {"bucket": "b", "region": "r", "encryptionKeySecretRef": key("own")}}),
        json!({"filesystem": {"server": true, "volumeClaimTemplate": claim, "encryptionKeySecretRef": key("own")}}),
        json!({"filesystem": {"server": false, "volumeClaimTemplate": claim, "encryptionKeySecretRef": key("own")}}),
    ] {
        let templates = json!([{"name": "app", "spec": {"storage": "1Gi"}}]);
        let spec = json!({"backup": location, "databases": {"templates": templates}});
        let cluster =
            serde_json::from_value(json!({"metadata": {"name": "c", "namespace": "n"}, "spec": spec}))
                .unwrap();
        let (shard, env) =
            (multigres_crds::resolve::shards(&cluster).next().unwrap(), Environment::default());
        let of_instances = keys_of(shard.build(&env));
        assert!(
            of_instances.ends_with(&["copy-data own", "pgctld own", "multipooler own"].map(String::from)),
            "{of_instances:?}"
        );
        assert_eq!(keys_of(crate::build::restore::drill(&shard, &Environment::default())), ["drill own"]);
        assert_eq!(keys_of(crate::build::restore::recovery(&shard, &env)), ["recover own", "resume own"]);
        let source =
            serde_json::from_value(json!({"name": "old", "encryptionKeySecretRef": key("other")})).unwrap();
        let restored = restore(&shard, &RestoreFrom::default(), &Repository::of_claim(source, None), &env);
        assert_eq!(keys_of(restored), ["data other", "backup own"]);
    }
}
