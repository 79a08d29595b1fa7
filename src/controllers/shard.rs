//! Reconciles a shard: observe, decide, act, keep up, and report the status.

pub mod restore;

mod backups;
mod clients;
pub mod import;
mod inspection;
mod instances;
mod logins;
mod memory;
mod objects;
mod observe;
mod readings;

mod status;
mod upkeep;
mod versions;
mod volumes;

use std::sync::Arc;
use std::time::Duration;

use multigres_crds::kind::StoredObject;
use multigres_crds::labels::Labels;
use multigres_crds::v1alpha1::{ImportStep, MultiShard, MultiShardStatus, TopologyReference};
use multigres_planner::shard::{Action, Activity, decide};

use self::clients::routes;
use self::instances::{act, first_standbys, joined, primary, silence};
pub use self::memory::Memory;
use super::child::{self, Child, ContextWith, Pass, Report, StatusParts, own_fields, topology};
use crate::components::{Access, Error, RecordWrite};
use crate::observe::{Change, ObjectKey, Observed};
use crate::status::{Survey, Trouble};

pub type Context = ContextWith<Memory>;

impl Child for MultiShard {
    own_fields!(MultiShardStatus, Option<MultiShardStatus>, Memory);

    fn completed(self: Arc<Self>, cx: &child::Context) -> Arc<Self> {
        first_standbys::as_it_runs(child::volumes::with_newest_claim(self, cx))
    }

    fn instances(&self, cx: &child::Context) -> Vec<(ObjectKey, Observed)> {
        cx.objects.labeled(self.namespace_str(), "Pod", &Labels::of_shard(&self.spec.names()).selector())
    }

    fn awaits_spec(&self, cx: &Context) -> Option<Duration> {
        versions::awaits_clients(self, cx)
    }

    fn rests(&self) -> bool {
        self.spec.rests()
    }

    async fn before_stop(&self, cx: &Context) {
        versions::close(self, cx).await;
    }

    fn forget(&self, cx: &Context) {
        cx.memory.forget(self);
        child::Context::as_ref(cx).memory.forget_pods(self.uid_str());
    }

    fn lasting_findings(&self) -> Self::Findings {
        Some(status::at_rest(self))
    }

    async fn pass(&self, cx: &Context, pass: &mut Pass<'_>) -> (Self::Findings, Report) {
        let mut seen = observe::observe(self, cx, pass.built).await;
        let mut decision = cx.memory.with(self, |known| decide(&mut seen.state, &mut known.planner));
        // The primary's Service moves first, because clients wait, and because the action may end the primary.
        routes::hurry(self, cx, &seen.state.roles, seen.asked).await;
        routes::wake_gateways(self, cx);
        silence::watch(self, cx, &seen.state, &seen.pods);
        primary::watch(self, cx, &seen.state.roles).await;
        // A repair is taken while the snapshot is fresh. A step of a rollout needs the objects of its spec.
        let is_planned = decision.action.as_ref().is_some_and(Action::is_planned);
        let has_repaired = !is_planned && act::attempt(self, cx, pass, &mut seen, &decision).await;
        let (restore, import) = objects::apply(self, cx, pass, &mut seen, &decision).await;
        silence::tell_term(self, cx, seen.facts.leader.as_ref()).await;
        pass.result.troubles.extend(routes::follow(self, cx, &seen, import.as_ref()).await);
        let labeled = primary::label(self, cx, &seen.state.roles).await;
        pass.result.troubles.extend(labeled.as_ref().err().map(Trouble::from));
        import::guard_slot(self, cx, import.as_ref()).await;
        // The inspection notes the poolers' role on each volume. The next pod of an instance needs that note.
        joined::inspect(self, cx, &seen.state).await;
        if has_repaired || (is_planned && act::attempt(self, cx, pass, &mut seen, &decision).await) {
            decision.activity = Activity::Steps;
        }
        let is_imported = import.as_ref().is_some_and(|it| it.step == ImportStep::Done);
        let done = upkeep::of_database(self, cx, pass, &seen, &decision, (restore, import)).await;
        let readings = readings::follow(self, cx, &mut seen, &mut decision, &done).await;
        versions::note_cutover(self, cx, is_imported);
        status::report(self, seen, decision, done, readings)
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
    backups::leftovers::on_change(cx, change);
    cx.memory.readiness.on_change(change, cx.clock.moment());
}
