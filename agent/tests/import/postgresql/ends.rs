//! The two servers of an import, and its Job as a process.

use std::fs::{self, File};
use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Child, Command};
use std::time::{Duration, Instant};

use multigres_agent::settings::{Import, VARIABLE};
use multigres_crds::v1alpha1::StringMap;
use multigres_planner::import::{Found, PATIENCE_SECONDS, Record, STATE, Stage, Task};
use multigres_planner::logins::{self, settings_of_superuser};
use rustix::process::{Pid, Signal, WaitId, WaitIdOptions, kill_process_group, waitid};
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio_postgres::{Client, Config, NoTls};

use crate::postgres::{Running, Server};

pub const PASSWORD: &str = r"se:cr\et'1";
pub const SOURCE: &str = "the shop";
/// The directory with the agent's statements.
pub const SQL: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/src/jobs/import/sql");
const TARGET: &str = "users_db";
/// Only the users of an import need a password.
const ACCESS: &str = "local all mover,multigres_import scram-sha-256\nlocal all all trust\nhostssl all mover 127.0.0.0/8 scram-sha-256\n";
const TARGET_SETTINGS: &str =
    "log_statement = all\nwal_retrieve_retry_interval = 200\ntimezone = 'Asia/Tokyo'";
/// Lets PostgreSQL 18 find the directory `extension`.
const EXTENSIONS: &str =
    concat!("extension_control_path = '$system:", env!("CARGO_MANIFEST_DIR"), "/tests/import'");

pub struct Ends {
    /// The processes of the source and the target.
    running: [Option<Running>; 2],
    pub source: Server,
    pub target: Server,
    /// The settings of each Job, apart from its task.
    pub settings: Import,
    directory: TempDir,
}

/// A running Job. It is killed when this is dropped.
pub struct Job(Child);

impl Job {
    /// The exit code, once the Job has ended. The process is not reaped, so no other one gets its number before the drop.
    fn code(&self) -> Option<i32> {
        let options = WaitIdOptions::EXITED | WaitIdOptions::NOHANG | WaitIdOptions::NOWAIT;
        Some(waitid(WaitId::Pid(Pid::from_child(&self.0)), options).unwrap()?.exit_status().unwrap())
    }
}

impl Drop for Job {
    fn drop(&mut self) {
        let _ = kill_process_group(Pid::from_child(&self.0), Signal::KILL);
        self.0.wait().unwrap();
    }
}

impl Ends {
    /// PostgreSQL 15 with an application's database, and an empty 17.
    pub async fn start(method: &str) -> Self {
        Self::start_between("15.18", "17.10", method).await
    }

    /// The same with other versions.
    pub async fn start_between(source: &'static str, target: &'static str, method: &str) -> Self {
        let (source, target) = (Server::new(source), Server::new(target));
        let start = async |server: &Server, settings: &str| {
            fs::write(server.file("pg_hba.conf"), ACCESS).unwrap();
            let extensions = if server.version.starts_with("18.") { EXTENSIONS } else { "" };
            server
                .start(&format!("{settings}\nmax_locks_per_transaction = 10\n{extensions}"))
                .await
                .unwrap()
                .0
        };
        let running = [start(&source, "").await, start(&target, TARGET_SETTINGS).await];
        psql(
            &source,
            "postgres",
            "postgres",
            &["-f", concat!(env!("CARGO_MANIFEST_DIR"), "/tests/import/source.sql")],
        )
        .unwrap();
        psql(&target, "postgres", "postgres", &["-c", &format!("create database {TARGET}")]).unwrap();
        let directory = tempfile::tempdir().unwrap();
        let settings = Import {
            task: Task::Copy,
            request: request(method),
            is_logical: method == "Logical",
            converts: false,
            checksums: true,
            accepts_changes: false,
            database: TARGET.to_owned(),
            // The first voter is down.
            target_hosts: vec![
                directory.path().join("absent").display().to_string(),
                target.host().to_owned(),
            ],
            roles: vec!["app".to_owned()],
            volume_bytes: 1 << 30,
            source_database: None,
            source_hosts: Vec::new(),
            statements: format!("{}; {}", logins::ACCESS, settings_of_superuser(&StringMap::new())),
            patience: PATIENCE_SECONDS,
            last_slot: None,
        };
        let ends = Self { running: running.map(Some), source, target, settings, directory };
        for directory in ["var/run/secrets/source", "var/run/secrets/multigres", "dev/shm", "multigres/bin"] {
            fs::create_dir_all(ends.file(directory)).unwrap();
        }
        fs::write(ends.file("var/run/secrets/multigres/password"), "unused").unwrap();
        for (key, value) in
            [("host", ends.source.host()), ("username", "mover"), ("dbname", SOURCE), ("password", PASSWORD)]
        {
            ends.set_key(key, value);
        }
        ends
    }

    /// Empties both databases for another import, whose user is a superuser.
    pub fn reset(&mut self, method: &str) {
        if self.record().is_some_and(|record| record.slot.is_some()) {
            self.run(Task::Release).unwrap();
        }
        for (server, database) in [(&self.source, SOURCE), (&self.target, TARGET)] {
            let sql = format!(
                r#"drop database "{database}" with (force); create database "{database}";
                select 'drop role ' || oid::regrole from pg_roles where oid >= 16384 \gexec"#
            );
            self.script(server, "postgres", &sql);
        }
        self.at_source("create role app login");
        self.at_target(
            "create schema multigres; create table multigres.own (); create role multigres_pooler superuser",
        );
        self.set_key("username", "postgres");
        (self.settings.request, self.settings.is_logical) = (request(method), method == "Logical");
    }

    fn script(&self, server: &Server, database: &str, sql: &str) -> String {
        let file = self.file("script.sql");
        fs::write(
            &file,
            format!("set statement_timeout = 0; set default_transaction_read_only = off;\n{sql}"),
        )
        .unwrap();
        psql(server, "postgres", database, &["-f", file.to_str().unwrap()]).unwrap()
    }

    pub fn source_script(&self, sql: &str) {
        self.script(&self.source, SOURCE, sql);
    }

    pub fn target_script(&self, sql: &str) {
        self.script(&self.target, TARGET, sql);
    }

    /// For each end, its schema according to `pg_dump`, its rows, and the results of further queries.
    pub fn contents(&self, probe: &str) -> [String; 2] {
        [(&self.source, SOURCE), (&self.target, TARGET)].map(|(server, database)| {
            let mut dump = Command::new(self.target.programs().join("pg_dump"));
            dump.args([
                "-sOx",
                "-N",
                "multigres",
                "-N",
                "multigres_import_[0-9]*",
                "-U",
                "postgres",
                "-h",
                server.host(),
                database,
            ]);
            let output = dump.env("PGTZ", "GMT").env_remove("PGPORT").output().unwrap();
            assert!(output.status.success(), "{output:?}");
            let schema = String::from_utf8(output.stdout).unwrap();
            let rows = self.script(server, database, &[include_str!("../contents.sql"), probe].concat());
            let is_noise = |line: &str| {
                line.is_empty() || line.starts_with(['-', '\\']) || line.contains("TRIGGER multigres_import_")
            };
            schema.lines().filter(|line| !is_noise(line)).chain(rows.lines()).collect::<Vec<_>>().join("\n")
        })
    }

    /// Runs the copy until it ends or follows its source.
    pub fn copy(&self) -> Result<(), (i32, String)> {
        let job = self.spawn(Task::Copy);
        let follows = || self.record().is_some_and(|record| record.stage == Stage::Following);
        self.until("the copy ends or follows", || {
            std::thread::sleep(Duration::from_millis(200));
            job.code().is_some() || follows()
        });
        if follows() { Ok(()) } else { self.finish(job) }
    }

    /// Runs the copy until it has made no progress for some seconds.
    pub fn stall(&self) -> Record {
        let _job = self.spawn(Task::Copy);
        self.until("the copy stalls", || {
            self.record().is_some_and(|record| record.stalled_seconds > Some(2))
        });
        self.record().unwrap()
    }

    pub async fn restart_source(&mut self, settings: &str) {
        self.running[0] = None;
        self.running[0] = Some(self.source.start(settings).await.unwrap().0);
    }

    /// Moves the target to a new timeline, and removes the files that a new primary would lack.
    pub async fn fail_over(&mut self) {
        self.running[1] = None;
        fs::write(self.target.file("standby.signal"), "").unwrap();
        fs::remove_file(self.file("dev/shm/source.pgpass")).unwrap();
        self.running[1] = Some(self.target.start(TARGET_SETTINGS).await.unwrap().0);
        assert_eq!(self.at_target("select pg_promote()"), "t");
    }

    /// Runs a statement in the target, whose locks last as long as the result.
    pub async fn hold(&self, statement: &str) -> Client {
        let mut config = Config::new();
        let (client, connection) = config
            .host_path(self.target.host())
            .user("postgres")
            .dbname(TARGET)
            .connect(NoTls)
            .await
            .unwrap();
        tokio::spawn(connection);
        client.batch_execute(&format!("begin; {statement}")).await.unwrap();
        client
    }

    /// Starts a task, and waits until it has begun a step or has passed it.
    pub fn spawn_until(&self, task: Task, step: &str) -> Job {
        let (earlier, job) = (self.log().len(), self.spawn(task));
        let has_begun = |step| self.log()[earlier..].contains(&format!("import: {step}\n"));
        self.until(step, || has_begun(step) || has_begun("follow the source") || job.code().is_some());
        job
    }

    pub fn file(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    /// Writes a key of the source's Secret, as `echo` would.
    pub fn set_key(&self, key: &str, value: &str) {
        fs::write(self.file("var/run/secrets/source").join(key), format!("{value}\n")).unwrap();
    }

    /// A host without a server.
    pub fn absent(&self) -> String {
        self.file("absent").display().to_string()
    }

    /// Runs shell commands before a program of the Job, whose path is in `$real`. Returns the file that does so.
    pub fn intercept(&self, program: &str, commands: &str) -> PathBuf {
        let (file, real) = (self.file("multigres/bin").join(program), self.target.programs().join(program));
        fs::write(
            &file,
            format!("#!/bin/bash\nreal='{}'\n{commands}\nexec \"$real\" \"$@\"\n", real.display()),
        )
        .unwrap();
        fs::set_permissions(&file, fs::Permissions::from_mode(0o755)).unwrap();
        file
    }

    /// Starts the container of the Job.
    pub fn spawn(&self, task: Task) -> Job {
        let log = File::options().create(true).append(true).open(self.file("log")).unwrap();
        let mut command = Command::new(env!("CARGO_BIN_EXE_multigres-agent"));
        command
            .arg("import")
            .env_clear()
            .env("MULTIGRES_AGENT_ROOT", self.directory.path())
            .env(VARIABLE, json!(Import { task, ..self.settings.clone() }).to_string())
            .env("PATH", format!("{}:/usr/bin:/bin", self.target.programs().display()))
            .env("LANG", "C")
            .stdout(log.try_clone().unwrap())
            .stderr(log);
        Job(command.process_group(0).spawn().unwrap())
    }

    pub fn run(&self, task: Task) -> Result<(), (i32, String)> {
        self.finish(self.spawn(task))
    }

    /// Waits for the end of a Job. Fails with the exit code and the termination message.
    #[expect(clippy::needless_pass_by_value, reason = "the drop ends what the Job has left running")]
    pub fn finish(&self, job: Job) -> Result<(), (i32, String)> {
        self.until("the Job ends", || job.code().is_some());
        match job.code().unwrap() {
            0 => Ok(()),
            code => Err((code, fs::read_to_string(self.file("dev/termination-log")).unwrap())),
        }
    }

    pub fn until(&self, what: &str, mut holds: impl FnMut() -> bool) {
        let began = Instant::now();
        while !holds() {
            assert!(
                began.elapsed() < Duration::from_mins(3),
                "not seen: {what}\n{}\n{:?}",
                self.log(),
                self.record()
            );
            std::thread::sleep(Duration::from_millis(50));
        }
    }

    pub fn log(&self) -> String {
        fs::read_to_string(self.file("log")).unwrap_or_default()
    }

    /// The record, as the operator reads it.
    pub fn record(&self) -> Option<Record> {
        serde_json::from_str::<Found>(&self.at_target(STATE)).unwrap().record
    }

    pub fn at_source(&self, sql: &str) -> String {
        psql(&self.source, "postgres", SOURCE, &["-c", sql]).unwrap()
    }

    pub fn at_target(&self, sql: &str) -> String {
        psql(&self.target, "postgres", TARGET, &["-c", sql]).unwrap()
    }

    pub fn assert_equal_data(&self) {
        for relation in [
            "orders",
            "events",
            r#""Odd Names"."a|b'c""#,
            "totals",
            "(select last_value, is_called from orders_id_seq)",
        ] {
            let digest = format!(
                "set time zone 0; select count(*), md5(string_agg(it::text, '' order by it::text)) from {relation} it"
            );
            assert_eq!(self.at_source(&digest), self.at_target(&digest), "{relation}");
        }
    }
}

fn request(method: &str) -> Value {
    json!({"method": method, "secretRef": {"name": "old"}})
}

/// The output of psql, or its errors.
pub fn psql(server: &Server, user: &str, database: &str, arguments: &[&str]) -> Result<String, String> {
    let mut command = Command::new(server.programs().join("psql"));
    command
        .args(["-XqAt", "-v", "ON_ERROR_STOP=1", "-h", server.host(), "-U", user, "-d", database])
        .args(arguments);
    let output = command.env("PGCLIENTENCODING", "UTF8").env_remove("PGPORT").output().unwrap();
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).trim().to_owned();
    if output.status.success() { Ok(text(&output.stdout)) } else { Err(text(&output.stderr)) }
}
