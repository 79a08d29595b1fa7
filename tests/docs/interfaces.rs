//! Keeps a snapshot of the interfaces that the manual shows, so that no change of one goes unnoticed.

use std::collections::BTreeSet;
use std::{env, fs};

use clap::{Command, CommandFactory};
use multigres_crds::kind::Kind;
use multigres_crds::v1alpha1::MultigresCluster;
use multigres_crds::{labels, resolve, schema};
use multigres_operator::build::{Manifest, secrets};
use multigres_operator::cli::Cli;
use multigres_operator::events::EventReason;
use multigres_planner::Reason;
use multigres_webhooks::rules::{GUARDS, RULES, WARNINGS};
use serde_json::{Value, json};
use strum::IntoEnumIterator;

use super::markdown::{product_files, read, repository};

const SNAPSHOT: &str = "tests/docs/interfaces.txt";
/// Keywords of a schema that are prose, or whose contents get lines of their own. The rules of a CRD have ids.
const NO_BOUNDS: [&str; 6] =
    ["description", "title", "properties", "items", "additionalProperties", "x-kubernetes-validations"];

type Lines = BTreeSet<String>;

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

fn entries(object: &Value) -> impl Iterator<Item = (&String, &Value)> {
    object.as_object().into_iter().flatten()
}

fn add_kind(lines: &mut Lines, kind: Kind) {
    let (crd, kind) = (json!(schema::crd(kind).unwrap()), kind.as_str());
    lines.insert(format!("kind {kind} {}", crd["spec"]["names"]));
    for version in items(&crd["spec"]["versions"]) {
        add_schema(lines, &format!("field {kind}"), &version["schema"]["openAPIV3Schema"]);
        let columns = items(&version["additionalPrinterColumns"]);
        lines.extend(columns.map(|column| format!("column {kind} {}", column["name"])));
    }
}

fn add_schema(lines: &mut Lines, name: &str, node: &Value) {
    let bounds = entries(node).filter(|(keyword, _)| !NO_BOUNDS.contains(&keyword.as_str()));
    let bounds: BTreeSet<String> = bounds.map(|(keyword, value)| format!(" {keyword}={value}")).collect();
    lines.insert(name.to_owned() + &String::from_iter(bounds));
    // This type of Kubernetes would be most of the snapshot.
    if name.rsplit('.').next() == Some("affinity") {
        return;
    }
    for (field, inner) in entries(&node["properties"]) {
        add_schema(lines, &format!("{name}.{field}"), inner);
    }
    for (suffix, keyword) in [("[]", "items"), (".*", "additionalProperties")] {
        if node[keyword].is_object() {
            add_schema(lines, &format!("{name}{suffix}"), &node[keyword]);
        }
    }
}

fn add_command(lines: &mut Lines, name: &str, command: &Command) {
    lines.insert(format!("command {name}"));
    for argument in command.get_arguments().filter(|argument| !argument.is_hide_set()) {
        let long = argument.get_long().map(|long| format!("--{long}"));
        let mut words = vec![long.unwrap_or_else(|| format!("<{}>", argument.get_id()))];
        words.extend(argument.get_short().map(|short| format!("-{short}")));
        words.extend(argument.is_required_set().then(|| "required".to_owned()));
        words.extend(argument.get_env().map(|variable| format!("env={}", variable.display())));
        words
            .extend(argument.get_default_values().iter().map(|value| format!("default={}", value.display())));
        if argument.get_action().takes_values() {
            words.extend(argument.get_possible_values().iter().map(|value| value.get_name().to_owned()));
        }
        lines.insert(format!("flag {name} {}", words.join(" ")));
    }
    for inner in command.get_subcommands() {
        add_command(lines, &format!("{name} {}", inner.get_name()), inner);
    }
}

/// Another test generates this page from the registry.
fn add_metrics(lines: &mut Lines) {
    for row in read("docs/metrics.md").replace('`', "").lines().filter(|row| row.starts_with("| multigres_"))
    {
        let name_type_and_labels: Vec<&str> = row.split('|').skip(1).take(3).map(str::trim).collect();
        lines.insert(format!("metric {}", name_type_and_labels.join(" ").trim_end()));
    }
}

/// Labels, annotations, finalizers and the keys of certificates are constants in many files.
fn add_constants(lines: &mut Lines) {
    for file in product_files("rs") {
        let text = read(&file);
        let constants = text.lines().filter(|line| line.contains("const ") && line.contains("&str"));
        for value in constants.flat_map(|line| line.split('"').skip(1).step_by(2)) {
            if labels::is_own(value) && value != labels::PREFIX {
                lines.insert(format!("label {value}"));
            } else if file.starts_with("certs") && matches!(value.rsplit_once('.'), Some((_, "crt" | "key")))
            {
                lines.insert(format!("secret certificates {value}"));
            }
        }
    }
}

fn add_secrets(lines: &mut Lines) {
    let cluster: MultigresCluster = serde_saphyr::from_str(&read("tests/samples/every-field.yaml")).unwrap();
    let mut add = |name: &str, secret: Manifest| {
        lines.extend(entries(&secret.body["data"]).map(|(key, _)| format!("secret {name} {key}")));
    };
    for shard in resolve::shards(&cluster) {
        add("monitor", secrets::monitor(&shard, ""));
        let Some(record) = &shard.spec.database_record else { continue };
        add("superuser", secrets::connection(&shard, record, Some(""), Some("")));
        for role in shard.spec.all_roles() {
            add("role", secrets::role_connection(&shard, record, &role.name, Some(""), Some("")));
        }
    }
}

fn interfaces() -> Lines {
    let mut lines = Lines::new();
    for kind in Kind::ALL {
        add_kind(&mut lines, kind);
    }
    let values = serde_json::from_str(&read("charts/multigres-operator/values.schema.json")).unwrap();
    add_schema(&mut lines, "value chart", &values);
    add_command(&mut lines, "multigres-operator", &Cli::command());
    add_metrics(&mut lines);
    add_constants(&mut lines);
    add_secrets(&mut lines);
    lines.extend(Reason::iter().map(|reason| format!("reason {}", reason.as_str())));
    lines.extend(EventReason::iter().map(|reason| format!("event {}", reason.as_str())));
    let rules = RULES.iter().chain(WARNINGS).map(|rule| rule.id).chain(GUARDS.iter().map(|guard| guard.id));
    lines.extend(rules.map(|id| format!("rule {id}")));
    lines
}

/// With `UPDATE=1`, the test writes the file before it compares it.
#[test]
fn the_snapshot_of_the_interfaces_is_up_to_date() {
    let found = interfaces();
    if env::var_os("UPDATE").is_some() {
        let text: String = found.iter().flat_map(|line| [line, "\n"]).collect();
        fs::write(repository().join(SNAPSHOT), text).unwrap();
    }
    let committed: Lines = read(SNAPSHOT).lines().map(str::to_owned).collect();
    let removed = committed.difference(&found).map(|line| format!("- {line}"));
    let changes: Vec<String> =
        removed.chain(found.difference(&committed).map(|line| format!("+ {line}"))).collect();
    assert!(
        changes.is_empty(),
        "{}\n{SNAPSHOT} is out of date: make generate. A removed or changed line needs an upgrade step in CHANGELOG.md.",
        changes.join("\n")
    );
}
