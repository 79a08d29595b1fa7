//! A Deployment that writes with the Secret of its role, and what the database has of its writes.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context, ensure};
use testbed::Node;

use crate::cluster::{Cluster, patiently};

/// The time of each acknowledged number.
type Writes = BTreeMap<i64, f64>;

pub struct Application {
    identity: String,
}

/// Acknowledged writes in a row, and the time of the first one.
#[derive(Debug)]
pub struct Range {
    pub first: i64,
    pub last: i64,
    pub time: f64,
}

/// Runs SQL on the primary of the version that serves.
pub async fn sql(cluster: &Cluster, statements: &str) -> anyhow::Result<String> {
    let shards = cluster.see().await?.shards;
    let primary = shards.into_iter().find(|it| it.spec.is_published()).and_then(|it| it.status?.primary);
    let statements = format!("set role postgres; set search_path = public; {statements}");
    let psql =
        ["psql", "-XqAt", "-h", "/data/pg_sockets", "-U", "multigres_pooler", "app", "-c", &statements];
    Ok(cluster.exec(&primary.context("no primary")?, &psql).await?.trim().to_owned())
}

/// The acknowledged numbers above one that the database lacks.
pub async fn lost(cluster: &Cluster, written: &Writes, above: i64) -> anyhow::Result<Vec<i64>> {
    let found = sql(cluster, "select number from orders").await?;
    let found = found.lines().map(str::parse).collect::<Result<std::collections::BTreeSet<i64>, _>>()?;
    Ok(written.keys().copied().filter(|number| *number > above && !found.contains(number)).collect())
}

async fn identity(cluster: &Cluster) -> anyhow::Result<String> {
    let pod = "jsonpath={.items[*].metadata.uid} {.items[*].status.containerStatuses[*].restartCount}";
    let secret = cluster
        .kubectl(&["get", "secret", "demo-app-web-connection", "-o", "jsonpath={.metadata.uid} {.data}"])
        .await?;
    let address = cluster
        .kubectl(&["get", "service", "demo-app-default-0-inf-primary", "-o", "jsonpath={.spec.clusterIP}"])
        .await?;
    Ok(cluster.kubectl(&["get", "pods", "-l", "app=web", "-o", pod]).await? + &secret + &address)
}

impl Application {
    pub async fn start(node: &Node, cluster: &Cluster, image: &str) -> anyhow::Result<Self> {
        let manifest = include_str!("../../application.yaml").replace("IMAGE", image);
        node.kubectl()
            .must_with_stdin(["-n", cluster.manifest.namespace, "apply", "-f", "-"], &manifest)
            .await?;
        Self { identity: String::new() }.advances(cluster).await?;
        Ok(Self { identity: identity(cluster).await? })
    }

    pub async fn acknowledged(&self, cluster: &Cluster) -> anyhow::Result<Writes> {
        let log = cluster.kubectl(&["logs", "deployment/web"]).await?;
        let parse = |line: &str| {
            line.split_once(' ').and_then(|(number, time)| number.parse().ok().zip(time.parse().ok()))
        };
        Ok(log.lines().filter_map(parse).collect())
    }

    /// Waits for more writes to both addresses, and returns all.
    async fn advances(&self, cluster: &Cluster) -> anyhow::Result<Writes> {
        let before = patiently(|| self.acknowledged(cluster)).await?.into_keys().next_back().unwrap_or(0);
        patiently(|| async {
            let written = self.acknowledged(cluster).await?;
            let to = |address| written.range(before..).filter(|(number, _)| *number % 2 == address).count();
            ensure!(to(0).min(to(1)) > 5, "the application does not write to both addresses");
            Ok(written)
        })
        .await
    }

    /// The writes that another version has. If two had been open at once, some of this one would be among them.
    pub async fn lacks_one_range(&self, cluster: &Cluster, above: i64) -> anyhow::Result<Range> {
        let written = self.advances(cluster).await?;
        let missing = lost(cluster, &written, above).await?;
        let (&first, &last) = missing.first().zip(missing.last()).context("no write is left behind")?;
        ensure!(
            written.range(first..=last).count() == missing.len(),
            "the versions have taken writes in turns; this one lacks {missing:?}"
        );
        let resumed = written.range(last + 1..).next().context("no later write")?.1;
        cluster
            .report
            .time("The pause of writes at the exchange", Duration::from_secs_f64(resumed - written[&last]));
        Ok(Range { first, last, time: written[&first] })
    }

    pub async fn lacks_nothing(&self, cluster: &Cluster, above: i64) -> anyhow::Result<()> {
        let lost = lost(cluster, &self.advances(cluster).await?, above).await?;
        ensure!(lost.is_empty(), "these acknowledged writes are lost: {lost:?}");
        Ok(())
    }

    pub async fn longest_pause(&self, cluster: &Cluster) -> anyhow::Result<Duration> {
        let times: Vec<f64> = self.acknowledged(cluster).await?.into_values().collect();
        Ok(Duration::from_secs_f64(times.array_windows().map(|[one, next]| next - one).fold(0.0, f64::max)))
    }

    /// Its pod, its Secret and the address of its host are the first ones.
    pub async fn is_untouched(&self, cluster: &Cluster) -> anyhow::Result<()> {
        ensure!(identity(cluster).await? == self.identity, "the pod, the Secret or the address has changed");
        Ok(())
    }
}
