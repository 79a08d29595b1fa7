//! Certificates of peers that trust only each other, and their authority.
//!
//! The peers mount the keys that they need as files. Some detect a change of the files after some minutes, others
//! read them only when they start. So an authority is trusted by all of them before it signs, and stays trusted
//! until it expires.

use std::collections::BTreeMap;
use std::time::SystemTime;

use x509_parser::certificate::X509Certificate;
use x509_parser::extensions::{GeneralName, ParsedExtension};

use crate::{Anchor, Bundle, Credentials, Error, Keyring, Timing};

/// Data of a Secret.
pub type SecretData = BTreeMap<String, Vec<u8>>;

/// Key with the certificates that the peers trust.
const TRUSTED: &str = "ca.crt";

/// Programs that share a certificate.
#[derive(Clone, Debug)]
pub struct Peers {
    /// Common name of the certificate.
    pub name: &'static str,
    /// Name of its keys in the Secret: `<file>.crt` and `<file>.key`.
    pub file: &'static str,
    /// DNS names of the peers. The first label may be a wildcard.
    pub dns_names: Vec<String>,
    /// Lifetimes.
    pub timing: Timing,
}

/// Data of the two Secrets of peers that must not see the private key of their authority.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PeerSecrets {
    /// The authorities. No peer mounts this Secret.
    pub authority: SecretData,
    /// The certificate that the peers share, and the certificates of the authorities.
    pub shared: SecretData,
}

impl Peers {
    /// The keys of the Secret that the peers mount as files. All other keys belong to the authority.
    pub fn files(&self) -> [String; 3] {
        [TRUSTED.to_owned(), format!("{}.crt", self.file), format!("{}.key", self.file)]
    }

    /// Renews the data of a single Secret, for peers that detect changes themselves. None if nothing changes.
    pub fn renew(&self, stored: &SecretData, now: SystemTime) -> Result<Option<SecretData>, Error> {
        let both = PeerSecrets { authority: stored.clone(), shared: stored.clone() };
        let PeerSecrets { authority: mut fields, shared } = self.renew_for(&both, None, now)?;
        fields.extend(shared);
        Ok((fields != *stored).then_some(fields))
    }

    /// Renews the data of two Secrets. `all_started` is true if every peer has started with the current content of
    /// the shared one. Until then, no other authority signs.
    pub fn renew_apart(
        &self,
        stored: &PeerSecrets,
        all_started: bool,
        now: SystemTime,
    ) -> Result<PeerSecrets, Error> {
        let trusted = if all_started { trusted(&stored.shared) } else { Bundle::default() };
        self.renew_for(stored, Some(&trusted), now)
    }

    /// Renews the data of two Secrets. Only the authorities in `trusted_by_all` may sign. With None, any authority
    /// may.
    fn renew_for(
        &self,
        stored: &PeerSecrets,
        trusted_by_all: Option<&Bundle>,
        now: SystemTime,
    ) -> Result<PeerSecrets, Error> {
        let is_trusted = |anchor: &Anchor| trusted_by_all.is_none_or(|trusted| trusted.contains(anchor));
        let keyring = match Keyring::from_fields(&stored.authority) {
            Ok(keyring) => self.rotate(&keyring, is_trusted, now)?.unwrap_or(keyring),
            // The earlier authorities stay trusted, because the peers still present a certificate of the lost one.
            Err(_) => Keyring::generate(now, &self.timing)?.after(&trusted(&stored.shared), now),
        };
        let may_sign = is_trusted(keyring.current().anchor());
        let presented = self.presented(&stored.shared);
        let leaf = match presented.filter(|leaf| self.may_stay(leaf, &keyring, may_sign, now)) {
            Some(leaf) => leaf,
            None => keyring.current().issue_for_peers(self.name, &self.dns_names, now, self.timing.leaf)?,
        };
        let authorities = keyring.to_fields().into_iter();
        let authorities =
            authorities.filter_map(|(name, value)| Some((name.to_owned(), value?.into_bytes())));
        let values =
            [keyring.anchors().to_pem(), leaf.certificate_pem().to_owned(), leaf.key_pem().to_owned()];
        let shared = self.files().into_iter().zip(values.map(String::into_bytes));
        Ok(PeerSecrets { authority: authorities.collect(), shared: shared.collect() })
    }

    /// Time at which the stored certificate expires. None if the certificate is missing or unreadable.
    pub fn expiry(&self, stored: &SecretData) -> Option<SystemTime> {
        Some(self.presented(stored)?.not_after())
    }

    /// Adds the next authority, or makes it the current one. None if nothing changes.
    fn rotate(
        &self,
        keyring: &Keyring,
        is_trusted: impl Fn(&Anchor) -> bool,
        now: SystemTime,
    ) -> Result<Option<Keyring>, Error> {
        let current = keyring.current().anchor();
        let next = keyring.next().filter(|next| next.is_valid(now));
        // If the current one is not valid yet, a clock is wrong, and there is nothing to do but wait.
        if current.not_after() <= now || next.is_some_and(|next| next.is_old(now) && is_trusted(next)) {
            return keyring.promote(now, &self.timing).map(Some);
        }
        let left = current.not_after().duration_since(now).unwrap_or_default();
        // A longer lifetime of new authorities is no reason to replace one early.
        if next.is_none() && left < self.timing.authority.min(current.lifetime()) / 3 {
            return keyring.stage(now, &self.timing).map(Some);
        }
        Ok(None)
    }

    fn presented(&self, stored: &SecretData) -> Option<Credentials> {
        let [_, certificate, key] = self.files();
        let text = |name: &String| String::from_utf8(stored.get(name)?.clone()).ok();
        Credentials::from_pem(text(&certificate)?, text(&key)?).ok()
    }

    /// True if the certificate has the right names, and is valid for long enough.
    ///
    /// A certificate of an earlier authority stays as long as the current authority may not sign. If a certificate
    /// is not valid yet, a clock is wrong, perhaps that of this process. Then only the authority that issued the
    /// certificate replaces it, because the peers may not know any other.
    fn may_stay(&self, leaf: &Credentials, keyring: &Keyring, may_sign: bool, now: SystemTime) -> bool {
        let authority = keyring.current().anchor();
        let is_own = is_signed(leaf, authority);
        let is_new_enough = if is_own {
            // If the certificate expires together with its authority, a new one would expire at the same time.
            leaf.remaining(now) >= self.timing.leaf / 3 * 2 || leaf.not_after() >= authority.not_after()
        } else {
            !may_sign && keyring.anchors().iter().any(|earlier| is_signed(leaf, earlier))
        };
        let is_valid =
            if is_own && authority.is_valid(now) { leaf.is_valid(now) } else { now < leaf.not_after() };
        let names = |leaf: &X509Certificate<'_>| dns_names(leaf) == self.dns_names;
        is_new_enough && is_valid && parse(leaf.certificate(), names).unwrap_or_default()
    }
}

/// The certificates of authorities in the Secret that peers share.
fn trusted(shared: &SecretData) -> Bundle {
    shared.get(TRUSTED).map_or_default(|pem| Bundle::from_pem(pem))
}

/// True if a certificate names this authority as its issuer.
fn is_signed(leaf: &Credentials, authority: &Anchor) -> bool {
    let key = |der, of_signer| parse(der, |certificate| key_identifier(certificate, of_signer)).flatten();
    let signer = key(leaf.certificate(), true);
    signer.is_some() && signer == key(authority.der(), false)
}

/// Reads something from a certificate in DER format. None if it is malformed.
fn parse<T>(der: &[u8], read: impl FnOnce(&X509Certificate<'_>) -> T) -> Option<T> {
    x509_parser::parse_x509_certificate(der).ok().map(|(_, certificate)| read(&certificate))
}

/// Identifier of a certificate's key, or of its issuer's key.
fn key_identifier(certificate: &X509Certificate<'_>, of_signer: bool) -> Option<Vec<u8>> {
    certificate.extensions().iter().find_map(|extension| match extension.parsed_extension() {
        ParsedExtension::AuthorityKeyIdentifier(signer) if of_signer => {
            signer.key_identifier.as_ref().map(|identifier| identifier.0.to_vec())
        }
        ParsedExtension::SubjectKeyIdentifier(own) if !of_signer => Some(own.0.to_vec()),
        _ => None,
    })
}

fn dns_names(certificate: &X509Certificate<'_>) -> Vec<String> {
    let names = certificate.subject_alternative_name().ok().flatten();
    let names = names.iter().flat_map(|names| &names.value.general_names);
    let dns = names.filter_map(|name| match name {
        GeneralName::DNSName(name) => Some((*name).to_owned()),
        _ => None,
    });
    dns.collect()
}
