//! The pod's copy of the parameters and of the user's rules, and its replacement in a running server.
//!
//! A kubelet updates the files of a ConfigMap on all instances at once, and poolers reload for reasons of their own. So a server
//! reads a copy in the memory of its pod.

use std::fs::File;
use std::path::Path;
use std::time::Duration;

use anyhow::{Result, bail, ensure};
use multigres_agent::calls::Configuration;

use super::{access, consensus, slots};
use crate::paths::{
    CONFIGURATION, DATA, DATA_SETTINGS, MAIN_SETTINGS, OWN_RULES, OWN_SETTINGS, PARAMETERS, RELOADED, RULES,
    SYNCHRONOUS,
};
use crate::postgres::session::Session;
use crate::postgres::{server, settings};
use crate::system::files::{self, Files};
use crate::system::pause;
use crate::system::programs::seconds;

const DIGEST: &str = "show multigres_operator.configuration";

/// Keeps a reload and a start apart, for as long as the result lives.
pub fn lock() -> Result<File> {
    let file = OWN_SETTINGS.join("lock").appender()?;
    ensure!(files::lock(&file, File::try_lock, Duration::from_secs(20))?, "the settings are being changed");
    Ok(file)
}

/// Copies the files of the ConfigMap, unless the pod has reloaded others, which may be newer. Their digest is among the
/// parameters, so these are read first, and are never newer than the rules.
pub fn copy() -> Result<()> {
    if !RELOADED.has()? && !server::runs()? {
        let parameters = std::fs::read(CONFIGURATION.join("postgresql.conf"))?;
        OWN_RULES.put(CONFIGURATION.join("pg_hba_own.conf").bytes()?)?;
        PARAMETERS.replace(parameters)?;
    }
    Ok(())
}

/// Writes the file with which the server starts.
pub fn write_main() -> Result<()> {
    let mut main = moved(&DATA_SETTINGS.text()?, &DATA, &PARAMETERS);
    for file in slots::files() {
        // The server would log a missing file, and the whole query, whenever the operator reads the settings.
        file.appender()?;
        main.extend([format!("include_if_exists = '{}'\n", file.display())]);
    }
    MAIN_SETTINGS.replace(main)
}

/// The settings of the data for a file elsewhere, with the pod's parameters in place of those of the ConfigMap.
fn moved(settings: &str, data: &Path, parameters: &Path) -> String {
    let change = |line: &str| match line.split_once('\'').filter(|_| line.starts_with("include")) {
        Some((start @ "include_if_exists = ", path)) if path.ends_with("/postgresql.conf'") => {
            format!("{start}'{}'\n", parameters.display())
        }
        Some((start, path)) if !path.starts_with('/') => format!("{start}'{}/{path}\n", data.display()),
        _ => format!("{line}\n"),
    };
    settings.lines().map(change).collect()
}

/// Makes the synchronous standbys outlast `ALTER SYSTEM RESET`.
pub fn keep_standbys() -> Result<()> {
    consensus::save_standbys()?;
    settings::include(&SYNCHRONOUS)?;
    // A server without this file reads that of the data.
    if MAIN_SETTINGS.has()? { lock().and_then(|_lock| write_main()) } else { Ok(()) }
}

/// Makes the server use a configuration. If it refuses any part, it keeps the former one, and the result has its reason.
pub fn reload(wanted: &Configuration) -> Result<Option<String>> {
    let _lock = lock()?;
    ensure!(!access::awaits_standby()?, "it waits for a standby");
    let session = Session::of_pooler(seconds(10))?;
    // A standby without a primary may be about to vote. `votes.sql` then counts the time from its last reload, so it gets none.
    let follows = "select not pg_is_in_recovery() or exists (select from pg_stat_wal_receiver where status = 'streaming')";
    ensure!(session.value(follows)? == "t", "it follows no primary");
    // It may have started with another ConfigMap since the operator has looked, and would then report values that it lacks.
    ensure!(
        session.value(DIGEST)?.split('/').next() == wanted.digest.split('/').next(),
        "it needs a restart"
    );

    let files = [
        (&*PARAMETERS, &wanted.parameters),
        (&*OWN_RULES, &wanted.rules),
        (&*RULES, &access::rules(&wanted.rules)?),
    ];
    for (file, content) in files {
        file.with("next").put(content)?;
        file.with("before").remove()?;
        std::fs::hard_link(file, file.with("before"))?;
    }
    let mut is_loaded = false;
    let mut attempt = || {
        files.iter().try_for_each(|(file, _)| file.with("next").rename(file))?;
        let errors = session.column(include_str!("settings_errors.sql"))?;
        is_loaded = errors.is_empty();
        if is_loaded { load(&wanted.digest) } else { Ok(Some(errors.join("; "))) }
    };
    let outcome = attempt();
    if !matches!(outcome, Ok(None)) {
        for (file, _) in files {
            let _ = file.with("before").rename(file);
        }
        if is_loaded {
            server::reload()?;
        }
    }
    outcome
}

fn load(digest: &str) -> Result<Option<String>> {
    server::reload()?;
    for milliseconds in [0, 100, 200, 500, 1000, 2000, 4000] {
        pause(milliseconds);
        // Each question is a new session, which some values prevent.
        match Session::of_pooler(seconds(5)).and_then(|session| session.value(DIGEST)) {
            Ok(loaded) if loaded == digest => return RELOADED.touch().map(|()| None),
            Ok(_) => {}
            Err(error) => return Ok(Some(format!("{error:#}"))),
        }
    }
    bail!("it has not reloaded its configuration")
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_settings_of_the_data_lead_to_the_copy_of_the_pod() {
        let settings = "a = 'b'\ninclude 'near.conf'\n#include 'off'\ninclude_if_exists = '/etc/pgctld/postgresql.conf'\n\
                        include_if_exists = '/data/synchronous.conf'";
        let expected = "a = 'b'\ninclude '/d/near.conf'\n#include 'off'\ninclude_if_exists = '/own'\n\
                        include_if_exists = '/data/synchronous.conf'\n";
        assert_eq!(super::moved(settings, "/d".as_ref(), "/own".as_ref()), expected);
    }
}
