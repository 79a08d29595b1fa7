//! The command `validate`, which checks manifests against the rules of admission without a cluster.

mod cluster;
mod github;
mod human;
mod judgment;
mod metadata;
mod removal;
mod rules;
mod sarif;

use std::io::{self, StdoutLock, Write};
use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::bail;
use clap::ValueEnum;

use super::documents::{self, Input};
use super::{Exit, UNUSABLE};
use judgment::judge;

pub use cluster::defaulted;
pub use human::print_judgments;
pub use judgment::{Judgment, kind, report_of};

/// Check manifests against the rules of admission, offline
///
/// Exits with 0 if all manifests are valid, with 1 if one is invalid, and with 2 if the input cannot be read.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// Manifests to check: files, directories with YAML files, or `-` for standard input. Other kinds are skipped
    #[arg(short, long = "filename", value_name = "FILE", num_args = 1.., required = true)]
    files: Vec<PathBuf>,
    /// The manifests before the change: checks the transition too, and reports its consequences
    #[arg(long, value_name = "FILE")]
    old: Vec<PathBuf>,
    /// Namespace for manifests without one. Without it, short host names cannot be resolved
    #[arg(short, long)]
    namespace: Option<String>,
    /// Output format
    #[arg(short, long, value_enum, default_value = "human")]
    output: Output,
    /// Treat warnings as errors, and also input without any manifest to check
    #[arg(long)]
    strict: bool,
    /// With --strict, accept input without any manifest to check, for hooks that pass only changed files
    #[arg(long)]
    allow_empty: bool,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Output {
    /// For people: each error with its line
    Human,
    /// One object for each manifest
    Json,
    /// SARIF 2.1.0, for code scanning
    Sarif,
    /// GitHub workflow commands, shown as annotations
    Github,
}

/// The result of all checks.
#[derive(Debug, Default)]
struct CheckedInput {
    /// One for each manifest, and for each file that cannot be used.
    judgments: Vec<Judgment>,
    /// One for each old file that cannot be used.
    before: Vec<Judgment>,
    /// Number of checked manifests.
    checked: usize,
    /// Number of documents of other kinds.
    skipped: usize,
    /// Number of files that cannot be used.
    unusable: usize,
}

/// Checks every document.
pub fn run(args: &Args) -> Exit {
    let are_read = |paths: &[PathBuf]| paths.iter().any(|path| documents::is_standard_input(path));
    if are_read(&args.files) && are_read(&args.old) {
        bail!("standard input cannot be both -f and --old: give a file to one of them");
    }
    let read = |paths: &[PathBuf]| {
        let input = documents::read(paths);
        match &args.namespace {
            Some(namespace) => input.in_namespace(namespace),
            None => input,
        }
    };
    let review = CheckedInput::of(&read(&args.files), &read(&args.old), args.strict);
    print(&review, args.output, io::stdout().lock())?;
    human::print_unusable(&review, &mut anstream::stderr().lock())?;
    Ok(review.exit_code(args.strict && !args.allow_empty))
}

/// Prints the errors of manifests that another command is about to use. Returns true if there are any.
pub fn print_errors(input: &Input, out: &mut impl Write) -> io::Result<bool> {
    let review = CheckedInput::of(input, &Input::default(), false);
    human::print_errors(&review, out)?;
    Ok(!review.is_valid())
}

fn print(review: &CheckedInput, output: Output, mut out: StdoutLock<'static>) -> anyhow::Result<()> {
    match output {
        Output::Human => human::print(review, &mut anstream::AutoStream::auto(out))?,
        Output::Json => writeln!(out, "{}", serde_json::to_string_pretty(&review.judgments)?)?,
        Output::Sarif => writeln!(out, "{}", serde_json::to_string_pretty(&sarif::log(review))?)?,
        Output::Github => github::print(review, &mut out)?,
    }
    Ok(())
}

impl CheckedInput {
    fn of(input: &Input, old: &Input, strict: bool) -> Self {
        let Input { documents, unusable } = input;
        let mut review = Self { unusable: unusable.len(), ..Self::default() };
        for (index, document) in documents.iter().enumerate() {
            let judgment = judge(document, &documents[..index], &old.documents);
            let count = if judgment.is_some() { &mut review.checked } else { &mut review.skipped };
            *count += 1;
            review.judgments.extend(judgment.or_else(|| judgment::skipped(document)));
        }
        if unusable.is_empty() {
            review.judgments.extend(removal::removed(documents, &old.documents));
        }
        review.judgments.extend(unusable.iter().map(Judgment::unusable));
        review.before = old.unusable.iter().map(Judgment::unusable_before).collect();
        if strict {
            review.judgments = review.judgments.into_iter().map(Judgment::strict).collect();
            // A missing old file is not an error.
            let is_wrong = old.unusable.iter().map(|unusable| !unusable.absent);
            let before = review.before.into_iter().zip(is_wrong);
            review.before = before.map(|(one, wrong)| if wrong { one.strict() } else { one }).collect();
        }
        review
    }

    /// True if there was nothing to check.
    fn is_idle(&self) -> bool {
        self.checked == 0 && self.unusable == 0
    }

    fn is_valid(&self) -> bool {
        self.judgments.iter().chain(&self.before).all(|judgment| judgment.valid)
    }

    fn exit_code(&self, fails_idle: bool) -> ExitCode {
        if self.unusable > 0 {
            ExitCode::from(UNUSABLE)
        } else if self.is_valid() && !(fails_idle && self.is_idle()) {
            ExitCode::SUCCESS
        } else {
            ExitCode::FAILURE
        }
    }
}

#[cfg(test)]
mod tests;
