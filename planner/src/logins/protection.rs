//! Statements that every shard gets, with or without roles: the settings of its superusers, and the guard of its keys.
//!
//! The owner of a database may change the settings with which all sessions in it start, also those of the poolers.

pub use multigres_agent::{IS_NEW_COPY, POOLER};
use multigres_crds::resolve::key_bytes;
use multigres_crds::v1alpha1::{MultiShardSpec, StringMap};
use postgres_protocol::escape::escape_literal;
use serde_json::{Map, Value};

use super::backlog;
use super::groups::for_database;
use super::session::block;

/// A query that tells if a standby without a primary has replayed all of its WAL.
pub const HAS_REPLAYED: &str = include_str!("has_replayed.sql");
/// Words with which a standby refuses its vote until then.
pub const STILL_REPLAYING: &str = "it has not replayed its WAL";
/// Archives the corrections of the votes if they are new, so that each copy of a backup has them.
pub const ARCHIVE_VOTES: &str = "select pg_catalog.pg_switch_wal() from pg_catalog.pg_proc \
     where pronamespace = pg_catalog.to_regnamespace('multigres') and proname = 'pg_last_wal_replay_lsn' \
     and pg_catalog.age(xmin) between 0 and 100";

/// Settings that the superuser does not take from its database, and their values unless they are parameters of the shard.
const SETTINGS: [(&str, &str); 14] = [
    // With these, an owner could make poolers run its own code or text, or as another role.
    ("search_path", "\"$user\", public"),
    ("standard_conforming_strings", "on"),
    ("client_encoding", "UTF8"),
    ("role", "none"),
    // Poolers could not record elections, or would not wait for a copy of the record.
    ("default_transaction_read_only", "off"),
    ("default_transaction_isolation", "read committed"),
    ("synchronous_commit", "on"),
    // Poolers could not parse the time of an election.
    ("DateStyle", "ISO, MDY"),
    ("TimeZone", "UTC"),
    // Poolers could not connect, or would lose their statements and connections.
    ("local_preload_libraries", ""),
    ("statement_timeout", "0"),
    ("transaction_timeout", "0"),
    ("idle_session_timeout", "0"),
    ("idle_in_transaction_session_timeout", "0"),
];

/// The shard index `hash` of Multigres: each type of key, with PostgreSQL's function for it and its argument. Smaller integers
/// and `varchar` are cast. The collation makes PostgreSQL hash the bytes of a text.
const HASHES: [(&str, &str, &str); 5] = [
    ("int8", "hashint8extended", "key"),
    ("text", "hashtextextended", "key collate pg_catalog.\"C\""),
    ("bpchar", "hashbpcharextended", "key collate pg_catalog.\"C\""),
    ("uuid", "uuid_hash_extended", "key"),
    ("bytea", "hash_record_extended", "row(key)"),
];
/// The seed of that index, and of PostgreSQL's hash partitions.
const HASH_SEED: i64 = 0x7A5B_2236_7996_DCFD;

/// Statements that give a shard the settings of its superuser, the isolation of its databases, the rights of its groups,
/// the role of its poolers, and its guard. They write nothing if it has these.
pub fn protection(shard: &MultiShardSpec) -> String {
    let statements = [settings_of_superuser(&shard.parameters), isolation(), rights(shard, None)]
        .into_iter()
        .chain(shard.has_own_owners().then(|| backlog::of_leavers(shard)))
        .chain([pooler_role(), votes()])
        .chain(shard.has_slot_failover().then(|| block(include_str!("slots.sql"))))
        .chain(guard(shard));
    statements.collect::<Vec<_>>().join(";\n")
}

/// Statements that keep each role in its databases.
pub(super) fn isolation() -> String {
    [include_str!("claims.sql"), include_str!("isolation.sql")].map(block).join(";\n")
}

/// Statements that give the groups of a database their rights to new objects. They run in that database.
pub(super) fn rights(shard: &MultiShardSpec, database: Option<&str>) -> String {
    let code = include_str!("rights.sql")
        .replace(":as_themselves", &shard.has_own_owners().to_string())
        .replace(":note_sequences;", &backlog::note_existing("unread_sequences"));
    block(&for_database(database, &code))
}

/// Statements that keep the settings of a database from its superuser.
pub fn settings_of_superuser(parameters: &StringMap) -> String {
    block(&include_str!("settings.sql").replace(":settings", &settings(parameters)))
}

/// The superuser's settings, as a literal of JSON.
fn settings(parameters: &StringMap) -> String {
    let value = |(name, default): (&str, &str)| {
        (name.to_owned(), Value::from(parameters.get(name).map_or(default, String::as_str)))
    };
    escape_literal(&Value::Object(SETTINGS.into_iter().map(value).collect::<Map<_, _>>()).to_string())
}

/// Statements that create the role of the poolers, with the password of `postgres`.
pub fn pooler_role() -> String {
    let role = include_str!("pooler_role.sql").replace(":settings", &settings(&StringMap::new()));
    [block(&role), block(include_str!("untracked.sql")), pooler_password()].join(";\n")
}

/// Statements that give that role the password of `postgres`.
pub fn pooler_password() -> String {
    block(include_str!("pooler_password.sql"))
}

/// Statements that correct the votes of standbys. They need the schema that the poolers create.
fn votes() -> String {
    let votes = include_str!("votes.sql").replace(":still_replaying", STILL_REPLAYING);
    block(&votes.replace(":has_replayed", HAS_REPLAYED).replace(":is_new_copy", IS_NEW_COPY))
}

/// The statement for `multigres_shard.owns` and `multigres_shard.holds`. Constraints use them, so neither hash may ever change. The
/// functions run with the search path of their caller, so even the operators in their bodies are qualified.
fn guard(shard: &MultiShardSpec) -> Option<String> {
    let bytes = key_bytes(&shard.shard)?;
    let function = |name: &str, type_: &str, hash: &str| {
        let body = format!(
            "select pg_catalog.get_byte({hash}, 0) operator(pg_catalog.<@) '[{},{})'::pg_catalog.int4range",
            bytes.start, bytes.end
        );
        format!("('{name}', '{type_}', {})", escape_literal(&body))
    };
    let owns = function("owns", "text", "pg_catalog.sha256(pg_catalog.convert_to(key, 'UTF8'))");
    let holds = HASHES.map(|(type_, hash, key)| {
        function("holds", type_, &format!("pg_catalog.int8send(pg_catalog.{hash}({key}, {HASH_SEED}))"))
    });
    let is_needed = !shard.names().is_default();
    let code = include_str!("guard.sql").replace(":is_needed", &is_needed.to_string());
    Some(block(&code.replace(":functions", &format!("{owns}, {}", holds.join(", ")))))
}

#[cfg(test)]
mod tests;
