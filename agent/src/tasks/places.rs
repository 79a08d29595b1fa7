//! Work that outlives its call. Each place is a directory with one attempt.

use std::fs::File;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use anyhow::{Result, ensure};
use multigres_agent::calls::{Attempt, Run, Work};
use rustix::process::{Pid, Signal, kill_current_process_group, kill_process_group};
use serde_json::Value;
use wait_timeout::ChildExt;

use super::backup;
use crate::paths::{PASSWORDS, VOLUME};
use crate::system::files::Files;
use crate::system::pause;
use crate::system::programs::{Run as _, agent};

/// The files of a place: the id, the work, the number of its process, the time of the last look, and the result. A file whose
/// name begins with a dot outlasts an attempt.
const ID: &str = "attempt";
const WORK: &str = "work.json";
const PROCESS: &str = "process";
const POLLED: &str = "polled";
const RESULT: &str = "result.json";
/// Seconds without a look after which the operator takes an attempt for dead, so it must be.
const SILENCE: u64 = 30 * 60;
/// The time for which a start waits, so that quick work needs no second call.
const MOMENT: Duration = Duration::from_millis(500);

pub fn start(attempt: &Attempt, work: &Work) -> Result<Run<Value>> {
    let directory = directory(attempt)?;
    clear(&directory)?;
    directory.join(WORK).put(serde_json::to_vec(work)?)?;
    directory.join(ID).put(&attempt.id)?;
    directory.join(POLLED).touch()?;
    let mut worker = agent(&["work", &directory.to_string_lossy()]);
    // The signals for the session do not reach a group of its own.
    worker
        .process_group(0)
        .current_dir(&directory)
        .env("PGPASSFILE", &*PASSWORDS)
        .env("LC_ALL", "C")
        .env("TZ", "UTC");
    let mut worker = worker.stdout(Stdio::null()).stderr(Stdio::null()).start()?;
    directory.join(PROCESS).put(worker.id().to_string())?;
    worker.wait_timeout(MOMENT)?;
    state(&directory)
}

pub fn look(attempt: &Attempt) -> Result<Run<Value>> {
    let directory = directory(attempt)?;
    if directory.join(ID).text()? != attempt.id {
        clear(&directory)?;
    }
    directory.join(POLLED).touch()?;
    state(&directory)
}

fn directory(attempt: &Attempt) -> Result<PathBuf> {
    let directory = VOLUME.join("tasks").join(&attempt.place);
    directory.make_directory().map(|()| directory)
}

/// The process of an attempt, if it runs. After a restart of the container, another one may have its number.
fn process(directory: &Path) -> Result<Option<Pid>> {
    let is_it = |pid: &i32| {
        Path::new(&format!("/proc/{pid}/cmdline"))
            .text()
            .is_ok_and(|it| it.contains(&*directory.to_string_lossy()))
    };
    Ok(directory.join(PROCESS).text()?.trim().parse().ok().filter(is_it).and_then(Pid::from_raw))
}

fn clear(directory: &Path) -> Result<()> {
    if let Some(group) = process(directory)? {
        let _ = kill_process_group(group, Signal::KILL);
    }
    directory
        .names()?
        .iter()
        .filter(|name| !name.starts_with('.'))
        .try_for_each(|name| directory.join(name).remove())
}

fn state(directory: &Path) -> Result<Run<Value>> {
    if process(directory)?.is_some() {
        return Ok(Run::Running(backup::progress(directory)));
    }
    // The result of a killed attempt is missing or incomplete.
    Ok(match serde_json::from_slice(&directory.join(RESULT).bytes()?) {
        Ok(Ok(result)) => Run::Done(result),
        Ok(Err(why)) => Run::Failed(why),
        Err(_) => Run::Absent,
    })
}

/// Does the work of a place. Its processes end with it.
pub fn work(directory: &Path) -> Result<i32> {
    ensure!(rustix::process::getpgrp() == rustix::process::getpid(), "work needs a process group of its own");
    let _ = rustix::process::nice(10);
    let polled = directory.join(POLLED);
    std::thread::spawn(move || {
        while polled.is_newer(SILENCE).unwrap_or(false) {
            pause(60_000);
        }
        kill_current_process_group(Signal::KILL)
    });
    let work = serde_json::from_reader(File::open(directory.join(WORK))?)?;
    let result = super::told(super::perform(work, directory));
    let _ = directory.join(RESULT).put(serde_json::to_vec(&result)?);
    kill_current_process_group(Signal::KILL)?;
    Ok(0)
}
