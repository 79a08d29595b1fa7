//! A database with several shards, and the ways to reach them: the plugin, and a pod with their Secrets.

use std::path::Path;
use std::process::Stdio;
use std::time::Instant;

use anyhow::{Context, ensure};
use k8s_openapi::api::core::v1::Secret;
use kube::ResourceExt;
use kube::api::{Api, ListParams};
use multigres_crds::labels;
use multigres_crds::v1alpha1::{MultigresCluster, READY, ShardAddress, Truth, condition};
use serde_json::{Value, json};
use testbed::Plugin;
use tokio::process::Command;
use tokio::time::timeout;

use super::NAMESPACE;
use crate::bench::{Bench, OPERATOR};
use crate::cluster::{Manifest, PATIENCE, patiently};
use crate::watch::Watch;

pub const POSTGRES: &str = "localhost/multigres/pgctld:v0.1.0";
/// The image of all components except PostgreSQL and etcd.
pub const MULTIGRES: &str = "localhost/multigres/multigres:v0.1.0";
/// Name of the pod in which clients run.
const CLIENT: &str = "client";

pub struct Database<'b> {
    bench: &'b Bench,
    manifest: Manifest,
    /// The shard map in the status.
    shards: Vec<ShardAddress>,
    plugin: Plugin,
    _watch: Watch,
}

impl<'b> Database<'b> {
    /// Applies a manifest, and waits until its cluster is Ready.
    pub async fn ready(bench: &'b Bench, manifest: Manifest) -> anyhow::Result<Self> {
        let watch = Watch::start(&bench.node.client(), &manifest, &bench.report);
        let plugin = Plugin::new("multigres", Path::new(OPERATOR), bench.node.kubeconfig())?;
        let began = Instant::now();
        let output = bench.node.kubectl().run_with_stdin(["apply", "-f", "-"], &manifest.text).await?;
        let printed = output.stdout + &output.stderr;
        bench.report.command(&format!("kubectl apply -f {}", manifest.file), &printed);
        ensure!(output.status.success(), "kubectl apply: {printed}");
        let mut database = Self { bench, manifest, shards: Vec::new(), plugin, _watch: watch };
        database.shards = database.until_ready().await?;
        bench.report.time(&format!("{}: from apply to Ready", database.manifest.cluster), began.elapsed());
        Ok(database)
    }

    /// Waits until the cluster is Ready, and every shard takes writes. Returns the shard map.
    pub async fn until_ready(&self) -> anyhow::Result<Vec<ShardAddress>> {
        let clusters: Api<MultigresCluster> = Api::namespaced(self.bench.node.client(), NAMESPACE);
        patiently(|| async {
            let cluster = clusters.get(self.manifest.cluster).await?;
            let status = cluster.status.context("the cluster has no status")?;
            let ready = condition(&status.conditions, READY).context("the cluster has no condition Ready")?;
            ensure!(ready.status == "True", "the cluster is not Ready: {}", ready.message);
            ensure!(status.observed_generation == cluster.metadata.generation, "the status is outdated");
            let database =
                status.databases.get(self.manifest.database).context("the database has no status")?;
            ensure!(database.serving_writes == Truth::True, "not every shard takes writes");
            Ok(database.shards.clone())
        })
        .await
    }

    /// Table group and key range of each shard in the map.
    pub fn titles(&self) -> Vec<String> {
        self.shards.iter().map(|shard| format!("{}/{}", shard.table_group, shard.key_range)).collect()
    }

    /// Runs a script in which kubectl has the plugin and the namespace, and adds it to the report.
    pub async fn shell(&self, script: &str) -> anyhow::Result<String> {
        let kubectl =
            format!("kubectl() {{ verb=$1; shift; command kubectl \"$verb\" -n {NAMESPACE} \"$@\"; }}");
        let like = self.plugin.command([""; 0])?;
        let mut shell = Command::new("sh");
        shell.args(["-c", &format!("{kubectl}\n{script}")]);
        shell.envs(like.get_envs().filter_map(|(name, value)| Some((name, value?))));
        self.output(shell, script.trim_end()).await
    }

    /// Runs a command of the plugin, and adds it to the report.
    pub async fn plugin(&self, args: &[&str]) -> anyhow::Result<String> {
        let (name, rest) = args.split_first().context("a command has a name")?;
        let command = self.plugin.command([*name, "-n", NAMESPACE].iter().chain(rest))?;
        self.output(command.into(), &format!("kubectl multigres {}", args.join(" "))).await
    }

    async fn output(&self, mut command: Command, shown: &str) -> anyhow::Result<String> {
        let output = timeout(PATIENCE, command.stdin(Stdio::null()).kill_on_drop(true).output()).await;
        let output = output.with_context(|| format!("{shown} does not end"))??;
        let [printed, errors] = [&output.stdout, &output.stderr].map(|bytes| String::from_utf8_lossy(bytes));
        self.bench.report.command(shown, &format!("{printed}{errors}"));
        ensure!(output.status.success(), "{shown}: {printed}{errors}");
        Ok(printed.into_owned())
    }

    /// `kubectl multigres psql` with these options.
    pub async fn psql(&self, options: &[&str]) -> anyhow::Result<String> {
        self.plugin(&[&["psql", self.manifest.cluster], options].concat()).await
    }

    /// The rows of a query on all shards, in the order of the shards.
    pub async fn on_all(&self, sql: &str) -> anyhow::Result<Vec<String>> {
        let options = ["--all-shards", "--", "-Atc", sql];
        let printed = patiently(|| self.psql(&options)).await?;
        Ok(printed.lines().filter(|line| !line.starts_with("-- ")).map(str::to_owned).collect())
    }

    /// Waits until a role has a Secret for each shard, and returns the name of one.
    pub async fn role_secret(&self, role: &str) -> anyhow::Result<String> {
        let secrets: Api<Secret> = Api::namespaced(self.bench.node.client(), NAMESPACE);
        let of_role =
            ListParams::default().labels(&format!("{},{}={role}", self.manifest.selector(), labels::ROLE));
        patiently(|| async {
            let found = secrets.list_metadata(&of_role).await?.items;
            ensure!(found.len() == self.shards.len(), "role {role} has {} Secrets", found.len());
            Ok(found[0].name_any())
        })
        .await
    }

    /// Starts the pod for clients. It has the URIs of each shard, further variables as name, Secret and key, and a
    /// ConfigMap at `/etc/shards`.
    pub async fn start_client(
        &self,
        variables: &[(&str, &str, &str)],
        map: Option<&str>,
    ) -> anyhow::Result<()> {
        let variable = |name: &str, secret: &str, key: &str| json!({"name": name, "valueFrom": {"secretKeyRef": {"name": secret, "key": key}}});
        let uris = self.shards.iter().enumerate();
        let uris = uris.flat_map(|(index, shard)| {
            [("URI", "uri"), ("GATEWAY", "uri_gateway")]
                .map(|(name, key)| variable(&format!("{name}_{index}"), &shard.secret, key))
        });
        let further = variables.iter().map(|(name, secret, key)| variable(name, secret, key));
        let env: Vec<Value> = uris.chain(further).collect();
        let mut spec = json!({
            "containers": [{"name": CLIENT, "image": POSTGRES, "command": ["sleep", "infinity"], "env": env}],
            "terminationGracePeriodSeconds": 0,
        });
        if let Some(map) = map {
            spec["volumes"] = json!([{"name": "shards", "configMap": {"name": map}}]);
            spec["containers"][0]["volumeMounts"] = json!([{"name": "shards", "mountPath": "/etc/shards"}]);
        }
        let pod = json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": CLIENT}, "spec": spec});
        let kubectl = self.bench.node.kubectl();
        kubectl.must_with_stdin(["-n", NAMESPACE, "create", "-f", "-"], &pod.to_string()).await?;
        kubectl
            .must(["-n", NAMESPACE, "wait", "--for=condition=Ready", "pod", CLIENT, "--timeout=4m"])
            .await
            .map(drop)
    }

    /// Runs a command in the pod for clients.
    pub async fn in_client(&self, command: &[&str]) -> anyhow::Result<String> {
        self.bench.node.kubectl().must(["-n", NAMESPACE, "exec", CLIENT, "--"].iter().chain(command)).await
    }

    /// Runs a statement with the Secret of one shard of the map, until it succeeds.
    pub async fn write(&self, shard: usize, sql: &str) -> anyhow::Result<()> {
        let psql = format!("psql \"$URI_{shard}\" -c \"$0\"");
        let command = ["sh", "-c", &psql, sql];
        let printed = patiently(|| self.in_client(&command)).await?;
        let secret = &self.shards[shard].secret;
        self.bench.report.command(&format!("psql \"$uri\" -c \"{sql}\"   # of Secret {secret}"), &printed);
        Ok(())
    }
}
