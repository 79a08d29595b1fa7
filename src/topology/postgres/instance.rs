//! Reloads the configuration of an instance, and measures its volumes.

use multigres_planner::roles::PoolerId;
use postgres_protocol::escape::escape_literal;
use serde::Deserialize;

use crate::build::POOLER_DIR;
use crate::build::reload::Configuration;
use crate::topology::{Access, Error, sql};

/// The answer to `space.sql`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
pub struct Measurement {
    /// A line of `stat` for the data volume, and one for the backup volume if that was asked for.
    pub measured: String,
    /// Bytes of WAL that wait for the archive.
    pub unarchived: i64,
    /// The slot that keeps the most WAL, and its bytes.
    pub slot: Option<(String, i64)>,
}

/// The reason why an instance keeps its configuration.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NotReloaded {
    /// PostgreSQL refuses a part of the new one.
    Refused(String),
    /// Another attempt may work.
    Failed(String),
}

impl Access {
    /// Makes an instance use a configuration.
    pub async fn reload(&self, id: &PoolerId, wanted: &Configuration) -> Result<(), NotReloaded> {
        let run = async {
            let input = [wanted.parameters.as_str(), &wanted.rules];
            sql::shell_with(&self.pooler(id).await?, &wanted.command(), &input, "/dev/shm/multigres-reload")
                .await
        };
        outcome(&run.await.map_err(|error| NotReloaded::Failed(error.to_string()))?)
    }

    /// Measures the data volume of an instance, and on request that of the backups. This writes to neither.
    pub async fn measure(&self, id: &PoolerId, with_backups: bool) -> Result<Option<Measurement>, Error> {
        const STAT: &str = r#"stat -f -c "%S %b %f %a""#;
        // The backups may be on a server that hangs.
        let backups = if with_backups {
            concat!(include_str!("../../pod/live/backups/space.sh"), "(space 2)")
        } else {
            ""
        };
        let stat =
            escape_literal(&format!("exec >/dev/shm/multigres-space; {STAT} {POOLER_DIR}\n{backups}\ntrue"));
        let pooler = self.pooler(id).await?;
        sql::ask(&pooler, &format!("copy (select where false) to program {stat}")).await?;
        Ok(serde_json::from_str(&sql::ask(&pooler, include_str!("space.sql")).await?).ok())
    }
}

/// Reads the output of `reload.sh`, which ends with its exit code.
fn outcome(output: &str) -> Result<(), NotReloaded> {
    let mut lines: Vec<&str> = output.lines().collect();
    match lines.pop() {
        Some("0") => Ok(()),
        Some("3") => Err(NotReloaded::Refused(lines.join("; "))),
        _ => Err(NotReloaded::Failed(lines.join("; "))),
    }
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    /// Runs `reload.sh` for a server that finds `$ERRORS` in the new files, and answers `$FOLLOWS` about its primary.
    const SCENE: &str = r#"mkdir pg_data; touch postgresql.conf pg_hba_own.conf pg_hba.conf pg_data/pg_hba.conf
    PGDATA=$PWD/pg_data OWN_SETTINGS=$PWD POOLER_ROLE=pooler
    pg_ctl() { :; }
    psql() { case $* in *pg_is_in_recovery*) echo "$FOLLOWS" ;; *pg_file_settings*) echo "$ERRORS" ;; *) echo digest ;; esac; }
    printf '\n\n' | (. "$0") 2>&1; echo $?"#;

    #[test]
    fn a_refused_reload_is_told_from_one_that_may_work_later() {
        for (follows, errors, expected) in [
            ("t", "", Ok(())),
            ("t", "a: wrong\nb: unknown", Err(NotReloaded::Refused("a: wrong; b: unknown".to_owned()))),
            ("f", "", Err(NotReloaded::Failed("it follows no primary".to_owned()))),
        ] {
            let directory = tempfile::tempdir().unwrap();
            let output = Command::new("sh")
                .args(["-c", SCENE, concat!(env!("CARGO_MANIFEST_DIR"), "/src/pod/live/reload.sh"), "digest"])
                .envs([("FOLLOWS", follows), ("ERRORS", errors)])
                .current_dir(&directory)
                .output()
                .unwrap();
            assert_eq!(outcome(str::from_utf8(&output.stdout).unwrap()), expected);
        }
    }
}
