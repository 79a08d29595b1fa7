//! The password of the superuser: it is changed, lost, or wrong.

use std::time::Duration;

use anyhow::{Context, ensure};
use kube::ResourceExt;
use multigres_crds::v1alpha1::{SecretKeyReference, Truth};
use testbed::Node;

use super::failures::scale_operator;
use super::handover::switch_in_turns;
use super::rollout::untouched;
use crate::bench::Bench;
use crate::cluster::{Cluster, INTERVAL, PATIENCE, Seen};
use crate::connection::Connection;
use crate::episode::Episode;

/// Time in which the operator reacts. It looks at a shard every ten seconds.
const A_MINUTE: Duration = Duration::from_mins(1);

/// Another password as plain text and in base64, and a wrong one in base64.
const OTHER: &str = "other";
const ENCODED: &str = "b3RoZXI=";
const WRONG: &str = "d3Jvbmc=";

/// A user changes the password in its Secret. The operator changes it in PostgreSQL and in the connection Secret. No pod is
/// replaced, and the standbys can log in to the next primary.
pub async fn a_changed_password_is_applied(bench: &mut Bench) -> anyhow::Result<()> {
    let (cluster, _) = bench.cluster().await?;
    let before = cluster.see().await?;
    let episode = Episode::begin(cluster, "the superuser's password changed").disrupting_none();
    change(cluster).await?;
    episode.end(cluster).await?;

    let episode = Episode::begin(cluster, "a switchover with the changed password");
    switch_in_turns(cluster, 1).await?;
    episode.end(cluster).await?;
    let replaced = untouched(&before, &cluster.see().await?, false);
    ensure!(replaced.is_empty(), "replaced for a password: {replaced:?}");
    Ok(())
}

/// Both standbys are restarted with a wrong password. They cannot log in to the primary, so no write is acknowledged.
pub async fn a_quorum_with_a_wrong_password_recovers(bench: &mut Bench) -> anyhow::Result<()> {
    let (cluster, node) = bench.cluster().await?;
    let seen = cluster.see().await?;
    let mut standbys: Vec<String> = seen.pods.iter().map(ResourceExt::name_any).collect();
    standbys.retain(|pod| seen.primary() != Some(pod.as_str()));
    lock_out(cluster, node, &standbys).await
}

/// Changes the password in its Secret, and gives it to the client once the connection Secret has it.
async fn change(cluster: &Cluster) -> anyhow::Result<()> {
    Password::of(cluster).await?.overwrite(cluster, ENCODED).await?;
    let updated = async {
        while Connection::made(cluster.client(), &cluster.manifest).await?.password.as_deref() != Some(OTHER)
        {
            tokio::time::sleep(INTERVAL).await;
        }
        anyhow::Ok(())
    };
    tokio::time::timeout(PATIENCE, updated)
        .await
        .context("the connection Secret does not get the new password")??;
    cluster.journal.use_password(OTHER.to_owned());
    Ok(())
}

/// Restarts pods with a wrong password while the operator is down. The status must name them.
/// With the right password, the shard recovers without a lost write.
async fn lock_out(cluster: &Cluster, node: &Node, pods: &[String]) -> anyhow::Result<()> {
    let password = Password::of(cluster).await?;
    let episode = Episode::begin(cluster, "two instances restarted with a wrong password").disrupting_all();
    scale_operator(node, &cluster.report, 0).await?;
    password.overwrite(cluster, WRONG).await?;
    for pod in pods {
        restart(cluster, pod).await?;
    }
    scale_operator(node, &cluster.report, 2).await?;
    // While a standby runs, it may be about to stream.
    let serving = [Truth::False, Truth::Unknown];
    let serves_nothing =
        |seen: &Seen| serving.contains(&seen.database().serving_writes) && names_locked_out_pods(seen, pods);
    cluster.until("the status says that nothing is served, and why", serves_nothing).await?;
    cluster.show(&["get", "multigrescluster"]).await?;

    password.restore(cluster).await?;
    for pod in pods {
        restart(cluster, pod).await?;
    }
    episode.end(cluster).await
}

/// The password Secret is deleted. The operator restores it from the connection Secret without a restart, and an
/// instance that starts afterwards can use its data.
pub async fn a_lost_password_is_restored(bench: &mut Bench) -> anyhow::Result<()> {
    let (cluster, _) = bench.cluster().await?;
    let standby = cluster.see().await?.standby().context("there is a standby")?;
    let password = Password::of(cluster).await?;
    let episode = Episode::begin(cluster, "the password Secret deleted").disrupting_none();
    cluster.show(&["delete", "secret", &password.secret.name]).await?;
    password.restored(cluster).await?;
    episode.end(cluster).await?;

    let episode = Episode::begin(cluster, "a standby restarted with the restored password");
    restart(cluster, &standby).await?;
    episode.end(cluster).await
}

/// True if the status names the instances that cannot log in to PostgreSQL.
fn names_locked_out_pods(seen: &Seen, pods: &[String]) -> bool {
    let says = |(status, reason, message): (&str, &str, &str)| {
        (status, reason) == ("True", "PasswordMismatch") && pods.iter().all(|pod| message.contains(pod))
    };
    !seen.is("Ready", "True") && seen.condition("Stalled").is_some_and(says)
}

/// The password of a cluster's only shard.
struct Password {
    secret: SecretKeyReference,
    /// The correct password in base64.
    right: String,
}

impl Password {
    async fn of(cluster: &Cluster) -> anyhow::Result<Self> {
        let seen = cluster.see().await?;
        let secret = seen.shard().context("there is a shard")?.spec.password.secret_key_ref.clone();
        let data = format!("jsonpath={{.data.{}}}", secret.key);
        let right = cluster.kubectl(&["get", "secret", &secret.name, "-o", &data]).await?;
        Ok(Self { secret, right })
    }

    /// Waits until the Secret exists again with its old content.
    async fn restored(&self, cluster: &Cluster) -> anyhow::Result<()> {
        let data = format!("jsonpath={{.data.{}}}", self.secret.key);
        let args = ["get", "secret", &self.secret.name, "--ignore-not-found", "-o", &data];
        let restored = async {
            loop {
                let value = cluster.kubectl(&args).await?;
                if !value.is_empty() {
                    ensure!(value == self.right, "another password was made over the data");
                    return Ok(());
                }
                tokio::time::sleep(Duration::from_millis(200)).await;
            }
        };
        tokio::time::timeout(A_MINUTE, restored).await.context("the Secret is not there again")?
    }

    async fn overwrite(&self, cluster: &Cluster, value: &str) -> anyhow::Result<()> {
        cluster.show(&["patch", "secret", &self.secret.name, "-p", &self.patch(value)]).await.map(drop)
    }

    async fn restore(&self, cluster: &Cluster) -> anyhow::Result<()> {
        cluster.kubectl(&["patch", "secret", &self.secret.name, "-p", &self.patch(&self.right)]).await?;
        cluster.report.command(&format!("kubectl patch secret {} # the right one", self.secret.name), "");
        Ok(())
    }

    fn patch(&self, value: &str) -> String {
        format!(r#"{{"data":{{"{}":"{value}"}}}}"#, self.secret.key)
    }
}

/// Deletes an instance's pod, and waits for the new one.
async fn restart(cluster: &Cluster, pod: &str) -> anyhow::Result<()> {
    let seen = cluster.see().await?;
    let before = seen.pod(pod).and_then(ResourceExt::uid);
    cluster.show(&["delete", "pod", pod, "--wait=false"]).await?;
    let another = |seen: &Seen| {
        let uid = seen.pod(pod).and_then(ResourceExt::uid);
        uid.is_some() && uid != before
    };
    cluster.until("the pod is made again", another).await.map(drop)
}
