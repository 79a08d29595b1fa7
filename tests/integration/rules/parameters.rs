//! Cases of PostgreSQL parameters.

use super::*;

/// Sets the parameters of the first database.
pub fn set(cluster: &mut Value, parameters: &Value) {
    database(cluster, 0)["spec"]["postgresql"] = json!({"parameters": parameters});
}

pub const CASES: &[Case] = &[
    ("P01", |c| set(c, &json!({"work_mem": "16MB", "pg_stat_statements.max": "5000"})), &[]),
    (
        "P01",
        |c| set(c, &json!({"work_men": "16MB"})),
        &[(
            "NotSupported",
            "spec.databases.templates[0].spec.postgresql.parameters[work_men]",
            "PostgreSQL 17 has no parameter \"work_men\" to set; did you mean \"work_mem\"?",
        )],
    ),
    // Only the first database has PostgreSQL 15.
    (
        "P01",
        |c| {
            let old = json!({"parameters": {"old_snapshot_threshold": "1h"}});
            database(c, 0)["spec"]["images"] = json!({"postgres": "postgres:15.3"});
            database(c, 0)["spec"]["postgresql"] = old.clone();
            database(c, 1)["spec"]["postgresql"] = old;
        },
        &[(
            "NotSupported",
            "spec.databases.templates[1].spec.postgresql.parameters[old_snapshot_threshold]",
            "PostgreSQL 17 has no parameter \"old_snapshot_threshold\" to set; remove it",
        )],
    ),
    ("P02", |c| set(c, &json!({"work_mem": "1.5GB", "jit": "OFF", "checkpoint_timeout": "900"})), &[]),
    (
        "P02",
        |c| {
            let parameters =
                json!({"checkpoint_timeout": "2d", "max_connections": "many", "work_mem": "16M"});
            c["spec"]["databases"]["postgresql"] = json!({"parameters": parameters});
        },
        &[
            (
                "Invalid",
                "spec.databases.postgresql.parameters[checkpoint_timeout]",
                "\"2d\" is too high; use at most 86400s",
            ),
            (
                "Invalid",
                "spec.databases.postgresql.parameters[max_connections]",
                "\"many\" is not a whole number",
            ),
            (
                "Invalid",
                "spec.databases.postgresql.parameters[work_mem]",
                "\"16M\" is not an amount of memory; use for example \"16MB\"",
            ),
        ],
    ),
    ("P03", |c| set(c, &json!({"hot_standby_feedback": "on"})), &[]),
    (
        "P03",
        |c| set(c, &json!({"synchronous_commit": "off"})),
        &[(
            "Forbidden",
            "spec.databases.templates[0].spec.postgresql.parameters[synchronous_commit]",
            "is set by multipooler; remove it",
        )],
    ),
    (
        "P05",
        |c| {
            set(c, &json!({"shared_buffers": "1GB"}));
            entries(c)[0]["primary"]["postgres"] = json!({"resources": {"limits": {"memory": "4Gi"}}});
        },
        &[],
    ),
    (
        "P05",
        |c| {
            set(c, &json!({"shared_buffers": "8GB"}));
            entries(c)[0]["primary"]["postgres"] = json!({"resources": {"limits": {"memory": "4Gi"}}});
        },
        &[(
            "Invalid",
            "spec.databases.templates[0].spec.postgresql.parameters[shared_buffers]",
            "8192MB are more than the memory limit \"4Gi\" of PostgreSQL",
        )],
    ),
    ("P08", |c| set(c, &json!({"statement_timeout": "1min"})), &[]),
    (
        "P08",
        |c| set(c, &json!({"idle_session_timeout": "1h"})),
        &[(
            "Invalid",
            "spec.databases.templates[0].spec.postgresql.parameters[idle_session_timeout]",
            "it would end the connections or statements of poolers and backups; use 0",
        )],
    ),
    ("P07", |c| set(c, &json!({"shared_preload_libraries": "pg_stat_statements"})), &[]),
    (
        "P07",
        |c| set(c, &json!({"shared_preload_libraries": "pg_stat_statements, timescaledb"})),
        &[(
            "Invalid",
            "spec.databases.templates[0].spec.postgresql.parameters[shared_preload_libraries]",
            "has no library \"timescaledb\"; use an image that has it, or remove it",
        )],
    ),
];
