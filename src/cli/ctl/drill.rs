//! `drill`: tests the backups of a cluster now.

use std::process::ExitCode;

use anyhow::ensure;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use k8s_openapi::jiff::SignedDuration;
use multigres_crds::v1alpha1::{
    DataVersion, DrillResult, DrillStatus, MultigresCluster, Standing, Truth, condition,
};
use multigres_planner::Reason;
use multigres_planner::upkeep::drill::answers;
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
    let all = cluster.status.iter().flat_map(|status| &status.databases);
    let databases: Vec<_> =
        all.filter(|(_, it)| it.initialized == Truth::True && it.backup.is_some()).collect();
    ensure!(!databases.is_empty(), "{name} has no database with backups yet");
    let is_built = |version: &DataVersion| version.standing == Some(Standing::Next);
    ensure!(
        !databases.iter().any(|(_, it)| it.data_versions.iter().any(is_built)),
        "the data of {name} is being replaced; wait until it is Ready"
    );
    // The clock of this machine may be behind.
    let ends = databases.iter().filter_map(|(database, _)| last_drill(&cluster, database));
    let at = ends.map(|drill| drill.time.0 + SignedDuration::from_secs(1)).fold(time_of_day(), Ord::max);
    patch::<MultigresCluster>(session, name, &json!({ "drillAt": Time(at) })).await?;
    print_line(&format!("{name}: the operator tests the newest backups"))?;
    if *no_wait {
        return Ok(ExitCode::SUCCESS);
    }
    let mut told = None;
    let end = |cluster: &MultigresCluster| {
        let result = |(database, _): &(&String, _)| {
            Some((
                (*database).clone(),
                last_drill(cluster, database).filter(|drill| answers(drill, at))?.clone(),
            ))
        };
        let ended: Option<Vec<_>> = databases.iter().map(result).collect();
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

fn last_drill<'c>(cluster: &'c MultigresCluster, database: &str) -> Option<&'c DrillStatus> {
    cluster.status.as_ref()?.databases.get(database)?.backup.as_ref()?.last_drill.as_ref()
}
