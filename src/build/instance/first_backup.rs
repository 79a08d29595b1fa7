//! Lets a new shard start although its first backup was interrupted.
//!
//! A pooler of Multigres v0.1.0 creates new data for each attempt, which never fits the repository of an earlier one.
//! A script on its path removes that repository.

use k8s_openapi::api::core::v1::{Container, Volume};
use multigres_crds::v1alpha1::MultiShardSpec;

use crate::build::container::with_path;
use crate::build::volume;

const VOLUME: &str = "first-backup";
const DIRECTORY: &str = "/etc/first-backup";
/// Key and text of the script in the ConfigMap.
pub const FILE: (&str, &str) = ("first_backup.sh", include_str!("../../pod/live/first_backup.sh"));

/// The volume with the script.
pub fn volume(shard: &MultiShardSpec) -> Volume {
    volume::optional_program(VOLUME, shard.names().pg_hba(), FILE.0, "pgbackrest")
}

/// Puts the script on the path of a pooler.
pub fn with_script(mut pooler: Container) -> Container {
    pooler.volume_mounts.get_or_insert_default().push(volume::mount_read_only(VOLUME, DIRECTORY));
    with_path(pooler, DIRECTORY)
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    const PGBACKREST: &str = r#"#!/bin/sh
    case $* in *stanza-create) "$CREATE" ;; *repo-ls*) eval "$LIST" ;; *) echo "$3 $4 $5" ;; esac"#;
    /// Puts the script on the path before that program, and calls it as a pooler does.
    const CALL: &str = r#"mkdir a b; printf %s "$0" >a/pgbackrest; printf %s "$1" >b/pgbackrest; chmod +x ?/*
    PATH=$PWD/a:$PWD/b:$PATH timeout 60 pgbackrest --stanza --config "$2""#;

    fn run(command: &str, create: &str, list: &str) -> (bool, String) {
        let directory = tempfile::tempdir().unwrap();
        let output = Command::new("sh")
            .args(["-c", CALL, FILE.1, PGBACKREST, command])
            .envs([("CREATE", create), ("LIST", list)])
            .current_dir(&directory)
            .output()
            .unwrap();
        (output.status.success(), String::from_utf8(output.stdout).unwrap())
    }

    #[test]
    fn only_a_readable_repository_that_was_never_used_is_removed() {
        assert_eq!(run("info", "false", "true"), (true, "info  \n".to_owned()));
        assert_eq!(run("stanza-create", "true", "true"), (true, String::new()));
        let removed = "--recurse repo-rm archive/multigres\n--recurse repo-rm backup/multigres\n";
        for (list, expected) in [
            ("true", removed),
            ("echo multigres/1F/backup.manifest.copy; echo multigres/17-1/0000000100000000", removed),
            ("echo multigres/1F/backup.manifest; echo multigres/2F", ""),
            ("echo multigres/17-1/00000002.history", ""),
            ("echo multigres/17-1/0000000A00000001", ""),
            ("[ $5 = archive ]", ""),
            ("[ $5 = backup ]", ""),
        ] {
            assert_eq!(run("stanza-create", "false", list), (false, expected.to_owned()), "{list}");
        }
    }
}
