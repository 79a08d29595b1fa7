//! Cases of further databases, and of the user's rules for logins.

use super::*;

fn further(cluster: &mut Value, role: &str) {
    database(cluster, 0)["spec"]["furtherDatabases"] =
        json!([{"name": "wiki", "roles": [{"name": role, "access": "owner"}]}]);
}

fn superuser(cluster: &mut Value) {
    database(cluster, 0)["spec"]["roles"][0]["attributes"] = json!(["superuser"]);
}

pub fn reject(cluster: &mut Value, role: &str, types: &[&str]) {
    database(cluster, 0)["spec"]["pgHba"] =
        types.iter().map(|type_| json!({"type": type_, "roles": [role], "method": "reject"})).collect();
}

pub const CASES: &[Case] = &[
    ("L06", |c| further(c, "wiki"), &[]),
    (
        "L06",
        |c| database(c, 0)["spec"]["furtherDatabases"] = json!([{"name": "postgres"}]),
        &[("Duplicate", "spec.databases.templates[0].spec.furtherDatabases[0].name", "choose another name")],
    ),
    ("L09", |c| further(c, "app"), &[]),
    (
        "L09",
        |c| database(c, 0)["spec"]["roles"][0]["memberOf"] = json!(["pg_monitr"]),
        &[("Invalid", "spec.databases.templates[0].spec.roles[0].memberOf[0]", "pg_monitor")],
    ),
    (
        "L10",
        |c| {
            superuser(c);
            c["metadata"]["annotations"] = json!({"multigres.com/acknowledge": "L10"});
        },
        &[],
    ),
    ("L10", superuser, &[("Forbidden", "spec.databases.templates[0].spec.roles[0].attributes", "add L10")]),
    ("L07", |c| reject(c, "app", &["host", "local"]), &[]),
    (
        "L07",
        |c| reject(c, "postgres", &["host"]),
        &[("Invalid", "spec.databases.templates[0].spec.pgHba[0].roles", "is needed by the components")],
    ),
];
