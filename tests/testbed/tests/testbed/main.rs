//! Control planes and real nodes, as tests use them.

#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "a test fails by panicking")]

mod common;
mod conditions;
mod control_plane;
mod interrupt;
mod node;
mod processes;
mod proxy;
mod workers;
mod workloads;
