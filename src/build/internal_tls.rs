//! TLS between the components of a cluster: their certificate, and the arguments that make them use it.
//!
//! All components, the managed etcd and the operator have the same certificate, which proves that its owner belongs
//! to the cluster. Components call each other at the addresses of pods, which no certificate contains. So they
//! expect one name that all of them share. The members of etcd are named too, because etcd checks the address of a
//! member that connects.

use std::collections::BTreeMap;
use std::time::Duration;

use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1::{Container, PodTemplateSpec, Secret, Volume};
use kube::ResourceExt;
use multigres_certs::{PeerSecrets, Peers, SETTLE, SecretData, Timing};
use multigres_crds::defaults::ETCD_CLIENT_PORT;
use multigres_crds::kind::StoredObject;
use multigres_crds::resolve::{cell_etcds, etcd_tls};
use multigres_crds::v1alpha1::{MultigresCluster, PodSettings, ReadSecret, StringMap, TopoServer};
use multigres_crds::{labels, names};

use super::container::env;
use super::object::metadata;
use super::pod::{annotate, renewed};
use super::{Environment, Manifest, volume};

/// Name of the volume with the certificate.
pub const VOLUME: &str = "internal-tls";
const PATH: &str = "/etc/multigres/internal";
/// Files of the certificate, its key and the authorities.
const FILES: [&str; 3] = ["tls.crt", "tls.key", "ca.crt"];

/// Largest number of members of the global etcd. The certificate names all of them, so that it does not depend on their number.
const ETCD_MEMBERS: i32 = 7;
const DAY: Duration = Duration::from_hours(24);
/// Lifetime of the certificate. Each renewal replaces all pods, which stops a single instance. So the first comes after three years.
pub(super) const LIFETIME: Duration = DAY.saturating_mul(9 * 365);
/// Lifetime of the authority. Its last third is longer than a certificate lasts.
const AUTHORITY_LIFETIME: Duration = DAY.saturating_mul(30 * 365);

/// The components of a cluster, for which the certificate is issued, without the etcds of its cells.
pub fn peers(cluster: &str, namespace: &str, environment: &Environment) -> Peers {
    // etcd looks up the names in this order until one has the address of the other member.
    let mut dns_names = names_of(&names::Etcd::of(cluster, None), ETCD_MEMBERS, namespace, environment);
    dns_names.push(names::internal_server(cluster, namespace));
    let timing =
        Timing { authority: AUTHORITY_LIFETIME, leaf: environment.internal_lifetime, settle: SETTLE };
    Peers { name: "multigres", file: "tls", dns_names, timing }
}

/// Like [`peers`], with the etcds of the cells. They are sorted, because another list of names replaces all pods.
/// `held` has those that keep their former spec until a window opens.
pub fn all_peers(cluster: &MultigresCluster, held: &[TopoServer], environment: &Environment) -> Peers {
    let (name, namespace) = (cluster.name_any(), cluster.namespace_str());
    let mut peers = peers(&name, namespace, environment);
    if etcd_tls(cluster).is_none() {
        return peers;
    }
    let mut cells: BTreeMap<&str, i32> =
        cell_etcds(&cluster.spec).map(|etcd| (etcd.cell.name.as_str(), etcd.replicas)).collect();
    cells.extend(held.iter().filter_map(|etcd| Some((etcd.spec.cell.as_deref()?, etcd.spec.replicas))));
    for (cell, members) in cells {
        peers.dns_names.extend(names_of(
            &names::Etcd::of(&name, Some(cell)),
            members,
            namespace,
            environment,
        ));
    }
    peers
}

/// DNS names of the members of an etcd, and of its Service for clients.
fn names_of(etcd: &names::Etcd, members: i32, namespace: &str, environment: &Environment) -> Vec<String> {
    let member = |ordinal| {
        let pod = names::instance(etcd.name(), ordinal);
        format!("{pod}.{}.{namespace}.svc.{}", etcd.peer(), environment.cluster_domain)
    };
    (0..members).map(member).chain([format!("{}.{namespace}.svc", etcd.client())]).collect()
}

/// The Secrets of a cluster: the authority, which no pod mounts, and the certificate. Both get the `custom` labels.
pub fn secrets(cluster: &str, namespace: &str, custom: &StringMap, data: PeerSecrets) -> [Manifest; 2] {
    let secret = |name, data: SecretData| {
        let data = data.into_iter().map(|(key, value)| (key, ByteString(value)));
        Manifest::new(&Secret {
            metadata: metadata(name, namespace, labels::of_cluster(cluster), custom),
            data: Some(data.collect()),
            ..Secret::default()
        })
    };
    [
        secret(names::internal_tls_authority(cluster), data.authority),
        secret(names::internal_tls(cluster), data.shared),
    ]
}

/// The volume with the certificate, if the cluster uses it.
pub fn volume(pods: &PodSettings) -> Option<Volume> {
    pods.internal_tls_secret_ref.as_ref().map(|secret| volume::secret(VOLUME, &secret.name))
}

/// Makes a component accept only connections from others with the certificate.
pub fn server(container: Container, pods: &PodSettings) -> Container {
    with_certificate(container, pods, || files(["grpc-cert", "grpc-key", "grpc-ca"]))
}

/// Like [`server`], for a component that also connects to poolers and gateways.
pub fn server_and_client(
    container: Container,
    pods: &PodSettings,
    cluster: &str,
    namespace: &str,
) -> Container {
    with_certificate(container, pods, || {
        let mut args = files(["grpc-cert", "grpc-key", "grpc-ca"]);
        args.extend(files(["multipooler-grpc-cert", "multipooler-grpc-key", "multipooler-grpc-ca"]));
        let server = names::internal_server(cluster, namespace);
        args.push(format!("--multipooler-grpc-server-name={server}"));
        args.push("--multipooler-grpc-require-tls=true".to_owned());
        args
    })
}

/// Makes etcd demand the certificate at each of its URLs with TLS. `etcdctl` in the container uses it too, and connects
/// to this host, because the certificate does not name the loopback interface.
pub fn etcd(container: Container, pods: &PodSettings, host: &str) -> Container {
    let mut container = with_certificate(container, pods, || {
        let mut args = files(["cert-file", "key-file", "trusted-ca-file"]);
        args.extend(files(["peer-cert-file", "peer-key-file", "peer-trusted-ca-file"]));
        args.extend(["--client-cert-auth=true", "--peer-client-cert-auth=true"].map(str::to_owned));
        args
    });
    if pods.internal_tls_secret_ref.is_some() {
        let paths = FILES.map(|file| format!("{PATH}/{file}"));
        let settings = ["ETCDCTL_CERT", "ETCDCTL_KEY", "ETCDCTL_CACERT"].into_iter().zip(&paths);
        let variables = container.env.get_or_insert_default();
        variables.extend(settings.map(|(name, path)| env(name, path)));
        variables.push(env("ETCDCTL_ENDPOINTS", &format!("https://{host}:{ETCD_CLIENT_PORT}")));
    }
    container
}

/// Adds the annotation that changes when the certificate is renewed, so that the pods are replaced.
pub fn annotate_renewal(template: &mut PodTemplateSpec, certificate: Option<&ReadSecret>) {
    annotate(template, renewed::INTERNAL, certificate.and_then(|secret| secret.renewed.as_ref()));
}

/// Adds arguments and the mount of the certificate, if the cluster uses it.
fn with_certificate(
    mut container: Container,
    pods: &PodSettings,
    args: impl FnOnce() -> Vec<String>,
) -> Container {
    if pods.internal_tls_secret_ref.is_some() {
        container.args.get_or_insert_default().extend(args());
        container.volume_mounts.get_or_insert_default().push(volume::mount_read_only(VOLUME, PATH));
    }
    container
}

/// Arguments with the paths of the certificate, its key and the authorities.
fn files(options: [&str; 3]) -> Vec<String> {
    options.iter().zip(FILES).map(|(option, file)| format!("--{option}={PATH}/{file}")).collect()
}
