//! The values of the Helm chart. They also configure `multigres-operator manifests`.
//!
//! `values.yaml` of the chart has the defaults, and describes each value.

mod schema;

use std::collections::BTreeMap;
use std::io;

use anyhow::ensure;
use multigres_crds::quantity;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

pub(super) use schema::schema;

/// The default values with their comments.
pub(super) const DEFAULTS: &str = include_str!("../../charts/multigres-operator/values.yaml");

type JsonObjects = Vec<Map<String, Value>>;
pub(super) type Texts = BTreeMap<String, String>;

/// A group of values. One that was removed by a null is empty.
macro_rules! section {
    ($name:ident { $($field:ident: $type:ty),* $(,)? }) => {
        #[derive(Debug, Default, Deserialize, JsonSchema)]
        #[serde(rename_all = "camelCase", deny_unknown_fields, default)]
        #[schemars(!default)]
        pub(super) struct $name { $(pub $field: $type),* }
    };
}

section!(Values {
    name_override: String,
    fullname_override: String,
    replicas: u16,
    image: Image,
    image_pull_secrets: JsonObjects,
    log: Log,
    extra_args: Vec<String>,
    extra_env: JsonObjects,
    crds: Crds,
    rbac: Rbac,
    service_account: ServiceAccount,
    watch_namespaces: Vec<String>,
    cluster_domain: String,
    listen_address: String,
    webhook: Webhook,
    ops: Port,
    service: Service,
    host_network: bool,
    dns_policy: String,
    pod_disruption_budget: Switch,
    monitoring: Monitoring,
    network_policy: NetworkPolicy,
    resources: Map<String, Value>,
    pod_security_context: Map<String, Value>,
    container_security_context: Map<String, Value>,
    priority_class_name: String,
    pod_annotations: Texts,
    pod_labels: Texts,
    common_labels: Texts,
    update_strategy: Map<String, Value>,
    topology_spread_constraints: JsonObjects,
    node_selector: Texts,
    tolerations: JsonObjects,
    affinity: Map<String, Value>,
    global: Map<String, Value>,
    enabled: bool,
});
section!(ImageParts {
    registry: String,
    repository: String,
    tag: String,
    digest: String,
    pull_policy: PullPolicy
});
section!(Log { level: String, format: Format });
section!(Crds { create: bool });
section!(Rbac { aggregate_cluster_roles: bool, change_owners: bool });
section!(ServiceAccount { create: bool, name: String, annotations: Texts });
section!(Webhook {
    port: u16,
    timeout_seconds: u8,
    failure_policy: FailurePolicy,
    namespace_selector: Selector,
    certificate_secret: String,
    cert_manager: CertManager,
});
section!(Selector { match_labels: Texts, match_expressions: JsonObjects });
section!(CertManager { enabled: bool, issuer_ref: Texts });
section!(Port { port: u16 });
section!(Service { ip_family_policy: IpFamilyChoice, ip_families: Vec<IpFamily> });
section!(Switch { enabled: bool });
section!(NetworkPolicy { enabled: bool, metrics_clients: JsonObjects });
section!(Monitoring {
    pod_monitor: PodMonitor,
    cluster_pod_monitor: PodMonitor,
    prometheus_rule: Labeled,
    dashboard: Labeled,
});
section!(PodMonitor { enabled: bool, labels: Texts, interval: String });
section!(Labeled { enabled: bool, labels: Texts });

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(untagged)]
#[schemars(with = "ImageParts")]
pub(super) enum Image {
    Reference(String),
    Parts(ImageParts),
}

#[derive(Debug, Default, PartialEq, Deserialize, Serialize, JsonSchema)]
pub(super) enum PullPolicy {
    Always,
    #[default]
    IfNotPresent,
    Never,
}

#[derive(Debug, Default, Deserialize, Serialize, JsonSchema)]
pub(super) enum FailurePolicy {
    #[default]
    Fail,
    Ignore,
}

#[derive(Debug, Default, Deserialize, JsonSchema, strum::Display)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase")]
pub(super) enum Format {
    #[default]
    Text,
    Json,
}

#[derive(Debug, Default, Deserialize, Serialize, JsonSchema)]
pub(super) enum IpFamilyChoice {
    #[default]
    #[serde(rename = "")]
    Default,
    SingleStack,
    PreferDualStack,
    RequireDualStack,
}

#[derive(Debug, Deserialize, Serialize, JsonSchema)]
pub(super) enum IpFamily {
    IPv4,
    IPv6,
}

impl Values {
    /// Merges values into the defaults, like Helm: later ones take precedence, and null removes a value.
    ///
    /// # Errors
    /// If the result does not match the schema. The message names each wrong value.
    pub(super) fn merged(overrides: &[Value]) -> anyhow::Result<Self> {
        let mut values = defaults()?;
        for changes in overrides.iter().filter(|changes| !changes.is_null()) {
            // Parts replace an earlier reference, and still have their defaults.
            if values["image"].is_string() && changes["image"].is_object() {
                values["image"] = defaults()?["image"].take();
            }
            json_patch::merge(&mut values, changes);
        }
        let validator = jsonschema::validator_for(&schema()?)?;
        let describe =
            |error: jsonschema::ValidationError| format!("- at '{}': {error}", error.instance_path());
        let problems: Vec<String> = validator.iter_errors(&values).map(describe).collect();
        ensure!(
            problems.is_empty(),
            "the values are invalid; values.yaml of the chart describes them:\n{}",
            problems.join("\n")
        );
        let values: Self = serde_json::from_value(values)?;
        values.check()?;
        Ok(values)
    }

    /// Refuses values with which no pod of the operator could run. `_helpers.tpl` has the same checks.
    fn check(&self) -> anyhow::Result<()> {
        ensure!(
            self.webhook.port != self.ops.port,
            "webhook.port and ops.port are the same; change one of them"
        );
        let amount =
            |value: &Value| quantity::parse(&value.as_str().map_or_else(|| value.to_string(), str::to_owned));
        let amounts = |of: &str| self.resources.get(of).and_then(Value::as_object);
        for (name, request) in amounts("requests").into_iter().flatten() {
            let limit = amounts("limits").and_then(|limits| amount(limits.get(name)?));
            ensure!(
                limit.is_none() || amount(request) <= limit,
                "resources.requests.{name} is above resources.limits.{name}; raise the limit too"
            );
        }
        Ok(())
    }
}

impl Default for Image {
    fn default() -> Self {
        Self::Parts(ImageParts::default())
    }
}

impl Image {
    /// The policy, unless it is the default.
    pub(super) fn pull_policy(&self) -> Option<&PullPolicy> {
        match self {
            Self::Parts(parts) if parts.pull_policy != PullPolicy::IfNotPresent => Some(&parts.pull_policy),
            _ => None,
        }
    }

    /// The reference of the image. A digest takes precedence over the tag.
    pub(super) fn reference(&self) -> String {
        let ImageParts { registry, repository, tag, digest, .. } = match self {
            Self::Reference(reference) => return reference.clone(),
            Self::Parts(parts) => parts,
        };
        let name = if registry.is_empty() { repository.clone() } else { format!("{registry}/{repository}") };
        if digest.is_empty() {
            format!("{name}:{}", or(tag, env!("CARGO_PKG_VERSION")))
        } else {
            format!("{name}@{digest}")
        }
    }
}

/// A value, or the default if it is empty.
pub(super) fn or<'a>(value: &'a str, default: &'a str) -> &'a str {
    if value.is_empty() { default } else { value }
}

fn defaults() -> io::Result<Value> {
    crate::yaml::read(DEFAULTS)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn later_values_take_precedence_and_null_removes_one() {
        let first = json!({ "replicas": 3, "podLabels": { "a": "1", "b": "1" }, "podSecurityContext": null });
        let values = Values::merged(&[first, Value::Null, json!({ "podLabels": { "b": "2" } })]).unwrap();
        assert_eq!(values.replicas, 3);
        assert_eq!(json!(values.pod_labels), json!({ "a": "1", "b": "2" }));
        assert!(values.pod_security_context.is_empty());
        assert!(!values.container_security_context.is_empty());
    }

    #[test]
    fn the_last_form_of_the_image_counts() {
        let (whole, parts) = (json!({ "image": "r.example/a" }), json!({ "image": { "tag": "t" } }));
        let reference = |first: &Value, last: &Value| {
            Values::merged(&[first.clone(), last.clone()]).unwrap().image.reference()
        };
        assert_eq!(reference(&parts, &whole), "r.example/a");
        assert_eq!(reference(&whole, &parts), "multigres-operator:t");
    }

    #[test]
    fn all_invalid_values_are_named() {
        let wrong = json!({ "replicas": -1, "image": { "tag": 1 }, "logs": {}, "ops": null });
        let message = Values::merged(&[wrong]).unwrap_err().to_string();
        for name in ["'/replicas'", "'/image/tag'", "'logs'", "\"ops\""] {
            assert!(message.contains(name), "{name}: {message}");
        }
    }
}
