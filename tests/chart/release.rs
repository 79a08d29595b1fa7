//! Files that a release publishes or replaces, and its workflows.

use std::collections::BTreeSet;
use std::fs;
use std::path::PathBuf;
use std::process::Command;

use multigres_operator::install::IMAGE;
use serde_json::{Value, json};
use testbed::binaries::ACTIONLINT;

use super::{CHART, read, repository};

/// URL of the repository, which must be the same in all files, because a release replaces it.
const REPOSITORY: &str = env!("CARGO_PKG_REPOSITORY");

#[test]
fn actionlint_accepts_the_workflows() {
    let directory = repository().join(".github/workflows");
    let workflows: Vec<PathBuf> =
        fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path()).collect();
    assert!(!workflows.is_empty());
    let output = Command::new(ACTIONLINT.path().unwrap()).args(workflows).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stdout));
}

/// Users who follow the documents build, load and install this image.
#[test]
fn documents_and_makefile_use_the_image_of_this_version() {
    let named = |text: &str| {
        let words = text.split(|letter: char| letter.is_whitespace() || "`,;()/\"".contains(letter));
        let images = words.filter(|word| word.starts_with("multigres-operator:"));
        images.map(|image| image.trim_end_matches(['.', ':']).to_owned()).collect::<BTreeSet<_>>()
    };
    for document in ["README.md", "CHANGELOG.md", "docs/install.md", "deploy/install.yaml"] {
        assert_eq!(named(&read(document)), BTreeSet::from([IMAGE.to_owned()]), "{document}");
    }
    let printed =
        Command::new("make").args(["--dry-run", "image"]).current_dir(repository()).output().unwrap();
    let printed = String::from_utf8(printed.stdout).unwrap();
    assert!(printed.contains(&format!("--tag {IMAGE} ")), "{printed}");
}

/// A release replaces only the URL and the checksums.
#[test]
fn the_krew_manifest_has_this_version() {
    let plugin: Value = serde_saphyr::from_str(&read("deploy/krew.yaml")).unwrap();
    let version = concat!("v", env!("CARGO_PKG_VERSION"));
    assert_eq!(
        (&plugin["metadata"]["name"], &plugin["spec"]["version"]),
        (&json!("multigres"), &json!(version))
    );
    assert_eq!(plugin["spec"]["homepage"], REPOSITORY);
    for platform in plugin["spec"]["platforms"].as_array().unwrap() {
        let architecture = platform["selector"]["matchLabels"]["arch"].as_str().unwrap();
        let archive = format!("releases/download/{version}/kubectl-multigres-linux-{architecture}.tar.gz");
        assert_eq!(platform["uri"], format!("{REPOSITORY}/{archive}"));
        assert_eq!(platform["sha256"], format!("SHA256-{architecture}"));
        assert_eq!(platform["bin"], "kubectl-multigres");
    }
}

#[test]
fn the_chart_has_this_version_and_repository() {
    let chart: Value = serde_saphyr::from_str(&read(format!("{CHART}/Chart.yaml"))).unwrap();
    assert_eq!(chart["appVersion"], env!("CARGO_PKG_VERSION"));
    assert_eq!((&chart["home"], &chart["sources"]), (&json!(REPOSITORY), &json!([REPOSITORY])));
}
