//! The command lines and configurations of a node's programs.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::{Value, json};

use super::host::Host;
use super::{ADDRESS, REGISTRY};
use crate::binaries::{COREDNS, KUBE_PROXY, KUBECTL, KUBELET, Kubernetes};
use crate::cgroups::Memory;
use crate::components::{ALL_RIGHTS, User, command};
use crate::control_plane::ControlPlane;
use crate::images::PAUSE;
use crate::state::State;

/// The addresses of the pods of all nodes.
const POD_NETWORK: &str = "10.89.0.0/16";
const CLUSTER_DOMAIN: &str = "cluster.local";
/// The usual path of containerd's socket.
pub const CONTAINERD_SOCKET: &str = "/run/containerd/containerd.sock";

const KUBE_PROXY_USER: &str = "system:kube-proxy";
const COREDNS_USER: &str = "coredns";

/// Writes the kubeconfigs of a node's programs, which reach the API server at `server`.
pub fn write_kubeconfigs(
    control_plane: &ControlPlane,
    state: &State,
    host: &Host,
    server: &str,
) -> anyhow::Result<()> {
    let kubelet = host.user();
    let users: [User<'_>; 3] =
        [(&kubelet, &["system:nodes"]), (KUBE_PROXY_USER, &[]), (COREDNS_USER, ALL_RIGHTS)];
    users.into_iter().try_for_each(|user| control_plane.write_kubeconfig(state, server, user))
}

/// Configures the name resolution of programs on the node like that of pods in the default namespace.
pub fn write_resolver(state: &State) -> io::Result<()> {
    let resolver = format!(
        "nameserver {ADDRESS}\n\
         search default.svc.{CLUSTER_DOMAIN} svc.{CLUSTER_DOMAIN} {CLUSTER_DOMAIN}\n\
         options ndots:5\n"
    );
    fs::write(state.config("resolv.conf"), resolver)
}

/// The container runtime. It connects every pod to the node with a pair of interfaces.
pub fn containerd(state: &State, host: &Host) -> anyhow::Result<Command> {
    let network = json!({
        "cniVersion": "0.4.0",
        "name": "pods",
        "plugins": [{
            "type": "ptp",
            "ipam": {
                "type": "host-local",
                "dataDir": "/run/cni",
                "ranges": [[{ "subnet": host.pods() }]],
                "routes": [{ "dst": "0.0.0.0/0" }],
            },
        }],
    });
    fs::create_dir_all(state.config("cni"))?;
    fs::write(state.config("cni/10-pods.conflist"), network.to_string())?;

    // Use only the registry on the node, because Docker Hub cannot be reached.
    fs::create_dir_all(state.config("registries/docker.io"))?;
    let registry = format!("[host.\"http://{REGISTRY}\"]\ncapabilities = [\"pull\", \"resolve\"]\n");
    fs::write(state.config("registries/docker.io/hosts.toml"), registry)?;

    let configuration = format!(
        r#"version = 2
root = "{root}"
state = "/run/containerd"
disabled_plugins = [
    "io.containerd.internal.v1.opt",
    "io.containerd.snapshotter.v1.aufs",
    "io.containerd.snapshotter.v1.btrfs",
    "io.containerd.snapshotter.v1.devmapper",
    "io.containerd.snapshotter.v1.zfs",
]

[grpc]
address = "{CONTAINERD_SOCKET}"

[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "{PAUSE}"
# What the machine outside may not have, or does not let us do.
disable_apparmor = true
restrict_oom_score_adj = true

[plugins."io.containerd.grpc.v1.cri".cni]
bin_dir = "/usr/lib/cni"
conf_dir = "{cni}"

[plugins."io.containerd.grpc.v1.cri".registry]
config_path = "{registries}"

[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
runtime_type = "io.containerd.runc.v2"

[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc.options]
SystemdCgroup = false
"#,
        root = runtime_root(state).display(),
        cni = state.config("cni").display(),
        registries = state.config("registries").display(),
    );
    let file = state.config("containerd.toml");
    fs::write(&file, configuration)?;
    let mut command = Command::new("containerd");
    command.arg("--config").arg(file).current_dir(state.path());
    Ok(command)
}

/// The directory with the images and containers of a node.
pub fn runtime_root(state: &State) -> PathBuf {
    state.path().join("containerd")
}

/// Manages the images of the container runtime.
pub fn images(args: &[&str]) -> Command {
    let mut command = Command::new("ctr");
    command.arg("--address").arg(CONTAINERD_SOCKET).args(["--namespace=k8s.io", "images"]).args(args);
    command
}

/// The kubelet.
pub fn kubelet(state: &State, host: &Host) -> anyhow::Result<Command> {
    let Host { name, cgroup, labels, .. } = host;
    write(
        state,
        "kubelet.json",
        &json!({
            "apiVersion": "kubelet.config.k8s.io/v1beta1",
            "kind": "KubeletConfiguration",
            "address": host.address(),
            "authentication": { "x509": { "clientCAFile": state.pki("ca.crt") } },
            "cgroupDriver": "cgroupfs",
            "cgroupRoot": format!("/{cgroup}"),
            "clusterDNS": [ADDRESS],
            "clusterDomain": CLUSTER_DOMAIN,
            "containerRuntimeEndpoint": format!("unix://{CONTAINERD_SOCKET}"),
            // A nearly full disk of the host must not cause evictions: 0 % disables the thresholds. Images are
            // never removed, because the node could not pull them again.
            "evictionHard": { "memory.available": "100Mi", "nodefs.available": "0%", "imagefs.available": "0%" },
            "imageGCHighThresholdPercent": 100,
            "failCgroupV1": false,
            "failSwapOn": false,
            "nodeStatusUpdateFrequency": "5s",
            "resolvConf": "",
            "syncFrequency": "10s",
            "systemReserved": { "memory": Memory::of_machine()?.reserved.to_string() },
        }),
    )?;
    let labels: Vec<_> = labels.iter().map(|(key, value)| format!("{key}={value}")).collect();
    let mut command = command(&KUBELET, state)?;
    command.args([
        "--config=config/kubelet.json",
        &format!("--kubeconfig=kubeconfigs/{}", host.user()),
        &format!("--hostname-override={name}"),
        &format!("--node-ip={}", host.address()),
        &format!("--node-labels={}", labels.join(",")),
        // Absolute, because containers mount paths below it.
        &format!("--root-dir={}", state.path().join("kubelet").display()),
        "--cert-dir=kubelet/pki",
    ]);
    Ok(command)
}

/// Routes connections to Services to their pods. It does not set limits of connection tracking, which only the
/// outer network namespace may change.
pub fn kube_proxy(state: &State, host: &Host) -> anyhow::Result<Command> {
    write(
        state,
        "kube-proxy.json",
        &json!({
            "apiVersion": "kubeproxy.config.k8s.io/v1alpha1",
            "kind": "KubeProxyConfiguration",
            "clientConnection": { "kubeconfig": state.kubeconfig(KUBE_PROXY_USER) },
            "clusterCIDR": POD_NETWORK,
            "conntrack": {
                "maxPerCore": 0,
                "min": 0,
                "tcpCloseWaitTimeout": "0s",
                "tcpEstablishedTimeout": "0s",
            },
            "featureGates": (Kubernetes::chosen()? == Kubernetes::Oldest).then(|| json!({ "NFTablesProxyMode": true })),
            "hostnameOverride": host.name,
            "mode": "nftables",
            "nftables": { "minSyncPeriod": "100ms" },
            "nodePortAddresses": [format!("{}/32", host.address())],
            "oomScoreAdj": 0,
        }),
    )?;
    let mut command = command(&KUBE_PROXY, state)?;
    command.arg("--config=config/kube-proxy.json");
    Ok(command)
}

/// Resolves the names of Services and pods. Some domains can stand for the Services of a namespace. All other names
/// are unknown, because a node has no access to other networks.
pub fn coredns(state: &State, domains: &[(String, String)]) -> anyhow::Result<Command> {
    let kubeconfig = state.kubeconfig(COREDNS_USER);
    let mut corefile = format!(
        "{CLUSTER_DOMAIN} in-addr.arpa {{
    bind {ADDRESS}
    errors
    kubernetes {CLUSTER_DOMAIN} in-addr.arpa {{
        kubeconfig {kubeconfig}
        ttl 1
    }}
}}

. {{
    bind {ADDRESS}
    template ANY ANY {{
        rcode NXDOMAIN
    }}
}}
",
        kubeconfig = kubeconfig.display(),
    );
    for (domain, namespace) in domains {
        corefile += &domain_block(domain, namespace, &kubeconfig);
    }
    fs::write(state.config("Corefile"), corefile)?;
    let mut command = command(&COREDNS, state)?;
    command.args(["-conf", "config/Corefile"]);
    Ok(command)
}

/// Configuration of a domain that stands for the Services of a namespace.
fn domain_block(domain: &str, namespace: &str, kubeconfig: &Path) -> String {
    let services = format!("{namespace}.svc.{CLUSTER_DOMAIN}");
    let [domain_pattern, services_pattern] = [domain, &services].map(|name| name.replace('.', "\\."));
    format!(
        "
{domain} {{
    bind {ADDRESS}
    errors
    rewrite stop {{
        name regex (.*)\\.{domain_pattern} {{1}}.{services}
        answer name (.*)\\.{services_pattern} {{1}}.{domain}
    }}
    kubernetes {CLUSTER_DOMAIN} {{
        kubeconfig {kubeconfig}
        ttl 1
    }}
}}
",
        kubeconfig = kubeconfig.display(),
    )
}

/// Succeeds as soon as names of Services can be resolved.
pub fn probe(state: &State) -> anyhow::Result<Command> {
    let mut command = command(&KUBECTL, state)?;
    command.args([
        &format!("--kubeconfig=kubeconfigs/{KUBE_PROXY_USER}"),
        &format!("--server=https://kubernetes.default.svc.{CLUSTER_DOMAIN}"),
        "--request-timeout=1s",
        "get",
        "--raw=/readyz",
    ]);
    Ok(command)
}

fn write(state: &State, file: &str, configuration: &Value) -> io::Result<()> {
    fs::write(state.config(file), format!("{configuration:#}"))
}
