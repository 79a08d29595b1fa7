//! The sorting of tests into the phases of `tests/run.sh`.

use std::fs;
use std::process::Command;

/// The lines "PHASE PROGRAM TEST" for a table and a list of tests, or the error.
fn sorted(table: &str, tests: &str) -> Result<String, String> {
    let directory = tempfile::tempdir().unwrap();
    fs::write(directory.path().join("table"), table).unwrap();
    fs::write(directory.path().join("tests"), tests).unwrap();
    let arguments = [include_str!("sort.awk"), "table", "tests"];
    let output = Command::new("awk").args(arguments).current_dir(&directory).output().unwrap();
    let text = |bytes| String::from_utf8(bytes).unwrap();
    if output.status.success() { Ok(text(output.stdout)) } else { Err(text(output.stderr)) }
}

#[test]
fn the_longest_match_decides_and_other_tests_run_in_a_longer_tier() {
    let table = "# A comment.\n[quick]\none a::\nwhole\ne2e last\n\n[slow]\none a::big\ne2e last\n";
    let tests = "one a::small\none a::big_one\none b::a::c\nwhole a\nwholesome a\ne2e new\ne2e last\n";
    let expected = "quick one a::small\nslow one a::big_one\napi one b::a::c\nquick whole a\napi wholesome a\n\
                    e2e e2e new\nquick e2e last\nslow e2e last\n";
    assert_eq!(sorted(table, tests).unwrap(), expected);
}

#[test]
fn a_line_without_a_test_is_refused() {
    let error = sorted("[quick]\none former\n", "one renamed\n").unwrap_err();
    assert!(error.contains("no test matches \"one former\""), "{error}");
}

#[test]
fn each_phase_of_the_table_is_run() {
    let headings = include_str!("../tiers.txt").lines().filter(|line| line.starts_with('['));
    let listed: Vec<_> = headings.map(|line| line.trim_matches(['[', ']'])).collect();
    let calls = include_str!("../run.sh").split("\" tests_of ").skip(1);
    let run: Vec<_> = calls.filter_map(|rest| rest.split_whitespace().next()).collect();
    assert_eq!(listed, run);
}
