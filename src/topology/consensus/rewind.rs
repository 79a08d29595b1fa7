//! Rewinds a standby whose WAL has diverged from that of its primary.

use std::convert::Infallible;
use std::time::Duration;

use multigres_planner::times::SWITCH_INTERVAL;
use tokio::time::sleep;

use crate::topology::proto::multigres::{MultiPooler, RewindToSourceRequest, RewindToSourceResponse};
use crate::topology::registered::Pooler;
use crate::topology::{Error, sql};

/// Only v0.1.0 has this method. Poolers of later versions rewind themselves.
const REWIND_TO_SOURCE: &str = "/consensus.MultiPoolerConsensus/RewindToSource";

/// Longest duration of a rewind. It is long enough to compare any two data directories, because a pooler aborts a
/// rewind when the caller stops waiting, and leaves unusable data behind.
pub const REWIND: Duration = Duration::from_mins(30);

/// Makes a pooler discard the WAL that its primary does not have. PostgreSQL is stopped in the meantime, and only
/// restarted if there is nothing to discard. Poolers of later versions, which rewind themselves, refuse the call as
/// unimplemented.
pub async fn rewind(pooler: &Pooler, primary: &MultiPooler) -> Result<(), Error> {
    let request = RewindToSourceRequest { source: Some(primary.clone()) };
    let response: RewindToSourceResponse = pooler.peer()?.call(REWIND_TO_SOURCE, request, REWIND).await?;
    if response.success {
        return Ok(());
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
    use crate::topology::testing::{refusal, reply, serve};

    #[tokio::test]
    async fn a_rewind_request_names_the_primary() {
        let primary = MultiPooler { hostname: "a-0.ns".to_owned(), ..MultiPooler::default() };
        let rewound = |success: bool| RewindToSourceResponse { success, error_message: "why".to_owned() };
        for success in [true, false] {
            let (expected, answer) = (primary.clone(), rewound(success).encode_to_vec());
            let method = post(async move |request: Bytes| {
                // Skip the five bytes of gRPC's frame header.
                let request = RewindToSourceRequest::decode(&request[5..]).unwrap();
                assert_eq!(request.source, Some(expected));
                reply(&answer)
            });
            let pooler = serve(Router::new().route(REWIND_TO_SOURCE, method)).await;
            let error = rewind(&pooler, &primary).await.err().map(|error| error.to_string());
            assert_eq!(error.is_none(), success);
            assert!(error.is_none_or(|error| error.contains("why")));
        }
        let later = serve(Router::new().fallback(async || refusal(Code::Unimplemented, ""))).await;
        assert!(rewind(&later, &primary).await.unwrap_err().is_unimplemented());
    }
}
