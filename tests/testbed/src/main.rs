//! Builds the testbed's programs, and runs control planes and nodes for the demo and for manual tests.

use std::ffi::OsString;
use std::path::PathBuf;
use std::process::Command;

use anyhow::Context;
use clap::{Args, Parser};
use testbed::{
    ControlPlane, Image, Node, NodeOptions, Options, binaries, detached, node, promtool, shellcheck,
};

#[derive(Parser)]
#[command(about)]
enum Cli {
    /// Build every program that is not yet in the cache.
    Build {
        /// Also build everything for real nodes: more programs, images, and Debian packages.
        #[arg(long)]
        real: bool,
        /// Also build clients that only tests use.
        #[arg(long)]
        clients: bool,
    },
    /// Print the path of a program, which is built if necessary.
    Path {
        /// Name of the program, for example `kubectl`.
        tool: String,
    },
    /// Start a control plane in the background.
    Up(Up),
    /// Run a command on the real node of a directory.
    Exec {
        /// The directory given to `up`.
        #[arg(long)]
        dir: PathBuf,
        /// The command and its arguments.
        #[arg(last = true, required = true)]
        command: Vec<OsString>,
    },
    /// End the control plane of a directory and remove its state.
    Down {
        /// The directory given to `up`.
        #[arg(long)]
        dir: PathBuf,
    },
    /// Own a control plane for `up`.
    #[command(hide = true)]
    Serve(Up),
}

#[derive(Args)]
struct Up {
    /// Directory for the state, the kubeconfig and the logs.
    #[arg(long)]
    dir: PathBuf,
    /// Number of fake nodes.
    #[arg(long, default_value_t = 0, conflicts_with = "real")]
    fake_nodes: usize,
    /// Start a real node, which requires root rights.
    #[arg(long)]
    real: bool,
    /// Binary of the operator, from which an image for the real node is built.
    #[arg(long, requires = "real")]
    operator: Option<PathBuf>,
}

fn main() -> anyhow::Result<()> {
    match Cli::parse() {
        Cli::Build { real, clients } => build(real, clients),
        Cli::Path { tool } => path(&tool),
        Cli::Up(args) => up(&args),
        Cli::Exec { dir, command } => exec(&dir, &command),
        Cli::Down { dir } => detached::down(&dir),
        Cli::Serve(args) => serve(args),
    }
}

/// Builds everything first, so that the progress is visible here instead of in a log.
fn build(real: bool, clients: bool) -> anyhow::Result<()> {
    binaries::build(binaries::CONTROL_PLANE)?;
    if clients {
        binaries::build(binaries::CLIENTS)?;
        promtool()?;
    }
    let mut images = Image::cluster();
    if clients {
        images.push(Image::versitygw());
    }
    if real { node::prepare(&images) } else { Ok(()) }
}

fn path(name: &str) -> anyhow::Result<()> {
    let mut tools = binaries::CONTROL_PLANE.into_iter().chain(binaries::CLIENTS).chain(binaries::NODE);
    let path = match name {
        "promtool" => promtool()?,
        "shellcheck" => shellcheck()?,
        _ => {
            tools.find(|tool| tool.name() == name).with_context(|| format!("no program {name:?}"))?.path()?
        }
    };
    println!("{}", path.display());
    Ok(())
}

fn up(args: &Up) -> anyhow::Result<()> {
    build(args.real, false)?;
    // The same arguments, but for the name of the command.
    let mut command = Command::new(std::env::current_exe()?);
    command.arg("serve").args(std::env::args_os().skip(2));
    let kubeconfig = detached::up(&args.dir, command)?;
    println!("export KUBECONFIG={}", kubeconfig.display());
    Ok(())
}

/// Replaces this process by a command on the node.
fn exec(dir: &std::path::Path, words: &[OsString]) -> anyhow::Result<()> {
    let [program, args @ ..] = words else { return Ok(()) };
    let mut command = Command::new(program);
    command.args(args);
    detached::exec(dir, &command)
}

#[tokio::main]
async fn serve(args: Up) -> anyhow::Result<()> {
    tracing_subscriber::fmt().with_writer(std::io::stderr).init();
    let dir = Some(args.dir.clone());
    if args.real {
        let mut images = Image::cluster();
        images.extend(args.operator.map(Image::operator));
        let options = NodeOptions { images, dir, ..NodeOptions::default() };
        detached::serve(&args.dir, Node::start(options)).await
    } else {
        let options = Options { fake_nodes: args.fake_nodes, dir, ..Options::default() };
        detached::serve(&args.dir, ControlPlane::start(options)).await
    }
}
