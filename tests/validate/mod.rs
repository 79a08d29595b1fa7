//! Runs the commands `validate` and `render`, without a cluster.

mod changes;
mod command;
mod examples;
mod input;
mod manual;
mod output;
mod render;
