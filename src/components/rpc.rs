//! Calls to etcd and poolers. Each has a time limit, and its errors name the server that did not
//! answer.

use std::collections::BTreeMap;
use std::error::Error as _;
use std::net::IpAddr;
use std::time::Duration;

use axum::http::uri::PathAndQuery;
use futures::FutureExt;
use multigres_crds::address::Endpoint;
use prost::Message;
use tonic::client::Grpc;
use tonic::transport::{self, Certificate, Channel, ClientTlsConfig, Identity};
use tonic::{Code, ConnectError, Request, Status};
use tonic_prost::ProstCodec;

use super::Error;
use super::credentials::{ClientCredentials, ComponentTls};
use crate::times::{BOUND, CONNECT, CONNECT_ATTEMPT};

/// Interval and number of keepalive probes, by which a long call detects that its server is gone.
const KEEPALIVE: (Duration, u32) = (Duration::from_secs(15), 4);
/// Longest error message, which is sent in headers. It may contain the whole output of a program.
const LONGEST_ERROR: u32 = 1 << 20;

/// A server. The connection is opened with the first call, and closed when this is dropped.
#[derive(Clone, Debug)]
pub struct GrpcPeer {
    address: String,
    channel: Channel,
}

impl GrpcPeer {
    /// The server at an endpoint. Uses TLS if there are credentials.
    pub fn new(endpoint: &Endpoint, credentials: Option<&ClientCredentials>) -> Result<Self, Error> {
        Self::with(endpoint, CONNECT_ATTEMPT, credentials.map(|credentials| tls(credentials, &endpoint.host)))
    }

    /// The server in the pod of a component. With credentials, it must have the name that all components
    /// have, because no certificate contains the addresses of pods.
    pub fn registered(
        ip: IpAddr,
        ports: &BTreeMap<String, i32>,
        components: Option<&ComponentTls>,
    ) -> Result<Self, Error> {
        let port = ports.get("grpc").and_then(|port| u16::try_from(*port).ok());
        let port = port.ok_or_else(|| Error::Invalid {
            what: ip.to_string(),
            why: "it is registered without a gRPC port".to_owned(),
        })?;
        let endpoint = Endpoint { host: ip.to_string(), port: port.into() };
        Self::with(
            &endpoint,
            CONNECT,
            components.map(|components| tls(&components.credentials, &components.server_name)),
        )
    }

    fn with(endpoint: &Endpoint, connect: Duration, tls: Option<ClientTlsConfig>) -> Result<Self, Error> {
        let address = endpoint.to_string();
        let invalid = |error: transport::Error| Error::Invalid { what: address.clone(), why: causes(&error) };
        let scheme = if tls.is_some() { "https" } else { "http" };
        let (interval, probes) = KEEPALIVE;
        let mut server = transport::Endpoint::from_shared(format!("{scheme}://{address}"))
            .map_err(invalid)?
            .connect_timeout(connect)
            .tcp_keepalive(Some(interval))
            .tcp_keepalive_interval(Some(interval))
            .tcp_keepalive_retries(Some(probes))
            .http2_max_header_list_size(LONGEST_ERROR);
        if let Some(tls) = tls {
            server = server.tls_config(tls).map_err(invalid)?;
        }
        Ok(Self { channel: server.connect_lazy(), address })
    }

    /// Calls a method with a time limit.
    pub async fn call<Q, A>(&self, method: &'static str, request: Q, bound: Duration) -> Result<A, Error>
    where
        Q: Message + 'static,
        A: Message + Default + 'static,
    {
        let mut request = Request::new(request);
        request.set_timeout(bound);
        // The box keeps the futures of all callers small.
        match tokio::time::timeout(bound, unary::<Q, A>(self.channel.clone(), method, request).boxed()).await
        {
            Ok(result) => result.map_err(|status| self.error(&status)),
            Err(_) => Err(self.unreachable("no answer in time".to_owned(), true)),
        }
    }

    /// The first message of a stream, if one arrives in time.
    pub async fn first<Q, A>(&self, method: &'static str, request: Q) -> Option<A>
    where
        Q: Message + 'static,
        A: Message + Default + 'static,
    {
        let first = async {
            let (mut client, path) = (Grpc::new(self.channel.clone()), PathAndQuery::from_static(method));
            client.ready().await.ok()?;
            let stream =
                client.server_streaming(Request::new(request), path, ProstCodec::<Q, A>::default()).await;
            stream.ok()?.into_inner().message().await.ok()?
        };
        tokio::time::timeout(BOUND, first).await.ok()?
    }

    /// Calls a method that has several names, with the first one that the server knows.
    pub async fn call_any<Q, A>(
        &self,
        spellings: &[&'static str],
        request: Q,
        bound: Duration,
    ) -> Result<A, Error>
    where
        Q: Message + Clone + 'static,
        A: Message + Default + 'static,
    {
        let mut result = Err(self.unreachable("no method to call".to_owned(), false));
        for method in spellings {
            result = self.call(method, request.clone(), bound).await;
            if !result.as_ref().is_err_and(Error::is_unimplemented) {
                break;
            }
        }
        result
    }

    fn error(&self, status: &Status) -> Error {
        // An error without a source comes from the server.
        match (status.code(), status.source()) {
            (_, Some(source)) => {
                let connected = !chain(source).any(<dyn std::error::Error>::is::<ConnectError>);
                self.unreachable(causes(source), connected)
            }
            // The address may lead to any server, whose text must not appear in statuses.
            (_, None) if !is_of_grpc(status) => self.unreachable(status.message().to_owned(), false),
            (Code::Unavailable | Code::DeadlineExceeded | Code::Cancelled, None) => {
                self.unreachable(status.message().to_owned(), true)
            }
            (code, None) => {
                Error::Refused { address: self.address.clone(), code, why: status.message().to_owned() }
            }
        }
    }

    fn unreachable(&self, why: String, sent: bool) -> Error {
        tracing::debug!(address = self.address, why, "no answer");
        Error::Unreachable { address: self.address.clone(), why, sent }
    }
}

async fn unary<Q, A>(channel: Channel, method: &'static str, request: Request<Q>) -> Result<A, Status>
where
    Q: Message + 'static,
    A: Message + Default + 'static,
{
    let mut client = Grpc::new(channel);
    client.ready().await.map_err(|error| Status::from_error(error.into()))?;
    let codec = ProstCodec::<Q, A>::default();
    let response = client.unary(request, PathAndQuery::from_static(method), codec).await?;
    Ok(response.into_inner())
}

/// True if a gRPC server has answered. tonic derives a status from the response of any other HTTP/2 server too.
fn is_of_grpc(status: &Status) -> bool {
    let content_type = status.metadata().get("content-type");
    content_type.is_some_and(|value| value.as_bytes().starts_with(b"application/grpc"))
}

/// TLS with a server whose certificate must have this name.
fn tls(credentials: &ClientCredentials, name: &str) -> ClientTlsConfig {
    let config = ClientTlsConfig::new()
        .domain_name(name)
        .identity(Identity::from_pem(&credentials.certificate, &credentials.key));
    match &credentials.authority {
        Some(authority) => config.ca_certificate(Certificate::from_pem(authority)),
        None => config.with_native_roots(),
    }
}

/// An error and all its causes.
fn chain<'a>(
    error: &'a (dyn std::error::Error + 'static),
) -> impl Iterator<Item = &'a (dyn std::error::Error + 'static)> {
    std::iter::successors(Some(error), |error| (*error).source())
}

/// Text of an error with all its causes.
fn causes(error: &(dyn std::error::Error + 'static)) -> String {
    chain(error).map(ToString::to_string).collect::<Vec<_>>().join(": ")
}

#[cfg(test)]
mod tests {
    use axum::Router;
    use axum::http::StatusCode;
    use axum::routing::post;

    use super::super::testing::{self, echo, refusal};
    use super::*;

    const SPELLINGS: [&str; 2] = ["/p.OldName/Call", "/p.NewName/Call"];

    #[derive(Clone, PartialEq, Message)]
    struct Text {
        #[prost(string, tag = "1")]
        text: String,
    }

    fn text(text: &str) -> Text {
        Text { text: text.to_owned() }
    }

    async fn serve(methods: Router) -> GrpcPeer {
        testing::serve(methods).await.peer().unwrap()
    }

    #[tokio::test]
    async fn both_spellings_of_a_method_are_tried() {
        for known in SPELLINGS {
            let server = serve(Router::new().route(known, post(echo))).await;
            let answer: Text = server.call_any(&SPELLINGS, text("hello"), BOUND).await.unwrap();
            assert_eq!(answer, text("hello"), "{known}");
        }
        let error = serve(Router::new())
            .await
            .call_any::<_, Text>(&SPELLINGS, text("hello"), BOUND)
            .await
            .unwrap_err();
        assert!(matches!(error, Error::Refused { code: Code::Unimplemented, .. }), "{error}");
    }

    #[tokio::test]
    async fn a_refused_call_is_not_repeated() {
        let refuses = post(async || refusal(Code::FailedPrecondition, ""));
        let server = serve(Router::new().route(SPELLINGS[0], refuses).route(SPELLINGS[1], post(echo))).await;
        let error = server.call_any::<_, Text>(&SPELLINGS, text("hello"), BOUND).await.unwrap_err();
        assert!(matches!(error, Error::Refused { code: Code::FailedPrecondition, .. }), "{error}");
    }

    #[tokio::test]
    async fn an_overloaded_server_counts_as_unreachable() {
        let overloaded = post(async || refusal(Code::Unavailable, ""));
        let server = serve(Router::new().route(SPELLINGS[0], overloaded)).await;
        let error = server.call_any::<_, Text>(&SPELLINGS, text("hello"), BOUND).await.unwrap_err();
        assert!(matches!(error, Error::Unreachable { .. }), "{error}");
    }

    #[tokio::test]
    async fn only_a_timed_out_call_may_still_be_running() {
        let silent = serve(Router::new().route(SPELLINGS[0], post(std::future::pending::<()>))).await;
        let refuses = post(async || refusal(Code::Internal, ""));
        let refusing = serve(Router::new().route(SPELLINGS[0], refuses)).await;
        // Only root can listen on this port.
        let nobody =
            GrpcPeer::registered(testing::LOCALHOST, &[("grpc".to_owned(), 1)].into(), None).unwrap();
        for (what, server, expected) in
            [("silent", silent, true), ("refusing", refusing, false), ("nobody", nobody, false)]
        {
            let bound = Duration::from_millis(500);
            let answer = server.call_any::<_, Text>(&SPELLINGS, text("hello"), bound).await;
            assert_eq!(answer.unwrap_err().may_be_at_work(), expected, "{what}");
        }
    }

    #[tokio::test]
    async fn messages_omit_responses_of_a_server_without_grpc() {
        for (code, page) in
            [(StatusCode::NOT_FOUND, ""), (StatusCode::NOT_FOUND, "no such page"), (StatusCode::OK, "hello")]
        {
            let server = serve(Router::new().route(SPELLINGS[0], post(async move || (code, page)))).await;
            let error = server.call::<_, Text>(SPELLINGS[0], text("hello"), BOUND).await.unwrap_err();
            assert_eq!(error.to_string(), format!("{} does not answer", server.address), "{}", error.why());
        }
    }

    #[tokio::test]
    async fn long_error_messages_are_received() {
        let output: &'static str = String::leak("a line of a program's output. ".repeat(3000));
        let refuses = post(async move || refusal(Code::Internal, output));
        let server = serve(Router::new().route(SPELLINGS[0], refuses)).await;
        let error = server.call_any::<_, Text>(&SPELLINGS, text("hello"), BOUND).await.unwrap_err();
        assert_eq!(error.why(), output);
    }

    #[test]
    fn a_component_registered_without_a_grpc_port_is_an_error() {
        for ports in [BTreeMap::new(), [("grpc".to_owned(), -1)].into(), [("http".to_owned(), 1)].into()] {
            let error = GrpcPeer::registered(testing::LOCALHOST, &ports, None).unwrap_err();
            assert_eq!(error.to_string(), "127.0.0.1: it is registered without a gRPC port");
        }
    }
}
