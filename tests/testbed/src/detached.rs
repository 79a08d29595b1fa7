//! Control planes and nodes that keep running after the command that started them, for the demo.
//!
//! `up` starts another process of this program, which owns the control plane. `down` asks it to end. The owner
//! locks a file with its process id. Once the lock is free, everything that the process owned is gone.

use std::fs::{self, File, OpenOptions, TryLockError};
use std::io::{BufRead, BufReader, Read, Seek, Write};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, bail, ensure};
use rustix::process::{Pid, PidfdFlags, Signal, pidfd_open, pidfd_send_signal, setsid};
use tokio::signal::unix::{SignalKind, signal};

use crate::control_plane::ControlPlane;
use crate::namespaces::Held;
use crate::state::{State, absent_is_fine};

/// Start of the line that reports a running control plane, followed by the path of its kubeconfig.
const READY: &str = "ready ";

/// Starts a control plane in the background, and returns its kubeconfig.
///
/// `serve` is this program with arguments that make it call [`serve`] with the same directory.
pub fn up(dir: &Path, mut serve: Command) -> anyhow::Result<PathBuf> {
    fs::create_dir_all(dir)?;
    drop(lock(dir)?);
    let log = log_file(dir);
    let mut server = serve
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(File::create(&log)?)
        .spawn()
        .context("starting the process that owns the control plane")?;
    let mut answer = String::new();
    if let Some(stdout) = server.stdout.take() {
        BufReader::new(stdout).read_line(&mut answer)?;
    }
    match answer.trim_end().strip_prefix(READY) {
        Some(kubeconfig) => Ok(kubeconfig.into()),
        None => bail!("the control plane did not start: {}", fs::read_to_string(&log)?.trim_end()),
    }
}

/// Starts a control plane or a node, and runs it until this process receives SIGTERM.
pub async fn serve<T: AsRef<ControlPlane>>(
    dir: &Path,
    start: impl Future<Output = anyhow::Result<T>>,
) -> anyhow::Result<()> {
    // Leave the session of the terminal, so that Ctrl+C there does not end this process.
    setsid()?;
    let mut terminated = signal(SignalKind::terminate())?;
    let mut owner = lock(dir)?;
    owner.set_len(0)?;
    write!(owner, "{}", std::process::id())?;

    let running = tokio::select! {
        started = start => started?,
        _ = terminated.recv() => return Ok(()),
    };
    // Fails if `up` has ended in the meantime. This process then ends with the control plane.
    writeln!(std::io::stdout(), "{READY}{}", running.as_ref().kubeconfig().display())?;
    terminated.recv().await;
    Ok(())
}

/// Replaces this process by a command on the node of a directory. Returns only if that fails.
pub fn exec(dir: &Path, command: &Command) -> anyhow::Result<()> {
    Err(Held::open(&State::root(dir))?.exec(command).into())
}

/// Ends the control plane of a directory, and removes its files.
pub fn down(dir: &Path) -> anyhow::Result<()> {
    if !dir.exists() {
        return Ok(());
    }
    let mut owner = open(dir)?;
    if let Err(TryLockError::WouldBlock) = owner.try_lock() {
        let mut pid = String::new();
        owner.rewind()?;
        owner.read_to_string(&mut pid)?;
        let pid =
            pid.parse().ok().and_then(Pid::from_raw).context("the control plane is only just starting")?;
        terminate(pid, &owner)?;
        owner.lock()?;
    }
    absent_is_fine(fs::remove_file(log_file(dir)))?;
    fs::remove_file(owner_file(dir))?;
    State::clear(dir)?;
    Ok(())
}

/// Sends SIGTERM to a process if it has the owner's file open. During a start, that file can still have the id of an
/// earlier owner, which may have passed to any process.
fn terminate(pid: Pid, owner: &File) -> anyhow::Result<()> {
    let process = pidfd_open(pid, PidfdFlags::empty())?;
    let identity = |file: fs::Metadata| (file.dev(), file.ino());
    let owner = identity(owner.metadata()?);
    let mut files =
        fs::read_dir(format!("/proc/{pid}/fd"))?.filter_map(|file| fs::metadata(file.ok()?.path()).ok());
    ensure!(
        files.any(|file| identity(file) == owner),
        "process {pid} does not own the control plane: try again"
    );
    Ok(pidfd_send_signal(process, Signal::TERM)?)
}

fn lock(dir: &Path) -> anyhow::Result<File> {
    let owner = open(dir)?;
    owner.try_lock().with_context(|| format!("a control plane is already running in {}", dir.display()))?;
    Ok(owner)
}

fn open(dir: &Path) -> anyhow::Result<File> {
    let path = owner_file(dir);
    let options = OpenOptions::new().read(true).write(true).create(true).truncate(false).open(&path);
    options.with_context(|| format!("opening {}", path.display()))
}

fn owner_file(dir: &Path) -> PathBuf {
    dir.join("owner.pid")
}

fn log_file(dir: &Path) -> PathBuf {
    dir.join("owner.log")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn down_spares_a_process_with_the_id_of_an_earlier_owner() {
        let dir = tempfile::tempdir().unwrap();
        let mut bystander = Command::new("sleep").arg("60").spawn().unwrap();
        let mut starting = lock(dir.path()).unwrap();
        write!(starting, "{}", bystander.id()).unwrap();

        let outcome = std::thread::scope(|scope| {
            let down = scope.spawn(|| down(dir.path()));
            // After a signal, `down` would wait for the lock.
            while !down.is_finished() && bystander.try_wait().unwrap().is_none() {
                std::thread::yield_now();
            }
            drop(starting);
            down.join().unwrap()
        });
        bystander.kill().unwrap();
        bystander.wait().unwrap();
        assert!(outcome.unwrap_err().to_string().contains("does not own the control plane"));
    }
}
