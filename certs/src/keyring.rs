//! The authorities of an installation, as stored in a Secret.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::SystemTime;

use crate::{Anchor, Authority, Bundle, Credentials, Error, Timing};

/// Keys in the Secret.
const CURRENT: [&str; 2] = ["tls.crt", "tls.key"];
const NEXT: [&str; 2] = ["next.crt", "next.key"];
const PREVIOUS: &str = "previous.crt";

/// The current, the next and the previous authorities.
#[derive(Clone, Debug)]
pub struct Keyring {
    current: Arc<Authority>,
    next: Option<Arc<Authority>>,
    previous: Bundle,
}

impl Keyring {
    /// Creates a keyring with a new authority.
    pub fn generate(now: SystemTime, timing: &Timing) -> Result<Self, Error> {
        let current = Arc::new(Authority::generate(now, timing.authority)?);
        Ok(Self { current, next: None, previous: Bundle::default() })
    }

    /// Adds earlier authorities, which stay trusted until they expire.
    #[must_use]
    pub(crate) fn after(self, earlier: &Bundle, now: SystemTime) -> Self {
        let earlier = self.previous.union(earlier);
        Self { previous: Bundle::default().amended(&earlier, now).unwrap_or_default(), ..self }
    }

    /// Adds a next authority, which will sign once API servers trust it.
    pub fn stage(&self, now: SystemTime, timing: &Timing) -> Result<Self, Error> {
        let next = Arc::new(Authority::generate(now, timing.authority)?);
        Ok(Self { next: Some(next), ..self.clone() })
    }

    /// Makes the next authority the current one. Without a next one, creates a new authority.
    pub fn promote(&self, now: SystemTime, timing: &Timing) -> Result<Self, Error> {
        let current = match &self.next {
            Some(next) if next.anchor().is_valid(now) => Arc::clone(next),
            _ => Arc::new(Authority::generate(now, timing.authority)?),
        };
        let before = [self.current.anchor().clone()].into_iter().collect();
        Ok(Self { current, next: None, previous: self.previous.clone() }.after(&before, now))
    }

    /// Reads a keyring from the data of a Secret. Fails only if the current authority cannot be read. An unreadable
    /// next authority is ignored, because it has not signed anything yet.
    pub fn from_fields(fields: &BTreeMap<String, Vec<u8>>) -> Result<Self, Error> {
        let current = Arc::new(authority(fields, CURRENT)?);
        let next = authority(fields, NEXT).ok().map(Arc::new);
        let previous = fields.get(PREVIOUS).map_or_default(|pem| Bundle::from_pem(pem));
        Ok(Self { current, next, previous })
    }

    /// The data of the Secret. `None` removes a key.
    pub fn to_fields(&self) -> BTreeMap<&'static str, Option<String>> {
        let pem = |authority: &Authority| {
            let credentials = authority.credentials();
            [credentials.certificate_pem().to_owned(), credentials.key_pem().to_owned()]
        };
        let next = self.next.as_deref().map(pem).map_or([None, None], |pem| pem.map(Some));
        let previous = (!self.previous.is_empty()).then(|| self.previous.to_pem());
        let current = pem(&self.current).map(Some);
        CURRENT
            .into_iter()
            .zip(current)
            .chain(NEXT.into_iter().zip(next))
            .chain([(PREVIOUS, previous)])
            .collect()
    }

    /// The current authority, which signs.
    pub fn current(&self) -> &Authority {
        &self.current
    }

    /// The certificate of the next authority.
    pub fn next(&self) -> Option<&Anchor> {
        self.next.as_deref().map(Authority::anchor)
    }

    /// All certificates that API servers must trust.
    pub fn anchors(&self) -> Bundle {
        let own = [Some(self.current.anchor()), self.next()].into_iter().flatten().cloned();
        self.previous.union(&own.collect())
    }
}

impl PartialEq for Keyring {
    fn eq(&self, other: &Self) -> bool {
        self.to_fields() == other.to_fields()
    }
}

fn authority(
    fields: &BTreeMap<String, Vec<u8>>,
    [certificate, key]: [&'static str; 2],
) -> Result<Authority, Error> {
    let text = |name: &'static str| {
        let value = fields.get(name).ok_or(Error::NoField(name))?;
        String::from_utf8(value.clone()).map_err(|_| Error::NotText(name))
    };
    let credentials = Credentials::from_pem(text(certificate)?, text(key)?)?;
    Authority::from_credentials(credentials)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn errors_name_the_invalid_key_of_the_secret() {
        let (now, timing) = (SystemTime::UNIX_EPOCH + Duration::from_hours(500_000), Timing::default());
        let keyring = Keyring::generate(now, &timing).unwrap().stage(now, &timing).unwrap();
        let fields: BTreeMap<String, Vec<u8>> = keyring
            .to_fields()
            .into_iter()
            .filter_map(|(name, value)| Some((name.to_owned(), value?.into_bytes())))
            .collect();
        assert_eq!(Keyring::from_fields(&fields).unwrap(), keyring);
        let with = |name: &str, value: Option<&[u8]>| {
            let mut fields = fields.clone();
            fields.remove(name);
            fields.extend(value.map(|value| (name.to_owned(), value.to_vec())));
            Keyring::from_fields(&fields)
        };
        for (name, value, expected) in [
            ("tls.crt", None, "key \"tls.crt\" is missing"),
            ("tls.key", None, "key \"tls.key\" is missing"),
            ("tls.crt", Some(&b"\xff"[..]), "the value of key \"tls.crt\" is not text"),
            ("tls.crt", Some(b""), "the PEM text contains no certificate"),
            ("tls.key", Some(b"junk"), "reading PEM: "),
        ] {
            let error = with(name, value).unwrap_err().to_string();
            assert!(error.starts_with(expected), "{name}: {error}");
        }
        // An unreadable next authority is ignored, because it has signed nothing yet.
        assert!(with("next.key", Some(b"junk")).unwrap().next().is_none());
        assert!(with("next.crt", None).unwrap().next().is_none());
    }
}
