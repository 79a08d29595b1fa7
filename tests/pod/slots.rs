//! Runs the script with which slots follow the primary, with real PostgreSQL.

use crate::postgres::Server;

const EXPECTED: &str = r#"copies: ["cdc"] ["cdc"]
committed: 1
without the chosen standby: 2
without a copy: waits
the slot of a standby in an election: []
before the new rule: waits
after the failover: 4
after dropped slots: 5 6
turned off: []
"#;

#[test]
fn a_consumer_gets_each_commit_that_a_failover_keeps_and_no_other() {
    for server in ["17", "18"].into_iter().filter_map(Server::new) {
        assert_eq!(super::play(&server, "slots"), EXPECTED, "{}", server.version);
    }
}
