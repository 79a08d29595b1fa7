//! The command `schema`, which prints a JSON Schema for editors.

use std::io::Write;
use std::process::ExitCode;

use anyhow::Context;
use clap::builder::PossibleValuesParser;
use multigres_crds::kind::Kind;
use multigres_webhooks::document::schema::for_editors;

use super::Exit;

/// Print the JSON Schema of a kind, with which editors complete and check manifests
#[derive(Debug, clap::Args)]
pub struct Args {
    /// The kind
    #[arg(default_value = "MultigresCluster", value_parser = PossibleValuesParser::new(Kind::ALL.map(Kind::as_str)))]
    kind: String,
}

/// Prints the schema.
pub fn run(Args { kind }: &Args) -> Exit {
    let schema = Kind::named(kind).and_then(for_editors).with_context(|| format!("{kind} has no schema"))?;
    writeln!(std::io::stdout().lock(), "{schema:#}")?;
    Ok(ExitCode::SUCCESS)
}
