//! `logs`: the logs of all containers of a cluster on one time line.

mod line;
mod postgresql;
pub mod source;

use std::collections::{BTreeSet, HashMap, HashSet};
use std::io::{self, Write};
use std::pin::pin;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::bail;
use clap::builder::PossibleValuesParser;
use futures::stream::{LocalBoxStream, SelectAll};
use futures::{AsyncBufReadExt, FutureExt, StreamExt, stream};
use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::jiff::{SignedDuration, Timestamp};
use kube::api::{Api, ListParams, LogParams};
use kube::runtime::{WatchStreamExt, watcher};
use multigres_crds::labels::{self, Component};
use multigres_crds::resolve;
use multigres_crds::v1alpha1::{MultiShard, MultigresCluster};
use multigres_webhooks::report::quote;
use multigres_webhooks::rules::text::advice;
use strum::IntoEnumIterator;

use self::line::Line;
use self::source::{POSTGRESQL, Source, sources};
use super::follow::WatchFailures;
use super::session::{Session, failed};
use super::target::Target;
use crate::api_error;
use crate::cli::Exit;
use crate::server::duration;

/// Number of earlier lines of each container, unless the user limits them.
const TAIL: u32 = 100;
/// Number of logs that are read at the same time.
const PARALLEL: usize = 16;
/// Time after which the server ends a watch. A broken connection is detected 5 s later.
const WATCH_SECONDS: u32 = 30;

/// Show the logs of all components on one time line
///
/// PostgreSQL's lines are in the log of the container pgctld. With --component postgresql,
/// this command reads them from the volume of each instance, which needs the right to execute commands in pods.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// CLUSTER, or CLUSTER/DATABASE for the pods of one database
    #[arg(value_name = "CLUSTER[/DATABASE]")]
    target: Target,
    /// Only this table group
    #[arg(long, value_name = "NAME")]
    table_group: Option<String>,
    /// Only this key range, for example 0-inf
    #[arg(long, value_name = "RANGE")]
    shard: Option<String>,
    /// Only this component. It includes the gateways and orchestrators of units, and the etcd of cells
    #[arg(long, value_parser = PossibleValuesParser::new(components()))]
    component: Option<String>,
    /// Follow the logs, also those of pods that start later
    #[arg(short, long)]
    follow: bool,
    /// Only lines that are at most this old, for example 10m
    #[arg(long, value_name = "DURATION", value_parser = duration)]
    since: Option<Duration>,
    /// Number of earlier lines of each container. Default: 100, or all of them with --since
    #[arg(long, value_name = "LINES")]
    tail: Option<u32>,
}

impl Args {
    /// Number of earlier lines of each container. None for all.
    fn tail(&self) -> Option<i64> {
        self.tail.or(self.since.is_none().then_some(TAIL)).map(Into::into)
    }
}

/// The components that have a log.
fn components() -> impl Iterator<Item = &'static str> {
    Component::iter().map(Component::as_str).chain([POSTGRESQL])
}

/// The logs of a pod that are shown.
fn wanted(pod: &Pod, component: Option<&str>) -> Vec<Source> {
    match component {
        None => {
            let file = source::postgresql(pod).filter(|file| file.copied_file.is_none());
            sources(pod).into_iter().chain(file).collect()
        }
        Some(POSTGRESQL) => source::postgresql(pod).into_iter().collect(),
        Some(_) => sources(pod),
    }
}

/// Shows the existing logs, and then new lines if the user wants to follow them.
pub async fn run(session: &Session, args: &Args) -> Exit {
    let cluster = session.cluster(&args.target.cluster).await?;
    if args.target.database.is_some() {
        args.target.database_of(&cluster)?;
    }
    let statuses = cluster.status.iter().flat_map(|status| status.databases.values());
    let versions: BTreeSet<i32> =
        statuses.flat_map(|it| &it.data_versions).map(|it| it.number).filter(|it| *it > 1).collect();
    let (started, selector) = (Timestamp::now(), selector(args, &versions));
    let pods = session.api::<Pod>().list(&ListParams::default().labels(&selector)).await.map_err(failed)?;
    let component = args.component.as_deref();
    let sources: Vec<Source> = pods.items.iter().flat_map(|pod| wanted(pod, component)).collect();
    // The spec lacks shards that are released or being removed, but their pods have logs.
    if sources.is_empty()
        && let Some(range) = &args.shard
    {
        check_range(&cluster, args.target.database.as_deref(), range)?;
    }
    if sources.is_empty() && !args.follow {
        bail!("no container with these labels has started: {selector}");
    }
    let (files, containers): (Vec<Source>, Vec<Source>) = sources.iter().cloned().partition(Source::is_file);
    let mut logs = read(session, args, &containers).await?;
    let since = args.since.and_then(|since| started.checked_sub(since).ok());
    logs.extend(postgresql::read(session, &files, args.tail(), since).await);
    if logs.is_empty() && !args.follow {
        bail!("no log can be read");
    }
    let mut last: HashMap<Source, Timestamp> = sources.into_iter().map(|source| (source, started)).collect();
    last.extend(logs.iter().filter_map(|(source, lines)| Some((source.clone(), lines.last()?.time))));
    print(&line::merged(logs.into_iter().map(|(_, lines)| lines)))?;
    if args.follow {
        follow(session, &selector, component, &last).await?;
    }
    Ok(ExitCode::SUCCESS)
}

/// Fails if no shard of the cluster, or of one of its databases, has a key range.
fn check_range(cluster: &MultigresCluster, database: Option<&str>, range: &str) -> anyhow::Result<()> {
    let is_of = |shard: &MultiShard| database.is_none_or(|database| database == shard.spec.database);
    let ranges: BTreeSet<String> =
        resolve::shards(cluster).filter(is_of).map(|shard| shard.spec.shard).collect();
    if ranges.contains(range) {
        return Ok(());
    }
    bail!("no shard has the key range {}; {}", quote(range), advice(range, ranges.iter().map(String::as_str)))
}

/// Labels of the pods whose logs are shown.
fn selector(args: &Args, versions: &BTreeSet<i32>) -> String {
    let Args { target, table_group, shard, component, .. } = args;
    let wanted = [
        (labels::CLUSTER, Some(&target.cluster)),
        (labels::DATABASE, target.database.as_ref()),
        (labels::TABLE_GROUP, table_group.as_ref()),
    ];
    let of_shard = shard.as_ref().map(|shard| {
        let label = |&version: &i32| {
            multigres_crds::names::Shard { cluster: "", database: "", table_group: "", shard, version }
                .label()
        };
        format!(
            "{} in ({})",
            labels::SHARD,
            Vec::from_iter([&1].into_iter().chain(versions).map(label)).join(",")
        )
    });
    let wanted = wanted.into_iter().filter_map(|(label, value)| Some(format!("{label}={}", value?)));
    wanted.chain(of_shard).chain(component.as_deref().map(of_component)).collect::<Vec<_>>().join(",")
}

/// Components whose program also runs under another label.
const ALSO: [(Component, Component); 3] = [
    (Component::MultiGateway, Component::UnitGateway),
    (Component::MultiOrch, Component::UnitOrch),
    (Component::Etcd, Component::CellEtcd),
];

/// Selects the pods in which a component runs.
fn of_component(component: &str) -> String {
    let label = labels::COMPONENT;
    match ALSO.iter().find(|(one, _)| one.as_str() == component) {
        Some((_, other)) => format!("{label} in ({component},{})", other.as_str()),
        None if component == POSTGRESQL => format!("{label}={}", Component::MultiPooler.as_str()),
        None => format!("{label}={component}"),
    }
}

/// The log of each container. Prints an error for each log that cannot be read, and returns the others.
async fn read(
    session: &Session,
    args: &Args,
    sources: &[Source],
) -> anyhow::Result<Vec<(Source, Vec<Line>)>> {
    let pods: Api<Pod> = session.api();
    let log = |source: Source| {
        let params = LogParams {
            container: Some(source.container.clone()),
            tail_lines: args.tail(),
            since_seconds: args.since.map(|since| i64::try_from(since.as_secs()).unwrap_or(i64::MAX)),
            timestamps: true,
            ..LogParams::default()
        };
        let pods = pods.clone();
        async move { (pods.logs(&source.pod, &params).await, source) }
    };
    let mut answers = pin!(stream::iter(sources.to_vec()).map(log).buffered(PARALLEL));
    let mut logs = Vec::new();
    while let Some((answer, source)) = answers.next().await {
        match answer {
            Ok(text) => {
                let lines = line::lines(&source, text.lines());
                logs.push((source, lines));
            }
            Err(kube::Error::Api(status)) if status.is_forbidden() => {
                return Err(failed(kube::Error::Api(status)));
            }
            Err(error) => eprintln!("{source}: {}", api_error::message(&error)),
        }
    }
    Ok(logs)
}

fn print(lines: &[Line]) -> io::Result<()> {
    let mut out = anstream::stdout().lock();
    lines.iter().try_for_each(|line| writeln!(out, "{line}"))?;
    out.flush()
}

/// Shows new lines until the user ends the command. `last` has the time of the last line that was shown of each
/// log.
async fn follow(
    session: &Session,
    selector: &str,
    component: Option<&str>,
    last: &HashMap<Source, Timestamp>,
) -> anyhow::Result<()> {
    let config = watcher::Config::default().labels(selector).timeout(WATCH_SECONDS);
    let mut pods = pin!(watcher(session.watched::<Pod>(), config).default_backoff().applied_objects());
    let (mut followed, mut lines, mut failures) =
        (HashSet::new(), SelectAll::new(), WatchFailures::default());
    loop {
        tokio::select! {
            Some(line) = lines.next() => print(&[line])?,
            pod = pods.next() => match pod {
                Some(Ok(pod)) => {
                    failures.reset();
                    for source in wanted(&pod, component) {
                        if followed.insert(source.clone()) {
                            let since = last.get(&source).copied();
                            lines.push(if source.is_file() {
                                postgresql::follow(session, source, since)
                            } else {
                                new_lines(session.watched(), source, since)
                            });
                        }
                    }
                }
                Some(Err(error)) => failures.add(error)?,
                None => bail!("the pods are not watched any more"),
            },
        }
    }
}

/// The lines of a container after a time. Prints an error if they cannot be read, which does not affect other
/// containers.
fn new_lines(pods: Api<Pod>, source: Source, after: Option<Timestamp>) -> LocalBoxStream<'static, Line> {
    let params = LogParams {
        container: Some(source.container.clone()),
        follow: true,
        // The client rounds to seconds. Lines that were shown before are skipped below.
        since_time: after.map(|after| after.saturating_sub(SignedDuration::from_secs(1)).unwrap_or(after)),
        timestamps: true,
        ..LogParams::default()
    };
    let lines = async move {
        let log = match pods.log_stream(&source.pod, &params).await {
            Ok(log) => log,
            Err(error) => {
                eprintln!("{source}: {}", api_error::message(&error));
                return stream::empty().boxed_local();
            }
        };
        let mut last = Timestamp::MIN;
        let line = move |text: io::Result<String>| {
            let text =
                text.inspect_err(|error| eprintln!("{source}: the log is not followed any more: {error}"));
            let line = text.ok().map(|text| Line::new(&source, &text, last));
            last = line.as_ref().map_or(last, |line| line.time);
            std::future::ready(line.filter(|line| after.is_none_or(|after| line.time > after)))
        };
        log.lines().filter_map(line).boxed_local()
    };
    lines.flatten_stream().boxed_local()
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;

    #[derive(Parser)]
    struct Command {
        #[command(flatten)]
        args: Args,
    }

    #[test]
    fn since_and_tail_limit_the_earlier_lines() {
        for (arguments, expected) in [
            (&["shop"][..], Some(100)),
            (&["shop", "--since", "10m"], None),
            (&["shop", "--since", "10m", "--tail", "5"], Some(5)),
        ] {
            let command = Command::try_parse_from(["logs"].iter().chain(arguments)).unwrap();
            assert_eq!(command.args.tail(), expected);
        }
    }

    #[test]
    fn arguments_become_a_label_selector() {
        for (arguments, expected) in [
            (&["shop"][..], "multigres.com/cluster=shop"),
            (
                &["shop/orders", "--shard", "0-inf"],
                "multigres.com/cluster=shop,multigres.com/database=orders,multigres.com/shard in (0-inf)",
            ),
            (&["shop", "--table-group", "big"], "multigres.com/cluster=shop,multigres.com/tablegroup=big"),
            (
                &["shop", "--component", "multiadmin"],
                "multigres.com/cluster=shop,multigres.com/component=multiadmin",
            ),
            (
                &["shop", "--component", "multigateway"],
                "multigres.com/cluster=shop,multigres.com/component in (multigateway,unitgateway)",
            ),
            (
                &["shop", "--component", "postgresql"],
                "multigres.com/cluster=shop,multigres.com/component=multipooler",
            ),
        ] {
            let command = Command::try_parse_from(["logs"].iter().chain(arguments)).unwrap();
            assert_eq!(selector(&command.args, &BTreeSet::new()), expected);
        }
        assert!(Command::try_parse_from(["logs", "shop", "--component", "etc"]).is_err());
    }

    #[test]
    fn an_unknown_key_range_is_refused() {
        let cluster = serde_saphyr::from_str(include_str!("../../../tests/samples/two-cells.yaml")).unwrap();
        for (database, range, expected) in [
            (None, "0-inf", None),
            (Some("users_db"), "0-inf", None),
            (Some("users_db"), "0-in", Some("no shard has the key range \"0-in\"; did you mean \"0-inf\"?")),
        ] {
            let error = check_range(&cluster, database, range).err().map(|error| error.to_string());
            assert_eq!(error.as_deref(), expected, "{range}");
        }
    }

    #[test]
    fn pods_with_pgctld_also_have_a_log_of_postgresql() {
        let container = |name: &str| serde_json::json!({ "name": name, "restartCount": 1 });
        let status =
            serde_json::json!({ "containerStatuses": [container("pgctld"), container("multipooler")] });
        let pod: Pod =
            serde_json::from_value(serde_json::json!({ "metadata": { "name": "a" }, "status": status }))
                .unwrap();
        for (component, expected) in [
            (None, &["a/pgctld", "a/multipooler", "a/postgresql"][..]),
            (Some("multipooler"), &["a/pgctld", "a/multipooler"]),
            (Some("postgresql"), &["a/postgresql"]),
        ] {
            let sources: Vec<String> = wanted(&pod, component).iter().map(ToString::to_string).collect();
            assert_eq!(sources, expected);
        }

        let variable = serde_json::json!({ "name": crate::build::LOG_VARIABLE, "value": "/log" });
        let spec = serde_json::json!({ "containers": [], "initContainers": [{ "name": "pgctld", "env": [variable] }] });
        let copying = Pod { spec: serde_json::from_value(spec).unwrap(), ..pod };
        assert!(!wanted(&copying, None).iter().any(Source::is_file), "no line is shown twice");
        assert_eq!(wanted(&copying, Some(POSTGRESQL))[0].copied_file.as_deref(), Some("/log"));
    }
}
