//! A new shard admits clients only after its first backup, and stays open from then on.

use multigres_planner::backup::survey::Survey;
use multigres_planner::backup::wal::WalFile;

use super::*;
use crate::components::StoredBackup;

/// A repository whose only backup is from this timeline. The primary has the second one.
fn survey(timeline: u32) -> Survey {
    let backups = vec![StoredBackup { timeline, complete: true, ..StoredBackup::default() }];
    Survey { backups, current: WalFile { timeline: 2, segment: Some(9) }, ..Survey::default() }
}

#[tokio::test(start_paused = true)]
async fn clients_stay_out_until_the_first_backup_and_are_never_shut_out_again() {
    let (server, instances, spec) = create_shard();
    let cell = resolve::children(&serde_json::from_value(cluster("shop")).unwrap()).cells.remove(0);
    server.create("multicells", json!(cell));
    let name = spec.names().name();
    let database =
        json!({"connection": "Direct", "databaseRecord": {"roles": [{"name": "app", "access": "owner"}]}});
    edit(&server, "multishards", &name, &json!({"spec": database, "status": null}));
    let ways = || {
        let leads = |service: String| {
            let found = server.get("services", "shop", &service).unwrap();
            found["spec"]["selector"].as_object().unwrap().values().all(|value| value != "none")
        };
        let secrets = [spec.published_as().connection(), spec.published_as().role_connection("app")];
        let secrets = secrets.map(|secret| server.get("secrets", "shop", &secret).is_some());
        (secrets, [spec.names().primary(), cell.spec.gateway_name()].map(leads))
    };
    // Each round has a new operator.
    for (repository, is_open) in [
        (None, false),
        (Some(survey(1)), false),
        (Some(Survey::default()), false),
        (Some(survey(2)), true),
        (None, true),
    ] {
        instances.state.lock().survey = repository;
        let steps = async {
            let status = server.get("multishards", "shop", &name).unwrap()["status"].take();
            assert_eq!(ways(), ([is_open; 2], [is_open; 2]), "{status}");
        };
        run(&server, &instances, steps).await;
    }
    // An open shard follows its primary, whatever its repository has.
    instances.state.lock().survey = Some(survey(1));
    let next = instances.state.lock().roles.members.keys().next_back().unwrap().clone();
    instances.state.lock().promote(&next, 2);
    run(&server, &instances, async {}).await;
    let service = server.get("services", "shop", &spec.names().primary()).unwrap();
    assert_eq!(service["metadata"]["labels"][labels::PRIMARY], next);
    for pod in instances.state.lock().roles.members.keys() {
        let role =
            server.get("pods", "shop", pod).unwrap()["metadata"]["labels"][labels::INSTANCE_ROLE].take();
        assert_eq!(role.as_str(), (*pod == next).then_some("primary"), "{pod}");
    }
}
