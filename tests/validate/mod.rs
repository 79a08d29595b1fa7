//! Runs the commands `validate` and `render`, without a cluster.

mod approval;
mod changes;
pub mod command;
mod defaults;
mod field;
mod input;
mod manual;
mod output;
mod render;
mod schema;
