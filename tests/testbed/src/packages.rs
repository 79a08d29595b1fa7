//! Debian packages: a container runtime and some administration programs for real nodes, and programs for tests.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::Context;

use crate::binaries;
use crate::cache::{self, report};
use crate::command::run;
use crate::state::absent_is_fine;

/// Packages, each with a file that shows if it is installed.
const PACKAGES: [(&str, &str); 10] = [
    ("catatonit", "/usr/bin/catatonit"),
    ("containerd", "/usr/bin/containerd"),
    ("containernetworking-plugins", "/usr/lib/cni/ptp"),
    ("debian-archive-keyring", "/usr/share/keyrings/debian-archive-keyring.gpg"),
    ("debootstrap", "/usr/sbin/debootstrap"),
    ("iproute2", "/sbin/ip"),
    ("iptables", "/usr/sbin/iptables"),
    ("locales", "/usr/share/i18n/locales/en_US"),
    ("nftables", "/usr/sbin/nft"),
    ("runc", "/usr/sbin/runc"),
];

/// Installs missing packages. Blocks until they are installed.
pub fn install() -> anyhow::Result<()> {
    if missing().is_empty() {
        return Ok(());
    }
    let directory = cache::directory()?;
    std::fs::create_dir_all(&directory)?;
    let _lock = cache::lock(&directory)?;
    let missing = missing(); // by now another process may have installed them
    if missing.is_empty() {
        return Ok(());
    }
    install_packages(&missing)
        .with_context(|| format!("a real node needs the Debian packages {}", missing.join(", ")))
}

/// Installs packages with apt.
pub fn install_packages(packages: &[&str]) -> anyhow::Result<()> {
    report(&format!("installing {}", packages.join(", ")));
    apt_get(&["update", "--quiet"])?;
    apt_get(&[&["install", "--yes", "--no-install-recommends"], packages].concat())
}

/// Path of `promtool`, which checks and tests the rules of Prometheus.
pub fn promtool() -> anyhow::Result<PathBuf> {
    unpacked("promtool", "prometheus")
}

/// Path of `shellcheck`, the linter for shell scripts.
pub fn shellcheck() -> anyhow::Result<PathBuf> {
    unpacked("shellcheck", "shellcheck")
}

/// Path of a program of a package. Unless the machine has the program, the package is unpacked into the cache, because
/// an installation needs root and may start a server.
fn unpacked(name: &str, package: &str) -> anyhow::Result<PathBuf> {
    let directories = std::env::var_os("PATH").unwrap_or_default();
    let mut installed = std::env::split_paths(&directories).map(|directory| directory.join(name));
    if let Some(found) = binaries::supplied(name).or_else(|| installed.find(|path| path.is_file())) {
        return Ok(found);
    }
    let path = cache::directory()?.join("packages").join(name);
    let unpack = |unfinished: &Path| unpack(package, &format!("usr/bin/{name}"), unfinished);
    cache::make(&path, name, unpack).with_context(|| {
        format!(
            "{name} is missing: it comes from the package `{package}` of Debian or Ubuntu; elsewhere, install it"
        )
    })?;
    Ok(path)
}

/// Downloads a package, and moves one of its files to `to`.
fn unpack(package: &str, file: &str, to: &Path) -> anyhow::Result<()> {
    let directory = to.with_extension("package");
    absent_is_fine(fs::remove_dir_all(&directory))?; // of a process that was interrupted
    fs::create_dir(&directory)?;
    let download = || run(Command::new("apt-get").args(["download", package]).current_dir(&directory));
    // The first attempt fails if apt has no lists of packages yet.
    if download().is_err() {
        apt_get(&["update", "--quiet"])?;
        download()?;
    }
    let archive = fs::read_dir(&directory)?.next().context("apt-get downloaded nothing")??.path();
    run(Command::new("dpkg-deb").arg("--extract").arg(archive).arg(&directory))?;
    fs::rename(directory.join(file), to)?;
    fs::remove_dir_all(directory)?;
    Ok(())
}

/// The address from which apt gets the archive with a label. A machine with Ubuntu has none for those of Debian.
pub fn mirror(label: &str) -> anyhow::Result<Option<String>> {
    let sites = run(Command::new("apt-get").args([
        "indextargets",
        "--format=$(REPO_URI)",
        "Created-By: Packages",
        &format!("Label: {label}"),
    ]))?;
    Ok(sites.lines().next().map(str::to_owned))
}

fn missing() -> Vec<&'static str> {
    PACKAGES.iter().filter(|(_, file)| !Path::new(file).exists()).map(|(package, _)| *package).collect()
}

fn apt_get(args: &[&str]) -> anyhow::Result<()> {
    let mut command = Command::new("apt-get");
    command.arg("--option=DPkg::Lock::Timeout=600").args(args).env("DEBIAN_FRONTEND", "noninteractive");
    run(&mut command).map(drop)
}
