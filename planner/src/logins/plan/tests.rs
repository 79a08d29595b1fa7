use multigres_crds::v1alpha1::{DatabaseRole, RoleAccess};

use super::*;
use crate::logins::declared::{MONITOR, STATISTICS};
use crate::logins::groups::group;

fn role(name: &str, access: RoleAccess) -> DatabaseRole {
    DatabaseRole { name: name.to_owned(), access, ..DatabaseRole::default() }
}

/// A role of one database, whose owners act as their group.
fn declared<'a>(role: &'a DatabaseRole, database: Option<&'a str>, password: Option<&str>) -> Declared<'a> {
    Declared {
        name: &role.name,
        password: password.map(str::to_owned),
        places: vec![(database, group(role.access))],
        attributes: &role.attributes,
        member_of: &[],
        connection_limit: role.connection_limit,
        can_log_in: true,
        is_itself: false,
    }
}

fn membership(group: &str) -> Membership {
    Membership { group: group.to_owned(), grantor: None }
}

/// A managed role that matches its spec, with the password `secret`.
fn found(name: &str, group: &str) -> FoundRole {
    FoundRole {
        name: name.to_owned(),
        login: true,
        limit: -1,
        verifier: Some(scram_sha_256(b"secret")),
        comment: Some(MANAGED.to_owned()),
        memberships: vec![membership(group)],
        ..FoundRole::default()
    }
}

/// The roles, and the groups.
fn with_groups(roles: &[FoundRole]) -> Vec<FoundRole> {
    let groups = GROUPS.map(|name| FoundRole { name: name.to_owned(), ..FoundRole::default() });
    roles.iter().cloned().chain(groups).collect()
}

/// The plan for one role, with verifiers left out.
fn planned(role: &DatabaseRole, password: Option<&str>, found: &[FoundRole]) -> RolePlan {
    without_verifiers(plan(&[declared(role, None, password)], found))
}

fn without_verifiers(mut plan: RolePlan) -> RolePlan {
    for statement in &mut plan.statements {
        if let Some(start) = statement.find("'SCRAM-SHA-256$") {
            statement.truncate(start);
        }
    }
    plan
}

#[test]
fn a_new_role_is_created_with_all_its_settings() {
    let app = DatabaseRole { connection_limit: Some(5), ..role("app", RoleAccess::Owner) };
    let plan = planned(&app, Some("secret"), &[]);
    assert_eq!(plan.statements[0], backlog::access());
    let expected = [
        "create role \"app\"",
        "comment on role \"app\" is 'managed by multigres-operator'",
        "alter role \"app\" login connection limit 5",
        "alter role \"app\" password ",
        "grant multigres_owner to \"app\"",
        "alter role \"app\" set role to multigres_owner",
    ];
    assert_eq!(plan.statements[1..], expected);
    assert_eq!(plan.changes, ["created role \"app\""]);
}

#[test]
fn only_differing_settings_are_changed() {
    use RoleAccess::ReadWrite;
    let app = |edit: fn(&mut FoundRole)| {
        let mut app = found("app", "multigres_read_write");
        edit(&mut app);
        with_groups(&[app])
    };
    for (access, password, found, expected) in [
        (ReadWrite, Some("secret"), app(|_| {}), &[][..]),
        (ReadWrite, Some("other"), app(|_| {}), &["alter role \"app\" password "]),
        (ReadWrite, None, app(|app| app.login = false), &[]),
        (ReadWrite, None, with_groups(&[]), &[]),
        (
            ReadWrite,
            Some("secret"),
            app(|app| app.login = false),
            &["alter role \"app\" login connection limit -1"],
        ),
        // A superuser has granted this since.
        (ReadWrite, Some("secret"), app(|app| app.memberships.push(membership("team"))), &[]),
    ] {
        let plan = planned(&role("app", access), password, &found);
        assert_eq!(plan.statements, expected, "{access:?} {password:?} {found:?}");
        assert_eq!(plan.changes.is_empty(), expected.is_empty());
        assert_eq!(plan.request("further"), [expected, &["further"]].concat().join(";\n"));
    }
}

#[test]
fn a_role_with_another_access_loses_its_rights_and_sessions() {
    let owned = backlog::hand_over(None, &["app"], OWNER);
    let accesses = [RoleAccess::Owner, RoleAccess::ReadWrite, RoleAccess::ReadOnly];
    for (before, after) in accesses.into_iter().flat_map(|before| accesses.map(|after| (before, after))) {
        let plan = planned(&role("app", after), Some("secret"), &with_groups(&[found("app", group(before))]));
        if before == after {
            assert_eq!(plan, RolePlan::default());
            continue;
        }
        // The Secret of a leaked password may have been deleted.
        assert_eq!(planned(&role("app", after), None, &with_groups(&[found("app", group(before))])), plan);
        let request = plan.request("further");
        let (transaction, afterwards) = request.split_once("further;\ncommit;\n").unwrap();
        assert_eq!(afterwards, end_sessions("app"));
        assert!(
            transaction.contains(&format!("revoke \"{}\" from \"app\" cascade", group(before))),
            "{request}"
        );
        assert!(transaction.contains(&format!("grant {} to \"app\"", group(after))), "{request}");
        assert_eq!(transaction.contains(&owned), [before, after].contains(&RoleAccess::Owner), "{request}");
        assert_eq!(transaction.contains("set role to none"), after != RoleAccess::Owner, "{request}");
    }
}

#[test]
fn a_role_that_is_taken_over_loses_its_attributes_and_groups() {
    let mut app = FoundRole { comment: None, ..found("app", "multigres_read_only") };
    app.memberships.push(Membership { group: "a\"team".to_owned(), grantor: Some("Boss".to_owned()) });
    let plan = planned(&role("app", RoleAccess::ReadOnly), Some("secret"), &with_groups(&[app]));
    let expected = [
        "comment on role \"app\" is 'managed by multigres-operator'",
        "alter role \"app\" nocreatedb nocreaterole noreplication nobypassrls inherit",
        "revoke \"multigres_read_only\" from \"app\" cascade",
        "revoke \"a\"\"team\" from \"app\" granted by \"Boss\" cascade",
        "grant multigres_read_only to \"app\"",
        "alter role \"app\" set role to none",
    ];
    assert_eq!(plan.statements, expected);
    assert_eq!(plan.afterwards, [end_sessions("app")]);
}

/// For the exporter, the groups of applications are not created, because they change the owner of the database.
#[test]
fn the_exporter_can_only_read_statistics() {
    let planned = |found: &[FoundRole]| {
        without_verifiers(plan(&[Declared::of_exporter(Some("secret".to_owned()))], found)).statements
    };
    let created = [
        "create role \"multigres_monitor\"",
        "comment on role \"multigres_monitor\" is 'managed by multigres-operator'",
        "alter role \"multigres_monitor\" login connection limit -1",
        "alter role \"multigres_monitor\" password ",
        "grant pg_monitor to \"multigres_monitor\"",
        "alter role \"multigres_monitor\" set role to none",
    ];
    assert_eq!(planned(&[]), created);
    let monitor = found(MONITOR, STATISTICS);
    assert!(planned(std::slice::from_ref(&monitor)).is_empty());
    // Restored data has the password of its source.
    let restored = FoundRole { verifier: Some(scram_sha_256(b"former")), ..monitor.clone() };
    assert_eq!(planned(&[restored]), ["alter role \"multigres_monitor\" password "]);
    // The exporter was disabled.
    assert_eq!(plan(&[], &[monitor]).statements, ["alter role \"multigres_monitor\" nologin"]);
}

#[test]
fn a_removed_role_is_locked_and_not_dropped() {
    let old = || found("old", "multigres_owner");
    let locked = FoundRole { login: false, ..old() };
    let foreign = FoundRole { comment: None, ..old() };
    for (found, expected) in [
        (old(), &["alter role \"old\" nologin"][..]),
        (
            FoundRole { sessions: 2, ..locked.clone() },
            &[
                "select pg_catalog.count(pg_catalog.pg_terminate_backend(pid)) from pg_catalog.pg_stat_activity \
                 where usename operator(pg_catalog.=) 'old'",
            ],
        ),
        (locked, &[]),
        (foreign, &[]),
    ] {
        assert_eq!(plan(&[], &with_groups(&[found])).statements, expected);
    }
    assert_eq!(plan(&[], &[old()]).afterwards, [end_sessions("old")]);
    // While its password is not known, a role keeps its settings.
    let app = role("app", RoleAccess::Owner);
    assert_eq!(planned(&app, None, &with_groups(&[found("app", "multigres_owner")])), RolePlan::default());
}

#[test]
fn a_superuser_is_never_changed() {
    let superuser = FoundRole { superuser: true, comment: None, ..found("admin", "") };
    let plan = planned(&role("admin", RoleAccess::ReadOnly), Some("secret"), &with_groups(&[superuser]));
    assert_eq!(plan, RolePlan { refused: vec!["admin".to_owned()], ..RolePlan::default() });
}

#[test]
fn names_and_passwords_are_quoted_in_statements() {
    let statement = set_password("a\"; drop", "p'ass");
    assert!(statement.starts_with("alter role \"a\"\"; drop\" password 'SCRAM-SHA-256$4096:"), "{statement}");
    assert!(!statement.contains("ass'"), "{statement}");
}

#[test]
fn a_role_loses_only_the_attributes_that_the_operator_has_given() {
    let app = FoundRole {
        attributes: vec![RoleAttribute::CreateDb, RoleAttribute::BypassRls],
        comment: Some(format!("{MANAGED}, createdb")),
        ..found("app", "multigres_read_only")
    };
    let (found, mut role) = (with_groups(&[app]), role("app", RoleAccess::ReadOnly));
    let expected =
        ["alter role \"app\" nocreatedb", "comment on role \"app\" is 'managed by multigres-operator'"];
    assert_eq!(planned(&role, Some("secret"), &found).statements, expected);
    role.attributes.push(RoleAttribute::CreateDb);
    assert_eq!(planned(&role, Some("secret"), &found), RolePlan::default());
}

#[test]
fn a_role_is_locked_until_its_further_database_exists() {
    let app = role("app", RoleAccess::Owner);
    let moved = declared(&app, Some("wiki"), Some("secret"));
    let plan = plan(&[moved], &with_groups(&[found("app", OWNER)]));
    assert_eq!(plan.waiting, ["app"]);
    assert_eq!(plan.statements, ["alter role \"app\" nologin"]);
}
