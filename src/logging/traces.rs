//! Export of traces to a collector of OpenTelemetry.

use std::env;

use multigres_crds::labels::OPERATOR;
use opentelemetry::trace::TracerProvider as _;
use opentelemetry_otlp::{ExporterBuildError, SpanExporter, WithExportConfig, WithTonicConfig};
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::trace::SdkTracerProvider;
use tonic::transport::ClientTlsConfig;
use tracing_subscriber::Layer;
use tracing_subscriber::filter::{LevelFilter, Targets};

use super::LogLayer;

/// Environment variables with the address of the collector. The first one that is set counts.
const ENDPOINTS: [&str; 2] = ["OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", "OTEL_EXPORTER_OTLP_ENDPOINT"];
/// Environment variable that replaces the name of the service.
const SERVICE_NAME: &str = "OTEL_SERVICE_NAME";

/// Exports traces until it is dropped. The last ones are sent then.
#[derive(Debug)]
pub struct TraceExport(SdkTracerProvider);

impl TraceExport {
    /// Exports to the collector that the environment names. None if it names none, an error if the address cannot be
    /// used.
    pub fn from_environment() -> Option<Result<Self, ExporterBuildError>> {
        let value = |name| env::var(name).ok().filter(|endpoint: &String| !endpoint.is_empty());
        ENDPOINTS.into_iter().find_map(value).map(|endpoint| Self::to(&endpoint))
    }

    /// Exports to a collector, for example `http://collector:4317`. Only a Tokio runtime can call this.
    fn to(endpoint: &str) -> Result<Self, ExporterBuildError> {
        let tls = ClientTlsConfig::new().with_native_roots();
        let exporter =
            SpanExporter::builder().with_tonic().with_endpoint(endpoint).with_tls_config(tls).build()?;
        let resource = Resource::builder();
        let resource = match env::var_os(SERVICE_NAME) {
            Some(_) => resource,
            None => resource.with_service_name(OPERATOR),
        };
        let provider = SdkTracerProvider::builder().with_resource(resource.build());
        Ok(Self(provider.with_batch_exporter(exporter).build()))
    }

    /// The layer that records a span for each review and for each reconciliation, whatever the log contains.
    pub fn layer(&self) -> LogLayer {
        let spans = Targets::new()
            .with_target("multigres_operator", LevelFilter::INFO)
            .with_target(super::RECONCILIATIONS, LevelFilter::DEBUG)
            .with_target("multigres_webhooks", LevelFilter::DEBUG);
        tracing_opentelemetry::layer().with_tracer(self.0.tracer(OPERATOR)).with_filter(spans).boxed()
    }
}

impl Drop for TraceExport {
    fn drop(&mut self) {
        if let Err(error) = self.0.shutdown() {
            tracing::warn!(%error, "the last traces were not exported");
        }
    }
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;
    use std::time::Duration;

    use axum::Router;
    use axum::body::Bytes;
    use axum::routing::post;
    use tokio::net::TcpListener;
    use tokio::sync::mpsc;
    use tokio::task::spawn_blocking;
    use tokio::time::timeout;

    use super::*;
    use crate::components::testing::reply;
    use crate::logging::LogArgs;

    const EXPORT: &str = "/opentelemetry.proto.collector.trace.v1.TraceService/Export";

    /// A collector. The receiver gets each request, in which the texts of spans are readable.
    async fn collector() -> (String, mpsc::UnboundedReceiver<String>) {
        let (sender, received) = mpsc::unbounded_channel();
        let export = post(async move |request: Bytes| {
            sender.send(String::from_utf8_lossy(&request).into_owned()).unwrap();
            reply(&[])
        });
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
        let address = listener.local_addr().unwrap();
        tokio::spawn(async move { axum::serve(listener, Router::new().route(EXPORT, export)).await });
        (format!("http://{address}"), received)
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn the_last_spans_are_exported_at_shutdown() {
        let (endpoint, mut received) = collector().await;
        let export = TraceExport::to(&endpoint).unwrap();
        let args = LogArgs::default();
        let log = args.dispatch(args.filter(), std::io::sink, Some(export.layer()));
        tracing::dispatcher::with_default(&log, || {
            let span =
                tracing::debug_span!(target: "multigres_webhooks::admit", "admission", uid = "705ab4f5");
            span.in_scope(|| tracing::debug!(target: "multigres_webhooks::admit", rules = "C05", "decided"));
            tracing::info_span!(target: "hyper", "of a library").in_scope(|| ());
        });
        // This blocks until the collector has answered.
        spawn_blocking(|| drop(export)).await.unwrap();
        let request = timeout(Duration::from_mins(1), received.recv()).await.unwrap().unwrap();
        for part in ["multigres-operator", "admission", "705ab4f5", "decided", "C05"] {
            assert!(request.contains(part), "{part} is not in {request:?}");
        }
        assert!(!request.contains("of a library"), "{request:?}");
    }

    #[tokio::test]
    async fn an_invalid_endpoint_is_reported() {
        let error = TraceExport::to("http://").unwrap_err().to_string();
        assert!(error.contains("http://"), "{error}");
    }
}
