//! The live scripts that the ConfigMap of every shard has.

use super::recovery::{RESTORE_WAL, RESTORE_WAL_FILE};

/// Their keys and texts.
pub const FILES: &[(&str, &str)] =
    &[("lib.sh", include_str!("../../pod/live/lib.sh")), (RESTORE_WAL_FILE, RESTORE_WAL)];

/// A `$0` with which a script finds the library, and no `single.sh`.
#[cfg(test)]
pub fn beside_library(directory: &std::path::Path) -> std::path::PathBuf {
    for (name, text) in FILES {
        std::fs::write(directory.join(name), text).unwrap();
    }
    directory.join("script")
}
