use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::Command;

use super::*;
use crate::build::container::WITH_PATH;
use crate::build::instance::scripts::beside_library;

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
    beside_library(&at("etc"));
    program(&at("bin/postgres"), real);
    fs::write(at("PG_VERSION"), "17\n").unwrap();
    fs::write(at("etc").join(checks::FILE.0), r#"print "@ARGV""#).unwrap();
    let path = folders.map(|(folder, _)| at(folder).display().to_string()).join(":");
    for (command, expected) in [
        ("pg_isready -h /s -t 3", " /nonexistent -h /s -t 3\n"),
        ("pg_isready -h /s -p 5432 -U postgres -d app -t 3", "ask /s 5432 3"),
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

#[test]
fn only_a_recent_answer_of_a_ready_server_is_reused() {
    const SCENE: &str = r#"cp "$(command -v sleep)" postgres; ./postgres 9 >/dev/null & trap 'kill $!' EXIT
        until grep -q postgres /proc/$!/comm; do :; done
        printf '%s\n%s\n' "${SERVER:-$!}" "$STATE" >postmaster.pid
        awk -v age="$AGE" 'age != "" { printf "%.2f 0\n", $1 - age }' /proc/uptime >accepted
        sh etc/pg_isready -h /s -p 5432 -U postgres -d app -t 3"#;
    for (age, state, server, expected) in [
        ("0", "ready   ", "", ""),
        ("3", "ready   ", "", "asked"),
        ("", "ready   ", "", "asked"),
        ("0", "stopping", "", "asked"),
        ("0", "ready   ", "1", "asked"),
    ] {
        let directory = tempfile::tempdir().unwrap();
        let scripts = directory.path().join("etc");
        fs::create_dir(&scripts).unwrap();
        beside_library(&scripts);
        fs::write(scripts.join("pg_isready"), STATUS.0).unwrap();
        fs::write(scripts.join(checks::FILE.0), r#"print "asked""#).unwrap();
        let output = Command::new("sh")
            .args(["-c", SCENE])
            .envs([("AGE", age), ("STATE", state), ("SERVER", server)])
            .envs([("PGDATA", directory.path()), ("OWN_SETTINGS", directory.path())])
            .current_dir(&directory)
            .output()
            .unwrap();
        assert_eq!(
            (str::from_utf8(&output.stdout).unwrap(), output.status.success()),
            (expected, true),
            "{output:?}"
        );
    }
}

/// Runs a shell command that finds the scripts, with data of a major version, and these replacements of programs.
fn with_scripts<const N: usize>(version: u32, programs: [(&str, &str); N], command: &str) -> String {
    let directory = tempfile::tempdir().unwrap();
    let at = |name: &str| directory.path().join(name);
    for name in ["etc", "data"] {
        fs::create_dir(at(name)).unwrap();
    }
    beside_library(&at("etc"));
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
    let psql = r#"[ "$5" = CHECKPOINT ] && echo "$5 on $3" || echo acknowledged"#;
    assert_eq!(rewind(15, psql), "CHECKPOINT on host=a port=1\nrewind from host=a port=1\n");
    assert_eq!(rewind(15, r#"[ "$5" != CHECKPOINT ] && echo acknowledged"#), "failed\n");
    assert_eq!(rewind(16, psql), "rewind from host=a port=1\n");
}

#[test]
fn no_instance_is_rewound_to_a_deposed_primary() {
    for (theirs, checkpoint, recovery, is_rewound) in [
        ("0000001E", 31, 0, false),
        ("0000001E", 30, 31, false),
        ("0000001F", 31, 0, true),
        ("00000020", 31, 9, true),
        ("acknowledged", 31, 0, true),
        ("standby", 31, 0, false),
        // The source is being promoted.
        ("$([ -e asked ] && echo 00000020 || echo standby; : >asked)", 31, 0, true),
    ] {
        let control = format!(
            "echo \"Latest checkpoint's TimeLineID:  {checkpoint}\nMin recovery ending loc's timeline:  {recovery}\""
        );
        let programs = [
            ("psql", &*format!("echo {theirs}")),
            ("pg_controldata", &control),
            ("pg_rewind", "echo rewound"),
            ("sleep", ""),
        ];
        let output = with_scripts(17, programs, "pg_rewind --source-server host=a || echo failed");
        let expected =
            if is_rewound { "rewound\n" } else { "no rewind required: the source is a deposed primary\n" };
        assert_eq!(output, expected, "{theirs} {checkpoint} {recovery}");
    }
}

#[test]
fn nothing_is_rewound_without_an_answer() {
    let timeline =
        r#"echo "Latest checkpoint's TimeLineID: 1"; echo "Min recovery ending loc's timeline: 0""#;
    for (psql, control, trial, expected) in [
        ("exit 2", timeline, 0, "the source does not tell"),
        ("echo acknowledged; exit 2", timeline, 0, "the source does not tell"),
        ("", timeline, 0, "the source does not tell"),
        ("echo nonsense", timeline, 0, "the source does not tell"),
        ("echo 00000002", "exit 1", 0, "cannot be read"),
        ("echo 00000002", "", 0, "cannot be read"),
        ("echo 00000002", timeline, 1, "ran --dry-run"),
    ] {
        let rewind = format!("echo ran $3; exit {trial}");
        let programs = [("psql", psql), ("pg_controldata", control), ("pg_rewind", &rewind)];
        let output = with_scripts(17, programs, "pg_rewind --source-server host=a 2>&1; echo $?");
        let (message, code) = output.split_once('\n').unwrap();
        assert!(message.contains(expected) && code == "1\n", "{psql}, {control}: {output}");
        let dry = with_scripts(17, programs, "pg_rewind --source-server host=a --dry-run; echo $?");
        assert!(dry.contains(expected) && dry.ends_with(&format!("\n{trial}\n")), "{psql}, {control}: {dry}");
    }
}

/// Rewinds data that has been rewound three times. Its WAL ends in segment `$last`, and later files wait to be used again.
const DISCARD: &str = r#"mkdir -p data/pg_wal rewound/1Z rewound/2Z rewound/3Z
for timeline in 1 2; do for number in $(seq 20); do
    byte=$(printf %o $((number > last ? 1 : number)))
    printf "12345678\0\0\0\\$byte\1\0\0\0" >data/pg_wal/$(printf %08X $timeline 1 $number)
done; done
pg_rewind --source-server host=a >/dev/null && sed "s|${PGDATA%/*}||" rewound/notice
echo $(ls rewound; ls rewound/4Z | cut -c 8,23-)"#;

#[test]
fn discarded_wal_is_kept_within_bounds() {
    let rewind = r#"echo 'pg_rewind: servers diverged at WAL location 1/30000A0 on timeline 2'
        echo 'pg_rewind: rewinding from last common checkpoint'; [ "$3" = --dry-run ] || rm -r $PGDATA/pg_wal"#;
    for (last, megabytes, share, segments) in [
        (4, 257, "2 of its 2", " 203 204"),
        (18, 257, "8 of its 16", " 203 204 205 206 207 208 209 20A"),
        (4, 256, "0 of its 2", ""),
    ] {
        let free = format!("echo '{megabytes} * 1048576'");
        let programs =
            [("psql", "echo acknowledged"), ("pg_rewind", rewind), ("date", "echo 4Z"), ("stat", &free)];
        let notice = format!("after 1/30000A0 on timeline 2; /rewound/4Z has {share} segments");
        let output = with_scripts(17, programs, &format!("last={last}; {DISCARD}"));
        assert_eq!(output, format!("{notice}\n2Z 3Z 4Z notice{segments}\n"));
    }
}

/// Programs with which a rewind and a start succeed.
const WILLING: [(&str, &str); 3] = [("pg_rewind", ""), ("postgres", "echo 60"), ("pg_ctl", r#"echo "$@""#)];

#[test]
fn the_last_synchronous_standbys_are_the_default_after_a_rewind() {
    let command = r#"for names in 'ANY 1 (a)' 'ANY 1 (b)' ''; do
            echo "synchronous_standby_names = '$names'" >data/postgresql.auto.conf; pg_rewind >/dev/null
        done
        rm data/standby.signal; pg_ctl start; pg_ctl start
        cat data/postgresql.auto.conf $(cut -d "'" -f 2 data/postgresql.conf)"#;
    assert_eq!(with_scripts(17, WILLING, command), "start\nstart\nsynchronous_standby_names = 'ANY 1 (b)'\n");
}

#[test]
fn a_standby_logs_in_with_the_role_of_its_password_file() {
    let settings = |role: &str| format!("a.b = 'user=c'\nprimary_conninfo = 'host=a user={role} port=1'");
    for (role, before, after) in [
        ("multigres_pooler", "postgres", "multigres_pooler"),
        ("postgres", "multigres_pooler", "postgres"),
        ("*", "postgres", "postgres"),
    ] {
        let (before, after) = (settings(before), settings(after));
        let command = format!(
            r#"mkdir pgbackrest; echo '*:*:*:{role}:word' >pgbackrest/pgbackrest.pgpass
            echo "{before}" >data/postgresql.auto.conf; pg_ctl start; cat data/postgresql.auto.conf"#
        );
        assert_eq!(with_scripts(17, WILLING, &command), format!("start\n{after}\n"));
    }
}

#[test]
fn the_socket_is_trusted_only_if_poolers_have_their_own_role() {
    let start = r#"echo rules >data/pg_hba.conf; pg_ctl start | sed "s|${PGDATA%/*}||"; cat pg_hba.conf"#;
    assert_eq!(with_scripts(17, WILLING, start), "start\n");
    assert_eq!(
        with_scripts(17, WILLING, &format!("export POOLER_ROLE=own; {start}")),
        "start -o -c hba_file=/pg_hba.conf -o -c restart_after_crash=off\nlocal all postgres,own trust\nrules\n"
    );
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
const USES: &str = "pg_ctl start >/dev/null && echo starts; pg_rewind --dry-run | grep -q . && echo rewinds;";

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
    let rewind = "cd $PGDATA/..; : >began; until [ -e go ]; do sleep 0.1; done; echo rewinding from 0/1";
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
    beside_library(&at("etc"));
    for (name, text) in included(configuration(parameters)) {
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
        let errors = String::from_utf8_lossy(&output.stderr);
        let is_measured =
            crate::status::work::space(&errors).and_then(crate::status::space::Usage::read).is_some();
        assert!(output.status.success() && is_measured == (action == "start"), "{output:?}");
        assert_eq!(errors.lines().count(), usize::from(is_measured), "{output:?}");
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
        assert_eq!((arguments, configuration.as_str()), (vec![action.to_owned(), "-W".to_owned()], expected));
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

#[test]
fn statements_are_logged_only_if_the_user_says_so() {
    let cluster = serde_saphyr::from_str(include_str!("../../../../tests/samples/two-cells.yaml")).unwrap();
    let mut shard = multigres_crds::resolve::shards(&cluster).next().unwrap().spec;
    assert!(all(&shard).contains("log_statement = 'none'\n"));
    assert!(!read_at_start(&shard).contains("log_statement"), "running instances get it by a reload");
    shard.parameters.insert("Log_Statement".to_owned(), "ddl".to_owned());
    assert!(!all(&shard).contains("'none'"));
}
