//! Tells if changed settings of PostgreSQL are reloaded, or restart the instances.

use std::collections::{BTreeMap, BTreeSet};

use multigres_crds::kind::ChildKind;
use multigres_crds::migration;
use multigres_crds::resolve::{Children, written_parameter};
use multigres_crds::v1alpha1::{MultiShardSpec, MultigresCluster, S3Backup, ShardPool, StringMap};
use multigres_webhooks::report::shorten;

use super::parts::ShardName;
use super::{Consequence, Disruption};
use crate::build::needs_restart;

/// Maximum length of a parameter's value.
const MAX_VALUE: usize = 64;

/// The setting that restarts each shard, if there is one, and the reloads.
pub fn changed(
    before: &Children,
    after: &Children,
    clusters: [&MultigresCluster; 2],
) -> (BTreeMap<ShardName, String>, Vec<Consequence>) {
    let old_specs: BTreeMap<ShardName, _> =
        before.shards.iter().map(|shard| (ShardName::of(&shard.spec), &shard.spec)).collect();
    let (mut restarts, mut reloads) = (BTreeMap::new(), Vec::new());
    for new in after.shards.iter().map(|shard| &shard.spec) {
        let name = ShardName::of(new);
        let Some(old) = old_specs.get(&name) else { continue };
        let can_reload = !migration::has_earlier_templates(ChildKind::MultiShard, &old.pods);
        let names: BTreeSet<&String> = old.parameters.keys().chain(new.parameters.keys()).collect();
        let mut names: Vec<_> =
            names.into_iter().filter(|it| old.parameters.get(*it) != new.parameters.get(*it)).collect();
        let restarts_for = |parameter: &String| !can_reload || needs_restart(parameter);
        let is_written = |parameter: &String| {
            clusters.iter().any(|MultigresCluster { spec, .. }| {
                spec.database(&new.database)
                    .is_some_and(|it| written_parameter(spec, &it.spec, parameter).is_some())
            })
        };
        names.sort_by_key(|parameter| (!restarts_for(parameter), !is_written(parameter)));
        let is_derived = names.first().is_some_and(|first| !is_written(first));
        let parameters = describe(&names, &old.parameters, &new.parameters);
        let rules = (old.pg_hba != new.pg_hba).then(|| "pgHba".to_owned());
        let restart = if can_reload && !names.first().is_some_and(|first| restarts_for(first)) {
            let reloaded: Vec<String> = parameters.into_iter().chain(rules).collect();
            if !reloaded.is_empty() {
                let line = format!("{name}: reloaded without a restart ({})", reloaded.join(", "));
                reloads.push((Disruption::Reloaded, line));
            }
            None
        } else {
            parameters.or(rules)
        };
        // A parameter that the operator derives is not the reason, but the field that it follows.
        let others = of_others(old, new);
        let why = if is_derived { others.or(restart) } else { restart.or(others) };
        restarts.extend(why.map(|why| (name, why)));
    }
    (restarts, reloads)
}

fn of_others(old: &MultiShardSpec, new: &MultiShardSpec) -> Option<String> {
    let [was, is] = [old, new].map(|shard| shard.backup.s3.as_ref().map(|s3| &s3.credentials_keys));
    let [old_tls, new_tls] =
        [old, new].map(|shard| shard.direct_access.as_ref().and_then(|it| it.tls.as_ref()));
    let of_pools = |differ: fn(&ShardPool, &ShardPool) -> bool| {
        old.pools.iter().any(|was| new.pools.iter().any(|is| was.name == is.name && differ(was, is)))
    };
    let [old_s3, new_s3] = [old, new].map(|shard| shard.backup.s3.as_ref());
    let of_bucket = |differ: fn(&S3Backup, &S3Backup) -> bool| {
        old_s3.zip(new_s3).is_some_and(|(was, is)| differ(was, is))
    };
    let settings = [
        ("instances", old.durability_policy.is_single() != new.durability_policy.is_single()),
        ("slotFailover", old.has_slot_failover() != new.has_slot_failover()),
        ("backup.s3", was.is_some() != is.is_some()),
        ("server of the backups", old.backup.is_served() != new.backup.is_served()),
        ("volume of the backups", old.backup.volume_name() != new.backup.volume_name()),
        ("encryptionKeySecretRef", old.backup.encryption_key() != new.backup.encryption_key()),
        ("compression", old.backup.compression != new.backup.compression),
        ("credentialsKeys", was.zip(is).is_some_and(|(was, is)| was != is)),
        ("backup.s3.endpoint", of_bucket(|was, is| was.endpoint != is.endpoint)),
        ("backup.s3.region", of_bucket(|was, is| was.region != is.region)),
        (
            "credentialsSecretRef",
            of_bucket(|was, is| was.credentials_secret_ref != is.credentials_secret_ref),
        ),
        ("backup.s3", old_s3 != new_s3),
        ("passwordSecretRef", old.password != new.password),
        ("tls", old_tls != new_tls),
        ("resources", of_pools(|was, is| was.postgres.resources != is.postgres.resources)),
        ("placement", of_pools(|was, is| was.placement != is.placement)),
        ("podLabels", of_pools(|was, is| was.pod_labels != is.pod_labels)),
        ("podAnnotations", of_pools(|was, is| was.pod_annotations != is.pod_annotations)),
        ("postgresExporter", old.postgres_exporter != new.postgres_exporter),
    ];
    settings.into_iter().find(|(_, differs)| *differs).map(|(field, _)| field.to_owned())
}

/// The first of some parameters, as `name old → new`, and the number of the others.
fn describe(names: &[&String], old: &StringMap, new: &StringMap) -> Option<String> {
    let (first, others) = names.split_first()?;
    let value = |parameters: &StringMap| {
        parameters.get(*first).map_or("default".into(), |value| shorten(value, MAX_VALUE).into_owned())
    };
    let more = if others.is_empty() { String::new() } else { format!(" and {} more", others.len()) };
    Some(format!("{first} {} → {}{more}", value(old), value(new)))
}
