//! Parameters of PostgreSQL.
//!
//! Multigres v0.1.0 configures PostgreSQL only when it creates the data of a shard, and all instances restore this
//! configuration from a backup. So pgctld runs a script in place of PostgreSQL's `pg_ctl`. The script includes the
//! parameters each time a server starts. It is in the ConfigMap of the shard, together with the parameters.

use k8s_openapi::api::core::v1::Container;
use multigres_crds::parameter::find;
use multigres_crds::resolve::{MAX_CONNECTIONS, log_sizes, reserved_connections};
use multigres_crds::revision::Feature;
use multigres_crds::v1alpha1::{MultiShardSpec, StringMap};

use super::container::with_path;
use super::direct;

/// Mount path of a shard's ConfigMap.
pub const CONFIGURATION_PATH: &str = "/etc/pgctld";
const FILE: &str = "postgresql.conf";
const PG_CTL_FILE: &str = "pg_ctl";
const PG_CTL: &str = include_str!("parameters/pg_ctl.sh");
/// Another script on that path, which makes rewinds safe.
const PG_REWIND: (&str, &str) = ("pg_rewind", include_str!("parameters/pg_rewind.sh"));
/// A third one, which makes pgctld's checks of PostgreSQL cheap, and the programs that it stands for.
const STATUS: (&str, [&str; 2]) = (include_str!("parameters/status.sh"), ["pg_isready", "psql"]);
/// A client whose node has died loses its session and its locks after a minute, instead of two hours.
const KEEPALIVES: [(&str, &str); 3] =
    [("tcp_keepalives_idle", "30"), ("tcp_keepalives_interval", "10"), ("tcp_keepalives_count", "3")];
/// For an orchestrator, a standby hears its primary until three of these intervals have passed without a message.
const STATUS_INTERVAL: (&str, &str) = ("wal_receiver_status_interval", "3s");

/// True if the servers of a shard start with the script. Before revision 3, only shards with parameters do so.
/// Since then, all of them do, because the retained data of a deleted database may need higher limits than
/// Multigres sets.
pub fn are_included(shard: &MultiShardSpec) -> bool {
    shard.pods.has(Feature::ParameterFile)
        || !shard.parameters.is_empty()
        || direct::certificate_path(shard).is_some()
}

/// Files for the ConfigMap of a shard.
pub fn files(shard: &MultiShardSpec) -> Vec<(&'static str, String)> {
    if !are_included(shard) {
        return Vec::new();
    }
    let mut files = included(&with_those_of_operator(shard)).to_vec();
    files.push((PG_REWIND.0, PG_REWIND.1.to_owned()));
    if shard.pods.has(Feature::Watchdog) {
        files.extend(STATUS.1.map(|program| (program, STATUS.0.to_owned())));
    }
    files
}

/// The parameters of a shard, and those that elections and direct clients make necessary.
fn with_those_of_operator(shard: &MultiShardSpec) -> StringMap {
    let mut parameters = shard.parameters.clone();
    let defaults = KEEPALIVES.into_iter().filter(|_| shard.is_direct());
    let defaults = defaults.chain(shard.pods.has(Feature::FallbackElections).then_some(STATUS_INTERVAL));
    for (name, value) in defaults.filter(|(name, _)| find(&shard.parameters, name).is_none()) {
        parameters.insert(name.to_owned(), value.to_owned());
    }
    if shard.is_direct() {
        // Admission lets users reserve only fewer.
        let reserved = reserved_connections(MAX_CONNECTIONS.among(&parameters));
        parameters.insert("superuser_reserved_connections".to_owned(), reserved.to_string());
    }
    parameters
}

fn included(parameters: &StringMap) -> [(&'static str, String); 2] {
    [(FILE, configuration(parameters)), (PG_CTL_FILE, PG_CTL.to_owned())]
}

/// The parameters as PostgreSQL reads them.
fn configuration(parameters: &StringMap) -> String {
    let line = |(name, value): (&String, &String)| {
        format!("{name} = '{}'\n", value.replace('\\', r"\\").replace('\'', "''"))
    };
    parameters.iter().map(line).collect()
}

/// The parameters whose change restarts the instances: all except the sizes of the WAL that are derived from the
/// sizes of the volumes.
pub fn read_at_start(shard: &MultiShardSpec) -> String {
    let log = log_sizes(shard.pools.iter().map(|pool| &pool.data_volume_claim_template));
    let mut parameters = with_those_of_operator(shard);
    parameters.retain(|name, value| !log.iter().any(|(sized, size)| name == sized && value == size));
    configuration(&parameters)
}

/// Lets the container of pgctld use the script, if its shard does.
pub fn with_script(shard: &MultiShardSpec, container: Container) -> Container {
    if are_included(shard) { with_path(container, CONFIGURATION_PATH) } else { container }
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::PermissionsExt;
    use std::path::Path;
    use std::process::Command;

    use super::*;
    use crate::build::container::WITH_PATH;

    /// Replaces PostgreSQL's programs in tests. `pg_controldata` prints the file `noted`, with the limits that the
    /// data needs. `postgres` prints a parameter from the included file, or else 60.
    const PROGRAMS: [(&str, &str); 3] = [
        ("pg_controldata", r#"cat "$1/noted""#),
        ("postgres", r#"sed -n "s/^$2 = '\(.*\)'/\1/p" "$4/../etc/postgresql.conf" | grep . || echo 60"#),
        ("pg_ctl", r#"printf '%s\n' "$@""#),
    ];
    const NOTED: &str = "wal_level setting:                    logical
max_connections setting:              200
max_worker_processes setting:         32
max_wal_senders setting:              10
max_prepared_xacts setting:           0
max_locks_per_xact setting:           64
track_commit_timestamp setting:       off
";

    fn parameters(connections: &str, locks: &str) -> StringMap {
        let limits = [
            ("max_connections", connections),
            ("max_worker_processes", "32"),
            ("max_wal_senders", "10"),
            ("max_prepared_transactions", "0"),
            ("max_locks_per_transaction", locks),
            ("max_replication_slots", "1"),
        ];
        limits.map(|(name, value)| (name.to_owned(), value.to_owned())).into()
    }

    fn program(path: &Path, script: &str) {
        fs::write(path, script).unwrap();
        fs::set_permissions(path, fs::Permissions::from_mode(0o755)).unwrap();
    }

    #[test]
    fn only_the_checks_of_pgctld_go_without_a_login_and_no_wrapper_runs() {
        let directory = tempfile::tempdir().unwrap();
        let at = |name: &str| directory.path().join(name);
        let real = "#!/bin/sh\necho \"$PGPASSWORD $PGPASSFILE $*\"";
        let folders = [("etc", STATUS.0), ("wrappers", "#!/bin/sh\necho wrapper"), ("bin", real)];
        for (folder, script) in folders {
            fs::create_dir(at(folder)).unwrap();
            for name in STATUS.1 {
                program(&at(folder).join(name), script);
            }
        }
        program(&at("bin/postgres"), real);
        fs::write(at("PG_VERSION"), "17\n").unwrap();
        let path = folders.map(|(folder, _)| at(folder).display().to_string()).join(":");
        for (command, expected) in [
            ("pg_isready -h /s -t 3", " /nonexistent -h /s -t 3\n"),
            ("psql -h /s -d app -t -c 'SELECT version()'", "PostgreSQL 17\n"),
            ("psql -h /s -c 'CHECKPOINT;'", "word file -h /s -c CHECKPOINT;\n"),
        ] {
            let output = Command::new("/bin/sh")
                .args(["-c", command])
                .env("PATH", format!("/nowhere:{path}"))
                .envs([("PGPASSWORD", "word"), ("PGPASSFILE", "file")])
                .env("PGDATA", directory.path())
                .output();
            assert_eq!(String::from_utf8(output.unwrap().stdout).unwrap(), expected);
        }
    }

    /// Runs a shell command that finds the scripts, with data of a major version, and these replacements of programs.
    fn with_scripts<const N: usize>(version: u32, programs: [(&str, &str); N], command: &str) -> String {
        let directory = tempfile::tempdir().unwrap();
        let at = |name: &str| directory.path().join(name);
        for name in ["etc", "data"] {
            fs::create_dir(at(name)).unwrap();
        }
        for (name, script) in [PG_REWIND, (PG_CTL_FILE, PG_CTL)] {
            program(&at("etc").join(name), script);
        }
        for (name, script) in programs {
            program(&at(name), &format!("#!/bin/sh\n{script}"));
        }
        fs::write(at("data/PG_VERSION"), format!("{version}\n")).unwrap();
        let output = Command::new("timeout")
            .args(["60", "sh", "-c", command])
            .env("PATH", format!("{0}/etc:{0}:/usr/bin:/bin", directory.path().display()))
            .env("PGDATA", at("data"))
            .current_dir(&directory)
            .output();
        String::from_utf8(output.unwrap().stdout).unwrap()
    }

    #[test]
    fn postgresql_15_is_rewound_only_after_a_checkpoint_of_its_source() {
        let rewind = |version, psql| {
            let programs = [("psql", psql), ("pg_rewind", r#"echo "rewind from $2""#)];
            with_scripts(version, programs, "pg_rewind --source-server 'host=a port=1' || echo failed")
        };
        let psql = r#"[ "$5" != CHECKPOINT ] || echo "$5 on $3""#;
        assert_eq!(rewind(15, psql), "CHECKPOINT on host=a port=1\nrewind from host=a port=1\n");
        assert_eq!(rewind(15, "exit 2"), "failed\n");
        assert_eq!(rewind(16, psql), "rewind from host=a port=1\n");
    }

    #[test]
    fn no_instance_is_rewound_to_a_deposed_primary() {
        // The query has no result if a standby acknowledges the commits of the source.
        for (theirs, checkpoint, recovery, is_rewound) in [
            ("0000001E", 31, 0, false),
            ("0000001E", 30, 31, false),
            ("0000001F", 31, 0, true),
            ("00000020", 31, 9, true),
            ("", 31, 0, true),
        ] {
            let control = format!(
                "echo \"Latest checkpoint's TimeLineID:  {checkpoint}\nMin recovery ending loc's timeline:  {recovery}\""
            );
            let programs = [
                ("psql", &*format!("echo {theirs}")),
                ("pg_controldata", &control),
                ("pg_rewind", "echo rewound"),
            ];
            let output = with_scripts(17, programs, "pg_rewind --source-server host=a || echo failed");
            let expected = if is_rewound {
                "rewound\n"
            } else {
                "no rewind required: the source is a deposed primary\n"
            };
            assert_eq!(output, expected, "{theirs} {checkpoint} {recovery}");
        }
    }

    #[test]
    fn a_standby_loses_only_the_histories_with_which_it_could_not_start() {
        // Timeline 20 has left 19 at 0/D0000A0.
        for (timeline, checkpoint, recovered, parents_of_21, expected) in [
            (19, "0/E000028", "0/E0000A0", "19 0/D0000A0;20 0/F000000", "13"),
            (19, "0/D0000A0", "0/0", "18 0/C000000", "13"),
            (19, "0/D000028", "0/0", "18 0/C000000", "13 14"),
            (19, "0/C000028", "0/D0000A0", "19 0/D0000A0;20 0/F000000", "13 14 15"),
            // PostgreSQL finds the newest history only if no number is missing.
            (19, "0/E000028", "0/E0000A0", "19 1/0", "13 14 15"),
            (21, "0/F000028", "0/F0000A0", "18 0/C000000", "13 14 15"),
        ] {
            let control = format!(
                "echo \"Latest checkpoint location: {checkpoint}\nLatest checkpoint's TimeLineID: {timeline}
Minimum recovery ending location: {recovered}\nMin recovery ending loc's timeline: {timeline}\""
            );
            let command = format!(
                r"mkdir data/pg_wal; cd data/pg_wal; touch ../standby.signal; echo 18 0/D0000A0 >00000013.history
                echo 19 0/D0000A0 >00000014.history; echo '{parents_of_21}' | tr ' ;' '\t\n' >00000015.history
                pg_ctl start && ls | cut -c 7-8 | paste -s -d ' '"
            );
            let programs = [("pg_controldata", &*control), ("postgres", "echo 60"), ("pg_ctl", "")];
            assert_eq!(with_scripts(17, programs, &command).trim(), expected, "{checkpoint} {parents_of_21}");
        }
    }

    /// Tells if a server starts, and if another rewind runs.
    const USES: &str =
        "pg_ctl start >/dev/null && echo starts; pg_rewind --dry-run | grep -q . && echo rewinds;";

    #[test]
    fn partly_rewound_data_is_not_used() {
        for (rewind, options, is_usable) in [
            ("echo rewinding from 0/1", "-R", true),
            ("echo no connection; exit 1", "-R", true),
            ("echo rewinding from 0/1; exit 1", "--dry-run", true),
            ("echo rewinding from 0/1; exit 1", "-R", false),
        ] {
            let command = format!("pg_rewind {options} >/dev/null; {USES}");
            let uses = with_scripts(17, [("pg_ctl", ""), ("pg_rewind", rewind)], &command);
            assert_eq!(uses, if is_usable { "starts\nrewinds\n" } else { "" }, "{rewind} {options}");
        }
    }

    #[test]
    fn a_rewind_outlives_its_caller_and_leaves_a_standby() {
        let rewind = ": >began; until [ -e go ]; do sleep 0.1; done; echo rewinding from 0/1";
        let command = format!(
            "{{ pg_rewind & until [ -e began ]; do sleep 0.1; done; kill $!; wait; {USES} : >go; }} | cat; \
             {USES} ls data/standby.signal"
        );
        let uses = with_scripts(17, [("pg_ctl", ""), ("pg_rewind", rewind)], &command);
        assert_eq!(uses, "rewinding from 0/1\nstarts\nrewinds\ndata/standby.signal\n");
    }

    /// Runs `pg_ctl` as pgctld does, twice, with data that has these further files. Returns the arguments of PostgreSQL's
    /// own program, and the configuration in the data.
    fn run(parameters: &StringMap, action: &str, further: &[&str]) -> (Vec<String>, String) {
        let directory = tempfile::tempdir().unwrap();
        let at = |name: &str| directory.path().join(name);
        for name in ["etc", "bin", "data/pg_replslot"] {
            fs::create_dir_all(at(name)).unwrap();
        }
        for (name, script) in PROGRAMS {
            program(&at("bin").join(name), &format!("#!/bin/sh\n{script}\n"));
        }
        for (name, text) in included(parameters) {
            program(&at("etc").join(name), &text);
        }
        fs::write(at("data/postgresql.conf"), "port = 5432").unwrap();
        fs::write(at("data/noted"), NOTED).unwrap();
        for name in further {
            fs::write(at("data").join(name), "").unwrap();
        }
        let [shell, option, script] = WITH_PATH;
        let run = || {
            let output = Command::new(shell)
                .args([option, script, at("etc").to_str().unwrap(), "pg_ctl", action, "-W"])
                .env("PATH", format!("{}:{}", at("bin").display(), std::env::var("PATH").unwrap()))
                .env("PGDATA", at("data"))
                .output()
                .unwrap();
            assert!(output.status.success() && output.stderr.is_empty(), "{output:?}");
            String::from_utf8(output.stdout).unwrap().lines().map(str::to_owned).collect::<Vec<_>>()
        };
        let arguments = run();
        assert_eq!(run(), arguments, "another start");
        let configuration = fs::read_to_string(at("data/postgresql.conf")).unwrap();
        (arguments, configuration.replace(at("etc").to_str().unwrap(), CONFIGURATION_PATH))
    }

    #[test]
    fn the_parameters_are_included_once_at_start() {
        let included = "port = 5432\ninclude_if_exists = '/etc/pgctld/postgresql.conf'\n";
        for (action, expected) in [("start", included), ("stop", "port = 5432")] {
            let (arguments, configuration) = run(&parameters("200", "64"), action, &[]);
            assert_eq!(
                (arguments, configuration.as_str()),
                (vec![action.to_owned(), "-W".to_owned()], expected)
            );
        }
    }

    /// The data of a deleted database may come back with lower limits, or without parameters.
    #[test]
    fn a_standby_starts_with_the_limits_that_its_data_needs() {
        let standby = &["standby.signal"][..];
        for (parameters, files, expected) in [
            (parameters("200", "64"), standby, &[][..]),
            (parameters("300", "128"), standby, &[]),
            (parameters("100", "64"), standby, &["max_connections=200"]),
            (parameters("100", "32"), standby, &["max_connections=200", "max_locks_per_transaction=64"]),
            (StringMap::new(), standby, &["max_connections=200", "max_locks_per_transaction=64"]),
            // A primary may start with lower limits.
            (parameters("100", "32"), &[], &[]),
            (parameters("100", "32"), &["pg_replslot/a"], &[]),
            (parameters("100", "32"), &["pg_replslot/a", "pg_replslot/b"], &["max_replication_slots=2"]),
        ] {
            let (arguments, _) = run(&parameters, "start", files);
            let expected = expected.iter().flat_map(|limit| ["-o".to_owned(), format!("-c {limit}")]);
            assert_eq!(arguments[2..], expected.collect::<Vec<_>>(), "{parameters:?} {files:?}");
        }
    }

    #[test]
    fn parameter_values_are_quoted() {
        let parameters = [("a", "1GB"), ("b", r"it's C:\"), ("c.d", "")];
        let parameters = parameters.map(|(name, value)| (name.to_owned(), value.to_owned())).into();
        assert_eq!(configuration(&parameters), "a = '1GB'\nb = 'it''s C:\\\\'\nc.d = ''\n");
    }
}
