//! Finds out why a server has ended or has not started. The next start tells the operator.

use std::path::Path;

use anyhow::Result;
use multigres_agent::reports::{Cause, End, Report};

use crate::paths::{AT_START, LAST_END, LOG, RELOADED, STOPPED, at};
use crate::postgres::{last_error, server};
use crate::system::files::Files;
use crate::system::now;

/// The bytes at the end of the log that are searched.
const SEARCHED: u64 = 1 << 18;
/// The most characters of a message.
const LONGEST: usize = 400;
/// Words of failures that a new container, or a new mount of the volume, may end.
const OF_THE_POD: [&str; 7] = [
    "Input/output",
    "Read-only file",
    "Stale file",
    "shared memory",
    "out of memory",
    "semaphore",
    "lock file",
];

pub fn note_start() -> Result<()> {
    AT_START.put(serde_json::to_vec(&present()?)?)
}

/// Reports the end of the last server, unless it was stopped.
pub fn report() -> Result<()> {
    if !AT_START.has()? || server::has_processes()? {
        return Ok(());
    }
    let ((size, kills), (former_size, former_kills)): (_, (u64, u64)) =
        (present()?, serde_json::from_slice(&AT_START.bytes()?)?);
    AT_START.remove()?;
    let written = size.checked_sub(former_size);
    let log = LOG.tail(written.unwrap_or(size).min(SEARCHED))?;
    let run = Run {
        log: &log,
        is_whole: written.is_some_and(|bytes| bytes <= SEARCHED),
        lacked_memory: kills > former_kills,
        was_stopped: STOPPED.has()?,
        has_own_settings: RELOADED.has()?,
    };
    let Some(cause) = run.cause() else { return Ok(()) };
    let end = End { at: now(), cause };
    warn!("{}", Report::Failed(end.clone()));
    LAST_END.replace(serde_json::to_vec(&end)?)
}

/// The size of the log, and the number of processes that the kernel has killed in this container for memory.
fn present() -> Result<(u64, u64)> {
    let kills =
        |file: &Path| file.text().ok()?.lines().find_map(|line| line.strip_prefix("oom_kill ")?.parse().ok());
    let files = ["/sys/fs/cgroup/memory.events", "/sys/fs/cgroup/memory/memory.oom_control"];
    Ok((LOG.appender()?.metadata()?.len(), files.into_iter().find_map(|file| kills(&at(file))).unwrap_or(0)))
}

/// What is known about the life of one server.
#[derive(Clone, Copy, Default)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
struct Run<'a> {
    log: &'a str,
    /// False if the log lacks its beginning.
    is_whole: bool,
    lacked_memory: bool,
    was_stopped: bool,
    /// True if a new pod may get other parameters.
    has_own_settings: bool,
}

impl Run<'_> {
    fn cause(self) -> Option<Cause> {
        let last_life = self.log.rsplit("database system is ready to accept").next()?;
        if let Some((line, process)) = last_life.lines().rev().find_map(failed_process) {
            return Some(self.of_process(line, process));
        }
        if self.was_stopped || self.log.is_empty() || last_life.contains("shutdown request") {
            return None;
        }
        // The errors of a server that has run are those of its clients.
        let has_run = !self.is_whole || last_life.len() < self.log.len();
        Some(match last_error(self.log).filter(|_| !has_run) {
            _ if self.lacked_memory => Cause::Memory,
            Some(text) => message(&text, None, !self.has_own_settings),
            None => Cause::Unknown,
        })
    }

    fn of_process(self, line: &str, process: &str) -> Cause {
        if self.lacked_memory && line.contains("signal 9") {
            return Cause::Memory;
        }
        let mark = format!("[{process}]");
        let own: Vec<&str> = self.log.lines().filter(|line| line.contains(&mark)).collect();
        let fatal = own
            .iter()
            .enumerate()
            .rev()
            .find_map(|(at, line)| Some((at, after(line, "FATAL:").or(after(line, "PANIC:"))?)));
        let Some((at, text)) = fatal else { return message(line, None, false) };
        message(
            text,
            own[at..].iter().find_map(|line| after(line, "HINT:")),
            line.starts_with("startup process"),
        )
    }
}

/// The postmaster's words about a process whose end stops the server, and the number of that process.
fn failed_process(line: &str) -> Option<(&str, &str)> {
    let words = after(line, "LOG:")?;
    let (process, end) = words.split_once(" (PID ")?.1.split_once(") ")?;
    // Workers end with this code at each shutdown.
    let is_orderly = end == "exited with exit code 1" && !words.starts_with("startup process");
    (["exited with", "was terminated by"].iter().any(|it| end.starts_with(it)) && !is_orderly)
        .then_some((words, process))
}

fn after<'a>(line: &'a str, level: &str) -> Option<&'a str> {
    line.split_once(level).map(|(_, words)| words.trim())
}

fn message(text: &str, hint: Option<&str>, may_last: bool) -> Cause {
    let short = |text: &str| text.chars().take(LONGEST).collect();
    let lasts = may_last && !OF_THE_POD.iter().any(|words| text.contains(words));
    Cause::Message { text: short(text), hint: hint.map(short), lasts }
}

#[cfg(test)]
mod tests {
    use super::*;

    const READY: &str =
        "[1] LOG:  database system is ready to accept connections\n[5] FATAL:  role \"a\" does not exist\n";

    fn said(text: &str, hint: Option<&str>, lasts: bool) -> Cause {
        Cause::Message { text: text.to_owned(), hint: hint.map(str::to_owned), lasts }
    }

    #[test]
    fn the_cause_is_that_of_the_server_and_never_of_a_client() {
        let replay = |why: &str| {
            format!(
                "{READY}[3] FATAL:  {why}\n[3] HINT:  Act.\n[9] FATAL:  terminating connection\n\
                 [1] LOG:  startup process (PID 3) exited with exit code 1\n[1] LOG:  database system is shut down\n"
            )
        };
        let killed = "server process (PID 7) was terminated by signal 9: Killed";
        let crash =
            format!("{READY}[1] LOG:  {killed}\n[1] DETAIL:  Failed process was running: select secret\n");
        let shutdown = format!(
            "{READY}[1] LOG:  received fast shutdown request\n[1] LOG:  background worker \"a\" (PID 4) exited with exit code 1\n"
        );
        let (library, usual) =
            ("[1] FATAL:  no library\n".to_owned(), Run { is_whole: true, ..Run::default() });
        let starved = Run { lacked_memory: true, ..usual };
        for (log, run, expected) in [
            (replay("no directory"), usual, Some(said("no directory", Some("Act."), true))),
            (
                replay("no directory"),
                Run { was_stopped: true, ..starved },
                Some(said("no directory", Some("Act."), true)),
            ),
            (replay("Input/output error"), usual, Some(said("Input/output error", Some("Act."), false))),
            (crash.clone(), usual, Some(said(killed, None, false))),
            (crash.clone(), starved, Some(Cause::Memory)),
            (crash + READY, usual, Some(Cause::Unknown)),
            (library.clone(), usual, Some(said("no library", None, true))),
            (library.clone(), Run { has_own_settings: true, ..usual }, Some(said("no library", None, false))),
            (library, Run::default(), Some(Cause::Unknown)),
            (READY.to_owned(), usual, Some(Cause::Unknown)),
            (READY.to_owned(), starved, Some(Cause::Memory)),
            (READY.to_owned(), Run { was_stopped: true, ..usual }, None),
            (shutdown, starved, None),
            (String::new(), usual, None),
        ] {
            assert_eq!(Run { log: &log, ..run }.cause(), expected, "{log}");
        }
    }
}
