//! The work on the database that follows the action of each pass, in its order. It disrupts no instance.

use std::collections::BTreeMap;

use multigres_crds::v1alpha1::{FirstStandbys, ImportStatus, KnownData, MultiShard, RehearsalStatus, Truth};
use multigres_planner::shard::{Decision, ShardState};

use super::backups::{self, BackupReport};
use super::clients::{gateway_connections, reserve};
use super::instances::{act, first_standbys};
use super::logins::{self, LoginReport, extensions};
use super::observe::Seen;
use super::restore::{RestoreReport, rehearsal};
use super::volumes::growth::{self, Growth};
use super::{Context, import};
use crate::build::Manifest;
use crate::controllers::child::{Pass, closed, lost_volumes, topology, volumes};
use crate::controllers::lost_topology::register_poolers;
use crate::status::Trouble;

/// The results of a pass, for the status.
pub struct Done {
    pub restore: RestoreReport,
    pub import: Option<ImportStatus>,
    pub logins: LoginReport,
    /// The problem with an extension.
    pub extensions: Option<Trouble>,
    /// True if the shard ever had data.
    pub initialized: Truth,
    /// True if this pass has kept clients out.
    pub is_closed: bool,
    /// The backups, once it has data.
    pub backups: Option<BackupReport>,
    pub growth: Growth,
    /// The problem while volumes are lost with their nodes.
    pub lost_volumes: Option<Trouble>,
    pub first_standbys: Option<FirstStandbys>,
    pub rehearsals: Vec<RehearsalStatus>,
    pub known_data: BTreeMap<String, KnownData>,
    pub versions: super::versions::Traces,
}

/// The upkeep of volumes, connections, registrations, extensions, logins, backups and rehearsals.
pub async fn of_database(
    shard: &MultiShard,
    cx: &Context,
    pass: &mut Pass<'_>,
    seen: &Seen,
    decision: &Decision,
    (restore, import): (RestoreReport, Option<ImportStatus>),
) -> Done {
    let Seen { state, sizes, nodes, .. } = seen;
    let versions = Box::pin(super::versions::keep_up(shard, cx, &state.roles)).await;
    gateway_connections::announce(shard, cx, &state.roles).await;
    let growth = growth::keep_up(shard, cx, state, sizes.clone(), restore.needed_bytes).await;
    reserve::keep_free(shard, cx, state).await;
    act::deregister(shard, cx, seen, &decision.departures).await;
    pass.result.troubles.extend(register_poolers(shard, cx, &decision.unregistered).await.err());
    if let Err(trouble) = guard_initialization(shard, cx, state).await {
        tracing::warn!(trouble.message, "the claim to initialize the shard was not checked");
    }
    let refuses_logins = cx.memory.with(shard, |known| {
        known.inspection.is_taken_over()
            || state.roles.primary.as_ref().is_some_and(|pod| known.inspection.has_other_order(pod))
    });
    let (extensions, logins) =
        if import::is_unfinished(import.as_ref()) || state.is_consensus_lost || refuses_logins {
            Default::default()
        } else {
            (extensions::apply(shard, cx, state).await, logins::apply(shard, cx, &state.roles).await)
        };
    let initialized =
        if restore.trouble.is_some() { Truth::False } else { initialized(shard, cx, state, pass.built) };
    let backups = match initialized {
        Truth::True => Some(backups::keep_up(shard, cx, state, decision).await),
        Truth::False | Truth::Unknown => None,
    };
    let of_backups = backups::lost_volume::replace(shard, cx, state).await;
    let lost_volumes = lost_volumes::together(nodes.troubles(shard, state).into_iter().chain(of_backups));
    let first_standbys = Box::pin(first_standbys::advance(shard, cx, pass, seen)).await;
    let rehearsals = Box::pin(rehearsal::advance(shard, cx)).await;
    let known_data = cx.memory.with(shard, |known| known.planner.known_data(state));
    if !state.is_paused {
        pass.result.troubles.extend(volumes::label_used(shard, cx, &known_data).await.err());
    }
    Done {
        restore,
        import,
        logins,
        extensions,
        initialized,
        is_closed: closed::is_closed(shard, cx),
        backups,
        growth,
        lost_volumes,
        first_standbys,
        rehearsals,
        known_data,
        versions,
    }
}

/// Lets the orchestrators initialize a shard only while its data is blank.
async fn guard_initialization(shard: &MultiShard, cx: &Context, state: &ShardState) -> Result<(), Trouble> {
    let is_allowed = state.awaits_initialization();
    if state.is_paused || !(is_allowed || state.roles.is_led()) {
        return Ok(());
    }
    let global = topology::of_shard(shard, cx).await?;
    topology::written(if is_allowed {
        global.allow_initialization(&shard.spec).await
    } else {
        global.forbid_initialization(&shard.spec).await
    })
}

/// True if the shard ever had data, whatever is observed later. False only if no instance has ever run and no volume
/// can have data of an earlier shard.
fn initialized(shard: &MultiShard, cx: &Context, state: &ShardState, manifests: &[Manifest]) -> Truth {
    let recorded = shard.status.as_ref().map_or_default(|status| status.initialized);
    let has_data = [recorded, state.roles.initialized].contains(&Truth::True);
    if cx.memory.with(shard, |known| known.instances.note_data(has_data)) {
        return Truth::True;
    }
    let has_not_run = state.roles.initialized == Truth::False && volumes::are_new(shard, cx, manifests)
        || volumes::were_never_used(shard, cx);
    if has_not_run && !state.pods.iter().any(|pod| pod.ready) { Truth::False } else { Truth::Unknown }
}
