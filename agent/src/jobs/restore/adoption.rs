//! Makes restored data that of a new shard.

use anyhow::Result;
use multigres_agent::settings::Adoption;
use postgres_protocol::escape::escape_identifier;

use crate::paths::{DATA, HBA_TEMPLATE, MADE_BY};
use crate::postgres::private::{insert_rule, session};
use crate::postgres::{SUPERUSER, password, set_password};
use crate::system::files::Files;
use crate::system::outcome::refusal;

/// The columns of the tables of Multigres v0.1.0, as `columns.sql` returns them.
const TABLES: [&str; 6] = [
    "current_rule: shard_id bytea, coordinator_term bigint, leader_subterm bigint, leader_id text, coordinator_id text, \
     cohort_members text[], durability_policy_name text, durability_quorum_type text, durability_required_count integer, \
     created_at timestamp with time zone",
    "heartbeat: shard_id bytea, leader_id text, ts bigint",
    "rule_history: coordinator_term bigint, leader_subterm bigint, event_type text, leader_id text, coordinator_id text, \
     wal_position text, accepted_members text[], reason text, cohort_members text[], durability_policy_name text, \
     durability_quorum_type text, durability_required_count integer, operation text, created_at timestamp with time zone",
    "shard: oid bigint, tablegroup_oid bigint, shard_name text, key_range_start bytea, key_range_end bytea",
    "tablegroup: oid bigint, name text, type text",
    "tablegroup_table: oid bigint, tablegroup_oid bigint, name text",
];

/// Renames the main database. One named `postgres` must remain, because programs connect to it.
pub fn rename(Adoption { source_database: from, database: to, .. }: &Adoption) -> Result<()> {
    let session = session("template1")?;
    let has = |name: &str| {
        Ok::<_, anyhow::Error>(session.column("select datname from pg_database")?.iter().any(|it| it == name))
    };
    if from != to && has(from)? {
        if to == "postgres" {
            session.run("alter database postgres rename to postgres_of_source")?;
        }
        if !has(to)? {
            session.run(&format!(
                "alter database {} rename to {}",
                escape_identifier(from),
                escape_identifier(to)
            ))?;
        }
    }
    if !has("postgres")? {
        session.run("create database postgres")?;
        if session.value("select has_database_privilege('public', 'template1', 'connect')")? != "t" {
            session.run("revoke connect on database postgres from public")?;
        }
    }
    if !has(to)? {
        Err(refusal(format!("the backup has no database \"{from}\"")))
    } else if from != to && from != "postgres" && has(from)? {
        Err(refusal(format!(
            "the backup has a further database \"{to}\"; give the new database another name"
        )))
    } else {
        Ok(())
    }
}

/// Resets the tables of the consensus to those of a new shard.
pub fn forget(adoption: &Adoption) -> Result<()> {
    let session = session(&adoption.database)?;
    let tables = session.column(include_str!("columns.sql"))?;
    if tables != TABLES {
        say!("schema multigres has: {}", tables.join("\n"));
        return Err(refusal(format!(
            "schema multigres of database \"{}\" is not that of Multigres v0.1.0, the only one that is known",
            adoption.source_database
        )));
    }
    session.run(&format!(
        "truncate multigres.rule_history, multigres.heartbeat, multigres.current_rule; {}",
        insert_rule(&adoption.rule)
    ))
}

/// Replaces the password of the source, removes its replication settings, and disables its subscriptions. The superuser gets its
/// settings here, because poolers connect before the operator does.
pub fn adopt(adoption: &Adoption, notes_request: bool) -> Result<()> {
    let template = session("template1")?;
    template.run(&set_password(SUPERUSER, &password()?))?;
    session(&adoption.database)?.run(&adoption.statements)?;
    template.column(include_str!("resets.sql"))?.iter().try_for_each(|reset| template.run(reset))?;
    // This catalog has those of all databases, also of closed ones, and no worker runs now.
    template.run("update pg_subscription set subenabled = false")?;
    DATA.join("pg_hba.conf").put(std::fs::read(&*HBA_TEMPLATE)?)?;
    DATA.join("multigres").remove()?;
    if notes_request {
        let session = session(&adoption.database)?;
        session.column(include_str!("fences.sql"))?.iter().try_for_each(|lift| session.run(lift))?;
        MADE_BY.put(format!("{}\n", adoption.request.as_deref().unwrap_or_default()))
    } else {
        Ok(())
    }
}
