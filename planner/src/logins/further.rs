//! Statements for the further databases of a shard.
//!
//! Each has groups of its own, and only these may connect to it. The rights are part of the data, so standbys and restored
//! copies have them too. `isolation.sql` keeps the members out of all other databases.

use multigres_crds::v1alpha1::{FurtherDatabase, Initdb, MultiShardSpec};
use postgres_protocol::escape::{escape_identifier, escape_literal};
use serde::Deserialize;

use super::backlog;
use super::groups::{GROUPS, OWNER, for_database, group_in};
use super::protection::{isolation, rights};
use super::session::{LOCK_TIMEOUT, block};
use crate::shell;

/// Query for the values that the last [`elsewhere`] has returned.
pub const OUTPUT: &str = "select pg_catalog.pg_read_file('../statements.out')";

/// A database that exists.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct Found {
    /// A number that changes if it is dropped and created again.
    pub id: i64,
    /// True if it allows connections.
    pub is_open: bool,
    owner: String,
    /// The roles that may connect to it.
    guests: Vec<String>,
}

impl Found {
    /// True if it has got the rights of [`provide`], under this name.
    pub fn is_complete(&self, database: &str) -> bool {
        let [.., readers] = GROUPS;
        self.owner == owner(database) && self.guests.contains(&group_in(Some(database), readers))
    }
}

/// Statements that close open databases. Their result is a JSON object with a [`Found`] for each database.
pub fn survey() -> String {
    format!(
        "select pg_catalog.json_object_agg(datname, pg_catalog.json_build_object('id', oid::pg_catalog.int8, 'is_open', datallowconn, \
         'owner', pg_catalog.pg_get_userbyid(datdba), \
         'guests', array(select pg_catalog.pg_get_userbyid(grantee) from pg_catalog.aclexplode(datacl) where privilege_type = 'CONNECT'))) \
         from pg_catalog.pg_database;\n{}",
        isolation()
    )
}

/// The group that owns a further database once it is complete.
pub fn owner(database: &str) -> String {
    group_in(Some(database), OWNER)
}

/// Statements that create a further database, or complete one that exists. A new one is at no time open to other roles.
/// The objects that it has get their rights from a [`backlog::batch`].
pub fn provide(main: &str, further: &FurtherDatabase, exists: bool) -> String {
    let database = further.name.as_str();
    let name = escape_identifier(database);
    let [.., readers] = GROUPS.map(|group| group_in(Some(database), group));
    let (access, locale) =
        (for_database(Some(database), &backlog::access()), further.initdb.as_deref().map_or_default(locale));
    // A session in `template1` would prevent its copy.
    let create = format!("create database {name} template template0 allow_connections false{locale}");
    let open = format!(
        "revoke connect on database {name} from public; alter database {name} allow_connections true"
    );
    let grant = format!("{access};\ngrant connect on database {name} to {readers}");
    let steps = [(main, create.as_str()), (main, open.as_str()), (database, grant.as_str())];
    elsewhere(&steps[usize::from(exists)..])
}

/// The options of `create database`.
fn locale(Initdb { encoding, locale, collation, icu_locale }: &Initdb) -> String {
    let provider = if icu_locale.is_some() {
        Some("icu")
    } else {
        locale.as_ref().or(collation.as_ref()).map(|_| "libc")
    };
    let options = [
        ("encoding", Some(encoding.as_deref().unwrap_or("UTF8"))),
        ("lc_ctype", locale.as_deref()),
        ("lc_collate", collation.as_deref().or(locale.as_deref())),
        ("locale_provider", provider),
        ("icu_locale", icu_locale.as_deref()),
    ];
    options
        .into_iter()
        .filter_map(|(option, value)| Some(format!(" {option} {}", escape_literal(value?))))
        .collect()
}

/// Requests that give the groups of these databases their rights to new objects. One would be too long for a command.
pub fn keep_rights(shard: &MultiShardSpec, databases: &[&str]) -> Vec<String> {
    let request = |databases: &[&str]| {
        let statements: Vec<String> =
            databases.iter().map(|database| rights(shard, Some(database))).collect();
        elsewhere(&databases.iter().copied().zip(statements.iter().map(String::as_str)).collect::<Vec<_>>())
    };
    databases.chunks(8).map(request).collect()
}

/// Statements that run others, each in a database and in a transaction of its own. They stop at the first error, and raise it.
pub fn elsewhere(steps: &[(&str, &str)]) -> String {
    let commands: Vec<String> = steps
        .iter()
        .map(|&(database, statements)| {
            format!("PGDATABASE={} psql -XAtqw -c {}", shell::quote(database), shell::quote(statements))
        })
        .collect();
    let code = include_str!("elsewhere.sql").replace(":lock_timeout", LOCK_TIMEOUT);
    block(&code.replace(":commands", &escape_literal(&commands.join(" && "))))
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_names_of_groups_never_change() {
        assert_eq!(super::owner("abc"), "multigres_owner_ba7816bf8f01cfea");
    }
}
