//! The creation of a cluster, and the correctness of its status.

use anyhow::{Context, ensure};

use crate::bench::Bench;
use crate::cluster::Seen;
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

    let episode = Episode::begin(cluster, "the same manifest applied again").disrupting_none();
    let applied = cluster.apply_again().await?;
    let unchanged = format!("multigrescluster.multigres.com/{} unchanged", cluster.manifest.cluster);
    ensure!(applied.trim() == unchanged, "the same manifest changes something: {applied}");
    episode.end(cluster).await
}

/// In all scenarios, no status was wrong for longer than the interval in which the operator observes the poolers.
pub async fn the_status_was_always_correct(bench: &mut Bench) -> anyhow::Result<()> {
    let status_errors = bench.report.status_errors();
    ensure!(status_errors.is_empty(), "{}", status_errors.join("; "));
    Ok(())
}
