//! The log of the scenarios as a Markdown page. A run replaces the sections of its own scenarios and keeps the others,
//! because all scenarios together take hours.

use std::collections::BTreeMap;

/// Introduction of the page with all scenarios.
pub const RUN: &str = "\
# Runs on a real node

This page is the log of the end-to-end tests (`tests/e2e/`) on a real kubelet with real PostgreSQL. `make e2e UPDATE=1`
writes it. With `ONLY=failover`, only the sections of these scenarios are replaced.
";

/// Introduction of the page of an upgrade.
pub const UPGRADE: &str = "\
# An upgrade of the operator

`make upgrade FROM=COMMIT` writes this page. The operator of an earlier commit runs a cluster on a real kubelet with real
PostgreSQL. It is upgraded to this version and downgraded again, while users change clusters. No review may fail, and no pod
of the cluster may restart.
";

const PREAMBLE: &str = "
The tests check that no acknowledged write is lost, that the operator never disrupts more than one instance at a time,
and that the status is correct. They do not check times, which depend on the machine and its other work.

During all scenarios, a client inserts one number after another through the gateway's Service. It has short timeouts, and
opens a new session after each error. \"Without writes\" is the longest time between two acknowledged writes.
";

/// Header of the tables with the effects on the client.
pub const OUTCOMES: &str = "\
| | acknowledged writes | lost | failed attempts | without writes | disrupted at once | recovered after |
|---|--:|--:|--:|--:|--:|--:|
";

/// The text of each section, by its title.
pub type Sections = BTreeMap<String, String>;

/// Parses the sections of a page.
pub fn sections(page: &str) -> Sections {
    let titled = page.split("\n## ").skip(1).filter_map(|section| section.split_once('\n'));
    titled.map(|(title, text)| (title.to_owned(), text.to_owned())).collect()
}

/// A page with the sections of these titles in their order, after a table with all outcomes.
pub fn render<'a>(introduction: &str, sections: &Sections, titles: impl Iterator<Item = &'a str>) -> String {
    let known = titles.filter_map(|title| Some(format!("\n## {title}\n{}", sections.get(title)?)));
    let body: String = known.collect();
    let is_outcome = |line: &&str| line.starts_with('|') && !OUTCOMES.contains(line);
    let outcomes: Vec<&str> = body.lines().filter(is_outcome).collect();
    format!("{introduction}{PREAMBLE}\n{OUTCOMES}{}\n{body}", outcomes.join("\n"))
}
