//! Reconciles a shard: observe, decide, act, keep up, and report the status.

pub mod recovery;
pub mod restore;

mod act;
mod administration;
mod backups;
mod certificates;
mod drill;
mod extensions;
mod failover;
mod gateway_connections;
mod growth;
mod import;
mod job_message;
mod joined;
mod logins;
mod memory;
mod notices;
mod objects;
mod observe;
mod primary;
mod readiness;
mod reload;
mod reserve;
mod routes;
mod shard_map;
mod slots;
mod space;
mod status;
mod superuser;
mod task;
mod upkeep;
mod work;

use std::time::Duration;

use multigres_crds::v1alpha1::{MultiShard, MultiShardStatus, TopologyReference};
use multigres_planner::shard::{Activity, decide};

pub use self::memory::Memory;
use super::child::{self, Child, ContextWith, Pass, Report, StatusParts, own_fields, topology};
use crate::observe::Change;
use crate::status::{Survey, Trouble};
use crate::topology::{Access, Error, RecordWrite};

pub type Context = ContextWith<Memory>;

impl Child for MultiShard {
    own_fields!(MultiShardStatus, Option<MultiShardStatus>, Memory);

    async fn pass(&self, cx: &Context, pass: &mut Pass<'_>) -> (Self::Findings, Report) {
        let mut seen = observe::observe(self, cx, pass.built).await;
        space::note(self, cx, &seen.state);
        if slots::prevent_failback(self, cx, &seen.state) {
            seen.state.handovers.failback_after = Duration::MAX;
        }
        let mut decision = cx.memory.with(self, |known| decide(&mut seen.state, &mut known.planner));
        decision.action.take_if(|_| administration::is_lost(self, cx));
        // These come first, because clients wait, and because the action may end the primary.
        routes::hurry(self, cx, &seen.state.roles, seen.asked).await;
        primary::watch(self, cx, &seen.state.roles).await;
        // A repair is taken while the snapshot is fresh. A step of a rollout needs the objects of its spec.
        let repair = decision.action.as_ref().filter(|action| !action.is_planned());
        let planned = decision.action.as_ref().filter(|action| action.is_planned());
        let planned = planned.filter(|action| !work::is_premature(self, cx, &seen.state, action));
        let has_repaired = act::attempt(self, cx, pass, &mut seen, repair).await;
        let (restore, import) = objects::apply(self, cx, pass, &seen, &decision).await;
        pass.result.troubles.extend(routes::follow(self, cx, &seen, import.as_ref()).await);
        import::guard_slot(self, cx, import.as_ref()).await;
        // The next pod of an instance needs the mark that this leaves.
        joined::inspect(self, cx, &seen.state).await;
        let delay = slots::delay(self, cx, &seen.state, planned).await;
        let planned = planned.filter(|_| delay.is_none());
        if has_repaired || act::attempt(self, cx, pass, &mut seen, planned).await {
            decision.activity = Activity::Steps;
        }
        let done = upkeep::of_database(self, cx, pass, &seen.state, &decision, (restore, import)).await;
        let (findings, report) = status::report(self, cx, seen, decision, done).await;
        (findings, Report { awaits: delay.or(report.awaits), ..report })
    }

    fn status_from(&self, survey: &Survey, findings: Self::Findings, parts: StatusParts) -> Self::Status {
        status::status(self, survey, findings, parts)
    }

    fn topology_record(&self) -> Option<&TopologyReference> {
        self.spec.database_record.is_some().then_some(&self.spec.global_topology)
    }

    async fn remove_record(&self, _: &child::Context, global: &Access) -> Result<(), Error> {
        global.remove_database(&self.spec).await
    }

    async fn release_source(&self, cx: &Context, waited: Duration) -> bool {
        import::release_source(self, cx, waited).await
    }

    async fn ensure_record(&self, cx: &child::Context) -> Result<RecordWrite, Trouble> {
        let global = topology::access(cx, self, &self.spec.global_topology).await?;
        topology::written(global.ensure_database(&self.spec).await)
    }
}

/// Handles a change of an object before any controller is triggered. If a pod ends, the backups that need it are
/// cancelled.
pub fn on_change(cx: &Context, change: &Change) {
    cx.memory.backups.on_change(change);
    cx.memory.readiness.on_change(change, cx.clock.moment());
}
