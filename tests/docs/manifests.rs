//! The manifests in the README and in `docs/`, checked by the command `validate`.
//!
//! A block of YAML without `apiVersion` is a fragment, which is merged into `cluster.yaml`. The word after `yaml` in
//! its fence says where: `cell`, `database` or `pool`, and by default into the spec. `other` marks YAML that is no
//! manifest.

use std::path::Path;

use multigres_crds::{GROUP, defaults};
use serde_json::Value;

use super::markdown::{Block, Page, pages, read};
use crate::validate::command::{Directory, report};

const CLUSTER: &str = include_str!("cluster.yaml");
const MISTAKES: &str = "docs/mistakes.md";
const PRODUCTION: &str = "docs/production.md";

/// Merges objects by key, and lists by position.
fn merge(base: &mut Value, fragment: Value) {
    match (base, fragment) {
        (Value::Object(base), Value::Object(fields)) => {
            for (name, value) in fields {
                merge(base.entry(name).or_insert(Value::Null), value);
            }
        }
        (Value::Array(base), Value::Array(items)) => {
            base.resize(base.len().max(items.len()), Value::Null);
            base.iter_mut().zip(items).for_each(|(base, item)| merge(base, item));
        }
        (base, value) => *base = value,
    }
}

/// The manifest of this API that a block shows, as a whole or in part.
fn manifest(block: &Block) -> Option<String> {
    if block.text.contains(&format!("apiVersion: {GROUP}/")) && !block.info.starts_with("yaml") {
        let (_, here_document) =
            block.text.split_once("<<'EOF'\n").expect("a manifest is YAML, or ends at EOF");
        return here_document.split("\nEOF\n").next().map(str::to_owned);
    }
    let place = block.info.strip_prefix("yaml").map(str::trim).filter(|place| *place != "other")?;
    let fragment: Value = serde_saphyr::from_str(&block.text).unwrap();
    if let Some(api) = fragment["apiVersion"].as_str() {
        return api.contains("multigres").then(|| block.text.clone());
    }
    let pointer = match place {
        "" if fragment.get("spec").is_some() => "",
        "" => "/spec",
        "cell" => "/spec/cells/templates/0",
        "database" => "/spec/databases/templates/0/spec",
        "pool" => "/spec/databases/templates/0/spec/pools/0/primary",
        _ => panic!("line {}: {place:?} is not a place in a cluster", block.line),
    };
    let mut cluster: Value = serde_saphyr::from_str(CLUSTER).unwrap();
    merge(cluster.pointer_mut(pointer).unwrap(), fragment);
    Some(cluster.to_string())
}

/// The entry of a manifest in the report of `validate`.
fn verdict(manifest: &str) -> Value {
    let directory = Directory::with(&[("manifest.yaml", manifest)]);
    let mut report = report(&directory.validate(&["-f", "manifest.yaml", "-o", "json"]));
    assert_eq!(report.as_array().unwrap().len(), 1, "a block has one manifest: {manifest}");
    report[0].take()
}

#[test]
fn every_manifest_is_admitted() {
    let (mut checked, mut refused) = (0, Vec::new());
    let is_manual = |page: &Path| page.starts_with("docs") || page == Path::new("README.md");
    for page in pages().iter().filter(|page| is_manual(page) && *page != Path::new(MISTAKES)) {
        for block in Page::parse(&read(page)).blocks {
            let Some(verdict) = manifest(&block).as_deref().map(verdict) else { continue };
            checked += 1;
            if verdict["valid"] != true {
                refused.push(format!("{}:{}: {}", page.display(), block.line, verdict["errors"]));
            }
        }
    }
    assert!(checked > 0 && refused.is_empty(), "of {checked} manifests, these are refused: {refused:#?}");
}

/// Each mistake is followed by a block with the output of kubectl.
#[test]
fn every_mistake_is_refused_or_causes_the_warning_that_is_shown() {
    let blocks = Page::parse(&read(MISTAKES)).blocks;
    assert!(!blocks.is_empty());
    for pair in blocks.chunks(2) {
        let [mistake, printed] = pair else { panic!("the last mistake has no output") };
        let verdict = verdict(&manifest(mistake).unwrap());
        let is_warning = printed.text.starts_with("Warning: ");
        let findings = verdict[if is_warning { "warnings" } else { "errors" }].as_array().unwrap();
        let is_shown = |finding: &Value| printed.text.contains(finding["message"].as_str().unwrap());
        assert!(
            verdict["valid"] == is_warning && findings.iter().any(is_shown),
            "{MISTAKES}:{}: {verdict:#}",
            mistake.line
        );
    }
}

#[test]
fn the_cluster_for_production_causes_no_warning() {
    let verdict = verdict(&Page::parse(&read(PRODUCTION)).blocks.iter().find_map(manifest).unwrap());
    assert!(verdict["valid"] == true && verdict["warnings"].as_array().unwrap().is_empty(), "{verdict:#}");
}

/// The scenarios of this manifest have only the default images.
#[test]
fn the_cluster_for_production_names_the_default_postgresql() {
    let name = defaults::POSTGRES_IMAGE.trim_start_matches("docker.io/library/");
    assert!(read(PRODUCTION).contains(&format!("images: {{postgres: \"{name}\"}}")), "{name}");
}

#[test]
fn the_page_about_production_lists_all_default_images() {
    for image in [
        defaults::ETCD_IMAGE,
        defaults::MULTIGRES_IMAGE,
        defaults::POSTGRES_IMAGE,
        defaults::PGCTLD_IMAGE,
        defaults::POSTGRES_EXPORTER_IMAGE,
    ] {
        assert!(read(PRODUCTION).contains(&format!("\n| `{image}` | ")), "{image}");
    }
}
