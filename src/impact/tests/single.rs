//! The smallest cluster of the docs, which the end-to-end tests also run.

use super::*;

const SMALLEST: &str = include_str!("../../../tests/e2e/single.yaml");

#[test]
fn it_has_three_pods_and_no_shared_volume() {
    assert!(include_str!("../../../docs/single-instance.md").contains(SMALLEST));
    let mut smallest: MultigresCluster = serde_saphyr::from_str(SMALLEST).unwrap();
    smallest.spec.workload_revision = Some(multigres_crds::revision::NEWEST);
    let built = parts(resolve::children(&smallest), &Environment::default());
    assert_eq!(built.values().map(Built::pods).sum::<i64>(), 3);
    let objects = render(&smallest, &Environment::default());
    assert!(objects.iter().all(|object| !object.body.to_string().contains("ReadWriteMany")));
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
    old["spec"]["workloadRevision"] = json!(7);
    let main = &mut old["spec"]["databases"]["templates"][0];
    let moved = json!([main.clone(), {"name": "wiki", "spec": main["spec"]}]);
    main["spec"]["furtherDatabases"] = json!([{"name": "wiki", "roles": [{"name": "w", "access": "owner"}]}]);
    let role = "/spec/databases/templates/0/spec/furtherDatabases/0/roles/0";
    let calculator = ImpactCalculator { environment: Environment::default() };
    for (pointer, field, value, expected) in [
        ("/spec/backup", "compression", json!("none"), "(compression)"),
        ("/spec/backup/s3", "credentialsKeys", json!({"accessKeyId": "k"}), "(credentialsKeys)"),
        ("/spec/databases", "templates", moved, "database \"wiki\": starts empty"),
        (role, "attributes", json!(["bypassrls"]), "role \"w\" gets \"bypassrls\", shared by all owners"),
    ] {
        let mut new = old.clone();
        new.pointer_mut(pointer).unwrap()[field] = value;
        let plan = calculator.plan(&cluster(old.clone()), &cluster(new));
        assert!(plan.iter().any(|one| one.text.contains(expected)), "{plan:?}");
    }
}
