//! The operator finds and corrects the subscriptions whose rows a failover can lose.

use std::time::Duration;

use multigres_operator::components::{Inspection, SYNCHRONIZE_SUBSCRIPTIONS};

use super::*;

const INSPECTION: &str = include_str!("../../src/components/postgres/inspection.sql");

#[tokio::test]
async fn subscriptions_that_wait_for_no_standby_are_found_and_corrected_in_each_database() {
    for version in ["15.18", "18.6"] {
        let instance = Instance::plain(version, shard("Themselves", json!({}))).await;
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
        let expected =
            ["\"Local\"", "plain", "stopped"].map(|name| format!("{name} in database \"web-shop\""));
        assert_eq!(found.asynchronous_subscriptions, expected, "{version}");
        value(&other, SYNCHRONIZE_SUBSCRIPTIONS).await;
        let settings = "select string_agg(subsynccommit, ' ') from pg_subscription";
        assert_eq!(value(&other, settings).await, "on on on on", "{version}");
    }
}

#[tokio::test]
async fn a_corrected_subscription_confirms_no_row_that_its_standby_lacks() {
    let (source, target) = (Server::new("18.6"), Server::new("18.6"));
    let (_source, publisher) = source.start("").await.unwrap();
    let settings = "synchronous_standby_names = 'absent'\nwal_receiver_status_interval = 1";
    let (_target, subscriber) = target.start(settings).await.unwrap();
    value(&publisher, "create table t (id int); create publication p for table t").await;
    value(&subscriber, "set synchronous_commit = local; create table t (id int)").await;
    let connection = format!("connection 'host={} user=postgres' publication p", source.host());
    value(&subscriber, &format!("create subscription s {connection} with (copy_data = false)")).await;
    let until = async |client: &Client, query: &str| {
        for _ in 0..600 {
            if value(client, query).await == "t" {
                return;
            }
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
        panic!("never true: {query}");
    };
    let insert = async || {
        let position =
            value(&publisher, "insert into t values (1) returning pg_current_wal_insert_lsn()").await;
        format!("select confirmed_flush_lsn > '{position}' from pg_replication_slots")
    };
    until(&publisher, &insert().await).await;

    value(&subscriber, "reset synchronous_commit").await;
    value(&subscriber, SYNCHRONIZE_SUBSCRIPTIONS).await;
    // The worker reads its settings again between two rounds, each of which takes up to a second.
    tokio::time::sleep(Duration::from_secs(2)).await;
    let is_confirmed = insert().await;
    until(&subscriber, "select count(*) = 1 from pg_stat_activity where wait_event = 'SyncRep'").await;
    assert_eq!(value(&publisher, &is_confirmed).await, "f");
}
