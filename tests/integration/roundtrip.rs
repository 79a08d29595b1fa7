//! The API server accepts all objects that are built for an admitted cluster, and stores them without a difference
//! that the operator would repair.

mod restart;

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Mutex;
use std::time::Instant;

use futures::StreamExt;
use generators::{admissible_in, broken_in, hostile_in};
use kube::api::{Api, DynamicObject, Patch, PatchParams, PostParams};
use kube::core::{ApiResource, GroupVersionKind};
use multigres_crds::kind::Kind;
use multigres_crds::resolve;
use multigres_crds::v1alpha1::{DatabaseRole, MultiShard, MultiShardSpec, MultigresCluster, RestoreFrom};
use multigres_operator::apply::{Drift, MANAGER};
use multigres_operator::build::repository::Repository;
use multigres_operator::build::restore::{drill, restore};
use multigres_operator::build::{Environment, Manifest, render, secrets};
use multigres_webhooks::document::schema::{Schema, Strictness};
use proptest::strategy::{BoxedStrategy, Strategy, ValueTree};
use proptest::test_runner::TestRunner;
use serde::Deserialize;
use serde_json::{Value, json};

use crate::answers::Answer;
use crate::installation::{Installation, Namespace};
use crate::rules::passed_on::REFUSED_BY_API_SERVER;
use crate::rules::reasons;
use crate::rules::sound;

/// Number of clusters. Each has dozens of objects.
const CLUSTERS: usize = 500;
/// Number of additional clusters to find rarely broken rules.
const FURTHER: usize = 20_000;
/// Number of objects that are sent at the same time.
const AT_ONCE: usize = 8;
/// Number of attempts if a webhook does not answer in time.
const TRIES: usize = 10;

/// Rules, and a part of the field that each of them checks. Without one of these rules, admission would allow
/// clusters that Kubernetes refuses later. The test finds such a cluster for each rule.
const NEEDED: &[(&str, &str)] = &[
    ("C14", "resources"),
    ("C23", "imagePullSecrets"),
    ("C23", "loadBalancerSourceRanges"),
    ("C23", "networkPolicy"),
    ("C23", "placement"),
    ("C23", "podAnnotations"),
    ("C23", "podLabels"),
    ("C23", "resources"),
    ("C23", "service.annotations"),
    ("C23", "serviceAccountName"),
];

/// Number of clusters, which an environment variable can increase.
fn clusters() -> usize {
    std::env::var("ROUNDTRIP").ok().and_then(|count| count.parse().ok()).unwrap_or(CLUSTERS)
}

/// Random clusters. Most contain unusual values, some are valid or broken.
struct Clusters {
    runner: TestRunner,
    kinds: [BoxedStrategy<Value>; 3],
    count: usize,
}

impl Clusters {
    fn of(namespace: &str) -> Self {
        let kinds =
            [admissible_in(namespace).boxed(), broken_in(namespace).boxed(), hostile_in(namespace).boxed()];
        Self { runner: TestRunner::deterministic(), kinds, count: 0 }
    }

    fn next(&mut self) -> Value {
        let kind = (self.count % 8).min(2);
        self.count += 1;
        self.kinds[kind].new_tree(&mut self.runner).unwrap().current()
    }
}

/// Sends objects to the API server, except those that it has already accepted.
struct Trial<'n> {
    namespace: &'n Namespace<'n>,
    accepted: Mutex<HashSet<u64>>,
}

impl<'n> Trial<'n> {
    async fn in_namespace(namespace: &'n Namespace<'n>) -> Self {
        namespace.until("serviceaccount", "default", "exists, as pods require", |_| true).await;
        Self { namespace, accepted: Mutex::default() }
    }

    /// The problem that a check finds in an object.
    async fn check(&self, object: &Value, problem: impl Future<Output = Option<String>>) -> Option<String> {
        let mut hasher = DefaultHasher::new();
        object.hash(&mut hasher);
        let digest = hasher.finish();
        if self.accepted.lock().unwrap().contains(&digest) {
            return None;
        }
        let problem = problem.await;
        if problem.is_none() {
            self.accepted.lock().unwrap().insert(digest);
        }
        problem
    }

    /// Reasons why objects, or the pods that are created from them, would not run as requested.
    async fn problems(&self, manifests: &[Manifest]) -> Vec<String> {
        futures::stream::iter(manifests)
            .map(async |manifest| {
                let of_object = self.check(&manifest.body, self.of_object(manifest)).await;
                let Some(pod) = pod(manifest) else { return [of_object, None] };
                [of_object, self.check(&pod, self.of_pod(manifest, &pod)).await]
            })
            .buffer_unordered(AT_ONCE)
            .flat_map(|found| futures::stream::iter(found.into_iter().flatten()))
            .collect()
            .await
    }

    /// Removes a rule from `missed` if it is the only one that refuses this cluster, and the API server would
    /// refuse it, too.
    async fn find_needed_rule(&self, cluster: Value, missed: &mut BTreeSet<(&'static str, &'static str)>) {
        if let Some(rule) = needed_rule(&cluster).filter(|rule| missed.contains(rule))
            && self.is_refused_by_kubernetes(cluster).await
        {
            println!("without {rule:?}, Kubernetes would refuse an admitted cluster");
            missed.remove(&rule);
        }
    }

    /// True if the built-in objects of a cluster have a problem. Its children do not count, because admission
    /// refuses them for the same reason as the cluster.
    async fn is_refused_by_kubernetes(&self, cluster: Value) -> bool {
        let mut manifests = all_objects(cluster);
        manifests.retain(|manifest| !manifest.resource.group.ends_with("multigres.com"));
        !self.problems(&manifests).await.is_empty()
    }

    async fn of_object(&self, manifest: &Manifest) -> Option<String> {
        let client = self.namespace.client();
        let api: Api<DynamicObject> = Api::namespaced_with(client, &self.namespace.name, &manifest.resource);
        let params = PatchParams { dry_run: true, ..PatchParams::apply(MANAGER).force() };
        let name = format!("{} {}", manifest.resource.kind, manifest.name);
        let patch = Patch::Apply(&*manifest.body);
        match with_retries(|| api.patch(&manifest.name, &params, &patch)).await {
            Err(error) => Some(format!("{name} is refused: {error}")),
            Ok(stored) => {
                let stored = serde_json::to_value(stored).unwrap();
                let drift = Drift::between(&manifest.body, &stored, MANAGER);
                (!drift.is_none()).then(|| format!("{name} is stored otherwise: {}", drift.paths(&stored)))
            }
        }
    }

    /// The API server may accept a pod template but refuse its pods.
    async fn of_pod(&self, manifest: &Manifest, pod: &Value) -> Option<String> {
        let resource = ApiResource::from_gvk(&GroupVersionKind::gvk("", "v1", "Pod"));
        let api = Api::namespaced_with(self.namespace.client(), &self.namespace.name, &resource);
        let pod = DynamicObject::deserialize(pod).unwrap();
        let params = PostParams { dry_run: true, ..PostParams::default() };
        let refused = with_retries(|| api.create(&params, &pod)).await.err()?;
        Some(format!("pods of {} {} are refused: {refused}", manifest.resource.kind, manifest.name))
    }
}

/// True if an error says that a webhook did not answer in time.
fn is_late(error: &str) -> bool {
    ["failed calling webhook", "could not be checked in time"].iter().any(|part| error.contains(part))
}

/// Repeats a request until the API server has a verdict about the object. On a busy machine, its call of a webhook
/// may time out.
async fn with_retries<T, F: Future<Output = kube::Result<T>>>(ask: impl Fn() -> F) -> kube::Result<T> {
    for _ in 1..TRIES {
        match ask().await {
            Err(error) if is_late(&error.to_string()) => {}
            answer => return answer,
        }
    }
    ask().await
}

/// Creates a cluster as a dry run, with retries like [`with_retries`].
async fn review(namespace: &Namespace<'_>, cluster: &Value) -> Answer {
    let clusters = namespace.clusters().dry_run();
    for _ in 1..TRIES {
        let answer = clusters.create(cluster).await;
        if answer.is_allowed() || !is_late(answer.message()) {
            return answer;
        }
    }
    clusters.create(cluster).await
}

/// A pod as a controller creates it from a template, without references to objects that must already exist.
fn pod(manifest: &Manifest) -> Option<Value> {
    let mut pod = manifest.pod_template()?.clone();
    pod["apiVersion"] = json!("v1");
    pod["kind"] = json!("Pod");
    pod["metadata"]["generateName"] = json!("tried-");
    let claims = manifest.claim_templates();
    let spec = pod["spec"].as_object_mut()?;
    for field in ["serviceAccountName", "priorityClassName"] {
        spec.remove(field);
    }
    let volumes = spec.entry("volumes").or_insert_with(|| json!([])).as_array_mut()?;
    volumes.extend(claims.iter().map(
        |claim| json!({ "name": claim.metadata.name, "persistentVolumeClaim": { "claimName": "made" } }),
    ));
    Some(pod)
}

/// The needed rule that alone refuses a cluster.
fn needed_rule(cluster: &Value) -> Option<(&'static str, &'static str)> {
    let errors = reasons::errors_of(cluster, None);
    let found = |(rule, part): &&(&str, &str)| {
        !errors.is_empty()
            && errors.iter().all(|error| error.rule == Some(rule) && error.field.contains(part))
    };
    NEEDED.iter().find(found).copied()
}

#[tokio::test]
async fn the_api_server_stores_objects_of_admitted_clusters_unchanged() {
    let namespace = Installation::shared().await.namespace("roundtrip").await;
    let trial = Trial::in_namespace(&namespace).await;
    let mut generated = Clusters::of(&namespace.name);
    let (mut admitted, mut refused, mut objects) = (0, 0, 0);
    let (mut problems, began) = (BTreeMap::new(), Instant::now());
    let mut missed = NEEDED.iter().copied().collect::<BTreeSet<_>>();
    while admitted < clusters() {
        let cluster = generated.next();
        let answer = review(&namespace, &cluster).await;
        if !answer.is_allowed() {
            assert!(answer.code == 422, "{} {:#}", answer.code, answer.body);
            refused += 1;
            trial.find_needed_rule(cluster, &mut missed).await;
            continue;
        }
        admitted += 1;
        if admitted % 100 == 0 {
            println!("{admitted} clusters admitted after {:.0?}", began.elapsed());
        }
        let manifests = all_objects(answer.body);
        objects += manifests.len();
        for problem in trial.problems(&manifests).await {
            problems.entry(problem).or_insert_with(|| cluster.clone());
        }
    }
    // Some rules are rarely broken. Check further clusters without requests until each rule was found.
    for _ in 0..FURTHER {
        if missed.is_empty() {
            break;
        }
        trial.find_needed_rule(generated.next(), &mut missed).await;
    }
    println!(
        "{admitted} clusters admitted, {refused} refused, {objects} objects, {} problems",
        problems.len()
    );
    let report: Vec<String> =
        problems.iter().take(10).map(|(problem, cluster)| format!("{problem}\nof {cluster}")).collect();
    assert!(problems.is_empty(), "{}", report.join("\n"));
    assert!(missed.is_empty(), "without these rules nothing would have failed: {missed:?}");
}

/// All objects of a cluster, including those that are created later.
fn all_objects(mut cluster: Value) -> Vec<Manifest> {
    // Remove nulls, as the API server does.
    Schema::of(Kind::Cluster).unwrap().violations(&mut cluster, Strictness::Server);
    let cluster: MultigresCluster = serde_json::from_value(cluster).unwrap();
    let mut manifests = render(&cluster, &Environment::default());
    // The shards of a table group differ only in their names, so one of them is enough.
    for shard in resolve::shards(&cluster).filter(|shard| shard.spec.shard.starts_with("0-")) {
        let from = shard.spec.restore_from.as_deref().cloned().unwrap_or_default();
        manifests.extend(restore(&shard, &from, &source(&shard.spec, &from), &Environment::default()));
        manifests.extend(drill(&shard, &Environment::default()));
        manifests.extend(secrets_of(&shard));
    }
    manifests
}

/// The repository from which a shard is restored: that of the user, or its own.
fn source(shard: &MultiShardSpec, from: &RestoreFrom) -> Repository {
    let (cluster, database) = from.source(&shard.cluster, &shard.database);
    let repository = from.repository.clone().unwrap_or_default();
    match (repository.s3, repository.claim) {
        (Some(s3), _) => Repository::Bucket { prefix: s3.prefix(cluster, database), s3 },
        (None, Some(claim)) => Repository::Volume {
            claim: claim.name,
            path: claim.path,
            beside: None,
            key: claim.encryption_key_secret_ref.map(|key| *key),
        },
        (None, None) => Repository::of(shard),
    }
}

/// The Secrets of a shard's database.
fn secrets_of(shard: &MultiShard) -> Vec<Manifest> {
    const PASSWORD: &str = "secret";
    let mut manifests = Vec::new();
    if shard.spec.password.generated {
        manifests.push(secrets::password(shard, PASSWORD));
    }
    if shard.spec.has_monitor() {
        manifests.push(secrets::monitor(shard, PASSWORD));
    }
    if let Some(record) = &shard.spec.database_record {
        manifests.push(secrets::connection(shard, record, Some(PASSWORD), None));
        let of_role =
            |role: &DatabaseRole| secrets::role_connection(shard, record, &role.name, Some(PASSWORD), None);
        manifests.extend(record.roles.iter().map(of_role));
    }
    manifests
}

/// Without a rule, its cases would be admitted, and the API server would refuse their objects later.
#[tokio::test]
async fn the_api_server_rejects_objects_of_refused_clusters() {
    let namespace = Installation::shared().await.namespace("not-taken").await;
    let trial = Trial::in_namespace(&namespace).await;
    for (index, edit) in REFUSED_BY_API_SERVER.iter().enumerate() {
        let mut cluster = sound();
        edit(&mut cluster);
        let answer = review(&namespace, &cluster).await;
        assert_eq!(answer.code, 422, "{index}: {:#}", answer.body);
        cluster["metadata"]["namespace"] = namespace.name.as_str().into();
        assert!(trial.is_refused_by_kubernetes(cluster).await, "{index}: an API server takes it");
    }
}
