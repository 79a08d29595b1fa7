//! Certificates as their users see them.

#![allow(clippy::unwrap_used, clippy::panic, reason = "a test fails by panicking")]

mod handshake;
mod peers;
mod provided;
mod years;
