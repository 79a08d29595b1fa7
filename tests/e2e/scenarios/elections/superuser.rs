//! The poolers have a superuser of their own.

use std::time::Duration;

use anyhow::ensure;
use futures::future::join_all;
use futures::{StreamExt, TryStreamExt, stream};
use kube::ResourceExt;
use multigres_planner::logins::POOLER;
use tokio::time::sleep;

use super::faults::{Trial, Voter};
use crate::bench::Bench;
use crate::cluster::Cluster;

pub async fn poolers_have_their_own_superuser(bench: &mut Bench) -> anyhow::Result<()> {
    let trial = Trial::begin(bench, "clients of postgres fill their pool").await?;
    each_pooler_uses_it(trial.cluster).await?;
    busy_clients_stop_no_heartbeat(&trial).await?;
    trial.end_after(&[]).await
}

/// More clients of `postgres` than its pool has connections wait for a lock.
async fn busy_clients_stop_no_heartbeat(trial: &Trial<'_>) -> anyhow::Result<()> {
    const CLIENTS: usize = 200;
    const BLOCK: &str = "select from pg_advisory_lock(67), pg_sleep(12)";
    const RESULT: &str = "select count(*) from pg_stat_activity where wait_event = 'advisory' \
                          and (select clock_timestamp() - to_timestamp(ts / 1e9) < '5 s' from multigres.heartbeat)";
    let gateway = trial.cluster.journal.gateway();
    let sessions: Vec<_> = stream::iter(0..CLIENTS).then(|_| gateway.connect()).try_collect().await?;
    let wait = async {
        sleep(Duration::from_secs(3)).await;
        join_all(sessions.iter().map(|session| session.batch_execute("select pg_advisory_xact_lock(67)")))
            .await
    };
    let statements = format!("{BLOCK}; {RESULT}");
    let (found, _) = tokio::join!(trial.sql(Voter::Primary, &statements), wait);
    let waiting: usize = found?.parse()?;
    ensure!(
        (1..CLIENTS).contains(&waiting),
        "the pool was not full, or the heartbeat has stopped: {waiting}"
    );
    Ok(())
}

pub async fn each_pooler_uses_it(cluster: &Cluster) -> anyhow::Result<()> {
    const USERS: &str = "select distinct usename from pg_stat_activity where backend_type = 'client backend'";
    for pod in cluster.ready().await?.pods {
        let name = pod.name_any();
        let users = cluster.local_sql(&name, USERS).await?;
        ensure!(users.lines().any(|user| user.trim() == POOLER), "{name} has only sessions of: {users}");
    }
    Ok(())
}
