//! Tests of an engine whose pods never start.

use multigres_crds::resolve;
use serde_json::{from_value, json};
use tokio::time::sleep;

use super::super::*;
use super::server::Server;
use super::{cluster, dependencies, run_engine};
use crate::topology::Mode;

/// The reads of one Deployment in ten minutes, while this many children wait.
async fn reads_among(children: usize) -> usize {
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
    let mut before = 0;
    run_engine(Engine::new(&Scope::All, dependencies(server.client(), Topology::new(Mode::Absent))), async {
        sleep(Duration::from_mins(3)).await;
        before = reads();
        sleep(Duration::from_mins(10)).await;
    })
    .await;
    reads() - before
}

#[tokio::test(start_paused = true)]
async fn the_more_children_wait_the_less_often_each_asks_the_api_server() {
    let (alone, among_many) = (reads_among(1).await, reads_among(200).await);
    assert!(alone >= 19 && (5..=7).contains(&among_many), "{alone}, {among_many}");
}
