//! Makes a primary refuse its first tablespace.
//!
//! The directory of a tablespace exists only in one pod. Standbys end at its record in the WAL, and then no commit finishes. No
//! event trigger sees the statement, but it fails before it writes that record if it cannot link the directory.

use std::fs::{Permissions, set_permissions};
use std::os::unix::fs::PermissionsExt;

use anyhow::{Context, Result};

use crate::paths::{STANDBY_SIGNAL, TABLESPACES};
use crate::system::files::Files;

#[derive(Default)]
pub struct Guard {
    is_primary: Option<bool>,
}

impl Guard {
    /// A standby must replay whatever it gets, and a tablespace that exists must be able to go.
    pub fn follow_role(&mut self) -> Result<()> {
        let is_primary = !STANDBY_SIGNAL.has()?;
        if self.is_primary != Some(is_primary) && TABLESPACES.has()? {
            let mode = if is_primary && TABLESPACES.names()?.is_empty() { 0o500 } else { 0o700 };
            set_permissions(&*TABLESPACES, Permissions::from_mode(mode))
                .context("cannot guard the tablespaces")?;
            self.is_primary = Some(is_primary);
        }
        Ok(())
    }
}
