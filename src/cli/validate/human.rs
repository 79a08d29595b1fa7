//! Prints findings for people, with their positions.

use std::io::{self, Write};

use annotate_snippets::{AnnotationKind, Group, Level as Title, Origin, Renderer, Snippet};

use super::judgment::{Judgment, Remark, Severity};
use super::{CheckedInput, rules};
use crate::cli::documents::File;

/// Prints all findings and a summary.
pub fn print(review: &CheckedInput, out: &mut impl Write) -> io::Result<()> {
    let checked = review.judgments.iter().filter(|judgment| !judgment.is_unusable());
    print_findings(checked.flat_map(with_file), out)?;
    if review.is_idle() { Ok(()) } else { writeln!(out, "{}", summary(review)) }
}

/// Prints the problems of unusable input, so that they are not overlooked.
pub fn print_unusable(review: &CheckedInput, out: &mut impl Write) -> io::Result<()> {
    let unusable = review.judgments.iter().filter(|judgment| judgment.is_unusable());
    print_findings(unusable.chain(&review.before).flat_map(with_file), out)?;
    if review.is_idle() { writeln!(out, "warning: {}", summary(review)) } else { Ok(()) }
}

/// Prints all findings about some manifests, without a summary.
pub fn print_judgments(judgments: &[Judgment], out: &mut impl Write) -> io::Result<()> {
    print_findings(judgments.iter().flat_map(with_file), out)
}

/// Prints the errors of manifests that another command is about to use.
pub fn print_errors(review: &CheckedInput, out: &mut impl Write) -> io::Result<()> {
    let findings = review.judgments.iter().flat_map(with_file);
    let is_in_the_way =
        |(finding, _): &(Remark<'_>, _)| finding.level == Severity::Error || finding.id == rules::SKIPPED;
    print_findings(findings.filter(is_in_the_way), out)
}

fn with_file(judgment: &Judgment) -> impl Iterator<Item = (Remark<'_>, &File)> {
    judgment.findings().map(|finding| (finding, &*judgment.file))
}

/// Prints findings in color. The stream removes the colors if they are not supported.
fn print_findings<'j>(
    findings: impl Iterator<Item = (Remark<'j>, &'j File)>,
    out: &mut impl Write,
) -> io::Result<()> {
    let renderer = Renderer::styled();
    for (finding, file) in findings {
        writeln!(out, "{}\n", renderer.render(&[group(&finding, file)]))?;
    }
    Ok(())
}

fn group<'f>(finding: &Remark<'f>, file: &'f File) -> Group<'f> {
    let title = match finding.level {
        Severity::Error => Title::ERROR,
        Severity::Warning => Title::WARNING,
    };
    let title = title.primary_title(finding.message.clone()).id(finding.id);
    let Some(span) = finding.span else { return title.element(Origin::path(file.name.as_str())) };
    let mark = AnnotationKind::Primary.span(span.bytes.clone());
    title.element(Snippet::source(file.text.as_str()).path(file.name.as_str()).annotation(mark))
}

/// A summary of the checks.
fn summary(review: &CheckedInput) -> String {
    let mut summary = match review.checked {
        0 => format!("nothing checked: the input has no manifest of {}", multigres_crds::GROUP),
        checked => format!("{} checked: {}", count(checked, "manifest"), verdict(review)),
    };
    for (number, thing, what) in
        [(review.skipped, "document", "of other kinds skipped"), (review.unusable, "file", "not usable")]
    {
        if number > 0 {
            summary.extend(["; ", &count(number, thing), " ", what]);
        }
    }
    summary
}

fn verdict(review: &CheckedInput) -> String {
    let checked = || review.judgments.iter().filter(|judgment| !judgment.is_unusable());
    let of = |level| checked().flat_map(Judgment::findings).filter(|finding| finding.level == level).count();
    match (of(Severity::Error), of(Severity::Warning)) {
        (0, 0) => "no errors, no warnings".to_owned(),
        (errors, 0) => count(errors, "error"),
        (0, warnings) => count(warnings, "warning"),
        (errors, warnings) => format!("{}, {}", count(errors, "error"), count(warnings, "warning")),
    }
}

fn count(number: usize, thing: &str) -> String {
    format!("{number} {thing}{}", if number == 1 { "" } else { "s" })
}
