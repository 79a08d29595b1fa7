//! Connects pgBackRest between the instances of a shard. A backup from a standby begins and ends at the primary, so
//! the standby calls the primary's pgBackRest. Both instances authenticate with a certificate that only the
//! instances of this shard have.

use k8s_openapi::api::core::v1::{EnvVar, Probe, Volume, VolumeMount};
use multigres_certs::Peers;
use multigres_crds::v1alpha1::{BackupCompression, MultiShardSpec};

use crate::build::container::{env, with_script_before};
use crate::build::ports::PGBACKREST;
use crate::build::volume::PGDATA;
use crate::build::{Environment, volume};

/// The settings with which PostgreSQL archives its WAL. The pooler writes them.
pub const SETTINGS: &str = "/data/pgbackrest/pgbackrest.conf";
/// Common name of the certificate. Multigres v0.1.0 accepts no other, and expects it in the names of the files.
const NAME: &str = "pgbackrest";
const CERTIFICATE: &str = "pgbackrest-tls";
/// Directory of the certificate.
pub const CERTIFICATE_PATH: &str = "/var/run/secrets/pgbackrest";
/// File with the version of the certificate that was loaded last. It is on the data volume, because it must survive
/// the container.
const SEEN: &str = "/data/pgbackrest/certificate-version";
/// Script that makes the server load the certificate again when it has changed.
const RELOAD: &str = include_str!("../../pod/frozen/reload.sh");
/// Command line by which the script finds the server.
pub const SERVER: &str = "pgbackrest server ";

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

/// Extends a probe, so that it also makes the server with this command line load a renewed certificate. No pod needs a
/// restart for this.
pub fn reloading(probe: Probe, server: &str) -> Probe {
    with_script_before(probe, "reload", &RELOAD.replace(SERVER, server), &[CERTIFICATE_PATH, SEEN])
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::symlink;
    use std::path::Path;
    use std::process::{Child, Command, Stdio};
    use std::time::{Duration, Instant};

    use super::*;
    use crate::build::container::exec;

    /// Replaces pgBackRest's server in tests, and logs each SIGHUP. The script is its only argument.
    const STAND_IN: &str = "trap 'echo reloaded >>log' HUP; echo started >log; while :; do sleep 0.05; done";

    /// A process that ends with the test.
    struct Server(Child);

    impl Drop for Server {
        fn drop(&mut self) {
            let _ = self.0.kill().and_then(|()| self.0.wait());
        }
    }

    /// Starts a server with this name and argument in its own directory, optionally as a session leader.
    fn server(directory: &Path, name: &str, argument: &str, leads_session: bool) -> Server {
        fs::create_dir(directory).unwrap();
        fs::write(directory.join(argument), STAND_IN).unwrap();
        // No shell can trap a signal that is ignored when it starts, as under nohup.
        let mut command = Command::new("env");
        command.arg("--default-signal=HUP").args(leads_session.then_some("setsid"));
        // Only bash can start a program with another name.
        command.args(["bash", "-c", "exec -a \"$0\" sh \"$1\"", name, argument]);
        let server = Server(command.current_dir(directory).stdin(Stdio::null()).spawn().unwrap());
        while !directory.join("log").exists() {
            std::thread::sleep(Duration::from_millis(10));
        }
        server
    }

    fn reloads(directory: &Path) -> usize {
        fs::read_to_string(directory.join("log")).unwrap().matches("reloaded").count()
    }

    #[test]
    fn the_server_reloads_a_changed_certificate() {
        let directory = tempfile::tempdir().unwrap();
        let at = |name: &str| directory.path().join(name);
        let _servers = [
            server(&at("server"), "pgbackrest", "server", false),
            server(&at("session"), "pgbackrest", "server", true),
            server(&at("archive"), "pgbackrest", "archive-push", false),
            server(&at("other"), "postgres", "server", false),
        ];
        fs::create_dir(at("certificate")).unwrap();
        let probe = reloading(exec(&["sh", "-c", "exit $1", "probe", "7"]), SERVER);
        let command = probe.exec.unwrap().command.unwrap();
        let paths = [(CERTIFICATE_PATH, at("certificate")), (SEEN, at("seen"))];
        let replaced = |word: &String| {
            let path = paths.iter().find(|(path, _)| path == word);
            path.map_or_else(|| word.clone(), |(_, path)| path.to_str().unwrap().to_owned())
        };
        let command: Vec<String> = command.iter().map(replaced).collect();
        let probe = || Command::new(&command[0]).args(&command[1..]).output().unwrap();
        for (version, expected) in [("..1", 1), ("..1", 1), ("..2", 2)] {
            let _ = fs::remove_file(at("certificate/..data"));
            symlink(version, at("certificate/..data")).unwrap();
            let output = probe();
            assert_eq!(output.status.code(), Some(7), "the probe itself decides");
            assert!(output.stderr.is_empty(), "{output:?}");
            let began = Instant::now();
            while reloads(&at("server")) < expected && began.elapsed() < Duration::from_secs(10) {
                std::thread::sleep(Duration::from_millis(20));
            }
            assert_eq!(reloads(&at("server")), expected, "{version}");
        }
        for other in ["session", "archive", "other"] {
            assert_eq!(reloads(&at(other)), 0, "{other}");
        }
    }
}
