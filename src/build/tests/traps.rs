//! Requirements of Multigres' programs on a pod, one test for each.

use k8s_openapi::api::core::v1::{ConfigMap, Service};
use k8s_openapi::api::policy::v1::PodDisruptionBudget;
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;
use multigres_crds::v1alpha1::{GatewayService, MultiCell, MultiOrch, MultiShard, ReadSecret, StringMap};

use super::*;

fn both() -> [Vec<Manifest>; 2] {
    [rendered(&sample()), rendered(&every_option())]
}

fn pool_pods(manifests: &[Manifest]) -> Vec<PodSpec> {
    pools(manifests).into_iter().map(|set| set.spec.unwrap().template.spec.unwrap()).collect()
}

/// All containers with Multigres' own programs.
fn multigres(manifests: &[Manifest]) -> Vec<Container> {
    let containers = pods(manifests)
        .into_iter()
        .flat_map(|pod| pod.init_containers.into_iter().flatten().chain(pod.containers).collect::<Vec<_>>());
    containers.filter(|container| container.name == "pgctld" || container.name.starts_with("multi")).collect()
}

#[test]
fn pods_meet_the_restricted_security_standard() {
    for pod in both().iter().flat_map(|manifests| pods(manifests)) {
        let context = pod.security_context.as_ref().unwrap();
        assert_eq!(context.run_as_non_root, Some(true));
        assert_eq!(context.seccomp_profile.as_ref().unwrap().type_, "RuntimeDefault");
        assert_eq!(pod.automount_service_account_token, Some(false));
        assert_eq!(pod.enable_service_links, Some(false));
        for container in containers(&pod) {
            let context = container.security_context.as_ref().unwrap();
            assert_eq!(context.allow_privilege_escalation, Some(false));
            assert_eq!(context.capabilities.as_ref().unwrap().drop.as_deref(), Some(&["ALL".to_owned()][..]));
        }
    }
}

#[test]
fn pods_run_as_user_999_and_keep_the_owners_of_files() {
    for pod in both().iter().flat_map(|manifests| pods(manifests)) {
        let context = pod.security_context.as_ref().unwrap();
        assert_eq!(
            (context.run_as_user, context.run_as_group, context.fs_group),
            (Some(999), Some(999), Some(999))
        );
        assert_eq!(context.fs_group_change_policy.as_deref(), Some("OnRootMismatch"));
        for container in containers(&pod) {
            assert_eq!(container.security_context.as_ref().unwrap().run_as_user, None, "{}", container.name);
        }
    }
}

#[test]
fn pgdata_is_on_the_data_volume_below_the_pooler_directory() {
    for pod in both().iter().flat_map(|manifests| pool_pods(manifests)) {
        for container in ["pgctld", "multipooler"].map(|name| container(&pod, name)) {
            let directory = arg(container, "pooler-dir").unwrap();
            assert_eq!(mount_path(container, "data"), Some(directory));
            let pgdata = env(container, "PGDATA").unwrap();
            assert!(pgdata.strip_prefix(directory).unwrap().len() > 1, "{pgdata}");
        }
    }
}

#[test]
fn pg_hba_allows_replication_from_every_address() {
    let manifests = rendered(&sample());
    let shard: MultiShard = all("MultiShard", &manifests).remove(0);
    let config_map: ConfigMap = all("ConfigMap", &shard.build(&Environment::default())).remove(0);
    for pod in pool_pods(&manifests) {
        let pgctld = container(&pod, "pgctld");
        let volume = pod.volumes.iter().flatten().find(|volume| {
            volume
                .config_map
                .as_ref()
                .is_some_and(|source| Some(&source.name) == config_map.metadata.name.as_ref())
        });
        let path = mount_path(pgctld, &volume.unwrap().name).unwrap();
        let file =
            arg(pgctld, "pg-hba-template").unwrap().strip_prefix(path).unwrap().trim_start_matches('/');
        let rules = &config_map.data.as_ref().unwrap()[file];
        for from in ["0.0.0.0/0", "::0/0"] {
            let rule = ["host", "replication", "all", from, "scram-sha-256"];
            assert!(rules.lines().any(|line| line.split_whitespace().eq(rule)), "{rules}");
        }
        assert!(!rules.contains("trust"));
    }
}

#[test]
fn each_shard_has_one_backup_volume_of_its_own() {
    let mut cluster = every_option();
    cluster.spec.databases.as_mut().unwrap().templates[0].spec.backup = None;
    cluster.spec.databases.as_mut().unwrap().backup_server = Some(false);
    let manifests = rendered(&cluster);
    let mut claims = std::collections::BTreeMap::new();
    for set in pools(&manifests) {
        let shard = set.metadata.labels.as_ref().unwrap()["multigres.com/shard"].clone();
        let group = set.metadata.labels.as_ref().unwrap()["multigres.com/tablegroup"].clone();
        let pod = set.spec.unwrap().template.spec.unwrap();
        let volume = pod.volumes.as_ref().unwrap().iter().find(|volume| volume.name == "backups").unwrap();
        let claim = volume.persistent_volume_claim.as_ref().unwrap().claim_name.clone();
        assert!(manifests.iter().any(|m| m.resource.kind == "PersistentVolumeClaim" && m.name == claim));
        assert_eq!(claims.entry((group, shard)).or_insert_with(|| claim.clone()), &claim);
        for name in ["pgctld", "multipooler"] {
            assert_eq!(mount_path(container(&pod, name), "backups"), Some(BACKUP_PATH));
        }
    }
    let distinct: std::collections::BTreeSet<_> = claims.values().collect();
    assert_eq!((claims.len(), distinct.len()), (3, 3));
}

#[test]
fn s3_backups_use_credentials_and_no_volume() {
    let manifests = rendered(&every_option());
    assert!(manifests.iter().all(|manifest| manifest.resource.kind != "PersistentVolumeClaim"));
    for pod in pool_pods(&manifests) {
        assert!(pod.volumes.iter().flatten().all(|volume| volume.name != "backups"));
        for name in ["pgctld", "multipooler"] {
            let keys = container(&pod, name).env.iter().flatten().filter_map(|env| {
                let key = env.value_from.as_ref()?.secret_key_ref.as_ref()?;
                Some((key.name.as_str(), key.key.as_str(), key.optional.unwrap_or(false)))
            });
            assert_eq!(
                keys.collect::<Vec<_>>(),
                [
                    ("s3-credentials", "AWS_ACCESS_KEY_ID", false),
                    ("s3-credentials", "AWS_SECRET_ACCESS_KEY", false),
                    ("s3-credentials", "AWS_SESSION_TOKEN", true)
                ]
            );
        }
    }
}

#[test]
fn orchestrators_have_a_stable_id_and_a_list_of_databases() {
    let sets = stateful_sets(&rendered(&sample()));
    let orchestrators = sets.iter().filter_map(|set| {
        let pod = set.spec.as_ref()?.template.spec.as_ref()?;
        pod.containers.iter().find(|container| container.name == "multiorch")
    });
    let orchestrators: Vec<_> = orchestrators.collect();
    assert_eq!(orchestrators.len(), 2);
    for orchestrator in orchestrators {
        assert_eq!(arg(orchestrator, "service-id"), Some("$(POD_NAME)"));
        assert_eq!(arg(orchestrator, "watch-targets"), Some("users_db"));
    }
}

#[test]
fn orchestrators_are_scaled_to_zero_without_a_database() {
    let mut cluster = sample();
    cluster.spec.databases = None;
    let sets = stateful_sets(&rendered(&cluster));
    let orchestrators = sets.iter().filter(|set| set.metadata.name.as_ref().unwrap().contains("-multiorch-"));
    let replicas: Vec<_> = orchestrators.map(|set| set.spec.as_ref().unwrap().replicas).collect();
    assert_eq!(replicas, [Some(0), Some(0)]);
}

#[test]
fn grpc_services_are_enabled_on_fixed_ports() {
    for container in both().iter().flat_map(|manifests| multigres(manifests)) {
        let map = match container.name.as_str() {
            "multiadmin" => Some("grpc-multiadmin"),
            "multipooler" => Some("grpc-pooler"),
            _ => None,
        };
        assert_eq!(arg(&container, "service-map"), map, "{}", container.name);
        for port in ["http-port", "grpc-port"] {
            let port: i32 = arg(&container, port).unwrap().parse().unwrap();
            assert!(container.ports.as_ref().unwrap().iter().any(|declared| declared.container_port == port));
        }
    }
}

#[test]
fn components_get_only_arguments_that_their_release_knows() {
    const KNOWN: &[&str] = &[
        "http-port",
        "grpc-port",
        "hostname",
        "pprof-http",
        "bind-address",
        "grpc-cert",
        "grpc-key",
        "grpc-ca",
        "multipooler-grpc-cert",
        "multipooler-grpc-key",
        "multipooler-grpc-ca",
        "multipooler-grpc-server-name",
        "multipooler-grpc-require-tls",
        "topo-global-server-addresses",
        "topo-global-root",
        "topo-etcd-tls-ca",
        "topo-etcd-tls-cert",
        "topo-etcd-tls-key",
        "service-map",
        "cell",
        "service-id",
        "watch-targets",
        "pg-port",
        "buffer-enabled",
        "pg-tls-cert-file",
        "pg-tls-key-file",
        "pg-require-ssl",
        "pooler-dir",
        "pg-database",
        "grpc-socket-file",
        "pg-hba-template",
        "database",
        "table-group",
        "shard",
        "pgctld-addr",
        "socket-file",
        "connpool-global-capacity",
        "connpool-min-capacity-per-user",
        "connpool-reserved-ratio",
        "connpool-user-reserved-inactivity-timeout",
        "grpc-bind-address",
        "pg-initdb-args",
        "pg-initdb-sql-files",
        "pgbackrest-port",
        "pgbackrest-cert-dir",
        "pgbackrest-ca-file",
        "pgbackrest-cert-file",
        "pgbackrest-key-file",
        "buffer-window",
        "buffer-max-failover-duration",
        "buffer-min-time-between-failovers",
        "buffer-drain-concurrency",
        "low-replication-lag-ms",
        "high-replication-lag-tolerance-ms",
        "statement-timeout",
        "pg-replica-port",
        "verify-replication-timeout",
        "leader-postgres-response-threshold",
        "leader-failover-grace-period-base",
        "leader-failover-grace-period-max-jitter",
    ];
    for container in both().iter().flat_map(|manifests| multigres(manifests)) {
        for arg in container.args.iter().flatten().filter(|arg| *arg != "server") {
            let (name, _) = arg.strip_prefix("--").unwrap().split_once('=').unwrap();
            assert!(KNOWN.contains(&name), "{}: {arg}", container.name);
        }
    }
}

#[test]
fn variables_in_arguments_are_defined() {
    for pod in both().iter().flat_map(|manifests| pods(manifests)) {
        for container in containers(&pod) {
            for arg in container.args.iter().flatten() {
                for variable in arg.split("$(").skip(1).map(|rest| rest.split_once(')').unwrap().0) {
                    let declared = container.env.iter().flatten().any(|env| env.name == variable);
                    assert!(declared, "{}: {arg}", container.name);
                }
            }
        }
    }
}

#[test]
fn every_volume_is_mounted_and_every_mount_has_a_volume() {
    for template in both().iter().flat_map(|manifests| templates(manifests)) {
        let pod = template.spec.unwrap();
        let mut volumes: Vec<&str> =
            pod.volumes.iter().flatten().map(|volume| volume.name.as_str()).collect();
        if ["etcd", "pgctld"].iter().any(|name| containers(&pod).iter().any(|c| c.name == *name)) {
            volumes.push("data");
        }
        let mounts =
            containers(&pod).into_iter().flat_map(|container| container.volume_mounts.iter().flatten());
        let mut mounted: Vec<&str> = mounts.map(|mount| mount.name.as_str()).collect();
        volumes.sort_unstable();
        mounted.sort_unstable();
        mounted.dedup();
        assert_eq!(mounted, volumes);
    }
}

#[test]
fn pools_start_in_parallel_and_update_on_delete() {
    for set in both().iter().flat_map(|manifests| pools(manifests)) {
        let spec = set.spec.unwrap();
        assert_eq!(spec.pod_management_policy.as_deref(), Some("Parallel"));
        assert_eq!(spec.update_strategy.unwrap().type_.as_deref(), Some("OnDelete"));
    }
}

#[test]
fn pgctld_is_a_sidecar_so_that_it_stops_last() {
    for pod in both().iter().flat_map(|manifests| pool_pods(manifests)) {
        let sidecars = pod.init_containers.iter().flatten();
        let sidecars =
            sidecars.filter_map(|found| Some((found.name.as_str(), found.restart_policy.as_deref()?)));
        assert_eq!(sidecars.collect::<Vec<_>>(), [("pgctld", "Always")]);
        assert!(pod.termination_grace_period_seconds.unwrap() >= 60);
    }
}

#[test]
fn a_pod_is_ready_when_postgresql_accepts_connections() {
    for pod in both().iter().flat_map(|manifests| pool_pods(manifests)) {
        let pgctld = container(&pod, "pgctld");
        let path = |probe: &Option<k8s_openapi::api::core::v1::Probe>| {
            probe.as_ref().unwrap().http_get.as_ref().unwrap().path.clone().unwrap()
        };
        assert_eq!(path(&pgctld.startup_probe), "/live");
        assert_eq!(path(&pgctld.liveness_probe), "/live");
        // The agent hides this socket from `/ready` while PostgreSQL accepts no connections.
        assert_eq!(path(&pgctld.readiness_probe), "/ready");
        assert_eq!(arg(pgctld, "grpc-socket-file"), Some("/data/pgctld.sock"));
        assert_eq!(path(&container(&pod, "multipooler").readiness_probe), "/ready");
    }
}

#[test]
fn hanging_processes_are_restarted_and_shared_memory_has_a_limit() {
    for pod in pool_pods(&rendered(&sample())) {
        for name in ["pgctld", "multipooler"] {
            let probe = container(&pod, name).liveness_probe.as_ref().unwrap();
            assert_eq!(probe.termination_grace_period_seconds, Some(10));
        }
        let memory = pod.volumes.iter().flatten().find(|volume| volume.name == "shared-memory").unwrap();
        assert!(memory.empty_dir.as_ref().unwrap().size_limit.is_some());
    }
}

/// During the startup of a cluster, there is only one orchestrator, whatever their final number.
#[test]
fn only_one_orchestrator_runs_during_startup() {
    let manifests = rendered(&sample());
    let mut orch: MultiOrch = all("MultiOrch", &manifests).remove(0);
    orch.spec.replicas = 2;
    let sets = |orch: &MultiOrch| stateful_sets(&orch.build(&Environment::default())).into_iter();
    let replicas = |orch: &MultiOrch| sets(orch).filter_map(|set| set.spec?.replicas).collect::<Vec<_>>();
    let template = |orch: &MultiOrch| sets(orch).next().unwrap().spec.unwrap().template;
    assert_eq!(replicas(&orch), [2, 2]);
    let before = template(&orch);
    orch.spec.bring_up_cell = Some(orch.spec.cells[1].name.clone());
    assert_eq!(replicas(&orch), [0, 1]);
    assert_eq!(template(&orch), before, "no pod restarts when the others join");
    orch.spec.databases.clear();
    assert_eq!(replicas(&orch), [0, 0]);
}

#[test]
fn poolers_register_with_a_stable_dns_name() {
    for manifests in both() {
        let services: Vec<Service> = all("Service", &manifests);
        for set in pools(&manifests) {
            let (name, spec) = (set.metadata.name.unwrap(), set.spec.unwrap());
            let pod = spec.template.spec.unwrap();
            let host = arg(container(&pod, "multipooler"), "hostname");
            assert_eq!(host, Some("$(POD_NAME).multigres.svc.cluster.local"));
            for pod in (0..spec.replicas.unwrap()).map(|ordinal| format!("{name}-{ordinal}")) {
                let service = services.iter().find(|service| service.metadata.name.as_ref() == Some(&pod));
                let service = service.unwrap().spec.as_ref().unwrap();
                assert_eq!(service.selector.as_ref().unwrap()["statefulset.kubernetes.io/pod-name"], pod);
                assert_eq!(service.publish_not_ready_addresses, Some(true));
                assert_eq!(service.cluster_ip, None);
            }
        }
    }
}

#[test]
fn reads_from_standbys_have_their_own_port() {
    for (reads, expected) in [(Some(true), Some(5433)), (None, Some(5433)), (Some(false), None)] {
        let mut cluster = sample();
        for cell in &mut cluster.spec.cells.templates {
            let service = GatewayService { reads, ..GatewayService::default() };
            cell.spec.multi_gateway.get_or_insert_default().service = Some(service);
        }
        let manifests = rendered(&cluster);
        let services: Vec<Service> = all("Service", &manifests);
        let ports = services.into_iter().filter_map(|service| service.spec?.ports).flatten();
        let ports = ports.filter(|port| port.name.as_deref() == Some(READS));
        let ports: Vec<_> = ports.map(|port| (port.port, port.target_port)).collect();
        let port = expected.map(|port| (port, Some(IntOrString::Int(15434))));
        let of_both_cells: Vec<_> = [port.clone(), port].into_iter().flatten().collect();
        assert_eq!(ports, of_both_cells, "{reads:?}");
        let mut gateways = multigres(&manifests);
        gateways.retain(|container| container.name == "multigateway");
        for gateway in gateways {
            assert_eq!(arg(&gateway, "pg-replica-port"), expected.map(|_| "15434"), "{reads:?}");
            let is_declared = gateway.ports.iter().flatten().any(|port| port.container_port == 15434);
            assert_eq!(is_declared, expected.is_some(), "{reads:?}");
        }
    }
}

#[test]
fn pgctld_and_multipooler_get_the_name_of_the_database() {
    for pod in pool_pods(&rendered(&sample())) {
        assert_eq!(arg(container(&pod, "multipooler"), "database"), Some("users_db"));
        assert_eq!(arg(container(&pod, "multipooler"), "table-group"), Some("default"));
        assert_eq!(arg(container(&pod, "multipooler"), "shard"), Some("0-inf"));
        assert_eq!(arg(container(&pod, "pgctld"), "pg-database"), Some("users_db"));
    }
}

#[test]
fn the_password_is_mounted_as_a_file_readable_by_its_group() {
    for (manifests, secret, key) in [
        (rendered(&sample()), "example-multigres-cluster-users-db-zmu66rw4-password", "password"),
        (rendered(&every_option()), "orders-superuser", "secret"),
    ] {
        for pod in pool_pods(&manifests) {
            let volume =
                pod.volumes.as_ref().unwrap().iter().find(|volume| volume.name == "password").unwrap();
            let source = volume.secret.as_ref().unwrap();
            assert_eq!((source.secret_name.as_deref(), source.default_mode), (Some(secret), Some(0o440)));
            let item = &source.items.as_ref().unwrap()[0];
            assert_eq!(item.key, key);
            for name in ["pgctld", "multipooler"] {
                let container = container(&pod, name);
                let file = format!("{}/{}", mount_path(container, "password").unwrap(), item.path);
                assert_eq!(env(container, "POSTGRES_PASSWORD_FILE"), Some(file.as_str()));
            }
        }
    }
}

#[test]
fn the_disruption_budget_allows_one_missing_instance() {
    let manifests = rendered(&sample());
    let shard: MultiShard = all("MultiShard", &manifests).remove(0);
    let disruption_budget = |shard: &MultiShard, instances| {
        let facts = ShardFacts { budget: Some(instances), ..ShardFacts::default() };
        let mut objects = shard_objects(shard, &Environment::default(), &facts).into_iter();
        objects.find(|it| it.resource.kind == "PodDisruptionBudget").unwrap()
    };
    for (instances, minimum) in [(6, 5), (2, 1), (1, 0), (0, 0)] {
        let manifest = disruption_budget(&shard, instances);
        let budget: PodDisruptionBudget = serde_json::from_value(manifest.clone().into_body()).unwrap();
        assert_eq!(budget.spec.unwrap().min_available, Some(IntOrString::Int(minimum)));
    }
    assert!(manifests.contains(&disruption_budget(&shard, 6)));
}

#[test]
fn claims_and_passwords_are_retained_by_default() {
    let mut cluster = sample();
    let ownership = |cluster: &MultigresCluster| {
        let manifests = rendered(cluster);
        let shard: MultiShard = all("MultiShard", &manifests).remove(0);
        let record = shard.spec.database_record.clone().unwrap();
        let claim = manifests.iter().find(|m| m.resource.kind == "PersistentVolumeClaim").unwrap().ownership;
        let password = secrets::password(&shard, "x").ownership;
        (claim, password, secrets::connection(&shard, &record, None, None).ownership)
    };
    assert_eq!(ownership(&cluster), (Ownership::Retained, Ownership::Retained, Ownership::Dependent));
    cluster.spec.persistent_volume_claim_retention_policy =
        every_option().spec.persistent_volume_claim_retention_policy;
    assert_eq!(ownership(&cluster), (Ownership::Dependent, Ownership::Dependent, Ownership::Dependent));
}

#[test]
fn user_labels_do_not_override_those_of_the_operator() {
    let templates = templates(&rendered(&every_option()));
    let gateway = templates
        .into_iter()
        .find(|template| template.metadata.as_ref().unwrap().labels.as_ref().unwrap().contains_key("team"));
    let metadata = gateway.unwrap().metadata.unwrap();
    assert_eq!(metadata.labels.unwrap()["app.kubernetes.io/name"], "multigres");
    let annotations = metadata.annotations.unwrap();
    assert_eq!(annotations["example.com/scrape"], "true");
    assert_eq!(annotations[RESTARTED_AT], "2026-01-02T03:04:05Z");
}

#[test]
fn pod_templates_contain_digests_only_of_changed_secrets() {
    let manifests = rendered(&sample());
    let mut cell: MultiCell = all("MultiCell", &manifests).remove(0);
    let mut shard: MultiShard = all("MultiShard", &manifests).remove(0);
    shard.spec.backup.filesystem.as_mut().unwrap().server = Some(false);
    let built = |cell: &MultiCell, shard: &MultiShard| {
        let env = Environment::default();
        [templates(&cell.build(&env)), templates(&shard.build(&env))].concat()
    };
    let before = built(&cell, &shard);

    let read = ReadSecret { digest: "1".to_owned(), ..ReadSecret::default() };
    cell.status.get_or_insert_default().certificate = Some(read.clone());
    shard.status.get_or_insert_default().bucket_credentials = Some(read.clone());
    assert_eq!(built(&cell, &shard), before);

    let renewed = ReadSecret { renewed: Some("2".to_owned()), ..read };
    cell.status.get_or_insert_default().certificate = Some(renewed);
    shard.status.get_or_insert_default().password_version = Some("3".to_owned());
    let annotations = |template: &PodTemplateSpec| template.metadata.clone().unwrap().annotations.unwrap();
    let mut expected: Vec<StringMap> = before.iter().map(annotations).collect();
    for (index, annotations) in expected.iter_mut().enumerate() {
        let (name, value) =
            if index == 0 { (pod::renewed::CERTIFICATE, "2") } else { (pod::renewed::PASSWORD, "3") };
        annotations.insert(name.to_owned(), value.to_owned());
    }
    assert_eq!(built(&cell, &shard).iter().map(annotations).collect::<Vec<_>>(), expected);
}
