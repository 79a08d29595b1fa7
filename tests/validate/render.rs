//! The command `render`, which accepts the same input as `validate`.

use multigres_crds::kind::ChildKind;
use serde_json::Value;

use super::command::{BINARY, CONFIG, Directory, PROPOSAL, broken};

#[test]
fn render_accepts_the_same_input_as_validate() {
    let directory = Directory::with(&[("a/b.yaml", PROPOSAL), ("bad.yaml", "a: [\n"), ("c.yaml", CONFIG)]);
    let rendered = directory.run(BINARY, &["render", "-f", "a", "c.yaml"], "");
    assert_eq!(rendered.code, Some(0), "{rendered:?}");
    assert!(rendered.out.contains("kind: StatefulSet"));
    for (args, message) in [
        (["render", "-f", "missing.yaml"], "error: missing.yaml: No such file or directory"),
        (["render", "-f", "c.yaml"], "error: nothing to render: the input has no manifest of multigres.com"),
        (["render", "-f", "bad.yaml"], "error: bad.yaml:1:4: not YAML: unclosed bracket '['"),
    ] {
        let result = directory.run(BINARY, &args, "");
        assert_eq!(result.code, Some(2), "{args:?}");
        assert!(result.err.starts_with(message), "{result:?}");
    }
}

/// The errors are the same as those of `validate`.
#[test]
fn invalid_manifests_are_not_rendered() {
    let text = |from: &str, to: &str| PROPOSAL.replacen(from, to, 1);
    let owned = "metadata:\n  ownerReferences:\n  - {apiVersion: multigres.com/v1alpha1, kind: MultigresCluster, name: a, uid: b, controller: true}\n";
    for (manifest, expected) in [
        (broken(), "error[FieldValueNotSupported]: spec.globalTopoServer.managedSpec.replicas: "),
        (
            "apiVersion: multigres.com/v1alpha1\nkind: MultigresCluster\nmetadata: x\n".to_owned(),
            "error[FieldValue",
        ),
        (
            text("multigres.com/v1alpha1", "multigres.com/v1beta1"),
            "error[FieldValueNotSupported]: apiVersion: ",
        ),
        (text("kind: MultigresCluster", "kind: MultigresClutser"), "error[FieldValueNotSupported]: kind: "),
        (
            text("kind: MultigresCluster", "kind: MultiCell").replacen("metadata:\n", owned, 1),
            "error[K02]: metadata.ownerReferences: ",
        ),
    ] {
        let directory = Directory::with(&[("bad.yaml", &manifest), ("good.yaml", PROPOSAL)]);
        let result = directory.run(BINARY, &["render", "-f", "bad.yaml", "good.yaml"], "");
        assert_eq!((result.code, result.out.as_str()), (Some(1), ""), "{result:?}");
        assert!(result.err.starts_with(expected), "{}", result.err);
        assert!(!result.err.contains("warning["), "{}", result.err);
        let validated = directory.validate(&["-f", "bad.yaml"]);
        assert!(validated.out.starts_with(result.err.trim_end()), "{}\n{}", result.err, validated.out);
    }
    let directory = Directory::with(&[("a.yaml", &text("  name: ", "  generateName: "))]);
    let result = directory.run(BINARY, &["render", "-f", "a.yaml"], "");
    assert_eq!((result.code, result.out.as_str()), (Some(2), ""), "{result:?}");
    assert!(result.err.starts_with("error: a.yaml: the cluster has no name"), "{result:?}");
}

/// A child renders to the same objects, no matter if a user or a cluster has created it.
#[test]
fn standalone_children_are_rendered() {
    let directory = Directory::with(&[]);
    let all: Vec<Value> =
        serde_saphyr::from_multiple(&directory.run(BINARY, &["render", "-f", "-"], PROPOSAL).out).unwrap();
    for kind in ChildKind::ALL.map(ChildKind::as_str) {
        let index = all.iter().position(|object| object["kind"] == kind).unwrap();
        let mut child = all[index].clone();
        let is_built = |object: &&Value| object["apiVersion"] != "multigres.com/v1alpha1";
        let built: Vec<Value> = all[index + 1..].iter().take_while(is_built).cloned().collect();
        assert!(!built.is_empty(), "{kind}");
        let namespace = child["metadata"].as_object_mut().unwrap().remove("namespace").unwrap();
        directory.write("child.json", child.to_string());
        let args = ["render", "-f", "child.json", "--namespace", namespace.as_str().unwrap()];
        let result = directory.run(BINARY, &args, "");
        assert_eq!((result.code, result.err.as_str()), (Some(0), ""), "{result:?}");
        assert_eq!(serde_saphyr::from_multiple::<Value>(&result.out).unwrap(), built, "{kind}");
    }
}
