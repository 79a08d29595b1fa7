//! The Multigres operator as a library, so that each part can be tested separately.
//!
//! Data flows in one direction. `multigres_crds::resolve` turns an admitted cluster into its children, [`build`]
//! turns each child into Kubernetes objects, and [`apply`] writes them. [`observe`] watches these objects, and
//! [`status`] summarizes them. `resolve`, [`build`] and [`status`] are pure functions, and so is all of
//! `multigres_planner`. The [`controllers`] call them for each change, and carry out the result.

pub mod admission;
pub mod api_error;
pub mod apply;
pub mod build;
pub mod cli;
pub mod client;
pub mod clock;
mod cluster_domain;
pub mod components;
pub mod controllers;
pub mod crd_check;
pub mod events;
#[cfg(feature = "fake-nodes")]
mod fake_nodes;
pub mod impact;
pub mod install;
pub mod leader_election;
pub mod leadership;
pub mod logging;
pub mod metrics;
pub mod nodes;
pub mod observe;
pub mod operator;
pub mod per_object;
pub mod server;
pub mod signal;
#[cfg(test)]
mod sources;
pub mod status;
mod times;
pub mod yaml;
