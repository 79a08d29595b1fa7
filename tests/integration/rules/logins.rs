//! Cases of further databases, and of the user's rules for logins.

use super::*;

fn further(cluster: &mut Value, role: &str) {
    database(cluster, 0)["spec"]["furtherDatabases"] =
        json!([{"name": "wiki", "roles": [{"name": role, "access": "owner"}]}]);
}

pub fn reject(cluster: &mut Value, role: &str, types: &[&str]) {
    database(cluster, 0)["spec"]["pgHba"] =
        types.iter().map(|type_| json!({"type": type_, "roles": [role], "method": "reject"})).collect();
}

pub const CASES: &[Case] = &[
    ("L06", |c| further(c, "wiki"), &[]),
    (
        "L06",
        |c| further(c, "app"),
        &[(
            "Duplicate",
            "spec.databases.templates[0].spec.furtherDatabases[0].roles[0].name",
            "on the same instances",
        )],
    ),
    ("L07", |c| reject(c, "app", &["host", "local"]), &[]),
    (
        "L07",
        |c| reject(c, "postgres", &["host"]),
        &[("Invalid", "spec.databases.templates[0].spec.pgHba[0].roles", "is needed by the components")],
    ),
];
