use std::convert::Infallible;
use std::sync::{Arc, Mutex};

use axum::body::Body as Answer;
use axum::http::{Method, Request, Response};
use k8s_openapi::api::apps::v1::Deployment;
use kube::client::Body;

use super::*;

/// An applier whose API server answers each request with this object, and the methods of its requests.
fn applier(live: &Value) -> (Applier, Arc<Mutex<Vec<Method>>>) {
    let (answer, methods) = (live.to_string(), Arc::new(Mutex::new(Vec::new())));
    let recorded = Arc::clone(&methods);
    let service = tower::service_fn(move |request: Request<Body>| {
        recorded.lock().unwrap().push(request.method().clone());
        std::future::ready(Ok::<_, Infallible>(Response::new(Answer::from(answer.clone()))))
    });
    (Applier::new(Client::new(service, "default"), &Memories::default()), methods)
}

fn owner() -> OwnerReference {
    OwnerReference { api_version: "v1".into(), kind: "K".into(), name: "o".into(), uid: "u".into() }
}

/// A Deployment with this label in its selector, which is immutable.
fn deployment(app: &str) -> Manifest {
    Manifest {
        resource: ApiResource::erase::<Deployment>(&()),
        namespace: "n".into(),
        name: "d".into(),
        ownership: Ownership::Controlled,
        body: json!({
            "apiVersion": "apps/v1", "kind": "Deployment", "metadata": { "name": "d", "namespace": "n" },
            "spec": { "selector": { "matchLabels": { "app": app } } },
        })
        .into(),
    }
}

#[tokio::test]
async fn an_outdated_cache_is_noticed_also_if_an_immutable_field_differs() {
    let (manifest, owner) = (deployment("wanted"), owner());
    for (app, immutable) in [("wanted", &[][..]), ("other", &["spec.selector"])] {
        let [older, live] = [1, 2].map(|generation| {
            let mut object = with_owner(&deployment(app), &owner);
            object["metadata"]["generation"] = generation.into();
            object
        });
        let (applier, _) = applier(&live);
        let [older, live] = [older, live].map(|object| Observed::project(&object));
        for seen in [&older, &live] {
            let result = applier.ensure(&manifest, &owner, Cached::Present(seen)).await.unwrap();
            assert_eq!(result.immutable, immutable);
            assert!(applier.is_shown(&manifest.key(), &live), "{app}");
            assert!(!applier.is_shown(&manifest.key(), &older), "{app}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_field_that_is_added_during_its_removal_is_removed_once_more() {
    let (manifest, owner) = (deployment("wanted"), owner());
    let mut live = with_owner(&manifest, &owner);
    live["spec"]["paused"] = true.into();
    live["metadata"]["managedFields"] = json!([{ "manager": "kubectl", "operation": "Update", "fieldsV1": { "f:spec": { "f:paused": {} } } }]);
    let (applier, methods) = applier(&live);
    for (pause, expected) in [(0, 1), (0, 1), (1, 2), (0, 2), (100, 2)] {
        tokio::time::advance(SECOND_ATTEMPT * pause).await;
        let result = applier.ensure(&manifest, &owner, Cached::NotListed).await;
        assert!(matches!(result, Err(ApplyError::RevertedByOthers { .. })), "{result:?}");
        let replacements = methods.lock().unwrap().iter().filter(|method| **method == Method::PUT).count();
        assert_eq!(replacements, expected);
    }
}
