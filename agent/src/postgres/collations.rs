//! The order of text that the indexes of a running server have, and their rebuilding for that of its image.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Result};
use multigres_agent::calls::Collations;
use multigres_agent::facts::{ICU, LIBC};

use super::private::session_options;
use super::session::{Session, local};

const DATABASES: &str =
    "select datname from pg_database where datallowconn and datconnlimit <> -2 order by oid desc";
/// Query: what an interrupted `REINDEX CONCURRENTLY` has left.
const LEFTOVERS: &str = "select indexrelid::regclass from pg_index join pg_class on oid = indexrelid \
                         where not indisvalid and relname ~ '_cc(new|old)[0-9]*$'";
/// The most collations and databases that the operator hears of. An owner can create any number.
const MOST: usize = 32;

struct Used {
    oid: String,
    name: String,
    actual: String,
    has_changed: bool,
}

/// Reads the collations of all databases, as a superuser.
pub fn survey(role: &str) -> Result<Collations> {
    let mut found = Collations::default();
    for database in session(role, "postgres")?.column(DATABASES)? {
        let used = used(&session(role, &database)?)?;
        if used.iter().any(|it| it.has_changed) && found.outdated.len() < MOST {
            found.outdated.push(database);
        }
        for Used { name, actual, .. } in used {
            if name == LIBC || (found.order.len() < MOST && name.len() <= 200) {
                found.order.insert(name, actual);
            }
        }
    }
    Ok(found)
}

/// The indexes that earlier attempts have rebuilt, by database.
pub type Rebuilt = BTreeMap<String, BTreeSet<String>>;

/// Rebuilds the indexes that have another order. It goes on after an error, and returns the first one.
pub fn rebuild(role: &str, has_clients: bool, rebuilt: &mut Rebuilt) -> Result<()> {
    let mut result = Ok(());
    for name in session(role, "postgres")?.column(DATABASES)? {
        let done = rebuilt.entry(name.clone()).or_default();
        let attempt = session(role, &name).and_then(|session| rebuild_in(&session, has_clients, done));
        result = result.and(attempt.with_context(|| format!("in database \"{name}\"")));
    }
    result.inspect(|()| rebuilt.clear())
}

fn rebuild_in(session: &Session, has_clients: bool, done: &mut BTreeSet<String>) -> Result<()> {
    let changed: Vec<String> =
        used(session)?.into_iter().filter(|it| it.has_changed).map(|it| it.oid).collect();
    if changed.is_empty() {
        return Ok(());
    }
    let about = |sql: &str| sql.replace("CHANGED", &format!("array[{}]::oid[]", changed.join(", ")));
    session.run(&about(include_str!("collations/forget.sql")))?;
    let mut result = Ok(());
    let indexes = session.rows(&about(include_str!("collations/indexes.sql")))?;
    // Before version 17, the functions of an index get the path of the session. They run as the owner of its table.
    session.run("set search_path = pg_catalog, public, pg_temp")?;
    for row in indexes {
        let [index, is_concurrent] = &row[..] else { continue };
        if done.contains(index) {
            continue;
        }
        say!("Rebuilding index {} for the order of text of this image.", index.escape_debug());
        let mode = if has_clients && is_concurrent == "t" { "concurrently" } else { "" };
        let attempt =
            session.run(&format!("reindex index {mode} {index}")).with_context(|| format!("index {index}"));
        result = result.and(attempt.map(|()| done.extend([index.clone()])));
    }
    session.run("reset search_path")?;
    for index in session.column(LEFTOVERS)? {
        session.run(&format!("drop index concurrently if exists {index}"))?;
    }
    result.and_then(|()| session.run(include_str!("collations/refresh.sql")))
}

fn used(session: &Session) -> Result<Vec<Used>> {
    let used = |row: Vec<String>| {
        let [oid, provider, locale, recorded, actual] = row.try_into().ok()?;
        let name = if provider == "c" { LIBC.to_owned() } else { format!("{ICU}{locale}") };
        Some(Used { oid, name, has_changed: !recorded.is_empty() && recorded != actual, actual })
    };
    Ok(session.rows(include_str!("collations/used.sql"))?.into_iter().filter_map(used).collect())
}

fn session(role: &str, database: &str) -> Result<Session> {
    Session::open(local(role, database).options(session_options()?), None)
}
