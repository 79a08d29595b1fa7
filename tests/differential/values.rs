//! Names and values of parameters as people write them, from what the servers list.

use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use tokio_postgres::Client;

const LIBRARIES: &[&str] =
    &["pg_stat_statements", "auto_explain", "$libdir/pg_prewarm", "auth_delay.so", "absent"];
/// Items of the parameters that are lists, by the end of their names.
const LISTS: [(&str, &[&str]); 9] = [
    ("_libraries", LIBRARIES),
    ("search_path", &["public", "$user", "App", "a b"]),
    ("tablespaces", &["pg_default", "fast"]),
    ("DateStyle", &["ISO", "iso", "DMY", "mdy", "German", "Euro"]),
    ("log_destination", &["stderr", "CSVlog", "jsonlog", "file"]),
    ("_self_grant", &["set", "Inherit", "admin"]),
    ("_relation_kind", &["view", "foreign-table", "table"]),
    ("_consistency_checking", &["heap", "Btree", "all", "none"]),
    ("plpgsql.extra_warnings", &["shadowed_variables", "too_many_rows", "unused"]),
];
const TEXTS: &[&str] = &[
    "",
    "a",
    "it's",
    "a\\b",
    "a\\",
    "\"a\"",
    "'a'",
    "a # b",
    "a = b",
    "%m [%p] %q%u@%d ",
    "é",
    "C",
    "C.utf8",
    "UTC",
    "utc",
    "Europe/Berlin",
    "Mars/Olympus",
    "UTF8",
    "utf-8",
    "heap",
    "Default",
    "pg_catalog.english",
    "on",
];
const BOOLEANS: &[&str] =
    &["on", "off", "true", "false", "yes", "no", "1", "0", "t", "of", "o", "2", "enabled", " on"];
const MEMORY: &[&str] = &["B", "kB", "kB", "MB", "MB", "MB", "GB", "TB", "KB", "M", "Mi", "mb"];
const TIME: &[&str] = &["us", "ms", "ms", "s", "s", "min", "min", "h", "d", "m", "sec", "MB"];

/// A row of `pg_settings`.
pub struct Listed {
    name: String,
    type_: String,
    unit: Option<String>,
    /// The default, and the bounds of a number or the options of an enum.
    values: Vec<String>,
}

pub async fn listed(client: &Client) -> Vec<Listed> {
    let query = "SELECT name, vartype, unit, array_remove(ARRAY[boot_val, min_val, max_val] || enumvals, NULL) \
                 FROM pg_settings ORDER BY name";
    let rows = client.query(query, &[]).await.unwrap();
    rows.iter()
        .map(|row| Listed { name: row.get(0), type_: row.get(1), unit: row.get(2), values: row.get(3) })
        .collect()
}

/// A name and a value. Lists are rare among the parameters, but often wrong, so they are a fifth of the cases.
pub fn written(all: &[Listed], random: &mut StdRng) -> (String, String) {
    let items =
        |listed: &Listed| LISTS.iter().find(|(end, _)| listed.name.ends_with(end)).map(|(_, items)| *items);
    let wants_list = random.random_ratio(1, 5);
    let among: Vec<&Listed> = all.iter().filter(|listed| items(listed).is_some() == wants_list).collect();
    let listed = *among.choose(random).unwrap();
    let usual = listed.values.choose(random).map_or("", String::as_str);
    let value = match (&*listed.type_, items(listed)) {
        (_, Some(items)) => list(items, random),
        ("integer" | "real", _) => number(listed, usual, random),
        ("string", _) if random.random_bool(0.7) => any(TEXTS, random).to_owned(),
        ("string", _) => usual.to_owned(),
        ("enum", _) if random.random_bool(0.7) => in_any_case(usual, random),
        _ => in_any_case(any(BOOLEANS, random), random),
    };
    let name = match random.random_range(0..30) {
        0 => listed.name.replacen('_', any(&["-", "$", "", "."], random), 1),
        _ => in_any_case(&listed.name, random),
    };
    (name, value)
}

fn any<'a>(among: &[&'a str], random: &mut StdRng) -> &'a str {
    among.choose(random).unwrap()
}

fn in_any_case(text: &str, random: &mut StdRng) -> String {
    match random.random_range(0..8) {
        0 => text.to_uppercase(),
        1 => text.to_lowercase(),
        _ => text.to_owned(),
    }
}

fn list(items: &[&str], random: &mut StdRng) -> String {
    let item = |_| {
        let mark = any(&["", "", "", "", "\"", "'"], random);
        format!("{mark}{}{mark}", any(items, random))
    };
    let chosen: Vec<String> = (0..3).map(item).collect();
    let list =
        chosen[..random.random_range(1..=3)].join(any(&[",", ",", ", ", ", ", " , ", " ", ";"], random));
    match random.random_range(0..14) {
        0 => format!("\"{list}\""),
        1 => format!("[{list}]"),
        2 => format!("{list},"),
        3 => format!(" {list} "),
        _ => list,
    }
}

fn number(listed: &Listed, usual: &str, random: &mut StdRng) -> String {
    let small: u32 = *[0, 1, 2, 8, 10, 16, 30, 64, 100, 256, 1000, 4096].choose(random).unwrap();
    let unit = match listed.unit.as_deref() {
        Some(unit) if random.random_bool(0.7) => any(if unit.ends_with('B') { MEMORY } else { TIME }, random),
        _ => "",
    };
    let space = any(&["", "", "", " "], random);
    match random.random_range(0..16) {
        0..4 => usual.to_owned(),
        4 => (usual.parse::<f64>().unwrap().min(1e15) + 1.0).to_string(),
        5 => (usual.parse::<f64>().unwrap().min(1e15) - 1.0).to_string(),
        6 => format!("{small}.5{space}{unit}"),
        7 => format!("0{small}{unit}"),
        8 => format!("{small:#x}"),
        9 => {
            any(&["1e2", "1_000", "1,5", "+5", ".5", "-1", " 7 ", "", "on", "10%", "inf"], random).to_owned()
        }
        _ => format!("{small}{space}{unit}"),
    }
}
