//! Rules for the roles of applications, and their Secrets.

use std::collections::HashSet;

use multigres_crds::defaults::{ALL_KEYS, TABLE_GROUP};
use multigres_crds::names;
use multigres_crds::resolve::{each_object, units};
use multigres_crds::v1alpha1::{DatabaseRole, DatabaseTemplate, Unit};

use crate::document::path::Path;
use crate::engine::child::ChildSpec;
use crate::engine::contents::Contents;
use crate::engine::findings::Reporter;
use crate::engine::rule::{ChildContext, ClusterContext, rule};
use crate::report::{Reason, and_more, quote};
use crate::rules::names::is_identifier;
use crate::rules::volumes::manages_databases;

/// Names of roles that PostgreSQL does not allow, and the superuser that Multigres uses.
const RESERVED: [&str; 4] = ["multigres", "none", "postgres", "public"];
/// Prefixes of the roles that PostgreSQL and the operator create.
const RESERVED_PREFIXES: [&str; 2] = ["pg_", "multigres_"];

rule!(
    /// A role name has lowercase letters, digits, '_' and '-', since it is a label value too, and is not reserved by PostgreSQL or Multigres.
    L01 = cluster: role_names, child: role_names_of_child
);

fn role_names(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    cx.new.each_database(|path, database| {
        check_names(&path.field("spec"), &Contents::of(database.template), report);
    });
}

fn role_names_of_child(cx: &ChildContext<'_>, report: &mut Reporter<'_>) {
    if let ChildSpec::MultiShard(spec) = cx.new.spec {
        check_names(&Path::new("spec"), &Contents::of_shard(spec), report);
    }
}

fn check_names(spec: &Path<'_>, contents: &Contents<'_>, report: &mut Reporter<'_>) {
    contents.each_role(spec, |path, DatabaseRole { name, .. }, _| {
        let is_reserved = RESERVED.contains(&name.as_str())
            || RESERVED_PREFIXES.iter().any(|prefix| name.starts_with(prefix));
        let message = if is_reserved {
            format!("{} is reserved by PostgreSQL or Multigres; choose another name", quote(name))
        } else if is_identifier(name, 63) {
            return;
        } else {
            format!(
                "{} is not a valid role name; use at most 63 lowercase letters, digits, '_' and '-', begin with a letter, \
                 and end with a letter or digit",
                quote(name)
            )
        };
        report.error(&path.field("name"), Reason::Invalid, name, message);
    });
}

rule!(
    /// A password comes from a Secret that the user writes, not from one that the operator creates for this cluster.
    L02 = cluster: foreign_secrets
);

fn foreign_secrets(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    secrets_of_superusers(cx, report);
    secrets_of_roles(cx, report);
}

fn own_secret(name: &str) -> String {
    format!(
        "the operator writes Secret {} itself; name another one, or remove passwordSecretRef for a random password",
        quote(name)
    )
}

/// Refuses connection Secrets as the source of a superuser's password. They are written only once the database
/// runs, and do not contain a password that the user sets.
fn secrets_of_superusers(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let cluster = cx.new.cluster.metadata.name.as_deref().unwrap_or_default();
    cx.new.each_database(|path, database| {
        let DatabaseTemplate { name, spec } = database.template;
        // Few names have this ending, and a cluster may have many units.
        let secret = spec.password_secret_ref.as_ref().filter(|secret| secret.name.ends_with("-connection"));
        let Some(secret) = secret else { return };
        let is_of = |shard: names::Shard<'_>| {
            secret.name == shard.connection()
                || spec.all_roles().any(|role| secret.name == shard.role_connection(&role.name))
        };
        let default =
            names::Shard { cluster, database: name, table_group: TABLE_GROUP, shard: ALL_KEYS, version: 1 };
        let is_of_unit = |unit: &Unit| unit.database == *name && is_of(unit.names(cluster));
        if is_of(default) || units(cx.new.spec()).iter().any(|source| is_of_unit(&source.unit)) {
            let path = path.field("spec.passwordSecretRef.name");
            report.error(&path, Reason::Invalid, &secret.name, own_secret(&secret.name));
        }
    });
}

fn secrets_of_roles(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let mut roles = cx.new.databases.iter().flat_map(|database| database.template.spec.all_roles());
    if roles.all(|role| role.password_secret_ref.is_none()) {
        return;
    }
    let mut own = HashSet::new();
    each_object(cx.new.cluster, &mut |_, kind, name| {
        if kind == "Secret" {
            own.insert(name.to_owned());
        }
    });
    cx.new.each_database(|path, database| {
        Contents::of(database.template).each_role(&path.field("spec"), |path, role, _| {
            if let Some(secret) =
                role.password_secret_ref.as_ref().filter(|secret| own.contains(&secret.name))
            {
                let path = path.field("passwordSecretRef.name");
                report.error(&path, Reason::Invalid, &secret.name, own_secret(&secret.name));
            }
        });
    });
}

rule!(
    /// A role that is removed from the spec is locked, and not dropped.
    L03 = cluster: locked_roles
);

fn locked_roles(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let Some(old) = cx.old.as_ref().filter(|_| manages_databases(&cx.new)) else { return };
    cx.new.each_kept_database(old, |path, database, before| {
        let spec = &database.template.spec;
        let is_known =
            cx.new.knows(&path.field("spec.roles")) && cx.new.knows(&path.field("spec.furtherDatabases"));
        let is_removed = |role: &&DatabaseRole| spec.all_roles().all(|kept| kept.name != role.name);
        let removed: Vec<&DatabaseRole> = before.template.spec.all_roles().filter(is_removed).collect();
        let Some((first, others)) = removed.split_first().filter(|_| is_known) else {
            return;
        };
        report.warn(format!(
            "{}: role {}{} can no longer log in; sessions are closed, and nothing is dropped",
            quote(&database.template.name),
            quote(&first.name),
            and_more(others.len())
        ));
    });
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use crate::engine::testing::{create, decode_child, update};
    use crate::testing::{Edit, FULL, SHORT, edit, edited};

    fn roles(names: &[&str]) -> Vec<Edit> {
        let role = |name: &&str| json!({"name": name, "access": "readWrite"});
        vec![edit(SHORT, "/spec/roles", names.iter().map(role).collect())]
    }

    #[test]
    fn role_names_are_checked() {
        let wrong: &[&str] = &["Invalid spec.databases.templates[0].spec.roles[0].name"];
        let mut table = vec![(roles(&["app", "app_2", "app-2", "user", "pgbouncer", "monitor"]), &[][..])];
        let reserved = ["postgres", "public", "none", "pg_app", "multigres_owner", "multigres_monitor"];
        for name in ["App", "app.2", "app-", "_app", "app_", ""].into_iter().chain(reserved) {
            table.push((roles(&[name]), wrong));
        }
        table
            .push((roles(&["app", "postgres"]), &["Invalid spec.databases.templates[0].spec.roles[1].name"]));
        create("L01", &table);
    }

    #[test]
    fn role_names_of_a_standalone_shard_are_checked() {
        use multigres_crds::kind::ChildKind::MultiShard;

        use crate::judge::{self, Context};
        use crate::testing::reviews::{children, cluster};

        let errors = |name: &str| {
            let roles = json!([{"name": name, "access": "owner"}]);
            let shard = children(MultiShard, &cluster()).remove(0);
            let shard = edited(shard, &[edit("/spec/databaseRecord", "/roles", roles)]);
            let shard = decode_child::<multigres_crds::v1alpha1::MultiShard>(&shard);
            let report = judge::object(&shard, None, &Context::OFFLINE);
            report.errors.into_iter().map(|cause| cause.field).collect::<Vec<_>>()
        };
        assert!(errors("app").is_empty());
        assert_eq!(errors("postgres"), ["spec.databaseRecord.roles[0].name"]);
    }

    #[test]
    fn role_passwords_must_not_use_secrets_of_the_operator() {
        let role = |secret: &str| -> Vec<Edit> {
            let reference = json!({"name": secret, "key": "password"});
            let role = json!({"name": "app", "access": "owner", "passwordSecretRef": reference});
            vec![edit(SHORT, "/spec/roles", json!([role]))]
        };
        let wrong: &[&str] = &["Invalid spec.databases.templates[0].spec.roles[0].passwordSecretRef.name"];
        create(
            "L02",
            &[
                (vec![], &[]),
                (role("app"), &[]),
                (role("c-short-app-connection"), wrong),
                (role("c-short-connection"), wrong),
                (role("c-full-password"), wrong),
            ],
        );
    }

    #[test]
    fn the_superuser_must_not_use_a_connection_secret() {
        let superuser = |secret: &str| {
            let mut edits = roles(&["app"]);
            edits.push(edit(SHORT, "/spec/passwordSecretRef", json!({"name": secret, "key": "password"})));
            edits
        };
        let wrong: &[&str] = &["Invalid spec.databases.templates[0].spec.passwordSecretRef.name"];
        create(
            "L02",
            &[
                (superuser("c-short-password"), &[]),
                (superuser("c-full-password"), &[]),
                (superuser("c-short-connection"), wrong),
                (superuser("c-short-app-connection"), wrong),
            ],
        );
    }

    #[test]
    fn no_password_comes_from_the_connection_secret_of_a_shard() {
        let sharded = |pointer: &str, secret: &str| {
            vec![
                edit("/spec/databases", "/defaultDatabase", json!("short")),
                edit(FULL, "/spec/tableGroups/0/partitioning/shards", json!(2)),
                edit(FULL, "/spec/roles", json!([{"name": "app", "access": "owner"}])),
                edit(FULL, pointer, json!({"name": secret, "key": "password"})),
            ]
        };
        let shard = multigres_crds::names::Shard {
            cluster: "c",
            database: "full",
            table_group: "default",
            shard: "80-inf",
            version: 1,
        };
        for (pointer, field) in [
            ("/spec/passwordSecretRef", "passwordSecretRef"),
            ("/spec/roles/0/passwordSecretRef", "roles[0].passwordSecretRef"),
        ] {
            let wrong = format!("Invalid spec.databases.templates[1].spec.{field}.name");
            create(
                "L02",
                &[
                    (sharded(pointer, "own-connection"), &[]),
                    (sharded(pointer, &shard.connection()), &[&wrong]),
                    (sharded(pointer, &shard.role_connection("app")), &[&wrong]),
                ],
            );
        }
    }

    #[test]
    fn removing_a_role_causes_a_warning() {
        let none = || vec![edit(SHORT, "/spec/roles", Value::Null)];
        let unmanaged = vec![edit("/spec/databases", "/managed", json!(false))];
        update(
            "L03",
            &[
                (
                    roles(&["app"]),
                    none(),
                    &[
                        "\"short\": role \"app\" can no longer log in; sessions are closed, and nothing is dropped",
                    ],
                ),
                (
                    roles(&["a", "b", "c"]),
                    roles(&["b"]),
                    &[
                        "\"short\": role \"a\" and 1 more can no longer log in; sessions are closed, and nothing is dropped",
                    ],
                ),
                (roles(&["a", "b"]), roles(&["b", "a", "c"]), &[]),
                (roles(&["a"]), [none(), unmanaged].concat(), &[]),
                (roles(&["a"]), vec![edit(SHORT, "/name", json!("other"))], &[]),
                (roles(&["a"]), vec![edit("", FULL, Value::Null)], &[]),
            ],
        );
    }
}
