//! The tutorial and the everyday tasks, with the manifests and the commands of their pages.

use std::fs;
use std::path::Path;
use std::process::Stdio;

use anyhow::{Context, ensure};
use testbed::Plugin;
use tokio::process::Command;

use super::disasters::{KEY, NAMESPACE, lose_namespace, prepare, with_bucket};
use super::versions::{BUCKET, quiet};
use crate::bench::Bench;
use crate::cluster::{Cluster, Manifest, create_namespace, patiently};

const DATABASE: &str = "        instances: 3\n";
const SLOW: &str = "select pg_sleep(1)";

/// The first block of a page that has some text.
fn block(page: &str, text: &str) -> anyhow::Result<String> {
    let content = fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join(page))?;
    let found = content.split("```").skip(1).step_by(2).find(|block| block.contains(text));
    let (_, lines) =
        found.and_then(|it| it.split_once('\n')).with_context(|| format!("{page} lacks {text}"))?;
    Ok(lines.to_owned())
}

/// A manifest of the manual that fits the node and its bucket, with more lines in its database.
fn manifest(text: &str, more: &str) -> Manifest {
    let lines =
        text.split_inclusive('\n').filter(|line| !line.contains("growUpTo") && !line.contains("resources"));
    let text = String::from_iter(lines)
        .replace("metadata:\n", &format!("metadata:\n  namespace: {NAMESPACE}\n"))
        .replace("100Gi", "10Gi")
        .replace(
            "{bucket: demo-backups, region: eu-central-1, credentialsSecretRef: {name: demo-backups}}",
            BUCKET,
        )
        .replace(
            DATABASE,
            &format!("{DATABASE}        resources: {{requests: {{cpu: 20m, memory: 256Mi}}}}\n{more}"),
        );
    Manifest {
        file: "demo.yaml",
        namespace: NAMESPACE,
        cluster: "demo",
        database: "app",
        text,
        password: None,
    }
}

/// Runs commands as a user whose context has the cluster's namespace.
async fn shell(cluster: &Cluster, plugin: &Plugin, script: &str) -> anyhow::Result<String> {
    let context =
        "cp $KUBECONFIG config; export KUBECONFIG=$PWD/config; kubectl config set-context --current";
    let mut shell = Command::new("sh");
    shell.args(["-ec", &format!("{context} --namespace={NAMESPACE} >/dev/null\n{script}")]);
    shell.envs(plugin.command(["status"])?.get_envs().filter_map(|(name, value)| Some((name, value?))));
    let output = shell.current_dir(plugin.directory()).stdin(Stdio::null()).output().await?;
    let [printed, errors] = [&output.stdout, &output.stderr].map(|bytes| String::from_utf8_lossy(bytes));
    cluster.report.command(script.trim(), &format!("{printed}{errors}"));
    ensure!(output.status.success(), "{script}: {errors}");
    Ok(printed.into_owned())
}

async fn apply(cluster: &mut Cluster, plugin: &Plugin, manifest: Manifest) -> anyhow::Result<()> {
    fs::write(plugin.directory().join(manifest.file), &manifest.text)?;
    cluster.manifest = manifest;
    shell(cluster, plugin, &block("docs/tutorial.md", "--dry-run")?).await.map(drop)
}

pub async fn the_tutorial_leads_to_a_cluster_that_can_be_rebuilt(bench: &mut Bench) -> anyhow::Result<()> {
    with_bucket(bench).await?;
    prepare(&bench.node, NAMESPACE, KEY).await?;
    let program = Path::new(env!("CARGO_BIN_EXE_multigres-operator"));
    let plugin = Plugin::new("multigres", program, bench.node.kubeconfig())?;
    let (step, search) = (|text| block("docs/tutorial.md", text), |text| block("docs/monitoring.md", text));
    let mut cluster = quiet(bench, manifest(&block("README.md", "MultigresCluster")?, "")).await?;

    let logged = search("log_min_duration_statement")?;
    let mut more = format!("        {logged}        extensions: [{{name: pg_stat_statements}}]\n");
    let first = step("MultigresCluster")?;
    apply(&mut cluster, &plugin, manifest(&first, &more)).await?;
    shell(&cluster, &plugin, &format!("kubectl multigres psql demo -- -c '{SLOW}'")).await?;
    let in_log = search("grep duration")?;
    let log = patiently(|| shell(&cluster, &plugin, &in_log)).await?;
    ensure!(log.contains(SLOW), "{log}");
    let top = shell(&cluster, &plugin, &search("pg_stat_statements")?).await?;
    ensure!(
        top.contains("pg_sleep") && !top.contains("heartbeat") && !top.contains("pg_is_in_recovery"),
        "{top}"
    );

    let bucket = step("s3:")?.replace('\n', "\n  ");
    apply(&mut cluster, &plugin, manifest(&format!("{first}  {}\n", bucket.trim_end()), &more)).await?;
    let drill = shell(&cluster, &plugin, &step("multigres drill")?).await?;
    ensure!(drill.contains("restored and verified"), "{drill}");
    let last = step("ifExists")?;
    apply(&mut cluster, &plugin, manifest(&last, &more)).await?;

    let printed = shell(&cluster, &plugin, &step("multigres restore")?).await?;
    ensure!(printed.contains("(1 row)"), "{printed}");
    let added = printed.lines().skip_while(|line| !line.starts_with("dataVersion: "));
    more.extend(added.take_while(|line| !line.is_empty()).flat_map(|line| ["        ", line, "\n"]));
    apply(&mut cluster, &plugin, manifest(&last, &more)).await?;

    cluster.change(&[("deletionProtection: true", "deletionProtection: false")]).await?;
    drop(cluster);
    patiently(|| lose_namespace(&bench.node)).await?;
    prepare(&bench.node, NAMESPACE, KEY).await?;
    let cluster = quiet(bench, manifest(&last, &more)).await?;
    let rows =
        shell(&cluster, &plugin, "kubectl multigres psql demo -- -Atc 'select count(*) from kept'").await?;
    ensure!(rows.trim() == "1", "{rows}");
    Ok(())
}

/// The first code within a sentence of a page that has some text.
fn inline(page: &str, text: &str) -> anyhow::Result<String> {
    let content = fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join(page))?;
    let mut code = content.split("```").step_by(2).flat_map(|prose| prose.split('`').skip(1).step_by(2));
    code.find(|code| code.contains(text)).map(str::to_owned).with_context(|| format!("{page} lacks {text}"))
}

/// Staging is refreshed, and its source is upgraded and hibernates.
pub async fn the_tasks_work_as_their_pages_say(bench: &mut Bench) -> anyhow::Result<()> {
    create_namespace(&bench.node, NAMESPACE).await?;
    let program = Path::new(env!("CARGO_BIN_EXE_multigres-operator"));
    let plugin = Plugin::new("multigres", program, bench.node.kubeconfig())?;
    let readme = block("README.md", "MultigresCluster")?;
    let with = |lines: &str| {
        let more = String::from_iter(lines.lines().flat_map(|line| ["        ", line, "\n"]));
        let manifest = manifest(&readme, &more);
        Manifest { text: manifest.text.replace("instances: 3", "instances: 1"), ..manifest }
    };
    let mut cluster = quiet(bench, with("")).await?;
    let sql = async |cluster: &Cluster, name: &str, statement: &str| {
        let command = format!("kubectl multigres psql {name} -- -Atc \"{statement}\"");
        anyhow::Ok(shell(cluster, &plugin, &command).await?.trim().to_owned())
    };
    let wait = |condition: &str, name: &str| {
        format!("kubectl wait --for=condition={condition} multigrescluster/{name} --timeout=10m")
    };
    sql(&cluster, "demo", "create table kept as select 1 as n").await?;

    let source = inline("docs/restore.md", "restoreFrom: {cluster")?;
    fs::write(plugin.directory().join("copy.yaml"), with(&source).text.replace("name: demo", "name: copy"))?;
    shell(&cluster, &plugin, &format!("kubectl apply -f copy.yaml\n{}", wait("Ready", "copy"))).await?;
    sql(&cluster, "demo", "insert into kept values (2)").await?;
    let refresh = inline("docs/restore.md", "multigres restore CLUSTER")?.replace("CLUSTER", "copy");
    shell(&cluster, &plugin, &format!("{refresh}\n{}", wait("Ready", "copy"))).await?;
    ensure!(sql(&cluster, "copy", "select sum(n) from kept").await? == "3", "the copy is not fresh");
    shell(&cluster, &plugin, "kubectl delete -f copy.yaml").await?;

    let upgrade = block("docs/postgresql-upgrades.md", "dataVersion")?.replace(":18.7", ":18");
    apply(&mut cluster, &plugin, with(&upgrade)).await?;
    ensure!(sql(&cluster, "demo", "show server_version").await?.starts_with("18."), "it is not upgraded");

    let asleep = format!("{}  {}", with(&upgrade).text, block("docs/scaling.md", "hibernated")?);
    fs::write(plugin.directory().join("demo.yaml"), asleep)?;
    shell(&cluster, &plugin, &format!("kubectl apply -f demo.yaml\n{}", wait("Hibernated", "demo"))).await?;
    ensure!(cluster.see().await?.pods.is_empty(), "an instance still runs");
    apply(&mut cluster, &plugin, with(&upgrade)).await?;
    ensure!(sql(&cluster, "demo", "select sum(n) from kept").await? == "3", "rows are lost");
    Ok(())
}
