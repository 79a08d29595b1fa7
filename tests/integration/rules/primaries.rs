//! Cases of the place of the primary, and of the time limit of statements.

use super::*;

fn prefer(cluster: &mut Value, cell: &str) {
    database(cluster, 1)["spec"]["primaryPreference"] = json!({"cells": [cell]});
}

pub fn switch(cluster: &mut Value, to: &str) {
    let name = cluster["metadata"]["name"].as_str().unwrap().to_owned();
    let shard = multigres_crds::names::Shard {
        cluster: &name,
        database: "full",
        table_group: "default",
        shard: "0-inf",
        version: 1,
    };
    let [from, to] = ["zone-a-replica", to].map(|pool| shard.pool(pool));
    cluster["spec"]["switchover"] =
        json!({"at": "2026-01-02T03:04:05Z", "from": format!("{from}-1"), "to": format!("{to}-0")});
}

pub const CASES: &[Case] = &[
    ("C35", |c| prefer(c, "zone-a"), &[]),
    (
        "C35",
        |c| prefer(c, "zone-b"),
        &[(
            "Invalid",
            "spec.databases.templates[1].spec.primaryPreference.cells[0]",
            "use for example \"zone-a\"",
        )],
    ),
    ("C36", |c| cell(c)["spec"]["multiGateway"]["statementTimeout"] = json!("1h30m"), &[]),
    (
        "C36",
        |c| cell(c)["spec"]["multiGateway"]["statementTimeout"] = json!("1d"),
        &[("Invalid", "spec.cells.templates[0].spec.multiGateway.statementTimeout", "is not a duration")],
    ),
];
