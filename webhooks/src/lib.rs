//! Admission for the `multigres.com` API.
//!
//! Path of a review: [`wire`] parses it, [`admit`] selects the steps, [`document`] decodes the object and checks its
//! schema, [`defaulting`] adds defaults, [`judge`] applies the [`rules`], and [`wire`] writes the response.
//!
//! This crate does no I/O. [`knowledge`] about other objects comes from memory, so no API call delays a response.

pub mod admit;
pub mod defaulting;
pub mod document;
pub mod engine;
pub mod json;
pub mod judge;
pub mod knowledge;
pub mod plan;
pub mod report;
pub mod rules;
pub mod syntax;
pub mod verdict;
pub mod warm;
pub mod wire;

mod lazy;

#[cfg(test)]
mod testing;
