//! Runs scripts in the container of an instance's PostgreSQL. They need neither a session nor the operator meanwhile.

use std::time::Duration;

use multigres_planner::shell;
use tokio::time::sleep;

use crate::topology::registered::Pooler;
use crate::topology::{Error, sql};

const CONTROL: &str =
    concat!(include_str!("../../../pod/live/progress.sh"), include_str!("../../../pod/live/backups/task.sh"));
const PRELUDE: &str = include_str!("../../../pod/live/backups/prelude.sh");
const DIRECTORY: &str = "/data/tasks";
/// First and longest pause between two looks at a script.
const PAUSES: (Duration, Duration) = (Duration::from_millis(400), Duration::from_secs(5));

/// The state of a script.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Run<T> {
    /// It was not started, or it was killed.
    Absent,
    /// It runs. The text has its progress, if it copies.
    Running(String),
    /// It has succeeded.
    Done(T),
    /// It has failed with this output.
    Failed(String),
}

/// A place on an instance for one script at a time.
pub struct Task<'a> {
    pub pooler: &'a Pooler,
    pub name: &'static str,
}

impl Task<'_> {
    /// Starts a script, in place of a running one.
    pub async fn start(&self, id: &str, script: &str, arguments: &[String]) -> Result<Run<String>, Error> {
        self.control("start", id, &[&[[PRELUDE, script].concat()], arguments].concat()).await
    }

    /// The state of the script with this id. Ends any other one.
    pub async fn look(&self, id: &str) -> Result<Run<String>, Error> {
        self.control("look", id, &[]).await
    }

    /// Runs a script to its end. Returns its output, as an error if it has failed.
    pub async fn finish(&self, script: &str, arguments: &[String]) -> Result<Result<String, String>, Error> {
        let (mut run, mut pause) = (self.start(self.name, script, arguments).await?, PAUSES.0);
        loop {
            match run {
                Run::Absent => return Err(self.error("it was interrupted")),
                Run::Running(_) => sleep(pause).await,
                Run::Done(output) => return Ok(Ok(output)),
                Run::Failed(output) => return Ok(Err(output)),
            }
            (run, pause) = (self.look(self.name).await?, PAUSES.1.min(pause * 5 / 4));
        }
    }

    /// An error with the cause in the output of a script.
    pub fn error(&self, output: &str) -> Error {
        Error::Invalid { what: format!("the {}", self.name), why: cause(output) }
    }

    async fn control(&self, verb: &str, id: &str, rest: &[String]) -> Result<Run<String>, Error> {
        let command = command(verb, &format!("{DIRECTORY}/{}", self.name), id, rest);
        let answer = sql::shell(self.pooler, &command, &format!("{DIRECTORY}-{}", self.name)).await?;
        state(&answer).ok_or_else(|| self.error(&answer))
    }
}

fn command(verb: &str, directory: &str, id: &str, rest: &[String]) -> String {
    let words = ["bash", "-c", CONTROL, "task", verb, directory, id]
        .into_iter()
        .chain(rest.iter().map(String::as_str));
    words.map(shell::quote).collect::<Vec<_>>().join(" ")
}

/// Reads the answer of `task.sh`, which ends with its own exit code.
fn state(answer: &str) -> Option<Run<String>> {
    let (first, output) = answer.strip_suffix("0\n")?.split_once('\n')?;
    Some(match first {
        "absent" => Run::Absent,
        "running" => Run::Running(output.to_owned()),
        "ended 0" => Run::Done(output.to_owned()),
        _ => Run::Failed(format!("{output}it ended with code {}", first.strip_prefix("ended ")?)),
    })
}

/// The first error of pgBackRest in an output, or else its last two lines.
pub fn cause(output: &str) -> String {
    let lines: Vec<&str> = output.lines().map(str::trim).collect();
    let error = lines.iter().find_map(|line| Some(line.split_once("ERROR: ")?.1.to_owned()));
    error.unwrap_or_else(|| lines[lines.len().saturating_sub(2)..].join("; ")).chars().take(500).collect()
}

#[cfg(test)]
mod tests {
    use std::path::Path;
    use std::process::Command;

    use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
    use k8s_openapi::jiff::Timestamp;

    use super::*;
    use crate::status::progress;

    fn control(verb: &str, directory: &Path, id: &str, rest: &[&str]) -> Run<String> {
        let rest: Vec<String> = rest.iter().map(|word| (*word).to_owned()).collect();
        let command = command(verb, directory.to_str().unwrap(), id, &rest) + " 2>&1; echo $?";
        let answer =
            String::from_utf8(Command::new("sh").args(["-c", &command]).output().unwrap().stdout).unwrap();
        state(&answer).unwrap_or_else(|| panic!("{answer}"))
    }

    fn eventually<T>(mut look: impl FnMut() -> Option<T>) -> T {
        let after_a_pause = |_| {
            std::thread::sleep(Duration::from_millis(50));
            look()
        };
        (0..600).find_map(after_a_pause).unwrap()
    }

    #[test]
    fn a_script_gets_its_arguments_as_text_and_leaves_its_result() {
        let (directory, text) = (tempfile::tempdir().unwrap(), r#"it's $(a) "b" \c"#);
        for (code, expected) in [
            ("0", Run::Done(format!("{text}\n"))),
            ("3", Run::Failed(format!("{text}\nit ended with code 3"))),
        ] {
            control("start", directory.path(), "a", &[r#"printf '%s\n' "$1"; exit "$2""#, text, code]);
            let ended = || {
                Some(control("look", directory.path(), "a", &[]))
                    .filter(|run| !matches!(run, Run::Running(_)))
            };
            assert_eq!(eventually(ended), expected);
        }
    }

    #[test]
    fn a_script_shows_its_progress_until_another_id_ends_it() {
        let directory = tempfile::tempdir().unwrap();
        let look = |id| control("look", directory.path(), id, &[]);
        assert_eq!(look("a"), Run::Absent);
        let script =
            "echo $$ >own; echo 'backup file x (8KB, 8.50%) checksum' >log; echo 2000 0 >copying; sleep 60";
        control("start", directory.path(), "a", &[script]);
        eventually(|| {
            let Run::Running(text) = look("a") else { return None };
            progress::read(&text, Time(Timestamp::MIN)).filter(|it| (it.bytes, it.total_bytes) == (170, 2000))
        });
        let process = std::fs::read_to_string(directory.path().join("own")).unwrap();
        assert_eq!([look("b"), look("a")], [Run::Absent, Run::Absent]);
        let command_line = format!("/proc/{}/cmdline", process.trim());
        eventually(|| std::fs::read(&command_line).unwrap_or_default().is_empty().then_some(()));
    }

    #[test]
    fn the_cause_of_a_failure_is_one_line() {
        let output = "P00 INFO: begin\nP00  ERROR: [056]: unable to find primary\n  HINT: recovery?\nit ended with code 56";
        assert_eq!(cause(output), "[056]: unable to find primary");
        assert_eq!(cause("a\nKilled\nit ended with code 137"), "Killed; it ended with code 137");
    }
}
