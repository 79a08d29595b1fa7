//! Puts findings about a short database into the words of its manifest.
//!
//! Rules and plans know only the pools that `instances` and `storage` stand for. Their author has written none.

use std::collections::BTreeSet;

use multigres_crds::defaults::{ALL_KEYS, CELL, TABLE_GROUP};
use multigres_crds::resolve::table_groups;
use multigres_crds::v1alpha1::{MultigresCluster, PoolType};

use crate::document::Document;
use crate::document::path::{FieldPath, PathSet};
use crate::engine::findings::Located;
use crate::engine::view::{Database, View};
use crate::fast::json::Json;
use crate::report::{Warning, quote};

/// The fields of a pool, each with the field of the database that it comes from.
const FIELDS: [(&str, &str); 9] = [
    ("dataVolumeClaimTemplate.storageClassName", "storageClassName"),
    ("dataVolumeClaimTemplate.growUpTo", "growUpTo"),
    ("dataVolumeClaimTemplate.resources.requests.storage", "storage"),
    ("dataVolumeClaimTemplate", "storage"),
    ("postgres.resources", "resources"),
    ("placement", "placement"),
    ("podLabels", "podLabels"),
    ("podAnnotations", "podAnnotations"),
    ("serviceAccountName", "serviceAccountName"),
];

/// The classes that follow the `storageClassName` of the default database.
const CLASSES: [&str; 3] = [
    "spec.globalTopoServer.managedSpec.dataVolumeClaimTemplate.storageClassName",
    "spec.backup.filesystem.volumeClaimTemplate.storageClassName",
    "spec.databases.backupStorageClassName",
];

/// The end of advice that needs pools.
const LONG_FORM: &str = "; to get the pools, write the manifest that kubectl multigres manifest prints";

/// The phrases that a manifest lacks, each with the one to use instead. An earlier one has precedence.
#[derive(Default)]
pub struct Wording {
    phrases: Vec<(String, String)>,
    /// The paths of the short databases' specs.
    databases: Vec<String>,
}

impl Wording {
    /// The wording for a cluster, which may replace an old one.
    pub fn of(new: &Document<'_, MultigresCluster>, old: Option<&MultigresCluster>) -> Self {
        let mut wording = Self::default();
        let written = new.json().at(&["spec", "databases", "templates"]).unwrap_or(Json::NULL);
        let specs = || written.items().map(|template| template.field("spec").unwrap_or(Json::NULL));
        if !specs().any(is_short) {
            return wording;
        }
        let clusters = [Some(&new.object), old].into_iter().flatten();
        let cells: BTreeSet<&str> =
            clusters.flat_map(|it| &it.spec.cells.templates).map(|cell| cell.name.as_str()).collect();
        let view = View::of(&new.object, new.unknown());
        let default = view.spec().databases.as_ref().and_then(|it| it.default_database.as_ref());
        let default = view.databases.iter().position(|it| Some(&it.template.name) == default);
        for (database, spec) in view.databases.iter().zip(specs()).filter(|(_, spec)| is_short(*spec)) {
            let path = database.path().field("spec").to_string();
            wording.add_paths(database, spec, &path);
            wording.add_names(&database.template.name, &cells, |_, _| true);
            if database.index == default.unwrap_or_default() {
                let is_lacking = |path: &&str| !has(new.json(), &path.split('.').collect::<Vec<_>>());
                for class in CLASSES.into_iter().filter(is_lacking) {
                    wording.add(class, format!("{path}.storageClassName"));
                }
            }
            wording.databases.push(path);
        }
        wording.add_components(&cells);
        wording
    }

    fn add_components(&mut self, cells: &BTreeSet<&str>) {
        if cells.iter().eq([&CELL]) {
            for program in ["multigateway", "multiorch"] {
                self.add(format!("{program} {CELL}"), program);
            }
        }
    }

    fn add(&mut self, lacking: impl Into<String>, instead: impl Into<String>) {
        self.phrases.push((lacking.into(), instead.into()));
    }

    fn add_paths(&mut self, database: &Database<'_>, written: Json<'_>, spec: &str) {
        for pool in database.groups.iter().flat_map(|group| &group.pools) {
            let (entry, path) = (database.entry_path(pool), database.pool_path(pool));
            for (of_pool, of_database) in FIELDS {
                self.add(format!("{path}.{of_pool}"), format!("{spec}.{of_database}"));
            }
            let number = if pool.type_ == PoolType::ReadOnly { "readReplicas" } else { "instances" };
            self.add(format!("{entry}.cell"), format!("{spec}.cells"));
            self.add(format!("{path}.name"), format!("{spec}.cells"));
            self.add(format!("{path}.replicas"), format!("{spec}.{number}"));
            self.add(path.to_string(), format!("{spec}.{number}"));
        }
        let lists = ["pools", "tableGroups[0].shardTemplate.pools", "tableGroups[0].name"];
        let policy = (!has(written, &["durabilityPolicy"])).then_some("durabilityPolicy");
        for field in lists.into_iter().chain(policy) {
            self.add(format!("{spec}.{field}"), format!("{spec}.instances"));
        }
    }

    /// `is_derived` gets the cell and the name of a pool of voters.
    fn add_names(&mut self, database: &str, cells: &BTreeSet<&str>, is_derived: impl Fn(&str, &str) -> bool) {
        let shard = format!("{database}/{ALL_KEYS}");
        for cell in cells {
            let place = if cells.len() > 1 { format!("{database} in {cell}") } else { database.to_owned() };
            self.add(format!("{shard} {cell}-readOnly"), format!("read replicas of {place}"));
            self.add(format!("readOnly pool {}", quote(&format!("{cell}-readOnly"))), "a read replica");
            self.add(format!("{database}, {TABLE_GROUP}, {cell}-readOnly"), database);
            for role in ["primary", "replica"] {
                let pool = format!("{cell}-{role}");
                if !is_derived(cell, &pool) {
                    continue;
                }
                self.add(format!("{shard} {pool}"), &place);
                self.add(format!("{database}, {cell} {role}"), database);
                self.add(format!("{database}, {TABLE_GROUP}, {pool}"), database);
                let instances = format!("cell {} loses its instances", quote(cell));
                self.add(format!("pool {} is removed", quote(&pool)), instances);
            }
        }
        // A warning whose path is too long names its place like this.
        for (field, written) in
            [("pools", ""), ("dataVolumeClaimTemplate", " storage"), ("postgres", " resources")]
        {
            self.add(format!("({database} {field}"), format!("({database}{written}"));
        }
        self.add(shard, database);
        self.add(quote(&format!("{database}/{TABLE_GROUP}")), quote(database));
    }

    fn text(&self, text: &str) -> String {
        let replace = |text: String, (from, to): &(String, String)| replace_phrase(text, from, to);
        self.phrases.iter().fold(text.to_owned(), replace)
    }

    /// Moves errors to the written fields. Those that say again what is said about such a field are dropped.
    pub fn errors(&self, errors: &mut Vec<Located>, schema_errors: &PathSet) {
        if self.phrases.is_empty() {
            return;
        }
        let mut said = BTreeSet::new();
        errors.retain_mut(|Located { path, cause }| {
            let field = self.text(&cause.field);
            cause.message = self.text(&cause.message);
            let is_moved = field != cause.field;
            if is_moved {
                (*path, cause.field) = (FieldPath::parse(&field), field);
            }
            let is_short = self.databases.iter().any(|spec| cause.field.starts_with(spec));
            if is_short
                && ["pool", "-primary\"", "-replica\""].iter().any(|word| has_word(&cause.message, word))
            {
                cause.message.push_str(LONG_FORM);
            }
            let is_new = said.insert((cause.rule, cause.field.clone()));
            !is_moved || (is_new && !schema_errors.covers(path))
        });
    }

    /// Rewords warnings, and drops those that become equal.
    pub fn warnings(&self, warnings: &mut Vec<Warning>) {
        if self.phrases.is_empty() {
            return;
        }
        let mut said = BTreeSet::new();
        warnings.retain_mut(|Warning { field, message, .. }| {
            *field = field.as_deref().map(|field| self.text(field));
            *message = self.text(message);
            said.insert(message.clone())
        });
    }
}

/// Removes the derived names from the lines of a plan, if the cluster was created in the short form. This is for callers that have
/// only the typed cluster, in which the pools are already written out.
pub fn without_derived_names(cluster: &MultigresCluster, lines: Vec<String>) -> Vec<String> {
    let databases = cluster.spec.databases.as_ref().filter(|_| cluster.spec.has_only_needed_components());
    let Some(databases) = databases else { return lines };
    let cells = cluster.spec.cells.templates.iter().map(|cell| cell.name.as_str()).collect();
    let mut wording = Wording::default();
    for database in &databases.templates {
        let pools = table_groups(&database.spec).into_iter().flat_map(|group| group.pools);
        let voters: Vec<_> = pools.filter(|pool| pool.type_ != PoolType::ReadOnly).collect();
        // The short form has one pool of voters in a cell. Beside another one, only its name tells a pool apart.
        let is_derived =
            |cell: &str, name: &str| voters.iter().all(|pool| pool.cell != cell || &*pool.name == name);
        wording.add_names(&database.name, &cells, is_derived);
    }
    wording.add_components(&cells);
    lines.iter().map(|line| wording.text(line)).collect()
}

fn has(json: Json<'_>, path: &[&str]) -> bool {
    json.at(path).is_some_and(|value| !value.is_null())
}

fn is_short(spec: Json<'_>) -> bool {
    let has_items = |list| spec.field(list).is_some_and(|list| list.items().next().is_some());
    (has(spec, &["instances"]) || has(spec, &["storage"])) && !has_items("pools") && !has_items("tableGroups")
}

fn is_of_name(c: char) -> bool {
    c.is_alphanumeric() || matches!(c, '-' | '_')
}

fn has_word(text: &str, word: &str) -> bool {
    text.match_indices(word).any(|(at, _)| !text[at + word.len()..].starts_with(is_of_name))
}

/// Replaces a phrase wherever it is not a part of a longer name.
fn replace_phrase(text: String, from: &str, to: &str) -> String {
    if !text.contains(from) {
        return text;
    }
    let (mut replaced, mut done) = (String::new(), 0);
    for (at, _) in text.match_indices(from) {
        let end = at + from.len();
        if !text[..at].ends_with(is_of_name) && !text[end..].starts_with(is_of_name) {
            replaced.extend([&text[done..at], to]);
            done = end;
        }
    }
    replaced + &text[done..]
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn two_pools_of_one_cell_keep_their_names() {
        let pool = json!({"replicas": 2});
        let templates = json!([
            {"name": "short", "spec": {"storage": "1Gi"}},
            {"name": "long", "spec": {"pools": [{"primary": pool, "replica": pool}]}},
        ]);
        let spec = json!({"databases": {"onlyNeededComponents": true, "templates": templates}});
        let cluster = MultigresCluster::new("c", serde_json::from_value(spec).unwrap());
        let lines = [
            "short/0-inf main-primary",
            "short/0-inf main-replica",
            "long/0-inf main-primary",
            "long/0-inf main-replica",
        ];
        let found = without_derived_names(&cluster, lines.map(String::from).into());
        assert_eq!(found, ["short", "short main-replica", "long main-primary", "long main-replica"]);
    }

    #[test]
    fn a_part_of_a_longer_name_stays() {
        let replaced = |text: &str| replace_phrase(text.to_owned(), "app/0-inf", "app");
        assert_eq!(replaced("app/0-inf: a; of app/0-inf"), "app: a; of app");
        assert_eq!(replaced("my-app/0-inf, app/0-infinity"), "my-app/0-inf, app/0-infinity");
    }
}
