//! Slow storage for pgBackRest and PostgreSQL.

use std::process::{Command, Stdio};

use anyhow::Context;
use testbed::Node;
use tokio::io::AsyncReadExt;
use tokio::process::Child;
use tokio::time::timeout;

use crate::cluster::PATIENCE;

/// Slows down a program in all pods of a node, until it is dropped.
pub struct Throttle(Child);

impl Throttle {
    /// Limits what `backup` or `restore` writes. The command may start later.
    pub fn start(node: &Node, command: &str, bytes_per_second: u32) -> anyhow::Result<Self> {
        Self::of(node, &format!("{command}:loca[l]"), bytes_per_second)
    }

    /// Limits the processes with a word that matches a pattern. It needs brackets, so that grep does not find itself.
    pub fn of(node: &Node, pattern: &str, bytes_per_second: u32) -> anyhow::Result<Self> {
        let mut script = Command::new("bash");
        script.args(["-c", include_str!("throttle.sh"), "throttle", pattern, &bytes_per_second.to_string()]);
        let mut entered = tokio::process::Command::from(node.enter(&script)?);
        Ok(Self(entered.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?))
    }

    /// Waits until the command has started its workers.
    pub async fn applies(&mut self) -> anyhow::Result<()> {
        let output = self.0.stdout.as_mut().context("the throttle has no output")?;
        let read =
            timeout(PATIENCE, output.read_u8()).await.context("the throttled program does not begin")?;
        read.map(drop).context("the throttle has ended")
    }
}
