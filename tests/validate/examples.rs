//! Checks the example clusters in the documentation.

use multigres_crds::defaults;

use super::command::Directory;

const README: &str = include_str!("../../README.md");
const PRODUCTION: &str = include_str!("../../docs/production.md");
/// Start of a manifest.
const START: &str = "apiVersion: multigres.com/v1alpha1\nkind: MultigresCluster\n";

/// The first cluster in a page.
fn cluster(page: &str) -> String {
    let (_, rest) = page.split_once(START).unwrap();
    let rest = rest.split("\nEOF\n").next().unwrap();
    let rest = rest.split("\n```\n").next().unwrap();
    format!("{START}{rest}\n")
}

#[test]
fn the_cluster_of_the_quick_start_is_valid() {
    let directory = Directory::with(&[("demo.yaml", cluster(README).as_str())]);
    let result = directory.validate(&["-f", "demo.yaml"]);
    assert_eq!(result.code, Some(0), "{result:?}");
}

#[test]
fn the_cluster_for_production_causes_no_warning() {
    let directory = Directory::with(&[("shop.yaml", cluster(PRODUCTION).as_str())]);
    let result = directory.validate(&["--strict", "-f", "shop.yaml"]);
    assert_eq!(result.code, Some(0), "{result:?}");
}

#[test]
fn the_page_about_production_lists_all_default_images() {
    for image in [
        defaults::ETCD_IMAGE,
        defaults::MULTIGRES_IMAGE,
        defaults::POSTGRES_IMAGE,
        defaults::POSTGRES_EXPORTER_IMAGE,
    ] {
        assert!(PRODUCTION.contains(&format!("\n| `{image}` | ")), "{image}");
    }
}
