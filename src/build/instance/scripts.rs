//! The live scripts that the ConfigMap of every shard has.

use super::recovery::{RESTORE_WAL, RESTORE_WAL_FILE};

/// Key of the script that starts pgctld.
pub const ENTRY: &str = "instance";
/// The keys and texts of all.
pub const FILES: &[(&str, &str)] = &[
    ("lib.sh", include_str!("../../pod/live/lib.sh")),
    ("stored.sh", include_str!("../../pod/live/stored.sh")),
    (RESTORE_WAL_FILE, RESTORE_WAL),
    (ENTRY, include_str!("../../pod/live/instance.sh")),
    ("copy_log.pl", include_str!("../../pod/live/copy_log.pl")),
    ("refresh.sh", include_str!("../../pod/live/refresh.sh")),
    ("reload.sh", include_str!("../../pod/live/reload.sh")),
    ("repository.sh", include_str!("../../pod/live/repository.sh")),
    ("slots.sh", include_str!("../../pod/live/slots.sh")),
    ("archive_wal.sh", include_str!("../../pod/live/archive_wal.sh")),
    ("prefetch.sh", include_str!("../../pod/live/prefetch.sh")),
];

/// A `$0` with which a script finds the library, and no `single.sh`.
#[cfg(test)]
pub fn beside_library(directory: &std::path::Path) -> std::path::PathBuf {
    for (name, text) in FILES {
        std::fs::write(directory.join(name), text).unwrap();
    }
    directory.join("script")
}
