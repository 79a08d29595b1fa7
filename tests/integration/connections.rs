//! The way from a connection Secret to PostgreSQL.

use serde_json::{Value, json};
use testbed::Options;

use crate::engine::{Leader, converged_alone};
use crate::installation::Installation;
use crate::samples::{SMALL, converged};

const SECRET: &str = "small-app-connection";
const SERVICE: &str = "small-app-default-0-inf-primary";

#[tokio::test]
async fn a_secret_leads_to_the_gateways_until_the_connection_changes() {
    let namespace = Installation::shared().await.namespace("opt-in").await;
    let with = |way: &str| SMALL.replace("  databases:\n", &format!("  databases:\n    connection: {way}\n"));
    assert!(namespace.apply(&with("Gateway")).await.unwrap().contains("acknowledge W43"));
    converged(&namespace, "small").await;
    let stored = namespace.get("secret", SECRET).await.unwrap()["data"].take();
    assert_eq!(namespace.get("service", SERVICE).await, None);

    let told = namespace.apply(&with("Direct")).await.unwrap();
    let line = "the Secrets of postgres lead to the primary instead of a gateway";
    assert!(told.contains(line) && !told.contains("W43"), "{told}");
    let direct = namespace.until("secret", SECRET, "has changed", |secret| secret["data"] != stored).await;
    let certificate = namespace.get("secret", "small-app-default-0-inf-server-tls").await.unwrap();
    for (key, expected) in [
        ("host_gateway", &stored["host"]),
        ("password", &stored["password"]),
        ("ca.crt", &certificate["data"]["ca.crt"]),
    ] {
        assert!(expected.is_string() && direct["data"][key] == *expected, "{key}");
    }
    namespace.until("service", SERVICE, "exists", |_| true).await;
}

#[tokio::test]
async fn the_service_stays_at_the_primary_while_roles_are_unknown() {
    const POD: &str = "statefulset.kubernetes.io/pod-name";
    let installation = Installation::start(Options { fake_nodes: 3, ..Options::default() }).await.unwrap();
    let namespace = converged_alone(&installation, "route").await;
    assert_eq!(namespace.get("service", SERVICE).await.unwrap()["spec"]["selector"][POD], "none");
    let leads =
        |service: &Value| service["spec"]["selector"][POD] == "small-app-default-0-inf-a-primary-pg-0";
    let leader = Leader::start(&installation, &namespace, installation.operator_kubeconfig()).await;
    namespace.until("service", SERVICE, "leads to the primary", leads).await;
    leader.end().await;

    // The installed operator reaches no pooler.
    let edit = json!({"spec": {"selector": {POD: null}}}).to_string();
    namespace.must(&["patch", "service", SERVICE, "--type=merge", "-p", &edit]).await;
    installation.start_operator().await.unwrap();
    namespace.until("service", SERVICE, "is restored", leads).await;
    namespace.must(&["delete", "service", SERVICE]).await;
    namespace.until("service", SERVICE, "is created again", leads).await;
}
