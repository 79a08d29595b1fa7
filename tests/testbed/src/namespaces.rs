//! Mount, network and process namespaces for the processes of a node.
//!
//! Containers can leave a process group, but not a process namespace. When its first process ends, the kernel kills
//! all others, and their mounts and network interfaces disappear.
//!
//! The id of an ended process can pass to any process of the host. So commands enter namespaces only through open files.

use std::fs::{self, File};
use std::io;
use std::mem;
use std::net::Ipv4Addr;
use std::os::fd::{AsRawFd, OwnedFd};
use std::os::unix::fs::MetadataExt;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, ensure};
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::io::{DupFlags, FdFlags, dup3, fcntl_setfd};
use rustix::process::{Pid, PidfdFlags, Signal, pidfd_open, pidfd_send_signal};

use crate::command::run;
use crate::state::State;

const SETUP: &str = include_str!("namespaces.sh");

/// Search path of programs. Not every root shell includes the directories of administration programs.
const PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

/// Timeout for the end of all processes. The kernel needs less time even for a node full of pods.
const END_TIMEOUT: Timespec = Timespec { tv_sec: 30, tv_nsec: 0 };

/// The namespaces of a node. When they are dropped, all processes in them end.
pub struct Namespaces(Held);

/// Open files of a node's first process and of its namespaces, none of which is the host's.
pub struct Held {
    init: OwnedFd,
    /// The directory of the first process in `/proc`. It becomes empty when that process ends.
    directory: OwnedFd,
    mounts: OwnedFd,
    network: OwnedFd,
    processes: OwnedFd,
}

/// The process that creates new namespaces and waits for their first process, and its name.
///
/// The first process ends with it. Once the namespaces are usable, [`pid_file`] contains the id of the first
/// process.
pub fn create(state: &State, address: Ipv4Addr) -> (&'static str, Command) {
    let mut command = Command::new("unshare");
    command
        .args(["--mount", "--net", "--pid", "--propagation=private", "--fork", "--kill-child", "--"])
        .args(["sh", "-c", SETUP, "namespaces"])
        .arg(state.path())
        .arg(address.to_string())
        .env("PATH", PATH);
    ("namespaces", command)
}

/// File with the id of the first process in the outer process namespace.
pub fn pid_file(state: &Path) -> PathBuf {
    state.join("namespaces.pid")
}

impl Namespaces {
    /// Takes over the namespaces that [`create`] has created for a state directory.
    pub fn open(state: &Path) -> anyhow::Result<Self> {
        Held::open(state).map(Self)
    }

    /// The command that runs `command` in the namespaces. It fails once they have ended.
    pub fn enter(&self, command: &Command) -> Command {
        self.0.enter(command)
    }

    /// Runs a command in the network namespace only, where it sees the outer files. It must succeed.
    pub fn run_in_network(&self, command: &Command) -> anyhow::Result<()> {
        let mut entered = Command::new("nsenter");
        entered.arg(format!("--net={}", self.network_path())).arg("--");
        entered.arg(command.get_program()).args(command.get_args()).env("PATH", PATH);
        run(&mut entered).map(drop)
    }

    /// The outer path of a file in the namespaces.
    pub fn path(&self, inside: &str) -> PathBuf {
        Path::new(&path_of(&self.0.directory)).join("root").join(inside.trim_start_matches('/'))
    }

    /// The network namespace.
    pub fn network(&self) -> io::Result<File> {
        self.0.network.try_clone().map(File::from)
    }

    /// The outer path of the network namespace.
    pub fn network_path(&self) -> String {
        path_of(&self.0.network)
    }
}

impl Drop for Namespaces {
    fn drop(&mut self) {
        // Fails if the first process has already ended. It is the last one to disappear.
        let _ = pidfd_send_signal(&self.0.init, Signal::KILL);
        let _ = poll(&mut [PollFd::new(&self.0.init, PollFlags::IN)], Some(&END_TIMEOUT));
        // A command from `enter` may start later, when other files have the numbers in its arguments. So one number
        // stays taken for good, by a file that `nsenter` refuses.
        if let Ok(null) = File::open("/dev/null") {
            let mut taken = mem::replace(&mut self.0.processes, null.into());
            let _ = dup3(&self.0.processes, &mut taken, DupFlags::CLOEXEC);
            mem::forget(taken);
        }
    }
}

impl Held {
    /// Opens the namespaces of the node with a state directory. Fails if its [`pid_file`] names any other process.
    pub fn open(state: &Path) -> anyhow::Result<Self> {
        let absent = || format!("no real node runs in {}", state.display());
        let pid = fs::read_to_string(pid_file(state)).with_context(absent)?;
        let pid = Pid::from_raw(pid.trim().parse()?).context("0 is not a process")?;
        let held = Self::of(pid).with_context(absent)?;
        let owner =
            fs::read_link(format!("{}/root/run/state", path_of(&held.directory))).with_context(absent)?;
        ensure!(owner.canonicalize()? == state.canonicalize()?, "process {pid} belongs to another node");
        Ok(held)
    }

    fn of(pid: Pid) -> anyhow::Result<Self> {
        let directory = File::open(format!("/proc/{pid}"))?.into();
        // The handle belongs to the same process if the directory can still be read afterwards.
        let init = pidfd_open(pid, PidfdFlags::empty())?;
        let open = |kind: &str| {
            let namespace = File::open(format!("{}/ns/{kind}", path_of(&directory)))?;
            let own = fs::metadata(format!("/proc/self/ns/{kind}"))?;
            ensure!(
                namespace.metadata()?.ino() != own.ino(),
                "process {pid} is in the host's {kind} namespace"
            );
            Ok(OwnedFd::from(namespace))
        };
        Ok(Self { mounts: open("mnt")?, network: open("net")?, processes: open("pid")?, init, directory })
    }

    /// Runs a command in the namespaces, which must succeed.
    pub fn run(&self, command: &Command) -> anyhow::Result<()> {
        run(&mut self.enter(command)).map(drop)
    }

    /// Replaces this process by a command in the namespaces. Returns only if that fails.
    pub fn exec(&self, command: &Command) -> io::Error {
        let files = [&self.mounts, &self.network, &self.processes];
        match files.into_iter().try_for_each(|file| fcntl_setfd(file, FdFlags::empty())) {
            Ok(()) => self.enter(command).exec(),
            Err(error) => error.into(),
        }
    }

    fn enter(&self, command: &Command) -> Command {
        enter([&self.mounts, &self.network, &self.processes].map(path_of), command)
    }
}

/// The path under which this process and its children find an open file.
fn path_of(file: &OwnedFd) -> String {
    format!("/proc/{}/fd/{}", std::process::id(), file.as_raw_fd())
}

/// The command that runs `command` with `nsenter`. If `nsenter` is killed, the kernel also kills the program, which
/// would continue to run otherwise.
fn enter([mounts, network, processes]: [String; 3], command: &Command) -> Command {
    let directory = command.get_current_dir().unwrap_or(Path::new("/"));
    let mut entered = Command::new("nsenter");
    entered
        .args([format!("--mount={mounts}"), format!("--net={network}"), format!("--pid={processes}")])
        .args(["--", "setpriv", "--pdeathsig=KILL", "--", "env"])
        .arg("--chdir")
        .arg(directory)
        .arg(command.get_program())
        .args(command.get_args())
        .env("PATH", PATH);
    for (name, value) in command.get_envs() {
        match value {
            Some(value) => entered.env(name, value),
            None => entered.env_remove(name),
        };
    }
    entered
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::machine::tests::isolated;

    fn process_namespace() -> Command {
        let mut command = Command::new("readlink");
        command.arg("/proc/self/ns/pid");
        command
    }

    #[test]
    fn a_pid_file_with_a_process_of_the_host_is_refused() {
        let state = tempfile::tempdir().unwrap();
        fs::write(pid_file(state.path()), std::process::id().to_string()).unwrap();
        let error = Held::open(state.path()).err().unwrap();
        assert!(format!("{error:#}").ends_with("is in the host's mnt namespace"), "{error:#}");
    }

    #[tokio::test]
    async fn a_pid_file_with_a_process_of_another_node_is_refused() {
        let Some(machine) = isolated().await else { return };
        Held::open(machine.state().path()).unwrap().run(&Command::new("true")).unwrap();

        let other = tempfile::tempdir().unwrap();
        fs::copy(pid_file(machine.state().path()), pid_file(other.path())).unwrap();
        let error = Held::open(other.path()).err().unwrap();
        assert!(error.to_string().ends_with("belongs to another node"), "{error:#}");
    }

    #[tokio::test]
    async fn a_command_runs_nowhere_once_its_namespaces_have_ended() {
        let Some(mut machine) = isolated().await else { return };
        let mut command = machine.namespaces().unwrap().enter(&process_namespace());
        assert_ne!(run(&mut command).unwrap(), run(&mut process_namespace()).unwrap());
        let number = path_of(&machine.namespaces().unwrap().0.processes);

        machine.power_off().unwrap();
        machine.isolate(Ipv4Addr::new(10, 88, 0, 10)).await.unwrap();
        assert_eq!(fs::read_link(number).unwrap(), Path::new("/dev/null"));
        run(&mut command).unwrap_err();
    }

    #[test]
    fn commands_keep_their_directory_and_environment() {
        let mut command = Command::new("program");
        command.arg("argument").current_dir("/there").env("NAME", "value").env_remove("OTHER");
        let entered = enter(["m", "n", "p"].map(String::from), &command);

        let words: Vec<_> = entered.get_args().map(|arg| arg.to_str().unwrap()).collect();
        assert_eq!(entered.get_program(), "nsenter");
        assert_eq!(words[..4], ["--mount=m", "--net=n", "--pid=p", "--"]);
        assert_eq!(words[words.len() - 4..], ["--chdir", "/there", "program", "argument"]);
        let environment: Vec<_> = entered.get_envs().collect();
        assert!(environment.contains(&("NAME".as_ref(), Some("value".as_ref()))));
        assert!(environment.contains(&("OTHER".as_ref(), None)));
    }
}
