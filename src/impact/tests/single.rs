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
