use serde_json::{Value, from_value, json};

use super::*;

/// The Secrets of the role `app` and of the superuser, in a shard with these changes of its spec.
fn secrets(changes: &Value, password: Option<&str>) -> (Keys, Keys) {
    let cluster = serde_saphyr::from_str(include_str!("../../../../tests/samples/two-cells.yaml")).unwrap();
    let mut shard = json!(multigres_crds::resolve::shards(&cluster).next().unwrap());
    shard["metadata"]["namespace"] = json!("ns");
    let short = json!({"cluster": "c", "database": "orders", "connection": null, "databaseRecord": {"host": "h.ns.svc"}});
    json_patch::merge(&mut shard["spec"], &short);
    json_patch::merge(&mut shard["spec"], changes);
    let shard: MultiShard = from_value(shard).unwrap();
    let record = shard.spec.database_record.as_ref().unwrap();
    let login = |role| Login { shard: &shard, record, role, password, authority: Some("PEM") };
    (login("app").of_role(), login("postgres").of_superuser())
}

#[test]
fn connection_secrets_contain_valid_connection_strings() {
    let (role, superuser) =
        secrets(&json!({"databaseRecord": {"tls": true, "readsPort": null}}), Some(r"p@s:s\w/"));
    for (key, expected) in [
        ("uri", "postgresql://app:p%40s%3As%5Cw%2F@h.ns.svc:5432/orders?sslmode=require"),
        (
            "jdbcUri",
            "jdbc:postgresql://h.ns.svc:5432/orders?user=app&password=p%40s%3As%5Cw%2F&sslmode=require&preferQueryMode=simple",
        ),
        ("pgpass", "h.ns.svc:5432:orders:app:p@s\\:s\\\\w/\n"),
        ("password", r"p@s:s\w/"),
        ("sslmode", "require"),
    ] {
        assert_eq!(role[key], expected, "{key}");
    }
    assert!(!role.contains_key("uri_ro"));
    assert_eq!(
        superuser["uri"],
        "postgresql://postgres:p%40s%3As%5Cw%2F@h.ns.svc:5432/orders?sslmode=require"
    );

    let (role, superuser) = secrets(&json!({"databaseRecord": {"readsPort": 5433}}), None);
    assert_eq!(role["uri"], "postgresql://app@h.ns.svc:5432/orders?sslmode=prefer");
    assert_eq!(role["uri_ro"], "postgresql://app@h.ns.svc:5433/orders?sslmode=prefer");
    assert_eq!(
        role["jdbcUri"],
        "jdbc:postgresql://h.ns.svc:5432/orders?user=app&sslmode=prefer&preferQueryMode=simple"
    );
    assert!(!role.contains_key("password") && !role.contains_key("pgpass"));
    assert_eq!(superuser["uri"], "postgresql://postgres@h.ns.svc:5432/orders?sslmode=prefer");
    assert_eq!(superuser["uri_ro"], "postgresql://postgres@h.ns.svc:5433/orders?sslmode=prefer");
}

#[test]
fn a_direct_secret_leads_to_the_services_and_also_names_the_gateway() {
    let spec = json!({"connection": "Direct", "databaseRecord": {"readsPort": 5433}});
    let (role, superuser) = secrets(&spec, None);
    for (key, expected) in [
        ("host", "c-orders-default-0-inf-primary.ns.svc"),
        ("uri", "postgresql://app@c-orders-default-0-inf-primary.ns.svc:5432/orders"),
        ("uri_ro", "postgresql://app@c-orders-default-0-inf-standbys.ns.svc:5432/orders"),
        ("jdbcUri", "jdbc:postgresql://c-orders-default-0-inf-primary.ns.svc:5432/orders?user=app"),
        ("sslmode", "require"),
        ("ca.crt", "PEM"),
        ("uri_gateway", "postgresql://app@h.ns.svc:5432/orders"),
        ("uri_ro_gateway", "postgresql://app@h.ns.svc:5433/orders"),
        ("jdbcUriGateway", "jdbc:postgresql://h.ns.svc:5432/orders?user=app&preferQueryMode=simple"),
    ] {
        assert_eq!(role[key], expected, "{key}");
    }
    assert!(role["uri_direct"].ends_with("/orders?target_session_attrs=primary"), "{role:?}");
    assert_eq!((&superuser["host"], &superuser["ca.crt"]), (&role["host"], &role["ca.crt"]));
}

#[test]
fn a_stored_secret_keeps_its_values_beside_a_direct_role() {
    let of = |roles: Value| {
        let spec = json!({"directAccess": {}, "databaseRecord": {"roles": roles}});
        secrets(&spec, Some("secret"))
    };
    let stored = of(json!([]));
    assert!(stored.0["uri_direct"].ends_with("/orders?sslmode=prefer&target_session_attrs=read-write"));
    assert!(stored.0["jdbcUriDirect"].ends_with("=secret&sslmode=prefer&targetServerType=primary"));
    assert_eq!(of(json!([{"name": "other", "access": "owner", "connection": "Direct"}])), stored);
}

#[test]
fn the_secret_of_a_further_database_names_neither_a_gateway_nor_the_main_database() {
    let further = json!([{"name": "my-wiki", "roles": [{"name": "app", "access": "owner"}]}]);
    let (role, _) = secrets(&json!({"primaryService": {}, "furtherDatabases": further}), Some("word"));
    assert_eq!(role["uri"], "postgresql://app:word@c-orders-default-0-inf-primary.ns.svc:5432/my-wiki");
    for (key, value) in role {
        assert!(
            !value.contains("h.ns.svc") && !value.replace("c-orders-", "").contains("orders"),
            "{key}: {value}"
        );
    }
}

#[test]
fn each_secret_has_only_its_own_metadata() {
    use crate::build::secrets::{connection, role_connection};

    let cluster =
        serde_saphyr::from_str(include_str!("../../../../tests/samples/further-databases.yaml")).unwrap();
    let shard = multigres_crds::resolve::shards(&cluster).next().unwrap();
    let record = shard.spec.database_record.as_ref().unwrap();
    for (secret, team) in [
        (connection(&shard, record, None, None), json!("admins")),
        (role_connection(&shard, record, "wiki", None, None), json!("writers")),
        (role_connection(&shard, record, "git", None, None), Value::Null),
    ] {
        let metadata = &secret.body["metadata"];
        assert_eq!(
            [&metadata["labels"]["team"], &metadata["annotations"]["example.com/copy-to"]],
            [&team; 2]
        );
        assert_eq!(metadata["labels"]["multigres.com/cluster"], "apps");
    }
}

#[test]
fn secrets_lead_to_the_gateway_until_the_instances_take_direct_clients() {
    let (role, superuser) =
        secrets(&json!({"connection": "Direct", "databaseRecord": {"awaitsDirect": true}}), None);
    assert_eq!([&role["host"], &superuser["host"], &role["sslmode"]], ["h.ns.svc", "h.ns.svc", "prefer"]);
    assert!(!role["uri_direct"].contains("sslmode"), "{role:?}");
}
