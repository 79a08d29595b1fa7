//! Keeps the instances of a new shard from starting while its bucket cannot be used.
//!
//! Poolers only log the errors of a bucket. If they find the backups of another database, they start from them, and
//! write into the same archive. So an init container checks the bucket first. Its script is in the ConfigMap of the
//! shard only until the shard has data, and while its backups move. So no pod template changes when the check ends.

use k8s_openapi::api::core::v1::Container;
use multigres_crds::v1alpha1::{MultiShardSpec, MultiShardStatus, RECOVERED, ShardPool, Truth, condition};
use multigres_planner::shell;

use super::own_image;
use super::parameters::CONFIGURATION_PATH;
use crate::build::container::container;
use crate::build::repository::{self, Repository};
use crate::build::volume;
use crate::build::volume::{CONFIGURATION, DATA, POOLER_DIR};

/// Name of the init container. `observe/instance.rs` reads its message.
const NAME: &str = "check-bucket";
/// Key of the script in the ConfigMap.
const FILE: &str = "check_bucket.sh";
const SCRIPT: &str = concat!(
    include_str!("../../pod/live/bucket_keys.sh"),
    include_str!("../../pod/live/bucket_errors.sh"),
    include_str!("../../pod/live/check_bucket.sh")
);

/// True if the poolers of a shard are to create its data.
pub fn is_new(shard: &MultiShardSpec, status: Option<&MultiShardStatus>) -> bool {
    let is_recovered = |status: &MultiShardStatus| {
        condition(&status.conditions, RECOVERED).is_some_and(|it| it.status == "True")
    };
    shard.restore_from.is_none()
        && status.is_none_or(|status| status.initialized != Truth::True && !is_recovered(status))
}

/// The script and its key, while a shard is new or its backups move. The Job of a restore checks the bucket itself.
pub fn file(shard: &MultiShardSpec, status: Option<&MultiShardStatus>) -> Option<(&'static str, String)> {
    let (s3, is_new) = (shard.backup.s3.as_ref()?, is_new(shard, status));
    let place = shard.former_repository(status).map(|_| {
        let (endpoint, prefix) = (repository::endpoint(s3), shard.backup_prefix(s3));
        format!("{endpoint} {} {}/{prefix}/multigres", s3.region, s3.bucket)
    });
    let place = shell::quote(&place.or_else(|| is_new.then(String::new))?);
    Some((FILE, format!("IS_NEW={} MOVES_TO={place}\n{SCRIPT}", if is_new { "yes" } else { "" })))
}

/// The init container that runs the script, if it exists.
pub fn init_container(shard: &MultiShardSpec, pool: &ShardPool) -> Option<Container> {
    let s3 = shard.backup.s3.clone()?;
    let mut mounts =
        vec![volume::mount(DATA, POOLER_DIR), volume::mount_read_only(CONFIGURATION, CONFIGURATION_PATH)];
    mounts.extend(repository::authority(shard).map(|(_, mount)| mount));
    let repository = Repository::Bucket { prefix: shard.backup_prefix(&s3), s3 };
    let script = format!("{CONFIGURATION_PATH}/{FILE}");
    let check = Container {
        command: Some(vec!["sh".to_owned(), "-c".to_owned(), format!("[ ! -e {script} ] || sh {script}")]),
        env: Some(repository.settings()),
        volume_mounts: Some(mounts),
        ..container(NAME, &pool.postgres.image, &pool.postgres.resources)
    };
    Some(own_image::with_programs(pool, check))
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::PermissionsExt;
    use std::process::Command;

    use serde_json::{from_value, json};

    use super::*;
    use crate::observe::FailedCheck;

    const REFUSAL: &str = "echo 'ERROR: [039]: HTTP request failed with 403 (Forbidden):'; \
                           echo '  <Error><Code>AccessDenied</Code></Error>'; exit 39";

    /// Runs the script with a replacement of pgBackRest. Returns its message if it fails, and if it has written.
    fn check(list: &str, put: &str, existing: Option<&str>) -> (Option<String>, bool) {
        check_after("IS_NEW=yes MOVES_TO=", list, put, existing)
    }

    /// The same, with this first line.
    fn check_after(first: &str, list: &str, put: &str, existing: Option<&str>) -> (Option<String>, bool) {
        let directory = tempfile::tempdir().unwrap();
        let at = |name: &str| directory.path().join(name);
        let remove = format!("[ ! -e data/locked ] || {{ {REFUSAL}; }}");
        let program = format!(
            "#!/bin/sh\necho 'P00   WARN: backup'\ncase $1 in repo-ls) {list};; repo-put) {put}; touch put;; *) {remove};; esac"
        );
        let script = format!("{first}\n{SCRIPT}");
        fs::write(at("pgbackrest"), program).unwrap();
        fs::set_permissions(at("pgbackrest"), fs::Permissions::from_mode(0o755)).unwrap();
        fs::create_dir_all(at("data").join(existing.unwrap_or_default())).unwrap();
        fs::write(at("mark_bucket.sh"), "[ ! -e data/foreign ] || { echo It is marked.; exit 3; }").unwrap();
        let ended = Command::new("sh")
            .args(["-c", &script.replace("/data", "data").replace(CONFIGURATION_PATH, ".")])
            .current_dir(&directory)
            .env("PATH", format!(".:{}", std::env::var("PATH").unwrap()))
            .envs([
                ("PGBACKREST_REPO1_S3_ENDPOINT", "e"),
                ("PGBACKREST_REPO1_S3_REGION", "r"),
                ("PGBACKREST_REPO1_S3_BUCKET", "b"),
                ("PGBACKREST_REPO1_PATH", "/p"),
                ("LAST_WORDS", "words"),
            ])
            .output()
            .unwrap();
        let why = match FailedCheck::after(NAME, &ended, &fs::read_to_string(at("words")).unwrap_or_default())
        {
            Some(FailedCheck::Bucket { why }) => Some(why),
            _ => None,
        };
        assert_eq!(why.is_none(), ended.status.success(), "{ended:?}");
        (why, at("put").exists())
    }

    #[test]
    fn only_an_empty_and_writable_bucket_passes() {
        let denied = "HTTP request failed with 403 (Forbidden) AccessDenied";
        for (list, put, existing, problem, writes) in [
            (":", ":", None, None, true),
            ("echo write-test", ":", None, None, true),
            (":", "exit 48", None, None, false),
            (REFUSAL, ":", None, Some(format!("its bucket cannot be read: {denied}.")), false),
            (":", REFUSAL, None, Some(format!("its bucket cannot be written: {denied}.")), false),
            (":", ":", Some("locked"), Some(format!("its bucket refuses deletions: {denied}.")), true),
            ("echo archive", ":", None, Some("b/p has the backups of another database.".to_owned()), false),
            (":", ":", Some("foreign"), Some("It is marked.".to_owned()), true),
            ("echo backup", ":", Some("pg_data"), None, false),
            ("echo backup", ":", Some("bucket-checked"), None, false),
        ] {
            let (message, wrote) = check(list, put, existing);
            let first_sentence = message.map(|text| text.split_inclusive('.').next().unwrap().to_owned());
            assert_eq!((first_sentence, wrote), (problem, writes), "{list}; {put}; {existing:?}");
        }
    }

    #[test]
    fn a_move_is_checked_once_by_pods_with_the_new_place() {
        for (place, passed, checks) in [
            ("e r b/p", "", true),
            ("e r b/p", "e r b/q", true),
            ("e r b/p", "e r b/p", false),
            ("f r b/p", "", false),
        ] {
            let first = format!("IS_NEW= MOVES_TO='{place}'; echo '{passed}' >data/bucket-checked");
            assert_eq!(check_after(&first, ":", ":", Some("pg_data")), (None, checks), "{first}");
            assert_eq!(
                check_after(&first, "echo backup", ":", Some("pg_data")).0.is_some(),
                checks,
                "{first}"
            );
        }
    }

    #[test]
    fn only_new_shards_with_a_bucket_have_the_script() {
        let cluster = serde_saphyr::from_str(include_str!("../../../tests/samples/two-cells.yaml")).unwrap();
        let mut shard = multigres_crds::resolve::shards(&cluster).next().unwrap().spec;
        assert_eq!(file(&shard, None), None);
        shard.backup = from_value(json!({"s3": {"bucket": "b", "region": "r"}})).unwrap();
        for (initialized, expected) in [(Truth::Unknown, true), (Truth::False, true), (Truth::True, false)] {
            let status = MultiShardStatus { initialized, ..MultiShardStatus::default() };
            assert_eq!(file(&shard, Some(&status)).is_some(), expected, "{initialized:?}");
        }
        shard.restore_from = from_value(json!({"database": "orders"})).unwrap();
        assert_eq!(file(&shard, None), None);
    }
}
