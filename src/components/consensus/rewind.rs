//! Rewinds a standby whose WAL has diverged from that of its primary.

use std::convert::Infallible;
use std::time::Duration;

use multigres_planner::times::SWITCH_INTERVAL;
use tokio::time::sleep;

use crate::components::proto::multigres::{MultiPooler, RewindToSourceRequest, RewindToSourceResponse};
use crate::components::registered::Pooler;
use crate::components::{Error, sql};

/// Only v0.1.0 has this method. Poolers of later versions rewind themselves.
const REWIND_TO_SOURCE: &str = "/consensus.MultiPoolerConsensus/RewindToSource";

/// Longest duration of a rewind. It is long enough to compare any two data directories, because a pooler aborts a
/// rewind when the caller stops waiting, and leaves unusable data behind.
pub const REWIND: Duration = Duration::from_mins(30);

/// Makes a pooler discard the WAL that its primary does not have. PostgreSQL is stopped in the meantime, and only
/// restarted if there is nothing to discard. The result is then false. Poolers of later versions, which rewind themselves,
/// refuse the call as unimplemented.
pub async fn rewind(pooler: &Pooler, primary: &MultiPooler) -> Result<bool, Error> {
    let request = RewindToSourceRequest { source: Some(primary.clone()) };
    let response: RewindToSourceResponse = pooler.peer()?.call(REWIND_TO_SOURCE, request, REWIND).await?;
    if response.success {
        return Ok(response.rewind_performed);
    }
    Err(Error::Invalid { what: format!("the rewind of {}", pooler.pod()), why: response.error_message })
}

/// Makes a primary archive its newest WAL again and again. A rewound instance needs this WAL to start, and its pooler
/// lets it stream only after the start, for which it waits 30 seconds.
pub async fn archive_continually(primary: &Pooler) -> Infallible {
    loop {
        sleep(SWITCH_INTERVAL).await;
        if let Err(error) =
            sql::execute(primary, "select pg_catalog.pg_switch_wal()".to_owned(), SWITCH_INTERVAL).await
        {
            tracing::debug!(%error, "the primary has not switched to another WAL segment");
        }
    }
}

#[cfg(test)]
mod tests {
    use axum::Router;
    use axum::body::Bytes;
    use axum::routing::post;
    use prost::Message;
    use tonic::Code;

    use super::*;
    use crate::components::testing::{refusal, reply, serve};

    #[tokio::test]
    async fn a_rewind_request_names_the_primary() {
        let primary = MultiPooler { hostname: "a-0.ns".to_owned(), ..MultiPooler::default() };
        for (success, rewind_performed) in [(true, true), (true, false), (false, false)] {
            let answer =
                RewindToSourceResponse { success, error_message: "why".to_owned(), rewind_performed };
            let (expected, answer) = (primary.clone(), answer.encode_to_vec());
            let method = post(async move |request: Bytes| {
                // Skip the five bytes of gRPC's frame header.
                let request = RewindToSourceRequest::decode(&request[5..]).unwrap();
                assert_eq!(request.source, Some(expected));
                reply(&answer)
            });
            let pooler = serve(Router::new().route(REWIND_TO_SOURCE, method)).await;
            let result = rewind(&pooler, &primary).await.map_err(|error| error.to_string().contains("why"));
            assert_eq!(result, if success { Ok(rewind_performed) } else { Err(true) });
        }
        let later = serve(Router::new().fallback(async || refusal(Code::Unimplemented, ""))).await;
        assert!(rewind(&later, &primary).await.unwrap_err().is_unimplemented());
    }
}
