//! The operator's own source files, for tests that check all of them.

use std::fs;
use std::path::Path;

/// Calls a function with the path and the text of each file, except tests.
pub fn each(mut check: impl FnMut(&str, &str)) {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let (mut checked, mut folders) = (0, vec![root.join("src"), root.join("planner/src")]);
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(folder).unwrap() {
            let path = entry.unwrap().path();
            let name = path.strip_prefix(root).unwrap().to_str().unwrap();
            if path.is_dir() {
                folders.push(path);
            } else if !name.contains("/tests") {
                checked += 1;
                check(name, &fs::read_to_string(&path).unwrap());
            }
        }
    }
    assert!(checked > 50, "{checked} files");
}

/// The SQL in a source file.
fn statements(file: &str, text: &str) -> Vec<String> {
    let between = |text: &str, start: &str, end: &str| -> Vec<String> {
        text.split(start).skip(1).map(|rest| rest.split(end).next().unwrap().to_owned()).collect()
    };
    match file.rsplit('.').next() {
        Some("sql") => {
            vec![text.lines().filter(|line| !line.trim().starts_with("--")).collect::<Vec<_>>().join(" ")]
        }
        Some("sh") => [between(text, "<<'SQL'\n", "\nSQL\n"), between(text, "--command='", "'")].concat(),
        Some("rs") => between(text.split("#[cfg(test)]").next().unwrap(), "\"select ", "\""),
        _ => Vec::new(),
    }
}

/// The functions, relations and types that a statement names without their schema.
fn unqualified(statement: &str) -> Vec<String> {
    const SYNTAX: [&str; 9] =
        ["array", "cast", "coalesce", "extract", "greatest", "least", "nullif", "operator", "in"];
    /// A text that is only compared.
    const POOLER_QUERY: &str = "'SELECT pg_last_wal_replay_lsn(), pg_is_wal_replay_paused()'";
    let statement = statement.replace(POOLER_QUERY, "").replace(".%I", ".name").to_lowercase();
    let is_part = |c: char| c.is_alphanumeric() || c == '_' || c == '.';
    let (mut names, mut at) = (Vec::new(), 0);
    for piece in statement.split_inclusive(|c| !is_part(c)) {
        let (word, before) = (piece.trim_end_matches(|c| !is_part(c)), statement[..at].trim_end());
        at += piece.len();
        let is_function = piece.ends_with('(') && !SYNTAX.contains(&word);
        let is_relation = word.starts_with("pg_") && (before.ends_with("from") || before.ends_with("join"));
        if (is_function || is_relation || before.ends_with("::")) && !word.is_empty() && !word.contains('.') {
            names.push(word.to_owned());
        }
    }
    names
}

/// An owner may create objects of the same names, which the superuser would use if its search path were not pinned.
#[test]
fn all_names_in_statements_are_qualified() {
    let wrong = "select host(a)::text, pg_catalog.now() from pg_class join pg_catalog.pg_proc on coalesce(b)";
    assert_eq!(unqualified(wrong), ["host", "text", "pg_class"]);
    let mut checked = 0;
    each(|file, text| {
        for statement in statements(file, text) {
            assert_eq!(unqualified(&statement), Vec::<String>::new(), "{file}: {statement}");
            checked += 1;
        }
    });
    assert!(checked >= 18, "{checked} statements");
}
