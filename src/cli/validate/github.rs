//! Prints findings as workflow commands of GitHub Actions, which shows them as annotations.

use std::io::{self, Write};

use super::CheckedInput;
use super::judgment::{Judgment, Remark};

/// Prints one command for each finding.
pub fn print(review: &CheckedInput, out: &mut impl Write) -> io::Result<()> {
    for judgment in &review.judgments {
        judgment.findings().try_for_each(|finding| writeln!(out, "{}", command(judgment, &finding)))?;
    }
    Ok(())
}

fn command(judgment: &Judgment, finding: &Remark<'_>) -> String {
    let place = finding.span.map_or_else(String::new, |span| {
        let end = span.end_column(&judgment.file.text);
        format!(",line={},endLine={0},col={},endColumn={end}", span.line, span.column)
    });
    let (file, title) = (property(&judgment.file.name), property(finding.id));
    let message = data(&finding.message);
    format!("::{} file={file}{place},title={title}::{message}", finding.level.as_str())
}

/// Escapes characters that would end the command.
fn data(text: &str) -> String {
    text.replace('%', "%25").replace('\r', "%0D").replace('\n', "%0A")
}

fn property(text: &str) -> String {
    data(text).replace(':', "%3A").replace(',', "%2C")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_are_escaped_in_workflow_commands() {
        assert_eq!(data("100%\r\n::error::a,b"), "100%25%0D%0A::error::a,b");
        assert_eq!(property("a:b,c%\n"), "a%3Ab%2Cc%25%0A");
    }
}
