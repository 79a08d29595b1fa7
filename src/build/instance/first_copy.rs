//! Copies a backup to the volume of a new instance before its pooler starts.
//!
//! A pooler gives up after 30 minutes, and cannot resume. If it finds no backup, it creates an empty database, even
//! in a shard that has data. The script is in the ConfigMap, so no pod template changes when a shard gets data.

use k8s_openapi::api::core::v1::Container;
use multigres_crds::v1alpha1::{MultiShard, MultiShardSpec, MultiShardStatus, ShardPool, Truth};

use super::parameters::{CONFIGURATION_PATH, set_script};
use super::{bucket_check, own_image, pgbackrest, recovery};
use crate::build::container::container;
use crate::build::repository::{self, Repository};
use crate::build::volume::{BACKUP_PATH, BACKUPS, CONFIGURATION, DATA, POOLER_DIR};
use crate::build::{Manifest, volume};

/// Name of the init container.
const NAME: &str = "copy-data";
/// Key of the script in the ConfigMap.
pub const FILE: &str = "copy_data.sh";
const SCRIPT: &str = concat!(
    include_str!("../../pod/live/bucket_keys.sh"),
    include_str!("../../pod/live/progress.sh"),
    include_str!("../../pod/live/fetch.sh"),
    include_str!("../../pod/live/copy_data.sh")
);

/// The script and its key.
pub fn file(shard: &MultiShardSpec, status: Option<&MultiShardStatus>) -> (&'static str, String) {
    let advice = if bucket_check::is_new(shard, status) {
        // Empty volumes that are older than the shard keep its Job from looking at the repository.
        if shard.requires_backups() {
            "With backup.ifExists: Require, correct the location of the backups"
        } else {
            ""
        }
    } else if shard.former_repository(status).is_some() {
        "If no backup runs in the new location, return to the former location until this instance has its data"
    } else {
        "Make the repository readable. If it is lost, run kubectl multigres backup with --new-repository"
    };
    // A healthy shard lacks this line, so that it is not left over if the operator is down during a failure.
    let serves_without_one = |status: &MultiShardStatus| {
        status.serving_writes == Truth::True && status.ready_instances < status.desired_instances
    };
    let others = if status.is_some_and(serves_without_one) { "OTHERS_SERVE=yes\n" } else { "" };
    let last_backup = status.and_then(|status| status.backup.as_ref()?.last_successful.as_ref());
    let backup = if last_backup.is_some() { "HAD_BACKUP=yes\n" } else { "" };
    (FILE, format!("ADVICE='{advice}'\n{others}{backup}{SCRIPT}"))
}

/// Tells the script of a new shard which pods have retained volumes, so that no other pod creates an empty database, and their
/// data is compared with the archive in any case. If one of them is known to have data, no pod creates one.
pub fn name_retained(shard: &MultiShard, pods: &[String], has_data: bool, manifests: &mut [Manifest]) {
    if !pods.is_empty() && !shard.is_initialized() {
        let (name, script) = file(&shard.spec, shard.status.as_ref());
        let data = if has_data { "HAD_DATA=yes\n" } else { "" };
        set_script(shard, manifests, name, format!("RETAINED='{}'\n{data}{script}", pods.join(" ")));
    }
}

/// Lets the next pod of an instance replace its data, if no rewind has worked on it.
pub fn name_replaceable(shard: &MultiShard, pod: &str, manifests: &mut [Manifest]) {
    let (name, script) = file(&shard.spec, shard.status.as_ref());
    set_script(shard, manifests, name, format!("REPLACEABLE='{pod}'\n{script}"));
}

/// The init container that runs the script.
pub fn init_container(shard: &MultiShardSpec, pool: &ShardPool, backups: &Repository) -> Container {
    let mut settings = backups.settings();
    settings.push(recovery::with_archive_timeout(recovery::restore_command(CONFIGURATION_PATH)));
    let mut mounts =
        vec![volume::mount(DATA, POOLER_DIR), volume::mount_read_only(CONFIGURATION, CONFIGURATION_PATH)];
    mounts.extend(backups.claim().map(|_| volume::mount_read_only(BACKUPS, BACKUP_PATH)));
    mounts.extend(shard.backup.is_served().then(pgbackrest::certificate_mount));
    mounts.extend(repository::authority(shard).map(|(_, mount)| mount));
    let script = format!("{CONFIGURATION_PATH}/{FILE}");
    let copy = Container {
        command: Some(vec![
            "sh".to_owned(),
            "-c".to_owned(),
            format!("[ ! -e {script} ] || exec sh {script}"),
        ]),
        env: Some(settings),
        volume_mounts: Some(mounts),
        ..container(NAME, &pool.postgres.image, &pool.postgres.resources)
    };
    own_image::with_programs(pool, copy)
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::process::{Command, Output};

    use k8s_openapi::api::core::v1::ConfigMap;
    use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
    use k8s_openapi::jiff::Timestamp;
    use serde_json::{from_value, json};
    use tempfile::TempDir;

    use super::*;
    use crate::build::instance::scripts::beside_library;
    use crate::build::{Build, Environment};
    use crate::observe::FailedCheck;
    use crate::status::progress;

    /// Replaces pgBackRest, and shortens pauses. `$DURING` runs in the middle of a restore.
    const PROGRAMS: &str = r#"now=0
    sleep() { command sleep 0.01; now=$((now + ${1:-0})); }
    date() { echo "$now"; }
    uname() { echo pod-1; }
    pgbackrest() {
        case $* in
        *json*) for backup in $BACKUPS; do
            printf '{"error":%s,"info":{"repository":{"size":1},"size":800},"label":"%s"},' "${backup#*:}" "${backup%:*}"
        done ;;
        info) echo '    status: error (missing stanza path)' ;;
        *) echo "$*" >asked
            printf 'restore backup set B, x\nrestore file y (8KB, 25.00%%)\n' >"$log"
            eval "$DURING"
            mkdir -p "$PGDATA/global"
            echo "archive_mode = 'off'" >"$PGDATA/postgresql.auto.conf" ;;
        esac
    }
    exec >output
    "#;
    const LISTED: &str = "A:false B:false C:true";

    /// Runs the script on a volume with these files.
    fn run(files: &str, backups: &str, advice: &str, during: &str) -> (TempDir, Output) {
        run_script(SCRIPT, files, backups, advice, during)
    }

    fn run_script(script: &str, files: &str, backups: &str, advice: &str, during: &str) -> (TempDir, Output) {
        let directory = tempfile::tempdir().unwrap();
        fs::create_dir(directory.path().join("data")).unwrap();
        for name in files.split_whitespace() {
            let path = directory.path().join("data").join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, "").unwrap();
        }
        let output = Command::new("timeout")
            .args(["60", "sh", "-c", &[PROGRAMS, script].concat().replace("/data", "data")])
            .arg(beside_library(directory.path()))
            .envs([("BACKUPS", backups), ("ADVICE", advice), ("DURING", during), ("LAST_WORDS", "words")])
            .current_dir(&directory)
            .output()
            .unwrap();
        (directory, output)
    }

    fn read(directory: &TempDir, name: &str) -> String {
        fs::read_to_string(directory.path().join(name)).unwrap_or_default()
    }

    #[test]
    fn only_missing_or_unfinished_data_is_copied() {
        for (files, copies, finishes) in [
            ("", true, true),
            ("pg_data/PG_VERSION pg_data/backup.manifest", true, true),
            ("pg_data/PG_VERSION copy-data/log", true, true),
            ("pg_data/global/pg_control pg_data/postgresql.auto.conf copy-data/log", false, true),
            ("pg_data/global/pg_control", false, false),
            ("pg_data/unknown", false, false),
            (".multigres-bootstrap-in-progress", false, false),
        ] {
            let (volume, output) = run(files, LISTED, "Act", "");
            assert!(output.status.success(), "{files}: {output:?}");
            assert_eq!(read(&volume, "asked").contains("--set=B --type=standby"), copies, "{files}");
            let settings = read(&volume, "data/pg_data/postgresql.auto.conf");
            assert_eq!(settings.starts_with("\n# Archive mode"), finishes, "{files}: {settings}");
            let marker = read(&volume, "data/pg_data/multigres/MULTIGRES_INITIALIZED");
            assert_eq!(marker == "initialized\n", finishes, "{files}");
            assert!(!volume.path().join("data/copy-data").exists(), "{files}");
        }
    }

    fn shard() -> MultiShardSpec {
        let cluster = serde_saphyr::from_str(include_str!("../../../tests/samples/two-cells.yaml")).unwrap();
        multigres_crds::resolve::shards(&cluster).next().unwrap().spec
    }

    #[test]
    fn partly_rewound_data_is_replaced_only_while_the_others_serve_writes() {
        for (serving, ready, is_replaced) in [("True", 2, true), ("True", 3, false), ("Unknown", 2, false)] {
            let status = json!({"servingWrites": serving, "readyInstances": ready, "desiredInstances": 3});
            let (_, script) = file(&shard(), Some(&from_value(status).unwrap()));
            let files = "pg_data/PG_VERSION pg_data/global/pg_control pg_data.rewind";
            let (volume, output) = run_script(&script, files, LISTED, "", "");
            assert_eq!(output.status.success(), is_replaced, "{serving} {ready}: {output:?}");
            assert_eq!(read(&volume, "asked").contains("--set=B"), is_replaced, "{serving} {ready}");
            assert_eq!(volume.path().join("data/pg_data.rewind").exists(), !is_replaced, "{serving} {ready}");
        }
    }

    #[test]
    fn only_a_new_shard_starts_without_a_backup() {
        for (files, advice, code, words, stays_new) in [
            ("", "", 0, "", true),
            ("", "Act", 1, "no backup can be read (missing stanza path). Act\n", false),
            ("of-a-new-shard", "Act", 0, "", true),
            ("of-a-new-shard pg_data/global/pg_control", "Act", 0, "", false),
        ] {
            let (volume, output) = run(files, "", advice, "");
            assert_eq!(volume.path().join("data/of-a-new-shard").exists(), stays_new, "{files}");
            assert_eq!((output.status.code(), read(&volume, "words").as_str()), (Some(code), words));
            let failed = FailedCheck::after(crate::observe::COPY_DATA, &output, &read(&volume, "words"));
            assert_eq!(failed, (code != 0).then(|| FailedCheck::Copy { why: words.trim().to_owned() }));
        }
        let shard = shard();
        let status: MultiShardStatus = from_value(json!({"initialized": "True"})).unwrap();
        assert!(file(&shard, None).1.starts_with("ADVICE=''"));
        assert!(file(&shard, Some(&status)).1.starts_with("ADVICE='Make"));
    }

    #[test]
    fn no_instance_starts_without_a_backup_that_is_required() {
        for (choice, begins) in [("Restore", true), ("Require", false)] {
            let mut shard = shard();
            shard.backup.if_exists = from_value(json!(choice)).unwrap();
            let (_, output) = run_script(&file(&shard, None).1, "", "", "", "");
            assert_eq!(output.status.success(), begins, "{choice}: {output:?}");
        }
    }

    #[test]
    fn no_instance_starts_without_a_backup_once_the_shard_had_one() {
        for (last, begins) in [(None, true), (Some("2026-11-30T02:00:00Z"), false)] {
            let status = json!({"initialized": "True", "backup": {"lastSuccessful": last}});
            let (_, script) = file(&shard(), Some(&from_value(status).unwrap()));
            let (_, output) = run_script(&script, "of-a-new-shard", "", "", "");
            assert_eq!(output.status.success(), begins, "{last:?}: {output:?}");
        }
    }

    #[test]
    fn beside_retained_volumes_only_an_unused_one_starts_without_a_backup() {
        let shard = MultiShard::new("shard", shard());
        for (retained, has_data, files, backups, starts) in [
            ("", false, "", "", true),
            ("", false, "awaited-a-backup", "", true),
            ("pod-0 pod-1", false, "", "", true),
            ("pod-0 pod-1", true, "", "", false),
            ("pod-0 pod-1", true, "of-a-new-shard", "", false),
            ("pod-0 pod-1", false, "awaited-a-backup", "", false),
            ("pod-0 pod-10", false, "", "", false),
            ("pod-0 pod-10", true, "", LISTED, true),
        ] {
            let mut manifests = shard.build(&Environment::default());
            let pods: Vec<String> = retained.split_whitespace().map(String::from).collect();
            name_retained(&shard, &pods, has_data, &mut manifests);
            let mut maps =
                manifests.into_iter().filter_map(|found| from_value::<ConfigMap>(found.into_body()).ok());
            let script = maps.find_map(|map| map.data?.remove(FILE)).unwrap();
            let (volume, output) = run_script(&script, files, backups, "", "");
            assert_eq!(output.status.success(), starts, "{retained} {files}: {output:?}");
            assert_eq!(read(&volume, "words").contains(&format!("data of {retained} is")), !starts);
        }
    }

    #[test]
    fn the_first_attempt_waits_a_minute_for_the_first_backup_of_the_shard() {
        for (files, seconds, copies) in [("", 59, true), ("", 60, false), ("awaited-a-backup", 2, false)] {
            let script =
                format!("sleep() {{ command sleep 0.01; BACKUPS=A:false now={seconds}; }}\n{SCRIPT}");
            let (volume, output) = run_script(&script, files, "", "Act", "");
            assert_eq!(output.status.success(), copies, "{files}: {output:?}");
            assert_eq!(read(&volume, "asked").contains("--set=A "), copies, "{files}");
            assert_eq!(volume.path().join("data/awaited-a-backup").exists(), !copies, "{files}");
        }
    }

    #[test]
    fn a_copy_shows_its_progress_and_stays_unfinished_after_a_failure_or_a_signal() {
        let signal = "kill -TERM $$; while kill -0 $$; do sleep; done";
        for (end, code) in [(":", 1), (signal, 143)] {
            let during = format!("until grep -q ' 200 800 ' output; do sleep; done; {end}; return 9");
            let (volume, output) = run("", LISTED, "", &during);
            assert_eq!(output.status.code(), Some(code), "{output:?}");
            assert!(volume.path().join("data/copy-data").exists());
            let copied = progress::read(&read(&volume, "output"), Time(Timestamp::MIN));
            assert_eq!(copied.map(|it| (it.bytes, it.total_bytes)), Some((200, 800)));
        }
    }
}
