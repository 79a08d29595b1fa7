//! Tests of an engine whose pods never start.

use multigres_crds::resolve;
use serde_json::{from_value, json};
use tokio::time::sleep;

use super::super::*;
use super::server::Server;
use super::{cluster, dependencies, run_engine};
use crate::components::Mode;

/// The reads of one Deployment while this many children wait: in ten minutes, and in 80 s after an edit.
async fn reads_among(children: usize) -> (usize, usize) {
    let server = Server::default();
    for name in (0..children).map(|number| format!("c{number}")) {
        let admin = resolve::children(&from_value(cluster(&name)).unwrap()).admin.unwrap();
        let mut admin = json!(admin);
        admin["metadata"] = json!({"name": admin["metadata"]["name"], "namespace": name});
        // The time of day does not follow the paused timers.
        admin["status"] = json!({"conditions": [{
            "type": "Ready", "status": "False", "reason": "Unavailable", "message": "",
            "lastTransitionTime": "2020-01-01T00:00:00Z",
        }]});
        server.create("multiadmins", admin);
    }
    let reads = || server.reads("deployments", "c0", "c0-multiadmin");
    let reads_in = async |seconds| {
        let before = reads();
        sleep(Duration::from_secs(seconds)).await;
        reads() - before
    };
    let mut found = (0, 0);
    run_engine(
        Engine::new(&Scope::All, dependencies(server.client(), Components::new(Mode::Absent))),
        async {
            reads_in(300).await;
            found.0 = reads_in(600).await;
            let mut admin = server.get("multiadmins", "c0", "c0-admin").unwrap();
            admin["metadata"]["generation"] = 9.into();
            server.create("multiadmins", admin);
            found.1 = reads_in(80).await;
        },
    )
    .await;
    found
}

#[tokio::test(start_paused = true)]
async fn many_waiting_children_ask_the_api_server_less_often_until_one_is_edited() {
    let ((alone, _), (among_many, after_edit)) = (reads_among(1).await, reads_among(200).await);
    assert!(
        alone >= 19 && (5..=7).contains(&among_many) && after_edit >= 2,
        "{alone} {among_many} {after_edit}"
    );
}
