//! Compares the objects of a namespace with those of a fresh apply of the same spec.

use std::collections::BTreeSet;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use multigres_agent::facts;
use multigres_crds::kind::ChildKind;
use multigres_crds::v1alpha1::MultigresCluster;
use multigres_operator::build::{Environment, render, renewed};
use serde_json::{Map, Value, json};

use super::objects::{Key, Objects, key, text};

/// Annotations that Kubernetes sets itself.
const OF_KUBERNETES: [&str; 4] =
    ["deployment.kubernetes.io/", "pv.kubernetes.io/", "volume.kubernetes.io/", "volume.beta.kubernetes.io/"];
/// Fields in which an existing claim may keep the values of an earlier spec.
const FIXED_IN_CLAIMS: [&str; 3] =
    ["/spec/storageClassName", "/spec/accessModes", "/spec/resources/requests/storage"];
/// Maximum number of reported differences per object.
const TOLD: usize = 4;

/// Outcome of a comparison.
#[derive(Default)]
pub struct Comparison {
    /// Unexplained differences.
    pub differences: Vec<String>,
    /// Instances that differ from those of a fresh apply, or are superfluous.
    pub stale_pods: Vec<Value>,
    /// Number of objects that are retained after their deletion.
    pub retained: usize,
    /// Number of objects of released sections.
    pub released: usize,
    /// Number of objects that wait for a rollout, according to the status.
    pub held: usize,
}

/// Kind and name of all objects of a cluster, including claims and passwords.
pub fn names(cluster: &Value) -> BTreeSet<Key> {
    let Ok(cluster) = serde_json::from_value::<MultigresCluster>(cluster.clone()) else {
        return BTreeSet::new();
    };
    let mut names = BTreeSet::new();
    for manifest in render(&cluster, &Environment::default()) {
        let body = &manifest.body;
        names.insert((manifest.resource.kind.clone(), manifest.name.clone()));
        let replicas = body["spec"]["replicas"].as_i64().unwrap_or(1);
        for template in body["spec"]["volumeClaimTemplates"].as_array().into_iter().flatten() {
            let volume = text(&template["metadata"]["name"]);
            let claim = |ordinal| format!("{volume}-{}-{ordinal}", manifest.name);
            names.extend((0..replicas).map(|ordinal| ("PersistentVolumeClaim".to_owned(), claim(ordinal))));
        }
        if body["spec"]["password"]["generated"] == true {
            names.insert(("Secret".to_owned(), text(&body["spec"]["password"]["secretKeyRef"]["name"])));
        }
    }
    names
}

/// Compares a namespace with one in which the same spec was applied afresh. `explained` contains the objects of
/// earlier specs.
pub fn compare(
    (namespace, there): (&str, &Objects),
    (fresh_namespace, fresh): (&str, &Objects),
    explained: &BTreeSet<Key>,
) -> Comparison {
    let mut comparison = Comparison::default();
    let released = released(there, fresh);
    let waiting = waiting_shards(there);
    for (key, object) in there {
        if !is_compared(object) || released.contains(key) {
            comparison.released += usize::from(released.contains(key));
            continue;
        }
        let what = format!("{} {}", key.0, key.1);
        if let Some(expected) = fresh.get(key) {
            let (live, expected) =
                (normalized(object, there, namespace), normalized(expected, fresh, fresh_namespace));
            let mut differences = Vec::new();
            differ("", &live, &expected, &mut differences);
            if key.0 == "PersistentVolumeClaim" && explained.contains(key) {
                differences.retain(|(at, _)| !FIXED_IN_CLAIMS.iter().any(|field| at.starts_with(field)));
            }
            let is_held = waiting.iter().any(|shard| shard.holds(object, &differences));
            if is_held {
                comparison.held += 1;
            } else if !differences.is_empty() {
                comparison.stale_pods.extend(is_instance(object).then(|| object.clone()));
                let shown = differences.iter().take(TOLD);
                comparison.differences.extend(shown.map(|(at, how)| format!("{what}: {at}: {how}")));
            }
            if !object["metadata"]["deletionTimestamp"].is_null() {
                comparison.differences.push(format!("{what} is being deleted"));
            }
        } else if (is_data(key) && explained.contains(key)) || is_unused_certificate(key, there) {
            comparison.retained += 1;
        } else if waiting.iter().any(|shard| shard.holds(object, &[])) {
            comparison.held += 1;
        } else {
            comparison.stale_pods.extend(is_instance(object).then(|| object.clone()));
            comparison.differences.push(format!("{what} is too much"));
        }
    }
    // An instance that has lost its StatefulSet is not compared, but it keeps its Services and its share of the budget.
    let is_orphan = |(key, object): &(&Key, &Value)| {
        is_instance(object) && !is_compared(object) && !fresh.contains_key(key)
    };
    comparison.stale_pods.extend(there.iter().filter(is_orphan).map(|(_, pod)| pod.clone()));
    for (kind, name) in released.iter().filter(|key| is_child(key) && !explained.contains(key)) {
        comparison.differences.push(format!("{kind} {name} was released, but never asked for"));
    }
    let missing = fresh.iter().filter(|(key, object)| is_compared(object) && !there.contains_key(key));
    comparison.differences.extend(missing.map(|((kind, name), _)| format!("{kind} {name} is missing")));
    comparison
}

/// The objects without the mark of a renewed internal certificate. A cluster that is created again may see the
/// certificate of the former one first, and then counts a renewal.
pub fn without_renewal(objects: &Objects) -> Objects {
    let mut objects = objects.clone();
    for object in objects.values_mut() {
        for metadata in ["/metadata", "/spec/template/metadata"] {
            let Some(Value::Object(metadata)) = object.pointer_mut(metadata) else { continue };
            let Some(Value::Object(annotations)) = metadata.get_mut("annotations") else { continue };
            if annotations.remove(renewed::INTERNAL).is_some() && annotations.is_empty() {
                metadata.remove("annotations");
            }
        }
    }
    objects
}

/// True for objects that are compared. Pods of Deployments are not, because they have random names.
fn is_compared(object: &Value) -> bool {
    object["kind"] != "Pod" || owners(object).any(|owner| owner["kind"] == "StatefulSet")
}

/// True for pods that run PostgreSQL.
pub fn is_instance(object: &Value) -> bool {
    object["kind"] == "Pod" && !object["metadata"]["labels"]["multigres.com/pool"].is_null()
}

/// True for the name of a Secret with certificates, or with the password of the exporter. If it is missing, the operator
/// generates other content, and no data is lost.
pub fn is_regenerated(secret: &str) -> bool {
    ["-pgbackrest", "-server-tls", "-internal-tls", "-internal-tls-authority", "-monitor"]
        .iter()
        .any(|ending| secret.ends_with(ending))
}

fn is_data(key: &Key) -> bool {
    matches!(key.0.as_str(), "PersistentVolumeClaim" | "Secret")
}

/// True for the operator's certificate of a shard that now has one of the user. The operator deletes no Secret, so it
/// stays until its shard is deleted.
fn is_unused_certificate(key: &Key, there: &Objects) -> bool {
    let is_its_shard = |shard: &Value| {
        shard["spec"]["directAccess"]["tls"].is_object()
            && owners(&there[key]).any(|owner| owner["uid"] == shard["metadata"]["uid"])
    };
    key.0 == "Secret" && key.1.ends_with("-server-tls") && there.values().any(is_its_shard)
}

fn owners(object: &Value) -> impl Iterator<Item = &Value> {
    object["metadata"]["ownerReferences"].as_array().into_iter().flatten()
}

/// Released children, and all objects that they own.
fn released(there: &Objects, fresh: &Objects) -> BTreeSet<Key> {
    let is_released = |(key, object): &(&Key, &Value)| {
        object["metadata"]["labels"]["multigres.com/managed"] == "false"
            && is_child(key)
            && !fresh.contains_key(*key)
    };
    let mut released: BTreeSet<Key> = there.iter().filter(is_released).map(|(key, _)| key.clone()).collect();
    loop {
        let uids: BTreeSet<String> =
            released.iter().map(|key| text(&there[key]["metadata"]["uid"])).collect();
        let owned = there.iter().filter(|(key, object)| {
            !released.contains(key) && owners(object).any(|owner| uids.contains(&text(&owner["uid"])))
        });
        let owned: Vec<Key> = owned.map(|(key, _)| key.clone()).collect();
        if owned.is_empty() {
            return released;
        }
        released.extend(owned);
    }
}

fn is_child(key: &Key) -> bool {
    ChildKind::named(&key.0).is_some()
}

/// A shard whose status says that instances must not be removed yet. With fake nodes, roles are always unknown.
struct WaitingShard {
    labels: Map<String, Value>,
}

fn waiting_shards(there: &Objects) -> Vec<WaitingShard> {
    let waits = |object: &&Value| {
        let conditions = object["status"]["conditions"].as_array().into_iter().flatten();
        object["kind"] == "MultiShard"
            && conditions.into_iter().any(|condition| {
                condition["type"] == "Progressing" && condition["reason"] == "AwaitingQuorum"
            })
    };
    let labels = |object: &Value| {
        let labels = object["metadata"]["labels"].as_object().cloned().unwrap_or_default();
        let names = [
            "multigres.com/component",
            "multigres.com/database",
            "multigres.com/tablegroup",
            "multigres.com/shard",
        ];
        labels.into_iter().filter(|(name, _)| names.contains(&name.as_str())).collect()
    };
    there.values().filter(waits).map(|object| WaitingShard { labels: labels(object) }).collect()
}

impl WaitingShard {
    /// True for objects that are kept for instances that must not be removed yet: their StatefulSet, budget, pods
    /// and Services.
    fn holds(&self, object: &Value, differences: &[(String, String)]) -> bool {
        let only = |path: &str| !differences.is_empty() && differences.iter().all(|(at, _)| at == path);
        let belongs = self.labels.iter().all(|(name, value)| object["metadata"]["labels"][name] == *value);
        belongs
            && match object["kind"].as_str() {
                Some("StatefulSet") => differences.is_empty() || only("/spec/replicas"),
                Some("PodDisruptionBudget") => only("/spec/minAvailable"),
                Some("Pod" | "Service") => differences.is_empty(),
                _ => false,
            }
    }
}

/// An object without fields that the API server assigns, and without its namespace and password.
fn normalized(object: &Value, all: &Objects, namespace: &str) -> Value {
    let metadata = &object["metadata"];
    let mut annotations = metadata["annotations"].as_object().cloned().unwrap_or_default();
    annotations.retain(|name, _| !OF_KUBERNETES.iter().any(|prefix| name.starts_with(prefix)));
    let mut labels = metadata["labels"].as_object().cloned().unwrap_or_default();
    // Newer versions of Kubernetes copy the zone and region of a node to its pods.
    labels
        .retain(|name, _| name != "controller-revision-hash" && !name.starts_with("topology.kubernetes.io/"));
    let owners: Vec<Value> = owners(object)
        .map(|owner| json!({ "kind": owner["kind"], "name": owner["name"], "controller": owner["controller"] }))
        .collect();
    let mut finalizers = metadata["finalizers"].clone();
    if object["kind"] == "Pod" {
        finalizers = Value::Null;
    }
    let mut spec = object["spec"].clone();
    strip(&mut spec);
    let normal = json!({
        "labels": labels, "annotations": annotations, "owners": sorted(owners), "finalizers": finalizers,
        "spec": spec, "data": data(object, all), "type": object["type"],
    });
    let normal = normal.to_string().replace(namespace, "NAMESPACE");
    serde_json::from_str(&normal).unwrap()
}

fn sorted(mut owners: Vec<Value>) -> Vec<Value> {
    owners.sort_by_key(Value::to_string);
    owners
}

/// Removes addresses, ports and node names that Kubernetes assigns.
fn strip(spec: &mut Value) {
    let Some(fields) = spec.as_object_mut() else { return };
    for assigned in ["clusterIP", "clusterIPs", "healthCheckNodePort", "volumeName", "nodeName"] {
        fields.remove(assigned);
    }
    for list in ["ports", "volumeClaimTemplates"] {
        for item in fields.get_mut(list).and_then(Value::as_array_mut).into_iter().flatten() {
            if let Some(item) = item.as_object_mut() {
                item.remove("nodePort");
                item.remove("status");
            }
        }
    }
}

/// Data of a ConfigMap or Secret, with fixed texts instead of the password and the authority. Regenerated Secrets differ each time, so
/// only the names of their fields are included.
fn data(object: &Value, all: &Objects) -> Value {
    if object["kind"] != "Secret" {
        let mut data = object["data"].clone();
        if let Some(file) = data.get_mut(facts::FILE) {
            // An edit may have left other text.
            *file = serde_json::from_str(&text(file)).unwrap_or_else(|_| file.clone());
            // It follows from the time at which the shard was created.
            file.pointer_mut("/founding/until").map(Value::take);
        }
        return data;
    }
    let name = text(&object["metadata"]["name"]);
    if is_regenerated(&name) {
        return object["data"].as_object().into_iter().flatten().map(|(name, _)| name.as_str()).collect();
    }
    let decode = |value: &Value| {
        let bytes = BASE64_STANDARD.decode(text(value)).unwrap_or_default();
        String::from_utf8_lossy(&bytes).into_owned()
    };
    let passwords = all.iter().filter(|((kind, name), _)| kind == "Secret" && name.ends_with("-password"));
    let passwords: Vec<String> = passwords
        .flat_map(|(_, secret)| secret["data"].as_object().into_iter().flatten())
        .map(|(_, value)| decode(value))
        .filter(|password| !password.is_empty())
        .collect();
    let fields = object["data"].as_object().into_iter().flatten();
    let fields = fields.map(|(name, value)| {
        let authorities =
            all.values().filter(|other| text(&other["metadata"]["name"]).ends_with("-server-tls"));
        if authorities.map(|other| &other["data"]["ca.crt"]).any(|authority| authority == value) {
            return (name.clone(), Value::from("AUTHORITY"));
        }
        let plain =
            passwords.iter().fold(decode(value), |plain, password| plain.replace(password, "PASSWORD"));
        (name.clone(), Value::from(plain))
    });
    Value::Object(fields.collect())
}

/// Finds the differences between two values, with their paths.
fn differ(at: &str, live: &Value, expected: &Value, differences: &mut Vec<(String, String)>) {
    match (live, expected) {
        (Value::Object(one), Value::Object(other)) => {
            let names: BTreeSet<&String> = one.keys().chain(other.keys()).collect();
            for name in names {
                let at = format!("{at}/{name}");
                differ(&at, &live[name.as_str()], &expected[name.as_str()], differences);
            }
        }
        (Value::Array(one), Value::Array(other)) if one.len() == other.len() => {
            for (index, (one, other)) in one.iter().zip(other).enumerate() {
                differ(&format!("{at}/{index}"), one, other, differences);
            }
        }
        _ if live != expected => differences.push((at.to_owned(), format!("{live}, expected {expected}"))),
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn objects(items: &[Value]) -> Objects {
        items.iter().map(|object| (key(object), object.clone())).collect()
    }

    #[test]
    fn expected_names_include_all_objects_of_a_cluster() {
        let names = names(&crate::anything::edits::cluster("any"));
        for (kind, name) in [
            ("TopoServer", "any-etcd"),
            ("StatefulSet", "any-etcd"),
            ("PersistentVolumeClaim", "data-any-etcd-0"),
            ("MultiCell", "any-us-east-1"),
        ] {
            assert!(names.contains(&(kind.to_owned(), name.to_owned())), "{kind} {name}: {names:#?}");
        }
        let password = |(kind, name): &&Key| kind == "Secret" && name.ends_with("-password");
        assert_eq!(names.iter().filter(password).count(), 1);
    }

    /// The comparison itself must find differences.
    #[test]
    fn unexplained_differences_and_leftovers_are_reported() {
        let object = |kind: &str, name: &str, spec: Value| json!({ "kind": kind, "metadata": { "name": name, "uid": name, "labels": {} }, "spec": spec });
        let service = |port: i32, address: &str| {
            object(
                "Service",
                "s",
                json!({ "clusterIP": address, "ports": [{ "port": port, "nodePort": port }] }),
            )
        };
        let claim = object("PersistentVolumeClaim", "data-0", json!({}));
        let mut released = object("MultiCell", "cell", json!({}));
        released["metadata"]["labels"]["multigres.com/managed"] = "false".into();
        let mut owned = object("Deployment", "gateway", json!({}));
        owned["metadata"]["ownerReferences"] = json!([{ "uid": "cell" }]);
        let explained = BTreeSet::from([key(&claim), key(&released)]);
        let fresh = objects(&[service(1, "10.0.0.1")]);
        let outcome = |items: &[Value], explained: &BTreeSet<Key>| {
            compare(("any-1", &objects(items)), ("new-1", &fresh), explained).differences
        };

        assert_eq!(outcome(&[service(1, "10.0.0.2"), claim.clone()], &explained), Vec::<String>::new());
        assert_eq!(
            outcome(&[service(1, ""), released.clone(), owned.clone()], &explained),
            Vec::<String>::new()
        );
        assert_eq!(outcome(&[service(2, "")], &explained), ["Service s: /spec/ports/0/port: 2, expected 1"]);
        assert_eq!(outcome(&[], &explained), ["Service s is missing"]);
        assert_eq!(outcome(&[service(1, ""), owned], &explained), ["Deployment gateway is too much"]);
        let unexplained = outcome(&[service(1, ""), claim, released], &BTreeSet::new());
        assert_eq!(
            unexplained,
            ["PersistentVolumeClaim data-0 is too much", "MultiCell cell was released, but never asked for"]
        );
    }
}
