//! Programs from conda-forge. They install in seconds, where their build takes minutes.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::cache;
use crate::command::run;
use crate::state::absent_is_fine;

const MICROMAMBA: &str = "micromamba";

/// Path of a program of `package`, which is `name=version`. None if the caller must get the program in another way:
/// `micromamba` does not exist, or it cannot install the package.
pub fn program(package: &str, name: &str) -> Option<PathBuf> {
    let root = cache::directory().ok()?.join("conda");
    // `env` would take a path with `=` for a variable.
    let path = root.join(package.replace('=', "-")).join(name);
    if !path.is_file() && !has_micromamba() {
        return None;
    }
    let what = format!("{name} (from {package} of conda-forge)");
    match cache::make(&path, &what, |unfinished| install(&root, package, name, unfinished)) {
        Ok(()) => Some(path),
        Err(error) => {
            cache::report(&format!("{package} of conda-forge is not used: {error:#}"));
            None
        }
    }
}

/// Directory with `package`, which is `name=version`, and all that it needs.
pub fn environment(package: &str) -> anyhow::Result<PathBuf> {
    let root = cache::directory()?.join("conda");
    let directory = root.join(package.replace('=', "-"));
    let (environment, mark) = (directory.join("environment"), directory.join("complete"));
    anyhow::ensure!(
        mark.is_file() || has_micromamba(),
        "{package} comes from conda-forge: install micromamba"
    );
    // An environment contains its own path, so it cannot be renamed.
    cache::make(&mark, &format!("{package} (from conda-forge)"), |unfinished| {
        create(&root, &[package], &environment)?;
        Ok(fs::write(unfinished, "")?)
    })?;
    Ok(environment)
}

fn has_micromamba() -> bool {
    Command::new(MICROMAMBA).arg("--version").output().is_ok()
}

/// Installs a package into a temporary environment, and moves one of its programs to `to`. The programs need no
/// libraries but the system's.
fn install(root: &Path, package: &str, name: &str, to: &Path) -> anyhow::Result<()> {
    let environment = to.with_extension("environment");
    create(root, &["--no-deps", package], &environment)?;
    fs::rename(environment.join("bin").join(name), to)?;
    Ok(fs::remove_dir_all(environment)?)
}

fn create(root: &Path, arguments: &[&str], environment: &Path) -> anyhow::Result<()> {
    absent_is_fine(fs::remove_dir_all(environment))?; // of a process that was interrupted
    let mut create = Command::new(MICROMAMBA);
    create.args(["create", "--yes", "--override-channels", "--channel=conda-forge"]).args(arguments);
    run(create.arg("--root-prefix").arg(root).arg("--prefix").arg(environment)).map(drop)
}
