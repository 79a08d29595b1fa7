//! The operator's own source files, for tests that check all of them.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

/// Calls a function with the path and the text of each file, except tests.
pub fn each(check: impl FnMut(&str, &str)) {
    each_in(&["src", "planner/src"], check);
}

fn each_in(folders: &[&str], mut check: impl FnMut(&str, &str)) {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let (mut checked, mut folders) = (0, folders.iter().map(|name| root.join(name)).collect::<Vec<_>>());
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

/// The paths in some code, with the braces of imports expanded.
fn paths(code: &str) -> Vec<String> {
    let is_gap = |c: char| !(c.is_alphanumeric() || c == '_' || c == ':');
    let (mut found, mut prefixes) = (Vec::new(), Vec::<&str>::new());
    for piece in code.split_inclusive(is_gap) {
        let word = piece.trim_end_matches(is_gap);
        if piece.ends_with("::{") {
            prefixes.push(word);
        } else if !word.is_empty() && (!prefixes.is_empty() || word.contains("::")) {
            found.push(format!("{}{word}", prefixes.concat()));
        }
        if piece.ends_with('}') {
            prefixes.pop();
        }
    }
    found
}

/// The paths that a file uses. Those that it only exports again do not count.
fn used_paths(text: &str) -> Vec<String> {
    let is_code =
        |line: &&str| !["//", "mod ", "pub mod "].iter().any(|start| line.trim().starts_with(*start));
    let lines: Vec<&str> =
        text.split("#[cfg(test)]\nmod tests {").next().unwrap().lines().filter(is_code).collect();
    let text = format!(";\n{}", lines.join("\n"));
    let (exports, code): (Vec<&str>, Vec<&str>) =
        text.split("\npub use ").map(|part| part.split_once(';').unwrap()).unzip();
    let code = code.join(" ");
    let mut used = paths(&exports.join(" "));
    used.retain(|path| {
        let name = path.rsplit(':').next().unwrap();
        !name.is_empty() && code.split(|c: char| !c.is_alphanumeric() && c != '_').any(|word| word == name)
    });
    used.extend(paths(&code));
    used
}

fn is_within(module: &str, outer: &str) -> bool {
    Path::new(module).starts_with(outer)
}

/// The modules that each module uses, from their texts. Those around it do not count, nor do the former names of items.
fn imports(modules: &BTreeMap<String, String>) -> BTreeMap<String, BTreeSet<String>> {
    let home = |module: &str, path: &str| {
        let mut at = module.to_owned();
        for segment in path.split("::").filter(|segment| *segment != "self") {
            let next = match segment {
                "crate" => at.split_inclusive("src").next().unwrap().to_owned(),
                "super" => at.rsplit_once('/').unwrap_or_default().0.to_owned(),
                _ => format!("{at}/{segment}"),
            };
            if !modules.contains_key(&next) {
                break;
            }
            at = next;
        }
        at
    };
    let mut all = BTreeMap::new();
    for (module, text) in modules {
        let mut used: BTreeSet<String> = used_paths(text).iter().map(|path| home(module, path)).collect();
        used.retain(|other| !is_within(module, other));
        all.insert(module.clone(), used);
    }
    all
}

/// The modules whose imports lead back to them.
fn in_circles(imports: &BTreeMap<String, BTreeSet<String>>) -> Vec<&str> {
    let leads_back = |start: &&String| {
        let (mut reached, mut open) = (BTreeSet::new(), vec![*start]);
        while let Some(module) = open.pop() {
            open.extend(imports[module].iter().filter(|used| reached.insert(*used)));
        }
        reached.contains(start)
    };
    imports.keys().filter(leads_back).map(String::as_str).collect()
}

#[test]
fn a_circle_is_found_in_any_form_of_import() {
    let modules = [
        ("src", ""),
        ("src/a", "use crate::{b::{self, B}, d};"),
        ("src/b", "pub use c::C;\nstruct B(C);"),
        ("src/b/c", "fn f() { super::super::a::f() }"),
        ("src/d", "// crate::a\npub use crate::a::A;"),
    ];
    let modules = BTreeMap::from(modules.map(|(name, text)| (name.to_owned(), text.to_owned())));
    assert_eq!(in_circles(&imports(&modules)), ["src/a", "src/b", "src/b/c"]);
}

#[test]
fn imports_point_one_way() {
    /// The modules of the controllers. Each uses only those before it.
    const LAYERS: [&str; 8] =
        ["runtime", "child", "lost_topology", "shard", "stateless", "topo_server", "cluster", "engine"];
    let mut modules = BTreeMap::new();
    each_in(&["src", "certs/src", "crds/src", "planner/src", "webhooks/src"], |file, text| {
        if let Some(name) = file.strip_suffix(".rs").filter(|name| !name.contains("/test")) {
            modules
                .insert(name.trim_end_matches("/lib").trim_end_matches("/mod").to_owned(), text.to_owned());
        }
    });
    let imports = imports(&modules);
    assert_eq!(in_circles(&imports), Vec::<&str>::new(), "these modules import each other");
    let layer =
        |module: &str| LAYERS.iter().position(|name| is_within(module, &format!("src/controllers/{name}")));
    for (module, used) in imports.iter().filter(|(module, _)| module.starts_with("src/controllers/")) {
        for other in used {
            assert!(layer(other) <= layer(module), "{module} uses {other}, which is above it");
        }
    }
}
