//! Connects pgBackRest between the instances of a shard. A backup from a standby begins and ends at the primary, so
//! the standby calls the primary's pgBackRest. Both instances authenticate with a certificate that only the
//! instances of this shard have.

use k8s_openapi::api::core::v1::{EnvVar, Volume, VolumeMount};
use multigres_certs::Peers;
use multigres_crds::v1alpha1::{BackupCompression, MultiShardSpec};

use crate::build::container::env;
use crate::build::ports::PGBACKREST;
use crate::build::volume::PGDATA;
use crate::build::{Environment, volume};

/// Common name of the certificate. Multigres v0.1.0 accepts no other, and expects it in the names of the files.
const NAME: &str = "pgbackrest";
const CERTIFICATE: &str = "pgbackrest-tls";
/// Directory of the certificate.
pub const CERTIFICATE_PATH: &str = "/var/run/secrets/pgbackrest";

/// The instances of a shard, for which the certificate is issued.
pub fn peers(namespace: &str, environment: &Environment) -> Peers {
    let services = format!("*.{namespace}.svc.{}", environment.cluster_domain);
    Peers { name: NAME, file: NAME, dns_names: vec![services], timing: environment.certificates }
}

/// Arguments of pgctld, which runs pgBackRest's server.
pub fn server_args() -> [String; 2] {
    [format!("--pgbackrest-port={PGBACKREST}"), format!("--pgbackrest-cert-dir={CERTIFICATE_PATH}")]
}

/// Arguments of a pooler, which is the client.
pub fn client_args() -> [String; 4] {
    [
        format!("--pgbackrest-port={PGBACKREST}"),
        format!("--pgbackrest-ca-file={CERTIFICATE_PATH}/ca.crt"),
        format!("--pgbackrest-cert-file={CERTIFICATE_PATH}/{NAME}.crt"),
        format!("--pgbackrest-key-file={CERTIFICATE_PATH}/{NAME}.key"),
    ]
}

/// Options of a backup that reads the data of a standby.
pub fn standby_options(primary: &str) -> [String; 8] {
    [
        "--backup-standby=y".to_owned(),
        format!("--pg2-host={primary}"),
        format!("--pg2-path={PGDATA}"),
        "--pg2-host-type=tls".to_owned(),
        format!("--pg2-host-port={PGBACKREST}"),
        format!("--pg2-host-ca-file={CERTIFICATE_PATH}/ca.crt"),
        format!("--pg2-host-cert-file={CERTIFICATE_PATH}/{NAME}.crt"),
        format!("--pg2-host-key-file={CERTIFICATE_PATH}/{NAME}.key"),
    ]
}

/// Settings of a client of the pod that serves a repository.
pub fn client_settings(host: &str, port: i32) -> Vec<EnvVar> {
    let own = [("", host), ("_TYPE", "tls"), ("_PORT", &port.to_string())];
    let own = own.map(|(name, value)| env(&format!("PGBACKREST_REPO1_HOST{name}"), value));
    own.into_iter().chain(connection_settings("REPO1_HOST")).collect()
}

/// Settings of that pod.
pub fn server_settings(port: i32) -> Vec<EnvVar> {
    let own = [("PORT", &port.to_string()), ("AUTH", &format!("{NAME}=*"))];
    let own = own.map(|(name, value)| env(&format!("PGBACKREST_TLS_SERVER_{name}"), value));
    own.into_iter().chain(connection_settings("TLS_SERVER")).collect()
}

/// The certificate of either side. With the keepalives, a peer whose node has died holds no lock for long.
fn connection_settings(side: &str) -> impl Iterator<Item = EnvVar> {
    let files =
        [("CA", "ca.crt".to_owned()), ("CERT", format!("{NAME}.crt")), ("KEY", format!("{NAME}.key"))];
    let file = move |(name, file)| {
        env(&format!("PGBACKREST_{side}_{name}_FILE"), &format!("{CERTIFICATE_PATH}/{file}"))
    };
    let keepalive = |(name, value)| env(&format!("PGBACKREST_TCP_KEEP_ALIVE_{name}"), value);
    files.map(file).into_iter().chain([("IDLE", "15"), ("INTERVAL", "5"), ("COUNT", "3")].map(keepalive))
}

/// Prevents pgBackRest from expiring other backups after each backup. The operator expires backups according to the
/// retention of the database. Multigres v0.1.0 would keep fixed numbers.
pub fn no_expiry() -> EnvVar {
    env("PGBACKREST_EXPIRE_AUTO", "n")
}

/// The compression of what a container writes, unless it is that of the pooler's settings. Readers need no setting.
pub fn compression(shard: &MultiShardSpec) -> Option<EnvVar> {
    let name = match shard.backup.compression? {
        BackupCompression::Zstd => return None,
        BackupCompression::Lz4 => "lz4",
        BackupCompression::Gzip => "gz",
        BackupCompression::Bzip2 => "bz2",
        BackupCompression::None => "none",
    };
    Some(env("PGBACKREST_COMPRESS_TYPE", name))
}

/// Mounts the certificate for server and client.
pub fn certificate_mount() -> VolumeMount {
    volume::mount_read_only(CERTIFICATE, CERTIFICATE_PATH)
}

/// The volume with the certificate of a shard, without the authority's private key.
pub fn certificate_volume(shard: &MultiShardSpec, namespace: &str, environment: &Environment) -> Volume {
    let files = peers(namespace, environment).files();
    volume::secret_keys(CERTIFICATE, shard.names().pgbackrest(), &files)
}
