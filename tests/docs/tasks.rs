//! The tutorial and the pages for tasks. Their manifests are updates of the cluster that the README creates.

use serde_json::Value;

use super::markdown::{Page, read};
use crate::validate::command::{Directory, report};

/// The whole manifests of clusters in a text, in their order.
fn clusters(text: &str) -> Vec<String> {
    let blocks = Page::parse(text).blocks.into_iter().filter(|block| block.info == "yaml");
    blocks.map(|block| block.text).filter(|text| text.contains("\nkind: MultigresCluster\n")).collect()
}

fn quick_start() -> String {
    clusters(&read("README.md")).remove(0)
}

fn assert_is_admitted_as_update(place: &str, old: &str, new: &str) {
    // `validate` would take a cluster with another name for a new one, and skip the rules of updates.
    let identity = |manifest: &str| {
        let cluster: Value = serde_saphyr::from_str(manifest).unwrap();
        ["name", "namespace"].map(|field| cluster["metadata"][field].clone())
    };
    assert_eq!(identity(old), identity(new), "{place} shows another cluster");
    assert!(new.contains("{name: web, access: "), "{place} removes the role of the application");
    let directory = Directory::with(&[("old.yaml", old), ("new.yaml", new)]);
    let report = report(&directory.validate(&["-f", "new.yaml", "--old", "old.yaml", "-o", "json"]));
    assert!(report[0]["valid"] == true, "{place}: {report:#}");
}

#[test]
fn the_application_of_the_quick_start_is_an_owner() {
    let cluster: Value = serde_saphyr::from_str(&quick_start()).unwrap();
    let role = &cluster["spec"]["databases"]["templates"][0]["spec"]["roles"][0];
    assert_eq!(role["access"], "owner");
    let secret = multigres_crds::names::role_connection("demo", "app", role["name"].as_str().unwrap());
    assert!(read("README.md").contains(&format!("secretKeyRef: {{name: {secret}, key: uri}}")));
    let directory = Directory::with(&[("demo.yaml", &quick_start())]);
    let report = report(&directory.validate(&["-f", "demo.yaml", "-o", "json"]));
    // The tutorial follows the advice of this one, and moves the backups to a bucket.
    let warnings = report[0]["warnings"].as_array().unwrap();
    assert_eq!(warnings.iter().map(|warning| &warning["rule"]).collect::<Vec<_>>(), ["W11"]);
}

#[test]
fn each_step_of_the_tutorial_is_admitted_after_the_one_before() {
    let steps = clusters(&read("docs/tutorial.md"));
    assert!(steps.len() > 1, "{steps:?}");
    let mut old = quick_start();
    for (new, number) in steps.into_iter().zip(1..) {
        assert_is_admitted_as_update(&format!("step {number}"), &old, &new);
        old = new;
    }
}

#[test]
fn each_task_is_admitted_after_the_quick_start() {
    for (page, heading) in [
        ("docs/scaling.md", "# "),
        ("docs/logins.md", "# "),
        ("docs/backups.md", "# Move to a bucket\n"),
        ("docs/monitoring.md", "# "),
        ("docs/nodes.md", "# Another placement\n"),
    ] {
        let text = read(page);
        let (_, task) = text.split_once(heading).unwrap_or_else(|| panic!("{page} lacks {heading:?}"));
        let manifests = clusters(task);
        let first = manifests.first().unwrap_or_else(|| panic!("{page} shows no whole cluster"));
        assert_is_admitted_as_update(page, &quick_start(), first);
    }
}
