//! A real PostgreSQL server that starts once for each configuration.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Child, Command};
use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, geteuid, kill_process};
use tempfile::TempDir;
use tokio_postgres::{Client, Config, NoTls};

/// The limits of Multigres v0.1.0, and what makes the start quick.
const BASE: &str = "listen_addresses = ''
fsync = off
wal_level = logical
max_connections = 60
max_wal_senders = 5
max_worker_processes = 6
include 'tested.conf'
";

pub struct Server {
    pub version: &'static str,
    programs: PathBuf,
    directory: TempDir,
}

/// The process of a server, which ends with this value.
pub struct Running(Child);

impl Drop for Running {
    fn drop(&mut self) {
        if self.0.try_wait().unwrap().is_none() {
            kill_process(Pid::from_child(&self.0), Signal::INT).unwrap();
            self.0.wait().unwrap();
        }
    }
}

impl Server {
    pub fn new(version: &'static str) -> Self {
        let programs = testbed::conda::environment(&format!("postgresql={version}")).unwrap().join("bin");
        let server = Self { version, programs, directory: tempfile::tempdir().unwrap() };
        let arguments = ["--no-sync", "--auth=trust", "--username=postgres", "--encoding=UTF8", "--locale=C"];
        let output = server.command("initdb").args(arguments).output().unwrap();
        assert!(output.status.success(), "{output:?}");
        server.configure();
        server
    }

    /// A standby of this server, which must be running.
    pub fn standby(&self) -> Self {
        let directory = tempfile::tempdir().unwrap();
        let standby = Self { version: self.version, programs: self.programs.clone(), directory };
        let arguments = ["--no-sync", "--checkpoint=fast", "-R", "-U", "postgres", "-h", self.host(), "-D"];
        let output = self.command("pg_basebackup").args(arguments).arg(standby.file("")).output().unwrap();
        assert!(output.status.success(), "{output:?}");
        standby.configure();
        standby
    }

    fn configure(&self) {
        let sockets = format!("unix_socket_directories = '{}'\n", self.host());
        fs::write(self.file("postgresql.conf"), sockets + BASE).unwrap();
    }

    /// Starts the server with a file, and logs in. Fails with the log.
    pub async fn start(&self, configuration: &str) -> Result<(Running, Client), String> {
        fs::write(self.file("tested.conf"), configuration).unwrap();
        let log = File::create(self.file("log.txt")).unwrap();
        let mut command = self.command("postgres");
        command.env("PATH", self.path());
        let mut running = Running(command.stdout(log.try_clone().unwrap()).stderr(log).spawn().unwrap());
        let began = Instant::now();
        while !self.is_ready() {
            if running.0.try_wait().unwrap().is_some() {
                return Err(self.log());
            }
            assert!(began.elapsed() < Duration::from_mins(2), "{configuration}\n{}", self.log());
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
        let process = fs::read_to_string(self.file("postmaster.pid")).unwrap_or_default();
        let port = process.lines().nth(3).and_then(|port| port.parse().ok()).unwrap_or(5432);
        let login =
            Config::new().host_path(self.directory.path()).port(port).user("postgres").connect(NoTls).await;
        let (client, connection) = login.map_err(|error| format!("{error:?}"))?;
        tokio::spawn(connection);
        Ok((running, client))
    }

    /// The directory of its socket.
    pub fn host(&self) -> &str {
        self.directory.path().to_str().unwrap()
    }

    /// The directory of its programs.
    #[allow(dead_code, reason = "only the tests of the agent need it")]
    pub fn programs(&self) -> &Path {
        &self.programs
    }

    /// A search path that begins with its programs.
    pub fn path(&self) -> String {
        format!("{}:{}", self.programs.display(), std::env::var("PATH").unwrap())
    }

    pub fn log(&self) -> String {
        String::from_utf8_lossy(&fs::read(self.file("log.txt")).unwrap()).into_owned()
    }

    fn is_ready(&self) -> bool {
        fs::read_to_string(self.file("postmaster.pid")).is_ok_and(|lines| lines.contains("\nready"))
    }

    pub fn file(&self, name: impl AsRef<Path>) -> PathBuf {
        self.directory.path().join("data").join(name)
    }

    /// PostgreSQL refuses to run as root, so root gets another id in a user namespace.
    pub fn command(&self, program: &str) -> Command {
        let program = self.programs.join(program);
        let mut command = Command::new(if geteuid().is_root() { Path::new("unshare") } else { &program });
        if geteuid().is_root() {
            command.args(["--user", "--map-user=65534"]).arg(program);
        }
        command.env("PGDATA", self.file("")).env("LC_ALL", "C").env_remove("PGPORT");
        command
    }
}
