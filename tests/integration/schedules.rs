//! Removal of old MultigresBackups.

use kube::ResourceExt;
use kube::api::{Api, ListParams, Patch, PatchParams, PostParams};
use multigres_crds::v1alpha1::{MultiShard, MultigresBackup, MultigresBackupStatus};
use serde_json::json;
use testbed::Options;

use crate::engine::{Leader, converged_alone};
use crate::installation::{Installation, eventually};

/// Number of successful MultigresBackups of a schedule that are kept when its next run begins.
const KEPT: usize = 10;

/// Creates a successful MultigresBackup of the default schedule.
async fn make_complete(backups: &Api<MultigresBackup>, name: &str) {
    let backup = json!({
        "apiVersion": "multigres.com/v1alpha1", "kind": "MultigresBackup", "metadata": { "name": name },
        "spec": { "cluster": "small", "database": "app", "schedule": "daily" },
    });
    backups.create(&PostParams::default(), &serde_json::from_value(backup).unwrap()).await.unwrap();
    let complete = json!({
        "type": MultigresBackupStatus::COMPLETE, "status": "True", "reason": "BackupComplete", "message": "",
        "lastTransitionTime": "2026-01-01T00:00:00Z",
    });
    let status = json!({ "status": { "conditions": [complete] } });
    backups.patch_status(name, &PatchParams::default(), &Patch::Merge(&status)).await.unwrap();
}

#[tokio::test]
async fn a_scheduled_backup_deletes_old_records() {
    let installation = Installation::start(Options { fake_nodes: 3, ..Options::default() }).await.unwrap();
    let namespace = converged_alone(&installation, "schedules").await;
    let backups: Api<MultigresBackup> = Api::namespaced(namespace.client(), &namespace.name);
    for number in 0..KEPT + 2 {
        make_complete(&backups, &format!("old-{number}")).await;
    }
    // The next run was due while no operator ran.
    let shards: Api<MultiShard> = Api::namespaced(namespace.client(), &namespace.name);
    let shard = shards.list(&ListParams::default()).await.unwrap().items[0].name_any();
    let due = json!({ "status": { "backup": { "nextScheduled": "2020-01-01T02:00:00Z" } } });
    shards.patch_status(&shard, &PatchParams::default(), &Patch::Merge(&due)).await.unwrap();

    let leader = Leader::start(&installation, &namespace, installation.operator_kubeconfig()).await;
    let is_complete =
        |backup: &MultigresBackup| backup.status.as_ref().is_some_and(MultigresBackupStatus::is_complete);
    let pruned = || async {
        let all = backups.list(&ListParams::default()).await.unwrap().items;
        let (old, new): (Vec<_>, Vec<_>) =
            all.into_iter().partition(|backup| backup.name_any().starts_with("old-"));
        // The new backup may count already, so one old record fewer is fine.
        let are_kept = (KEPT - 1..=KEPT).contains(&old.len());
        (are_kept && !new.is_empty() && new.iter().all(is_complete)).then_some(())
    };
    eventually("the backup is taken, and old records are deleted", pruned).await.unwrap();
    leader.end().await;
}

#[tokio::test]
async fn the_records_of_a_deleted_cluster_go_with_it() {
    let installation = Installation::start(Options { fake_nodes: 3, ..Options::default() }).await.unwrap();
    let namespace = converged_alone(&installation, "leftovers").await;
    let backups: Api<MultigresBackup> = Api::namespaced(namespace.client(), &namespace.name);
    make_complete(&backups, "old").await;
    make_complete(&backups, "unsound").await;
    let part =
        json!({"tableGroup": "default", "shard": "0-inf", "jobId": "1", "error": "a checksum differs"});
    let status = Patch::Merge(json!({"status": {"shards": [part]}}));
    backups.patch_status("unsound", &PatchParams::default(), &status).await.unwrap();
    let leader = Leader::start(&installation, &namespace, installation.operator_kubeconfig()).await;
    let request = json!({
        "apiVersion": "multigres.com/v1alpha1", "kind": "MultigresBackup", "metadata": { "name": "by-hand" },
        "spec": { "cluster": "small", "database": "app" },
    });
    namespace.apply(&request.to_string()).await.unwrap();
    let is_taken =
        || async { backups.get("by-hand").await.unwrap().status.filter(MultigresBackupStatus::is_complete) };
    eventually("the backup is taken", is_taken).await.unwrap();
    assert!(backups.get_opt("old").await.unwrap().is_some());

    namespace.must(&["delete", "multigrescluster", "small"]).await;
    let are_gone = || async {
        let left = backups.list(&ListParams::default()).await.unwrap();
        left.iter().map(ResourceExt::name_any).eq(["unsound"]).then_some(())
    };
    eventually("the records are deleted", are_gone).await.unwrap();
    leader.end().await;
}
