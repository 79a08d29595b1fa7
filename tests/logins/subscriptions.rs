//! The inspection finds the subscriptions whose rows a failover can lose.

use multigres_operator::topology::Inspection;

use super::*;

const INSPECTION: &str = include_str!("../../src/topology/postgres/inspection.sql");

#[tokio::test]
async fn enabled_subscriptions_that_wait_for_no_standby_are_found_in_each_database() {
    for version in ["15.18", "18.6"] {
        let Some(instance) = Instance::plain(version, shard("Themselves", json!({}))).await else { return };
        let owner = instance.admin().await;
        for (name, options, is_enabled) in [
            ("plain", "", true),
            ("\"Local\"", ", synchronous_commit = 'LOCAL'", true),
            ("safe", ", synchronous_commit = on", true),
            ("stopped", "", false),
        ] {
            let source = "connection 'host=/nowhere' publication p";
            let create =
                format!("create subscription {name} {source} with (connect = false, slot_name = s{options})");
            value(&owner, &create).await;
            if is_enabled {
                value(&owner, &format!("alter subscription {name} enable")).await;
            }
        }
        let other = instance.login("postgres", "postgres").await.unwrap();
        let found: Inspection = serde_json::from_str(&value(&other, INSPECTION).await).unwrap();
        let expected = ["\"Local\" in database \"web-shop\"", "plain in database \"web-shop\""];
        assert_eq!(found.asynchronous_subscriptions, expected, "{version}");
    }
}
