//! Cases of values that the operator passes on. Admission refuses those that API servers, container runtimes or S3
//! would refuse.

use super::*;

const PULL_SECRETS: &str = "spec.imagePullSecrets[1].name";
const RANGES: &str = "service.beta.kubernetes.io/load-balancer-source-ranges";
const CLAIM: &str = "spec.databases.templates[0].spec.pools[0].primary.dataVolumeClaimTemplate.accessModes";
const IMAGE: &str = "spec.admin.spec.image";
const EXPRESSION: &str = "spec.admin.spec.placement.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms[0].matchExpressions[0]";
const PREFERENCE: &str = "spec.admin.spec.placement.affinity.nodeAffinity.preferredDuringSchedulingIgnoredDuringExecution[0].preference.matchExpressions[0].values[0]";

fn admin(cluster: &mut Value) -> &mut Value {
    &mut cluster["spec"]["admin"]["spec"]
}

fn image(cluster: &mut Value, image: &str) {
    admin(cluster)["image"] = json!(image);
}

fn annotated(cluster: &mut Value, key: &str, value: &str) {
    entries(cluster)[0]["primary"]["podAnnotations"] = json!({key: value});
}

/// Adds a pod affinity to the admin server.
fn near(cluster: &mut Value, term: &Value) {
    let required = json!({"requiredDuringSchedulingIgnoredDuringExecution": [term]});
    admin(cluster)["placement"] = json!({"affinity": {"podAffinity": required}});
}

/// Adds a preferred node affinity to the admin server.
fn prefer(cluster: &mut Value, expression: &Value) {
    let term = json!({"weight": 1, "preference": {"matchExpressions": [expression]}});
    let preferred = json!({"preferredDuringSchedulingIgnoredDuringExecution": [term]});
    admin(cluster)["placement"] = json!({"affinity": {"nodeAffinity": preferred}});
}

/// Many different names of nodes.
fn names(count: usize) -> Vec<String> {
    (0..count).map(|index| format!("node-{index:04}")).collect()
}

/// Adds a node selector and a required node affinity to the admin server. The expression consists of key, operator
/// and value.
fn require(cluster: &mut Value, labels: Value, (key, operator, value): (&str, &str, &str)) {
    let demand = json!({"key": key, "operator": operator, "values": [value]});
    let terms = json!({"nodeSelectorTerms": [{"matchExpressions": [demand]}]});
    let affinity = json!({"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": terms}});
    admin(cluster)["placement"] = json!({"affinity": affinity});
    admin(cluster)["placement"]["nodeSelector"] = labels;
}

/// Allows a peer to connect to the gateways.
fn admit(cluster: &mut Value, peer: &Value) {
    cluster["spec"]["networkPolicy"] = json!({"enabled": true, "clients": [peer]});
}

/// Adds a PodMonitor with an interval.
fn scraped_every(cluster: &mut Value, interval: &str) {
    cluster["spec"]["observability"] = json!({"podMonitor": {"enabled": true, "interval": interval}});
}

fn service(cluster: &mut Value) -> &mut Value {
    &mut cell(cluster)["spec"]["multiGateway"]["service"]
}

fn backed_up(cluster: &mut Value, modes: Value) {
    let mut claim = volume(cluster).clone();
    claim["accessModes"] = modes;
    cluster["spec"]["backup"] = json!({"filesystem": {"volumeClaimTemplate": claim}});
}

fn bucket(cluster: &mut Value, field: &str, value: &str) {
    let mut s3 = json!({"bucket": "backups", "region": "eu-central-1"});
    s3[field] = json!(value);
    cluster["spec"]["backup"] = json!({"s3": s3});
}

/// Edits that admission refuses because the API server would refuse the resulting objects.
pub const REFUSED_BY_API_SERVER: &[fn(&mut Value)] = &[
    |c| c["spec"]["imagePullSecrets"] = json!([{"name": "a"}, {"name": "a"}]),
    |c| annotated(c, "container.apparmor.security.beta.kubernetes.io/postgres", "runtime/default"),
    |c| annotated(c, "container.apparmor.security.beta.kubernetes.io/pgctld", "bogus"),
    |c| annotated(c, "controller.kubernetes.io/pod-deletion-cost", "low"),
    |c| annotated(c, "kubernetes.io/config.mirror", ""),
    |c| annotated(c, "scheduler.alpha.kubernetes.io/tolerations", "x"),
    |c| annotated(c, "seccomp.security.alpha.kubernetes.io/pod", "unconfined"),
    |c| annotated(c, "container.seccomp.security.alpha.kubernetes.io/pgctld", "bogus"),
    |c| annotated(c, "a", &"x".repeat(262_144)),
    |c| *service(c) = json!({"type": "ClusterIP", "annotations": {RANGES: "10.0.0.0/8"}}),
    |c| *service(c) = json!({"type": "LoadBalancer", "annotations": {RANGES: "10.0.0.0/8,"}}),
    |c| *service(c) = json!({"type": "LoadBalancer", "loadBalancerSourceRanges": ["10.0.0.0/33"]}),
    |c| {
        *service(c) = json!({"annotations": {
            "service.kubernetes.io/topology-mode": "Auto", "service.kubernetes.io/topology-aware-hints": "auto",
        }});
    },
    |c| admin(c)["resources"] = json!({"limits": {"requests.example.com/x": "1"}}),
    |c| admin(c)["resources"] = json!({"limits": {"cpu": "1", "hugepages-2Mi": "3Mi"}}),
    |c| admin(c)["resources"] = json!({"requests": {"cpu": "2"}, "limits": {"cpu": "1"}}),
    |c| admin(c)["resources"] = json!({"limits": {"cpu": "-1"}}),
    |c| admin(c)["podLabels"] = json!({"a b": "c"}),
    |c| admin(c)["podLabels"] = json!({"a": "b c"}),
    |c| admin(c)["podAnnotations"] = json!({"a b": "c"}),
    |c| admin(c)["serviceAccountName"] = json!("Admin"),
    |c| admin(c)["placement"] = json!({"priorityClassName": "High"}),
    |c| admin(c)["placement"] = json!({"zone": "a b"}),
    |c| admin(c)["placement"] = json!({"nodeSelector": {"a": "b c"}}),
    |c| admin(c)["placement"] = json!({"tolerations": [{"key": "a", "operator": "In"}]}),
    |c| admin(c)["placement"] = json!({"tolerations": [{"value": "a"}]}),
    |c| near(c, &json!({"topologyKey": ""})),
    |c| near(c, &json!({"topologyKey": "a", "labelSelector": {"matchLabels": {"a": "b c"}}})),
    // The API server accepts templates with these terms, but not their pods.
    |c| {
        let own = "multigres.com/component";
        near(
            c,
            &json!({"topologyKey": "a", "labelSelector": {"matchLabels": {own: "x"}}, "matchLabelKeys": [own]}),
        );
    },
    |c| {
        let own = "multigres.com/component";
        near(c, &json!({"topologyKey": "a", "labelSelector": {}, "matchLabelKeys": [own, own]}));
    },
    |c| volume(c)["accessModes"] = json!(["ReadWriteOncePod", "ReadWriteOnce"]),
    |c| volume(c)["storageClassName"] = json!("Fast"),
    |c| volume(c)["resources"]["requests"]["storage"] = json!(0),
    |c| admit(c, &json!({})),
    |c| admit(c, &json!({"ipBlock": {"cidr": "10.0.0.1"}})),
    |c| admit(c, &json!({"ipBlock": {"cidr": "10.0.0.0/8", "except": ["11.0.0.0/16"]}})),
    |c| scraped_every(c, "30"),
];

pub const CASES: &[Case] = &[
    ("C23", |c| c["spec"]["imagePullSecrets"] = json!([{"name": "a"}, {"name": "b"}]), &[]),
    (
        "C23",
        |c| c["spec"]["imagePullSecrets"] = json!([{"name": "a"}, {"name": "a"}]),
        &[("Duplicate", PULL_SECRETS, "\"a\" is listed twice; remove one of them")],
    ),
    ("C23", |c| annotated(c, "container.apparmor.security.beta.kubernetes.io/pgctld", "unconfined"), &[]),
    (
        "C23",
        |c| annotated(c, "container.apparmor.security.beta.kubernetes.io/postgres", "runtime/default"),
        &[(
            "Invalid",
            "spec.databases.templates[0].spec.pools[0].primary.podAnnotations[container.apparmor.security.beta.kubernetes.io/postgres]",
            "is for container \"postgres\"; these pods have pgctld, multipooler",
        )],
    ),
    ("C23", |c| annotated(c, "container.apparmor.security.beta.kubernetes.io/pgctld", "localhost/x"), &[]),
    (
        "C23",
        |c| annotated(c, "container.apparmor.security.beta.kubernetes.io/pgctld", "localhost/x\n"),
        &[(
            "Invalid",
            "spec.databases.templates[0].spec.pools[0].primary.podAnnotations[container.apparmor.security.beta.kubernetes.io/pgctld]",
            "is not an AppArmor profile",
        )],
    ),
    ("C23", |c| annotated(c, "controller.kubernetes.io/pod-deletion-cost", "-5"), &[]),
    (
        "C23",
        |c| annotated(c, "controller.kubernetes.io/pod-deletion-cost", "low"),
        &[(
            "Invalid",
            "spec.databases.templates[0].spec.pools[0].primary.podAnnotations[controller.kubernetes.io/pod-deletion-cost]",
            "is not a 32-bit integer",
        )],
    ),
    (
        "C23",
        |c| *service(c) = json!({"type": "LoadBalancer", "annotations": {RANGES: "10.0.0.0/8, 1.2.3.4/32"}}),
        &[],
    ),
    (
        "C23",
        |c| *service(c) = json!({"type": "ClusterIP", "annotations": {RANGES: "10.0.0.0/8"}}),
        &[(
            "Invalid",
            "spec.cells.templates[0].spec.multiGateway.service.annotations[service.beta.kubernetes.io/load-balancer-source-ranges]",
            "is only allowed where the type is LoadBalancer",
        )],
    ),
    (
        "C23",
        |c| *service(c) = json!({"loadBalancerSourceRanges": ["010.0.0.0/8"]}),
        &[(
            "Invalid",
            "spec.cells.templates[0].spec.multiGateway.service.loadBalancerSourceRanges[0]",
            "has a number with a leading zero",
        )],
    ),
    ("C23", |c| *service(c) = json!({"loadBalancerSourceRanges": [" 10.0.0.0/8", "2001:db8::/32"]}), &[]),
    ("C23", |c| *service(c) = json!({"loadBalancerSourceRanges": ["10.1.2.3/8", "10.0.0.0/08"]}), &[]),
    (
        "C23",
        |c| *service(c) = json!({"type": "LoadBalancer", "annotations": {RANGES: "::/0, 10.1.2.3/8"}}),
        &[],
    ),
    ("C23", |c| admit(c, &json!({"ipBlock": {"cidr": "10.1.2.3/32"}})), &[]),
    ("C23", |c| admit(c, &json!({"ipBlock": {"cidr": "::ffff:1.2.3.4/104", "except": ["1.2.3.4/16"]}})), &[]),
    ("C23", |c| scraped_every(c, "1m30s"), &[]),
    (
        "C23",
        |c| scraped_every(c, "30"),
        &[("Invalid", "spec.observability.podMonitor.interval", "use a number with a unit, such as 30s")],
    ),
    (
        "C23",
        |c| {
            entries(c)[0]["primary"]["placement"] =
                json!({"zone": "rack-a", "nodeSelector": {"topology.kubernetes.io/zone": "rack-a"}});
        },
        &[],
    ),
    (
        "C23",
        |c| {
            entries(c)[0]["primary"]["placement"] =
                json!({"zone": "rack-a", "nodeSelector": {"topology.kubernetes.io/zone": "rack-b"}});
        },
        &[(
            "Invalid",
            "spec.databases.templates[0].spec.pools[0].primary.placement.nodeSelector[topology.kubernetes.io/zone]",
            "\"rack-b\" in nodeSelector contradicts zone \"rack-a\"",
        )],
    ),
    (
        "C23",
        |c| {
            cell(c)["spec"]["placement"] = json!({"nodeSelector": {"topology.kubernetes.io/zone": "rack-b"}});
            entries(c)[0]["primary"]["placement"] = json!({"zone": "rack-a"});
        },
        &[
            (
                "Invalid",
                "spec.databases.templates[0].spec.pools[0].primary.placement",
                "one of the two comes from cell \"zone-a\"",
            ),
            (
                "Invalid",
                "spec.databases.templates[0].spec.pools[0].replica.placement",
                "one of the two comes from cell \"zone-a\"",
            ),
        ],
    ),
    ("C23", |c| admin(c)["placement"] = json!({"nodeSelector": {"kubernetes.io/os": "linux"}}), &[]),
    (
        "C23",
        |c| admin(c)["placement"] = json!({"nodeSelector": {"kubernetes.io/os": "windows"}}),
        &[(
            "Invalid",
            "spec.admin.spec.placement.nodeSelector[kubernetes.io/os]",
            "\"windows\" in nodeSelector: the images are for linux; remove it",
        )],
    ),
    (
        "C23",
        |c| admin(c)["placement"] = json!({"nodeSelector": {"kubernetes.io/os": "Linux"}}),
        &[(
            "Invalid",
            "spec.admin.spec.placement.nodeSelector[kubernetes.io/os]",
            "\"Linux\" in nodeSelector: the images are for linux; remove it",
        )],
    ),
    ("C23", |c| require(c, json!({}), ("kubernetes.io/os", "In", "linux")), &[]),
    (
        "C23",
        |c| require(c, json!({}), ("kubernetes.io/os", "In", "windows")),
        &[(
            "Invalid",
            EXPRESSION,
            "excludes nodes with linux, which the images are for; remove this expression",
        )],
    ),
    ("C23", |c| require(c, json!({"cores": "8"}), ("cores", "Gt", "4")), &[]),
    (
        "C23",
        |c| require(c, json!({"cores": "2"}), ("cores", "Gt", "4")),
        &[(
            "Invalid",
            EXPRESSION,
            "excludes nodes whose cores is \"2\", which zone or nodeSelector asks for",
        )],
    ),
    (
        "C23",
        |c| {
            let zone = json!({"failure-domain.beta.kubernetes.io/zone": "rack-b"});
            admin(c)["placement"] = json!({"zone": "rack-a", "nodeSelector": zone});
        },
        &[],
    ),
    ("C23", |c| prefer(c, &json!({"key": "name", "operator": "In", "values": names(1200)})), &[]),
    ("C23", |c| parameters::set(c, &json!({"a.b": "x".repeat(250_000)})), &[]),
    (
        "C23",
        |c| parameters::set(c, &json!({"a.b": "x".repeat(260_000)})),
        &[(
            "TooLong",
            "spec.databases.templates[0].spec.postgresql.parameters",
            "has 260003 bytes in all; use at most 253952",
        )],
    ),
    ("C23", |c| admin(c)["placement"] = json!({"tolerations": [{"key": "a", "value": "b"}]}), &[]),
    (
        "C23",
        |c| admin(c)["placement"] = json!({"tolerations": [{"value": "b"}]}),
        &[("Invalid", "spec.admin.spec.placement.tolerations[0].operator", "\"Equal\" needs a key")],
    ),
    ("C23", |c| prefer(c, &json!({"key": "disk", "operator": "In", "values": ["ssd"]})), &[]),
    (
        "C23",
        |c| prefer(c, &json!({"key": "disk", "operator": "In", "values": ["s s d"]})),
        &[("Invalid", PREFERENCE, "is not a valid label value")],
    ),
    (
        "C23",
        |c| prefer(c, &json!({"key": "cores", "operator": "Gt", "values": ["5.5"]})),
        &[("Invalid", PREFERENCE, "is not a whole number, which Gt and Lt compare")],
    ),
    (
        "C23",
        |c| near(c, &json!({"topologyKey": "a", "labelSelector": {}, "matchLabelKeys": ["a", "b"]})),
        &[],
    ),
    (
        "C23",
        |c| near(c, &json!({"topologyKey": "a", "labelSelector": {}, "matchLabelKeys": ["a", "a"]})),
        &[(
            "Invalid",
            "spec.admin.spec.placement.affinity.podAffinity.requiredDuringSchedulingIgnoredDuringExecution[0].matchLabelKeys[1]",
            "\"a\" is listed twice; remove one of them",
        )],
    ),
    ("C23", |c| volume(c)["storageClassName"] = json!(""), &[]),
    ("C23", |c| volume(c)["accessModes"] = json!(["ReadWriteOnce", "ReadOnlyMany"]), &[]),
    (
        "C23",
        |c| volume(c)["accessModes"] = json!(["ReadOnlyMany"]),
        &[("Invalid", CLAIM, "ReadOnlyMany lets nobody write to the volume")],
    ),
    ("C23", |c| backed_up(c, json!(["ReadWriteMany"])), &[]),
    (
        "C23",
        |c| backed_up(c, json!(["ReadOnlyMany"])),
        &[(
            "Invalid",
            "spec.backup.filesystem.volumeClaimTemplate.accessModes",
            "ReadOnlyMany lets nobody write to the volume; use for example [\"ReadWriteMany\"]",
        )],
    ),
    (
        "C23",
        |c| backed_up(c, json!(["ReadWriteOncePod"])),
        &[(
            "Invalid",
            "spec.backup.filesystem.volumeClaimTemplate.accessModes",
            "ReadWriteOncePod lets one pod use the volume, but all instances of a shard share it",
        )],
    ),
    (
        "C23",
        |c| admin(c)["resources"] = json!({"limits": {"requests.example.com/x": "1"}}),
        &[(
            "Invalid",
            "spec.admin.spec.resources.limits[requests.example.com/x]",
            "is not a container resource",
        )],
    ),
    ("C16", |c| image(c, "MyRegistry/x:T"), &[]),
    ("C16", |c| image(c, &format!("a/b@sha256:{}", "0".repeat(64))), &[]),
    ("C16", |c| image(c, &format!("a/b@sha512:{}", "f".repeat(128))), &[]),
    (
        "C16",
        |c| image(c, &format!("a/b@sha256:{}", "0".repeat(63))),
        &[("Invalid", IMAGE, "its digest is not \"sha256:\" and 64 digits of 0-9 and a-f")],
    ),
    (
        "C16",
        |c| image(c, &format!("a/b@sha256:{}", "A".repeat(64))),
        &[("Invalid", IMAGE, "its digest is not \"sha256:\" and 64 digits of 0-9 and a-f")],
    ),
    ("C16", |c| image(c, &"a".repeat(64)), &[("Invalid", IMAGE, "is not an image reference")]),
    ("C21", |c| bucket(c, "keyPrefix", "team=a/prod"), &[]),
    (
        "C21",
        |c| bucket(c, "keyPrefix", "a//b"),
        &[("Invalid", "spec.backup.s3.keyPrefix", "has '//' in it; remove one '/'")],
    ),
    (
        "C21",
        |c| bucket(c, "bucket", "Field_Backups\n"),
        &[("Invalid", "spec.backup.s3.bucket", "is not an S3 bucket")],
    ),
    (
        "C21",
        |c| bucket(c, "region", "eu-central-1\n"),
        &[("Invalid", "spec.backup.s3.region", "is not a region")],
    ),
    ("C21", |c| bucket(c, "endpoint", "https://s3.eu-central-1.amazonaws.com"), &[]),
    (
        "C21",
        |c| bucket(c, "endpoint", "https://localhost:9000"),
        &[("Invalid", "spec.backup.s3.endpoint", "is the pod itself; use the address of the S3 service")],
    ),
    (
        "C21",
        |c| bucket(c, "endpoint", "https://backups.s3.eu-central-1.amazonaws.com"),
        &[(
            "Invalid",
            "spec.backup.s3.endpoint",
            "names the bucket too; use \"https://s3.eu-central-1.amazonaws.com\"",
        )],
    ),
    (
        "C21",
        |c| bucket(c, "bucket", "my.backups"),
        &[("Required", "spec.backup.s3.endpoint", "has a dot, which the certificate of AWS does not cover")],
    ),
    (
        "C21",
        |c| bucket(c, "bucket", "ab"),
        &[("Required", "spec.backup.s3.endpoint", "\"ab\" is shorter than any bucket of AWS")],
    ),
    (
        "C21",
        |c| bucket(c, "region", "cn-north-1"),
        &[("Required", "spec.backup.s3.endpoint", "\"cn-north-1\" needs an endpoint; set ")],
    ),
    ("C07", |c| database(c, 0)["name"] = json!("user"), &[]),
];
