//! Keeps the password with which a standby logs in to its primary up to date, without a restart.

use k8s_openapi::api::core::v1::Probe;

use crate::build::container::with_script_before;

/// The password file that v0.1.0 names in `primary_conninfo`. pgBackRest uses it too.
pub const FILE: &str = "/data/pgbackrest/pgbackrest.pgpass";
/// Updates the file when the mounted password has changed and PostgreSQL accepts it.
const SCRIPT: &str = include_str!("../../pod/frozen/pgpass.sh");

/// Extends a probe, so that it also updates the password file. `password` is the file with the mounted password.
pub fn updating(probe: Probe, password: &str, sockets: &str, port: &str) -> Probe {
    with_script_before(probe, "pgpass", SCRIPT, &[password, FILE, sockets, port])
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::PermissionsExt;
    use std::process::Command;

    use super::*;
    use crate::build::container::exec;

    /// Replaces psql in tests. It accepts one password.
    const PSQL: &str = r#"#!/bin/sh
[ "$(cat "$PGPASSFILE")" = '*:*:*:postgres:accepted' ]
"#;
    /// Replaces date in tests.
    const DATE: &str = "#!/bin/sh\necho 12:00\n";

    #[test]
    fn only_a_password_that_the_primary_accepts_is_written_to_the_file() {
        const NOW: Option<&str> = Some("12:00\n");
        const BEFORE: Option<&str> = Some("11:59\n");
        // The mounted password, that in the file before and after, and the minute of the last refusal before and after.
        for (what, mounted, [before, after], refused) in [
            ("as before", "former", [Some("former"), Some("former")], [None, None]),
            ("changed", "accepted", [Some("former"), Some("accepted")], [None, None]),
            ("changed, with a line break", "accepted\r\n", [Some("former"), Some("accepted")], [None, None]),
            ("not accepted yet", "early", [Some("former"), Some("former")], [None, NOW]),
            ("still not accepted", "early", [Some("former"), Some("former")], [BEFORE, NOW]),
            ("refused in this minute", "accepted", [Some("former"), Some("former")], [NOW, NOW]),
            ("refused before", "accepted", [Some("former"), Some("accepted")], [BEFORE, None]),
            ("the pooler has not started yet", "accepted", [None, None], [None, None]),
        ] {
            let line = |password: &str| format!("*:*:*:postgres:{password}\n");
            let (before, after) = (before.map(line), after.map(line));
            let directory = tempfile::tempdir().unwrap();
            let at = |name: &str| directory.path().join(name).to_str().unwrap().to_owned();
            for (program, script) in [("psql", PSQL), ("date", DATE)] {
                fs::write(at(program), script).unwrap();
                fs::set_permissions(at(program), fs::Permissions::from_mode(0o755)).unwrap();
            }
            if let Some(minute) = refused[0] {
                fs::write(at("pgpass.refused"), minute).unwrap();
            }
            fs::write(at("mounted"), mounted).unwrap();
            if let Some(before) = &before {
                fs::write(at("pgpass"), before).unwrap();
                fs::set_permissions(at("pgpass"), fs::Permissions::from_mode(0o600)).unwrap();
            }
            let probe = updating(exec(&["sh", "-c", "exit $1", "probe", "7"]), &at("mounted"), "/s", "5432");
            let command = probe.exec.unwrap().command.unwrap();
            let command: Vec<String> =
                command.into_iter().map(|word| if word == FILE { at("pgpass") } else { word }).collect();
            let path = format!("{}:{}", directory.path().display(), std::env::var("PATH").unwrap());
            let output = Command::new(&command[0]).args(&command[1..]).env("PATH", path).output().unwrap();
            assert_eq!(output.status.code(), Some(7), "{what}: the probe itself decides");
            assert!(output.stderr.is_empty(), "{what}: {output:?}");
            assert_eq!(fs::read_to_string(at("pgpass")).ok(), after, "{what}");
            assert!(!fs::exists(at("pgpass.new")).unwrap(), "{what}");
            assert_eq!(fs::read_to_string(at("pgpass.refused")).ok().as_deref(), refused[1], "{what}");
            if after.is_some() {
                let mode = fs::metadata(at("pgpass")).unwrap().permissions().mode();
                assert_eq!(mode & 0o777, 0o600, "{what}: libpq ignores a file that others can read");
            }
        }
    }
}
