//! The record of an import in its new database.

use anyhow::{Context, Result};
use multigres_agent::settings::Stage;
use serde::Deserialize;
use serde_json::Value;

use super::Job;

/// The fields that a Job reads again. Each may be missing.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Record {
    pub from: Value,
    pub stage: Option<Stage>,
    pub slot: Option<String>,
    pub version: Option<u32>,
    pub keeps_rights: Option<bool>,
    /// The timeline of the target when it subscribed.
    pub timeline: Option<String>,
    pub remark: Option<String>,
    pub suspended: Option<bool>,
}

impl Job<'_> {
    pub(super) fn record(&self) -> Result<Record> {
        let query = "select coalesce(pg_catalog.shobj_description(pg_catalog.to_regrole('multigres_import'), 'pg_authid'), '{}')";
        serde_json::from_str(&self.at_target().command(query)?)
            .context("cannot read the record of the import")
    }

    /// Changes fields of the record, and its remark. Fails if the copy has taken over, except to record the end of that.
    pub(super) fn note(&self, fields: &Value, remark: &str) -> Result<()> {
        self.note_leftovers(fields, remark, "")
    }

    /// The same, with advice about what is left in a source.
    pub(super) fn note_leftovers(&self, fields: &Value, remark: &str, left: &str) -> Result<()> {
        self.at_target()
            .set("fields", fields)
            .set("remark", remark)
            .set("left", left)
            .run(sql!("note"))
            .map(drop)
    }

    /// Each new primary of the target has another one.
    pub(super) fn timeline(&self) -> Result<String> {
        self.at_target()
            .command("select pg_catalog.left(pg_catalog.pg_walfile_name(pg_catalog.pg_current_wal_lsn()), 8)")
    }
}
