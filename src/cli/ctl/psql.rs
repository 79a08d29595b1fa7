//! `psql`: opens a session at an instance of a shard, or runs statements on all shards.

mod each;

use std::io::{self, IsTerminal};
use std::os::unix::process::CommandExt;
use std::process::{Command, ExitCode};

use anyhow::{Error, bail};
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;
use kube::api::ListParams;
use kube::core::Selector;
use multigres_crds::labels::Labels;
use multigres_crds::v1alpha1::{MultiShard, PoolType};

use super::kubectl;
use super::pods::{instances, is_ready};
use super::session::{Session, failed};
use super::shards::{ShardChoice, about, title};
use super::target::Target;
use crate::build::SOCKET_DIR;
use crate::cli::Exit;

/// Open psql at the primary of a database or of one of its shards
///
/// Runs psql in the pod of the primary through `kubectl exec`, as the superuser postgres. So it needs neither psql nor
/// the password on this machine, but the right to execute commands in pods.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// CLUSTER/DATABASE, or only CLUSTER if it has a single database
    #[arg(value_name = "CLUSTER/DATABASE")]
    target: Target,
    #[command(flatten)]
    choice: ShardChoice,
    /// Run the same arguments and input on all shards of the database or table group. Each shard stops at its first
    /// error, and commits by itself. Exits with 1 if any of them fails
    #[arg(long, conflicts_with_all = ["shard", "key"])]
    all_shards: bool,
    /// Connect to a standby that is ready, not to the primary. Read replicas come first
    #[arg(long, conflicts_with = "all_shards")]
    standby: bool,
    /// Arguments for psql, for example: -- -c "select 1"
    #[arg(last = true, value_name = "ARGUMENTS")]
    arguments: Vec<String>,
}

/// Runs psql with the password that the pod has.
const PSQL: &str = r#"PGPASSWORD=$(cat "$POSTGRES_PASSWORD_FILE") exec psql "$@""#;
const NO_KUBECTL: &str = "kubectl, which runs psql in the pod, cannot be started";

/// For one shard, replaces this process by kubectl, so that signals and the terminal are those of psql.
pub async fn run(session: &Session, args: &Args) -> Exit {
    if args.all_shards {
        return on_all_shards(session, args).await;
    }
    let shard = args.choice.one(session, &args.target).await?;
    // Request a terminal only for interactive use. It would change the line ends of output to a file or a pipe.
    let has_terminal = io::stdin().is_terminal() && io::stdout().is_terminal();
    let options: &[&str] = if has_terminal { &["--stdin", "--tty"] } else { &["--stdin"] };
    let pod = if args.standby {
        let selector = Selector::from_iter(Labels::of_shard(&shard.spec.names()).selector());
        let pods =
            session.api::<Pod>().list(&ListParams::default().labels_from(&selector)).await.map_err(failed)?;
        standby(&shard, &pods.items)?
    } else {
        primary(&shard)?.to_owned()
    };
    let mut kubectl = in_pod(session, &pod, &shard.spec.database, options);
    kubectl.args(&args.arguments);
    Err(Error::from(kubectl.exec()).context(NO_KUBECTL))
}

/// Begins only if every primary is known, so that a change of the schema does not certainly miss a shard.
async fn on_all_shards(session: &Session, args: &Args) -> Exit {
    let command = |shard: &MultiShard| {
        let mut kubectl = in_pod(session, primary(shard)?, &shard.spec.database, &["--stdin"]);
        // Otherwise, psql reports success for a script with errors.
        kubectl.arg("--set=ON_ERROR_STOP=1").args(&args.arguments);
        anyhow::Ok((title(&shard.spec), kubectl))
    };
    let shards = args.choice.all(session, &args.target).await?;
    let commands = shards.iter().map(command).collect::<anyhow::Result<_>>()?;
    if args.arguments.is_empty() && io::stdin().is_terminal() {
        eprintln!("type the statements, and then Ctrl-D to run them");
    }
    let has_succeeded =
        each::run(commands, each::read(io::stdin()), &mut io::stdout(), &mut io::stderr()).await?;
    Ok(if has_succeeded { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

/// psql in the pod of an instance, as the superuser. The options are those of `kubectl exec`.
pub fn in_pod(session: &Session, pod: &str, database: &str, options: &[&str]) -> Command {
    let url = format!("postgresql://postgres@/{database}?host={SOCKET_DIR}");
    let mut kubectl = kubectl::exec(session, pod, options);
    kubectl.args(["sh", "-c", PSQL, "psql", &url]);
    kubectl
}

/// The pod of the primary.
fn primary(shard: &MultiShard) -> anyhow::Result<&str> {
    match shard.status.as_ref().and_then(|status| status.primary.as_deref()) {
        Some(primary) => Ok(primary),
        None => bail!(
            "no primary of {} is known; run: kubectl multigres status {}",
            about(&shard.spec),
            shard.spec.cluster
        ),
    }
}

/// The pod of a standby that is ready.
fn standby(shard: &MultiShard, pods: &[Pod]) -> anyhow::Result<String> {
    let primary = primary(shard)?;
    let is_ready = |name: &String| pods.iter().any(|pod| pod.name_any() == *name && is_ready(pod));
    let standbys = instances(&shard.spec).filter(|(name, _)| name != primary && is_ready(name));
    match standbys.min_by_key(|(_, pool)| pool.type_ == PoolType::Replica) {
        Some((name, _)) => Ok(name),
        None => bail!("{} has no standby that is ready; leave out --standby", about(&shard.spec)),
    }
}

#[cfg(test)]
mod tests {
    use multigres_crds::resolve;
    use multigres_crds::v1alpha1::MultiShardStatus;

    use super::*;

    #[test]
    fn psql_needs_a_known_primary() {
        let cluster =
            serde_saphyr::from_str(include_str!("../../../tests/samples/tablegroups-cluster.yaml")).unwrap();
        let mut shard = resolve::shards(&cluster).last().unwrap();
        assert_eq!(
            primary(&shard).unwrap_err().to_string(),
            "no primary of shard orders_tg/80-inf of database \"production_db\" is known; run: kubectl multigres \
             status example-sharded-cluster"
        );
        shard.status =
            Some(MultiShardStatus { primary: Some("a-0".to_owned()), ..MultiShardStatus::default() });
        assert_eq!(primary(&shard).unwrap(), "a-0");
    }

    #[test]
    fn a_standby_is_ready_and_not_the_primary() {
        let cluster = serde_saphyr::from_str(include_str!("../../../tests/samples/two-cells.yaml")).unwrap();
        let mut shard = resolve::shards(&cluster).next().unwrap();
        let names: Vec<String> = instances(&shard.spec).map(|(name, _)| name).collect();
        shard.status.get_or_insert_default().primary = Some(names[0].clone());
        let pods = [(0, "True"), (1, "False"), (2, "True")].map(|(index, status): (usize, &str)| {
            let status = serde_json::json!({"conditions": [{"type": "Ready", "status": status}]});
            serde_json::from_value(serde_json::json!({"metadata": {"name": names[index]}, "status": status}))
                .unwrap()
        });
        assert_eq!(standby(&shard, &pods).unwrap(), names[2]);
        assert!(standby(&shard, &pods[..2]).unwrap_err().to_string().contains("no standby that is ready"));
    }
}
