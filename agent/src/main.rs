//! The program in the operator's pods. `../README.md` says what runs where.

#[macro_use]
mod system;
mod containers;
mod instance;
mod jobs;
mod paths;
mod postgres;
mod repository;
mod start;
mod tasks;
mod wal;

use std::path::Path;

use anyhow::{Result, bail};

use crate::system::outcome::{code_of, with_last_words};

fn main() {
    // PostgreSQL passes on its files, among them the connection of a session and the lock of a single instance.
    close_fds::set_fds_cloexec(3, &[]);
    let words: Vec<String> = std::env::args().collect();
    let words: Vec<&str> = words.iter().map(String::as_str).collect();
    let Some((called, arguments)) = words.split_first() else { return };
    let name = Path::new(called).file_name().and_then(|name| name.to_str()).unwrap_or_default();
    let code = stand_in(name, arguments).unwrap_or_else(|error| {
        warn!("{name}: {error:#}");
        code_of(&error)
    });
    std::process::exit(code);
}

/// Links with the names of other programs lead to this one. Returns the exit code.
fn stand_in(name: &str, arguments: &[&str]) -> Result<i32> {
    match name {
        "initdb" => Err(system::programs::replace(&mut postgres::initdb(arguments)?)),
        "pg_ctl" => instance::pg_ctl::run(arguments),
        "pg_isready" => instance::status::pg_isready(arguments),
        "pg_rewind" => instance::rewind::run(arguments),
        "pgbackrest" => containers::pgbackrest(arguments),
        "psql" => instance::status::psql(arguments),
        _ => command(arguments),
    }
}

fn command(arguments: &[&str]) -> Result<i32> {
    match *arguments {
        // The commands of containers, and their hooks.
        ["install"] => with_last_words(containers::install::agent),
        ["install-pgctld"] => with_last_words(containers::install::pgctld),
        ["name-user", ref locales @ ..] => with_last_words(|| containers::image::name_user(locales)),
        ["check-image"] => with_last_words(containers::image::check),
        ["check-programs", pgctld] => with_last_words(|| containers::image::check_programs(pgctld)),
        ["check-initdb", ref options @ ..] => with_last_words(|| containers::image::check_initdb(options)),
        ["check-bucket"] => with_last_words(start::bucket::check),
        ["copy-data"] => with_last_words(start::copy::run),
        ["instance", program, ref rest @ ..] => instance::entry::run(program, rest),
        ["pooler", program, ref rest @ ..] => containers::pooler::run(program, rest),
        ["gateway", program, ref rest @ ..] => containers::gateway::run(program, rest),
        ["repository"] => containers::backup_server::run(),
        ["restore"] => jobs::restore::run(),
        ["import"] => jobs::import::run(),
        ["drain", first, most, ref ports @ ..] => {
            containers::hooks::drain(first.parse()?, most.parse()?, ports)
        }
        ["await-handover", most] => containers::hooks::await_handover(most.parse()?),
        // PostgreSQL runs these.
        ["archive-wal", processes, path] => wal::archive::run(processes.parse()?, path),
        ["restore-wal", processes, name, path] => wal::restore::run(processes.parse()?, name, path),
        ["call"] => tasks::call(),
        // The agent runs these beside itself.
        ["await-standby", token] => Ok(instance::access::await_standby(token, false)),
        ["shut-out", token] => Ok(instance::access::await_standby(token, true)),
        ["follow", step, caller] => instance::steps::report(step.parse()?, caller.parse()?),
        ["follow-takeover", owner] => repository::hand_over::follow(owner).map(|()| 0),
        ["prefetch", name, path] => wal::prefetch::download(name, path),
        ["reopen"] => instance::access::reopen(),
        ["repeat-start"] => instance::pg_ctl::repeat(),
        ["watch"] => instance::watchdog::run(),
        ["work", directory] => tasks::places::work(Path::new(directory)),
        ["version"] => {
            say!("{}", multigres_agent::VERSION);
            Ok(0)
        }
        _ => {
            bail!("{arguments:?} is not a command. Only the pods of the Multigres operator run this program")
        }
    }
}
