//! The operator is upgraded from an earlier build and downgraded again, while users change clusters and a client
//! writes.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, ensure};
use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::api::policy::v1::PodDisruptionBudget;
use kube::ResourceExt;
use kube::api::ListParams;
use multigres_crds::revision::{NEWEST, REVISION_6};
use serde_json::json;
use testbed::{Image, Kubectl};
use tokio::time::{sleep, timeout};

use super::backups::{completed, request};
use super::replicas::{SOME, are_replaced, restarts};
use super::repository::{journal_is_restored, keep_journal};
use super::rollout::rolled_out;
use crate::bench::{Bench, OPERATOR, OPERATOR_IMAGE};
use crate::buckets::serve_buckets;
use crate::cluster::{Cluster, INTERVAL, PATIENCE};
use crate::episode::Episode;
use crate::patients::Patients;
use crate::report::Report;
use crate::reviews::Reviews;

/// Image of this build, beside that of the earlier one.
const NEW_IMAGE: &str = "localhost/multigres/multigres-operator:new";
/// A location of backups for the reviewed cluster. Operators from before the schedules need it: see UPGRADING.md.
const BACKUP: &str = "  backup: {s3: {bucket: backups, region: eu-central-1}}\n";
/// Time in which the operator would have started to replace pods.
const QUIET: Duration = Duration::from_secs(10);

/// Path of the earlier build, which `make upgrade` sets.
pub fn earlier_build() -> Option<PathBuf> {
    std::env::var_os("UPGRADE_FROM").filter(|path| !path.is_empty()).map(PathBuf::from)
}

/// During the upgrade and the downgrade, no review fails and no pod of a cluster restarts. The steps are those of
/// UPGRADING.md. The new build restores a backup of the earlier one, and moves a cluster of revision 6 or later to the newest.
pub async fn the_operator_is_upgraded_and_downgraded(bench: &mut Bench) -> anyhow::Result<()> {
    let earlier = earlier_build().context("only `make upgrade FROM=COMMIT` runs this")?;
    // After a failed attempt, the new build may still run.
    let manifests = ["manifests", "--image", OPERATOR_IMAGE];
    apply(&bench.node.kubectl(), &bench.report, &earlier, &manifests).await?;
    are_replaced(&bench.node, &bench.report).await?;
    let (cluster, node) = bench.cluster().await?;
    let (kubectl, report) = (node.kubectl(), &cluster.report);
    node.load(vec![Image::operator(OPERATOR.into()).tagged("new")]).await?;
    serve_buckets(&kubectl, report).await?;
    let rows = keep_journal(cluster).await?;
    let name = request(cluster, "of-the-earlier-build", json!({"type": "full"})).await?;
    let backup = completed(cluster, &name).await?.backup_id.context("there is a backup")?;
    // An earlier replica refuses the revision that a later one gives to a new cluster, as UPGRADING.md says.
    let revision =
        ["get", "multigresclusters", "-o", "jsonpath=  workloadRevision: {.items[0].spec.workloadRevision}"];
    let revision = cluster.kubectl(&revision).await?;
    let reviews = Reviews::start(node.client(), &format!("{}{BACKUP}{revision}\n", cluster.manifest.text))?;
    reviews.advance(SOME).await?;
    let new = Path::new(OPERATOR);
    apply(&kubectl, report, new, &["crds"]).await?;
    for (what, binary, image) in
        [("upgraded", new, NEW_IMAGE), ("taken back to the earlier build", earlier.as_path(), OPERATOR_IMAGE)]
    {
        let before = pods(cluster).await?;
        let episode = Episode::begin(cluster, &format!("the operator {what}")).disrupting_none();
        apply(&kubectl, report, binary, &["manifests", "--image", image]).await?;
        are_replaced(node, report).await?;
        is_reconciled(cluster).await?;
        sleep(QUIET).await;
        episode.end(cluster).await?;
        reviews.advance(SOME).await?;
        let failed = reviews.failed(report, &format!("while the operator was {what}")).count;
        ensure!(failed == 0, "{failed} reviews failed");
        let after = pods(cluster).await?;
        ensure!(before == after, "pods changed: {before:?} → {after:?}");
        report.note(&format!("the {} pods of the cluster are the same, without a restart", after.len()));
        if image == NEW_IMAGE {
            journal_is_restored(node, cluster, &format!("backup: {backup}"), rows).await?;
        }
    }
    if (REVISION_6..NEWEST).any(|number| revision.trim_end().ends_with(&format!(" {number}"))) {
        apply(&kubectl, report, new, &["manifests", "--image", NEW_IMAGE]).await?;
        are_replaced(node, report).await?;
        change_revision(cluster, ("\nspec:\n", &format!("\nspec:\n  workloadRevision: {NEWEST}\n"))).await?;
    }
    Ok(())
}

/// Moves a cluster to another revision by a change of its manifest. No statement through a gateway fails.
pub async fn change_revision(cluster: &mut Cluster, change: (&str, &str)) -> anyhow::Result<()> {
    // A revision may also replace the gateways, which wait only for some time until their sessions end.
    let patients = Patients::with_lifetime(cluster.journal.gateway(), Duration::from_secs(20)).await?;
    let what = "the move to a later revision";
    rolled_out(cluster, what, &[change]).await?;
    patients.finish(&cluster.report, what).await?;
    Ok(())
}

/// Applies manifests that a build of the operator prints.
async fn apply(kubectl: &Kubectl, report: &Report, binary: &Path, printed: &[&str]) -> anyhow::Result<()> {
    let apply = ["apply", "--server-side", "--force-conflicts", "-f", "-"];
    let applied = kubectl.must_with_stdin(apply, &output(binary, printed)?).await?;
    report.command(
        &format!("multigres-operator {} | kubectl {}", printed.join(" "), apply.join(" ")),
        &applied,
    );
    Ok(())
}

/// Output of a build of the operator.
pub fn output(binary: &Path, args: &[&str]) -> anyhow::Result<String> {
    let output = Command::new(binary).args(args).output()?;
    ensure!(output.status.success(), "{output:?}");
    Ok(String::from_utf8(output.stdout)?)
}

/// Waits until the leader has reconciled the cluster: it then has recreated deleted disruption budgets.
async fn is_reconciled(cluster: &Cluster) -> anyhow::Result<()> {
    let budgets = cluster.api::<PodDisruptionBudget>();
    let all = budgets.list(&ListParams::default()).await?.items.len();
    cluster.show(&["delete", "poddisruptionbudgets", "--all"]).await?;
    let back = async {
        while budgets.list(&ListParams::default()).await?.items.len() < all {
            sleep(INTERVAL).await;
        }
        anyhow::Ok(())
    };
    timeout(PATIENCE, back).await.context("nobody makes the disruption budgets again")?
}

/// The pods of a cluster with their uids and the number of their restarts.
pub async fn pods(cluster: &Cluster) -> anyhow::Result<BTreeMap<String, (Option<String>, i32)>> {
    let pods = cluster.api::<Pod>().list(&ListParams::default()).await?;
    Ok(pods.iter().map(|pod| (pod.name_any(), (pod.uid(), restarts(pod)))).collect())
}
