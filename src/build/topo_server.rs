//! Builds the objects of a `TopoServer`: etcd.

use k8s_openapi::api::apps::v1::{StatefulSet, StatefulSetSpec, StatefulSetUpdateStrategy};
use k8s_openapi::api::core::v1::{ConfigMap, Container, EnvVar, PodSpec, PodTemplateSpec};
use kube::ResourceExt;
use kube::api::ObjectMeta;
use multigres_crds::defaults::{ETCD_CLIENT_PORT, ETCD_PEER_PORT};
use multigres_crds::labels::{INTERNAL_TLS, Labels};
use multigres_crds::names;
use multigres_crds::quantity::Quantity;
use multigres_crds::v1alpha1::{ReadSecret, TopoServer, TopoServerSpec};
use multigres_planner::etcd::{Bootstrap, INITIAL_CLUSTER, INITIAL_CLUSTER_STATE, Peer};

use super::container::{
    config_env, container, env, http_get, port, variables, with_liveness_interval, with_read_only_root,
    with_readiness_interval,
};
use super::object::{headless_service, metadata, one_may_be_missing, selector, service, service_port};
use super::pod::Pod;
use super::ports::ETCD_METRICS;
use super::volume::DATA;
use super::{Build, Environment, Manifest, internal_tls, network_policy, volume};

/// Environment variable, and key in the ConfigMap, with the maximum size of the database in bytes.
const QUOTA: &str = "ETCD_QUOTA_BACKEND_BYTES";
/// Largest recommended size of etcd's database, in bytes.
const LARGEST_QUOTA: i128 = 8 << 30;
const NANOS: i128 = 1_000_000_000;

const PEER_LISTENER: &str = "--listen-peer-urls=";
const DATA_PATH: &str = "/var/lib/etcd";

impl Build for TopoServer {
    fn build(&self, env: &Environment) -> Vec<Manifest> {
        EtcdBuilder::of(self, env).manifests()
    }
}

/// The members of an etcd with this number of pods.
pub fn peers(server: &TopoServer, env: &Environment, pods: i32) -> Vec<Peer> {
    EtcdBuilder::of(server, env).peers(pods)
}

/// True if the etcd of a pod demands TLS of the other members.
pub fn has_peer_tls(pod: &PodSpec) -> bool {
    let mut args = pod.containers.iter().flat_map(|container| container.args.iter().flatten());
    args.any(|arg| arg.strip_prefix(PEER_LISTENER).is_some_and(|url| url.starts_with("https:")))
}

/// The ConfigMap with the settings that members read at startup.
pub fn etcd_settings(server: &TopoServer, env: &Environment, bootstrap: &Bootstrap) -> Manifest {
    Manifest::new(&EtcdBuilder::of(server, env).settings(bootstrap))
}

struct EtcdBuilder<'a> {
    spec: &'a TopoServerSpec,
    certificate: Option<&'a ReadSecret>,
    namespace: String,
    names: names::Etcd,
    labels: Labels,
    env: &'a Environment,
}

impl<'a> EtcdBuilder<'a> {
    fn of(server: &'a TopoServer, env: &'a Environment) -> Self {
        Self {
            spec: &server.spec,
            certificate: server.status.as_ref().and_then(|status| status.internal_certificate.as_ref()),
            namespace: server.namespace().unwrap_or_default(),
            names: server.spec.names(),
            labels: server.spec.labels(),
            env,
        }
    }

    fn manifests(&self) -> Vec<Manifest> {
        let cluster = &self.spec.cluster;
        let client = service_port("client", ETCD_CLIENT_PORT, ETCD_CLIENT_PORT);
        let peer = service_port("peer", ETCD_PEER_PORT, ETCD_PEER_PORT);
        let selector = || self.labels.selector();
        let mut manifests = vec![
            Manifest::new(&headless_service(self.metadata(self.names.peer()), selector(), vec![peer])),
            Manifest::new(&service(self.metadata(self.names.client()), selector(), vec![client])),
            Manifest::new(&one_may_be_missing(self.metadata(self.name()), selector(), self.spec.replicas)),
        ];
        let metadata = self.metadata(self.name());
        manifests
            .splice(0..0, network_policy::policy(metadata, &self.labels, cluster, &self.spec.pods, self.env));
        manifests.push(Manifest::new(&self.settings(&Bootstrap::forming(&self.peers(self.spec.replicas)))));
        manifests.push(Manifest::new(&self.stateful_set()));
        manifests
    }

    fn settings(&self, bootstrap: &Bootstrap) -> ConfigMap {
        let mut data = bootstrap.data();
        data.insert(QUOTA.to_owned(), self.quota().to_string());
        ConfigMap { metadata: self.metadata(self.names.settings()), data: Some(data), ..ConfigMap::default() }
    }

    fn stateful_set(&self) -> StatefulSet {
        let spec = self.spec;
        let labels = self.labels.clone();
        let labels = if self.has_tls() { labels.with(INTERNAL_TLS, "true") } else { labels };
        let claim = ObjectMeta {
            name: Some(DATA.to_owned()),
            labels: Some(labels.object()),
            ..ObjectMeta::default()
        };
        StatefulSet {
            metadata: self.metadata(self.name()),
            spec: Some(StatefulSetSpec {
                replicas: Some(spec.replicas),
                selector: selector(self.labels.selector()),
                service_name: Some(self.names.peer()),
                // A member becomes ready only with a quorum, which needs the other members.
                pod_management_policy: Some("Parallel".to_owned()),
                // The operator replaces the pods, because Kubernetes would do it while another member is down.
                update_strategy: Some(StatefulSetUpdateStrategy {
                    type_: Some("OnDelete".to_owned()),
                    rolling_update: None,
                }),
                template: self.template(),
                volume_claim_templates: Some(vec![volume::claim(claim, &spec.data_volume_claim_template)]),
                persistent_volume_claim_retention_policy: Some(volume::retention(
                    spec.persistent_volume_claim_retention_policy,
                )),
                ..StatefulSetSpec::default()
            }),
            status: None,
        }
    }

    fn template(&self) -> PodTemplateSpec {
        let spec = self.spec;
        let pod = Pod {
            labels: &self.labels,
            spread: self.labels.selector(),
            settings: &spec.pods,
            placement: spec.placement.as_deref(),
            custom_labels: &spec.pod_labels,
            custom_annotations: &spec.pod_annotations,
            service_account: spec.service_account_name.as_ref(),
            sidecars: Vec::new(),
            containers: vec![self.container()],
            volumes: internal_tls::volume(&spec.pods).into_iter().collect(),
        };
        let mut template = pod.template();
        internal_tls::annotate_renewal(&mut template, self.certificate);
        template
    }

    fn container(&self) -> Container {
        let args = self.args();
        // A topology is far too small to keep a core busy. Further threads would only wake each other.
        let threads = env("GOMAXPROCS", "1");
        let container = with_read_only_root(Container {
            command: Some(vec!["etcd".to_owned()]),
            env: Some(
                variables(&args).into_iter().chain(self.settings_variables()).chain([threads]).collect(),
            ),
            args: Some(args),
            ports: Some(vec![
                port("client", ETCD_CLIENT_PORT),
                port("peer", ETCD_PEER_PORT),
                port("metrics", ETCD_METRICS),
            ]),
            readiness_probe: Some(with_readiness_interval(http_get("/readyz", ETCD_METRICS))),
            liveness_probe: Some(with_liveness_interval(http_get("/livez", ETCD_METRICS))),
            volume_mounts: Some(vec![volume::mount(DATA, DATA_PATH)]),
            // The last log lines of an etcd that has exited show if it found its data.
            termination_message_policy: Some("FallbackToLogsOnError".to_owned()),
            ..container("etcd", &self.spec.image, &self.spec.resources)
        });
        internal_tls::etcd(container, &self.spec.pods, &self.host("$(POD_NAME)"))
    }

    /// Environment variables from the ConfigMap, which are read at each start of the container.
    fn settings_variables(&self) -> [EnvVar; 3] {
        let config_map = self.names.settings();
        [INITIAL_CLUSTER, INITIAL_CLUSTER_STATE, QUOTA].map(|key| config_env(key, &config_map))
    }

    fn args(&self) -> Vec<String> {
        vec![
            "--name=$(POD_NAME)".to_owned(),
            // A subdirectory, because the root of a volume may contain `lost+found`.
            format!("--data-dir={DATA_PATH}/data"),
            format!("--listen-client-urls={}", self.client_listeners()),
            format!("--advertise-client-urls={}", self.url("$(POD_NAME)", ETCD_CLIENT_PORT)),
            format!("{PEER_LISTENER}{}://0.0.0.0:{ETCD_PEER_PORT}", self.scheme()),
            format!("--initial-advertise-peer-urls={}", self.url("$(POD_NAME)", ETCD_PEER_PORT)),
            format!("--initial-cluster-token={}.{}", self.name(), self.namespace),
            format!("--listen-metrics-urls=http://0.0.0.0:{ETCD_METRICS}"),
            // Old revisions are never read, and without compaction the database would grow to its quota.
            "--auto-compaction-mode=periodic".to_owned(),
            "--auto-compaction-retention=1h".to_owned(),
            // Heartbeats between the members are most of the work of an idle etcd. It needs five in an election timeout.
            "--heartbeat-interval=300".to_owned(),
            "--election-timeout=1500".to_owned(),
            // A write is durable in the log. By default, etcd wakes ten times a second to copy it to its database too.
            "--backend-batch-interval=1s".to_owned(),
        ]
    }

    /// The port for clients can serve TLS and plain text together.
    fn client_listeners(&self) -> String {
        let has_both = self.spec.accepts_plain_text && self.spec.pods.internal_tls_secret_ref.is_some();
        let schemes = [self.scheme()].into_iter().chain(has_both.then_some("https"));
        schemes.map(|scheme| format!("{scheme}://0.0.0.0:{ETCD_CLIENT_PORT}")).collect::<Vec<_>>().join(",")
    }

    /// Maximum size of the database in bytes: half of the volume. The rest is for the WAL, and for a copy of the
    /// database during a transfer or a defragmentation. If the size of the volume is unknown, 0 selects etcd's
    /// default.
    fn quota(&self) -> i128 {
        let volume = self.spec.data_volume_claim_template.resources.requests.storage.as_ref();
        let volume = volume.and_then(Quantity::value).map_or(0, |volume| volume.0);
        (volume / NANOS / 2).clamp(0, LARGEST_QUOTA)
    }

    fn peers(&self, pods: i32) -> Vec<Peer> {
        let names = (0..pods).map(|ordinal| names::instance(&self.name(), ordinal));
        names.map(|name| Peer { url: self.url(&name, ETCD_PEER_PORT), name }).collect()
    }

    fn url(&self, pod: &str, port: i32) -> String {
        format!("{}://{}:{port}", self.scheme(), self.host(pod))
    }

    fn scheme(&self) -> &'static str {
        if self.has_tls() { "https" } else { "http" }
    }

    fn has_tls(&self) -> bool {
        self.spec.demanded_certificate().is_some()
    }

    fn host(&self, pod: &str) -> String {
        let peer = self.names.peer();
        format!("{pod}.{peer}.{}.svc.{}", self.namespace, self.env.cluster_domain)
    }

    fn name(&self) -> String {
        self.names.name().to_owned()
    }

    fn metadata(&self, name: String) -> ObjectMeta {
        metadata(name, &self.namespace, self.labels.object(), &self.spec.pods.object_labels)
    }
}
