//! Builds the objects of a `MultiCell`: multigateway, to which PostgreSQL clients connect.

use k8s_openapi::api::core::v1::{Container, Service};
use kube::ResourceExt;
use kube::api::ObjectMeta;
use multigres_crds::labels::Labels;
use multigres_crds::resolve::{gateways_have_budget, reads_port};
use multigres_crds::v1alpha1::{MultiCell, MultiCellSpec};
use multigres_crds::{defaults, names};

use super::container::{ComponentContainer, port, with_read_only_root};
use super::object::{deployment, exposed, metadata, one_may_be_missing, service, service_port};
use super::observability::with_metrics;
use super::pod::{Pod, add_keepalives, annotate, renewed, spread_each_template};
use super::ports::{GATEWAY_GRPC, GATEWAY_HTTP, GATEWAY_POSTGRES, GATEWAY_REPLICA};
use super::{Build, Environment, Manifest, agent, internal_tls, network_policy, pre_stop, topology, volume};

/// Name of the port for reads from standbys.
pub const READS: &str = "postgres-ro";

const TLS: &str = "tls";
const TLS_PATH: &str = "/etc/multigres/tls";
/// By default, a gateway holds statements for 10 s and once in a minute, and releases them one at a time.
const BUFFER: [&str; 4] = [
    "--buffer-window=25s",
    "--buffer-max-failover-duration=60s",
    "--buffer-min-time-between-failovers=0s",
    "--buffer-drain-concurrency=16",
];
/// Other standbys replace a reader that is 10 s behind. One that is 30 s behind gets no reads at all.
const LAG: [&str; 2] = ["--low-replication-lag-ms=10000", "--high-replication-lag-tolerance-ms=30000"];

impl Build for MultiCell {
    fn build(&self, env: &Environment) -> Vec<Manifest> {
        let spec = &self.spec;
        let labels = spec.labels();
        let metadata = metadata(
            spec.gateway_name(),
            &self.namespace().unwrap_or_default(),
            labels.object(),
            &spec.pods.object_labels,
        );
        let policy = network_policy::clients_policy(
            metadata.clone(),
            &labels,
            &spec.cluster,
            &spec.pods,
            env,
            client_ports(spec),
        );
        let budget = gateways_have_budget(spec.placement.as_deref()).then(|| {
            Manifest::new(&one_may_be_missing(
                metadata.clone(),
                labels.selector(),
                spec.multi_gateway.replicas,
            ))
        });
        let service = gateway_service(self, metadata, &labels);
        policy.into_iter().chain(budget).chain([Manifest::new(&service), gateways(self, env)]).collect()
    }

    fn workloads(&self, env: &Environment) -> Vec<Manifest> {
        vec![gateways(self, env)]
    }
}

/// The Deployment of the gateways.
fn gateways(cell: &MultiCell, env: &Environment) -> Manifest {
    let spec = &cell.spec;
    let labels = spec.labels();
    let mut template = pod(cell, &labels).template();
    if let Some(grace) = template.spec.as_mut().and_then(|pod| pod.termination_grace_period_seconds.as_mut())
    {
        *grace += i64::from(drain_seconds(spec));
    }
    agent::install(&mut template, env.agent_image_of(&spec.gateway_name()));
    add_keepalives(&mut template);
    spread_each_template(template.spec.get_or_insert_default());
    let certificate = cell.status.as_ref().and_then(|status| status.certificate.as_ref());
    annotate(&mut template, renewed::CERTIFICATE, certificate.and_then(|secret| secret.renewed.as_ref()));
    let certificate = cell.status.as_ref().and_then(|status| status.internal_certificate.as_ref());
    internal_tls::annotate_renewal(&mut template, certificate);
    annotate(
        &mut template,
        renewed::TOPOLOGY,
        cell.status.as_ref().and_then(|status| status.topology_lost_at.as_ref()),
    );
    let metadata = metadata(
        spec.gateway_name(),
        &cell.namespace().unwrap_or_default(),
        labels.object(),
        &spec.pods.object_labels,
    );
    Manifest::new(&deployment(metadata, spec.multi_gateway.replicas, labels.selector(), template))
}

fn client_ports(spec: &MultiCellSpec) -> Vec<i32> {
    let reads = reads_port(&spec.multi_gateway.service).map(|_| GATEWAY_REPLICA);
    [GATEWAY_POSTGRES].into_iter().chain(reads).collect()
}

fn drain_seconds(spec: &MultiCellSpec) -> i32 {
    spec.multi_gateway.drain_seconds.unwrap_or(defaults::DRAIN_SECONDS)
}

fn gateway_service(cell: &MultiCell, metadata: ObjectMeta, labels: &Labels) -> Service {
    let wanted = &cell.spec.multi_gateway.service;
    let port = wanted.port.unwrap_or(defaults::GATEWAY_SERVICE_PORT);
    let reads = reads_port(wanted).map(|port| service_port(READS, port, GATEWAY_REPLICA));
    let ports = [service_port("postgres", port, GATEWAY_POSTGRES)].into_iter().chain(reads).collect();
    exposed(service(metadata, labels.selector(), ports), wanted)
}

fn pod<'a>(cell: &'a MultiCell, labels: &'a Labels) -> Pod<'a> {
    let spec = &cell.spec;
    let tls = spec.multi_gateway.tls.as_ref().map(|tls| volume::secret(TLS, &tls.secret_ref.name));
    Pod {
        labels,
        spread: labels.selector(),
        settings: &spec.pods,
        placement: spec.placement.as_deref(),
        custom_labels: &spec.pod_labels,
        custom_annotations: &spec.pod_annotations,
        service_account: spec.service_account_name.as_ref(),
        sidecars: Vec::new(),
        containers: vec![with_metrics(with_read_only_root(gateway(cell)), &spec.pods)],
        volumes: topology::volumes(&spec.global_topology)
            .into_iter()
            .chain(tls)
            .chain(internal_tls::volume(&spec.pods))
            .collect(),
    }
}

fn gateway(cell: &MultiCell) -> Container {
    let spec = &cell.spec;
    let gateway = &spec.multi_gateway;
    // A gateway prefers the standbys of the cell that it claims to be in.
    let (home, global) = match &spec.readers_cell {
        Some(cell) => (names::readers_cell(cell), topology::of_readers(&spec.global_topology)),
        None => (spec.cell.clone(), spec.global_topology.clone()),
    };
    let mut args = vec![
        format!("--cell={home}"),
        "--service-id=$(POD_NAME)".to_owned(),
        format!("--pg-port={GATEWAY_POSTGRES}"),
        // During a failover, queries wait instead of failing.
        "--buffer-enabled=true".to_owned(),
    ];
    args.extend(BUFFER.map(str::to_owned));
    if spec.readers_cell.is_some() {
        args.extend(LAG.map(str::to_owned));
    }
    args.push(format!("--statement-timeout={}", gateway.statement_timeout.as_deref().unwrap_or("0s")));
    if gateway.tls.is_some() {
        args.push(format!("--pg-tls-cert-file={TLS_PATH}/tls.crt"));
        args.push(format!("--pg-tls-key-file={TLS_PATH}/tls.key"));
        args.push("--pg-require-ssl=true".to_owned());
    }
    let has_reads = reads_port(&gateway.service).is_some();
    if has_reads {
        args.push(format!("--pg-replica-port={GATEWAY_REPLICA}"));
    }
    let multigateway = ComponentContainer {
        name: "multigateway",
        image: &gateway.image,
        resources: &gateway.resources,
        topology: &global,
        http: GATEWAY_HTTP,
        grpc: GATEWAY_GRPC,
        hostname: "$(POD_IP)",
        args,
    };
    let mut container = agent::supervising(multigateway.container(), "gateway");
    let ports = container.ports.get_or_insert_default();
    ports.push(port("postgres", GATEWAY_POSTGRES));
    ports.extend(has_reads.then(|| port(READS, GATEWAY_REPLICA)));
    if gateway.tls.is_some() {
        container.volume_mounts.get_or_insert_default().push(volume::mount_read_only(TLS, TLS_PATH));
    }
    let lifecycle = Some(pre_stop::gateway(&client_ports(spec), drain_seconds(spec)));
    let namespace = cell.namespace().unwrap_or_default();
    let container = Container { lifecycle, ..container };
    internal_tls::server_and_client(container, &spec.pods, &spec.cluster, &namespace)
}
