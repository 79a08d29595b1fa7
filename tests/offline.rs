//! Tests of the operator that need no API server. They are one program, because each program is linked on its own.

#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "a test fails by panicking")]

mod chart;
mod conduct;
mod differential;
mod docs;
mod logins;
mod postgres;
mod tiers;
mod validate;
mod votes;
