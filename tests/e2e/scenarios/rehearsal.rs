//! New images are tried on a restored backup before an instance gets them.

use anyhow::{Context, bail, ensure};
use k8s_openapi::api::core::v1::{Pod, PodSpec};
use kube::ResourceExt;
use kube::api::{DeleteParams, EvictParams, ListParams, LogParams};
use testbed::Image;

use super::backups::backed_up;
use super::restore::{has_words, read};
use super::rollout::untouched;
use super::single::{NAMESPACE, manifest};
use crate::bench::{Bench, delete_namespace};
use crate::cluster::{Cluster, Seen, create_namespace, patiently};

const DATA: &str = "create extension pg_trgm; create table words (word text collate \"en_US.utf8\" primary key); \
                    insert into words select letter || i from unnest('{a,B}'::text[]) letter, generate_series(1, 50) i";
/// Delays the check of the data, which installs an extension. Only a Job runs without an archive.
const SLOW_CHECK: &str = "create function delay() returns event_trigger language plpgsql as \
                          $$ begin perform pg_sleep(10) where current_setting('archive_mode') = 'off'; end $$; \
                          create event trigger delay on ddl_command_end when tag in ('CREATE EXTENSION') execute function delay()";

/// A typo, an image without the library of an extension, and one that sorts differently restart nothing. A sound one is
/// rolled out, although a drain interrupts its checks. The extension and the index are newer than the backup and the archive.
pub async fn only_a_sound_image_is_rolled_out(bench: &mut Bench) -> anyhow::Result<()> {
    let (node, report) = (&bench.node, &bench.report);
    let lacking =
        Image::pgctld().tagged("v0.1.0-lacking").without("usr/lib/postgresql/17/lib/.wh.pg_trgm.so");
    node.load(vec![lacking, Image::pgctld().tagged("v0.1.0-sorting").with_other_order_of_text()]).await?;
    create_namespace(node, NAMESPACE).await?;
    let edits = [
        ("\nspec:\n", "\nspec:\n  changes: {rehearse: true}\n"),
        // The images are those of PostgreSQL 17, whichever version other scenarios use.
        ("postgres: \"postgres:18\", pgctld: ", "postgres: "),
    ];
    let mut cluster = Cluster::serving(node, report, manifest("small", &edits)?).await?;
    cluster.ready().await?;
    let mut before = backed_up(&cluster).await?;
    let pod = before.primary().context("nobody leads")?.to_owned();
    cluster.local_sql(&pod, DATA).await?;

    let mut image = "pgctld:v0.1.0".to_owned();
    for (tag, words) in [
        ("lacking", "needs library $libdir/pg_trgm"),
        ("typo", "Correct the image"),
        ("sorting", "index \"app.public.words_pkey\""),
    ] {
        let former = std::mem::replace(&mut image, format!("pgctld:v0.1.0-{tag}"));
        cluster.change(&[(&former, &image)]).await?;
        let names = |seen: &Seen| {
            let (_, reason, message) = seen.condition("Stalled").unwrap_or_default();
            reason == "RehearsalFailed" && message.contains(&image)
        };
        let seen = cluster.until("the rehearsal has failed", names).await?;
        let (.., message) = seen.condition("Stalled").unwrap_or_default();
        report.note(message);
        ensure!(message.contains(words) && seen.is("Ready", "False"), "{message}");
        ensure!(untouched(&before, &seen, false).is_empty(), "the instance has restarted");
        if tag == "lacking" {
            cluster.show(&["delete", "pod", &pod]).await?;
            cluster.advance(1).await?;
            before = cluster.until("the instance is back", |seen| seen.is("Available", "True")).await?;
            cluster.local_sql(&pod, "select show_trgm('former image')").await?;
        }
    }

    cluster.local_sql(&pod, SLOW_CHECK).await?;
    cluster.change(&[(&image, "pgctld:v0.1.0-b")]).await?;
    let checking = rehearsing(&cluster, "pgctld:v0.1.0-b", "check the data").await?;
    // Within the usual grace period, the pod would finish its checks.
    let delete_options = Some(DeleteParams::default().grace_period(1));
    cluster.api::<Pod>().evict(&checking, &EvictParams { delete_options, ..EvictParams::default() }).await?;
    rehearsing(&cluster, "pgctld:v0.1.0-b", "restore the backup: done before").await?;
    ensure!(untouched(&before, &cluster.ready().await?, true).is_empty(), "the instance has not restarted");
    let found = read(&cluster, "select count(*) from words where similarity(word, word) = 1").await?;
    ensure!(has_words(&found, &[100]), "{found}");
    let events = cluster.show(&["get", "events", "--field-selector", "reason=RehearsalPassed"]).await?;
    ensure!(events.contains("sha256:"), "no Event has the digest: {events}");
    drop(cluster);
    delete_namespace(node, NAMESPACE).await
}

/// Waits until a pod that rehearses an image has logged some words, and returns its name.
async fn rehearsing(cluster: &Cluster, image: &str, words: &str) -> anyhow::Result<String> {
    let pods = cluster.api::<Pod>();
    let has_image = |spec: &PodSpec| {
        spec.containers.iter().any(|it| it.image.as_deref().is_some_and(|it| it.ends_with(image)))
    };
    let rehearses =
        |pod: &Pod| pod.name_any().contains("-rehearsal-") && pod.spec.as_ref().is_some_and(has_image);
    patiently(async || {
        for pod in pods.list(&ListParams::default()).await?.into_iter().filter(rehearses) {
            if pods.logs(&pod.name_any(), &LogParams::default()).await.is_ok_and(|log| log.contains(words)) {
                return Ok(pod.name_any());
            }
        }
        bail!("no pod of the rehearsal has logged {words:?}")
    })
    .await
}
