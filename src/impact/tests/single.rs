//! A single instance, as the end-to-end tests run it.

use multigres_webhooks::defaulting;
use multigres_webhooks::json;

use super::*;

const SMALLEST: &str = include_str!("../../../tests/e2e/single.yaml");

#[test]
fn the_short_manifests_of_the_docs_have_their_pods_and_no_shared_volume() {
    let pages =
        [(include_str!("../../../docs/single-instance.md"), 2), (include_str!("../../../README.md"), 8)];
    for (page, pods) in pages {
        let text = page.split("```yaml\n").nth(1).unwrap().split("```").next().unwrap();
        let mut manifest: Value = serde_saphyr::from_str(text).unwrap();
        let defaults = json::of(&manifest["spec"], |spec| defaulting::cluster(spec, json::Json::NULL));
        json_patch::patch(&mut manifest, &defaults.patch).unwrap();
        let objects = render(&cluster(manifest), &Environment::default());
        let workloads =
            objects.iter().filter(|it| ["Deployment", "StatefulSet"].contains(&&*it.resource.kind));
        assert_eq!(
            workloads.map(|it| it.body["spec"]["replicas"].as_i64().unwrap()).sum::<i64>(),
            pods,
            "{text}"
        );
        assert!(objects.iter().all(|object| !object.body.to_string().contains("ReadWriteMany")));
    }
}

#[test]
fn a_restart_is_announced_as_an_outage() {
    let lines = of(SMALLEST, |cluster| cluster["spec"]["restartedAt"] = json!("2026-11-30T02:00:00Z"));
    assert!(lines.iter().any(|line| line.contains("stops while its only instance restarts")), "{lines:?}");
}

#[test]
fn changes_are_announced_in_the_words_of_the_spec() {
    let mut old: Value = serde_saphyr::from_str(SMALLEST).unwrap();
    let s3 = json!({"bucket": "b", "region": "r", "credentialsSecretRef": {"name": "s"}});
    old["spec"]["backup"] = json!({"s3": s3});
    old["spec"]["databases"]["ownersActAs"] = json!("Group");
    let main = &mut old["spec"]["databases"]["templates"][0];
    let moved = json!([main.clone(), {"name": "wiki", "spec": main["spec"]}]);
    main["spec"]["furtherDatabases"] = json!([{"name": "wiki", "roles": [{"name": "w", "access": "owner"}]}]);
    let role = "/spec/databases/templates/0/spec/furtherDatabases/0/roles/0";
    let calculator = ImpactCalculator { environment: Environment::default() };
    for (pointer, field, value, expected) in [
        ("/spec/backup", "compression", json!("none"), "(compression)"),
        ("/spec/backup/s3", "credentialsKeys", json!({"accessKeyId": "k"}), "(credentialsKeys)"),
        ("/spec/backup", "s3", Value::Null, "(backup.s3)"),
        ("/spec/databases", "templates", moved, "database \"wiki\": starts empty"),
        (role, "attributes", json!(["bypassrls"]), "role \"w\" gets \"bypassrls\", shared by all owners"),
    ] {
        let mut new = old.clone();
        new.pointer_mut(pointer).unwrap()[field] = value;
        let plan = calculator.assess(&cluster(old.clone()), &cluster(new), &Offline).added;
        assert!(plan.iter().any(|one| one.text.contains(expected)), "{plan:?}");
    }
}
