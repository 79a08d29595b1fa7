//! Runs SQL on an instance through its pooler, which has the password of the superuser.

use std::time::Duration;

use futures::future::{join, join_all};
use multigres_planner::logins::{LOCK_TIMEOUT, POOLER, SEARCH_PATH};

use super::proto::multigres::{
    ExecuteOptions, ExecuteQueryRequest, ExecuteQueryResponse, PoolerType, Target,
};
use super::registered::Pooler;
use super::{Error, poolers};
use crate::times::BOUND;

/// Names of the method in v0.1.0 and in later versions.
const EXECUTE_QUERY: [&str; 2] = [
    "/multipoolerservice.MultiPoolerService/ExecuteQuery",
    "/multipoolerservice.MultipoolerService/ExecuteQuery",
];

/// Number of connections that a pooler opens in advance. To check logins, it never opens more than these.
const SPARE: usize = 5;
/// Keeps a connection busy for long enough that the next query needs another one.
const PAUSE: &str = "select pg_catalog.pg_sleep(0.2)";
/// Ends the sessions of direct clients.
pub const END_DIRECT_SESSIONS: &str = include_str!("end_direct_sessions.sql");
/// Settings of the operator's sessions. They override those of a database whose superuser has none of its own yet.
const SESSION: [(&str, &str); 9] = [
    ("search_path", SEARCH_PATH),
    ("role", "none"),
    ("default_transaction_read_only", "off"),
    ("statement_timeout", "0"),
    ("lock_timeout", LOCK_TIMEOUT),
    // Statements may have the verifier of a password, and more people can read the log than the Secrets.
    ("log_statement", "none"),
    ("log_min_error_statement", "panic"),
    ("log_min_duration_statement", "-1"),
    // The statistics are for the statements of applications.
    ("pg_stat_statements.track", "none"),
];

/// Runs statements on a primary, in one transaction. Returns the first value, if the first statement has a result.
pub async fn execute(primary: &Pooler, statements: String, bound: Duration) -> Result<Option<String>, Error> {
    in_session(primary, Some(Target { pooler_type: PoolerType::Primary.into() }), statements, bound).await
}

/// Runs a quick query on any instance, if possible with the pooler's own role, whose connections no client can use up.
pub async fn ask(pooler: &Pooler, query: &str) -> Result<String, Error> {
    as_pooler(pooler, query, BOUND).await
}

/// Like [`ask`], with another time limit.
pub async fn as_pooler(pooler: &Pooler, query: &str, bound: Duration) -> Result<String, Error> {
    if pooler.has_own_role {
        // This role has safe settings. With others, the query would take a connection away from the pooler for good.
        // So it has no timeout for locks, and its queries must ask for none behind which clients would queue.
        let options = Some(ExecuteOptions { user: POOLER.to_owned(), ..ExecuteOptions::default() });
        match run(pooler, ExecuteQueryRequest { query: query.to_owned(), target: None, options }, bound).await
        {
            Err(error) if !error.is_unsent() => {}
            answer => return Ok(answer?.unwrap_or_default()),
        }
    }
    Ok(in_session(pooler, None, query.to_owned(), bound).await?.unwrap_or_default())
}

/// True if a quick query is known to say so.
pub async fn confirms(pooler: &Pooler, query: &str) -> bool {
    ask(pooler, query).await.is_ok_and(|answer| answer == "t")
}

/// Runs statements as `postgres`. Without a target, the instance may have any role.
pub async fn in_session(
    pooler: &Pooler,
    target: Option<Target>,
    query: String,
    bound: Duration,
) -> Result<Option<String>, Error> {
    // A `set` among the statements would hide the result, because a pooler returns only the first one.
    let session_settings = SESSION.iter().map(|&(name, value)| (name.to_owned(), value.to_owned())).collect();
    let options = Some(ExecuteOptions { session_settings, ..ExecuteOptions::default() });
    run(pooler, ExecuteQueryRequest { query, target, options }, bound).await
}

/// True if a standby streams from a primary. This costs its pooler much less than its status.
pub async fn streams(standby: &Pooler) -> Result<bool, Error> {
    let query = "select pg_catalog.count(*) from pg_catalog.pg_stat_wal_receiver \
                 where status operator(pg_catalog.=) 'streaming'";
    Ok(ask(standby, query).await? != "0")
}

/// Lets a pooler open some connections while it can. A pooler reads the password of the superuser only when it starts.
/// After a change, it has to work with its existing connections until it is restarted.
pub async fn open_connections(pooler: &Pooler) {
    // A pooler would keep connections with session settings apart, and open others for its own queries.
    let query = format!("set local search_path = {SEARCH_PATH}; {PAUSE}");
    let request = ExecuteQueryRequest { query, target: None, options: None };
    let queries = (0..SPARE).map(|_| run(pooler, request.clone(), BOUND));
    let logins = (0..SPARE).map(|_| poolers::check_login(pooler));
    // Without spare connections, clients may have to connect more than once.
    join(join_all(queries), join_all(logins)).await;
}

async fn run(
    pooler: &Pooler,
    request: ExecuteQueryRequest,
    bound: Duration,
) -> Result<Option<String>, Error> {
    let response: ExecuteQueryResponse = pooler.peer()?.call_any(&EXECUTE_QUERY, request, bound).await?;
    let row = response.result.unwrap_or_default().rows.into_iter().next();
    Ok(row.map(|row| String::from_utf8_lossy(&row.values).into_owned()))
}

#[cfg(test)]
mod tests {
    use axum::Router;
    use axum::body::Bytes;
    use axum::routing::post;
    use prost::Message;
    use tonic::Code;

    use super::super::proto::multigres::{QueryResult, Row};
    use super::super::testing::{refusal, reply, serve};
    use super::*;

    #[tokio::test]
    async fn a_query_returns_the_first_value() {
        let row = Row { values: b"000000010000000000000004".to_vec() };
        for (rows, expected) in [(vec![row], Some("000000010000000000000004")), (vec![], None)] {
            let answer = ExecuteQueryResponse { result: Some(QueryResult { rows }) }.encode_to_vec();
            let method = post(async move |request: Bytes| {
                // Skip the five bytes of gRPC's frame header.
                let request = ExecuteQueryRequest::decode(&request[5..]).unwrap();
                assert_eq!(request.target.unwrap().pooler_type(), PoolerType::Primary);
                assert_eq!(request.query, "select 1");
                let settings = request.options.unwrap().session_settings;
                assert_eq!(settings["search_path"], "pg_catalog, pg_temp");
                assert_eq!(settings["lock_timeout"], "200ms");
                reply(&answer)
            });
            let primary = serve(Router::new().route(EXECUTE_QUERY[0], method)).await;
            let value = execute(&primary, "select 1".to_owned(), BOUND).await.unwrap();
            assert_eq!(value.as_deref(), expected);
        }
        let demoted = Router::new().fallback(async || refusal(Code::Unavailable, "planned failover"));
        assert!(execute(&serve(demoted).await, String::new(), BOUND).await.is_err());
    }
}
