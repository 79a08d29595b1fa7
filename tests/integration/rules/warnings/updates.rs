//! Cases of warnings about updates.

use super::*;

/// Warnings about updates of the valid cluster, which is paused and has no children.
pub const CHANGED: &[Warned] = &[
    (
        "W12",
        |c| database(c, 0)["name"] = json!("renamed"),
        "data is not moved: database \"short\" is removed and \"renamed\" is created empty",
        |c| {
            c["spec"]["databases"]["templates"].as_array_mut().unwrap().remove(0);
        },
    ),
    (
        "W52",
        |c| c["spec"]["databases"]["templates"].as_array_mut().unwrap().reverse(),
        "would create another cluster than this one; add databases.defaultDatabase: \"short\"",
        |c| c["spec"]["deletionProtection"] = json!(true),
    ),
    (
        "W19",
        |c| c["spec"]["forceRolloutAt"] = json!("2026-01-02T03:04:05Z"),
        "forceRolloutAt: for 1 h, outdated pods are replaced one at a time in shards without a primary for 5 min",
        |c| c["spec"]["deletionProtection"] = json!(true),
    ),
    (
        "W16",
        |c| c["spec"]["paused"] = json!(false),
        "unpausing creates 10 objects, such as MultiAdmin \"sound-admin\"",
        |c| c["spec"]["deletionProtection"] = json!(true),
    ),
    (
        "U11",
        |c| stored_at(c, "https://s3.example.com"),
        "keep the former location and its keys until BackedUp is True again",
        |c| c["spec"]["deletionProtection"] = json!(true),
    ),
    (
        "B04",
        |c| c["spec"]["backup"] = json!({"retention": {"full": 1}}),
        "\"short\": 1 of 2 full backups will be deleted; restores reach back to 2 Jan, not 1 Jan",
        |c| c["spec"]["backup"] = json!({"retention": {"full": 2}}),
    ),
    (
        "L03",
        |c| without(&mut database(c, 0)["spec"], "roles"),
        "\"short\": role \"app\" can no longer log in; sessions are closed, and nothing is dropped",
        |c| push(&mut database(c, 0)["spec"]["roles"], json!({"name": "reports", "access": "readOnly"})),
    ),
    (
        "W38",
        |c| *images(c) = json!({"postgres": "postgres:17.7-bookworm"}),
        "may sort text differently; the rollout then needs acceptCollationChange: true",
        |c| *images(c) = json!({"postgres": "postgres:17.7-trixie"}),
    ),
    (
        "W51",
        |c| entries(c)[0]["primary"]["placement"] = json!({"zone": "eu-west-1a"}),
        "\"short\": a pod stays Pending if its volume is outside the new placement",
        |c| entries(c)[0]["primary"]["placement"] = json!({"nodeSelector": {"kubernetes.io/os": "linux"}}),
    ),
];
