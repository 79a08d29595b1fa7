//! The messages of Multigres and etcd, generated from their definitions.
//!
//! This is a crate of its own, because the operator does not compile without the generated files.

use std::path::Path;
use std::{env, fs};

use prost_build::{Config, Module};

/// With `UPDATE=1`, the test writes the files before it compares them.
#[test]
fn generated_messages_are_up_to_date() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../src/components/proto");
    let definitions = protox::compile(["etcd.proto", "multigres.proto"], [&folder]).unwrap();
    let definitions =
        definitions.file.into_iter().map(|file| (Module::from_protobuf_package_name(file.package()), file));
    let generated = Config::new()
        // With sorted maps, the same message always has the same bytes.
        .btree_map(["."])
        // Members are sorted by id, and rules by number.
        .message_attribute("ID", "#[derive(PartialOrd, Ord)]")
        .message_attribute("RuleNumber", "#[derive(PartialOrd, Ord)]")
        .generate(definitions.collect())
        .unwrap();
    for (module, content) in generated {
        let file = folder.join(module.to_file_name_or("unnamed"));
        if env::var_os("UPDATE").is_some() {
            fs::write(&file, &content).unwrap();
        }
        let committed = fs::read_to_string(&file).unwrap_or_default();
        assert!(committed == content, "{} is out of date: make generate", file.display());
    }
}
