//! Lets the poolers log in with a superuser of their own.
//!
//! Only a primary can create the role, and only poolers that can log in elect one. So a pooler uses it only if a file in
//! its data says that it exists. That file travels with backups and rewinds. With older data, the pooler is `postgres` until
//! the operator has created the role and the file, and has replaced its pod.

use multigres_planner::logins::pooler_role;

/// Key of the statements for a new database in the ConfigMap of a shard.
pub const FILE: &str = "pooler_role.sql";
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
