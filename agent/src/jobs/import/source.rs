//! The way to the source of an import, from its Secret.

use std::path::PathBuf;

use anyhow::Result;
use multigres_agent::settings::Import;

use crate::paths::at;
use crate::postgres::{SUPERUSER, pgpass};
use crate::system::files::Files;

/// Both ends give up a connection to a dead node after half a minute.
pub const TIMEOUTS: &str = "connect_timeout=10 keepalives_idle=10 keepalives_interval=5 keepalives_count=4";

pub struct Source {
    /// Host names, separated by commas.
    pub hosts: String,
    pub user: String,
    pub database: String,
    /// The part of a connection string without hosts and files.
    address: String,
    /// The certificate of its authority.
    pub authority: Option<PathBuf>,
}

impl Source {
    /// Reads the Secret, whose password may have changed.
    pub fn read(settings: &Import) -> Result<Self> {
        let secret = at("/var/run/secrets/source");
        // The first of these keys that the Secret has.
        let key = |names: &[&str]| {
            let values = names
                .iter()
                .map(|name| Ok(secret.join(name).text()?.trim_end_matches(['\r', '\n']).to_owned()));
            Ok::<_, anyhow::Error>(
                values.collect::<Result<Vec<_>>>()?.into_iter().find(|value| !value.is_empty()),
            )
        };
        let own = (!settings.source_hosts.is_empty())
            .then(|| (settings.source_hosts.join(","), SUPERUSER.to_owned()));
        let (hosts, user) = own.unwrap_or((
            key(&["host"])?.unwrap_or_default(),
            key(&["username", "user"])?.unwrap_or_default(),
        ));
        let database = settings.source_database.clone().or(key(&["dbname", "database"])?).unwrap_or_default();
        let authority = secret.join("ca.crt").has_content()?.then(|| secret.join("ca.crt"));
        let mode = key(&["sslmode"])?
            .unwrap_or_else(|| if authority.is_some() { "verify-full" } else { "prefer" }.to_owned());
        let port = key(&["port"])?.unwrap_or_else(|| "5432".to_owned());
        let [login, name, port, mode] = [&user, &database, &port, &mode].map(|value| quoted(value));
        let address = format!("user={login} dbname={name} port={port} sslmode={mode} {TIMEOUTS}");
        Self::passwords()
            .replace(pgpass(&key(&["password"])?.unwrap_or_default().replace(['\r', '\n'], "")))?;
        Ok(Self { hosts, user, database, address, authority })
    }

    /// The file with which this pod logs in.
    pub fn passwords() -> PathBuf {
        at("/dev/shm/own.pgpass")
    }

    /// A connection string for its primary, without files.
    pub fn primary(&self) -> String {
        let hosts = quoted(if self.hosts.is_empty() { "/absent" } else { &self.hosts });
        format!(
            "{} host={hosts}{}",
            self.address,
            if self.hosts.contains(',') { " target_session_attrs=primary" } else { "" }
        )
    }

    fn files(&self) -> String {
        let authority = self.authority.as_ref().map(|file| format!(" sslrootcert={}", file.display()));
        format!("passfile={}{}", Self::passwords().display(), authority.unwrap_or_default())
    }

    /// The connection string of this pod.
    pub fn connection(&self) -> String {
        format!("{} {}", self.primary(), self.files())
    }

    /// One for each host, whatever its role is.
    pub fn each_host(&self) -> impl Iterator<Item = String> {
        let hosts = self.hosts.split(',').map(|host| if host.is_empty() { "/absent" } else { host.trim() });
        hosts.map(|host| format!("{} host={} {} connect_timeout=3", self.address, quoted(host), self.files()))
    }
}

/// A value as it must stand in a connection string.
pub fn quoted(value: &str) -> String {
    format!("'{}'", value.replace('\\', r"\\").replace('\'', r"\'"))
}
