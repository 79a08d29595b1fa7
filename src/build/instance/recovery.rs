//! Recovery of WAL from the archive when an instance is created from a backup.

use k8s_openapi::api::core::v1::EnvVar;
use multigres_crds::quantity::Quantity;
use multigres_crds::v1alpha1::ShardPool;

use crate::build::container::env;

/// Name of the script in the ConfigMap of a shard.
pub const RESTORE_WAL_FILE: &str = "restore_wal.sh";
/// The `restore_command`. It calls pgBackRest, except for WAL that must not be restored.
pub const RESTORE_WAL: &str = include_str!("../../pod/live/restore_wal.sh");

/// Makes pgBackRest configure the script, which is in this directory, as `restore_command`. Multigres v0.1.0 never
/// removes the setting, so the script itself checks what an instance may restore after it has joined its shard.
pub fn restore_command(directory: &str) -> EnvVar {
    let option = format!(r#"restore_command=sh {directory}/{RESTORE_WAL_FILE} "%f" "%p""#);
    env("PGBACKREST_RECOVERY_OPTION", &option)
}

/// Also makes the instance archive its WAL at least every five minutes. Otherwise a quiet database could not be
/// restored to a recent time, because PostgreSQL archives only full segments.
pub fn with_archive_timeout(restore_command: EnvVar) -> EnvVar {
    // pgBackRest separates settings by colons.
    let value = restore_command.value.map(|settings| settings + ":archive_timeout=5min");
    EnvVar { value, ..restore_command }
}

/// Tells the scripts how many segments they may move at once. The processes count toward the memory limit of PostgreSQL.
pub fn wal_processes(pool: &ShardPool) -> Option<EnvVar> {
    const MOST: i128 = 8;
    /// 256Mi, in billionths.
    const MEMORY_FOR_EACH: i128 = 1_000_000_000 << 28;
    let limit = pool.postgres.resources.limits.get("memory").and_then(Quantity::value);
    let count = limit.map_or(MOST, |limit| MOST.min(limit.0 / MEMORY_FOR_EACH));
    (count > 1).then(|| env("WAL_PROCESSES", &count.to_string()))
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::process::{Command, Output};

    use super::*;
    use crate::build::instance::scripts::beside_library;

    /// Size of a WAL segment in bytes.
    const SEGMENT: usize = 16 << 20;
    /// Replaces pgBackRest in tests: prints its arguments, and returns each requested file, or only those with one
    /// name. `pg_controldata` reports a backup that starts at `$BACKUP_START`. The primary is on timeline 3, unless
    /// a file in the directory holds another answer. A segment in `pg_wal` lists the positions of its records.
    /// With the file `hangs`, `timeout` expires at once, and prints its limit and the patience that the script leaves.
    const PGBACKREST: &str = "pg_controldata() {
        echo \"Database cluster state:               in archive recovery\"
        echo \"Backup start location:                $BACKUP_START\"
        echo \"Backup end location:                  0/0\"
    }
    postgres() { echo host=a-0; }
    pg_waldump() { grep -qxF \"${1#--start=}\" \"$3\" && echo 'rmgr: XLOG' || ! echo could not find a valid record; }
    psql() {
        case $3/$5 in
        'host=a-0 replication=true/IDENTIFY_SYSTEM') cat system || echo '77|3|0/90000A0|' ;;
        */'TIMELINE_HISTORY 3') printf '00000003.history|1\\t0/2000028\\twhy\\n\\n2\\t0/60000A0\\twhy\\n' ;;
        *) return 1 ;;
        esac
        [ ! -e down ]
    }
    timeout() {
        [ ! -e hangs ] || { echo $4; trap 'cat ../archive-patience || :' EXIT; return 137; }
        shift 4
        \"$@\"
    }
    pgbackrest() {
        echo \"$@\"
        [ -z \"$HAS\" ] || [ \"$HAS\" = \"$4\" ] || return 1
        head -c 16777216 /dev/zero | tr '\\0' x >\"$5\"
    }\n";
    const RESTORED: &str = "pg_wal/RECOVERYXLOG";

    /// Runs the script for a file. `histories` are the timeline history files in the directory. The archive has every
    /// file, or only `has` if it is not empty.
    fn restore(file: &str, histories: &[(&str, &str)], has: &str) -> (Output, Option<Vec<u8>>) {
        let histories: Vec<_> =
            histories.iter().map(|(name, history)| (format!("pg_wal/{name}"), *history)).collect();
        let files: Vec<_> = histories.iter().map(|(name, history)| (name.as_str(), *history)).collect();
        restore_among(file, &files, has, "0/0")
    }

    /// Runs the script in a directory with these files. The data is consistent unless `backup_start` is set.
    fn restore_among(
        file: &str,
        files: &[(&str, &str)],
        has: &str,
        backup_start: &str,
    ) -> (Output, Option<Vec<u8>>) {
        let volume = tempfile::tempdir().unwrap();
        let directory = volume.path().join("pg_data");
        fs::create_dir_all(directory.join("pg_wal")).unwrap();
        for (name, text) in files {
            fs::write(directory.join(name), text).unwrap();
        }
        let output = Command::new("sh")
            .args(["-c", &[PGBACKREST, RESTORE_WAL].concat()])
            .arg(beside_library(volume.path()))
            .args([file, RESTORED])
            .current_dir(&directory)
            .env("HAS", has)
            .env("BACKUP_START", backup_start)
            .output()
            .unwrap();
        (output, fs::read(directory.join(RESTORED)).ok())
    }

    /// The script's request to pgBackRest, if there is one, and the number of bytes that remain of the file.
    fn asked(file: &str, histories: &[(&str, &str)], has: &str) -> Option<(String, usize)> {
        let (output, restored) = restore(file, histories, has);
        let Some(restored) = restored else {
            assert_eq!(output.status.code(), Some(1), "{output:?}");
            assert!(output.stdout.is_empty() && !output.stderr.is_empty(), "{output:?}");
            return None;
        };
        assert!(output.status.success() && restored.len() == SEGMENT, "{file}: {output:?}");
        let (log, rest) = restored.split_at(restored.iter().position(|byte| *byte == 0).unwrap_or(SEGMENT));
        assert!(rest.iter().all(|byte| *byte == 0), "{file}: log after its end");
        assert_eq!(output.stderr.is_empty(), rest.is_empty(), "{output:?}");
        Some((String::from_utf8(output.stdout).unwrap(), log.len()))
    }

    #[test]
    fn wal_after_the_end_of_its_timeline_is_not_restored() {
        let older = ("00000002.history", "1\t0/4000000\tno recovery target specified\n");
        let newer = (
            "00000003.history",
            "1\t0/4000000\tno recovery target specified\n\n2\t1/50000A0\tbefore 2026-01-01\n",
        );
        for (file, histories, bytes) in [
            // Without a history file, there is only one timeline.
            ("000000010000000000000004", &[][..], Some(SEGMENT)),
            // A timeline ends in the segment in which the next one starts.
            ("000000020000000100000004", &[older, newer], Some(SEGMENT)),
            ("000000020000000100000005", &[older, newer], Some(0xA0)),
            ("000000020000000100000006", &[older, newer], None),
            ("000000020000000200000000", &[older, newer], None),
            ("0000000200000000000000FF", &[older, newer], Some(SEGMENT)),
            // If a timeline ends at the end of a segment, this segment is complete.
            ("000000010000000000000003", &[older, newer], Some(SEGMENT)),
            ("000000010000000000000004", &[older, newer], None),
            // The timeline's own segments, and later ones.
            ("000000030000000100000005", &[older, newer], Some(SEGMENT)),
            ("000000040000000100000005", &[older, newer], Some(SEGMENT)),
            // Only the newest history file counts.
            ("000000020000000100000005", &[older], Some(SEGMENT)),
            // These files are not segments.
            ("00000002.history", &[older, newer], Some(SEGMENT)),
            ("000000020000000100000005.partial", &[older, newer], Some(SEGMENT)),
            ("000000020000000100000005.00000028.backup", &[older, newer], Some(SEGMENT)),
        ] {
            let expected = bytes.map(|bytes| {
                let asked = format!(
                    "--stanza=multigres --config=/data/pgbackrest/pgbackrest.conf archive-get {file} {RESTORED}\n"
                );
                (asked, bytes)
            });
            assert_eq!(asked(file, histories, ""), expected, "{file}");
        }
    }

    /// The instance has streamed from a primary that was already replaced.
    #[test]
    fn the_wal_that_a_rewind_must_undo_is_not_replaced() {
        let history = ("pg_wal/00000003.history", "1\t0/2000028\twhy\n\n2\t0/60000A0\twhy\n");
        let follows = settings("primary_conninfo = 'host=a-0'\n");
        for role in [vec![history], vec![PROMISE, follows]] {
            for (records, is_restored) in [("0/6000028\n", true), ("0/6000028\n0/60000A0\n", false)] {
                let files = [&role[..], &[("pg_wal/000000020000000000000006", records)]].concat();
                let (output, restored) = restore_among("000000020000000000000006", &files, "", "0/0");
                assert_eq!(
                    (output.status.success(), restored.is_some()),
                    (is_restored, is_restored),
                    "{files:?}"
                );
            }
        }
    }

    #[test]
    fn files_missing_in_the_archive_are_not_restored() {
        let histories = [("00000002.history", "1\t0/40000A0\tno recovery target specified\n")];
        for file in ["000000010000000000000004", "000000010000000000000003", "00000003.history"] {
            let (output, restored) = restore(file, &histories, "another");
            assert_eq!((output.status.code(), restored), (Some(1), None), "{file}");
        }
        // The new primary archives its part of the old timeline's last segment under another name.
        let last = "000000010000000000000004.partial";
        let (asked, bytes) = asked("000000010000000000000004", &histories, last).unwrap();
        assert_eq!((asked.lines().count(), asked.contains(last), bytes), (2, true, 0xA0));
        assert!(
            restore("000000010000000000000003", &histories, "000000010000000000000003.partial").1.is_none()
        );
    }

    /// The file in which v0.1.0 stores the promise of an instance.
    const PROMISE: (&str, &str) = (
        "../consensus_term.json",
        "{\n  \"revokedBelowTerm\":  \"3\",\n  \"acceptedCoordinatorId\":  {\n    \"name\":  \"o-0\"\n  }\n}",
    );
    const SEGMENT_4: &str = "000000020000000000000004";
    const HISTORY_3: &str = "00000003.history";

    fn settings(text: &str) -> (&str, &str) {
        ("postgresql.auto.conf", text)
    }

    /// Returns if a member of the cohort restores a segment, and if it restores a history file. The archive has
    /// both.
    fn handed(files: &[(&str, &str)], backup_start: &str) -> (bool, bool) {
        let handed = |file| {
            let (output, restored) = restore_among(file, files, "", backup_start);
            assert_eq!(output.status.code(), Some(i32::from(restored.is_none())), "{file}: {output:?}");
            assert_eq!(restored.is_none(), output.stdout.is_empty(), "{file}: {output:?}");
            restored.is_some()
        };
        (handed(SEGMENT_4), handed(HISTORY_3))
    }

    #[test]
    fn a_cohort_member_restores_only_wal_that_cannot_make_it_diverge() {
        let conf = settings;
        let running = |state: &'static str| ("postmaster.pid", state);
        let open = running("12\n/data/pg_data\n1\n5432\n/data/pg_sockets\n*\n 1 2\nready   \n");
        let starting = running("12\n/data/pg_data\n1\n5432\n/data/pg_sockets\n*\n 1 2\nstarting\n");
        let command = "# Do not edit this file manually!\nrestore_command = 'sh x \"%f\" \"%p\"'\n";
        let follows = [command, "primary_conninfo = 'host=a-0 port=5432'\n"].concat();
        let led = [command, "synchronous_standby_names = 'ANY 1 (\"z1_a\")'\n"].concat();
        let (follows, led) = (conf(&follows), conf(&led));
        let emptied = conf("primary_conninfo = 'host=a-0 port=5432'\nprimary_conninfo = ''\n");
        for (what, files, backup_start, expected) in [
            ("it has promised nothing", vec![conf(command), open], "0/0", (true, true)),
            (
                "its promise is void",
                vec![("../consensus_term.json", "{}"), conf(command), open],
                "0/0",
                (true, true),
            ),
            ("it follows a primary", vec![PROMISE, follows, open], "0/0", (true, false)),
            ("it follows a primary and starts", vec![PROMISE, follows, starting], "0/0", (true, false)),
            ("it was recruited", vec![PROMISE, conf(command), open], "0/0", (false, false)),
            ("its primary was taken from it", vec![PROMISE, emptied, open], "0/0", (false, false)),
            ("a former primary starts", vec![PROMISE, led, starting], "0/0", (false, false)),
            ("nothing says that it runs", vec![PROMISE, led], "0/0", (false, false)),
            ("it has no settings", vec![PROMISE, open], "0/0", (false, false)),
            // Its new timeline must be higher than all others, which it learns from the history files.
            ("it is about to lead", vec![PROMISE, led, open], "0/0", (false, true)),
            (
                "its data was restored and is not consistent",
                vec![PROMISE, conf(command), starting],
                "0/3000028",
                (true, true),
            ),
            (
                "its data was restored and not looked at yet",
                vec![PROMISE, conf(command), ("backup_label", "")],
                "0/0",
                (true, true),
            ),
        ] {
            assert_eq!(
                handed(&files, backup_start),
                expected,
                "{what}: a segment and a history are handed out"
            );
        }
    }

    /// The member has not streamed from its new primary yet, and the former one has archived more WAL.
    #[test]
    fn a_cohort_member_restores_only_wal_that_its_primary_has() {
        let follows = settings("primary_conninfo = 'host=a-0'\n");
        let own = ("pg_wal/00000002.history", "1\t0/2000028\twhy\n");
        let not_promoted = ("system", "77|1|0/60000A0|\n");
        for (file, primary, bytes) in [
            ("000000010000000000000002", None, Some(0x28)),
            ("000000020000000000000005", None, Some(SEGMENT)),
            ("000000020000000000000006", None, Some(0xA0)),
            ("000000020000000000000007", None, None),
            ("000000030000000000000008", None, Some(SEGMENT)),
            ("000000030000000000000009", None, None),
            ("000000040000000000000008", None, None),
            ("000000010000000000000005", Some(not_promoted), Some(SEGMENT)),
            ("000000010000000000000006", Some(not_promoted), None),
            ("000000020000000000000005", Some(("down", "")), None),
        ] {
            let files: Vec<_> = [PROMISE, follows, own].into_iter().chain(primary).collect();
            let (output, restored) = restore_among(file, &files, "", "0/0");
            assert_eq!(output.status.code(), Some(i32::from(bytes.is_none())), "{file}: {output:?}");
            let kept = restored.map(|restored| restored.iter().take_while(|byte| **byte != 0).count());
            assert_eq!(kept, bytes, "{file} with {primary:?}");
        }
    }

    #[test]
    fn an_open_standby_does_not_wait_for_a_repository_that_hangs() {
        for (file, signal, state, patience, code, seconds) in [
            (SEGMENT_4, "standby.signal", "ready", "", 1, "3\n6\n"),
            (SEGMENT_4, "standby.signal", "ready", "6\n", 1, "6\n12\n"),
            (SEGMENT_4, "standby.signal", "ready", "96\n", 1, "96\n96\n"),
            (HISTORY_3, "standby.signal", "ready", "24\n", 1, "3\n24\n"),
            (SEGMENT_4, "standby.signal", "starting", "", 1, "3\n6\n"),
            // A promotion removes the signal before its last request.
            (HISTORY_3, "promoted", "ready", "24\n", 1, "3\n24\n"),
            // These have no limit, and must not take a killed command for the end of the archive.
            (SEGMENT_4, "backup_label", "starting", "", 137, "0\n"),
            (SEGMENT_4, "recovery.signal", "ready", "", 137, "0\n"),
        ] {
            let files =
                [("hangs", ""), (signal, ""), ("postmaster.pid", state), ("../archive-patience", patience)];
            let (output, _) = restore_among(file, &files, "", "0/0");
            assert_eq!(output.status.code(), Some(code), "{file} {files:?}");
            assert_eq!(String::from_utf8(output.stdout).unwrap(), seconds, "{file} {files:?}");
        }
        let files = [("standby.signal", ""), ("postmaster.pid", "ready"), ("../archive-timeout", "")];
        assert_eq!(restore_among(SEGMENT_4, &files, "", "0/0").1, None, "right after a timeout");
    }

    #[test]
    fn a_rewound_instance_gets_no_history_until_it_is_promoted() {
        let (rewound, restored) = ("BACKUP METHOD: pg_rewind\n", "BACKUP METHOD: streamed\n");
        let (open, leads) = (("postmaster.pid", "ready"), settings("synchronous_standby_names = 'a'\n"));
        for (files, gets_history) in [
            (vec![PROMISE, ("backup_label", rewound)], false),
            (vec![("backup_label.old", rewound)], false),
            (vec![("backup_label.old", rewound), ("backup_label", restored)], true),
            (vec![("backup_label.old", rewound), open, leads], true),
        ] {
            assert_eq!(handed(&files, "0/0"), (true, gets_history), "{files:?}");
        }
    }

    #[test]
    fn the_revoked_term_is_read_from_json_in_any_format() {
        for (text, is_bound) in [
            (r#"{"revokedBelowTerm":"12"}"#, true),
            (r#"{"revokedBelowTerm": "1","acceptedCoordinatorId":{"cell":"z1"}}"#, true),
            ("{\n  \"revokedBelowTerm\": 7\n}\n", true),
            (r#"{"revokedBelowTerm":"0"}"#, false),
            (r#"{"acceptedCoordinatorId":{"name":"o-1"}}"#, false),
            ("", false),
        ] {
            let promise = ("../consensus_term.json", text);
            let expected = (!is_bound, !is_bound);
            assert_eq!(handed(&[promise, ("postgresql.auto.conf", "")], "0/0"), expected, "{text}");
        }
    }

    #[test]
    fn restore_command_passes_the_file_name_and_path() {
        let option = restore_command("/etc/pgctld");
        assert_eq!(option.value.unwrap(), r#"restore_command=sh /etc/pgctld/restore_wal.sh "%f" "%p""#);
    }
}
