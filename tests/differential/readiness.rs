//! Compares the pods' own check of PostgreSQL with `pg_isready`.

use std::process::Command;

use crate::postgres::Server;

#[tokio::test]
async fn the_cheap_check_answers_like_pg_isready() {
    let Some(server) = Server::new("17.10") else { return };
    let (_running, _session) = server.start("").await.unwrap();
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/src/pod/live/checks.pl");
    let output = Command::new("timeout")
        .args(["120", "sh", "-c", include_str!("readiness.sh"), "sh", script])
        .env("PATH", format!("{}:{}", server.programs().display(), std::env::var("PATH").unwrap()))
        .env("PGHOST", server.host())
        .env("PGDATA", server.file(""))
        .output()
        .unwrap();
    let expected = "scram-sha-256 0 0\nreject 0 0\nhanging 2 2\nstopping 1 1\nstopped 2 2\n";
    assert_eq!(String::from_utf8_lossy(&output.stdout), expected, "{output:?}");
}
