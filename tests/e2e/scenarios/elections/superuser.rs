//! From revision 7, the poolers have a superuser of their own.

use std::time::Duration;

use anyhow::ensure;
use kube::ResourceExt;
use multigres_planner::logins::POOLER;

use crate::bench::{Bench, delete_namespace, two_cells};
use crate::cluster::Cluster;
use crate::patients::Patients;
use crate::scenarios::rollout::rolled_out;

pub const NAMESPACE: &str = "own-superuser";

pub async fn poolers_have_their_own_superuser(bench: &mut Bench) -> anyhow::Result<()> {
    let (cluster, _) = bench.cluster().await?;
    each_pooler_uses_it(cluster).await
}

pub async fn an_updated_cluster_gets_the_superuser(bench: &mut Bench) -> anyhow::Result<()> {
    let mut manifest = two_cells().within(NAMESPACE);
    manifest.text = manifest.text.replacen("\nspec:\n", "\nspec:\n  workloadRevision: 6\n", 1);
    let mut cluster = Cluster::online(&bench.node, &bench.report, manifest).await?;
    // A revision may also replace the gateways, which wait only for some time until their sessions end.
    let patients = Patients::with_lifetime(cluster.journal.gateway(), Duration::from_secs(20)).await?;
    let what = "an update from revision 6 to 7";
    rolled_out(&mut cluster, what, &[("workloadRevision: 6", "workloadRevision: 7")]).await?;
    patients.finish(&cluster.report, what).await?;
    each_pooler_uses_it(&cluster).await?;
    drop(cluster);
    delete_namespace(&bench.node, NAMESPACE).await
}

async fn each_pooler_uses_it(cluster: &Cluster) -> anyhow::Result<()> {
    const USERS: &str = "select distinct usename from pg_stat_activity where backend_type = 'client backend'";
    for pod in cluster.ready().await?.pods {
        let name = pod.name_any();
        let users = cluster.local_sql(&name, USERS).await?;
        ensure!(users.lines().any(|user| user.trim() == POOLER), "{name} has only sessions of: {users}");
    }
    Ok(())
}
