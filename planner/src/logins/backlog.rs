//! Work that grows with the number of objects: their new owners, and the rights to those that are older than their groups.
//!
//! One transaction would lock all of them until the last is free. So a change of roles only commits a note, as a setting of a role in
//! a database. Only a superuser can change such a setting, and it outlasts failovers and the operator. [`batch`] does the work.

use multigres_crds::v1alpha1::MultiShardSpec;
use postgres_protocol::escape::escape_literal;
use serde::Deserialize;

use super::groups::{CREATE_GROUPS, OWNER, group_in};
use super::session::{LOCK_TIMEOUT, block};

const NOTES: &str = include_str!("backlog/notes.sql");
/// Query for the owner of the current object of `batch.sql`.
const CURRENT_OWNER: &str = "select refobjid from pg_catalog.pg_shdepend \
    where (dbid, classid, objid, deptype) = (item.dbid, item.classid, item.objid, 'o')";

/// The first object that a [`batch`] had to leave.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct Obstacle {
    /// Its kind, such as `table`.
    pub kind: String,
    /// Its name, with its schema.
    pub name: String,
    /// The process that has locked it, if that is known.
    pub process: Option<i32>,
    /// The error of PostgreSQL. None if the object is locked.
    pub error: Option<String>,
    /// The number of further obstacles.
    pub others: u64,
}

impl Obstacle {
    /// Reads the error of a [`batch`]. None if that has another cause.
    pub fn of(error: &str) -> Option<Self> {
        serde_json::Deserializer::from_str(&error[error.find('{')?..]).into_iter().next()?.ok()
    }
}

/// Query for the databases that need a [`batch`], as a JSON list. Its order is random, so that none always comes last.
pub fn databases() -> String {
    format!(
        "select coalesce(pg_catalog.json_agg(datname order by pg_catalog.random()), '[]') \
         from (select distinct datname from ({NOTES}) notes) places"
    )
}

/// A statement that works for about a second in its database. It commits, so it must be the only one of its request. It fails with
/// an [`Obstacle`] if nothing else is left that it can do.
pub fn batch() -> String {
    let code = include_str!("backlog/batch.sql")
        .replace(":notes", NOTES)
        .replace(":owners", include_str!("backlog/owners.sql"))
        .replace(":rights", include_str!("backlog/rights.sql"))
        .replace(":current_owner", CURRENT_OWNER)
        .replace(":lock_timeout", LOCK_TIMEOUT);
    format!("do {}", escape_literal(&code))
}

/// Statements that create the groups of applications. The schemas, tables and sequences that exist are only noted.
pub(crate) fn access() -> String {
    format!("{CREATE_GROUPS}{}", block(&format!("begin\n{}end", note_existing("without_rights"))))
}

/// A statement of PL/pgSQL that gives the objects of this database a note of `rights.sql`.
pub(super) fn note_existing(note: &str) -> String {
    include_str!("backlog/existing.sql").replace(":note", note)
}

/// Statements that note that a role gets the objects of others, in the main database or in a further one.
pub(super) fn hand_over(database: Option<&str>, givers: &[&str], taker: &str) -> String {
    let row =
        |giver: &&str| format!("({}, {}, {})", name(database), escape_literal(giver), escape_literal(taker));
    heirs(&format!("values {}", givers.iter().map(row).collect::<Vec<_>>().join(", ")))
}

/// Statements that note that the owners of each database get the objects of the roles that have left it.
pub(super) fn of_leavers(shard: &MultiShardSpec) -> String {
    let further = shard.further_databases.iter().map(|database| Some(database.name.as_str()));
    let row = |database| format!("({}, '{}')", name(database), group_in(database, OWNER));
    let places: Vec<String> = further.chain([None]).map(row).collect();
    heirs(&include_str!("backlog/leavers.sql").replace(":places", &places.join(", ")))
}

fn heirs(handovers: &str) -> String {
    block(&include_str!("backlog/heirs.sql").replace(":handovers", handovers))
}

fn name(database: Option<&str>) -> String {
    database.map_or_else(|| "pg_catalog.current_database()".to_owned(), escape_literal)
}
