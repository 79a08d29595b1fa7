//! Ctrl-C in `tests/run.sh`.

use std::fs;
use std::io::{self, BufRead, BufReader};
use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::CommandExt;
use std::process::{Command, Stdio};

use rustix::process::{Pid, Signal, kill_process_group};

/// Stands for a long build, by cargo or by the testbed.
const BUILD: &str = "#!/usr/bin/perl\n$| = 1; print qq(building\\n); sleep 20; print qq(built\\n);";
/// A caller that outlives Ctrl-C.
const CALLER: &str = r#"trap : INT; bash tests/run.sh test-node debug/testbed; echo "status $?""#;

#[test]
fn an_interrupted_tier_ends_its_builds_and_spares_its_caller() -> anyhow::Result<()> {
    let root = tempfile::tempdir()?;
    for (file, content) in [
        ("tests/run.sh", include_str!("../../../run.sh")),
        ("debug/testbed", BUILD),
        ("Makefile", "testbed-program agent-program:"),
    ] {
        let file = root.path().join(file);
        fs::create_dir_all(file.parent().unwrap())?;
        fs::write(&file, content)?;
        fs::set_permissions(file, fs::Permissions::from_mode(0o755))?;
    }
    // In a process group of its own, no signal of the script can reach this test.
    let mut caller = Command::new("env")
        .args(["--default-signal=INT", "sh", "-c", CALLER])
        .env("CARGO_TARGET_DIR", root.path())
        .env_remove("MAKEFLAGS")
        .current_dir(&root)
        .process_group(0)
        .stdout(Stdio::piped())
        .spawn()?;
    let mut output = BufReader::new(caller.stdout.take().unwrap());
    let builds = (&mut output).lines().map_while(Result::ok).filter(|line| line == "building");
    assert_eq!(builds.take(2).count(), 2);

    kill_process_group(Pid::from_child(&caller), Signal::INT)?;
    assert_eq!(io::read_to_string(output)?, "status 130\n");
    assert!(caller.wait()?.success());
    Ok(())
}
