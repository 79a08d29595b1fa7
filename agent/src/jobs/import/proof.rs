//! Proves that the copy equals its source. Each end prints facts, whose last line is `end`.

use std::collections::BTreeSet;

use anyhow::{Context, Result};
use serde_json::{Value, json};

use super::Job;
use super::sessions::{End, given};
use crate::system::outcome::refusal;

/// The lines that an end has printed.
pub struct Facts(BTreeSet<String>);

impl Facts {
    fn read(output: &str, end: End) -> Result<Self> {
        let facts = output.strip_suffix("end").filter(|facts| facts.is_empty() || facts.ends_with('\n'));
        let facts = facts.with_context(|| format!("the facts about the {end} are incomplete"))?;
        Ok(Self(facts.split_terminator('\n').map(str::to_owned).collect()))
    }

    /// The facts that only one side has. Those of the other one begin with a tab.
    pub fn contrast(&self, other: &Self) -> Vec<String> {
        let further = other.0.difference(&self.0).map(|fact| format!("\t{fact}"));
        self.0.difference(&other.0).cloned().chain(further).collect()
    }
}

/// Refuses if there are facts, and names their objects.
pub fn must_be_empty(facts: &[String], what: &str, advice: &str) -> Result<()> {
    let object = |fact: &str| fact.rsplitn(3, '|').nth(2).unwrap_or(fact).trim_start_matches('\t').to_owned();
    let objects: BTreeSet<String> = facts.iter().map(|fact| object(fact)).collect();
    let named: Vec<String> = objects.into_iter().rev().take(10).collect();
    if facts.is_empty() { Ok(()) } else { Err(refusal(format!("{what}: {}. {advice}", named.join(",")))) }
}

/// The differences that count. Expressions may be spelled differently. An image may bring further objects, but not of these kinds.
fn missing(source: &Facts, target: &Facts, kinds: &[&str]) -> Vec<String> {
    let mut differing = source.contrast(target);
    differing.retain(|fact| fact.rsplit('|').nth(1) != Some("text"));
    differing.retain(|fact| {
        fact.strip_prefix('\t').is_none_or(|further| kinds.iter().any(|kind| further.starts_with(kind)))
    });
    differing
}

impl Job<'_> {
    pub(super) fn how_to_repeat(&self) -> String {
        if self.slot.is_empty() {
            return "Stop migrations, and update the stored values of generated columns".to_owned();
        }
        format!("To copy again, run in the source: DROP PUBLICATION {}", self.slot)
    }

    pub(super) fn describe(&self, end: End) -> Result<Facts> {
        Facts::read(&self.at(end).run(sql!("prelude", "definitions"))?, end)
    }

    /// Each object that was described in the source must be in the copy.
    pub(super) fn compare_structures(&self, source: &Facts, advice: &str, kinds: &[&str]) -> Result<()> {
        must_be_empty(
            &missing(source, &self.describe(End::Target)?, kinds),
            "these objects are missing or different in the copy",
            advice,
        )
    }

    /// Notes how the schemas differ after the rehearsal: in the spelling of expressions, and in what is suspended.
    pub(super) fn accept_differences(&self, source: &Facts) -> Result<()> {
        let notes =
            [source.contrast(&self.describe(End::Target)?), vec!["end".to_owned()]].concat().join("\n");
        self.at_target().tell(&notes, "comment on schema multigres_import_notes is :'found'").map(drop)
    }

    /// The schemas must differ exactly as after the rehearsal. So a change passes only if it was made at both ends.
    pub(super) fn compare_schemas(&self) -> Result<()> {
        let source = self.describe(End::Source)?;
        if self.record()?.suspended != Some(true) {
            // An earlier release has begun this import, without a rehearsal.
            return self.compare_structures(&source, &self.how_to_repeat(), &["column ", "sequence "]);
        }
        let present = Facts(source.contrast(&self.describe(End::Target)?).into_iter().collect());
        let notes = "select pg_catalog.obj_description('multigres_import_notes'::pg_catalog.regnamespace, 'pg_namespace')";
        let changes = present.contrast(&Facts::read(&self.at_target().command(notes)?, End::Target)?);
        let advice = format!("Undo that, or repeat it in the copy. {}", self.how_to_repeat());
        must_be_empty(&changes, "the schema of the source has changed", &advice)
    }

    /// Sums up the rows of tables at an end. `has_begun` is called as soon as the session has its snapshot.
    pub(super) fn sum_rows(&self, end: End, tables: &str, has_begun: impl FnOnce()) -> Result<Facts> {
        let mut session = self.at(end).open()?;
        let begin = "\\if :{?snapshot} \\else\nbegin isolation level repeatable read read only;\n\\endif\nselect 'begun';";
        if session.ask(&given(tables, begin))?.as_deref() == Some("begun") {
            has_begun();
            session.send(sql!("sums"));
        }
        Facts::read(&session.close()?, end)
    }

    pub(super) fn compare_sums(&self, source: &Facts, target: &Facts) -> Result<()> {
        must_be_empty(
            &source.contrast(target),
            "these tables have other rows than in the source",
            &self.how_to_repeat(),
        )
    }

    /// Copies the tables that meet a condition, and compares them. Nobody may write to them, or there must be a snapshot.
    pub(super) fn copy_separately(&mut self, which: &str) -> Result<()> {
        let rows = self.fetch_rows(which)?;
        self.insist(self.load_rows(&rows))?;
        self.compare_sums(
            &self.sum_rows(End::Source, &rows.tables, || ())?,
            &self.sum_rows(End::Target, &rows.tables, || ())?,
        )
    }

    pub(super) fn note_differences(&self) -> Result<()> {
        let versions = self.at_target().command(
            "select pg_catalog.jsonb_object_agg(extname, extversion) from pg_catalog.pg_extension",
        )?;
        let differences: Vec<Value> =
            serde_json::from_str(&self.at_source().set("versions", versions).ask(sql!("differences"))?)?;
        self.note(&json!({"differences": differences}), "")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_complete_facts_count_and_only_a_lack_of_the_copy() {
        for output in ["", "table a|kind|1", "table a|kind|end", "end\ntable a|kind|1"] {
            assert!(Facts::read(output, End::Source).is_err(), "{output}");
        }
        let source =
            Facts::read("table a|kind|1\nview b|text|1\ntable a|b|kind|1\nend", End::Source).unwrap();
        let target = Facts::read("table a|kind|1\nview b|text|2\ncolumn c|kind|1\nend", End::Target).unwrap();
        let refused =
            |kinds| must_be_empty(&missing(&source, &target, kinds), "lacks", "Act").unwrap_err().to_string();
        assert_eq!(
            [refused(&[]), refused(&["column "])],
            ["lacks: table a|b. Act", "lacks: table a|b,column c. Act"]
        );
        assert!(source.contrast(&source).is_empty());
    }
}
