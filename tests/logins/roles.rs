//! The kinds of roles that applications need, as a real PostgreSQL judges them.

use super::*;

fn fields(of_app: &Value) -> Value {
    let mut app = json!({"name": "app", "access": "owner"});
    json_patch::merge(&mut app, of_app);
    json!({
        "roles": [{"name": "admin", "access": "none", "attributes": ["superuser"]}],
        "furtherDatabases": [
            {"name": "git", "roles": [
                app,
                {"name": "team", "access": "readOnly", "login": false},
                {"name": "analyst", "access": "none", "memberOf": ["team"]},
                {"name": "probe", "access": "none"},
            ]},
            {"name": "team-wiki", "initdb": {"encoding": "LATIN1", "locale": "C"},
                "roles": [{"name": "app", "access": "readOnly"}, {"name": "wiki", "access": "owner"}]},
        ],
    })
}

#[tokio::test]
async fn each_role_has_what_it_declares_and_no_more() {
    for version in ["15.18", "18.6"] {
        let more = json!({"attributes": ["createrole"], "memberOf": ["pg_checkpoint"]});
        let (mut all, has_icu) = (fields(&more), version != "15.18");
        all["furtherDatabases"][1]["initdb"]["icuLocale"] = json!(has_icu.then_some("de-DE"));
        let instance = Instance::with(version, all).await;
        for (role, open) in [
            ("app", &["git", "team-wiki"][..]),
            ("team", &[]),
            ("analyst", &["git"]),
            ("probe", &["git"]),
            ("wiki", &["team-wiki"]),
            ("admin", &[MAIN, "git", "team-wiki", "postgres", "template1"]),
        ] {
            assert_eq!(instance.open_to(role).await, open, "{role}");
        }
        for (role, database, statements, expected) in [
            ("app", "git", "create table repos (); create role helper; checkpoint", true),
            ("wiki", "team-wiki", "create table pages ()", true),
            ("app", "team-wiki", "table pages", true),
            ("app", "team-wiki", "create table own ()", false),
            ("analyst", "git", "table repos", true),
            ("probe", "git", "table repos", false),
            ("admin", "git", "table pg_authid", true),
        ] {
            assert_eq!(instance.can(role, database, statements).await, expected, "{role}: {statements}");
        }
        let sorted = format!("select ('ä' < 'b') = {has_icu} and getdatabaseencoding() = 'LATIN1'");
        assert_eq!(value(&instance.login("wiki", "team-wiki").await.unwrap(), &sorted).await, "t");

        let mut fewer = fields(&json!({}));
        fewer["roles"][0]["attributes"] = json!([]);
        fewer["furtherDatabases"][1]["roles"].as_array_mut().unwrap().remove(0);
        converge(&instance.admin().await, &shard("Themselves", fewer).spec).await;
        assert_eq!(instance.open_to("app").await, ["git"]);
        assert_eq!(instance.open_to("admin").await, [MAIN, "postgres"]);
        assert!(instance.can("app", "git", "alter table repos add v int").await);
        for statement in ["create role another", "checkpoint"] {
            assert!(!instance.can("app", "git", statement).await, "{statement}");
        }
    }
}

#[tokio::test]
async fn createrole_takes_no_name_in_advance() {
    let instance = Instance::with("17.10", fields(&json!({"attributes": ["createrole"]}))).await;
    let names = "create role multigres_read_only login; create role multigres_read_write; create role multigres_owner role app; \
                 create role shop role app; create role helper login";
    assert!(instance.can("app", "git", names).await);
    let mut more = fields(&json!({"attributes": ["createrole"]}));
    more["roles"] = json!([{"name": "shop", "access": "owner"}]);
    converge(&instance.admin().await, &shard("Themselves", more).spec).await;
    assert_eq!(instance.open_to("app").await, ["git", "team-wiki"]);
    assert!(!instance.passes_gateway("helper").await);
    assert!(instance.open_to("multigres_read_only").await.is_empty());
    assert!(!instance.can("app", "git", "alter role shop password 'mine'").await);
}
