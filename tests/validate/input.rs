//! Valid and invalid input of `validate`.

use serde_json::{Value, json};

use super::command::{BINARY, CONFIG, Directory, PROPOSAL, broken, report};

#[test]
fn the_sample_is_valid_with_warnings() {
    let directory = Directory::with(&[("a.yaml", PROPOSAL)]);
    let result = directory.validate(&["-f", "a.yaml", "-o", "json"]);
    let json = report(&result);
    assert_eq!((result.code, &json[0]["valid"]), (Some(0), &true.into()));
    assert!(!json[0]["warnings"].as_array().unwrap().is_empty());
    let strict = directory.validate(&["-f", "a.yaml", "-o", "json", "--strict"]);
    let strictly = report(&strict);
    assert_eq!((strict.code, &strictly[0]["valid"]), (Some(1), &false.into()));
    assert_eq!(strictly[0]["warnings"], json!([]));
    let mut errors = json[0]["warnings"].clone();
    for error in errors.as_array_mut().unwrap() {
        error["field"] = "".into();
        error["reason"] = "Notice".into();
    }
    assert_eq!(strictly[0]["errors"], errors, "as the other outputs have it");
}

/// The schema of a CRD does not cover metadata.
#[test]
fn unknown_fields_of_metadata_are_errors() {
    let with = |fields: &str| PROPOSAL.replacen("metadata:\n", &format!("metadata:\n{fields}"), 1);
    let known = "  labels: {a: b}\n  annotations: {a: b}\n  finalizers: [a/b]\n  ownerReferences: []\n  uid: a\n  \
                 generation: 1\n  creationTimestamp: 2025-10-08T12:00:00Z\n  resourceVersion: \"1\"\n  managedFields: []\n";
    let directory = Directory::with(&[("a.yaml", &with(known)), ("b.yaml", &with("  lables: {x: y}\n"))]);
    assert_eq!(directory.validate(&["-f", "a.yaml"]).code, Some(0));
    let result = directory.validate(&["-f", "b.yaml", "-o", "json"]);
    let errors = json!([{
        "field": "metadata.lables", "reason": "FieldValueInvalid", "message": "unknown field", "line": 4, "column": 3,
    }]);
    assert_eq!((result.code, &report(&result)[0]["errors"]), (Some(1), &errors), "{result:?}");
    let kept = directory.validate(&["-f", "b.yaml", "--old", "b.yaml"]);
    assert_eq!(kept.code, Some(0), "{kept:?}");
    assert!(kept.out.starts_with("warning[Notice]: metadata.lables: unknown field\n"), "{kept:?}");
    let added = directory.validate(&["-f", "b.yaml", "--old", "a.yaml"]);
    assert_eq!(added.code, Some(1), "{added:?}");
}

/// A child of the proposal's cluster.
fn child(directory: &Directory, kind: &str) -> Value {
    let rendered = directory.run(BINARY, &["render", "-f", "-"], PROPOSAL);
    let objects: Vec<Value> = serde_saphyr::from_multiple(&rendered.out).unwrap();
    objects.into_iter().find(|object| object["kind"] == kind).unwrap()
}

#[test]
fn only_the_operator_sets_the_controller_of_a_child() {
    let directory = Directory::with(&[]);
    let sound = child(&directory, "MultiCell");
    let owner = |kind: &str, controller: bool| {
        let version = if kind == "MultigresCluster" { "multigres.com/v1alpha1" } else { "v1" };
        let name = &sound["spec"]["cluster"];
        json!([{"apiVersion": version, "kind": kind, "name": name, "uid": "a", "controller": controller}])
    };
    let edited = |pointer: &str, value: Value| {
        let mut child = sound.clone();
        let (parent, name) = pointer.rsplit_once('/').unwrap();
        child.pointer_mut(parent).unwrap()[name.replace("~1", "/")] = value;
        child
    };
    for (name, object) in [
        ("sound", sound.clone()),
        ("labeled", edited("/metadata/labels/multigres.com~1cluster", json!("another"))),
        ("owned", edited("/metadata/ownerReferences", owner("MultigresCluster", true))),
        ("dependent", edited("/metadata/ownerReferences", owner("MultigresCluster", false))),
        ("others", edited("/metadata/ownerReferences", owner("ConfigMap", true))),
    ] {
        directory.write(&format!("{name}.json"), object.to_string());
    }
    let errors = |args: &[&str]| {
        let result = directory.validate(&[args, &["-o", "json"]].concat());
        let errors = report(&result)[0]["errors"].as_array().unwrap().clone();
        assert_eq!(result.code, Some(i32::from(!errors.is_empty())), "{result:?}");
        let text = |error: &Value, of: &str| error[of].as_str().unwrap_or_default().to_owned();
        errors
            .iter()
            .map(|error| format!("{} {}", text(error, "rule"), text(error, "field")))
            .collect::<Vec<_>>()
    };
    let label = ["K02 metadata.labels[multigres.com/cluster]"];
    let reference = ["K02 metadata.ownerReferences"];
    assert_eq!(errors(&["-f", "labeled.json"]), label);
    assert_eq!(errors(&["-f", "labeled.json", "--old", "sound.json"]), label);
    assert_eq!(errors(&["-f", "owned.json"]), reference);
    assert_eq!(errors(&["-f", "owned.json", "--old", "sound.json"]), reference);
    assert_eq!(errors(&["-f", "sound.json", "--old", "owned.json"]), reference);
    for args in [
        &["-f", "sound.json"][..],
        &["-f", "dependent.json"],
        &["-f", "others.json"],
        &["-f", "owned.json", "--old", "owned.json"],
        &["-f", "labeled.json", "--old", "labeled.json"],
    ] {
        assert!(errors(args).is_empty(), "{args:?}");
    }
}

/// The command accepts the same input as `kubectl`.
#[test]
fn manifests_are_read_from_files_lists_and_standard_input() {
    let json: Value = serde_saphyr::from_str(PROPOSAL).unwrap();
    let many = format!("{CONFIG}---\n{PROPOSAL}");
    let list = serde_json::json!({"apiVersion": "v1", "kind": "List", "items": [json]});
    let directory = Directory::with(&[
        ("a.yaml", &many),
        ("b.json", &json.to_string()),
        ("c/d.yml", &list.to_string()),
        ("c/unrelated.txt", "\t"),
    ]);
    for args in
        [&["-f", "a.yaml", "b.json", "c", "-"][..], &["-f", "a.yaml", "-f", "b.json", "-f", "c", "-f", "-"]]
    {
        let result = directory.run(BINARY, &[&["validate", "-o", "json"], args].concat(), PROPOSAL);
        let json = report(&result);
        let files: Vec<&str> =
            json.as_array().unwrap().iter().map(|one| one["file"].as_str().unwrap()).collect();
        assert_eq!((result.code, files), (Some(0), vec!["a.yaml", "b.json", "c/d.yml", "-"]), "{args:?}");
    }
    let result = directory.validate(&["-f", "."]);
    assert!(result.out.ends_with("; 1 document of other kinds skipped\n"), "{}", result.out);
    assert!(result.out.contains("\n3 manifests checked: "), "{}", result.out);
}

/// A value from an anchor is located at its definition.
#[test]
fn an_invalid_value_is_located_at_its_anchor() {
    let shared = PROPOSAL.replacen("- cell: \"us-west-2\"", "- cell: *wrong", 1);
    let shared = format!(
        "{}\n",
        shared.replacen("metadata:\n", "metadata:\n  annotations: {a: &wrong us-wst-2}\n", 1)
    );
    let directory = Directory::with(&[("a.yaml", &shared)]);
    let result = directory.validate(&["-f", "a.yaml", "-o", "json"]);
    let error = report(&result)[0]["errors"][0].clone();
    assert_eq!(error["field"], "spec.databases.templates[0].spec.pools[1].cell", "{result:?}");
    let line = usize::try_from(error["line"].as_u64().unwrap()).unwrap();
    let column = usize::try_from(error["column"].as_u64().unwrap()).unwrap();
    assert!(shared.lines().nth(line - 1).unwrap()[column - 1..].starts_with("us-wst-2"), "{error}");
}

#[test]
fn input_without_manifests_causes_a_warning() {
    let directory = Directory::with(&[("a.yaml", CONFIG)]);
    let warning = "warning: nothing checked: the input has no manifest of multigres.com; \
                1 document of other kinds skipped\n";
    for output in ["human", "json", "sarif", "github"] {
        let result = directory.validate(&["-f", "a.yaml", "-o", output]);
        assert_eq!((result.code, result.err.as_str()), (Some(0), warning), "{output}");
        let strict = ["-f", "a.yaml", "-o", output, "--strict"];
        assert_eq!(directory.validate(&strict).code, Some(1));
        let allowed = directory.validate(&[&strict[..], &["--allow-empty"]].concat());
        assert_eq!((allowed.code, allowed.err.as_str()), (Some(0), warning), "{output}");
    }
    assert_eq!(report(&directory.validate(&["-f", "a.yaml", "-o", "json"])), serde_json::json!([]));
}

/// An unusable file does not prevent the check of the others.
#[test]
fn unusable_input_has_its_own_exit_status() {
    for (text, place, message) in [
        (
            &b"a: 1\na: 2\n"[..],
            Some((2, 1)),
            "not YAML: key \"a\" is duplicated, and kubectl uses the last one; remove one of them",
        ),
        (b"a:\n\t- b\n", Some((2, 2)), "not YAML: tabs disallowed within this context (block indentation)"),
        (b"a: [1\n", Some((1, 4)), "not YAML: unclosed bracket '['"),
        (b"{{- if .Values.a }}\n", Some((1, 3)), "not YAML: \"-\" is only valid inside a block"),
        (b"a: \xff\n", Some((1, 4)), "not UTF-8"),
        (b"", None, "No such file or directory (os error 2)"),
    ] {
        let directory = Directory::with(&[("good.yaml", PROPOSAL)]);
        if !text.is_empty() {
            directory.write("bad.yaml", text);
        }
        let result = directory.validate(&["-f", "bad.yaml", "good.yaml", "-o", "json"]);
        let json = report(&result);
        assert_eq!((result.code, json.as_array().unwrap().len()), (Some(2), 2), "{result:?}");
        assert_eq!(json[0]["kind"], "MultigresCluster");
        let error = &json[1]["errors"][0];
        assert_eq!((&error["reason"], &error["message"]), (&"Unusable".into(), &message.into()));
        let line_and_column = error["line"].as_u64().zip(error["column"].as_u64());
        assert_eq!(line_and_column, place, "{error}");
        let place = place.map_or_else(String::new, |(line, column)| format!(":{line}:{column}\n"));
        assert!(result.err.contains(&format!("error[Unusable]: {message}\n")), "{}", result.err);
        assert!(result.err.contains(&format!("--> bad.yaml{place}")), "{}", result.err);
    }
}

#[test]
fn an_unknown_kind_or_version_is_an_error() {
    for (from, to, field) in [
        ("kind: MultigresCluster", "kind: MultigresClutser", "kind"),
        ("multigres.com/v1alpha1", "multigres.com/v1beta1", "apiVersion"),
    ] {
        let directory = Directory::with(&[("a.yaml", &PROPOSAL.replacen(from, to, 1))]);
        let result = directory.validate(&["-f", "a.yaml", "-o", "json"]);
        let json = report(&result);
        assert_eq!((result.code, &json[0]["errors"][0]["field"]), (Some(1), &field.into()), "{result:?}");
        assert_eq!(json[0]["errors"][0]["reason"], "FieldValueNotSupported");
    }
}

/// Without the warning, users would believe that the manifest was checked.
#[test]
fn a_mistyped_api_group_causes_a_warning() {
    for version in ["multigers.com/v1alpha1", "v1alpha1", "multigres.com"] {
        let mistyped = PROPOSAL.replacen("multigres.com/v1alpha1", version, 1);
        let directory = Directory::with(&[("a.yaml", &mistyped), ("b.yaml", PROPOSAL)]);
        let result = directory.validate(&["-f", "a.yaml", "b.yaml"]);
        assert_eq!(result.code, Some(0), "{result:?}");
        let warning =
            "warning[Skipped]: is skipped; did you mean \"multigres.com/v1alpha1\"?\n --> a.yaml:1:13\n";
        assert!(result.out.starts_with(warning), "{}", result.out);
        assert!(result.out.ends_with("; 1 document of other kinds skipped\n"), "{}", result.out);
        assert!(result.out.contains("\n1 manifest checked: "), "{}", result.out);
        let strict = directory.validate(&["-f", "a.yaml", "--strict", "--allow-empty", "-o", "json"]);
        let json = report(&strict);
        assert_eq!((strict.code, &json[0]["errors"][0]["rule"]), (Some(1), &"Skipped".into()), "{strict:?}");
        let rendered = directory.run(BINARY, &["render", "-f", "a.yaml", "b.yaml"], "");
        assert_eq!((rendered.code, rendered.err.starts_with(warning)), (Some(0), true), "{rendered:?}");
    }
}

#[test]
fn a_repeated_object_causes_a_warning() {
    let twice = format!("{PROPOSAL}\n---\n{}", broken());
    let directory = Directory::with(&[("a.yaml", &twice), ("b.yaml", PROPOSAL)]);
    let result = directory.validate(&["-f", ".", "-o", "github"]);
    assert_eq!(result.code, Some(1));
    let repeated: Vec<&str> = result.out.lines().filter(|line| line.contains("title=Repeated")).collect();
    assert_eq!(repeated.len(), 1, "{repeated:?}");
    assert!(repeated[0].starts_with("::warning file=a.yaml,line="), "{repeated:?}");
}

#[test]
fn an_exported_object_causes_a_warning() {
    let directory = Directory::with(&[]);
    for (field, expected) in [
        ("resourceVersion: \"7\"", Some("metadata.resourceVersion was copied from an exported object")),
        ("uid: 0f5c3c5e", Some("metadata.uid was copied from an exported object")),
        ("generation: 2", None),
    ] {
        let exported = PROPOSAL.replacen("metadata:\n", &format!("metadata:\n  {field}\n"), 1);
        directory.write("exported.yaml", exported);
        let result = report(&directory.validate(&["-o", "json", "-f", "exported.yaml"]));
        let warnings = result[0]["warnings"].as_array().unwrap().iter();
        let exported: Vec<&Value> = warnings.filter(|warning| warning["rule"] == "Exported").collect();
        assert_eq!(exported.len(), usize::from(expected.is_some()), "{result:#}");
        for (warning, text) in exported.iter().zip(expected) {
            assert!(warning["message"].as_str().unwrap().starts_with(text), "{warning}");
        }
    }
}

/// Checks that need a cluster are left to admission.
#[test]
fn a_backup_is_checked_but_renders_no_objects() {
    let backup = |type_: &str| {
        format!(
            "apiVersion: multigres.com/v1alpha1\nkind: MultigresBackup\nmetadata: {{name: a}}\n\
             spec:\n  cluster: prod\n  database: orders\n  type: {type_}\n"
        )
    };
    let before = backup("full").replace("orders", "users");
    let files =
        [("full.yaml", &*backup("full")), ("other.yaml", &*backup("weekly")), ("before.yaml", &*before)];
    let directory = Directory::with(&files);
    let result = directory.validate(&["-f", "full.yaml"]);
    assert_eq!(result.code, Some(0), "{result:?}");
    let rendered = directory.run(BINARY, &["render", "-f", "full.yaml"], "");
    assert_eq!((rendered.code, rendered.out.as_str()), (Some(0), ""), "{rendered:?}");
    let result = directory.validate(&["-f", "other.yaml", "-o", "json"]);
    let error = &report(&result)[0]["errors"][0];
    assert_eq!((&error["field"], &error["line"]), (&json!("spec.type"), &json!(7)), "{result:?}");
    let changed = directory.validate(&["-f", "full.yaml", "--old", "before.yaml"]);
    assert!(changed.code == Some(1) && changed.out.contains("a backup cannot be changed"), "{changed:?}");
}

#[test]
fn the_depth_of_a_document_is_limited() {
    let result =
        Directory::with(&[("a.yaml", &("[".repeat(70) + &"]".repeat(70)))]).validate(&["-f", "a.yaml"]);
    assert!(result.code == Some(2) && result.err.contains("more than 64 levels deep"), "{result:?}");
}
