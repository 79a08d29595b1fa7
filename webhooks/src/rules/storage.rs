//! Rules that compare volumes with the existing StorageClasses and claims.

use std::collections::{BTreeMap, BTreeSet};

use multigres_crds::defaults;
use multigres_crds::labels::{self, Component, Labels};
use multigres_crds::resolve::{TableGroupSource, backup_location, internal_tls, pool_placement};
use multigres_crds::v1alpha1::{AccessMode, StringMap, VolumeClaimTemplate};

use crate::document::path::Path;
use crate::engine::child::ChildSpec;
use crate::engine::findings::Reporter;
use crate::engine::rule::{ChildContext, ClusterContext, rule};
use crate::engine::view::View;
use crate::knowledge::lookup::{Claim, Known, Lookup, StorageClass};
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
    each_kept_volume(cx, |kept| {
        let size = |volume: Volume<'_>| volume.claim.resources.requests.storage.as_ref()?.value();
        let fixed: Option<&StorageClass> = class_of(kept.new).filter(|class| !class.expandable);
        if let Some(class) = fixed.filter(|_| size(kept.new) > size(kept.old)) {
            report.warn(format!(
                "StorageClass {} does not allow expansion: its volumes do not grow; set allowVolumeExpansion",
                quote(&class.name)
            ));
        }
    });
}

rule!(
    /// A new cluster or database with the name of an earlier one uses its retained volumes and their data; so does its etcd.
    W14 = cluster: retained_data
);

fn retained_data(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let meta = &cx.new.cluster.metadata;
    let (Some(namespace), Some(cluster)) = (&meta.namespace, &meta.name) else { return };
    let labels_of = |labels: &[(&str, &String)]| -> StringMap {
        labels.iter().map(|(key, value)| ((*key).to_owned(), (*value).clone())).collect()
    };
    // Most clusters have no earlier claims, so do not look up each volume.
    match cx.lookup.claims(namespace, &labels_of(&[(labels::CLUSTER, cluster)])) {
        Known::Yes(claims) if !claims.is_empty() => {}
        _ => return,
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
    let before = cx.old.as_ref().map(View::database_names).unwrap_or_default();
    let names = if manages_databases(&cx.new) { cx.new.database_names() } else { BTreeSet::new() };
    for name in names.difference(&before) {
        let labels = labels_of(&[(labels::CLUSTER, cluster), (labels::DATABASE, name)]);
        if let Known::Yes(claims) = cx.lookup.claims(namespace, &labels) {
            tell(&format!("database {}", quote(name)), &claims);
        }
    }
    let mut differences = Vec::new();
    each_added_volume(cx, |volume| {
        let Known::Yes(claims) = volume.claims(cx.lookup, namespace, cluster) else { return };
        if volume.database().is_none() {
            tell("etcd", &claims);
        }
        differences.extend(claims.iter().find_map(|claim| difference(volume.claim, claim)));
    });
    for difference in differences {
        report.warn(difference);
    }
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
    /// If an earlier etcd left volumes, the new one needs as many members and the same `tls.internal`, because the volumes
    /// store the URLs of all members.
    C25 = cluster: volumes_of_etcd, child: volumes_of_etcd_of_child
);

fn volumes_of_etcd(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    if !manages_topology(&cx.new) || cx.old.as_ref().is_some_and(manages_topology) {
        return;
    }
    let meta = &cx.new.cluster.metadata;
    let (Some(namespace), Some(cluster)) = (&meta.namespace, &meta.name) else { return };
    let claims = claims_of_etcd(cx.lookup, namespace, cluster);
    let spec = cx.new.spec().global_topo_server.managed_spec.as_ref();
    let replicas = spec.and_then(|spec| spec.replicas).unwrap_or(defaults::ETCD_REPLICAS);
    check_members(&ETCD_REPLICAS, replicas, &claims, report);
    check_tls(&INTERNAL_TLS, internal_tls(cx.new.cluster).is_some(), &claims, report);
}

fn volumes_of_etcd_of_child(cx: &ChildContext<'_>, report: &mut Reporter<'_>) {
    let ChildSpec::TopoServer(server) = cx.new.spec else { return };
    if cx.old.is_none() {
        let claims = claims_of_etcd(cx.lookup, cx.new.namespace, &server.cluster);
        check_members(&REPLICAS, server.replicas, &claims, report);
        let has_tls = server.pods.internal_tls_secret_ref.is_some();
        check_tls(&INTERNAL_TLS_SECRET, has_tls, &claims, report);
    }
}

/// The claims of a cluster's etcd. Empty if they are unknown.
fn claims_of_etcd(lookup: &dyn Lookup, namespace: &str, cluster: &str) -> Vec<Claim> {
    match lookup.claims(namespace, &Labels::new(cluster, Component::Etcd).selector()) {
        Known::Yes(claims) => claims,
        Known::NotYet => Vec::new(),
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
    let (before, switch) = if was_on { ("with", "on") } else { ("without", "off") };
    let names = names(claims);
    let message = format!(
        "an earlier etcd {before} TLS left volumes ({names}), which store its URLs; turn TLS {switch}, or delete these volumes \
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
    /// A backup volume that one node can mount keeps all instances of its shard on that node.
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
        if filesystem.volume_claim_template.access_modes.iter().any(is_other) {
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
                format!("one node has the volume, so all {instances} instances must run there")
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

#[cfg(test)]
mod tests {
    use multigres_crds::v1alpha1::TopoServer;
    use serde_json::{Value, json};

    use super::*;
    use crate::engine::rule_set::RuleSet;
    use crate::engine::testing::{Claims, create, decode_child, found};
    use crate::knowledge::lookup::Lookup;
    use crate::testing::{Edit, SHORT, edit, edited, small, volume};

    struct Classes(Known<Vec<StorageClass>>);

    impl Lookup for Classes {
        fn storage_classes(&self) -> Known<Vec<StorageClass>> {
            self.0.clone()
        }
    }

    fn known(default: bool, expandable: bool) -> Classes {
        Classes(Known::Yes(vec![StorageClass { name: "standard".to_owned(), default, expandable }]))
    }

    fn of_class(class: Value, size: &str) -> Value {
        let primary = format!("{SHORT}/spec/pools/0/primary/dataVolumeClaimTemplate");
        let edits: [Edit; 2] = [edit("", &primary, volume(size)), edit(&primary, "/storageClassName", class)];
        edited(small(), &edits)
    }

    #[test]
    fn a_missing_storage_class_causes_a_warning() {
        let of = |class: &str| of_class(json!(class), "10Gi");
        for (cluster, classes, expected) in [
            (small(), known(true, true), &[][..]),
            (small(), Classes(Known::NotYet), &[]),
            (
                small(),
                known(false, true),
                &["no default StorageClass exists: pods wait until you create one (8 volume templates)"],
            ),
            (of("standard"), known(true, true), &[]),
            (
                of("fast"),
                known(true, true),
                &["StorageClass \"fast\" does not exist: pods wait until you create it (2 volume templates)"],
            ),
        ] {
            assert_eq!(found("W13", &cluster, None, &classes), expected);
        }
        let grown = of_class(json!(null), "20Gi");
        let fixed = "StorageClass \"standard\" does not allow expansion: its volumes do not grow; set allowVolumeExpansion";
        assert_eq!(found("W13", &grown, Some(&small()), &known(true, false)), [fixed, fixed]);
        assert!(found("W13", &grown, Some(&small()), &known(true, true)).is_empty());
        assert!(found("W13", &small(), Some(&small()), &known(true, false)).is_empty());
        // Nothing is created, so no pod waits.
        let unmanaged =
            |cluster: Value| edited(cluster, &[edit("/spec/databases", "/managed", json!(false))]);
        assert_eq!(
            found("W13", &unmanaged(small()), None, &known(false, true)),
            ["no default StorageClass exists: pods wait until you create one (1 volume template)"]
        );
        assert!(found("W13", &unmanaged(grown), Some(&unmanaged(small())), &known(true, false)).is_empty());
    }

    #[test]
    fn retained_volumes_cause_a_warning() {
        let claim = |name: &str| Claim { name: name.to_owned(), ..Claim::default() };
        let claims = Claims(Known::Yes(vec![claim("b"), claim("a")]));
        let told_of = |what: &str| {
            format!("{what} will reuse retained data; to start empty, delete 2 volumes, such as \"a\"")
        };
        let of = |name: &str| told_of(&format!("database {name:?}"));
        assert_eq!(found("W14", &small(), None, &claims), [of("full"), of("short"), told_of("etcd")]);
        assert!(found("W14", &small(), Some(&small()), &claims).is_empty());
        // Nothing is created, so no earlier data is used.
        let unmanaged = |mut edits: Vec<Edit>| {
            edits.push(edit("/spec/databases", "/managed", json!(false)));
            edited(small(), &edits)
        };
        assert_eq!(found("W14", &unmanaged(vec![]), None, &claims), [told_of("etcd")]);
        let external = || vec![edit("/spec/globalTopoServer", "/external", json!({"address": "e:1"}))];
        assert!(found("W14", &unmanaged(external()), None, &claims).is_empty());
        assert_eq!(
            found("W14", &unmanaged(vec![]), Some(&unmanaged(external())), &claims),
            [told_of("etcd")]
        );
        let before = edited(small(), &[edit("", SHORT, json!(null))]);
        assert_eq!(found("W14", &small(), Some(&before), &claims), [of("short")]);
        // An existing volume keeps its settings.
        let there = |capacity: &str, class: &str| {
            let claim = Claim {
                capacity: Some(capacity.into()),
                storage_class: Some(class.to_owned()),
                ..claim("v")
            };
            Claims(Known::Yes(vec![claim]))
        };
        let warnings = |cluster: &Value, claims: &Claims| found("W14", cluster, None, claims).split_off(3);
        assert!(warnings(&small(), &there("10Gi", "any")).is_empty());
        // The volumes of etcd, of four pools, and of the backups of both databases.
        let larger = "volume \"v\" keeps its size 20Gi, not 10Gi";
        assert_eq!(warnings(&small(), &there("20Gi", "any")), [larger; 8]);
        // The claim of an instance is not reported as a backup volume.
        let mut of_pool = there("20Gi", "any");
        if let Claims(Known::Yes(claims)) = &mut of_pool {
            claims[0].pool = Some("p".to_owned());
        }
        assert_eq!(warnings(&small(), &of_pool), [larger; 6]);
        assert_eq!(
            warnings(&of_class(json!("fast"), "30Gi"), &there("20Gi", "slow"))[1],
            "volume \"v\" keeps its class \"slow\", not \"fast\""
        );
        // A pool that returns finds its claims, although its database has never left.
        let without_pools = edited(small(), &[edit(SHORT, "/spec/pools", json!([]))]);
        let returned =
            found("W14", &of_class(json!("fast"), "30Gi"), Some(&without_pools), &there("20Gi", "slow"));
        assert!(returned.iter().any(|warning| warning.contains("keeps its class")), "{returned:?}");
        assert!(found("W14", &small(), None, &Claims(Known::Yes(vec![]))).is_empty());
        assert!(found("W14", &small(), None, &Claims(Known::NotYet)).is_empty());
    }

    /// Claims of an etcd with members of these ordinals.
    fn etcd_volumes(ordinals: &[i32]) -> Claims {
        let claim = |ordinal: &i32| Claim { name: format!("data-c-etcd-{ordinal}"), ..Claim::default() };
        Claims(Known::Yes(ordinals.iter().map(claim).collect()))
    }

    #[test]
    fn etcd_members_must_match_the_retained_volumes() {
        let of = |replicas: i32| {
            let spec = json!({ "replicas": replicas });
            edited(small(), &[edit("/spec/globalTopoServer", "/managedSpec", spec)])
        };
        let path = "spec.globalTopoServer.managedSpec.replicas";
        let refused = [format!("Forbidden {path}")];
        for (replicas, ordinals, fits) in [
            (3, &[][..], true),
            (3, &[0, 1, 2], true),
            (1, &[0], true),
            (1, &[0, 1, 2], false),
            (5, &[0, 1, 2], false),
            (3, &[0], false),
            // One claim was deleted, because there was never an even number of members.
            (3, &[0, 1], true),
            (3, &[2], true),
            (5, &[0, 3], true),
        ] {
            let found = found("C25", &of(replicas), None, &etcd_volumes(ordinals));
            assert_eq!(found, if fits { &[][..] } else { &refused }, "{replicas} {ordinals:?}");
        }
        // The default counts too. An etcd that becomes managed is created from now on.
        assert_eq!(found("C25", &small(), None, &etcd_volumes(&[0])), refused);
        assert!(found("C25", &of(1), Some(&of(1)), &etcd_volumes(&[0, 1, 2])).is_empty());
        let external =
            edited(of(1), &[edit("/spec/globalTopoServer", "/external", json!({ "address": "e:1" }))]);
        assert!(found("C25", &external, None, &etcd_volumes(&[0, 1, 2])).is_empty());
        assert_eq!(found("C25", &of(1), Some(&external), &etcd_volumes(&[0, 1, 2])), refused);
        assert!(found("C25", &of(1), None, &Claims(Known::NotYet)).is_empty());
    }

    #[test]
    fn internal_tls_must_match_the_retained_volumes() {
        let of = |internal: bool| edited(small(), &[edit("/spec", "/tls", json!({ "internal": internal }))]);
        let child = |pods: Value| {
            json!({
                "apiVersion": "multigres.com/v1alpha1", "kind": "TopoServer",
                "metadata": { "name": "e", "namespace": "ns" },
                "spec": {
                    "cluster": "c", "image": "i", "replicas": 3, "pods": pods,
                    "dataVolumeClaimTemplate": volume("1Gi"),
                },
            })
        };
        let secret = || json!({ "internalTlsSecretRef": { "name": "s" } });
        for (had_tls, fits, differs, child) in [
            (false, [small(), of(false)], of(true), child(secret())),
            (true, [of(true), of(true)], small(), child(json!({}))),
        ] {
            let mut volumes = etcd_volumes(&[0, 1, 2]);
            if let Claims(Known::Yes(claims)) = &mut volumes {
                for claim in claims {
                    claim.internal_tls = had_tls;
                }
            }
            for cluster in fits {
                assert!(found("C25", &cluster, None, &volumes).is_empty(), "{cluster}");
            }
            assert_eq!(found("C25", &differs, None, &volumes), ["Forbidden spec.tls.internal"]);
            assert!(found("C25", &differs, None, &etcd_volumes(&[])).is_empty());
            let found = RuleSet::of([&C25]).of_child::<TopoServer>(&decode_child(child), None, &volumes);
            let fields: Vec<&str> =
                found.errors.iter().map(|error| error.located.cause.field.as_str()).collect();
            assert_eq!(fields, ["spec.pods.internalTlsSecretRef"]);
        }
    }

    #[test]
    fn a_backup_volume_for_one_node_causes_a_warning() {
        let backup = |mode: &str| {
            let mut claim = volume("1Gi");
            claim["accessModes"] = json!([mode]);
            vec![edit(SHORT, "/spec/backup", json!({"filesystem": {"volumeClaimTemplate": claim}}))]
        };
        let alone = |mut edits: Vec<Edit>| {
            edits.push(edit(SHORT, "/spec/pools", json!([{"cell": "a", "primary": {}}])));
            edits
        };
        let zone = |cell: usize, zone: &str| {
            let spec = json!({"placement": {"zone": zone}});
            vec![edit("/spec/cells/templates", &format!("/{cell}/spec"), spec)]
        };
        let on_one_node = "use [\"ReadWriteMany\"] for backups of \"short/default\": one node has the volume, so all 4 instances must \
                           run there";
        create(
            "W15",
            &[
                (vec![], &[]),
                (backup("ReadWriteMany"), &[]),
                (backup("ReadWriteOncePod"), &[]),
                (backup("ReadWriteOnce"), &[on_one_node]),
                ([backup("ReadWriteOnce"), zone(0, "a")].concat(), &[on_one_node]),
                ([backup("ReadWriteOnce"), zone(0, "a"), zone(1, "a")].concat(), &[on_one_node]),
                (
                    [backup("ReadWriteOnce"), zone(0, "eu-a"), zone(1, "eu-b")].concat(),
                    &[
                        "use [\"ReadWriteMany\"] for backups of \"short/default\": one node has the volume, but pods run in \
                         zones \"eu-a\" and \"eu-b\"",
                    ],
                ),
                (alone(backup("ReadWriteOnce")), &[]),
                (
                    [backup("ReadWriteOnce"), vec![edit("/spec/databases", "/managed", json!(false))]]
                        .concat(),
                    &[],
                ),
            ],
        );
    }
}
