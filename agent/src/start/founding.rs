//! Creates the first backup of a new shard, before any pooler starts.
//!
//! Left alone, each pooler runs initdb, one of them takes the backup under a lease, and each step waits for a round of their
//! monitors. The agent has no lease. So one instance has a turn, which ends at a set time, and the others wait for a little
//! longer. If that instance fails or never starts, the poolers do the work. No client has written anything by then.

use std::process::Command;

use anyhow::{Context, Result, ensure};
use multigres_agent::facts::{Facts, FirstData};
use postgres_protocol::escape::escape_identifier;

use super::copy::newest_backup;
use crate::instance::consensus::has_served;
use crate::instance::entry::LINKS;
use crate::paths::{
    BACKUP_LABEL, BOOTSTRAPPING, BORROWED, CONFIGURATION, DATA, HBA_TEMPLATE, LAST_START, STANDBY_SIGNAL,
    VOLUME,
};
use crate::postgres::private::{ARCHIVING, Private, insert_rule, session};
use crate::postgres::{no_huge_pages, server, settings};
use crate::repository::Repository;
use crate::system::files::Files;
use crate::system::programs::{Run, path_after, program, seconds};
use crate::system::{facts, now, pause, pod_name};

/// Seconds by which the clocks of two nodes may differ.
const SKEW: i64 = 20;

/// Returns the first backup, or None if the pooler is to create it.
pub fn first_backup(facts: &Facts, repository: &Repository) -> Result<Option<String>> {
    let Some(founding) = &facts.founding else { return Ok(None) };
    if founding.pod != pod_name() {
        while now() < founding.until + SKEW {
            pause(250);
            if let Ok(backup) = newest_backup(&repository.within(seconds(10))) {
                return Ok(Some(backup));
            }
        }
        return Ok(None);
    }
    if now() >= founding.until {
        return Ok(None);
    }
    // With this file, the pooler removes what an interrupted attempt has left.
    BOOTSTRAPPING.put("")?;
    BOOTSTRAPPING.sync()?;
    // Nearly all files are tiny, and each would be synced. With the WAL in the backup, a copy starts without the archive.
    let repository = repository.clone().with("REPO1_BUNDLE", "y").with("ARCHIVE_COPY", "y");
    let server = Private::new(VOLUME.join("founding"), repository);
    let created = create(&server, &facts.database, &founding.data, founding.until);
    if server::runs()? {
        server::pg_ctl("stop").args(["--wait", "--mode=immediate"]).answer()?;
    }
    [&*DATA, &server.directory, &*BOOTSTRAPPING].into_iter().try_for_each(|path| path.remove())?;
    Ok(created
        .inspect_err(|error| warn!("The pooler takes the first backup, because this has failed: {error:#}"))
        .ok())
}

/// Starts the new copy of a first backup as a standby. Its pooler would do the same in its first round, and an orchestrator
/// would learn of it in its own next round.
pub fn start_early() -> Result<()> {
    let facts = facts()?;
    let is_new = BACKUP_LABEL.has()? && STANDBY_SIGNAL.has()? && !has_served()?;
    if facts.founding.is_none() || facts.single.is_some() || !is_new {
        return Ok(());
    }
    if !LAST_START.has_content()? {
        pgctld("start")?.env("PATH", path_after(Some(LINKS))).answer()?;
    }
    Ok(())
}

fn pgctld(verb: &str) -> Result<Command> {
    let mut pgctld =
        program(if BORROWED.join("bin/pgctld").has()? { "pgctld" } else { "/usr/local/bin/pgctld" });
    pgctld.args([verb, "--pooler-dir"]).arg(&*VOLUME).env("PGDATA", &*DATA);
    // The port for metrics belongs to the pgctld that serves.
    pgctld.env_remove("OTEL_METRICS_EXPORTER");
    Ok(pgctld)
}

fn create(server: &Private, database: &str, data: &FirstData, until: i64) -> Result<String> {
    server.directory.remove()?;
    server.directory.make_directory()?;
    // pgctld knows the settings that Multigres expects.
    let initdb: Vec<&str> = data.initdb.iter().map(String::as_str).chain(no_huge_pages()?).collect();
    let options = format!("--pg-initdb-args={}", initdb.join(" "));
    pgctld("init")?.arg("--pg-hba-template").arg(&*HBA_TEMPLATE).arg(options).answer()?;
    settings::include(&CONFIGURATION.join("postgresql.conf"))?;
    // The data is only backed up.
    server.open(&[&ARCHIVING[..], &[("fsync", "off")]].concat())?;
    if database != "postgres" {
        session("postgres")?
            .run(&format!("create database {} strategy file_copy", escape_identifier(database)))?;
    }
    let tables = include_str!("tables.sql");
    session(database)?.run(&format!("{};\n{tables};\n{}", data.role, insert_rule(&data.rule)))?;

    let left = || Some(until - now()).filter(|left| *left > 0).context("the turn has ended");
    let repository = || left().map(|left| server.repository.within(seconds(left.cast_unsigned())));
    // The server of a backup volume starts at the same time.
    let is_used = loop {
        match repository()?.is_used() {
            Ok(is_used) => break is_used,
            Err(_) => pause(200),
        }
    };
    ensure!(!is_used, "the repository is not empty");
    repository()?.create()?;
    server.back_up(&data.backup, seconds(left()?.cast_unsigned()))
}
