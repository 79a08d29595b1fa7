//! The `multigres.com` API.
//!
//! This crate has everything that admission, the controllers and the command line share: the types, their schema and
//! their kinds ([`v1alpha1`], [`schema`], [`kind`]), names and labels of objects ([`names`], [`labels`]), default
//! values ([`defaults`]), formats of earlier releases ([`migration`]), times ([`schedule`], [`window`]), and the resolution of
//! a cluster into its children ([`resolve`]).
//! It is pure and does no I/O.

pub mod address;
pub mod defaults;
pub mod kind;
pub mod labels;
pub mod migration;
pub mod names;
pub mod parameter;
pub mod quantity;
pub mod range;
pub mod resolve;
pub mod schedule;
pub mod schema;
pub mod v1alpha1;
pub mod window;

mod fast;

pub use fast::ShortString;

/// The API group of all kinds.
pub const GROUP: &str = "multigres.com";
