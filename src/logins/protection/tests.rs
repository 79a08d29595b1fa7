use multigres_crds::resolve;

use super::*;

/// The text of the only literal in a statement.
fn literal(statement: &str) -> String {
    let (before, rest) = statement.split_once('\'').unwrap();
    let text = rest.strip_suffix('\'').unwrap();
    assert!(!text.replace("''", "").contains('\''), "the literal ends early: {statement}");
    let text = text.replace("''", "'");
    if before.ends_with('E') { text.replace(r"\\", r"\") } else { text }
}

#[test]
fn parameters_are_the_settings_of_the_superuser_and_stay_text() {
    let path = r#""a'; $$ \ :body", public"#;
    let parameters = [("search_path", path), ("work_mem", "8MB")];
    let block =
        literal(&settings_of_superuser(&parameters.map(|(name, value)| (name.into(), value.into())).into()));
    let argument = block.split_once("json_each_text(").unwrap().1.split_once(") loop").unwrap().0;
    let settings: Value = serde_json::from_str(&literal(argument)).unwrap();
    assert_eq!((&settings["search_path"], &settings["role"]), (&Value::from(path), &Value::from("none")));
    assert_eq!(settings.get("work_mem"), None);
}

#[test]
fn the_guard_has_the_keys_of_its_shard() {
    let cluster =
        serde_saphyr::from_str(include_str!("../../../tests/samples/tablegroups-cluster.yaml")).unwrap();
    let guards: Vec<String> =
        resolve::shards(&cluster).map(|shard| literal(&guard(&shard.spec).unwrap())).collect();
    let expected = [("[0,256)", "not false"), ("[0,128)", "not true"), ("[128,256)", "not true")];
    assert_eq!(guards.len(), expected.len());
    for (guard, (keys, is_optional)) in guards.iter().zip(expected) {
        assert!(guard.contains(keys) && guard.contains(is_optional), "{guard}");
    }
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
    const SYNTAX: [&str; 5] = ["array", "coalesce", "greatest", "operator", "in"];
    let statement = statement.to_lowercase();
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
    crate::sources::each(|file, text| {
        for statement in statements(file, text) {
            assert_eq!(unqualified(&statement), Vec::<String>::new(), "{file}: {statement}");
            checked += 1;
        }
    });
    assert!(checked >= 18, "{checked} statements");
}
