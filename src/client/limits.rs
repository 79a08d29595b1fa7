//! A layer around a client that limits the time of each call, counts it, reads the time in its response, and stops
//! writes when leadership ends.

use std::task::{Context, Poll};
use std::time::Duration;

use axum::body::{Body as Answer, Bytes, HttpBody, to_bytes};
use axum::http::{Request, Response};
use futures::future::BoxFuture;
use kube::client::Body;
use tower::{BoxError, Layer, Service};

use super::ServerClock;
use crate::leader_election::Fence;
use crate::metrics::ApiRequests;

/// The API server did not answer in time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the API server did not answer within {} s", .0.as_secs())]
pub struct TimedOut(pub Duration);

/// This replica does not lead, so it may not write.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("not written: this replica is not the leader")]
pub struct Fenced;

/// Limits of a client's calls.
#[derive(Clone, Debug)]
pub(super) struct Limits {
    /// Longest duration of a call.
    pub(super) call: Duration,
    /// If present, writes are possible only while the fence is open.
    pub(super) fence: Option<Fence>,
    /// Counts the calls.
    pub(super) requests: ApiRequests,
    /// Receives the time in the header of each response.
    pub(super) server_clock: ServerClock,
}

impl<S> Layer<S> for Limits {
    type Service = Limited<S>;

    fn layer(&self, inner: S) -> Limited<S> {
        Limited { inner, limits: self.clone() }
    }
}

/// A client service with limits.
#[derive(Clone, Debug)]
pub(super) struct Limited<S> {
    inner: S,
    limits: Limits,
}

impl<S, B> Service<Request<Body>> for Limited<S>
where
    S: Service<Request<Body>, Response = Response<B>>,
    S::Error: Into<BoxError>,
    S::Future: Send + 'static,
    B: HttpBody<Data = Bytes> + Send + 'static,
    B::Error: Into<BoxError>,
{
    type Response = Response<Answer>;
    type Error = BoxError;
    type Future = BoxFuture<'static, Result<Self::Response, BoxError>>;

    fn poll_ready(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), BoxError>> {
        self.inner.poll_ready(cx).map_err(Into::into)
    }

    fn call(&mut self, request: Request<Body>) -> Self::Future {
        let fence = self.limits.fence.clone().filter(|_| !request.method().is_safe());
        if fence.as_ref().is_some_and(|fence| !fence.is_open()) {
            return Box::pin(std::future::ready(Err(Fenced.into())));
        }
        let (verb, requests) = (verb(&request), self.limits.requests.clone());
        let server_clock = self.limits.server_clock.clone();
        let follows_log = follows_log(&request);
        let is_endless = follows_log || is_watch(&request);
        let limit = if follows_log { Duration::MAX } else { self.limits.call };
        let answer = self.inner.call(request);
        let exchange = async move {
            let response = answer.await.map_err(Into::into)?.map(Answer::new);
            server_clock.observe(response.headers());
            if is_endless {
                return Ok(response);
            }
            let (parts, body) = response.into_parts();
            let body = to_bytes(body, usize::MAX).await.map_err(axum::Error::into_inner)?;
            Ok(Response::from_parts(parts, Answer::from(body)))
        };
        Box::pin(async move {
            let answer = limited(exchange, limit, fence).await;
            requests.count(verb, answer.as_ref().map_or(0, |response| response.status().as_u16()));
            answer
        })
    }
}

/// Waits for an answer until the time is over, or until leadership ends.
async fn limited(
    exchange: impl Future<Output = Result<Response<Answer>, BoxError>>,
    limit: Duration,
    fence: Option<Fence>,
) -> Result<Response<Answer>, BoxError> {
    let exchange = tokio::time::timeout(limit, exchange);
    let Some(fence) = fence else { return exchange.await.map_err(|_| TimedOut(limit))? };
    tokio::select! {
        answer = exchange => answer.map_err(|_| TimedOut(limit))?,
        () = fence.closed() => Err(Fenced.into()),
    }
}

/// The verb of a request, as in a role. The verb of a list is `get`.
fn verb(request: &Request<Body>) -> &'static str {
    match request.method().as_str() {
        _ if is_watch(request) => "watch",
        "GET" => "get",
        "POST" => "create",
        "PUT" => "update",
        "PATCH" => "patch",
        "DELETE" => "delete",
        _ => "other",
    }
}

/// True for a log that is followed. The response begins with the first line, so it may begin at any time.
fn follows_log(request: &Request<Body>) -> bool {
    has(request, &["follow=true"])
}

/// True for a watch. Its response begins at once, and then has no time limit.
fn is_watch(request: &Request<Body>) -> bool {
    has(request, &["watch=true", "watch=1"])
}

/// True if the query of a request has one of these parameters.
fn has(request: &Request<Body>, parameters: &[&str]) -> bool {
    request.uri().query().unwrap_or_default().split('&').any(|pair| parameters.contains(&pair))
}
