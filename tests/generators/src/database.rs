//! Generates databases in both forms.

use proptest::collection::{btree_map, btree_set, vec};
use proptest::option;
use proptest::prelude::*;
use proptest::sample::select;
use serde_json::{Value, json};

use crate::fields::{
    backup, claim, container, former_bucket, image, keys, maybe, number, object, one_of, placement,
    resources, restore,
};

/// Names of databases, some of which lead to similar object names. None is the beginning of a cell's name: admission
/// refuses a unit whose gateways would have the name of that cell's.
const DATABASES: [&str; 4] = ["d", "d_b", "users_db", "orders2"];
const TABLE_GROUPS: [&str; 4] = ["default", "a", "b_a", "orders-tg"];

/// A list of databases whose pools run in these cells.
pub fn databases(cells: Vec<&'static str>) -> impl Strategy<Value = Value> {
    btree_map(select(&DATABASES[..]), database(cells), 0..3).prop_map(|databases| {
        databases.into_iter().map(|(name, spec)| json!({ "name": name, "spec": spec })).collect()
    })
}

fn database(cells: Vec<&'static str>) -> impl Strategy<Value = Value> {
    let pools = prop_oneof![
        short_form(cells.clone()).prop_map(|pools| (Some(pools), None)),
        full_form(cells).prop_map(|groups| (None, Some(groups))),
    ];
    let exporter = (any::<bool>(), container()).prop_map(|(enabled, mut exporter)| {
        exporter["enabled"] = enabled.into();
        exporter
    });
    let password = maybe(Just(json!({ "name": "password", "key": "pg" })));
    let replaces = maybe(any::<bool>().prop_map(Value::from));
    let backups = (maybe(backup()), maybe(restore()));
    let settings = (maybe(images()), maybe(postgresql()));
    let logins = (password, maybe(roles()));
    (pools, settings, logins, backups, maybe(exporter), replaces).prop_map(
        |(
            (pools, groups),
            (images, postgresql),
            (password, roles),
            (backup, restore),
            exporter,
            replaces,
        )| {
            let restore = restore.map(|restore| for_groups(restore, groups.as_ref()));
            object([
                ("images", images),
                ("postgresql", postgresql),
                ("passwordSecretRef", password),
                ("roles", roles),
                ("backup", backup),
                ("restoreFrom", restore),
                ("postgresExporter", exporter),
                ("replaceLostInstances", replaces),
                ("pools", pools),
                ("tableGroups", groups),
            ])
        },
    )
}

/// Replaces the parts of a `restoreFrom` that only a database with one shard can have.
fn for_groups(mut restore: Value, groups: Option<&Value>) -> Value {
    let groups = groups.and_then(Value::as_array).into_iter().flatten();
    let shards: i64 = groups.filter_map(|group| group["partitioning"]["shards"].as_i64()).sum();
    if let Some(fields) = restore.as_object_mut().filter(|_| shards > 1) {
        fields.retain(|name, value| name != "shard" && (name != "target" || value.get("time").is_some()));
        fields["repository"] = former_bucket();
    }
    restore
}

/// Roles for applications.
pub fn roles() -> impl Strategy<Value = Value> {
    let password = maybe(Just(json!({ "name": "password", "key": "app" })));
    let role = (select(&["owner", "readWrite", "readOnly"][..]), password, maybe(number(1..9)));
    btree_map(select(&["app", "app_2", "reports"][..]), role, 0..3).prop_map(|roles| {
        let role = |(name, (access, password, limit))| {
            object([
                ("name", Some(json!(name))),
                ("access", Some(json!(access))),
                ("passwordSecretRef", password),
                ("connectionLimit", limit),
            ])
        };
        roles.into_iter().map(role).collect()
    })
}

/// Images of all containers of a database.
pub fn images() -> impl Strategy<Value = Value> {
    (maybe(image()), maybe(image()), maybe(image()), maybe(image()), any::<bool>()).prop_map(
        |(postgres, pgctld, pooler, exporter, spelling)| {
            object([
                ("postgres", postgres),
                ("pgctld", pgctld),
                (pooler_field(spelling), pooler),
                ("postgresExporter", exporter),
            ])
        },
    )
}

/// Configuration of PostgreSQL.
fn postgresql() -> impl Strategy<Value = Value> {
    let parameters = select(vec![
        json!({}),
        json!({ "work_mem": "16MB", "max_connections": "200" }),
        json!({ "search_path": "\"$user\", public", "auto_explain.log_min_duration": "1s" }),
    ]);
    (maybe(one_of(&["Auto", "None"])), maybe(parameters))
        .prop_map(|(sizing, parameters)| object([("sizing", sizing), ("parameters", parameters)]))
}

/// The name of the field in one of its two spellings.
fn pooler_field(proposal: bool) -> &'static str {
    if proposal { "multipooler" } else { "multiPooler" }
}

/// A pool without its number of instances and its volume.
fn member() -> impl Strategy<Value = Value> {
    (maybe(container()), maybe(container()), any::<bool>(), maybe(placement()), maybe(keys()), maybe(keys()))
        .prop_map(|(postgres, pooler, spelling, placement, labels, annotations)| {
            object([
                ("postgres", postgres),
                (pooler_field(spelling), pooler),
                ("placement", placement),
                ("podLabels", labels),
                ("podAnnotations", annotations),
            ])
        })
}

fn with(mut pool: Value, fields: impl IntoIterator<Item = (&'static str, Value)>) -> Value {
    for (field, value) in fields {
        pool[field] = value;
    }
    pool
}

/// Pools in the `pools` form, one for each of some cells. The first one has the primary and enough instances. Its
/// replicas may inherit the volume.
fn short_form(cells: Vec<&'static str>) -> impl Strategy<Value = Value> {
    let count = cells.len();
    let primary = (member(), claim(), 2..4_i32).prop_map(|(pool, claim, replicas)| {
        with(pool, [("dataVolumeClaimTemplate", claim), ("replicas", replicas.into())])
    });
    let heir = (member(), maybe(claim()), maybe(number(0..4))).prop_map(|(pool, claim, replicas)| {
        let fields = [("dataVolumeClaimTemplate", claim), ("replicas", replicas)];
        with(pool, fields.into_iter().filter_map(|(field, value)| Some((field, value?))))
    });
    let replica =
        (member(), claim()).prop_map(|(pool, claim)| with(pool, [("dataVolumeClaimTemplate", claim)]));
    (primary, option::of(heir), vec(option::of(replica), count - 1)).prop_map(
        move |(primary, heir, others)| {
            let first =
                object([("cell", Some(json!(cells[0]))), ("primary", Some(primary)), ("replica", heir)]);
            let others = cells[1..]
                .iter()
                .zip(others)
                .filter_map(|(cell, replica)| Some(json!({ "cell": cell, "replica": replica? })));
            std::iter::once(first).chain(others).collect()
        },
    )
}

fn full_form(cells: Vec<&'static str>) -> impl Strategy<Value = Value> {
    let groups = btree_map(select(&TABLE_GROUPS[..]), (1..4_i32, pools(cells)), 1..3);
    groups.prop_map(|groups| {
        let group = |(name, (shards, pools))| {
            json!({
                "name": name,
                "partitioning": { "shards": shards },
                "shardTemplate": { "pools": pools },
            })
        };
        groups.into_iter().map(group).collect()
    })
}

/// Pools in the full form. The first one has enough instances. Some have no name, and are identified by cell and
/// type.
fn pools(cells: Vec<&'static str>) -> impl Strategy<Value = Value> {
    let first = cells[0];
    let leaders = (member(), claim(), 2..4_i32).prop_map(move |(pool, claim, replicas)| {
        let fields = [
            ("name", json!("leaders")),
            ("type", json!("replica")),
            ("cell", json!(first)),
            ("replicas", json!(replicas)),
            ("dataVolumeClaimTemplate", claim),
        ];
        with(pool, fields)
    });
    let known_by = btree_set((select(cells), select(&["replica", "readOnly"][..])), 0..3);
    let others = known_by.prop_flat_map(|known_by| {
        let members = vec((member(), claim(), number(0..3)), known_by.len());
        (Just(known_by), members)
    });
    (leaders, others).prop_map(|(leaders, (known_by, members))| {
        let others = known_by.into_iter().zip(members).map(|((cell, type_), (pool, claim, replicas))| {
            let fields = [
                ("type", json!(type_)),
                ("cell", json!(cell)),
                ("replicas", replicas),
                ("dataVolumeClaimTemplate", claim),
            ];
            with(pool, fields)
        });
        std::iter::once(leaders).chain(others).collect()
    })
}

/// Settings of all databases.
pub fn section(cells: Vec<&'static str>) -> impl Strategy<Value = Value> {
    (maybe(one_of(&[true])), maybe(images()), maybe(postgresql()), databases(cells)).prop_map(
        |(managed, images, postgresql, templates)| {
            // Derived from another choice, so that seeds keep their clusters.
            let last = templates.as_array().and_then(|templates| templates.last());
            let default = last.filter(|_| managed.is_some()).map(|template| template["name"].clone());
            object([
                ("defaultDatabase", default),
                ("managed", managed),
                ("images", images),
                ("postgresql", postgresql),
                ("templates", Some(templates)),
            ])
        },
    )
}

/// A component with pods.
pub fn component(replicas: std::ops::Range<i32>) -> impl Strategy<Value = Value> {
    let spec =
        (maybe(number(replicas)), maybe(image()), maybe(resources()), maybe(placement()), maybe(keys()));
    let spec = spec.prop_map(|(replicas, image, resources, placement, labels)| {
        object([
            ("replicas", replicas),
            ("image", image),
            ("resources", resources),
            ("placement", placement),
            ("podLabels", labels),
        ])
    });
    (maybe(one_of(&[true, false])), maybe(spec))
        .prop_map(|(managed, spec)| object([("managed", managed), ("spec", spec)]))
}
