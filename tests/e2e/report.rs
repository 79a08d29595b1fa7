//! Report of a run. Everything is printed to standard error at once, and written to a page at the end.

use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

const INTRODUCTION: &str = "\
# A run on a real node

During all scenarios, a client inserts one number after another through the gateway's Service. It has short timeouts, and
opens a new session after each error. \"Without writes\" is the longest time between two acknowledged writes.

| | acknowledged writes | lost | failed attempts | without writes | disrupted at once | recovered after |
|---|--:|--:|--:|--:|--:|--:|
";

/// A shared handle to the report of a run.
#[derive(Clone, Default)]
pub struct Report(Arc<Mutex<Contents>>);

#[derive(Default)]
struct Contents {
    sections: Vec<Section>,
    status_errors: Vec<String>,
}

struct Section {
    title: String,
    began: Instant,
    transcript: Vec<String>,
    outcomes: Vec<(String, Outcome)>,
    failure: Option<String>,
}

/// Effect of an episode on the client.
#[derive(Debug)]
pub struct Outcome {
    pub writes: i64,
    pub failed: usize,
    pub longest: Duration,
    pub disrupted: usize,
    pub lost: Vec<i64>,
    /// Time until everything had recovered.
    pub whole: Duration,
}

impl Report {
    pub fn begin(&self, title: &str) {
        eprintln!("\n── {title}");
        self.lock().sections.push(Section {
            title: title.to_owned(),
            began: Instant::now(),
            transcript: Vec::new(),
            outcomes: Vec::new(),
            failure: None,
        });
    }

    /// Adds an observation with the current time.
    pub fn note(&self, what: &str) {
        let what = what.lines().collect::<Vec<_>>().join(" ");
        let mut contents = self.lock();
        if let Some(section) = contents.sections.last() {
            let line = format!("{:>7.1} s  {what}", section.began.elapsed().as_secs_f64());
            contents.add(line);
        }
    }

    /// Adds a command and its output, with the current time.
    pub fn command(&self, command: &str, output: &str) {
        self.table(&format!("$ {command}"), output);
    }

    /// Adds lines below a heading with the current time.
    pub fn table(&self, heading: &str, lines: &str) {
        self.note(heading);
        let mut contents = self.lock();
        for line in lines.lines() {
            contents.add(format!("{:>11}{line}", "").trim_end().to_owned());
        }
    }

    pub fn time(&self, what: &str, took: Duration) {
        self.note(&format!("{what}: {}", seconds(took)));
    }

    pub fn outcome(&self, of: &str, outcome: Outcome) {
        self.note(&format!(
            "{} writes, {} attempts failed, longest time without a write {}, disrupted at once {}, lost {}",
            outcome.writes,
            outcome.failed,
            seconds(outcome.longest),
            outcome.disrupted,
            outcome.lost.len()
        ));
        if let Some(section) = self.lock().sections.last_mut() {
            section.outcomes.push((of.to_owned(), outcome));
        }
    }

    /// Adds an incorrect statement of the status.
    pub fn status_error(&self, when: &str, what: &str) {
        self.note(&format!("NOT TRUE: {what}"));
        self.lock().status_errors.push(format!("{when}: {what}"));
    }

    pub fn status_errors(&self) -> Vec<String> {
        self.lock().status_errors.clone()
    }

    pub fn end(&self, failure: Option<String>) {
        if let Some(failure) = &failure {
            self.note(&format!("FAILED: {failure}"));
        }
        if let Some(section) = self.lock().sections.last_mut() {
            section.failure = failure;
        }
    }

    /// The report as a Markdown page: a table of all outcomes, and a section for each attempt of a scenario.
    pub fn page(&self) -> String {
        let contents = self.lock();
        let outcomes = contents.sections.iter().flat_map(|section| &section.outcomes);
        let rows = outcomes.map(|(what, outcome)| format!("| {what} | {outcome} |\n"));
        let sections = contents.sections.iter().map(ToString::to_string);
        [INTRODUCTION.to_owned()].into_iter().chain(rows).chain(sections).collect()
    }

    fn lock(&self) -> MutexGuard<'_, Contents> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Contents {
    fn add(&mut self, line: String) {
        eprintln!("{line}");
        if let Some(section) = self.sections.last_mut() {
            section.transcript.push(line);
        }
    }
}

impl fmt::Display for Section {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "\n## {}\n", self.title)?;
        match &self.failure {
            None => writeln!(f, "Passed.\n")?,
            Some(failure) => writeln!(f, "**Failed**: {failure}\n")?,
        }
        writeln!(f, "```\n{}\n```", self.transcript.join("\n"))
    }
}

/// The cells of a line in the table of [`INTRODUCTION`].
impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { writes, failed, disrupted, .. } = self;
        let (lost, longest, whole) = (self.lost.len(), seconds(self.longest), seconds(self.whole));
        write!(f, "{writes} | {lost} | {failed} | {longest} | {disrupted} | {whole}")
    }
}

fn seconds(time: Duration) -> String {
    format!("{:.1} s", time.as_secs_f64())
}
