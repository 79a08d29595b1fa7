//! Child processes that always end with the process that started them.
//!
//! Dropping a [`ProcessGroup`] ends its members, but the test process may also be killed. The kernel's parent-death
//! signal does not help: it is sent when the *thread* that forked ends, which happens often in test runtimes. So
//! every group has a small shell that reads a pipe, whose other end only the owner holds. When the owner ends for
//! any reason, the shell reads the end of the file, kills the group and removes its temporary directory.
//!
//! All members are in the shell's process group from their first instruction on, so none can be missed. The owner
//! reaps the shell only after the last member has ended, so the group's id cannot be reused when it gets a signal.

use std::fs::{self, File};
use std::io;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::time::Duration;

use anyhow::Context;
use rustix::process::{Pid, Signal, kill_process_group};

use crate::command::last_lines;

/// Script of the shell. `$1` is the directory to remove, or empty. Further arguments are control groups, of which
/// only the subdirectories can be removed. The shell leaves the group before it kills it. Processes do not end
/// immediately, so the removal is retried.
const SUPERVISOR: &str = r#"
cat >/dev/null
setsid sh -c '
    kill -s KILL -- "-$1"
    temporary=$2
    shift 2
    for attempt in 1 2 3 4 5 6 7 8 9 10; do
        rm -rf -- "$temporary" && { [ $# -eq 0 ] || find "$@" -depth -type d -exec rmdir -- {} +; } && break
        sleep 1
    done
' cleaner "$$" "$@" &
wait
"#;

const LOG_LINES: usize = 15;
const CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// Processes that start and end together.
pub struct ProcessGroup {
    supervisor: Child,
    members: Vec<Member>,
}

struct Member {
    name: &'static str,
    process: Child,
    log: PathBuf,
}

/// A process has ended unexpectedly.
#[derive(Debug, thiserror::Error)]
#[error("{name} ended with {status}; the end of its log:\n{log}")]
pub struct ProcessEnded {
    name: &'static str,
    status: ExitStatus,
    log: String,
}

impl ProcessEnded {
    /// True if it ended because its port was in use.
    pub fn port_was_taken(&self) -> bool {
        self.log.to_lowercase().contains("address already in use")
    }
}

impl ProcessGroup {
    /// Starts an empty group. `temporary` is removed if this process dies without dropping the group.
    pub fn new(temporary: Option<&Path>) -> anyhow::Result<Self> {
        Self::with_cgroups(temporary, &[])
    }

    /// Starts an empty group whose processes may create control groups below `cgroups`. These are removed like
    /// `temporary`.
    pub(crate) fn with_cgroups(temporary: Option<&Path>, cgroups: &[PathBuf]) -> anyhow::Result<Self> {
        let supervisor = Command::new("sh")
            .args(["-c", SUPERVISOR, "testbed-supervisor"])
            .arg(temporary.unwrap_or(Path::new("")))
            .args(cgroups)
            .process_group(0)
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()
            .context("starting the supervisor of the control plane's processes")?;
        Ok(Self { supervisor, members: Vec::new() })
    }

    /// Starts a process in the group, and writes its output to `log`.
    pub fn spawn(&mut self, name: &'static str, mut command: Command, log: PathBuf) -> anyhow::Result<()> {
        // Append, so that a restart keeps the earlier output.
        let output = File::options().create(true).append(true).open(&log)?;
        let process = command
            .process_group(self.id().as_raw_pid())
            .stdin(Stdio::null())
            .stdout(output.try_clone()?)
            .stderr(output)
            .spawn()
            .with_context(|| format!("starting {name}"))?;
        self.members.push(Member { name, process, log });
        Ok(())
    }

    /// True if the group has a member with this name.
    pub(crate) fn has(&self, name: &str) -> bool {
        self.members.iter().any(|member| member.name == name)
    }

    /// Kills a member, and removes it from the group.
    pub fn kill(&mut self, name: &str) -> anyhow::Result<()> {
        let position = self.members.iter().position(|member| member.name == name);
        let mut member = self.members.remove(position.with_context(|| format!("{name} does not run"))?);
        member.process.kill()?;
        member.process.wait()?;
        Ok(())
    }

    /// Kills all members, and removes them from the group.
    pub(crate) fn kill_all(&mut self) -> anyhow::Result<()> {
        while let Some(member) = self.members.last() {
            self.kill(member.name)?;
        }
        Ok(())
    }

    /// Lets stopped members continue.
    pub(crate) fn resume(&self) -> io::Result<()> {
        Ok(kill_process_group(self.id(), Signal::CONT)?)
    }

    /// Waits until a member ends unexpectedly.
    pub async fn first_end(&mut self) -> anyhow::Error {
        loop {
            if let Some(error) = self.end() {
                return error;
            }
            tokio::time::sleep(CHECK_INTERVAL).await;
        }
    }

    /// The unexpected end of a member, if one has ended.
    pub fn end(&mut self) -> Option<anyhow::Error> {
        self.members.iter_mut().find_map(|member| match member.process.try_wait() {
            Ok(None) => None,
            Ok(Some(status)) => {
                Some(ProcessEnded { name: member.name, status, log: member.last_lines() }.into())
            }
            Err(error) => Some(error.into()),
        })
    }

    /// The last lines of a member's output.
    pub fn last_lines(&self, name: &str) -> String {
        self.members.iter().find(|member| member.name == name).map_or_default(Member::last_lines)
    }

    /// The process ids of the members.
    pub fn pids(&self) -> Vec<u32> {
        self.members.iter().map(|member| member.process.id()).collect()
    }

    fn id(&self) -> Pid {
        Pid::from_child(&self.supervisor)
    }
}

impl Drop for ProcessGroup {
    fn drop(&mut self) {
        // If this fails, the supervisor still ends the group at the end of this process.
        let _: io::Result<()> = kill_process_group(self.id(), Signal::KILL).map_err(Into::into);
        for member in &mut self.members {
            let _ = member.process.wait();
        }
        let _ = self.supervisor.wait();
    }
}

impl Member {
    fn last_lines(&self) -> String {
        let log = fs::read(&self.log).unwrap_or_default();
        last_lines(&String::from_utf8_lossy(&log), LOG_LINES)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn an_ended_process_is_reported_with_its_log() {
        let dir = tempfile::tempdir().unwrap();
        let mut group = ProcessGroup::new(None).unwrap();
        assert!(group.end().is_none());
        let mut command = Command::new("sh");
        command.args(["-c", "echo bind: address already in use; exit 3"]);
        group.spawn("server", command, dir.path().join("log")).unwrap();

        let error = group.first_end().await;
        assert_eq!(
            error.to_string(),
            "server ended with exit status: 3; the end of its log:\nbind: address already in use"
        );
        assert!(error.downcast_ref::<ProcessEnded>().unwrap().port_was_taken());
    }
}
