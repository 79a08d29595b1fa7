//! `ctl`, which is also `kubectl multigres`: commands for people who operate databases.
//!
//! Every command works with the kubeconfig and the rights of its user. Pure functions compute what is shown. Only
//! [`session`] and the function `run` of each command talk to the API server.

mod answer;
mod backup;
mod change;
mod completion;
mod drill;
mod exchange;
mod follow;
mod kubectl;
mod logs;
mod manifest;
mod plan;
mod pods;
mod psql;
mod replace_lost;
mod report;
mod restore;
mod session;
mod shards;
mod status;
mod successor;
mod switchover;
mod target;
mod upgrade;

use std::io::{self, Write};
use std::process::ExitCode;

use clap::{Parser, Subcommand};
use futures::future::LocalBoxFuture;

use self::session::{Connection, Session};
use super::{Exit, VERSION};

/// The name under which kubectl finds the binary, and then runs these commands.
pub const PLUGIN: &str = "kubectl-multigres";

/// Exit status of a command that the user interrupts while it waits.
const INTERRUPTED: u8 = 130;

/// Inspect and operate Multigres clusters
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(flatten)]
    connection: Connection,
    #[command(subcommand)]
    command: CtlCommand,
}

/// Inspect and operate Multigres clusters
#[derive(Debug, Parser)]
#[command(name = PLUGIN, bin_name = "kubectl multigres", version = VERSION)]
pub struct Plugin {
    #[command(flatten)]
    pub args: Args,
}

#[derive(Debug, Subcommand)]
enum CtlCommand {
    #[command(flatten)]
    Live(LiveCommand),
    /// Print the program with which kubectl completes these commands
    ///
    /// Save it as `kubectl_complete-multigres` on your PATH, and make it executable.
    Completion,
    #[command(hide = true)]
    CompleteWords(completion::Words),
}

/// The commands that need an API server. Each takes its help text from the type of its arguments.
#[derive(Debug, Subcommand)]
enum LiveCommand {
    Status(status::Args),
    Plan(plan::Args),
    Manifest(manifest::Args),
    Restart(change::RestartArgs),
    Proceed(change::ProceedArgs),
    Pause(change::PauseArgs),
    Resume(change::ResumeArgs),
    Backup(backup::Args),
    Drill(drill::Args),
    Restore(restore::Args),
    Upgrade(upgrade::Args),
    Psql(psql::Args),
    Logs(logs::Args),
    Switchover(switchover::Args),
    ReplaceLost(replace_lost::Args),
    Report(report::Args),
}

/// Runs the command.
pub async fn run(args: Args) -> Exit {
    match args.command {
        CtlCommand::Live(command) => return live(&Session::open(args.connection).await?, &command).await,
        CtlCommand::Completion => print_line(completion::PROGRAM)?,
        CtlCommand::CompleteWords(words) => completion::complete(&words).await?,
    }
    Ok(ExitCode::SUCCESS)
}

fn live<'a>(session: &'a Session, command: &'a LiveCommand) -> LocalBoxFuture<'a, Exit> {
    match command {
        LiveCommand::Status(args) => Box::pin(status::run(session, args)),
        LiveCommand::Plan(args) => Box::pin(plan::run(session, args)),
        LiveCommand::Manifest(args) => Box::pin(manifest::run(session, args)),
        LiveCommand::Restart(args) => Box::pin(change::restart(session, args)),
        LiveCommand::Proceed(args) => Box::pin(change::proceed(session, args)),
        LiveCommand::Pause(args) => Box::pin(change::pause(session, args)),
        LiveCommand::Resume(args) => Box::pin(change::resume(session, args)),
        LiveCommand::Backup(args) => Box::pin(backup::run(session, args)),
        LiveCommand::Drill(args) => Box::pin(drill::run(session, args)),
        LiveCommand::Restore(args) => Box::pin(restore::run(session, args)),
        LiveCommand::Upgrade(args) => Box::pin(upgrade::run(session, args)),
        LiveCommand::Psql(args) => Box::pin(psql::run(session, args)),
        LiveCommand::Logs(args) => Box::pin(logs::run(session, args)),
        LiveCommand::Switchover(args) => Box::pin(switchover::run(session, args)),
        LiveCommand::ReplaceLost(args) => Box::pin(replace_lost::run(session, args)),
        LiveCommand::Report(args) => Box::pin(report::run(session, args)),
    }
}

/// Prints a line.
fn print_line(text: &str) -> io::Result<()> {
    writeln!(io::stdout(), "{text}")
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;

    #[test]
    fn the_definitions_of_arguments_are_valid() {
        Plugin::command().debug_assert();
    }
}
