//! Everything that a release offered still exists, and accepts at least what it did.
//!
//! `releases/` has one record for each release, with the lines that no other record has. `exceptions.txt` lists what
//! cannot be restored. The same code reads the files of a release and those of the working tree, and builds neither.
//!
//! `callers/released.rs` uses the public items of the released crates. It is compiled with these tests, and never runs.

mod callers;
mod files;
mod names;
mod offer;
mod paths;
mod program;
mod source;

/// An error in here means that a change breaks code that was written for a release. See the rules in CONTRIBUTING.md.
#[allow(
    warnings,
    unused,
    deprecated,
    clippy::all,
    clippy::pedantic,
    reason = "generated code that only has to compile"
)]
mod released {
    use rustls::pki_types as rustls_pki_types;
    use {
        multigres_certs as certs, multigres_crds as crds, multigres_planner as planner,
        multigres_webhooks as webhooks,
    };

    include!("callers/released.rs");
}

use std::collections::BTreeSet;
use std::path::Path;
use std::process::Command;
use std::sync::LazyLock;
use std::{env, fs};

use clap::CommandFactory;
use multigres_operator::cli::Cli;

use offer::Offer;

const REPOSITORY: &str = env!("CARGO_MANIFEST_DIR");
const RELEASES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/compatibility/releases");

static CURRENT: LazyLock<Offer> = LazyLock::new(|| offer_of(Path::new(REPOSITORY)).0);

/// What a tree offers, and the source of its libraries.
fn offer_of(tree: &Path) -> (Offer, source::Source) {
    let mut offer = Offer::default();
    files::add(tree, &mut offer);
    program::add(tree, &mut offer);
    let source = paths::add(tree, &mut offer);
    (offer, source)
}

fn records() -> Vec<Offer> {
    files::files_in(Path::new(RELEASES))
        .map(|file| Offer::parse(&fs::read_to_string(file).unwrap()))
        .collect()
}

/// Breaks that are not among the exceptions, and exceptions that are not among the breaks.
///
/// Each paragraph of the exceptions begins with its reason, as a comment.
fn problems(records: &[Offer], current: &Offer, exceptions: &str) -> Vec<String> {
    let breaks: BTreeSet<String> = records.iter().flat_map(|record| record.broken_by(current)).collect();
    let explained =
        exceptions.split("\n\n").filter(|paragraph| paragraph.starts_with('#')).flat_map(str::lines);
    let excepted: BTreeSet<String> =
        explained.filter(|line| !line.starts_with('#')).map(str::to_owned).collect();
    let broken = breaks.difference(&excepted).map(|name| format!("gone or narrowed: {name}"));
    broken.chain(excepted.difference(&breaks).map(|name| format!("stale exception: {name}"))).collect()
}

#[test]
fn everything_that_a_release_offered_still_exists() {
    let exceptions = fs::read_to_string(Path::new(RELEASES).with_file_name("exceptions.txt")).unwrap();
    let problems = problems(&records(), &CURRENT, &exceptions);
    assert!(
        problems.is_empty(),
        "{}\nRestore what is gone or narrowed. If that is impossible, explain it in UPGRADING.md and in \
         tests/compatibility/exceptions.txt. Remove stale exceptions from that file.",
        problems.join("\n")
    );
}

#[test]
fn new_public_types_can_grow() {
    let mut offer = Offer::default();
    let source = paths::add(Path::new(REPOSITORY), &mut offer);
    let closed = callers::new_closed_types(&source, &offer, &records());
    assert!(closed.is_empty(), "make these types private or #[non_exhaustive]: {closed:#?}");
}

#[test]
fn an_exception_needs_a_break_and_a_reason() {
    let (records, current) = ([Offer::parse("make a\nmake b")], Offer::parse("make b"));
    assert_eq!(problems(&records, &current, "# Reason.\nmake a\n"), [""; 0]);
    assert_eq!(problems(&records, &current, "# Reason.\n\nmake a\n"), ["gone or narrowed: make a"]);
    assert_eq!(problems(&records, &current, "# Reason.\nmake a\nmake b\n"), ["stale exception: make b"]);
}

#[test]
fn the_loss_of_a_thing_of_any_kind_is_noticed() {
    let (records, lines) = (records(), CURRENT.lines().collect::<Vec<_>>());
    let known = problems(&records, &CURRENT, "");
    let kinds = "column command event exit field flag json kind label make metric path reason route rule secret value";
    for kind in kinds.split(' ') {
        let rest = lines.iter().map(String::as_str).filter(|line| !line.starts_with(&format!("{kind} ")));
        let found = problems(&records, &Offer::parse(&rest.collect::<Vec<_>>().join("\n")), "");
        assert!(found.iter().any(|problem| !known.contains(problem)), "no {kind} is recorded");
    }
}

/// Flags are read from the source, so a form of declaration that this code does not know would hide them.
#[test]
fn the_flags_in_the_source_are_those_of_the_program() {
    fn add(command: &clap::Command, name: &str, flags: &mut BTreeSet<String>) {
        flags.extend(
            command.get_arguments().filter_map(clap::Arg::get_long).map(|long| format!("{name} --{long}")),
        );
        command
            .get_subcommands()
            .for_each(|inner| add(inner, &format!("{name} {}", inner.get_name()), flags));
    }
    let mut flags = BTreeSet::new();
    add(&Cli::command(), "flag", &mut flags);
    let names = CURRENT.lines().map(|line| line.split(" {").next().unwrap().to_owned());
    assert_eq!(
        names.filter(|name| name.starts_with("flag ") && name.contains(" --")).collect::<BTreeSet<_>>(),
        flags
    );
}

/// Adds to the record of a commit what no record has yet, and adds the callers of its crates.
#[test]
#[ignore = "writes a record: make record-release COMMIT=…"]
fn record_a_release() {
    let commit = env::var("COMMIT").expect("COMMIT is not set; run make record-release COMMIT=…");
    let (directory, file) = (tempfile::tempdir().unwrap(), Path::new(RELEASES).join(format!("{commit}.txt")));
    let archive = directory.path().join("tree.tar");
    let succeeds = |command: &mut Command| assert!(command.status().unwrap().success(), "{command:?} failed");
    succeeds(Command::new("git").args(["-C", REPOSITORY, "archive", &commit, "--output"]).arg(&archive));
    succeeds(Command::new("tar").arg("-xf").arg(&archive).current_dir(&directory));

    let known: BTreeSet<String> = records().iter().flat_map(Offer::lines).collect();
    let (offer, source) = offer_of(directory.path());
    add_lines(&file, offer.lines().filter(|line| !known.contains(line)).collect());
    add_lines(&Path::new(RELEASES).with_file_name("callers/released.rs"), callers::lines(&source, &offer));
}

fn add_lines(file: &Path, mut lines: BTreeSet<String>) {
    lines.extend(fs::read_to_string(file).unwrap_or_default().lines().map(str::to_owned));
    fs::write(file, lines.into_iter().map(|line| line + "\n").collect::<String>()).unwrap();
}
