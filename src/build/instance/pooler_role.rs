//! Lets the poolers log in with a superuser of their own.
//!
//! Only a primary can create the role, and only poolers that can log in elect one. So a pooler uses it only if a file in
//! its data says that it exists. That file travels with backups and rewinds. With older data, the pooler is `postgres` until
//! the operator has created the role and the file, and has replaced its pod.

use k8s_openapi::api::core::v1::Container;
use multigres_planner::logins::{POOLER, pooler_role};

use crate::build::container::env;

/// Key of the statements for a new database in the ConfigMap of a shard.
const FILE: &str = "pooler_role.sql";
/// Writes the file that says that the role exists, if it does.
pub const MARK: &str = include_str!("pooler_role/mark.sql");

/// Statements that give new or restored data the role.
pub fn statements() -> String {
    format!("{};\n{MARK}", pooler_role())
}

/// The file for the ConfigMap of a shard.
pub fn file() -> (&'static str, String) {
    (FILE, format!("begin;\n{};\ncommit;\n", statements()))
}

/// Makes pgctld create the role in a new database, and tells the scripts in the directory `configuration` about it.
pub fn in_pgctld(mut container: Container, configuration: &str) -> Container {
    container.args.get_or_insert_default().push(format!("--pg-initdb-sql-files={configuration}/{FILE}"));
    container.env.get_or_insert_default().push(env("POOLER_ROLE", POOLER));
    container
}

/// Makes a pooler choose its role when it starts.
pub fn in_pooler(mut container: Container) -> Container {
    // Each role keeps this many connections from the others, even if it is idle.
    container.args.get_or_insert_default().push("--connpool-min-capacity-per-user=4".to_owned());
    let shell = ["sh", "-c", include_str!("../../pod/template/choose.sh"), POOLER].map(str::to_owned);
    let command = shell.into_iter().chain(container.command.into_iter().flatten());
    Container { command: Some(command.collect()), ..container }
}

#[cfg(test)]
mod tests;
