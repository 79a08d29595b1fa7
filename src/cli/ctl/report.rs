//! `report`: collects information about a cluster for support, without the values of Secrets.

mod bundle;

use std::path::PathBuf;
use std::process::ExitCode;

use axum::http::Request;
use k8s_openapi::api::admissionregistration::v1::{
    MutatingWebhookConfiguration, ValidatingWebhookConfiguration,
};
use k8s_openapi::api::coordination::v1::Lease;
use k8s_openapi::api::core::v1::{Event, Pod, Secret};
use k8s_openapi::jiff::Timestamp;
use kube::api::{Api, ApiResource, DynamicObject, ListParams, LogParams};
use kube::core::ObjectList;
use kube::{Client, ResourceExt};
use multigres_crds::kind::Kind;
use multigres_crds::{labels, with_type};
use multigres_webhooks::report::quote;
use serde::Serialize;
use serde_json::Value;

use self::bundle::ReportBundle;
use super::logs::source::{Source, sources};
use super::session::Session;
use super::{INTERRUPTED, print_line, status};
use crate::cli::{Exit, VERSION};
use crate::controllers::workload_kinds;
use crate::leader_election::LEASE;
use crate::{install, signal};

/// Collect the state and the logs of a cluster into a directory
///
/// The directory contains the objects of the cluster, Events, logs and the webhook configurations. It also has the
/// operator's logs, metrics and Lease, and the Events of its namespace. Secrets appear only with their names and
/// labels. Everything that you may not read is listed in missing.txt.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// Name of the cluster
    name: String,
    /// Directory to create. Default: multigres-report-NAME-TIME
    #[arg(short, long, value_name = "DIR")]
    output: Option<PathBuf>,
    /// Namespace of the operator
    #[arg(long, value_name = "NAMESPACE", default_value = install::NAMESPACE)]
    operator_namespace: String,
    /// Number of lines of each log
    #[arg(long, value_name = "LINES", default_value_t = 10_000)]
    tail: u32,
}

/// Folders of a report: the objects around the cluster, and everything about the operator.
const OBJECTS: &str = "objects";
const OPERATOR: &str = "operator";

/// Collects everything. If the user interrupts the command, the directory is removed.
pub async fn run(session: &Session, args: &Args) -> Exit {
    session.cluster(&args.name).await?;
    let time = Timestamp::now().strftime("%Y%m%dT%H%M%S");
    let directory = args.output.clone();
    let directory = directory.unwrap_or_else(|| format!("multigres-report-{}-{time}", args.name).into());
    let mut bundle = ReportBundle::create(&directory)?;
    let interrupted = signal::termination()?;
    tokio::select! {
        collected = collect(session, args, &mut bundle) => collected?,
        () = interrupted => {
            eprintln!("interrupted; nothing was kept");
            return Ok(ExitCode::from(INTERRUPTED));
        }
    }
    print_line(&bundle.finish()?)?;
    Ok(ExitCode::SUCCESS)
}

async fn collect(
    session: &Session,
    Args { name, operator_namespace, tail, .. }: &Args,
    bundle: &mut ReportBundle,
) -> anyhow::Result<()> {
    bundle.text("version.txt", VERSION)?;
    eprintln!("reading the status and the objects");
    bundle.text("status.txt", &status::plain(session, name).await?)?;
    let all = ListParams::default();
    for kind in Kind::ALL {
        let resource = with_type!(kind, K => ApiResource::erase::<K>(&()));
        objects(session, &resource, &all, |object| is_of_cluster(kind, object, name), bundle).await?;
    }
    let labeled = ListParams::default().labels(&format!("{}={name}", labels::CLUSTER));
    for resource in workload_kinds().into_iter().chain([ApiResource::erase::<Pod>(&())]) {
        objects(session, &resource, &labeled, |_| true, bundle).await?;
    }
    objects(session, &ApiResource::erase::<Event>(&()), &all, |_| true, bundle).await?;
    // The API server sends no values of Secrets, because only their metadata is requested.
    let secrets = session.api::<Secret>().list_metadata(&labeled).await;
    listed(secrets, OBJECTS, "Secret", bundle)?;
    let client = || session.client.clone();
    let operators = ListParams::default().fields(&format!("metadata.name={}", install::NAME));
    let webhooks = Api::<MutatingWebhookConfiguration>::all(client()).list(&operators).await;
    listed(webhooks, OBJECTS, "MutatingWebhookConfiguration", bundle)?;
    let webhooks = Api::<ValidatingWebhookConfiguration>::all(client()).list(&operators).await;
    listed(webhooks, OBJECTS, "ValidatingWebhookConfiguration", bundle)?;

    eprintln!("reading the logs");
    let pods = session.api();
    let found = find_pods(&pods, &labeled, "logs", bundle).await;
    logs(&pods, &found, *tail, "logs", bundle).await?;
    eprintln!("asking the operator");
    operator(client(), operator_namespace, *tail, bundle).await
}

/// Adds the logs of the operator's pods, their answers, and the Kubernetes objects about them.
async fn operator(
    client: Client,
    namespace: &str,
    tail: u32,
    bundle: &mut ReportBundle,
) -> anyhow::Result<()> {
    let own = ListParams::default().fields(&format!("metadata.name={LEASE}"));
    let leases = Api::<Lease>::namespaced(client.clone(), namespace).list(&own).await;
    listed(leases, OPERATOR, "Lease", bundle)?;
    let events = Api::<Event>::namespaced(client.clone(), namespace).list(&ListParams::default()).await;
    listed(events, OPERATOR, "Event", bundle)?;
    let pods = Api::namespaced(client.clone(), namespace);
    let labeled = ListParams::default().labels(&format!("{}={}", labels::APP_NAME, install::NAME));
    let found = find_pods(&pods, &labeled, OPERATOR, bundle).await;
    for pod in &found {
        for path in ["metrics", "readyz"] {
            let file = format!("{OPERATOR}/{}.{path}.txt", pod.name_any());
            if let Some(answer) = bundle.permitted(&file, ask(&client, namespace, pod, path).await) {
                bundle.text(&file, &answer)?;
            }
        }
    }
    logs(&pods, &found, tail, OPERATOR, bundle).await
}

/// The answer of an operator's pod, through the API server.
async fn ask(client: &Client, namespace: &str, pod: &Pod, path: &str) -> kube::Result<String> {
    let (name, port) = (pod.name_any(), ops_port(pod));
    let url = format!("/api/v1/namespaces/{namespace}/pods/{name}:{port}/proxy/{path}");
    let request = Request::get(url).body(Vec::new()).map_err(kube::Error::HttpError)?;
    match client.request_text(request).await {
        // A replica that is not ready names the reasons in an error.
        Err(kube::Error::Api(status)) if status.message.starts_with("not ready: ") => Ok(status.message),
        answer => answer,
    }
}

/// Number of the port `ops` of an operator's pod, because the API server does not accept the name of a port here.
fn ops_port(pod: &Pod) -> i32 {
    let containers = pod.spec.iter().flat_map(|spec| &spec.containers);
    let mut ports = containers.flat_map(|container| container.ports.iter().flatten());
    let ops = ports.find(|port| port.name.as_deref() == Some("ops"));
    ops.map_or(install::OPS_PORT.into(), |port| port.container_port)
}

/// True for an object of this API that belongs to the cluster.
fn is_of_cluster(kind: Kind, object: &Value, name: &str) -> bool {
    match kind {
        Kind::Cluster => object["metadata"]["name"] == name,
        Kind::Backup | Kind::Child(_) => object["spec"]["cluster"] == name,
    }
}

/// Adds the objects of a kind that `is_wanted` selects.
async fn objects(
    session: &Session,
    resource: &ApiResource,
    params: &ListParams,
    is_wanted: impl Fn(&Value) -> bool,
    bundle: &mut ReportBundle,
) -> anyhow::Result<()> {
    let api: Api<DynamicObject> = Api::namespaced_with(session.client.clone(), &session.namespace, resource);
    let Some(list) = bundle.permitted(&resource.kind, api.list(params).await) else { return Ok(()) };
    let objects = list.items.iter().map(serde_json::to_value).collect::<Result<Vec<_>, _>>()?;
    bundle.objects(OBJECTS, &resource.kind, objects.into_iter().filter(is_wanted).collect())
}

/// Adds objects that were listed already.
fn listed<K: Clone + Serialize>(
    list: kube::Result<ObjectList<K>>,
    folder: &str,
    kind: &str,
    bundle: &mut ReportBundle,
) -> anyhow::Result<()> {
    let Some(list) = bundle.permitted(&format!("{folder}/{kind}"), list) else { return Ok(()) };
    let objects = list.items.iter().map(serde_json::to_value).collect::<Result<Vec<_>, _>>()?;
    bundle.objects(folder, kind, objects)
}

/// The pods with these labels. If there are none, the report says so.
async fn find_pods(
    pods: &Api<Pod>,
    labels: &ListParams,
    folder: &str,
    bundle: &mut ReportBundle,
) -> Vec<Pod> {
    let Some(found) = bundle.permitted(folder, pods.list(labels).await) else { return Vec::new() };
    if found.items.is_empty() {
        let namespace = pods.namespace().unwrap_or_default();
        bundle.lacks(format!("{folder}: no pod was found in namespace {}", quote(namespace)));
    }
    found.items
}

/// Adds the logs of pods, and those of the previous run if a container was restarted.
async fn logs(
    pods: &Api<Pod>,
    found: &[Pod],
    tail: u32,
    folder: &str,
    bundle: &mut ReportBundle,
) -> anyhow::Result<()> {
    for source in found.iter().flat_map(sources) {
        let Source { pod, container, .. } = &source;
        for previous in [false, true].into_iter().take(if source.was_restarted() { 2 } else { 1 }) {
            let params = LogParams {
                container: Some(container.clone()),
                previous,
                tail_lines: Some(tail.into()),
                timestamps: true,
                ..LogParams::default()
            };
            let file = format!("{folder}/{pod}.{container}{}.log", if previous { ".previous" } else { "" });
            if let Some(log) = bundle.permitted(&file, pods.logs(pod, &params).await) {
                bundle.text(&file, &log)?;
            }
        }
    }
    Ok(())
}
