//! The facts that the agents read in the ConfigMap of their shard.

use kube::ResourceExt;
use multigres_agent::facts::{Claim, Facts, FirstData, Founding, Single, Standbys, Trial};
use multigres_crds::v1alpha1::{MultiShard, MultiShardSpec, RECOVERED, Truth, condition};
use multigres_crds::{address, names};

use super::first_data::{first_backup, first_rule};
use super::pooler::pooler_host;
use super::{initdb, pooler_role};
use crate::build::{Environment, ShardFacts, repository, restore};

/// Seconds from the creation of a shard in which its first instance may create the first backup.
const TURN: i64 = 90;

/// The facts of a shard.
pub fn of(shard: &MultiShard, env: &Environment, known: &ShardFacts) -> Facts {
    let (spec, status, namespace) =
        (&shard.spec, shard.status.as_ref(), shard.namespace().unwrap_or_default());
    let is_moving = spec.former_repository(status).is_some();
    let retained = if shard.is_initialized() { Vec::new() } else { known.retained.clone() };
    let owner = known.owner.clone().filter(|_| spec.backup.s3.is_some());
    let claim = |owner| Claim {
        owner,
        former: spec.backup.take_over_from.clone().filter(|_| !shard.is_initialized()),
        is_new: true,
        awaits_data: !shard.is_initialized(),
    };
    Facts {
        database: spec.database.clone(),
        voters: voters(spec).map(|pod| pooler_host(&pod, &namespace, env)).collect(),
        advice: advice(shard).map(str::to_owned),
        had_backup: status
            .is_some_and(|it| it.backup.as_ref().is_some_and(|it| it.last_successful.is_some())),
        // This is false in a healthy shard, so that it is not left over if the operator is down during a failure.
        others_serve: status
            .is_some_and(|it| it.serving_writes == Truth::True && it.ready_instances < it.desired_instances),
        had_data: known.has_retained_data && !retained.is_empty(),
        founding: founding(shard).filter(|_| retained.is_empty()),
        retained,
        replaceable: known.replaceable.clone(),
        catches_up: spec.backup.restores_existing(),
        request: spec.restore_from.as_deref().map(restore::request),
        reached: known.reached.clone(),
        single: single(shard),
        trial: trial(shard),
        claim: owner.clone().filter(|_| !shard.is_initialized() || is_moving).map(claim),
        owner,
        topology: address::parse(&spec.global_topology.address)
            .into_iter()
            .flatten()
            .map(|it| it.to_string())
            .collect(),
        leader: known.leader.clone(),
        order: status.map_or_default(|status| status.collations.clone()),
        resets_password: known.has_other_versions
            && status.is_some_and(|it| it.serving_writes != Truth::True),
        accepts_other_order: spec.accept_collation_change == Some(true),
    }
}

fn voters(shard: &MultiShardSpec) -> impl Iterator<Item = String> {
    shard.voting_pools().flat_map(|pool| {
        let set = shard.names().pool(&pool.name);
        (0..pool.replicas).map(move |ordinal| names::instance(&set, ordinal))
    })
}

/// True if the instances of a shard are to create its data.
fn is_new(shard: &MultiShard) -> bool {
    let recovered = shard.status.as_ref().and_then(|status| condition(&status.conditions, RECOVERED));
    shard.spec.restore_from.is_none()
        && !shard.is_initialized()
        && recovered.is_none_or(|it| it.status != "True")
}

fn advice(shard: &MultiShard) -> Option<&'static str> {
    if is_new(shard) {
        // Empty volumes that are older than the shard keep its Job from looking at the repository.
        let advice = "With backup.ifExists: Require, correct the location of the backups";
        shard.spec.requires_backups().then_some(advice)
    } else if shard.spec.former_repository(shard.status.as_ref()).is_some() {
        Some(
            "If no backup runs in the new location, return to the former location until this instance has its data",
        )
    } else {
        Some(
            "Make the repository readable. If it is lost, run kubectl multigres backup with --new-repository",
        )
    }
}

/// The Job of a restore checks the bucket itself.
fn trial(shard: &MultiShard) -> Option<Trial> {
    let (spec, s3) = (&shard.spec, shard.spec.backup.s3.as_ref()?);
    let former = spec.former_repository(shard.status.as_ref());
    let may_be_same =
        former.and_then(|former| former.s3.as_ref()).is_some_and(|former| former.has_same_path(s3));
    let moves_to = former.map(|_| {
        let (endpoint, prefix) = (repository::endpoint(s3), spec.backup_prefix(s3));
        format!("{endpoint} {} {}/{prefix}/multigres", s3.region, s3.bucket)
    });
    Some(Trial { is_new: is_new(shard), moves_to, may_be_same })
        .filter(|it| it.is_new || it.moves_to.is_some())
}

/// A pooler of Multigres v0.1.0 refuses each promotion without a synchronous standby. So the agent promotes a single instance.
fn single(shard: &MultiShard) -> Option<Single> {
    let (spec, first) = (&shard.spec, shard.spec.pods.single_instance_pool.as_ref());
    let standbys = match first {
        Some(_) => Standbys::Joining,
        None if spec.durability_policy.is_single() => Standbys::None,
        None => shard.status.as_ref()?.first_standbys.as_ref().map(|_| Standbys::Joined)?,
    };
    let pool =
        spec.voting_pools().find(|pool| first.map_or(pool.replicas > 0, |first| pool.name == *first))?;
    Some(Single {
        pod: names::instance(&spec.names().pool(&pool.name), 0),
        pooler: format!("{}_{}-0", pool.cell, spec.names().pooler_service_id(&pool.name)),
        standbys,
    })
}

/// The agent knows the tables that the poolers of Multigres v0.1.0 need, and those of no other version.
fn founding(shard: &MultiShard) -> Option<Founding> {
    let spec = &shard.spec;
    let is_known = |image: &str| image.split('@').next().is_some_and(|name| name.ends_with(":v0.1.0"));
    if !is_new(shard) || !spec.pools.iter().all(|pool| is_known(&pool.multi_pooler.image)) {
        return None;
    }
    let cell = &spec.voting_pools().next()?.cell;
    Some(Founding {
        pod: voters(spec).next()?,
        until: shard.creation_timestamp()?.0.as_second() + TURN,
        data: FirstData {
            initdb: initdb::arguments(spec),
            role: pooler_role::statements(),
            rule: first_rule(spec, format!("{cell}_operator")),
            backup: first_backup(spec, "first".to_owned()),
        },
    })
}
