//! The first process of a pooler's container.

use std::time::Duration;

use anyhow::Result;
use multigres_agent::POOLER;

use crate::paths::{HAS_POOLER_ROLE, INITIALIZED};
use crate::system::files::Files;
use crate::system::processes::{Event, Init, end, id};
use crate::system::programs::{Run, path_after};

/// The directory of the link that stands in for `pgbackrest`.
pub const LINKS: &str = "pooler";
/// A deadlocked pooler would use up the grace period of its pod.
const PATIENCE: Duration = Duration::from_secs(45);

pub fn run(program: &str, arguments: &[&str]) -> Result<i32> {
    let init = Init::new()?;
    let mut command = std::process::Command::new(program);
    command.args(arguments).env("PATH", path_after(Some(LINKS)));
    // Data of an earlier release may lack the role. Without data, the shard is new, and gets it.
    if HAS_POOLER_ROLE.has()? || !INITIALIZED.has()? {
        command.env("CONNPOOL_ADMIN_USER", POOLER);
    }
    let pooler = id(&command.start()?);
    init.supervise(pooler, |event| {
        if let Event::Stop = event {
            end(pooler, PATIENCE);
        }
        Ok(())
    })
}
