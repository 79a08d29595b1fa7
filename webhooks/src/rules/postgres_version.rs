//! Rules for the PostgreSQL versions of a shard, and for the one that its data was created with.

use std::collections::BTreeSet;

use multigres_crds::resolve::PoolSource;
use multigres_crds::v1alpha1::{ShardPool, Truth};

use crate::document::path::{FieldPath, Path};
use crate::engine::child::ChildSpec;
use crate::engine::findings::Reporter;
use crate::engine::rule::{ChildContext, ClusterContext, rule};
use crate::engine::view::{Database, View};
use crate::report::{Reason, quote};
use crate::rules::corrections::may_correct_database;
use crate::rules::images::{PostgresImage, Program};
use crate::rules::volumes::manages_databases;

rule!(
    /// PostgreSQL keeps its major version while data may exist, since another major version cannot read it.
    U07 = cluster: major_stays, child: major_of_shard_stays
);

/// A check of a pool's image, with its path, the old image and the new one.
pub(super) type ImageCheck = fn(FieldPath, PostgresImage<'_>, PostgresImage<'_>, &mut Reporter<'_>);

fn major_stays(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    each_changed_image(cx, report, compare);
}

fn major_of_shard_stays(cx: &ChildContext<'_>, report: &mut Reporter<'_>) {
    each_changed_image_of_shard(cx, report, compare);
}

/// Checks each image that changes in a pool that may have data.
pub(super) fn each_changed_image(cx: &ClusterContext<'_>, report: &mut Reporter<'_>, check: ImageCheck) {
    let managed = manages_databases(&cx.new);
    let Some(old) = cx.old.as_ref().filter(|old| managed && manages_databases(old)) else { return };
    let mut told = BTreeSet::new();
    cx.new.each_kept_database(old, |_, database, before| {
        if may_correct_database(cx, &database.template.name)
            || database.template.spec.version() != before.template.spec.version()
        {
            return;
        }
        for (group, pool) in
            database.groups.iter().flat_map(|group| group.pools.iter().map(move |pool| (group, pool)))
        {
            if !cx.new.knows_name(database, pool) {
                continue;
            }
            let same = |before: &&PoolSource<'_>| before.name == pool.name;
            let was = before.group(group.name).and_then(|group| group.pools.iter().find(same));
            let Some(was) = was.map(|pool| image(old, before, pool)) else { continue };
            let is = image(&cx.new, database, pool);
            if is.name == was.name {
                continue;
            }
            let written = Program::Postgres.image_path(database, pool);
            if told.insert((is, was, written.to_string())) && old.unknown().is_empty() {
                check(written, was, is, report);
            }
        }
    });
}

/// The PostgreSQL image of a pool.
fn image<'a>(view: &View<'a>, database: &Database<'a>, pool: &PoolSource<'a>) -> PostgresImage<'a> {
    PostgresImage::of(view.spec(), &database.template.spec, pool)
}

fn compare(path: FieldPath, was: PostgresImage<'_>, is: PostgresImage<'_>, report: &mut Reporter<'_>) {
    match (was.major(), is.major()) {
        (Some(old), Some(new)) if old != new => {
            let message = format!(
                "{} is PostgreSQL {new}, which cannot read the data of {old}; keep an image of {old}, or also raise dataVersion, which copies the data",
                quote(is.name)
            );
            report.error(path, Reason::Forbidden, is.name, message);
        }
        (Some(_), Some(_)) if was.is_prerelease() || is.is_prerelease() => report.warn(format!(
            "the format of the data can change until a release; check that {} reads that of {}",
            quote(is.name),
            quote(was.name)
        )),
        (Some(_), Some(_)) => {}
        _ => report.warn(format!(
            "check that PostgreSQL's major version stays: {} → {}",
            quote(was.name),
            quote(is.name)
        )),
    }
}

/// The same for a standalone shard.
pub(super) fn each_changed_image_of_shard(
    cx: &ChildContext<'_>,
    report: &mut Reporter<'_>,
    check: ImageCheck,
) {
    let (ChildSpec::MultiShard(new), Some(old)) = (cx.new.spec, &cx.old) else { return };
    let ChildSpec::MultiShard(before) = old.spec else { return };
    if old.initialized == Truth::False {
        return;
    }
    let list = Path::new("spec.pools");
    for (index, pool) in new.pools.iter().enumerate() {
        let same = |before: &&ShardPool| before.name == pool.name;
        let Some(before) = before.pools.iter().find(same) else { continue };
        if pool.postgres.image != before.postgres.image {
            let path = FieldPath::from(&list.item(index, &pool.name).field("postgres.image"));
            let [was, is] = [before, pool].map(|pool| PostgresImage::named(&pool.postgres.image));
            check(path, was, is, report);
        }
    }
}

rule!(
    /// All instances of a shard run the same major version of PostgreSQL, since a standby reads the files of its primary.
    C31 = cluster: one_major, child: one_major_of_shard
);

fn one_major(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let mut told = BTreeSet::new();
    cx.new.each_database(|_, database| {
        // Most pools inherit the same image.
        let has_own_image = |pool: &PoolSource<'_>| pool.fields.postgres.image.is_some();
        for group in database.groups.iter().filter(|group| group.pools.iter().any(has_own_image)) {
            let images = group.pools.iter().map(|pool| image(&cx.new, database, pool));
            for Differing { index, image, first } in differing(images) {
                let path = Program::Postgres.image_path(database, &group.pools[index]);
                if told.insert(path.to_string()) {
                    refuse(path, image, first, report);
                }
            }
        }
    });
}

fn one_major_of_shard(cx: &ChildContext<'_>, report: &mut Reporter<'_>) {
    let ChildSpec::MultiShard(shard) = cx.new.spec else { return };
    let (list, images) =
        (Path::new("spec.pools"), shard.pools.iter().map(|pool| PostgresImage::named(&pool.postgres.image)));
    for Differing { index, image, first } in differing(images) {
        let path = FieldPath::from(&list.item(index, &shard.pools[index].name).field("postgres.image"));
        refuse(path, image, first, report);
    }
}

/// An image of another major version than the first one of its shard.
struct Differing<'a> {
    /// Index of the pool.
    index: usize,
    image: &'a str,
    first: &'a str,
}

/// Compares the images of a shard's pools, as far as they show their version.
fn differing<'a>(images: impl Iterator<Item = PostgresImage<'a>>) -> impl Iterator<Item = Differing<'a>> {
    // Most pools have the same image as the one before.
    let (mut first, mut last) = (None, ("", None));
    images.enumerate().filter_map(move |(index, image)| {
        if last.0 != image.name {
            last = (image.name, image.major());
        }
        let major = last.1?;
        let (expected, first) = *first.get_or_insert((major, image.name));
        (major != expected).then_some(Differing { index, image: image.name, first })
    })
}

fn refuse(path: FieldPath, image: &str, first: &str, report: &mut Reporter<'_>) {
    let message = format!(
        "{} has another major version of PostgreSQL than {} in the same shard; use the same version for all pools",
        quote(image),
        quote(first)
    );
    report.error(path, Reason::Forbidden, image, message);
}

#[cfg(test)]
mod tests {
    use multigres_crds::v1alpha1::MultiShard;
    use serde_json::{Value, json};

    use crate::engine::testing::{create, decode_child, found, update};
    use crate::knowledge::lookup::Offline;
    use crate::testing::{Edit, FULL, SHORT, edit, edited, sample, small, volume};

    fn shared(image: &str) -> Vec<Edit> {
        vec![edit("/spec/databases", "/images", json!({"postgres": image}))]
    }

    fn primary(image: &str) -> Vec<Edit> {
        vec![edit(SHORT, "/spec/pools/0/primary/postgres", json!({"image": image}))]
    }

    #[test]
    fn the_major_version_cannot_change() {
        let unclear: &[&str] =
            &["check that PostgreSQL's major version stays: \"a/pg:17\" → \"postgres:17\""];
        let path = "spec.databases.templates[0].spec.pools[0].primary.postgres.image";
        let stated = |image: &str, major: i32| {
            vec![edit("/spec/databases", "/images", json!({"postgres": image, "postgresMajor": major}))]
        };
        update(
            "U07",
            &[
                (shared("postgres:17.1"), shared("example.com/my-postgres:17.2-bookworm"), &[]),
                (
                    shared("postgres:16"),
                    shared("example.com/my-postgres:17"),
                    &["Forbidden spec.databases.images.postgres"],
                ),
                (shared("a/pg:17"), shared("postgres:17"), unclear),
                (
                    shared("postgres:18.4"),
                    shared("postgres:19beta1"),
                    &["Forbidden spec.databases.images.postgres"],
                ),
                (
                    shared("postgres:18beta1"),
                    shared("postgres:18.0"),
                    &[
                        "the format of the data can change until a release; check that \"postgres:18.0\" reads that of \"postgres:18beta1\"",
                    ],
                ),
                (
                    shared("pgvector/pgvector:pg16"),
                    shared("postgis/postgis:17-3.5"),
                    &["Forbidden spec.databases.images.postgres"],
                ),
                (stated("a/postgres:1.4", 16), stated("a/postgres:2.0", 16), &[]),
                (
                    stated("a/postgres:1.4", 16),
                    stated("a/postgres:2.0", 17),
                    &["Forbidden spec.databases.images.postgres"],
                ),
                (stated("a/postgres:1.4", 16), stated("a/postgres:1.4", 17), &[]),
                (primary("postgres:16"), primary("postgres:17"), &[&format!("Forbidden {path}")]),
                // The image changes through inheritance or a default.
                (
                    [shared("postgres:16"), primary("postgres:17")].concat(),
                    vec![edit(SHORT, "/spec/pools/0/primary/postgres", json!(null))],
                    &["Forbidden spec.databases.images.postgres"],
                ),
                (
                    primary("postgres:16"),
                    vec![edit(SHORT, "/spec/pools/0/replica/postgres", json!({"image": "postgres:15"}))],
                    &["Forbidden spec.databases.templates[0].spec.pools[0].replica.postgres.image"],
                ),
                (vec![], shared("postgres:17"), &[]),
                (vec![], shared("postgres:16"), &["Forbidden spec.databases.images.postgres"]),
                // The same image at another place is not a change, and a new pool has no data.
                (
                    shared("postgres:16"),
                    [
                        primary("postgres:16"),
                        vec![edit(FULL, "/spec/images", json!({"postgres": "postgres:16"}))],
                    ]
                    .concat(),
                    &[],
                ),
                (
                    shared("postgres:16"),
                    vec![edit(
                        FULL,
                        "/spec/tableGroups/0/shardTemplate/pools/0",
                        json!({"name": "new", "type": "replica", "cell": "a", "postgres": {"image": "postgres:17"}}),
                    )],
                    &[],
                ),
            ],
        );
    }

    #[test]
    fn a_shard_must_use_one_major_version() {
        let replica =
            |image: &str| vec![edit(SHORT, "/spec/pools/0/replica/postgres", json!({"image": image}))];
        create(
            "C31",
            &[
                (shared("postgres:17"), &[]),
                ([shared("postgres:17.1"), primary("a/my-postgres:17-bookworm")].concat(), &[]),
                // The other image does not show its version.
                ([shared("a/b:1"), primary("postgres:16")].concat(), &[]),
                (
                    [shared("postgres:16"), primary("postgres:16"), replica("postgres:17")].concat(),
                    &["Forbidden spec.databases.templates[0].spec.pools[0].replica.postgres.image"],
                ),
                (
                    [shared("postgres:17"), primary("postgres:16")].concat(),
                    &["Forbidden spec.databases.images.postgres"],
                ),
            ],
        );
    }

    #[test]
    fn the_major_version_may_change_before_initialization() {
        let refused = ["Forbidden spec.databases.images.postgres"];
        for (short, full, expected) in [
            (json!("False"), json!("False"), &[][..]),
            (json!("True"), json!("True"), &refused),
            (json!("Unknown"), json!("Unknown"), &refused),
            (json!(null), json!(null), &refused),
            // A single database with data is enough.
            (json!("False"), json!("True"), &refused),
            (json!("True"), json!("False"), &refused),
            // An unexpected value counts as unknown.
            (json!("No"), json!("False"), &refused),
        ] {
            let databases = json!({"short": {"initialized": short}, "full": {"initialized": full}});
            let status = edit("", "/status", json!({"databases": databases}));
            let old = edited(small(), &[shared("postgres:16"), vec![status]].concat());
            let new = edited(old.clone(), &shared("postgres:17"));
            assert_eq!(found("U07", &new, Some(&old), &Offline), expected, "{databases}");
            // Only the old object's status counts.
            let new = edited(new, &[edit("", "/status", json!({"databases": {}}))]);
            assert_eq!(found("U07", &new, Some(&old), &Offline), expected, "{databases}");
        }
        // The status does not contain the database.
        let status = |database: &str| json!({"databases": {database: {"initialized": "False"}}});
        let old =
            edited(small(), &[shared("postgres:16"), vec![edit("", "/status", status("short"))]].concat());
        assert_eq!(found("U07", &edited(old.clone(), &shared("postgres:17")), Some(&old), &Offline), refused);
        // The image of the proposal, which cannot start.
        let image = |image: &str| edited(sample(), &[edit(SHORT, "/spec/images/postgres", json!(image))]);
        let (old, new) = (image("postgres:15.3"), image("example.com/postgres:17"));
        let refused = ["Forbidden spec.databases.templates[0].spec.images.postgres"];
        assert_eq!(found("U07", &new, Some(&old), &Offline), refused);
        let old = edited(old, &[edit("", "/status", status("users_db"))]);
        assert!(found("U07", &new, Some(&old), &Offline).is_empty());
        // The former image could still create data.
        let paused = edited(new, &[edit("/spec", "/paused", json!(true))]);
        assert_eq!(found("U07", &paused, Some(&old), &Offline), refused);
    }

    #[test]
    fn the_major_version_of_a_child_may_change_before_initialization() {
        let shard = |major: &str, status: &Value| {
            let pool = json!({
                "name": "p", "cell": "a", "type": "replica", "replicas": 2, "dataVolumeClaimTemplate": volume("1Gi"),
                "postgres": {"image": format!("postgres:{major}")}, "multiPooler": {"image": "m:1"},
            });
            let shard = json!({
                "apiVersion": "multigres.com/v1alpha1", "kind": "MultiShard",
                "metadata": {"name": "s", "namespace": "ns"},
                "spec": {
                    "cluster": "c", "database": "app", "tableGroup": "default", "shard": "0-inf",
                    "globalTopology": {"address": "e:1", "rootPath": "/m"},
                    "password": {"secretKeyRef": {"name": "p", "key": "k"}},
                    "backup": {"s3": {"bucket": "b", "region": "us-east-1"}}, "pools": [pool],
                },
                "status": status,
            });
            decode_child::<MultiShard>(&shard)
        };
        for (status, is_refused) in [
            (json!({"initialized": "False"}), false),
            (json!({"initialized": "True"}), true),
            (json!({"initialized": "Unknown"}), true),
            (json!({}), true),
        ] {
            let (new, old) = (shard("17", &status), shard("16", &status));
            let report = crate::judge::object(&new, Some(&old), &crate::judge::Context::OFFLINE);
            let fields: Vec<String> = report.errors.iter().map(|cause| cause.field.clone()).collect();
            let expected = if is_refused { &["spec.pools[0].postgres.image"][..] } else { &[] };
            assert_eq!(fields, expected, "{status}");
        }
    }

    #[test]
    fn unmanaged_databases_may_change_their_major_version() {
        let managed = |managed: bool| vec![edit("/spec/databases", "/managed", json!(managed))];
        let with = |section: Vec<Edit>, image: &str| {
            [vec![edit("/spec", "/databases/images", json!({"postgres": image}))], section].concat()
        };
        let refused: &[&str] = &["Forbidden spec.databases.images.postgres"];
        update(
            "U07",
            &[
                (with(managed(true), "postgres:16"), with(managed(true), "postgres:17"), refused),
                (with(managed(false), "postgres:16"), with(managed(false), "postgres:17"), &[]),
                (with(managed(true), "postgres:16"), with(managed(false), "postgres:17"), &[]),
                (with(managed(false), "postgres:16"), with(managed(true), "postgres:17"), &[]),
                // `managed` is unknown.
                (
                    with(managed(true), "postgres:16"),
                    with(vec![edit("/spec/databases", "/managed", json!("yes"))], "postgres:17"),
                    &[],
                ),
            ],
        );
    }

    #[test]
    fn an_unnamed_pool_is_identified_by_type_and_cell() {
        let list = format!("{FULL}/spec/tableGroups/0/shardTemplate/pools");
        let pools = |first: Value| {
            let mut pools = json!([first, {"type": "readOnly", "cell": "b", "name": "reports"}]);
            for pool in pools.as_array_mut().unwrap() {
                pool["dataVolumeClaimTemplate"] = volume("10Gi");
            }
            vec![edit("", &list, pools)]
        };
        let replica = |image: &str| json!({"type": "replica", "cell": "a", "postgres": {"image": image}});
        let with = |mut pool: Value, field: &str, value: Value| {
            pool[field] = value;
            pools(pool)
        };
        let path =
            "Forbidden spec.databases.templates[1].spec.tableGroups[0].shardTemplate.pools[0].postgres.image";
        update(
            "U07",
            &[
                (pools(replica("postgres:16")), pools(replica("postgres:17")), &[path]),
                (pools(replica("postgres:16")), with(replica("postgres:17"), "type", json!("primary")), &[]),
                (pools(replica("postgres:16")), with(replica("postgres:17"), "cell", json!(1)), &[]),
                (
                    with(replica("postgres:16"), "name", json!("n")),
                    with(with_name(replica("postgres:17")), "type", json!("primary")),
                    &[path],
                ),
            ],
        );
    }

    fn with_name(mut pool: Value) -> Value {
        pool["name"] = json!("n");
        pool
    }
}
