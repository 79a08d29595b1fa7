use multigres_crds::v1alpha1::{ClusterTls, MultiAdmin, MultiCell, MultiOrch, MultiShard};
use serde_json::{Value, json};

use super::*;
use crate::engine::child::ChildObject;
use crate::engine::testing::{Children, decode_child, found_in_child};
use crate::judge::{self, Context};
use crate::report::{Cause, Report};
use crate::testing::reviews::{self, children};
use crate::testing::{Edit, cell_etcd, edit, edited, volume, with_databases};
use multigres_crds::kind::ChildKind;
use multigres_crds::with_child_type;

/// The first child of a kind of the sample cluster.
fn sample(kind: ChildKind) -> Value {
    children(kind, &reviews::cluster()).remove(0)
}

fn judged<T: ChildObject>(new: &Value, old: Option<&Value>) -> Vec<String> {
    let (new, old) = (new.to_string(), old.map(Value::to_string));
    let (new, old) = (decode_child::<T>(&new), old.as_deref().map(decode_child));
    errors(judge::object(&new, old.as_ref(), &Context::OFFLINE))
}

/// Reason and field of each error.
fn errors(report: Report) -> Vec<String> {
    let cause = |cause: Cause| format!("{} {}", &cause.reason.as_str()["FieldValue".len()..], cause.field);
    report.errors.into_iter().map(cause).collect()
}

fn found(kind: ChildKind, new: &Value, old: Option<&Value>) -> Vec<String> {
    with_child_type!(kind, K => judged::<K>(new, old))
}

fn spec(field: &str, value: Value) -> Vec<Edit> {
    vec![edit("/spec", field, value)]
}

#[test]
fn children_of_a_cluster_are_valid() {
    let longest = [
        edit("/spec/globalTopoServer", "/rootPath", json!("/r".repeat(100))),
        edit("/spec/cells/templates", "/-", json!({"name": "c".repeat(40)})),
        cell_etcd(&json!({})),
    ];
    let units = serde_json::from_value(edited(with_databases("*a a b c/tg/2"), &longest)).unwrap();
    for cluster in [reviews::cluster(), reviews::sharded_cluster(), units] {
        for kind in ChildKind::ALL {
            for child in children(kind, &cluster) {
                assert_eq!(found(kind, &child, None), Vec::<String>::new(), "{child:#}");
                assert_eq!(found(kind, &child, Some(&child)), Vec::<String>::new());
            }
        }
    }
}

#[test]
fn the_rules_of_clusters_apply_to_fields_of_children() {
    use ChildKind::*;
    let container = || json!({"image": "Image", "resources": {"requests": {"cpu": "x"}}});
    for (kind, edits, expected) in [
        (TopoServer, spec("/cluster", json!("1a")), &["Invalid spec.cluster"][..]),
        (TopoServer, spec("/image", json!("Etcd:v1")), &["Invalid spec.image"]),
        (
            TopoServer,
            spec("/resources", json!({"limits": {"cpu": -1}})),
            &["Invalid spec.resources.limits[cpu]"],
        ),
        (
            TopoServer,
            spec("/dataVolumeClaimTemplate", volume("0")),
            &["Invalid spec.dataVolumeClaimTemplate.resources.requests.storage"],
        ),
        (
            MultiAdmin,
            spec("/globalTopology/address", json!("http://e:1")),
            &["Invalid spec.globalTopology.address"],
        ),
        (MultiAdmin, spec("/globalTopology/rootPath", json!("a")), &["Invalid spec.globalTopology.rootPath"]),
        (
            MultiAdmin,
            spec("/podLabels", json!({"multigres.com/x": "y"})),
            &["Forbidden spec.podLabels[multigres.com/x]"],
        ),
        (MultiOrch, spec("/cells/0/name", json!("global")), &["Invalid spec.cells[0].name"]),
        (MultiOrch, spec("/databases/0", json!("template0")), &["Invalid spec.databases[0]"]),
        (
            MultiOrch,
            spec("/unit", json!({"database": "B", "shard": "all", "tableGroup": "1"})),
            &["Invalid spec.unit.database", "Invalid spec.unit.shard", "Invalid spec.unit.tableGroup"],
        ),
        (MultiCell, spec("/cell", json!("backups")), &["Invalid spec.cell"]),
        (MultiCell, spec("/topology/address", json!("e")), &["Invalid spec.topology.address"]),
        (MultiCell, spec("/multiGateway/image", json!("a b")), &["Invalid spec.multiGateway.image"]),
        (
            MultiCell,
            vec![
                edit("/spec", "/topology", json!({"address": "e.multigres.svc:1", "rootPath": "/a"})),
                edit("/spec", "/globalTopology", json!({"address": "e:1,f:1", "rootPath": "/a"})),
            ],
            &["Invalid spec.topology.rootPath"],
        ),
        (MultiShard, spec("/database", json!("Users")), &["Invalid spec.database"]),
        (MultiShard, spec("/tableGroup", json!("1")), &["Invalid spec.tableGroup"]),
        (MultiShard, spec("/shard", json!("80-0")), &["Invalid spec.shard"]),
        (MultiShard, spec("/pools", json!([])), &["Required spec.pools"]),
        (MultiShard, spec("/pools/0/name", json!("A_")), &["Invalid spec.pools[0].name"]),
        (MultiShard, spec("/pools/0/cell", json!("A")), &["Invalid spec.pools[0].cell"]),
        (MultiShard, spec("/pools/0/replicas", json!(11)), &["Invalid spec.pools[0].replicas"]),
        (
            MultiShard,
            spec("/pools/0/postgres", container()),
            &[
                "Invalid spec.pools[0].postgres.image",
                "Invalid spec.pools[0].postgres.resources.requests[cpu]",
            ],
        ),
        (
            MultiShard,
            spec("/pools/0/dataVolumeClaimTemplate", json!({})),
            &[
                "Required spec.pools[0].dataVolumeClaimTemplate.accessModes",
                "Required spec.pools[0].dataVolumeClaimTemplate.resources.requests.storage",
            ],
        ),
        (MultiShard, spec("/backup", json!({})), &[]),
        (
            MultiShard,
            [spec("/pools/1/replicas", json!(0)), spec("/pools/2/replicas", json!(0))].concat(),
            &["Invalid spec.pools[0].replicas"],
        ),
        // A missing field is reported only once, by the schema.
        (MultiAdmin, spec("/globalTopology", json!(null)), &["Required spec.globalTopology"]),
    ] {
        let child = edited(sample(kind), &edits);
        assert_eq!(found(kind, &child, None), expected, "{kind:?} {edits:?}");
    }
}

#[test]
fn the_rules_of_clusters_apply_to_updates_of_children() {
    use ChildKind::*;
    let unit = || json!({"database": "b", "tableGroup": "default", "shard": "0-inf"});
    for (kind, edits, expected) in [
        (TopoServer, spec("/replicas", json!(5)), &[][..]),
        (
            TopoServer,
            spec("/dataVolumeClaimTemplate", volume("1Gi")),
            &["Forbidden spec.dataVolumeClaimTemplate.resources.requests.storage"],
        ),
        (MultiOrch, spec("/cluster", json!("other")), &["Invalid spec.cluster"]),
        (
            MultiAdmin,
            spec("/globalTopology/address", json!("other:1")),
            &["Forbidden spec.globalTopology.address"],
        ),
        (
            MultiAdmin,
            spec("/globalTopology/address", json!("example-multigres-cluster-etcd-client:2379")),
            &[],
        ),
        (MultiCell, spec("/cell", json!("other")), &["Invalid spec.cell"]),
        (MultiCell, spec("/topology/rootPath", json!("/other")), &["Forbidden spec.topology.rootPath"]),
        (
            MultiShard,
            spec("/durabilityPolicy", json!("MULTI_CELL_AT_LEAST_2")),
            &["Invalid spec.durabilityPolicy"],
        ),
        (MultiShard, spec("/shard", json!("0-80")), &["Invalid spec.shard"]),
        (MultiShard, spec("/unit", json!(true)), &["Invalid spec.unit"]),
        (MultiCell, spec("/unit", unit()), &["Invalid spec.unit"]),
        (MultiOrch, spec("/unit", unit()), &["Invalid spec.unit"]),
        (TopoServer, spec("/cell", json!("a")), &["Invalid spec.cell"]),
        (MultiShard, spec("/backup", json!({"s3": {"bucket": "backups", "region": "us-east-1"}})), &[]),
        (
            MultiShard,
            spec("/pools/0/dataVolumeClaimTemplate/storageClassName", json!("fast")),
            &["Forbidden spec.pools[0].dataVolumeClaimTemplate.storageClassName"],
        ),
        (
            MultiShard,
            spec("/pools/0/postgres/image", json!("postgres:16")),
            // The major version stays, and it is the same for all pools.
            &[
                "Forbidden spec.pools[0].postgres.image",
                "Forbidden spec.pools[1].postgres.image",
                "Forbidden spec.pools[2].postgres.image",
            ],
        ),
        (MultiShard, spec("/pools/0/name", json!("other")), &[]),
        (MultiShard, spec("/pools/2/replicas", json!(0)), &["Forbidden spec.pools[2].replicas"]),
        (MultiShard, spec("/pools/2/replicas", json!(2)), &[]),
    ] {
        let old = sample(kind);
        let new = edited(old.clone(), &edits);
        assert_eq!(found(kind, &new, Some(&old)), expected, "{kind:?} {edits:?}");
    }
}

#[test]
fn internal_tls_of_a_child_must_match_the_cluster() {
    let [mut off, on] = [(); 2].map(|()| reviews::cluster());
    off.spec.tls = Some(ClusterTls { internal: Some(false) });
    for (made_of, there, expected) in [
        (&off, &off, &[][..]),
        (&on, &on, &[]),
        (&off, &on, &["Required spec.pods.internalTlsSecretRef"]),
        (&on, &off, &["Invalid spec.pods.internalTlsSecretRef"]),
    ] {
        let child = children(ChildKind::MultiAdmin, made_of).remove(0).to_string();
        let there = reviews::Clusters::with(there.clone());
        let cx = Context { lookup: &there, ..Context::OFFLINE };
        let report = judge::object(&decode_child::<MultiAdmin>(&child), None, &cx);
        assert_eq!(errors(report), expected);
    }
}

#[test]
fn a_missing_cell_causes_a_warning() {
    let child = |kind| (kind, sample(kind));
    let warned = |of: ChildKind, there: &dyn Lookup| {
        let cx = Context { lookup: there, ..Context::OFFLINE };
        let text = sample(of).to_string();
        let report = match of {
            ChildKind::MultiShard => judge::object(&decode_child::<MultiShard>(&text), None, &cx),
            _ => judge::object(&decode_child::<MultiOrch>(&text), None, &cx),
        };
        let messages = report.warnings.into_iter().map(|warning| warning.message);
        messages.filter(|message| message.contains("MultiCell of cell")).collect::<Vec<_>>()
    };
    let of = |cell: &str| {
        format!("MultiCell of cell {cell:?} in cluster \"example-multigres-cluster\" does not exist yet")
    };
    for kind in [ChildKind::MultiShard, ChildKind::MultiOrch] {
        assert_eq!(warned(kind, &Children::default()), [of("us-east-1"), of("us-west-2")]);
        let one = Children::of(std::iter::once(child(ChildKind::MultiCell)));
        assert_eq!(warned(kind, &one), [of("us-west-2")]);
        assert!(warned(kind, &crate::knowledge::lookup::Offline).is_empty());
    }
}

#[test]
fn a_missing_topology_server_causes_a_warning() {
    let cluster = "example-multigres-cluster";
    let warned = |of: &Value, there: &dyn Lookup| {
        let cx = Context { lookup: there, ..Context::OFFLINE };
        let text = of.to_string();
        let report = match of["kind"].as_str().unwrap() {
            "MultiAdmin" => judge::object(&decode_child::<MultiAdmin>(&text), None, &cx),
            "MultiCell" => judge::object(&decode_child::<MultiCell>(&text), None, &cx),
            _ => judge::cluster(&crate::testing::decode(&text), None, &cx),
        };
        report
            .warnings
            .into_iter()
            .map(|warning| warning.message)
            .filter(|warning| warning.contains("TopoServer of cluster"))
            .collect::<Vec<_>>()
    };
    let at =
        |field: &str| format!("TopoServer of cluster {cluster:?} does not exist yet (spec.{field}.address)");
    let external = |address: &str| {
        let address = json!({ "address": address });
        edited(crate::testing::sample(), &spec("/globalTopoServer/external", address))
    };
    let etcd = Children::of(std::iter::once((ChildKind::TopoServer, sample(ChildKind::TopoServer))));
    for (object, expected) in [
        (sample(ChildKind::MultiAdmin), vec![at("globalTopology")]),
        (sample(ChildKind::MultiCell), vec![at("globalTopology")]),
        (external(&format!("{cluster}-etcd-client:2379")), vec![at("globalTopoServer.external")]),
        (external("etcd.example.com:2379"), vec![]),
        (external("other-etcd-client:2379"), vec![]),
        (crate::testing::sample(), vec![]),
    ] {
        assert_eq!(warned(&object, &Children::default()), expected, "{object}");
        assert!(warned(&object, &etcd).is_empty(), "{object}");
        assert!(warned(&object, &crate::knowledge::lookup::Offline).is_empty(), "{object}");
    }
}

#[test]
fn key_ranges_are_checked() {
    for (range, legal) in [
        ("0-inf", true),
        ("0-80", true),
        ("80-inf", true),
        ("55-aa", true),
        ("80-0", false),
        ("0-0", false),
        ("inf-0", false),
        ("0", false),
        ("", false),
        ("+1-2", false),
        ("0-FF", false),
    ] {
        assert_eq!(is_key_range(range), legal, "{range}");
    }
}

#[test]
fn a_unit_needs_cells_of_its_own() {
    let cluster = with_databases("*a b");
    let shard = &children(ChildKind::MultiShard, &serde_json::from_value(cluster.clone()).unwrap())[0];
    let kinds = [ChildKind::TopoServer, ChildKind::MultiCell];
    let warned =
        |there| found_in_child::<MultiShard>("W17", shard, None, &Children::of_cluster(there, &kinds));
    assert!(warned(&cluster).is_empty());
    let missing =
        |cell| format!("MultiCell of cell {cell:?} for unit \"b\" in cluster \"c\" does not exist yet");
    assert_eq!(warned(&with_databases("*a a x")), ["a", "b"].map(missing));
}
