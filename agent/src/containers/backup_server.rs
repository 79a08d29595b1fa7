//! Serves the backup volume with pgBackRest's own server, whose other settings are in the variables of the container.

use std::path::Path;

use anyhow::Result;
use rustix::process::Signal;

use crate::paths::{BACKUP_CERTIFICATE, BACKUPS, at};
use crate::system::errors::Errors;
use crate::system::files::Files;
use crate::system::processes::{Event, Init, id, signal};
use crate::system::programs::{Run, program};
use crate::system::{has_ipv6, pause, variable};

/// Clients can only list and read files, so the name of the one in this directory tells the size and the use of the volume.
pub const SPACE: &str = "/run/repository/space";
/// The port of the server that the containers of PostgreSQL use. The pod has a second one for the poolers.
const MEASURING: &str = "8432";

pub fn run() -> Result<i32> {
    let init = Init::new()?;
    let mut server = program("pgbackrest");
    server
        .arg("server")
        .env("PGBACKREST_REPO1_PATH", &*BACKUPS)
        .env("PGBACKREST_LOCK_PATH", at("/run/repository/lock"))
        .envs([
            ("PGBACKREST_CONFIG", "/dev/null"),
            ("PGBACKREST_LOG_LEVEL_FILE", "off"),
            ("PGBACKREST_LOG_LEVEL_CONSOLE", "warn"),
            // This serves both families.
            ("PGBACKREST_TLS_SERVER_ADDRESS", if has_ipv6() { "::" } else { "0.0.0.0" }),
        ]);
    // The kubelet moves this link to each new version of the certificate.
    let certificate = || BACKUP_CERTIFICATE.join("..data").read_link().ok();
    let (mut loaded, server) = (certificate(), id(&server.start()?));
    std::thread::spawn(move || {
        let mut errors = Errors::of("repository");
        loop {
            if variable("PGBACKREST_TLS_SERVER_PORT").as_deref() == Some(MEASURING) {
                errors.note(note_space(&at(SPACE)));
            }
            pause(10_000);
            if std::mem::replace(&mut loaded, certificate()) != loaded {
                signal(server, Signal::HUP);
            }
        }
    });
    let code = init
        .supervise(server, |event| if let Event::Stop = event { std::process::exit(143) } else { Ok(()) })?;
    Ok(code.max(1))
}

fn note_space(directory: &Path) -> Result<()> {
    let name = BACKUPS.space()?.to_string();
    directory.make_directory()?;
    std::fs::write(directory.join(&name), "")?;
    directory
        .names()?
        .iter()
        .filter(|other| **other != name)
        .try_for_each(|other| directory.join(other).remove())
}
