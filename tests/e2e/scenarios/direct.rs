//! Clients that connect to PostgreSQL itself, through the Services in their Secret.

use std::collections::BTreeSet;

use anyhow::{Context, ensure};
use futures::future::try_join_all;
use kube::ResourceExt;
use multigres_crds::v1alpha1::MultigresBackupStatus;
use serde_json::json;
use testbed::Node;
use tokio_postgres::Client;

use super::backups::{ended, request};
use super::failover::{fail_over, without_pod};
use super::failures::scale_operator;
use super::handover::switch_in_turns;
use super::logins::written;
use super::sizing::median;
use crate::bench::Bench;
use crate::cluster::{Cluster, PATIENCE, POSTGRES, patiently};
use crate::connection::Connection;
use crate::episode::Episode;
use crate::journal::{Gateway, Journal};
use crate::soak;

const OWNER: &str = "application";

/// The Secret of a role with the access `owner`, which this adds to the manifest.
pub async fn owner(cluster: &mut Cluster) -> anyhow::Result<Connection> {
    const POOLS: &str = "        pools:\n";
    let roles = format!("        roles: [{{name: {OWNER}, access: owner}}]\n");
    cluster.manifest.text = cluster.manifest.text.replace(&roles, "");
    cluster.change(&[(POOLS, &(roles + POOLS))]).await?;
    cluster
        .until("the role can log in", |seen| seen.shard_status().roles.iter().any(|role| role == OWNER))
        .await?;
    Connection::of_role(cluster.client(), &cluster.manifest, OWNER).await
}

/// The owner's login at a Service.
pub async fn login(
    cluster: &Cluster,
    node: &Node,
    secret: &Connection,
    service: &str,
) -> anyhow::Result<Gateway> {
    let port = node.forward_service(cluster.manifest.namespace, service, POSTGRES).await?;
    Ok(Gateway::new(port, cluster.manifest.database, secret.keys["password"].clone()).of(OWNER, "direct"))
}

/// Both Services have a certificate that the Secret verifies. Reads go to each standby, and to none that lags.
pub async fn the_services_lead_to_their_instances(bench: &mut Bench) -> anyhow::Result<()> {
    const ASK: &str = r#"echo "$1" >/dev/shm/ca.crt
        for _ in $(seq 8); do
            psql -XAt "$0?sslmode=verify-full&sslrootcert=/dev/shm/ca.crt" -c 'select inet_server_addr()'
        done"#;
    let (cluster, _) = bench.cluster().await?;
    let (keys, seen) = (owner(cluster).await?.keys, cluster.settled().await?);
    let primary = seen.primary().context("nobody leads")?;
    let standbys: Vec<String> =
        seen.pods.iter().map(ResourceExt::name_any).filter(|pod| pod != primary).collect();
    let answers = async |key: &str, pods: &[String]| {
        // Not every network lets a pod reach itself through a Service.
        let client = if key == "uri" { standbys[0].as_str() } else { primary };
        let found = cluster.exec(client, &["sh", "-ec", ASK, &keys[key], &keys["ca.crt"]]).await?;
        let wanted: BTreeSet<_> =
            pods.iter().filter_map(|pod| seen.pod(pod)?.status.as_ref()?.pod_ip.as_deref()).collect();
        ensure!(
            found.lines().collect::<BTreeSet<_>>() == wanted,
            "{key} leads to {found:?}, not to {wanted:?}"
        );
        Ok(())
    };
    answers("uri", &[primary.to_owned()]).await?;
    patiently(|| answers("uri_ro", &standbys)).await?;
    cluster.local_sql(&standbys[0], "select pg_wal_replay_pause()").await?;
    let label = multigres_crds::labels::SERVES_READS;
    cluster
        .until("it lags", |seen| seen.pod(&standbys[0]).is_some_and(|pod| !pod.labels().contains_key(label)))
        .await?;
    patiently(|| answers("uri_ro", &standbys[1..])).await?;
    cluster.local_sql(&standbys[0], "select pg_wal_replay_resume()").await?;
    patiently(|| answers("uri_ro", &standbys)).await
}

/// Clients hold all connections that they can get on each instance. Backups and a failover still work.
pub async fn full_instances_stop_no_failover(bench: &mut Bench) -> anyhow::Result<()> {
    let (cluster, node) = bench.cluster().await?;
    let (secret, seen) = (owner(cluster).await?, cluster.settled().await?);
    let episode = Episode::begin(cluster, "a failover while clients hold all connections");
    let fills =
        seen.pods.iter().map(async |pod| fill(login(cluster, node, &secret, &pod.name_any()).await?).await);
    let sessions = try_join_all(fills).await?;
    let counts: Vec<usize> = sessions.iter().map(Vec::len).collect();
    cluster.report.note(&format!("sessions of each instance: {counts:?}"));
    ensure!(counts.iter().all(|count| (100..=180).contains(count)), "{counts:?}");
    let superuser = Connection::made(cluster.client(), &cluster.manifest).await?;
    let fills = seen.pods.iter().map(async |pod| {
        fill(login(cluster, node, &superuser, &pod.name_any()).await?.of("postgres", "direct")).await
    });
    let reserves = try_join_all(fills).await?;
    let is_freed = |sessions: &Vec<Client>| sessions.iter().any(Client::is_closed);
    cluster.until("the superuser's clients have left the reserve", |_| reserves.iter().all(is_freed)).await?;
    ensure!(!sessions.iter().any(is_freed), "sessions of the role were ended");
    let backup = ended(cluster, &request(cluster, "while-full", json!({"type": "full"})).await?).await?;
    ensure!(backup.status.as_ref().is_some_and(MultigresBackupStatus::is_complete), "{backup:?}");
    fail_over(cluster).await?;
    episode.end(cluster).await
}

/// The Service stays where it is without an operator, so it leads to a standby after a failover. The next operator moves
/// it, and ends the sessions that cannot write.
pub async fn no_session_stays_on_a_former_primary(bench: &mut Bench) -> anyhow::Result<()> {
    let (cluster, node) = bench.cluster().await?;
    let (secret, seen) = (owner(cluster).await?, cluster.settled().await?);
    let former = seen.primary().context("nobody leads")?;
    let login = login(cluster, node, &secret, &secret.own_service()).await?;
    scale_operator(node, &cluster.report, 0).await?;
    without_pod(cluster, former, cluster.advance(20)).await?;
    let stray = patiently(|| async {
        let session = login.connect().await?;
        session.query_one("select from pg_stat_wal_receiver", &[]).await?;
        Ok(session)
    });
    let stray = stray.await?;
    scale_operator(node, &cluster.report, 2).await?;
    cluster.until("the session on the standby has ended", |_| stray.is_closed()).await?;
    Ok(login.within(PATIENCE).connect().await?.batch_execute("select pg_current_xact_id()").await?)
}

/// Opens sessions until PostgreSQL has no more for this role.
async fn fill(login: Gateway) -> anyhow::Result<Vec<Client>> {
    let (login, mut sessions) = (login.within(PATIENCE), Vec::new());
    loop {
        match login.connect().await {
            Ok(session) => sessions.push(session),
            Err(error)
                if ["connection slots", "too many clients"]
                    .iter()
                    .any(|full| format!("{error:#}").contains(full)) =>
            {
                return Ok(sessions);
            }
            Err(error) => return Err(error),
        }
    }
}

/// A benchmark, in turns: the Secret against the pod's own address, and its pause in a handover against that of a gateway.
pub async fn the_secret_is_measured(bench: &mut Bench) -> anyhow::Result<()> {
    let (cluster, node) = bench.cluster().await?;
    let (secret, rounds) = (owner(cluster).await?, soak::repeats().max(5));
    let direct = Journal::start(login(cluster, node, &secret, &secret.own_service()).await?);
    let mut ratios = Vec::new();
    written(cluster, &direct).await?;
    for _ in 0..rounds {
        let journals = [&direct, &cluster.journal];
        journals.into_iter().for_each(Journal::mark);
        switch_in_turns(cluster, 1).await?;
        written(cluster, &direct).await?;
        let [own, pooled] = journals.map(|journal| journal.record().longest.length.as_secs_f64());
        cluster.report.note(&format!(
            "pause: {own:.1} s directly, {pooled:.1} s through a gateway; {:?}",
            direct.record().failures
        ));
        ratios.push(own / pooled);
    }
    let lost = direct.lost(PATIENCE).await?;
    ensure!(lost.is_empty(), "acknowledged and lost: {lost:?}");
    drop(direct);
    cluster.report.note(&format!("pause of a direct client, to that at a gateway: {:.2}", median(ratios)));

    let seen = cluster.settled().await?;
    let (primary, client) = seen.primary().zip(seen.standby()).context("no primary and standby")?;
    let address =
        seen.pod(primary).and_then(|pod| pod.status.as_ref()?.pod_ip.as_ref()).context("no address")?;
    cluster.local_pgbench(primary, &["--initialize"]).await?;
    let uris = [secret.keys["uri"].clone(), secret.keys["uri"].replace(&secret.keys["host"], address)];
    let mut ratios = Vec::new();
    for round in 0..2 * rounds {
        let mut rates = [0.0; 2];
        for turn in [round % 2, 1 - round % 2] {
            rates[turn] = cluster.rate(&client, &uris[turn], &["-nS", "-c4", "-T3"]).await?;
        }
        ratios.push(rates[0] / rates[1]);
    }
    cluster.report.note(&format!(
        "`pgbench -S` through the Secret, to the pod's address: {:.2} of {ratios:.2?}",
        median(ratios.clone())
    ));
    Ok(())
}
