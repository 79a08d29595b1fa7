//! Clusters without IPv4, and Services with both families.

use serde_json::{Value, json};
use testbed::Options;

use crate::installation::Installation;
use crate::samples::{SMALL, converged};

/// Address families and policy of the gateway's Service.
fn families(service: &Value) -> (Vec<&str>, &str) {
    let families = service["spec"]["ipFamilies"].as_array().into_iter().flatten();
    (families.filter_map(Value::as_str).collect(), service["spec"]["ipFamilyPolicy"].as_str().unwrap())
}

#[tokio::test]
async fn a_cluster_runs_on_ipv6_only() {
    let options = Options { ipv6: true, fake_nodes: 2, ..Options::default() };
    let installation = Installation::start(options).await.unwrap();
    let namespace = installation.namespace("ipv6").await;
    let refused = namespace.apply(&SMALL.replace("/multigres/global", "relative")).await.unwrap_err();
    assert!(refused.contains("is not an absolute path"), "{refused}");
    let dual = SMALL.replace("{type: ClusterIP}", "{type: ClusterIP, ipFamilyPolicy: PreferDualStack}");
    namespace.apply(&dual).await.unwrap();
    converged(&namespace, "small").await;
    let addresses = namespace.must(&["get", "services", "-o", "jsonpath={.items[*].spec.clusterIP}"]).await;
    let addresses: Vec<&str> = addresses.split(' ').collect();
    assert!(addresses.len() > 5, "{addresses:?}");
    assert!(addresses.iter().all(|address| *address == "None" || address.contains(':')), "{addresses:?}");
    let service = namespace.get("service", "small-multigateway-a").await.unwrap();
    assert_eq!(families(&service), (vec!["IPv6"], "PreferDualStack"));
}

#[tokio::test]
async fn a_gateway_gets_the_requested_address_families() {
    let namespace = Installation::shared().await.namespace("families").await;
    namespace.apply(SMALL).await.unwrap();
    let name = "small-multigateway-a";
    let set = async |policy: Value| {
        let service = json!({"type": "ClusterIP", "ipFamilyPolicy": policy});
        let template = json!({"name": "a", "spec": {"multiGateway": {"replicas": 1, "service": service}}});
        let cells = json!({"templates": [template]});
        namespace.clusters().merge("small", json!({"spec": {"cells": cells}})).await.allowed();
    };
    let is_single = |it: &Value| families(it) == (vec!["IPv4"], "SingleStack");
    let is_dual = |it: &Value| families(it) == (vec!["IPv4", "IPv6"], "PreferDualStack");
    let first = namespace.until("service", name, "single", is_single).await;
    // API servers keep the policy if a write omits it, so the operator must set the default itself.
    for single in [Value::Null, json!("SingleStack")] {
        set(json!("PreferDualStack")).await;
        namespace.until("service", name, "dual", is_dual).await;
        set(single).await;
        let service = namespace.until("service", name, "single", is_single).await;
        assert_eq!(service["spec"]["clusterIPs"], first["spec"]["clusterIPs"]);
        let cluster = converged(&namespace, "small").await;
        assert!(!cluster["status"].to_string().contains("ApplyFailed"), "{cluster:#}");
    }
}
