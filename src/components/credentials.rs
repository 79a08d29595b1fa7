//! Credentials for servers that require certificates.

use std::fmt;

use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1::Secret;

use super::Error;

/// The client certificate and the authority of the server, in PEM format.
///
/// Multigres' components use TLS for etcd only if they have a client certificate, even if an authority is configured.
/// The operator does the same, so that it cannot use a topology that they cannot reach.
#[derive(Clone, PartialEq, Eq)]
pub struct ClientCredentials {
    /// Authority of the server's certificate. If absent, the authorities of the system.
    pub authority: Option<Vec<u8>>,
    /// Certificate of the client.
    pub certificate: Vec<u8>,
    /// Its private key.
    pub key: Vec<u8>,
}

impl ClientCredentials {
    /// Reads the credentials from one Secret or from two.
    pub fn new(authority: Option<&Secret>, client: &Secret) -> Result<Self, Error> {
        Ok(Self {
            authority: authority.map(|secret| value(secret, "ca.crt")).transpose()?,
            certificate: value(client, "tls.crt")?,
            key: value(client, "tls.key")?,
        })
    }
}

/// Credentials for the components of a cluster, which all present the same certificate.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ComponentTls {
    /// The credentials.
    pub credentials: ClientCredentials,
    /// The name that the certificate of every component has.
    pub server_name: String,
}

fn value(secret: &Secret, key: &str) -> Result<Vec<u8>, Error> {
    let value = secret.data.as_ref().and_then(|data| data.get(key));
    value.map(|ByteString(value)| value.clone()).ok_or_else(|| Error::Invalid {
        what: format!("Secret {}", secret.metadata.name.as_deref().unwrap_or_default()),
        why: format!("it has no key {key}"),
    })
}

impl fmt::Debug for ClientCredentials {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Credentials").finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn secret(keys: &[&str]) -> Secret {
        let data = keys.iter().map(|key| ((*key).to_owned(), ByteString(key.as_bytes().to_vec())));
        let mut secret = Secret { data: Some(data.collect()), ..Secret::default() };
        secret.metadata.name = Some("s".to_owned());
        secret
    }

    #[test]
    fn missing_keys_of_a_secret_are_named() {
        let (authority, client) = (secret(&["ca.crt"]), secret(&["tls.crt", "tls.key"]));
        let found = ClientCredentials::new(Some(&authority), &client).unwrap();
        assert_eq!(found.authority.as_deref(), Some(&b"ca.crt"[..]));
        assert_eq!((&found.certificate[..], &found.key[..]), (&b"tls.crt"[..], &b"tls.key"[..]));
        assert_eq!(ClientCredentials::new(None, &client).unwrap().authority, None);
        for (authority, client, problem) in [
            (Some(secret(&[])), client.clone(), "Secret s: it has no key ca.crt"),
            (None, secret(&["tls.crt"]), "Secret s: it has no key tls.key"),
            (None, secret(&["tls.key"]), "Secret s: it has no key tls.crt"),
        ] {
            assert_eq!(ClientCredentials::new(authority.as_ref(), &client).unwrap_err().to_string(), problem);
        }
    }

    #[test]
    fn a_private_key_is_not_printed() {
        let credentials = ClientCredentials::new(None, &secret(&["tls.crt", "tls.key"])).unwrap();
        assert_eq!(format!("{credentials:?}"), "Credentials { .. }");
    }
}
