//! The projection of an object: the small part of it that decisions need.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;

use compact_str::CompactString;
use litemap::LiteMap;
use multigres_crds::labels;
use multigres_crds::quantity::Quantity;
use multigres_crds::v1alpha1::StringMap;
use multigres_planner::upkeep::JobRun;
use multigres_webhooks::knowledge::lookup::Claim;
use serde_json::Value;

use super::instance::Instance;
use super::job;
use crate::build::{RESTARTED_AT, agent};

/// The annotation by which Kubernetes numbers the templates of a Deployment.
const TEMPLATE_NUMBER: &str = "deployment.kubernetes.io/revision";

/// The projection of an object.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Observed {
    /// Uid of the object.
    pub uid: String,
    /// Its controller.
    pub owner: Option<Arc<Owner>>,
    /// Labels with the operator's prefix. A claim or a Secret also has those that users add.
    pub(crate) labels: Arc<LiteMap<CompactString, CompactString>>,
    /// Digest of everything except the status and the metadata that the API server maintains.
    pub content: u64,
    /// True if it is being deleted.
    pub deleting: bool,
    /// Its pods, if it is a workload.
    pub workload: Workload,
    /// For a pod, the revision of its template. For a StatefulSet, the revision of its current template.
    pub revision: Option<String>,
    /// The agent of a pod, or of the pods of a workload.
    pub agent: Option<Box<Agent>>,
    /// Details of a pod.
    pub instance: Option<Box<Instance>>,
    /// Progress of a Job.
    pub job: Option<Box<JobRun>>,
    /// Details of a volume claim.
    pub claim: Option<Box<Claim>>,
    /// The size that a volume claim requests.
    pub requested: Option<Box<Quantity>>,
    /// For a claim or a StatefulSet, the uid of the object whose deletion would also delete data or backups there.
    pub data_owner: Option<Box<str>>,
    /// Digest of the status, if the operator writes it. A cluster's status contains that of its children.
    pub status_digest: u64,
}

/// The origin of a pod's agent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Agent {
    /// Its version.
    pub version: u32,
    /// The image that has it.
    pub image: String,
    /// The last restart that the user had asked for.
    pub restarted_at: Option<String>,
}

/// A controller, as in an owner reference.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Owner {
    /// Kind of the owner.
    pub(crate) kind: CompactString,
    /// Name of the owner.
    pub(crate) name: CompactString,
    /// UID of the owner. Another object with the same name has another UID.
    pub(crate) uid: CompactString,
}

/// The pods of a Deployment or StatefulSet, according to its status.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Workload {
    /// True if the status describes the current spec.
    pub current: bool,
    /// Number of wanted pods.
    pub desired: i32,
    /// Number of ready pods.
    pub ready: i32,
    /// Number of pods with the current template.
    pub updated: i32,
    /// Number of existing pods.
    pub existing: i32,
}

impl Workload {
    /// True if a pod exists that may have an older template, or that is no longer wanted. Missing pods, as at the
    /// first start, do not count.
    pub fn is_outdated(&self) -> bool {
        self.existing > 0 && (!self.current || self.updated < self.existing || self.existing > self.desired)
    }
}

/// See [`Observed::data_owner`]. A claim that a shard controls is only the workspace of a Job.
fn data_owner(object: &Value) -> Option<&str> {
    let metadata = &object["metadata"];
    let holds_data = |owner: &&Value| {
        owner["kind"] == "StatefulSet" || (owner["kind"] == "MultiShard" && owner["controller"] != true)
    };
    match object["kind"].as_str()? {
        "PersistentVolumeClaim" => {
            metadata["ownerReferences"].as_array()?.iter().find(holds_data)?["uid"].as_str()
        }
        "StatefulSet"
            if object["spec"]["persistentVolumeClaimRetentionPolicy"]["whenDeleted"] == "Delete" =>
        {
            metadata["uid"].as_str()
        }
        _ => None,
    }
}

impl Observed {
    /// The cluster that controls the object. Empty if none does.
    pub fn cluster_in_control(&self) -> &str {
        let owner = self.owner.as_ref().filter(|owner| owner.kind == "MultigresCluster");
        owner.map_or("", |owner| &owner.name)
    }

    /// Projects an object as the API server has it.
    pub fn project(object: &Value) -> Self {
        let metadata = &object["metadata"];
        let labels = metadata["labels"].as_object().into_iter().flatten();
        let keeps_custom = object["kind"] == "PersistentVolumeClaim" || object["kind"] == "Secret";
        // With their number known, the map gets no spare capacity.
        let labels: Vec<_> = labels
            .filter(|(key, _)| key.starts_with(labels::PREFIX) || (keeps_custom && !labels::is_own(key)))
            .collect();
        Self {
            uid: text(&metadata["uid"]),
            owner: controller(metadata).map(Arc::new),
            labels: Arc::new(labels.into_iter().map(|(key, value)| (key.into(), text(value))).collect()),
            content: content(object),
            deleting: metadata.get("deletionTimestamp").is_some(),
            workload: workload(object),
            revision: revision(object),
            agent: agent(object).map(Box::new),
            instance: (object["kind"] == "Pod").then(|| Box::new(Instance::project(object))),
            job: (object["kind"] == "Job").then(|| Box::new(job::project(object))),
            claim: (object["kind"] == "PersistentVolumeClaim").then(|| Box::new(claim(object))),
            requested: object["spec"]["resources"]["requests"]["storage"]
                .as_str()
                .map(|size| Box::new(size.into())),
            data_owner: data_owner(object).map(Box::from),
            status_digest: status_digest(object),
        }
    }

    /// True if a label has a value.
    pub fn has_label(&self, key: &str, value: &str) -> bool {
        self.labels.get(key).is_some_and(|label| label == value)
    }

    /// True if all of these labels have these values.
    pub fn has_labels(&self, labels: &StringMap) -> bool {
        labels.iter().all(|(key, value)| self.has_label(key, value))
    }
}

/// Digest of everything except the status and the metadata that the API server maintains. For a Secret, it is that
/// of the version, because only the metadata of Secrets is watched. Manifests have no version.
pub fn content(object: &Value) -> u64 {
    let mut hasher = DefaultHasher::new();
    if object["kind"] == "Secret"
        && let Some(version) = object["metadata"]["resourceVersion"].as_str()
    {
        (object["metadata"]["uid"].as_str(), version).hash(&mut hasher);
        return hasher.finish();
    }
    hash_metadata(&object["metadata"], &mut hasher);
    for (key, value) in object.as_object().into_iter().flatten() {
        if !["apiVersion", "kind", "metadata", "status"].contains(&key.as_str()) {
            key.hash(&mut hasher);
            hash_in_order(value, &mut hasher);
        }
    }
    hasher.finish()
}

/// Hashes a value without printing it, and without sorting its fields as `Value::hash` does.
fn hash_in_order(value: &Value, hasher: &mut DefaultHasher) {
    match value {
        Value::Object(fields) => {
            (b'{', fields.len()).hash(hasher);
            for (key, field) in fields {
                key.hash(hasher);
                hash_in_order(field, hasher);
            }
        }
        Value::Array(items) => {
            (b'[', items.len()).hash(hasher);
            for item in items {
                hash_in_order(item, hasher);
            }
        }
        plain => plain.hash(hasher),
    }
}

/// Hashes the metadata that appliers set, the uid, and the generation, which tells a restored spec from the original.
/// The order of fields does not matter, because it differs between the API server and the types of Kubernetes.
fn hash_metadata(metadata: &Value, hasher: &mut DefaultHasher) {
    for key in ["labels", "ownerReferences", "uid", "generation"] {
        metadata.get(key).hash(hasher);
    }
    let annotations = metadata["annotations"].as_object().into_iter().flatten();
    annotations.filter(|(key, _)| *key != TEMPLATE_NUMBER).collect::<BTreeMap<_, _>>().hash(hasher);
}

fn claim(object: &Value) -> Claim {
    let (spec, status) = (&object["spec"], &object["status"]);
    let modes = spec["accessModes"].as_array().into_iter().flatten();
    Claim {
        name: text(&object["metadata"]["name"]),
        created: object["metadata"]["creationTimestamp"].as_str().and_then(|time| time.parse().ok()),
        pool: object["metadata"]["labels"][labels::POOL].as_str().map(str::to_owned),
        internal_tls: object["metadata"]["labels"][labels::INTERNAL_TLS] == "true",
        bound: status["phase"] == "Bound",
        deleting: object["metadata"].get("deletionTimestamp").is_some(),
        capacity: status["capacity"]["storage"].as_str().map(Quantity::from),
        storage_class: spec["storageClassName"].as_str().map(str::to_owned),
        access_modes: modes.filter_map(|mode| serde_json::from_value(mode.clone()).ok()).collect(),
    }
}

fn status_digest(object: &Value) -> u64 {
    let ours =
        object["apiVersion"].as_str().is_some_and(|version| version.starts_with(multigres_crds::GROUP));
    let status = object.get("status").filter(|_| ours);
    status.map_or(0, |status| {
        let mut hasher = DefaultHasher::new();
        hash_in_order(status, &mut hasher);
        hasher.finish()
    })
}

fn controller(metadata: &Value) -> Option<Owner> {
    let owner = metadata["ownerReferences"].as_array()?.iter().find(|owner| owner["controller"] == true)?;
    Some(Owner { kind: text(&owner["kind"]), name: text(&owner["name"]), uid: text(&owner["uid"]) })
}

fn workload(object: &Value) -> Workload {
    let (spec, status) = (&object["spec"], &object["status"]);
    let generation = object["metadata"]["generation"].as_i64().unwrap_or(0);
    Workload {
        current: status["observedGeneration"].as_i64().is_some_and(|observed| observed >= generation),
        desired: number(spec.get("replicas")).unwrap_or(1),
        ready: number(status.get("readyReplicas")).unwrap_or(0),
        updated: number(status.get("updatedReplicas")).unwrap_or(0),
        existing: number(status.get("replicas")).unwrap_or(0),
    }
}

fn agent(object: &Value) -> Option<Agent> {
    let metadata = &object["spec"].get("template").unwrap_or(object)["metadata"];
    let annotation = |name: &str| metadata["annotations"][name].as_str().map(str::to_owned);
    Some(Agent {
        version: metadata["labels"][labels::AGENT].as_str()?.parse().ok()?,
        image: annotation(agent::IMAGE)?,
        restarted_at: annotation(RESTARTED_AT),
    })
}

fn revision(object: &Value) -> Option<String> {
    let of_pod = object["metadata"]["labels"]["controller-revision-hash"].as_str();
    of_pod.or_else(|| object["status"]["updateRevision"].as_str()).map(str::to_owned)
}

fn number(value: Option<&Value>) -> Option<i32> {
    value?.as_i64().and_then(|number| i32::try_from(number).ok())
}

fn text<'a, T: From<&'a str>>(value: &'a Value) -> T {
    value.as_str().unwrap_or_default().into()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_digest_changes_only_with_edits() {
        let object = |edit: fn(&mut Value)| {
            let mut object = json!({
                "apiVersion": "apps/v1", "kind": "Deployment",
                "metadata": { "uid": "1", "resourceVersion": "5", "labels": { "a": "b" }, "managedFields": [] },
                "spec": { "replicas": 1 }, "status": { "readyReplicas": 0 },
            });
            edit(&mut object);
            content(&object)
        };
        let original = object(|_| {});
        assert_eq!(original, object(|o| o["status"]["readyReplicas"] = 1.into()));
        assert_eq!(original, object(|o| o["metadata"]["resourceVersion"] = "6".into()));
        assert_eq!(original, object(|o| o["metadata"]["annotations"][TEMPLATE_NUMBER] = "1".into()));
        assert_ne!(original, object(|o| o["metadata"]["annotations"]["a"] = "1".into()));
        assert_ne!(original, object(|o| o["spec"]["replicas"] = 2.into()));
        assert_ne!(original, object(|o| o["metadata"]["generation"] = 3.into()));
        assert_ne!(original, object(|o| o["metadata"]["labels"]["a"] = "c".into()));
        assert_ne!(original, object(|o| o["data"] = json!({ "a": "b" })));
    }

    #[test]
    fn specs_with_the_same_leaves_have_different_digests() {
        let specs = json!([
            [], {}, null, "", [[]], [[], []], [[[]]], ["a", "b"], ["ab"], [["a"], "b"], {"a": "b"}, 1, "1", 1.5, true,
            {"a": {"b": 1}, "c": 1}, {"a": {"b": 1, "c": 1}},
        ]);
        let specs = specs.as_array().unwrap();
        let digests: BTreeMap<_, _> =
            specs.iter().map(|spec| (content(&json!({"spec": spec})), spec)).collect();
        assert_eq!(digests.len(), specs.len());
    }

    #[test]
    fn the_digest_of_a_secret_needs_only_its_metadata() {
        let secret = |version: &str, data: &str| {
            let metadata = json!({ "uid": "1", "resourceVersion": version });
            content(&json!({ "kind": "Secret", "metadata": metadata, "data": { "a": data } }))
        };
        let metadata = json!({ "uid": "1", "resourceVersion": "5" });
        assert_eq!(content(&json!({ "kind": "Secret", "metadata": metadata })), secret("5", "b"));
        assert_ne!(secret("5", "b"), secret("6", "b"));
        let manifest =
            |data: &str| content(&json!({ "kind": "Secret", "metadata": {}, "data": { "a": data } }));
        assert_ne!(manifest("b"), manifest("c"));
    }

    #[test]
    fn a_status_of_an_older_generation_is_outdated() {
        let workload = |observed| {
            Observed::project(&json!({
                "metadata": { "generation": 2 }, "spec": { "replicas": 2 },
                "status": { "observedGeneration": observed, "replicas": 2, "readyReplicas": 2, "updatedReplicas": 2 },
            }))
            .workload
        };
        assert!(!workload(2).is_outdated());
        assert!(workload(1).is_outdated());
    }

    #[test]
    fn only_the_controller_is_the_owner() {
        let observed = Observed::project(&json!({ "metadata": { "ownerReferences": [
            { "kind": "A", "name": "a", "uid": "1" }, { "kind": "B", "name": "b", "uid": "2", "controller": true },
        ]}}));
        let owner = Owner { kind: "B".into(), name: "b".into(), uid: "2".into() };
        assert_eq!(observed.owner.as_deref(), Some(&owner));
    }

    /// Otherwise, the operator would label them in each pass.
    #[test]
    fn claims_and_secrets_show_the_labels_of_users() {
        let wanted: StringMap = [("team".to_owned(), "shop".to_owned())].into();
        for (kind, is_shown) in [("PersistentVolumeClaim", true), ("Secret", true), ("Pod", false)] {
            let object = json!({ "kind": kind, "metadata": { "labels": wanted } });
            assert_eq!(Observed::project(&object).has_labels(&wanted), is_shown, "{kind}");
        }
    }

    #[test]
    fn the_age_and_pool_of_a_claim_are_read() {
        let claim = |labels: Value| {
            let metadata =
                json!({ "name": "c", "creationTimestamp": "2026-01-02T03:04:05Z", "labels": labels });
            let object = json!({ "kind": "PersistentVolumeClaim", "metadata": metadata });
            *Observed::project(&object).claim.unwrap()
        };
        let of_pool = claim(json!({ labels::DATABASE: "app", labels::POOL: "p" }));
        assert_eq!(of_pool.pool.as_deref(), Some("p"));
        assert_eq!(of_pool.created, "2026-01-02T03:04:05Z".parse().ok());
        assert!(of_pool.created.is_some());
        assert_eq!(claim(json!({ labels::DATABASE: "app" })).pool, None);
        assert!(claim(json!({ labels::INTERNAL_TLS: "true" })).internal_tls && !of_pool.internal_tls);
    }
}
