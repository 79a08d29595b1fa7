//! `restart`, `proceed`, `pause` and `resume`: changes of single fields of a cluster.

use std::io;
use std::process::ExitCode;

use anyhow::bail;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use kube::Resource;
use kube::api::{Patch, PatchParams};
use kube::core::Request;
use multigres_crds::labels::APPROVE;
use multigres_crds::v1alpha1::{
    Approval, CHANGES_WAITING, MultigresCluster, MultigresClusterSpec, PROGRESSING, condition,
};
use multigres_webhooks::plan;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::pods::rollout_progress;
use super::session::Session;
use super::{INTERRUPTED, follow, print_line};
use crate::cli::Exit;
use crate::clock::time_of_day;

/// Field manager of these changes.
pub const MANAGER: &str = "kubectl-multigres";

/// Replace every pod of a cluster, one at a time
///
/// Sets `spec.restartedAt`. The operator replaces the instances of a shard one after the other, the primary last.
/// The restart continues if this command is interrupted.
#[derive(Debug, clap::Args)]
pub struct RestartArgs {
    /// Name of the cluster
    name: String,
    /// Wait until every pod was replaced, and show the progress
    #[arg(short, long)]
    wait: bool,
    /// Approve the restart, in a cluster whose changes need approval
    #[arg(long)]
    approve: bool,
}

/// Start the changes that wait for a window, a rehearsal or the upgrade of another cluster
///
/// Sets `spec.changes.startAt`. Later changes wait again.
#[derive(Debug, clap::Args)]
pub struct ProceedArgs {
    /// Name of the cluster
    name: String,
}

/// Stop the operator from changing a cluster
///
/// Sets `spec.paused`. Until the cluster is resumed, its objects may be edited by hand. Databases and failover
/// continue to work.
#[derive(Debug, clap::Args)]
pub struct PauseArgs {
    /// Name of the cluster
    name: String,
}

/// Let the operator manage a paused cluster again
///
/// Removes `spec.paused`. The operator then reverts edits made by hand.
#[derive(Debug, clap::Args)]
pub struct ResumeArgs {
    /// Name of the cluster
    name: String,
}

/// Asks the operator to replace all pods.
pub async fn restart(session: &Session, RestartArgs { name, wait, approve }: &RestartArgs) -> Exit {
    let old = session.cluster(name).await?.spec;
    if old.paused == Some(true) {
        let options = session.options();
        bail!(
            "{name} is paused, so nothing would restart; first run: kubectl multigres resume {name}{options}"
        );
    }
    if !approve && old.changes.as_ref().is_some_and(|changes| changes.approval == Some(Approval::Disruptive))
    {
        bail!("restarts of {name} need approval; add --approve");
    }
    let new = MultigresClusterSpec { restarted_at: Some(Time(time_of_day())), ..old.clone() };
    let mut patch = json!({ "spec": { "restartedAt": new.restarted_at } });
    if *approve {
        patch["metadata"] = json!({ "annotations": { APPROVE: plan::id(&old, &new, false) } });
    }
    let (changed, consequences) = merge::<MultigresCluster>(session, name, patch).await?;
    print_line(&format!("{name}: the operator replaces every pod, one at a time"))?;
    print_consequences(&consequences)?;
    if !wait {
        print_line(&format!(
            "to follow it, run: kubectl multigres status {name} --watch{}",
            session.options()
        ))?;
        return Ok(ExitCode::SUCCESS);
    }
    let mut last_progress = String::new();
    let is_done = |cluster: &MultigresCluster| {
        let Some(progress) = pending(cluster, changed.metadata.generation) else { return Some(()) };
        if progress != last_progress {
            eprintln!("{progress}");
            last_progress = progress;
        }
        None
    };
    if follow::until(session, name, is_done).await?.is_none() {
        eprintln!("the restart continues");
        return Ok(ExitCode::from(INTERRUPTED));
    }
    print_line(&format!("{name}: every pod was replaced"))?;
    Ok(ExitCode::SUCCESS)
}

/// Lets the changes begin that wait for a window, a rehearsal or their turn.
pub async fn proceed(session: &Session, ProceedArgs { name }: &ProceedArgs) -> Exit {
    let cluster = session.cluster(name).await?;
    let rehearses = cluster.rehearses();
    let status = cluster.status.unwrap_or_default();
    // The operator may not have seen the last change yet.
    let is_known = status.observed_generation == cluster.metadata.generation;
    let has_windows = cluster.spec.changes.is_some_and(|changes| !changes.windows.is_empty());
    let upgrade = status.upgrade.as_ref().filter(|upgrade| upgrade.waits());
    if let Some(upgrade) = upgrade.filter(|upgrade| !upgrade.can_proceed()) {
        bail!("{name} cannot proceed. {}", upgrade.message);
    }
    if !(has_windows || rehearses || upgrade.is_some())
        || (is_known && condition(&status.conditions, CHANGES_WAITING).is_none())
    {
        print_line(&format!("{name}: nothing waits for a window or a rehearsal"))?;
        return Ok(ExitCode::SUCCESS);
    }
    patch::<MultigresCluster>(session, name, &json!({ "changes": { "startAt": Time(time_of_day()) } }))
        .await?;
    print_line(&format!("{name}: the changes that wait begin now"))?;
    print_consequences(&status.changes.unwrap_or_default().waiting)?;
    Ok(ExitCode::SUCCESS)
}

/// Stops the operator's writes.
pub async fn pause(session: &Session, PauseArgs { name }: &PauseArgs) -> Exit {
    if session.cluster(name).await?.spec.paused == Some(true) {
        print_line(&format!("{name} is paused already"))?;
        return Ok(ExitCode::SUCCESS);
    }
    let (_, consequences) = patch::<MultigresCluster>(session, name, &json!({ "paused": true })).await?;
    let options = session.options();
    print_line(&format!("{name} is paused; to end that, run: kubectl multigres resume {name}{options}"))?;
    print_consequences(&consequences)?;
    Ok(ExitCode::SUCCESS)
}

/// Lets the operator write again.
pub async fn resume(session: &Session, ResumeArgs { name }: &ResumeArgs) -> Exit {
    if session.cluster(name).await?.spec.paused != Some(true) {
        print_line(&format!("{name} is not paused"))?;
        return Ok(ExitCode::SUCCESS);
    }
    let (_, consequences) = patch::<MultigresCluster>(session, name, &json!({ "paused": null })).await?;
    print_line(&format!("{name} is resumed"))?;
    print_consequences(&consequences)?;
    Ok(ExitCode::SUCCESS)
}

/// Changes fields of the spec of any kind. Returns the object, and the warnings of the API server.
pub async fn patch<K: Resource<DynamicType = ()> + DeserializeOwned>(
    session: &Session,
    name: &str,
    spec: &Value,
) -> anyhow::Result<(K, Vec<String>)> {
    merge(session, name, json!({ "spec": spec })).await
}

/// Applies a merge patch. Returns the object, and the warnings of the API server.
pub async fn merge<K: Resource<DynamicType = ()> + DeserializeOwned>(
    session: &Session,
    name: &str,
    patch: Value,
) -> anyhow::Result<(K, Vec<String>)> {
    let params = PatchParams { field_manager: Some(MANAGER.to_owned()), ..PatchParams::default() };
    let objects = Request::new(K::url_path(&(), Some(&session.namespace)));
    let answer = session.send(objects.patch(name, &params, &Patch::Merge(patch))).await?;
    let warnings = answer.warnings.clone();
    Ok((serde_json::from_value(answer.object()?)?, warnings))
}

pub fn print_consequences(consequences: &[String]) -> io::Result<()> {
    consequences.iter().try_for_each(|consequence| print_line(&format!("  {consequence}")))
}

/// Progress of a change that the operator has not completed yet. None if it has.
fn pending(cluster: &MultigresCluster, generation: Option<i64>) -> Option<String> {
    let status = cluster.status.as_ref().filter(|status| status.observed_generation >= generation);
    let Some(status) = status else { return Some("the operator has not seen the change yet".to_owned()) };
    if let Some(rollout) = &status.rollout {
        return Some(rollout_progress(rollout));
    }
    let progressing = condition(&status.conditions, PROGRESSING);
    progressing
        .filter(|condition| status.has_waiting_changes() || condition.status == "True")
        .map(|condition| condition.message.clone())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_change_is_pending_until_the_operator_has_completed_it() {
        let cluster = |status: Value| -> MultigresCluster {
            let spec = json!({ "globalTopoServer": { "rootPath": "/a" }, "cells": {} });
            serde_json::from_value(json!({
                "apiVersion": "multigres.com/v1alpha1", "kind": "MultigresCluster", "metadata": { "name": "c" },
                "spec": spec, "status": status,
            }))
            .unwrap()
        };
        let progressing = |status: &str| {
            json!([{
                "type": "Progressing", "status": status, "reason": "Creating", "message": "x does not exist yet",
                "lastTransitionTime": "2026-11-30T02:00:00Z",
            }])
        };
        let rollout = json!({ "updated": 1, "total": 3, "waitingFor": "pod a is not ready" });
        for (status, expected) in [
            (json!({ "observedGeneration": 1 }), Some("the operator has not seen the change yet")),
            (
                json!({ "observedGeneration": 2, "rollout": rollout, "conditions": progressing("True") }),
                Some("1 of 3 pods are up to date; the next step waits: pod a is not ready"),
            ),
            (
                json!({ "observedGeneration": 2, "conditions": progressing("True") }),
                Some("x does not exist yet"),
            ),
            (json!({ "observedGeneration": 2, "conditions": progressing("False") }), None),
        ] {
            assert_eq!(pending(&cluster(status), Some(2)).as_deref(), expected);
        }
    }
}
