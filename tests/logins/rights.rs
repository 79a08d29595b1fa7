//! The rights that new objects get.

use super::*;

#[tokio::test]
async fn a_replaced_view_stays_closed_however_old_it_is() {
    let roles = json!([{"name": "app", "access": "owner"}, {"name": "analyst", "access": "readOnly"}]);
    for version in ["15.18", "18.6"] {
        let instance = Instance::with(version, json!({"roles": roles})).await;
        let close = "create view salaries as select 1; revoke all on salaries from multigres_read_only";
        assert!(instance.can("app", MAIN, close).await);
        instance.run("postgres", "vacuumdb --all --freeze").unwrap();

        // Over half of all transaction ids pass. The next one begins a file of pg_xact.
        let Instance { running, server, port, shard } = instance;
        drop(running);
        let next = 2049_u32 << 20;
        fs::write(server.file("pg_xact/0801"), [0; 8192]).unwrap();
        let ids = [format!("--next-transaction-id={next}"), format!("--oldest-transaction-id={next}")];
        let reset = server.command("pg_resetwal").args(ids).arg(server.file("")).output().unwrap();
        assert!(reset.status.success(), "{reset:?}");
        let running = server.start(&(listening(port) + "autovacuum = off")).await.unwrap().0;
        let instance = Instance { running, server, port, shard };

        for (statements, view, is_open) in [
            ("create or replace view salaries as select 2", "salaries", false),
            ("alter view salaries rename to pay; create or replace view pay as select 3", "pay", false),
            ("create or replace view news as select 1", "news", true),
            ("begin; savepoint s; create view later as select 1; commit", "later", true),
        ] {
            assert!(instance.can("app", MAIN, statements).await, "{statements}");
            assert_eq!(
                instance.can("analyst", MAIN, &format!("table {view}")).await,
                is_open,
                "{statements}"
            );
        }
    }
}
