//! Starts a new cluster or unit with a single orchestrator.
//!
//! If two orchestrators set up the replication of a new shard, they repair its replicas in turns, and each undoes
//! the work of the other (Multigres v0.1.0). So a new MultiOrch is created with `bringUpCell`, which is
//! removed once all instances of its shards have joined. The field is set only at creation. So neither an
//! upgrade of the operator nor a new database ever stops a running orchestrator.

use std::collections::HashMap;
use std::time::Duration;

use k8s_openapi::jiff::Timestamp;
use multigres_crds::kind::{ChildKind, StoredObject};
use multigres_crds::resolve::{self, Children};
use multigres_crds::v1alpha1::{MultiOrch, MultiShard, MultigresCluster, READY, Truth, condition};
use multigres_planner::Reason;

use super::Context;
use crate::controllers::runtime::stores::find;
use crate::controllers::shard::restore::{self, recovery};
use crate::events::EventReason;

/// Longest time with a single orchestrator. If an instance never starts, the others still need a failover when a
/// cell is lost.
const BRING_UP_TIMEOUT: Duration = Duration::from_mins(10);

/// The orchestrators of a cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Orchestrators {
    /// The MultiOrch does not exist.
    Absent,
    /// Only the one in this cell runs.
    One(String),
    /// They run in all cells.
    All,
}

impl Orchestrators {
    fn of(live: Option<&MultiOrch>) -> Self {
        let Some(live) = live else { return Self::Absent };
        live.spec.bring_up_cell.clone().map_or(Self::All, Self::One)
    }
}

/// The observations that decide if a cluster runs only one orchestrator.
struct ShardsSeen {
    /// The orchestrators of the cluster.
    orchestrators: Orchestrators,
    /// True if one of their shards had data before.
    has_data: bool,
    /// True if every instance of every shard has joined.
    joined: bool,
    /// Age of the first shard. None if there are no shards.
    age: Option<Duration>,
}

/// Limits each MultiOrch to one cell while its shards start. Returns the longest time until the first limit ends, or
/// None if there is no limit.
pub async fn limit_to_one_cell(
    cluster: &MultigresCluster,
    cx: &Context,
    children: &mut Children,
) -> Option<Duration> {
    // Without a topology client, the operator cannot see when the startup is complete.
    if cx.components.is_absent() {
        return None;
    }
    let mut by_root: HashMap<&str, Vec<&MultiShard>> = HashMap::new();
    for shard in &children.shards {
        by_root.entry(&shard.spec.global_topology.root_path).or_default().push(shard);
    }
    let mut ends = Vec::new();
    for orch in children.orch.iter_mut().chain(&mut children.unit_orchs) {
        let shards = by_root.remove(orch.spec.global_topology.root_path.as_str()).unwrap_or_default();
        ends.extend(limit(cluster, cx, orch, &shards).await);
    }
    ends.into_iter().min()
}

async fn limit(
    cluster: &MultigresCluster,
    cx: &Context,
    desired: &mut MultiOrch,
    shards: &[&MultiShard],
) -> Option<Duration> {
    let live = find(&cx.stores.orch, Some(desired));
    if live.as_ref().is_some_and(|live| cx.memory.bring_ups.contains(live.uid_str())) {
        return None;
    }
    let managed = resolve::section_is_managed(&cluster.spec, ChildKind::MultiShard);
    let seen = observe_shards(cluster, cx, desired, shards, live.as_ref());
    desired.spec.bring_up_cell = cell(desired, &seen).filter(|_| managed);
    if desired.spec.bring_up_cell.is_some() {
        return Some(
            BRING_UP_TIMEOUT.saturating_sub(seen.age.unwrap_or_default()).max(Duration::from_secs(1)),
        );
    }
    let ends = |live: MultiOrch| cx.memory.bring_ups.insert(live.uid_str(), ()).is_none();
    if live.filter(|live| live.spec.bring_up_cell.is_some()).is_some_and(ends) {
        let why =
            if seen.joined { "all instances have joined" } else { "not all instances have joined in time" };
        let of = desired.spec.unit.as_ref().map_or_default(|unit| format!(" of {unit}"));
        let note = format!("Orchestrators{of} start in all cells: {why}");
        cx.events.once(cluster, EventReason::BringUpEnded, note).await;
    }
    None
}

fn observe_shards(
    cluster: &MultigresCluster,
    cx: &Context,
    desired: &MultiOrch,
    shards: &[&MultiShard],
    live: Option<&MultiOrch>,
) -> ShardsSeen {
    let shards: Vec<Option<MultiShard>> =
        shards.iter().map(|shard| find(&cx.stores.shards, Some(*shard))).collect();
    let begun = shards.iter().flatten().filter_map(begun);
    let age = |begun: Timestamp| cx.clock.now().0.duration_since(begun).try_into().unwrap_or_default();
    let initialized = if desired.spec.unit.is_some() {
        // The other shards of its database may have data already.
        Truth::any(shards.iter().flatten().filter_map(|shard| Some(shard.status.as_ref()?.initialized)))
    } else {
        let of_database = |name| Some(cluster.status.as_ref()?.databases.get(name)?.initialized);
        Truth::any(desired.spec.databases.iter().filter_map(of_database))
    };
    ShardsSeen {
        orchestrators: Orchestrators::of(live),
        has_data: initialized == Truth::True,
        joined: !shards.is_empty() && shards.iter().all(|shard| shard.as_ref().is_some_and(has_joined)),
        age: begun.min().map(age),
    }
}

/// The time at which a shard got its instances. A shard that is being restored has none yet.
fn begun(shard: &MultiShard) -> Option<Timestamp> {
    let restored = restore::condition(shard).filter(|restored| restored.reason != Reason::HasData.as_str());
    match restored.or(recovery::condition(shard)) {
        Some(restored) => (restored.status == "True" || restored.reason == Reason::NoBackups.as_str())
            .then_some(restored.last_transition_time.0),
        None => shard.metadata.creation_timestamp.as_ref().map(|created| created.0),
    }
}

/// True if all instances of a shard have joined, according to a status of the current generation.
fn has_joined(shard: &MultiShard) -> bool {
    shard.status.as_ref().is_some_and(|status| {
        let ready = condition(&status.conditions, READY);
        status.initialized == Truth::True
            && status.observed_generation == shard.metadata.generation
            && ready.is_some_and(|ready| ready.status == "True")
    })
}

/// The cell of the only orchestrator. None if all of them run.
fn cell(desired: &MultiOrch, seen: &ShardsSeen) -> Option<String> {
    let cells = &desired.spec.cells;
    let first = &cells.first()?.name;
    let before = match &seen.orchestrators {
        Orchestrators::All => return None,
        // If a cluster with data has lost its MultiOrch, it is recreated for all cells.
        Orchestrators::Absent => {
            let several = cells.len() > 1 || desired.spec.replicas > 1;
            return (several && !seen.has_data).then(|| first.clone());
        }
        Orchestrators::One(before) => before,
    };
    if seen.joined || seen.age.is_some_and(|age| age >= BRING_UP_TIMEOUT) {
        return None;
    }
    let stays = cells.iter().any(|cell| cell.name == *before);
    Some(if stays { before } else { first }.clone())
}

#[cfg(test)]
mod tests {
    use super::*;

    const SAMPLE: &str = include_str!("../../../tests/samples/two-cells.yaml");

    fn orch() -> MultiOrch {
        let cluster: MultigresCluster = serde_saphyr::from_str(SAMPLE).unwrap();
        resolve::children(&cluster).orch.unwrap()
    }

    fn one(cell: &str) -> Orchestrators {
        Orchestrators::One(cell.to_owned())
    }

    fn after(orchestrators: Orchestrators, minutes: Option<u64>) -> ShardsSeen {
        let age = minutes.map(|minutes| Duration::from_secs(60 * minutes));
        ShardsSeen { orchestrators, has_data: false, joined: false, age }
    }

    #[test]
    fn one_orchestrator_runs_until_all_instances_have_joined() {
        let orch = orch();
        let names: Vec<&str> = orch.spec.cells.iter().map(|cell| cell.name.as_str()).collect();
        let (first, second) = (names[0], names[1]);
        let joined = |seen| ShardsSeen { joined: true, ..seen };
        let with_data = |seen| ShardsSeen { has_data: true, ..seen };
        for (what, seen, expected) in [
            ("a new cluster", after(Orchestrators::Absent, None), Some(first)),
            ("its shards were just made", after(one(first), Some(1)), Some(first)),
            ("a cluster without a database", after(one(first), None), Some(first)),
            ("all have joined", joined(after(one(first), Some(1))), None),
            ("an instance never joins", after(one(first), Some(10)), None),
            ("it has ended, and an instance is away", after(Orchestrators::All, Some(1)), None),
            ("the operator was upgraded", after(Orchestrators::All, Some(1)), None),
            ("the upgraded operator sees no shard", after(Orchestrators::All, None), None),
            ("a MultiOrch that ran is lost", with_data(after(Orchestrators::Absent, Some(1))), None),
            ("its cell is another one", after(one(second), Some(1)), Some(second)),
            ("its cell is removed", after(one("gone"), Some(1)), Some(first)),
        ] {
            assert_eq!(cell(&orch, &seen).as_deref(), expected, "{what}");
        }
    }

    #[test]
    fn a_single_orchestrator_needs_no_special_startup() {
        let mut orch = orch();
        orch.spec.cells.truncate(1);
        assert_eq!(cell(&orch, &after(Orchestrators::Absent, None)), None);
        orch.spec.replicas = 3;
        assert!(cell(&orch, &after(Orchestrators::Absent, None)).is_some());
        orch.spec.cells.clear();
        assert_eq!(cell(&orch, &after(Orchestrators::Absent, None)), None);
    }

    #[test]
    fn a_shard_has_joined_if_its_current_status_is_ready() {
        let cluster: MultigresCluster = serde_saphyr::from_str(SAMPLE).unwrap();
        let mut shard = resolve::shards(&cluster).next().unwrap();
        assert!(!has_joined(&shard));
        shard.metadata.generation = Some(2);
        for (generation, initialized, ready, expected) in [
            (2, "True", "True", true),
            (1, "True", "True", false),
            (2, "Unknown", "True", false),
            (2, "True", "False", false),
        ] {
            let condition = serde_json::json!({
                "type": "Ready", "status": ready, "reason": "Ready", "message": "",
                "lastTransitionTime": "2026-01-01T00:00:00Z",
            });
            let status = serde_json::json!({
                "observedGeneration": generation, "initialized": initialized, "conditions": [condition],
            });
            shard.status = Some(serde_json::from_value(status).unwrap());
            assert_eq!(has_joined(&shard), expected, "{generation} {initialized} {ready}");
        }
    }
}
