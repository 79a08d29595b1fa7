//! The command `schema`.

use serde_json::Value;

use super::command::{BINARY, Directory, PROPOSAL, broken};

#[test]
fn the_schema_accepts_the_sample_and_finds_unknown_fields() {
    let printed = Directory::with(&[]).run(BINARY, &["schema"], "");
    let schema = jsonschema::validator_for(&serde_json::from_str(&printed.out).unwrap()).unwrap();
    let errors = |manifest: &str| -> Vec<String> {
        let manifest: Value = serde_saphyr::from_str(manifest).unwrap();
        schema.iter_errors(&manifest).map(|error| error.to_string()).collect()
    };
    assert_eq!(errors(PROPOSAL), [""; 0]);
    assert!(errors(&broken()).iter().any(|error| error.contains("unheardOf")));
}
