//! Containers: the settings that all have in common, and those of Multigres' own components.

use k8s_openapi::api::core::v1::{
    Capabilities, ConfigMapKeySelector, Container, ContainerPort, EnvVar, EnvVarSource, HTTPGetAction,
    ObjectFieldSelector, Probe, ResourceRequirements, SecretKeySelector, SecurityContext, TCPSocketAction,
};
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;
use multigres_crds::v1alpha1::{self as api, Amounts, TopologyReference};

use super::object::unless_empty;
use super::topology;

/// A container without any privileges.
pub fn container(name: &str, image: &str, resources: &api::ResourceRequirements) -> Container {
    Container {
        name: name.to_owned(),
        image: Some(image.to_owned()),
        resources: unless_empty(&requirements(resources)),
        security_context: Some(SecurityContext {
            allow_privilege_escalation: Some(false),
            capabilities: Some(Capabilities { drop: Some(vec!["ALL".to_owned()]), add: None }),
            ..SecurityContext::default()
        }),
        ..Container::default()
    }
}

/// Escapes a user's text, because Kubernetes replaces `$(NAME)` and `$$` in variables and arguments.
pub fn literal(text: &str) -> String {
    text.replace('$', "$$")
}

/// Makes the root file system read-only, for a program that writes only to its volumes.
pub fn with_read_only_root(container: Container) -> Container {
    let context = container.security_context.unwrap_or_default();
    let context = SecurityContext { read_only_root_filesystem: Some(true), ..context };
    Container { security_context: Some(context), ..container }
}

/// The kubelet needs the HTTP port of a component, which authenticates nobody. By default, it offers Go's profiler.
pub const NO_PROFILER: &str = "--pprof-http=false";

/// A container of one of Multigres' components.
pub struct ComponentContainer<'a> {
    /// Name of the program and its container.
    pub name: &'static str,
    /// Image that contains the program.
    pub image: &'a str,
    /// CPU and memory.
    pub resources: &'a api::ResourceRequirements,
    /// The global topology.
    pub topology: &'a TopologyReference,
    /// HTTP port.
    pub http: i32,
    /// gRPC port.
    pub grpc: i32,
    /// Host name at which other components reach it.
    pub hostname: &'a str,
    /// Arguments that only this component has.
    pub args: Vec<String>,
}

impl ComponentContainer<'_> {
    /// Builds the container.
    pub fn container(self) -> Container {
        let mut args = vec![
            format!("--http-port={}", self.http),
            format!("--grpc-port={}", self.grpc),
            format!("--hostname={}", self.hostname),
            NO_PROFILER.to_owned(),
        ];
        args.extend(topology::args(self.topology));
        args.extend(self.args);
        Container {
            command: Some(vec![format!("/multigres/bin/{}", self.name)]),
            env: Some(variables(&args)),
            args: Some(args),
            ports: Some(vec![port("http", self.http), port("grpc", self.grpc)]),
            readiness_probe: Some(with_readiness_interval(http_get("/ready", self.http))),
            liveness_probe: Some(with_liveness_interval(http_get("/live", self.http))),
            volume_mounts: unless_empty(&topology::mounts(self.topology)),
            ..container(self.name, self.image, self.resources)
        }
    }
}

/// A port of a container.
pub fn port(name: &str, port: i32) -> ContainerPort {
    ContainerPort {
        name: Some(name.to_owned()),
        container_port: port,
        protocol: Some("TCP".to_owned()),
        ..ContainerPort::default()
    }
}

/// An environment variable.
pub fn env(name: &str, value: &str) -> EnvVar {
    EnvVar { name: name.to_owned(), value: Some(value.to_owned()), value_from: None }
}

/// Declares the environment variables that the arguments use, because Kubernetes replaces only declared ones.
pub fn variables(args: &[String]) -> Vec<EnvVar> {
    const FIELDS: [(&str, &str); 3] = [
        ("POD_NAME", "metadata.name"),
        ("POD_IP", "status.podIP"),
        ("POD_INDEX", "metadata.labels['apps.kubernetes.io/pod-index']"),
    ];
    let is_used = |name: &str| args.iter().any(|arg| arg.contains(&format!("$({name})")));
    FIELDS.iter().filter(|(name, _)| is_used(name)).map(|(name, path)| field_env(name, path)).collect()
}

/// An environment variable from a field of the pod.
fn field_env(name: &str, path: &str) -> EnvVar {
    let field = ObjectFieldSelector { field_path: path.to_owned(), api_version: None };
    env_from(name, EnvVarSource { field_ref: Some(field), ..EnvVarSource::default() })
}

/// An environment variable from a key of a Secret.
pub fn secret_env(name: &str, secret: &str, key: &str, optional: Option<bool>) -> EnvVar {
    let key = SecretKeySelector { name: secret.to_owned(), key: key.to_owned(), optional };
    env_from(name, EnvVarSource { secret_key_ref: Some(key), ..EnvVarSource::default() })
}

/// An environment variable from a key of a ConfigMap with the same name.
pub fn config_env(name: &str, config_map: &str) -> EnvVar {
    let key = ConfigMapKeySelector { name: config_map.to_owned(), key: name.to_owned(), optional: None };
    env_from(name, EnvVarSource { config_map_key_ref: Some(key), ..EnvVarSource::default() })
}

fn env_from(name: &str, source: EnvVarSource) -> EnvVar {
    EnvVar { name: name.to_owned(), value: None, value_from: Some(source) }
}

/// A probe that requests a URL.
pub fn http_get(path: &str, port: i32) -> Probe {
    let action = HTTPGetAction {
        path: Some(path.to_owned()),
        port: IntOrString::Int(port),
        ..HTTPGetAction::default()
    };
    Probe { http_get: Some(action), ..Probe::default() }
}

/// A probe that opens a TCP connection.
pub fn tcp_connect(port: i32) -> Probe {
    let action = TCPSocketAction { port: IntOrString::Int(port), host: None };
    Probe { tcp_socket: Some(action), ..Probe::default() }
}

/// Sets the interval of a readiness probe. It is short, so that changes are seen at once.
pub fn with_readiness_interval(probe: Probe) -> Probe {
    Probe { period_seconds: Some(2), timeout_seconds: Some(2), ..probe }
}

/// Sets the interval of a liveness probe. It is long, so that a busy node causes no restarts.
pub fn with_liveness_interval(probe: Probe) -> Probe {
    Probe { period_seconds: Some(10), timeout_seconds: Some(5), ..probe }
}

fn requirements(resources: &api::ResourceRequirements) -> ResourceRequirements {
    let quantities = |map: &Amounts| {
        unless_empty(&map.iter().map(|(name, quantity)| (name.to_string(), quantity.into())).collect())
    };
    ResourceRequirements {
        requests: quantities(&resources.requests),
        limits: quantities(&resources.limits),
        claims: None,
    }
}
