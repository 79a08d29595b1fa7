//! Faults of three voters on one node. None of them outlives the namespace of the cluster.

use std::process::Command;
use std::time::Duration;

use anyhow::{Context, anyhow, ensure};
use futures::future::try_join_all;
use k8s_openapi::api::core::v1::{PersistentVolume, PersistentVolumeClaim, Pod};
use kube::{Api, ResourceExt};
use multigres_operator::build::ports::{PGCTLD_HTTP, POOLER_HTTP};
use testbed::Node;
use tokio::time::{sleep, timeout};

use crate::bench::Bench;
use crate::cluster::{Cluster, PATIENCE, POSTGRES, Seen, patiently};
use crate::episode::Episode;
use crate::history::Clients;
use crate::journal::Gateway;
use crate::scenarios::failover::{pause, set_paused};
use crate::scenarios::handover::request;
use crate::scenarios::volumes::data_claim;

/// The clients of [`Trial::clients`] that open a new session if a statement takes long.
pub const HASTY: [usize; 1] = [0];
/// The clients that keep their sessions, and never time out.
pub const PATIENT: [usize; 2] = [1, 2];

/// Gives a script the functions `sql STATEMENT`, and `signal NAME` for all processes of PostgreSQL.
const PRELUDE: &str = r#"
sql() { PGPASSWORD=$(cat "$POSTGRES_PASSWORD_FILE") psql -XAtq "$0" -c "$1"; }
signal() {
    for name in $(grep -ls ^postgres /proc/[0-9]*/comm); do
        process=${name%/comm}
        kill -s "$1" "${process#/proc/}" || true
    done
}
"#;
/// PostgreSQL does not start with an unknown parameter.
const HOLD: &str = r#"echo hold=1 >>"$PGDATA/postgresql.conf"; signal KILL"#;
const END_HOLD: &str = r#"if grep -qs ^hold=1 "$0"; then sed -i /^hold=1/d "$0"; fi"#;
/// Every command of pgBackRest reads this file, and waits if it is a pipe.
const HANG: &str = r#"f=$(find /backups -name archive.info | grep .); mv "$f" "$f.kept"; mkfifo "$f""#;
const END_HANG: &str = r#"for f in $(find /backups -name archive.info -type p); do
    mv "$f" "$f.pipe"; mv "$f.kept" "$f"; : <>"$f.pipe"; rm "$f.pipe"
done"#;
/// Runs `nft` in the network of the pod with an address.
const FIREWALL: &str = r#"for n in /var/run/netns/*; do
    nsenter --net="$n" ip -o a | grep -qF " $0/" && exec nsenter --net="$n" nft "$1"
done; exit 1"#;
const STANDBY_NAME: &str =
    "select substring(current_setting('primary_conninfo') from 'application_name=''?([^ '']+)')";
/// Selects the pods of all orchestrators.
pub const ORCHESTRATORS: &str = "multigres.com/component in (multiorch, unitorch)";

/// Statements that fill the table `bulk` anew, with rows of a kilobyte.
pub fn bulk(rows: u32) -> String {
    format!(
        "drop table if exists bulk; create table bulk as select repeat(md5(i::text), 30) from generate_series(1, {rows}) i"
    )
}

/// An instance, by its role at the start of a trial.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Voter {
    Primary,
    First,
    Second,
}

pub const VOTERS: [Voter; 3] = [Voter::Primary, Voter::First, Voter::Second];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Step {
    /// The primary sends no more WAL to this standby.
    Lag(Voter),
    /// The standby receives and acknowledges WAL, but replays none.
    Stall(Voter),
    /// Stopped processes continue. This ends a standby's stall, or on the primary each lag.
    Resume(Voter),
    /// PostgreSQL is killed, and its pooler starts it again.
    Crash(Voter),
    /// PostgreSQL is killed, and cannot start.
    Down(Voter),
    /// The connections of the pod carry no packets, as if its node had died.
    Silence(Voter),
    /// PostgreSQL can start again, and the pod is reachable.
    Up(Voter),
    /// The repository of the backups hangs, as a dead NFS server does.
    HangRepository,
    /// The repository answers again. The command for that runs in this pod.
    ReleaseRepository(Voter),
    RestartOrchestrators,
    /// The operator leaves the cluster alone, so that only the orchestrators elect.
    Pause,
    Unpause,
    /// Requests a switchover, and does not wait for it.
    HandOver(Voter),
    /// The primary begins to load about 130 MB.
    Load,
    /// Waits for a hundred acknowledged writes.
    Writes,
    Wait(Duration),
}

/// Faults of the shared cluster, from a Ready state to the next one.
pub struct Trial<'a> {
    pub cluster: &'a Cluster,
    pub node: &'a Node,
    pods: [String; 3],
    episode: Episode,
}

impl<'a> Trial<'a> {
    pub async fn begin(bench: &'a mut Bench, what: &str) -> anyhow::Result<Self> {
        let (cluster, node) = bench.cluster().await?;
        Self::of(cluster, node, what).await
    }

    /// A trial of another cluster than the shared one.
    pub async fn of(cluster: &'a Cluster, node: &'a Node, what: &str) -> anyhow::Result<Self> {
        let seen = cluster.ready().await?;
        let mut pods: Vec<String> = seen.pods.iter().map(ResourceExt::name_any).collect();
        pods.sort_by_key(|pod| seen.primary() != Some(pod.as_str()));
        cluster.report.note(&format!("{VOTERS:?} are {pods:?}"));
        let pods = <[String; 3]>::try_from(pods).map_err(|pods| anyhow!("not three instances: {pods:?}"))?;
        let episode = Episode::begin(cluster, what).disrupting_all();
        Ok(Self { cluster, node, pods, episode })
    }

    pub fn pod(&self, voter: Voter) -> &str {
        &self.pods[voter as usize]
    }

    /// Starts clients with a history, which write through a gateway.
    pub async fn clients(&self) -> anyhow::Result<Clients> {
        let gateways = vec![self.cluster.journal.gateway(); HASTY.len() + PATIENT.len()];
        Clients::with_patient(gateways, &PATIENT).await
    }

    /// The same with further clients, which read from each instance as through `uri_direct`.
    pub async fn clients_and_readers(&self) -> anyhow::Result<Clients> {
        let mut clients = self.clients().await?;
        clients.read_directly(try_join_all(VOTERS.map(|voter| self.login_at(voter))).await?);
        Ok(clients)
    }

    /// The superuser's login at an instance. It comes from the node, which still reaches a pod that no other pod does.
    pub async fn login_at(&self, voter: Voter) -> anyhow::Result<Gateway> {
        let port =
            self.node.forward_service(self.cluster.manifest.namespace, self.pod(voter), POSTGRES).await?;
        Ok(self.cluster.journal.gateway().at(port))
    }

    pub async fn run(&self, steps: &[Step]) -> anyhow::Result<()> {
        for &step in steps {
            self.cluster.report.note(&format!("{step:?}"));
            self.take(step).await.with_context(|| format!("in the step {step:?}"))?;
        }
        Ok(())
    }

    /// Takes the last steps, and ends all faults. The cluster must become Ready, with each acknowledged write on each
    /// instance. A failed step is reported last, because its timeout would hide a lost write.
    pub async fn end_after(self, steps: &[Step]) -> anyhow::Result<()> {
        let played = self.run(steps).await;
        if let Err(error) = &played {
            self.cluster.report.note(&format!("{error:#}"));
        }
        // This includes all instances, because a rewind copies the configuration of its source.
        for step in [VOTERS.map(Step::Up), VOTERS.map(Step::Resume)].concat() {
            self.take(step).await?;
        }
        self.take(Step::ReleaseRepository(Voter::First)).await?;
        self.take(Step::Unpause).await?;
        self.until_handed_over().await?;
        self.episode.end(self.cluster).await?;
        for pod in &self.pods {
            self.cluster.copied_to(pod).await?;
        }
        played
    }

    /// Runs a script in the server of the backups, or else in an instance.
    async fn beside_backups(&self, voter: Voter, script: &str) -> anyhow::Result<()> {
        let Some(server) = self.cluster.see().await?.shard().and_then(|shard| shard.spec.backup_server())
        else {
            return self.shell(voter, script, "").await.map(drop);
        };
        self.cluster
            .kubectl(&["exec", &format!("deployment/{server}"), "--", "sh", "-ec", script])
            .await
            .map(drop)
    }

    async fn take(&self, step: Step) -> anyhow::Result<()> {
        let cluster = self.cluster;
        match step {
            Step::Lag(voter) => {
                let name = self.sql(voter, STANDBY_NAME).await?;
                self.stop(Voter::Primary, &format!("pg_stat_replication where application_name = '{name}'"))
                    .await
            }
            Step::Stall(voter) => self.stop(voter, "pg_stat_activity where backend_type = 'startup'").await,
            Step::Resume(voter) => self.insist(voter, "signal CONT").await,
            Step::Crash(voter) => self.insist(voter, "signal KILL").await,
            Step::Down(voter) => self.insist(voter, HOLD).await,
            Step::Silence(voter) => {
                // Failed probes would restart the containers, each time after a longer delay.
                let probes = format!("{{ {POOLER_HTTP}, {PGCTLD_HTTP} }}");
                let inbound = format!("iif != lo tcp dport != {probes}");
                let outbound = format!("oif != lo tcp sport != {probes}");
                patiently(|| self.drop_packets(voter, &inbound, &outbound)).await
            }
            Step::Up(voter) => patiently(|| self.bring_up(voter)).await,
            Step::HangRepository => self.beside_backups(Voter::First, HANG).await,
            Step::ReleaseRepository(voter) => patiently(|| self.beside_backups(voter, END_HANG)).await,
            // The kubelet would delay each further restart of a container for longer, so the pods are replaced.
            Step::RestartOrchestrators => self.replace_orchestrators().await,
            Step::Pause => pause(cluster).await,
            Step::Unpause => set_paused(cluster, "null").await,
            Step::HandOver(to) => request(cluster, self.pod(Voter::Primary), self.pod(to)).await,
            Step::Load => {
                let in_background = r#"exec >/dev/null 2>&1; sql "$1" & sleep 2"#;
                self.shell(Voter::Primary, in_background, &bulk(120_000)).await.map(drop)
            }
            Step::Writes => cluster.advance(100).await,
            Step::Wait(time) => {
                sleep(time).await;
                Ok(())
            }
        }
    }

    /// kubectl itself can miss a deletion, and then waits for that of the next pod with the same name.
    async fn replace_orchestrators(&self) -> anyhow::Result<()> {
        let uids = ["get", "pods", "-l", ORCHESTRATORS, "-o", "jsonpath={.items[*].metadata.uid}"];
        let former = self.cluster.kubectl(&uids).await?;
        self.cluster.show(&["delete", "pods", "--now", "--wait=false", "-l", ORCHESTRATORS]).await?;
        patiently(|| async {
            let now = self.cluster.kubectl(&uids).await?;
            ensure!(!former.split(' ').any(|uid| now.contains(uid)), "an orchestrator stays");
            Ok(())
        })
        .await
    }

    /// Waits until no request for a switchover is open.
    pub async fn until_handed_over(&self) -> anyhow::Result<()> {
        let has_ended = |seen: &Seen| {
            seen.cluster.spec.switchover.as_ref().is_none_or(|wanted| {
                seen.shard_status().switchover.is_some_and(|state| state.ended && state.at == wanted.at)
            })
        };
        self.cluster.until("the switchover has ended", has_ended).await.map(drop)
    }

    /// Runs a script with one argument in the container of PostgreSQL, after [`PRELUDE`].
    pub async fn shell(&self, voter: Voter, script: &str, argument: &str) -> anyhow::Result<String> {
        let (script, url) = (format!("{PRELUDE}{script}"), self.cluster.local_url());
        let command = ["sh", "-ec", script.as_str(), url.as_str(), argument];
        let output = timeout(PATIENCE, self.cluster.exec(self.pod(voter), &command)).await;
        Ok(output.with_context(|| format!("no end of {command:?}"))??.trim().to_owned())
    }

    /// Repeats a script until it succeeds, because the pod may be restarting.
    async fn insist(&self, voter: Voter, script: &str) -> anyhow::Result<()> {
        patiently(|| self.shell(voter, script, "")).await.map(drop)
    }

    /// The rows of a statement, without headings.
    pub async fn sql(&self, voter: Voter, statement: &str) -> anyhow::Result<String> {
        self.shell(voter, r#"sql "$1""#, statement).await
    }

    /// Waits until a query returns true.
    pub async fn until_true(&self, voter: Voter, query: &str) -> anyhow::Result<()> {
        patiently(|| async {
            ensure!(self.sql(voter, query).await? == "t", "not true on {}: {query}", self.pod(voter));
            Ok(())
        })
        .await
    }

    /// Stops the processes in some rows of a view. Fails if there is none.
    pub async fn stop(&self, voter: Voter, rows: &str) -> anyhow::Result<()> {
        self.shell(voter, r#"kill -s STOP $(sql "select pid from $1")"#, rows).await.map(drop)
    }

    /// Drops and counts the packets of a pod that match, in the table `inet cut`.
    pub async fn drop_packets(&self, voter: Voter, inbound: &str, outbound: &str) -> anyhow::Result<()> {
        let rules = format!(
            "table inet cut {{ chain i {{ type filter hook input priority 0; {inbound} counter drop; }}; \
             chain o {{ type filter hook output priority 0; {outbound} counter drop; }}; }}"
        );
        self.firewall(voter, &rules).await.map(drop)
    }

    pub async fn firewall(&self, voter: Voter, command: &str) -> anyhow::Result<String> {
        let pod = self.cluster.api::<Pod>().get(self.pod(voter)).await?;
        let address = pod.status.and_then(|status| status.pod_ip).context("the pod has no address")?;
        self.node.exec(Command::new("sh").args(["-c", FIREWALL, address.as_str(), command])).await
    }

    /// Works from the node, because the containers may not run.
    async fn bring_up(&self, voter: Voter) -> anyhow::Result<()> {
        let pod = self.cluster.api::<Pod>().get(self.pod(voter)).await?;
        let claim = self.cluster.api::<PersistentVolumeClaim>().get(&data_claim(&pod)?).await?;
        let name = claim.spec.and_then(|spec| spec.volume_name).context("the claim is not bound")?;
        let volume = Api::<PersistentVolume>::all(self.node.client()).get(&name).await?;
        let directory = volume.spec.and_then(|spec| spec.local).context("the volume is not local")?.path;
        let file = format!("{directory}/pg_data/postgresql.conf");
        self.node.exec(Command::new("sh").args(["-c", END_HOLD, file.as_str()])).await?;
        self.firewall(voter, "add table inet cut; delete table inet cut").await.map(drop)
    }
}
