//! The size of the manual, and its list of workarounds. The test of links checks the files that the list names.

use super::markdown::{files, pages, read};

#[test]
fn each_workaround_names_tests_that_exist() {
    let sources: String = files("rs").into_iter().map(read).collect();
    let (mut checked, mut missing) = (0, Vec::new());
    for table in read("docs/workarounds.md").split("\n\n") {
        let header = table.lines().next().unwrap_or_default();
        let Some(column) = header.split('|').position(|title| title == " test ") else { continue };
        for test in table.lines().skip(2).flat_map(|row| row.split('|').nth(column).unwrap().split(',')) {
            let name = test.trim().trim_matches('`');
            if name.is_empty() || !sources.contains(&format!("fn {name}(")) {
                missing.push(name.to_owned());
            }
            checked += 1;
        }
    }
    assert!(checked > 20 && missing.is_empty(), "of {checked} tests, these do not exist: {missing:?}");
}

#[test]
fn all_pages_together_are_a_short_manual() {
    let words: usize = pages().into_iter().map(|page| read(page).split_whitespace().count()).sum();
    assert!(
        words <= 70_000,
        "the pages have {words} words: cut what stands twice, or what the code says better"
    );
}
