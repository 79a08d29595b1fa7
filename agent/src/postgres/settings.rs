//! The files with the parameters of a server. `postgresql.auto.conf` has the values of `ALTER SYSTEM`, in any encoding.

use std::path::Path;

use anyhow::{Context, Result};

use crate::paths::{BACKUP_LABEL, DATA, DATA_SETTINGS, STORED_SETTINGS};
use crate::system::files::Files;
use crate::system::programs::{Run, program};

pub const STANDBYS: &str = "synchronous_standby_names";
pub const PRIMARY: &str = "primary_conninfo";
pub const RESTORE_COMMAND: &str = "restore_command";
/// The values of Multigres and pgBackRest.
const OWN: [&str; 7] = [
    "archive_command",
    "archive_mode",
    "archive_timeout",
    PRIMARY,
    RESTORE_COMMAND,
    "synchronous_commit",
    STANDBYS,
];

/// The lines of `postgresql.auto.conf`.
pub struct Stored(pub Vec<u8>);

impl Stored {
    pub fn read() -> Result<Self> {
        STORED_SETTINGS.bytes().map(Self)
    }

    /// Each line with the name of its parameter, in lower case. That of a comment is empty.
    fn lines(&self) -> impl DoubleEndedIterator<Item = (String, &[u8])> {
        self.0.split_inclusive(|byte| *byte == b'\n').map(|line| {
            let name =
                line.trim_ascii().split(|byte| byte.is_ascii_whitespace() || b"=#".contains(byte)).next();
            (String::from_utf8_lossy(name.unwrap_or_default()).to_lowercase(), line)
        })
    }

    /// The last line of a parameter, unless its value is empty.
    pub fn line(&self, name: &str) -> Option<String> {
        let (_, line) = self.lines().rfind(|(found, _)| found == name)?;
        Some(String::from_utf8_lossy(line).trim().to_owned()).filter(|line| !line.ends_with(" = ''"))
    }

    pub fn is_set(&self, name: &str) -> bool {
        self.line(name).is_some()
    }

    /// True if any line gives it a value, even one that a later line overrides.
    pub fn was_set(&self, name: &str) -> bool {
        self.lines().any(|(found, line)| found == name && !line.trim_ascii_end().ends_with(b" = ''"))
    }

    /// The names of the values that a user has stored.
    pub fn overrides(&self) -> Vec<String> {
        self.lines()
            .map(|(name, _)| name)
            .filter(|name| !name.is_empty() && !OWN.contains(&name.as_str()))
            .collect()
    }

    pub fn without(&self, is_removed: impl Fn(&str) -> bool) -> Vec<u8> {
        self.lines().filter(|(name, _)| !is_removed(name)).flat_map(|(_, line)| line).copied().collect()
    }

    /// The lines in which a standby logs in with this role.
    pub fn with_role(&self, role: &str) -> Vec<u8> {
        let change = |(name, line): (String, &[u8])| {
            let text = String::from_utf8_lossy(line);
            let Some((before, after)) = text.split_once("user=").filter(|_| name == PRIMARY) else {
                return line.to_vec();
            };
            let after = after.trim_start_matches(|letter: char| letter.is_ascii_lowercase() || letter == '_');
            format!("{before}user={role}{after}").into_bytes()
        };
        self.lines().flat_map(change).collect()
    }

    /// Writes other lines, if they differ.
    pub fn replace(&self, lines: &[u8]) -> Result<()> {
        if lines == self.0 { Ok(()) } else { STORED_SETTINGS.replace(lines) }
    }
}

/// Removes the lines of a parameter.
pub fn reset(name: &str) -> Result<()> {
    let stored = Stored::read()?;
    stored.replace(&stored.without(|found| found == name))
}

/// Removes the user's values that are not kept, because no SQL can undo one that keeps a server from starting. On a full
/// volume, the file stays as it is. The log gets only names, because values may be secrets.
pub fn remove_overrides(is_kept: impl Fn(&str) -> bool) -> Result<()> {
    let stored = Stored::read()?;
    let mut removed = stored.overrides();
    removed.retain(|name| !is_kept(name));
    if !removed.is_empty()
        && stored.replace(&stored.without(|name| removed.iter().any(|it| it == name))).is_ok()
    {
        let names = removed.join(" ");
        warn!("These values of ALTER SYSTEM are removed: {names}. Write those that you need into the spec.");
    }
    Ok(())
}

/// Data from a backup or a rewind has the overrides of another instance, and keeps none. Other data keeps those of
/// extensions, and those that PostgreSQL can reload.
pub fn prune_overrides() -> Result<()> {
    if Stored::read()?.overrides().is_empty() {
        return Ok(());
    } else if BACKUP_LABEL.has()? {
        return remove_overrides(|_| false);
    }
    let Ok(described) = program("postgres").arg("--describe-config").answer() else { return Ok(()) };
    remove_overrides(|name| name.contains('.') || is_reloadable(&described.to_lowercase(), name))
}

/// The exceptions are those of `planner/src/settings.rs`: a wrong value stops a start or each session.
fn is_reloadable(described: &str, name: &str) -> bool {
    let context =
        described.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix('\t')?.split('\t').next());
    context.is_some_and(|context| context != "postmaster")
        && !name.ends_with("_preload_libraries")
        && !["log_directory", "log_filename"].contains(&name)
}

/// The value that a server would have, which starts with this file.
pub fn effective(name: &str, file: &Path) -> Result<String> {
    let mut postgres = program("postgres");
    postgres.args(["-C", name, "-D"]).arg(&*DATA).arg("-c").arg(format!("config_file={}", file.display()));
    postgres.answer().with_context(|| format!("cannot read {name}"))
}

/// Makes the server read a file, if that exists.
pub fn include(file: &Path) -> Result<()> {
    let line = format!("include_if_exists = '{}'", file.display());
    if DATA_SETTINGS.has_line(&line)? { Ok(()) } else { DATA_SETTINGS.append(format!("\n{line}\n")) }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LINES: &[u8] =
        b"# Do not edit\n\nprimary_conninfo = 'host=a user=postgres port=1'\n Work_Mem=1\napp.key = '\xe4'\n\
        synchronous_standby_names = 'a'\nsynchronous_standby_names = ''\n";

    #[test]
    fn the_last_line_of_a_parameter_counts_and_others_keep_their_bytes() {
        let stored = Stored(LINES.to_vec());
        assert_eq!(
            [PRIMARY, STANDBYS, RESTORE_COMMAND].map(|name| stored.is_set(name)),
            [true, false, false]
        );
        assert_eq!(stored.overrides(), ["work_mem", "app.key"]);
        assert_eq!(stored.without(|name| name != "app.key"), b"app.key = '\xe4'\n");
        assert_eq!(stored.with_role("postgres"), LINES);
        let changed = Stored(stored.with_role("own_role"));
        assert_eq!(changed.line(PRIMARY).unwrap(), "primary_conninfo = 'host=a user=own_role port=1'");
    }

    #[test]
    fn only_values_that_stop_no_start_are_kept() {
        let described = "work_mem\tuser\tx\nport\tpostmaster\tx\nlog_filename\tsighup\nsession_preload_libraries\tsuperuser";
        let names = ["work_mem", "work", "port", "log_filename", "session_preload_libraries"];
        assert_eq!(names.map(|name| is_reloadable(described, name)), [true, false, false, false, false]);
    }
}
