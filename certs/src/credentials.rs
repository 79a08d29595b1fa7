//! A certificate with its private key.

use std::fmt;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use rustls::sign::CertifiedKey;
use rustls_pki_types::pem::PemObject;
use rustls_pki_types::{CertificateDer, PrivateKeyDer};

use crate::Error;

/// A certificate and its private key, in the format of a `kubernetes.io/tls` Secret.
///
/// Both are checked when they are read. So an invalid Secret is reported as such, and does not cause every TLS
/// handshake to fail.
#[derive(Clone)]
pub struct Credentials {
    certificate: String,
    key: String,
    certified: Arc<CertifiedKey>,
    not_before: SystemTime,
    not_after: SystemTime,
}

impl Credentials {
    /// Parses a PEM certificate, optionally with intermediates, and its PEM private key.
    pub fn from_pem(certificate: impl Into<String>, key: impl Into<String>) -> Result<Self, Error> {
        let (certificate, key) = (certificate.into(), key.into());
        let chain = CertificateDer::pem_slice_iter(certificate.as_bytes()).collect::<Result<Vec<_>, _>>()?;
        let (not_before, not_after) = validity(chain.first().ok_or(Error::NoCertificate)?)?;
        let private = PrivateKeyDer::from_pem_slice(key.as_bytes())?;
        let certified = CertifiedKey::from_der(chain, private, &crate::crypto_provider())?;
        Ok(Self { certificate, key, certified: Arc::new(certified), not_before, not_after })
    }

    /// The certificate as PEM: `tls.crt`.
    pub fn certificate_pem(&self) -> &str {
        &self.certificate
    }

    /// The private key as PEM: `tls.key`. A secret.
    pub fn key_pem(&self) -> &str {
        &self.key
    }

    /// The certificate and its intermediates as DER; never empty.
    pub fn certificates(&self) -> &[CertificateDer<'static>] {
        &self.certified.cert
    }

    /// End of the certificate's validity.
    pub fn not_after(&self) -> SystemTime {
        self.not_after
    }

    /// Time for which the certificate is valid in total.
    pub fn lifetime(&self) -> Duration {
        self.not_after.duration_since(self.not_before).unwrap_or_default()
    }

    /// The certificate itself in DER format.
    pub(crate) fn certificate(&self) -> &[u8] {
        self.certified.cert.first().map_or_default(AsRef::as_ref)
    }

    /// True if the certificate is valid at this time.
    pub fn is_valid(&self, now: SystemTime) -> bool {
        self.not_before <= now && now < self.not_after
    }

    /// Time until the certificate expires.
    pub fn remaining(&self, now: SystemTime) -> Duration {
        self.not_after.duration_since(now).unwrap_or_default()
    }

    /// The certificate and key in the format of rustls.
    pub(crate) fn certified(&self) -> Arc<CertifiedKey> {
        Arc::clone(&self.certified)
    }
}

/// Start and end of a certificate's validity.
pub(crate) fn validity(certificate: &[u8]) -> Result<(SystemTime, SystemTime), Error> {
    let (_, certificate) = x509_parser::parse_x509_certificate(certificate)?;
    let validity = certificate.validity();
    Ok((validity.not_before.to_datetime().into(), validity.not_after.to_datetime().into()))
}

impl fmt::Debug for Credentials {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Credentials")
            .field("certificate", &self.certificate)
            .field("not_after", &self.not_after)
            .finish_non_exhaustive()
    }
}
