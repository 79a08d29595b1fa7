//! Compares passwords with the verifiers that PostgreSQL stores (RFC 5803), and computes digests of Secrets.

use std::borrow::Cow;
use std::num::NonZeroU32;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use ring::{digest, hmac, pbkdf2};

/// Iterations for digests of Secrets, which make it expensive to guess a weak secret.
const ITERATIONS: NonZeroU32 = NonZeroU32::MIN.saturating_add(9_999);
/// Maximum number of iterations of a verifier that is compared. PostgreSQL uses 4096 unless `scram_iterations` is
/// set. Roles can change their own verifiers, and a higher number would keep the operator busy for hours.
const MOST: u32 = 200_000;

/// True if a verifier belongs to this password.
pub fn is_verifier_of(verifier: &str, password: &str) -> bool {
    parse(verifier).is_some_and(|(iterations, salt, stored_key)| {
        // PostgreSQL uses the password as it is if it cannot be normalized.
        let password = stringprep::saslprep(password).unwrap_or(Cow::Borrowed(password));
        let mut salted = [0; digest::SHA256_OUTPUT_LEN];
        pbkdf2::derive(pbkdf2::PBKDF2_HMAC_SHA256, iterations, &salt, password.as_bytes(), &mut salted);
        let client_key = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, &salted), b"Client Key");
        digest::digest(&digest::SHA256, client_key.as_ref()).as_ref() == stored_key
    })
}

/// True for a text that PostgreSQL would take for the hash of a password.
pub fn is_hash(text: &str) -> bool {
    let is_md5 = |digits: &str| digits.len() == 32 && digits.bytes().all(|c| c.is_ascii_hexdigit());
    parse(text).is_some() || text.strip_prefix("md5").is_some_and(is_md5)
}

/// Iterations, salt and key of a verifier.
fn parse(verifier: &str) -> Option<(NonZeroU32, Vec<u8>, Vec<u8>)> {
    let (iterations, rest) = verifier.strip_prefix("SCRAM-SHA-256$")?.split_once(':')?;
    let (salt, keys) = rest.split_once('$')?;
    let (stored_key, _) = keys.split_once(':')?;
    let decode = |text: &str| BASE64_STANDARD.decode(text).ok();
    let iterations = iterations.parse::<NonZeroU32>().ok().filter(|iterations| iterations.get() <= MOST)?;
    Some((iterations, decode(salt)?, decode(stored_key)?))
}

/// A digest of values of a Secret. Another salt results in another digest.
pub fn secret_digest(salt: &str, values: &[&[u8]]) -> String {
    let mut secret: Vec<u8> = Vec::new();
    for value in values {
        secret.extend((value.len() as u64).to_be_bytes());
        secret.extend(*value);
    }
    let mut digest = [0; 8];
    pbkdf2::derive(pbkdf2::PBKDF2_HMAC_SHA256, ITERATIONS, salt.as_bytes(), &secret, &mut digest);
    format!("{:016x}", u64::from_be_bytes(digest))
}

#[cfg(test)]
mod tests {
    use postgres_protocol::password::scram_sha_256;

    use super::*;

    #[test]
    fn a_verifier_matches_only_its_password() {
        // The password `secret`, according to PostgreSQL.
        let known = "SCRAM-SHA-256$4096:AQIDBAUGBwgJCgsMDQ4PEA==$8rrDg00OqaiWXJ7p+sCgHEIaBSHY89ZJl3mfIsf32oY=:\
                     05L1f+yZbiN8O0AnO40Og85NNRhvzTS57naKRWCcsIA=";
        assert!(is_verifier_of(known, "secret") && !is_verifier_of(known, "Secret"));
        assert!(is_hash(known) && is_hash("md54ab2c5d00339c4b2a4e921d2dc4edec7") && !is_hash("md5secret"));
        // With `scram_iterations = 20000`.
        let slow = "SCRAM-SHA-256$20000:AQIDBAUGBwgJCgsMDQ4PEA==$W4oy9Rfp0qik6CJwqBnew1nm4kreUohd9vBV1OC8Q5I=:\
                    BPq++HMkidgfayAPy7Yn21/0HJrehfGvK0+maAPtrtI=";
        assert!(is_verifier_of(slow, "secret"));
        // Of the last two passwords, one is normalized, and the other one cannot be.
        for password in ["", "p@ss/word", "correct horse", "\u{2168}", "\u{0627}\u{0031}"] {
            let verifier = scram_sha_256(password.as_bytes());
            assert!(is_verifier_of(&verifier, password), "{password:?}");
            assert!(!is_verifier_of(&verifier, "other"), "{password:?}");
        }
        let endless = known.replace("4096", "4294967295");
        for other in ["", "md54ab2c5d00339c4b2a4e921d2dc4edec7", "SCRAM-SHA-256$0:AQ==$AQ==:AQ==", &endless] {
            assert!(!is_verifier_of(other, "secret"), "{other}");
        }
    }

    #[test]
    fn digests_differ_with_each_value_and_salt() {
        let base = secret_digest("a", &[b"key", b"secret"]);
        assert_eq!((base.len(), &base), (16, &secret_digest("a", &[b"key", b"secret"])));
        assert_ne!(base, secret_digest("b", &[b"key", b"secret"]));
        assert_ne!(base, secret_digest("a", &[b"keys", b"ecret"]));
        assert_ne!(base, secret_digest("a", &[]));
    }
}
