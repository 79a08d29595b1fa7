//! Files, programs, processes, time and output.

/// Prints a line in one piece. The reader may be gone.
macro_rules! say {
    ($($part:tt)*) => { $crate::system::write_line(&mut std::io::stdout(), format_args!($($part)*)) };
}

/// The same, to the standard error.
macro_rules! warn {
    ($($part:tt)*) => { $crate::system::write_line(&mut std::io::stderr(), format_args!($($part)*)) };
}

pub mod errors;
pub mod files;
pub mod outcome;
pub mod processes;
pub mod programs;

use std::collections::BTreeMap;
use std::fmt::Arguments;
use std::io::Write;
use std::path::Path;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use anyhow::{Context, Result};
use multigres_agent::facts::{self, Facts};
use multigres_agent::settings;
use rustix::time::{ClockId, clock_gettime};
use serde::de::DeserializeOwned;

use self::files::Files;
use crate::paths::CONFIGURATION;

pub fn write_line(output: &mut impl Write, line: Arguments<'_>) {
    let _ = output.write_all(format!("{line}\n").as_bytes());
}

/// The time since the machine has started, which all processes share and nobody sets.
pub fn uptime() -> Duration {
    clock_gettime(ClockId::Boottime).try_into().unwrap_or_default()
}

/// Seconds since 1970.
pub fn now() -> i64 {
    jiff::Timestamp::now().as_second()
}

pub fn pause(milliseconds: u64) {
    std::thread::sleep(Duration::from_millis(milliseconds));
}

pub fn pod_name() -> String {
    rustix::system::uname().nodename().to_string_lossy().into_owned()
}

/// The value of an environment variable, unless it is empty.
pub fn variable(name: &str) -> Option<String> {
    std::env::var(name).ok().filter(|value| !value.is_empty())
}

/// The settings of this container.
pub fn settings<T: DeserializeOwned>() -> Result<T> {
    let text = variable(settings::VARIABLE).unwrap_or_default();
    serde_json::from_str(&text).with_context(|| format!("cannot read the variable {}", settings::VARIABLE))
}

/// The facts about the shard, as the ConfigMap has them now.
pub fn facts() -> Result<Facts> {
    let file = CONFIGURATION.join(facts::FILE);
    serde_json::from_slice(&file.bytes()?).with_context(|| format!("cannot read {}", file.display()))
}

/// Works on four items at a time, and begins no further one after a failure. The results are in the order of the items.
pub fn in_parallel<T: Sync, R: Send>(items: &[T], work: impl Fn(&T) -> Result<R> + Sync) -> Result<Vec<R>> {
    let (next, results) = (AtomicUsize::new(0), std::sync::mpsc::channel());
    std::thread::scope(|scope| {
        for results in vec![results.0; 4] {
            let (next, work) = (&next, &work);
            scope.spawn(move || {
                while let at = next.fetch_add(1, Ordering::Relaxed)
                    && let Some(item) = items.get(at)
                {
                    let _ = results
                        .send((at, work(item).inspect_err(|_| next.store(items.len(), Ordering::Relaxed))));
                }
            });
        }
    });
    results.1.into_iter().collect::<BTreeMap<_, _>>().into_values().collect()
}

/// A checksum, as pgBackRest writes it.
pub fn sha1(bytes: &[u8]) -> String {
    hex::encode(<sha1::Sha1 as sha1::Digest>::digest(bytes))
}

/// True if the pod has an IPv6 address that others can reach.
pub fn has_ipv6() -> bool {
    Path::new("/proc/net/if_inet6").text().is_ok_and(|addresses| addresses.lines().any(is_routable))
}

/// True for a line of `if_inet6` whose address is neither link-local nor that of the loopback.
fn is_routable(line: &str) -> bool {
    let address = line.get(..32).and_then(|digits| u128::from_str_radix(digits, 16).ok());
    address.map(std::net::Ipv6Addr::from).is_some_and(|it| !it.is_loopback() && !it.is_unicast_link_local())
}

#[cfg(test)]
mod tests {
    #[test]
    fn pgbackrest_listens_on_ipv6_if_the_pod_has_such_an_address() {
        for (network, expected) in [("0000", false), ("fe80", false), ("fd00", true), ("2001", true)] {
            assert_eq!(super::is_routable(&format!("{network:0<31}1 02 40")), expected, "{network}");
        }
    }
}
