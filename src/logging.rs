//! The log of this process, on standard error: the filter and the format of its messages. Spans can also be
//! exported as traces.

#[cfg_attr(not(feature = "otlp"), path = "logging/no_traces.rs")]
mod traces;

use std::io;

use anstream::{AutoStream, ColorChoice};
use clap::ValueEnum;
use tracing::Dispatch;
use tracing_subscriber::filter::LevelFilter;
use tracing_subscriber::fmt::MakeWriter;
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::util::SubscriberInitExt;
use tracing_subscriber::{EnvFilter, Layer, Registry, fmt, registry};

pub use traces::TraceExport;

/// Log levels of the libraries that call the API server. They log the debug form of errors, which the operator
/// already reports as plain text.
const QUIET: &str = "kube_client=error,kube_runtime=error";
/// Target of the message at the end of each reconciliation. Users' filters name it, so it does not follow its module.
pub const RECONCILIATIONS: &str = "multigres_operator::controllers::controller";
/// Default filter.
pub const FILTER: &str = "info";
/// The default format of the log.
pub const FORMAT: &str = "text";

/// The log, or the export of traces, with its own filter.
type LogLayer = Box<dyn Layer<Registry> + Send + Sync>;

/// Arguments of the log.
#[derive(Clone, Debug, clap::Args)]
pub struct LogArgs {
    /// Least important messages that are logged: error, warn, info, debug or trace. Levels of single modules may
    /// follow, as in `info,multigres_webhooks=debug`. The environment variable `RUST_LOG` overrides it
    #[arg(long, value_name = "LEVEL", default_value = FILTER, value_parser = filter)]
    log_level: String,
    /// Format of the log
    #[arg(long, value_enum, default_value = FORMAT)]
    log_format: LogFormat,
}

/// Format of the log.
#[derive(Clone, Copy, Debug, ValueEnum)]
enum LogFormat {
    /// A line of text for each message
    Text,
    /// A JSON object for each message
    Json,
}

impl Default for LogArgs {
    fn default() -> Self {
        Self { log_level: FILTER.to_owned(), log_format: LogFormat::Text }
    }
}

impl LogArgs {
    /// Starts the log of the process, and the export of traces if the environment names a collector. The export ends
    /// when the result is dropped.
    #[must_use = "the last traces would be lost"]
    pub fn start(&self) -> Option<TraceExport> {
        let filter = EnvFilter::try_from_default_env().unwrap_or_else(|_| self.filter());
        let export = TraceExport::from_environment();
        let traces = export.iter().flatten().map(TraceExport::layer).next();
        self.dispatch(filter, io::stderr, traces).init();
        export?.inspect_err(|error| tracing::error!(%error, "traces are not exported")).ok()
    }

    fn filter(&self) -> EnvFilter {
        // If a module has several levels, the last one counts.
        EnvFilter::new(format!("{QUIET},{}", self.log_level))
    }

    fn dispatch<W>(&self, filter: EnvFilter, writer: W, traces: Option<LogLayer>) -> Dispatch
    where
        W: for<'a> MakeWriter<'a> + Send + Sync + 'static,
    {
        // Use colors only if standard error supports them, because programs read the log of a pod.
        let has_colors = AutoStream::choice(&io::stderr()) != ColorChoice::Never;
        let log = fmt::layer().with_writer(writer).with_ansi(has_colors);
        let log: LogLayer = match self.log_format {
            LogFormat::Text => log.with_filter(filter).boxed(),
            LogFormat::Json => {
                log.json().flatten_event(true).with_span_list(false).with_filter(filter).boxed()
            }
        };
        let layers: Vec<LogLayer> = traces.into_iter().chain([log]).collect();
        Dispatch::new(registry().with(layers))
    }
}

/// Checks a filter. It must begin with a level, because a misspelled one would be the name of a module.
fn filter(text: &str) -> Result<String, String> {
    let level = text.split(',').next().unwrap_or_default();
    level.parse::<LevelFilter>().map_err(|_| "begin with error, warn, info, debug or trace".to_owned())?;
    EnvFilter::builder().parse(text).map_err(|error| error.to_string())?;
    Ok(text.to_owned())
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::sync::Arc;

    use multigres_webhooks::admit::{Admission, Phase, handle};
    use multigres_webhooks::knowledge::lookup::Offline;
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn a_filter_begins_with_a_level() {
        for (text, expected) in [
            ("info", true),
            ("warn,multigres_operator::rollout=debug", true),
            ("inof", false),
            ("multigres_operator=debug", false),
            ("info,multigres_operator=loud", false),
        ] {
            assert_eq!(filter(text).is_ok(), expected, "{text}");
        }
        let args = LogArgs { log_level: "info,kube_client=debug".to_owned(), ..LogArgs::default() };
        let filter = args.filter().to_string();
        assert!(filter.contains("kube_client=debug") && !filter.contains("kube_client=error"), "{filter}");
    }

    /// The log lines of a refusal to delete a protected cluster.
    fn logged(filter: &str) -> Vec<Value> {
        let request = json!({
            "uid": "705ab4f5",
            "kind": { "group": "multigres.com", "version": "v1alpha1", "kind": "MultigresCluster" },
            "resource": { "group": "multigres.com", "version": "v1alpha1", "resource": "multigresclusters" },
            "name": "prod",
            "namespace": "shop",
            "operation": "DELETE",
            "userInfo": { "username": "jane" },
            "oldObject": { "metadata": { "name": "prod" }, "spec": { "deletionProtection": true } },
        });
        let review =
            json!({ "apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "request": request });
        let admission =
            Admission { lookup: Arc::new(Offline), impact: None, operator_user: "operator".to_owned() };
        let file = tempfile::NamedTempFile::new().unwrap();
        let args = LogArgs { log_level: filter.to_owned(), log_format: LogFormat::Json };
        let log = args.dispatch(args.filter(), file.reopen().unwrap(), None);
        tracing::dispatcher::with_default(&log, || {
            handle(Phase::Validate, review.to_string().as_bytes(), &admission).unwrap();
        });
        let text = fs::read_to_string(file.path()).unwrap();
        text.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
    }

    #[test]
    fn a_review_is_logged_once_at_the_debug_level() {
        assert_eq!(logged("info"), Vec::<Value>::new());
        let lines = logged("info,multigres_webhooks=debug");
        assert_eq!(lines.len(), 1, "{lines:#?}");
        let (message, span) = (&lines[0], &lines[0]["span"]);
        assert_eq!((&message["allowed"], &message["rules"]), (&json!(false), &json!("deletion-protection")));
        assert!(message["milliseconds"].as_f64().is_some_and(|taken| taken > 0.0), "{message:#}");
        for (field, expected) in [("uid", "705ab4f5"), ("namespace", "shop"), ("object", "prod")] {
            assert_eq!(span[field], expected, "{message:#}");
        }
    }

    /// Durations, whose debug form is plain text.
    const DURATIONS: [&str; 4] = ["elapsed,", "started.elapsed()", "self.drain", "self.grace"];

    /// `?name` in a macro of tracing logs the debug form of a value.
    #[test]
    fn only_durations_are_logged_with_debug_formatting() {
        crate::sources::each(|name, text| {
            let is_rust = name.rsplit('.').next() == Some("rs");
            for (at, _) in text.match_indices('?').filter(|_| is_rust) {
                let (before, after) = (&text[..at], &text[at + 1..]);
                let is_field = before.ends_with([' ', '(']) && after.starts_with(char::is_lowercase);
                let is_duration = DURATIONS.iter().any(|duration| after.starts_with(duration));
                let line = after.lines().next().unwrap_or_default();
                assert!(!is_field || is_duration, "{name}: implement Display for {line}");
            }
        });
    }
}
