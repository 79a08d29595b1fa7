//! The test bench that all scenarios share: a node with the operator, and the cluster that most of them use.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;
use std::time::Instant;
use std::{fs, io};

use anyhow::{Context, ensure};
use k8s_openapi::api::apps::v1::Deployment;
use k8s_openapi::api::core::v1::{Namespace, Pod};
use kube::ResourceExt;
use kube::api::{Api, DeleteParams, ListParams};
use kube::runtime::conditions::is_deleted;
use kube::runtime::wait::await_condition;
use serde_json::Value;
use testbed::evidence::Evidence;
use testbed::{Image, Kubectl, Node, NodeOptions, Worker};
use tokio::time::{sleep, timeout};

use crate::cluster::{Cluster, INTERVAL, Manifest, PATIENCE, POSTGRES_LOG, is_ready};
use crate::exits::Exits;
use crate::report::Report;
use crate::scenarios;
use crate::scenarios::upgrade::{earlier_build, earlier_build_knows, output};

/// The binary under test.
pub const OPERATOR: &str = env!("CARGO_BIN_EXE_multigres-operator");
pub const OPERATOR_NAMESPACE: &str = "multigres-system";
pub const OPERATOR_IMAGE: &str = "localhost/multigres/multigres-operator:dev";
/// Keeps the primary where a scenario has left it.
pub const STAYS: &str = "primaryPreference: {afterSeconds: 86400}";
/// Heading of the bench's start in the report.
const TITLE: &str = "A node and the operator";

/// The logs of all benches of this run, which `tests/conduct/` reads. Opening it removes those of the last run.
static EVIDENCE: LazyLock<Evidence> = LazyLock::new(|| {
    Evidence::of(Path::new(concat!(env!("CARGO_TARGET_TMPDIR"), "/evidence")), "e2e").unwrap()
});

pub struct Bench {
    // Fields are dropped in this order.
    cluster: Option<Cluster>,
    pub node: Node,
    pub report: Report,
    pub exits: Exits,
    /// Number of clusters in a row that did not come online.
    failures: usize,
}

impl Bench {
    /// A node with the operator, installed from its own manifests.
    pub async fn start(report: Report, options: NodeOptions) -> anyhow::Result<Self> {
        report.begin(TITLE);
        let began = Instant::now();
        let operator = earlier_build().unwrap_or_else(|| PathBuf::from(OPERATOR));
        let mut images = options.images.clone();
        images.extend([Image::operator(operator.clone()), Image::versitygw()]);
        images.extend(wants_postgresql("18").then(|| Image::postgres_18("18")));
        images.extend(wants_postgresql("19").then(Image::pgctld_19));
        let audit_log = Some(EVIDENCE.log("audit"));
        let crds = serde_saphyr::from_multiple::<Value>(&output(&operator, &["crds"])?)?;
        let crds = crds.into_iter().map(serde_json::from_value).collect::<Result<_, _>>()?;
        let domains = vec![(scenarios::proposal::DOMAIN.to_owned(), scenarios::external::ETCD.to_owned())];
        let options = NodeOptions { images, crds, audit_log, domains, ..options };
        let node = Node::start(options).await?;
        let values: &[&str] =
            if earlier_build().is_some() { &[] } else { &["--values", testbed::CHANGE_OWNERS] };
        let manifests = output(&operator, &[&["manifests", "--image", OPERATOR_IMAGE], values].concat())?;
        node.kubectl().must_with_stdin(["apply", "-f", "-"], &manifests).await?;
        report.command("multigres-operator manifests | kubectl apply -f -", "");
        let exits = Exits::watch(node.client());
        let bench = Self { cluster: None, node, report, exits, failures: 0 };
        if let Err(error) = operator_is_scaled(&bench.node).await {
            bench.diagnose().await?;
            return Err(error);
        }
        bench.report.time("A node and the operator on it", began.elapsed());
        Ok(bench)
    }

    /// The cluster that most scenarios use, once it is Ready.
    pub async fn cluster(&mut self) -> anyhow::Result<(&mut Cluster, &mut Node)> {
        if self.cluster.is_none() {
            ensure!(self.failures < 2, "no cluster came online before");
            self.failures += 1;
            let cluster = Cluster::online(&self.node, &self.report, two_cells()).await?;
            self.failures = 0;
            self.cluster = Some(cluster);
        }
        let cluster = self.cluster.as_mut().context("it was just made")?;
        cluster.settled().await?;
        Ok((cluster, &mut self.node))
    }

    /// Removes the cluster after a failure, because its state is unknown. The next scenario gets a new one.
    pub async fn discard_cluster(&mut self) -> anyhow::Result<()> {
        self.cluster = None;
        let running = ["-n", "multigres-system", "scale", "deployment/multigres-operator", "--replicas=2"];
        self.node.kubectl().must(running).await?;
        operator_is_scaled(&self.node).await?;
        for namespace in scenarios::namespaces() {
            // Kubernetes waits for a minute if pods remain, and nothing needs them to end in order.
            let kubectl = self.node.kubectl();
            if Api::<Namespace>::all(self.node.client()).get_opt(namespace).await?.is_some() {
                end_protection(&self.node, namespace).await?;
                kubectl
                    .must(["delete", "namespace", namespace, "--wait=false", "--ignore-not-found"])
                    .await?;
                kubectl.must(["-n", namespace, "delete", "pods", "--all", "--now", "--wait=false"]).await?;
            }
            delete_namespace(&self.node, namespace).await?;
        }
        Ok(())
    }

    /// Saves the logs of all pods for the checks in `tests/conduct/`, because they are deleted with the node.
    pub fn keep_logs(&self) -> io::Result<()> {
        let nodes = self.node.workers().iter().map(Worker::dir).chain([self.node.control_plane().dir()]);
        let pods = nodes.map(|node| files(&node.join("logs/pods"))).collect::<io::Result<Vec<_>>>()?;
        for pod in pods.concat() {
            let name = pod.file_name().unwrap_or_default().to_string_lossy();
            let writer =
                if name.starts_with(&format!("{OPERATOR_NAMESPACE}_")) { "operator" } else { "component" };
            match Self::keep_logs_of(&pod, writer) {
                // The kubelet removes the logs of deleted pods at any time.
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                kept => kept?,
            }
        }
        Ok(())
    }

    fn keep_logs_of(pod: &Path, writer: &str) -> io::Result<()> {
        for container in files(pod)? {
            // Older parts of a long log are compressed.
            for log in files(&container)?.iter().filter(|log| log.extension() == Some("log".as_ref())) {
                fs::copy(log, EVIDENCE.log(writer))?;
            }
        }
        Ok(())
    }

    /// Prints the state of the cluster after a failure. It is too long for the report.
    pub async fn diagnose(&self) -> anyhow::Result<()> {
        let kubectl = self.node.kubectl();
        for look in [
            &["describe", "nodes"][..],
            &["get", "pods,deployments,statefulsets", "-A"],
            &["get", "multigrescluster,multishard,toposerver,multigresbackup", "-A", "-o", "yaml"],
            &[
                "-n",
                OPERATOR_NAMESPACE,
                "logs",
                "-l",
                "app.kubernetes.io/name=multigres-operator",
                "--tail=100",
            ],
        ] {
            show(&kubectl, look).await?;
        }
        for namespace in scenarios::namespaces() {
            diagnose_database(&kubectl, namespace).await?;
        }
        let mut ps = Command::new("ps");
        ps.args(["axf", "--width=200", "-o", "pid,stat,wchan:20,etime,time,args"]);
        eprintln!("$ ps\n{}", self.node.exec(&ps).await.unwrap_or_else(|error| format!("{error:#}")));
        Ok(())
    }
}

fn files(directory: &Path) -> io::Result<Vec<PathBuf>> {
    fs::read_dir(directory)?.map(|entry| Ok(entry?.path())).collect()
}

async fn diagnose_database(kubectl: &Kubectl, namespace: &str) -> anyhow::Result<()> {
    let components = "multigres.com/component in (multiorch, unitorch, multipooler)";
    let logs = [
        "-n",
        namespace,
        "logs",
        "-l",
        components,
        "--all-containers",
        "--prefix",
        "--ignore-errors",
        "--tail=150",
    ];
    show(kubectl, &logs).await?;
    // These logs are on the volumes.
    let tail = format!("tail -n 60 {POSTGRES_LOG}; tail -n 15 /data/tasks/*/log");
    let poolers = ["-n", namespace, "get", "pods", "-l", "multigres.com/component=multipooler", "-o", "name"];
    for pod in kubectl.run(poolers).await?.stdout.lines() {
        let log = ["-n", namespace, "exec", pod, "-c", "multipooler", "--", "sh", "-c", &tail];
        show(kubectl, &log).await?;
    }
    Ok(())
}

async fn show(kubectl: &Kubectl, look: &[&str]) -> anyhow::Result<()> {
    let output = kubectl.run(look).await?;
    eprintln!("$ kubectl {}\n{}{}", look.join(" "), output.stdout, output.stderr);
    Ok(())
}

/// Waits until the operator has the desired number of replicas, and no terminating pod.
pub async fn operator_is_scaled(node: &Node) -> anyhow::Result<()> {
    let deployments: Api<Deployment> = Api::namespaced(node.client(), OPERATOR_NAMESPACE);
    let pods: Api<Pod> = Api::namespaced(node.client(), OPERATOR_NAMESPACE);
    let scaled = async {
        loop {
            let wanted = deployments.get("multigres-operator").await?.spec.and_then(|spec| spec.replicas);
            let pods = pods.list(&ListParams::default()).await?.items;
            if usize::try_from(wanted.unwrap_or(1))? == pods.len() && pods.iter().all(is_ready) {
                return anyhow::Ok(());
            }
            sleep(INTERVAL).await;
        }
    };
    timeout(PATIENCE, scaled).await.context("the operator does not run as it should")?
}

/// The addresses of the operator's replicas, as a set for `nft`.
pub async fn operator_addresses(node: &Node) -> anyhow::Result<String> {
    let get = ["-n", OPERATOR_NAMESPACE, "get", "pods", "-o", "jsonpath={.items[*].status.podIP}"];
    let addresses = node.kubectl().must(get).await?;
    Ok(format!("{{ {} }}", addresses.trim().replace(' ', ", ")))
}

/// Lets a namespace be deleted, although a cluster in it may have `deletionProtection`.
async fn end_protection(node: &Node, name: &str) -> anyhow::Result<()> {
    let kubectl = node.kubectl();
    let protected = ["-n", name, "get", "mgc", "-o", "jsonpath={.items[*].spec.deletionProtection}"];
    if kubectl.must(protected).await?.contains("true") {
        kubectl.must(["label", "--overwrite", "namespace", name, "multigres.com/admission=disabled"]).await?;
        // The API server reads the labels from a cache.
        while !kubectl.run(["delete", "namespace", name, "--dry-run=server"]).await?.status.success() {
            tokio::time::sleep(std::time::Duration::from_millis(200)).await;
        }
    }
    Ok(())
}

pub async fn delete_namespace(node: &Node, name: &str) -> anyhow::Result<()> {
    let namespaces: Api<Namespace> = Api::all(node.client());
    if let Some(namespace) = namespaces.get_opt(name).await? {
        end_protection(node, name).await?;
        namespaces.delete(name, &DeleteParams::default()).await?;
        let uid = namespace.uid().context("namespaces have uids")?;
        await_condition(namespaces, name, is_deleted(&uid)).await?;
    }
    Ok(())
}

fn wants_postgresql(major: &str) -> bool {
    std::env::var("POSTGRES").is_ok_and(|wanted| wanted == major)
}

/// With `POSTGRES=18` or `POSTGRES=19`, gives a manifest that version.
pub fn with_wanted_postgresql(manifest: &str) -> String {
    if wants_postgresql("19") {
        let usual = r#"postgres: "localhost/multigres/pgctld:v0.1.0", multiPooler: "localhost/multigres/multigres:v0.1.0""#;
        return manifest
            .replace(usual, &usual.replace("/multigres:", "/pgctld:").replace("v0.1.0", "v0.1.0-pg19"));
    }
    let own = if wants_postgresql("18") { "\"postgres:18\", pgctld: " } else { "" };
    manifest.replace("images: {postgres: ", &format!("images: {{postgres: {own}"))
}

/// Lets the instances mount their backup volume, so that standbys take backups, and scenarios can damage these.
pub const SHARED_BACKUPS: &str = "    backupServer: false\n";

/// The sample with two cells, with data on volumes of limited size.
pub fn two_cells() -> Manifest {
    let text = with_wanted_postgresql(include_str!("../samples/two-cells.yaml"));
    let claim = "{accessModes: [ReadWriteOnce], resources: {requests: {storage: 2Gi}}}";
    let limited =
        "{accessModes: [ReadWriteOnce], storageClassName: limited, resources: {requests: {storage: 1000Mi}}}";
    let known = |line: &'static str, field: &str| if earlier_build_knows(field) { line } else { "" };
    let stays = known(STAYS, "afterSeconds");
    let text = in_databases(&text, known(SHARED_BACKUPS, "backupServer"));
    Manifest {
        file: "two-cells.yaml",
        namespace: "multigres",
        cluster: "two-cells",
        database: "users_db",
        text: text
            .replace(claim, limited)
            .replace("        pools:\n", &format!("        {stays}\n        pools:\n")),
        password: None,
    }
}

/// Adds a line to the section `databases` of a sample.
pub fn in_databases(manifest: &str, line: &str) -> String {
    const TEMPLATES: &str = "    templates:\n    - name: ";
    manifest.replace(TEMPLATES, &format!("{line}{TEMPLATES}"))
}
