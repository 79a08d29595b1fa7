//! Freezes the pod templates of clusters as admission stores them, with the defaults of a new one.
//!
//! `stored-N.jsonl` has the samples and the entries of `variants.yaml` that are admitted with revision N.

use std::fs;
use std::path::Path;

use multigres_crds::revision::{FIRST, NEWEST};
use multigres_operator::build::{Environment, Manifest, render};
use multigres_webhooks::document::schema::Strictness;
use multigres_webhooks::fast::json;
use multigres_webhooks::judge::{self, Context};
use multigres_webhooks::knowledge::lookup::Offline;
use multigres_webhooks::{defaulting, document};
use serde_json::{Value, from_value, json};
use walkdir::WalkDir;

use super::{Recorded, digests, file, lines};

const SAMPLES: [&str; 6] = [
    include_str!("../samples/every-field.yaml"),
    include_str!("../samples/further-databases.yaml"),
    include_str!("../samples/other-spellings.yaml"),
    include_str!("../samples/proposal-cluster.yaml"),
    include_str!("../samples/short.yaml"),
    include_str!("../e2e/single.yaml"),
];

fn manifests() -> Vec<Value> {
    let parse = |text| serde_saphyr::from_str::<Value>(text).unwrap();
    let variants = parse(include_str!("variants.yaml"));
    let varied = variants.as_array().unwrap().iter().map(|variant| {
        let mut cluster = parse(include_str!("../e2e/one-cell.yaml"));
        for (part, place) in [
            ("spec", "/spec"),
            ("database", "/spec/databases/templates/0/spec"),
            ("pool", "/spec/databases/templates/0/spec/pools/0/primary"),
        ] {
            if let Some(changes) = variant.get(part) {
                json_patch::merge(cluster.pointer_mut(place).unwrap(), changes);
            }
        }
        cluster
    });
    varied.chain(SAMPLES.map(parse)).collect()
}

/// A new cluster after admission, or the reasons of its refusal.
fn admitted(mut cluster: Value, revision: i32) -> Result<Value, String> {
    cluster["spec"]["workloadRevision"] = revision.into();
    let defaults =
        json::of(&cluster["spec"], |new| json::of(&Value::Null, |old| defaulting::cluster(new, old)));
    json_patch::patch(&mut cluster, &defaults.patch).unwrap();
    let cx = Context { lookup: &Offline, impact: None };
    let report =
        document::decode(&cluster, None, Strictness::Server, |new, old| judge::cluster(new, old, &cx));
    let errors = report.unwrap().errors;
    if errors.is_empty() { Ok(cluster) } else { Err(format!("{errors:?}")) }
}

/// The recorded clusters of all released revisions.
fn released() -> impl Iterator<Item = Recorded> {
    let revisions = (FIRST..=NEWEST).filter(|at| *at < NEWEST || file("stored", *at).exists());
    revisions.flat_map(|revision| lines("stored", revision))
}

#[test]
fn the_pod_templates_of_stored_clusters_never_change() {
    for Recorded { cluster, digests: expected } in released() {
        assert_eq!(digests(&cluster, cluster.spec.workload_revision), expected, "{}", json!(cluster.spec));
    }
}

/// So an edit of any of them fails the test above, and no edit of another script restarts a pod.
#[test]
fn exactly_the_frozen_scripts_are_in_recorded_templates() {
    let manifests: Vec<_> =
        released().flat_map(|recorded| render(&recorded.cluster, &Environment::default())).collect();
    let templates: String =
        manifests.iter().filter_map(Manifest::pod_template).map(Value::to_string).collect();
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/pod");
    let files = WalkDir::new(&folder).into_iter().map(|entry| entry.unwrap().into_path());
    for script in files.filter(|file| file.extension().is_some_and(|kind| kind == "sh")) {
        let text = json!(fs::read_to_string(&script).unwrap()).to_string();
        let is_frozen = script.starts_with(folder.join("frozen"));
        assert_eq!(templates.contains(text.trim_matches('"')), is_frozen, "{}", script.display());
    }
}

#[test]
fn each_variant_is_admitted() {
    for cluster in manifests() {
        admitted(cluster, NEWEST).unwrap();
    }
}

/// Writes the files that do not exist yet.
pub fn record() {
    for revision in (FIRST..=NEWEST).filter(|revision| !file("stored", *revision).exists()) {
        let clusters = manifests().into_iter().filter_map(|cluster| admitted(cluster, revision).ok());
        let lines = clusters.map(|cluster| {
            let digests = digests(&from_value(cluster.clone()).unwrap(), Some(revision));
            json!({"cluster": cluster, "digests": digests}).to_string() + "\n"
        });
        fs::write(file("stored", revision), lines.collect::<String>()).unwrap();
    }
}
