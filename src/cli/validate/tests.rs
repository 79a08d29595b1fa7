use std::fs;

use proptest::prelude::*;
use serde_json::Value;

use super::judgment::{Remark, Severity};
use super::*;
use crate::yaml;

fn reviewed(text: &str, strict: bool) -> CheckedInput {
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(&file, text).unwrap();
    CheckedInput::of(&documents::read(&[file.path().to_owned()]), &Input::default(), strict)
}

fn written(cluster: &Value, as_json: bool) -> String {
    let mut text = Vec::new();
    if as_json {
        serde_json::to_writer_pretty(&mut text, cluster).unwrap();
    } else {
        yaml::write(&[cluster], &mut text).unwrap();
    }
    String::from_utf8(text).unwrap()
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 48, ..ProptestConfig::default() })]

    /// Every finding has a position in all output formats.
    #[test]
    fn every_finding_has_a_position(
        cluster in prop_oneof![generators::admissible(), generators::broken()],
        as_json: bool,
        strict: bool,
    ) {
        let text = written(&cluster, as_json);
        let review = reviewed(&text, strict);
        prop_assert_eq!((review.checked, review.unusable), (1, 0));
        let judgment = &review.judgments[0];
        prop_assert_eq!(judgment.valid, judgment.findings().all(|finding| finding.level == Severity::Warning));
        for finding in judgment.findings() {
            let span = finding.span.unwrap();
            let line = text.lines().nth(usize::try_from(span.line).unwrap() - 1).unwrap();
            let column = usize::try_from(span.column).unwrap();
            prop_assert!(column <= line.chars().count(), "{} in {line:?}", finding.message);
            let rest: String = line.chars().skip(column - 1).collect();
            prop_assert!(text[span.bytes.start..].starts_with(&rest), "{} in {line:?}", finding.message);
        }
        let mut printed = Vec::new();
        github::print(&review, &mut printed).unwrap();
        let printed = String::from_utf8(printed).unwrap();
        prop_assert_eq!(printed.lines().count(), judgment.findings().count());
        prop_assert!(printed.lines().all(|line| line.starts_with("::error file=") || line.starts_with("::warning file=")));
        let log = sarif::log(&review);
        prop_assert_eq!(log["runs"][0]["results"].as_array().unwrap().len(), judgment.findings().count());
        human::print(&review, &mut anstream::StripStream::new(Vec::new())).unwrap();
    }
}

/// If the path of a field is too long, the warning names only the database and the pool.
#[test]
fn a_finding_with_a_shortened_path_has_a_position() {
    let text = "
apiVersion: multigres.com/v1alpha1
kind: MultigresCluster
metadata: {name: harbor}
spec:
  globalTopoServer: {rootPath: /multigres/harbor}
  cells: {templates: [{name: zone-a}]}
  databases:
    templates:
    - name: ledger
      spec: {pools: [{cell: zone-a, primary: {postgres: {resources: {requests: {memory: 512m}}}}}]}
";
    let review = reviewed(text, false);
    let has_short_path = |finding: &Remark<'_>| finding.message.ends_with("(ledger, zone-a primary)");
    let finding = review.judgments[0].findings().find(has_short_path).unwrap();
    assert_eq!(text[finding.span.unwrap().bytes.clone()].trim(), "512m");
}

#[test]
fn a_restore_to_a_time_in_the_future_is_refused() {
    for (time, expected) in [("2020-01-01T00:00:00Z", None), ("9000-01-01T00:00:00Z", Some("R01"))] {
        let text = format!(
            "
apiVersion: multigres.com/v1alpha1
kind: MultigresCluster
metadata: {{name: harbor}}
spec:
  globalTopoServer: {{rootPath: /multigres/harbor}}
  cells: {{templates: [{{name: zone-a}}]}}
  databases:
    templates:
    - name: ledger
      spec:
        restoreFrom: {{cluster: prod, target: {{time: \"{time}\"}}}}
        pools:
        - cell: zone-a
          primary:
            replicas: 2
            dataVolumeClaimTemplate: {{accessModes: [ReadWriteOnce], resources: {{requests: {{storage: 10Gi}}}}}}
"
        );
        let review = reviewed(&text, false);
        let errors = review.judgments[0].findings().filter(|finding| finding.level == Severity::Error);
        assert_eq!(errors.map(|finding| finding.id).collect::<Vec<_>>(), expected.as_slice(), "{time}");
    }
}
