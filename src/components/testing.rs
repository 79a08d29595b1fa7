//! gRPC servers with a few methods, and a tenant, for tests.

use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;

use axum::Router;
use axum::body::{Body, Bytes};
use axum::http::header::CONTENT_TYPE;
use axum::http::{HeaderMap, HeaderName, HeaderValue};
use axum::response::IntoResponse;
use http_body_util::{BodyExt, Full};
use tokio::net::TcpListener;
use tonic::Code;

use super::proto::multigres::MultiPooler;
use super::registered::Pooler;
use super::{Pods, Tenant};

pub const LOCALHOST: IpAddr = IpAddr::V4(Ipv4Addr::LOCALHOST);
const STATUS: HeaderName = HeaderName::from_static("grpc-status");
const MESSAGE: HeaderName = HeaderName::from_static("grpc-message");

/// Returns the request as the response.
pub async fn echo(message: Bytes) -> impl IntoResponse {
    let ok = HeaderMap::from_iter([(STATUS, HeaderValue::from_static("0"))]);
    let message = Full::new(message).with_trailers(std::future::ready(Some(Ok(ok))));
    ([(CONTENT_TYPE, "application/grpc")], Body::new(message))
}

/// Returns this message.
pub fn reply(message: &[u8]) -> impl IntoResponse + use<> {
    let length = u32::try_from(message.len()).unwrap().to_be_bytes();
    let frame = [&[0][..], &length, message].concat();
    let ok = HeaderMap::from_iter([(STATUS, HeaderValue::from_static("0"))]);
    let frame = Full::new(Bytes::from(frame)).with_trailers(std::future::ready(Some(Ok(ok))));
    ([(CONTENT_TYPE, "application/grpc")], Body::new(frame))
}

/// Returns an error.
pub fn refusal(code: Code, message: &'static str) -> impl IntoResponse {
    let (grpc, code) = ("application/grpc".to_owned(), (code as i32).to_string());
    [(CONTENT_TYPE, grpc), (STATUS, code), (MESSAGE, message.to_owned())]
}

/// A registered pooler whose server has only these methods.
pub async fn serve(methods: Router) -> Pooler {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
    let port = listener.local_addr().unwrap().port();
    let methods = methods.fallback(async || refusal(Code::Unimplemented, ""));
    tokio::spawn(async move { axum::serve(listener, methods).await });
    let record = MultiPooler {
        hostname: "127.0.0.1".to_owned(),
        port_map: [("grpc".to_owned(), i32::from(port))].into(),
        ..MultiPooler::default()
    };
    Pooler::local(record)
}

/// Pods whose names are those of their clusters and `-running`.
struct Running;

impl Pods for Running {
    fn is_plain(&self, _: &str) -> bool {
        false
    }

    fn has_pooler_role(&self, _: &str) -> bool {
        false
    }

    fn instance(&self, name: &str) -> Option<(String, Option<IpAddr>)> {
        Some((name.strip_suffix("-running")?.to_owned(), Some(LOCALHOST)))
    }
}

/// The cluster `c` in the namespace `ns`.
pub fn tenant() -> Tenant {
    let [namespace, cluster, kubernetes] = ["ns", "c", "1"].map(str::to_owned);
    Tenant { namespace, cluster, is_standalone: false, kubernetes, pods: Arc::new(Running) }
}
