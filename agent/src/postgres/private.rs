//! A server that only the agent uses: for restored data, and for the first backup of a shard.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use multigres_agent::facts::{FirstBackup, FirstRule};
use postgres_protocol::escape::escape_literal;

use super::data::{self, Control};
use super::session::{Session, local};
use super::settings::{effective, remove_overrides};
use super::{SUPERUSER, server};
use crate::paths::{DATA_SETTINGS, PORT, SOCKETS};
use crate::repository::{Repository, new_label, succeeded};
use crate::system::files::Files;
use crate::system::programs::Run;

/// The owner of a database may have shadowed built-in names, and changed its settings. These options of a session override them.
pub const SESSION: &str = "-c search_path=pg_catalog,pg_temp -c role=none -c standard_conforming_strings=on \
    -c client_encoding=UTF8 -c default_transaction_read_only=off -c local_preload_libraries= -c statement_timeout=0 \
    -c idle_session_timeout=0 -c idle_in_transaction_session_timeout=0 -c password_encryption=scram-sha-256 \
    -c lock_timeout=0 -c temp_file_limit=-1 -c default_tablespace= -c exit_on_error=off -c session_preload_libraries=";

/// The parameters of the shard must neither hide errors, nor end a check, nor start jobs. A hot standby would need limits as high
/// as those of the source. The container may have no huge pages.
const OPTIONS: &str = "-c listen_addresses= -c ssl=off -c primary_conninfo= -c synchronous_standby_names= \
    -c max_logical_replication_workers=0 -c autovacuum=off -c logging_collector=off -c log_destination=stderr \
    -c log_statement=none -c log_min_duration_statement=-1 -c log_min_duration_sample=-1 -c log_transaction_sample_rate=0 \
    -c log_min_error_statement=panic -c lc_messages=C -c hot_standby=off -c log_min_messages=warning \
    -c log_error_verbosity=default -c statement_timeout=0 -c cron.launch_active_jobs=off -c 'log_line_prefix=%m [%p] ' \
    -c huge_pages=off -c archive_mode=off";
/// The options of a server that is backed up.
pub const ARCHIVING: [(&str, &str); 2] =
    [("archive_mode", "on"), ("archive_command", "pgbackrest archive-push %p")];
const ENDLESS: &str = "--timeout=8640000";

pub struct Private {
    /// The directory of its logs, and of those of pgBackRest.
    pub directory: PathBuf,
    pub repository: Repository,
    /// The memory that the container has requested, which may be less than an instance has.
    pub memory_bytes: Option<i64>,
}

impl Private {
    pub fn new(directory: PathBuf, repository: Repository) -> Self {
        let settings =
            [("PG1_USER", SUPERUSER), ("PROCESS_MAX", "4"), ("START_FAST", "y"), ("EXPIRE_AUTO", "n")];
        let repository =
            settings.into_iter().fold(repository, |repository, (name, value)| repository.with(name, value));
        let compression =
            crate::system::variable("PGBACKREST_COMPRESS_TYPE").unwrap_or_else(|| "zst".to_owned());
        let repository = repository.working_in(&directory).with("PG1_SOCKET_PATH", &*SOCKETS);
        Self { repository: repository.with("COMPRESS_TYPE", compression), directory, memory_bytes: None }
    }

    pub fn log(&self) -> PathBuf {
        self.directory.join("postgresql.log")
    }

    /// Starts it without a network. False if it exits at once.
    pub fn start(&self, further: &[(&str, &str)]) -> Result<bool> {
        let rules = self.directory.join("pg_hba.conf");
        rules.put("local all all trust\n")?;
        SOCKETS.make_directory()?;
        // pgBackRest has replaced any target of the source with its own.
        remove_overrides(|name| name.starts_with("recovery_target"))?;
        let mut options = vec![
            OPTIONS.to_owned(),
            server::option("port", PORT),
            server::option("unix_socket_directories", SOCKETS.display()),
            server::option("hba_file", rules.display()),
        ];
        let setting = |name| effective(name, &DATA_SETTINGS).ok()?.parse::<i64>().ok();
        // The source may have made room for prepared transactions with such a value.
        let prepared: i64 = Control::read()?.get("max_prepared_xacts setting")?;
        if prepared > 0 && setting("max_prepared_transactions") < Some(prepared) {
            options.push(server::option("max_prepared_transactions", prepared));
        }
        let most_pages = self.memory_bytes.map(|bytes| bytes / 2 / 8192).filter(|pages| *pages > 0);
        options.extend(
            most_pages
                .filter(|most| setting("shared_buffers") > Some(*most))
                .map(|it| server::option("shared_buffers", it)),
        );
        options.extend(further.iter().map(|(name, value)| server::option(name, value)));
        let mut start = server::pg_ctl("start");
        start.args(["--wait", ENDLESS, "--log"]).arg(self.log()).arg("--options").arg(options.join(" "));
        Ok(self.repository.pass_to(&mut start).passing(None)? == 0)
    }

    /// Starts it, which must work.
    pub fn open(&self, further: &[(&str, &str)]) -> Result<()> {
        ensure!(
            self.start(further)?,
            "PostgreSQL does not start: {}",
            self.last_error()?.unwrap_or_default()
        );
        Ok(())
    }

    /// The last error in its log.
    pub fn last_error(&self) -> Result<Option<String>> {
        Ok(super::last_error(&self.log().tail(1 << 20)?))
    }

    /// Creates its repository. Nothing was archived when its timelines began.
    pub fn create_repository(&self) -> Result<()> {
        succeeded(self.repository.command(&["stanza-create"]).env("PGOPTIONS", session_options()?).ended()?)?;
        data::histories()?.into_iter().try_for_each(|history| self.repository.push(history))
    }

    /// Takes a full backup of it, which archives its WAL. Returns the name of the backup.
    pub fn back_up(
        &self,
        FirstBackup { job, annotations }: &FirstBackup,
        limit: Option<Duration>,
    ) -> Result<String> {
        let mut backup =
            self.repository.command(&["--type=full", "--log-level-console=info", "--log-level-file=off"]);
        let annotations = annotations.iter().map(|(name, value)| (name.as_str(), value.as_str()));
        backup.args(
            annotations
                .chain([("job_id", job.as_str())])
                .map(|(name, value)| format!("--annotation={name}={value}")),
        );
        let ended = backup.arg("backup").env("PGOPTIONS", session_options()?).within(limit)?;
        say!("{}", ended.said());
        new_label(&succeeded(ended)?.text()).context("pgBackRest names no backup")
    }
}

pub fn stop() -> Result<()> {
    server::pg_ctl("stop").args(["--wait", ENDLESS, "--mode=fast"]).answer().map(drop)
}

pub fn session_options() -> Result<String> {
    // Older versions refuse this setting.
    Ok(format!("{SESSION}{}", if data::major()? >= 17 { " -c transaction_timeout=0" } else { "" }))
}

/// A session of the superuser.
pub fn session(database: &str) -> Result<Session> {
    Session::open(local(SUPERUSER, database).options(session_options()?), None)
}

/// The statement that gives the empty tables of the consensus their first rule.
pub fn insert_rule(FirstRule { coordinator, policy, quorum, copies }: &FirstRule) -> String {
    let [coordinator, policy, quorum] = [coordinator, policy, quorum].map(|text| escape_literal(text));
    format!(
        "insert into multigres.current_rule values ('0', 0, 0, null, {coordinator}, '{{}}', {policy}, {quorum}, {copies}, now())"
    )
}
