//! The binary of the Multigres operator. It runs the command that its arguments name.

mod allocator;

use std::io;
use std::process::ExitCode;

use multigres_operator::api_error;
use multigres_operator::cli::{Cli, UNUSABLE};

#[tokio::main]
async fn main() -> ExitCode {
    // This must precede the first connection. Otherwise, the linked libraries would choose the crypto provider.
    if multigres_certs::crypto_provider().install_default().is_err() {
        eprintln!("error: another crypto provider is installed");
        return ExitCode::FAILURE;
    }
    let cli = Cli::from_arguments();
    // Dropped at the end of this function, which exports the last traces.
    let _traces = cli.log().start();
    match cli.execute().await {
        Ok(code) => code,
        Err(error) if is_broken_pipe(&error) => ExitCode::from(SIGPIPE),
        Err(error) => {
            eprintln!("error: {}", api_error::chain(&*error));
            ExitCode::from(UNUSABLE)
        }
    }
}

/// Exit status that shells use for a command whose output was closed, as by `| head`.
const SIGPIPE: u8 = 128 + 13;

/// True if the command ended because nobody reads its output any more.
fn is_broken_pipe(error: &anyhow::Error) -> bool {
    let io_errors = error.chain().filter_map(|cause| cause.downcast_ref::<io::Error>());
    io_errors.map(io::Error::kind).any(|kind| kind == io::ErrorKind::BrokenPipe)
}
