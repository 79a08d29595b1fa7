//! Checks address ranges, such as `10.0.0.0/8`.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use super::refuse;
use crate::document::path::Path;
use crate::engine::findings::Reporter;

/// An address range: its first address, and the length of the prefix.
pub(super) struct Range {
    first: IpAddr,
    bits: u32,
}

impl Range {
    /// Parses a range. Refuses ambiguous ones, which Kubernetes accepts only before 1.36. An error says what is wrong
    /// and what to do.
    pub fn parse(text: &str) -> Result<Self, String> {
        if has_leading_zero(text) {
            let problem =
                "has a number with a leading zero, which some programs read as octal; remove the zero";
            return Err(problem.to_owned());
        }
        let (address, bits) = split(text).ok_or("is not a CIDR range; use for example \"10.0.0.0/8\"")?;
        if matches!(address, IpAddr::V6(address) if address.to_ipv4_mapped().is_some()) {
            return Err("has an IPv4 address in IPv6 form; use for example \"10.0.0.0/8\"".to_owned());
        }
        let first = first(address, bits);
        if first != address {
            let all = bits_of(address);
            return Err(format!("has host bits set; use {first}/{bits} or {address}/{all}"));
        }
        Ok(Self { first, bits })
    }

    /// True if another range is a proper part of this one.
    pub fn has_within(&self, part: &Self) -> bool {
        part.bits > self.bits && first(part.first, self.bits) == self.first
    }
}

/// Splits a range into an address and the length of the prefix.
fn split(range: &str) -> Option<(IpAddr, u32)> {
    let (address, bits) = range.split_once('/')?;
    let address: IpAddr = address.parse().ok()?;
    // Rust's parser would accept a sign.
    let bits = Some(bits).filter(|bits| bits.bytes().all(|c| c.is_ascii_digit()))?;
    Some((address, bits.parse().ok().filter(|bits| *bits <= bits_of(address))?))
}

/// Length of an address.
fn bits_of(address: IpAddr) -> u32 {
    if address.is_ipv4() { Ipv4Addr::BITS } else { Ipv6Addr::BITS }
}

/// The first address with the same prefix.
fn first(address: IpAddr, bits: u32) -> IpAddr {
    match address {
        IpAddr::V4(address) => {
            let mask = u32::MAX.checked_shl(Ipv4Addr::BITS - bits).unwrap_or(0);
            Ipv4Addr::from_bits(address.to_bits() & mask).into()
        }
        IpAddr::V6(address) => {
            let mask = u128::MAX.checked_shl(Ipv6Addr::BITS - bits).unwrap_or(0);
            Ipv6Addr::from_bits(address.to_bits() & mask).into()
        }
    }
}

/// Parses a range. Reports an error if it is invalid.
pub(super) fn range(path: &Path<'_>, text: &str, report: &mut Reporter<'_>) -> Option<Range> {
    match Range::parse(text) {
        Ok(range) => Some(range),
        Err(problem) => {
            refuse(path, text, &problem, report);
            None
        }
    }
}

fn has_leading_zero(range: &str) -> bool {
    range
        .split(['.', '/'])
        .any(|part| part.len() > 1 && part.starts_with('0') && part.bytes().all(|c| c.is_ascii_digit()))
}

/// Checks the ranges of a load balancer, which may be surrounded by spaces.
pub(super) fn check(path: &Path<'_>, ranges: &[String], report: &mut Reporter<'_>) {
    for (index, text) in ranges.iter().enumerate() {
        range(&path.item(index, text), text.trim(), report);
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::Range;
    use crate::engine::testing::create;
    use crate::testing::edit;

    #[test]
    fn ambiguous_ip_ranges_are_rejected() {
        for (text, problem) in [
            ("10.0.0.0/8", None),
            ("10.1.2.3/32", None),
            ("0.0.0.0/0", None),
            ("::/0", None),
            ("2001:0db8:0::/32", None),
            ("2001:db8::1/128", None),
            ("10.1.2.3/8", Some("has host bits set; use 10.0.0.0/8 or 10.1.2.3/32")),
            ("1.2.3.4/0", Some("has host bits set; use 0.0.0.0/0 or 1.2.3.4/32")),
            ("2001:db8::1/32", Some("has host bits set; use 2001:db8::/32 or 2001:db8::1/128")),
            ("::ffff:1.2.3.4/104", Some("has an IPv4 address in IPv6 form")),
            ("::ffff:0:0/96", Some("has an IPv4 address in IPv6 form")),
            ("10.0.0.0/08", Some("has a number with a leading zero")),
            ("010.0.0.0/8", Some("has a number with a leading zero")),
            ("10.0.0.0/+8", Some("is not a CIDR range")),
            ("10.0.0.0/33", Some("is not a CIDR range")),
            ("10.0.0.0", Some("is not a CIDR range")),
        ] {
            let found = Range::parse(text).err();
            let is_expected = match (&found, problem) {
                (Some(found), Some(problem)) => found.starts_with(problem),
                (found, problem) => found.is_none() && problem.is_none(),
            };
            assert!(is_expected, "{text}: {found:?}");
        }
    }

    #[test]
    fn load_balancer_source_ranges_are_checked() {
        let path = "spec.cells.templates[0].spec.multiGateway.service.loadBalancerSourceRanges";
        let ranges = |ranges: Value| {
            let service = json!({"service": {"loadBalancerSourceRanges": ranges}});
            vec![edit("/spec/cells/templates/0", "/spec", json!({"multiGateway": service}))]
        };
        let wrong = |index: usize| format!("Invalid {path}[{index}]");
        create(
            "C23",
            &[
                (ranges(json!(["10.0.0.0/8", " 2001:db8::/32 "])), &[]),
                (ranges(json!(["10.0.0.0/8", "10.0.0.1", "::/129"])), &[&wrong(1), &wrong(2)]),
                (ranges(json!(["010.0.0.0/8", "10.0.0.0/8", " 10.1.2.3/8"])), &[&wrong(0), &wrong(2)]),
            ],
        );
    }
}
