//! The values of the Helm chart: their types, from which the schema is generated, and the chart's README.

use std::collections::BTreeMap;
use std::io;

use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Map, Value, json};

/// The default values with their comments.
const DEFAULTS: &str = include_str!("../../charts/multigres-operator/values.yaml");

type JsonObjects = Vec<Map<String, Value>>;
type Texts = BTreeMap<String, String>;

macro_rules! section {
    ($name:ident { $($field:ident: $type:ty),* $(,)? }) => {
        #[derive(Debug, Deserialize, JsonSchema)]
        #[serde(rename_all = "camelCase", deny_unknown_fields, default)]
        #[allow(dead_code, reason = "only the types are used")]
        struct $name { $($field: Option<$type>),* }

        impl Default for $name {
            fn default() -> Self {
                Self { $($field: None),* }
            }
        }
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
});
section!(Image {
    registry: String,
    repository: String,
    tag: String,
    digest: String,
    pull_policy: PullPolicy
});
section!(Log { level: String, format: Format });
section!(Crds { create: bool });
section!(Rbac { aggregate_cluster_roles: bool });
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
enum PullPolicy {
    Always,
    IfNotPresent,
    Never,
}

#[derive(Debug, Deserialize, JsonSchema)]
enum FailurePolicy {
    Fail,
    Ignore,
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
enum Format {
    Text,
    Json,
}

#[derive(Debug, Deserialize, JsonSchema)]
enum IpFamilyChoice {
    #[serde(rename = "")]
    Default,
    SingleStack,
    PreferDualStack,
    RequireDualStack,
}

#[derive(Debug, Deserialize, JsonSchema)]
enum IpFamily {
    IPv4,
    IPv6,
}

/// Arguments that other values or the chart itself set.
const OWN_ARGUMENTS: &str = "^--(authority-lifetime|certificate-lifetime|certificate-secret|cluster-domain|grace|drain|kubeconfig|log-format|\
     log-level|namespace|ops-address|user|watch-namespace|webhook-address|webhook-name)(=|$)";

/// The level of the log, and then those of single modules.
const LOG_LEVELS: &str = "^(error|warn|info|debug|trace)(,[a-z0-9_:]+=(off|error|warn|info|debug|trace))*$";

/// An IPv4 address, or an IPv6 address in brackets.
const LISTEN_ADDRESS: &str = r"^([0-9.]+|\[[0-9a-fA-F:.]+\])$";

/// The schema of the values. Helm refuses values that do not match it.
pub(super) fn schema() -> io::Result<String> {
    let generator =
        schemars::generate::SchemaSettings::draft07().with(|settings| settings.inline_subschemas = true);
    let mut schema = json!(generator.into_generator().into_root_schema_for::<Values>());
    let properties = &mut schema["properties"];
    properties["extraArgs"]["items"] = json!({ "type": "string", "not": { "pattern": OWN_ARGUMENTS } });
    properties["log"]["properties"]["level"]["pattern"] = json!(LOG_LEVELS);
    properties["listenAddress"]["pattern"] = json!(LISTEN_ADDRESS);
    properties["replicas"]["minimum"] = json!(1);
    for port in [&["webhook", "port"][..], &["ops", "port"]] {
        properties[port[0]]["properties"][port[1]]["minimum"] = json!(1);
    }
    let timeout = &mut properties["webhook"]["properties"]["timeoutSeconds"];
    timeout["minimum"] = json!(1);
    timeout["maximum"] = json!(30);
    let defaults: Value = serde_saphyr::from_str(DEFAULTS).map_err(io::Error::other)?;
    require(&mut schema, &defaults);
    serde_json::to_string_pretty(&schema).map(|text| text + "\n").map_err(io::Error::other)
}

/// Marks the values that the templates need as required. Helm removes a value that is set to null, and the error
/// message should name it. Lists and free-form objects may be removed.
fn require(schema: &mut Value, defaults: &Value) {
    let mut required = Vec::new();
    for (name, default) in defaults.as_object().into_iter().flatten() {
        let field = &mut schema["properties"][name];
        if field.get("properties").is_some() {
            require(field, default);
        } else if default.is_array() || default.is_object() {
            continue;
        }
        required.push(json!(name));
    }
    schema["required"] = Value::Array(required);
}

/// The README of the chart, with the default values and their comments.
pub(super) fn readme() -> String {
    format!(
        "# Helm chart of multigres-operator\n\n\
         <!-- Generated by make generate; do not edit. -->\n\n\
         ```sh\n\
         helm install multigres-operator charts/multigres-operator --namespace multigres-system --create-namespace --wait\n\
         helm test multigres-operator --namespace multigres-system\n\
         ```\n\n\
         `helm test` creates a small cluster as a dry run, to check that the API server reaches the operator.\n\n\
         Kubernetes 1.30 or later is required. The image is not in a registry yet: [build and push it](../../README.md#install) first.\n\
         [UPGRADING.md](../../UPGRADING.md) describes upgrades, also from a chart without `crds.create`.\n\n\
         ## Values\n\n\
         Helm refuses values that are not in this list or have another type.\n\n\
         ```yaml\n{DEFAULTS}```\n"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_schema_and_the_defaults_have_the_same_values() {
        let values: Value = serde_saphyr::from_str(DEFAULTS).unwrap();
        serde_json::from_value::<Values>(values.clone()).unwrap();
        let schema: Value = serde_json::from_str(&schema().unwrap()).unwrap();
        let mut known: Vec<&String> = schema["properties"].as_object().unwrap().keys().collect();
        // Helm's own value.
        known.retain(|name| *name != "global");
        let mut given: Vec<&String> = values.as_object().unwrap().keys().collect();
        known.sort();
        given.sort();
        assert_eq!(known, given);
    }
}
