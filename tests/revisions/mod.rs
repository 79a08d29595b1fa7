//! Pod templates of a revision never change, so that an upgrade of the operator restarts no pod.
//!
//! `revision-1.jsonl` contains the samples and 200 generated clusters, each with digests of its pod templates at
//! revision 1. Each later file contains the digests of the same clusters at one revision. It is written when this
//! revision is released, and never changes.

mod stored;

use std::collections::BTreeMap;
use std::fmt::Write;
use std::fs;
use std::path::PathBuf;

use multigres_crds::revision::{FIRST, NEWEST, REVISION_5};
use multigres_crds::v1alpha1::MultigresCluster;
use multigres_operator::build::{Environment, render};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use sha2::{Digest, Sha256};

/// Digests of pod templates, by kind and name.
type Digests = BTreeMap<String, String>;

#[derive(Deserialize)]
struct Recorded {
    cluster: MultigresCluster,
    digests: Digests,
}

/// A text of a value that does not depend on the order of its fields.
fn canonical(value: &Value, out: &mut String) {
    match value {
        Value::Object(fields) => {
            let mut sorted: Vec<_> = fields.iter().collect();
            sorted.sort_by_key(|(name, _)| *name);
            out.push('{');
            for (name, value) in sorted {
                write!(out, "{name:?}:").unwrap();
                canonical(value, out);
                out.push(',');
            }
            out.push('}');
        }
        Value::Array(items) => {
            out.push('[');
            for item in items {
                canonical(item, out);
                out.push(',');
            }
            out.push(']');
        }
        other => out.push_str(&other.to_string()),
    }
}

fn digest(template: &Value) -> String {
    let mut text = String::new();
    canonical(template, &mut text);
    Sha256::digest(text.as_bytes())[..8]
        .iter()
        .fold(String::new(), |digest, byte| format!("{digest}{byte:02x}"))
}

fn digests(cluster: &MultigresCluster, revision: Option<i32>) -> Digests {
    let mut cluster = cluster.clone();
    cluster.spec.workload_revision = revision;
    let manifests = render(&cluster, &Environment::default());
    let templates = manifests.iter().filter_map(|manifest| Some((manifest, manifest.pod_template()?)));
    templates
        .map(|(manifest, template)| {
            (format!("{}/{}", manifest.resource.kind, manifest.name), digest(template))
        })
        .collect()
}

fn clusters() -> Vec<Recorded> {
    lines("revision", FIRST)
}

/// The file of a revision in a series.
fn file(series: &str, revision: i32) -> PathBuf {
    [env!("CARGO_MANIFEST_DIR"), "tests/revisions", &format!("{series}-{revision}.jsonl")].iter().collect()
}

fn lines<T: DeserializeOwned>(series: &str, revision: i32) -> Vec<T> {
    let file = file(series, revision);
    let text = fs::read_to_string(&file).unwrap_or_else(|error| {
        panic!("{}: {error}. Record it in the last commit without a newer revision.", file.display())
    });
    text.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

#[test]
fn the_pod_templates_of_a_revision_never_change() {
    let clusters = clusters();
    assert!(clusters.len() > 200, "{} clusters are recorded", clusters.len());
    let check = |revision: Option<i32>, expected: &[Digests]| {
        assert_eq!(expected.len(), clusters.len(), "revision {revision:?}");
        for (Recorded { cluster, .. }, expected) in clusters.iter().zip(expected) {
            let name = cluster.metadata.name.as_deref().unwrap_or_default();
            assert_eq!(&digests(cluster, revision), expected, "cluster {name}, revision {revision:?}");
        }
    };
    let mut previous: Vec<Digests> = clusters.iter().map(|recorded| recorded.digests.clone()).collect();
    check(None, &previous);
    check(Some(FIRST), &previous);
    for revision in FIRST + 1..=NEWEST {
        let next = if revision < NEWEST || file("revision", revision).exists() {
            let next = lines("revision", revision);
            check(Some(revision), &next);
            next
        } else {
            clusters.iter().map(|recorded| digests(&recorded.cluster, Some(revision))).collect()
        };
        let changed = previous.iter().zip(&next).filter(|(before, after)| before != after).count();
        // Revision 5 changes only the clusters with a bucket.
        let least = if revision == REVISION_5 { 20 } else { 50 };
        assert!(
            changed > least,
            "the digests do not show what revision {revision} changes: {changed} differ"
        );
        previous = next;
    }
}

/// Run this for a release that has a new revision.
#[test]
#[ignore = "writes a file that is committed"]
fn record_the_newest_revision() {
    let lines = clusters().into_iter().map(|recorded| {
        let digests = digests(&recorded.cluster, Some(NEWEST));
        serde_json::to_string(&digests).unwrap() + "\n"
    });
    let file = file("revision", NEWEST);
    assert!(!file.exists(), "{} is never recorded again", file.display());
    fs::write(file, lines.collect::<String>()).unwrap();
    stored::record();
}
