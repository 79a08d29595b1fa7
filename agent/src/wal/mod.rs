//! Moves WAL between a server and the archive.

pub mod archive;
pub mod prefetch;
pub mod restore;

use crate::system::programs::own_path;

/// The value of `restore_command`, for so many segments at once.
pub fn restore_command(processes: u8) -> String {
    format!(r#"{} restore-wal {processes} "%f" "%p""#, own_path().display())
}

/// The value of `archive_command`, for so many segments at once. pgBackRest takes no backup unless it finds its name there.
pub fn archive_command(processes: u8) -> String {
    format!(r#"{} archive-wal {processes} "%p" # pgbackrest"#, own_path().display())
}
