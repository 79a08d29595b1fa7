//! Certificates for the admission server, and for peers that authenticate each other.
//!
//! API servers trust the webhooks through a `caBundle`. No other program has to know their authority, so the
//! operator can be its own authority. An [`Authority`] issues [`Credentials`], and the [`Resolver`] uses them for
//! new connections. So a renewal needs no restart and closes no connection.
//!
//! [`plan`] decides when authorities and certificates are replaced, for any number of replicas.
//!
//! [`Peers`] are programs that trust only each other. Their certificate and their authority are in one Secret or in
//! two.
//!
//! This crate reads neither a clock nor the network: times are arguments, and certificates are passed as PEM text.

mod authority;
mod bundle;
mod credentials;
mod error;
mod keyring;
mod peers;
mod plan;
mod provider;
mod resolver;
mod sightings;
mod timing;

pub use authority::Authority;
pub use bundle::{Anchor, Bundle};
pub use credentials::Credentials;
pub use error::Error;
pub use keyring::Keyring;
pub use peers::{PeerSecrets, Peers, SecretData};
pub use plan::{Leaf, Step, Stored, View, is_trusted, plan, plan_provided};
pub use provider::crypto_provider;
pub use resolver::{Resolver, server_config};
/// A DNS name or an IP address in a certificate.
pub use rustls_pki_types::ServerName;
pub use sightings::Sightings;
pub use timing::{AUTHORITY_LIFETIME, BACKDATE, LEAF_LIFETIME, SETTLE, Timing};
