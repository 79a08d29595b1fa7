//! Builds the objects of a `MultiOrch`: multiorch in every cell.
//!
//! Orchestrators are StatefulSets, because one needs a stable name to resume the initialization of a shard.

use k8s_openapi::api::apps::v1::{StatefulSet, StatefulSetSpec, StatefulSetUpdateStrategy};
use kube::ResourceExt;
use multigres_crds::labels::{self, Labels};
use multigres_crds::v1alpha1::{MultiOrch, MultiOrchSpec, OrchCell};

use super::container::{ComponentContainer, with_read_only_root};
use super::object::{budget, metadata, selector};
use super::observability::with_metrics;
use super::pod::{Pod, add_keepalives};
use super::ports::{ORCH_GRPC, ORCH_HTTP};
use super::{Build, Environment, Manifest, internal_tls, network_policy, topology};

impl Build for MultiOrch {
    fn build(&self, env: &Environment) -> Vec<Manifest> {
        let spec = &self.spec;
        let labels = spec.labels();
        let metadata = metadata(
            spec.name(),
            &self.namespace().unwrap_or_default(),
            labels.object(),
            &spec.pods.object_labels,
        );
        let policy = network_policy::policy(metadata.clone(), &labels, &spec.cluster, &spec.pods, env);
        // One orchestrator of any cell suffices. The only one must not block a drain.
        let pods: i32 = spec.cells.iter().map(|cell| replicas(spec, &cell.name)).sum();
        let budget = Manifest::new(&budget(metadata, labels.selector(), (pods > 1).into()));
        let sets = spec.cells.iter().map(|cell| Manifest::new(&stateful_set(self, cell)));
        policy.into_iter().chain([budget]).chain(sets).collect()
    }
}

/// A StatefulSet, because its pods keep their names: a restarted orchestrator resumes the initialization of a shard
/// that it has claimed. Other components use its IP address, so there is no Service.
fn stateful_set(orch: &MultiOrch, cell: &OrchCell) -> StatefulSet {
    let spec = &orch.spec;
    let name = spec.stateful_set(&cell.name);
    let labels = spec.labels().with(labels::CELL, &cell.name);
    let replicas = replicas(&orch.spec, &cell.name);
    let mut template = pod(orch, cell, &labels).template();
    add_keepalives(&mut template);
    let certificate = orch.status.as_ref().and_then(|status| status.internal_certificate.as_ref());
    internal_tls::annotate_renewal(&mut template, certificate);
    StatefulSet {
        metadata: metadata(
            name.clone(),
            &orch.namespace().unwrap_or_default(),
            labels.object(),
            &spec.pods.object_labels,
        ),
        spec: Some(StatefulSetSpec {
            replicas: Some(replicas),
            selector: selector(labels.selector()),
            service_name: Some(name),
            pod_management_policy: Some("Parallel".to_owned()),
            update_strategy: Some(StatefulSetUpdateStrategy {
                type_: Some("RollingUpdate".to_owned()),
                rolling_update: None,
            }),
            template,
            ..StatefulSetSpec::default()
        }),
        status: None,
    }
}

/// Number of orchestrators in a cell. During the startup of a cluster, there is only one in total: two would take
/// turns to repair replicas, and each would undo the work of the other.
fn replicas(spec: &MultiOrchSpec, cell: &str) -> i32 {
    match &spec.bring_up_cell {
        // multiorch does not start without a database.
        _ if spec.databases.is_empty() => 0,
        None => spec.replicas,
        Some(only) if only == cell => spec.replicas.min(1),
        Some(_) => 0,
    }
}

/// The time for which an orchestrator leaves an election to the operator and to others: 30 s, and 10 s for each one before it
/// in the order of the names. So none interrupts a handover for which the gateways still wait, unless a failed repair has used up
/// that time. The parts of a duration add up.
fn turn(spec: &MultiOrchSpec, cell: &str) -> String {
    let before: i64 =
        spec.cells.iter().filter(|other| other.name.as_str() < cell).map(|_| i64::from(spec.replicas)).sum();
    format!("{}s$(POD_INDEX)0s", 30 + 10 * before)
}

fn pod<'a>(orch: &'a MultiOrch, cell: &'a OrchCell, labels: &'a Labels) -> Pod<'a> {
    let spec = &orch.spec;
    let args = vec![
        format!("--cell={}", cell.name),
        "--service-id=$(POD_NAME)".to_owned(),
        format!("--watch-targets={}", spec.databases.join(",")),
        // A pooler sets up its own replication within 5 s. With a shorter timeout, multiorch would rewind about
        // every third healthy replica. It even stops one that has become the primary meanwhile, unless the timeout outlasts
        // the 45 s that it allows for the whole repair.
        "--verify-replication-timeout=60s".to_owned(),
        // A primary that does not answer is replaced after this time, even if all standbys hear it. With a short one, an
        // orchestrator that was cut off replaces a healthy primary.
        "--leader-postgres-response-threshold=24h".to_owned(),
        format!("--leader-failover-grace-period-base={}", turn(spec, &cell.name)),
        "--leader-failover-grace-period-max-jitter=0s".to_owned(),
    ];
    let multiorch = ComponentContainer {
        name: "multiorch",
        image: &spec.image,
        resources: &spec.resources,
        topology: &spec.global_topology,
        http: ORCH_HTTP,
        grpc: ORCH_GRPC,
        hostname: "$(POD_IP)",
        args,
    };
    let namespace = orch.namespace().unwrap_or_default();
    let container =
        internal_tls::server_and_client(multiorch.container(), &spec.pods, &spec.cluster, &namespace);
    Pod {
        labels,
        spread: spec.labels().selector(),
        settings: &spec.pods,
        placement: cell.placement.as_deref(),
        custom_labels: &spec.pod_labels,
        custom_annotations: &spec.pod_annotations,
        service_account: spec.service_account_name.as_ref(),
        sidecars: Vec::new(),
        containers: vec![with_metrics(with_read_only_root(container), &spec.pods)],
        volumes: topology::volumes(&spec.global_topology)
            .into_iter()
            .chain(internal_tls::volume(&spec.pods))
            .collect(),
    }
}
