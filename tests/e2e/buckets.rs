//! An S3 server on the node.

use serde_json::json;
use testbed::pki::Authority;
use testbed::{Image, Kubectl, Node};

use crate::report::Report;

const NAMESPACE: &str = "multigres";
/// Directory of the bucket in the server's pod.
pub const BUCKET: &str = "/data/buckets/backups";
/// The secret key that the server accepts, as in `s3.yaml`.
pub const SECRET_KEY: &str = "correct-horse-battery-staple";

/// Starts an S3 server with TLS, and stores the certificate of its authority.
pub async fn serve_buckets(kubectl: &Kubectl, report: &Report) -> anyhow::Result<()> {
    let authority = Authority::new()?;
    let server = authority.server_named(&["s3.multigres.svc", "s3-again.multigres.svc"])?;
    for (name, data) in [
        ("s3-tls", json!({"tls.crt": server.certificate, "tls.key": server.key})),
        ("s3-ca", json!({"ca.crt": authority.identity().certificate})),
    ] {
        let metadata = json!({"name": name, "namespace": NAMESPACE});
        let secret = json!({"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "stringData": data});
        kubectl.must_with_stdin(["apply", "-f", "-"], &secret.to_string()).await?;
    }
    kubectl.must_with_stdin(["apply", "-f", "-"], include_str!("s3.yaml")).await?;
    report.command("kubectl apply -f s3.yaml", "");
    kubectl.must(["-n", NAMESPACE, "wait", "--for=condition=Ready", "pod/s3", "--timeout=4m"]).await.map(drop)
}

/// Replaces that server by MinIO, with a bucket that keeps each version of a file.
pub async fn lock_bucket(node: &Node) -> anyhow::Result<()> {
    node.load(vec![Image::minio()?]).await?;
    let kubectl = node.kubectl();
    kubectl.must_with_stdin(["replace", "--force", "-f", "-"], include_str!("minio.yaml")).await?;
    kubectl.must(["-n", NAMESPACE, "wait", "--for=condition=Ready", "pod/s3", "--timeout=4m"]).await.map(drop)
}

/// Restarts the server in its pod, with a secret key and with options such as `--readonly`.
pub async fn restart_server(kubectl: &Kubectl, secret_key: &str, options: &str) -> anyhow::Result<()> {
    let script = format!(
        "echo 'ROOT_SECRET_KEY={secret_key} OPTIONS={options}' >/data/settings; \
         pid=$(cat /data/pid); rm /data/pid; kill -9 $pid; \
         until [ -s /data/pid ] && (: </dev/tcp/127.0.0.1/7070); do sleep 0.1; done 2>/dev/null"
    );
    let restart = ["-n", NAMESPACE, "exec", "s3", "--", "timeout", "60", "bash", "-c", &script];
    kubectl.must(restart).await.map(drop)
}

/// Deletes the S3 server with its data.
pub async fn end_buckets(kubectl: &Kubectl) -> anyhow::Result<()> {
    let all = ["-n", NAMESPACE, "delete", "pod,service,secret", "s3", "s3-again", "--ignore-not-found"];
    kubectl.must(all).await.map(drop)
}

/// Writes a Secret with keys for the bucket.
pub async fn write_keys(kubectl: &Kubectl, name: &str, secret_key: &str) -> anyhow::Result<()> {
    let keys = json!({
        "apiVersion": "v1", "kind": "Secret", "metadata": {"name": name, "namespace": NAMESPACE},
        "stringData": {"AWS_ACCESS_KEY_ID": "multigres", "AWS_SECRET_ACCESS_KEY": secret_key},
    });
    kubectl.must_with_stdin(["apply", "-f", "-"], &keys.to_string()).await.map(drop)
}

/// The files of a cluster in the bucket, with their checksums.
pub async fn files(kubectl: &Kubectl, cluster: &str) -> anyhow::Result<String> {
    let list = format!("find {BUCKET} -type f -path '{BUCKET}/{cluster}/*' | sort | xargs -r md5sum");
    kubectl.must(["-n", NAMESPACE, "exec", "s3", "--", "sh", "-c", &list]).await
}
