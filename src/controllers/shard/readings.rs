//! Begins the inspections and readings that are due, and collects their last results for the status and the metrics.

use std::collections::BTreeMap;

use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::{CopyProgress, MultiShard, ReadSecret, Truth, VolumeUse};
use multigres_planner::Reason;
use multigres_planner::shard::Decision;

use super::inspection::{self, Findings, notices};
use super::instances::{commits, copies, ends, long_steps, silence};
use super::logins::superuser;
use super::observe::Seen;
use super::upkeep::Done;
use super::volumes::space;
use super::{Context, backups};
use crate::controllers::child::startup_secrets;
use crate::status::{ConditionState, Trouble};

/// The facts that only the status needs.
pub struct Readings {
    pub inspected: Findings,
    /// The problem of a primary that cannot commit, although its pooler reports no fault.
    pub no_commits: Option<Trouble>,
    /// True while a test commit runs.
    pub is_testing: bool,
    pub volumes: BTreeMap<String, VolumeUse>,
    /// The problem of the volumes that are full.
    pub full: Option<Trouble>,
    pub foreign_prefix: Option<Trouble>,
    /// The problem of instances that do not answer, or whose PostgreSQL has failed.
    pub absence: Option<Trouble>,
    /// The progress of the pods that copy a backup. None if no pod may copy.
    pub copies: Option<BTreeMap<String, CopyProgress>>,
    /// Reason and message for the long steps that make progress.
    pub steps: Option<(Reason, String)>,
    pub notices: Vec<ConditionState>,
    pub bucket_credentials: Option<ReadSecret>,
    pub password_version: Option<String>,
    /// True if a pooler is about to register, which no watch reports.
    pub awaits_pooler: bool,
}

/// Collects the readings, and withdraws the claim to serve writes where other facts contradict the poolers.
pub async fn follow(
    shard: &MultiShard,
    cx: &Context,
    Seen { state, pods, configuration, .. }: &mut Seen,
    decision: &mut Decision,
    Done { restore, growth, .. }: &Done,
) -> Readings {
    // A pooler without a record was not asked, and may be the primary.
    if !decision.unregistered.is_empty() && state.roles.primary.is_none() {
        state.roles.serving_writes = Truth::Unknown;
    }
    commits::follow(shard, cx, state);
    let mut inspected = inspection::follow(shard, cx, state, configuration.as_ref(), growth.may_grow);
    let shown = decision.proven_roles.as_ref().unwrap_or(&state.roles).serving_writes;
    let no_commits = inspected.wraparound.take().or_else(|| commits::trouble(shard, cx, shown));
    if no_commits.is_some()
        || cx.memory.with(shard, |known| known.inspection.refuses_clients(state.roles.primary.as_ref()))
    {
        (state.roles.serving_writes, decision.proven_roles) = (Truth::False, None);
    }
    let are_ready = state.pods.iter().filter(|pod| pod.ready).count() >= state.pod_names().len();
    cx.memory.facts.update(shard.uid_str(), |facts| {
        facts.observe(state.roles.joined(), state.roles.serving_writes, are_ready);
    });
    let is_restoring = restore.trouble.as_ref().is_some_and(|trouble| !trouble.lasting);
    let (volumes, full) = space::report(shard, cx, state, growth.may_grow);
    let (failure, crash) = ends::report(shard, cx, state);
    Readings {
        absence: silence::trouble(shard, cx, state).or(failure),
        copies: copies::observe(shard, cx, pods, is_restoring).await,
        inspected,
        no_commits,
        is_testing: commits::is_testing(shard, cx),
        volumes,
        full,
        foreign_prefix: backups::foreign_prefix(shard, cx),
        notices: notices::conditions(shard, cx, state).await.into_iter().chain(crash).collect(),
        bucket_credentials: startup_secrets::bucket_credentials(shard, cx).await,
        steps: long_steps::follow(shard, cx, state),
        password_version: superuser::password_version(shard, cx),
        awaits_pooler: !decision.unregistered.is_empty(),
    }
}
