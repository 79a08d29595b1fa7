//! The operator frees the reserved connections of a primary that has lost its standbys.

use std::time::Duration;

use super::*;

const FREE_RESERVE: &str = include_str!("../../src/components/postgres/free_reserve.sql");
const WAITING: &str = "select count(*) from pg_stat_activity where wait_event = 'SyncRep'";

#[tokio::test]
async fn no_session_is_ended_while_its_commit_waits_for_a_standby() {
    let Instance { running, server, port, shard } =
        Instance::plain("17.10", shard("Themselves", json!({}))).await;
    drop(running);
    let limits =
        "max_connections = 8\nsuperuser_reserved_connections = 6\nsynchronous_standby_names = 'absent'";
    let (running, operator) = server.start(&(listening(port) + limits)).await.unwrap();
    let instance = Instance { running, server, port, shard };
    value(&instance.admin().await, "set synchronous_commit = local; create table orders (id int)").await;
    let mut idle = Vec::new();
    for _ in 0..2 {
        idle.push(instance.admin().await);
    }
    for _ in 0..5 {
        let writer = instance.admin().await;
        tokio::spawn(async move { writer.batch_execute("insert into orders values (1)").await });
    }
    let all_wait = async {
        while value(&operator, WAITING).await != "5" {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    tokio::time::timeout(Duration::from_mins(1), all_wait).await.unwrap();
    // Three sessions are too many, but only the idle ones may go.
    assert_eq!(value(&operator, FREE_RESERVE).await, "2");
    assert_eq!(value(&operator, WAITING).await, "5");
}
