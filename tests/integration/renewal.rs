//! Secrets that pods read only when they start. If the content of such a Secret changes, the operator replaces the
//! pods. Instances reload the keys of their bucket.

use serde_json::{Value, json};
use testbed::Options;
use testbed::pki::Authority;

use crate::installation::{Installation, Namespace, eventually};
use crate::samples::SMALL;

const CELL: &str = "small-a";
const SHARD: &str = "small-app-default-0-inf";

/// Writes other content to both Secrets.
async fn write_secrets(namespace: &Namespace<'_>, access_key: &str) {
    let server = Authority::new().unwrap().server().unwrap();
    for (name, data) in [
        ("gateway", json!({"tls.crt": server.certificate, "tls.key": server.key})),
        ("bucket", json!({"AWS_ACCESS_KEY_ID": access_key, "AWS_SECRET_ACCESS_KEY": "secret"})),
    ] {
        let secret =
            json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name}, "stringData": data});
        namespace.apply(&secret.to_string()).await.unwrap();
    }
}

/// The operator compares the content with a digest in the status, so it also notices changes from before its start.
#[tokio::test]
async fn secrets_changed_while_the_operator_was_down_are_noticed() {
    let installation = Installation::start(Options { fake_nodes: 1, ..Options::default() }).await.unwrap();
    let namespace = installation.namespace("renewal").await;
    write_secrets(&namespace, "first").await;
    let gateway = "        multiGateway:\n";
    assert!(SMALL.contains(gateway));
    let cluster =
        SMALL.replace(gateway, &format!("{gateway}          tls: {{secretRef: {{name: gateway}}}}\n"));
    let bucket = "{bucket: backups, region: eu-central-1, credentialsSecretRef: {name: bucket}}";
    let cluster = format!("{cluster}  backup: {{s3: {bucket}}}\n");
    namespace.apply(&cluster).await.unwrap();
    let is_read = |secret: &Value| secret["digest"].is_string() && secret["renewed"].is_null();
    let certificate = |cell: &Value| is_read(&cell["status"]["certificate"]);
    namespace.until("multicell", CELL, "the certificate was read", certificate).await;
    let credentials = |shard: &Value| is_read(&shard["status"]["bucketCredentials"]);
    namespace.until("multishard", SHARD, "the credentials were read", credentials).await;

    installation.end_operator().await.unwrap();
    write_secrets(&namespace, "second").await;
    installation.start_operator().await.unwrap();
    let is_replaced = |deployment: &Value| {
        deployment["spec"]["template"]["metadata"]["annotations"]["multigres.com/certificate"].is_string()
    };
    namespace.until("deployment", "small-multigateway-a", "new pods", is_replaced).await;
    // Without a topology client, the StatefulSets follow only with the next event.
    let is_noticed = |shard: &Value| shard["status"]["bucketCredentials"]["renewed"].is_string();
    namespace.until("multishard", SHARD, "the new credentials were read", is_noticed).await;
    let events = ["get", "events", "--field-selector", "reason=CredentialsChanged"];
    let note = "Secret bucket was changed: instances use the new credentials without a restart";
    let is_published = || async { namespace.must(&events).await.contains(note).then_some(()) };
    eventually("an Event names the Secret", is_published).await.unwrap();
    let sets = namespace.must(&["get", "statefulsets", "-o", "json"]).await;
    assert!(sets.contains("bucket-keys"), "{sets}");
}
