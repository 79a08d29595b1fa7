//! The agent beside real servers.

use crate::common::play;
use crate::common::postgres::Server;

fn check(versions: &[&'static str], scene: &str, expected: &str) {
    for server in versions.iter().copied().map(Server::new) {
        assert_eq!(play(&server, &format!("instance/postgresql/{scene}.sh")), expected, "{}", server.version);
    }
}

#[test]
fn the_cheap_check_answers_like_pg_isready() {
    check(&["17"], "readiness", "scram-sha-256 0 0\nreject 0 0\nhanging 2 2\nstopping 1 1\nstopped 2 2\n");
}

#[test]
fn a_rewind_gets_its_wal_from_the_archive_whatever_the_data_has_stored() {
    check(&["15", "18"], "rewind", "servers diverged\nDone\ndata/rewound/notice\nkept|t\nt\n");
}

#[test]
fn a_server_takes_a_whole_configuration_or_none_and_a_former_primary_knows_its_slots() {
    let expected = r#"the ConfigMap changes: 5MB|a/first 1
loaded: 7MB|a/second refused
restarted: 7MB|a/second refused
loaded: 4MB|a/removed 1
rejected work_mem: 4MB|a/removed 1
rejected no_such: 4MB|a/removed 1
rejected nowhere: 4MB|a/removed 1
rejected: 4MB|a/removed 1
it needs a restart: 4MB|a/removed 1
"a/removed"
a slot
it waits for a standby: 4MB|a/removed refused
primary: ["cdc"] []
a slot
it follows no primary: 4MB|a/removed 1
standby: ["cdc"]
"#;
    check(&["15", "18"], "reload", expected);
}

#[test]
fn no_stored_value_stops_a_start_or_reaches_other_data() {
    let expected = "shared_buffers
read at a start: app.key work_mem
ssl = on: none
0
max_wal_size = '2MB': none
0
prepared kept: none
a copy: none
2
rewound: none
";
    check(&["15", "18"], "stored", expected);
}

#[test]
fn a_consumer_gets_each_commit_that_a_failover_keeps_and_no_other() {
    let expected = r#"copies: ["cdc"] ["cdc"]
committed: 1
without the chosen standby: 2
without a copy: waits
the slot of a standby in an election: []
before the new rule: waits
after the failover: 4
after dropped slots: 5 6
turned off: []
"#;
    check(&["17", "18"], "slots", expected);
}

#[test]
fn no_client_meets_indexes_with_another_order_of_text() {
    let expected = r#"in use: "icu:de" "libc"
same: 0
libc: 76 it sorts text by version N of libc, but the indexes have N
icu:de: 76 it sorts text by version N of icu:de, but the indexes have N
accepted: closed
rebuilt: by_default by_expression by_icu
open: 1
a duplicate: in database "postgres": index public.by_default: could not create unique index "by_default"
beside clients: 1 unknown 0
"#;
    check(&["17", "18"], "collations", expected);
}

#[test]
fn a_primary_refuses_a_tablespace_and_a_failed_start_has_its_reason() {
    let expected = r#"could not create symbolic link "pg_tblspc/N": Permission denied
{"Message":{"text":"could not access file \"absent\": No such file or directory","hint":null,"lasts":true}}
"Unknown"
a stop is no failure
"#;
    check(&["15", "18"], "ends", expected);
}

#[test]
fn no_statement_brings_a_password_into_the_log_of_postgresql() {
    for server in ["15", "18"].into_iter().map(Server::new) {
        let log = play(&server, "instance/postgresql/log.sh");
        let leaks: Vec<&str> = log.lines().filter(|line| line.contains("hunter2")).collect();
        assert!(leaks.is_empty(), "{}: {leaks:#?}", server.version);
        for kept in [
            "ERROR:  role \"one\" already exists\n",
            "it's postgres@postgres STATEMENT:  create role one login password [hidden]\n",
            "ERROR:  syntax error at or near [hidden]\n",
            "STATEMENT:  select 'plain' from absent;\n",
            "ERROR:  syntax error at or near \"selec\"",
            "ERROR:  password authentication failed for user \"app\"\n",
            "ERROR:  long\n",
            "select the_end",
        ] {
            assert!(log.contains(kept), "{}: {kept:?} is not in {log}", server.version);
        }
    }
}
