//! The clusters that cannot get today's pods by themselves, and the step that each of them needs.

use super::{format_of, is_earlier};
use crate::v1alpha1::{AccessMode, MultiShard, MultiShardSpec, MultigresClusterSpec};

/// The first format whose instances verify the certificate of a bucket, and share the node of a `ReadWriteOnce` volume.
const STRICT_BACKUPS: i32 = 6;
/// The first format whose instances let the superuser of the poolers in through their socket, without a password.
const TRUSTED_SOCKET: i32 = 7;

/// True if an earlier release has put several databases behind the same gateways, and no person has chosen the one that
/// keeps them.
pub fn shares_gateways(spec: &MultigresClusterSpec, running: &[MultiShard]) -> bool {
    let is_behind_them = |shard: &&MultiShard| {
        is_earlier(&shard.spec.pods) && !shard.spec.unit && shard.spec.names().is_default()
    };
    spec.databases.as_ref().is_some_and(|databases| databases.default_database.is_none())
        && running.iter().filter(is_behind_them).count() > 1
}

/// The step for [`shares_gateways`].
pub const CHOOSE_DATABASE: &str = "several databases share the gateways. Set spec.databases.defaultDatabase to the one \
                                   that keeps them. Each other database then stops for about a minute";

/// The step without which today's pods could not use the backups of a shard. `nodes` is the number of nodes on which its
/// instances run.
pub fn step_for_backups(running: &MultiShardSpec, wanted: &MultiShardSpec, nodes: usize) -> Option<String> {
    if format_of(&running.pods) >= STRICT_BACKUPS {
        return None;
    }
    let (database, backup) = (&wanted.database, &wanted.backup);
    if let Some(s3) = &backup.s3 {
        let endpoint = s3.endpoint.as_ref().filter(|endpoint| !endpoint.starts_with("http://"))?;
        return (s3.ca_secret_ref.is_none() && s3.insecure_skip_verify.is_none()).then(|| {
            format!(
                "the new pods of database {database:?} verify the certificate of {endpoint}. Set backup.s3.caSecretRef \
                 if its CA is private, or else backup.s3.insecureSkipVerify: false"
            )
        });
    }
    let modes = &backup.filesystem.as_ref()?.volume_claim_template.access_modes;
    (nodes > 1 && !backup.is_served() && !modes.contains(&AccessMode::ReadWriteMany)).then(|| {
        format!(
            "the instances of database {database:?} run on {nodes} nodes, but only one node may mount their backup \
             volume. Set backup.filesystem.server: true"
        )
    })
}

/// A query for the roles that today's pods would give the rights of a superuser. None if a shard has such pods already.
pub fn privileged_roles(running: &MultiShardSpec) -> Option<&'static str> {
    (format_of(&running.pods) < TRUSTED_SOCKET).then_some(include_str!("privileged_roles.sql"))
}

/// The step for the answer to [`privileged_roles`].
pub fn step_for_roles(database: &str, roles: &str) -> String {
    format!(
        "the new pods would give the rights of a superuser to these roles of database {database:?}: {roles}. Revoke \
         dblink_connect_u from them, and drop password_required from their user mappings"
    )
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, from_value, json};

    use super::*;
    use crate::resolve;
    use crate::v1alpha1::MultigresCluster;

    fn cluster(spec: &Value) -> MultigresCluster {
        from_value(json!({"metadata": {"name": "c", "namespace": "ns"}, "spec": spec})).unwrap()
    }

    fn database(name: &str) -> Value {
        json!({"name": name, "spec": {"storage": "1Gi"}})
    }

    #[test]
    fn only_backups_that_new_pods_could_not_use_need_a_step() {
        let s3 = |more: Value| {
            let mut s3 = json!({"bucket": "b", "region": "r", "endpoint": "https://s3.test"});
            s3.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
            json!({"s3": s3})
        };
        let volume = |mode: &str, server: bool| {
            let claim = json!({"accessModes": [mode], "resources": {"requests": {"storage": "9Gi"}}});
            json!({"filesystem": {"volumeClaimTemplate": claim, "server": server}})
        };
        for (backup, format, nodes, expected) in [
            (s3(json!({})), 5, 1, Some("caSecretRef")),
            (s3(json!({})), 6, 1, None),
            (s3(json!({"caSecretRef": {"name": "ca"}})), 1, 1, None),
            (s3(json!({"insecureSkipVerify": false})), 1, 1, None),
            (s3(json!({"endpoint": "http://s3.test"})), 1, 1, None),
            (s3(json!({"endpoint": null})), 1, 1, None),
            (volume("ReadWriteOnce", false), 5, 2, Some("server: true")),
            (volume("ReadWriteOnce", false), 5, 1, None),
            (volume("ReadWriteOnce", false), 6, 2, None),
            (volume("ReadWriteOnce", true), 1, 3, None),
            (volume("ReadWriteMany", false), 1, 3, None),
        ] {
            let cluster = cluster(&json!({"backup": backup, "databases": {"templates": [database("a")]}}));
            let wanted = resolve::shards(&cluster).next().unwrap().spec;
            let mut running = wanted.clone();
            running.pods.workload_revision = Some(format);
            let step = step_for_backups(&running, &wanted, nodes);
            assert_eq!(step.is_some(), expected.is_some(), "{backup} {format} {nodes}: {step:?}");
            assert!(step.zip(expected).is_none_or(|(step, part)| step.contains(part)));
        }
    }

    #[test]
    fn gateways_are_shared_until_a_person_chooses_their_database() {
        let mut cluster = cluster(&json!({"databases": {"templates": [database("a"), database("b")]}}));
        let mut running: Vec<MultiShard> = resolve::shards(&cluster).collect();
        assert!(!shares_gateways(&cluster.spec, &running));
        for shard in &mut running {
            (shard.spec.unit, shard.spec.pods.workload_revision) = (false, None);
        }
        assert!(shares_gateways(&cluster.spec, &running));
        assert!(!shares_gateways(&cluster.spec, &running[..1]));
        cluster.spec.databases.as_mut().unwrap().default_database = Some("b".to_owned());
        assert!(!shares_gateways(&cluster.spec, &running));
    }
}
