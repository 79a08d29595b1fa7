//! The pages that list workarounds and scripts. The test of links checks the files that they name.

use std::path::Path;

use super::markdown::{Page, files, read};

const SCRIPTS: &str = "src/pod/README.md";

#[test]
fn each_workaround_and_script_names_tests_that_exist() {
    let sources: String = files("rs").into_iter().map(read).collect();
    for page in ["docs/workarounds.md", SCRIPTS] {
        let mut checked = 0;
        for table in read(page).split("\n\n") {
            let header = table.lines().next().unwrap_or_default();
            let Some(column) = header.split('|').position(|title| title == " test ") else { continue };
            for test in table.lines().skip(2).flat_map(|row| row.split('|').nth(column).unwrap().split(',')) {
                let name = test.trim().trim_matches('`');
                assert!(
                    !name.is_empty() && sources.contains(&format!("fn {name}(")),
                    "{page}: no test `{name}`"
                );
                checked += 1;
            }
        }
        assert!(checked > 20, "{page} names {checked} tests");
    }
}

#[test]
fn every_script_is_listed() {
    let (page, mut missing) = (Page::parse(&read(SCRIPTS)), files("sh"));
    missing.retain(|script| script.starts_with("src"));
    assert!(missing.len() > 20, "{missing:?}");
    for link in page.links() {
        let listed = format!("src/pod/{link}");
        missing.retain(|script| script != Path::new(&listed));
    }
    assert!(missing.is_empty(), "add these to {SCRIPTS}: {missing:#?}");
}
