//! Every field has a severity in `fields.txt`, and plans agree with it.

use multigres_crds::kind::Kind;
use multigres_crds::schema::crd;

use super::*;

fn table() -> BTreeMap<&'static str, Severity> {
    let (mut table, mut severity) = (BTreeMap::new(), Severity::Harmless);
    let lines = include_str!("fields.txt").lines().filter(|line| !line.starts_with('#'));
    for word in lines.flat_map(str::split_whitespace) {
        match word {
            "[destructive]" => severity = Severity::Destructive,
            "[disruptive]" => severity = Severity::Disruptive,
            "[none]" => severity = Severity::Harmless,
            entry => assert!(table.insert(entry, severity).is_none(), "{entry} is listed twice"),
        }
    }
    table
}

fn entry_of(table: &BTreeMap<&'static str, Severity>, path: &str) -> Option<&'static str> {
    let entries = table
        .keys()
        .copied()
        .filter(|entry| path.strip_suffix(*entry).is_some_and(|rest| rest.ends_with('.')));
    entries.max_by_key(|entry| entry.len())
}

#[test]
fn every_field_has_a_severity() {
    let (table, definition) = (table(), json!(crd(Kind::Cluster).unwrap()));
    let root = &definition["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["properties"]["spec"];
    let (mut open, mut unused) = (vec![("spec".to_owned(), root)], table.clone());
    while let Some((path, schema)) = open.pop() {
        if let Some(entry) = entry_of(&table, &path) {
            unused.remove(entry);
            continue;
        }
        let fields = schema.get("items").unwrap_or(schema)["properties"].as_object();
        let fields = fields.unwrap_or_else(|| panic!("{path} has no severity; add it to fields.txt"));
        open.extend(fields.iter().map(|(name, field)| (format!("{path}.{name}"), field)));
    }
    assert!(unused.is_empty(), "no such fields: {unused:?}");
}

/// Changes one value for each entry, unless it is an enumeration or a time.
#[test]
fn no_plan_is_worse_than_its_field() {
    let sample: Value =
        serde_saphyr::from_str(include_str!("../../../tests/samples/every-field.yaml")).unwrap();
    let (table, old) = (table(), cluster(sample.clone()));
    let calculator = ImpactCalculator { environment: Environment::default() };
    let (mut open, mut tried) = (vec![("spec".to_owned(), "/spec".to_owned())], BTreeSet::new());
    while let Some((path, pointer)) = open.pop() {
        let other = match sample.pointer(&pointer) {
            Some(Value::Object(fields)) => {
                open.extend(
                    fields.keys().map(|name| (format!("{path}.{name}"), format!("{pointer}/{name}"))),
                );
                continue;
            }
            Some(Value::Array(items)) => {
                open.extend((0..items.len()).map(|index| (path.clone(), format!("{pointer}/{index}"))));
                continue;
            }
            Some(Value::Bool(flag)) => json!(!*flag),
            Some(Value::Number(number)) => json!(number.as_i64().map(|number| number - 1)),
            Some(Value::String(text)) => json!(format!("{text}1")),
            Some(Value::Null) | None => continue,
        };
        let entry = entry_of(&table, &path)
            .filter(|entry| table[entry] < Severity::Destructive && tried.insert(*entry));
        let Some(entry) = entry else { continue };
        let mut new = sample.clone();
        *new.pointer_mut(&pointer).unwrap() = other;
        let Ok(new) = serde_json::from_value::<MultigresCluster>(new) else { continue };
        let plan = calculator.assess(&old, &new, &Offline).added;
        assert!(plan.iter().all(|one| one.severity <= table[entry]), "{path}: {plan:#?}");
    }
    assert!(tried.len() > table.len() / 3, "{tried:?}");
}
