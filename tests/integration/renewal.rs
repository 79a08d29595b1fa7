//! Secrets that pods read only when they start. If the content of such a Secret changes, the operator replaces the
//! pods. From revision 6, instances reload the keys of their bucket.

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

#[tokio::test]
async fn secrets_changed_while_the_operator_was_down_are_noticed() {
    Box::pin(change_secrets(5, "instances are replaced")).await;
}

#[tokio::test]
async fn changed_keys_of_a_bucket_replace_no_instance_from_revision_6() {
    let sets = Box::pin(change_secrets(6, "instances use the new credentials without a restart")).await;
    assert!(sets.contains("bucket-keys") && !sets.contains("multigres.com/bucket-credentials"), "{sets}");
}

/// Changes both Secrets, waits for the Event with this effect, and returns the StatefulSets. The operator compares the
/// content with a digest in the status, so it also notices changes from before its start.
async fn change_secrets(revision: i32, effect: &str) -> String {
    let installation = Installation::start(Options { fake_nodes: 1, ..Options::default() }).await.unwrap();
    let namespace = installation.namespace("renewal").await;
    write_secrets(&namespace, "first").await;
    let gateway = "        multiGateway:\n";
    assert!(SMALL.contains(gateway));
    let cluster =
        SMALL.replace(gateway, &format!("{gateway}          tls: {{secretRef: {{name: gateway}}}}\n"));
    let bucket = "{bucket: backups, region: eu-central-1, credentialsSecretRef: {name: bucket}}";
    let cluster = format!("{cluster}  workloadRevision: {revision}\n  backup: {{s3: {bucket}}}\n");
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
    let note = format!("Secret bucket was changed: {effect}");
    let is_published = || async { namespace.must(&events).await.contains(&note).then_some(()) };
    eventually("an Event names the Secret", is_published).await.unwrap();
    namespace.must(&["get", "statefulsets", "-o", "json"]).await
}
