//! Runs other programs.

use std::ffi::OsString;
use std::fs::File;
use std::io::{Read, Seek, Write};
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::LazyLock;
use std::time::Duration;

use anyhow::{Context, Error, Result, ensure};
use multigres_agent::PROGRAM;
use rustix::fs::{Access, MemfdFlags, access, memfd_create};
use rustix::process::{Pid, Signal, kill_process_group};
use wait_timeout::ChildExt;

use super::files::Files;
use crate::paths::{AGENT, BORROWED, at};

/// The code of a program that has used up its time.
pub const KILLED: i32 = 137;

/// The directories of the real programs, without the links to the agent. Debian has Perl scripts that are named like the
/// programs of PostgreSQL, so the directory of the server comes before the path.
static PATH: LazyLock<Vec<PathBuf>> = LazyLock::new(|| {
    let inherited = std::env::var_os("PATH").unwrap_or_default();
    let inherited: Vec<PathBuf> =
        std::env::split_paths(&inherited).filter(|it| !it.starts_with(&*AGENT)).collect();
    let debian = || {
        let versions = at("/usr/lib/postgresql");
        Some(versions.join(versions.names().ok()?.pop()?).join("bin"))
    };
    let server = inherited.iter().find(|directory| is_program(&directory.join("postgres"))).cloned();
    let mut path: Vec<PathBuf> = [BORROWED.join("bin")].into_iter().chain(server.or_else(debian)).collect();
    let further: Vec<PathBuf> = inherited.into_iter().filter(|directory| !path.contains(directory)).collect();
    path.extend(further);
    path
});

fn is_program(path: &Path) -> bool {
    access(path, Access::EXEC_OK).is_ok()
}

/// The programs with a name, in the order of the path.
pub fn find(name: &str) -> impl Iterator<Item = PathBuf> {
    PATH.iter().map(move |directory| directory.join(name)).filter(|path| is_program(path))
}

/// The path, after a directory of links to the agent.
pub fn path_after(links: Option<&str>) -> OsString {
    let directories = links.map(|links| AGENT.join(links)).into_iter().chain(PATH.iter().cloned());
    std::env::join_paths(directories).unwrap_or_default()
}

/// A real program, without input.
pub fn program(name: impl AsRef<std::ffi::OsStr>) -> Command {
    let mut command = Command::new(name);
    // Without a locale, initdb would choose SQL_ASCII.
    let locale = super::variable("LANG").unwrap_or_else(|| "en_US.UTF-8".to_owned());
    command.env("PATH", path_after(None)).env("LANG", locale).stdin(Stdio::null());
    command
}

/// A program whose output is read, and so must not be translated.
pub fn in_english(name: &str) -> Command {
    let mut command = program(name);
    command.env("LC_ALL", "C");
    command
}

/// The path of the agent.
pub fn own_path() -> PathBuf {
    std::env::current_exe().unwrap_or_else(|_| AGENT.join(PROGRAM))
}

/// Another process of the agent.
pub fn agent(arguments: &[&str]) -> Command {
    let mut command = Command::new(own_path());
    command.args(arguments).stdin(Stdio::null());
    command
}

/// Replaces this process. It returns only if that fails.
pub fn replace(command: &mut Command) -> Error {
    Error::new(command.stdin(Stdio::inherit()).exec()).context(cannot_run(command))
}

/// The exit code, as a shell reports it.
pub fn code(status: ExitStatus) -> i32 {
    status.code().or_else(|| Some(128 + status.signal()?)).unwrap_or(1)
}

/// A program that has ended.
#[derive(Debug, Default)]
pub struct Ended {
    pub code: i32,
    pub output: Vec<u8>,
    pub errors: Vec<u8>,
}

impl Ended {
    pub fn text(&self) -> String {
        String::from_utf8_lossy(&self.output).into_owned()
    }

    /// The output and the errors.
    pub fn said(&self) -> String {
        String::from_utf8_lossy(&[&self.output[..], &self.errors].concat()).trim_end().to_owned()
    }
}

pub trait Run {
    fn start(&mut self) -> Result<Child>;
    /// Gives the program this input.
    fn fed(&mut self, input: impl AsRef<[u8]>) -> Result<&mut Self>;
    /// Runs it with the output that it has, and kills it at the limit. Returns its exit code.
    fn passing(&mut self, limit: Option<Duration>) -> Result<i32>;
    /// The same, but keeps its output.
    fn within(&mut self, limit: Option<Duration>) -> Result<Ended>;

    fn ended(&mut self) -> Result<Ended> {
        self.within(None)
    }

    /// The output of a program that must succeed in time, without its last line break.
    fn answer_within(&mut self, limit: Option<Duration>) -> Result<String>;

    fn answer(&mut self) -> Result<String> {
        self.answer_within(None)
    }
}

impl Run for Command {
    fn start(&mut self) -> Result<Child> {
        self.spawn().with_context(|| cannot_run(self))
    }

    fn fed(&mut self, input: impl AsRef<[u8]>) -> Result<&mut Self> {
        let mut file = in_memory()?;
        file.write_all(input.as_ref())?;
        file.rewind()?;
        Ok(self.stdin(file))
    }

    fn passing(&mut self, limit: Option<Duration>) -> Result<i32> {
        let mut child = self.start()?;
        if let Some(limit) = limit
            && child.wait_timeout(limit)?.is_none()
        {
            // This fails unless it leads a group of its own.
            let _ = kill_process_group(Pid::from_child(&child), Signal::KILL);
            child.kill()?;
        }
        Ok(code(child.wait()?))
    }

    fn within(&mut self, limit: Option<Duration>) -> Result<Ended> {
        // A pipe would stay open for as long as a child of the program runs.
        let (output, errors) = (in_memory()?, in_memory()?);
        let code = self.stdout(output.try_clone()?).stderr(errors.try_clone()?).passing(limit)?;
        Ok(Ended { code, output: content(output)?, errors: content(errors)? })
    }

    fn answer_within(&mut self, limit: Option<Duration>) -> Result<String> {
        let ended = self.within(limit)?;
        let errors = String::from_utf8_lossy(&ended.errors);
        let (name, code) = (self.get_program().display(), ended.code);
        ensure!(code == 0, "{name} has ended with code {code}: {}", errors.trim_end());
        Ok(ended.text().trim_end_matches('\n').to_owned())
    }
}

/// A time limit.
#[expect(clippy::unnecessary_wraps, reason = "a limit is optional wherever it is used")]
pub const fn seconds(seconds: u64) -> Option<Duration> {
    Some(Duration::from_secs(seconds))
}

pub fn in_memory() -> Result<File> {
    Ok(memfd_create(PROGRAM, MemfdFlags::CLOEXEC)?.into())
}

pub fn content(mut file: File) -> Result<Vec<u8>> {
    let mut bytes = Vec::new();
    file.rewind()?;
    file.read_to_end(&mut bytes)?;
    Ok(bytes)
}

fn cannot_run(command: &Command) -> String {
    format!("cannot run {}", command.get_program().display())
}
