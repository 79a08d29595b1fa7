//! Processes that share a directory, and possibly namespaces.

use std::fs;
use std::net::Ipv4Addr;
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, anyhow};

use crate::namespaces::{self, Namespaces};
use crate::process::ProcessGroup;
use crate::state::State;

/// Timeout of a start. It is longer than any start on a busy machine.
const READY_TIMEOUT: Duration = Duration::from_mins(2);
/// Pause between two checks of a condition.
pub const PROBE_INTERVAL: Duration = Duration::from_millis(50);

/// The processes and files of a control plane or a worker. When it is dropped, the processes end.
pub struct Machine {
    // Fields are dropped in this order: the namespaces before the process that waits for their end, and the directory
    // only after all processes that write to it.
    namespaces: Option<Namespaces>,
    processes: ProcessGroup,
    state: State,
    /// False for the machine of a node. Its programs would change the host, so they run only in namespaces.
    is_host: bool,
}

impl Machine {
    /// A machine whose processes run on the host.
    pub fn on_host(state: State, processes: ProcessGroup) -> Self {
        Self { namespaces: None, processes, state, is_host: true }
    }

    /// A machine that runs nothing until [`Self::isolate`].
    pub fn powered_off(state: State, processes: ProcessGroup) -> Self {
        Self { namespaces: None, processes, state, is_host: false }
    }

    /// Runs all further processes in new namespaces.
    pub async fn isolate(&mut self, address: Ipv4Addr) -> anyhow::Result<()> {
        let (name, command) = namespaces::create(&self.state, address);
        self.processes.spawn(name, command, self.state.log(name))?;
        let pid_file = namespaces::pid_file(self.state.path());
        self.wait_for(name, until(|| pid_file.exists())).await?;
        self.namespaces = Some(Namespaces::open(self.state.path())?);
        Ok(())
    }

    /// Ends the namespaces with all their processes, and keeps the files.
    pub fn power_off(&mut self) -> anyhow::Result<()> {
        self.namespaces = None;
        self.processes.kill_all()?;
        Ok(fs::remove_file(namespaces::pid_file(self.state.path()))?)
    }

    pub fn spawn(&mut self, name: &'static str, command: Command) -> anyhow::Result<()> {
        let command = if self.is_host { command } else { self.namespaces()?.enter(&command) };
        self.processes.spawn(name, command, self.state.log(name))
    }

    /// Kills a process, and starts it again with another command.
    pub fn restart(&mut self, name: &'static str, command: Command) -> anyhow::Result<()> {
        self.processes.kill(name)?;
        self.spawn(name, command)
    }

    /// Waits for a condition. Fails if a process of the machine ends.
    pub async fn wait_for(
        &mut self,
        name: &str,
        outcome: impl Future<Output = anyhow::Result<()>>,
    ) -> anyhow::Result<()> {
        tokio::select! {
            result = outcome => result,
            error = self.processes.first_end() => Err(error),
            () = tokio::time::sleep(READY_TIMEOUT) => Err(anyhow!(
                "{name} was not ready after {READY_TIMEOUT:?}; the end of its log:\n{}",
                self.processes.last_lines(name)
            )),
        }
    }

    pub fn state(&self) -> &State {
        &self.state
    }

    pub fn processes(&self) -> &ProcessGroup {
        &self.processes
    }

    pub fn namespaces(&self) -> anyhow::Result<&Namespaces> {
        self.namespaces.as_ref().context("no real node runs on this machine")
    }
}

/// Waits until a condition holds, by polling.
pub async fn until(holds: impl Fn() -> bool) -> anyhow::Result<()> {
    while !holds() {
        tokio::time::sleep(PROBE_INTERVAL).await;
    }
    Ok(())
}

#[cfg(test)]
pub mod tests {
    use super::*;
    use crate::{node, packages};

    fn powered_off() -> Machine {
        let state = State::new(None).unwrap();
        let processes = ProcessGroup::new(state.to_remove()).unwrap();
        Machine::powered_off(state, processes)
    }

    /// A machine with empty namespaces, if tests on real nodes are wanted.
    pub async fn isolated() -> Option<Machine> {
        node::is_wanted().then(|| packages::install().unwrap())?;
        let mut machine = powered_off();
        fs::write(machine.state.config("resolv.conf"), "").unwrap();
        machine.isolate(Ipv4Addr::new(10, 88, 0, 10)).await.unwrap();
        Some(machine)
    }

    #[tokio::test]
    async fn a_node_without_namespaces_runs_nothing() {
        powered_off().spawn("early", Command::new("true")).unwrap_err();

        let Some(mut machine) = isolated().await else { return };
        machine.spawn("timely", Command::new("true")).unwrap();
        machine.power_off().unwrap();
        machine.spawn("late", Command::new("true")).unwrap_err();
    }
}
