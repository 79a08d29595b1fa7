//! Hides passwords in the log of PostgreSQL. Pure.
//!
//! A report is a message with its details and its statement. A password can stand in any literal of it, also before the word that
//! announces it. So no SQL is parsed: if a report may have a password, each of its parts ends at the first place where one can begin.

use std::borrow::Cow;

use regex::bytes::{Captures, Regex, RegexBuilder};

/// Bytes above which a report loses its middle.
pub const LONGEST: usize = 1 << 20;
const HIDDEN: &[u8] = b"[hidden]";

const DETAIL: &str = "DETAIL|HINT|QUERY|CONTEXT|LOCATION|BACKTRACE|STATEMENT";
const LEVEL: &str = "DEBUG|INFO|LOG|NOTICE|WARNING|ERROR|FATAL|PANIC";
/// PostgreSQL's own words about logins.
const HARMLESS: &str = r#"(?i)password(?:_encryption| (?:authentication failed|file "|supplied|assigned|is required|or gssapi))"#;
const WORD: &str = r"passw|passphrase|pwd|identified\s+by";
const SUSPECT: &str =
    r"dblink|user\s+mapping|subscription\s+\S+\s+connection|://\S*@|crypt\s*\(|scram-sha-256\$|\[hidden\]";
/// A statement with a mistake may lack the word, or the quotes.
const ROLE: &str = r"(?i:\b(?:create|alter)\s+(?:role|user|group)\s+\w*\s?)";
/// A message keeps the names of such objects.
const NAME: &str = r#"\b(?:column|constraint|database|extension|parameter|relation|role|schema|server|subscription|user) "[\w.-]+""#;

pub struct Filter {
    /// The text that may still go on.
    pending: Vec<u8>,
    detail: Regex,
    prefix: Regex,
    harmless: Regex,
    suspect: Regex,
    garbled: Regex,
    role: Regex,
    /// Each finds a name to skip, or a place `before` or `after` which a part ends.
    literals: Regex,
    passwords: Regex,
    roles: Regex,
}

impl Filter {
    pub fn new() -> Result<Self, regex::Error> {
        let new = |pattern: &str| RegexBuilder::new(pattern).unicode(false).build();
        let ends = |before: &str, after: &str| new(&format!("{NAME}|(?<after>{after})|(?<before>{before})"));
        let (quote, word) = (
            r#"["'$]|\[hidden\]"#,
            format!(r"(?i:://|\b(?:password\b|identified\s+by)\s?|(?:{WORD})\w*\s*[=:])"),
        );
        Ok(Self {
            pending: Vec::new(),
            detail: new(&format!("^\t|(?:{DETAIL}):  "))?,
            // `log_line_prefix` may have quotes.
            prefix: new(&format!(r"\A.*?\b(?:{LEVEL}|{DETAIL}):  "))?,
            harmless: new(HARMLESS)?,
            suspect: new(&format!("(?i){WORD}|{SUSPECT}"))?,
            garbled: new(r#" at or near "|unrecognized role option"#)?,
            role: new(ROLE)?,
            literals: new(&format!(r"{NAME}|(?<before>'|\$[^\s$]{{0,63}}\$)"))?,
            passwords: ends(quote, &word)?,
            roles: ends(quote, &format!("{ROLE}|{word}"))?,
        })
    }

    /// Takes the next piece of the log, and returns the reports that are complete. Until the server has `paused`, the last line
    /// may still turn out to belong to the report before it.
    pub fn pass(&mut self, piece: &[u8], paused: impl FnOnce() -> bool) -> Vec<u8> {
        let text = [&self.pending, piece].concat();
        let mut reports = split(&text, |line| self.detail.is_match(line));
        let is_complete = text.ends_with(b"\n") && paused();
        self.pending =
            reports.split_off(reports.len().saturating_sub(if is_complete { 0 } else { 2 })).concat();
        if self.pending.len() > LONGEST {
            self.pending.splice(LONGEST / 16..self.pending.len() - LONGEST / 16, HIDDEN.iter().copied());
        }
        reports.into_iter().map(|report| self.without_passwords(report)).collect::<Vec<_>>().concat()
    }

    fn without_passwords<'r>(&self, report: &'r [u8]) -> Cow<'r, [u8]> {
        let is_garbled = self.garbled.is_match(report);
        let end = if is_garbled && self.role.is_match(report) {
            &self.roles
        } else if self.suspect.is_match(&self.masked(report)) {
            &self.passwords
        } else if is_garbled {
            &self.literals
        } else {
            return report.into();
        };
        let cut = |part: &[u8]| {
            let start = self.prefix.find(part).map_or(0, |prefix| prefix.end());
            let place = |found: Captures<'_>| {
                found.name("after").map(|it| it.end()).or_else(|| Some(found.name("before")?.start()))
            };
            let at = end.captures_iter(&self.masked(&part[start..])).find_map(place);
            at.map_or_else(|| part.to_vec(), |at| [&part[..start + at], HIDDEN, b"\n"].concat())
        };
        split(report, |line| line.starts_with(b"\t")).into_iter().flat_map(cut).collect()
    }

    /// A text of the same length, in which harmless words do not look like an announcement.
    fn masked<'t>(&self, text: &'t [u8]) -> Cow<'t, [u8]> {
        self.harmless.replace_all(text, |found: &Captures<'_>| [b"x", &found[0][1..]].concat())
    }
}

/// Splits a text before each line that does not continue the one before it.
fn split(text: &[u8], continues: impl Fn(&[u8]) -> bool) -> Vec<&[u8]> {
    let (mut parts, mut start, mut end) = (Vec::new(), 0, 0);
    for line in text.split_inclusive(|byte| *byte == b'\n') {
        if end > 0 && !continues(line) {
            parts.push(&text[std::mem::replace(&mut start, end)..end]);
        }
        end += line.len();
    }
    parts.extend((end > start).then(|| &text[start..]));
    parts
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `tests/instance/postgresql/statements.sql` has many more statements, with a real server.
    #[test]
    fn a_report_that_may_have_a_password_ends_before_it_in_whatever_pieces_it_comes() {
        for (report, expected) in [
            (
                "it's ERROR:  role \"a\" exists\nit's STATEMENT:  create role a\n\tpassword 'x'\n",
                Some("password [hidden]\n"),
            ),
            (
                "ERROR:  failed\nCONTEXT:  do $$ x := 'x';\n\tperform password\n",
                Some("CONTEXT:  do [hidden]\n"),
            ),
            (
                "ERROR:  syntax error at or near \"x\"\nSTATEMENT:  alter role a pasword x\n",
                Some("role a [hidden]\n"),
            ),
            ("ERROR:  syntax error at or near \"selec\"\nSTATEMENT:  selec 'x'\n", Some("selec [hidden]\n")),
            ("LOG:  to postgresql://a:x@b\n", Some("postgresql://[hidden]\n")),
            ("FATAL:  password authentication failed for user \"app\"\n", None),
            ("ERROR:  absent\nSTATEMENT:  select 'x'\n", None),
        ] {
            for size in [1, 7, report.len()] {
                let mut filter = Filter::new().unwrap();
                let mut log: Vec<u8> =
                    report.as_bytes().chunks(size).flat_map(|it| filter.pass(it, || false)).collect();
                log.extend(filter.pass(b"", || true));
                let log = String::from_utf8(log).unwrap();
                assert!(
                    expected.map_or(log == report, |end| log.ends_with(end) && !log.contains("'x")),
                    "{log}"
                );
            }
        }
    }
}
