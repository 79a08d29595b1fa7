//! All rules of admission on a real API server. For each, there is a refused case with its exact causes, and a
//! similar case that is allowed.

mod amounts;
pub mod backups;
mod changes;
pub mod children;
mod documentation;
mod forced;
mod imports;
mod logins;
mod naming;
mod offline;
mod parameters;
pub mod passed_on;
mod primaries;
pub mod reasons;
mod shards;
mod sharing;
mod units;
mod update;
mod warnings;

use std::collections::BTreeSet;

use serde_json::{Value, json};
use testbed::Options;

use crate::answers::Cause;
use crate::installation::{Installation, NAMESPACE, Namespace, eventually};
use crate::samples::{SMALL, condition, converged};

/// A valid cluster with a database in each form. It is paused, so no objects are created for it.
const SOUND: &str = "
apiVersion: multigres.com/v1alpha1
kind: MultigresCluster
metadata: {name: sound}
spec:
  paused: true
  globalTopoServer: {rootPath: /multigres/sound}
  cells:
    templates:
    - {name: zone-a, spec: {multiGateway: {service: {type: ClusterIP}}}}
    - {name: zone-b, spec: {multiGateway: {service: {type: ClusterIP}}}}
  databases:
    templates:
    - name: short
      spec:
        roles: [{name: app, access: owner}]
        pools:
        - cell: zone-a
          primary: {replicas: 2, dataVolumeClaimTemplate: &volume {accessModes: [ReadWriteOnce], resources: {requests: {storage: 10Gi}}}}
          replica: {}
        - {cell: zone-b, replica: {dataVolumeClaimTemplate: *volume}}
    - name: full
      spec:
        tableGroups:
        - name: default
          partitioning: {shards: 1}
          shardTemplate:
            pools:
            - {type: replica, cell: zone-a, replicas: 2, dataVolumeClaimTemplate: *volume}
            - {type: readOnly, cell: zone-b, name: reports, dataVolumeClaimTemplate: *volume}
";

/// An edit of a cluster, and the expected causes.
type Case = (&'static str, fn(&mut Value), &'static [Cause]);

/// Cases of new clusters.
fn creations() -> impl Iterator<Item = &'static Case> {
    naming::CASES
        .iter()
        .chain(shards::CASES)
        .chain(amounts::CASES)
        .chain(passed_on::CASES)
        .chain(sharing::CASES)
        .chain(parameters::CASES)
        .chain(units::CASES)
        .chain(primaries::CASES)
        .chain(changes::CASES)
        .chain(imports::CASES)
        .chain(logins::CASES)
}

pub fn sound() -> Value {
    serde_saphyr::from_str(SOUND).unwrap()
}

/// The valid cluster with another name.
fn sound_as(name: &str) -> Value {
    let mut cluster = sound();
    cluster["metadata"]["name"] = name.into();
    cluster
}

fn edited(mut cluster: Value, edit: fn(&mut Value)) -> Value {
    edit(&mut cluster);
    cluster
}

/// The pools of the `pools` form.
pub fn entries(cluster: &mut Value) -> &mut Value {
    &mut cluster["spec"]["databases"]["templates"][0]["spec"]["pools"]
}

/// The only table group of the full form.
pub fn group(cluster: &mut Value) -> &mut Value {
    &mut cluster["spec"]["databases"]["templates"][1]["spec"]["tableGroups"][0]
}

/// A pool of the full form.
pub fn pool(cluster: &mut Value, index: usize) -> &mut Value {
    &mut group(cluster)["shardTemplate"]["pools"][index]
}

fn topology(cluster: &mut Value) -> &mut Value {
    &mut cluster["spec"]["globalTopoServer"]
}

/// The template of the first cell.
fn cell(cluster: &mut Value) -> &mut Value {
    &mut cluster["spec"]["cells"]["templates"][0]
}

fn database(cluster: &mut Value, index: usize) -> &mut Value {
    &mut cluster["spec"]["databases"]["templates"][index]
}

/// The volume of the primary in the `pools` form. Its replicas inherit it.
fn volume(cluster: &mut Value) -> &mut Value {
    &mut entries(cluster)[0]["primary"]["dataVolumeClaimTemplate"]
}

fn push(list: &mut Value, item: Value) {
    list.as_array_mut().unwrap().push(item);
}

/// Repeats the last item of a list with new names until the list has `count` items.
fn fill(list: &mut Value, count: usize) {
    let items = list.as_array_mut().unwrap();
    let mut copy = items.last().unwrap().clone();
    for index in items.len()..count {
        copy["name"] = format!("n{index}").into();
        items.push(copy.clone());
    }
}

fn rename(cluster: &mut Value, name: &str) {
    cluster["metadata"] = json!({"name": name});
}

fn generate(cluster: &mut Value, prefix: &str) {
    cluster["metadata"] = json!({"generateName": prefix});
}

/// Removes a field.
fn without(object: &mut Value, field: &str) {
    object.as_object_mut().unwrap().remove(field).unwrap();
}

#[tokio::test]
async fn the_rules_for_new_clusters_apply() {
    let namespace = Installation::shared().await.namespace("rules-create").await;
    sharing::create_neighbor(&namespace).await;
    sharing::create_retained_etcd_volume(&namespace).await;
    let clusters = namespace.clusters().dry_run();
    for (rule, edit, causes) in creations() {
        let answer = clusters.create(&edited(sound(), *edit)).await;
        eprintln!("{rule} {causes:?}");
        match *causes {
            [] => drop(answer.allowed()),
            causes => answer.assert_invalid(causes),
        }
    }
}

#[tokio::test]
async fn the_rules_for_updates_apply() {
    let namespace = Installation::shared().await.namespace("rules-update").await;
    let names = (0..update::CASES.len()).map(|index| format!("stored-{index}"));
    update::create_volumes(&namespace, names).await;
    let clusters = namespace.clusters();
    for (index, (stored, cases)) in update::CASES.iter().enumerate() {
        let name = format!("stored-{index}");
        let before = edited(sound_as(&name), *stored);
        clusters.create(&before).await.allowed();
        let clusters = namespace.clusters().dry_run();
        for (rule, edit, causes) in *cases {
            let after = edited(before.clone(), *edit);
            let answer = clusters.update_spec(&name, &after["spec"]).await;
            eprintln!("{rule} {causes:?}");
            match *causes {
                [] => drop(answer.allowed()),
                causes => answer.assert_invalid(causes),
            }
        }
    }
}

#[tokio::test]
async fn warnings_appear_only_when_they_apply() {
    let namespace = Installation::shared().await.namespace("rules-warnings").await;
    update::create_volumes(&namespace, std::iter::once("made".to_owned())).await;
    warnings::create_clusters(&namespace).await;
    let clusters = namespace.clusters().dry_run();
    let made = sound_as("made");
    for (rule, warned, says, silent) in warnings::CREATED {
        eprintln!("{rule} {says}");
        clusters.create(&edited(made.clone(), *warned)).await.allowed().assert_warns(says);
        clusters.create(&edited(made.clone(), *silent)).await.allowed().assert_silent(says);
    }
    for (rule, warned, says, silent) in warnings::CHANGED {
        eprintln!("{rule} {says}");
        let update =
            async |edit| clusters.update_spec("sound", &edited(sound(), edit)["spec"]).await.allowed();
        update(*warned).await.assert_warns(says);
        update(*silent).await.assert_silent(says);
    }
}

/// Fails if a rule is not in these tables, because it may not work on an API server.
#[test]
fn every_rule_has_a_refused_and_an_allowed_case() {
    let updates = update::CASES.iter().flat_map(|(_, cases)| *cases);
    let (mut refused, mut passed) = (BTreeSet::new(), BTreeSet::new());
    let of_backups = backups::CASES.iter().chain(backups::REQUESTED);
    for (rule, _, causes) in creations().chain(of_backups).chain(updates).chain(units::STORED) {
        let tried = if causes.is_empty() { &mut passed } else { &mut refused };
        tried.insert(*rule);
    }
    for (rule, _, _, causes) in children::all() {
        let tried = if causes.is_empty() { &mut passed } else { &mut refused };
        tried.insert(*rule);
    }
    for rule in multigres_webhooks::rules::RULES {
        assert!(refused.contains(rule.id), "{}: no case that is refused", rule.id);
        assert!(passed.contains(rule.id), "{}: no case that passes", rule.id);
    }
    let of_clusters =
        warnings::CREATED.iter().chain(warnings::CHANGED).chain(units::WARNED).map(|(rule, ..)| *rule);
    let of_children = children::WARNED.iter().map(|(rule, ..)| *rule);
    let warned: BTreeSet<&str> = of_clusters.chain(of_children).collect();
    for rule in multigres_webhooks::rules::WARNINGS {
        assert!(warned.contains(rule.id), "{}: no case that is warned of", rule.id);
    }
}

/// [`SMALL`] with another size of the primary's volume.
fn small_of(storage: &str) -> String {
    SMALL.replace("storage: 2048Mi", &format!("storage: {storage}"))
}

async fn apply(namespace: &Namespace<'_>, storage: &str) -> Result<String, String> {
    namespace.apply(&small_of(storage)).await
}

/// U05 reads the actual sizes of volumes. The paused cluster simulates a failed expansion.
#[tokio::test]
async fn a_failed_expansion_of_volumes_can_be_reverted() {
    let namespace = Installation::shared().await.namespace("rules-growth").await;
    apply(&namespace, "2Gi").await.unwrap();
    converged(&namespace, "small").await;
    namespace.clusters().merge("small", json!({"spec": {"paused": true}})).await.allowed();
    apply(&namespace, "4Gi").await.unwrap();
    let refused = apply(&namespace, "1Gi").await.unwrap_err();
    assert!(refused.contains("\"1Gi\" is less than the current \"4Gi\""), "{refused}");
    apply(&namespace, "2Gi").await.unwrap();
}

/// [`SMALL`] with an edit.
fn small(edit: impl FnOnce(&mut Value)) -> String {
    let mut cluster = serde_saphyr::from_str(SMALL).unwrap();
    edit(&mut cluster);
    cluster.to_string()
}

/// The API server of the tests refuses ambiguous ranges, as Kubernetes does from 1.36 on.
#[tokio::test]
async fn objects_get_the_network_of_an_ambiguous_range() {
    let namespace = Installation::shared().await.namespace("rules-ranges").await;
    let with = |range: &str| {
        small(|cluster| {
            let annotations = json!({multigres_crds::range::ANNOTATION: format!("::/0,{range}")});
            cell(cluster)["spec"]["multiGateway"]["service"] = json!({"type": "LoadBalancer", "loadBalancerSourceRanges": [range], "annotations": annotations});
            let clients = json!([{"ipBlock": {"cidr": range}}]);
            cluster["spec"]["networkPolicy"] = json!({"enabled": true, "clients": clients});
            let clients = json!([{"ipBlock": {"cidr": "0.0.0.0/0", "except": [range]}}]);
            cluster["spec"]["observability"] = json!({"metrics": true, "clients": clients});
        })
    };
    let output = namespace.apply(&with("10.1.2.3/8")).await.unwrap();
    assert!(output.contains("10.1.2.3/8 means all of 10.0.0.0/8"), "{output}");
    converged(&namespace, "small").await;
    let objects = namespace.must(&["get", "services,networkpolicies", "-o", "jsonpath={.items}"]).await;
    for expected in [
        r#""loadBalancerSourceRanges":["10.0.0.0/8"]"#,
        r#"source-ranges":"::/0,10.0.0.0/8""#,
        r#""cidr":"10.0.0.0/8""#,
        r#""except":["10.0.0.0/8"]"#,
    ] {
        assert!(objects.contains(expected), "{expected}: {objects}");
    }
    // The advice of the warning locks out no client.
    let output = namespace.apply(&with("10.0.0.0/8")).await.unwrap();
    assert!(!output.contains("connect") && !output.contains("means all of"), "{output}");
}

/// The volume is expanded online, as the warning says.
#[tokio::test]
async fn a_failed_expansion_of_backup_volumes_can_be_reverted() {
    let namespace = Installation::shared().await.namespace("rules-backups").await;
    let of = |storage: &str| {
        small(|cluster| {
            let claim =
                json!({"accessModes": ["ReadWriteMany"], "resources": {"requests": {"storage": storage}}});
            cluster["spec"]["backup"] = json!({"filesystem": {"volumeClaimTemplate": claim}});
        })
    };
    let pods = async || namespace.must(&["get", "pods", "-o", "jsonpath={.items[*].metadata.uid}"]).await;
    namespace.apply(&of("10Gi")).await.unwrap();
    converged(&namespace, "small").await;
    let before = pods().await;
    let output = namespace.apply(&of("20Gi")).await.unwrap();
    assert!(output.contains("app backups: volume grows 10Gi → 20Gi online, no restart"), "{output}");
    let has = |claim: &Value, storage: &str| {
        let sizes = ["/spec/resources/requests/storage", "/status/capacity/storage"];
        sizes.iter().all(|size| claim.pointer(size) == Some(&storage.into()))
    };
    let claim = "small-app-default-0-inf-backup";
    namespace.until("pvc", claim, "grown", |claim| has(claim, "20Gi")).await;
    converged(&namespace, "small").await;
    let shard = namespace.get("multishard", "small-app-default-0-inf").await.unwrap();
    assert_eq!((condition(&shard, "ImmutableField"), pods().await), (None, before));

    // While the cluster is paused, no claim grows. This looks like a failed expansion.
    namespace.clusters().merge("small", json!({"spec": {"paused": true}})).await.allowed();
    namespace.apply(&of("40Gi")).await.unwrap();
    let refused = namespace.apply(&of("10Gi")).await.unwrap_err();
    assert!(refused.contains("\"10Gi\" is less than the current \"40Gi\""), "{refused}");
    namespace.apply(&of("20Gi")).await.unwrap();
}

/// U06 depends on existing claims. A claim that does not exist yet will be created with the new class.
#[tokio::test]
async fn the_storage_class_of_missing_claims_may_change() {
    let namespace = Installation::shared().await.namespace("rules-unmade").await;
    let of = |class: &str, replicas: i32| {
        small(|cluster| {
            let pools = &mut cluster["spec"]["databases"]["templates"][0]["spec"]["pools"][0];
            pools["primary"]["replicas"] = json!(2);
            let mut claim = pools["primary"]["dataVolumeClaimTemplate"].clone();
            claim["storageClassName"] = json!(class);
            pools["replica"] = json!({"replicas": replicas, "dataVolumeClaimTemplate": claim});
        })
    };
    namespace.apply(&of("standard", 0)).await.unwrap();
    converged(&namespace, "small").await;
    namespace.apply(&of("limited", 0)).await.unwrap();
    let set = "small-app-default-0-inf-a-replica-pg";
    let class = "/spec/volumeClaimTemplates/0/spec/storageClassName";
    let is_made_anew = |set: &Value| set.pointer(class) == Some(&"limited".into());
    namespace.until("statefulset", set, "made anew", is_made_anew).await;
    namespace.apply(&of("limited", 1)).await.unwrap();
    let claim = format!("data-{set}-0");
    namespace
        .until("pvc", &claim, "of the class", |claim| claim["spec"]["storageClassName"] == "limited")
        .await;
    // A dry run, because the change is allowed until the claim is bound.
    let trial = ["apply", "--dry-run=server", "-f", "-"];
    let known = || async { namespace.with_input(&trial, &of("standard", 1)).await.err() };
    let refused = crate::installation::eventually("admission knows of the claim", known).await.unwrap();
    assert!(refused.contains("cannot change from \"limited\" to \"standard\""), "{refused}");
}

/// Makes another replica the leader, which does nothing. So the operator does not overwrite the statuses that this
/// test writes.
async fn take_over_lease(installation: &Installation, term: usize) {
    let lease = json!({
        "apiVersion": "coordination.k8s.io/v1", "kind": "Lease",
        "metadata": {"name": "multigres-operator", "namespace": NAMESPACE},
        "spec": {"holderIdentity": "nobody", "leaseTransitions": term},
    });
    let kubectl = installation.control_plane.kubectl();
    let apply = ["apply", "--server-side", "--force-conflicts", "-f", "-"];
    kubectl.must_with_stdin(apply, &lease.to_string()).await.unwrap();
}

/// The rules and the CRD read from the status if there ever was data.
#[tokio::test]
async fn immutable_fields_may_change_before_initialization() {
    let options = Options { controllers: false, ..Options::default() };
    let installation = Installation::start(options).await.unwrap();
    installation.end_operator().await.unwrap();
    take_over_lease(&installation, 0).await;
    installation.start_operator().await.unwrap();
    let namespace = installation.namespace("rules-major").await;
    let clusters = namespace.clusters();
    let of_major = |name: &str, major: &str| {
        let mut cluster = sound_as(name);
        cluster["spec"]["paused"] = json!(false);
        cluster["spec"]["databases"]["images"] = json!({"postgres": format!("example.com/postgres:{major}")});
        cluster
    };
    let both = |initialized: &str| {
        let state = json!({"initialized": initialized});
        json!({"short": state, "full": state})
    };
    for (term, (databases, is_allowed)) in [
        (both("False"), true),
        (both("True"), false),
        (both("Unknown"), false),
        (json!({"short": {"initialized": "False"}}), false),
        (json!({}), false),
    ]
    .into_iter()
    .enumerate()
    {
        // Nobody renews this Lease, so take it again before it expires.
        take_over_lease(&installation, term + 1).await;
        let name = format!("major-{term}");
        // An operator that has just started may not respond to the first request.
        let create = || async { clusters.create(&of_major(&name, "16")).await.is_allowed().then_some(()) };
        eventually("a cluster is made", create).await.unwrap();
        let status = json!({"status": {"databases": databases}});
        clusters.merge_subresource("status", &name, status).await.allowed();
        let mut corrected = of_major(&name, "17");
        corrected["spec"]["globalTopoServer"]["rootPath"] = json!(format!("/other/{name}"));
        corrected["spec"]["assignedUserIds"] = json!(true);
        units::default_database(&mut corrected, "full");
        group(&mut corrected)["partitioning"]["shards"] = json!(2);
        let answer = clusters.update_spec(&name, &corrected["spec"]).await;
        if is_allowed {
            answer.allowed();
        } else {
            answer.assert_invalid(&[
                ("Invalid", "spec.assignedUserIds", "cannot be changed"),
                ("Invalid", "spec.databases.defaultDatabase", "cannot be changed"),
                (
                    "Forbidden",
                    "spec.databases.images.postgres",
                    "is PostgreSQL 17, which cannot read the data of 16",
                ),
                (
                    "Invalid",
                    "spec.databases.templates[1].spec.tableGroups[0].partitioning.shards",
                    "cannot be changed",
                ),
                ("Invalid", "spec.globalTopoServer.rootPath", "cannot be changed"),
            ]);
        }
    }
}
