//! The schema of the chart's values.

use std::io;

use serde_json::{Value, json};

use super::{Values, defaults};

/// Arguments that only other values or the chart itself may set.
const OWN_ARGUMENTS: &str = "^--(authority-lifetime|certificate-lifetime|certificate-secret|kubeconfig|log-format|log-level|\
     namespace|user)(=|$)";

/// The level of the log, and then those of single modules.
const LOG_LEVELS: &str = "^(error|warn|info|debug|trace)(,[a-z0-9_:]+=(off|error|warn|info|debug|trace))*$";

/// An IPv4 address, or an IPv6 address in brackets.
const LISTEN_ADDRESS: &str = r"^([0-9.]+|\[[0-9a-fA-F:.]+\])$";

/// The schema of the values. Helm refuses values that do not match it.
pub fn schema() -> io::Result<Value> {
    let generator =
        schemars::generate::SchemaSettings::draft07().with(|settings| settings.inline_subschemas = true);
    let mut schema = json!(generator.into_generator().into_root_schema_for::<Values>());
    let (properties, defaults) = (&mut schema["properties"], defaults()?);
    // An argument may set an address only with the port that the pod declares by default.
    let [webhook, ops] = ["webhook", "ops"].map(|section| &defaults[section]["port"]);
    properties["extraArgs"]["items"] = json!({
        "type": "string",
        "not": { "pattern": OWN_ARGUMENTS },
        "if": { "pattern": "^--(webhook|ops)-address(=|$)" },
        "then": { "pattern": format!("^--(webhook-address=.*:{webhook}|ops-address=.*:{ops})$") },
    });
    properties["image"]["type"] = json!(["object", "string"]);
    properties["log"]["properties"]["level"]["pattern"] = json!(LOG_LEVELS);
    properties["listenAddress"]["pattern"] = json!(LISTEN_ADDRESS);
    for port in [&["webhook", "port"][..], &["ops", "port"]] {
        properties[port[0]]["properties"][port[1]]["minimum"] = json!(1);
    }
    let timeout = &mut properties["webhook"]["properties"]["timeoutSeconds"];
    timeout["minimum"] = json!(1);
    timeout["maximum"] = json!(30);
    require(&mut schema, &defaults);
    // With `--reuse-values`, Helm takes the defaults of an earlier chart, which lack `changeOwners`.
    schema["properties"]["rbac"]["required"] = json!(["aggregateClusterRoles"]);
    Ok(schema)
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
            field["type"] = json!([field["type"], "null"]);
            continue;
        }
        required.push(json!(name));
    }
    schema["required"] = Value::Array(required);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_schema_and_the_defaults_have_the_same_values() {
        let values: Value = defaults().unwrap();
        let schema = schema().unwrap();
        let mut known: Vec<&String> = schema["properties"].as_object().unwrap().keys().collect();
        // Values of an umbrella chart.
        known.retain(|name| !["global", "enabled"].contains(&name.as_str()));
        let mut given: Vec<&String> = values.as_object().unwrap().keys().collect();
        known.sort();
        given.sort();
        assert_eq!(known, given);
    }
}
