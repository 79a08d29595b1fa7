//! Sessions of psql at both ends of an import.

use std::fs::File;
use std::io::{BufRead, BufReader, Read, Write};
use std::process::{Child, ChildStdout, Command, Stdio};

use anyhow::{Context, Result};

use super::Job;
use super::attempts::checked;
use super::source::{TIMEOUTS, quoted};
use crate::postgres::password;
use crate::postgres::private::SESSION;
use crate::system::programs::{Ended, Run, code, content, in_memory, program};

/// Settings that a database may have changed, and on which the text of values and names depends.
pub const OPTIONS: &str =
    "-c quote_all_identifiers=off -c lc_monetary=C -c array_nulls=on -c xmloption=content -c jit=off";
/// The conditions and queries that each script can use. `is_own` is true unless the object `it` belongs to an extension, or is
/// a part of another object.
const PARTS: [(&str, &str); 11] = [
    (
        "is_own",
        "not exists (select from pg_catalog.pg_depend where (classid, objid, objsubid) = (it.tableoid, it.oid, 0) \
         and deptype in ('e', 'i') and refclassid <> 'pg_class'::pg_catalog.regclass)",
    ),
    (
        "is_published",
        "it.oid in (select prrelid from pg_catalog.pg_publication_rel join pg_catalog.pg_publication \
         on pg_publication.oid = prpubid where pubname = :'slot')",
    ),
    ("schemas", sql!("schemas")),
    ("extensions", sql!("extensions")),
    ("relations", sql!("relations")),
    ("objects", sql!("objects")),
    ("rights", sql!("rights")),
    ("settings", sql!("settings")),
    ("set_path", sql!("set_path")),
    ("unpublishable", sql!("unpublishable")),
    ("locale", sql!("locale")),
];

#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::Display)]
#[strum(serialize_all = "lowercase")]
pub enum End {
    Source,
    Target,
}

impl Job<'_> {
    /// The options that turn off the timeouts of the source.
    pub(super) fn no_timeouts(&self) -> String {
        let since = [
            ("statement", 0),
            ("lock", 0),
            ("idle_in_transaction_session", 0),
            ("idle_session", 140_000),
            ("transaction", 170_000),
        ];
        let known = since.into_iter().filter(|(_, since)| self.version.unwrap_or(0) >= *since);
        known.map(|(name, _)| format!(" -c {name}_timeout=0")).collect::<Vec<_>>().concat()
    }

    /// The connection string of the target, without a user.
    pub(super) fn target(&self) -> String {
        // The pods of a deleted database may be gone.
        let patience = if self.settings.last_slot.is_some() { " connect_timeout=3" } else { "" };
        let (hosts, database) = (self.settings.target_hosts.join(","), quoted(&self.settings.database));
        format!("host={hosts} target_session_attrs=primary dbname={database} {TIMEOUTS}{patience}")
    }

    /// A client of an end. In the source, the user need not be a superuser.
    pub(super) fn client(&self, name: &str, end: End) -> Command {
        let mut client = program(name);
        client.arg("--no-password");
        if end == End::Source {
            let options = format!(
                "-c search_path=pg_catalog,pg_temp -c role=none -c standard_conforming_strings=on -c row_security=off {OPTIONS}{} \
                 -c client_min_messages=warning -c default_transaction_isolation=read\\ committed \
                 -c default_transaction_read_only={}",
                self.no_timeouts(),
                !self.settings.is_logical
            );
            client.env("PGOPTIONS", options).arg(format!("--dbname={}", self.source.connection()));
        } else {
            client.env("PGOPTIONS", self.target_options()).env("PGPASSWORD", password().unwrap_or_default());
            client.arg(format!("--dbname={} user=postgres", self.target()));
        }
        client
    }

    pub(super) fn target_options(&self) -> String {
        // A deleted database waits for no standby.
        let commit = if self.settings.last_slot.is_some() { "local" } else { "on" };
        format!(
            "{SESSION} {OPTIONS} -c synchronous_commit={commit} -c log_statement=none -c client_min_messages=warning"
        )
    }

    /// psql at an end, with the variables that each script can use.
    pub(super) fn at(&self, end: End) -> Psql {
        let mut command = self.client("psql", end);
        command
            .args(["--no-psqlrc", "--quiet", "--tuples-only", "--no-align"])
            .env("PGCLIENTENCODING", "UTF8");
        let settings = self.settings;
        let facts = [
            ("ON_ERROR_STOP", "1".to_owned()),
            ("slot", self.slot.clone()),
            ("request", settings.request.to_string()),
            ("roles", settings.roles.join(",")),
            ("converts", settings.converts.to_string()),
            ("profile", self.profile.clone()),
            ("keeps_rights", self.keeps_rights.to_string()),
            ("checksums", self.checksums.to_string()),
        ];
        let snapshot =
            self.snapshot.clone().filter(|_| end == End::Source).map(|snapshot| ("snapshot", snapshot));
        let parts = PARTS.map(|(name, part)| (name, part.to_owned()));
        facts
            .into_iter()
            .chain(snapshot)
            .chain(parts)
            .fold(Psql(command), |psql, (name, value)| psql.set(name, value))
    }

    pub(super) fn at_source(&self) -> Psql {
        self.at(End::Source)
    }

    pub(super) fn at_target(&self) -> Psql {
        self.at(End::Target)
    }

    pub(super) fn read_profile(&mut self) -> Result<()> {
        self.profile =
            self.at_source().set("hosts", self.settings.source_hosts.join(",")).run(sql!("profile"))?;
        Ok(())
    }

    /// Lets the scripts with the prelude see the source as it is now, during some work.
    pub(super) fn in_snapshot<T>(&mut self, work: impl FnOnce(&mut Self) -> Result<T>) -> Result<T> {
        let mut holder = self.at_source().open()?;
        let Some(snapshot) =
            holder.ask("begin isolation level repeatable read; select pg_export_snapshot();")?
        else {
            return holder
                .close()
                .and(Err(anyhow::anyhow!("it has not answered")))
                .context("the source gives no snapshot");
        };
        self.snapshot = Some(snapshot);
        let result = work(self);
        self.snapshot = None;
        let _ = holder.close();
        result
    }
}

/// A script whose variable `found` has a text.
pub fn given(found: &str, script: &str) -> String {
    let found = found.replace('\\', r"\\").replace('\'', "''").replace('\n', r"\n").replace('\r', r"\r");
    format!("{}\\set found '{found}'\n{script}", sql!("prelude"))
}

pub struct Psql(pub Command);

impl Psql {
    pub fn set(mut self, name: &str, value: impl std::fmt::Display) -> Self {
        self.0.arg(format!("--set={name}={value}"));
        self
    }

    /// Goes on after errors.
    pub fn leniently(self) -> Self {
        self.set("ON_ERROR_STOP", 0)
    }

    /// Connects with another string.
    pub fn to(mut self, connection: &str) -> Self {
        self.0.arg(format!("--dbname={connection}"));
        self
    }

    /// Runs a script, and returns its output without the last line break.
    pub fn run(mut self, script: &str) -> Result<String> {
        text(checked(self.0.fed(script)?.ended()?)?)
    }

    /// Runs statements as they are, in one transaction.
    pub fn command(mut self, statements: &str) -> Result<String> {
        text(checked(self.0.arg("--command").arg(statements).ended()?)?)
    }

    /// The JSON that a query returns.
    pub fn ask(self, query: &str) -> Result<String> {
        self.run(&format!("{} select coalesce(({query}), '[]')", sql!("prelude")))
    }

    /// Runs a script whose variable `found` has a text.
    pub fn tell(self, found: &str, script: &str) -> Result<String> {
        self.run(&given(found, script))
    }

    /// Runs the script in a file, and writes its output to another.
    pub fn pipe(mut self, input: impl Into<Stdio>, output: impl Into<Stdio>) -> Result<()> {
        let errors = in_memory()?;
        let code = self.0.stdin(input).stdout(output).stderr(errors.try_clone()?).passing(None)?;
        checked(Ended { code, errors: content(errors)?, ..Ended::default() }).map(drop)
    }

    pub fn open(mut self) -> Result<Open> {
        let errors = in_memory()?;
        let mut child =
            self.0.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(errors.try_clone()?).start()?;
        let output = BufReader::new(child.stdout.take().context("psql has no output")?);
        Ok(Open { child, output, errors })
    }
}

fn text(ended: Ended) -> Result<String> {
    Ok(String::from_utf8(ended.output)?.trim_end_matches('\n').to_owned())
}

/// A session that waits for statements.
pub struct Open {
    child: Child,
    output: BufReader<ChildStdout>,
    errors: File,
}

impl Open {
    /// Sends a script, and returns the next line of the output. None if the session has ended.
    pub fn ask(&mut self, script: &str) -> Result<Option<String>> {
        let mut line = String::new();
        self.send(script);
        self.output.read_line(&mut line)?;
        Ok(line.strip_suffix('\n').map(str::to_owned))
    }

    /// The exit code tells if the session has ended before.
    pub fn send(&mut self, script: &str) {
        let _ = self.child.stdin.as_mut().map(|input| writeln!(input, "{script}"));
    }

    /// Ends the input, and returns the rest of the output.
    pub fn close(mut self) -> Result<String> {
        let mut output = Vec::new();
        drop(self.child.stdin.take());
        self.output.read_to_end(&mut output)?;
        text(checked(Ended { code: code(self.child.wait()?), output, errors: content(self.errors)? })?)
    }
}
