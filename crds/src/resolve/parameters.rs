//! Resolves the parameters of PostgreSQL.

use super::default_values;
use super::libraries::{PRELOADED, implied_libraries};
use super::pools::{PoolFields, TableGroupSource};
use super::written_settings::{settings, sizing, written_parameter};
use crate::parameter::{canonical, find, integer};
use crate::quantity::Quantity;
use crate::v1alpha1::{
    DatabaseTemplateSpec, MultigresClusterSpec, ResourceRequirements, Sizing, StringMap, VolumeClaimTemplate,
};

/// One unit. Quantities are counted in billionths.
const UNIT: i128 = 1_000_000_000;
const MEBIBYTE: i128 = UNIT << 20;
/// The largest size in megabytes that PostgreSQL accepts for every parameter that is computed here.
const LARGEST: i128 = (2 << 20) - 1;

/// A parameter that must be at least as high on a standby as on its primary. It cannot be lowered once there is data.
#[derive(Clone, Copy, Debug)]
pub struct Limit {
    /// Name of the parameter.
    pub name: &'static str,
    /// Value of Multigres v0.1.0.
    default: i32,
    /// Value of `Sizing::Auto`. It does not depend on the size, so that smaller resources never lower it.
    sized: i32,
}

/// Maximum number of connections of an instance.
pub const MAX_CONNECTIONS: Limit = Limit { name: "max_connections", default: 60, sized: 200 };
/// Maximum number of standbys that follow an instance.
pub const MAX_WAL_SENDERS: Limit = Limit { name: "max_wal_senders", default: 5, sized: 10 };
/// Average number of locks of each connection.
pub const MAX_LOCKS: Limit = Limit { name: "max_locks_per_transaction", default: 64, sized: 64 };
/// All limits.
pub const LIMITS: [Limit; 5] = [
    MAX_CONNECTIONS,
    MAX_WAL_SENDERS,
    Limit { name: "max_worker_processes", default: 6, sized: 32 },
    Limit { name: "max_prepared_transactions", default: 0, sized: 0 },
    MAX_LOCKS,
];

impl Limit {
    /// The value in the resolved parameters of a shard.
    pub fn among(self, parameters: &StringMap) -> i32 {
        find(parameters, self.name).and_then(|(_, value)| integer(value)).unwrap_or(self.default)
    }

    /// The value in a database.
    pub fn of(self, spec: &MultigresClusterSpec, database: &DatabaseTemplateSpec) -> i32 {
        written_parameter(spec, database, self.name).and_then(integer).unwrap_or(
            match sizing(spec, database) {
                Sizing::Auto => self.sized,
                Sizing::None => self.default,
            },
        )
    }
}

/// The parameters of a shard: those of the sizing, of all databases and of its database. The later ones take precedence.
pub fn parameters(
    spec: &MultigresClusterSpec,
    database: &DatabaseTemplateSpec,
    group: &TableGroupSource<'_>,
) -> StringMap {
    let mut parameters = match sizing(spec, database) {
        Sizing::Auto => {
            let limits = [MAX_CONNECTIONS, MAX_LOCKS].map(|limit| limit.of(spec, database));
            sized(group, written_parameter(spec, database, "huge_pages"), limits)
        }
        // The slot of a slow standby must not fill the volume of the primary.
        Sizing::None if database.slot_failover == Some(true) => {
            let [.., (name, size)] = log_sizes(volumes(group));
            StringMap::from([(name.to_owned(), size)])
        }
        Sizing::None => StringMap::new(),
    };
    for written in settings(spec, database).into_iter().rev().flatten() {
        let listed = |(name, value): (&String, &String)| (canonical(name).into_owned(), value.clone());
        parameters.extend(written.parameters.iter().map(listed));
    }
    let implied = implied_libraries(spec, database, &group.pools);
    if !implied.is_empty() {
        let written = parameters.remove(PRELOADED).filter(|list| !list.trim().is_empty());
        let all: Vec<&str> = written.as_deref().into_iter().chain(implied).collect();
        parameters.insert(PRELOADED.to_owned(), all.join(", "));
    }
    parameters
}

/// The name of a parameter as PostgreSQL lists it. Its configuration file spells three of them differently, which works
/// because servers ignore the case.
pub fn listed_name(name: &str) -> &str {
    match name {
        "datestyle" => "DateStyle",
        "intervalstyle" => "IntervalStyle",
        "timezone" => "TimeZone",
        _ => name,
    }
}

/// Derives parameters from the smallest resources and the smallest volume of a shard, because any instance may
/// become the primary. The shared buffers take a quarter of the memory, and all connections together may sort in
/// another quarter. The buffers fill the huge pages, if these hold more or are demanded.
fn sized(group: &TableGroupSource<'_>, huge_pages: Option<&str>, limits: [i32; 2]) -> StringMap {
    let smallest = |amount: fn(&PoolFields<'_>) -> i128| {
        group.pools.iter().map(|pool| amount(&pool.fields)).min().unwrap_or_default()
    };
    let memory = smallest(|member| resource(member, "memory")) / MEBIBYTE;
    let processors = (smallest(|member| resource(member, "cpu")) + UNIT - 1) / UNIT;
    let pages = huge_pages_of(group.pools.iter().map(|pool| pool.fields.postgres.resources), huge_pages);
    let is_demanded = huge_pages.is_some_and(|value| !value.eq_ignore_ascii_case("try"));
    let in_pages = pages.map(|pages| i128::from(buffers_within(pages, limits)));
    let workers = processors.clamp(2, 32);
    let sized = [
        (
            "shared_buffers",
            megabytes(in_pages.filter(|size| is_demanded || *size > memory / 4).unwrap_or(memory / 4)),
        ),
        ("effective_cache_size", megabytes(memory * 3 / 4)),
        ("work_mem", megabytes(memory / 4 / i128::from(MAX_CONNECTIONS.sized))),
        ("maintenance_work_mem", megabytes((memory / 16).min(2048))),
        // With -1, PostgreSQL derives the size from the shared buffers.
        ("wal_buffers", "-1".to_owned()),
        ("max_parallel_workers", workers.to_string()),
        ("max_parallel_workers_per_gather", (workers / 2).to_string()),
        ("max_parallel_maintenance_workers", (workers / 2).to_string()),
        ("max_replication_slots", MAX_WAL_SENDERS.sized.to_string()),
    ];
    let limits = LIMITS.map(|limit| (limit.name, limit.sized.to_string()));
    let all = sized.into_iter().chain(limits).chain(log_sizes(volumes(group)));
    all.map(|(name, value)| (name.to_owned(), value)).collect()
}

/// The mebibytes of huge pages that each of some containers has, if the value of `huge_pages` lets PostgreSQL use them.
pub fn huge_pages_of<'a>(
    containers: impl Iterator<Item = Option<&'a ResourceRequirements>>,
    setting: Option<&str>,
) -> Option<i32> {
    let largest = |resources: Option<&ResourceRequirements>| {
        let pages = resources?.limits.iter().filter(|(name, _)| name.starts_with("hugepages-"));
        i32::try_from(pages.filter_map(|(_, amount)| positive(amount)).max()? / MEBIBYTE).ok()
    };
    let is_off = setting
        .is_some_and(|value| ["off", "false", "no", "0"].iter().any(|off| value.eq_ignore_ascii_case(off)));
    containers.map(largest).min().flatten().filter(|_| !is_off)
}

/// The mebibytes of shared buffers that fit into huge pages, beside their descriptors, the WAL buffers and the locks.
pub fn buffers_within(pages: i32, [connections, locks]: [i32; 2]) -> i32 {
    let of_sessions = i128::from(connections) * (50_000 + 350 * i128::from(locks)) / (1 << 20);
    i32::try_from(i128::from(pages - pages / 20 - 35) - of_sessions).unwrap_or_default().max(1)
}

fn volumes<'a>(group: &'a TableGroupSource<'_>) -> impl Iterator<Item = &'a VolumeClaimTemplate> {
    group.pools.iter().filter_map(|pool| pool.claim())
}

/// Sizes of the WAL, which takes less than a third of the smallest volume. When volumes grow, a server may keep its
/// sizes until it restarts for another reason.
pub fn log_sizes<'a>(volumes: impl Iterator<Item = &'a VolumeClaimTemplate>) -> [(&'static str, String); 4] {
    let sizes = volumes.filter_map(|volume| volume.resources.requests.storage.as_ref().and_then(positive));
    let storage = sizes.min().unwrap_or_default() / MEBIBYTE;
    let log = (storage / 5).clamp(64, 16 << 10);
    let kept = (storage / 10).clamp(16, 16 << 10);
    [
        ("max_wal_size", megabytes(log)),
        ("min_wal_size", megabytes((log / 4).max(32))),
        ("wal_keep_size", megabytes(kept)),
        ("max_slot_wal_keep_size", megabytes(kept)),
    ]
}

fn megabytes(amount: i128) -> String {
    format!("{}MB", amount.clamp(1, LARGEST))
}

/// Amount of a resource that PostgreSQL gets, in billionths: its limit, or else its request.
fn resource(member: &PoolFields<'_>, name: &str) -> i128 {
    let amount = |resources: &ResourceRequirements| {
        let amount = resources.limits.get(name).or_else(|| resources.requests.get(name));
        amount.and_then(positive)
    };
    let written = member.postgres.resources.and_then(amount);
    written.or_else(|| amount(&default_values::postgres_resources())).unwrap_or_default()
}

fn positive(quantity: &Quantity) -> Option<i128> {
    quantity.value().map(|value| value.0).filter(|value| *value > 0)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::v1alpha1::MultigresCluster;

    fn cluster(shared: &Value, own: &Value, pools: &Value) -> MultigresCluster {
        let database = json!({"name": "a", "spec": {"postgresql": own, "pools": pools}});
        serde_json::from_value(json!({
            "metadata": {"name": "c"},
            "spec": {
                "globalTopoServer": {"rootPath": "/m"}, "cells": {},
                "databases": {"postgresql": shared, "templates": [database]},
            },
        }))
        .unwrap()
    }

    /// A pool with these resources of PostgreSQL and a volume of this size.
    fn pool(resources: &Value, storage: &str) -> Value {
        let claim = json!({"resources": {"requests": {"storage": storage}}});
        json!({"cell": "a", "replica": {"postgres": {"resources": resources}, "dataVolumeClaimTemplate": claim}})
    }

    /// The parameters of the only shard.
    fn resolved(cluster: &MultigresCluster) -> StringMap {
        crate::resolve::shards(cluster).next().unwrap().spec.parameters
    }

    #[test]
    fn a_database_inherits_parameters_that_it_omits() {
        let pools = json!([pool(&json!({}), "10Gi")]);
        let shared = json!({"sizing": "None", "parameters": {"work_mem": "8MB", "jit": "off"}});
        for (shared, own, expected) in [
            (json!({"sizing": "None"}), json!({}), json!({})),
            (shared.clone(), json!(null), shared["parameters"].clone()),
            (shared, json!({"parameters": {"work_mem": "1GB"}}), json!({"work_mem": "1GB", "jit": "off"})),
            (
                json!({"sizing": "None", "parameters": {"timezone": "UTC"}}),
                json!({"parameters": {"TimeZone": "Europe/Berlin"}}),
                json!({"TimeZone": "Europe/Berlin"}),
            ),
        ] {
            let found = resolved(&cluster(&shared, &own, &pools));
            assert_eq!(serde_json::to_value(found).unwrap(), expected, "{shared} {own}");
        }
    }

    #[test]
    fn automatic_sizing_follows_the_smallest_instance() {
        let large = pool(&json!({"limits": {"memory": "64Gi", "cpu": "16"}}), "1Ti");
        let auto = json!({"parameters": {"max_wal_senders": "12"}});
        for (pools, expected) in [
            (
                json!([large]),
                [
                    ("shared_buffers", "16384MB"),
                    ("effective_cache_size", "49152MB"),
                    ("work_mem", "81MB"),
                    ("max_parallel_workers", "16"),
                    ("max_wal_size", "16384MB"),
                    ("wal_keep_size", "16384MB"),
                ],
            ),
            // Without resources, a pool has the default request.
            (
                json!([large, {"cell": "b", "replica": pool(&json!(null), "10Gi")["replica"]}]),
                [
                    ("shared_buffers", "128MB"),
                    ("effective_cache_size", "384MB"),
                    ("work_mem", "1MB"),
                    ("max_parallel_workers", "2"),
                    ("max_wal_size", "2048MB"),
                    ("wal_keep_size", "1024MB"),
                ],
            ),
        ] {
            let cluster = cluster(&auto, &json!(null), &pools);
            let parameters = resolved(&cluster);
            for (name, value) in
                expected.into_iter().chain([("max_connections", "200"), ("max_wal_senders", "12")])
            {
                assert_eq!(parameters[name], value, "{name}: {pools}");
            }
        }
    }

    /// Both ways to read a limit agree, whatever sets it.
    #[test]
    fn limits_are_the_same_for_a_database_and_its_shards() {
        for (shared, own) in [
            (json!(null), json!(null)),
            (json!({"sizing": "Auto"}), json!(null)),
            (json!({"sizing": "Auto"}), json!({"sizing": "None"})),
            (json!({"sizing": "Auto", "parameters": {"max_connections": "300"}}), json!({"sizing": "None"})),
            (
                json!({"parameters": {"max_connections": "300"}}),
                json!({"parameters": {"max_connections": "80"}}),
            ),
        ] {
            let cluster = cluster(&shared, &own, &json!([pool(&json!({}), "10Gi")]));
            let database = &cluster.spec.databases.as_ref().unwrap().templates[0].spec;
            let parameters = resolved(&cluster);
            for limit in LIMITS {
                let of_database = limit.of(&cluster.spec, database);
                assert_eq!(limit.among(&parameters), of_database, "{}: {shared} {own}", limit.name);
            }
        }
    }
}
