//! Enforcement of network policies for tests that need it.

use std::process::Command;

use super::host::succeeds;
use super::{NAME, Node};
use crate::binaries::POLICIES;
use crate::components::{ADMIN, command};
use crate::state::State;

/// Number of the kernel's queue with new connections between pods.
const QUEUE: &str = "100";

impl Node {
    /// Enforces network policies for TCP from now on. Connections of the node itself, such as probes, are always
    /// accepted.
    ///
    /// The first call on a machine builds the necessary program, which takes minutes.
    pub async fn enforce_network_policies(&mut self) -> anyhow::Result<()> {
        if !self.control_plane.machine.processes().has(POLICIES.name()) {
            tokio::task::spawn_blocking(|| POLICIES.path()).await??;
            self.exec(&queue_connections()).await?;
            let enforcer = enforcer(self.control_plane.machine.state())?;
            self.control_plane.machine.spawn(POLICIES.name(), enforcer)?;
        }
        let listens = self.enter(&listens())?;
        self.control_plane.machine.wait_for(POLICIES.name(), succeeds(listens)).await
    }
}

/// The program that accepts or rejects the connections in the queue.
fn enforcer(state: &State) -> anyhow::Result<Command> {
    let mut command = command(&POLICIES, state)?;
    command.args([
        &format!("--kubeconfig=kubeconfigs/{ADMIN}"),
        &format!("--node={NAME}"),
        &format!("--queue={QUEUE}"),
    ]);
    Ok(command)
}

/// Puts new connections between pods into the queue. Without a program that reads it, all of them are accepted.
fn queue_connections() -> Command {
    let mut command = Command::new("iptables");
    // iptables 1.8.9 does not read the protocol from `--protocol=tcp`.
    command
        .args(["--table", "mangle", "--append", "FORWARD", "--protocol", "tcp"])
        .args(["--match", "conntrack", "--ctstate", "NEW"])
        .args(["--jump", "NFQUEUE", "--queue-num", QUEUE, "--queue-bypass"]);
    command
}

/// Succeeds as soon as a program reads the queue.
fn listens() -> Command {
    let mut command = Command::new("grep");
    command.args(["--quiet", &format!("^ *{QUEUE} "), "/proc/net/netfilter/nfnetlink_queue"]);
    command
}
