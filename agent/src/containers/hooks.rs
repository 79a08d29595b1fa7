//! Hooks that delay the end of a container, so that its clients notice nothing.

use std::time::SystemTime;

use anyhow::Result;

use crate::paths::{PORT, STANDBY_SIGNAL, at};
use crate::postgres::settings::{PRIMARY, Stored};
use crate::system::files::Files;
use crate::system::pause;

/// Looks in each second.
const LOOKS: u64 = 5;

/// True if the pod has a TCP connection on one of these ports.
fn is_connected(ports: &[u16]) -> bool {
    let established = |socket: &str| {
        let mut fields = socket.split_whitespace();
        let (_, port) = fields.nth(1)?.split_once(':').filter(|_| fields.nth(1) == Some("01"))?;
        u16::from_str_radix(port, 16).ok()
    };
    let tables = ["/proc/net/tcp", "/proc/net/tcp6"].map(|table| at(table).text().unwrap_or_default());
    tables.concat().lines().filter_map(established).any(|port| ports.contains(&port))
}

/// Waits until something is true, for some seconds at most.
fn until(seconds: u64, mut holds: impl FnMut() -> Result<bool>) -> Result<()> {
    for _ in 0..seconds * LOOKS {
        if holds()? {
            break;
        }
        pause(1000 / LOOKS);
    }
    Ok(())
}

/// Keeps a gateway running: `first` seconds until its Service sends no more clients, and then until its last session has ended.
pub fn drain(first: u64, most: u64, ports: &[&str]) -> Result<i32> {
    let ports = ports.iter().map(|port| port.parse()).collect::<Result<Vec<u16>, _>>()?;
    pause(first * 1000);
    until(most, || Ok(!is_connected(&ports))).map(|()| 0)
}

/// Keeps the pooler of a primary running until the operator has handed over: some seconds at most until it is a standby, and as
/// many until it follows.
pub fn await_handover(most: u64) -> Result<i32> {
    // Without standbys, nobody can take over. In a handover, they disconnect shortly before the file appears.
    let mut patience: u64 = 0;
    until(most, || {
        patience = if is_connected(&[PORT]) { 5 * LOOKS } else { patience.saturating_sub(1) };
        Ok(patience == 0 || STANDBY_SIGNAL.has()?)
    })?;
    let Some(demoted) = STANDBY_SIGNAL.modified()? else { return Ok(0) };
    // Until it follows, its pooler may rewind it, and an aborted rewind leaves unusable data.
    let waited = SystemTime::now().duration_since(demoted).unwrap_or_default().as_secs();
    until(most.saturating_sub(waited), || Ok(Stored::read()?.is_set(PRIMARY))).map(|()| 0)
}
