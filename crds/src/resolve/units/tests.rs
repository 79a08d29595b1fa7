use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::*;
use crate::resolve::{Children, children, key_byte, key_bytes};
use crate::v1alpha1::{MultiShardSpec, MultigresCluster, S3Backup, ServiceType};

fn database(name: &str, groups: &[(&str, i32)]) -> Value {
    let pools = json!([{ "type": "replica", "cell": "east", "replicas": 3 }]);
    let group = |(name, shards): &(&str, i32)| json!({ "name": name, "partitioning": { "shards": shards }, "shardTemplate": { "pools": pools } });
    json!({ "name": name, "spec": { "tableGroups": groups.iter().map(group).collect::<Vec<_>>() } })
}

fn cluster(default: Option<&str>, templates: &[Value]) -> MultigresCluster {
    let service = json!({ "port": 6432, "annotations": { "internal": "true" }, "loadBalancerSourceRanges": ["10.0.0.0/8"] });
    let cells = json!([
        { "name": "east", "spec": { "multiGateway": { "replicas": 3, "service": service } } },
        { "name": "west", "spec": { "topoServer": { "external": { "address": "etcd:2379", "rootPath": "/west" } } } },
    ]);
    let spec = json!({
        "globalTopoServer": { "rootPath": "/global" },
        "cells": { "templates": cells },
        "databases": { "defaultDatabase": default, "connection": "Gateway", "templates": templates },
    });
    serde_json::from_value(json!({ "metadata": { "name": "shop", "namespace": "ns" }, "spec": spec }))
        .unwrap()
}

fn users() -> Value {
    database("users", &[("default", 1)])
}

fn orders() -> Value {
    database("solar_cells", &[("orders_tg", 2), ("default", 1)])
}

fn specs(children: &Children) -> impl Iterator<Item = &MultiShardSpec> {
    children.shards.iter().map(|shard| &shard.spec)
}

#[test]
fn every_topology_root_has_one_shard_with_its_own_gateways_and_orchestrators() {
    let children = children(&cluster(Some("users"), &[orders(), users()]));
    assert_eq!((children.shards.len(), children.unit_orchs.len(), children.cells.len()), (4, 3, 8));
    let mut roots = BTreeSet::new();
    for shard in specs(&children) {
        let root = &shard.global_topology.root_path;
        assert!(roots.insert(root) && !root.contains("cells"), "{root}");
        assert!(shard.can_serve());
        let mut orchs = children.orch.iter().chain(&children.unit_orchs).map(|orch| &orch.spec);
        let orch = orchs.find(|orch| orch.global_topology == shard.global_topology).unwrap();
        assert_eq!(orch.databases, [shard.database.as_str()]);
        let cells = children.cells.iter().map(|cell| &cell.spec);
        let cells: Vec<_> = cells.filter(|cell| cell.global_topology == shard.global_topology).collect();
        assert!(cells.len() == 2 && cells.iter().all(|cell| roots.insert(&cell.topology.root_path)));
        assert_eq!(shard.address().unwrap().host, format!("{}.ns.svc", cells[0].gateway_name()));
    }
}

#[test]
fn no_selector_of_a_gateway_or_an_orchestrator_matches_the_pods_of_another() {
    let children = children(&cluster(Some("users"), &[orders(), users()]));
    let orchs = children.orch.iter().chain(&children.unit_orchs).map(|orch| orch.spec.labels());
    let all: Vec<_> = children.cells.iter().map(|cell| cell.spec.labels()).chain(orchs).collect();
    for labels in &all {
        let selects = |other: &&crate::labels::Labels| {
            labels.selector().iter().all(|(key, value)| other.object().get(key) == Some(value))
        };
        assert_eq!(all.iter().filter(selects).count(), 1, "{labels:?}");
    }
}

#[test]
fn the_children_of_a_database_do_not_depend_on_the_others() {
    let stored = children(&cluster(None, &[users()]));
    for templates in [vec![users()], vec![users(), orders()], vec![orders(), users()]] {
        let now = children(&cluster(Some("users"), &templates));
        assert_eq!((&now.orch, &now.cells[..2]), (&stored.orch, &stored.cells[..]));
        assert!(now.shards.contains(&stored.shards[0]));
    }
    let alone = children(&cluster(Some("users"), &[orders()]));
    let together = children(&cluster(Some("users"), &[users(), orders()]));
    assert_eq!((&alone.unit_orchs, &alone.cells[2..]), (&together.unit_orchs, &together.cells[2..]));
    assert!(
        alone.cells[..2].iter().all(|own| own.spec.multi_gateway.replicas == 0),
        "they would never be ready"
    );
    assert_eq!(alone.shards, together.shards[1..]);
    assert!(alone.orch.unwrap().spec.databases.is_empty(), "no other shard moves into the cluster's root");
}

#[test]
fn backups_and_secrets_depend_on_names_alone() {
    let s3 = S3Backup { key_prefix: Some("p".to_owned()), ..S3Backup::default() };
    let places = |default, templates: &[Value]| -> BTreeSet<(String, String)> {
        let children = children(&cluster(Some(default), templates));
        specs(&children).map(|shard| (shard.backup_prefix(&s3), shard.published_as().connection())).collect()
    };
    let found = places("users", &[users(), orders()]);
    assert_eq!(found, places("solar_cells", &[orders(), users()]));
    let prefixes: Vec<&str> = found.iter().map(|(prefix, _)| prefix.as_str()).collect();
    let expected = [
        "p/shop/solar_cells",
        "p/shop/solar_cells/shards/orders_tg/0-80",
        "p/shop/solar_cells/shards/orders_tg/80-inf",
        "p/shop/users",
    ];
    assert_eq!(prefixes, expected);
}

#[test]
fn names_of_units_never_change() {
    let names = |table_group, shard| {
        let unit = names::Shard { cluster: "shop", database: "app", table_group, shard, version: 1 };
        [
            unit.orch(),
            unit.multiorch("a"),
            unit.cell("a"),
            unit.multigateway("a"),
            unit.role_connection("r"),
            unit.root("/g"),
        ]
    };
    let whole = [
        "shop-orch-app",
        "shop-multiorch-app-a",
        "shop-app-a",
        "shop-multigateway-app-a",
        "shop-app-r-connection",
        "/g/_uc33e2vhf",
    ];
    assert_eq!(names("default", "0-inf"), whole);
    let part = [
        "shop-orch-app-big-0-80",
        "shop-multiorch-app-big-0-80-a",
        "shop-app-big-0-80-a",
        "shop-multigateway-app-big-0-80-a",
        "shop-app-big-0-80-r-connection",
        "/g/_umnslotv6",
    ];
    assert_eq!(names("big", "0-80"), part);
}

#[test]
fn the_default_database_is_the_first_that_can_be_served() {
    let sharded = || database("big", &[("default", 2)]);
    for (templates, expected) in [
        (vec![users(), orders()], "users"),
        (vec![sharded(), orders(), users()], "solar_cells"),
        (vec![sharded()], "big"),
    ] {
        let [absent, named] = [None, Some(expected)].map(|default| children(&cluster(default, &templates)));
        assert_eq!((absent.shards, absent.cells, absent.orch), (named.shards, named.cells, named.orch));
    }
}

#[test]
fn one_shard_leads_a_database_whatever_the_order_of_its_groups() {
    for (groups, expected) in [
        (&[("b", 2), ("a", 2)][..], ("a", "0-80")),
        (&[("a", 2), ("b", 2)], ("a", "0-80")),
        (&[("a", 2), ("default", 1)], ("default", "0-inf")),
    ] {
        let children = children(&cluster(Some("app"), &[database("app", groups)]));
        let leads: Vec<&MultiShardSpec> = specs(&children).filter(|shard| shard.leads_database()).collect();
        let [lead] = leads[..] else { panic!("{} leads", leads.len()) };
        assert_eq!((lead.table_group.as_str(), lead.shard.as_str()), expected);
        assert_eq!(lead.database_record.as_ref().unwrap().shards.len(), children.shards.len());
    }
}

#[test]
fn only_an_exposed_unit_gets_the_annotations_and_ranges_of_its_cell() {
    let gateway = |own: Value| {
        let mut template = users();
        template["spec"]["gateway"] = own;
        children(&cluster(Some("other"), &[template])).cells.remove(2).spec.multi_gateway
    };
    let default = gateway(Value::Null);
    assert_eq!(
        (default.replicas, default.service.type_, default.service.port),
        (3, Some(ServiceType::ClusterIP), Some(6432))
    );
    assert!(default.service.annotations.is_empty() && default.service.load_balancer_source_ranges.is_empty());
    let exposed = gateway(json!({ "replicas": 1, "service": { "type": "LoadBalancer" } }));
    assert_eq!((exposed.replicas, exposed.service.annotations.len()), (1, 1));
    assert_eq!(exposed.service.load_balancer_source_ranges, ["10.0.0.0/8"]);
}

#[test]
fn every_key_has_exactly_one_shard() {
    for shards in 1..=64 {
        let bytes = key_ranges(shards).into_iter().flat_map(|range| key_bytes(&range).unwrap());
        assert!(bytes.eq(0..256), "{shards} shards");
    }
    // `printf abc | sha256sum` begins with ba.
    assert_eq!(key_byte("abc"), 0xba);
}
