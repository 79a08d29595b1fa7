mod approval;
mod fields;
mod roots;
mod settings;
mod single;

use generators::admissible;
use multigres_webhooks::knowledge::impact::READABLE;
use multigres_webhooks::knowledge::lookup::Known;
use multigres_webhooks::knowledge::lookup::Offline;
use proptest::prelude::*;
use serde_json::{Value, json};

use super::*;
use crate::build::render;

const SAMPLE: &str = include_str!("../../tests/samples/proposal-cluster.yaml");
const TABLE_GROUPS: &str = include_str!("../../tests/samples/tablegroups-cluster.yaml");

fn cluster(value: Value) -> MultigresCluster {
    serde_json::from_value(value).unwrap()
}

fn between(old: Value, new: Value) -> Vec<String> {
    knowing(&Offline, old, new)
}

fn knowing(lookup: &dyn Lookup, old: Value, new: Value) -> Vec<String> {
    let calculator = ImpactCalculator { environment: Environment::default() };
    calculator.assess(&cluster(old), &cluster(new), lookup).lines
}

fn of(sample: &str, edit: fn(&mut Value)) -> Vec<String> {
    let old: Value = serde_saphyr::from_str(sample).unwrap();
    let mut new = old.clone();
    edit(&mut new);
    between(old, new)
}

fn consequences(edit: fn(&mut Value)) -> Vec<String> {
    of(SAMPLE, edit)
}

fn entries(cluster: &mut Value) -> &mut Value {
    &mut cluster["spec"]["databases"]["templates"][0]["spec"]["pools"]
}

#[test]
fn changes_without_effect_on_pods_are_not_listed() {
    assert!(consequences(|_| {}).is_empty());
    assert!(consequences(|cluster| cluster["spec"]["deletionProtection"] = true.into()).is_empty());
    assert!(consequences(|cluster| entries(cluster).as_array_mut().unwrap().reverse()).is_empty());
    // New objects do not affect running ones.
    assert!(
        consequences(|cluster| {
            let mut database = cluster["spec"]["databases"]["templates"][0].clone();
            database["name"] = json!("fresh");
            cluster["spec"]["databases"]["templates"].as_array_mut().unwrap().push(database);
        })
        .iter()
        .all(|line| line.starts_with("multiorch") || line.starts_with("database \"fresh\" added")),
    );
}

#[test]
fn a_cutover_and_extensions_are_announced() {
    let with = |cutover: bool, extension: &str| {
        let mut cluster: Value = serde_saphyr::from_str(SAMPLE).unwrap();
        let spec = &mut cluster["spec"]["databases"]["templates"][0]["spec"];
        spec["importFrom"] = json!({"method": "Logical", "cluster": "old", "cutover": cutover});
        spec["extensions"] = json!([{"name": extension}]);
        cluster
    };
    assert_eq!(
        between(with(false, "a"), with(true, "b")),
        [
            r#"database "users_db": cutover: its source becomes read-only, and the sessions there end"#,
            r#"database "users_db": extension "a" stays, and is no longer updated"#,
            r#"database "users_db": extension "b" is created or updated"#,
        ]
    );
    assert!(between(with(true, "a"), with(false, "a")).is_empty());
    let mut moved = with(true, "a");
    moved["spec"]["databases"]["templates"][0]["spec"]["extensions"][0]["schema"] = json!("tools");
    assert!(between(with(true, "a"), moved).is_empty());

    let mut held = with(true, "a");
    held["spec"]["paused"] = json!(true);
    held["status"] = json!({});
    let mut other = held.clone();
    other["spec"]["databases"]["templates"][0]["spec"]["importFrom"]["cluster"] = json!("another");
    assert!(knowing(&Before(with(false, "a")), held, other).iter().any(|line| line.contains("cutover")));
}

#[test]
fn a_move_of_backups_removes_no_volume() {
    let lines =
        consequences(|cluster| cluster["spec"]["backup"] = json!({"s3": {"bucket": "b", "region": "r"}}));
    assert!(!lines.is_empty() && lines.iter().all(|line| !line.contains("volume")), "{lines:?}");
}

#[test]
fn the_most_disruptive_consequence_comes_first() {
    let lines = consequences(|cluster| {
        cluster["spec"]["admin"]["spec"]["image"] = json!("multigres/multigres:v2");
        cluster["spec"]["cells"]["templates"][0]["spec"]["multiGateway"]["replicas"] = json!(1);
        cluster["spec"]["cells"]["templates"][1]["spec"]["multiGateway"]["replicas"] = json!(4);
        cluster["spec"]["orchestrator"]["spec"]["replicas"] = json!(0);
        entries(cluster)[1]["replica"]["replicas"] = json!(1);
        entries(cluster)[0]["replica"]["dataVolumeClaimTemplate"] =
            json!({"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Ti"}}});
    });
    assert_eq!(
        lines,
        [
            "multiorch us-east-1: 1 → 0 pods",
            "multiorch us-west-2: 1 → 0 pods",
            "users_db us-west-2-replica: 3 → 1 instances; volumes are kept (Retain)",
            "multiadmin: 1 pod restarts (image latest → v2)",
            "multigateway us-east-1: 2 → 1 pods",
            "users_db backups: a volume that fills grows by itself, up to 2731Gi",
            "users_db us-east-1-replica: volumes grow 100Gi → 1Ti online, no restart",
            "multigateway us-west-2: 2 → 4 pods",
        ]
    );
}

#[test]
fn restarts_of_instances_are_described_as_one_at_a_time() {
    let image = |cluster: &mut Value| {
        cluster["spec"]["databases"]["images"] = json!({"multiPooler": "multigres/multigres:v9"});
    };
    let lines = of(TABLE_GROUPS, image);
    assert!(!lines.is_empty());
    for line in &lines {
        let restarts = [": 1 pod restarts (image ", "pods restart one at a time, primary last (image "];
        assert!(restarts.iter().any(|restarts| line.contains(restarts)), "{line}");
    }
    let resources = |cluster: &mut Value| {
        entries(cluster)[0]["primary"]["postgres"]["resources"] = json!({"limits": {"memory": "9Gi"}});
    };
    let lines = consequences(resources);
    assert_eq!(lines.len(), 1, "{lines:#?}");
    assert!(lines[0].starts_with("users_db: ") && lines[0].ends_with(')'), "{lines:#?}");
    assert!(
        consequences(|cluster| cluster["spec"]["restartedAt"] = json!("2026-01-01T00:00:00Z"))
            .iter()
            .all(|line| line.ends_with("(restartedAt)") || line.starts_with("and "))
    );
}

#[test]
fn instances_that_have_never_run_do_not_restart() {
    for (initialized, expected) in [("False", "no instance has run yet"), ("Unknown", "pods restart")] {
        let mut old: Value = serde_saphyr::from_str(SAMPLE).unwrap();
        old["status"] = json!({"databases": {"users_db": {"initialized": initialized}}});
        let mut new = old.clone();
        new["spec"]["restartedAt"] = json!("2026-01-02T03:04:05Z");
        let mut lines = between(old, new);
        lines.retain(|line| line.starts_with("users_db"));
        assert!(matches!(&lines[..], [line] if line.contains(expected)), "{lines:?}");
    }
}

#[test]
fn changed_parameters_are_named() {
    let consequences_of = |old: Value, new: Value| {
        let mut cluster: Value = serde_saphyr::from_str(SAMPLE).unwrap();
        let mut of = |settings: Value| {
            cluster["spec"]["databases"]["postgresql"] = settings;
            cluster.clone()
        };
        let (old, new) = (of(old), of(new));
        between(old, new)
    };
    let parameters = |work_mem: &str, jit: &str| json!({"parameters": {"work_mem": work_mem, "jit": jit}});
    for (old, new, change) in [
        (parameters("4MB", "on"), parameters("16MB", "on"), "work_mem 4MB → 16MB"),
        (parameters("4MB", "on"), parameters("16MB", "off"), "jit on → off and 1 more"),
        (
            json!(null),
            json!({"parameters": {"search_path": "a, b, c, d, e, f, g"}}),
            "search_path default → a, b, c, d, e, f, g",
        ),
    ] {
        let line = format!("users_db: reloaded without a restart ({change})");
        assert_eq!(consequences_of(old, new), [line]);
    }
    assert!(consequences_of(parameters("4MB", "on"), parameters("4MB", "on")).is_empty());
}

#[test]
fn a_port_for_reads_restarts_the_gateways() {
    let lines = consequences(|cluster| {
        cluster["spec"]["cells"]["templates"][0]["spec"]["multiGateway"]["service"] = json!({"reads": false});
    });
    assert_eq!(
        lines,
        [
            "multigateway us-east-1: port for reads 5433 is closed",
            "multigateway us-east-1: 2 pods restart (reads)"
        ]
    );
}

#[test]
fn restarts_name_the_changed_setting() {
    let reason = |edit: fn(&mut Value)| {
        let lines = consequences(edit);
        let line = lines.iter().find(|line| line.contains("restart")).unwrap();
        line.rsplit_once('(').unwrap().1.trim_end_matches(')').to_owned()
    };
    let encrypt = |cluster: &mut Value| {
        let gateway = &mut cluster["spec"]["cells"]["templates"][0]["spec"]["multiGateway"];
        gateway["tls"] = json!({"secretRef": {"name": "gateway"}});
    };
    assert_eq!(reason(encrypt), "tls");
    let label = |cluster: &mut Value| cluster["spec"]["admin"]["spec"]["podLabels"] = json!({"team": "a"});
    assert_eq!(reason(label), "labels");
}

#[test]
fn labels_of_all_objects_restart_all_pods() {
    let lines =
        consequences(|cluster| cluster["spec"]["observability"] = json!({"objectLabels": {"team": "a"}}));
    assert!(lines.iter().all(|line| line.contains("restart") && line.ends_with("(labels)")), "{lines:#?}");
    for part in ["users_db: 6 pods", "etcd", "multiadmin", "multigateway", "multiorch"] {
        assert!(lines.iter().any(|line| line.starts_with(part)), "{part}: {lines:#?}");
    }
}

#[test]
fn metrics_restart_everything_but_etcd() {
    let lines = consequences(|cluster| cluster["spec"]["observability"] = json!({"metrics": true}));
    assert_eq!(
        lines,
        [
            "users_db: 6 pods restart one at a time, primary last (observability)",
            "multiadmin: 1 pod restarts (observability)",
            "multigateway us-east-1: 2 pods restart (observability)",
            "multigateway us-west-2: 2 pods restart (observability)",
            "multiorch us-east-1: 1 pod restarts (observability)",
            "multiorch us-west-2: 1 pod restarts (observability)",
        ]
    );
    let others = consequences(|cluster| {
        let clients = json!([{"podSelector": {}}]);
        cluster["spec"]["observability"] = json!({"podMonitor": {"enabled": true}, "clients": clients});
    });
    assert!(others.is_empty(), "{others:?}");
}

/// The sizes of the WAL follow the volumes, but take effect only with another restart.
#[test]
fn volumes_grow_without_a_restart_whatever_the_sizing() {
    let of = |storage: &str| {
        let mut cluster: Value = serde_saphyr::from_str(SAMPLE).unwrap();
        cluster["spec"]["databases"]["postgresql"] = json!({"sizing": "Auto"});
        for entry in entries(&mut cluster).as_array_mut().unwrap() {
            let claim =
                json!({"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": storage}}});
            for pool in entry.as_object_mut().unwrap().values_mut().filter(|pool| pool.is_object()) {
                pool["dataVolumeClaimTemplate"] = claim.clone();
            }
        }
        cluster
    };
    let lines = between(of("20Gi"), of("40Gi"));
    let is_harmless = |line: &String| {
        ["no restart", "without a restart", "grows by itself"].iter().any(|it| line.contains(it))
    };
    assert!(
        lines.iter().any(|line| line.ends_with("online, no restart")) && lines.iter().all(is_harmless),
        "{lines:#?}"
    );
}

#[test]
fn images_are_compared_per_container() {
    let images = |postgres: &str| json!({"postgres": postgres, "pgctld": "ghcr.io/multigres/pgctld:v0.1.0"});
    let consequences_of = |old: &str, new: &str| {
        let mut cluster: Value = serde_saphyr::from_str(SAMPLE).unwrap();
        let mut of = |postgres: &str| {
            cluster["spec"]["databases"]["templates"][0]["spec"]["images"] = images(postgres);
            cluster.clone()
        };
        let (old, new) = (of(old), of(new));
        between(old, new)
    };
    let combined = "ghcr.io/multigres/pgctld:v0.1.0";
    for (old, new, change) in [
        ("postgres:15.3", "postgres:15.4", "15.3 → 15.4".to_owned()),
        // The second one has further containers.
        (combined, "postgres:17.5", format!("{combined} → postgres:17.5")),
    ] {
        let line = format!("users_db: 6 pods restart one at a time, primary last (image {change})");
        assert_eq!(consequences_of(old, new), [line]);
    }
}

#[test]
fn a_removed_part_is_one_consequence() {
    let lines = consequences(|cluster| drop(cluster["spec"].as_object_mut().unwrap().remove("databases")));
    assert!(lines[0].starts_with("database \"users_db\" removed: "), "{lines:#?}");
    assert!(lines[0].ends_with(" kept (Retain)"), "{lines:#?}");
    let lines = of(TABLE_GROUPS, |cluster| {
        cluster["spec"]["databases"]["templates"][0]["spec"]["tableGroups"].as_array_mut().unwrap().pop();
    });
    assert!(lines[0].starts_with("table group "), "{lines:#?}");
    // The policy at the time of the deletion decides.
    let mut old: Value = serde_saphyr::from_str(SAMPLE).unwrap();
    old["spec"]["persistentVolumeClaimRetentionPolicy"] = json!({"whenDeleted": "Delete"});
    let mut new = old.clone();
    drop(entries(&mut new)[0].as_object_mut().unwrap().remove("replica"));
    let line = "users_db us-east-1-replica removed: 2 pods deleted, 2 volumes deleted (Delete)";
    assert_eq!(between(old, new), [line]);
}

#[test]
fn released_children_are_kept() {
    let lines = consequences(|cluster| cluster["spec"]["admin"]["managed"] = json!(false));
    let admin = "MultiAdmin example-multigres-cluster-admin released: not deleted, yours to edit";
    assert_eq!(lines, [format!("admin.managed true → false: {admin}")]);

    let lines = consequences(|cluster| cluster["spec"]["cells"]["managed"] = json!(false));
    assert_eq!(
        lines,
        ["cells.managed true → false: MultiCell us-east-1, us-west-2 released: not deleted, yours to edit"]
    );

    let lines = consequences(|cluster| {
        let address = "example-multigres-cluster-etcd-client.multigres.svc:2379";
        cluster["spec"]["globalTopoServer"]["external"] = json!({ "address": address });
    });
    let etcd = "TopoServer example-multigres-cluster-etcd released: not deleted, yours to edit";
    assert_eq!(lines, [format!("globalTopoServer.external set: {etcd}")]);
}

#[test]
fn changes_of_a_paused_cluster_have_no_effect() {
    let lines = consequences(|cluster| {
        cluster["spec"]["paused"] = json!(true);
        cluster["spec"]["admin"]["spec"]["replicas"] = json!(0);
    });
    assert_eq!(
        lines,
        ["paused: no change takes effect until the cluster is unpaused", "multiadmin: 1 → 0 pods"]
    );
    assert!(consequences(|cluster| cluster["spec"]["paused"] = json!(true)).is_empty());
}

/// The children that a cluster had when it was paused.
struct Before(Value);

impl Lookup for Before {
    fn controlled_children(&self, _: &MultigresCluster) -> Known<Children> {
        Known::Yes(resolve::children(&cluster(self.0.clone())))
    }
}

#[test]
fn unpausing_announces_all_changes_made_meanwhile() {
    let mut before: Value = serde_saphyr::from_str(SAMPLE).unwrap();
    before["spec"]["persistentVolumeClaimRetentionPolicy"] = json!({"whenDeleted": "Delete"});
    let children = Before(before.clone());
    let mut edited = before.clone();
    edited["spec"]["admin"]["spec"]["image"] = json!("multigres/multigres:v2");
    drop(edited["spec"].as_object_mut().unwrap().remove("databases"));
    let paused = |mut cluster: Value| {
        cluster["spec"]["paused"] = json!(true);
        cluster
    };
    let removed = "database \"users_db\" removed: 7 pods deleted, 7 volumes deleted (Delete)";
    let lines = knowing(&children, paused(edited.clone()), edited.clone());
    assert_eq!(
        [&lines[0], lines.last().unwrap()],
        [removed, "multiadmin: 1 pod restarts (image latest → v2)"]
    );
    // Nothing was edited, or the cluster stays paused.
    assert!(knowing(&children, paused(before.clone()), before).is_empty());
    assert!(knowing(&children, paused(edited.clone()), paused(edited)).is_empty());
}

#[test]
fn the_same_amount_in_another_unit_restarts_nothing() {
    let requests = |cpu: &str, memory: &str| {
        let mut cluster: Value = serde_saphyr::from_str(SAMPLE).unwrap();
        let resources = json!({"requests": {"cpu": cpu}, "limits": {"memory": memory}});
        entries(&mut cluster)[0]["primary"]["postgres"]["resources"] = resources.clone();
        cluster["spec"]["admin"]["spec"]["resources"] = resources;
        cluster
    };
    for (cpu, memory, restarts) in
        [("1000m", "4Gi", false), ("1.0", "4096Mi", false), ("1001m", "4Gi", true), ("1", "4G", true)]
    {
        let lines = between(requests("1", "4Gi"), requests(cpu, memory));
        assert_eq!(!lines.is_empty(), restarts, "{cpu} {memory}: {lines:#?}");
    }
}

#[test]
fn a_long_list_of_consequences_is_shortened() {
    let lines = consequences(|cluster| cluster["spec"]["restartedAt"] = json!("2026-01-01T00:00:00Z"));
    assert!(lines.len() <= READABLE + 1, "{lines:#?}");
    assert!(lines[0].starts_with("users_db: 6 pods restart"), "databases come first: {lines:#?}");
}

#[test]
fn only_the_pods_whose_templates_an_upgrade_changes_restart() {
    let today = cluster(serde_saphyr::from_str(SAMPLE).unwrap());
    let calculator = ImpactCalculator { environment: Environment::default() };
    let from = |format: i32| -> Vec<String> {
        let mut running = resolve::children(&today);
        running.shards[0].spec.pods.workload_revision = Some(format);
        running.cells[0].spec.pods.workload_revision = Some(format);
        calculator
            .between(running, resolve::children(&today), &today)
            .into_iter()
            .map(|one| one.text)
            .collect()
    };
    let instances = "users_db: 6 pods restart one at a time, primary last (a newer operator)";
    let has = |format: i32, part: &str| from(format).iter().any(|line| line.starts_with(part));
    assert!(has(9, instances) && has(9, "multigateway") && !has(9, "multiorch"), "{:#?}", from(9));
    assert_eq!(from(multigres_crds::migration::FORMAT), [""; 0]);
    assert!(consequences(|cluster| cluster["spec"]["workloadRevision"] = json!(2)).is_empty());
}

/// Any cluster. Two strategies for clusters do not fit on the stack of a test, so this one is on the heap.
fn any_cluster() -> BoxedStrategy<Value> {
    admissible().boxed()
}

/// Two versions of a cluster. On average, two sections of its spec differ.
pub(crate) fn any_change() -> impl Strategy<Value = (MultigresCluster, MultigresCluster)> {
    (any_cluster(), any_cluster(), any::<[u32; 3]>()).prop_map(|(old, other, masks)| {
        let (mut new, chosen) = (old.clone(), masks.into_iter().fold(u32::MAX, |all, mask| all & mask));
        for (index, (section, value)) in other["spec"].as_object().unwrap().iter().enumerate() {
            if chosen & (1_u32 << index) != 0 {
                new["spec"][section] = value.clone();
            }
        }
        (cluster(old), cluster(new))
    })
}

/// A copy in which equal amounts are equal texts.
fn in_one_unit(value: &Value) -> Value {
    match value {
        Value::Object(fields) => {
            fields.iter().map(|(name, value)| (name.clone(), in_one_unit(value))).collect()
        }
        Value::Array(items) => items.iter().map(in_one_unit).collect(),
        Value::String(text) => {
            let amount = Quantity::from(text.as_str()).value();
            amount.map_or_else(|| value.clone(), |amount| amount.0.to_string().into())
        }
        _ => value.clone(),
    }
}

/// Number of running pods whose workload gets another template.
fn replaced_pods(old: &MultigresCluster, new: &MultigresCluster) -> i32 {
    let [before, after] = [old, new].map(|cluster| render(cluster, &Environment::default()));
    let replaced = |old: &Manifest| {
        // Random clusters can have two workloads with one name, which admission refuses.
        let is_same = |new: &&Manifest| new.key() == old.key() && new.match_labels().eq(old.match_labels());
        let new = after.iter().find(is_same)?;
        let pods = old.replicas()?.min(new.replicas()?);
        let [old, new] = [old, new].map(|workload| workload.pod_template().map(in_one_unit));
        (old != new).then_some(pods)
    };
    before.iter().filter_map(replaced).sum()
}

/// The number of pods in a line such as `multiadmin: 1 pod restarts (cpu)`.
fn announced_pods(line: &str) -> Option<i32> {
    let (_, rest) = line.split_once(": ")?;
    let (pods, rest) = rest.split_once(' ')?;
    let is_restart = rest.starts_with("pod restarts") || rest.starts_with("pods restart");
    is_restart.then(|| pods.parse().unwrap())
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn the_announced_restarts_are_those_of_changed_templates((old, new) in any_change()) {
        let calculator = ImpactCalculator { environment: Environment::default() };
        let lines = calculator.assess(&old, &new, &Offline).added;
        let announced: i32 = lines.iter().filter_map(|line| announced_pods(&line.text)).sum();
        prop_assert_eq!(announced, replaced_pods(&old, &new), "{:#?}", lines);
    }
}
