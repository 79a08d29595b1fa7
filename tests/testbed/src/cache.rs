//! Cache of programs and image layers.
//!
//! The name of each directory depends on everything that its content is built from. So a changed content gets a new
//! directory, and nothing is replaced.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::time::Instant;

use anyhow::Context;
use sha2::{Digest, Sha256};

/// The directory of the cache. It is outside the checkout, so that worktrees share it and `cargo clean` keeps it.
pub fn directory() -> anyhow::Result<PathBuf> {
    let base = std::env::var_os("XDG_CACHE_HOME")
        .map(PathBuf::from)
        .or_else(|| std::env::home_dir().map(|home| home.join(".cache")))
        .context("neither XDG_CACHE_HOME nor HOME is set")?;
    Ok(base.join("multigres-testbed"))
}

/// A short name that depends on all inputs.
pub fn key(inputs: impl IntoIterator<Item: AsRef<[u8]>>) -> String {
    let digest = inputs.into_iter().fold(Sha256::new(), Sha256::chain_update);
    hex(&digest.finalize()[..8])
}

/// A digest in hexadecimal digits.
pub fn hex(digest: &[u8]) -> String {
    digest.iter().fold(String::new(), |text, byte| text + &format!("{byte:02x}"))
}

/// Creates a file of the cache if it does not exist.
///
/// The file is written under a temporary name and renamed, so an interruption leaves no incomplete file.
pub fn make(path: &Path, what: &str, make: impl FnOnce(&Path) -> anyhow::Result<()>) -> anyhow::Result<()> {
    if path.is_file() {
        return Ok(());
    }
    let directory = path.parent().context("a file of the cache is in a directory")?;
    fs::create_dir_all(directory)?;
    let _lock = lock(directory)?;
    if path.is_file() {
        return Ok(()); // by the process that held the lock before
    }
    report(&format!("building {what}"));
    let started = Instant::now();
    let unfinished = path.with_extension("unfinished");
    make(&unfinished)?;
    fs::rename(&unfinished, path)?;
    report(&format!("built {what} in {} s", started.elapsed().as_secs()));
    Ok(())
}

/// Locks a directory while a file is created in it, so that two test processes do not do the same work.
pub fn lock(directory: &Path) -> anyhow::Result<File> {
    let lock = File::create(directory.join("lock"))?;
    if lock.try_lock().is_err() {
        report(&format!("waiting for another process that is at work in {}", directory.display()));
        lock.lock()?;
    }
    Ok(lock)
}

/// Writes a line to standard error. The test runner would hold back the output of the print macros for minutes.
pub fn report(line: &str) {
    let _ = writeln!(io::stderr(), "testbed: {line}");
}
