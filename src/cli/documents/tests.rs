use std::os::unix::fs::{DirBuilderExt, symlink};

use rustix::thread::{CapabilitySet, CapabilitySets, capabilities, set_capabilities};

use super::*;

fn names(input: &Input) -> Vec<&str> {
    input.documents.iter().map(|document| document.object["metadata"]["name"].as_str().unwrap()).collect()
}

fn named(name: &str) -> String {
    format!("kind: ConfigMap\nmetadata: {{name: {name}}}\n")
}

/// The error message for input that is not YAML.
fn error_message(bytes: &[u8]) -> String {
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(&file, bytes).unwrap();
    let error = read(&[file.path().to_owned()]).usable().unwrap_err().to_string();
    error.replace(file.path().to_str().unwrap(), "FILE")
}

#[test]
fn files_of_a_directory_are_read_in_order() {
    let directory = tempfile::tempdir().unwrap();
    let path = |name: &str| directory.path().join(name);
    for below in ["b", ".git"] {
        fs::create_dir(path(below)).unwrap();
    }
    for file in ["c.yml", "a.json", "b/d.yaml", "b.yaml", ".git/e.yaml", "README.md", ".f.yaml"] {
        let text = if file == "README.md" { "\t".to_owned() } else { named(file) };
        fs::write(path(file), text).unwrap();
    }
    symlink(directory.path(), path("circle")).unwrap();
    symlink(path("c.yml"), path("link.yaml")).unwrap();
    let input = read(&[directory.path().to_owned(), path("b.yaml"), path("b/../c.yml")]);
    assert_eq!(names(&input), ["a.json", "b/d.yaml", "b.yaml", "c.yml"], "each file once");
    assert!(input.unusable.is_empty(), "{input:?}");
}

#[test]
fn an_unreadable_directory_does_not_prevent_reading_the_others() {
    let directory = tempfile::tempdir().unwrap();
    let path = |name: &str| directory.path().join(name);
    fs::create_dir(path("a")).unwrap();
    fs::DirBuilder::new().mode(0o000).create(path("a/b")).unwrap();
    for file in ["a/a.yaml", "c.yaml"] {
        fs::write(path(file), named(file)).unwrap();
    }
    // Without its capabilities, root cannot read the directory either. Only this thread loses them.
    let held = capabilities(None).unwrap();
    set_capabilities(None, CapabilitySets { effective: CapabilitySet::empty(), ..held }).unwrap();
    let input = read(&[directory.path().to_owned()]);
    set_capabilities(None, held).unwrap();
    fs::remove_dir(path("a/b")).unwrap();
    assert_eq!(names(&input), ["a/a.yaml", "c.yaml"]);
    let [Unusable { message, absent: false, .. }] = &input.unusable[..] else {
        panic!("{:?}", input.unusable)
    };
    assert_eq!(message, "Permission denied (os error 13)");
}

#[test]
fn files_are_matched_by_their_relative_path() {
    let directory = tempfile::tempdir().unwrap();
    let path = |name: &str| directory.path().join(name);
    for file in ["old/a/db.yaml", "old/b/a/db.yaml", "new/a/db.yaml"] {
        fs::create_dir_all(path(file).parent().unwrap()).unwrap();
        fs::write(path(file), named("db")).unwrap();
    }
    let file = |given: &str, index: usize| Rc::clone(&read(&[path(given)]).documents[index].file);
    let new = file("new", 0);
    assert!(new.is_at_place_of(&file("old", 0)) && !new.is_at_place_of(&file("old", 1)));
    assert!(new.similarity(&file("old", 0)) > new.similarity(&file("old", 1)));
    let new = file("new/a/db.yaml", 0);
    assert!(!new.is_at_place_of(&file("old/a/db.yaml", 0)), "a file has no places");
    assert!(new.similarity(&file("old/a/db.yaml", 0)) == new.similarity(&file("old", 1)));
    assert!(
        new.similarity(&file("old/a/db.yaml", 0))
            > new.similarity(&File::unread(Path::new("-"), Path::new("-")))
    );
}

#[test]
fn lists_are_expanded_to_their_items() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let text = format!(
        "kind: List\nitems:\n- {{kind: A, metadata: {{name: a}}}}\n- kind: BList\n  items: [{{metadata: {{name: b}}}}]\n---\n{}",
        named("c")
    );
    fs::write(&file, text).unwrap();
    let input = read(&[file.path().to_owned()]);
    assert_eq!(names(&input), ["a", "b", "c"]);
    let places: Vec<u64> =
        input.documents.iter().map(|document| document.locate("metadata.name").line).collect();
    assert_eq!(places, [3, 5, 8]);
}

#[test]
fn unusable_input_is_reported_with_its_position() {
    for (bytes, message) in [
        (
            &b"a: 1\na: 2\n"[..],
            "FILE:2:1: not YAML: key \"a\" is duplicated, and kubectl uses the last one; remove one of them",
        ),
        (b"a:\n\t- b\n", "FILE:2:2: not YAML: tabs disallowed within this context (block indentation)"),
        (
            b"{\"a\": 1, \"a\": 2}",
            "FILE:1:10: not YAML: key \"a\" is duplicated, and kubectl uses the last one; remove one of them",
        ),
        (b"a: \xc3\xa9\nb: \xff\n", "FILE:2:4: not UTF-8"),
    ] {
        assert_eq!(error_message(bytes), message);
    }
    let empty = tempfile::tempdir().unwrap();
    let missing = empty.path().join("missing.yaml");
    let error = read(&[missing.clone(), empty.path().to_owned()]).usable().unwrap_err().to_string();
    let expected = format!(
        "{}: No such file or directory (os error 2)\nerror: {}: no YAML files",
        missing.display(),
        empty.path().display()
    );
    assert_eq!(error, expected);
}

#[test]
fn a_byte_order_mark_is_ignored() {
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(&file, format!("\u{feff}{}", named("a"))).unwrap();
    let input = read(&[file.path().to_owned()]);
    let span = input.documents[0].locate("kind");
    assert_eq!((span.line, span.column, &input.documents[0].file.text[span.bytes]), (1, 7, "ConfigMap"));
}
