//! Generates blocks that occur in many places.

use proptest::collection::btree_map;
use proptest::option;
use proptest::prelude::*;
use proptest::sample::{select, subsequence};
use serde_json::{Map, Value, json};

/// An optional field.
pub type Field = (&'static str, Option<Value>);

/// An object with those fields that have a value.
pub fn object<const N: usize>(fields: [Field; N]) -> Value {
    let there = fields.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?)));
    Value::Object(there.collect::<Map<_, _>>())
}

/// An object with an additional field.
fn with(mut object: Value, field: &str, value: &Value) -> Value {
    object[field] = value.clone();
    object
}

/// An optional value. It is on the heap, because the strategies of a cluster are too large for the stack of a test.
pub fn maybe<S: Strategy<Value = Value> + 'static>(value: S) -> BoxedStrategy<Option<Value>> {
    option::of(value).boxed()
}

/// One of several values.
pub fn one_of<V: Into<Value> + Clone + std::fmt::Debug + 'static>(
    values: &'static [V],
) -> impl Strategy<Value = Value> {
    select(values).prop_map(Into::into)
}

/// An integer in a range.
pub fn number(range: std::ops::Range<i32>) -> impl Strategy<Value = Value> {
    range.prop_map(Value::from)
}

pub fn image() -> impl Strategy<Value = Value> {
    one_of(&[
        "multigres:v1",
        "ghcr.io/multigres/multigres:v0.1.0",
        "registry:5000/a/b@sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef",
    ])
}

pub fn resources() -> impl Strategy<Value = Value> {
    let requests = (maybe(one_of(&["100m", "0.5"])), maybe(one_of(&["128Mi", "1G", "1073741824"])));
    let limits = (maybe(one_of(&["1", "2"])), maybe(one_of(&["2Gi", "2048Mi"])));
    let amounts = |(cpu, memory)| object([("cpu", cpu), ("memory", memory)]);
    let devices = maybe(one_of(&["1", "2k"]));
    (maybe(requests.prop_map(amounts)), maybe(limits.prop_map(amounts)), devices).prop_map(
        |(requests, limits, devices)| {
            let with_devices = |amounts: Value| match &devices {
                Some(devices) => with(amounts, "example.com/gpu", devices),
                None => amounts,
            };
            // Devices need a limit, which is also their request. The API server refuses a request without a limit.
            let requests =
                requests.map(|requests| if limits.is_some() { with_devices(requests) } else { requests });
            object([("requests", requests), ("limits", limits.map(with_devices))])
        },
    )
}

/// A volume claim.
pub fn claim() -> impl Strategy<Value = Value> {
    let size = one_of(&["1Gi", "2048Mi", "10G"]);
    (one_of(&["ReadWriteOnce", "ReadWriteMany"]), size, maybe(one_of(&["fast"]))).prop_map(
        |(mode, size, class)| {
            let storage = json!({ "requests": { "storage": size } });
            object([
                ("accessModes", Some(json!([mode]))),
                ("storageClassName", class),
                ("resources", Some(storage)),
            ])
        },
    )
}

/// Labels or annotations of a user.
pub fn keys() -> impl Strategy<Value = Value> {
    btree_map(select(&["team", "example.com/owner", "a.b/c-d"][..]), select(&["", "x", "Y_z.1"][..]), 0..3)
        .prop_map(|keys| keys.into_iter().map(|(key, value)| (key.to_owned(), Value::from(value))).collect())
}

pub fn placement() -> impl Strategy<Value = Value> {
    let toleration = json!({ "key": "dedicated", "operator": "Exists", "effect": "NoSchedule" });
    let term = json!({ "matchExpressions": [{ "key": "disk", "operator": "In", "values": ["ssd"] }] });
    let required =
        json!({ "requiredDuringSchedulingIgnoredDuringExecution": { "nodeSelectorTerms": [term] } });
    (
        maybe(one_of(&["zone-1", "eu-west-1a"])),
        maybe(keys()),
        maybe(Just(json!([toleration]))),
        maybe(Just(json!({ "nodeAffinity": required }))),
        maybe(one_of(&["high"])),
    )
        .prop_map(|(zone, node_selector, tolerations, affinity, priority)| {
            object([
                ("zone", zone),
                ("nodeSelector", node_selector),
                ("tolerations", tolerations),
                ("affinity", affinity),
                ("priorityClassName", priority),
            ])
        })
}

/// An image with its resources.
pub fn container() -> impl Strategy<Value = Value> {
    (maybe(image()), maybe(resources()))
        .prop_map(|(image, resources)| object([("image", image), ("resources", resources)]))
}

/// Settings of a database's backups: location, schedules and retention.
pub fn backup() -> impl Strategy<Value = Value> {
    let filesystem = claim().prop_map(|claim| (Some(json!({ "volumeClaimTemplate": claim })), None));
    let location = prop_oneof![Just((None, None)), filesystem, bucket().prop_map(|s3| (None, Some(s3)))];
    let schedules = vec![
        json!({ "name": "nightly", "type": "full", "cron": "0 2 * * *", "timeZone": "Europe/Berlin" }),
        json!({ "name": "hourly", "type": "incremental", "cron": "15 * * * *" }),
        json!({ "name": "weekly", "type": "differential", "cron": "30 3 * * SUN" }),
    ];
    let retention = (number(1..15), maybe(number(1..8)))
        .prop_map(|(full, differential)| object([("full", Some(full)), ("differential", differential)]));
    let drill = select(vec![json!({ "cron": "0 5 * * 0", "timeZone": "UTC" }), json!({ "cron": "@weekly" })]);
    (location.boxed(), subsequence(schedules, 0..=3), maybe(retention), maybe(drill)).prop_map(
        |((filesystem, s3), schedules, retention, drill)| {
            object([
                ("filesystem", filesystem),
                ("s3", s3),
                ("schedules", Some(schedules.into())),
                ("retention", retention),
                ("drill", drill),
            ])
        },
    )
}

fn bucket() -> impl Strategy<Value = Value> {
    let secret = |name: &str| maybe(Just(json!({ "name": name })));
    (
        maybe(one_of(&["https://s3.example.com", "minio:9000"])),
        maybe(one_of(&["clusters/a"])),
        secret("s3-credentials"),
        secret("s3-ca"),
    )
        .prop_map(|(endpoint, prefix, credentials, authority)| {
            object([
                ("bucket", Some(json!("backups"))),
                ("region", Some(json!("us-east-1"))),
                ("endpoint", endpoint),
                ("keyPrefix", prefix),
                ("credentialsSecretRef", credentials),
                ("caSecretRef", authority),
            ])
        })
}

/// The bucket of a deleted cluster.
pub fn former_bucket() -> Value {
    json!({ "s3": { "bucket": "former", "region": "us-east-1", "keyPrefix": "prod" } })
}

/// A restore from a backup of a deleted cluster.
pub fn restore() -> impl Strategy<Value = Value> {
    let repository =
        select(vec![former_bucket(), json!({ "claim": { "name": "former-backup", "path": "a/b" } })]);
    let target = select(vec![
        json!({ "time": "2026-01-02T03:04:05Z" }),
        json!({ "lsn": "16/B374D848" }),
        json!({ "name": "before the release" }),
        json!({ "backup": "20260102-020003F_20260102-030003I" }),
        json!({}),
    ]);
    (maybe(one_of(&["former"])), maybe(one_of(&["0-inf"])), repository, maybe(target)).prop_map(
        |(cluster, shard, repository, target)| {
            object([
                ("cluster", cluster),
                ("shard", shard),
                ("repository", Some(repository)),
                ("target", target),
            ])
        },
    )
}
