//! Checks the source, rehearses its schema, and copies its dump.

use anyhow::{Context, Result, anyhow, ensure};
use multigres_agent::settings::Stage;
use serde_json::{Value, json};

use super::Job;
use super::dump::MOST_BYTES;
use super::fence::MAY_FENCE;
use super::proof::{Facts, must_be_empty};
use super::sessions::End;
use crate::system::now;
use crate::system::outcome::refusal;
use crate::system::programs::find;

const DETACH: &str = "No dump has what was added to an extension; update it, detach them with ALTER EXTENSION, or use importFrom.exclude";

/// The state of the source.
struct Measure {
    schema: Facts,
    tables: String,
    sums: Facts,
}

impl Job<'_> {
    pub(super) fn copy(&mut self) -> Result<()> {
        self.step("release the source", Self::release)?;
        self.step("check the source", Self::check)?;
        let rights = self.step("prepare the database", Self::prepare)?;
        self.step("dump the schema", |job| job.dump("--schema-only"))?;
        self.step("restore the schema", |job| job.restore(rights.as_deref(), None))?;
        self.step("rehearse", Self::rehearse)?;
        if self.settings.is_logical {
            self.step("subscribe", Self::subscribe)?;
            return self.step("follow the source", Self::follow);
        }
        let began = now();
        let (rights, rows, source) = self.in_snapshot(|job| {
            let rights = job.step("remove the rehearsal", Self::prepare)?;
            let rows = job.step("dump the source", |job| {
                job.dump(&format!("--snapshot={}", job.snapshot.as_deref().unwrap_or_default()))?;
                job.fetch_rows("not is_own")
            })?;
            Ok((rights, rows, job.step("sum up the source", |job| job.measure_source())?))
        })?;
        self.step("restore the dump", |job| job.restore(rights.as_deref(), Some(&rows)))?;
        self.step("complete the copy", Self::complete_dump)?;
        self.step("compare the copy", |job| {
            job.compare_structures(&source.schema, DETACH, &[])?;
            job.compare_sums(&source.sums, &job.sum_rows(End::Target, &source.tables, || ())?)
        })?;
        if !self.settings.accepts_changes {
            self.step("look for changes of the source", |job| job.find_changes(&source))?;
        }
        let fields = json!({"stage": Stage::Copied, "copied": now(), "suspended": false});
        self.note(&fields, &format!("The copy took {} s.", now() - began))
    }

    /// Reports all problems at once.
    fn check(&mut self) -> Result<()> {
        let lacking = ["pg_dump", "pg_restore"].into_iter().filter(|name| find(name).next().is_none());
        let mut problems: Vec<String> =
            lacking.map(|name| format!("The image lacks {name}; use another one.")).collect();
        // A Secret may be created a little later, and a connection may fail only for a moment.
        ensure!(
            [&self.source.hosts, &self.source.user, &self.source.database]
                .iter()
                .all(|value| !value.is_empty()),
            "the Secret of the source does not exist, or lacks one of the keys host, username and dbname"
        );
        self.version = None;
        let version = self.at_source().command("show server_version_num").map_err(|error| {
            anyhow!(
                "no connection to the source: {error:#}. Check its Secret, its pg_hba.conf and the network"
            )
        })?;
        if *self.version.insert(version.parse().context("the source names no version")?) < 120_000 {
            return Err(refusal("the source is older than PostgreSQL 12; use pg_dump by hand"));
        }
        let target = self.at_target().run(sql!("target"))?;
        let replication = format!("{} replication=database", self.source.connection());
        if self.settings.is_logical
            && let Err(error) = self.at_source().to(&replication).command("IDENTIFY_SYSTEM")
        {
            problems.push(format!("Replication is refused: {error:#}; give the user REPLICATION."));
        }
        self.read_profile()?;
        self.keeps_rights = serde_json::from_str::<Value>(&self.profile)?["keepsRights"] == true;
        let mut plain = self.at_source();
        plain.0.env("PGOPTIONS", "-c search_path=pg_catalog,pg_temp");
        let timeout: u64 = plain
            .command("select setting from pg_catalog.pg_settings where name = 'statement_timeout'")?
            .parse()?;
        let check = self
            .at_source()
            .set("target", target)
            .set("is_logical", self.settings.is_logical)
            .set("may_fence", MAY_FENCE);
        let check = check
            .set("volume", self.settings.volume_bytes)
            .set("most_bytes", MOST_BYTES)
            .set("timeout", timeout);
        problems.extend(check.run(sql!("check"))?.lines().map(str::to_owned));
        if problems.is_empty() {
            Ok(())
        } else {
            Err(refusal(format!("{} Nothing was copied", problems.join(" "))))
        }
    }

    /// Removes what an earlier attempt has copied, and creates the roles. The operator lets those of applications log in later.
    /// Returns the rights of the source, if they are kept.
    fn prepare(&mut self) -> Result<Option<String>> {
        let number = |query| Ok::<i64, anyhow::Error>(self.at_source().run(query)?.parse()?);
        let fields = json!({
            "from": self.settings.request, "stage": Stage::Copying, "copied": null, "lagBytes": null, "stalledSeconds": null,
            "tables": number("select pg_catalog.count(*) from (:relations) it where relkind = 'r'")?,
            "totalBytes": number("select pg_catalog.pg_database_size(pg_catalog.current_database())")?,
            "differences": [], "suspended": true, "version": self.version, "keepsRights": self.keeps_rights,
        });
        self.note(&fields, "")?;
        self.at_target().command(
            "select pg_catalog.pg_terminate_backend(pid, 10000) from pg_catalog.pg_stat_activity where usename = 'multigres_import'",
        )?;
        self.at_target().leniently().run(sql!("resume"))?;
        // An earlier attempt may have copied what is excluded now.
        self.at_target().set("request", "{}").run(sql!("disown", "clear"))?;
        self.at_target()
            .command(&format!("{}; grant multigres_owner to multigres_import", self.settings.statements))?;
        if !self.keeps_rights {
            return Ok(None);
        }
        let rights = self.at_source().ask(sql!("read_rights"))?;
        self.insist(self.at_target().tell(&rights, sql!("keep_roles"))).map(|()| Some(rights))
    }

    /// Tries everything that needs no change of the source, with the restored schema.
    fn rehearse(&mut self) -> Result<()> {
        self.insist(self.suspend_checks())?;
        self.insist(self.resume_checks())?;
        let schema = self.describe(End::Source)?;
        self.compare_structures(&schema, DETACH, &[])?;
        if !self.settings.is_logical {
            return Ok(());
        }
        self.suspend_checks()?;
        self.at_target().run(sql!("ungroup"))?;
        self.accept_differences(&schema)?;
        self.in_snapshot(|job| job.copy_separately("oid in (select oid from (:unpublishable) it)"))?;
        self.note_differences()
    }

    fn measure_source(&self) -> Result<Measure> {
        let (schema, tables) = (self.describe(End::Source)?, self.tables("true")?);
        Ok(Measure { schema, sums: self.sum_rows(End::Source, &tables, || ())?, tables })
    }

    fn complete_dump(&mut self) -> Result<()> {
        self.set_sequences()?;
        self.suspend_checks()?;
        self.refresh_views()?;
        self.at_target().command("analyze")?;
        self.at_target().run(sql!("ungroup"))?;
        self.resume_checks()?;
        self.note_differences()
    }

    /// The source must still be as in its dump.
    fn find_changes(&self, dumped: &Measure) -> Result<()> {
        let now = self.measure_source()?;
        let advice = "Stop its writes, use the method Logical, or set importFrom.acceptChanges";
        [now.sums.contrast(&dumped.sums), now.schema.contrast(&dumped.schema)].iter().try_for_each(
            |changes| must_be_empty(changes, "the source has changed since its dump began", advice),
        )
    }
}
