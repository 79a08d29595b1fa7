//! The commands of the smaller containers, and their hooks.

pub mod backup_server;
mod first_backup;
pub mod gateway;
pub mod hooks;
pub mod image;
pub mod install;
pub mod pooler;

use anyhow::Result;

use crate::system::programs::{program, replace};

/// Stands in for `pgbackrest`: in an image that has borrowed it, or for a pooler.
pub fn pgbackrest(arguments: &[&str]) -> Result<i32> {
    match (install::borrowed_pgbackrest()?, arguments) {
        (Some(mut borrowed), _) => Err(replace(borrowed.args(arguments))),
        (None, [stanza, settings, "stanza-create", ..]) => first_backup::create_stanza(stanza, settings),
        (None, _) => Err(replace(program("pgbackrest").args(arguments))),
    }
}
