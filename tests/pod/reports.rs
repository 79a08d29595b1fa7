//! Gives the output of the scripts that report to the code that reads it.

use multigres_operator::status::space::Usage;
use multigres_operator::status::work::{self, Step};

use super::run;

/// Starts a rewind that moves data for eight seconds. The clock begins at second 7.
const REWINDING: &str = r#"install work.sh work.sh; stub date 'echo $((7 + $(wc -l <"$ROOT/seconds")))'; mkfifo ../pipe
ln -s /bin/cat ../pg_rewind; ../pg_rewind ../pipe >/dev/null & exec 5>../pipe
# The pipe holds less than this, so the process has read some when the pause ends.
stub sleep 'echo >>"$ROOT/seconds"; [ "$(wc -l <"$ROOT/seconds")" -gt 8 ] || head -c 200000 /dev/zero >&5; /bin/sleep 0.05'
echo '  20480/40960 kB (50%) copied' >../rewind.log"#;
/// Starts a server that does nothing.
const SERVER: &str = "install work.sh work.sh; stub sleep 'exec /bin/sleep 0.01'; ln -s /bin/sleep postgres
./postgres 60 & echo $! >postmaster.pid; await grep -q postgres /proc/$!/comm";
/// Formats a volume of 100 blocks, of which 30 are free and 20 available.
const STAT: &str = r#"stub stat 'echo "$3" | sed "s/%S/4096/; s/%b/100/; s/%f/30/; s/%a/20/"'"#;

/// The standard output of a script.
fn output(setup: &str, script: &str) -> String {
    run(&format!("{setup}\n{script}"), &[]).0
}

fn step(log: &str) -> Option<String> {
    Step::read(log).map(|step| step.of_pod("a"))
}

/// The log of a step without its last line, which reports the end.
fn without_end(log: &str) -> &str {
    log.trim_end().rsplit_once('\n').unwrap().0
}

#[test]
fn a_step_is_awaited_while_it_moves_data_and_no_longer_once_it_stands_still() {
    let log = output(REWINDING, r#"sh "$ROOT/etc/work.sh" rewind 3; echo $?"#);
    assert!(log.ends_with("\n1\n"), "{log}");
    let first = log.lines().next().unwrap();
    assert_eq!(step(first).unwrap(), "pod a is being rewound: 20 MiB of 40 MiB after 2 s");
    assert_eq!(Step::read(&log).map(|step| (step.began, step.advanced)), Some((7, 8)), "{log}");
    // PostgreSQL may quote a client, and a log may end within a line.
    assert_eq!(step(&format!("postgresql:{first}")), None);
    assert_eq!(step(first.rsplit_once(' ').unwrap().0), None);
}

#[test]
fn the_newest_step_is_read_until_it_ends() {
    let follow = |step: &str| {
        format!(
            r#"process=$!; sh "$ROOT/etc/work.sh" {step} >../output & await test -s ../output
            kill "$process"; wait $! && cat ../output"#
        )
    };
    let rewind = output(REWINDING, &follow("rewind"));
    assert!(step(without_end(&rewind)).is_some() && step(&rewind).is_none(), "{rewind}");
    for (name, what) in [("shutdown", "shuts down"), ("checkpoint", "writes a checkpoint")] {
        let later = output(&format!("{SERVER}; export CALLER=$!"), &follow(name));
        let log = format!("{}\n{rewind}", without_end(&later));
        assert_eq!(step(&log), Some(format!("pod a {what}, and has made progress for 0 s")), "{log}");
    }
}

#[test]
fn a_recovery_is_followed_before_its_server_has_a_state_and_a_late_start_withdraws_the_verdict() {
    let log = output(
        SERVER,
        r#"echo 'BACKUP METHOD: pg_rewind' >backup_label
        sh "$ROOT/etc/work.sh" recovery >../output & await test -e ../unrewindable; echo ready >>postmaster.pid; wait $!
        test ! -e ../unrewindable && cat ../output"#,
    );
    assert!(work::unrewindable(&log).is_some_and(|why| why.contains("does not get the WAL")), "{log}");
    assert!(step(without_end(&log)).is_some_and(|step| step.contains("replays its WAL")), "{log}");
    assert_eq!(step(&log), None, "{log}");
}

#[test]
fn a_start_and_the_server_of_backups_tell_the_use_of_their_volumes() {
    let expected = Some(Usage { size: 90 * 4096, used: 70 * 4096, ..Usage::default() });
    let log = output(STAT, r#"install pg_ctl pg_ctl.sh; stub pg_ctl :; sh "$ROOT/etc/pg_ctl" start 2>&1"#);
    assert_eq!(work::space(&log).and_then(Usage::read), expected, "{log}");

    let served = r#"stub pgbackrest 'case $1 in server) exec sleep 60 ;; esac; echo "P00   WARN: a"; ls "$ROOT/run/space"'
        mkdir "$ROOT/run"; sed "s|^RUN=.*|RUN=$ROOT/run|" "$LIVE/repository.sh" >server
        PGBACKREST_TLS_SERVER_PORT=8432 PGBACKREST_TLS_SERVER_CA_FILE=$ROOT/ca.crt sh server &
        is_noted() { ls "$ROOT/run/space" | grep -q .; }; await is_noted; PGBACKREST_REPO1_HOST=server"#;
    for setup in ["", served] {
        let line = output(&format!("{STAT}\n{setup}"), r#". "$LIVE/backups/space.sh"; (space 30)"#);
        assert_eq!(Usage::read(line.trim_end()), expected, "{setup}: {line}");
    }
}
