//! Parameters of PostgreSQL: every instance has the values of the spec.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;
use std::time::Instant;

use anyhow::{Context, ensure};
use kube::ResourceExt;
use multigres_webhooks::rules::is_later;
use parking_lot::Mutex;

use super::direct::{login, owner};
use super::failover::{another_primary, primary};
use super::handover;
use super::rollout::{self, rolled_out, untouched};
use super::sizing::median;
use crate::bench::{Bench, delete_namespace, two_cells};
use crate::cluster::{Cluster, Manifest, Seen};
use crate::episode::Episode;
use crate::soak;

/// Parameters of the spec, and some from the automatic sizing.
const EXPECTED: [(&str, &str); 6] = [
    ("work_mem", "5MB"),
    ("max_connections", "120"),
    ("log_line_prefix", "it's %m [%p]"),
    ("shared_buffers", "16MB"),
    ("max_wal_senders", "10"),
    ("max_wal_size", "200MB"),
];

/// Lists all parameters of a server in the format of the committed files.
const KNOWN: &str = "copy (select * from (\
    select name, vartype, context, unit, min_val, max_val, array_to_string(enumvals, ',') from pg_settings \
    where context <> 'internal' and name not like '%.%' union all \
    select replace(file, '.so', ''), 'library', null, null, null, null, null \
    from pg_ls_dir((select setting from pg_config where name = 'PKGLIBDIR')) as file \
    where file like '%.so' and file !~ '_and_|euc|llvm') known order by name collate \"C\") to stdout null ''";

/// After a change of parameters, the instances restart one at a time, the primary last. Then the primary's pod is
/// deleted, and a new instance starts from a backup that is older than the change.
pub async fn parameters_reach_every_instance(bench: &mut Bench) -> anyhow::Result<()> {
    bench.discard_cluster().await?;
    let sample = two_cells();
    let databases = "\n  databases:\n";
    ensure!(sample.text.contains(databases));
    let text = sample.text.replace(databases, &format!("{databases}    postgresql: {{sizing: None}}\n"));
    let mut cluster = Cluster::online(&bench.node, &bench.report, Manifest { text, ..sample }).await?;
    knows_what_is_committed(&cluster).await?;

    let parameters = "{work_mem: 5MB, max_connections: \"120\", log_line_prefix: \"it's %m [%p]\"}";
    let settings = format!("postgresql: {{sizing: Auto, parameters: {parameters}}}");
    let changes = [("postgresql: {sizing: None}", settings.as_str())];
    Box::pin(rolled_out(&mut cluster, "parameters of PostgreSQL", &changes)).await?;
    every_instance_has_them(&cluster).await?;

    let former = primary(&cluster).await?;
    let episode = Episode::begin(&cluster, "the primary's pod deleted, with parameters");
    cluster.show(&["delete", "pod", &former, "--wait=false"]).await?;
    another_primary(&cluster, &former).await?;
    episode.end(&cluster).await?;
    every_instance_has_them(&cluster).await?;

    let episode = Episode::begin(&cluster, "an instance from a backup before the change").disrupting_none();
    cluster.change(&[("replica: {replicas: 1}", "replica: {replicas: 2}")]).await?;
    cluster.until("four instances are wanted", |seen| seen.database().desired_instances == 4).await?;
    episode.end(&cluster).await?;
    every_instance_has_them(&cluster).await?;
    let namespace = cluster.manifest.namespace;
    drop(cluster);
    delete_namespace(&bench.node, namespace).await
}

/// Values and rules are set, changed and removed. Then a standby refuses a value, which never reaches the primary.
pub async fn a_session_survives_ten_reloads(bench: &mut Bench) -> anyhow::Result<()> {
    const POOLS: &str = "        pools:\n";
    const STATE: &str = "select current_setting('work_mem') || (select count(*) from pg_hba_file_rules \
                         where auth_method = 'reject' and 'application' = any (user_name))";
    let (cluster, node) = bench.cluster().await?;
    let (secret, before) = (owner(cluster).await?, cluster.settled().await?);
    let service = secret.keys["host"].split('.').next().unwrap_or_default();
    let login = login(cluster, node, &secret, service).await?;
    let session = login.connect().await?;
    let default: String = session.query_one("show work_mem", &[]).await?.get(0);
    let episode = Episode::begin(cluster, "ten reloads").disrupting_none();
    let (mut written, mut times) = (POOLS.to_owned(), Vec::new());
    let mut change = async |cluster: &mut Cluster, settings: String| {
        let next = format!("{settings}{POOLS}");
        cluster.change(&[(&std::mem::replace(&mut written, next.clone()), &next)]).await
    };
    let with = |parameter: &str| format!("        postgresql: {{parameters: {{{parameter}}}}}\n");
    for round in 1..=10 {
        let value = if round < 10 { format!("{}MB", 20 + round) } else { default.clone() };
        let rejects = round % 3 == 0;
        let rules = if rejects {
            "        pgHba: [{type: host, roles: [application], method: reject}]\n"
        } else {
            ""
        };
        let began = Instant::now();
        change(cluster, if round < 10 { with(&format!("work_mem: {value}")) + rules } else { String::new() })
            .await?;
        let seen = cluster.settled().await?;
        times.push(began.elapsed());
        for pod in seen.pods.iter().map(ResourceExt::name_any) {
            let state = cluster.local_sql(&pod, &format!("copy ({STATE}) to stdout")).await?;
            ensure!(state.trim() == format!("{value}{}", u8::from(rejects)), "Ready, but {pod} has {state}");
        }
        ensure!(session.query_one("show work_mem", &[]).await?.get::<_, String>(0) == value);
        ensure!(login.connect().await.is_err() == rejects, "a new session in round {round}");
    }
    times.sort_unstable();
    cluster.report.time("From a changed value to Ready, the median", times[times.len() / 2]);

    change(cluster, with("work_mem: 9MB, session_preload_libraries: nowhere")).await?;
    let names_it = |seen: &Seen| {
        seen.condition("Stalled").is_some_and(|it| it.1 == "ParametersRefused" && it.2.contains("nowhere"))
    };
    cluster.until("the status names the value", names_it).await?;
    ensure!(session.query_one("show work_mem", &[]).await?.get::<_, String>(0) == default);
    let files =
        cluster.kubectl(&["get", "configmaps", "-o", r"jsonpath={.items[*].data.postgresql\.conf}"]).await?;
    ensure!(files.contains("work_mem") && !files.contains("nowhere"), "new pods would get {files}");
    change(cluster, String::new()).await?;
    episode.end(cluster).await?;
    ensure!(untouched(&before, &cluster.see().await?, false).is_empty(), "pods were replaced");
    Ok(())
}

/// One edit has a value that needs a restart, and one that is reloaded. Once both standbys have new pods, the first is taken back.
pub async fn half_of_a_change_is_taken_back(bench: &mut Bench) -> anyhow::Result<()> {
    const POOLS: &str = "        pools:\n";
    const STATE: &str = "copy (select current_setting('shared_buffers'), current_setting('work_mem')) to stdout (delimiter ' ')";
    let (cluster, _) = bench.cluster().await?;
    let (before, leader) = (cluster.settled().await?, primary(cluster).await?);
    let first = cluster.local_sql(&leader, STATE).await?;
    let with = |parameters: &str| format!("        postgresql: {{parameters: {{{parameters}}}}}\n{POOLS}");
    let (both, half) = (with("shared_buffers: 24MB, work_mem: 7MB"), with("work_mem: 7MB"));
    let episode = Episode::begin(cluster, "half of a change taken back");
    cluster.change(&[(POOLS, &both)]).await?;
    let are_replaced = |seen: &Seen| seen.pods.len() == 3 && untouched(&before, seen, false).len() >= 2;
    let seen = cluster.until("both standbys have new pods", are_replaced).await?;
    cluster.change(&[(&both, &half)]).await?;

    let uids = Mutex::new(seen.pods.iter().map(ResourceExt::uid).collect::<BTreeSet<_>>());
    let new_pods = || uids.lock().len() - 3;
    let has_ended = |seen: &Seen| {
        uids.lock().extend(seen.pods.iter().map(ResourceExt::uid));
        seen.is_settled() || new_pods() > 3
    };
    let seen = cluster.until("the rollout ends", has_ended).await?;
    ensure!(new_pods() <= 3, "an instance was replaced twice for one edit");
    let expected = format!("{} 7MB", first.split(' ').next().unwrap_or_default());
    for pod in seen.pods.iter().map(ResourceExt::name_any) {
        let state = cluster.local_sql(&pod, STATE).await?;
        ensure!(state.trim() == expected, "Ready, but {pod} has {state}");
    }
    cluster.change(&[(&half, POOLS)]).await?;
    episode.end(cluster).await
}

/// A benchmark: the change of a parameter that needs a restart, in turns with that of one that is reloaded.
pub async fn reloads_and_rollouts_are_compared(bench: &mut Bench) -> anyhow::Result<()> {
    bench.discard_cluster().await?;
    let mut clusters = Vec::new();
    for (namespace, name) in [(handover::NAMESPACE, "wal_buffers"), (rollout::NAMESPACE, "work_mem")] {
        let mut manifest = two_cells().within(namespace);
        let settings = format!("  databases:\n    postgresql: {{parameters: {{{name}: 10MB}}}}\n");
        manifest.text = manifest.text.replacen("  databases:\n", &settings, 1);
        clusters.push((Cluster::online(&bench.node, &bench.report, manifest).await?, name, Vec::new()));
    }
    for size in (10..).take(soak::rounds(2)) {
        for (cluster, name, seconds) in &mut clusters {
            let began = Instant::now();
            cluster.change(&[(&format!("{name}: {size}MB"), &format!("{name}: {}MB", size + 1))]).await?;
            cluster.ready().await?;
            seconds.push(began.elapsed().as_secs_f64());
        }
    }
    let medians: Vec<f64> = clusters.into_iter().map(|(.., seconds)| median(seconds)).collect();
    let (rolled, reloaded) = (medians[0], medians[1]);
    bench.report.note(&format!("rollout {rolled:.1} s, reload {reloaded:.1} s: {:.2}", reloaded / rolled));
    bench.discard_cluster().await
}

async fn every_instance_has_them(cluster: &Cluster) -> anyhow::Result<()> {
    for pod in cluster.see().await?.pods {
        let pod = pod.name_any();
        for (name, expected) in EXPECTED {
            let shown = cluster
                .local_sql(&pod, &format!("copy (select current_setting('{name}')) to stdout"))
                .await?;
            ensure!(shown.trim() == expected, "{pod}: {name} is {shown}, not {expected}");
        }
        cluster.report.note(&format!("{pod}: {EXPECTED:?}"));
    }
    Ok(())
}

/// Compares the parameters of the server with the file that admission uses. `UPDATE=1` writes the file.
pub async fn knows_what_is_committed(cluster: &Cluster) -> anyhow::Result<()> {
    let pod = cluster.see().await?.standby().context("there is a standby")?;
    let version = cluster.local_sql(&pod, "copy (select current_setting('server_version_num')) to stdout");
    let version: u32 = version.await?.trim().parse()?;
    let major = (version / 10000).to_string();
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("webhooks/src/rules/parameters/servers.tsv");
    let (known, committed) = (cluster.local_sql(&pod, KNOWN).await?, fs::read_to_string(&path)?);
    let mut rows: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    for (line, majors) in committed.lines().filter_map(|row| row.rsplit_once('\t')) {
        let stays =
            line.split_once('\t').is_some_and(|(name, _)| is_later(name, version / 10000, version % 10000));
        rows.insert(line, majors.split(' ').filter(|other| stays || *other != major).collect());
    }
    for line in known.lines() {
        rows.entry(line).or_default().insert(&major);
    }
    rows.retain(|_, majors| !majors.is_empty());
    let rows: Vec<String> = rows
        .into_iter()
        .map(|(line, majors)| format!("{line}\t{}", Vec::from_iter(majors).join(" ")))
        .collect();
    if std::env::var_os("UPDATE").is_some() {
        return Ok(fs::write(&path, rows.join("\n") + "\n")?);
    }
    let differing = rows.iter().zip(committed.lines()).find(|(row, line)| row != line);
    ensure!(
        differing.is_none() && rows.len() == committed.lines().count(),
        "servers.tsv is not what PostgreSQL {major} knows: run with UPDATE=1; first: {differing:?}"
    );
    Ok(())
}
