//! The other processes of the container, and the duties of its first one.

use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::process::Child;
use std::time::Duration;

use anyhow::Result;
use procfs::process::Process;
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::process::{Pid, PidfdFlags, Signal, WaitOptions, kill_process, pidfd_open, wait};
use signal_hook::consts::{SIGCHLD, SIGINT, SIGTERM};
use signal_hook::iterator::Signals;

use crate::paths::DATA;

/// The processes. Each may end at any time.
pub fn all() -> Result<impl Iterator<Item = Process>> {
    Ok(procfs::process::all_processes()?.flatten())
}

/// The other processes that work in the data, as those of a server and of a rewind do.
pub fn in_data() -> Result<Vec<Process>> {
    let identity = |path: &Path| path.metadata().map(|directory| (directory.dev(), directory.ino())).ok();
    let (data, own) = (identity(&DATA), std::process::id().cast_signed());
    let is_there = |pid: i32| data.is_some() && identity(format!("/proc/{pid}/cwd").as_ref()) == data;
    Ok(all()?.filter(|process| process.pid != own && is_there(process.pid)).collect())
}

/// True if another process with this name works in the data.
pub fn works_in_data(name: &str) -> Result<bool> {
    Ok(in_data()?.iter().any(|process| is_living(process, name)))
}

pub fn is_living(process: &Process, name: &str) -> bool {
    process.stat().is_ok_and(|stat| stat.comm == name && stat.state != 'Z')
}

/// Sends a signal to a process that may have ended.
pub fn signal(pid: i32, signal: Signal) {
    let _ = Pid::from_raw(pid).map(|pid| kill_process(pid, signal));
}

pub fn id(child: &Child) -> i32 {
    child.id().cast_signed()
}

/// Pauses, but not beyond the end of a process.
pub fn outlive(pid: i32, most: Duration) {
    match Pid::from_raw(pid).map(|pid| pidfd_open(pid, PidfdFlags::empty())) {
        Some(Ok(process)) => {
            let _ = poll(&mut [PollFd::new(&process, PollFlags::IN)], Timespec::try_from(most).ok().as_ref());
        }
        // Kernels before 5.3 lack the call.
        _ => std::thread::sleep(most),
    }
}

/// The first process of a container would ignore these signals, and the kubelet does not repeat them.
pub fn end_on_signals() -> Result<()> {
    for signal in [SIGTERM, SIGINT] {
        signal_hook::flag::register_conditional_shutdown(signal, 143, std::sync::Arc::new(true.into()))?;
    }
    Ok(())
}

/// An event that the first process of a container must handle.
pub enum Event {
    /// The container is told to end.
    Stop,
    /// Another child than the main one has ended, with its exit code.
    Ended(i32, i32),
}

/// The first process of a container. It reaps all children, so it cannot wait for a single one.
pub struct Init(Signals);

impl Init {
    /// No signal is lost from here on.
    pub fn new() -> Result<Self> {
        Ok(Self(Signals::new([SIGCHLD, SIGINT, SIGTERM])?))
    }

    /// Handles events until the `main` child has ended. Returns its exit code.
    pub fn supervise(mut self, main: i32, mut handle: impl FnMut(Event) -> Result<()>) -> Result<i32> {
        let mut is_stopping = false;
        for signal in &mut self.0 {
            if signal != SIGCHLD && !std::mem::replace(&mut is_stopping, true) {
                handle(Event::Stop)?;
            }
            while let Ok(Some((pid, status))) = wait(WaitOptions::NOHANG) {
                let code =
                    status.exit_status().or_else(|| Some(128 + status.terminating_signal()?)).unwrap_or(1);
                if pid.as_raw_pid() == main {
                    return Ok(code);
                }
                handle(Event::Ended(pid.as_raw_pid(), code))?;
            }
        }
        Ok(1)
    }
}

/// Asks a child to end, and kills it if it takes longer than that.
pub fn end(child: i32, patience: Duration) {
    signal(child, Signal::TERM);
    std::thread::spawn(move || {
        std::thread::sleep(patience);
        signal(child, Signal::KILL);
    });
}
