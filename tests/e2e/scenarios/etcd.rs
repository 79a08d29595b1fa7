//! The operator's own etcd: members that are added, removed or lose their volumes, and a database that is out of space.

use std::convert::Infallible;
use std::time::Duration;

use anyhow::{Context, ensure};
use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use kube::ResourceExt;
use kube::api::{Api, ListParams};
use multigres_crds::v1alpha1::{TopoServer, Truth};
use multigres_operator::components::proto::etcd::{MemberListRequest, MemberListResponse, PutRequest};
use serde_json::{Value, json};
use testbed::Kubectl;
use tokio::time::{sleep, timeout};

use crate::bench::{Bench, delete_namespace};
use crate::cluster::{INTERVAL, PATIENCE, create_namespace};
use crate::components::Components;
use crate::report::Report;
use crate::scenarios::backups::kill_leader;

pub const NAMESPACE: &str = "members";

/// A cluster without databases, because only etcd matters here.
const MANIFEST: &str = r#"
apiVersion: multigres.com/v1alpha1
kind: MultigresCluster
metadata: {name: trio, namespace: members}
spec:
  globalTopoServer:
    rootPath: /multigres/global
    managedSpec:
      image: localhost/multigres/etcd:v3.6.18
      replicas: 3
      dataVolumeClaimTemplate: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
      resources: {requests: {cpu: 10m, memory: 32Mi}}
  admin: {managed: false}
  orchestrator: {spec: {image: "localhost/multigres/multigres:v0.1.0"}}
  cells:
    multiGatewayImage: localhost/multigres/multigres:v0.1.0
    templates:
    - {name: zone-a, spec: {multiGateway: {replicas: 0, service: {type: ClusterIP}}}}
"#;

/// An etcd with three members in its own namespace.
struct Trio {
    kubectl: Kubectl,
    report: Report,
    components: Components,
    servers: Api<TopoServer>,
    claims: Api<PersistentVolumeClaim>,
}

/// A member that lost its volume is replaced automatically. The status reports an alarm and a lost quorum. If all
/// volumes are lost, the members form a new etcd.
pub async fn a_member_that_lost_its_volume_is_replaced(bench: &mut Bench) -> anyhow::Result<()> {
    let trio = Trio::start(bench).await?;
    let before = trio.members().await?;
    trio.lose(&[1]).await?;
    trio.until("a member does not serve", |server| !whole(server)).await?;
    trio.until("all members serve again", whole).await?;
    let after = trio.members().await?;
    ensure!(before.len() == 3 && after.len() == 3, "{before:?} {after:?}");
    let kept = after.iter().filter(|member| before.contains(member)).count();
    ensure!(kept == 2, "one member has another identity: {before:?} {after:?}");

    trio.alarm("ACTIVATE").await?;
    let full = trio.until("the alarm is reported", |server| says(server, "TopologyOutOfSpace")).await?;
    ensure!(full.status.is_some_and(|status| status.available == Truth::False), "writes are refused");
    trio.alarm("DEACTIVATE").await?;
    trio.until("the alarm is over", whole).await?;

    trio.lose(&[0, 1]).await?;
    trio.until("the lost quorum is reported as lasting", |server| {
        says(server, "TopologyQuorumLost") && message(server).is_some_and(|text| text.contains("are empty"))
    })
    .await?;
    trio.lose(&[2]).await?;
    trio.until("a new etcd serves", whole).await?;
    delete_namespace(&bench.node, NAMESPACE).await
}

/// The number of members changes in both directions while a client writes, and the operator is killed in each change. A
/// rollout follows.
pub async fn members_are_added_and_removed(bench: &mut Bench) -> anyhow::Result<()> {
    let trio = Trio::start(bench).await?;
    let mut written = Vec::new();
    for members in [1, 3, 5, 3] {
        trio.change(&json!({"replicas": members})).await?;
        trio.until("a member changes", replaces).await?;
        kill_leader(&bench.exits, &bench.report, &bench.node).await?;
        let has_members = |server: &TopoServer| whole(server) && server.spec.replicas == members;
        let what = format!("{members} members serve");
        tokio::select! {
            changed = trio.until(&what, has_members) => drop(changed?),
            never = trio.write(&mut written) => match never {},
        }
        let (listed, claims) = (trio.members().await?, trio.claims.list(&ListParams::default()).await?);
        let kept = claims.iter().filter(|claim| claim.metadata.deletion_timestamp.is_none()).count();
        ensure!(
            [listed.len(), kept] == [usize::try_from(members)?; 2],
            "members {listed:?} and {kept} claims"
        );
    }
    trio.change(&json!({"podLabels": {"rolled": "out"}})).await?;
    trio.until("a pod is replaced", |server| says(server, "RollingOut")).await?;
    tokio::select! {
        rolled_out = trio.until("all pods are replaced", whole) => drop(rolled_out?),
        never = trio.write(&mut written) => match never {},
    }
    for key in &written {
        ensure!(trio.components.keys(&etcd()).await?.contains(key), "key {key} is lost");
    }
    ensure!(!written.is_empty(), "no write was acknowledged");
    trio.report.note(&format!("all {} acknowledged keys are there", written.len()));
    delete_namespace(&bench.node, NAMESPACE).await
}

impl Trio {
    async fn start(bench: &Bench) -> anyhow::Result<Self> {
        create_namespace(&bench.node, NAMESPACE).await?;
        let client = bench.node.client();
        let trio = Self {
            kubectl: bench.node.kubectl(),
            report: bench.report.clone(),
            components: Components::of(&bench.node, NAMESPACE),
            servers: Api::namespaced(client.clone(), NAMESPACE),
            claims: Api::namespaced(client, NAMESPACE),
        };
        let applied = trio.kubectl.must_with_stdin(["apply", "-f", "-"], MANIFEST).await?;
        trio.report.command("kubectl apply -f trio.yaml", &applied);
        trio.until("all members serve", whole).await?;
        Ok(trio)
    }

    async fn change(&self, etcd: &Value) -> anyhow::Result<()> {
        let patch = json!({"spec": {"globalTopoServer": {"managedSpec": etcd}}}).to_string();
        self.run(&["patch", "multigrescluster", "trio", "--type=merge", "-p", &patch]).await
    }

    /// Writes one key after another, and keeps those that were acknowledged.
    async fn write(&self, written: &mut Vec<String>) -> Infallible {
        loop {
            let key = format!("/{}", written.len());
            if self
                .components
                .etcd::<_, ()>(&etcd(), "KV/Put", PutRequest { key: key.clone().into(), value: Vec::new() })
                .await
                .is_ok()
            {
                written.push(key);
            }
            sleep(Duration::from_secs(1)).await;
        }
    }

    /// Deletes the claims and pods of members at the same time, and waits for new claims.
    async fn lose(&self, members: &[usize]) -> anyhow::Result<()> {
        let mut lost = Vec::new();
        for member in members {
            let claim = format!("data-trio-etcd-{member}");
            lost.push((self.claims.get(&claim).await?.uid(), claim));
        }
        for member in members {
            let (pod, claim) = (format!("trio-etcd-{member}"), format!("data-trio-etcd-{member}"));
            self.run(&["delete", "pvc", &claim, "--wait=false"]).await?;
            self.run(&["delete", "pod", &pod, "--wait=false"]).await?;
        }
        for (uid, claim) in lost {
            let replaced = async {
                while self.claims.get_opt(&claim).await?.is_none_or(|claim| claim.uid() == uid) {
                    sleep(INTERVAL).await;
                }
                anyhow::Ok(())
            };
            timeout(PATIENCE, replaced).await.with_context(|| format!("{claim} is still there"))??;
        }
        Ok(())
    }

    async fn run(&self, args: &[&str]) -> anyhow::Result<()> {
        let output = self.kubectl.must(["-n", NAMESPACE].iter().chain(args)).await?;
        self.report.command(&format!("kubectl -n {NAMESPACE} {}", args.join(" ")), &output);
        Ok(())
    }

    async fn until(&self, what: &str, holds: impl Fn(&TopoServer) -> bool) -> anyhow::Result<TopoServer> {
        let mut last = None;
        let seen = async {
            loop {
                let server = self.servers.get_opt("trio-etcd").await?;
                if let Some(server) = server.as_ref().filter(|server| holds(server)) {
                    return anyhow::Ok(server.clone());
                }
                last = server;
                sleep(INTERVAL).await;
            }
        };
        let seen = timeout(PATIENCE, seen).await;
        let seen = seen.with_context(|| format!("not in {PATIENCE:?}: {what}; {last:?}"))??;
        self.report.note(what);
        Ok(seen)
    }

    /// Ids of the members.
    async fn members(&self) -> anyhow::Result<Vec<String>> {
        let request = MemberListRequest { linearizable: true };
        let answer: MemberListResponse = self.components.etcd(&etcd(), "Cluster/MemberList", request).await?;
        Ok(answer.members.iter().map(|member| member.id.to_string()).collect())
    }

    async fn alarm(&self, action: &str) -> anyhow::Result<()> {
        let alarm = AlarmRequest { action: if action == "ACTIVATE" { 1 } else { 2 }, member: 1, no_space: 1 };
        self.components.etcd::<_, ()>(&etcd(), "Maintenance/Alarm", alarm).await?;
        self.report.command(&format!("etcd: alarm NOSPACE {action}"), "");
        Ok(())
    }
}

#[derive(Clone, Copy, PartialEq, prost::Message)]
struct AlarmRequest {
    #[prost(int32, tag = "1")]
    action: i32,
    #[prost(uint64, tag = "2")]
    member: u64,
    #[prost(int32, tag = "3")]
    no_space: i32,
}

fn etcd() -> multigres_crds::names::Etcd {
    multigres_crds::names::Etcd::of("trio", None)
}

fn whole(server: &TopoServer) -> bool {
    server.status.as_ref().is_some_and(|status| {
        status.formed
            && status.ready_replicas == server.spec.replicas
            && status.observed_generation == server.metadata.generation
            && status.available == Truth::True
            && !replaces(server)
    }) && is(server, "Ready", "True")
}

fn replaces(server: &TopoServer) -> bool {
    says(server, "ReplacingMember")
}

fn is(server: &TopoServer, type_: &str, status: &str) -> bool {
    let mut conditions = server.status.iter().flat_map(|observed| &observed.conditions);
    conditions.any(|condition| condition.type_ == type_ && condition.status == status)
}

fn says(server: &TopoServer, reason: &str) -> bool {
    server.status.iter().flat_map(|status| &status.conditions).any(|condition| condition.reason == reason)
}

fn message(server: &TopoServer) -> Option<&str> {
    let mut conditions = server.status.iter().flat_map(|status| &status.conditions);
    conditions.find(|condition| condition.type_ == "Ready").map(|condition| condition.message.as_str())
}
