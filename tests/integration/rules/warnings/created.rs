//! Cases of warnings about new clusters.

use super::*;

/// Warnings about new clusters.
pub const CREATED: &[Warned] = &[
    (
        "L08",
        |c| logins::reject(c, "app", &["host"]),
        "gets around pgHba",
        |c| logins::reject(c, "app", &["host", "local"]),
    ),
    (
        "W37",
        |c| *images(c) = json!({"multiPooler": "example.com/multigres:main"}),
        "image \"example.com/multigres:main\" may not be Multigres v0.1; if it is, set multigresVersion: v0.1.0",
        |c| {
            *images(c) = json!({"multiPooler": "example.com/multigres:main"});
            c["spec"]["multigresVersion"] = json!("v0.1.0");
        },
    ),
    (
        "W39",
        |c| parameters::set(c, &json!({"transaction_isolation": "repeatable read"})),
        "transaction_isolation has no effect here; did you mean default_transaction_isolation?",
        |c| parameters::set(c, &json!({"default_transaction_isolation": "repeatable read"})),
    ),
    (
        "W40",
        |c| stored_at(c, "https://backups.s3.example.com"),
        "the endpoint names the bucket too; \"s3.example.com\" may be meant",
        |c| stored_at(c, "https://s3.example.com"),
    ),
    (
        "L05",
        |c| {
            database(c, 0)["spec"]["roles"][0]["connection"] = json!("Gateway");
            database(c, 0)["spec"]["roles"][0]["connectionLimit"] = json!(20);
        },
        "role \"app\": sessions fail above connectionLimit 20 instead of waiting; use at least 80",
        |c| database(c, 0)["spec"]["roles"][0]["connectionLimit"] = json!(20),
    ),
    (
        "W43",
        |c| database(c, 0)["spec"]["connection"] = json!("Gateway"),
        "gateways can lose rollbacks and mix up sessions (docs/clients.md): set connection: Direct, or acknowledge W43",
        |c| database(c, 0)["spec"]["connection"] = json!("Direct"),
    ),
    (
        "W45",
        |c| cell(c)["spec"]["multiGateway"]["tls"] = json!({"secretRef": {"name": "certificate"}}),
        "direct clients get the certificate of multiGateway.tls: add the name *.NAMESPACE.svc, or set tls of the database",
        |c| database(c, 0)["spec"]["connection"] = json!("Direct"),
    ),
    (
        "W44",
        |c| {
            database(c, 0)["spec"]["connection"] = json!("Direct");
            database(c, 0)["spec"]["directAccess"] = json!({"enabled": false});
        },
        "database \"short\": directAccess is ignored with connection: Direct; remove it",
        |c| database(c, 0)["spec"]["primaryService"] = json!({"type": "NodePort"}),
    ),
    (
        "L11",
        |c| database(c, 0)["spec"]["furtherDatabases"] = json!([{"name": "wiki"}]),
        "\"short\": further database \"wiki\" gets no Secret; give it a role",
        |c| {
            database(c, 0)["spec"]["furtherDatabases"] =
                json!([{"name": "wiki", "roles": [{"name": "wiki", "access": "owner"}]}]);
        },
    ),
    (
        "B10",
        |c| c["spec"]["backup"] = full_backups("* 2 * * *"),
        "backup \"* 2 * * *\" has runs 1 min apart; check its minute and hour",
        |c| c["spec"]["backup"] = full_backups("0 2 * * *"),
    ),
    (
        "B06",
        |c| c["spec"]["backup"] = json!({"schedules": []}),
        "no full backup is scheduled for \"full\" and 1 more: the WAL archive grows until it is full; set backup.schedules",
        nothing,
    ),
    (
        "B08",
        |c| c["spec"]["backup"] = full_backups("*/5 * * * *"),
        "only 35 min between a full backup and its removal: schedule fewer, or keep more than 7",
        |c| c["spec"]["backup"] = full_backups("0 2 * * *"),
    ),
    (
        "W49",
        |c| {
            let from = json!({"method": "Logical", "secretRef": {"name": "old"}, "cutover": true});
            imports::set(c, "importFrom", from);
        },
        "\"short\": its source becomes read-only after the copy",
        |c| imports::set(c, "importFrom", json!({"method": "Logical", "secretRef": {"name": "old"}})),
    ),
    (
        "I04",
        |c| imports::set(c, "importFrom", json!({"method": "Logical", "secretRef": {"name": "old"}})),
        "\"short\": a slot keeps WAL in the source",
        |c| imports::set(c, "importFrom", json!({"secretRef": {"name": "old"}})),
    ),
    (
        "W47",
        |c| imports::set(c, "extensions", json!([{"name": "uuid_ossp"}])),
        "is not in the image; did you mean \"uuid-ossp\"?",
        |c| imports::set(c, "extensions", json!([{"name": "uuid-ossp"}])),
    ),
    (
        "W48",
        |c| c["spec"]["changes"] = json!({"windows": [{"cron": "0 19 1-7 * 3", "duration": "4h"}]}),
        "opens if either day matches",
        |c| c["spec"]["changes"] = json!({"windows": [{"cron": "0 19 * * Wed#1", "duration": "4h"}]}),
    ),
    (
        "W42",
        |c| imports::set(c, "initdb", json!({"locale": "de_DE.UTF-8"})),
        "official images lack locale \"de_DE.UTF-8\"",
        |c| imports::set(c, "initdb", json!({"icuLocale": "de-DE"})),
    ),
    (
        "W21",
        |c| {
            let source = json!({"repository": {"claim": {"name": "former"}}, "cluster": "former"});
            database(c, 1)["spec"]["restoreFrom"] = source;
        },
        "\"full\": restored from the newest backup and all WAL; the source is only read",
        nothing,
    ),
    (
        "W01",
        |c| *images(c) = json!({"postgres": "ghcr.io/multigres/multigres:v0.1.0"}),
        "image \"ghcr.io/multigres/multigres:v0.1.0\" lacks PostgreSQL; use a pgctld image (short images)",
        |c| *images(c) = json!({"multiPooler": "ghcr.io/multigres/multigres:v0.1.0"}),
    ),
    (
        "W26",
        |c| *images(c) = json!({"postgres": "postgres:17.2", "pgctld": "postgres:17.2"}),
        "image \"postgres:17.2\" lacks pgctld and pgBackRest: set databases.images.pgctld (\"short\")",
        |c| *images(c) = json!({"postgres": "postgres:17.2"}),
    ),
    (
        "W26",
        |c| *images(c) = json!({"postgres": "postgres:17.2-alpine"}),
        "image \"postgres:17.2-alpine\" is not based on Debian: pods will not start; use one that is (\"short\")",
        |c| *images(c) = json!({"postgres": "postgres:17.2-bookworm"}),
    ),
    (
        "W02",
        |c| c["spec"]["admin"] = json!({"spec": {"image": "multigres/multigres:latest"}}),
        "image \"multigres/multigres:latest\" has no fixed version; pin one (spec.admin.spec.image)",
        |c| c["spec"]["admin"] = json!({"spec": {"image": "multigres/multigres:v1"}}),
    ),
    (
        "W55",
        |c| *images(c) = json!({"postgres": "postgres:17.7"}),
        "PostgreSQL 17.7 lacks the fixes of 17.12; use postgres:17.12-trixie (spec.databases.templates[0].spec.images.postgres)",
        |c| *images(c) = json!({"postgres": "postgres:17.12-trixie"}),
    ),
    (
        "W03",
        |c| *images(c) = json!({"postgres": "example.com/postgres:14.9"}),
        "image \"example.com/postgres:14.9\" is PostgreSQL 14; Multigres needs 15 to 19 (\"short\")",
        |c| *images(c) = json!({"postgres": "example.com/postgres:15.3"}),
    ),
    (
        "W03",
        |c| topology(c)["managedSpec"] = json!({"image": "k8s.gcr.io/etcd:3.5.9-0"}),
        "image \"k8s.gcr.io/etcd:3.5.9-0\" lacks /livez: etcd is restarted forever; use 3.5.11 or later",
        |c| topology(c)["managedSpec"] = json!({"image": "quay.io/coreos/etcd:v3.5.17"}),
    ),
    (
        "W04",
        |c| {
            let clients = json!([{"podSelector": {}}]);
            c["spec"]["networkPolicy"] = json!({"enabled": false, "clients": clients});
        },
        "networkPolicy.clients is ignored: networkPolicy.enabled is false",
        |c| c["spec"]["networkPolicy"] = json!({"enabled": false}),
    ),
    (
        "W24",
        |c| c["spec"]["orchestrator"] = json!({"spec": {"replicas": 0}}),
        "orchestrator.spec.replicas is 0: databases get no primary without an orchestrator; use 1",
        |c| c["spec"]["orchestrator"] = json!({"spec": {"replicas": 1}}),
    ),
    (
        "W25",
        |c| pool(c, 0)["replicas"] = json!(11),
        "\"full\" has 12 instances, but only 10 standbys can follow a primary: raise max_wal_senders",
        |c| pool(c, 0)["replicas"] = json!(10),
    ),
    ("W35", nothing, "use three cells: writes of \"short\" can stop with cell \"zone-a\"", |c| {
        push(&mut c["spec"]["cells"]["templates"], json!({"name": "zone-c", "spec": {}}));
        let volume = volume(c).clone();
        let one = |cell, role: &str| json!({"cell": cell, role: {"dataVolumeClaimTemplate": volume}});
        *entries(c) = json!([one("zone-a", "primary"), one("zone-b", "replica"), one("zone-c", "replica")]);
    }),
    (
        "W06",
        nothing,
        "writes stop while one instance is down: only 2 can become primary in \"full\"",
        more_instances,
    ),
    (
        "W08",
        |c| topology(c)["managedSpec"] = json!({"replicas": 1}),
        "etcd has 1 replica: while it is down, no failover is possible",
        nothing,
    ),
    (
        "W56",
        |c| cell(c)["spec"]["podAnnotations"] = json!({"linkerd.io/inject": "enabled"}),
        "a service mesh breaks restores and probes; leave the pods out of it",
        |c| cell(c)["spec"]["podAnnotations"] = json!({"linkerd.io/inject": "disabled"}),
    ),
    (
        "W10",
        |c| cell(c)["spec"]["multiGateway"]["service"] = json!({"type": "LoadBalancer"}),
        "LoadBalancer without tls or loadBalancerSourceRanges: open to everybody in \"zone-a\"",
        |c| {
            let service = json!({"loadBalancerSourceRanges": ["10.0.0.0/8"]});
            cell(c)["spec"]["multiGateway"]["service"] = service;
        },
    ),
    (
        "W10",
        |c| {
            let service = json!({"loadBalancerSourceRanges": ["10.0.0.0/8", "0.0.0.0/0"]});
            cell(c)["spec"]["multiGateway"]["service"] = service;
        },
        "loadBalancerSourceRanges admits everybody, and tls is not set: open to everybody in \"zone-a\"",
        |c| {
            let service = json!({"loadBalancerSourceRanges": ["10.0.0.0/8"]});
            cell(c)["spec"]["multiGateway"]["service"] = service;
        },
    ),
    (
        "W10",
        |c| {
            let service = json!({"type": "NodePort", "loadBalancerSourceRanges": ["10.0.0.0/8"]});
            cell(c)["spec"]["multiGateway"]["service"] = service;
        },
        "loadBalancerSourceRanges is ignored: it limits a LoadBalancer, not the NodePort in \"zone-a\"",
        |c| cell(c)["spec"]["multiGateway"]["service"] = json!({"type": "NodePort"}),
    ),
    (
        "W10",
        |c| database(c, 0)["spec"]["primaryService"] = json!({"type": "LoadBalancer"}),
        "LoadBalancer without tls or loadBalancerSourceRanges: open to everybody in the primary of \"short\"",
        |c| {
            let service = json!({"type": "LoadBalancer", "loadBalancerSourceRanges": ["10.0.0.0/8"]});
            database(c, 0)["spec"]["primaryService"] = service;
        },
    ),
    (
        "W32",
        |c| cell(c)["spec"]["multiGateway"]["service"] = json!({"loadBalancerSourceRanges": ["10.1.2.3/8"]}),
        "10.1.2.3/8 means all of 10.0.0.0/8; write that, or a smaller range",
        |c| cell(c)["spec"]["multiGateway"]["service"] = json!({"loadBalancerSourceRanges": ["10.1.2.3/32"]}),
    ),
    (
        "W29",
        |c| c["spec"]["observability"] = json!({"metrics": true}),
        "observability.clients is empty: NetworkPolicies let nobody outside of the cluster read its metrics",
        |c| {
            let clients = json!([{"namespaceSelector": {"matchLabels": {"team": "monitoring"}}}]);
            c["spec"]["observability"] = json!({"metrics": true, "clients": clients});
        },
    ),
    (
        "W30",
        |c| c["spec"]["tls"] = json!({"internal": false}),
        "tls.internal is false: any pod that reaches a pooler can run SQL as postgres; remove the field",
        |c| c["spec"]["tls"] = json!({"internal": true}),
    ),
    (
        "W20",
        |c| c["spec"]["admin"] = json!({"spec": {"resources": {"requests": {"memory": "512m"}}}}),
        "memory \"512m\" is less than a byte; did you mean \"512Mi\"? (spec.admin.spec.resources.requests[memory])",
        |c| c["spec"]["admin"] = json!({"spec": {"resources": {"requests": {"memory": "512Mi"}}}}),
    ),
    (
        "W20",
        |c| pool(c, 0)["postgres"] = json!({"resources": {"limits": {"memory": "256Mi"}}}),
        "memory limit \"256Mi\": PostgreSQL is killed under load; use 1Gi or more (full, default, zone-a-replica postgres)",
        |c| pool(c, 0)["postgres"] = json!({"resources": {"limits": {"memory": "1Gi"}}}),
    ),
    (
        "W20",
        |c| c["spec"]["admin"] = json!({"spec": {"resources": {"limits": {"cpu": "1m"}}}}),
        "cpu limit \"1m\": the program hardly runs; use 100m or more (spec.admin.spec.resources.limits[cpu])",
        |c| c["spec"]["admin"] = json!({"spec": {"resources": {"limits": {"cpu": "100m"}}}}),
    ),
    (
        "W20",
        |c| volume(c)["resources"]["requests"]["storage"] = json!("50Mi"),
        "storage \"50Mi\" is less than an empty database and its WAL take; use 1Gi or more (short",
        |c| volume(c)["resources"]["requests"]["storage"] = json!("1Gi"),
    ),
    (
        "W11",
        nothing,
        "backups are on one volume: its loss costs all earlier times, but no data of the instances; use backup.s3",
        backed_up,
    ),
    (
        "W11",
        |c| c["spec"]["databases"]["backupVolumeSize"] = json!("1Gi"),
        "1Gi is too small for 7 full backups; set databases.backupVolumeSize to 27Gi",
        nothing,
    ),
    (
        "W27",
        |c| {
            stored_at(c, "https://s3.example.com");
            c["spec"]["backup"]["s3"]["insecureSkipVerify"] = json!(true);
        },
        "backups: any certificate of \"https://s3.example.com\" is accepted",
        |c| stored_at(c, "https://s3.example.com"),
    ),
    (
        "W27",
        |c| stored_at(c, "http://s3.example.com"),
        "backups go to \"http://s3.example.com\" unencrypted, which needs pgBackRest 2.58 or later",
        |c| stored_at(c, "https://s3.example.com"),
    ),
    (
        "C09",
        |c| {
            c["spec"]["cells"]["managed"] = json!(false);
            entries(c)[1]["cell"] = json!("elsewhere");
        },
        "\"elsewhere\" is not a cell in spec.cells: its pools wait for a MultiCell of that name",
        |c| c["spec"]["cells"]["managed"] = json!(false),
    ),
    (
        "W17",
        |c| topology(c)["external"] = json!({"address": "made-etcd-client:2379"}),
        "TopoServer of cluster \"made\" does not exist yet (spec.globalTopoServer.external.address)",
        |c| topology(c)["external"] = json!({"address": "etcd.example.com:2379"}),
    ),
    (
        "W28",
        |c| prioritized(c, "system-node-crtical"),
        "PriorityClass \"system-node-crtical\" does not exist: no pod is created; did you mean",
        |c| prioritized(c, "system-node-critical"),
    ),
    (
        "W13",
        |c| volume(c)["storageClassName"] = json!("nowhere"),
        "StorageClass \"nowhere\" does not exist: pods wait until you create it (2 volume templates)",
        nothing,
    ),
    (
        "W14",
        nothing,
        "database \"short\" will reuse retained data; to start empty, delete 1 volume, such as \"made\"",
        renamed,
    ),
    ("W15", backed_up, "all 4 instances share a node, and fail with it", nothing),
    (
        "W15",
        |c| {
            backed_up(c);
            for (index, zone) in ["eu-a", "eu-b"].into_iter().enumerate() {
                c["spec"]["cells"]["templates"][index]["spec"]["placement"] = json!({"zone": zone});
            }
        },
        "use [\"ReadWriteMany\"] for backups of \"short\": one node has the volume, but pods run in zones \"eu-a\"",
        backed_up,
    ),
    (
        "P06",
        |c| parameters::set(c, &json!({"max_wal_size": "8GB"})),
        "\"short\": WAL may take 9216MB of a volume of 10Gi: lower max_wal_size or max_slot_wal_keep_size",
        |c| parameters::set(c, &json!({"max_wal_size": "2GB"})),
    ),
    (
        "P05",
        |c| {
            parameters::set(c, &json!({"work_mem": "256MB"}));
            entries(c)[0]["primary"]["postgres"] = json!({"resources": {"limits": {"memory": "4Gi"}}});
        },
        "\"short\": PostgreSQL may need",
        |c| parameters::set(c, &json!({"work_mem": "256MB"})),
    ),
    (
        "W31",
        |c| parameters::set(c, &json!({"fsync": "off"})),
        "fsync is off: if a node crashes, its data is damaged, and confirmed commits may be lost; remove it",
        |c| parameters::set(c, &json!({"fsync": "on"})),
    ),
    (
        "W33",
        |c| c["spec"]["orchestrator"] = json!({"managed": false}),
        "orchestrator.managed is false: \"full\" stays down without its own MultiOrch",
        nothing,
    ),
    (
        "W34",
        |c| cell(c)["spec"]["multiGateway"]["tls"] = json!({"secretRef": {"name": "gateway"}}),
        "the certificate in multiGateway.tls must also name Service made-multigateway-full-zone-a",
        nothing,
    ),
    (
        "W50",
        |c| {
            c["metadata"]["annotations"] =
                json!({"argocd.argoproj.io/sync-options": "Force=true,Replace=true"});
        },
        "each sync deletes this cluster",
        |c| c["metadata"]["annotations"] = json!({"argocd.argoproj.io/sync-options": "Force=true"}),
    ),
    (
        "W41",
        restored,
        "\"full\": its source preloads \"pg_stat_statements\"; set the same shared_preload_libraries",
        |c| {
            restored(c);
            preloads(c);
        },
    ),
];
