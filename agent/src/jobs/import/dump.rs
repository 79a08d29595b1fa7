//! Dumps the source and restores it: first the schema on trial, and for the method Dump once more with the rows.

use std::fs::File;
use std::io::Seek;
use std::path::PathBuf;
use std::process::Stdio;

use anyhow::Result;
use rand::distr::{Alphanumeric, SampleString};
use regex::bytes::{Regex, RegexBuilder};

use super::Job;
use super::attempts::checked;
use super::sessions::{End, OPTIONS, given};
use crate::paths::VOLUME;
use crate::postgres::set_password;
use crate::system::files::Files;
use crate::system::outcome::refusal;
use crate::system::programs::{Run, in_memory, program};

/// Number of tables that are copied at the same time.
const JOBS: &str = "--jobs=4";
/// Largest total size of the tables that are copied behind the fence. It bounds the time without writes.
pub const MOST_BYTES: u64 = 16 << 20;

/// A file of the Job.
fn file(name: &str) -> Result<PathBuf> {
    let directory = VOLUME.join("import");
    directory.make_directory().map(|()| directory.join(name))
}

/// Tables that neither `pg_dump` nor the subscription copies.
pub struct Rows {
    pub tables: String,
    /// The script that loads them, followed by their rows.
    script: PathBuf,
}

/// Matches the entries of a dump, from one pattern in each line.
fn entries(patterns: &str) -> Result<Regex> {
    anyhow::ensure!(!patterns.is_empty(), "the source names no entries");
    Ok(RegexBuilder::new(&patterns.replace('\n', "|")).unicode(false).size_limit(1 << 30).build()?)
}

/// PostgreSQL 17.12 keeps a version of each column in the option `pg_attver`. The `pg_dump` of an earlier release, such as 18.6, takes
/// it for a user's, and its server refuses it. Spaces replace it, because the table of contents has the length of each statement.
fn without_column_versions(contents: &[u8]) -> Result<Vec<u8>> {
    // No quoted text may begin or end in what is removed.
    let name = r#"(?:"[^"'$\x00-\x1f]*"|[\w.])+"#;
    let options = r"(?:pg_attver=\d+\);|(pg_attver=\d+, )|[\w=., -]+?(, pg_attver=\d+))";
    let statement = Regex::new(&format!(
        r"(?m-u)^ALTER (?:FOREIGN )?TABLE ONLY {name} ALTER COLUMN {name} SET \({options}"
    ))?;
    let mut result = contents.to_vec();
    for part in statement.captures_iter(contents).filter_map(|found| found.iter().flatten().last()) {
        result[part.range()].fill(b' ');
    }
    Ok(result)
}

impl Job<'_> {
    /// Dumps the source with a further option. Extensions and their tables are copied separately.
    pub(super) fn dump(&mut self, option: &str) -> Result<()> {
        let directory = file("dump")?;
        directory.remove()?;
        let mut dump = self.client("pg_dump", End::Source);
        dump.args([option, "--format=directory", JOBS, "--compress=1", "--no-sync", "--file"]).arg(directory);
        dump.args(["--no-privileges", "--no-publications", "--no-subscriptions"]);
        dump.arg("--exclude-schema=(multigres|multigres_shard|multigres_import_*)");
        dump.args(
            self.at_source().run(sql!("omitted"))?.lines().map(|omitted| format!("--exclude-{omitted}")),
        );
        self.insist(dump.ended().and_then(checked))?;
        let contents = file("dump")?.join("toc.dat");
        contents.put(without_column_versions(&std::fs::read(&contents)?)?)
    }

    /// Restores the dump as the owner of the database. It contains code of the source's users, so no superuser may run it. Without
    /// `rows`, it has only the schema, and the restore continues after errors.
    pub(super) fn restore(&mut self, rights: Option<&str>, rows: Option<&Rows>) -> Result<()> {
        let list = checked(program("pg_restore").arg("--list").arg(file("dump")?).ended()?)?.output;
        let all = || list.split_inclusive(|byte| *byte == b'\n');
        let (schemas, skipped) =
            (entries("^[0-9]*; [0-9]* [0-9]* SCHEMA ")?, entries(&self.at_source().run(sql!("skipped"))?)?);
        let rest: Vec<&[u8]> = all().filter(|entry| !skipped.is_match(entry)).collect();
        let password = Alphanumeric.sample_string(&mut rand::rng(), 32);
        self.at_target().run(&format!(
            "{}; alter role multigres_import login",
            set_password("multigres_import", &password)
        ))?;

        self.load(&password, &all().filter(|entry| schemas.is_match(entry)).collect::<Vec<_>>(), &[])?;
        let extensions =
            self.at_source().ask("select pg_catalog.json_agg(it order by oid) from (:extensions) it")?;
        self.attempt(self.create_extensions(&extensions))?;
        self.restore_definitions(&password, &rest)?;
        self.suspend_checks()?;
        if let Some(rows) = rows {
            self.insist(self.load_rows(rows))?;
            // In one run, a NOT VALID check could reach a child table before its rows.
            for section in ["--section=data", "--section=post-data"] {
                self.report()?;
                self.load(&password, &rest, &[section, JOBS, "--exit-on-error"])?;
            }
        } else {
            self.load(&password, &rest, &["--section=post-data", JOBS])?;
        }
        self.at_target().command("alter role multigres_import nologin password null")?;
        self.report()?;
        self.resume_checks()?;
        match rights {
            Some(rights) => self.insist(self.at_target().tell(rights, sql!("keep_rights"))),
            // Without the grants of the source, anybody could call its restricted functions, and nobody could read its large objects.
            None => self
                .at_target()
                .tell(&self.at_source().ask(sql!("restricted"))?, sql!("grant_access"))
                .map(drop),
        }
    }

    /// Restores these entries as the owner, with further options.
    fn load(&mut self, password: &str, entries: &[&[u8]], options: &[&str]) -> Result<()> {
        let mut restore = program("pg_restore");
        restore.env("PGPASSWORD", password).env("PGOPTIONS", format!("{OPTIONS} -c synchronous_commit=on"));
        restore.arg(format!("--dbname={} user=multigres_import", self.target()));
        restore
            .args(["--no-password", "--role=multigres_owner", "--no-privileges", "--no-tablespaces"])
            .args(options);
        self.restore_entries(&mut restore, entries)
    }

    fn restore_entries(&mut self, restore: &mut std::process::Command, entries: &[&[u8]]) -> Result<()> {
        let list = file("entries")?;
        list.put(entries.concat())?;
        self.attempt(
            restore.args(["--no-owner", "--use-list"]).arg(list).arg(file("dump")?).ended().and_then(checked),
        )
    }

    /// Some scripts of extensions use the search path with which their session began. Its schemas have nothing of the source yet.
    fn create_extensions(&self, extensions: &str) -> Result<String> {
        let places = self.at_target().tell(extensions, sql!("extension_path"))?;
        let mut psql = self.at_target();
        psql.0.env("PGOPTIONS", format!("{} -c search_path={places}", self.target_options()));
        psql.tell(extensions, sql!("create_extensions"))
    }

    /// Restores what precedes the rows, in its order. The superuser takes over for single entries.
    fn restore_definitions(&mut self, password: &str, all: &[&[u8]]) -> Result<()> {
        let privileged = entries(&self.at_source().run(sql!("privileged"))?)?;
        for part in all.chunk_by(|entry, next| !privileged.is_match(entry) && !privileged.is_match(next)) {
            if privileged.is_match(part[0]) {
                self.restore_entries(&mut self.client("pg_restore", End::Target), part)?;
                self.at_target().run(sql!("disown"))?;
            } else {
                self.load(password, part, &["--section=pre-data"])?;
            }
        }
        Ok(())
    }

    pub(super) fn suspend_checks(&self) -> Result<String> {
        self.at_target().run(sql!("prelude", "suspend"))
    }

    pub(super) fn resume_checks(&self) -> Result<String> {
        self.at_target().run(sql!("resume"))
    }

    /// Materialized views are neither dumped nor replicated.
    pub(super) fn refresh_views(&mut self) -> Result<()> {
        let views = self.at_source().ask(
            "select pg_catalog.json_agg(name) from (:relations) it where relkind = 'm' and relispopulated",
        )?;
        self.insist(self.at_target().tell(&views, sql!("refresh")))
    }

    /// The tables of the source that meet a condition.
    pub(super) fn tables(&self, which: &str) -> Result<String> {
        self.at_source().set("which", which).ask(sql!("tables"))
    }

    /// Reads the rows of such tables.
    pub(super) fn fetch_rows(&self, which: &str) -> Result<Rows> {
        let (tables, script) = (self.tables(which)?, file("rows")?);
        if self.settings.is_logical {
            let large = self.at_target().set("most_bytes", MOST_BYTES).tell(&tables, sql!("largest"))?;
            if !large.is_empty() {
                let advice = self.how_to_repeat();
                return Err(refusal(format!(
                    "{large} and the other tables that are not replicated are too large for the cutover. {advice}"
                )));
            }
        }
        let (transfer, mut input) = (given(&tables, sql!("transfer")), in_memory()?);
        std::io::Write::write_all(&mut input, transfer.as_bytes()).and_then(|()| input.rewind())?;
        script.put(transfer)?;
        self.at_source().set("loads", false).pipe(input, script.appender()?)?;
        Ok(Rows { tables, script })
    }

    pub(super) fn load_rows(&self, rows: &Rows) -> Result<()> {
        self.at_target().set("loads", true).pipe(File::open(&rows.script)?, Stdio::null())
    }

    pub(super) fn set_sequences(&self) -> Result<()> {
        self.at_target().tell(&self.at_source().run(sql!("sequences"))?, sql!("set_sequences")).map(drop)
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn only_the_version_of_a_column_is_removed() {
        for (column, options, left) in [
            ("a", "pg_attver=1", None),
            ("\"Ä b\"", "pg_attver=12", None),
            ("a", "pg_attver=1, n_distinct=5", Some("(n_distinct=5)")),
            ("a", "n_distinct=-0.5, pg_attver=1", Some("(n_distinct=-0.5)")),
            ("\"'\"", "pg_attver=1", Some("(pg_attver=1)")),
        ] {
            let before = format!(");\nALTER TABLE ONLY public.t ALTER COLUMN {column} SET ({options});\n");
            let after =
                String::from_utf8(super::without_column_versions(before.as_bytes()).unwrap()).unwrap();
            assert_eq!(after.len(), before.len());
            assert!(
                after
                    .replace(' ', "")
                    .ends_with(&left.map_or(");\n\n".to_owned(), |it| format!("SET{it};\n"))),
                "{after}"
            );
        }
    }
}
