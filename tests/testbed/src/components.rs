//! The command lines of the control plane's processes.
//!
//! They run in the state directory, so paths are relative to it. On a shared network, they listen only on the
//! loopback interface, or not at all.

use std::fs;
use std::io;
use std::net::IpAddr;
use std::process::Command;

use serde_json::json;

use crate::binaries::{ETCD, KUBE_APISERVER, KUBE_CONTROLLER_MANAGER, KUBE_SCHEDULER, Kubernetes, Tool};
use crate::kubeconfig::{Cluster, write_private};
use crate::pki::{Authority, ServiceAccountKeys};
use crate::state::State;

/// A socket in the working directory. So etcd needs no port, and no other API server can reach it.
const ETCD_SOCKET: &str = "unix://etcd.sock:0";

/// Address ranges of Services, for both families unless the cluster uses only IPv6.
const SERVICES: &str = "10.96.0.0/16,fd00:10:96::/112";
const SERVICES_V6: &str = "fd00:10:96::/112";

/// Growth of the heap in percent after which Go collects garbage. Tests lack CPU time more than memory.
pub const GOGC: &str = "400";

/// The user of the tests.
pub const ADMIN: &str = "admin";
/// The user of the fake kubelets. The testbed's own users have all permissions, but different names in the audit
/// log.
pub const FAKE_KUBELETS: &str = "fake-kubelets";
/// The user that provisions volumes.
pub const PROVISIONER: &str = "volume-provisioner";
const CONTROLLER_MANAGER_USER: &str = "system:kube-controller-manager";
const SCHEDULER_USER: &str = "system:kube-scheduler";

/// The user with which the API server calls kubelets, for example to read logs.
const KUBELET_CLIENT: &str = "kube-apiserver-kubelet-client";

/// A user and their groups.
pub type User<'a> = (&'a str, &'static [&'static str]);

/// The group with all permissions.
pub const ALL_RIGHTS: &[&str] = &["system:masters"];

const USERS: [User<'_>; 5] = [
    (ADMIN, ALL_RIGHTS),
    (FAKE_KUBELETS, ALL_RIGHTS),
    (PROVISIONER, ALL_RIGHTS),
    (CONTROLLER_MANAGER_USER, &[]),
    (SCHEDULER_USER, &[]),
];

/// Writes the certificates, keys and kubeconfigs of the processes.
pub fn write_inputs(state: &State, authority: &Authority, cluster: &Cluster) -> anyhow::Result<()> {
    let ca = authority.identity();
    let serving = authority.server()?;
    let kubelet_client = authority.client(KUBELET_CLIENT, ALL_RIGHTS)?;
    let tokens = ServiceAccountKeys::generate()?;
    for (file, contents) in [
        ("ca.crt", &ca.certificate),
        ("ca.key", &ca.key),
        ("apiserver.crt", &serving.certificate),
        ("apiserver.key", &serving.key),
        ("kubelet-client.crt", &kubelet_client.certificate),
        ("kubelet-client.key", &kubelet_client.key),
        ("sa.key", &tokens.private),
        ("sa.pub", &tokens.public),
    ] {
        write_private(&state.pki(file), contents)?;
    }
    write_audit_policy(state)?;

    for (user, groups) in USERS {
        cluster.write_with_certificate(&state.kubeconfig(user), &authority.client(user, groups)?)?;
    }
    Ok(())
}

/// Writes the audit policy. Each request except for probes is logged once. Only Events, statuses of custom
/// resources, and Secrets are logged with their bodies. The Secrets are those of tests.
fn write_audit_policy(state: &State) -> io::Result<()> {
    let policy = json!({
        "apiVersion": "audit.k8s.io/v1",
        "kind": "Policy",
        "omitStages": ["RequestReceived", "ResponseStarted", "Panic"],
        "rules": [
            { "level": "None", "nonResourceURLs": ["/readyz*", "/livez*", "/healthz*", "/openapi*", "/version"] },
            {
                "level": "Request",
                "verbs": ["create", "patch"],
                "resources": [
                    { "group": "", "resources": ["secrets"] },
                    { "group": "events.k8s.io", "resources": ["events"] },
                    { "group": "multigres.com", "resources": ["*/status"] },
                ],
            },
            { "level": "Metadata" },
        ],
    });
    fs::write(state.config("audit-policy.json"), policy.to_string())
}

/// etcd. It does not wait for the disk, because its data need not survive a crash of the machine.
pub fn etcd(state: &State) -> anyhow::Result<Command> {
    let mut command = command(&ETCD, state)?;
    command.args([
        "--data-dir=etcd",
        "--unsafe-no-fsync",
        &format!("--listen-client-urls={ETCD_SOCKET}"),
        &format!("--advertise-client-urls={ETCD_SOCKET}"),
        "--listen-peer-urls=http://127.0.0.1:0",
        "--log-level=warn",
    ]);
    Ok(command)
}

/// The API server. Its address is published as the endpoint of the Service `kubernetes`, unless it is a loopback
/// address, which endpoints must not contain.
pub fn apiserver(state: &State, address: IpAddr, port: u16) -> anyhow::Result<Command> {
    let mut command = command(&KUBE_APISERVER, state)?;
    if address.is_loopback() {
        command.args([&format!("--bind-address={address}"), "--endpoint-reconciler-type=none"]);
    }
    // With MutatingAdmissionPolicy, tests can imitate mutating webhooks without a server. Kubernetes 1.30 lacks both
    // features, and 1.36 enables them by default.
    if Kubernetes::chosen()? == Kubernetes::Usual {
        command.args([
            "--feature-gates=MutatingAdmissionPolicy=true,StrictIPCIDRValidation=true",
            "--runtime-config=admissionregistration.k8s.io/v1beta1=true",
        ]);
    }
    let services = if address.is_ipv6() { SERVICES_V6 } else { SERVICES };
    command.args([
        &format!("--etcd-servers={ETCD_SOCKET}"),
        &format!("--secure-port={port}"),
        &format!("--advertise-address={address}"),
        "--tls-cert-file=pki/apiserver.crt",
        "--tls-private-key-file=pki/apiserver.key",
        "--client-ca-file=pki/ca.crt",
        "--kubelet-client-certificate=pki/kubelet-client.crt",
        "--kubelet-client-key=pki/kubelet-client.key",
        "--kubelet-preferred-address-types=InternalIP",
        "--requestheader-client-ca-file=pki/ca.crt",
        "--requestheader-allowed-names=front-proxy",
        "--requestheader-username-headers=X-Remote-User",
        "--requestheader-group-headers=X-Remote-Group",
        "--requestheader-extra-headers-prefix=X-Remote-Extra-",
        "--service-account-issuer=https://kubernetes.default.svc",
        "--service-account-key-file=pki/sa.pub",
        "--service-account-signing-key-file=pki/sa.key",
        &format!("--service-cluster-ip-range={services}"),
        "--authorization-mode=Node,RBAC",
        "--allow-privileged=true",
        // As on OpenShift.
        "--enable-admission-plugins=OwnerReferencesPermissionEnforcement",
        "--audit-policy-file=config/audit-policy.json",
        "--audit-log-path=logs/audit.log",
        // In MiB. The log is read by offset, so it must not be rotated.
        "--audit-log-maxsize=100000",
        "--v=1",
    ]);
    Ok(command)
}

/// The built-in controllers, with higher limits for requests, so that tests do not wait for the client's
/// throttling. `omitted` names those that do not run.
pub fn controller_manager(state: &State, omitted: &[&str]) -> anyhow::Result<Command> {
    let controllers: Vec<String> = omitted.iter().map(|name| format!(",-{name}-controller")).collect();
    let mut command = command(&KUBE_CONTROLLER_MANAGER, state)?;
    command.args(client_flags(CONTROLLER_MANAGER_USER)).args([
        "--use-service-account-credentials=true",
        "--service-account-private-key-file=pki/sa.key",
        "--root-ca-file=pki/ca.crt",
        "--cluster-signing-cert-file=pki/ca.crt",
        "--cluster-signing-key-file=pki/ca.key",
        &format!("--controllers=*{}", controllers.concat()),
        "--concurrent-namespace-syncs=20",
        // Otherwise, it looks at a deleted namespace again only after half of its pods' grace period, or five minutes.
        "--namespace-sync-period=10s",
        "--pvclaimbinder-sync-period=2s",
    ]);
    Ok(command)
}

/// The scheduler.
pub fn scheduler(state: &State) -> anyhow::Result<Command> {
    let mut command = command(&KUBE_SCHEDULER, state)?;
    command.args(client_flags(SCHEDULER_USER));
    Ok(command)
}

/// Flags of all clients of the API server. Port 0 disables their own server.
fn client_flags(user: &str) -> [String; 8] {
    let kubeconfig = format!("kubeconfigs/{user}");
    [
        format!("--kubeconfig={kubeconfig}"),
        format!("--authentication-kubeconfig={kubeconfig}"),
        format!("--authorization-kubeconfig={kubeconfig}"),
        "--secure-port=0".into(),
        "--leader-elect=false".into(),
        "--kube-api-qps=1000".into(),
        "--kube-api-burst=2000".into(),
        "--v=1".into(),
    ]
}

/// A command that runs in the state directory, and does not read settings in the user's home directory.
pub fn command(tool: &Tool, state: &State) -> anyhow::Result<Command> {
    let mut command = Command::new(tool.path()?);
    command.current_dir(state.path()).env("HOME", state.path().join("home")).env("GOGC", GOGC);
    Ok(command)
}
