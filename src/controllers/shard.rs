//! Implements [`Child`] for shards. Their password must exist before their pods, and only the topology shows if
//! they serve writes.

pub mod backups;
pub mod drill;
pub mod failover;
pub mod lost;
pub mod proven_roles;
pub mod restore;
pub mod rollout;
pub mod stranded;
pub mod superuser;

mod initialized;
mod job_message;
mod logins;

use std::collections::BTreeSet;
use std::time::Instant;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::*;
use multigres_planner::Reason;

use super::child::wanted::ChildPlan;
use super::child::{
    Child, Observation, Prepared, StatusParts, TopologyRecord, certificates, startup_secrets, tenant,
    topology, volumes,
};
use super::cluster::lead;
use super::context::Context;
use super::runtime::intervals::{POLL_INTERVAL, fast_poll};
use super::stateless::own_fields;
use crate::apply::OwnerReference;
use crate::build::{Manifest, bucket_mark};
use crate::status::{ConditionState, Requirement, Survey, Trouble};
use crate::topology::{Access, Error, RecordWrite, Roles};

impl Child for MultiShard {
    own_fields!(MultiShardStatus);

    async fn prepare(&self, cx: &Context, owner: &OwnerReference) -> Prepared {
        let mut prepared = superuser::ensure(self, cx, owner).await;
        prepared.troubles.extend(certificates::ensure(self, cx, owner).await);
        prepared.troubles.extend(logins::ensure_monitor(self, cx, owner).await);
        prepared
    }

    fn topology_record(&self) -> Option<TopologyRecord<'_>> {
        let record = TopologyRecord { global: &self.spec.global_topology, cluster: &self.spec.cluster };
        self.spec.database_record.is_some().then_some(record)
    }

    async fn remove_record(&self, cx: &Context, global: &Access) -> Result<(), Error> {
        cx.topology.remove_database(global, &self.spec).await
    }

    async fn ensure_record(&self, cx: &Context) -> Result<RecordWrite, Trouble> {
        let global = topology::access(cx, self, &self.spec.global_topology).await?;
        topology::written(cx.topology.ensure_database(&global, &self.spec).await)
    }

    async fn plan(&self, cx: &Context, manifests: &[Manifest]) -> ChildPlan {
        let mut plan = rollout::plan(self, cx, manifests).await;
        restore::plan(self, cx, &mut plan).await;
        drill::plan(self, cx, &mut plan).await;
        lead::pass_map_on(self, cx, &mut plan).await;
        // Fake nodes run no script.
        if !cx.topology.is_absent()
            && let Ok(tenant) = tenant::of(cx, self).await
        {
            bucket_mark::add_script(self, &tenant.owner_of_backups(), &mut plan.manifests);
        }
        if backups::foreign_prefix(self, cx).is_some() {
            plan.hold_new_pods(|key| cx.objects.get(key));
        }
        plan
    }

    async fn execute_step(&self, cx: &Context, plan: &ChildPlan) -> Result<(), Trouble> {
        rollout::execute_step(self, cx, plan).await
    }

    async fn observe(&self, cx: &Context, plan: &ChildPlan) -> Observation {
        let roles = match &plan.roles {
            Some(roles) => roles.clone(),
            None => rollout::roles(self, cx).await,
        };
        failover::record_primary(cx, self, &roles).await;
        let expected = rollout::Expected::of(self, cx);
        let all_ready = expected.ready >= expected.names.len();
        cx.shard_facts.update(self.uid_str(), |facts| {
            facts.observe(roles.joined(), roles.serving_writes, all_ready);
        });
        if !self.spec.paused {
            repair(self, cx, plan, &roles, &expected).await;
        }
        // Without a topology client, there is nothing to poll.
        let has_poolers = roles.has_poolers();
        let awaits = rollout::moving(self, cx)
            .or_else(|| rollout::stuck_pod(self, cx))
            .or_else(|| plan.awaits())
            .or_else(|| volumes::growing(self, cx));
        let proven = proven_roles(self, cx, &roles, &expected);
        let shown = proven.as_ref().unwrap_or(&roles);
        let (serving, following) = (serving(shown), following(shown, &expected.names));
        let restore = plan.restore.clone();
        let is_restoring = restore.trouble.is_some();
        let logins = logins::apply(self, cx, &roles).await;
        let mut troubles = troubles(self, cx, &roles, &expected.names);
        troubles.extend(restore.trouble.into_iter().chain(logins.troubles));
        let is_changing =
            proven.is_some() || (troubles.is_empty() && is_changing(&serving, &following, &expected, &roles));
        let interval = if plan.awaits().is_some() || is_changing {
            fast_poll(rollout::time_without_primary(self, cx, &roles))
        } else {
            POLL_INTERVAL
        };
        let initialized = if is_restoring {
            Truth::False
        } else {
            initialized::observe(self, cx, &roles, &expected, &plan.manifests)
        };
        let backups = match initialized {
            Truth::True => Some(backups::reconcile(self, cx, plan, &roles, &expected.names).await),
            Truth::False | Truth::Unknown => None,
        };
        let (backup, backed_up) = backups.map(|backups| (backups.status, backups.condition)).unzip();
        Observation {
            initialized,
            backup,
            logins: logins.roles,
            password_version: cx.passwords.version(self.uid_str()),
            read_secret: startup_secrets::bucket_credentials(self, cx).await,
            troubles,
            requirements: vec![serving, following],
            awaits,
            conditions: rewritten(&plan.rewritten)
                .into_iter()
                .chain(restore.condition.or_else(|| restore::while_paused(self)))
                .chain(backed_up)
                .collect(),
            next_poll: (has_poolers || is_restoring).then_some(interval),
            roles: proven.unwrap_or(roles),
            ..Observation::default()
        }
    }

    fn status_from(&self, survey: &Survey, observation: &Observation, parts: StatusParts) -> Self::Status {
        let name = self.spec.names();
        let pool = |pool: &ShardPool| {
            let workload = survey.workload(&name.pool(&pool.name));
            let ready_instances = workload.ready.min(pool.replicas);
            (pool.name.clone(), PoolStatus { desired_instances: pool.replicas, ready_instances })
        };
        let waiting_for = observation.awaits.as_ref().map(|(_, why)| why.clone());
        let before = self.status.clone().unwrap_or_default();
        MultiShardStatus {
            observed_generation: parts.observed_generation,
            conditions: parts.conditions,
            desired_instances: survey.desired(),
            ready_instances: survey.ready(),
            serving_writes: observation.roles.serving_writes,
            initialized: observation.initialized,
            primary: observation.roles.primary.clone(),
            primary_cell: observation.roles.primary_cell().map(str::to_owned),
            pools: self.spec.pools.iter().map(pool).collect(),
            backup: observation.backup.clone().or(before.backup),
            roles: observation.logins.clone().unwrap_or(before.roles),
            password_version: observation.password_version.clone().or(before.password_version),
            bucket_credentials: observation.read_secret.clone().or(before.bucket_credentials),
            internal_certificate: parts.internal_certificate,
            rollout: survey.rollout(waiting_for),
        }
    }
}

/// The last proven roles, if the status should still show them because a pooler is too busy to answer.
fn proven_roles(
    shard: &MultiShard,
    cx: &Context,
    roles: &Roles,
    expected: &rollout::Expected,
) -> Option<Roles> {
    let is_ready = |pod: &&str| {
        let pod = cx.living_pod(shard.namespace_str(), pod);
        pod.and_then(|pod| pod.instance).is_some_and(|instance| instance.serving)
    };
    let ready = expected.names.iter().map(String::as_str).filter(is_ready).collect();
    cx.proven_roles.keep(shard.uid_str(), roles, &ready, Instant::now())
}

/// Repairs instances that do not follow the primary, and removes deleted ones from the topology.
async fn repair(
    shard: &MultiShard,
    cx: &Context,
    plan: &ChildPlan,
    roles: &Roles,
    expected: &rollout::Expected,
) {
    rollout::deregister_removed_poolers(shard, cx, roles, expected).await;
    stranded::free(shard, cx, roles, plan).await;
    // An instance that is created again would start from the backups of another cluster.
    if backups::stranger(shard, cx).is_none() {
        lost::repair(shard, cx, plan, roles, &expected.names).await;
    }
}

/// Problems of the instances that only a person can solve.
fn troubles(shard: &MultiShard, cx: &Context, roles: &Roles, expected: &BTreeSet<String>) -> Vec<Trouble> {
    let locked_out = locked_out(&shard.spec, roles, expected);
    let failed_check = rollout::failed_check(shard, cx, roles);
    [locked_out, failed_check, backups::foreign_prefix(shard, cx)].into_iter().flatten().collect()
}

/// True if the shard is about to get a primary, or a standby is about to follow it. No watch reports this.
fn is_changing(
    serving: &Requirement,
    following: &Requirement,
    expected: &rollout::Expected,
    roles: &Roles,
) -> bool {
    match (serving.met, following.met) {
        (Truth::True, Truth::True) => false,
        (Truth::True, _) => expected.ready == expected.names.len(),
        (Truth::Unknown, _) if roles.unseen.is_empty() => true,
        _ => i32::try_from(expected.ready).is_ok_and(|ready| ready >= DurabilityPolicy::COPIES),
    }
}

/// Met if every other instance follows the primary. Otherwise, copies would be missing if the primary fails.
fn following(roles: &Roles, expected: &BTreeSet<String>) -> Requirement {
    let behind = expected.iter().find(|pod| !roles.has_joined(pod)).filter(|_| roles.primary.is_some());
    let message = behind.map(|pod| format!("Pod {pod} does not follow the primary.")).unwrap_or_default();
    Requirement { met: behind.is_none().into(), reason: Reason::NotReplicating, message }
}

/// Reports instances whose PostgreSQL refuses the password. Without a primary, the operator cannot change it, and
/// only a person can decide which one is right.
fn locked_out(spec: &MultiShardSpec, roles: &Roles, expected: &BTreeSet<String>) -> Option<Trouble> {
    let is_locked_out = |pod: &&String| roles.members.get(*pod).is_some_and(|member| member.locked_out);
    let pods: Vec<&str> = expected.iter().filter(is_locked_out).map(String::as_str).collect();
    if pods.is_empty() {
        return None;
    }
    let secret = &spec.password.secret_key_ref;
    let message = format!(
        "PostgreSQL refuses the password that these pods were started with: {}. Write the password that the data was \
         initialized with to key {} of Secret {}, and delete the pods.",
        pods.join(", "),
        secret.key,
        secret.name
    );
    Some(Trouble::lasting(Reason::PasswordMismatch, message))
}

/// Reports images that the platform rewrites. Replacing the pods would change nothing.
fn rewritten(containers: &[String]) -> Option<ConditionState> {
    let first = containers.first()?;
    let message = match containers.len() - 1 {
        0 => format!("Container {first} instead of the image in the spec."),
        more => format!("Container {first} instead of the image in the spec, and so do {more} more."),
    };
    Some(ConditionState::new("ImageRewritten", true, Reason::ImageRewritten, message))
}

/// Met if the shard accepts writes, according to its poolers.
fn serving(roles: &Roles) -> Requirement {
    let (reason, message) = match roles.serving_writes {
        Truth::Unknown if roles.unseen.is_empty() => {
            (Reason::TopologyUnknown, "No primary was found whose writes a standby acknowledges.".to_owned())
        }
        Truth::Unknown => (Reason::TopologyUnknown, format!("No answer from {}.", roles.unseen.join(", "))),
        _ => (Reason::NotServingWrites, "No primary serves writes.".to_owned()),
    };
    Requirement { met: roles.serving_writes, reason, message }
}
