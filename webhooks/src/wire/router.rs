//! The HTTP handlers of admission.
//!
//! Small reviews are decided on the thread that received them, because handing them over would take longer. Large
//! reviews are decided on separate threads, so that they do not delay others and can time out. A panic affects only one
//! request.
//!
//! Two budgets bound the memory, whatever the number of cores. Large bodies are read as they arrive, because their senders
//! would resume late, and are refused if too many bytes wait already. Of those that wait, only a part is decided at once.
//!
//! There are no tower layers, because each of them would be copied for every request, and its future moved.

#[cfg(test)]
mod tests;

use std::num::NonZero;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::thread::available_parallelism;
use std::time::{Duration, Instant};

use axum::body::{Bytes, HttpBody};
use axum::extract::{DefaultBodyLimit, FromRequest, Request, State};
use axum::http::header::RETRY_AFTER;
use axum::http::{Method, StatusCode, Uri};
use axum::response::{IntoResponse, Response};
use axum::routing::post;
use axum::{Json, Router};
use futures::{FutureExt, StreamExt};
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio::task::{spawn_blocking, yield_now};
use tokio::time::timeout;

use crate::admit::{Admission, Answer, NotAReview, Phase, handle, timed_out};
use crate::wire::conversion;
use crate::wire::endpoints::{CONVERT_PATH, MUTATE_PATH, TIMEOUT_SECONDS, VALIDATE_PATH};
use crate::wire::metrics::{Metrics, ReviewAnswer};

/// Maximum size of a body. An update contains two objects of at most 3 MiB each, and some other data.
pub const MAX_BODY_BYTES: usize = 7 << 20;
/// Time limit of a request, including the time to receive its body. The API server does not wait longer.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(TIMEOUT_SECONDS as u64);
/// Time limit of a decision. It is shorter than that of the API server, so that a response can explain the timeout.
pub const DECISION_TIMEOUT: Duration = Duration::from_secs(TIMEOUT_SECONDS as u64 - 1);
/// Maximum size of a review that is decided on the receiving thread, which takes well under a millisecond.
const SMALL_BODY_BYTES: usize = 16 << 10;

/// Maximum size of all large bodies in memory.
const HELD_BYTES: usize = 4 * MAX_BODY_BYTES;
/// Maximum size of all large reviews that are decided in parallel. A decision can need 50 times as much. A larger one is decided alone.
const DECIDED_BYTES: usize = 1 << 20;

/// State of the handlers.
pub struct AppState {
    /// The state of admission.
    pub admission: Admission,
    /// Receives the metrics of answers.
    pub metrics: Arc<dyn Metrics>,
    /// Time limit for the decision about a large review. Only tests change it.
    pub decision_timeout: Duration,
    /// Maximum size of a review that is decided on the receiving thread.
    pub small_body: usize,
    /// The free bytes for large bodies.
    pub held: Semaphore,
    /// The free bytes for their decisions.
    pub decided: Arc<Semaphore>,
    /// The least number of bytes that a decision takes, so that no more of them run than there are cores.
    pub share: usize,
}

impl AppState {
    /// State without metrics.
    pub fn new(admission: Admission) -> Self {
        let cores = available_parallelism().map_or(1, NonZero::get);
        Self {
            admission,
            metrics: Arc::new(()),
            decision_timeout: DECISION_TIMEOUT,
            small_body: SMALL_BODY_BYTES,
            held: Semaphore::new(HELD_BYTES),
            decided: Arc::new(Semaphore::new(DECIDED_BYTES)),
            share: DECIDED_BYTES / cores,
        }
    }
}

/// The router for admission.
pub fn router(state: AppState) -> Router {
    Router::new()
        .route(MUTATE_PATH, post(mutate))
        .route(VALIDATE_PATH, post(validate))
        .route(CONVERT_PATH, post(convert))
        .fallback(not_found)
        .method_not_allowed_fallback(not_allowed)
        .with_state(Arc::new(state))
}

/// Limits the time of a request and handles panics. The timer is set only if the request has to wait, which small
/// reviews hardly ever do.
async fn guarded(answer: impl Future<Output = Response>) -> Response {
    let response = match timeout(REQUEST_TIMEOUT, AssertUnwindSafe(answer).catch_unwind()).await {
        Ok(Ok(response)) => response,
        Ok(Err(_)) => StatusCode::INTERNAL_SERVER_ERROR.into_response(),
        Err(_) => StatusCode::GATEWAY_TIMEOUT.into_response(),
    };
    // Let other ready responses be sent together with this one. Waking the client costs as much as a decision, and
    // this wakes it only once.
    yield_now().await;
    response
}

/// Waits for the whole body of a request. A large one comes with its part of the budget.
async fn body(
    state: &AppState,
    mut request: Request,
) -> Result<(Bytes, Option<SemaphorePermit<'_>>), Response> {
    let announced = request.body().size_hint().upper().and_then(|bytes| usize::try_from(bytes).ok());
    let bytes = announced.unwrap_or(MAX_BODY_BYTES).min(MAX_BODY_BYTES);
    let permit = (bytes > SMALL_BODY_BYTES).then(|| state.held.try_acquire_many(permits(bytes))).transpose();
    let Ok(permit) = permit else {
        // A client that is still sending would not read the answer.
        let mut chunks = request.into_body().into_data_stream();
        while let Some(Ok(_)) = chunks.next().await {}
        let message = "too many large objects are under review; try again";
        return Err((StatusCode::TOO_MANY_REQUESTS, [(RETRY_AFTER, "1")], message).into_response());
    };
    DefaultBodyLimit::max(MAX_BODY_BYTES).apply(&mut request);
    Ok((Bytes::from_request(request, &()).await.map_err(IntoResponse::into_response)?, permit))
}

fn permits(bytes: usize) -> u32 {
    u32::try_from(bytes).unwrap_or(u32::MAX)
}

async fn mutate(State(state): State<Arc<AppState>>, request: Request) -> Response {
    guarded(review(Phase::Mutate, state, request)).await
}

async fn validate(State(state): State<Arc<AppState>>, request: Request) -> Response {
    guarded(review(Phase::Validate, state, request)).await
}

async fn convert(State(state): State<Arc<AppState>>, request: Request) -> Response {
    guarded(refuse(&state, request)).await
}

async fn review(phase: Phase, state: Arc<AppState>, request: Request) -> Response {
    let (body, _held) = match body(&state, request).await {
        Ok(body) => body,
        Err(refusal) => return refusal,
    };
    let started = Instant::now();
    let answer = if body.len() <= state.small_body {
        decide_here(phase, &state.admission, &body)
    } else {
        decide_elsewhere(phase, &state, body).await
    };
    let (kind, operation) = match &answer {
        Some(Ok(answer)) => {
            for &rule in &answer.denied_by {
                state.metrics.denied(rule);
            }
            (answer.kind, answer.operation)
        }
        _ => (None, None),
    };
    let (code, response) = respond(answer);
    state.metrics.answered(ReviewAnswer { phase, kind, operation, code, duration: started.elapsed() });
    response
}

/// None after a panic, which the panic hook has logged.
type PendingAnswer = Option<Result<Answer, NotAReview>>;

fn decide_here(phase: Phase, admission: &Admission, body: &[u8]) -> PendingAnswer {
    // A decision has no side effects, so a panic leaves no inconsistent state.
    catch_unwind(AssertUnwindSafe(|| handle(phase, body, admission))).ok()
}

async fn decide_elsewhere(phase: Phase, state: &Arc<AppState>, body: Bytes) -> PendingAnswer {
    let decision = async {
        let bytes = body.len().clamp(state.share, DECIDED_BYTES);
        let permit = state.decided.clone().acquire_many_owned(permits(bytes)).await;
        let (state, body) = (state.clone(), body.clone());
        // The permit is released after the decision, even if the client no longer waits for it.
        let decide = move || (decide_here(phase, &state.admission, &body), permit).0;
        spawn_blocking(decide).await.ok().flatten()
    };
    match timeout(state.decision_timeout, decision).await {
        Ok(decision) => decision,
        // Finding the uid reads the whole body. On the runtime's threads, many such reviews would cost the Lease.
        Err(_) => spawn_blocking(move || timed_out(&body)).await.ok(),
    }
}

/// The response, and the status code for the metrics. This is the code of the decision, not that of HTTP.
fn respond(answer: PendingAnswer) -> (u16, Response) {
    match answer {
        Some(Ok(answer)) => (answer.review.code(), Json(answer.review).into_response()),
        Some(Err(NotAReview(why))) => (400, (StatusCode::BAD_REQUEST, why).into_response()),
        None => (500, (StatusCode::INTERNAL_SERVER_ERROR, "the review could not be decided").into_response()),
    }
}

async fn refuse(state: &AppState, request: Request) -> Response {
    let (body, _held) = match body(state, request).await {
        Ok(body) => body,
        Err(refusal) => return refusal,
    };
    match spawn_blocking(move || conversion::refuse(&body)).await {
        Ok(Ok(review)) => Json(review).into_response(),
        Ok(Err(conversion::NotAConversionReview)) => {
            (StatusCode::BAD_REQUEST, "the body is not a ConversionReview").into_response()
        }
        Err(_) => StatusCode::INTERNAL_SERVER_ERROR.into_response(),
    }
}

async fn not_found(uri: Uri) -> Response {
    let paths = [MUTATE_PATH, VALIDATE_PATH, CONVERT_PATH].join(", ");
    (StatusCode::NOT_FOUND, format!("nothing is served at {}; try {paths}", uri.path())).into_response()
}

async fn not_allowed(method: Method, uri: Uri) -> Response {
    let message = format!("{} takes POST, not {method}", uri.path());
    (StatusCode::METHOD_NOT_ALLOWED, message).into_response()
}
