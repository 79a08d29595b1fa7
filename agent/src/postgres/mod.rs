//! The data of PostgreSQL, its server and its programs.

pub mod collations;
pub mod data;
pub mod private;
pub mod server;
pub mod session;
pub mod settings;

use std::process::Command;

use anyhow::Result;

use crate::paths::PASSWORD;
use crate::system::files::Files;
use crate::system::programs::{Run, program};

/// The name of the superuser.
pub const SUPERUSER: &str = "postgres";

/// initdb with these arguments.
pub fn initdb(arguments: &[&str]) -> Result<Command> {
    let mut command = program("initdb");
    command.args(arguments).args(no_huge_pages()?);
    Ok(command)
}

/// initdb dies of a bus error if its node has huge pages that its container may not use. Version 15 takes no parameters.
pub fn no_huge_pages() -> Result<Option<&'static str>> {
    Ok(program("initdb").arg("--help").answer()?.contains("--set").then_some("--set=huge_pages=off"))
}

/// The password of the superuser, as its Secret has it now.
pub fn password() -> Result<String> {
    anyhow::ensure!(PASSWORD.has()?, "{} is missing", PASSWORD.display());
    Ok(PASSWORD.text()?.replace(['\r', '\n'], ""))
}

/// A file of passwords with one for all roles and hosts.
pub fn pgpass(password: &str) -> String {
    format!("*:*:*:*:{}\n", password.replace('\\', r"\\").replace(':', r"\:"))
}

/// The role and the password in such a file, or in that of a pooler, which escapes nothing.
pub fn read_pgpass(file: &str) -> Option<(&str, String)> {
    let (role, password) = file.lines().next()?.strip_prefix("*:*:*:")?.split_once(':')?;
    let mut is_escaped = false;
    let is_kept = |character: &char| {
        is_escaped = role == "*" && *character == '\\' && !is_escaped;
        !is_escaped
    };
    Some((role, password.chars().filter(is_kept).collect()))
}

/// The statement that gives a role a password. It has only the verifier.
pub fn set_password(role: &str, password: &str) -> String {
    format!(
        "alter role {role} password '{}'",
        postgres_protocol::password::scram_sha_256(password.as_bytes())
    )
}

/// The last error in a log of PostgreSQL or of a client. Indented lines are details. Logins that PostgreSQL refuses during its
/// recovery do not count.
pub fn last_error(log: &str) -> Option<String> {
    fn message(line: &str) -> Option<&str> {
        let after = |level: &str| line.find(level).map(|at| (at, line[at + level.len()..].trim_start()));
        let (_, message) = ["ERROR:", "FATAL:", "PANIC:", "error:"].into_iter().filter_map(after).min()?;
        // pgBackRest begins with its code.
        Some(
            message
                .strip_prefix('[')
                .and_then(|rest| rest.split_once("]:"))
                .map_or(message, |(_, rest)| rest.trim_start()),
        )
    }
    let errors = log.lines().rev().filter(|line| !line.starts_with(' ')).filter_map(message);
    errors.filter(|message| !message.starts_with("the database system is ")).map(str::to_owned).next()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_error_is_neither_a_detail_nor_a_refused_login() {
        let log = "P00  ERROR: [055]: no file\n  ERROR: a detail\n[7] FATAL:  the database system is starting up\nLOG: end";
        assert_eq!(last_error(log).unwrap(), "no file");
        assert_eq!(
            last_error("psql: error: connection failed: FATAL:  no role").unwrap(),
            "connection failed: FATAL:  no role"
        );
        assert_eq!(last_error("LOG: end"), None);
    }

    #[test]
    fn a_password_stays_as_it_is_in_its_file() {
        for password in ["plain", r"a:b\c\\", ""] {
            assert_eq!(read_pgpass(&pgpass(password)), Some(("*", password.to_owned())));
        }
        assert_eq!(read_pgpass("*:*:*:own:a:b\\c\n"), Some(("own", r"a:b\c".to_owned())));
    }
}
