//! Chooses the database that the gateways of the cells serve.

use multigres_crds::defaults::TABLE_GROUP;

use super::list;
use crate::json::Json;

/// Path of the field in the spec.
pub const PATH: [&str; 2] = ["databases", "defaultDatabase"];
/// Longest value that the schema allows.
const LONGEST: usize = 63;

/// The default database of a spec. `old` is the previous spec, which names none, or null. An update stores the one that
/// the gateways have, so that no new database takes its place. If several share them, only a person can choose.
pub fn choose<'a>(spec: Json<'a>, old: Json<'a>) -> Option<&'a str> {
    let first = |spec| served(spec).next().or_else(|| databases(spec).map(|(name, _)| name).next());
    first(old).or_else(|| first(spec)).filter(|_| served(old).nth(1).is_none())
}

/// The databases that the gateways of the cells can serve: their table group `default` has one shard.
fn served(spec: Json<'_>) -> impl Iterator<Item = &str> {
    let can_serve = |template: Json<'_>| {
        let mut groups = list(template, &["spec", "tableGroups"]).peekable();
        if groups.peek().is_none() {
            return list(template, &["spec", "pools"]).next().is_some()
                || template.at(&["spec", "storage"]).is_some();
        }
        groups.any(|group| {
            // The API server takes 1.0 for an integer.
            let shards = group.at(&["partitioning", "shards"]).and_then(|shards| shards.read::<f64>().ok());
            group.field("name").and_then(Json::text) == Some(TABLE_GROUP)
                && shards.is_some_and(|shards| shards < 2.0)
        })
    };
    databases(spec).filter(move |(_, template)| can_serve(*template)).map(|(name, _)| name)
}

/// The templates with their names. Names that the field cannot have are left out: the API server would complain about a
/// field that the user never wrote.
fn databases(spec: Json<'_>) -> impl Iterator<Item = (&str, Json<'_>)> {
    let templates = spec.at(&["databases", "templates"]).unwrap_or(Json::NULL).items();
    let named = templates.filter_map(|template| Some((template.field("name")?.text()?, template)));
    named.filter(|(name, _)| (1..=LONGEST).contains(&name.len()))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use crate::defaulting::{Defaults, cluster};
    use crate::json::Json;
    use crate::testing::{parsed, with_databases};

    /// The default database after the mutating webhook.
    fn stored(new: &Value, old: Option<&Value>) -> Option<String> {
        let old = old.map_or(Json::NULL, |old| parsed(&old["spec"]));
        let mut stored = new.clone();
        json_patch::patch(&mut stored, &cluster(parsed(&new["spec"]), old).patch).unwrap();
        assert_eq!(cluster(parsed(&stored["spec"]), old), Defaults::default());
        stored.pointer("/spec/databases/defaultDatabase")?.as_str().map(str::to_owned)
    }

    #[test]
    fn a_new_cluster_gets_the_first_database_that_its_gateways_can_serve() {
        let long = "a".repeat(64);
        for (databases, expected) in [
            ("", None),
            ("a b", Some("a")),
            ("*b a b", Some("b")),
            ("a/tg/1 b/default/2 c/tg/2 c/default/1 d", Some("c")),
            ("a/tg/2 b/default/2", Some("a")),
            (long.as_str(), None),
            ("/default/1 b", Some("b")),
        ] {
            assert_eq!(stored(&with_databases(databases), None).as_deref(), expected, "{databases}");
        }
    }

    #[test]
    fn an_update_keeps_the_database_of_the_gateways() {
        for (old, new, expected) in [
            ("a", "a", Some("a")),
            ("", "a", Some("a")),
            ("a b/tg/2", "b/tg/2 a", Some("a")),
            ("a", "b a", Some("a")),
            ("a", "b", Some("a")),
            ("a", "", Some("a")),
            ("a", "a/default/1 a/tg/1", Some("a")),
            ("b/tg/2 a", "c b/tg/2 a", Some("a")),
            ("", "a/default/2", Some("a")),
            ("", "b a", Some("b")),
            // One of them would have to move.
            ("a b", "a b", None),
            ("a b", "a b c", None),
            ("*b a b", "a", Some("b")),
        ] {
            let found = stored(&with_databases(new), Some(&with_databases(old)));
            assert_eq!(found.as_deref(), expected, "{old} → {new}");
        }
    }

    #[test]
    fn the_default_database_outlasts_its_section() {
        let mut without = with_databases("");
        without["spec"].as_object_mut().unwrap().remove("databases");
        assert_eq!(stored(&without, Some(&with_databases("*a a"))).as_deref(), Some("a"));
        assert_eq!(stored(&without, Some(&with_databases("a"))).as_deref(), Some("a"));
        assert_eq!(stored(&without, Some(&with_databases("a b"))), None);
        without["spec"]["databases"] = json!(null);
        assert_eq!(stored(&without, Some(&with_databases("*a a"))).as_deref(), Some("a"));
    }
}
