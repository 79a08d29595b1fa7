//! Ports for programs that cannot choose their own, or that listen on the same one after a restart.

use std::net::{IpAddr, TcpListener};
use std::sync::atomic::{AtomicU32, Ordering};

use anyhow::Context;

/// The ports are below 32768, from where Linux assigns ports to any program at any time.
const FIRST: u32 = 10_000;
const COUNT: u32 = 20_000;
/// Distance between the first ports of processes with consecutive ids.
const STRIDE: u32 = 1009;

/// A port that nobody uses at the moment, and that this process has not got recently.
pub fn free_port(address: IpAddr) -> anyhow::Result<u16> {
    Ok(listen(address)?.local_addr()?.port())
}

/// Listens on such a port.
pub fn listen(address: IpAddr) -> anyhow::Result<TcpListener> {
    static TRIED: AtomicU32 = AtomicU32::new(0);
    let start = std::process::id() % COUNT * STRIDE;
    (0..COUNT)
        .filter_map(|_| u16::try_from(FIRST + (start + TRIED.fetch_add(1, Ordering::Relaxed)) % COUNT).ok())
        .find_map(|port| TcpListener::bind((address, port)).ok())
        .with_context(|| format!("no port of {address} is free"))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::net::Ipv4Addr;

    use super::*;

    #[test]
    fn no_port_is_given_twice() {
        let ports: BTreeSet<u16> =
            (0..1000).map(|_| free_port(Ipv4Addr::LOCALHOST.into()).unwrap()).collect();
        assert_eq!(ports.len(), 1000);
    }
}
