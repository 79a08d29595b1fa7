//! Rules for cells, pools and shards.

#[cfg(test)]
mod tests;

use multigres_crds::kind::ChildKind;
use multigres_crds::resolve::{Origin, PoolSource, TableGroupSource, section_is_managed};
use multigres_crds::v1alpha1::{DatabaseImages, DurabilityPolicy, PoolType};

use crate::document::path::{FieldPath, Path};
use crate::engine::child::ChildSpec;
use crate::engine::findings::Reporter;
use crate::engine::rule::{ChildContext, ClusterContext, rule};
use crate::engine::view::{CELLS, Database};
use crate::knowledge::lookup::Known;
use crate::report::{Reason, quote};
use crate::rules::corrections::cannot_become_single;
use crate::rules::text::{alternatives, count, suggestion};

/// Maximum number of pools in the schema of a MultiShard.
const MAX_POOLS: usize = 20;

rule!(
    /// The names of cells, databases and table groups are unique, and so are those of the pools of a shard.
    C05 = cluster: pool_names_differ
);

fn pool_names_differ(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    for (database, group) in cx.new.groups() {
        // Comparing all pairs is faster than hashing, because there are so few pools.
        for (index, pool) in group.pools.iter().enumerate() {
            let same = |other: &&PoolSource<'_>| other.name == pool.name;
            let Some(first) = group.pools[..index].iter().find(same) else { continue };
            if ![first, pool].iter().all(|pool| cx.new.knows_name(database, pool)) {
                continue;
            }
            let name = quote(&pool.name);
            let message = if group.index.is_some() {
                format!("another pool of this shard is already called {name}; choose another name")
            } else {
                let advice = "merge the entries, or use tableGroups, where pools have names";
                format!("another entry already creates the pool {name}; {advice}")
            };
            report.error(database.name_path(pool), Reason::Duplicate, &pool.name, message);
        }
    }
}

rule!(
    /// A database uses exactly one form, `storage`, `pools` or `tableGroups`, and its shards have pools.
    C08 = cluster: one_form
);

fn one_form(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    cx.new.each_database(|path, database| {
        let spec = &database.template.spec;
        let path = path.field("spec");
        let (short, full) = (path.field("pools"), path.field("tableGroups"));
        for field in spec.short_fields().filter(|_| !database.groups.is_empty() && !spec.is_short()) {
            let message = "the database has pools too; remove this field, and write its value into them";
            report.error(&path.field(field), Reason::Forbidden, "", message);
        }
        match (spec.pools.is_empty(), spec.table_groups.is_empty()) {
            (false, false) => {
                let message = "pools is set too; keep pools for a single shard, or tableGroups for more";
                report.error(&full, Reason::Forbidden, "", message);
            }
            (true, true) if !spec.is_short() && cx.new.knows_pools(database) && cx.new.knows(&path.field("storage")) => {
                let message =
                    "the database has no instances; set storage, or use pools for a single shard, or tableGroups for more";
                report.error(&short, Reason::Required, "", message);
            }
            _ => {}
        }
    });
    cx.new.each_database(|path, database| {
        database.each_group(path, |path, group| {
            if group.shard_template.pools.is_empty() {
                let message = "the shards have no pools; name at least one of type replica";
                report.error(&path.field("shardTemplate.pools"), Reason::Required, "", message);
            }
        });
    });
}

rule!(
    /// A pool runs in a cell of this cluster.
    C09 = cluster: cells_of_pools
);

fn cells_of_pools(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let Some(cells) = cx.new.cell_names() else { return };
    let managed = section_is_managed(cx.new.spec(), ChildKind::MultiCell);
    let meta = &cx.new.cluster.metadata;
    let part = |part: &Option<String>| part.clone().unwrap_or_default();
    let standing = || cx.lookup.cells(&part(&meta.namespace), &part(&meta.name));
    let mut check = |path: &Path<'_>, cell: &str| {
        if cells.contains(cell) {
            return;
        }
        let name = quote(cell);
        if cell.is_empty() {
            let message = match cells.len() {
                0 => "the cluster has no cell; name one that a MultiCell provides".to_owned(),
                all => format!("the cluster has {all} cells; name {}", alternatives(cells.iter().copied())),
            };
            report.error(path, Reason::Required, cell, message);
        } else if managed {
            let hint = suggestion(cell, cells.iter().copied()).unwrap_or_else(|| {
                format!("add it to spec.cells.templates, or use {}", alternatives(cells.iter().copied()))
            });
            let message = format!("{name} is not a cell of this cluster; {hint}");
            report.error(path, Reason::NotFound, cell, message);
        } else if !matches!(standing(), Known::Yes(standing) if standing.contains(cell)) {
            report.warn(format!(
                "{name} is not a cell in spec.cells: its pools wait for a MultiCell of that name"
            ));
        }
    };
    cx.new.each_database(|path, database| {
        let spec = path.field("spec");
        let list = spec.field("pools");
        for (index, entry) in database.template.spec.pools.iter().enumerate() {
            check(&list.item(index, &entry.cell).field("cell"), &entry.cell);
        }
        database.each_full_pool(path, |path, pool| check(&path.field("cell"), &pool.cell));
        for pool in database.groups.iter().flat_map(|group| &group.pools).filter(|pool| pool.is_short()) {
            check(&spec.field("cells"), pool.cell);
        }
    });
}

rule!(
    /// Exactly one entry of `pools` has `primary`, and no entry is empty.
    C10 = cluster: one_primary
);

fn one_primary(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    cx.new.each_database(|path, database| {
        let entries = &database.template.spec.pools;
        let spec = path.field("spec");
        let list = spec.field("pools");
        let mut first: Option<usize> = None;
        let mut all_known = true;
        for (index, entry) in entries.iter().enumerate() {
            let path = list.item(index, &entry.cell);
            let primary = path.field("primary");
            all_known &= cx.new.knows(&primary);
            match (&entry.primary, &entry.replica, first) {
                (None, None, _) if cx.new.knows(&path.field("replica")) => {
                    let message = "the entry has no pool; set primary, replica or both";
                    report.error(&primary, Reason::Required, "", message);
                    // Do not report more errors if this entry may be the missing one.
                    all_known = false;
                }
                (Some(_), _, Some(first)) => {
                    let message = format!(
                        "pools[{first}] already has primary, and a shard can have only one; use replica here"
                    );
                    report.error(&primary, Reason::Forbidden, "", message);
                }
                (Some(_), _, None) => first = Some(index),
                _ => {}
            }
        }
        if let Some(entry) = entries.first().filter(|_| first.is_none() && all_known) {
            let message = "no entry has primary; set it for the cell where the primary should preferably run";
            report.error(&list.item(0, &entry.cell).field("primary"), Reason::Required, "", message);
        }
    });
}

rule!(
    /// A shard has as many primary-eligible instances, in as many cells, as its durability policy needs.
    C12 = cluster: enough_instances, child: enough_of_shard
);

fn enough_instances(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    cx.new.each_database(|path, database| {
        let policy = database.template.spec.policy();
        let policy_is_known = cx.new.knows(&path.field("spec.durabilityPolicy"));
        for group in database.groups.iter().filter(|group| policy_is_known && is_known(cx, database, group)) {
            let eligible = || group.pools.iter().filter(|pool| pool.type_ == PoolType::Replica);
            let Some(first) = eligible().next().or(group.pools.first()) else { continue };
            let instances = eligible().map(|pool| (pool.cell, pool.fields.replicas()));
            let is_fixed = || cannot_become_single(cx, &database.template.name);
            if let Some((field, found, message)) = shortage(policy, instances, is_fixed, first.is_short()) {
                let path = match field {
                    "cell" => database.cell_path(first),
                    "replicas" => database.count_path(first),
                    _ => database.pool_path(first).field(field),
                };
                report.error(path, Reason::Invalid, found, message);
            }
        }
    });
}

/// True if all values are known that determine how many instances can become primary, and in which cells.
pub(super) fn is_known(
    cx: &ClusterContext<'_>,
    database: &Database<'_>,
    group: &TableGroupSource<'_>,
) -> bool {
    cx.new.unknown().is_empty()
        || group.pools.iter().all(|pool| {
            let has_type = matches!(pool.origin, Origin::Pool { .. });
            (!has_type || cx.new.knows(database.pool_path(pool).field("type")))
                && cx.new.knows(database.cell_path(pool))
                && cx.new.knows(database.count_path(pool))
        })
}

fn enough_of_shard(cx: &ChildContext<'_>, report: &mut Reporter<'_>) {
    let ChildSpec::MultiShard(spec) = cx.new.spec else { return };
    let list = Path::new("spec.pools");
    let eligible = || spec.pools.iter().enumerate().filter(|(_, pool)| pool.type_ == PoolType::Replica);
    let Some((index, first)) = eligible().next().or(spec.pools.iter().enumerate().next()) else { return };
    if !cx.new.knows(&list) || !cx.new.knows(&Path::new("spec.durabilityPolicy")) {
        return;
    }
    let instances = eligible().map(|(_, pool)| (pool.cell.as_str(), pool.replicas));
    if let Some((field, found, message)) =
        shortage(spec.durability_policy, instances, || cx.old.is_some(), false)
    {
        report.error(&list.item(index, &first.name).field(field), Reason::Invalid, found, message);
    }
}

/// The shortage of instances for a durability policy: the responsible field, its value, and the message. `pools` has
/// the cell and the number of primary-eligible instances of each pool. `is_fixed` tells if the policy must stay.
fn shortage<'p>(
    policy: DurabilityPolicy,
    pools: impl Iterator<Item = (&'p str, i32)>,
    is_fixed: impl Fn() -> bool,
    is_short: bool,
) -> Option<(&'static str, String, String)> {
    let name = policy.as_str();
    let (mut pool_count, mut instances, mut first_cell, mut in_one_cell) = (0, 0_i32, None, true);
    for (cell, replicas) in pools {
        pool_count += 1;
        instances = instances.saturating_add(replicas);
        if replicas > 0 {
            in_one_cell &= *first_cell.get_or_insert(cell) == cell;
        }
    }
    if pool_count == 0 {
        let message = format!(
            "no instance of this shard can become primary, and {name} needs {} that can; add a pool of type replica",
            count(policy.copies(), "instance")
        );
        Some(("type", "none".to_owned(), message))
    } else if instances < policy.copies() {
        let field = if is_short { "instances" } else { "replicas" };
        let other = match instances {
            1 if is_fixed() => "restore the database to a new one with AT_LEAST_1",
            1 => "set durabilityPolicy to AT_LEAST_1",
            _ => "add a pool of type replica",
        };
        let message = format!(
            "{} can become primary in this shard, and {name} needs {}; raise {field}, or {other}",
            count(instances, "instance"),
            policy.copies()
        );
        Some(("replicas", instances.to_string(), message))
    } else if in_one_cell && !policy.is_met_in(1) {
        let advice = if is_short { "name another one" } else { "add a pool of type replica in another cell" };
        let message = format!(
            "all instances that can become primary are in one cell, and {name} needs 2 cells; {advice}"
        );
        Some(("cell", "1 cell".to_owned(), message))
    } else {
        None
    }
}

rule!(
    /// The pool in which the primary is preferred has 1 to 10 instances, and a shard has at most 20 pools; other bounds are in the schema.
    C15 = cluster: bounds, child: primary_of_shard
);

fn bounds(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    // An entry of the `pools` form can contain two pools.
    cx.new.each_database(|path, database| {
        let pools: usize =
            database.groups.iter().filter(|group| group.index.is_none()).map(|group| group.pools.len()).sum();
        if pools > MAX_POOLS {
            let message =
                format!("the entries have {pools} pools, but a shard has at most {MAX_POOLS}; remove some");
            report.error(&path.field("spec.pools"), Reason::TooMany, pools, message);
        }
    });
    for (database, pool) in cx.new.pools() {
        if pool.is_primary() {
            check_primary(|| database.count_path(pool), pool.fields.replicas(), report);
        }
    }
}

fn primary_of_shard(cx: &ChildContext<'_>, report: &mut Reporter<'_>) {
    let ChildSpec::MultiShard(spec) = cx.new.spec else { return };
    let list = Path::new("spec.pools");
    for (index, pool) in spec.pools.iter().enumerate().filter(|(_, pool)| pool.primary_preferred) {
        check_primary(
            || FieldPath::from(&list.item(index, &pool.name).field("replicas")),
            pool.replicas,
            report,
        );
    }
}

fn check_primary(path: impl FnOnce() -> FieldPath, replicas: i32, report: &mut Reporter<'_>) {
    if !(1..=10).contains(&replicas) {
        let message = format!("{replicas} is out of bounds where the primary is preferred; use 1 to 10");
        report.error(path(), Reason::Invalid, replicas, message);
    }
}

rule!(
    /// A cluster whose cells are managed has at least one cell.
    C17 = cluster: some_cell
);

fn some_cell(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let cells = &cx.new.spec().cells;
    if cells.templates.is_empty() && section_is_managed(cx.new.spec(), ChildKind::MultiCell) {
        let message = "the cluster has no cell; add at least one, for example \"name: us-east-1\"";
        report.error(&CELLS, Reason::Required, "", message);
    }
}

rule!(
    /// The pooler is spelled either `multiPooler` or `multipooler` in one place, not both.
    C18 = cluster: one_spelling
);

fn one_spelling(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let mut check = |path: &Path<'_>, both: bool| {
        if both {
            let message = "multiPooler is set too, and both mean the same; keep one of them";
            report.error(&path.field("multipooler"), Reason::Forbidden, "", message);
        }
    };
    let both_in = |images: &DatabaseImages| images.multi_pooler.is_some() && images.multipooler.is_some();
    let images = cx.new.spec().databases.as_ref().and_then(|databases| databases.images.as_ref());
    check(&Path::new("spec.databases.images"), images.is_some_and(both_in));
    cx.new.each_database(|path, database| {
        check(&path.field("spec.images"), database.template.spec.images.as_ref().is_some_and(both_in));
    });
    cx.new.each_written(|path, pool| check(path, pool.multi_pooler.is_some() && pool.multipooler.is_some()));
}
