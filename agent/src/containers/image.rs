//! Prepares and checks an image of PostgreSQL. An error completes the sentence "The image cannot be used, because".

use std::path::Path;

use anyhow::{Result, bail, ensure};
use rustix::process::{getgid, getuid};

use crate::paths::{DATA, VOLUME, at};
use crate::postgres::initdb;
use crate::system::files::Files;
use crate::system::outcome::refusal;
use crate::system::programs::{Run, find, program};

/// Copies the users of the image, and adds the current one unless the container runtime has done so. It also compiles these
/// locales from the image's own sources, so that they sort as in other images of the same Debian.
pub fn name_user(locales: &[&str]) -> Result<()> {
    let mut users = at("/etc/passwd").text()?;
    if !has_name()? {
        users = format!("{users}multigres:x:{}:{}::/tmp:/bin/sh\n", getuid().as_raw(), getgid().as_raw());
    }
    std::fs::write(at("/users/passwd"), users)?;
    for locale in locales {
        program("localedef")
            .args(["--charmap=UTF-8", &format!("--inputfile={locale}")])
            .arg(at("/users/locale"))
            .answer()?;
    }
    Ok(())
}

fn has_name() -> Result<bool> {
    let id = getuid().as_raw().to_string();
    Ok(at("/etc/passwd").text()?.lines().any(|user| user.split(':').nth(2) == Some(&id)))
}

/// Checks that an image which borrows pgctld has everything else that Multigres needs.
pub fn check() -> Result<()> {
    let programs = ["initdb", "pg_controldata", "pg_ctl", "pg_isready", "pg_rewind", "postgres", "psql"];
    let mut missing: Vec<String> =
        programs.into_iter().filter(|name| find(name).next().is_none()).map(str::to_owned).collect();
    // initdb refuses a user without a name.
    missing.extend((!has_name()?).then(|| format!("a user with id {}", getuid().as_raw())));
    // pgctld configures every instance with this locale.
    let locales = program("locale").arg("-a").answer().unwrap_or_default().to_lowercase().replace('-', "");
    missing.extend((!locales.contains("en_us.utf8")).then(|| "locale en_US.UTF-8".to_owned()));
    if !missing.is_empty() {
        return Err(refusal(format!("it lacks {}", missing.join(", "))));
    }
    let version = program("pgbackrest").arg("version").ended()?;
    if version.code != 0 {
        return Err(refusal(format!("pgBackRest does not run in it: {}", version.said())));
    }
    say!("{}", version.said());
    Ok(())
}

/// Checks an image that is only assumed to have pgBackRest, and pgctld at this path.
pub fn check_programs(pgctld: &str) -> Result<()> {
    let missing = if Path::new(pgctld).has()? {
        find("pgbackrest").next().is_none().then_some("pgbackrest")
    } else {
        Some(pgctld)
    };
    match missing {
        Some(name) => {
            bail!(refusal(format!("it lacks {name}, which the image in databases.images.pgctld can bring")))
        }
        None => Ok(()),
    }
}

/// Checks that initdb accepts these options, unless the instance has data. A pooler would only repeat its attempt without end.
pub fn check_initdb(options: &[&str]) -> Result<()> {
    if DATA.join("PG_VERSION").has()? {
        return Ok(());
    }
    let trial = VOLUME.join("initdb-trial");
    trial.remove()?;
    let ended = initdb(options)?.args(["--no-sync", "--auth=reject", "--pgdata"]).arg(&trial).ended()?;
    trial.remove()?;
    let errors = String::from_utf8_lossy(&ended.errors);
    ensure!(
        ended.code == 0,
        "it does not support the field initdb: {}",
        errors.lines().next().unwrap_or_default()
    );
    Ok(())
}
