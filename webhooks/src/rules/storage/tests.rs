use multigres_crds::v1alpha1::TopoServer;
use serde_json::{Value, json};

use super::*;
use crate::engine::rule_set::{Checked, RuleSet};
use crate::engine::testing::{Claims, create, decode_child, found};
use crate::knowledge::lookup::Lookup;
use crate::testing::{Edit, SHORT, cell_etcd, edit, edited, small, volume};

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
    assert_eq!(found("W13", &grown, Some(&small()), &known(true, false)), [fixed]);
    let limit = edit(SHORT, "/spec/pools/0/primary/dataVolumeClaimTemplate/growUpTo", json!("1Ti"));
    assert_eq!(found("W13", &edited(small(), &[limit]), None, &known(true, false)), [fixed]);
    assert!(found("W13", &grown, Some(&small()), &known(true, true)).is_empty());
    assert!(found("W13", &small(), Some(&small()), &known(true, false)).is_empty());
    // Nothing is created, so no pod waits.
    let unmanaged = |cluster: Value| edited(cluster, &[edit("/spec/databases", "/managed", json!(false))]);
    assert_eq!(
        found("W13", &unmanaged(small()), None, &known(false, true)),
        ["no default StorageClass exists: pods wait until you create one (1 volume template)"]
    );
    assert!(found("W13", &unmanaged(grown), Some(&unmanaged(small())), &known(true, false)).is_empty());
}

#[test]
fn retained_volumes_cause_a_warning() {
    let claim = |name: &str| Claim { name: name.to_owned(), ..Claim::default() };
    let claims = Claims(Known::Yes(vec![claim("b"), claim("a"), Claim { deleting: true, ..claim("0") }]));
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
    assert_eq!(found("W14", &unmanaged(vec![]), Some(&unmanaged(external())), &claims), [told_of("etcd")]);
    let before = edited(small(), &[edit("", SHORT, json!(null))]);
    assert_eq!(found("W14", &small(), Some(&before), &claims), [of("short")]);
    // An existing volume keeps its settings.
    let there = |capacity: &str, class: &str| {
        let claim =
            Claim { capacity: Some(capacity.into()), storage_class: Some(class.to_owned()), ..claim("v") };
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
    let external = edited(of(1), &[edit("/spec/globalTopoServer", "/external", json!({ "address": "e:1" }))]);
    assert!(found("C25", &external, None, &etcd_volumes(&[0, 1, 2])).is_empty());
    assert_eq!(found("C25", &of(1), Some(&external), &etcd_volumes(&[0, 1, 2])), refused);
    assert!(found("C25", &of(1), None, &Claims(Known::NotYet)).is_empty());
    let with_cell = edited(small(), &[cell_etcd(&json!({}))]);
    let of_cell = ["Forbidden spec.cells.templates[0].spec.topoServer.managedSpec.replicas"];
    assert_eq!(found("C25", &with_cell, Some(&small()), &etcd_volumes(&[0])), of_cell);
    assert!(found("C25", &with_cell, Some(&with_cell), &etcd_volumes(&[0])).is_empty());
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
        (false, [small(), of(false)], None, child(secret())),
        (true, [small(), of(true)], Some(of(false)), child(json!({}))),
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
        if let Some(differs) = differs {
            assert_eq!(found("C25", &differs, None, &volumes), ["Forbidden spec.tls.internal"]);
            assert!(found("C25", &differs, None, &etcd_volumes(&[])).is_empty());
        }
        let found = TopoServer::findings(&RuleSet::of([&C25]), &decode_child(child), None, &volumes);
        let fields: Vec<&str> = found.errors.iter().map(|error| error.located.cause.field.as_str()).collect();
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
    let on_one_node =
        "use [\"ReadWriteMany\"] for backups of \"short\": all 4 instances share a node, and fail with it";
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
                    "use [\"ReadWriteMany\"] for backups of \"short\": one node has the volume, but pods run in \
                     zones \"eu-a\" and \"eu-b\"",
                ],
            ),
            (alone(backup("ReadWriteOnce")), &[]),
            (
                [backup("ReadWriteOnce"), vec![edit("/spec/databases", "/managed", json!(false))]].concat(),
                &[],
            ),
        ],
    );
}
