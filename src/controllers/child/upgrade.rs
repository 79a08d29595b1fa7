//! A child's part in the rollout that follows an upgrade of the operator. `cluster/upgrade.rs` decides when that begins.

use kube::ResourceExt;
use kube::runtime::reflector::ObjectRef;
use multigres_crds::kind::{ChildKind, StoredObject};
use multigres_crds::labels;
use multigres_crds::migration;
use multigres_crds::v1alpha1::{MultiShard, MultigresBackupStatus, UpgradePhase};

use super::tenant::InCluster;
use super::{Child, Context};
use crate::apply::Keeps;
use crate::build::Manifest;

/// True while a child keeps the pod templates of an earlier release. Nobody would tell a standalone one when to stop.
pub fn is_held<K: Child>(child: &K) -> bool {
    !child.is_standalone() && migration::has_earlier_templates(K::CHILD_KIND, child.pods())
}

/// Tells what each of these objects keeps: the workloads of a held child their pod templates, and a shard the scripts and
/// settings of these pods. The scripts stay until the last pod that runs them is gone.
pub fn keeps<K: Child>(
    child: &K,
    cx: &Context,
    manifests: &[Manifest],
) -> impl Fn(&Manifest) -> Keeps + use<K> {
    let is_workload = |manifest: &Manifest| manifest.replicas().is_some();
    // A workload that is created again has today's template, which needs today's settings.
    let all_exist =
        manifests.iter().filter(|it| is_workload(it)).all(|it| cx.objects.get(&it.key()).is_some());
    let of_workloads = if is_held(child) { Keeps::Pods } else { Keeps::Nothing };
    let of_files = match K::CHILD_KIND {
        ChildKind::MultiShard if is_held(child) && all_exist => Keeps::Pods,
        ChildKind::MultiShard if runs_scripts(child, cx) => Keeps::Scripts,
        _ => Keeps::Nothing,
    };
    move |manifest| match manifest.resource.kind.as_str() {
        "ConfigMap" => of_files,
        _ if is_workload(manifest) => of_workloads,
        _ => Keeps::Nothing,
    }
}

/// True if a pod of a shard may lack the agent. The pods of Deployments and Jobs are not watched.
fn runs_scripts<K: Child>(shard: &K, cx: &Context) -> bool {
    cx.objects.controlled_by(shard.uid_str()).iter().any(|(key, object)| match key.kind.as_str() {
        "StatefulSet" | "Deployment" => object.agent.is_none() || object.workload.is_outdated(),
        "Job" => object.agent.is_none() && object.job.as_ref().is_none_or(|job| job.ended.is_none()),
        _ => false,
    }) || shard.instances(cx).iter().any(|(_, pod)| pod.agent.is_none())
}

/// True if an instance of a shard may lack an ability of today's pods.
pub fn has_old_pods(shard: &MultiShard, cx: &Context) -> bool {
    shard.instances(cx).iter().any(|(_, pod)| !pod.has_label(labels::POOLER_ROLE, "true"))
}

/// The occasion of the backup with which an upgrade ends.
pub fn backup_occasion() -> String {
    format!("upgrade-{}", migration::FORMAT)
}

/// True if the upgrade of a shard's cluster has reached that backup.
pub fn awaits_backup(shard: &MultiShard, cx: &Context) -> bool {
    let cluster = cx.stores.clusters.get(&ObjectRef::new(&shard.spec.cluster).within(shard.namespace_str()));
    let phase = cluster.and_then(|cluster| Some(cluster.status.as_ref()?.upgrade.as_ref()?.phase));
    phase == Some(UpgradePhase::BackingUp) && !shard.is_standalone()
}

/// True once a shard has that backup.
pub fn has_backup(shard: &MultiShard, cx: &Context) -> bool {
    let prefix = format!("{}-{}-", shard.name_any(), backup_occasion());
    let found = cx.stores.backups.find(|record| {
        record.namespace_str() == shard.namespace_str()
            && record.name_any().starts_with(&prefix)
            && record.status.as_ref().is_some_and(MultigresBackupStatus::is_complete)
    });
    found.is_some()
}
