//! `switchover`: asks the operator to move the primary of a shard.

use std::io::{self, BufRead, IsTerminal, Write};
use std::process::ExitCode;
use std::time::{Duration, Instant};

use anyhow::{Context, anyhow, bail, ensure};
use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use kube::ResourceExt;
use kube::api::{EvictParams, ListParams};
use multigres_crds::v1alpha1::{
    MultiShard, MultiShardSpec, MultigresBackup, MultigresCluster, PoolType, READY, Truth, Unit, condition,
};
use multigres_crds::{labels, names};
use multigres_planner::backup::part::has_ended;
use multigres_planner::roles::{PoolerState, Role};
use multigres_planner::shard as planner;
use multigres_planner::shard::{BackupTask, Pool, Purpose, ShardState, Wait, may_go};
use multigres_webhooks::report::quote;
use serde_json::json;

use super::change::patch;
use super::pods::instances;
use super::session::{Session, failed};
use super::shards::{ShardChoice, about};
use super::target::Target;
use super::{INTERRUPTED, follow, print_line};
use crate::cli::Exit;
use crate::clock::time_of_day;
use crate::impact::lost_slots;

/// Let another instance of a database, or of one of its shards, become primary
///
/// Sets `spec.switchover`, and the operator promotes a standby. Statements wait for some seconds, and transactions
/// that take longer than three seconds end. In a paused cluster, the command evicts the primary instead, so that
/// statements fail. It refuses if any instance is not ready or does not follow the primary.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// CLUSTER/DATABASE, or only CLUSTER if it has a single database
    #[arg(value_name = "CLUSTER/DATABASE")]
    target: Target,
    #[command(flatten)]
    choice: ShardChoice,
    /// Instance to become the primary. Default: a standby of the preferred pool, or of the same cell
    #[arg(long, value_name = "POD")]
    to: Option<String>,
    /// Do not ask for confirmation
    #[arg(short, long)]
    yes: bool,
}

/// Requests the switchover, and shows each step until it has ended.
pub async fn run(session: &Session, args: &Args) -> Exit {
    let (shard, primary) = movable_primary(session, args).await?;
    let unit = Unit::of(&shard.spec.names()).to_string();
    if let Some(loss) =
        shard.status.as_ref().and_then(|it| lost_slots(&it.logical_slots, &it.following_slots))
    {
        eprintln!("warning: {loss}");
    }
    if !args.yes {
        let effect = if shard.spec.paused { "fail" } else { "wait" };
        if !confirmed(&format!(
            "Move the primary of {unit} from {primary}? Statements {effect} for some seconds."
        ))? {
            print_line("nothing was done")?;
            return Ok(ExitCode::SUCCESS);
        }
        // The primary may have changed before the user answered.
        if movable_primary(session, args).await?.1 != primary {
            bail!("{primary} is not the primary any more; run the command again");
        }
    }
    let (started, mut last_step) = (Instant::now(), String::new());
    let at = request(session, &shard, &primary, args.to.as_deref()).await?;
    let outcome = |shard: &MultiShard| {
        let (step, has_ended) = step(shard, &primary, at.as_ref())?;
        if step != last_step {
            eprintln!("after {:.1} s: {step}", started.elapsed().as_secs_f32());
            last_step.clone_from(&step);
        }
        has_ended.then(|| (shard.status.clone().unwrap_or_default().primary, step))
    };
    let Some((successor, step)) = follow::until(session, &shard.name_any(), outcome).await? else {
        let (cluster, options) = (&args.target.cluster, session.options());
        eprintln!("the switchover continues; to see it, run: kubectl multigres status {cluster}{options}");
        return Ok(ExitCode::from(INTERRUPTED));
    };
    let is_wanted = |pod: &String| *pod != primary && args.to.as_ref().is_none_or(|to| to == pod);
    let Some(successor) = successor.filter(is_wanted) else { bail!("the switchover failed: {step}") };
    print_line(&format!("{unit} takes writes on {successor}"))?;
    let prefers = |pod: &str| shard.spec.place_of(pod).is_some_and(|(pool, _)| shard.spec.prefers(pool));
    if prefers(&primary) && !prefers(&successor) {
        print_line(
            "the primary returns to its preferred pool later; to keep it here, set primaryPreference",
        )?;
    }
    Ok(ExitCode::SUCCESS)
}

/// Writes the request, and returns its time. A paused operator would not carry it out, so the primary is evicted then.
async fn request(
    session: &Session,
    shard: &MultiShard,
    from: &str,
    to: Option<&str>,
) -> anyhow::Result<Option<Time>> {
    if shard.spec.paused {
        ensure!(
            to.is_none(),
            "only the operator can move the primary to a chosen pod; resume the cluster first"
        );
        session.api::<Pod>().evict(from, &EvictParams::default()).await.map_err(failed)?;
        return Ok(None);
    }
    let at = Time(time_of_day());
    let spec = json!({ "switchover": { "at": at, "from": from, "to": to } });
    if shard.labels().contains_key(labels::MANAGED) {
        patch::<MultigresCluster>(session, &shard.spec.cluster, &spec).await?;
    } else {
        patch::<MultiShard>(session, &shard.name_any(), &spec).await?;
    }
    Ok(Some(at))
}

/// The chosen shard, and the pod of its primary. Fails if this pod cannot hand over without risk.
async fn movable_primary(session: &Session, args: &Args) -> anyhow::Result<(MultiShard, String)> {
    let shard = args.choice.one(session, &args.target).await?;
    args.to.iter().try_for_each(|pod| check_successor(&shard.spec, pod))?;
    let backups = session.api::<MultigresBackup>().list(&ListParams::default()).await.map_err(failed)?;
    let refusal = || format!("cannot switch over {}", about(&shard.spec));
    let primary = movable(&shard, &backups.items).with_context(refusal)?.to_owned();
    ensure!(args.to.as_ref() != Some(&primary), "{primary} is the primary already");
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

/// The state of a switchover, and true if it has ended. None until the operator has seen the request with this time.
fn step(shard: &MultiShard, from: &str, at: Option<&Time>) -> Option<(String, bool)> {
    let status = shard.status.as_ref()?;
    if let Some(state) = status.switchover.as_ref().filter(|state| Some(&state.at) == at) {
        return Some((state.message.clone(), state.ended));
    }
    // After an eviction, or if a later request has replaced this one.
    let successor =
        status.primary.as_ref().filter(|pod| *pod != from && status.serving_writes == Truth::True)?;
    Some((format!("pod {successor} is the primary"), true))
}

/// Fails if a pod cannot become the primary.
fn check_successor(shard: &MultiShardSpec, pod: &str) -> anyhow::Result<()> {
    let voters = instances(shard).filter(|(_, pool)| pool.type_ == PoolType::Replica);
    let voters: Vec<String> = voters.map(|(name, _)| name).collect();
    ensure!(
        voters.iter().any(|name| name == pod),
        "{} cannot be chosen: use one of {}",
        quote(pod),
        voters.join(", ")
    );
    Ok(())
}

/// The pod of the primary, if the planner would let it hand over, or let a rollout evict it.
fn movable<'s>(shard: &'s MultiShard, backups: &[MultigresBackup]) -> anyhow::Result<&'s str> {
    ensure!(
        !shard.spec.durability_policy.is_single(),
        "it has only one instance; for more, restore it to a new database"
    );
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
    // Without a handover, the other voter of a pair could not be elected.
    let voters: i32 = shard.spec.voting_pools().map(|pool| pool.replicas).sum();
    ensure!(!shard.spec.paused || voters > 2, "{}", Wait::Copies(primary.to_owned()));
    let purpose = if shard.spec.paused { Purpose::Replace } else { Purpose::Switch };
    may_go(&ready_state(shard, primary, backups), primary, purpose).map_err(|wait| anyhow!("{wait}"))?;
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
        state.pools.push(Pool {
            name: name.clone(),
            set,
            desired,
            current: Some(desired),
            ..Pool::default()
        });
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
        assert!(movable(&small, &[]).is_ok(), "a handover gives up no copy");
        small.spec.paused = true;
        assert!(movable(&small, &[]).unwrap_err().to_string().contains("durability policy"));
        small.spec.durability_policy = multigres_crds::v1alpha1::DurabilityPolicy::AtLeast1;
        assert!(movable(&small, &[]).unwrap_err().to_string().contains("only one instance"));
    }

    #[test]
    fn only_the_answer_to_this_request_counts() {
        let at = |minute: &str| format!("2026-11-30T02:{minute}:00Z");
        let answer = |minute, ended| json!({ "at": at(minute), "ended": ended, "message": "its state" });
        for (status, expected) in [
            (json!({ "primary": "a", "servingWrites": "True", "switchover": answer("00", true) }), None),
            (json!({ "primary": "b", "switchover": answer("01", false) }), Some(("its state", false))),
            (json!({ "primary": "a", "switchover": answer("01", true) }), Some(("its state", true))),
            (json!({ "primary": "b" }), None),
            (json!({ "primary": "b", "servingWrites": "True" }), Some(("pod b is the primary", true))),
        ] {
            let found = step(&shard(&status), "a", Some(&Time(at("01").parse().unwrap())));
            assert_eq!(found.as_ref().map(|(step, ended)| (step.as_str(), *ended)), expected, "{status}");
        }
    }
}
