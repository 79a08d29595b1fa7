//! A process of the operator. If it exits without a cause in the test, the test fails.

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};
use multigres_operator::leader_election::Loss;
use testbed::ProcessGroup;
use tokio::time::timeout;

use super::{PATIENCE, Ports, binary};

/// A replica of the operator, which is killed when this value is dropped.
pub struct Replica {
    process: ProcessGroup,
    /// True if the test has caused or noticed the exit.
    may_have_exited: bool,
    /// True if the test overloads the API server, so that the loss of the Lease is no failure.
    pub(super) is_overloaded: bool,
}

impl Replica {
    /// Starts a replica with additional arguments.
    pub fn launch(ports: Ports, kubeconfig: &Path, log: PathBuf, arguments: &[&str]) -> Result<Self> {
        let mut command = binary();
        command
            .arg("run")
            .args(["--webhook-address", &ports.at(ports.admission).to_string()])
            .args(["--ops-address", &ports.at(ports.ops).to_string()])
            .args(["--topology", "absent", "--webhook-name", &ports.address.to_string()])
            .args(arguments)
            .env("KUBECONFIG", kubeconfig)
            .env("NO_COLOR", "1");
        let mut process = ProcessGroup::new(None)?;
        process.spawn("multigres-operator", command, log)?;
        Ok(Self { process, may_have_exited: false, is_overloaded: false })
    }

    pub fn pid(&self) -> u32 {
        self.process.pids()[0]
    }

    pub fn runs(&mut self) -> bool {
        self.process.end().is_none()
    }

    /// True if the replica has exited because the API server did not answer its renewals of the Lease in time.
    pub fn has_lost_its_lease(&mut self) -> bool {
        let lost = Loss::NotRenewed.to_string();
        self.may_have_exited |= self.process.end().is_some_and(|exit| exit.to_string().contains(&lost));
        self.may_have_exited
    }

    /// Fails the test if the replica has exited by itself.
    pub fn assert_no_exit(&mut self) {
        let Some(exit) = self.process.end() else { return };
        let is_excused = self.may_have_exited || (self.is_overloaded && self.has_lost_its_lease());
        assert!(
            is_excused || std::thread::panicking(),
            "the operator has exited, and the test did not cause it: {exit}"
        );
    }

    /// Waits without a limit until the replica exits. Returns its status and the end of its log.
    pub async fn exit(&mut self) -> anyhow::Error {
        let exit = self.process.first_end().await;
        self.may_have_exited = true;
        exit
    }

    /// Waits for an exit that the test has caused.
    pub async fn until_ended(&mut self) -> Result<()> {
        timeout(PATIENCE, self.exit()).await.map(drop).context("the operator does not end")
    }

    /// Ends the replica as the kubelet would, and waits until it has ended.
    pub async fn end(&mut self) -> Result<()> {
        self.assert_no_exit();
        ensure!(self.runs(), "the operator has already exited");
        let asked = Command::new("kill").args(["-TERM", &self.pid().to_string()]).status()?;
        ensure!(asked.success(), "no process {}", self.pid());
        self.until_ended().await
    }
}

impl Drop for Replica {
    fn drop(&mut self) {
        self.assert_no_exit();
    }
}
