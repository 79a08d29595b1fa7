//! `switchover`: moves the primary of a shard, as a drain of its node would.

use std::io::{self, BufRead, IsTerminal, Write};
use std::process::ExitCode;
use std::time::{Duration, Instant};

use anyhow::{Context, anyhow, bail};
use k8s_openapi::api::core::v1::Pod;
use kube::api::{EvictParams, ListParams};
use multigres_crds::names;
use multigres_crds::v1alpha1::{
    MultiShard, MultiShardStatus, MultigresBackup, PoolType, READY, Truth, Unit, condition,
};
use multigres_planner::backup::part::has_ended;
use multigres_planner::roles::{PoolerState, Role};
use multigres_planner::shard as planner;
use multigres_planner::shard::{BackupTask, Pool, Purpose, ShardState, may_go};
use multigres_webhooks::report::quote;

use super::session::{Session, failed};
use super::shards::{ShardChoice, about};
use super::target::Target;
use super::{INTERRUPTED, follow, print_line};
use crate::cli::Exit;

/// Let another instance of a database, or of one of its shards, become primary
///
/// Evicts the pod of the primary, as a drain of its node would. The orchestrators elect the next primary, so you
/// cannot choose it. Writes stop for some seconds. The command shows this time at the end, if the operator observed
/// it. The command refuses if any instance is not ready or does not follow the primary.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// CLUSTER/DATABASE, or only CLUSTER if it has a single database
    #[arg(value_name = "CLUSTER/DATABASE")]
    target: Target,
    #[command(flatten)]
    choice: ShardChoice,
    /// Instance to become the primary. This is refused, because the orchestrators of Multigres v0.1.0 choose it themselves
    #[arg(long, value_name = "POD")]
    to: Option<String>,
    /// Do not ask for confirmation
    #[arg(short, long)]
    yes: bool,
}

/// Evicts the primary, and shows each step until writes are served again.
pub async fn run(session: &Session, args: &Args) -> Exit {
    if let Some(pod) = &args.to {
        bail!(
            "{} cannot be chosen: the orchestrators of Multigres v0.1.0 elect the next primary themselves; leave out --to",
            quote(pod)
        );
    }
    let (shard, primary) = movable_primary(session, args).await?;
    let unit = Unit::of(&shard.spec.names()).to_string();
    if !args.yes {
        let question = format!("Evict {primary}, the primary of {unit}? Writes stop for some seconds.");
        if !confirmed(&question)? {
            print_line("nothing was done")?;
            return Ok(ExitCode::SUCCESS);
        }
        // The primary may have changed before the user answered.
        if movable_primary(session, args).await?.1 != primary {
            bail!("{primary} is not the primary any more; run the command again");
        }
    }
    let started = Instant::now();
    session.api::<Pod>().evict(&primary, &EvictParams::default()).await.map_err(failed)?;
    print_line(&format!("{primary} is evicted; it comes back as a standby"))?;
    let (mut last_step, mut stopped) = (String::new(), None);
    let without_writes = |shard: &MultiShard| {
        let status = shard.status.as_ref()?;
        let step = step(status, &primary);
        if step != last_step {
            eprintln!("after {:.1} s: {step}", started.elapsed().as_secs_f32());
            last_step = step;
        }
        if status.serving_writes != Truth::True {
            stopped.get_or_insert_with(Instant::now);
            return None;
        }
        has_moved(status, &primary).then(|| stopped.map(|stopped| stopped.elapsed()))
    };
    let name = shard.metadata.name.as_deref().unwrap_or_default();
    let Some(without_writes) = follow::until(session, name, without_writes).await? else {
        let (cluster, options) = (&args.target.cluster, session.options());
        eprintln!("the switchover continues; to see it, run: kubectl multigres status {cluster}{options}");
        return Ok(ExitCode::from(INTERRUPTED));
    };
    print_line(&result(&unit, without_writes))?;
    Ok(ExitCode::SUCCESS)
}

/// The message at the end of a switchover. The time is None if the operator never saw that writes stopped.
fn result(unit: &str, without_writes: Option<Duration>) -> String {
    match without_writes {
        Some(time) => {
            format!("{unit} takes writes again, after {:.1} s without writes", time.as_secs_f32())
        }
        None => format!("{unit} takes writes; they stopped too briefly for the operator to see it"),
    }
}

/// The chosen shard, and the pod of its primary. Fails if this pod cannot be evicted without risk.
async fn movable_primary(session: &Session, args: &Args) -> anyhow::Result<(MultiShard, String)> {
    let shard = args.choice.one(session, &args.target).await?;
    let backups = session.api::<MultigresBackup>().list(&ListParams::default()).await.map_err(failed)?;
    let refusal = || format!("cannot switch over {}", about(&shard.spec));
    let primary = movable(&shard, &backups.items).with_context(refusal)?.to_owned();
    Ok((shard, primary))
}

fn confirmed(question: &str) -> anyhow::Result<bool> {
    if !io::stdin().is_terminal() {
        bail!("standard input is not a terminal, so nobody can confirm this: add --yes");
    }
    eprint!("{question} [y/N] ");
    io::stderr().flush()?;
    let mut answer = String::new();
    io::stdin().lock().read_line(&mut answer)?;
    Ok(["y", "yes"].contains(&answer.trim().to_lowercase().as_str()))
}

fn has_moved(status: &MultiShardStatus, from: &str) -> bool {
    status.primary.as_deref().is_some_and(|primary| primary != from)
}

/// The current state of a switchover, as the operator observes it.
fn step(status: &MultiShardStatus, from: &str) -> String {
    let writes = match status.serving_writes {
        Truth::True => "writes are served",
        Truth::False => "no writes are served",
        Truth::Unknown => "it is not known if writes are served",
    };
    match status.primary.as_deref().filter(|_| has_moved(status, from)) {
        Some(primary) => format!("{primary} leads, and {writes}"),
        None => format!("no other instance leads yet, and {writes}"),
    }
}

/// The pod of the primary, if the planner would let a rollout evict it.
fn movable<'s>(shard: &'s MultiShard, backups: &[MultigresBackup]) -> anyhow::Result<&'s str> {
    let status = shard.status.clone().unwrap_or_default();
    let ready = condition(&status.conditions, READY);
    match ready {
        Some(ready) if ready.status == "True" && status.observed_generation == shard.metadata.generation => {}
        Some(ready) if ready.status != "True" => bail!("its shard is not ready: {}", ready.message),
        _ => bail!("the operator has not reconciled its shard yet"),
    }
    if status.rollout.is_some() {
        bail!("its pods are being replaced; wait until this is over");
    }
    let primary = shard.status.as_ref().and_then(|status| status.primary.as_deref());
    let primary = primary.context("its primary is not known")?;
    may_go(&ready_state(shard, primary, backups), primary, Purpose::Replace)
        .map_err(|wait| anyhow!("{wait}"))?;
    Ok(primary)
}

/// The state of a shard that is Ready: all instances that can become primary have joined.
fn ready_state(shard: &MultiShard, primary: &str, backups: &[MultigresBackup]) -> ShardState {
    let mut state = ShardState { durability: shard.spec.durability_policy, ..ShardState::default() };
    (state.roles.primary, state.roles.serving_writes) = (Some(primary.to_owned()), Truth::True);
    for pool in shard.spec.pools.iter().filter(|pool| pool.type_ == PoolType::Replica) {
        let (name, set, desired) = (&pool.name, shard.spec.names().pool(&pool.name), pool.replicas);
        for ordinal in 0..desired {
            let member = PoolerState {
                role: Some(Role::Standby),
                streaming: true,
                in_cohort: true,
                ..Default::default()
            };
            state.roles.members.insert(names::instance(&set, ordinal), member);
            state.pods.push(planner::Pod {
                name: names::instance(&set, ordinal),
                pool: name.clone(),
                ordinal,
                cell: pool.cell.clone(),
                ready: true,
                serving: true,
                ready_for: Duration::MAX,
                ..planner::Pod::default()
            });
        }
        state.pools.push(Pool { name: name.clone(), set, desired, current: Some(desired), leftover: false });
    }
    let of_database = backups.iter().filter(|backup| {
        (&backup.spec.cluster, &backup.spec.database) == (&shard.spec.cluster, &shard.spec.database)
    });
    let parts = of_database
        .filter_map(|backup| backup.status.as_ref().filter(|status| !status.has_ended()))
        .flat_map(|status| &status.shards);
    let mut running = parts.filter(|part| {
        (&part.table_group, &part.shard) == (&shard.spec.table_group, &shard.spec.shard) && !has_ended(part)
    });
    state.backups.task = running.find_map(|part| part.pooler.clone()).map(BackupTask::Take);
    state
}

#[cfg(test)]
mod tests {
    use multigres_crds::resolve;
    use serde_json::{Value, json};

    use super::*;
    use crate::cli::ctl::pods::instances;

    fn shard(status: &Value) -> MultiShard {
        let cluster =
            serde_saphyr::from_str(include_str!("../../../tests/samples/proposal-cluster.yaml")).unwrap();
        let mut shard = resolve::shards(&cluster).next().unwrap();
        shard.status = Some(serde_json::from_value(status.clone()).unwrap());
        shard
    }

    fn ready(status: &str, message: &str) -> Value {
        json!([{
            "type": "Ready", "status": status, "reason": "Ready", "message": message,
            "lastTransitionTime": "2026-11-30T02:00:00Z",
        }])
    }

    #[test]
    fn a_switchover_needs_a_healthy_shard() {
        let sound = json!({ "conditions": ready("True", "Everything is ready."), "primary": "a-0" });
        let with = |key: &str, value: Value| {
            let mut status = sound.clone();
            status[key] = value;
            status
        };
        for (status, expected) in [
            (sound.clone(), Ok("a-0")),
            (with("primary", Value::Null), Err("its primary is not known")),
            (with("rollout", json!({ "updated": 1, "total": 3 })), Err("its pods are being replaced")),
            (with("conditions", ready("False", "Pod a-1 is not ready.")), Err("Pod a-1 is not ready.")),
            (with("conditions", json!([])), Err("has not reconciled")),
            (with("observedGeneration", json!(7)), Err("has not reconciled")),
        ] {
            let shard = shard(&status);
            match (movable(&shard, &[]), expected) {
                (Ok(primary), Ok(expected)) => assert_eq!(primary, expected),
                (Err(error), Err(part)) => assert!(error.to_string().contains(part), "{error}"),
                (found, _) => panic!("{status}: {found:?}"),
            }
        }

        let mut backup = MultigresBackup::new(
            "b",
            serde_json::from_value(json!({
                "cluster": "example-multigres-cluster", "database": "users_db",
            }))
            .unwrap(),
        );
        let shard = shard(&sound);
        assert!(movable(&shard, std::slice::from_ref(&backup)).is_ok(), "it has not started");
        let part = json!({ "tableGroup": "default", "shard": "0-inf", "jobId": "j", "pooler": "a-1" });
        backup.status = Some(serde_json::from_value(json!({ "shards": [part] })).unwrap());
        assert!(
            movable(&shard, std::slice::from_ref(&backup))
                .unwrap_err()
                .to_string()
                .contains("pod a-1 takes a backup")
        );

        let mut small = shard;
        small.spec.pools.truncate(1);
        small.spec.pools[0].replicas = 2;
        small.status.as_mut().unwrap().primary = instances(&small.spec).next().map(|(name, _)| name);
        assert!(movable(&small, &[]).unwrap_err().to_string().contains("durability policy"));
    }

    #[test]
    fn the_time_without_writes_is_printed() {
        let result = |milliseconds: Option<u64>| result("app", milliseconds.map(Duration::from_millis));
        assert_eq!(result(Some(4210)), "app takes writes again, after 4.2 s without writes");
        assert!(result(None).starts_with("app takes writes; "));
    }

    #[test]
    fn each_step_is_printed() {
        let status = |primary: Option<&str>, serving_writes| MultiShardStatus {
            primary: primary.map(str::to_owned),
            serving_writes,
            ..MultiShardStatus::default()
        };
        for (status, expected) in [
            (status(Some("a"), Truth::True), "no other instance leads yet, and writes are served"),
            (status(None, Truth::False), "no other instance leads yet, and no writes are served"),
            (status(Some("b"), Truth::Unknown), "b leads, and it is not known if writes are served"),
        ] {
            assert_eq!(step(&status, "a"), expected);
        }
    }
}
