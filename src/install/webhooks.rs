//! The webhook configurations of an installation.

use multigres_webhooks::wire::configuration::{self, Client, Settings};
use serde_json::{Value, json};

use super::values::Values;
use super::{Installation, NAME, SERVICE_PORT};

/// The mutating and the validating configuration. The operator adds the `caBundle` itself.
pub(super) fn configurations(installation: &Installation) -> [Value; 2] {
    let service = || Client::Service {
        namespace: installation.namespace.clone(),
        name: NAME.to_owned(),
        port: SERVICE_PORT,
    };
    let settings = Settings {
        client: installation.webhook_url.clone().map_or_else(service, Client::Url),
        operator_user: installation.operator_user(),
        ca_bundle: None,
    };
    let mut both = [json!(configuration::mutating(&settings)), json!(configuration::validating(&settings))];
    for configuration in &mut both {
        let labels = &mut configuration["metadata"]["labels"];
        *labels = json!(installation.labels_with(&serde_json::from_value(labels.take()).unwrap_or_default()));
        for webhook in configuration["webhooks"].as_array_mut().into_iter().flatten() {
            webhook["timeoutSeconds"] = json!(installation.values.webhook.timeout_seconds);
            webhook["failurePolicy"] = json!(installation.values.webhook.failure_policy);
            webhook["namespaceSelector"] = namespace_selector(&installation.values);
        }
    }
    both
}

/// Selects the namespaces with admission: those that are watched and selected, and have not turned it off.
pub(super) fn namespace_selector(values: &Values) -> Value {
    let mut selector = json!(configuration::namespace_selector());
    let (watched, selected) = (&values.watch_namespaces, &values.webhook.namespace_selector);
    if let Some(expressions) = selector["matchExpressions"].as_array_mut() {
        if !watched.is_empty() {
            expressions
                .push(json!({ "key": "kubernetes.io/metadata.name", "operator": "In", "values": watched }));
        }
        expressions.extend(selected.match_expressions.iter().map(|expression| json!(expression)));
    }
    if !selected.match_labels.is_empty() {
        selector["matchLabels"] = json!(selected.match_labels);
    }
    selector
}
