//! Stands in for `pg_rewind --source-server CONNECTION …`.
//!
//! Data that is partly rewound is unusable, even if it starts. So a rewind outlives a caller that gives up, and the file
//! [`PARTLY_REWOUND`] stays beside the data if it is aborted anyway. No server starts then, and the next pod replaces the data.

mod discarded;
mod source;

use std::fs::File;
use std::io::{BufRead, BufReader, Write};
use std::os::unix::process::CommandExt;
use std::process::{Command, Stdio};

use anyhow::{Result, bail, ensure};
use multigres_agent::POOLER;
use multigres_agent::reports::Step;
use multigres_agent::wal::Position;

use self::source::Verdict;
use super::{consensus, entry, pg_ctl, steps};
use crate::paths::{
    AGENT, BACKUP_SETTINGS, DATA, DATA_SETTINGS, HAS_POOLER_ROLE, OWN_SETTINGS, PARTLY_REWOUND, PASSWORDS,
    REWIND_LOG, STANDBY_SIGNAL, UNREWINDABLE, VOLUME,
};
use crate::postgres::settings::{self, RESTORE_COMMAND, STANDBYS};
use crate::postgres::{data, read_pgpass, server};
use crate::system::files::Files;
use crate::system::processes::works_in_data;
use crate::system::programs::{Run, in_english};

/// The first argument of the process that does the work. It has the name `pg_rewind`, and works in the data, so that no server
/// starts meanwhile. Its input holds the watchdog's lock, and its standard error is the log of the container.
const WORKER: &str = "--as-worker";
/// The words of `pg_rewind` before the position and the timeline of the fork. They are all that the pooler looks for.
const DIVERGED: &str = "servers diverged at";

pub fn run(arguments: &[&str]) -> Result<i32> {
    if let [WORKER, "--source-server", source, options @ ..] = arguments {
        // The caller reads only the output.
        return Rewind::new(source, options)?.work().or_else(|error| {
            say!("{error:#}");
            Ok(1)
        });
    }
    let ["--source-server", source, options @ ..] = arguments else {
        bail!("the first argument must be --source-server")
    };
    let (log, lock) = (steps::container_log(), pg_ctl::hold_watchdog()?);
    ensure!(!server::runs()?, "PostgreSQL has been started again");
    ensure!(
        !PARTLY_REWOUND.has()? && !works_in_data("pg_rewind")?,
        "an earlier rewind is still running, or was aborted"
    );
    // After a rewind, the pooler resets the synchronous standbys, but still believes that they are set. So it would not set them
    // for its next promotion, and commits would have one copy. The next start makes them the default.
    consensus::save_standbys()?;
    // A primary that waits for its first standby admits no other role.
    let source =
        if HAS_POOLER_ROLE.has()? { format!("{source} user={POOLER}") } else { (*source).to_owned() };
    let (rewind, is_dry) = (Rewind::new(&source, options)?, options.contains(&"--dry-run"));
    match source::judge(|query| rewind.ask(query)) {
        Verdict::Primary => {}
        Verdict::Unknown(why) if !is_dry => bail!("nothing is rewound, because {why}"),
        // After a failure, the pooler would leave PostgreSQL stopped, and the next election would lack its vote.
        Verdict::Unknown(why) | Verdict::Deposed(why) => {
            say!("no rewind required: {why}");
            return Ok(0);
        }
    }
    // Before version 16, pg_rewind takes the timeline of its source from the last checkpoint. Soon after a promotion, that is an
    // earlier timeline, and pg_rewind leaves data that never starts again.
    if data::major()? < 16 {
        rewind.ask("CHECKPOINT")?;
    }
    if is_dry {
        return rewind.dry_run(log);
    }
    let mut worker = Command::new(AGENT.join(entry::LINKS).join("pg_rewind"));
    worker.args([WORKER, "--source-server", &source]).args(options).current_dir(&*DATA).process_group(0);
    worker
        .stdin(lock.map_or_else(Stdio::null, Stdio::from))
        .stderr(log.map_or_else(Stdio::null, Stdio::from))
        .passing(None)
}

struct Rewind<'a> {
    source: &'a str,
    options: &'a [&'a str],
    /// pgctld passes the password with which it was started.
    password: Option<String>,
}

impl<'a> Rewind<'a> {
    fn new(source: &'a str, options: &'a [&'a str]) -> Result<Self> {
        Ok(Self { source, options, password: read_pgpass(&PASSWORDS.text()?).map(|(_, password)| password) })
    }

    fn client(&self, name: &str) -> Command {
        let mut command = in_english(name);
        command.envs(self.password.as_ref().map(|password| ("PGPASSWORD", password)));
        command
    }

    /// Asks the source through libpq, as `pg_rewind` does.
    fn ask(&self, query: &str) -> Result<String> {
        self.client("psql").args(["-XwAtq", "-d", self.source, "-c", query]).answer()
    }

    fn command(&self, further: &[&str]) -> Command {
        let mut command = self.client("pg_rewind");
        command.args(["--source-server", self.source]).args(self.options).args(further);
        command
    }

    /// Makes a dry run up to a line with these words, because a whole one would fetch all changed data. Returns its lines, and
    /// false if it has failed before.
    fn try_until(&self, words: &str, further: &[&str]) -> Result<(String, bool)> {
        let (output, input) = std::io::pipe()?;
        let mut child = self.command(further).stdout(input.try_clone()?).stderr(input).start()?;
        let mut lines = Vec::new();
        for line in BufReader::new(output).split(b'\n') {
            lines.push(String::from_utf8_lossy(&line?).into_owned());
            if lines.last().is_some_and(|line| line.contains(words)) {
                child.kill().and_then(|()| child.wait())?;
                return Ok((lines.join("\n"), true));
            }
        }
        Ok((lines.join("\n"), child.wait()?.success()))
    }

    /// The caller of the pooler may wait for only a minute.
    fn dry_run(&self, log: Option<File>) -> Result<i32> {
        let (lines, has_passed) = self.try_until(DIVERGED, &[])?;
        say!("{lines}");
        // The last rewind has kept the diverged WAL.
        if !has_passed && data::is_rewound()? && data::is_restoring()? {
            let mut log: Box<dyn Write> =
                log.map_or_else(|| Box::new(std::io::sink()) as _, |log| Box::new(log) as _);
            steps::give_up("PostgreSQL does not start on the rewound data", &mut log)?;
        }
        Ok(i32::from(!has_passed))
    }

    fn work(&self) -> Result<i32> {
        REWIND_LOG.put("")?;
        steps::announce(Step::Rewind, Some(std::io::stderr()));
        let settings = format!("--config-file={}", settings_with_archive()?);
        let further = [&settings, "--restore-target-wal", "--progress"];
        self.prepare(&further)?;
        PARTLY_REWOUND.put("")?;
        PARTLY_REWOUND.sync()?;
        let log = REWIND_LOG.appender()?;
        let code = self.command(&further).stdout(log.try_clone()?).stderr(log).passing(None)?;
        let log = REWIND_LOG.text()?;
        let output = log.lines().filter(|line| !line.ends_with("%) copied")).collect::<Vec<_>>().join("\n");
        if code == 0 {
            // pg_rewind removes this file. Without a caller that creates it again, the instance would start as a second primary.
            STANDBY_SIGNAL.touch()?;
            // It also copies the settings of the source, whose synchronous standbys may be in this instance's cell.
            settings::reset(STANDBYS)?;
            STANDBY_SIGNAL.sync()?;
            UNREWINDABLE.remove()?;
        }
        // pg_rewind changes nothing before it prints these words. On a full volume, the log has none at all.
        let has_begun = output.contains("rewinding from");
        if code == 0 || (!output.is_empty() && !has_begun) {
            PARTLY_REWOUND.remove()?;
            VOLUME.sync()?;
        }
        // Without `-R`, the instance streams only after its start. That needs the newest WAL of the source, and so the archive.
        if code == 0 && has_begun && !self.options.contains(&"-R") {
            let _ = self.ask("select pg_catalog.pg_switch_wal()");
        }
        say!("{output}");
        Ok(code)
    }

    /// Fails unless `pg_rewind` has all WAL that it needs. In both cases, the diverged WAL is kept.
    fn prepare(&self, further: &[&str]) -> Result<()> {
        let (trial, has_passed) = self.try_until("need to copy", &[further, &["--dry-run"]].concat())?;
        if let Some((position, timeline)) = fork(&trial) {
            discarded::keep(position, timeline)?;
            discarded::archive_until(position)?;
            if !has_passed {
                steps::give_up(trial.lines().next_back().unwrap_or_default(), &mut std::io::stderr())?;
            }
        }
        ensure!(has_passed, "{trial}");
        Ok(())
    }
}

/// The place at which the data has diverged, if it needs a rewind.
fn fork(trial: &str) -> Option<(Position, u32)> {
    let place = trial.lines().find_map(|line| line.split_once(DIVERGED)?.1.strip_prefix(" WAL location "))?;
    let (position, timeline) =
        place.split_once(" on timeline ").filter(|_| !trial.contains("no rewind required"))?;
    Position::parse(position).zip(timeline.parse().ok())
}

/// `pg_rewind` reads the WAL since the last common checkpoint, also from after the fork, which later checkpoints may have
/// removed. Returns a file of settings with which it gets that from the archive, as it is.
fn settings_with_archive() -> Result<String> {
    // A stored value would take precedence.
    settings::reset(RESTORE_COMMAND)?;
    let (file, data, backups) =
        (OWN_SETTINGS.join("rewind.conf"), DATA_SETTINGS.display(), BACKUP_SETTINGS.display());
    let get = format!(
        "pgbackrest --stanza=multigres --config={backups} --no-archive-async --log-level-console=warn archive-get"
    );
    file.put(format!("include '{data}'\n{RESTORE_COMMAND} = '{get} %f \"%p\"'\n"))?;
    Ok(file.display().to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_data_that_needs_a_rewind_has_a_fork() {
        let diverged =
            "pg_rewind: connected\npg_rewind: servers diverged at WAL location 0/3000100 on timeline 2";
        assert_eq!(fork(&format!("{diverged}\nneed to copy")), Some((Position(0x0300_0100), 2)));
        assert_eq!([fork(&format!("{diverged}\nno rewind required")), fork("error")], [None, None]);
    }
}
