//! Tests the limits of a client in virtual time.

use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use axum::body::{Body as Answer, Bytes};
use axum::http::{Request, Response};
use futures::StreamExt;
use kube::Client;
use kube::client::Body;
use tokio::time::{Duration, Instant, sleep};
use tower::Layer;

use super::ServerClock;
use super::limits::{Fenced, Limits, TimedOut};
use crate::leader_election::Fence;
use crate::metrics::{ApiRequests, Metrics};

const LIMIT: Duration = Duration::from_secs(20);

/// A server that answers after a delay, and sends the response in pieces with pauses.
#[derive(Clone, Copy)]
struct Slow {
    head: Duration,
    pause: Duration,
    pieces: usize,
}

fn limits(fence: Option<Fence>) -> Limits {
    Limits { call: LIMIT, fence, requests: ApiRequests::default(), server_clock: ServerClock::default() }
}

fn client(slow: Slow, fence: Option<Fence>, calls: Arc<AtomicUsize>) -> Client {
    let service = tower::service_fn(move |_: Request<Body>| {
        calls.fetch_add(1, Ordering::Relaxed);
        async move {
            sleep(slow.head).await;
            let pieces = futures::stream::iter(0..slow.pieces).then(move |_| async move {
                sleep(slow.pause).await;
                Ok::<_, Infallible>(Bytes::from_static(b"{}\n"))
            });
            Ok::<_, Infallible>(Response::new(Answer::from_stream(pieces)))
        }
    });
    Client::new(limits(fence).layer(service), "default")
}

fn request(method: &str, path: &str) -> Request<Vec<u8>> {
    Request::builder().method(method).uri(path).body(Vec::new()).unwrap()
}

async fn text(slow: Slow) -> (Result<String, kube::Error>, Duration) {
    let begun = Instant::now();
    (client(slow, None, Arc::default()).request_text(request("GET", "/api")).await, begun.elapsed())
}

#[tokio::test(start_paused = true)]
async fn a_call_times_out_if_its_headers_or_its_body_are_late() {
    let quick = Slow { head: LIMIT / 4, pause: LIMIT / 4, pieces: 2 };
    assert_eq!(text(quick).await.0.unwrap(), "{}\n{}\n");
    for slow in [Slow { head: LIMIT * 100, ..quick }, Slow { pause: LIMIT / 3, pieces: 100, ..quick }] {
        let (answer, took) = text(slow).await;
        let Err(kube::Error::Service(error)) = answer else { panic!("{answer:?}") };
        assert_eq!(error.downcast_ref(), Some(&TimedOut(LIMIT)));
        assert_eq!(took, LIMIT);
    }
}

#[tokio::test(start_paused = true)]
async fn started_watches_and_followed_logs_do_not_time_out() {
    for path in ["/api/v1/pods?allowWatchBookmarks=true&watch=true", "/api/v1/pods/a/log?&follow=true"] {
        let begun = Instant::now();
        let slow = Slow { head: LIMIT / 2, pause: LIMIT * 3, pieces: 3 };
        let client = client(slow, None, Arc::default());
        assert_eq!(client.request_text(request("GET", path)).await.unwrap(), "{}\n{}\n{}\n");
        assert_eq!(begun.elapsed(), LIMIT / 2 + LIMIT * 9);
    }
}

#[tokio::test(start_paused = true)]
async fn a_watch_without_a_response_times_out() {
    let slow = Slow { head: LIMIT * 3, pause: LIMIT, pieces: 1 };
    let watch = request("GET", "/api/v1/pods?watch=true");
    let answer = client(slow, None, Arc::default()).request_text(watch).await;
    assert!(matches!(answer, Err(kube::Error::Service(_))), "{answer:?}");
}

#[tokio::test(start_paused = true)]
async fn a_followed_log_may_start_late() {
    let slow = Slow { head: LIMIT * 3, pause: Duration::ZERO, pieces: 1 };
    let log = request("GET", "/api/v1/pods/a/log?&follow=true");
    assert_eq!(client(slow, None, Arc::default()).request_text(log).await.unwrap(), "{}\n");
}

#[tokio::test(start_paused = true)]
async fn writes_are_sent_only_while_the_fence_is_open() {
    // Shorter than the time for which the fence stays open without a renewal.
    let slow = Slow { head: LIMIT / 4, pause: Duration::ZERO, pieces: 1 };
    let (fence, gate) = Fence::for_tests();
    let calls = Arc::new(AtomicUsize::new(0));
    let client = client(slow, Some(fence), calls.clone());
    let is_fenced = |answer: Result<String, kube::Error>| match answer {
        Err(kube::Error::Service(error)) => error.is::<Fenced>(),
        _ => false,
    };
    assert!(is_fenced(client.request_text(request("PATCH", "/a")).await));
    assert_eq!(calls.load(Ordering::Relaxed), 0, "it was sent");
    // Reads are always possible.
    client.request_text(request("GET", "/a")).await.unwrap();
    gate.open();
    client.request_text(request("PATCH", "/a")).await.unwrap();
    let begun = Instant::now();
    let closing = async {
        sleep(LIMIT / 10).await;
        gate.close();
    };
    let (answer, ()) = tokio::join!(client.request_text(request("DELETE", "/a")), closing);
    assert!(is_fenced(answer));
    assert_eq!(begun.elapsed(), LIMIT / 10);
}

#[tokio::test(start_paused = true)]
async fn calls_are_counted_by_verb_and_code() {
    let metrics = Metrics::new();
    let service = tower::service_fn(|request: Request<Body>| {
        let path = request.uri().path().to_owned();
        async move {
            let code: u16 = match path.as_str() {
                "/slow" => std::future::pending().await,
                "/missing" => 404,
                _ => 200,
            };
            Response::builder().status(code).body(Answer::from("{}"))
        }
    });
    let limits = Limits { requests: metrics.api_requests(), ..limits(None) };
    let client = Client::new(limits.layer(service), "default");
    for (method, path) in [("GET", "/a"), ("GET", "/a?watch=true"), ("PATCH", "/missing"), ("POST", "/slow")]
    {
        // Some fail on purpose.
        let _ = client.request_text(request(method, path)).await;
    }
    let text = metrics.encode().unwrap();
    for (verb, code) in [("get", 200), ("watch", 200), ("patch", 404), ("create", 0)] {
        let line = format!("multigres_operator_api_requests_total{{verb=\"{verb}\",code=\"{code}\"}} 1\n");
        assert!(text.contains(&line), "{line} is not in\n{text}");
    }
}

#[tokio::test]
async fn the_clock_is_checked_with_every_response() {
    for path in ["/a", "/a?watch=true"] {
        let service = tower::service_fn(|_: Request<Body>| async {
            Response::builder().header("Date", "Thu, 01 Jan 1970 00:00:00 GMT").body(Answer::from("{}"))
        });
        let limits = limits(None);
        let clock = limits.server_clock.clone();
        Client::new(limits.layer(service), "default").request_text(request("GET", path)).await.unwrap();
        assert!(clock.check().is_err(), "{path}");
    }
}
