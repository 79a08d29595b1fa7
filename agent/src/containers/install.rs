//! Copies programs to a volume of the pod, for containers with other images.

use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result};
use multigres_agent::{PROGRAM, versioned_name};

use super::pooler;
use crate::instance::entry;
use crate::paths::{AGENT, BORROWED, at};
use crate::system::files::Files;
use crate::system::outcome::refusal;
use crate::system::programs::{Run, find, own_path, program};

const AUTHORITIES: &str = "/etc/ssl/certs/ca-certificates.crt";

/// Installs the agent, and the links with which it stands in for other programs.
pub fn agent() -> Result<()> {
    let installed = AGENT.join(PROGRAM);
    // An interrupted container may have left a part.
    installed.remove()?;
    copy(&own_path(), &installed)?;
    let of_postgres = ["initdb", "pg_ctl", "pg_isready", "pg_rewind", "psql"]
        .map(|name| format!("{}/{name}", entry::LINKS));
    let links = of_postgres.into_iter().chain([format!("{}/pgbackrest", pooler::LINKS), versioned_name()]);
    links.map(|name| AGENT.join(name)).try_for_each(|path| link(&installed, &path))
}

/// Installs pgctld and pgBackRest. The libraries of the other image may be older, so pgBackRest brings its own, and the loader
/// that fits them.
pub fn pgctld() -> Result<()> {
    let (programs, libraries) = (BORROWED.join("bin"), BORROWED.join("lib"));
    [&programs, &libraries]
        .into_iter()
        .try_for_each(|directory| directory.remove().and_then(|()| directory.make_directory()))?;
    copy(&find("pgctld").next().ok_or_else(|| refusal("it lacks pgctld"))?, &programs.join("pgctld"))?;
    // A script of that name may come first on the path. Only a program has libraries.
    let listed = |path: PathBuf| program("ldd").arg(&path).answer().ok().map(|list| (path, list));
    let (pgbackrest, list) =
        find("pgbackrest").find_map(listed).ok_or_else(|| refusal("it lacks pgBackRest"))?;
    copy(&pgbackrest, &libraries.join("pgbackrest"))?;
    for library in list.split_whitespace().filter(|word| word.starts_with('/')) {
        let name = library.rsplit('/').next().unwrap_or_default();
        copy(library.as_ref(), &libraries.join(name))?;
        if name.starts_with("ld-") {
            link(name.as_ref(), &libraries.join("ld.so"))?;
        }
    }
    // The official images of PostgreSQL know no certificate authority, which a bucket needs.
    if at(AUTHORITIES).has()? {
        copy(&at(AUTHORITIES), &libraries.join("ca-certificates.crt"))?;
    }
    link(&AGENT.join(PROGRAM), &programs.join("pgbackrest"))
}

/// The command that runs the installed pgBackRest, if this container has one.
pub fn borrowed_pgbackrest() -> Result<Option<Command>> {
    let libraries = BORROWED.join("lib");
    if !libraries.join("pgbackrest").has()? {
        return Ok(None);
    }
    let mut loader = Command::new(libraries.join("ld.so"));
    loader
        .arg("--argv0")
        .arg(BORROWED.join("bin/pgbackrest"))
        .arg("--library-path")
        .arg(&libraries)
        .arg(libraries.join("pgbackrest"));
    if !at(AUTHORITIES).has()? {
        loader.env("SSL_CERT_FILE", libraries.join("ca-certificates.crt"));
    }
    Ok(Some(loader))
}

fn copy(from: &Path, to: &Path) -> Result<()> {
    std::fs::copy(from, to)
        .map(drop)
        .with_context(|| format!("cannot copy {} to {}", from.display(), to.display()))
}

fn link(target: &Path, path: &Path) -> Result<()> {
    path.parent().map_or(Ok(()), Files::make_directory)?;
    path.remove()?;
    symlink(target, path).with_context(|| format!("cannot write {}", path.display()))
}
