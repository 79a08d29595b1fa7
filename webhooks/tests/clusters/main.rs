//! Admission of whole clusters.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

mod properties;
mod validate;
