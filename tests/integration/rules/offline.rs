//! `validate` reports the same errors for all cases as the API server.

use std::fs;

use multigres_webhooks::defaulting;
use multigres_webhooks::json;
use tempfile::TempDir;

use super::*;
use crate::answers::assert_causes;
use crate::installation::binary;

/// Rules that need other objects, which are unknown offline.
pub const RULES_ABOUT_OTHERS: &[&str] = &[
    "C19", "C20", "C25", "C30", "U03", "U05", "U06", "U07", "U10", "K07", "B01", "B02", "R01", "R04", "R05",
];

/// Manifests, each in its own file, with old versions of some of them.
struct Manifests {
    new: TempDir,
    old: TempDir,
    expected: Vec<(String, &'static [Cause])>,
}

impl Manifests {
    fn new() -> Self {
        let directory = || tempfile::tempdir().unwrap();
        Self { new: directory(), old: directory(), expected: Vec::new() }
    }

    fn add(&mut self, rule: &str, new: &Value, old: Option<&Value>, causes: &'static [Cause]) {
        if RULES_ABOUT_OTHERS.contains(&rule) {
            return;
        }
        // The numbers keep the order in which the files are read.
        let file = format!("{:03}-{rule}.json", self.expected.len());
        for (directory, object) in [(&self.new, Some(new)), (&self.old, old)] {
            if let Some(object) = object {
                let mut object = object.clone();
                object["metadata"]["namespace"] = json!("offline");
                // Errors are reported in the order of the document, and the API server sorts maps.
                object.sort_all_objects();
                fs::write(directory.path().join(&file), object.to_string()).unwrap();
            }
        }
        self.expected.push((file, causes));
    }

    fn assert_judged_alike(&self) {
        let mut validate = binary();
        validate
            .args(["validate", "-o", "json", "-f"])
            .arg(self.new.path())
            .arg("--old")
            .arg(self.old.path());
        let output = validate.output().unwrap();
        let documents: Vec<Value> = serde_json::from_slice(&output.stdout)
            .unwrap_or_else(|error| panic!("{error}: {}", String::from_utf8_lossy(&output.stderr)));
        assert_eq!(documents.len(), self.expected.len());
        for ((file, causes), document) in self.expected.iter().zip(documents) {
            assert!(document["file"].as_str().unwrap().ends_with(file.as_str()), "{file}: {document}");
            eprintln!("{file} {causes:?}");
            assert_causes(document["errors"].as_array().unwrap(), causes);
        }
    }
}

#[test]
fn validate_refuses_the_same_new_objects() {
    let mut manifests = Manifests::new();
    for (rule, edit, causes) in creations().chain(backups::CASES) {
        manifests.add(rule, &edited(sound(), *edit), None, causes);
    }
    for (rule, edit, causes) in backups::REQUESTED {
        manifests.add(rule, &edited(backups::valid_backup(), *edit), None, causes);
    }
    for (rule, kind, edit, causes) in children::CREATED {
        manifests.add(rule, &edited(children::sound(*kind), *edit), None, causes);
    }
    manifests.assert_judged_alike();
}

#[test]
fn validate_refuses_the_same_updates() {
    let mut manifests = Manifests::new();
    for (stored, cases) in update::CASES {
        let before = edited(sound(), *stored);
        // A default that the old manifest lacks would only be assumed, and refuse nothing.
        let mut stored = before.clone();
        let defaults = json::of(&before["spec"], |spec| defaulting::cluster(spec, json::Json::NULL));
        json_patch::patch(&mut stored, &defaults.patch).unwrap();
        for (rule, edit, causes) in *cases {
            manifests.add(rule, &edited(before.clone(), *edit), Some(&stored), causes);
        }
    }
    // With its uid, the old manifest is taken for a stored object.
    let stored = edited(units::stored(), |c| c["metadata"]["uid"] = json!("0f5c3c5e"));
    for (rule, edit, causes) in units::STORED {
        manifests.add(rule, &edited(units::stored(), *edit), Some(&stored), causes);
    }
    for (rule, kind, edit, causes) in children::CHANGED {
        let before = children::sound(*kind);
        manifests.add(rule, &edited(before.clone(), *edit), Some(&before), causes);
    }
    manifests.assert_judged_alike();
}
