//! Properties that hold for every cluster.

use std::collections::BTreeSet;
use std::sync::Arc;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use generators::{admissible, broken, with_direct_clients};
use multigres_crds::kind::ChildKind;
use multigres_crds::v1alpha1::StringMap;
use multigres_webhooks::admit::{Admission, Phase, handle};
use multigres_webhooks::document;
use multigres_webhooks::document::schema::Strictness;
use multigres_webhooks::judge::{self, Context};
use multigres_webhooks::knowledge::footprint::{Footprint, Neighbor};
use multigres_webhooks::knowledge::lookup::{Claim, Existing, Known, Lookup, Offline, StorageClass};
use multigres_webhooks::report::Report;
use proptest::prelude::*;
use serde_json::{Value, json, to_value};

fn judge(new: &Value, old: Option<&Value>, lookup: &dyn Lookup) -> Report {
    let cx = Context { lookup, impact: None };
    document::decode(new, old, Strictness::Server, |new, old| judge::cluster(new, old, &cx)).unwrap()
}

/// Complete caches of a Kubernetes cluster that contains only storage classes.
struct Empty;

impl Lookup for Empty {
    fn neighbors(&self, _: &Footprint) -> Known<Vec<Arc<Neighbor>>> {
        Known::Yes(Vec::new())
    }

    fn child(&self, _: ChildKind, _: &str, _: &str) -> Known<Option<Existing>> {
        Known::Yes(None)
    }

    fn cells(&self, _: &str, _: &str) -> Known<BTreeSet<String>> {
        Known::Yes(BTreeSet::new())
    }

    fn storage_classes(&self) -> Known<Vec<StorageClass>> {
        let class = |name: &str, default| StorageClass { name: name.to_owned(), default, expandable: true };
        Known::Yes(vec![class("standard", true), class("fast", false)])
    }

    fn claims(&self, _: &str, _: &StringMap) -> Known<Vec<Claim>> {
        Known::Yes(Vec::new())
    }
}

/// The manifest with the defaults of the mutating webhook, or None if the webhook refuses it.
fn defaulted(cluster: &Value) -> Option<Value> {
    let request = json!({
        "uid": "1", "operation": "CREATE", "namespace": "n", "name": cluster["metadata"]["name"], "userInfo": {"username": "u"},
        "kind": {"group": "multigres.com", "version": "v1alpha1", "kind": "MultigresCluster"},
        "resource": {"group": "multigres.com", "version": "v1alpha1", "resource": "multigresclusters"},
        "object": cluster,
    });
    let review = json!({"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "request": request});
    let admission =
        Admission { lookup: Arc::new(Offline), impact: None, operator_user: "operator".to_owned() };
    let answer = handle(Phase::Mutate, review.to_string().as_bytes(), &admission).unwrap();
    let response = to_value(answer.review).unwrap()["response"].take();
    let mut defaulted = (response["allowed"] == true).then(|| cluster.clone())?;
    if let Some(patch) = response["patch"].as_str() {
        let patch: json_patch::Patch = serde_json::from_slice(&STANDARD.decode(patch).unwrap()).unwrap();
        json_patch::patch(&mut defaulted, &patch).unwrap();
    }
    Some(defaulted)
}

/// True if `stored` has all fields of `written`. Lists and scalars must be equal, byte for byte.
fn survives(written: &Value, stored: &Value) -> bool {
    match (written, stored) {
        (Value::Object(written), Value::Object(stored)) => {
            written.iter().all(|(key, value)| stored.get(key).is_some_and(|stored| survives(value, stored)))
        }
        _ => serde_json::to_string(written).unwrap() == serde_json::to_string(stored).unwrap(),
    }
}

fn any_valid() -> impl Strategy<Value = Value> {
    admissible().boxed().prop_union(with_direct_clients().boxed())
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 128, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn admissible_clusters_are_admitted(cluster in any_valid()) {
        let report = judge(&cluster, None, &Empty);
        prop_assert!(report.errors.is_empty(), "{:#?}", report.errors);
    }

    #[test]
    fn defaulting_keeps_user_values_and_is_idempotent(cluster in any_valid()) {
        let stored = defaulted(&cluster).unwrap();
        prop_assert!(survives(&cluster, &stored), "{}", stored);
        prop_assert_eq!(defaulted(&stored).unwrap(), stored);
    }

    /// A default is the value that applies if the field is absent, so validation has the same result with and
    /// without defaults.
    #[test]
    fn defaults_do_not_affect_validation(cluster in broken()) {
        if let Some(stored) = defaulted(&cluster) {
            let errors = |cluster: &Value| judge(cluster, None, &Empty).errors;
            prop_assert_eq!(errors(&cluster), errors(&stored));
        }
    }

    /// For a new cluster, the errors are the same if other objects are unknown and if none exist.
    #[test]
    fn validation_is_deterministic_and_never_panics(new in broken(), old in prop::option::of(broken())) {
        let report = judge(&new, old.as_ref(), &Offline);
        prop_assert_eq!(&judge(&new, old.as_ref(), &Offline), &report);
        if old.is_none() {
            prop_assert_eq!(&judge(&new, None, &Empty).errors, &report.errors);
        }
        let fields: Vec<&String> = report.errors.iter().map(|cause| &cause.field).collect();
        prop_assert!(fields.iter().all(|field| !field.is_empty()), "{:?}", fields);
        for cause in &report.errors {
            prop_assert!(!cause.message.is_empty() && !cause.message.starts_with(&cause.field), "{:?}", cause);
        }
        prop_assert!(report.warnings.iter().all(|warning| warning.message.chars().count() <= Report::MAX_WARNING));
    }

    /// Stored objects stay editable: a violation that existed before is not an error.
    #[test]
    fn an_unrelated_update_of_an_invalid_cluster_is_admitted(old in broken(), label in "[a-z]{1,5}") {
        let mut new = old.clone();
        new["spec"]["restartedAt"] = json!("2026-02-03T04:05:06Z");
        new["metadata"]["labels"] = json!({ "team": label });
        // Skip clusters that violate the schema: an error about a whole object counts as new if a field of the
        // object has changed.
        if defaulted(&old).is_some() {
            let report = judge(&new, Some(&old), &Offline);
            prop_assert!(report.errors.is_empty(), "{:#?}", report.errors);
        }
    }
}
