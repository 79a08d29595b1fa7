//! The cryptography of all TLS connections.

use rustls::crypto::{CryptoProvider, ring};

/// The provider of rustls that is based on `ring`. It has no post-quantum key exchange.
#[expect(
    deprecated,
    reason = "with aws-lc-rs in the dependencies, rustls could not choose a provider in programs that use `ring`"
)]
pub fn crypto_provider() -> CryptoProvider {
    ring::default_provider()
}
