//! Takes the snapshot of a shard. Nothing here writes to Kubernetes, to the topology or to PostgreSQL.

mod instances;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use multigres_crds::kind::StoredObject;
use multigres_crds::quantity::Quantity;
use multigres_crds::v1alpha1::{MultiOrch, MultiShard, Truth};
use multigres_crds::{defaults, labels};
use multigres_planner::Moment;
use multigres_planner::shard::{Handovers, NewRoot, ShardState};

use self::instances::Instances;
use super::inspection::slots::{self, Slots};
use super::instances::nodes::Nodes;
use super::instances::{Task, commits, ends, long_steps, room};
use super::logins::superuser::{self, Review};
use super::volumes::{growth, space};
use super::{Context, backups, import};
use crate::build::reload::{self, Configuration};
use crate::build::{Manifest, ShardFacts};
use crate::components::Roles;
use crate::controllers::child::{certificate_in_use, topology, upgrade, volumes, window};
use crate::observe::{ObjectKey, Observed};

/// Everything that was observed about a shard.
pub struct Seen {
    /// The input of the planner.
    pub state: ShardState,
    pub nodes: Nodes,
    pub server: backups::ServerPlan,
    /// The logical slots, once the primary has listed them.
    pub slots: Option<Slots>,
    /// The configuration that the spec asks for, if the instances can reload one.
    pub configuration: Option<Configuration>,
    /// The facts from which its objects were built.
    pub facts: ShardFacts,
    /// The sizes that the volumes of the pools have reached.
    pub sizes: BTreeMap<String, Quantity>,
    /// The pods with the labels of the shard, as they were read for `state`.
    pub pods: Vec<(ObjectKey, Observed)>,
    /// The moment before the poolers were asked for their roles.
    pub asked: Moment,
    /// The state of the superuser's password.
    pub password: Review,
    /// Containers whose image was changed by the platform when they were created.
    pub rewritten: Vec<String>,
}

/// Observes a shard. The slow questions come first, so that the roles and the pods are the newest facts.
pub async fn observe(shard: &MultiShard, cx: &Context, manifests: &[Manifest]) -> Seen {
    let password = superuser::review(shard, cx).await;
    // Read before the roles, which then show the result of a task that has just ended.
    let task = cx.memory.with(shard, |known| known.instances.task().cloned());
    let asked = cx.clock.moment();
    let roles = roles(shard, cx).await;
    let handovers = handovers(shard, task == Some(Task::Handover));
    let is_changing = handovers.request.is_some()
        || shard.status.as_ref().is_some_and(|status| {
            status.rollout.is_some() || status.observed_generation != shard.metadata.generation
        });
    if !handovers.is_under_way {
        backups::check_archive(shard, cx, &roles, is_changing).await;
    }
    let is_held = upgrade::is_held(shard);
    let configuration = (!is_held).then(|| reload::wanted(&shard.spec));
    let Instances { pools, pods, labeled, is_stale, rewritten } =
        Instances::of(shard, cx, manifests, configuration.as_ref());
    let mut state = ShardState {
        now: cx.clock.moment(),
        time: cx.clock.now().0,
        is_paused: shard.spec.paused,
        durability: shard.spec.durability_policy,
        may_recreate: shard.spec.replace_lost_instances,
        forced_at: shard.spec.force_rollout_at.as_ref().map(|time| time.0),
        new_root: if pods.iter().any(|pod| pod.is_left_behind) {
            new_root(shard, cx)
        } else {
            NewRoot::Ready
        },
        pools,
        pods,
        is_stale,
        password: password.state(),
        growth: volumes::growing(shard, cx),
        handovers,
        lacks_orchestrators: orchestrator(shard, cx).is_some_and(|orch| !orch.spec.has_pods()),
        importer: import::importer(shard, cx).filter(|_| !must_renew(shard, cx, &labeled)),
        rewinding: if let Some(Task::Repair(pod)) = task { Some(pod) } else { None },
        foreign: backups::stranger(shard, cx).map(|trouble| (trouble.reason, trouble.message)),
        backups: backups::observe(shard, cx, &roles),
        claims: volumes::data_claims(shard, cx),
        recorded_data: shard.status.as_ref().map_or_default(|status| status.known_data.clone()),
        roles,
        ..ShardState::default()
    };
    // The other facts are found with the help of these.
    let server = backups::plan_server(shard, cx, manifests, &state, &labeled).await;
    space::note(shard, cx, &mut state);
    let slots = slots::compare(shard, cx, &state);
    state.is_consensus_lost = cx.memory.with(shard, |known| known.inspection.is_consensus_lost());
    state.failing = ends::observe(shard, cx, &labeled).await;
    state.hung = commits::hung_uid(shard, cx);
    state.refusing =
        cx.memory.with(shard, |known| known.inspection.refusing(&state).map(|pod| pod.uid.clone()));
    state.is_server_away = server.is_away;
    state.is_window_closed = is_held || window::closed_until(shard, cx).is_some();
    state.unread_logs = long_steps::unread_logs(shard, cx, &state);
    state.are_slots_unknown = shard.spec.has_slot_failover() && slots.is_none();
    state.missing_slots = slots.as_ref().map_or_default(|slots| slots.missing.clone());
    state.lacks_room = Box::pin(room::lacking(shard, cx, manifests, &state)).await;
    let nodes = Nodes::of(shard, cx, &state, &labeled).await;
    nodes.add_to(&mut state);
    Seen {
        facts: ShardFacts::default(),
        state,
        nodes,
        server,
        slots,
        configuration,
        sizes: growth::reached(shard, cx),
        pods: labeled,
        asked,
        password,
        rewritten,
    }
}

/// True if an instance would otherwise keep its certificate until it expires.
fn must_renew(shard: &MultiShard, cx: &Context, pods: &[(ObjectKey, Observed)]) -> bool {
    let (now, lifetime) = (cx.clock.now().0.into(), cx.environment.internal_lifetime);
    shard.spec.pods.internal_tls_secret_ref.is_some()
        && certificate_in_use::oldest_instance(pods)
            .is_some_and(|created| certificate_in_use::is_urgent(created, now, lifetime))
}

fn handovers(MultiShard { spec, status, .. }: &MultiShard, is_under_way: bool) -> Handovers {
    let ended = status.as_ref().and_then(|status| status.switchover.as_ref()).filter(|state| state.ended);
    let after = spec.primary_preference.as_ref().and_then(|preference| preference.after_seconds);
    Handovers {
        is_under_way,
        request: spec
            .switchover
            .as_deref()
            .filter(|request| ended.is_none_or(|ended| ended.at != request.at))
            .cloned(),
        failback_after: Duration::from_secs(
            after.unwrap_or(defaults::FAILBACK_SECONDS).unsigned_abs().into(),
        ),
    }
}

async fn roles(shard: &MultiShard, cx: &Context) -> Roles {
    let lost = commits::lost_primary(shard, cx);
    let mut roles = match topology::of_shard(shard, cx).await {
        Ok(global) => cx.components.poolers.roles_without(&global, &shard.spec, lost.as_deref()).await,
        Err(trouble) => return Roles { unseen: vec![trouble.message], ..Roles::default() },
    };
    if roles.primary.is_some() && roles.primary == commits::hung_primary(shard, cx) {
        roles.serving_writes = Truth::False;
    }
    if !roles.unseen.is_empty() {
        topology::forget_credentials(cx, shard);
    }
    roles
}

/// The MultiOrch in the root of a shard.
fn orchestrator(shard: &MultiShard, cx: &Context) -> Option<Arc<MultiOrch>> {
    cx.stores.orch.find(|orch| {
        orch.namespace_str() == shard.namespace_str()
            && orch.spec.cluster == shard.spec.cluster
            && orch.spec.global_topology.root_path == shard.spec.global_topology.root_path
    })
}

fn new_root(shard: &MultiShard, cx: &Context) -> NewRoot {
    let orchestrator = orchestrator(shard, cx)
        .filter(|orch| orch.status.as_ref().is_some_and(|status| status.ready_replicas > 0));
    let has_new_templates = shard.spec.pools.iter().all(|pool| {
        let key = ObjectKey::new("StatefulSet", shard.namespace_str(), &shard.spec.names().pool(&pool.name));
        cx.observed(&key)
            .is_some_and(|set| set.workload.current && set.has_label(labels::UNIT, "true") == shard.spec.unit)
    });
    match orchestrator {
        None => NewRoot::NoOrchestrator,
        Some(_) if has_new_templates => NewRoot::Ready,
        Some(_) => NewRoot::OldTemplates,
    }
}
