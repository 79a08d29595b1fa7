//! The Job of imports, between real servers.

#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "a test fails by panicking")]

#[path = "../../../tests/postgres/mod.rs"]
#[expect(dead_code, reason = "other programs use the rest")]
mod postgres;
mod postgresql;
