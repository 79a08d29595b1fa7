//! Metrics of the pods, and the PodMonitor that finds them.

use std::collections::BTreeSet;

use multigres_crds::v1alpha1::{ClusterTls, Observability, PodMonitorSettings};

use super::*;

/// Both samples with these settings. One has an etcd, the other a PostgreSQL exporter.
fn observed(settings: &Observability) -> [Vec<Manifest>; 2] {
    [sample(), every_option()].map(|mut cluster| {
        cluster.spec.observability = Some(Box::new(settings.clone()));
        rendered(&cluster)
    })
}

fn with_metrics() -> [Vec<Manifest>; 2] {
    observed(&Observability { metrics: Some(true), ..Observability::default() })
}

#[test]
fn each_component_of_a_pod_serves_metrics_on_its_own_port() {
    for pod in with_metrics().iter().flat_map(|manifests| pods(manifests)) {
        let mut ports = BTreeSet::new();
        for container in containers(&pod) {
            let expected = match container.name.as_str() {
                "etcd"
                | "postgres-exporter"
                | "install-pgctld"
                | "pgbackrest"
                | "for-poolers"
                | "check-bucket"
                | "check-image"
                | "copy-data"
                | "name-user"
                | agent::INSTALL => None,
                "pgctld" => Some("9465"),
                _ => Some("9464"),
            };
            assert_eq!(env(container, "OTEL_EXPORTER_PROMETHEUS_PORT"), expected, "{}", container.name);
            assert_eq!(env(container, "OTEL_METRICS_EXPORTER"), expected.map(|_| "prometheus"));
            assert_eq!(env(container, "OTEL_EXPORTER_PROMETHEUS_HOST"), expected.map(|_| "0.0.0.0"));
            for port in container.ports.iter().flatten() {
                assert!(ports.insert(port.name.clone().unwrap()), "{port:?} twice");
                assert!(ports.insert(port.container_port.to_string()), "{port:?} twice");
            }
            let declared = expected.is_none_or(|port| ports.contains(port));
            assert!(declared, "{}: {ports:?}", container.name);
        }
    }
}

/// The pods start even without the Secret, because a missing exporter must not keep PostgreSQL from running.
#[test]
fn the_exporter_does_not_know_the_password_of_the_superuser() {
    const VOLUME: &str = "monitor-password";
    let shards: Vec<MultiShard> = all("MultiShard", &rendered(&every_option()));
    let shard = shards.iter().find(|shard| shard.spec.postgres_exporter.is_some()).unwrap();
    let secret = secrets::monitor(shard, "secret");
    for pod in pods(&shard.build(&Environment::default())) {
        let exporter = container(&pod, "postgres-exporter");
        assert_eq!(env(exporter, "DATA_SOURCE_USER"), Some("multigres_monitor"));
        let mounts: Vec<&str> =
            exporter.volume_mounts.iter().flatten().map(|mount| mount.name.as_str()).collect();
        assert_eq!(mounts, [VOLUME]);
        let source = pod.volumes.iter().flatten().find(|found| found.name == VOLUME).unwrap();
        let source = source.secret.as_ref().unwrap();
        assert_eq!((source.secret_name.as_ref(), source.optional), (Some(&secret.name), Some(true)));
        let item = &source.items.as_ref().unwrap()[0];
        let file = format!("{}/{}", mount_path(exporter, VOLUME).unwrap(), item.path);
        assert_eq!(env(exporter, "DATA_SOURCE_PASS_FILE"), Some(file.as_str()));
        assert!(secret.body["data"].get(&item.key).is_some(), "{}", item.key);
    }
}

#[test]
fn metrics_work_together_with_internal_tls() {
    let mut cluster = sample();
    cluster.spec.tls = Some(ClusterTls { internal: Some(true) });
    cluster.spec.observability =
        Some(Box::new(Observability { metrics: Some(true), ..Observability::default() }));
    for pod in pods(&rendered(&cluster)) {
        for container in containers(&pod) {
            let has_metrics = env(container, "OTEL_METRICS_EXPORTER").is_some();
            let has_certificate = mount_path(container, "internal-tls").is_some();
            let expected = match container.name.as_str() {
                "etcd" => (false, true),
                "pgctld" => (true, false),
                name if name.starts_with("multi") => (true, true),
                _ => (false, false),
            };
            assert_eq!((has_metrics, has_certificate), expected, "{}", container.name);
        }
    }
}

/// A second pgctld would inherit the port of the first one, and exit at once.
#[test]
fn probes_do_not_run_pgctld() {
    for set in with_metrics().iter().flat_map(|manifests| pools(manifests)) {
        let pod = set.spec.unwrap().template.spec.unwrap();
        let pgctld = container(&pod, "pgctld");
        let probes = [&pgctld.startup_probe, &pgctld.liveness_probe, &pgctld.readiness_probe];
        let commands = probes.into_iter().flatten().filter_map(|probe| probe.exec.as_ref()?.command.as_ref());
        // The last word starts pgctld.
        let (_, check) = pgctld.command.as_deref().unwrap().split_last().unwrap();
        let without_paths = |word: &String| word.replace("/etc/pgctld/", "");
        let words: Vec<String> = commands.flatten().chain(check).map(without_paths).collect();
        assert!(!words.is_empty() && !words.iter().any(|word| word.contains("pgctld")), "{words:#?}");
    }
}

#[test]
fn the_pod_monitor_lists_every_port_with_metrics() {
    let monitor = PodMonitorSettings {
        enabled: Some(true),
        labels: [("release".to_owned(), "prometheus".to_owned())].into(),
        interval: Some("30s".to_owned()),
    };
    let settings =
        Observability { metrics: Some(true), pod_monitor: Some(monitor), ..Observability::default() };
    let (mut ports, mut endpoints) = (BTreeSet::new(), BTreeSet::new());
    for manifests in observed(&settings) {
        for pod in pods(&manifests) {
            let of_pod = containers(&pod).into_iter().flat_map(|container| container.ports.iter().flatten());
            let names = of_pod.filter_map(|port| port.name.clone());
            ports.extend(names.filter(|name| name.ends_with("metrics")));
        }
        let monitor = manifests.iter().find(|manifest| manifest.resource.kind == POD_MONITOR).unwrap();
        assert_eq!(monitor.label("release"), Some("prometheus"));
        for endpoint in monitor.body["spec"]["podMetricsEndpoints"].as_array().unwrap() {
            assert_eq!(endpoint["interval"], "30s");
            endpoints.insert(endpoint["port"].as_str().unwrap().to_owned());
        }
    }
    assert_eq!(endpoints, ports);
    assert_eq!(ports.len(), 3);
}
