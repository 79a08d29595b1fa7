//! Runs pgctld and pgBackRest in a PostgreSQL image that lacks them.
//!
//! One init container copies both programs from another image to a volume. A second one checks that the PostgreSQL
//! image has everything else that is needed. If an image cannot be used, one of them fails, and the status of the
//! shard contains its message.

use k8s_openapi::api::core::v1::{Container, Volume};
use multigres_crds::resolve::image_name;
use multigres_crds::v1alpha1::ShardPool;

use crate::build::container::container;
use crate::build::volume;

/// Names of the init containers. `observe/instance.rs` reads their messages.
const INIT_CONTAINERS: [&str; 2] = ["install-pgctld", "check-image"];

/// Path of pgctld in the volume.
pub const PGCTLD: &str = "/multigres/bin/pgctld";
/// First words of a command line that runs the rest with the programs of the volume on its path.
const RUN: [&str; 2] = ["sh", "/multigres/run"];
const VOLUME: &str = "multigres";
const VOLUME_PATH: &str = "/multigres";
const INSTALL: &str = include_str!("../../pod/template/own_image/install.sh");
const CHECK: &str = include_str!("../../pod/template/own_image/check.sh");
const HAS_PROGRAMS: &str = include_str!("../../pod/template/own_image/has_programs.sh");

/// The init containers that prepare the PostgreSQL image of a pool. Empty if that image has pgctld.
pub fn init_containers(pool: &ShardPool) -> Vec<Container> {
    let Some(pgctld) = &pool.pgctld_image else { return Vec::new() };
    let [install, check] = INIT_CONTAINERS;
    let run = |name, image: &str, script: &str| Container {
        command: Some(["sh", "-c", script].map(str::to_owned).into()),
        volume_mounts: Some(vec![volume::mount(VOLUME, VOLUME_PATH)]),
        // With the resources of PostgreSQL, the init containers change neither the pod's requests nor its quality
        // of service.
        ..container(name, image, &pool.postgres.resources)
    };
    vec![run(install, pgctld, INSTALL), on_path(run(check, &pool.postgres.image, CHECK))]
}

/// The init container that checks an image that is only assumed to have pgctld, at this path.
pub fn assumption_check(pool: &ShardPool, pgctld: &str) -> Option<Container> {
    let image = &pool.postgres.image;
    let is_assumed = pool.pgctld_image.is_none() && image_name(image) != "pgctld";
    is_assumed.then(|| Container {
        command: Some(["sh", "-c", HAS_PROGRAMS, "sh", pgctld].map(str::to_owned).into()),
        ..container(INIT_CONTAINERS[1], image, &pool.postgres.resources)
    })
}

/// The volume with the programs, if the pool needs one.
pub fn volume(pool: &ShardPool) -> Option<Volume> {
    pool.pgctld_image.is_some().then(|| volume::empty(VOLUME))
}

/// Lets a container with the PostgreSQL image of a pool use the programs of the volume, if the pool needs one.
pub fn with_programs(pool: &ShardPool, mut container: Container) -> Container {
    if pool.pgctld_image.is_none() {
        return container;
    }
    container.volume_mounts.get_or_insert_default().push(volume::mount(VOLUME, VOLUME_PATH));
    on_path(container)
}

/// Runs the command of a container with the programs on the path.
fn on_path(mut container: Container) -> Container {
    container.command.get_or_insert_default().splice(..0, RUN.map(str::to_owned));
    container
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::PermissionsExt;
    use std::path::Path;
    use std::process::{Command, Output};

    use super::*;
    use crate::observe::FailedCheck;

    /// Command line of pgBackRest's server if it is copied from another image. It then runs with the loader and the
    /// libraries of that image.
    const PGBACKREST_SERVER: &str = "/multigres/lib/ld.so --argv0 /multigres/bin/pgbackrest --library-path /multigres/lib \
                                     /multigres/lib/pgbackrest server ";

    fn program(path: &Path, script: &str) {
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, format!("#!/bin/sh\n{script}\n")).unwrap();
        fs::set_permissions(path, fs::Permissions::from_mode(0o755)).unwrap();
    }

    /// Runs a script whose volume is in this directory, with this path.
    fn run(script: &str, directory: &Path, path: &str) -> Output {
        let volume = directory.join("multigres");
        fs::create_dir_all(&volume).unwrap();
        Command::new("/bin/sh")
            .args(["-c", &script.replace("/multigres", volume.to_str().unwrap())])
            .env("PATH", path)
            .env("LAST_WORDS", directory.join("words"))
            .output()
            .unwrap()
    }

    fn last_words(directory: &Path) -> String {
        fs::read_to_string(directory.join("words")).unwrap_or_default().trim().to_owned()
    }

    #[test]
    fn an_image_that_is_assumed_to_have_the_programs_says_which_it_lacks() {
        let directory = tempfile::tempdir().unwrap();
        let (path, script) = (directory.path().to_str().unwrap(), format!("set -- pgctld\n{HAS_PROGRAMS}"));
        for missing in ["pgctld", "pgbackrest"] {
            assert_eq!(run(&script, directory.path(), path).status.code(), Some(75));
            assert!(last_words(directory.path()).starts_with(&format!("it lacks {missing},")));
            program(&directory.path().join(missing), "");
        }
        assert!(run(&script, directory.path(), path).status.success());
    }

    #[test]
    fn installed_programs_run_with_their_own_loader() {
        let directory = tempfile::tempdir().unwrap();
        let at = |name: &str| directory.path().join(name);
        // A script with the name of the program comes first on the path, and must be skipped.
        program(&at("scripts/pgbackrest"), "exit 1");
        program(&at("programs/pgctld"), "echo $PATH $LANG");
        fs::copy("/bin/cat", at("programs/pgbackrest")).unwrap();
        let [scripts, programs] = ["scripts", "programs"].map(|name| at(name).display().to_string());
        let path = std::env::var("PATH").unwrap();
        // The second run finds the files of the first one, as after an interruption.
        for _ in 0..2 {
            let installed = run(INSTALL, directory.path(), &format!("{scripts}:{programs}:{path}"));
            assert!(installed.status.success(), "{installed:?}");
        }

        let volume = at("multigres").display().to_string();
        let output = Command::new(at("multigres/bin/pgbackrest")).arg("/proc/self/cmdline").output().unwrap();
        let command_line = String::from_utf8(output.stdout).unwrap().replace('\0', " ");
        let expected =
            PGBACKREST_SERVER.replace("/multigres", &volume).replace("server", "/proc/self/cmdline");
        assert_eq!(command_line, expected, "{}", String::from_utf8_lossy(&output.stderr));

        program(&at("server/postgres"), "");
        let path = format!("/usr/bin:/bin:{}", at("server").display());
        let [shell, script] = RUN.map(|word| word.replace("/multigres", &volume));
        let output = Command::new(shell)
            .args([script.as_str(), "pgctld"])
            .env("PATH", &path)
            .env_remove("LANG")
            .output()
            .unwrap();
        let expected = format!("{volume}/bin:{}:{path} en_US.UTF-8\n", at("server").display());
        assert_eq!(String::from_utf8(output.stdout).unwrap(), expected);
    }

    #[test]
    fn an_image_without_pgctld_is_reported() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("programs");
        // Everything that the script needs before it looks for the programs.
        for tool in ["rm", "mkdir"] {
            program(&path.join(tool), "");
        }
        let installed = run(INSTALL, directory.path(), path.to_str().unwrap());
        assert_eq!(installed.status.code(), Some(75), "{installed:?}");
        assert_eq!(last_words(directory.path()), "it lacks pgctld");
    }

    /// Kubernetes replaces `$(NAME)` and `$$` in commands, so the scripts must not contain them.
    #[test]
    fn the_scripts_contain_no_variables_that_kubernetes_expands() {
        for script in [INSTALL, CHECK] {
            assert!(!script.contains("$$"));
            for (command, _) in script.split("$(").skip(1).filter_map(|rest| rest.split_once(')')) {
                assert!(command.contains(' '), "{command}");
            }
        }
    }

    #[test]
    fn programs_missing_in_the_image_are_named() {
        const PROGRAMS: [&str; 7] =
            ["initdb", "pg_controldata", "pg_ctl", "pg_isready", "pg_rewind", "postgres", "psql"];
        let named = "[ $1 = -u ] && echo 999 || echo postgres";
        let nameless = "[ $1 = -u ] && echo 999";
        let locales = "echo C; echo en_US.utf8; echo POSIX";
        for (lacking, id, locale, pgbackrest, expected) in [
            ("", named, locales, "echo 2.55", None),
            ("", named, "echo en_US.UTF-8", "", None),
            ("pg_rewind", named, locales, "", Some("it lacks pg_rewind")),
            (
                "psql",
                nameless,
                "echo C; echo de_DE.utf8",
                "",
                Some("it lacks psql, a user with id 999, locale en_US.UTF-8"),
            ),
            ("", named, locales, "echo why; exit 1", Some("pgBackRest does not run in it: why")),
        ] {
            let directory = tempfile::tempdir().unwrap();
            let path = directory.path().join("programs");
            for name in PROGRAMS.iter().filter(|name| **name != lacking) {
                program(&path.join(name), "");
            }
            for (name, script) in [("id", id), ("locale", locale), ("pgbackrest", pgbackrest)] {
                program(&path.join(name), script);
            }
            let checked = run(CHECK, directory.path(), path.to_str().unwrap());
            assert_eq!(checked.status.code(), Some(if expected.is_some() { 75 } else { 0 }), "{checked:?}");
            assert_eq!(last_words(directory.path()), expected.unwrap_or_default());
            let image = |why: &str| FailedCheck::Image { image: "postgres".to_owned(), why: why.to_owned() };
            let failed = FailedCheck::after("check-image", &checked, &last_words(directory.path()));
            assert_eq!(failed, expected.map(image));
        }
    }
}
