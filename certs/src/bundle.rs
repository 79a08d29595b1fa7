//! Certificates that API servers trust, as in a `caBundle`.

use std::collections::BTreeSet;
use std::time::{Duration, SystemTime};

use pem::{EncodeConfig, LineEnding, Pem};
use rustls_pki_types::CertificateDer;
use rustls_pki_types::pem::PemObject;

use crate::credentials::validity;
use crate::{BACKDATE, Error};

/// The certificate of an authority.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Anchor {
    der: Vec<u8>,
    not_before: SystemTime,
    not_after: SystemTime,
}

impl Anchor {
    /// Parses a certificate.
    pub fn from_der(der: &[u8]) -> Result<Self, Error> {
        let (not_before, not_after) = validity(der)?;
        Ok(Self { der: der.to_vec(), not_before, not_after })
    }

    /// The certificate as DER.
    pub fn der(&self) -> &[u8] {
        &self.der
    }

    /// End of the certificate's validity.
    pub fn not_after(&self) -> SystemTime {
        self.not_after
    }

    /// Time from the beginning of its validity to the end.
    pub(crate) fn lifetime(&self) -> Duration {
        self.not_after.duration_since(self.not_before).unwrap_or_default()
    }

    /// True if the certificate is valid at this time.
    pub fn is_valid(&self, now: SystemTime) -> bool {
        self.not_before <= now && now < self.not_after
    }

    /// True if the certificate was created hours ago, even if a clock is wrong by up to [`BACKDATE`].
    pub(crate) fn is_old(&self, now: SystemTime) -> bool {
        self.not_before + BACKDATE * 4 <= now
    }

    /// True if the certificate has expired, even for a clock that is behind by up to [`BACKDATE`].
    fn is_over(&self, now: SystemTime) -> bool {
        self.not_after + BACKDATE <= now
    }
}

/// A set of certificates that API servers trust.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Bundle(BTreeSet<Anchor>);

impl Bundle {
    /// Parses PEM text. Ignores unreadable certificates, like API servers do.
    pub fn from_pem(text: &[u8]) -> Self {
        let certificates = CertificateDer::pem_slice_iter(text).filter_map(Result::ok);
        certificates.filter_map(|certificate| Anchor::from_der(&certificate).ok()).collect()
    }

    /// The certificates as PEM text, in an order that depends only on their content.
    pub fn to_pem(&self) -> String {
        let blocks: Vec<Pem> =
            self.0.iter().map(|anchor| Pem::new("CERTIFICATE", anchor.der.clone())).collect();
        pem::encode_many_config(&blocks, EncodeConfig::new().set_line_ending(LineEnding::LF))
    }

    /// The certificates.
    pub fn iter(&self) -> impl Iterator<Item = &Anchor> {
        self.0.iter()
    }

    /// True if there is no certificate.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// True if the certificate is in the bundle.
    pub(crate) fn contains(&self, anchor: &Anchor) -> bool {
        self.0.contains(anchor)
    }

    /// True if this bundle has all certificates of the other one.
    pub fn covers(&self, other: &Self) -> bool {
        other.0.is_subset(&self.0)
    }

    /// The certificates of both bundles.
    #[must_use]
    pub fn union(&self, other: &Self) -> Self {
        self.0.union(&other.0).cloned().collect()
    }

    /// Adds the wanted certificates and removes expired ones. None if nothing changes.
    pub fn amended(&self, wanted: &Self, now: SystemTime) -> Option<Self> {
        let amended: Self = self.union(wanted).0.into_iter().filter(|anchor| !anchor.is_over(now)).collect();
        (amended != *self).then_some(amended)
    }
}

impl FromIterator<Anchor> for Bundle {
    fn from_iter<I: IntoIterator<Item = Anchor>>(anchors: I) -> Self {
        Self(anchors.into_iter().collect())
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::{Authority, LEAF_LIFETIME};

    #[test]
    fn invalid_certificates_in_a_bundle_are_ignored() {
        let now = SystemTime::UNIX_EPOCH + Duration::from_hours(500_000);
        let authority = Authority::generate(now, LEAF_LIFETIME).unwrap();
        let bundle: Bundle = [authority.anchor().clone()].into_iter().collect();
        let pem = bundle.to_pem();
        assert_eq!(Bundle::from_pem(pem.as_bytes()), bundle);
        assert_eq!(pem, authority.credentials().certificate_pem());
        for text in ["", "junk", "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n"] {
            assert!(Bundle::from_pem(text.as_bytes()).is_empty(), "{text}");
            assert_eq!(Bundle::from_pem(format!("{text}\n{pem}").as_bytes()), bundle, "{text}");
        }
        let expired = now + Duration::from_hours(91 * 24);
        assert_eq!(bundle.amended(&Bundle::default(), expired), Some(Bundle::default()));
    }
}
