//! Runs the agent in a directory that is laid out like its container. `prelude.sh` has the helpers of the scripts, and
//! [`fake_server`] tells how they answer queries. Files are named from `agent/tests/`, and are read at run time.

#![allow(dead_code, reason = "each test program uses a part")]

mod fake_server;
pub mod guards;
#[path = "../../../tests/postgres/mod.rs"]
pub mod postgres;

use std::ffi::{OsStr, OsString};
use std::fs::{self, File};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use wait_timeout::ChildExt;

use self::fake_server::FakeServer;
use self::postgres::Server;

pub const TESTS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests");
const ROOT: &str = "MULTIGRES_AGENT_ROOT";

/// Output and errors of a script that runs after `prelude.sh`, with fake servers.
pub fn run(script: &str, variables: &[(&str, &str)]) -> (String, String) {
    let root = tempfile::tempdir().unwrap();
    let hosts = ["data/pg_sockets", "hosts/a", "hosts/b", "hosts/c"];
    let _servers = hosts.map(|host| FakeServer::start(root.path(), host));
    // A script cannot trap a signal that it inherits as ignored, as under `nohup`.
    let mut shell = Command::new("env");
    shell.args(["--default-signal=HUP,INT,QUIT", "sh"]).envs(variables.iter().copied());
    let (_, output, errors) = finish(&mut shell, root.path(), script);
    (output, errors)
}

/// Runs a script after `prelude.sh`, with the programs of a real server and a copy of its data. The server must not run.
/// Returns what the script prints, and its errors if it fails.
pub fn run_beside(server: &Server, script: &str) -> String {
    let root = tempfile::tempdir().unwrap();
    let mut shell = server.command("/bin/sh");
    shell.env("PATH", server.path()).env("REAL_DATA", server.file("")).env("REAL", server.programs());
    let (has_passed, output, errors) = finish(&mut shell, root.path(), script);
    if has_passed { output } else { output + &errors }
}

/// The same for the script in a file.
pub fn play(server: &Server, scene: &str) -> String {
    run_beside(server, &format!(". \"$TESTS/{scene}\""))
}

/// All processes of the script end with it, as in a container.
fn finish(shell: &mut Command, root: &Path, script: &str) -> (bool, String, String) {
    let files = [".output", ".errors"].map(|name| root.join(name));
    let mut shell = shell
        .args(["-c", &format!(". \"$TESTS/common/prelude.sh\"\n{script}")])
        .envs([("TESTS", TESTS), ("BUILT", env!("CARGO_BIN_EXE_multigres-agent"))])
        .env(ROOT, root)
        // The watchdog would ask the API server of a machine that is itself a pod.
        .env_remove("KUBERNETES_SERVICE_HOST")
        .current_dir(root)
        .stdin(Stdio::null())
        .stdout(File::options().create(true).append(true).open(&files[0]).unwrap())
        .stderr(File::options().create(true).append(true).open(&files[1]).unwrap())
        .spawn()
        .unwrap();
    let status = shell.wait_timeout(Duration::from_mins(2)).unwrap();
    let [output, errors] = files.map(|file| String::from_utf8_lossy(&fs::read(file).unwrap()).into_owned());
    shell.kill().unwrap();
    shell.wait().unwrap();
    while kill_all(root) {}
    let end = if status.is_none() { "The script has not ended." } else { "" };
    (status.is_some_and(|status| status.success()), output, errors + end)
}

/// Kills the processes of a root. Those of a real server overwrite their variables, but work in its data. False if none is left.
fn kill_all(root: &Path) -> bool {
    let is_within = |other: &OsString| Path::new(other).starts_with(root);
    let processes = procfs::process::all_processes().unwrap().flatten().filter(|process| {
        process.cwd().is_ok_and(|directory| directory.starts_with(root))
            || process.environ().is_ok_and(|all| all.get(OsStr::new(ROOT)).is_some_and(is_within))
    });
    processes.filter_map(|process| kill_process(Pid::from_raw(process.pid)?, Signal::KILL).ok()).count() > 0
}

pub fn table<T: DeserializeOwned>(file: &str) -> Vec<T> {
    serde_saphyr::from_str(&fs::read_to_string(format!("{TESTS}/{file}")).unwrap()).unwrap()
}

/// A script, and what it prints, with single spaces between the words.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Case {
    name: String,
    #[serde(default)]
    setup: String,
    script: String,
    prints: String,
}

impl Case {
    fn failure(self) -> Option<String> {
        let Self { name, setup, script, prints } = self;
        let (output, errors) = run(&format!("{setup}\n{script}"), &[]);
        let output = output.split_whitespace().collect::<Vec<_>>().join(" ");
        (output != prints).then(|| format!("{name}\nexpected: {prints}\n printed: {output}\n{errors}"))
    }
}

/// The variable `CASE` selects the cases with its text in their names.
fn cases(file: &str) -> impl Iterator<Item = Case> {
    let selected = std::env::var("CASE").unwrap_or_default();
    table::<Case>(file).into_iter().filter(move |case| case.name.contains(&selected))
}

/// Runs the cases in a file.
pub fn check(file: &str) {
    let failures: Vec<String> = cases(file).filter_map(Case::failure).collect();
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

/// The same for cases that mostly wait.
pub fn check_at_once(file: &str) {
    let runs: Vec<_> = cases(file).map(|case| std::thread::spawn(|| case.failure())).collect();
    let failures: Vec<String> = runs.into_iter().filter_map(|run| run.join().unwrap()).collect();
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}
