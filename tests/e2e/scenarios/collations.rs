//! The tag of an image moves to a C library that sorts text in another order.

use anyhow::{Context, ensure};
use kube::ResourceExt;
use testbed::Image;

use super::backups::{backed_up, full_backup};
use super::failover::primary;
use super::repository::{alone, copy_of, on_a_volume};
use super::restore::{delete, has_words, read};
use super::rollout::untouched;
use crate::bench::{Bench, STAYS};
use crate::cluster::{Cluster, Seen, patiently};

const TAG: &str = "v0.1.0-moving";
const DATA: &str = "create extension amcheck; create table words (word text primary key, de text collate \"de-x-icu\" unique); \
                    insert into words select letter || i, letter || i from unnest('{a,B}'::text[]) letter, generate_series(1, 500) i";
/// Query: the number of words that the index finds. It fails if their order is wrong.
const FOUND: &str = "select bt_index_check('words_pkey'); set enable_seqscan = off; \
                     select count(*) from words outer_words where (select true from words where word = outer_words.word)";

pub async fn no_instance_serves_another_order_of_text(bench: &mut Bench) -> anyhow::Result<()> {
    bench.node.load(vec![Image::pgctld().tagged(TAG)]).await?;
    let mut manifest = on_a_volume("sorted");
    manifest.text = manifest.text.replace("pgctld:v0.1.0", &format!("pgctld:{TAG}"));
    let mut cluster = alone(bench, manifest).await?;
    cluster.ready().await?;
    cluster.local_sql(&primary(&cluster).await?, DATA).await?;
    let before = backed_up(&cluster).await?;

    bench.node.load(vec![Image::pgctld_with_other_libc().tagged(TAG)]).await?;
    cluster.change(&[("\nspec:\n", "\nspec:\n  restartedAt: '2027-01-01T00:00:00Z'\n")]).await?;
    let stops =
        |seen: &Seen| seen.condition("Stalled").is_some_and(|(_, reason, _)| reason == "ImageUnsuitable");
    let seen = cluster.until("the rollout stops", stops).await?;
    let (.., message) = seen.condition("Stalled").context("no condition")?;
    cluster.report.note(message);
    let replaced = untouched(&before, &seen, false);
    ensure!(message.contains("acceptCollationChange") && replaced.len() == 1, "{replaced:?}: {message}");
    cluster
        .until("ICU is known too", |seen| seen.shard_status().collations.keys().eq(["icu:de", "libc"]))
        .await?;
    cluster.advance(100).await?;

    // Each instance that admits a client must find all words, at any time of the rollout.
    cluster.change(&[(STAYS, &format!("{STAYS}\n        acceptCollationChange: true"))]).await?;
    let is_done = |seen: &Seen| seen.is("Ready", "True") && untouched(&before, seen, true).is_empty();
    tokio::select! {
        done = cluster.within(2 * crate::cluster::PATIENCE, "the rollout has ended", is_done) => drop(done?),
        wrong = wrong_answer(&cluster, &before) => anyhow::bail!("an instance has answered wrongly: {wrong}"),
    }
    for pod in &before.pods {
        let found = patiently(async || cluster.local_sql(&pod.name_any(), FOUND).await).await?;
        ensure!(has_words(&found, &[1000]), "{found}");
    }
    cluster.until("no condition is left", |seen| seen.condition("CollationChanged").is_none()).await?;

    // The copy has the first order again.
    full_backup(&cluster, "rebuilt").await?;
    let copy = Cluster::serving(&bench.node, &bench.report, copy_of(&cluster, "")).await?;
    let found = read(&copy, FOUND).await?;
    ensure!(has_words(&found, &[1000]), "{found}");
    delete(copy).await?;
    drop(cluster);
    bench.discard_cluster().await
}

/// Returns once an instance lacks words. The former image may do so for the two seconds in which it notices the rebuilt indexes.
async fn wrong_answer(cluster: &Cluster, first: &Seen) -> String {
    loop {
        for pod in first.pods.iter().map(ResourceExt::name_any) {
            let is_wrong = async || match cluster.local_sql(&pod, FOUND).await {
                Ok(found) => (!has_words(&found, &[1000])).then_some(found),
                Err(error) => Some(format!("{error:#}")).filter(|error| error.contains("invariant")),
            };
            if is_wrong().await.is_some() {
                let is_former =
                    cluster.see().await.is_ok_and(|seen| untouched(first, &seen, true).contains(&pod));
                tokio::time::sleep(std::time::Duration::from_secs(if is_former { 3 } else { 0 })).await;
                if let Some(wrong) = if is_former { is_wrong().await } else { Some(String::new()) } {
                    return format!("{pod} {wrong}");
                }
            }
        }
        tokio::time::sleep(crate::cluster::INTERVAL).await;
    }
}
