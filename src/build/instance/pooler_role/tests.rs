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
