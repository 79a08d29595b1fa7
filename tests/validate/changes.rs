//! Comparison of manifests with their old versions.

use super::command::{BINARY, CONFIG, Directory, PROPOSAL, report};

#[test]
fn a_change_is_checked_against_the_old_version() {
    let moved = PROPOSAL.replace("/multigres/global", "/multigres/other");
    let directory = Directory::with(&[("new/a.yaml", &moved), ("old/b.yaml", PROPOSAL)]);
    let result = directory.validate(&["-f", "new", "--old", "old"]);
    assert_eq!(result.code, Some(1), "{result:?}");
    assert!(result.out.starts_with("error[U01]: spec.globalTopoServer.rootPath: "), "{}", result.out);
    assert_eq!(directory.validate(&["-f", "new"]).code, Some(0));
}

/// The external address is the managed etcd of a cluster in namespace `prod`, so the topology moves only if the
/// cluster is in another namespace.
#[test]
fn the_namespace_option_applies_to_manifests_without_one() {
    let nowhere = PROPOSAL.replacen("  namespace: multigres\n", "", 1);
    assert_ne!(nowhere, PROPOSAL);
    let external = "  globalTopoServer:\n    external: {address: 'example-multigres-cluster-etcd-client.prod.svc:2379'}\n";
    let released = nowhere.replacen("  globalTopoServer:\n", external, 1);
    let directory = Directory::with(&[("new.yaml", &released), ("old.yaml", &nowhere)]);
    for (args, code) in [(&["--namespace", "prod"][..], 0), (&["--namespace", "test"], 1), (&[], 1)] {
        let result = directory.validate(&[&["-f", "new.yaml", "--old", "old.yaml"], args].concat());
        assert_eq!(result.code, Some(code), "{args:?}: {result:?}");
        assert_eq!(result.out.contains("error[U02]: "), code == 1, "{args:?}: {}", result.out);
    }
}

/// Each Kubernetes cluster may have its own directory with a database of the same name.
#[test]
fn the_old_version_is_taken_from_the_file_with_the_same_path() {
    let other = PROPOSAL.replace("/multigres/global", "/multigres/other");
    let directory = Directory::with(&[]);
    for (file, text) in [("dev", PROPOSAL), ("prod", &*other)] {
        for side in ["new", "old"] {
            directory.write(&format!("{side}/{file}/db.yaml"), text);
        }
    }
    let directories = &["-f", "new", "--old", "old"][..];
    let files = &["-f", "new/dev/db.yaml", "new/prod/db.yaml"];
    let files = &[&files[..], &["--old", "old/dev/db.yaml", "--old", "old/prod/db.yaml"]].concat()[..];
    for args in [directories, files] {
        let result = directory.validate(args);
        assert_eq!(result.code, Some(0), "{args:?}: {result:?}");
        assert_eq!(result.out, "2 manifests checked: no errors, no warnings\n", "{args:?}");
    }
    directory.write("new/dev/db.yaml", &other);
    for args in [directories, files] {
        let result = directory.validate(&[args, &["-o", "github"]].concat());
        let errors: Vec<&str> = result.out.lines().filter(|line| line.starts_with("::error ")).collect();
        assert_eq!((result.code, errors.len()), (Some(1), 1), "{args:?}: {result:?}");
        assert!(errors[0].starts_with("::error file=new/dev/db.yaml,"), "{errors:?}");
        assert!(errors[0].contains(",title=U01::"), "{errors:?}");
    }
}

/// The first pull request that adds the directory has no old versions.
#[test]
fn manifests_without_an_old_version_are_new() {
    let directory = Directory::with(&[("new/a.yaml", PROPOSAL), ("old/README.md", "#")]);
    let alone = directory.validate(&["-f", "new"]);
    for (old, message) in [
        ("missing", "No such file or directory (os error 2)\n--> missing\n"),
        ("old", "no YAML files\n--> old\n"),
    ] {
        let result = directory.validate(&["-f", "new", "--old", old]);
        assert_eq!((result.code, &result.out), (Some(0), &alone.out), "{result:?}");
        assert_eq!(result.err, format!("warning[Unusable]: {message}\n"));
    }
    directory.write("new/a.yaml", CONFIG);
    let strict = directory.validate(&["-f", "new", "--old", "missing", "--strict", "--allow-empty"]);
    assert_eq!(strict.code, Some(0), "{strict:?}");
}

/// Usable old manifests are still compared, and the exit status depends only on the new manifests.
#[test]
fn unusable_old_manifests_cause_a_warning() {
    let moved = PROPOSAL.replace("/multigres/global", "/multigres/other");
    let directory =
        Directory::with(&[("new/a.yaml", PROPOSAL), ("old/a.yaml", PROPOSAL), ("old/b.yaml", "a: [\n")]);
    let args = ["-f", "new", "--old", "old"];
    for (new, code) in [(PROPOSAL, 0), (&*moved, 1)] {
        directory.write("new/a.yaml", new);
        let result = directory.validate(&args);
        assert_eq!((result.code, result.out.contains("error[U01]")), (Some(code), code == 1), "{result:?}");
        assert!(
            result
                .err
                .starts_with("warning[Unusable]: not YAML: unclosed bracket '['\n --> old/b.yaml:1:4\n"),
            "{result:?}"
        );
        assert!(!result.out.contains("Unusable") && !result.out.contains("not usable"), "{result:?}");
        for output in ["json", "sarif", "github"] {
            let other = directory.validate(&[&args[..], &["-o", output]].concat());
            assert_eq!((other.code, &other.err), (Some(code), &result.err), "{output}");
        }
    }
    directory.write("new/b.yaml", "a: [\n");
    assert_eq!(directory.validate(&args).code, Some(2));
    directory.write("new/b.yaml", CONFIG);
    directory.write("new/a.yaml", CONFIG);
    for (strict, code) in [(&["--allow-empty"][..], 0), (&["--allow-empty", "--strict"], 1)] {
        assert_eq!(directory.validate(&[&args[..], strict].concat()).code, Some(code), "{strict:?}");
    }
}

#[test]
fn standard_input_cannot_be_both_new_and_old() {
    let directory = Directory::with(&[("a.yaml", PROPOSAL)]);
    let result = directory.run(BINARY, &["validate", "-f", "a.yaml", "-", "--old", "-"], PROPOSAL);
    assert_eq!((result.code, result.out.as_str()), (Some(2), ""));
    assert!(result.err.starts_with("error: standard input cannot be both "), "{result:?}");
}

/// A cluster that is missing in the new directory counts as deleted.
#[test]
fn the_deletion_of_a_protected_cluster_is_an_error() {
    let protected = PROPOSAL.replacen("\nspec:\n", "\nspec:\n  deletionProtection: true\n", 1);
    let other = |text: &str| text.replacen("name: example-multigres-cluster", "name: other", 1);
    let directory = Directory::with(&[("old/a.yaml", PROPOSAL), ("old/b.yaml", &other(&protected))]);
    directory.write("new/a.yaml", PROPOSAL);
    let result = directory.validate(&["-f", "new", "--old", "old", "-o", "json"]);
    let json = report(&result);
    assert_eq!((result.code, json.as_array().unwrap().len()), (Some(1), 2), "{result:?}");
    assert_eq!((&json[1]["file"], &json[1]["name"]), (&"old/b.yaml".into(), &"other".into()));
    let error = &json[1]["errors"][0];
    assert_eq!((&error["rule"], &error["field"]), (&"U12".into(), &"spec.deletionProtection".into()));
    assert_eq!(
        error["line"],
        other(&protected).lines().position(|line| line.contains("Protection")).unwrap() + 1
    );
    for args in [["-f", "new/a.yaml", "--old", "old"], ["-f", "new", "--old", "old/b.yaml"]] {
        assert_eq!(directory.validate(&args).code, Some(0), "{args:?}: not all of a directory");
    }
    for (file, text) in [("old/b.yaml", other(PROPOSAL)), ("new/c.yaml", other(&protected))] {
        directory.write("old/b.yaml", other(&protected));
        directory.write(file, text);
        let result = directory.validate(&["-f", "new", "--old", "old"]);
        assert_eq!(result.code, Some(0), "{file}: {result:?}");
    }
    directory.write("new/c.yaml", "a: [\n");
    let result = directory.validate(&["-f", "new", "--old", "old"]);
    assert_eq!((result.code, result.out.contains("U12")), (Some(2), false), "it may be in the file");
}

#[test]
fn consequences_of_a_change_are_warnings() {
    let grown = PROPOSAL.replacen("storage: \"100Gi\"", "storage: \"200Gi\"", 1);
    let directory = Directory::with(&[("new.yaml", &grown), ("old.yaml", PROPOSAL)]);
    let result = directory.validate(&["-f", "new.yaml", "--old", "old.yaml"]);
    assert_eq!(result.code, Some(0), "{result:?}");
    assert!(result.out.starts_with("warning[Notice]: "), "{}", result.out);
    assert!(result.out.contains("volumes grow 100Gi → 200Gi online"), "{}", result.out);
}
