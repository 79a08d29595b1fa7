//! The limits without which a server does not start on its data.

use std::thread;

use super::Options;
use crate::paths::{MAIN_SETTINGS, SLOTS, STANDBY_SIGNAL};
use crate::postgres::data::Control;
use crate::postgres::settings::effective;
use crate::system::files::Files;

/// The limits that a standby needs as high as its primary had them, with their names in the control file. A primary needs only
/// the first: it may have prepared transactions, for which only a removed value of `ALTER SYSTEM` had made room.
const NOTED: [(&str, &str); 5] = [
    ("max_prepared_transactions", "max_prepared_xacts setting"),
    ("max_connections", "max_connections setting"),
    ("max_worker_processes", "max_worker_processes setting"),
    ("max_wal_senders", "max_wal_senders setting"),
    ("max_locks_per_transaction", "max_locks_per_xact setting"),
];

/// The options that raise the limits which are too low. If one is unknown, the server checks it by itself.
pub fn lacking() -> Options {
    let control = Control::read().ok();
    let count = if STANDBY_SIGNAL.has().unwrap_or(false) { NOTED.len() } else { 1 };
    let noted =
        NOTED[..count].iter().filter_map(|(name, label)| Some((*name, control.as_ref()?.get(label).ok()?)));
    let slots = ("max_replication_slots", SLOTS.names().map_or(0, |slots| slots.len()));
    let raise = |name: &'static str, needed: usize| {
        let setting: usize = effective(name, &MAIN_SETTINGS).ok()?.parse().ok()?;
        (setting < needed).then(|| (name, needed.to_string()))
    };
    let needed = noted.chain([slots]).filter(|(_, needed)| *needed > 0);
    let checks: Vec<_> = needed.map(|(name, needed)| thread::spawn(move || raise(name, needed))).collect();
    checks.into_iter().filter_map(|check| check.join().ok()?).collect()
}
