//! Reads from committed files: fields of the CRDs, values of the chart, targets of make, metrics, rules and the keys
//! of SARIF. Other tests compare the generated ones with the program.

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::{Value, json};

use super::offer::{Bounds, Offer};

/// Keywords of a schema that are no bounds, or that [`schema`] reads in another way.
const NO_BOUNDS: [&str; 7] = [
    "$schema",
    "title",
    "description",
    "properties",
    "items",
    "additionalProperties",
    "x-kubernetes-validations",
];

pub fn add(tree: &Path, offer: &mut Offer) {
    let read = |path: &str| fs::read_to_string(tree.join(path)).unwrap_or_default();
    let chart = tree.join("charts/multigres-operator");
    for file in ["crds", "files/crds"].iter().flat_map(|directory| files_in(&chart.join(directory))) {
        definition(&yaml(&file)["spec"], offer);
    }
    match chart.join("values.schema.json") {
        file if file.exists() => schema("value ", &yaml(&file), offer),
        _ => untyped_values(&yaml(&chart.join("values.yaml")), offer),
    }
    for line in read("Makefile").lines() {
        if let Some((target, _)) = line
            .split_once(':')
            .filter(|(target, rest)| !target.contains(['\t', ' ']) && rest.contains("## "))
        {
            offer.add(format!("make {target}"));
        }
    }
    for row in
        read("docs/metrics.md").replace('`', "").lines().filter(|line| line.starts_with("| multigres_"))
    {
        let cells: Vec<&str> = row.split('|').map(str::trim).collect();
        let labels: Vec<&str> = cells[3].split_terminator(", ").collect();
        offer.add_with(format!("metric {}", cells[1]), bounds(json!({ "type": cells[2], "labels": labels })));
    }
    for line in read("docs/admission.md").lines() {
        if let Some(id) =
            line.strip_prefix("### ").filter(|id| id.ends_with(|last: char| last.is_ascii_digit()))
        {
            offer.add(format!("rule {id}"));
        }
    }
    for file in files_in(&tree.join("tests/validate/snapshots"))
        .filter(|file| file.to_string_lossy().ends_with("sarif.snap"))
    {
        let snapshot = fs::read_to_string(file).unwrap();
        keys("json sarif ", &serde_json::from_str(snapshot.split_once("\n---\n").unwrap().1).unwrap(), offer);
    }
}

pub fn files_in(directory: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    fs::read_dir(directory).into_iter().flatten().map(|entry| entry.unwrap().path())
}

fn yaml(file: &Path) -> Value {
    serde_saphyr::from_str(&fs::read_to_string(file).unwrap()).unwrap()
}

fn bounds(object: Value) -> Bounds {
    serde_json::from_value(object).unwrap()
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

fn entries(object: &Value) -> impl Iterator<Item = (&String, &Value)> {
    object.as_object().into_iter().flatten()
}

fn definition(spec: &Value, offer: &mut Offer) {
    let kind = spec["names"]["kind"].as_str().unwrap();
    offer.add_with(format!("kind {kind}"), bounds(spec["names"].clone()));
    for version in items(&spec["versions"]) {
        let name = format!("{}/{kind}", version["name"].as_str().unwrap());
        schema(&format!("field {name}"), &version["schema"]["openAPIV3Schema"], offer);
        for (index, column) in items(&version["additionalPrinterColumns"]).enumerate() {
            let name = format!("column {name} {}", column["name"].as_str().unwrap());
            offer.add_with(name, bounds(json!({ "position": index + 1 })));
        }
    }
}

fn schema(name: &str, node: &Value, offer: &mut Offer) {
    let mut bounds = bounds(node.clone());
    bounds.retain(|keyword, _| !NO_BOUNDS.contains(&keyword.as_str()));
    let rules: Vec<Value> =
        items(&node["x-kubernetes-validations"]).map(|rule| rule["rule"].clone()).collect();
    if !rules.is_empty() {
        bounds.insert("rules".to_owned(), rules.into());
    }
    if name.starts_with("value") {
        // Helm adds the defaults, so users need not write the required values. It ignores formats of numbers.
        bounds.remove("required");
        bounds.remove("format");
    }
    offer.add_with(name.trim_end().to_owned(), bounds);
    for (field, inner) in entries(&node["properties"]) {
        let name = format!("{name}.{field}");
        if field == "affinity" && name.starts_with("field") {
            // One type in many places, which would be half of a record.
            offer.add(name);
            schema("field *.affinity", inner, offer);
        } else {
            schema(&name, inner, offer);
        }
    }
    for (suffix, keyword) in [("[]", "items"), (".*", "additionalProperties")] {
        if node[keyword].is_object() {
            schema(&format!("{name}{suffix}"), &node[keyword], offer);
        }
    }
}

/// Adds the values of a chart without a schema, with the types of their defaults.
fn untyped_values(defaults: &Value, offer: &mut Offer) {
    for (name, default) in entries(defaults) {
        let type_ = match default {
            Value::Bool(_) => "boolean",
            Value::Number(_) => "integer",
            Value::String(_) => "string",
            Value::Array(_) => "array",
            Value::Null | Value::Object(_) => "object",
        };
        offer.add_with(format!("value .{name}"), bounds(json!({ "type": type_ })));
    }
}

fn keys(prefix: &str, value: &Value, offer: &mut Offer) {
    for (key, inner) in entries(value) {
        offer.add(format!("{prefix}.{key}"));
        keys(&format!("{prefix}.{key}"), inner, offer);
    }
    items(value).for_each(|item| keys(prefix, item, offer));
}
