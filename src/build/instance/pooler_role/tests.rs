use std::process::Command;

use super::*;

/// Runs a script with these arguments in an empty directory, and returns what it prints.
fn run(script: &str, arguments: &[String]) -> String {
    let directory = tempfile::tempdir().unwrap();
    let output = Command::new("sh")
        .args(["-c", script, "sh"])
        .args(arguments)
        .current_dir(&directory)
        .output()
        .unwrap();
    assert!(output.stderr.is_empty(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

#[test]
fn a_pooler_uses_its_role_unless_the_data_may_lack_it() {
    let command = Some(["printenv", "CONNPOOL_ADMIN_USER"].map(str::to_owned).into());
    let command = in_pooler(Container { command, ..Container::default() }).command.unwrap();
    for (files, expected) in [
        ("other", POOLER),
        ("multigres/MULTIGRES_INITIALIZED", ""),
        ("multigres/MULTIGRES_INITIALIZED has_pooler_role", POOLER),
    ] {
        let script = format!(r#"mkdir multigres; touch {files}; PGDATA=. "$@""#);
        assert_eq!(run(&script, &command).trim(), expected, "{files}");
    }
}

/// Replaces date, and a psql that accepts one password.
const PROGRAMS: &str = r#"date() { echo 125; }
psql() {
    case $(cat "$PGPASSFILE") in
    *:good) return 0 ;;
    *:down) echo 'Connection refused' >&2 ;;
    *) echo 'FATAL:  password authentication failed' >&2 ;;
    esac
    return 2
}
"#;

#[test]
fn only_an_accepted_password_is_written_for_all_roles() {
    // libpq ignores a file that others can read.
    let probe = "echo probed $(find . -name file -perm 600 -exec cut -d : -f 4- {} +) $(ls | grep file.)";
    let arguments = ["mounted", "file", "5432", "sh", "-c", probe].map(str::to_owned);
    for (mounted, before, expected) in [
        ("good", "", "probed *:good"),
        (r"good\r\n", "", "probed *:good"),
        ("early", "", "probed own:old file.refused"),
        ("old", "", "probed own:old file.refused file.wrong"),
        ("old", "echo '*:*:*:*:old' >file", "probed *:old"),
        ("down", "", "probed own:old"),
        ("good", "echo 12 >file.refused", "probed own:old file.refused"),
        ("good", "echo 11 >file.refused; touch file.wrong", "probed *:good"),
        ("good", "rm file", "probed"),
    ] {
        let files =
            format!("printf '{mounted}' >mounted; echo '*:*:*:own:old' >file; chmod 600 file; {before}\n");
        let script = [PROGRAMS, &files, include_str!("../../../pod/frozen/pooler_role/pgpass.sh")].concat();
        assert_eq!(run(&script, &arguments).trim(), expected, "{mounted} {before}");
    }
}
