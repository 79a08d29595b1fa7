//! The progress of a copy, in a status and as a bar.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use k8s_openapi::jiff::SignedDuration;
use multigres_agent::reports::Progress;
use multigres_crds::v1alpha1::{CopyProgress, ImportStatus};

/// The progress in a status.
pub fn at(Progress { bytes, total: total_bytes, seconds }: Progress, time: Time) -> CopyProgress {
    let bytes_per_second = bytes / seconds.max(1);
    let seconds_left = (total_bytes - bytes).max(0).checked_div(bytes_per_second);
    CopyProgress { time, bytes, total_bytes, bytes_per_second, seconds_left }
}

/// One line for a terminal.
pub fn bar(progress: &CopyProgress) -> String {
    let CopyProgress { bytes, total_bytes, bytes_per_second, seconds_left, .. } = *progress;
    let left = seconds_left.map(|left| format!(", {:#} left", SignedDuration::from_secs(left)));
    format!("{}, {}/s{}", share(bytes, total_bytes), size(bytes_per_second), left.unwrap_or_default())
}

/// The same for an import. A copy has no bloat, so it may be complete with fewer bytes than its source.
pub fn import_bar(import: &ImportStatus) -> String {
    let (total, tables) = (import.total_bytes.unwrap_or_default(), import.copied_tables.zip(import.tables));
    let is_copied = tables.is_some_and(|(copied, all)| copied >= all);
    let bytes = if is_copied { total } else { import.bytes.unwrap_or_default().min(total - total / 100) };
    let tables = tables.map(|(copied, all)| format!("{copied} of {all} tables"));
    let lag = import.lag_bytes.map(|lag| format!("lag {}", size(lag)));
    [Some(share(bytes, total)), tables, lag].into_iter().flatten().collect::<Vec<_>>().join(", ")
}

fn share(bytes: i64, total: i64) -> String {
    let percent = usize::try_from(bytes.saturating_mul(100) / total.max(1)).unwrap_or_default().min(100);
    format!("[{:-<20}] {percent}% of {}", "#".repeat(percent / 5), size(total))
}

/// A number of bytes in the largest unit that leaves two digits.
pub fn size(bytes: i64) -> String {
    let unit = [("TiB", 40), ("GiB", 30), ("MiB", 20)].into_iter().find(|(_, bits)| bytes >> bits >= 10);
    let (unit, bits) = unit.unwrap_or(("KiB", 10));
    format!("{} {unit}", bytes >> bits)
}

#[cfg(test)]
mod tests {
    use k8s_openapi::jiff::Timestamp;

    use super::*;

    #[test]
    fn progress_becomes_a_bar() {
        for ((bytes, total, seconds), expected) in [
            ((0, 0, 0), "[--------------------] 0% of 0 KiB, 0 KiB/s"),
            ((1 << 30, 4 << 30, 32), "[#####---------------] 25% of 4096 MiB, 32 MiB/s, 1m 36s left"),
        ] {
            assert_eq!(bar(&at(Progress { bytes, total, seconds }, Time(Timestamp::UNIX_EPOCH))), expected);
        }
    }
}
