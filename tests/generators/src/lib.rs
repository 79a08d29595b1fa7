//! Random clusters for property tests.
//!
//! Each field of a manifest is generated or omitted at random, and names are easily confused. Values on which
//! several fields depend are generated first, so the clusters follow all rules of admission. A test that needs an
//! invalid cluster uses [`broken`].

mod cluster;
mod database;
mod direct;
mod fault;
mod fields;
mod hostile;

pub use cluster::{admissible, admissible_in};
pub use direct::with_direct_clients;
pub use fault::{broken, broken_in};
pub use hostile::hostile_in;
