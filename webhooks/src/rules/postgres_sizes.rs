//! Rules for parameters of PostgreSQL that must fit the memory and the volumes of the instances.

use std::borrow::Cow;

use multigres_crds::parameter::find;
use multigres_crds::quantity::Quantity;
use multigres_crds::resolve::{
    MAX_CONNECTIONS, MAX_LOCKS, TableGroupSource, buffers_within, default_values, huge_pages_of, parameters,
    sizing, written_parameter,
};
use multigres_crds::v1alpha1::{Sizing, StringMap};

use crate::document::path::{FieldPath, Path};
use crate::engine::child::ChildSpec;
use crate::engine::findings::Reporter;
use crate::engine::rule::{ChildContext, ClusterContext, rule};
use crate::report::{Reason, quote};
use crate::rules::parameters::{OF_SHARD, SHARED, Server};
use crate::rules::text::table_group;

const SHARED_BUFFERS: &str = "shared_buffers";
const HUGE_PAGES: &str = "huge_pages";
/// Number of processes that vacuum at the same time.
const VACUUMS: f64 = 3.0;
/// Memory for each lock in mebibytes, which a server reserves when it starts.
const LOCK: f64 = 350.0 / 1_048_576.0;
/// Up to this number of connections, the advice is to lower their memory, not their number. Automatic sizing allows
/// as many.
const USUAL_CONNECTIONS: f64 = 200.0;
/// Usual maximum of the WAL with the parameters of Multigres, in mebibytes: `max_wal_size` and `wal_keep_size`.
const UNSIZED_LOG: f64 = 4096.0 + 1000.0;
/// A mebibyte in billionths of a byte, in which quantities are counted.
const MEBIBYTE: i128 = 1_000_000_000 << 20;

/// A shard whose parameters a user sets.
struct ShardSizes<'a> {
    /// Name for warnings.
    name: String,
    parameters: Cow<'a, StringMap>,
    /// Path of the shared buffers, if a user sets them.
    buffers: Option<FieldPath>,
    /// Path of `huge_pages`, if a user sets it.
    demand: Option<FieldPath>,
    /// The mebibytes of huge pages that PostgreSQL can use in each instance.
    pages: Option<i32>,
    /// The smallest memory limit of PostgreSQL.
    memory: Option<Amount<'a>>,
    /// Its smallest memory request.
    request: Option<Amount<'a>>,
    /// The smallest volume.
    storage: Option<Amount<'a>>,
}

/// An amount in mebibytes, and as it was written.
type Amount<'a> = (f64, &'a Quantity);

impl ShardSizes<'_> {
    /// The value of a parameter in mebibytes. `default` is the value that Multigres sets.
    fn size(&self, name: &str, default: f64) -> f64 {
        let written = find(&self.parameters, name);
        written.and_then(|(_, value)| Server::of(None).parameter(name)?.mebibytes(value)).unwrap_or(default)
    }
}

/// The smallest amount. Less than a mebibyte is a mistake that another rule reports.
fn smallest<'a>(amounts: impl Iterator<Item = &'a Quantity>) -> Option<Amount<'a>> {
    let sized = |amount: &'a Quantity| {
        let mebibytes = i32::try_from(amount.value()?.0 / MEBIBYTE).ok().filter(|amount| *amount > 0)?;
        Some((f64::from(mebibytes), amount))
    };
    amounts.filter_map(sized).min_by(|(one, _), (other, _)| one.total_cmp(other))
}

fn each_shard(cx: &ClusterContext<'_>, mut check: impl FnMut(&ShardSizes<'_>)) {
    let spec = cx.new.spec();
    let shared = spec.databases.as_ref().and_then(|databases| databases.postgresql.as_ref());
    cx.new.each_database(|path, database| {
        let template = &database.template.spec;
        let own = template.postgresql.as_ref();
        if [own, shared].into_iter().flatten().all(|settings| settings.parameters.is_empty()) {
            return;
        }
        let place = |name| {
            let own =
                own.and_then(|own| path_in(&path.field("spec.postgresql.parameters"), &own.parameters, name));
            own.or_else(|| path_in(&SHARED, &shared?.parameters, name))
        };
        let default = default_values::postgres_resources();
        for group in &database.groups {
            let resources = group.pools.iter().map(|pool| pool.fields.postgres.resources.unwrap_or(&default));
            let limits = resources.clone();
            check(&ShardSizes {
                name: table_group(&database.template.name, group.name),
                parameters: Cow::Owned(parameters(spec, template, group)),
                buffers: place(SHARED_BUFFERS),
                demand: place(HUGE_PAGES),
                pages: huge_pages_of(
                    resources.clone().map(Some),
                    written_parameter(spec, template, HUGE_PAGES),
                ),
                memory: smallest(limits.filter_map(|resources| resources.limits.get("memory"))),
                request: smallest(resources.filter_map(|resources| resources.requests.get("memory"))),
                storage: smallest_volume(group),
            });
        }
    });
}

/// Path of a parameter, if it is among these.
fn path_in(path: &Path<'_>, parameters: &StringMap, name: &str) -> Option<FieldPath> {
    find(parameters, name).map(|(name, _)| FieldPath::from(&path.key(name)))
}

fn smallest_volume<'a>(group: &'a TableGroupSource<'_>) -> Option<Amount<'a>> {
    let claims = group.pools.iter().filter_map(|pool| pool.claim());
    smallest(claims.filter_map(|claim| claim.resources.requests.storage.as_ref()))
}

fn of_child(cx: &ChildContext<'_>, check: impl FnOnce(&ShardSizes<'_>)) {
    let ChildSpec::MultiShard(shard) = cx.new.spec else { return };
    if shard.parameters.is_empty() {
        return;
    }
    let limits = shard.pools.iter().filter_map(|pool| pool.postgres.resources.limits.get("memory"));
    let claims = shard.pools.iter().map(|pool| &pool.data_volume_claim_template);
    let requests = shard.pools.iter().filter_map(|pool| pool.postgres.resources.requests.get("memory"));
    check(&ShardSizes {
        name: table_group(&shard.database, &shard.table_group),
        parameters: Cow::Borrowed(&shard.parameters),
        buffers: path_in(&OF_SHARD, &shard.parameters, SHARED_BUFFERS),
        demand: path_in(&OF_SHARD, &shard.parameters, HUGE_PAGES),
        pages: huge_pages_of(
            shard.pools.iter().map(|pool| Some(&pool.postgres.resources)),
            find(&shard.parameters, HUGE_PAGES).map(|(_, value)| value.as_str()),
        ),
        memory: smallest(limits),
        request: smallest(requests),
        storage: smallest(claims.filter_map(|claim| claim.resources.requests.storage.as_ref())),
    });
}

rule!(
    /// The shared buffers of PostgreSQL fit into its huge pages, or else into its memory limit. So should everything that all connections may need together, and the buffers should fit into the request.
    P05 = cluster: memory, child: memory_of_shard
);

fn memory(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    each_shard(cx, |shard| check_memory(shard, report));
}

fn memory_of_shard(cx: &ChildContext<'_>, report: &mut Reporter<'_>) {
    of_child(cx, |shard| check_memory(shard, report));
}

/// The mebibytes that the shared buffers take of the ordinary memory. Reports buffers that do not fit into the huge pages.
fn buffers_in_memory(shard: &ShardSizes<'_>, report: &mut Reporter<'_>) -> f64 {
    let buffers = shard.size(SHARED_BUFFERS, 64.0);
    let Some(pages) = shard.pages else { return buffers };
    let most =
        buffers_within(pages, [MAX_CONNECTIONS, MAX_LOCKS].map(|limit| limit.among(&shard.parameters)));
    let most = f64::from(most) - (shard.size("wal_buffers", 16.0) - 16.0).max(0.0);
    if buffers <= most && most > 1.0 {
        return 0.0;
    }
    let problem = format!("{pages}MB of huge pages hold at most {most}MB of shared_buffers, not {buffers}MB");
    let is_demanded =
        find(&shard.parameters, HUGE_PAGES).is_some_and(|(_, value)| !value.eq_ignore_ascii_case("try"));
    match shard.buffers.clone().or_else(|| shard.demand.clone()).filter(|_| is_demanded) {
        Some(path) => report.error(
            path,
            Reason::Invalid,
            buffers,
            format!("{problem}, so PostgreSQL cannot start; lower them, or add pages"),
        ),
        None => report.warn(format!("{}: {problem}; lower them, or add pages", shard.name)),
    }
    buffers
}

fn check_memory(shard: &ShardSizes<'_>, report: &mut Reporter<'_>) {
    let buffers = buffers_in_memory(shard, report);
    let exceed = |(memory, _): &Amount<'_>| buffers > *memory;
    if let Some((path, (_, request))) = shard.buffers.as_ref().zip(shard.request.filter(exceed))
        && !shard.memory.as_ref().is_some_and(exceed)
    {
        let message = format!(
            "{}: shared_buffers are {buffers}MB, but PostgreSQL requests {}: lower them, or request more",
            shard.name, request.0
        );
        report.warn_of(path, message);
    }
    let Some((limit, written)) = shard.memory else { return };
    if let Some(path) = shard.buffers.clone().filter(|_| buffers > limit) {
        let message = format!(
            "{buffers}MB are more than the memory limit {} of PostgreSQL; use a quarter of the limit, or raise it",
            quote(&written.0)
        );
        return report.error(path, Reason::Invalid, buffers, message);
    }
    let connections = f64::from(MAX_CONNECTIONS.among(&shard.parameters));
    let of_connections = if connections > USUAL_CONNECTIONS { MAX_CONNECTIONS.name } else { "work_mem" };
    let parts = [
        (of_connections, connections * shard.size("work_mem", 1.0)),
        (SHARED_BUFFERS, buffers),
        ("maintenance_work_mem", VACUUMS * shard.size("maintenance_work_mem", 16.0)),
        (MAX_LOCKS.name, connections * f64::from(MAX_LOCKS.among(&shard.parameters)) * LOCK),
    ];
    let needed: f64 = parts.iter().map(|(_, size)| size).sum();
    let largest = parts.into_iter().max_by(|(_, one), (_, other)| one.total_cmp(other));
    if let Some((largest, _)) = largest.filter(|_| needed > limit) {
        report.warn(format!(
            "{}: PostgreSQL may need {needed:.0}MB, but its memory limit is {}: lower {largest}",
            shard.name, written.0
        ));
    }
}

rule!(
    /// The WAL of PostgreSQL should take at most half of the smallest volume. If a volume is full, PostgreSQL stops.
    P06 = cluster: log, child: log_of_shard
);

fn log(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    each_shard(cx, |shard| check_log(shard, report));
    check_unsized_logs(cx, report);
}

/// Checks databases without any parameters. WAL then takes the same space on a volume of any size.
fn check_unsized_logs(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let spec = cx.new.spec();
    let shared = spec.databases.as_ref().and_then(|databases| databases.postgresql.as_ref());
    cx.new.each_database(|_, database| {
        let template = &database.template.spec;
        let mut settings = [template.postgresql.as_ref(), shared].into_iter().flatten();
        if sizing(spec, template) == Sizing::Auto || settings.any(|own| !own.parameters.is_empty()) {
            return;
        }
        for group in &database.groups {
            let volume = smallest_volume(group).filter(|(storage, _)| *storage < UNSIZED_LOG);
            if let Some((_, written)) = volume {
                report.warn(format!(
                    "{}: WAL may take {UNSIZED_LOG}MB of a volume of {}: set postgresql.sizing to Auto",
                    table_group(&database.template.name, group.name),
                    written.0
                ));
            }
        }
    });
}

fn log_of_shard(cx: &ChildContext<'_>, report: &mut Reporter<'_>) {
    of_child(cx, |shard| check_log(shard, report));
}

fn check_log(shard: &ShardSizes<'_>, report: &mut Reporter<'_>) {
    let Some((storage, written)) = shard.storage else { return };
    let (name, slots) = (&shard.name, shard.size("max_slot_wal_keep_size", 4096.0));
    let log = shard.size("max_wal_size", 4096.0) + slots.max(shard.size("wal_keep_size", 1000.0));
    if slots < 0.0 {
        report.warn(format!(
            "{name}: an unused replication slot can fill the volume: limit max_slot_wal_keep_size"
        ));
    } else if log * 2.0 > storage {
        report.warn(format!(
            "{name}: WAL may take {log:.0}MB of a volume of {}: lower max_wal_size or max_slot_wal_keep_size",
            written.0
        ));
    }
}

#[cfg(test)]
mod tests {
    use multigres_crds::resolve::shards;
    use multigres_crds::v1alpha1::MultigresCluster;
    use serde_json::{Value, json};

    use super::Server;
    use crate::engine::testing::create;
    use crate::testing::{Edit, SHORT, edit, edited, small, volume};

    /// Parameters of the short database, and the memory limit of its instances.
    fn with(parameters: &Value, limit: &str) -> Vec<Edit> {
        let resources = json!({"resources": {"limits": {"memory": limit}}});
        vec![
            edit(SHORT, "/spec/postgresql", json!({"sizing": "Auto", "parameters": parameters})),
            edit(SHORT, "/spec/pools/0/primary/postgres", resources),
        ]
    }

    /// No rule checks the sizes that a user did not write.
    #[test]
    fn automatic_sizes_are_valid_for_any_resources() {
        for amount in ["1", "128974848m", "1e9", "100Mi", "1.5Gi", "32Ti", "8Ei"] {
            let postgres = json!({"resources": {"limits": {"memory": amount, "cpu": amount}}});
            let primary = json!({"postgres": postgres, "dataVolumeClaimTemplate": volume(amount)});
            let edits = [
                edit(SHORT, "/spec/postgresql", json!({"sizing": "Auto"})),
                edit(SHORT, "/spec/pools", json!([{"cell": "a", "primary": primary}])),
            ];
            let cluster: MultigresCluster = serde_json::from_value(edited(small(), &edits)).unwrap();
            let parameters = shards(&cluster).next().unwrap().spec.parameters;
            assert!(!parameters.is_empty());
            for (name, value) in &parameters {
                for major in [15, 16, 17, 18] {
                    let problem = Server::of(Some(major)).parameter(name).unwrap().problem(value);
                    assert_eq!(problem, None, "{name} = {value} for {amount}");
                }
            }
        }
    }

    #[test]
    fn shared_buffers_must_fit_into_memory() {
        let path = "spec.databases.templates[0].spec.postgresql.parameters[shared_buffers]";
        create(
            "P05",
            &[
                (with(&json!({}), "1Gi"), &[]),
                (with(&json!({"shared_buffers": "512MB"}), "1Gi"), &[]),
                (with(&json!({"shared_buffers": "2GB"}), "1Gi"), &[&format!("Invalid {path}")]),
                // Another rule refuses this limit.
                (
                    with(&json!({"shared_buffers": "2GB"}), "1m"),
                    &[
                        "\"short\": shared_buffers are 2048MB, but PostgreSQL requests 512Mi: lower them, or request more",
                    ],
                ),
                (
                    with(&json!({"work_mem": "64MB"}), "1Gi"),
                    &["\"short\": PostgreSQL may need 13028MB, but its memory limit is 1Gi: lower work_mem"],
                ),
                (
                    with(&json!({"max_connections": "5000"}), "1Gi"),
                    &[
                        "\"short\": PostgreSQL may need 5331MB, but its memory limit is 1Gi: lower max_connections",
                    ],
                ),
                (
                    with(&json!({"max_locks_per_transaction": "10000", "max_connections": "1000"}), "2Gi"),
                    &[
                        "\"short\": PostgreSQL may need 4562MB, but its memory limit is 2Gi: lower max_locks_per_transaction",
                    ],
                ),
                (
                    with(&json!({"maintenance_work_mem": "1GB"}), "1Gi"),
                    &[
                        "\"short\": PostgreSQL may need 3404MB, but its memory limit is 1Gi: lower maintenance_work_mem",
                    ],
                ),
                (
                    vec![edit(SHORT, "/spec/postgresql", json!({"parameters": {"shared_buffers": "1TB"}}))],
                    &[
                        "\"short\": shared_buffers are 1048576MB, but PostgreSQL requests 512Mi: lower them, or request more",
                    ],
                ),
            ],
        );
    }

    #[test]
    fn wal_must_fit_into_the_volume() {
        let small_volume =
            || vec![edit(SHORT, "/spec/pools/0/primary/dataVolumeClaimTemplate", volume("2Gi"))];
        create(
            "P06",
            &[
                (with(&json!({}), "1Gi"), &[]),
                (with(&json!({"work_mem": "1MB"}), "1Gi"), &[]),
                ([with(&json!({}), "1Gi"), small_volume()].concat(), &[]),
                (
                    [small_volume(), vec![edit(SHORT, "/spec/postgresql", json!({"sizing": "None"}))]]
                        .concat(),
                    &["\"short\": WAL may take 5096MB of a volume of 2Gi: set postgresql.sizing to Auto"],
                ),
                (
                    with(&json!({"max_wal_size": "8GB"}), "1Gi"),
                    &[
                        "\"short\": WAL may take 9216MB of a volume of 10Gi: lower max_wal_size or max_slot_wal_keep_size",
                    ],
                ),
                (
                    with(&json!({"max_slot_wal_keep_size": "-1"}), "1Gi"),
                    &[
                        "\"short\": an unused replication slot can fill the volume: limit max_slot_wal_keep_size",
                    ],
                ),
            ],
        );
    }
}
