//! Statements for the further databases of a shard.
//!
//! Each has groups of its own, and only these may connect to it. The rights are part of the data, so standbys and restored
//! copies have them too. `isolation.sql` keeps the members out of all other databases.

use postgres_protocol::escape::{escape_identifier, escape_literal};

use super::groups::{ACCESS, GROUPS, OWNER, group_in};
use super::protection::block;
use crate::shell;

/// Query for the values that the last [`elsewhere`] has returned.
pub const OUTPUT: &str = "select pg_catalog.pg_read_file('../statements.out')";

/// Statements that close open databases. Their result is a JSON object with the owner of each database.
pub fn inspect() -> String {
    format!(
        "select pg_catalog.json_object_agg(datname, pg_catalog.pg_get_userbyid(datdba)) from pg_catalog.pg_database;\n{}",
        block(include_str!("isolation.sql"))
    )
}

/// The group that owns a further database once it is complete.
pub fn owner(database: &str) -> String {
    group_in(Some(database), OWNER)
}

/// Statements that create a further database, or complete one that exists. A new one is at no time open to other roles.
pub fn provide(main: &str, database: &str, exists: bool) -> String {
    let name = escape_identifier(database);
    let [.., readers] = GROUPS.map(|group| group_in(Some(database), group));
    let access = GROUPS
        .into_iter()
        .fold(ACCESS.to_owned(), |text, group| text.replace(group, &group_in(Some(database), group)));
    // A session in `template1` would prevent its copy.
    let create = format!("create database {name} template template0 allow_connections false");
    let open = format!(
        "revoke connect on database {name} from public; alter database {name} allow_connections true"
    );
    let grant = format!("{access}grant connect on database {name} to {readers}");
    let steps = [(main, create.as_str()), (main, open.as_str()), (database, grant.as_str())];
    elsewhere(&steps[usize::from(exists)..])
}

/// Statements that run others, each in a database and in a transaction of its own. They stop at the first error, and raise it.
pub fn elsewhere(steps: &[(&str, &str)]) -> String {
    let commands: Vec<String> = steps
        .iter()
        .map(|&(database, statements)| {
            format!("PGDATABASE={} psql -XAtqw -c {}", shell::quote(database), shell::quote(statements))
        })
        .collect();
    block(&include_str!("elsewhere.sql").replace(":commands", &escape_literal(&commands.join(" && "))))
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_names_of_groups_never_change() {
        assert_eq!(super::owner("abc"), "multigres_owner_ba7816bf8f01cfea");
    }
}
