//! `drill`: tests the backups of a cluster now.

use std::process::ExitCode;

use anyhow::ensure;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use multigres_crds::v1alpha1::{DrillResult, DrillStatus, MultigresCluster, Truth, condition};
use multigres_planner::Reason;
use serde_json::json;

use super::change::patch;
use super::session::Session;
use super::{INTERRUPTED, follow, print_line};
use crate::cli::Exit;
use crate::clock::time_of_day;
use crate::status::backups::BACKED_UP;

/// Test now that the newest backup of each database can be restored
///
/// Sets `spec.drillAt`, and waits for the results. A Job restores each shard on a temporary volume, and reads all its
/// data. If this command is interrupted, the test continues. Exits with 1 if a test fails.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// Name of the cluster
    name: String,
    /// Do not wait for the results
    #[arg(long)]
    no_wait: bool,
}

/// Requests the restore tests, and waits for their ends.
pub async fn run(session: &Session, Args { name, no_wait }: &Args) -> Exit {
    let (cluster, options) = (session.cluster(name).await?, session.options());
    ensure!(
        cluster.spec.paused != Some(true),
        "{name} is paused; first run: kubectl multigres resume {name}{options}"
    );
    ensure!(!cluster.spec.is_hibernated(), "{name} is hibernated; first remove spec.hibernated");
    let at = Time(time_of_day());
    ensure!(!drills(&cluster, &at).is_empty(), "{name} has no database with data yet");
    patch::<MultigresCluster>(session, name, &json!({ "drillAt": at })).await?;
    print_line(&format!("{name}: the operator tests the newest backups"))?;
    if *no_wait {
        return Ok(ExitCode::SUCCESS);
    }
    let mut told = None;
    let end = |cluster: &MultigresCluster| {
        let ended: Option<Vec<_>> =
            drills(cluster, &at).into_iter().map(|(name, drill)| Some((name, drill?))).collect();
        // A test that cannot start stays due, for example until a quota has room.
        let backed_up = condition(&cluster.status.as_ref()?.conditions, BACKED_UP);
        let problem = backed_up.filter(|it| ended.is_none() && it.reason == Reason::DrillFailed.as_str());
        if let Some(problem) = problem.filter(|it| told.as_ref() != Some(&it.message)) {
            eprintln!("{}", told.insert(problem.message.clone()));
        }
        ended
    };
    let Some(results) = follow::until(session, name, end).await? else {
        eprintln!("the test continues; to see its result, run: kubectl multigres status {name}{options}");
        return Ok(ExitCode::from(INTERRUPTED));
    };
    for (database, drill) in &results {
        print_line(&match drill.result {
            DrillResult::Passed => format!("  {database}: restored and verified in {} s", drill.seconds),
            DrillResult::Failed => {
                format!(
                    "  {database}: failed: {}",
                    drill.message.as_deref().unwrap_or("see the log of its Job")
                )
            }
        })?;
    }
    let have_passed = results.iter().all(|(_, drill)| drill.result == DrillResult::Passed);
    Ok(if have_passed { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

/// The databases with data, each with its restore test if that has ended since a time.
fn drills(cluster: &MultigresCluster, since: &Time) -> Vec<(String, Option<DrillStatus>)> {
    let databases = cluster.status.iter().flat_map(|status| &status.databases);
    let with_data = databases.filter(|(_, database)| database.initialized == Truth::True);
    with_data
        .map(|(name, database)| {
            let last = database.backup.as_ref().and_then(|backup| backup.last_drill.clone());
            (name.clone(), last.filter(|drill| drill.time >= *since))
        })
        .collect()
}
