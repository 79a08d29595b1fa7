//! The command line.

mod check_admission;
mod crds;
mod ctl;
mod documents;
mod render;
mod schema;
mod uninstall;
mod validate;

use std::ffi::OsString;
use std::path::Path;
use std::process::ExitCode;

use clap::{Parser, Subcommand};

use crate::logging::LogArgs;
use crate::{install, operator};

/// Kubernetes operator for Multigres: PostgreSQL with gateways, connection poolers and automatic failover.
#[derive(Debug, Parser)]
#[command(version = VERSION, about)]
pub struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Run the operator: admission webhooks and controllers
    Run(Box<operator::RunArgs>),
    /// Print the CustomResourceDefinitions
    Crds(crds::Args),
    /// Print the JSON Schema of a kind, with which editors complete and check manifests
    Schema(schema::Args),
    /// Print the manifests of an installation, without the CustomResourceDefinitions
    Manifests(install::ManifestsArgs),
    /// Check manifests against the rules of admission, offline
    Validate(validate::Args),
    /// Print every object that the operator would create for the manifests
    Render(render::Args),
    /// Check that API servers reach the webhooks, by creating a small cluster as a dry run
    CheckAdmission(check_admission::Args),
    /// List what would remain after the operator is uninstalled, and what could then no longer be deleted
    Uninstall(uninstall::Args),
    /// Inspect and operate clusters: the commands of `kubectl multigres`
    Ctl(Box<ctl::Args>),
}

/// Exit status for input that cannot be read, as opposed to invalid manifests.
pub const UNUSABLE: u8 = 2;

/// Result of a command, as the exit status of the process.
pub type Exit = anyhow::Result<ExitCode>;

/// The version, and the commit if the build knows it.
pub const VERSION: &str = env!("OPERATOR_VERSION");

impl Cli {
    /// Reads the arguments of the process. If the binary runs under the name of the kubectl plugin, they are those
    /// of `ctl`. Exits if they are wrong or ask for help.
    pub fn from_arguments() -> Self {
        let arguments: Vec<OsString> = std::env::args_os().collect();
        let name = arguments.first().and_then(|program| Path::new(program).file_stem());
        if name.is_some_and(|name| name == ctl::PLUGIN) {
            return Self { command: Command::Ctl(Box::new(ctl::Plugin::parse_from(arguments).args)) };
        }
        Self::parse_from(arguments)
    }

    /// Arguments of the log, which only `run` has.
    pub fn log(&self) -> LogArgs {
        match &self.command {
            Command::Run(args) => args.log().clone(),
            _ => LogArgs::default(),
        }
    }

    /// Runs the command.
    pub async fn execute(self) -> Exit {
        match self.command {
            Command::Run(args) => operator::run(*args).await.map(|()| ExitCode::SUCCESS),
            Command::Crds(args) => crds::run(&args),
            Command::Schema(args) => schema::run(&args),
            Command::Manifests(args) => {
                args.run(&mut std::io::stdout().lock())?;
                Ok(ExitCode::SUCCESS)
            }
            Command::Validate(args) => validate::run(&args),
            Command::Render(args) => render::run(&args),
            Command::CheckAdmission(args) => check_admission::run(&args).await,
            Command::Uninstall(args) => uninstall::run(&args).await,
            Command::Ctl(args) => Box::pin(ctl::run(*args)).await,
        }
    }
}
