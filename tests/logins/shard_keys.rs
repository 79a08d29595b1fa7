//! The guards of a shard's keys.

use super::*;

/// The examples in Multigres' description of its hash, with their first byte.
const EXAMPLES: [(&str, u8); 11] = [
    ("42::int8", 0x66),
    ("42::int4", 0x66),
    ("42::int2", 0x66),
    ("1", 0x52),
    ("4294967296", 0x52),
    ("-1", 0xba),
    ("4294967295", 0xba),
    ("'ab'", 0x08),
    ("'ab'::varchar", 0x08),
    ("'ab  '::char(4)", 0x08),
    ("'ab'::bytea", 0x08),
];

fn with_range(instance: &Instance, range: &str) -> String {
    protection(&MultiShardSpec { shard: range.to_owned(), ..instance.shard.spec.clone() })
}

#[tokio::test]
async fn a_shard_holds_the_keys_that_multigres_would_route_to_it() {
    for version in ["15.18", "18.6"] {
        let roles = json!({"roles": [{"name": "web", "access": "owner"}]});
        let instance = Instance::with(version, roles).await;
        let (admin, web) = (instance.admin().await, instance.login("web", MAIN).await.unwrap());
        assert_eq!(value(&admin, "select to_regnamespace('multigres_shard')").await, "");
        for (key, byte) in EXAMPLES {
            for (range, expected) in [
                (format!("0-{byte:02x}"), "f"),
                (format!("{byte:02x}-{:02x}", byte + 1), "t"),
                (format!("{:02x}-inf", byte + 1), "f"),
            ] {
                value(&admin, &with_range(&instance, &range)).await;
                let answer = value(&web, &format!("select multigres_shard.holds({key})")).await;
                assert_eq!(answer, expected, "{key} in {range}");
            }
        }
        // A UUID has the hash of its bytes, and a text keeps its spaces.
        let differing = "select count(*) filter (where multigres_shard.holds(id) <> multigres_shard.holds(uuid_send(id))), \
            count(*) filter (where multigres_shard.holds(n || ' ') <> multigres_shard.holds(convert_to(n || ' ', 'UTF8'))) \
            from generate_series(1, 100) n, cast(md5(n::text) as uuid) id";
        value(&admin, &with_range(&instance, "80-inf")).await;
        assert_eq!(value(&web, &format!("select it::text from ({differing}) it")).await, "(0,0)");
        assert!(web.batch_execute("select multigres_shard.holds(1.5)").await.is_err());
    }
}

#[tokio::test]
async fn a_stored_shard_gets_the_new_guard_and_keeps_its_first() {
    let instance = Instance::with("17.10", json!({})).await;
    let (admin, protection) = (instance.admin().await, with_range(&instance, "0-80"));
    value(&admin, &protection).await;
    let earlier = "do $$ begin execute (select 'drop function ' || string_agg(oid::regprocedure::text, ', ') from pg_proc \
        where proname = 'holds'); end $$; create table orders (id int check (multigres_shard.owns(id::text)))";
    value(&admin, earlier).await;
    let first = "select concat(xmin, prosrc) from pg_proc where proname = 'owns'";
    let before = value(&admin, first).await;
    value(&admin, &protection).await;
    assert_eq!(value(&admin, first).await, before);
    // The SHA-256 of `-1` begins with 1b, and that of `2` with d4.
    let guards = "select (multigres_shard.owns('-1'), multigres_shard.holds(-1), multigres_shard.owns('2'))";
    assert_eq!(value(&admin, guards).await, "(t,f,f)");
    let writes = format!("{protection}; select pg_current_xact_id_if_assigned() is not null");
    assert_eq!(value(&admin, &writes).await, "f");
    // Its backup is restored into a database with one shard.
    value(&admin, &with_range(&instance, "0-inf")).await;
    assert_eq!(value(&admin, guards).await, "(t,t,t)");
}
