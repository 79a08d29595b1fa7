//! Compares the objects of the sample clusters with golden files, and has helpers for other tests.

mod buckets;
mod coverage;
mod etcd;
mod facts;
mod formats;
mod internal_tls;
mod lost_volumes;
mod network_policy;
mod object_labels;
mod observability;
mod orchestrators;
mod own_image;
mod properties;
mod traps;

use k8s_openapi::api::apps::v1::{Deployment, StatefulSet};
use k8s_openapi::api::core::v1::{Container, PodSpec, PodTemplateSpec};
use multigres_crds::v1alpha1::{MultiShard, MultigresCluster};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::*;

/// The sample of the proposal.
fn sample() -> MultigresCluster {
    serde_saphyr::from_str(include_str!("../../tests/samples/proposal-cluster.yaml")).unwrap()
}

/// A cluster with the options that the sample does not use.
fn every_option() -> MultigresCluster {
    serde_saphyr::from_str(include_str!("../../tests/samples/every-option.yaml")).unwrap()
}

fn rendered(cluster: &MultigresCluster) -> Vec<Manifest> {
    render(cluster, &Environment::default())
}

/// The objects of one kind.
fn all<K: DeserializeOwned>(kind: &str, manifests: &[Manifest]) -> Vec<K> {
    let of_kind = manifests.iter().filter(|manifest| manifest.resource.kind == kind);
    of_kind.map(|manifest| serde_json::from_value(manifest.clone().into_body()).unwrap()).collect()
}

fn stateful_sets(manifests: &[Manifest]) -> Vec<StatefulSet> {
    all("StatefulSet", manifests)
}

/// The StatefulSets of pools.
fn pools(manifests: &[Manifest]) -> Vec<StatefulSet> {
    let mut sets = stateful_sets(manifests);
    sets.retain(|set| set.metadata.labels.as_ref().unwrap().contains_key("multigres.com/pool"));
    sets
}

/// The pod templates of all workloads.
fn templates(manifests: &[Manifest]) -> Vec<PodTemplateSpec> {
    let sets = stateful_sets(manifests).into_iter().map(|set| set.spec.unwrap().template);
    let deployments = all::<Deployment>("Deployment", manifests).into_iter();
    sets.chain(deployments.map(|deployment| deployment.spec.unwrap().template)).collect()
}

fn pods(manifests: &[Manifest]) -> Vec<PodSpec> {
    templates(manifests).into_iter().map(|template| template.spec.unwrap()).collect()
}

fn containers(pod: &PodSpec) -> Vec<&Container> {
    pod.init_containers.iter().flatten().chain(&pod.containers).collect()
}

fn container<'a>(pod: &'a PodSpec, name: &str) -> &'a Container {
    containers(pod).into_iter().find(|container| container.name == name).unwrap()
}

/// The path at which a container mounts a volume.
fn mount_path<'a>(container: &'a Container, volume: &str) -> Option<&'a str> {
    let mut mounts = container.volume_mounts.iter().flatten();
    mounts.find(|mount| mount.name == volume).map(|mount| mount.mount_path.as_str())
}

/// The value of an argument `--name=value`.
fn arg<'a>(container: &'a Container, name: &str) -> Option<&'a str> {
    let mut args = container.args.iter().flatten();
    args.find_map(|arg| arg.strip_prefix("--")?.strip_prefix(name)?.strip_prefix('='))
}

/// The value of an environment variable.
fn env<'a>(container: &'a Container, name: &str) -> Option<&'a str> {
    let mut env = container.env.iter().flatten();
    env.find(|env| env.name == name).and_then(|env| env.value.as_deref())
}

fn yaml<'a>(manifests: impl IntoIterator<Item = &'a Manifest>) -> String {
    let documents = manifests.into_iter().map(|manifest| {
        let ownership = manifest.ownership;
        format!("# {ownership:?}\n{}", serde_saphyr::to_string(&*manifest.body).unwrap())
    });
    documents.collect::<Vec<_>>().join("---\n")
}

/// Each child with its objects, as one document.
fn by_child(manifests: &[Manifest]) -> Vec<(String, String)> {
    let is_child = |manifest: &Manifest| manifest.resource.group == multigres_crds::GROUP;
    let groups = manifests.chunk_by(|_, next| !is_child(next));
    groups.map(|group| (group[0].resource.kind.clone(), yaml(group))).collect()
}

#[test]
fn a_pod_at_the_backup_volume_is_neither_bound_to_a_zone_nor_avoided_by_the_instances() {
    let mut pool = multigres_crds::resolve::shards(&sample()).next().unwrap().spec.pools.remove(0);
    pool.pod_labels = [("app".to_owned(), "db".to_owned())].into();
    let nodes = json!({"nodeSelector": {"disk": "ssd"}, "tolerations": [{"operator": "Exists"}]});
    let mut apart = |affinity: Value, keeps_nodes: bool| {
        let mut placement = nodes.clone();
        (placement["zone"], placement["affinity"]) = (json!("a"), affinity);
        pool.placement = serde_json::from_value(placement).unwrap();
        let (placement, labels) = job::apart(&pool, keeps_nodes);
        (json!(placement), labels.len())
    };
    assert_eq!(apart(Value::Null, true), (nodes.clone(), 1));
    assert_eq!(apart(Value::Null, false), (json!({"tolerations": nodes["tolerations"]}), 1));
    let (placement, labels) = apart(json!({"podAntiAffinity": {}}), true);
    assert_eq!((&placement["affinity"], labels), (&json!({}), 0));
}

#[test]
fn golden_sample() {
    let children = by_child(&rendered(&sample()));
    let kinds: Vec<&str> = children.iter().map(|(kind, _)| kind.as_str()).collect();
    assert_eq!(kinds, ["TopoServer", "MultiAdmin", "MultiOrch", "MultiCell", "MultiCell", "MultiShard"]);
    for (index, (kind, yaml)) in children.iter().enumerate() {
        insta::assert_snapshot!(format!("sample-{index}-{kind}"), yaml);
    }
}

#[test]
fn golden_every_option() {
    for (index, (kind, yaml)) in by_child(&rendered(&every_option())).iter().enumerate() {
        insta::assert_snapshot!(format!("every-option-{index}-{kind}"), yaml);
    }
}

/// The lines that only one of two documents has.
fn changed_lines(before: &Value, after: &Value) -> String {
    let lines = |value: &Value| {
        let yaml = serde_saphyr::to_string(value).unwrap();
        yaml.lines().map(str::to_owned).collect::<Vec<_>>()
    };
    let (before, after) = (lines(before), lines(after));
    let without = |lines: &[String], others: &[String], mark: &str| {
        let changed = lines.iter().filter(|line| !others.contains(line));
        changed.map(|line| format!("{mark}{line}")).collect::<Vec<_>>()
    };
    [without(&before, &after, "-"), without(&after, &before, "+")].concat().join("\n")
}

#[test]
fn golden_secrets() {
    let cluster = sample();
    let shard: MultiShard = all("MultiShard", &rendered(&cluster)).remove(0);
    let record = shard.spec.database_record.clone().unwrap();
    let secrets = [
        secrets::password(&shard, "p@ss/word"),
        secrets::connection(&shard, &record, Some("p@ss/word"), None),
        secrets::connection(&shard, &record, None, None),
    ];
    insta::assert_snapshot!("secrets", yaml(&secrets));
}

#[test]
fn new_volumes_and_drills_get_the_size_that_was_reached() {
    let mut shard = multigres_crds::resolve::shards(&sample()).next().unwrap();
    let [first, other] = [0, 1].map(|index| shard.spec.pools[index].name.clone());
    let environment = Environment::default();
    let templates = |shard: &MultiShard| -> Vec<_> {
        shard.workloads(&environment).iter().map(|set| set.pod_template().cloned()).collect()
    };
    let (before, asked) =
        (templates(&shard), shard.spec.pools[0].data_volume_claim_template.resources.clone());
    let asked = asked.requests.storage.unwrap().0.to_string();
    for (grown, limit, expected) in [
        (&first, None, "9Ti"),
        (&first, Some("8Ti"), "9Ti"),
        (&other, Some("8Ti"), "8Ti"),
        (&other, Some("10Ti"), "9Ti"),
        (&other, None, &asked),
    ] {
        shard.status.get_or_insert_default().grown_volumes = [(grown.clone(), "9Ti".into())].into();
        shard.spec.pools[0].data_volume_claim_template.grow_up_to = limit.map(Into::into);
        let claims = [
            shard.workloads(&environment)[0].claim_templates().pop(),
            super::restore::drill(&shard, &environment)[0].claim(),
        ];
        for claim in claims {
            assert_eq!(serde_json::json!(claim)["spec"]["resources"]["requests"]["storage"], expected);
        }
        assert_eq!(templates(&shard), before);
    }
}

#[test]
fn huge_pages_are_off_unless_requested() {
    for (limit, expected) in [("memory", Some("'off'")), ("hugepages-2Mi", Some("'try'"))] {
        let mut shard = multigres_crds::resolve::shards(&sample()).next().unwrap().spec;
        for pool in &mut shard.pools {
            pool.postgres.resources =
                serde_json::from_value(serde_json::json!({"limits": {limit: "1Gi"}})).unwrap();
        }
        let file = instance::parameters::read_at_start(&shard);
        assert_eq!(file.lines().find_map(|line| line.strip_prefix("huge_pages = ")), expected);
    }
}
