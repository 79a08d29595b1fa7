//! The script that marks the prefix of a shard's backups with its owner.
//!
//! A new shard runs it before it writes anything, in the check of its bucket or in the Job of its restore. Afterwards,
//! the primary runs it from time to time.

use multigres_crds::v1alpha1::MultiShard;
use multigres_planner::shell;

use super::parameters::{CONFIGURATION_PATH, set_script};
use super::pgbackrest::SETTINGS;
use crate::build::Manifest;
use crate::topology::Owner;

/// Exit code of the script if the prefix has the mark of another owner.
pub const FOREIGN: u8 = 3;
/// Key of the script in the ConfigMap of a shard.
const FILE: &str = "mark_bucket.sh";
/// Key of the script with which an instance checks the mark before it archives, and gives way to a takeover.
const HAND_OVER_FILE: &str = "hand_over.sh";
const MARKS: &str =
    concat!(include_str!("../../pod/live/bucket_errors.sh"), include_str!("../../pod/live/marks.sh"));
const MARK: &str = include_str!("../../pod/live/mark_bucket.sh");
const TAKE_OVER: &str = include_str!("../../pod/live/take_over.sh");
const HAND_OVER: &str = include_str!("../../pod/live/hand_over.sh");

/// Adds the scripts to the ConfigMap of a shard with a bucket. They are not built with the ConfigMap, because only a running
/// operator knows its Kubernetes cluster.
pub fn add_script(shard: &MultiShard, owner: &Owner, manifests: &mut [Manifest]) {
    if shard.spec.backup.s3.is_none() {
        return;
    }
    let script = format!("OWNER={owner}\nexport PGBACKREST_CONFIG={SETTINGS}\n{MARKS}{HAND_OVER}");
    set_script(shard, manifests, HAND_OVER_FILE, script);
    if !shard.is_initialized() {
        set_script(shard, manifests, FILE, for_new_shard(owner, shard.spec.backup.take_over_from.as_deref()));
    } else if shard.spec.former_repository(shard.status.as_ref()).is_some() {
        set_script(shard, manifests, FILE, format!("OWNER={owner} IS_NEW=yes\n{MARKS}{MARK}"));
    }
}

fn for_new_shard(owner: &Owner, former: Option<&str>) -> String {
    let former = shell::quote(former.unwrap_or_default());
    format!(
        "OWNER={owner} IS_NEW=${{IS_NEW-yes}} AWAITS_DATA=yes FORMER_OWNER={former}\n{MARKS}{TAKE_OVER}{MARK}"
    )
}

/// The command with which an instance follows a takeover, or its withdrawal.
pub fn hand_over() -> String {
    format!("sh {CONFIGURATION_PATH}/{HAND_OVER_FILE} look")
}

/// The script for a process of PostgreSQL.
pub fn for_primary(owner: &Owner, former: Option<&str>) -> String {
    let former = shell::quote(former.unwrap_or_default());
    format!("OWNER={owner} IS_NEW= FORMER_OWNER={former}\nexport PGBACKREST_CONFIG={SETTINGS}\n{MARKS}{MARK}")
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::PermissionsExt;
    use std::path::Path;
    use std::process::{Child, Command, Stdio};

    use serde_json::json;
    use tempfile::TempDir;

    use super::*;
    use crate::build::{Build, Environment};

    /// A pgBackRest with the directory `p` as its bucket, in which each directory has a file, and a deleted mark stays listed. `$DURING` runs while it
    /// writes. Like the real one, it may warn on both outputs.
    const PGBACKREST: &str = r#"#!/bin/sh
echo "P00   WARN: configuration file contains invalid option 'repo1-symlink'"
echo "ERROR: ld.so: object 'agent.so' from LD_PRELOAD cannot be preloaded: ignored." >&2
case $1 in
repo-ls) [ "$2" = --recurse ] || { ls p; exit; }
    printf '{".":{"type":"path"},"deleted_c_1":{"type":"path"},"deleted_c_1/x":{"type":"path"}'
    for name in $(ls "p/$4" 2>/dev/null); do printf ',"%s":{"type":"path"},"%s/x":{"type":"file","size":1}' "$name" "$name"; done
    echo '}' ;;
repo-rm) [ "$2" = --recurse ] || exec test ! -e locked; rm -r "p/$3" && { rmdir "p/${3%/*}" || :; } ;;
*) eval "$DURING"; mkdir -p "${1#*=/}" ;;
esac"#;

    /// A bucket with these directories.
    fn bucket(directories: &str) -> TempDir {
        let bucket = tempfile::tempdir().unwrap();
        for (name, text) in [("pgbackrest", PGBACKREST), ("initdb", "#!/bin/sh")] {
            fs::write(bucket.path().join(name), text).unwrap();
            fs::set_permissions(bucket.path().join(name), fs::Permissions::from_mode(0o755)).unwrap();
        }
        for directory in directories.split_whitespace().chain(["owner", "../data"]) {
            fs::create_dir_all(bucket.path().join("p").join(directory)).unwrap();
        }
        bucket
    }

    fn start(bucket: &Path, script: &str, during: &str) -> Child {
        Command::new("sh")
            .args(["-c", &script.replace("/data", "data")])
            .current_dir(bucket)
            .env("PATH", format!(".:{}", std::env::var("PATH").unwrap()))
            .envs([("PGBACKREST_REPO1_PATH", "/p"), ("DURING", during)])
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()
            .unwrap()
    }

    fn marks(bucket: &Path) -> String {
        let entries = fs::read_dir(bucket.join("p/owner")).unwrap();
        let mut marks: Vec<_> =
            entries.map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect();
        marks.sort();
        marks.join(" ")
    }

    #[test]
    fn a_prefix_is_marked_unless_it_is_that_of_another_database() {
        let (own, unsure) = (Owner::new("ns", "c", "1"), Owner::new("ns", "c", ""));
        let (new, primary) = (for_new_shard(&own, None), for_primary(&own, None));
        let (taker, named) = (for_primary(&own, Some("ns_c_2")), for_new_shard(&own, Some("ns_c_2")));
        let recovered = format!("IS_NEW=\n{named}");
        for (what, script, before, during, code, after) in [
            ("empty", &new, "", "", 0, "ns_c_1"),
            ("created again", &new, "owner/ns_c_1/x", "", 0, "ns_c_1"),
            ("unmarked backups of another", &new, "backup", "", 0, ""),
            ("own unmarked backups", &primary, "backup", "", 0, "ns_c_1"),
            ("nothing to write", &primary, "owner/ns_c_1/x", "exit 1", 0, "ns_c_1"),
            ("read-only", &primary, "", "exit 1", 1, ""),
            ("no deletions", &new, "", "touch locked", 1, "ns_c_1"),
            ("another namespace", &new, "owner/other_c_1/x", "", FOREIGN, "other_c_1"),
            ("another Kubernetes", &primary, "backup owner/ns_c_2/x", "", FOREIGN, "ns_c_2"),
            ("half handed over", &primary, "owner/ns_c_1/x owner/ns_c_2/x", "", FOREIGN, "ns_c_1 ns_c_2"),
            ("an incomplete mark", &primary, "owner/ns_c_/x", "", 0, "ns_c_ ns_c_1"),
            ("an unknown Kubernetes", &for_primary(&unsure, None), "owner/ns_c_1/x", "", 0, "ns_c_1"),
            ("another is faster", &new, "", "mkdir -p p/owner/other_c_1/x", FOREIGN, "other_c_1"),
            ("a takeover", &taker, "backup owner/ns_c_2/x", "", 0, "ns_c_1"),
            ("a takeover from a third", &taker, "backup owner/ns_c_3/x", "", FOREIGN, "ns_c_3"),
            ("it was taken back", &taker, "backup owner/ns_c_2/from-ns_c_1-x", "", FOREIGN, "ns_c_2"),
            ("a return", &taker, "backup owner/ns_c_2/from-ns_c_1-pending-x", "", 0, "ns_c_1"),
            (
                "a late return",
                &taker,
                "owner/ns_c_2/from-ns_c_1-pending-x",
                "mkdir p/owner/ns_c_2/from-ns_c_1-y",
                FOREIGN,
                "ns_c_2",
            ),
            ("a named owner without a mark", &named, "", "", 1, ""),
            ("a new database beside a named owner", &named, "owner/ns_c_2/x", "", FOREIGN, "ns_c_2"),
            (
                "a recovery after a return",
                &recovered,
                "backup owner/ns_c_1/from-ns_c_2-pending-x owner/ns_c_2/y",
                "",
                FOREIGN,
                "ns_c_1 ns_c_2",
            ),
            // The entry of an instance that has won stays.
            ("it is late", &new, "owner/ns_c_1/x", "mkdir -p p/owner/o_c_1/x", FOREIGN, "ns_c_1 o_c_1"),
        ] {
            let bucket = bucket(before);
            let ended = start(bucket.path(), script, during).wait().unwrap();
            assert_eq!((ended.code(), marks(bucket.path())), (Some(code.into()), after.to_owned()), "{what}");
        }
        assert!(!primary.contains("$mark$"), "this ends the text in SQL");
    }

    /// Both have found the prefix empty before either writes.
    #[test]
    fn two_new_clusters_never_both_get_a_prefix() {
        let bucket = bucket("");
        let contenders = [("a", "b"), ("b", "a")].map(|(own, other)| {
            let during = format!("touch {own}; until [ -e {other} ]; do sleep 0.01; done");
            (own, start(bucket.path(), &for_new_shard(&Owner::new(own, "c", "1"), None), &during))
        });
        let won =
            contenders.map(|(own, mut child)| child.wait().unwrap().success().then(|| format!("{own}_c_1")));
        let winners: Vec<String> = won.into_iter().flatten().collect();
        assert!(winners.len() <= 1, "{winners:?}");
        assert_eq!(marks(bucket.path()), winners.concat());
    }

    #[test]
    fn only_shards_that_are_new_in_a_bucket_get_the_script() {
        let cluster = serde_saphyr::from_str(include_str!("../../../tests/samples/two-cells.yaml")).unwrap();
        let mut shard = multigres_crds::resolve::shards(&cluster).next().unwrap();
        let scripts = |shard: &MultiShard| {
            let mut manifests = shard.build(&Environment::default());
            add_script(shard, &Owner::new("ns", "c", "1"), &mut manifests);
            manifests
                .into_iter()
                .map(Manifest::into_body)
                .filter(|body| body["data"][FILE].is_string())
                .count()
        };
        assert_eq!(scripts(&shard), 0);
        shard.spec.backup = serde_json::from_value(json!({"s3": {"bucket": "b", "region": "r"}})).unwrap();
        assert_eq!(scripts(&shard), 1);
        shard.status = serde_json::from_value(json!({"initialized": "True"})).unwrap();
        assert_eq!(scripts(&shard), 0);
        shard.status.as_mut().unwrap().repository =
            serde_json::from_value(json!({"claim": {"name": "old"}})).unwrap();
        assert_eq!(scripts(&shard), 1);
    }
}
