//! A desired object of any kind.

use std::sync::Arc;

use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use kube::api::ApiResource;
use kube::{Resource, ResourceExt};
use multigres_crds::labels;
use multigres_crds::quantity::{self, Quantity};
use multigres_crds::v1alpha1::{Retention, RetentionPolicy, StringMap};
use serde::Serialize;
use serde_json::Value;

/// A desired object. This is exactly what is applied, plus the owner reference that [`Ownership`] requires.
#[derive(Clone, Debug, PartialEq)]
pub struct Manifest {
    /// The kind of the object.
    pub resource: ApiResource,
    /// Namespace of the object.
    pub namespace: String,
    /// Name of the object.
    pub name: String,
    /// Ownership of the object by the child that it was built from.
    pub ownership: Ownership,
    /// `apiVersion`, `kind`, `metadata` and content. No status, no owner references, no nulls. Copies share it,
    /// because each reconciliation copies all manifests and changes few.
    pub body: Arc<Value>,
}

/// Ownership of an object by the child that it was built from.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Ownership {
    /// The child is the controller. The object is deleted with it.
    #[default]
    Controlled,
    /// The child is one of the owners, but not the controller. The object is deleted with its last owner.
    Dependent,
    /// The object has no owner, because its data must outlive the child.
    Retained,
}

impl Ownership {
    /// Ownership of volumes, and of Secrets that are needed to read them.
    pub fn of_data(policy: RetentionPolicy) -> Self {
        match policy.deleted() {
            Retention::Retain => Self::Retained,
            Retention::Delete => Self::Dependent,
        }
    }
}

impl Manifest {
    /// The manifest of an object that the child controls.
    pub fn new<K>(object: &K) -> Self
    where
        K: Resource<DynamicType = ()> + Serialize,
    {
        let resource = ApiResource::erase::<K>(&());
        // Kubernetes objects are plain data with string keys, so serialization cannot fail.
        let body = Arc::new(serde_json::to_value(object).unwrap_or_default());
        Self {
            namespace: object.namespace().unwrap_or_default(),
            name: object.name_any(),
            ownership: Ownership::Controlled,
            resource,
            body,
        }
    }

    /// The pod template, if the object creates pods.
    pub fn pod_template(&self) -> Option<&Value> {
        self.body.pointer("/spec/template")
    }

    /// Number of replicas of a workload, or Kubernetes' default. None for other objects.
    pub fn replicas(&self) -> Option<i32> {
        if !matches!(self.resource.kind.as_str(), "Deployment" | "StatefulSet") {
            return None;
        }
        let replicas = self.body.pointer("/spec/replicas").and_then(Value::as_i64);
        Some(replicas.and_then(|replicas| i32::try_from(replicas).ok()).unwrap_or(1))
    }

    /// Raises the storage request of a claim, unless it is larger.
    pub fn request_at_least(&mut self, size: &Quantity) {
        if self.storage_request().and_then(quantity::parse) < size.value() {
            self.body_mut()["spec"]["resources"]["requests"]["storage"] = size.0.to_string().into();
        }
    }

    /// Adds an annotation to the pod template, if there is one.
    pub fn annotate_template(&mut self, key: &str, value: &str) {
        if let Some(metadata) = self.body_mut().pointer_mut("/spec/template/metadata") {
            metadata["annotations"][key] = value.into();
        }
    }

    /// Sets a label in the selector of a Service.
    pub fn select(&mut self, key: &str, value: &str) {
        self.body_mut()["spec"]["selector"][key] = value.into();
    }

    /// Sets a key of a ConfigMap.
    pub fn set_file(&mut self, name: &str, text: String) {
        self.body_mut()["data"][name] = text.into();
    }

    fn body_mut(&mut self) -> &mut Value {
        Arc::make_mut(&mut self.body)
    }

    /// The body as a value of its own.
    pub fn into_body(self) -> Value {
        Arc::unwrap_or_clone(self.body)
    }

    /// Value of an annotation of the pods.
    pub fn template_annotation(&self, key: &str) -> Option<&str> {
        self.pod_template()?.get("metadata")?.get("annotations")?.get(key)?.as_str()
    }

    /// True if a container of the pods has a port with this name.
    pub fn has_port(&self, name: &str) -> bool {
        let containers = self.container_list("containers").iter();
        let ports = containers.filter_map(|container| container.get("ports")?.as_array());
        ports.flatten().any(|port| port.get("name").and_then(Value::as_str) == Some(name))
    }

    /// Name and image of each container of the pods. Init containers come first.
    pub fn containers(&self) -> impl Iterator<Item = (&str, &str)> {
        let init = self.container_list("initContainers").iter();
        init.chain(self.container_list("containers")).filter_map(name_and_image)
    }

    /// The arguments of all containers of the pods.
    pub fn arguments(&self) -> impl Iterator<Item = &str> {
        let containers =
            self.container_list("initContainers").iter().chain(self.container_list("containers"));
        let arguments = containers.filter_map(|container| container.get("args")?.as_array());
        arguments.flatten().filter_map(Value::as_str)
    }

    fn container_list(&self, field: &str) -> &[Value] {
        let list = self.pod_template().and_then(|template| template.get("spec")?.get(field)?.as_array());
        list.map_or(&[], Vec::as_slice)
    }

    /// The templates from which a `StatefulSet` creates claims.
    pub fn claim_templates(&self) -> Vec<PersistentVolumeClaim> {
        let templates = self.body.pointer("/spec/volumeClaimTemplates").cloned();
        templates.and_then(|templates| serde_json::from_value(templates).ok()).unwrap_or_default()
    }

    /// The object as a claim, if it is one.
    pub fn claim(&self) -> Option<PersistentVolumeClaim> {
        (self.resource.kind == "PersistentVolumeClaim")
            .then(|| serde_json::from_value(Value::clone(&self.body)).ok())
            .flatten()
    }

    /// Storage request of a claim, or of the first claim template, as written.
    pub fn storage_request(&self) -> Option<&str> {
        let spec = self.body.get("spec")?;
        let claim = spec.pointer("/volumeClaimTemplates/0/spec").unwrap_or(spec);
        claim.pointer("/resources/requests/storage")?.as_str()
    }

    /// The policy for the volumes of this object if its child is deleted.
    pub fn retention(&self) -> Retention {
        let policy = &self.body["spec"]["persistentVolumeClaimRetentionPolicy"]["whenDeleted"];
        let is_deleted = self.ownership == Ownership::Dependent || *policy == Retention::Delete.as_str();
        if is_deleted { Retention::Delete } else { Retention::Retain }
    }

    /// Value of a label of the object.
    pub fn label(&self, key: &str) -> Option<&str> {
        self.body.get("metadata")?.get("labels")?.get(key)?.as_str()
    }

    /// The labels of the object that the user has added.
    pub fn custom_labels(&self) -> StringMap {
        let all = self.body.pointer("/metadata/labels").and_then(Value::as_object).into_iter().flatten();
        let custom = all.filter(|(key, _)| !labels::is_own(key));
        custom.filter_map(|(key, value)| Some((key.clone(), value.as_str()?.to_owned()))).collect()
    }

    /// Labels by which a workload selects its pods.
    pub fn match_labels(&self) -> impl Iterator<Item = (&str, &str)> {
        let labels = self.body.pointer("/spec/selector/matchLabels").and_then(Value::as_object);
        labels.into_iter().flatten().filter_map(|(key, value)| Some((key.as_str(), value.as_str()?)))
    }

    /// Changes the ownership.
    #[must_use]
    pub fn owned(self, ownership: Ownership) -> Self {
        Self { ownership, ..self }
    }
}

/// Name and image of a container.
fn name_and_image(container: &Value) -> Option<(&str, &str)> {
    Some((container.get("name")?.as_str()?, container.get("image")?.as_str()?))
}

#[cfg(test)]
mod tests {
    use k8s_openapi::api::apps::v1::StatefulSet;
    use k8s_openapi::api::core::v1::Service;
    use serde_json::json;

    use super::*;

    fn set() -> Manifest {
        let set: StatefulSet = serde_json::from_value(json!({
            "metadata": {"name": "s", "labels": {"multigres.com/cluster": "c"}},
            "spec": {
                "selector": {"matchLabels": {"a": "1", "b": "2"}},
                "serviceName": "s",
                "template": {
                    "metadata": {"annotations": {"a": "b"}},
                    "spec": {
                        "containers": [
                            {"name": "main", "image": "i:1", "ports": [{"name": "http", "containerPort": 80}]},
                            {"name": "none", "args": ["b", "c"]},
                        ],
                        "initContainers": [{"name": "init", "image": "i:2", "args": ["a"]}],
                    },
                },
                "volumeClaimTemplates": [{
                    "metadata": {"name": "data"},
                    "spec": {"resources": {"requests": {"storage": "1Gi"}}},
                }],
            },
        }))
        .unwrap();
        Manifest::new(&set)
    }

    #[test]
    fn a_workload_has_one_replica_by_default() {
        let mut set = set();
        assert_eq!(set.replicas(), Some(1));
        for replicas in [0, 3] {
            set.body_mut()["spec"]["replicas"] = replicas.into();
            assert_eq!(set.replicas(), Some(replicas));
        }
        assert_eq!(Manifest::new(&Service::default()).replicas(), None);
    }

    #[test]
    fn accessors_return_the_fields_of_a_workload() {
        let set = set();
        assert_eq!(set.containers().collect::<Vec<_>>(), [("init", "i:2"), ("main", "i:1")]);
        assert_eq!(set.arguments().collect::<Vec<_>>(), ["a", "b", "c"]);
        assert_eq!((set.template_annotation("a"), set.template_annotation("c")), (Some("b"), None));
        assert!(set.has_port("http") && !set.has_port("https"));
        assert_eq!(set.match_labels().collect::<Vec<_>>(), [("a", "1"), ("b", "2")]);
        assert_eq!((set.label("multigres.com/cluster"), set.label("other")), (Some("c"), None));
        assert_eq!(set.storage_request(), Some("1Gi"));
        assert!(set.claim().is_none());
        let mut templates = set.claim_templates();
        let template = templates.remove(0);
        assert!(templates.is_empty() && template.name_any() == "data");
        let claim = Manifest::new(&template);
        assert_eq!((claim.claim(), claim.storage_request()), (Some(template), Some("1Gi")));
        assert_eq!(
            (claim.replicas(), claim.containers().count(), claim.claim_templates()),
            (None, 0, vec![])
        );
    }

    /// Only these files may write the metadata of a body, or print it.
    const EXCEPT: [&str; 2] = ["src/build/manifest.rs", "src/apply.rs"];

    #[test]
    fn bodies_are_read_only_through_accessors_of_manifest() {
        crate::sources::each(|name, text| {
            for line in text.lines().filter(|_| !EXCEPT.contains(&name)) {
                let reads = ["manifest.body[", "manifest.body.pointer", "manifest.body.get", "template["];
                assert!(!reads.iter().any(|read| line.contains(read)), "{name}: {line}");
            }
        });
    }
}
