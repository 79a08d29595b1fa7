//! The same commands with a real server, its WAL and its tools.

use crate::common::play;
use crate::common::postgres::Server;

fn check(scene: &str, expected: &[&str]) {
    let server = Server::new("17.10");
    assert_eq!(play(&server, scene).lines().collect::<Vec<_>>(), expected);
}

#[test]
fn a_rolled_back_volume_replays_the_archive_unless_it_has_other_commits() {
    let expected = [
        "current: starts",
        "rolled back: its volume was rolled back",
        "with other commits: its volume has other commits",
        "allowed to replay: starts",
        "in recovery: t, rows: 1 2",
    ];
    check("start/postgresql/catch_up.sh", &expected);
}

#[test]
fn an_instance_counts_as_checked_unless_it_is_a_new_copy_or_refuses_the_password() {
    let expected = [
        "a standby: starts",
        "a new copy: its volume was rolled back",
        "a wrong password: starts, after a look at the archive",
        "the right password: its volume was rolled back",
        "rules that keep clients out: starts",
    ];
    check("start/postgresql/peers.sh", &expected);
}

#[test]
fn a_single_instance_promotes_itself_and_holds_its_volume() {
    let expected = ["f|2|{a_b-0}|0", "a_b-0", "00000002.history", "locked", "free"];
    check("start/postgresql/single.sh", &expected);
}

#[test]
fn a_former_owner_ends_its_clients_and_their_subscriptions() {
    let expected = ["the client has ended", "no client logs in", "f", "closed-ns_old_1"];
    check("start/postgresql/takeover.sh", &expected);
}
