//! The creation of a cluster, and the correctness of its status.

use anyhow::{Context, ensure};

use crate::bench::{Bench, delete_namespace, two_cells};
use crate::cluster::{Cluster, Seen};
use crate::episode::Episode;

/// Runs the programs of pgctld's checks as pgctld finds them, while Perl cannot start. Debian's wrappers would keep a
/// quarter of a core busy in each instance.
const WITHOUT_PERL: &str =
    "export PATH=/agent/postgres:$PATH PERL5OPT=-Mabsent; pg_isready -h /data/pg_sockets && psql --version";

/// A cluster comes online after one `kubectl apply`, and the status never reports that writes are served before
/// they are.
pub async fn a_cluster_comes_online_after_one_apply(bench: &mut Bench) -> anyhow::Result<()> {
    let (cluster, _) = bench.cluster().await?;
    cluster.show(&["get", "multigres"]).await?;
    let seen = cluster.until("the database is known to have data", Seen::is_initialized).await?;
    let pod = seen.standby().context("there is a standby")?;
    cluster.psql(&pod, "create table users (id int primary key, name text)").await?;
    cluster.psql(&pod, "insert into users values (1, 'Ada')").await?;
    let users = cluster.psql(&pod, "select * from users").await?;
    ensure!(users.contains("Ada"), "{users}");
    cluster.show(&["get", "secret,pdb,pvc", "-o", "name"]).await?;
    cluster.shell_beside_postgres(&pod, WITHOUT_PERL).await.context("pgctld's checks need Perl")?;
    let log = cluster.kubectl(&["logs", &pod]).await?;
    ensure!(log.contains("database system is ready"), "kubectl logs does not show PostgreSQL: {log}");

    let labeled = ["get", "pods", "-l", "multigres.com/instance-role=primary", "-o", "name"];
    let primary = cluster.show(&labeled).await?;
    ensure!(primary.trim().strip_prefix("pod/") == seen.primary(), "the label is on {primary}");

    let episode = Episode::begin(cluster, "the same manifest applied again").disrupting_none();
    let applied = cluster.apply_again().await?;
    let unchanged = format!("multigrescluster.multigres.com/{} unchanged", cluster.manifest.cluster);
    ensure!(applied.trim() == unchanged, "the same manifest changes something: {applied}");
    episode.end(cluster).await
}

/// Poolers of an unknown version create the first backup themselves. Their tables equal those that the agent creates.
pub async fn the_agent_creates_the_tables_of_the_poolers(bench: &mut Bench) -> anyhow::Result<()> {
    const NAMESPACE: &str = "own-tables";
    let tables = async |cluster: &Cluster| {
        let primary = cluster.see().await?.primary().context("there is a primary")?.to_owned();
        cluster.local_sql(&primary, include_str!("online.sql")).await
    };
    let of_agent = tables(bench.cluster().await?.0).await?;
    let mut manifest = two_cells().within(NAMESPACE);
    manifest.text = manifest.text.replace("multigres:v0.1.0", "multigres:v0.1.0-b");
    let of_poolers = tables(&Cluster::online(&bench.node, &bench.report, manifest).await?).await?;
    ensure!(
        of_agent.contains("rule_history") && of_agent == of_poolers,
        "{of_agent}\ndiffers from\n{of_poolers}"
    );
    delete_namespace(&bench.node, NAMESPACE).await
}

/// In all scenarios, no status was wrong for longer than the interval in which the operator observes the poolers.
pub async fn the_status_was_always_correct(bench: &mut Bench) -> anyhow::Result<()> {
    let status_errors = bench.report.status_errors();
    ensure!(status_errors.is_empty(), "{}", status_errors.join("; "));
    Ok(())
}
