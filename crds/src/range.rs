//! Address ranges, such as `10.0.0.0/8`.

use std::fmt;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

/// Annotation of a Service with the ranges of its load balancer, separated by commas.
pub const ANNOTATION: &str = "service.beta.kubernetes.io/load-balancer-source-ranges";

/// An address range: its first address, and the length of the prefix.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Range {
    first: IpAddr,
    bits: u32,
}

impl Range {
    /// Parses a range as Kubernetes does before 1.36: `10.1.2.3/8`, `10.0.0.0/08` and `::ffff:10.0.0.0/104` all mean
    /// `10.0.0.0/8`. An error says what is wrong and what to do.
    pub fn parse(text: &str) -> Result<Self, &'static str> {
        let Some((address, bits)) = split(text) else {
            return Err(if text.split(['.', '/']).any(has_leading_zero) {
                "has a number with a leading zero, which some programs read as octal; remove the zero"
            } else {
                "is not a CIDR range; use for example \"10.0.0.0/8\""
            });
        };
        let first = first(address, bits).to_canonical();
        Ok(Self { first, bits: bits - (bits_of(address) - bits_of(first)) })
    }

    /// The range that a text means, if Kubernetes refuses that text from 1.36 on. Spaces around it are ignored.
    pub fn corrected(text: &str) -> Option<Self> {
        let text = text.trim();
        let (range, (address, _)) = (Self::parse(text).ok()?, split(text)?);
        (address != range.first || text.rsplit('/').next().is_some_and(has_leading_zero)).then_some(range)
    }

    /// True if another range is a proper part of this one.
    pub fn has_within(&self, part: &Self) -> bool {
        part.bits > self.bits && first(part.first, self.bits) == self.first
    }
}

impl fmt::Display for Range {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.first, self.bits)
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

fn has_leading_zero(number: &str) -> bool {
    number.len() > 1 && number.starts_with('0') && number.bytes().all(|c| c.is_ascii_digit())
}

#[cfg(test)]
mod tests {
    use super::Range;

    #[test]
    fn only_ambiguous_ranges_are_corrected() {
        for (text, expected) in [
            ("10.0.0.0/8", None),
            ("10.1.2.3/32", None),
            ("0.0.0.0/0", None),
            ("::/0", None),
            ("2001:0db8:0::/32", None),
            ("2001:db8::1/128", None),
            ("10.1.2.3/8", Some("10.0.0.0/8")),
            ("1.2.3.4/0", Some("0.0.0.0/0")),
            ("2001:db8::1/32", Some("2001:db8::/32")),
            ("::ffff:1.2.3.4/104", Some("1.0.0.0/8")),
            ("::ffff:0:0/96", Some("0.0.0.0/0")),
            ("::ffff:1.2.3.4/95", Some("::fffe:0:0/95")),
            ("10.0.0.0/08", Some("10.0.0.0/8")),
        ] {
            assert!(Range::parse(text).is_ok(), "{text}");
            assert_eq!(Range::corrected(text).map(|range| range.to_string()).as_deref(), expected, "{text}");
        }
    }

    #[test]
    fn invalid_ranges_are_rejected() {
        for (text, problem) in [
            ("010.0.0.0/8", "has a number with a leading zero"),
            ("10.0.0.0/+8", "is not a CIDR range"),
            ("10.0.0.0/33", "is not a CIDR range"),
            ("10.0.0.0", "is not a CIDR range"),
        ] {
            assert!(Range::parse(text).unwrap_err().starts_with(problem), "{text}");
            assert_eq!(Range::corrected(text), None);
        }
    }
}
