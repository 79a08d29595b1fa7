//! The certificate authority of the operator.

use std::time::{Duration, SystemTime};

use rcgen::{
    BasicConstraints, Certificate, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair,
    KeyUsagePurpose, SanType,
};
use rustls_pki_types::ServerName;

use crate::{Anchor, BACKDATE, Credentials, Error};

const AUTHORITY_NAME: &str = "multigres-operator-ca";
const LEAF_NAME: &str = "multigres-operator";

/// A certificate authority that signs the serving certificates of one installation.
#[derive(Debug)]
pub struct Authority {
    credentials: Credentials,
    anchor: Anchor,
    issuer: Issuer<'static, KeyPair>,
}

impl Authority {
    /// Creates an authority with a new key.
    pub fn generate(now: SystemTime, lifetime: Duration) -> Result<Self, Error> {
        let mut params = params(AUTHORITY_NAME, now, now + lifetime);
        // The authority may sign certificates, but not another authority.
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign];
        let key = KeyPair::generate()?;
        let credentials = credentials(&params.self_signed(&key)?, &key)?;
        let anchor = Anchor::from_der(credentials.certificate())?;
        Ok(Self { credentials, anchor, issuer: Issuer::new(params, key) })
    }

    /// Loads an existing authority. Fails if its certificate may not sign others.
    pub fn from_credentials(credentials: Credentials) -> Result<Self, Error> {
        let key = KeyPair::from_pem(credentials.key_pem())?;
        let issuer = Issuer::from_ca_cert_pem(credentials.certificate_pem(), key)?;
        if !issuer.key_usages().contains(&KeyUsagePurpose::KeyCertSign) {
            return Err(Error::NotAnAuthority);
        }
        let anchor = Anchor::from_der(credentials.certificate())?;
        Ok(Self { credentials, anchor, issuer })
    }

    /// The authority's certificate and key. The certificate belongs in the `caBundle`.
    pub fn credentials(&self) -> &Credentials {
        &self.credentials
    }

    /// The authority's certificate.
    pub fn anchor(&self) -> &Anchor {
        &self.anchor
    }

    /// Issues a serving certificate with a new key. It has this lifetime, or a shorter one if the authority expires earlier.
    pub fn issue(
        &self,
        names: &[ServerName<'_>],
        now: SystemTime,
        lifetime: Duration,
    ) -> Result<Credentials, Error> {
        let names = names.iter().map(alternative_name).collect::<Result<_, _>>()?;
        self.sign(LEAF_NAME, names, vec![ExtendedKeyUsagePurpose::ServerAuth], now, lifetime)
    }

    /// Issues a certificate that peers use as both servers and clients. A DNS name may begin with a wildcard.
    pub fn issue_for_peers(
        &self,
        common_name: &str,
        dns_names: &[String],
        now: SystemTime,
        lifetime: Duration,
    ) -> Result<Credentials, Error> {
        let name = |name: &String| Ok::<_, rcgen::Error>(SanType::DnsName(name.as_str().try_into()?));
        let names = dns_names.iter().map(name).collect::<Result<_, _>>()?;
        let purposes = vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
        self.sign(common_name, names, purposes, now, lifetime)
    }

    fn sign(
        &self,
        common_name: &str,
        names: Vec<SanType>,
        purposes: Vec<ExtendedKeyUsagePurpose>,
        now: SystemTime,
        lifetime: Duration,
    ) -> Result<Credentials, Error> {
        if names.is_empty() {
            return Err(Error::NoNames);
        }
        // A certificate cannot be valid longer than its authority.
        let not_after = (now + lifetime).min(self.credentials.not_after());
        let mut params = params(common_name, now, not_after);
        params.is_ca = IsCa::ExplicitNoCa;
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.extended_key_usages = purposes;
        // Distinguishes two authorities with the same name while both are trusted.
        params.use_authority_key_identifier_extension = true;
        params.subject_alt_names = names;
        let key = KeyPair::generate()?;
        credentials(&params.signed_by(&key, &self.issuer)?, &key)
    }
}

fn credentials(certificate: &Certificate, key: &KeyPair) -> Result<Credentials, Error> {
    Credentials::from_pem(certificate.pem(), key.serialize_pem())
}

fn params(name: &str, now: SystemTime, not_after: SystemTime) -> CertificateParams {
    let mut params = CertificateParams::default();
    params.not_before = (now - BACKDATE).into();
    params.not_after = not_after.into();
    params.distinguished_name.push(DnType::CommonName, name);
    params
}

fn alternative_name(name: &ServerName<'_>) -> Result<SanType, rcgen::Error> {
    match name {
        ServerName::IpAddress(address) => Ok(SanType::IpAddress((*address).into())),
        name => Ok(SanType::DnsName(name.to_str().as_ref().try_into()?)),
    }
}
