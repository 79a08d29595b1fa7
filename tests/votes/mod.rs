//! The position with which a standby votes, as its pooler reads it from a real PostgreSQL.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::time::{Duration, Instant, SystemTime};

use multigres_crds::resolve;
use multigres_crds::v1alpha1::MultigresCluster;
use multigres_planner::logins::{POOLER, STILL_REPLAYING, pooler_role, protection};
use tokio::time::sleep;
use tokio_postgres::error::SqlState;
use tokio_postgres::{Client, Config, NoTls, SimpleQueryMessage};

use crate::postgres::Server;

/// A pooler takes equal answers to this query for the end of the replay.
const STABILIZE: &str = "SELECT pg_last_wal_replay_lsn(), pg_is_wal_replay_paused()";

/// The first value that these statements return, or the message that they raise.
async fn value(client: &Client, statements: &str) -> String {
    let messages = match client.simple_query(statements).await {
        Err(error) if error.code() == Some(&SqlState::RAISE_EXCEPTION) => {
            return error.as_db_error().unwrap().message().to_owned();
        }
        result => result.unwrap(),
    };
    let first = messages.iter().find_map(|message| match message {
        SimpleQueryMessage::Row(row) => row.get(0),
        _ => None,
    });
    first.unwrap_or_default().to_owned()
}

async fn until(client: &Client, condition: &str) {
    let began = Instant::now();
    while value(client, &format!("select {condition}")).await != "t" {
        assert!(began.elapsed() < Duration::from_mins(1), "{condition}");
        sleep(Duration::from_millis(10)).await;
    }
}

/// The different answers that a pooler gets if it asks three times.
async fn answers(server: &Server, query: &str) -> BTreeSet<String> {
    let login = Config::new().host_path(server.host()).user(POOLER).dbname("postgres").connect(NoTls).await;
    let (client, connection) = login.unwrap();
    tokio::spawn(connection);
    let mut found = BTreeSet::new();
    for _ in 0..3 {
        found.insert(value(&client, query).await);
        sleep(Duration::from_millis(10)).await;
    }
    found
}

/// Gives a shard that has had an election its role and its functions.
async fn protect(client: &Client) {
    let cluster: MultigresCluster =
        serde_saphyr::from_str(include_str!("../samples/proposal-cluster.yaml")).unwrap();
    let shard = resolve::shards(&cluster).next().unwrap();
    let elected = "alter role postgres password 'word'; create schema multigres;
        create table multigres.current_rule as select 1 as coordinator_term;
        create table multigres.heartbeat as select 0::bigint as ts";
    client.batch_execute(elected).await.unwrap();
    for statements in [pooler_role(), protection(&shard.spec)] {
        let writes = format!("{statements}; select pg_current_xact_id_if_assigned() is not null");
        assert_eq!(value(client, &writes).await, "t");
        assert_eq!(value(client, &writes).await, "f", "the second time");
    }
    let sharing = "select count(*) from pg_authid where rolsuper group by rolpassword";
    assert_eq!(value(client, sharing).await, "2", "both superusers have one password");
}

#[tokio::test]
async fn a_standby_votes_with_all_of_its_wal() {
    let primary = Server::new("17.10");
    let (leading, writer) = primary.start("").await.unwrap();
    protect(&writer).await;
    let standby = primary.standby();
    let (following, reader) = standby.start("").await.unwrap();
    until(&reader, "status = 'streaming' from pg_stat_wal_receiver").await;
    reader.batch_execute("select pg_wal_replay_pause()").await.unwrap();
    until(&reader, "pg_get_wal_replay_pause_state() = 'paused'").await;
    writer.batch_execute("update multigres.current_rule set coordinator_term = 2").await.unwrap();
    // A primary sends all of its WAL before it stops.
    drop(leading);
    let end = BTreeSet::from([value(&reader, "select pg_last_wal_receive_lsn()").await]);
    reader.batch_execute("select pg_reload_conf()").await.unwrap();
    let early = answers(&standby, STABILIZE).await;
    assert!(early.len() == 3 || early.contains(STILL_REPLAYING), "the replay is stalled: {early:?}");
    until(&reader, "now() - pg_conf_load_time() > '1 s'").await;
    assert_eq!(answers(&standby, STABILIZE).await, [STILL_REPLAYING.to_owned()].into());

    reader.batch_execute("select pg_wal_replay_resume()").await.unwrap();
    until(&reader, "pg_last_wal_replay_lsn() = pg_last_wal_receive_lsn()").await;
    assert_eq!(answers(&standby, STABILIZE).await, end);

    drop(following);
    let (_following, reader) = standby.start("").await.unwrap();
    // PostgreSQL itself now reports the beginning of the segment.
    until(&reader, "pg_last_wal_receive_lsn() < pg_last_wal_replay_lsn()").await;
    assert_eq!(answers(&standby, "select pg_last_wal_receive_lsn()").await, end);
    assert_eq!(answers(&standby, STABILIZE).await, end);
}

#[tokio::test]
async fn a_new_copy_votes_only_on_request_or_after_it_has_caught_up() {
    let primary = Server::new("17.10");
    let (_leading, writer) = primary.start("").await.unwrap();
    protect(&writer).await;
    let standby = primary.standby();
    let (_following, reader) = standby.start("").await.unwrap();
    let refuses =
        async || answers(&standby, STABILIZE).await.iter().all(|answer| answer.contains("new copy"));
    let touch = |name, text, age| {
        let time = SystemTime::now() - Duration::from_secs(age);
        fs::write(standby.file(name), text).unwrap();
        File::open(standby.file(name)).unwrap().set_modified(time).unwrap();
    };
    assert!(!refuses().await);
    touch("../copied", "", 0);
    assert!(refuses().await);
    touch("../may-vote", "\n", 0);
    assert!(!refuses().await);
    touch("../may-vote", "", 0);
    assert!(refuses().await);
    touch("../may-vote", "\n", 11);
    assert!(refuses().await);
    writer
        .batch_execute("update multigres.heartbeat set ts = extract(epoch from now()) * 1e9")
        .await
        .unwrap();
    until(&reader, "ts > 0 from multigres.heartbeat").await;
    assert!(!refuses().await);
}
