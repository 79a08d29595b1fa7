//! The switch for the fake nodes of the tests and the demo, whose pods run no programs. Only their build has it: on real
//! nodes, it would turn off the guards of the data.

use crate::components::{Components, Mode};

/// Further arguments of `run`.
#[derive(Clone, Debug, clap::Args)]
#[group(id = "fake-nodes")]
pub struct Args {
    #[arg(long, hide = true, value_parser = ["absent"])]
    topology: Option<String>,
}

impl Args {
    /// Components that answer no call, if the arguments ask for them.
    pub fn replacement(&self) -> Option<Components> {
        self.topology.as_ref().map(|_| Components::new(Mode::Absent))
    }
}
