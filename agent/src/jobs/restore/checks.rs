//! Checks restored data in a running server.

use anyhow::{Result, ensure};

use crate::paths::{DATA, SOCKETS};
use crate::postgres::last_error;
use crate::postgres::private::{self, session, session_options};
use crate::system::outcome::refusal;
use crate::system::programs::{Ended, Run, program};

/// The exit code of `pg_amcheck` if it has found something.
const FOUND: i32 = 2;

pub fn load_libraries() -> Result<()> {
    // A URI carries a name in any encoding.
    let uris = "select 'postgresql:///' || regexp_replace(encode(convert_to(datname, getdatabaseencoding()), 'hex'), '..', '%\\&', 'g') \
                from pg_database where datallowconn and datconnlimit <> -2 order by datname";
    for uri in session("template1")?.column(uris)? {
        let ended = client("psql", &["-Xq", "--dbname", &uri, "--command", include_str!("libraries.sql")])?;
        if ended.code != 0 {
            return Err(refusal(why(&ended)));
        }
    }
    Ok(())
}

/// Checks tables and B-trees, also for the order of their text, and then reads all pages. The message has the first finding, and
/// the log all of them.
pub fn check_data() -> Result<()> {
    let ended = client("pg_amcheck", &["--all", "--install-missing"])?;
    let findings = ended.text();
    if ended.code == FOUND && !findings.is_empty() {
        let first =
            findings.lines().take(2).map(|line| line.trim_start().trim_start_matches("ERROR:").trim_start());
        return Err(refusal(first.collect::<Vec<_>>().join(" ")));
    }
    ensure!(ended.code == 0, why(&ended));
    private::stop()?;
    let ended = program("pg_checksums").args(["--check", "--pgdata"]).arg(&*DATA).ended()?;
    say!("{}", ended.said());
    ensure!(ended.code == 0, why(&ended));
    Ok(())
}

fn client(name: &str, arguments: &[&str]) -> Result<Ended> {
    let mut client = program(name);
    client
        .args(arguments)
        .arg("--username=postgres")
        .arg("--host")
        .arg(&*SOCKETS)
        .env("PGOPTIONS", session_options()?);
    client.ended().inspect(|ended| ended.said().lines().for_each(|line| say!("{line}")))
}

fn why(ended: &Ended) -> String {
    last_error(&ended.said()).unwrap_or_else(|| format!("ended with code {}", ended.code))
}
