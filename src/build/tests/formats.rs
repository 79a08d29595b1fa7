//! An upgrade waits only if the format of the children says that something changes. So these numbers must follow the code.

use multigres_crds::kind::ChildKind;
use multigres_crds::v1alpha1::PodSettings;
use multigres_crds::{migration, resolve, with_child_type};

use super::*;
use crate::build::digest::digest;

/// The digest of each kind's pod templates, and the first format that has them. Never change a digest alone.
const TEMPLATES: [(ChildKind, i32, &str); 5] = [
    (ChildKind::TopoServer, 10, "e50fb611992f9018"),
    (ChildKind::MultiAdmin, 10, "66f62cf559a52608"),
    (ChildKind::MultiOrch, 10, "854cf48ad5043a74"),
    (ChildKind::MultiCell, 10, "f3006076fa9733fb"),
    (ChildKind::MultiShard, 10, "d3f52e2ec4382e4b"),
];
/// The same for the resolved specs.
const RESOLVED: (i32, &str) = (10, "342f230f90939e19");

/// Clusters that never change, unlike the samples: the shortest one, a single instance, and one with many options.
fn children() -> [resolve::Children; 3] {
    let s3 = json!({"bucket": "b", "region": "r", "endpoint": "https://s3.test", "credentialsSecretRef": {"name": "s"}});
    let database = json!({"storage": "1Gi", "readReplicas": 1, "slotFailover": true, "postgresExporter": {"enabled": true}});
    let options = json!({
        "tls": {"internal": true}, "observability": {"metrics": true}, "backup": {"s3": s3},
        "cells": {"templates": [{"name": "default", "spec": {"multiGateway": {"tls": {"secretRef": {"name": "t"}}}}}]},
        "databases": {"images": {"postgres": "postgres:17.7"}, "templates": [{"name": "a", "spec": database}]},
    });
    let short = |instances: i32| json!({"databases": {"templates": [{"name": "a", "spec": {"storage": "1Gi", "instances": instances}}]}});
    [short(3), short(1), options].map(|spec| {
        let cluster = json!({"metadata": {"name": "c", "namespace": "ns"}, "spec": spec});
        resolve::children(&serde_json::from_value(cluster).unwrap())
    })
}

#[test]
fn other_templates_or_resolved_values_need_another_format() {
    let (children, mut specs) = (children(), Vec::new());
    // A workload keeps the image of its agent.
    let environment = Environment { agent_image: "agent".to_owned(), ..Environment::default() };
    let templates = TEMPLATES.map(|(kind, ..)| {
        let mut templates = Vec::new();
        with_child_type!(kind, K => for child in children.iter().flat_map(resolve::Children::all::<K>) {
            specs.push(json!(child.spec));
            templates.extend(child.build(&environment).iter().filter_map(|it| it.pod_template().cloned()));
        });
        let is_earlier = |format: &i32| {
            migration::has_earlier_templates(
                kind,
                &PodSettings { workload_revision: Some(*format), ..PodSettings::default() },
            )
        };
        (
            kind,
            (1..=migration::FORMAT).find(|format| !is_earlier(format)).unwrap(),
            digest(&json!(templates).to_string()),
        )
    });
    assert_eq!(
        (templates, (migration::FORMAT, digest(&json!(specs).to_string()))),
        (
            TEMPLATES.map(|(kind, since, digest)| (kind, since, digest.to_owned())),
            (RESOLVED.0, RESOLVED.1.to_owned())
        ),
        "running clusters would change without a window or approval. Unless the format is still unreleased, raise \
         migration::FORMAT, and templates_since for each kind whose digest differs. Then write the new lines here."
    );
}
