//! TLS between the components of a cluster.

use k8s_openapi::api::core::v1::Service;
use multigres_crds::resolve::{self, Children};
use multigres_crds::v1alpha1::{CellTopoServer, ClusterTls, ReadSecret};
use multigres_crds::{address, labels, names};

use super::*;
use crate::build::internal_tls::{all_peers, peers};
use crate::build::render::render_children;

const CLUSTER: &str = "example-multigres-cluster";
const NAMESPACE: &str = "multigres";

/// The sample with this setting.
fn with(internal: Option<bool>) -> Vec<Manifest> {
    let mut cluster = sample();
    cluster.spec.tls = Some(ClusterTls { internal });
    rendered(&cluster)
}

/// The pod templates without the server of the backups, which has only the certificates of pgBackRest.
fn of_components(manifests: &[Manifest]) -> Vec<PodTemplateSpec> {
    let mut templates = templates(manifests);
    templates.retain(|it| {
        it.metadata.as_ref().unwrap().labels.as_ref().unwrap()[labels::COMPONENT]
            != labels::REPOSITORY_COMPONENT
    });
    templates
}

#[test]
fn internal_tls_is_the_default() {
    for internal in [None, Some(true)] {
        assert_eq!(yaml(&with(internal)), yaml(&rendered(&sample())), "{internal:?}");
    }
}

#[test]
fn golden_internal_tls() {
    let (before, after) = (with(Some(false)), rendered(&sample()));
    assert_eq!(before.len(), after.len());
    let changes = before.iter().zip(&after).map(|(before, after)| {
        assert_eq!(before.key(), after.key());
        (after.key(), changed_lines(&before.body, &after.body))
    });
    let changes = changes.filter(|(_, changes)| !changes.is_empty());
    let changes: Vec<String> = changes.map(|(key, changes)| format!("# {key}\n{changes}\n")).collect();
    insta::assert_snapshot!("internal-tls", changes.concat());
}

#[test]
fn every_component_uses_only_the_internal_certificate() {
    let server = names::internal_server(CLUSTER, NAMESPACE);
    for pod in of_components(&with(Some(true))).into_iter().filter_map(|template| template.spec) {
        for container in containers(&pod) {
            let has_file = |option: &str, file: &str| {
                let path = arg(container, option).unwrap_or_else(|| panic!("{}: {option}", container.name));
                assert_eq!(path, format!("{}/{file}", mount_path(container, "internal-tls").unwrap()));
            };
            match container.name.as_str() {
                // It speaks plain text, so only the pooler in its own pod may reach it.
                "pgctld" => assert_eq!(arg(container, "grpc-bind-address"), Some("127.0.0.1")),
                "postgres-exporter"
                | agent::INSTALL
                | "name-user"
                | "install-pgctld"
                | "check-image"
                | "copy-data" => {}
                "etcd" => {
                    for (option, file) in
                        [("cert-file", "tls.crt"), ("key-file", "tls.key"), ("trusted-ca-file", "ca.crt")]
                    {
                        has_file(option, file);
                        has_file(&format!("peer-{option}"), file);
                    }
                    for option in ["client-cert-auth", "peer-client-cert-auth"] {
                        assert_eq!(arg(container, option), Some("true"));
                    }
                    for option in ["listen-client-urls", "listen-peer-urls", "initial-advertise-peer-urls"] {
                        assert!(arg(container, option).unwrap().starts_with("https://"), "{option}");
                    }
                }
                name => {
                    let prefixes: &[&str] = if name == "multipooler" { &[""] } else { &["", "multipooler-"] };
                    for prefix in prefixes {
                        has_file(&format!("{prefix}grpc-cert"), "tls.crt");
                        has_file(&format!("{prefix}grpc-key"), "tls.key");
                        has_file(&format!("{prefix}grpc-ca"), "ca.crt");
                    }
                    let expected = (name != "multipooler").then_some(server.as_str());
                    assert_eq!(arg(container, "multipooler-grpc-server-name"), expected, "{name}");
                    assert!(arg(container, "topo-etcd-tls-cert").is_some(), "{name}");
                }
            }
        }
    }
}

#[test]
fn no_pod_mounts_the_key_of_the_authority() {
    let (own, authority) = (names::internal_tls(CLUSTER), names::internal_tls_authority(CLUSTER));
    for pod in of_components(&with(Some(true))).into_iter().filter_map(|template| template.spec) {
        let secrets = pod.volumes.iter().flatten().filter_map(|volume| volume.secret.as_ref());
        let names: Vec<&str> = secrets.filter_map(|secret| secret.secret_name.as_deref()).collect();
        assert!(names.contains(&own.as_str()) && !names.contains(&authority.as_str()), "{names:?}");
    }
}

/// The HTTP API of the admin server uses its certificate on behalf of any client that reaches it.
#[test]
fn the_http_port_of_the_admin_server_is_reachable_only_in_its_pod() {
    let manifests = with(Some(true));
    let pods = pods(&manifests);
    let admin = pods.iter().flat_map(containers).find(|container| container.name == "multiadmin").unwrap();
    assert_eq!(arg(admin, "bind-address"), Some("127.0.0.1"));
    for probe in [&admin.readiness_probe, &admin.liveness_probe] {
        assert!(probe.as_ref().unwrap().tcp_socket.is_some());
    }
    let services: Vec<Service> = all("Service", &manifests);
    let name = names::admin(CLUSTER);
    let service = services.into_iter().find(|service| service.metadata.name.as_ref() == Some(&name)).unwrap();
    let ports = service.spec.unwrap().ports.unwrap();
    assert_eq!(ports.iter().map(|port| port.name.as_deref()).collect::<Vec<_>>(), [Some("grpc")]);
}

#[test]
fn the_certificate_contains_every_name_that_clients_verify() {
    let names = peers(CLUSTER, NAMESPACE, &Environment::default()).dns_names;
    let manifests = with(Some(true));
    let members = manifests
        .iter()
        .find_map(|it| it.body["data"]["ETCD_INITIAL_CLUSTER"].as_str())
        .unwrap()
        .split(',')
        .map(|member| member.split_once("=https://").unwrap().1.rsplit_once(':').unwrap().0.to_owned());
    let client = address::managed_etcd(CLUSTER, NAMESPACE).rsplit_once(':').unwrap().0.to_owned();
    let verified: Vec<String> = members.chain([client, names::internal_server(CLUSTER, NAMESPACE)]).collect();
    assert_eq!(verified.len(), 5);
    assert!(verified.iter().all(|name| names.contains(name)), "{verified:?} {names:?}");
}

#[test]
fn the_certificate_names_the_etcds_of_cells_in_any_order() {
    let names = |cluster: &MultigresCluster| all_peers(cluster, &[], &Environment::default()).dns_names;
    let mut cluster = sample();
    cluster.spec.tls = Some(ClusterTls { internal: Some(true) });
    assert_eq!(names(&cluster), peers(CLUSTER, NAMESPACE, &Environment::default()).dns_names);
    for cell in &mut cluster.spec.cells.templates {
        cell.spec.topo_server = Some(CellTopoServer { managed_spec: Some(Box::default()), external: None });
    }
    let (children, certified) = (resolve::children(&cluster), names(&cluster));
    // They keep their names while their removal waits for a window.
    assert_eq!(
        all_peers(&sample(), &children.cell_topo_servers, &Environment::default()).dns_names,
        certified
    );
    let servers = children.cell_topo_servers.iter();
    let members = servers
        .flat_map(|etcd| crate::build::peers(etcd, &Environment::default(), etcd.spec.replicas))
        .map(|peer| peer.url);
    let used: Vec<String> =
        members.chain(children.cells.iter().map(|cell| cell.spec.topology.address.clone())).collect();
    assert_eq!(used.len(), 8);
    for address in used {
        let host = address.trim_start_matches("https://").rsplit_once(':').unwrap().0;
        assert!(certified.iter().any(|name| name == host), "{host}");
    }
    assert!(children.cells.iter().all(|cell| cell.spec.topology.tls == cell.spec.global_topology.tls));
    cluster.spec.cells.templates.reverse();
    assert_eq!(names(&cluster), certified);
}

#[test]
fn a_renewed_internal_certificate_replaces_all_pods() {
    let mut children = resolve::children(&sample());
    let renewed = || Some(ReadSecret { renewed: Some("1".to_owned()), ..ReadSecret::default() });
    let Children { topo_server, admin, orch, .. } = &mut children;
    let (etcd, admin) = (topo_server.as_mut().unwrap(), admin.as_mut().unwrap());
    etcd.status.get_or_insert_default().internal_certificate = renewed();
    admin.status.get_or_insert_default().internal_certificate = renewed();
    orch.as_mut().unwrap().status.get_or_insert_default().internal_certificate = renewed();
    for cell in &mut children.cells {
        cell.status.get_or_insert_default().internal_certificate = renewed();
    }
    for shard in &mut children.shards {
        shard.status.get_or_insert_default().internal_certificate = renewed();
    }
    let templates = of_components(&render_children(&children, &Environment::default()));
    assert!(templates.len() > 5);
    for template in templates {
        let annotations = template.metadata.unwrap().annotations.unwrap();
        assert_eq!(annotations[pod::renewed::INTERNAL], "1");
    }
}
