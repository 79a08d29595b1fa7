//! Rules that compare volumes with the existing StorageClasses and claims.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use multigres_crds::defaults;
use multigres_crds::labels::{self, Labels};
use multigres_crds::resolve::{TableGroupSource, backup_location, etcd_tls, pool_placement};
use multigres_crds::v1alpha1::{AccessMode, StringMap, VolumeClaimTemplate};

use crate::document::path::Path;
use crate::engine::child::ChildSpec;
use crate::engine::findings::Reporter;
use crate::engine::rule::{ChildContext, ClusterContext, rule};
use crate::engine::view::{CELLS, View};
use crate::knowledge::lookup::{Claim, Known, StorageClass};
use crate::report::{Reason, quote};
use crate::rules::text::{count, table_group};
use crate::rules::volumes::{
    Volume, Volumes, each_added_volume, each_kept_volume, manages_databases, manages_topology,
};

const ETCD_REPLICAS: Path<'static> = Path::new("spec.globalTopoServer.managedSpec.replicas");
const REPLICAS: Path<'static> = Path::new("spec.replicas");
const INTERNAL_TLS: Path<'static> = Path::new("spec.tls.internal");
const INTERNAL_TLS_SECRET: Path<'static> = Path::new("spec.pods.internalTlsSecretRef");

rule!(
    /// A volume needs a StorageClass that exists, and grows only if the class allows expansion.
    W13 = cluster: classes
);

fn classes(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let Known::Yes(known) = cx.lookup.storage_classes() else { return };
    let class_of = |volume: Volume<'_>| match &volume.claim.storage_class_name {
        Some(name) => known.iter().find(|class| class.name == *name),
        None => known.iter().find(|class| class.default),
    };
    let mut missing: BTreeMap<Option<&str>, usize> = BTreeMap::new();
    cx.new.each_volume(&mut |_, volume| {
        // An empty name requests a volume without a class, which an administrator creates.
        let is_static = volume.claim.storage_class_name.as_deref() == Some("");
        if class_of(volume).is_none() && !is_static {
            *missing.entry(volume.claim.storage_class_name.as_deref()).or_default() += 1;
        }
    });
    for (name, uses) in missing {
        let uses = count(i64::try_from(uses).unwrap_or(i64::MAX), "volume template");
        report.warn(match name {
            Some(name) => {
                format!("StorageClass {} does not exist: pods wait until you create it ({uses})", quote(name))
            }
            None => format!("no default StorageClass exists: pods wait until you create one ({uses})"),
        });
    }
    let mut growing: Vec<&StorageClass> = Vec::new();
    each_kept_volume(cx, |kept| {
        let size = |volume: Volume<'_>| volume.claim.resources.requests.storage.as_ref()?.value();
        growing.extend(class_of(kept.new).filter(|_| size(kept.new) > size(kept.old)));
    });
    cx.new.each_volume(&mut |_, volume| {
        growing.extend(class_of(volume).filter(|_| volume.claim.grow_up_to.is_some()));
    });
    for class in known.iter().filter(|class| !class.expandable && growing.contains(class)) {
        report.warn(format!(
            "StorageClass {} does not allow expansion: its volumes do not grow; set allowVolumeExpansion",
            quote(&class.name)
        ));
    }
}

rule!(
    /// A new cluster or database with the name of an earlier one uses its retained volumes and their data; so does its etcd.
    W14 = cluster: retained_data
);

fn retained_data(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let meta = &cx.new.cluster.metadata;
    let (Some(namespace), Some(cluster)) = (&meta.namespace, &meta.name) else { return };
    // Most clusters have no earlier claims, so do not look up each volume.
    let of_cluster = StringMap::from([(labels::CLUSTER.to_owned(), cluster.clone())]);
    if retained(cx.lookup.claims(namespace, &of_cluster)).is_empty() {
        return;
    }
    let mut tell = |what: &str, claims: &[Claim]| {
        if let Some(first) = claims.iter().map(|claim| claim.name.as_str()).min() {
            let volumes = count(i64::try_from(claims.len()).unwrap_or(i64::MAX), "volume");
            report.warn(format!(
                "{what} will reuse retained data; to start empty, delete {volumes}, such as {}",
                quote(first)
            ));
        }
    };
    let before = cx.old.as_ref().map_or_default(View::database_names);
    let names = if manages_databases(&cx.new) { cx.new.database_names() } else { BTreeSet::new() };
    for name in names.difference(&before) {
        let mut of_database = of_cluster.clone();
        of_database.insert(labels::DATABASE.to_owned(), (*name).clone());
        tell(&format!("database {}", quote(name)), &retained(cx.lookup.claims(namespace, &of_database)));
    }
    let mut differences = Vec::new();
    each_added_volume(cx, |volume| {
        let claims = retained(volume.claims(cx.lookup, namespace, cluster));
        if volume.database().is_none() {
            let of_cell = volume.cell().map_or_default(|cell| format!(" of cell {}", quote(cell)));
            tell(&format!("etcd{of_cell}"), &claims);
        }
        differences.extend(claims.iter().find_map(|claim| difference(volume.claim, claim)));
    });
    for difference in differences {
        report.warn(difference);
    }
}

/// The claims that a new part would use. Pods wait until those that are being deleted are gone.
fn retained(claims: Known<Vec<Claim>>) -> Vec<Claim> {
    claims.or_empty().into_iter().filter(|claim| !claim.deleting).collect()
}

/// A difference between a requested and an existing volume that will remain.
fn difference(wanted: &VolumeClaimTemplate, there: &Claim) -> Option<String> {
    let name = &there.name;
    let class =
        wanted.storage_class_name.as_ref().filter(|class| there.storage_class.as_ref() != Some(class));
    if let Some(class) = class {
        let is = there.storage_class.as_deref().unwrap_or_default();
        return Some(format!("volume {} keeps its class {}, not {}", quote(name), quote(is), quote(class)));
    }
    let (is, asked) = (there.capacity.as_ref()?, wanted.resources.requests.storage.as_ref()?);
    (is.value()? > asked.value()?)
        .then(|| format!("volume {} keeps its size {}, not {}", quote(name), is.0, asked.0))
}

rule!(
    /// If an earlier etcd left volumes, the new one needs as many members, and TLS if that had it, because the volumes
    /// store the URLs of all members.
    C25 = cluster: volumes_of_etcd, child: volumes_of_etcd_of_child
);

fn volumes_of_etcd(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let meta = &cx.new.cluster.metadata;
    let (Some(namespace), Some(cluster)) = (&meta.namespace, &meta.name) else { return };
    let mut check = |path: &Path<'_>, cell: Option<&str>, replicas: i32| {
        let claims = retained(cx.lookup.claims(namespace, &Labels::of_etcd(cluster, cell).selector()));
        check_members(path, replicas, &claims, report);
        if etcd_tls(cx.new.cluster).is_none() {
            check_tls(&INTERNAL_TLS, false, &claims, report);
        }
    };
    if manages_topology(&cx.new) && !cx.old.as_ref().is_some_and(manages_topology) {
        let spec = cx.new.spec().global_topo_server.managed_spec.as_ref();
        check(&ETCD_REPLICAS, None, spec.and_then(|spec| spec.replicas).unwrap_or(defaults::ETCD_REPLICAS));
    }
    for etcd in cx.new.cell_etcds() {
        let (name, cell) = (&etcd.cell.name, CELLS.item(etcd.index, &etcd.cell.name));
        if cx.old.as_ref().is_none_or(|old| old.cell_etcd(name).is_none()) {
            check(&cell.field("spec.topoServer.managedSpec.replicas"), Some(name), etcd.replicas);
        }
    }
}

fn volumes_of_etcd_of_child(cx: &ChildContext<'_>, report: &mut Reporter<'_>) {
    let ChildSpec::TopoServer(server) = cx.new.spec else { return };
    if cx.old.is_none() {
        let claims = retained(cx.lookup.claims(cx.new.namespace, &server.labels().selector()));
        check_members(&REPLICAS, server.replicas, &claims, report);
        let has_tls = server.demanded_certificate().is_some();
        check_tls(&INTERNAL_TLS_SECRET, has_tls, &claims, report);
    }
}

fn names(claims: &[Claim]) -> String {
    let mut names: Vec<&str> = claims.iter().map(|claim| claim.name.as_str()).collect();
    names.sort_unstable();
    names.join(", ")
}

fn check_tls(path: &Path<'_>, is_on: bool, claims: &[Claim], report: &mut Reporter<'_>) {
    let was_on = claims.iter().any(|claim| claim.internal_tls);
    if claims.is_empty() || is_on == was_on {
        return;
    }
    let (before, step) = if was_on { ("with", "turn TLS on") } else { ("without", "set acceptsPlainText") };
    let names = names(claims);
    let message = format!(
        "an earlier etcd {before} TLS left volumes ({names}), which store its URLs; {step}, or delete these volumes \
         to start with an empty topology"
    );
    report.error(path, Reason::Forbidden, is_on, message);
}

fn check_members(path: &Path<'_>, replicas: i32, claims: &[Claim], report: &mut Reporter<'_>) {
    let Some(members) = members_before(claims).filter(|members| *members != replicas) else { return };
    let names = names(claims);
    let before = count(i64::from(members), "member");
    let message = format!(
        "an earlier etcd left the volumes of {before} ({names}), and {replicas} members cannot start on them; use {members}, \
         or delete these volumes to start with an empty topology"
    );
    report.error(path, Reason::Forbidden, replicas, message);
}

/// Number of members of the earlier etcd, from the highest ordinal of its claims. It is always odd.
fn members_before(claims: &[Claim]) -> Option<i32> {
    let ordinal = |claim: &Claim| claim.name.rsplit_once('-')?.1.parse::<i32>().ok();
    let highest = claims.iter().filter_map(ordinal).filter(|ordinal| (0..7).contains(ordinal)).max()?;
    Some(highest + 1 + highest % 2)
}

rule!(
    /// A backup volume that one node can mount keeps all instances of its shard there, so writes stop with that node.
    W15 = cluster: unshared_backups
);

fn unshared_backups(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    if !manages_databases(&cx.new) {
        return;
    }
    for database in &cx.new.databases {
        let Some(filesystem) = &backup_location(cx.new.spec(), &database.template.spec).filesystem else {
            continue;
        };
        // A volume for a single pod is refused by another rule.
        let is_other =
            |mode: &AccessMode| matches!(mode, AccessMode::ReadWriteMany | AccessMode::ReadWriteOncePod);
        if filesystem.server == Some(true)
            || filesystem.volume_claim_template.access_modes.iter().any(is_other)
        {
            continue;
        }
        for group in &database.groups {
            let instances = group.instances();
            if instances < 2 {
                continue;
            }
            let zones: Vec<String> = zones(&cx.new, group).iter().map(|zone| quote(zone)).collect();
            let name = table_group(&database.template.name, group.name);
            let problem = if zones.len() > 1 {
                format!("one node has the volume, but pods run in zones {}", zones.join(" and "))
            } else {
                format!("all {instances} instances share a node, and fail with it")
            };
            // Names of zones may be long, so the advice is first.
            report.warn(format!("use [\"ReadWriteMany\"] for backups of {name}: {problem}"));
        }
    }
}

/// The zones in which the instances of a shard must run.
fn zones(view: &View<'_>, group: &TableGroupSource<'_>) -> BTreeSet<String> {
    let pools = group.pools.iter().filter(|pool| pool.fields.replicas() > 0);
    let placements = pools.filter_map(|pool| pool_placement(view.spec(), pool));
    placements.filter_map(|placement| placement.zone).collect()
}
