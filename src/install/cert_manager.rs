//! The objects with which cert-manager issues the certificate of the webhooks.

use serde_json::{Value, json};

use super::{Installation, service_names};

/// Name of the Certificate of the webhooks, and of its Secret.
pub(super) fn certificate_name(installation: &Installation) -> String {
    format!("{}-webhook", installation.name())
}

/// The Certificate of the webhooks, if cert-manager is enabled. Without an issuer in the values, an authority is added.
pub(super) fn objects(installation: &Installation) -> Vec<Value> {
    let settings = &installation.values.webhook.cert_manager;
    if !settings.enabled {
        return Vec::new();
    }
    if !settings.issuer_ref.is_empty() {
        return vec![certificate(installation, &json!(settings.issuer_ref))];
    }
    let mut objects = authority(installation);
    objects.push(certificate(installation, &issuer(installation.name())));
    objects
}

fn certificate(installation: &Installation, issuer: &Value) -> Value {
    let name = certificate_name(installation);
    let spec = json!({
        "secretName": name,
        "dnsNames": service_names(&installation.namespace),
        "duration": "2160h",
        "renewBefore": "720h",
        "issuerRef": issuer,
    });
    object(installation, "Certificate", &name, &spec)
}

/// A self-signed authority, and the Issuer that uses it.
fn authority(installation: &Installation) -> Vec<Value> {
    let name = installation.name();
    let (self_signed, authority) = (format!("{name}-self-signed"), format!("{name}-authority"));
    let spec = json!({
        "isCA": true,
        "commonName": authority,
        "secretName": authority,
        // Certificates of an authority that is replaced stay trusted until they expire.
        "duration": "8760h",
        "renewBefore": "2920h",
        "issuerRef": issuer(&self_signed),
    });
    vec![
        object(installation, "Issuer", &self_signed, &json!({ "selfSigned": {} })),
        object(installation, "Certificate", &authority, &spec),
        object(installation, "Issuer", name, &json!({ "ca": { "secretName": authority } })),
    ]
}

fn issuer(name: &str) -> Value {
    json!({ "kind": "Issuer", "name": name })
}

fn object(installation: &Installation, kind: &str, name: &str, spec: &Value) -> Value {
    json!({ "apiVersion": "cert-manager.io/v1", "kind": kind, "metadata": installation.metadata(name), "spec": spec })
}
