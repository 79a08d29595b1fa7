//! Passes changed Secrets on to the programs that read them only when they start.

use std::path::Path;
use std::time::Duration;

use anyhow::Result;
use multigres_agent::POOLER;
use rustix::process::Signal;

use crate::paths::{
    BACKUP_CERTIFICATE, BACKUP_SETTINGS, ISSUED_CERTIFICATE, PASSWORDS, STANDBY_SIGNAL, USERS_CERTIFICATE,
    VOLUME, at, localhost,
};
use crate::postgres::session::{Session, is_wrong_password, login};
use crate::postgres::{SUPERUSER, password, pgpass, read_pgpass, server, set_password};
use crate::system::errors::Errors;
use crate::system::files::Files;
use crate::system::programs::seconds;
use crate::system::{facts, processes, uptime};

const INTERVAL: Duration = Duration::from_secs(3);
/// PostgreSQL logs each refused login, so there is at most one in this time.
const AFTER_REFUSAL: Duration = Duration::from_secs(10);

/// The times are uptimes.
#[derive(Default)]
pub struct Secrets {
    next: Duration,
    next_login: Duration,
}

impl Secrets {
    pub fn refresh(&mut self, errors: &mut Errors) {
        if uptime() < self.next {
            return;
        }
        self.next = uptime() + INTERVAL;
        errors.note(self.refresh_password());
        errors.note(refresh_keys());
        for directory in [&*USERS_CERTIFICATE, &*ISSUED_CERTIFICATE] {
            // A stale `postmaster.pid` may have the number of another process.
            let reload = || if server::runs()? { server::reload().map(|()| true) } else { Ok(false) };
            errors.note(on_renewal(directory, &VOLUME.join("certificate-version"), reload));
        }
        errors.note(on_renewal(
            &BACKUP_CERTIFICATE,
            &VOLUME.join("pgbackrest/certificate-version"),
            reload_pgbackrest,
        ));
    }

    /// Lets a standby log in to its primary. libpq reads the file for each connection.
    fn refresh_password(&mut self) -> Result<()> {
        let (password, stored) = (password()?, PASSWORDS.text()?);
        if stored.is_empty() || stored == pgpass(&password) || uptime() < self.next_login {
            return Ok(());
        }
        if at("/var/run/secrets/password-reset/key").has()? || facts()?.resets_password {
            reset_password(&password)?;
        }
        // PostgreSQL gets a changed password some time before or after the mounted file. A standby gets it with the WAL.
        match try_password(SUPERUSER, &password) {
            Ok(()) => PASSWORDS.replace(pgpass(&password)).and(PASSWORDS.with("wrong").remove()),
            Err(error) if is_wrong_password(&error) => {
                self.next_login = uptime() + AFTER_REFUSAL;
                // This tells the operator that the pod was started with a wrong password.
                let began_with_it = read_pgpass(&stored).is_some_and(|(_, first)| first == password);
                if began_with_it { PASSWORDS.with("wrong").put("") } else { Ok(()) }
            }
            Err(_) => Ok(()),
        }
    }
}

/// Logs in through TCP, because the socket needs no password.
fn try_password(role: &str, password: &str) -> Result<()> {
    Session::open(login(&localhost(), role, "postgres").password(password), seconds(3)).map(drop)
}

/// Gives the superusers of a primary the password of the Secret. No standby can log in until then, so this waits for none.
fn reset_password(password: &str) -> Result<()> {
    let is_primary = !STANDBY_SIGNAL.has()? && server::is_ready()?;
    if is_primary && try_password(POOLER, password).is_err_and(|error| is_wrong_password(&error)) {
        let session = Session::of_pooler(seconds(10))?;
        session.run(
            "set synchronous_commit = local; set log_statement = none; set log_min_error_statement = panic",
        )?;
        session.run(&[SUPERUSER, POOLER].map(|role| set_password(role, password)).join("; "))?;
        say!("The superuser has the password of the Secret.");
    }
    Ok(())
}

fn refresh_keys() -> Result<()> {
    // The kubelet moves this link to each new version, so the keys are of the same one.
    let Ok(version) = at("/var/run/secrets/bucket/..data").canonicalize() else { return Ok(()) };
    let key = |name: &str| {
        Ok::<_, anyhow::Error>(version.join(name).text()?.lines().next().unwrap_or("").trim().to_owned())
    };
    let (id, secret, token) =
        (key("AWS_ACCESS_KEY_ID")?, key("AWS_SECRET_ACCESS_KEY")?, key("AWS_SESSION_TOKEN")?);
    let before = BACKUP_SETTINGS.text()?;
    if let Some(after) = with_keys(&before, &id, &secret, &token) {
        BACKUP_SETTINGS.replace(after)?;
        say!("pgBackRest uses the changed keys of its bucket.");
    }
    Ok(())
}

/// The settings of pgBackRest with these keys. None if it has them, or if they are incomplete.
fn with_keys(settings: &str, id: &str, secret: &str, token: &str) -> Option<String> {
    let token = if token.is_empty() { String::new() } else { format!("repo1-s3-token={token}\n") };
    let change = |line: &str| match line.split_once('=').map(|(name, _)| name) {
        Some("repo1-s3-key") => format!("repo1-s3-key={id}\nrepo1-s3-key-secret={secret}\n{token}"),
        Some("repo1-s3-key-secret" | "repo1-s3-token") => String::new(),
        _ => format!("{line}\n"),
    };
    let changed: String = settings.lines().map(change).collect();
    (!id.is_empty() && !secret.is_empty() && changed.lines().ne(settings.lines())).then_some(changed)
}

/// Calls `load` if the Secret in a directory has another version than the file `seen` notes.
fn on_renewal(directory: &Path, seen: &Path, load: impl FnOnce() -> Result<bool>) -> Result<()> {
    let Ok(version) = directory.join("..data").read_link() else { return Ok(()) };
    let version = format!("{}\n", version.display());
    if seen.text()? != version && seen.parent().is_some_and(Path::is_dir) && load()? {
        seen.put(version)
    } else {
        Ok(())
    }
}

fn reload_pgbackrest() -> Result<bool> {
    for process in processes::all()? {
        let is_server = process.cmdline().is_ok_and(|words| words.join(" ").ends_with("pgbackrest server"));
        // A process of the same name that leads a session of its own serves one client, until that is done.
        if is_server && process.stat().is_ok_and(|stat| stat.session != stat.pid) {
            processes::signal(process.pid, Signal::HUP);
        }
    }
    Ok(true)
}

#[cfg(test)]
mod tests {
    use super::with_keys;

    #[test]
    fn only_complete_keys_are_written_as_they_are() {
        let settings = "repo1-s3-key=a\nrepo1-s3-key-secret=b\nrepo1-s3-token=c\nrepo1-s3-key-type=d";
        let changed = with_keys(settings, r"&/\n$(x)", "e", "").unwrap();
        assert_eq!(changed, "repo1-s3-key=&/\\n$(x)\nrepo1-s3-key-secret=e\nrepo1-s3-key-type=d\n");
        assert_eq!(
            [
                with_keys(settings, "a", "b", "c"),
                with_keys(settings, "f", "", ""),
                with_keys("", "a", "b", "")
            ],
            [None, None, None]
        );
    }
}
